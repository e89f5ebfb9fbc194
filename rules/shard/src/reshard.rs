//! Changes the number of shards of a keyspace while clients use it.
//!
//! The move goes through the keys in their order, one page at a time. Each page is a transaction of all shards: it locks the page, hands over the keys whose owner
//! changes, and replaces the map. The map says where the move continues, so any member can take it over at any time.

use crate::cluster::{Setback, call_all, newest_map, statuses, take};
use crate::commit::{Attempts, Prepared};
use crate::execute::peek;
use crate::{Call, Cluster, Error};
use bytes::Bytes;
use quorate_base::mutant;
use quorate_store::shard::{
    FIRST_KEY, Part, Prepare, Reply, ShardError, ShardSet, Status, Step, Transfer, Vote, between,
};
use quorate_store::{KeyRange, Once, OperationRecord, Range, ShardMap, StoreError};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The most bytes that one transaction moves, unless a single key is larger.
const MOVE_BYTES: usize = 2 << 20;

/// What one state of the catalogue says about a keyspace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Goal {
    /// The wanted number of shards.
    pub shards: u32,
    /// The generation of that number.
    pub generation: u64,
    /// The group of each shard.
    pub groups: Vec<u64>,
    /// The most keys that one transaction locks in each shard.
    pub page_keys: u64,
}

/// Moves the keys of one keyspace, and remembers what it has learned from one page to the next.
#[derive(Debug)]
pub struct Mover {
    /// The key at which this pass over the keys continues, unless the map names one.
    start: Bytes,
    attempts: Attempts,
}

impl Default for Mover {
    fn default() -> Mover {
        Mover { start: FIRST_KEY, attempts: Attempts::new() }
    }
}

impl Mover {
    /// Moves the next page of keys towards a goal, or gives a new keyspace its first map. Returns false at the end of the keys.
    ///
    /// A pass leaves pinned tags behind. The call after its end begins another pass, which moves the tags that are not pinned any more.
    ///
    /// # Errors
    /// The page has not moved, or its outcome is unknown. The call can be repeated in both cases.
    pub async fn advance(&mut self, cluster: &impl Cluster, goal: &Goal) -> Result<bool, Error> {
        let next = loop {
            let setback = match attempt(cluster, goal, &self.start, &self.attempts).await {
                Ok(next) => break next,
                // Clients have added keys to the page since it was measured.
                Err(Setback::Refused(_, StoreError::Shard(ShardError::TooLarge(_)))) => {
                    Setback::Changed
                }
                Err(setback) => setback,
            };
            self.attempts.recover(cluster, setback).await?;
        };
        self.attempts.turn_page();
        self.start = next.clone().unwrap_or(FIRST_KEY);
        Ok(next.is_some())
    }
}

async fn attempt(
    cluster: &impl Cluster,
    goal: &Goal,
    start: &Bytes,
    attempts: &Attempts,
) -> Result<Option<Bytes>, Setback> {
    let old = newest_map(cluster).await?;
    if old.generation > goal.generation {
        return Ok(None);
    }
    let count = goal.shards.max(old.count());
    let groups = goal.groups.get(..count as usize).ok_or_else(Setback::no_such_shard)?;
    let mut map = if old.epoch == 0 { ShardMap::of(goal.shards) } else { ShardMap::clone(&old) };
    map.epoch = old.epoch + 1;
    if old.epoch == 0 || old.generation < goal.generation {
        (map.generation, map.next, map.moved) = (goal.generation, Some(FIRST_KEY), 0);
    }
    let range = match map.unmoved(map.next.as_ref().unwrap_or(start), goal.shards) {
        None if map.next.is_none() => return Ok(None),
        // No key has to move, but the map must say so.
        None => None,
        Some(rest) => {
            let owners = &groups[..old.count() as usize];
            let (page, pinned) = peek(cluster, owners, &rest, goal.page_keys, true).await?;
            let mut changed = ShardMap::clone(&old);
            changed.assign(&page, goal.shards, &pinned);
            if map.next.is_none() && changed == *old {
                return Ok(page.upper_bound());
            }
            Some(page)
        }
    };
    let locked =
        range.clone().unwrap_or(between(Bytes::from_static(b"1"), Some(Bytes::from_static(b"1"))));
    let reads = vec![Range { range: locked.clone(), ..Range::default() }];
    let part = Part { shards: ShardSet::first(count), reads, ..Part::default() };
    let prepare = Prepare { part, moves: Some((old.epoch, locked)), ..Prepare::default() };
    let prepares = groups.iter().map(|group| (*group, prepare.clone())).collect();
    let prepared = Prepared::new(cluster, attempts, groups[0], prepares).await?;
    let end = range.and_then(|range| assign(&mut map, range, goal.shards, &prepared.votes));
    map.next =
        map.next.take().and(end.clone()).filter(|end| map.unmoved(end, goal.shards).is_some());
    let stage = |((group, vote), transfer): ((&u64, &Vote), Transfer)| {
        let (id, serial, transfer) = (prepared.id, vote.serial, Box::new(transfer));
        (*group, Call::Step(Step::Stage { id, serial, transfer }))
    };
    let stages = groups.iter().zip(&prepared.votes).zip(transfers(map, &prepared.votes));
    let staged = call_all(cluster, stages.map(stage).collect(), take!(Reply::Done => ())).await;
    staged.map_err(|setback| prepared.abort(cluster, setback))?;
    prepared.commit(cluster, vec![Vec::new(); groups.len()], None).await?;
    Ok(end)
}

