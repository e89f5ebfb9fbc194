//! The laws of the policies on simulated backends, and what a balancer does with odd inputs.

mod adaptive;
mod laws;
mod mutants;
mod odd_inputs;
mod reasons;
mod world;
