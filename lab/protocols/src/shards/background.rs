//! What happens besides the requests of clients, and the order of a whole run.

use super::clients::{Client, TAGS, open_accounts, put};
use super::judge::{check_cut, require};
use super::members::creation;
use super::tasks::Sim;
use bytes::Bytes;
use quorate_base::Dice;
use quorate_shard::{
    Call, Cluster, Lost, Mover, PATIENCE_MS, Position, Request, Sweeper, Watch, execute, may_retire,
};
use quorate_sim::latency::Latency;
use quorate_snapshot::cut::KnownCut;
use quorate_store::shard::{FIRST_KEY, Intent, Reply, ShardError};
use quorate_store::{
    Action, Answer, Event, GuardChange, KeyRange, KeyspaceChange, KeyspaceSettingsChange, Put,
    StoreError, Txn,
};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::time::Duration;

/// For each key, the indexes in the list of its changes with which the watch may continue. A key without an entry must continue with its first change.
type Expected = Rc<RefCell<BTreeMap<Bytes, RangeInclusive<usize>>>>;

/// Starts all other tasks, and ends the run when the keyspace is at rest.
pub(super) async fn conduct(sim: Sim, clients: u64, latency: Latency) {
    // Two members may both believe that they lead group 0.
    (0..2).for_each(|_| sim.spawn(move_keys(sim.clone())));
    open_accounts(&sim).await;
    let (running, expected) = (Rc::new(()), Expected::default());
    for id in 0..clients {
        let (client, running) = (Client::run(sim.clone(), id), running.clone());
        sim.spawn(async move { (client.await, drop(running)).0 });
    }
    for tag in TAGS {
        let (locks, running) = (hold_locks(sim.clone(), tag), running.clone());
        sim.spawn(async move { (locks.await, drop(running)).0 });
    }
    sim.spawn(watch(sim.clone(), expected.clone()));
    sim.spawn(take_cuts(sim.clone()));
    sim.spawn(compact(sim.clone()));
    sim.spawn(alter(sim.clone()));
    let mut since = sim.state().now;
    // The members that are down at the end of the faults start within two seconds.
    while Rc::strong_count(&running) > 1 || sim.state().now.since(since) < Duration::from_secs(3) {
        since = if sim.is_peaceful() { since } else { sim.state().now };
        sim.sleep(200).await;
    }
    abandon_locks(&sim, lock_limit(latency)).await;
    while !is_at_rest(&sim, &expected) {
        sim.sleep(500).await;
        let mut state = sim.state();
        let shards = || state.goal().groups.iter().map(|id| state.groups[id].store.view.shard());
        let detail = || format!("{:?} has {:?}", state.goal(), Vec::from_iter(shards()));
        let verdict = require(state.now.since(since) < Duration::from_secs(50), "liveness", detail);
        state.check(verdict);
    }
    sim.state().is_finished = true;
}

fn is_at_rest(sim: &Sim, expected: &Expected) -> bool {
    let (state, expected) = (sim.state(), expected.borrow());
    let goal = state.goal();
    let is_done = |id| {
        let shard = state.groups[id].store.view.shard();
        let is_moved =
            shard.map.unmoved(&FIRST_KEY, goal.shards).is_none() && shard.map.next.is_none();
        is_moved && shard.has_map() && shard.intents.is_empty() && shard.decisions.is_empty()
    };
    let is_watched = |(key, changes): (_, &Vec<_>)| {
        expected.get(key).is_some_and(|next: &RangeInclusive<_>| next.contains(&changes.len()))
    };
    goal.groups.len() == goal.shards as usize
        && goal.groups.iter().all(is_done)
        && state.record.changes.iter().all(is_watched)
}

/// The time within which the locks of a dead coordinator must end: 1 s, unless the network is too slow for that.
///
/// A sweeper waits for the patience and for its next sweep. Then it needs a message to the home and one back. Each may be the slowest of 1,000 messages.
fn lock_limit(latency: Latency) -> Duration {
    let mut dice = Dice::new(0);
    let slowest = (0..1_000).map(|_| latency.draw(&mut dice)).max().unwrap_or_default();
    let needed = Duration::from_millis(PATIENCE_MS) + Sweeper::INTERVAL + 2 * slowest;
    needed.max(Duration::from_secs(1))
}

