//! Linearizability: each operation must be able to take effect at one moment between its invocation and its completion.
//!
//! A history is split into parts that can be checked independently ([`spec::Part`]). A part is decided by the fast
//! algorithm of its object if the history allows one, and by the [`search`] otherwise. Parts are checked on all cores.
//!
//! To add an object: write a module with its operations, `impl Spec` and `impl Object`, add a line to
//! [`crate::model::MODELS`], and add a generator to `tests/all/linear`, which compares the search, the fast algorithm and
//! brute force.

pub mod appends;
mod checker;
pub mod counter;
pub(crate) mod describe;
pub mod etcd;
pub mod interner;
pub mod key_value;
pub mod keyed;
mod links;
pub mod lock;
mod page;
pub mod register;
pub mod search;
mod seen;
pub mod shrink;
pub mod spec;
pub mod zones;

pub use checker::check;
#[allow(deprecated)]
pub use checker::judge;
