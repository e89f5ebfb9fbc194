//! The gateway on real sockets, with fixed routes. tests/product has it with a cluster.

mod cache;
mod defence;
mod ordinary;
mod support;
