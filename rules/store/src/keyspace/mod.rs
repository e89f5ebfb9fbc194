//! The catalogue: the keyspaces of the cluster, the members that keep each of them, and the zones and weights of
//! members.
//!
//! The catalogue is a part of the state of group 0. Every member follows it: it opens the groups that name it, and
//! removes those that do not any more. A keyspace's id is also the id of its group, and is never used again, not even
//! for a keyspace with the same name.
//!
//! The member that takes a request chooses the replicas, by the ring. All members check the choice against the same
//! catalogue.
//!
//! This file has the types. `kind.rs` has the kinds, `settings.rs` what an operator decides, `table.rs` the catalogue
//! and its changes, `moves.rs` follows the members that a keyspace leaves, `partitions.rs` moves the partitions of
//! eventual keyspaces, `record.rs` has the format of a keyspace on disk, `shards.rs` the records of sharded keyspaces,
//! `ledgers.rs` those of ledgers, and `member_place.rs` what placement knows of a member.

mod kind;
mod ledgers;
mod member_place;
mod moves;
mod partitions;
mod record;
mod settings;
mod shards;
mod table;

pub use kind::{GroupKind, KeyspaceKind};
pub use ledgers::{LedgerRecord, MAX_LEDGERS};
pub use member_place::{MAX_WEIGHT, MAX_ZONE_BYTES, MemberPlace, MemberPlaceChange};
pub use moves::{FormerMember, Stage};
pub use settings::{Conflicts, EventualError, KeyspaceSettings, KeyspaceSettingsChange};
pub use shards::split_shard_name;
pub use table::Keyspaces;

use quorate_ring::Layout;
use std::collections::{BTreeMap, BTreeSet};

/// The name of group 0's keyspace, which always exists and is not in the catalogue.
pub const DEFAULT_KEYSPACE: &str = "default";
/// The most keyspaces.
pub const MAX_KEYSPACES: usize = 10_000;
/// The longest name, in bytes.
pub const MAX_KEYSPACE_NAME: usize = 64;

/// Builds below this level cannot read keyspaces with read replicas.
pub const READ_REPLICA_LEVEL: u32 = 9;

/// A keyspace.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Keyspace {
    /// The id, which is also that of its group.
    pub id: u64,
    /// The name.
    pub name: String,
    /// The consistency.
    pub kind: KeyspaceKind,
    /// The settings.
    pub settings: KeyspaceSettings,
    /// The members that shall keep it, ascending.
    pub members: Vec<u64>,
    /// The members among them that do not vote, ascending.
    pub read_replicas: Vec<u64>,
    /// The members that found its group. Empty once the group has reached its members for the first time: no member may
    /// found it any more. An eventual keyspace has no founders.
    pub founders: Vec<u64>,
    /// Its group has not reached these members yet. Former members keep their data until it has.
    pub moves: bool,
    /// How often other members were chosen for it.
    pub number: u64,
    /// The members that kept it before: see `moves.rs`.
    pub former: BTreeMap<u64, FormerMember>,
    /// The layout of a leaderless keyspace after its first move: see [`Keyspace::layout`].
    pub assigned: Option<Layout>,
    /// The members that have finished the phase of that layout.
    pub finished: BTreeSet<u64>,
    /// How often the number of shards was changed. It keeps a member with an old catalogue from moving keys for an old
    /// number.
    pub generation: u64,
}

/// A change of the catalogue.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum KeyspaceChange {
    /// Creates a keyspace on these members.
    #[allow(missing_docs)]
    Create { name: String, kind: KeyspaceKind, settings: KeyspaceSettings, members: Vec<u64> },
    /// Changes some of the settings.
    #[allow(missing_docs)]
    Alter { id: u64, settings: KeyspaceSettingsChange },
    /// Moves a keyspace to these members, as builds of level 4 do. They do not follow former members.
    #[allow(missing_docs)]
    Place { id: u64, members: Vec<u64> },
    /// The group of a keyspace that was never moved by [`KeyspaceChange::Move`] has reached these members.
    #[allow(missing_docs)]
    Settle { id: u64, members: Vec<u64> },
    /// Moves a keyspace to these members.
    #[allow(missing_docs)]
    Move { id: u64, members: Vec<u64> },
    /// Moves a strong keyspace to these voters and read replicas.
    #[allow(missing_docs)]
    MoveWithReadReplicas { id: u64, voters: Vec<u64>, read_replicas: Vec<u64> },
    /// The group of a keyspace has reached the members of this choice.
    #[allow(missing_docs)]
    Reach { id: u64, number: u64 },
    /// The copy of a former member is gone. It may have voted up to this term.
    #[allow(missing_docs)]
    Leave { id: u64, member: u64, term: u64 },
    /// In the log of a keyspace's own group: the group acts on this choice of members from now on.
    #[allow(missing_docs)]
    Adopt { number: u64 },
    /// In the log of any group: the group records this cut, unless it has done so before.
    #[allow(missing_docs)]
    Cut { number: u64, reader: Option<crate::CutReader> },
    /// Deletes a keyspace with everything in it.
    #[allow(missing_docs)]
    Delete { id: u64 },
    /// Changes what placement knows of a member.
    #[allow(missing_docs)]
    Member { id: u64, change: MemberPlaceChange },
    /// Gives the partitions of a keyspace other owners. The layout comes from [`Layout::moving_to`].
    #[allow(missing_docs)]
    Assign { id: u64, layout: Layout },
    /// A member of a leaderless keyspace has finished the phase of the layout `epoch`.
    #[allow(missing_docs)]
    Finish { id: u64, member: u64, epoch: u64 },
    /// Deletes the shards above the wanted number, which are empty, if the keyspace still has this generation.
    #[allow(missing_docs)]
    Retire { id: u64, generation: u64 },
}
