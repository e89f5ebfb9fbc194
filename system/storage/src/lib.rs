//! Storage on disk: the replicated log, the state engine, and the data directory of both.
//!
//! # The parts
//!
//! * [`Disk`] is the interface to a disk, with the guarantees of POSIX and no more. [`RealDisk`]
//!   implements it with a directory; the laboratory's simulated disk injects faults.
//! * [`Log`] is one append-only log for all consensus groups of a process: one write and one sync
//!   per batch, recovery that distinguishes a crash from corruption, and recycled segments. It is
//!   synchronous and has a single writer; [`LogReader`] reads from any thread.
//! * [`engine`] stores the applied state.
//! * [`DataDir`] is a member's directory: locked against a second process, and labelled with
//!   cluster, member and format in [`Meta`].
//! * [`to_record`] and [`restore_groups`] convert between Raft's writes and the records of the log.
//! * [`files`] replaces single files atomically, also outside of a data directory.
//!
//! # Deliberately absent
//!
//! There is no clock, no async code and no thread except those of the engine: the host has those. The
//! log itself does not know Raft: entries, votes and configurations are opaque numbers and bytes
//! there. Nothing is retried: after a disk error only a new process tries again, through recovery.

pub mod aside;
pub mod disk;
pub mod engine;
pub mod files;
pub mod log;

mod data_dir;
mod meta;
#[doc(hidden)]
pub mod mutants;
mod raft_log;
mod real_disk;
mod send_sync;

pub use data_dir::{DataDir, DataDirError, free_bytes, random_incarnation};
pub use disk::{Disk, DiskError, DiskOp};
pub use log::{
    Corruption, Cut, Entry, EntryId, GroupId, Log, LogEntries, LogError, LogOptions, LogReader,
    LogStats, Maintenance, Pin, ReadError, Record, Recovered, RecoveredGroup, RecoveryReport,
};
pub use meta::{FORMAT, Meta, MetaError};
pub use raft_log::{DurableState, needs_sync, restore, restore_group, restore_groups, to_record};
pub use real_disk::{RealDisk, RealFile};

/// The advice at the end of errors about a member whose data is damaged or lost.
pub const WITHOUT_ITS_DATA: &str = "the others go on without this member as long as they are a \
     quorum; run `quorate member replace ID` at one of them (`quorate member list` shows the ID), and start this \
     member as it says, with an empty directory; only a cluster without a quorum needs a backup \
     (quorate snapshot restore)";
