//! The etcd contract, behaviour by behaviour, against a real process.
//!
//! Each test is named after one numbered behaviour of the etcd v3 API that clients lean on (`c04_…`
//! is number 4 of the checklist in docs/reference/etcd-differences.md), starts or shares a real server, and
//! speaks gRPC to it with the generated client and nothing in between. The same tests judge two
//! servers:
//!
//! ```text
//! cargo test -p quorate --test all contract::
//! QUORATE_ETCD_BIN=/path/to/etcd cargo test -p quorate --features against-etcd --test all contract::
//! ```
//!
//! The second line is how the tests themselves are tested: where real etcd disagrees, the test is
//! wrong, unless the difference is meant, and then it is listed with its reason in
//! docs/reference/etcd-differences.md and the test names what each server does.
//!
//! No test waits for a fixed time to let something happen: it polls with a limit, or asks for
//! something else that must be answered later than what it is looking for.

mod audit;
pub mod auth;
mod auth_certificates;
mod auth_json;
mod auth_keyspaces;
mod auth_lines;
mod auth_own_calls;
mod auth_rights;
mod auth_streams;
pub mod auth_table;
mod client_helpers;
mod cluster;
mod compaction;
mod data;
mod data_eventual;
mod data_freshness;
mod data_once;
mod data_read_replicas;
mod data_repeats;
mod deployment;
mod downgrade;
mod election;
pub mod floods;
mod guard;
mod health;
mod json;
mod keyspace_forwarding;
mod keyspace_rights;
mod keyspaces;
mod kv;
mod laboratory;
mod large_answers;
mod leases;
mod limits;
pub mod lock;
mod maintenance;
mod members;
mod metrics;
mod partitions;
mod placement;
mod range_stream;
mod ranges;
mod shards;
mod tls;
mod tls_peers;
mod traces;
mod txn;
mod txn_checks;
mod typed_client;
mod watch;
mod watch_events;
mod watch_progress;
