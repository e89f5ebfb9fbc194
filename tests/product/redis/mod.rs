//! The Redis port of real processes. `tests/foreign` has the clients of others.

mod access;
pub mod client;
mod commands;
pub mod databases;
mod differ;
mod limits;
mod local;
mod strong;
mod transactions;

pub use strong::execute;
