//! A ledger: a list of entries that only grows, kept by replicas of which some may lie.
//!
//! # What is promised
//!
//! Among `n` replicas, up to `f = (n - 1) / 3` may do anything. A *quorum* is `n - f` of them.
//!
//! - **One history.** All checkpoints that a quorum has signed describe prefixes of one list.
//! - **Once.** An append that is repeated, at any replica, gets its first index again.
//! - **Durable.** An acknowledged append survives the crash of all replicas.
//! - **Provable.** Whoever has the [`Policy`] can check an entry without a server.
//!
//! # The rules
//!
//! 1. *The origin names the founding keys.* It ends with the hash of the first roster, so nobody can give a ledger
//!    other founders. A ledger that is founded again, or restored from a [`backup`], has another origin.
//! 2. *PBFT orders the appends.* Its clients are the replicas. Each has one request at a time, of a limited size, so
//!    batches, view changes and the table of clients are limited too.
//! 3. *An executed request becomes a block*, which has the hash of the block before it. Its entries feed one tree
//!    (RFC 6962). An operation whose id is in an earlier block is left out, so executing a request again is harmless.
//! 4. *After each batch, a replica signs a checkpoint.* An append is acknowledged when a quorum has signed one that
//!    contains it.
//! 5. *A replica that is behind fetches blocks backwards*, from a hash that a quorum has signed. So it can check each
//!    block when it arrives, whoever sends it.
//! 6. *The replicas and their keys change by epochs.* When a quorum has approved the same roster, the epoch takes no
//!    more blocks. A quorum then signs a *handover*, which has the last block and the new roster. The new epoch has a
//!    PBFT of its own.
//!
//! # Formats
//!
//! Notes, checkpoints, proofs and tiles are those of [C2SP](https://c2sp.org): `signed-note`, `tlog-checkpoint`,
//! `tlog-proof`, `tlog-tiles` and `tlog-witness`. The crates that have them bring a second library of cryptography, so
//! they are not used.
//!
//! # Left out, and what that costs
//!
//! - A replica that lies can append entries that no user has sent, unless readers expect [`writers`] to sign. It cannot
//!   change or remove any.
//! - More than `f` keys of a past epoch can sign another past. That deceives only a reader who has no later checkpoint,
//!   and who does not [ask for a proof](Policy::check_growth) that one contains it.
//! - A replica that fetches blocks does not vote meanwhile.
//! - A replica whose blocks differ from those of a quorum stops, and must be replaced.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod backup;
mod block;
mod error;
mod instruction;
#[doc(hidden)]
pub mod liar;
mod message;
#[doc(hidden)]
pub mod mutants;
mod note;
mod policy;
mod proof;
mod replica;
mod store;
pub mod tiles;
pub mod tree;
mod wire;
pub mod writers;

pub use block::{Block, MAX_APPEND_BYTES, MAX_ENTRY_BYTES, Operation};
pub use error::Error;
pub use instruction::Instruction;
pub use message::{Event, Message, Request, Write};
pub use note::{Note, PrivateKey, PublicKey};
pub use policy::{Epoch, Founding, Policy, Roster};
pub use proof::{Checkpoint, Growth, Proof};
pub use replica::Replica;
pub use store::{Newest, Reader};
