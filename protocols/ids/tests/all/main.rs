//! The laws of the ids with wrong clocks and killed workers, and what the crate does with odd inputs.

mod issuers;
mod laws;
mod lease;
mod mutants;
mod odd_inputs;
mod unique;
