//! The state of one shard of a sharded keyspace: which keys it owns, and which transactions hold locks in it.
//!
//! A shard is an ordinary group with some further records. The crate `quorate-shard` has the coordinator and explains the protocol.
//!
//! | file | contents |
//! |---|---|
//! | `map.rs` | [`ShardMap`]: the shard of each key |
//! | `step.rs` | [`Step`] and [`Reply`]: what goes through the log of a shard |
//! | `state.rs` | [`Shard`]: the records, and the check of locks and ownership that every request passes |
//! | `apply.rs` | the steps of transactions |
//! | `transfer.rs` | the step that moves keys between shards |
//! | `query.rs` | [`Query`]: what a view answers without the log |
//! | `codec.rs` | the bytes of all these types |

mod apply;
#[doc(hidden)]
pub mod codec;
mod map;
mod query;
mod state;
mod step;
mod transfer;

pub use codec::Codec;
pub use map::{FIRST_KEY, MAX_SHARDS, ShardMap, ShardSet, between, tag};
pub use query::{Changes, LogPosition, Peek, Query, Status};
pub use state::{Decision, Intent, Lock, Shard};
pub use step::{
    Departure, Found, Holder, Part, Prepare, Reply, Serial, ShardError, Share, Step, TransactionId,
    Transfer, Vote,
};

/// Builds below this level cannot read sharded keyspaces.
pub const SHARD_LEVEL: u32 = 10;
