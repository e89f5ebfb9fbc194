//! Serial keys of eventual keyspaces in the laboratory.

mod clients;
mod script;
mod simulation;

pub use clients::Clients;
pub(crate) use script::put;

/// Stands for the protocol in stories and simulations.
#[derive(Debug)]
pub struct SerialLab;
