//! Sharded keyspaces in the catalogue.
//!
//! Each shard is a strong keyspace with a group of its own, so placement, moves and backups need no code for shards. Shard 0 has the name of the keyspace, and
//! permissions belong to its id. The other shards are called `NAME#1`, `NAME#2` and so on. All of them have the same settings.

use super::{Keyspace, Keyspaces};
use crate::StoreError;
use crate::shard::{MAX_SHARDS, ShardError};

/// The name of a keyspace and the number of one of its shards, for a name such as `orders#3`.
pub fn split_shard_name(name: &str) -> Option<(&str, u32)> {
    let (whole, digits) = name.split_once('#')?;
    let index: u32 = digits.parse().ok()?;
    (index < MAX_SHARDS && index.to_string() == digits).then_some((whole, index))
}

impl Keyspace {
    /// True for a sharded keyspace, and for each of its shards.
    pub fn is_sharded(&self) -> bool {
        self.settings.shards > 0
    }

    /// The name of the whole keyspace, and the number of the shard that this record describes. An unsharded keyspace has the number 0.
    pub fn shard(&self) -> (&str, u32) {
        split_shard_name(&self.name).unwrap_or((&self.name, 0))
    }

    pub(super) fn check_shards(&self) -> Result<(), StoreError> {
        let is_shardable = !self.kind.is_leaderless() && self.settings.read_replicas == 0;
        match self.settings.shards {
            0 => Ok(()),
            _ if !is_shardable => Err(ShardError::NotShardable.into()),
            1..=MAX_SHARDS => Ok(()),
            count => Err(ShardError::Count(count).into()),
        }
    }
}

impl Keyspaces {
    /// The keyspaces that users have created: all records but those of further shards.
    pub fn wholes(&self) -> impl Iterator<Item = &Keyspace> {
        self.all().filter(|keyspace| keyspace.shard().1 == 0)
    }

    /// The keyspace that the group with this id belongs to.
    pub fn whole(&self, id: u64) -> Option<&Keyspace> {
        self.find(self.get(id)?.shard().0)
    }

    /// The records of the shards of a keyspace, in their order. An unsharded keyspace has one.
    pub fn shards<'a>(&'a self, whole: &'a Keyspace) -> impl Iterator<Item = &'a Keyspace> {
        let count = if whole.is_sharded() { MAX_SHARDS } else { 0 };
        let further = (1..count).map_while(|index| self.find(&format!("{}#{index}", whole.name)));
        std::iter::once(whole).chain(further)
    }

    /// The ids of the records of a keyspace's shards, in their order.
    pub fn groups(&self, id: u64) -> Vec<u64> {
        self.get(id).into_iter().flat_map(|whole| self.shards(whole)).map(|it| it.id).collect()
    }
}
