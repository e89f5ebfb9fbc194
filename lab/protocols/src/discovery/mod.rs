//! The catalogue of services: [`quorate_discovery`].
//!
//! `member.rs` is a member with the shipped store, index and monitor, and with the service processes of its machine.

mod member;
mod script;
mod simulation;

/// Stands for the protocol in stories and simulations.
#[derive(Debug)]
pub struct DiscoveryLab;
