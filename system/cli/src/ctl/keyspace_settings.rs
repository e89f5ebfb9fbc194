//! The flags of `keyspace create` and `keyspace alter`.

use clap::Args;
use quorate_client::native::{Conflicts, KeyspaceAlterRequest, KeyspaceResponse, KeyspaceSettings};

use super::failure::{ERROR, Failure};

/// The settings of a keyspace. A limit of 0 is no limit.
#[derive(Debug, Args)]
pub struct Settings {
    /// How many members have a copy of each key; a ledger has at least 4 [default: 3, or as many as there are]
    #[arg(long)]
    replicas: Option<u32>,
    /// How many further members have a copy of a strong keyspace without a vote, for local and sequential reads
    #[arg(long, value_name = "REPLICAS")]
    read_replicas: Option<u32>,
    /// Over how many Raft groups a strong keyspace spreads its keys, 1 to 64. The limits then hold for each shard
    /// [default: one group, for ever]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=i64::from(quorate_store::shard::MAX_SHARDS)))]
    shards: Option<u32>,
    /// Most bytes of keys and values, old versions included (512M, 4G)
    #[arg(long, value_parser = bytes)]
    max_bytes: Option<u64>,
    /// Most keys
    #[arg(long)]
    max_keys: Option<u64>,
    /// Most leases of a strong keyspace
    #[arg(long)]
    max_leases: Option<u64>,
    /// Most watchers of a strong keyspace at each member
    #[arg(long)]
    max_watchers: Option<u64>,
    /// Most requests that each member takes in a second
    #[arg(long)]
    max_requests: Option<u64>,
    /// How many replicas must have a write on disk before it is acknowledged
    /// [default: a majority in an eventual keyspace, 1 in a causal one]
    #[arg(long, value_name = "REPLICAS")]
    write: Option<u32>,
    /// How many replicas of an eventual keyspace a read compares [default: a majority]
    #[arg(long, value_name = "REPLICAS")]
    read: Option<u32>,
}

fn bytes(text: &str) -> Result<u64, String> {
    crate::check::size(text).map(|bytes| bytes as u64)
}

impl Settings {
    /// The settings of a new keyspace.
    pub fn of_new(&self, conflicts: Conflicts) -> KeyspaceSettings {
        KeyspaceSettings {
            replicas: self.replicas.unwrap_or_default(),
            max_bytes: self.max_bytes.unwrap_or_default(),
            max_keys: self.max_keys.unwrap_or_default(),
            max_leases: self.max_leases.unwrap_or_default(),
            max_watchers: self.max_watchers.unwrap_or_default(),
            max_requests: self.max_requests.unwrap_or_default(),
            write: self.write.unwrap_or_default(),
            read: self.read.unwrap_or_default(),
            conflicts: conflicts.into(),
            read_replicas: self.read_replicas.unwrap_or_default(),
            shards: self.shards.unwrap_or_default(),
        }
    }

    /// The request that changes the named settings.
    pub fn of_altered(self, name: String) -> KeyspaceAlterRequest {
        let Self {
            replicas,
            max_bytes,
            max_keys,
            max_leases,
            max_watchers,
            max_requests,
            write,
            read,
            read_replicas,
            shards,
        } = self;
        KeyspaceAlterRequest {
            name,
            replicas,
            max_bytes,
            max_keys,
            max_leases,
            max_watchers,
            max_requests,
            write,
            read,
            read_replicas,
            shards,
        }
    }
}

/// Fails if a member has ignored `--read-replicas` or `--shards`, because its build does not know the setting.
pub fn check_known(
    answer: &KeyspaceResponse,
    read_replicas: Option<u32>,
    shards: Option<u32>,
) -> Result<(), Failure> {
    let Some(settings) = answer.keyspace.as_ref().and_then(|keyspace| keyspace.settings) else {
        return Ok(());
    };
    let why = if read_replicas.is_some_and(|asked| asked != settings.read_replicas) {
        "an older member has ignored --read-replicas: upgrade all members, then alter the keyspace"
    } else if shards.is_some_and(|asked| asked != settings.shards) {
        "an older member has ignored --shards: upgrade all members, then delete the keyspace and create it again"
    } else {
        return Ok(());
    };
    Err(Failure::new(ERROR, why))
}