/// Puts a locked range on the ring of `count` shards, or as much of it as one transaction can move. Returns the first key that is left.
fn assign(map: &mut ShardMap, mut range: KeyRange, count: u32, votes: &[Vote]) -> Option<Bytes> {
    let mut pairs: Vec<_> = votes.iter().flat_map(|vote| &vote.reads[0].kvs).collect();
    pairs.sort_by_key(|pair| &pair.key);
    let mut bytes = 0;
    for pair in pairs {
        if bytes > MOVE_BYTES {
            range.end = pair.key.clone();
            break;
        }
        bytes += pair.key.len() + pair.value.len();
    }
    let departures = votes.iter().flat_map(|vote| &vote.departure);
    let pinned: Vec<_> = departures.flat_map(|departure| departure.pinned.clone()).collect();
    map.assign(&range, count, &pinned);
    range.upper_bound()
}

/// What each shard must do so that the locked keys are where the new map says.
fn transfers(mut map: ShardMap, votes: &[Vote]) -> Vec<Transfer> {
    let mut all = vec![Transfer::default(); votes.len()];
    for (from, vote) in votes.iter().enumerate() {
        for pair in &vote.reads[0].kvs {
            let to = map.owner(&pair.key) as usize;
            if to != from {
                all[from].leaving.push(pair.key.clone());
                all[to].arriving.push(pair.clone());
                map.moved += 1;
            }
        }
    }
    // Keys that do not exist move too. A write to one of them may be repeated at any shard.
    let (operations, forgotten) = operations(votes);
    let (map, revision) =
        (Arc::new(map), votes.iter().map(|vote| vote.revision).max().unwrap_or(0));
    let complete = |(index, transfer)| {
        let (map, operations) = (map.clone(), operations.clone());
        Transfer { index, map, revision, operations, forgotten, ..transfer }
    };
    (0..).zip(all).map(complete).collect()
}

/// The newest operation record of each client in any shard, as many as a shard keeps, and the greatest sequence without a record.
fn operations(votes: &[Vote]) -> (Vec<OperationRecord>, u64) {
    let departures = || votes.iter().flat_map(|vote| &vote.departure);
    let mut records: Vec<_> = departures().flat_map(|it| it.operations.iter().copied()).collect();
    records.sort_by_key(|record| record.id.sequence);
    let newest = records.into_iter().map(|record| ((record.id.user, record.id.client), record));
    let mut records: Vec<_> = BTreeMap::from_iter(newest).into_values().collect();
    records.sort_by_key(|record| record.id.sequence);
    let dropped = records.drain(..records.len().saturating_sub(Once::CLIENTS));
    let forgotten =
        dropped.map(|record| record.id.sequence).chain(departures().map(|it| it.forgotten));
    let forgotten = forgotten.max().unwrap_or(0);
    (records, forgotten)
}

/// True if the catalogue may delete the shards above the wanted number: they have no keys, and no transaction needs them.
pub async fn may_retire(cluster: &impl Cluster, goal: &Goal) -> bool {
    let is_reached =
        |map: Arc<ShardMap>| map.generation == goal.generation && map.count() == goal.shards;
    let surplus = goal.groups.get(goal.shards as usize..).unwrap_or_default();
    if surplus.is_empty() || !newest_map(cluster).await.is_ok_and(is_reached) {
        return false;
    }
    let is_idle = |status: Status| status.open == 0 || mutant!(SHARD_980_RETIRES_WITH_DECISIONS);
    statuses(cluster, surplus).await.into_iter().all(|status| status.is_ok_and(is_idle))
}
