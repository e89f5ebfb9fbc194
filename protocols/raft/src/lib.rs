//! One leader, one log: the Raft consensus algorithm.
//!
//! References are to the extended paper (Ongaro and Ousterhout, "In Search of an Understandable
//! Consensus Algorithm") and to Ongaro's dissertation ("diss."). "Trap 21" is number 21 in
//! docs/internals/traps.md, a bug that other systems shipped; the story `t21_…` in `scripts/` tests it.
//!
//! # The promise
//!
//! Members agree on one sequence of entries, which are opaque to them. An entry that one member
//! delivers in [`Event::Committed`] is delivered by every member at the same index, for ever. This
//! holds for any lost, late, duplicated or reordered messages and for any crashes, as long as disks
//! keep what they reported as durable. While a majority runs and can communicate, there is a
//! leader, and proposals commit.
//!
//! # The rules
//!
//! 1. *One vote per member and term*, durable before it is sent or counted, including the
//!    candidate's own (paper 5.2). Term and vote are one [`Write::Vote`].
//! 2. *A vote goes only to a log at least as complete* (5.4.1): the greater last term, then index.
//! 3. *A leader only appends*; a follower takes an entry only after its predecessor matched (5.3).
//!    It replaces what conflicts and keeps what matches, whatever comes late.
//! 4. *An acknowledgement covers what was compared with this leader's log and is durable here*, no
//!    more. The leader counts itself up to its own durable index only, so its appends may leave in
//!    parallel with its own disk (diss. 10.2.1).
//! 5. *Committed is what a majority holds durably below an entry of the leader's own term* (5.4.2).
//!    A new leader opens its term with an empty entry to get there.
//! 6. *A read waits for proof of leadership given after it began* (diss. 6.4): see `read.rs`.
//! 7. *Nobody disturbs a leader that works*: pre-vote, stickiness and check-quorum together (diss.
//!    9.6, 6.2): see `election.rs`.
//! 8. *Memory is bounded*: see below.
//! 9. *The newest configuration in the log holds*, committed or not; voters change through a
//!    configuration that needs both majorities (paper 6): see `change.rs` and `configurations.rs`.
//!
//! # How the machine is used
//!
//! [`Raft`] is a [`quorate_base::Protocol`]. `step` processes one input, and `settle` sends the
//! messages for a whole batch of inputs. All proposals of a turn are one write and one append per
//! follower (several when they exceed [`Config::max_append_bytes`]), and all reads of a turn are
//! one round of heartbeats. Followers learn of commits at once, with the next entries or alone,
//! because they answer clients of their own.
//!
//! Beyond the four duties of every host (see `quorate_base`), this one must:
//! - answer each [`Event::ReadLog`] and [`Event::ChunkNeeded`] once, with the same `to`: Raft does
//!   not repeat the request. An empty answer to a log read leads to a snapshot;
//! - apply committed entries in order and report [`Request::Applied`]; call [`Request::Compact`]
//!   only up to what survives a crash outside the log;
//! - answer each [`Event::InstallChunk`], in order. A chunk with an empty `after` starts a new
//!   state and discards what was stored of another. Between the last chunk and
//!   [`Request::Installed`] this member takes no entries: a host that cannot finish must stop;
//! - at a restart, when the state is ahead of the log or disagrees with it (the power failed
//!   between the switch to an installed state and the durable [`Write::Snapshot`]), restart the log
//!   after the state, with the state's last entry as its base and the configuration that the state
//!   remembers, *before* building [`Restored`];
//! - apply a configuration ([`Membership::of_payload`]) like any entry, by remembering it with the
//!   state: a state that is installed elsewhere brings it along;
//! - not start a member whose disk was replaced under its old id: it has forgotten its votes. The
//!   leader remembers its old acknowledgements, takes its refusals for late ones and sends it
//!   nothing until leadership changes.
//!
//! # Memory
//!
//! The tail of the log that is not applied stays in memory ("cached", see `log.rs`), and on a
//! leader also what followers that keep up still need. The host reads older entries from disk for
//! slower followers. When more than [`Config::max_cached_bytes`] wait to be applied, a leader
//! returns proposals ([`Event::NotLeader`], though it is the leader: the proposer retries later or
//! elsewhere). A follower then takes no further entries *while it has committed ones to apply*.
//! This condition is essential: without it, members whose memory is full of uncommitted entries
//! would refuse the very entry that commits them, for ever.
//!
//! # The path of an entry, and its waits for disks
//!
//! ```text
//! leader    propose ─ settle ─┬─ write ········ durable ─┐
//!                             └─ Append ─┐               ├─ committed ─ delivered, announced
//! follower                               └─ write ········ durable ─ Appended
//! ```
//!
//! A committed entry is delivered only when it is durable *here* too: no state is ahead of its log.
//!
//! # Left out, and what that costs
//!
//! - **A vote request from a machine outside of the configuration** is answered, as diss. 4.1
//!   requires (the receiver may have the older configuration); its own vote is never counted. The
//!   host keeps removed members from disturbing: it knows their ids.
//! - **Names and addresses** of members: a configuration has ids and roles (see `change.rs`). The
//!   host's replicated state has the addresses, and ensures that no id is used twice.
//! - **Lease reads** (diss. 6.4.1): a linearizable read costs a round of heartbeats, and no clock.
//! - **Proposal forwarding**: [`Event::NotLeader`] hands the payload back; only the host knows
//!   whether sending it elsewhere could apply it twice.
//! - **Compaction waits within bounds**: while a leader sends a snapshot, it keeps the entries
//!   after that snapshot until the follower has caught up, so that one snapshot is enough. It keeps
//!   at most `max_held_entries`, and none for a follower without progress for a minute of
//!   heartbeats; such a follower needs another snapshot.
//! - **Snapshot positions across a crash**: a restarted receiver asks for a snapshot from its
//!   start.
//! - **Priorities and witnesses**: the first candidate with a complete log wins an election.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod canonical;
mod change;
mod configurations;
mod election;
mod follower;
mod invariants;
mod leader;
mod log;
mod membership;
mod message;
#[doc(hidden)]
pub mod mutants;
mod node;
mod progress;
mod quorum;
mod read;
mod slow_disk;
mod snapshot;
mod status;

pub use canonical::Canon;
pub use change::ChangeBlocked;
pub use membership::Membership;
pub use message::{
    Config, Entry, Event, LogId, Message, Request, Restored, Role, SnapshotMeta, Write,
};
pub use node::Raft;
pub use status::{FlowKind, PeerStatus, Status};

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use ChangeBlocked as Hurdle;