/// Kills a coordinator that has all its locks, and measures how long they stay.
async fn abandon_locks(sim: &Sim, limit: Duration) {
    let success = (0..8).map(|number| put(format!("p{number}"), String::new())).collect();
    let request = Request { txn: Txn { success, ..Txn::default() }, ..Request::default() };
    let mut reach = sim.reach().await;
    reach.dies_before_deciding = true;
    if reach.run(execute(&reach, &request)).await.is_some() {
        return;
    }
    let (died, keys) = (sim.state().now, KeyRange::prefix("p"));
    loop {
        sim.sleep(1).await;
        let mut state = sim.state();
        let is_left = |intent: &Intent| {
            intent.transfer.is_none() && intent.locks.iter().any(|it| it.range.is_within(&keys))
        };
        if !state.goal().groups.iter().any(|id| state.groups[id].store.view.intents().any(is_left))
        {
            return state.counted.push("abandoned locks");
        }
        let waited = state.now.since(died);
        state.check(require(waited < limit, "locks-end", || format!("{waited:?}")));
    }
}

/// Changes the wanted number of shards.
async fn alter(sim: Sim) {
    loop {
        let (pause, most) = {
            let state = sim.state();
            (state.faults.reshard_ms, state.faults.shards)
        };
        sim.sleep(pause).await;
        if sim.is_peaceful() {
            return;
        }
        let id = sim.state().goal().groups[0];
        let shards = Some(2 + sim.below(most - 1) as u32);
        let settings = KeyspaceSettingsChange { shards, ..KeyspaceSettingsChange::default() };
        sim.state().change_catalogue(KeyspaceChange::Alter { id, settings });
    }
}

/// Does what the leader of group 0 does in the server, but without the pause before shards are deleted.
async fn move_keys(sim: Sim) {
    let mut mover = Mover::default();
    loop {
        let reach = sim.reach().await;
        let goal = reach.goal();
        if goal.groups.len() < goal.shards as usize {
            sim.state().change_catalogue(creation(goal.groups.len(), goal.shards));
            sim.sleep(1).await;
            continue;
        }
        match reach.run(mover.advance(&reach, &goal)).await {
            Some(Ok(true)) => sim.count("pages of moves"),
            Some(Ok(false)) => {
                if reach.run(may_retire(&reach, &goal)).await == Some(true) {
                    let (id, generation) = (goal.groups[0], goal.generation);
                    sim.state().change_catalogue(KeyspaceChange::Retire { id, generation });
                }
                sim.sleep(400).await;
            }
            Some(Err(_)) | None => sim.sleep(100).await,
        }
    }
}

/// Repeats an action in one group while a transaction holds its keys.
async fn insist(sim: &Sim, group: u64, action: Action) -> Result<Answer, StoreError> {
    loop {
        let result = sim.state().propose(group, action.clone());
        let is_locked = matches!(result, Err(StoreError::Shard(ShardError::Locked(_))));
        if !is_locked || sim.state().group(group).deleted_in.is_some() {
            return result;
        }
        sim.sleep(60).await;
    }
}

/// Guards a key of a tag, and gives the lock to one lease after another. Sometimes it removes both, so that the tag can move.
async fn hold_locks(sim: Sim, tag: &'static str) {
    let [key, prefix, lock] =
        ["lock/1", "data", "lock"].map(|name| Bytes::from(format!("{tag}/{name}")));
    while !sim.is_peaceful() {
        sim.sleep(1_000).await;
        let groups = sim.state().goal().groups.clone();
        let owner = sim.state().group(groups[0]).store.view.shard().map.owner(&key);
        let group = groups[owner as usize];
        let guard = GuardChange::Set { prefix: prefix.clone(), lock: lock.clone() };
        let has_map = sim.state().group(group).store.view.shard().has_map();
        if !has_map || insist(&sim, group, Action::Guard(guard)).await.is_err() {
            continue;
        }
        for round in 0..1 + sim.below(4) {
            if round == 1 && sim.below(2) == 0 {
                // From here on only the lease keeps the tag in this shard, and only while it lasts.
                _ = sim
                    .state()
                    .propose(group, Action::Guard(GuardChange::Remove { prefix: prefix.clone() }));
            }
            let id = 1 + sim.state().next_number() as i64;
            let put =
                Put { key: key.clone(), value: id.to_string().into(), lease: id, ..Put::default() };
            _ = insist(&sim, group, Action::LeaseGrant { id, ttl: 10 }).await;
            _ = insist(&sim, group, Action::Put(put)).await;
            sim.sleep(400).await;
            let ended = insist(&sim, group, Action::LeaseRevoke { id, term: Some(1) }).await;
            assert_eq!(ended, Ok(Answer::LeaseRevoke));
            sim.count("ended leases");
        }
        _ = insist(&sim, group, Action::Guard(GuardChange::Remove { prefix: prefix.clone() }))
            .await;
    }
}

