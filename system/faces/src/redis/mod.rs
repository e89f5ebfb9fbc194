//! The Redis protocol over eventual, causal and strong keyspaces.
//!
//! | file | contents |
//! |---|---|
//! | `connection.rs` | reads requests, carries them out in their order, and writes the replies |
//! | `session.rs` | what belongs to one connection, and the commands about it |
//! | `token.rs` | `SESSION`, which carries a session token to another connection |
//! | `databases.rs` | which keyspace a database number means |
//! | `plan.rs` | how a command on keys is carried out, and which rights it needs |
//! | `writes.rs`, `reads.rs`, `collections.rs` | commands that one operation on each key carries out, or one read |
//! | `steps.rs` | commands that read and write one key after the other, such as `RENAME` |
//! | `walk.rs` | commands about all keys, such as `SCAN` |
//! | `transaction.rs` | what a connection collects from `WATCH` and `MULTI` to `EXEC` |
//! | `strong/` | runs plans as transactions of a strong keyspace |
//! | `audit.rs` | what the audit log records of a command |
//! | `clients.rs` | the list of connections |
//! | `rights.rs` | users, passwords and permissions |
//! | `server.rs` | `INFO`, `CONFIG` and `CLUSTER` |

mod audit;
mod clients;
mod collections;
mod connection;
mod databases;
mod owed;
mod plan;
mod reads;
mod rights;
mod server;
mod session;
mod steps;
pub mod strong;
mod token;
mod transaction;
mod unread;
mod walk;
mod writes;

pub use connection::serve;
pub use databases::create_default;

use clients::Clients;
use databases::Databases;
use quorate_env::Instant;
use quorate_host::Failure;
use quorate_member::service::Service;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

/// The most bytes of one argument.
const MAX_ARGUMENT: usize = 8 << 20;

/// The most bytes of the values that one command or transaction reads, and of its replies.
const MAX_BYTES: usize = 64 << 20;

/// Checks the size of values or of a reply, before more of them are in memory.
fn check_size(bytes: usize) -> Result<(), String> {
    if bytes <= MAX_BYTES {
        return Ok(());
    }
    Err(format!(
        "the values or replies have {bytes} bytes or more, the limit is {MAX_BYTES}: ask for fewer keys at once"
    ))
}

/// What all Redis connections of a member share.
pub struct Redis {
    service: Arc<Service>,
    databases: Databases,
    clients: Clients,
    max_connections: usize,
    /// The number of requests since the start or `CONFIG RESETSTAT`.
    commands: AtomicU64,
    started: Instant,
}

impl Redis {
    /// The shared state. `databases` are numbers with the names of keyspaces; if there is none, database 0 is the
    /// keyspace that [`create_default`] creates.
    pub fn new(
        service: Arc<Service>,
        databases: &[(u32, String)],
        max_connections: usize,
    ) -> Arc<Redis> {
        Arc::new(Redis {
            service,
            databases: Databases::new(databases),
            clients: Clients::default(),
            max_connections,
            commands: AtomicU64::new(0),
            started: Instant::now(),
        })
    }
}

/// A failure as an error of the Redis protocol.
fn told(failure: &Failure) -> String {
    match failure {
        Failure::Timeout | Failure::TimeoutNoLeader => {
            "TIMEOUT fewer replicas than needed answered in time; a write may still spread"
                .to_owned()
        }
        Failure::MissingWrite { .. } => format!("TRYAGAIN {failure}"),
        Failure::Stopped => format!("ERR {failure}, or the keyspace was deleted"),
        other => format!("ERR {other}"),
    }
}
