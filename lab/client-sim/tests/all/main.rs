//! The typed client and adaptive reads in the simulation, and the simulation itself.

mod causal;
#[path = "../../examples/lost_update.rs"]
mod lost_update;
mod seeds;
mod stories;
mod transactions;
