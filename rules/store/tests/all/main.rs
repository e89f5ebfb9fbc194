//! Tests of the replicated state through its public API, in one program that is linked once.

mod auth;
mod auth_keyspaces;
mod common;
mod compaction;
mod count;
mod fingerprint;
mod guard;
mod ids;
mod key_history;
mod keyspace;
mod lease;
mod member;
mod model;
mod once;
mod range;
mod records;
mod session;
mod snapshot;
mod txn;
mod watch;
mod watch_past;
