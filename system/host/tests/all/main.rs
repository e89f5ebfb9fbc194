//! Tests of the host through its public API, in one program that is linked once.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "these tests use the real machine"
)]

mod etcd_snapshot;
mod keyspaces;
