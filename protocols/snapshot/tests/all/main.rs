//! The laws of snapshots, and what happens with odd inputs.

mod chandy_lamport;
mod cut;
mod lai_yang;
mod network;
