//! The laws of a node among members that the test plays, and what the node does with odd inputs.

mod bench;
#[path = "../../examples/swim/cluster.rs"]
mod cluster;
mod figures;
mod gossip;
mod laws;
mod mutants;
mod odd_inputs;
