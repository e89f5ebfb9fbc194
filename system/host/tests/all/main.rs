//! Tests of the host through its public API, in one program that is linked once.

mod etcd_snapshot;
mod keyspaces;
