//! The shards in the description of a keyspace, and the shard that a call names.

use super::{Whole, failed};
use bytes::Bytes;
use quorate_shard::{Cluster, Error, statuses};
use quorate_store::shard::{self, FIRST_KEY};
use quorate_store::{Keyspace, Keyspaces};
use quorate_wire::native::v1 as pb;
use std::time::Duration;
use tonic::Status;

/// How long a description waits for the shards.
const PATIENCE: Duration = Duration::from_secs(1);
/// How long a creation waits for them.
const CREATION_PATIENCE: Duration = Duration::from_secs(30);

impl Whole {
    /// The status of a shard, if it answers in time.
    async fn status(&self, group: u64) -> Option<shard::Status> {
        let reach = self.reach();
        let status = tokio::time::timeout(PATIENCE, statuses(&reach, &[group])).await;
        let status = status.ok()?.pop()?.ok()?;
        reach.memory(|memory| memory.learn(&status.map));
        Some(status)
    }

    /// Waits until a new keyspace has its first map, and can be used.
    pub async fn await_ready(&self) -> Result<(), Status> {
        let (reach, begun) = (self.reach(), quorate_env::Instant::now());
        while self.status(self.id).await.is_none_or(|status| status.map.epoch == 0) {
            if begun.elapsed() > CREATION_PATIENCE {
                return Err(Status::unavailable(
                    "quorate: the keyspace is created, but not all its shards have a leader yet: see quorate keyspace describe",
                ));
            }
            reach.pause().await;
        }
        Ok(())
    }

    /// The number of the shard that has the keys with a tag.
    pub async fn shard_of(&self, tag: &[u8]) -> Result<u32, Status> {
        // If the first shard does not answer, an old map is enough, because the shard checks each request.
        self.status(self.id).await;
        let map = self.reach().memory(|memory| memory.map().clone());
        let unknown = || failed(Error::Unavailable("the first shard does not answer".to_owned()));
        (map.epoch > 0).then(|| map.owner(tag)).ok_or_else(unknown)
    }

    /// Describes the keyspace. `describe` tells what the catalogue knows of one shard.
    pub async fn describe(
        &self,
        catalogue: &Keyspaces,
        whole: &Keyspace,
        describe: impl Fn(&Keyspace) -> pb::KeyspaceInfo,
    ) -> pb::KeyspaceInfo {
        let records: Vec<&Keyspace> = catalogue.shards(whole).collect();
        let statuses =
            futures_util::future::join_all(records.iter().map(|it| self.status(it.id))).await;
        let mut info = pb::KeyspaceInfo { replicas: Vec::new(), ..describe(whole) };
        let mut sharding = pb::Sharding { generation: whole.generation, ..pb::Sharding::default() };
        for (index, (record, status)) in records.iter().zip(&statuses).enumerate() {
            let pb::KeyspaceInfo { id, mut replicas, moves, .. } = describe(record);
            for replica in &mut replicas {
                replica.leads = status.as_ref().is_some_and(|it| it.leader == replica.member);
            }
            info.moves |= moves;
            sharding.waiting_keys += status.as_ref().map_or(0, |status| status.waiting);
            sharding.shards.push(pb::ShardInfo {
                name: format!("{}#{index}", whole.name),
                id,
                replicas,
                keys: status.as_ref().map(|status| status.keys),
                bytes: status.as_ref().map(|status| status.bytes),
                writes_per_second: status.as_ref().map_or(0, |status| status.load),
            });
        }
        let map = self.reach().memory(|memory| memory.map().clone());
        let is_current = map.epoch > 0 && map.generation >= whole.generation;
        sharding.moving = !is_current || map.next.is_some();
        info.keys = sharding.shards.iter().map(|shard| shard.keys).sum();
        info.bytes = sharding.shards.iter().map(|shard| shard.bytes).sum();
        match is_current {
            true => sharding.moved_keys = map.moved,
            false => sharding.waiting_keys = info.keys.unwrap_or(0),
        }
        if !sharding.moving {
            let mut start = Some(FIRST_KEY);
            while let Some(rest) =
                start.and_then(|start| map.unmoved(&start, whole.settings.shards))
            {
                sharding.pinned_tags.extend(shard::tag(&rest.key).map(Bytes::copy_from_slice));
                start = rest.upper_bound();
            }
        }
        let view = self.service.host.catalogue();
        info.replicas = members(&sharding.shards, |id| view.members().is_removed(id));
        pb::KeyspaceInfo { sharding: Some(sharding), ..info }
    }
}

/// The members that keep any of the shards.
fn members(shards: &[pb::ShardInfo], is_removed: impl Fn(u64) -> bool) -> Vec<pb::KeyspaceReplica> {
    let mut all: Vec<_> = shards.iter().flat_map(|shard| &shard.replicas).collect();
    all.sort_by_key(|replica| replica.member);
    let summary = |kept: &[&pb::KeyspaceReplica]| {
        let led = kept.iter().filter(|replica| replica.leads).count();
        let mut why = format!("keeps {} of {} shards, and leads {led}", kept.len(), shards.len());
        if is_removed(kept[0].member) {
            why = format!("{why}; {}", kept[0].why);
        }
        pb::KeyspaceReplica { leads: false, why, ..kept[0].clone() }
    };
    all.chunk_by(|one, other| one.member == other.member).map(summary).collect()
}
