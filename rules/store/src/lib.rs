//! The replicated key-value state of a strongly consistent group: etcd's semantics without any I/O.
//!
//! # What it promises
//!
//! Members that apply the same log hold the same state and give the same answers. Batch boundaries,
//! crashes, snapshots and the progress of a compaction make no difference. A reader holds a
//! [`View`]: an immutable, complete snapshot. A watcher holds a [`Cursor`]: it delivers every
//! change of its keys once, in order, in whole revisions, from any revision that is not compacted.
//! This crate reads no clock, socket or disk. The state is stored through [`Engine`], which the
//! simulator implements in memory ([`MemEngine`]).
//!
//! # How the parts fit
//!
//! ```text
//! log ──> Applier ──publish──> View ──> range, read_txn, hash_kv, chunk
//!            │                   │
//!            │ Engine            └──> Cursor::poll <── Ring <── events, encoded once
//!            └── compact_step
//! leader's clock ──> Lessor ──> LeaseRevoke, LeaseCheckpoint ──> log
//! ```
//!
//! - [`Applier`] applies committed [`Command`]s in order. A batch of commands is one engine batch,
//!   which also contains the applied index.
//! - [`touch`] lists the keys that a request accesses; [`Auth`] has the permissions.
//! - [`validate`] has the checks that the API makes before it proposes a command.
//! - [`View`] answers reads; [`Ring`], [`Cursor`] and [`WatchIndex`] serve watchers.
//! - [`Lessor`] tracks when leases expire; only the leader has one. [`AutoCompactor`] picks the
//!   revisions of automatic compactions.
//! - [`proposal`] has the commands that [`Action`] cannot express.
//! - [`records`] keeps the records of services out of operations on a user's keys.
//! - [`shard`] has the locks and the steps of transactions, for a state that is one shard of a keyspace.
//! - [`Installer`] fills an empty engine from the snapshot chunks of another member.
//!
//! # The rules that the code keeps
//!
//! 1. The newest versions of all keys are in one ordered space. A replaced version moves to the
//!    history space, sorted by the revision that *ended* it: `layout.rs` has the reasons.
//! 2. A refused command has changed nothing: all checks come before the first write.
//! 3. The compacted revision alone decides what can be read, not the progress of the deletion.
//! 4. Counts and encoded sizes of a range are exact, without a walk over the range: see `count.rs`.
//! 5. An operation with an id is applied once, within the limits that `session.rs` and `once.rs` state.
//!
//! # Where it differs from etcd, and what that costs
//!
//! - Sorting is stable (etcd's is not): pairs that compare equal stay in the order of their keys.
//! - If two sibling transactions inside a transaction put and delete the same key, the request is
//!   refused as a duplicate in either order. (As in etcd, an unbounded delete is not checked.)
//! - A read-only transaction without any range is linearizable (etcd treats it as serializable).
//! - The hashes differ from etcd's: compare them only among members of Quorate.
//! - The NOSPACE and CORRUPT alarms are checked when a command is applied, also for checkpoints.
//!
//! # Left out
//!
//! A watcher of a prefix that starts far in the past reads the log of changes of all keys, as in
//! etcd. Watchers at the same position share that read.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod alarm;
mod applier;
mod auth;
mod batch_events;
mod caller;
mod change;
mod command;
mod compact;
mod compare;
mod count;
mod counter;
mod cursor;
mod cut;
mod downgrade;
mod draft;
mod fingerprint;
mod guard;
mod hash;
mod history;
mod history_id;
mod history_segment;
mod ids;
mod import;
mod key_changes;
mod key_history;
mod keyspace;
mod layout;
mod lease;
mod lessor;
mod member;
#[doc(hidden)]
pub mod mutants;
mod once;
mod page;
pub mod proposal;
mod range;
mod range_parts;
mod reader;
pub mod records;
mod retention;
mod ring;
mod session;
pub mod shard;
mod snapshot;
pub mod touch;
mod txn;
pub mod validate;
mod view;
mod watch_index;
mod weight;

// The modules below name the interface of the storage by this path.
use quorate_engine as engine;

pub use applier::{Applier, Options, Outcome, Published};
pub use auth::{
    Account, Allows, Auth, AuthChange, AuthError, AuthImport, Grant, ROOT, RangeSet, Role,
    UserImport,
};
pub use batch_events::LargeRevision;
pub use caller::{Caller, Fence, User};
pub use command::*;
pub use compare::{Verdict, in_common, judge};
pub use cursor::{Batch, Cursor, Delivery, Polled, Watch};
pub use cut::{CUT_LEVEL, CutReader};
pub use downgrade::{
    CAUSAL_LEVEL, Downgrade, EVENTUAL_LEVEL, KEYSPACE_LEVEL, PARTITION_LEVEL, RIGHTS_LEVEL,
};
pub use draft::Draft;
pub use fingerprint::{FINGERPRINT, Fingerprint, Fingerprints};
pub use guard::{Fenced, Guard, GuardChange, GuardTable, MAX_GUARDS};
pub use hash::{Checksum, checksum};
pub use history_id::{HISTORY_ID_LEVEL, HistoryId};
pub use history_segment::{HistorySegment, NoSegmentCache, SegmentCache};
pub use ids::{ID_WINDOW, IDS_LEVEL, IdsChange};
pub use import::{ImportError, Importer};
pub use key_history::KeyHistory;
pub use keyspace::{
    Conflicts, DEFAULT_KEYSPACE, EventualError, FormerMember, GroupKind, Keyspace, KeyspaceChange,
    KeyspaceKind, KeyspaceSettings, KeyspaceSettingsChange, Keyspaces, LedgerRecord,
    MAX_KEYSPACE_NAME, MAX_KEYSPACES, MAX_LEDGERS, MAX_WEIGHT, MAX_ZONE_BYTES, MemberPlace,
    MemberPlaceChange, READ_REPLICA_LEVEL, Stage, split_shard_name,
};
pub use lease::Lease;
pub use lessor::{CHECKPOINT, Due, Lessor, RETRY, REVOKES_PER_SECOND, Renewal};
pub use member::Members;
pub use once::{Once, OperationId, OperationRecord};
pub use page::Page;
pub use quorate_engine::{Engine, EngineError, EngineRead, MemEngine, MemView, Pair};
pub use quorate_ring::{Assignment, Layout, Phase};
pub use reader::{RangeSize, ReadError, UpTo};
pub use retention::{AutoCompactor, Retention};
pub use ring::{Entry, Ring};
pub use session::{INTERVALS, ORIGINS};
pub use shard::ShardMap;
pub use snapshot::{Chunk, ChunkReader, InstallError, Installer, Summary, Survey};
pub use validate::{MAX_KEY_BYTES, ValidationError};
pub use view::{KvHash, Size, View};
pub use watch_index::WatchIndex;
pub use weight::Sum;

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use {
    AutoCompactor as Retainer, HistorySegment as Stretch, LargeRevision as Unlisted,
    NoSegmentCache as Unshared, RangeSize as Measure, SegmentCache as Past,
    WatchIndex as Interests,
};
