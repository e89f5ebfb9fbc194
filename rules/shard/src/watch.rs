//! Follows the changes of keys in all shards.
//!
//! A watch has one position in each shard. The changes of one key are in their order, because a key changes its shard only between two epochs of the map, and a
//! watch reads an epoch to its end in all shards before it begins the next one. The moves themselves are no changes.

use crate::cluster::{Setback, ask_each, call_all, newest_map, take};
use crate::commit::Attempts;
use crate::{Cluster, Error};
use quorate_base::mutant;
use quorate_base::mutant::guards_sleep;
use quorate_store::shard::{Changes, LogPosition, MAX_SHARDS, Query, Reply, Status};
use quorate_store::{Event, KeyRange, codec};

/// The place of a watch in the history of a sharded keyspace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Position {
    epoch: u64,
    /// The next change of each shard.
    next: Vec<LogPosition>,
}

codec!(struct Position { epoch, next });

impl Position {
    /// A position after all changes that were finished before this call, and before all that begin after it.
    ///
    /// # Errors
    /// Some shard does not answer.
    pub async fn now(cluster: &impl Cluster) -> Result<Position, Error> {
        let mut attempts = Attempts::new();
        loop {
            match Position::read(cluster).await {
                Ok(position) => return Ok(position),
                Err(setback) => attempts.recover(cluster, setback).await?,
            }
        }
    }

    async fn read(cluster: &impl Cluster) -> Result<Position, Setback> {
        let (map, groups) = (newest_map(cluster).await?, cluster.groups());
        let groups = groups.get(..map.count() as usize).ok_or_else(Setback::no_such_shard)?;
        let calls = ask_each(groups, &Query::Status);
        let statuses = call_all(cluster, calls, take!(Reply::Status(it) => it)).await?;
        // All shards must show one epoch. Otherwise a key could move between two of the answers, and the watch would miss its changes in the new shard.
        let is_even = |first: &&Status| statuses.iter().all(|it| it.map.epoch == first.map.epoch);
        let map = statuses.first().filter(is_even).map(|first| &first.map);
        let Some(map) = map.filter(|map| map.count() as usize == groups.len()) else {
            return Err(Setback::no_such_shard());
        };
        let next = statuses.iter().map(|status| (status.revision + 1, 0)).collect();
        Ok(Position { epoch: map.epoch, next })
    }
}

/// A watch of a range. Its host keeps one query in flight for each shard, and passes the replies to [`Watch::receive`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Watch {
    range: KeyRange,
    position: Position,
    /// The shards that have reached the end of the epoch.
    ended: Vec<usize>,
}

impl Watch {
    /// Begins at a position, and returns the first query for each shard. `None` for a position that no watch can have had.
    pub fn new(range: KeyRange, position: Position) -> Option<(Watch, Vec<(usize, Query)>)> {
        let is_valid = (1..=MAX_SHARDS as usize).contains(&position.next.len())
            && (1..u64::MAX).contains(&position.epoch);
        let watch = Watch { range, position, ended: Vec::new() };
        let queries = watch.queries();
        is_valid.then_some((watch, queries))
    }

    /// The position after all changes that [`Watch::receive`] has returned.
    pub fn position(&self) -> &Position {
        &self.position
    }

    /// The query for the next changes of a shard.
    pub fn query(&self, shard: usize) -> Query {
        let Position { epoch, next } = &self.position;
        Query::Changes { range: self.range.clone(), epoch: *epoch, from: next[shard] }
    }

    fn queries(&self) -> Vec<(usize, Query)> {
        (0..self.position.next.len()).map(|shard| (shard, self.query(shard))).collect()
    }

    /// Takes the reply of a shard. Returns its changes, and the queries that follow.
    pub fn receive(&mut self, shard: usize, changes: Changes) -> (Vec<Event>, Vec<(usize, Query)>) {
        let Changes { events, next, barrier } = changes;
        self.position.next[shard] = next;
        let Some(count) = barrier else { return (events, vec![(shard, self.query(shard))]) };
        assert!(
            !self.ended.contains(&shard) || guards_sleep(),
            "shard {shard} ends an epoch twice"
        );
        self.ended.push(shard);
        if self.ended.len() < self.position.next.len() && !mutant!(SHARD_976_WATCH_PASSES_BARRIER) {
            return (events, Vec::new());
        }
        self.ended.clear();
        self.position.epoch += 1;
        self.position.next.resize(count as usize, (0, 0));
        (events, self.queries())
    }
}
