//! The formats of everything that goes over the network or into the log.
//!
//! This crate has what two processes must agree on, and decides nothing: commands in the log ([`command`]), messages between
//! members ([`hello`], [`peer`]), and the etcd v3 API as generated messages, clients and servers ([`etcd`]) with their codec
//! ([`codec`]). Servers of Watch and Range send events and pairs that are encoded already ([`raw`], [`watch_raw`],
//! [`range_raw`]), or encoded while they are sent ([`flow`]).
//!
//! Only this crate and those that serve or call the API use tonic and prost; the protocols do not.

/// The metadata with the name of the keyspace that a call concerns.
pub const KEYSPACE_METADATA: &str = "quorate-keyspace";

/// The metadata with the session token, in calls of `quorate.v1.Data` and in their responses.
pub const SESSION_METADATA: &str = "quorate-session";

/// The metadata with the names of the guarantees that a session asks for.
pub const GUARANTEES_METADATA: &str = "quorate-session-guarantees";

/// The metadata with the milliseconds that a call may wait for the writes that its session depends on.
pub const SESSION_WAIT_METADATA: &str = "quorate-session-wait-ms";

/// The metadata with which a call of `quorate.v1.Backup/Save` accepts a backup without replicas that do not answer. The trailers of the response then have
/// it once for each of them: an encoded `quorate.v1.KeyspaceReplica`, whose `why` says which writes may be missing.
pub const BACKUP_GAPS_METADATA: &str = "quorate-backup-gaps-bin";

/// The end of the error for a call of etcd's API to an eventual keyspace. Clients can then use `quorate.v1.Data`.
pub const EVENTUAL_KEYSPACE: &str =
    "quorate.v1.Data and the Redis API reach it, etcd's API does not";

pub mod binary;
pub mod codec;
pub mod command;
mod command_auth;
mod command_keyspace;
mod command_kv;
pub mod compare;
pub mod etcd;
pub mod etcd_file;
pub mod failure;
pub mod fence;
pub mod flow;
pub mod gossip;
pub mod hello;
mod keyspace;
mod member;
pub mod native;
pub mod peer;
#[cfg(test)]
mod peer_tests;
pub mod range_raw;
pub mod raw;
pub mod watch_raw;
