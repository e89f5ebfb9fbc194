//! Transactions over the shards of a keyspace, and moves of keys between shards.
//!
//! Each shard is a replicated group whose state is in [`quorate_store::shard`]. This crate is the coordinator, which
//! any member runs for its clients. A coordinator writes nothing down, so it may die at any moment. It is written as
//! `async` functions over [`Cluster`], and needs no runtime: the server and the simulator drive the same code.
//!
//! # The promise
//!
//! 1. Transactions are strictly serializable, whatever the clocks show and whichever messages are lost, late or
//!    repeated.
//! 2. A transaction with an operation id is applied once, also if its keys move between two attempts.
//! 3. The locks of a dead coordinator end after [`PATIENCE_MS`], as long as the shards have leaders and reach each
//!    other.
//! 4. No transaction starves.
//!
//! # The rules
//!
//! - A transaction in one shard is one step in that shard's log, and a read there is none.
//! - **Prepare** is one step in each shard. It locks the keys of all branches, evaluates the compares, and reads. The
//!   coordinator chooses the branch.
//! - **Decide** is one step in the *home*, the shard of the first key. It commits only if the transaction still has its
//!   locks there. The client is answered now.
//! - **Finish** is one step in each other shard. When all have finished, the home forgets the decision.
//! - Whoever has waited too long for a lock asks the home, which aborts the transaction unless it has committed. The
//!   leader of each shard does the same for old locks that nobody meets ([`Sweeper`]).
//! - A call without a reply is repeated twice before the attempt fails. Only a transaction in one shard is never sent
//!   again, because a copy would be applied again.
//! - A read of several shards takes no locks. It reads, and then checks that nothing has changed.
//! - A transaction that meets a lock releases its own locks and waits. After six such attempts it *queues*: it visits
//!   the shards in their order and keeps its place in each. The order rules out deadlocks.
//! - A transaction that requires an old version of a key, and has no branch for failure, fails without locks.
//! - Before it prepares, a coordinator looks for locks and newer versions in the replicas of its own member.
//! - Every shard checks that it owns the keys of a request, so a coordinator can use an old map. A move ([`Mover`]) is
//!   a transaction of all shards that changes some keys and the map together.
//!
//! # Left out, and what that costs
//!
//! - **A common revision.** A write to several shards is answered before they have given it revisions, so its answer
//!   has no versions.
//! - **Reads of own writes.** Reads are answered at the prepare. So a transaction over several tags cannot access a key
//!   after it has written that key.
//! - **Parallel commit** would save one round of consensus. Its recovery has a long record of bugs in other systems.
//!
//! # Sources
//!
//! - Aguilera, Merchant, Shah, Veitch, Karamanolis, "Sinfonia", SOSP 2007, section 4: minitransactions.
//! - Afek, Attiya, Dolev, Gafni, Merritt, Shavit, "Atomic Snapshots of Shared Memory", 1993: two equal reads are a
//!   snapshot.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod balance;
mod cluster;
mod commit;
mod execute;
pub mod mutants;
mod plan;
mod reshard;
mod sweep;
mod watch;

pub use balance::{Led, leader_moves};
pub use cluster::{Call, Cluster, Error, Lost, Memory, statuses};
pub use commit::PATIENCE_MS;
pub use execute::{Outcome, Request, execute, page};
pub use reshard::{Goal, Mover, may_retire};
pub use sweep::{Chore, Sweeper};
pub use watch::{Position, Watch};