async fn compact(sim: Sim) {
    while !sim.is_peaceful() {
        let groups = sim.state().goal().groups.clone();
        let (group, kept) = (groups[sim.below(groups.len() as u64) as usize], sim.below(60) as i64);
        let revision = sim.state().group(group).store.view.revision() - kept;
        _ = sim.state().propose(group, Action::Compact { revision: revision.max(1) });
        sim.sleep(2_000).await;
    }
}

/// Begins a cut in group 0, lets its number spread with the calls for a while, and then reads all groups of the cut.
async fn take_cuts(sim: Sim) {
    for number in 1.. {
        sim.state().change_catalogue(KeyspaceChange::Cut { number, reader: None });
        let groups = sim.state().goal().groups.clone();
        let node = sim.reach().await.node;
        sim.state().member(node).cut = KnownCut(number);
        let mut views = BTreeMap::new();
        for id in groups {
            if sim.below(2) == 0 {
                sim.sleep(100).await;
            }
            let mut state = sim.state();
            let leader = state.group(id).leader;
            state.member(leader).cut = KnownCut(number);
            state.record_cut(id);
            let pins = &mut state.group(id).pins;
            views.insert(id, pins.at(number).expect("the group has recorded the cut").clone());
            pins.keep(&BTreeSet::new());
        }
        sim.count("cuts");
        sim.state().check(check_cut(&views));
        if sim.is_peaceful() {
            return;
        }
        sim.sleep(100).await;
    }
}

/// Watches all keys. It begins anew when a shard has compacted or deleted the changes that it needs.
async fn watch(sim: Sim, expected: Expected) {
    let lengths = || -> BTreeMap<Bytes, usize> {
        sim.state().record.changes.iter().map(|(key, all)| (key.clone(), all.len())).collect()
    };
    loop {
        let (reach, before) = (sim.reach().await, lengths());
        let Some(Ok(position)) = reach.run(Position::now(&reach)).await else { continue };
        let range =
            |(key, after)| (Bytes::clone(&key), before.get(&key).copied().unwrap_or(0)..=after);
        *expected.borrow_mut() = lengths().into_iter().map(range).collect();
        sim.count("watches");
        let mut position = Some(position);
        while let Some(from) = position {
            position = follow(&sim, from, &expected).await;
        }
    }
}

/// Follows the changes at one member until that fails. Returns the position at which another member can continue.
async fn follow(sim: &Sim, from: Position, expected: &Expected) -> Option<Position> {
    let (mut watch, mut queries) = Watch::new(KeyRange::all(), from).expect("a valid position");
    let reach = sim.reach().await;
    loop {
        let groups = reach.groups();
        let asked: Vec<_> = queries.extract_if(.., |_| sim.below(4) > 0).collect();
        let call = |(shard, query): &(usize, _)| {
            Some((*groups.get(*shard)?, Call::Poll(Clone::clone(query))))
        };
        let calls = asked.iter().map(call).collect::<Option<Vec<_>>>()?;
        let Some(results) = reach.run(reach.call(calls)).await else {
            return Some(watch.position().clone());
        };
        let mut is_idle = !asked.is_empty();
        for ((shard, query), result) in asked.into_iter().zip(results) {
            match result {
                Ok(Reply::Changes(changes)) => {
                    is_idle &= changes.barrier.is_none();
                    let (events, next) = watch.receive(shard, changes);
                    events.iter().for_each(|event| check_event(sim, event, expected));
                    queries.extend(next);
                }
                Ok(Reply::Refused(StoreError::Compacted { .. })) | Err(Lost::Deleted) => {
                    return None;
                }
                Ok(other) => panic!("a poll was answered with {other:?}"),
                Err(Lost::NotSent(_) | Lost::Unknown(_)) => queries.push((shard, query)),
            }
        }
        if is_idle {
            sim.sleep(400).await;
        }
    }
}

fn check_event(sim: &Sim, Event { kv, .. }: &Event, expected: &Expected) {
    let (mut state, mut expected) = (sim.state(), expected.borrow_mut());
    let changes = state.record.changes.get(&kv.key).map_or(&[][..], |all| all);
    let next = expected.entry(kv.key.clone()).or_insert(0..=0);
    let found = next.clone().find(|at| changes.get(*at) == Some(kv));
    let detail = || format!("the watch got {kv:?} and expected {:?}", changes.get(*next.end()));
    let verdict = require(found.is_some(), "watch-without-gap", detail);
    *next = found.map_or(0..=0, |at| at + 1..=at + 1);
    state.counted.push("watched changes");
    state.check(verdict);
}
