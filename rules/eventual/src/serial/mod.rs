//! Serial keys: each is linearizable, without a leader for all of them.
//!
//! The value of a serial key is a register of [`quorate_paxos::registers`], and any operation of an eventual keyspace changes it. So `INCR`, `SADD`
//! and a compare-and-set work alike.
//!
//! Two proposers of one register interrupt each other. So a node passes each operation to the first replica of the key that answers ([`Serial`]). The order of
//! the replicas depends on the key, which spreads the work. When a replica does not answer in time, the next one gets the same operation under the same id, so it is
//! applied once. A silent replica is left out until a message of it arrives.

mod change;
mod node;
mod wire;

pub use change::{SerialAnswer, SerialChange, SerialOperation};
pub use node::{Serial, SerialConfig, SerialEvent, SerialMessage, SerialOutcome, SerialRequest};
pub(crate) use wire::{
    answer, decode_message, encode_message, encode_write, operation, put_answer, put_operation,
    read_acceptor, read_ballot,
};
