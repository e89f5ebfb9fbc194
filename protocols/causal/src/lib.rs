//! Causal replication: every replica takes writes, and shows a write only after those that it depends on.
//!
//! A replica answers reads and writes from its own state, without asking another one. It works while the network is cut, and as long as one
//! replica is left.
//!
//! [`Replica`] is a whole store in memory, for programs that embed one. Quorate's causal keyspaces keep their keys on disk and merge values as CRDTs: their
//! replica is in `quorate-eventual`, and uses [`Update`], [`HoldBack`] and [`Session`] from here.
//!
//! # What is promised
//!
//! 1. *Causal order.* When a write is visible, so is everything that its replica had applied before it.
//! 2. *Convergence.* Replicas that have applied the same writes have the same state.
//! 3. *The four session guarantees*, for a client that sends its [`Token`] with each request and merges the token of each answer. The client
//!    may move to another replica, and the token to another process:
//!
//! | guarantee | meaning |
//! |---|---|
//! | read your writes | a read sees the earlier writes of its session, or newer ones |
//! | monotonic reads | a read sees what earlier reads of its session saw, or newer values |
//! | monotonic writes | everybody sees the writes of a session in their order |
//! | writes follow reads | everybody who sees a write sees what its session had read before |
//!
//! Sources: Lloyd et al., "Don't Settle for Eventual" (COPS), 2011, sections 3 and 4; Terry et al., "Session Guarantees for Weakly Consistent
//! Replicated Data" (Bayou), 1994.
//!
//! # The rules
//!
//! 1. Each write has a number among the writes of its replica (a [`Dot`](quorate_clock::Dot)) and names its past: all writes that its replica had
//!    applied, as a vector clock with one entry per replica.
//! 2. A replica applies a write when the whole past of that write is applied. So the applied writes of each replica have no gaps, and one number per replica
//!    describes them: the *frontier*.
//! 3. A token is the frontier of the replicas that answered. A replica that has not reached a token makes the request wait. At its
//!    deadline the request ends with [`Error::Missing`], which names the first missing write. Writes wait too: their past must contain the session's.
//! 4. Of two concurrent writes to a key, the one with the greater stamp of a hybrid clock wins on all replicas. [`Event::Conflict`] hands the
//!    other one to the host. Vectors decide which writes are concurrent. Clocks only choose the winner.
//! 5. A write is applied, answered and sent when it is on the disk of its replica. So a crash never frees a number that others have seen.
//! 6. Replicas exchange their frontiers until all are equal. One that is behind fetches the missing writes. Writes that all replicas have leave the log. A
//!    replica that needs one of those gets the whole state instead, and merges it with its own.
//!
//! `quorate-broadcast` delivers messages in the same order, but must keep each of them forever. Here the state replaces old writes.
//!
//! # Duties of the host
//!
//! - *An id is never used twice.* A replica that lost its disk starts empty under a new id, and [`Request::Peers`] tells the others. Keep clients away from the
//!   new replica until [`Replica::behind`] says zero. A replica that is started under its old id refuses everything as soon as others remember more of its
//!   writes than itself.
//! - *A restored backup begins a new epoch* ([`Origin`]) with new ids. Tokens of the time before are then refused.
//!
//! # Left out, and what that costs
//!
//! - *Writes that only a lost disk had are lost*, though they were confirmed: that is the price of writing without the others. Sessions that depend on
//!   such a write get [`Error::Missing`] everywhere, and must begin again without a token.
//! - *Deleted keys keep their stamp*, about 50 bytes each, so that a late write cannot bring them back.
//! - *The past is coarse*: a session waits for all that its last replica had applied, not only for what it has read. In return, a token has one number per
//!   replica, and not one per key.
//! - *Ids are never removed from the frontier.* Each replaced replica costs every token up to ten bytes.
//! - *The state is sent as one message.* A host with much data should copy its files instead and start from their journal.
//! - *A wrong clock delays its own replica.* Others refuse a stamp that is too far ahead until their time has come, and everything that depends on it waits too.
//! - *Replicas are trusted.* One that lies about its writes can make the others wait or forget.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod hold_back;
mod log;
mod message;
#[doc(hidden)]
pub mod mutants;
mod replica;
mod session;
mod state;
mod token;

pub use hold_back::HoldBack;
pub use message::{Action, Answer, Call, Error, Event, Message, Refusal, Request, Write};
pub use replica::{Config, Replica};
pub use session::{Access, Dependencies, Guarantees, Session, SessionError, SessionToken};
pub use state::{State, Update, Version};
pub use token::{Origin, Token, TokenError};
