//! The background work for sharded keyspaces.
//!
//! The leader of each shard resolves its old locks. The leader of group 0 adds and removes shards, moves keys, and spreads the leaders. All of that is safe if
//! two members do it at once.

use super::reach::call_member;
use super::{ShardState, Whole, locked, serve};
use futures_util::future::join_all;
use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_host::{GroupId, Host};
use quorate_member::placement;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_shard::{Call, Cluster, Goal, Led, Mover, Sweeper, leader_moves, may_retire, statuses};
use quorate_store::shard::FIRST_KEY;
use quorate_store::{Action, KeyspaceChange, Keyspaces};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// The load of a shard is measured, and leaders are spread, at this interval.
const LOAD_INTERVAL: Duration = Duration::from_secs(2);
/// The pause before a failed move is repeated.
const RETRY: Duration = Duration::from_millis(200);
/// The pause between two passes for pinned tags. An empty shard stays as long, so that watchers can read its last changes.
const PASS_INTERVAL: Duration = Duration::from_secs(2);
/// The most keys that one transaction of a move locks in a shard.
const PAGE_KEYS: u64 = 256;

/// The groups of the sharded keyspaces in one state of the catalogue.
#[derive(Default)]
pub struct Directory {
    catalogue: Arc<Keyspaces>,
    groups: BTreeMap<u64, Vec<u64>>,
}

impl ShardState {
    fn directory(&self, host: &Host) -> Arc<Directory> {
        let (view, mut known) = (host.catalogue(), locked(&self.directory));
        let catalogue = view.keyspaces();
        if !Arc::ptr_eq(&known.catalogue, catalogue) {
            let sharded = catalogue.wholes().filter(|whole| whole.is_sharded());
            let groups = sharded.map(|whole| (whole.id, catalogue.groups(whole.id))).collect();
            *known = Arc::new(Directory { catalogue: catalogue.clone(), groups });
            locked(&self.memories).retain(|id, _| !catalogue.is_deleted(*id));
            locked(&self.leaders).retain(|id, _| !catalogue.is_deleted(*id));
            locked(&self.loads).retain(|id, _| !catalogue.is_deleted(*id));
        }
        known.clone()
    }

    /// The group of each shard of a keyspace.
    pub fn groups(&self, host: &Host, id: u64) -> Vec<u64> {
        self.directory(host).groups.get(&id).cloned().unwrap_or_default()
    }
}

/// What this member remembers of a shard that it keeps.
struct Kept {
    sweeper: Sweeper,
    /// The beginning of the measurement of the load, with the epoch of the map and the revision at that time.
    since: (Instant, u64, i64),
}

fn leads(host: &Host) -> bool {
    *host.leader().borrow() == Some(NodeId(host.member_id()))
}

/// Does the background work; never returns.
pub async fn run(service: &Arc<Service>) {
    let balance = async {
        loop {
            sleep(LOAD_INTERVAL).await;
            if leads(&service.host) {
                spread_leaders(service).await;
            }
        }
    };
    tokio::join!(tend(service), balance);
}

async fn tend(service: &Arc<Service>) {
    let (origin, mut kept) = (Instant::now(), BTreeMap::new());
    let mut movers = BTreeMap::<u64, (u64, JoinHandle<()>)>::new();
    loop {
        sleep(Sweeper::INTERVAL).await;
        let (directory, mut before) =
            (ShardState::of(service).directory(&service.host), std::mem::take(&mut kept));
        let waiting: Vec<u64> = locked(&ShardState::of(service).outboxes).keys().copied().collect();
        waiting.into_iter().for_each(|group| serve::flush(service, group));
        movers.retain(|id, _| leads(&service.host) && directory.groups.contains_key(id));
        for (id, groups) in &directory.groups {
            let whole = Whole { service: service.clone(), id: *id };
            for host in groups.iter().filter_map(|group| service.host.keyspace(GroupId(*group))) {
                let state = sweep(&whole, &host, before.remove(&host.group()), origin);
                kept.insert(host.group(), state);
            }
            let generation = directory.catalogue.get(*id).map_or(0, |whole| whole.generation);
            if leads(&service.host) && movers.get(id).is_none_or(|(known, _)| *known != generation)
            {
                movers.insert(*id, (generation, quorate_env::spawn(reach_goal(whole, generation))));
            }
        }
    }
}

/// Resolves the old locks of a shard, and measures its load.
fn sweep(whole: &Whole, host: &Host, known: Option<Kept>, origin: Instant) -> Kept {
    let (view, group) = (host.view(), host.group().0);
    let now = (Instant::now(), view.shard().map.epoch, view.revision());
    let mut kept = known.unwrap_or(Kept { sweeper: Sweeper::default(), since: now });
    let instant = quorate_base::Instant(origin.elapsed().as_nanos() as u64);
    let chores = kept.sweeper.sweep(instant, group, view.shard());
    chores.into_iter().filter(|_| leads(host)).for_each(|chore| whole.reach().later(chore));
    let (begun, epoch, revision) = kept.since;
    if begun.elapsed() >= LOAD_INTERVAL {
        // A move skips revisions.
        if epoch == now.1 {
            let load = (now.2 - revision) as f64 / begun.elapsed().as_secs_f64();
            locked(&ShardState::of(&whole.service).loads).insert(group, load as u64);
        }
        kept.since = now;
    }
    kept
}

/// Gives a keyspace the shards of one generation. Ends when that is done, when the generation is over, or when this member does not lead group 0 any more.
async fn reach_goal(whole: Whole, generation: u64) {
    let (service, mut mover) = (&whole.service, Mover::default());
    loop {
        let directory = ShardState::of(service).directory(&service.host);
        let keyspace = directory.catalogue.get(whole.id);
        let Some(keyspace) =
            keyspace.filter(|it| it.generation == generation && leads(&service.host))
        else {
            return;
        };
        let (shards, groups) = (keyspace.settings.shards, directory.groups[&whole.id].clone());
        if groups.len() < shards as usize {
            let (name, replicas) =
                (format!("{}#{}", keyspace.name, groups.len()), keyspace.settings.replicas);
            let placement = placement::current(service, Placement::default());
            let members =
                placement.founders(&name, replicas as usize, &placement::connected(service));
            let (kind, settings) = (keyspace.kind, keyspace.settings.clone());
            change(service, KeyspaceChange::Create { name, kind, settings, members }).await;
            continue;
        }
        let (goal, reach) =
            (Goal { shards, generation, groups, page_keys: PAGE_KEYS }, whole.reach());
        match mover.advance(&reach, &goal).await {
            Ok(true) => {}
            Ok(false) => {
                let has_pinned =
                    reach.memory(|memory| memory.map().unmoved(&FIRST_KEY, shards).is_some());
                if !has_pinned && goal.groups.len() == shards as usize {
                    return;
                }
                sleep(PASS_INTERVAL).await;
                if may_retire(&whole.reach(), &goal).await {
                    change(service, KeyspaceChange::Retire { id: whole.id, generation }).await;
                }
            }
            Err(error) => {
                tracing::debug!(keyspace = keyspace.name, ?error, "keys could not move");
                sleep(RETRY).await;
            }
        }
    }
}

/// Changes the catalogue. After a failure it pauses, so that the caller can simply try again.
async fn change(service: &Service, change: KeyspaceChange) {
    let (caller, action) = (service.host.myself(), Action::Keyspace(change));
    let result = service.host.propose(caller, action, service.limits.max_request_bytes).await;
    if !result.as_ref().is_ok_and(|outcome| outcome.result.is_ok()) {
        tracing::warn!(?result, "the shards of a keyspace could not be changed");
        sleep(PASS_INTERVAL).await;
    }
}

async fn spread_leaders(service: &Arc<Service>) {
    let directory = ShardState::of(service).directory(&service.host);
    let groups: Vec<u64> = directory.groups.values().flatten().copied().collect();
    let statuses = statuses(&Whole { service: service.clone(), id: 0 }.reach(), &groups).await;
    let (catalogue, up) = (&directory.catalogue, placement::connected(service));
    let can_lead = |id: &u64| up.contains(id) && catalogue.member_place(*id).takes_keyspaces();
    let led = |(group, status): (u64, Result<quorate_store::shard::Status, _>)| {
        let (shard, status) = (catalogue.get(group)?, status.ok()?);
        let candidates = shard.voters().into_iter().filter(|id| !shard.moves && can_lead(id));
        Some(Led {
            group,
            leader: status.leader,
            candidates: candidates.collect(),
            load: status.load,
        })
    };
    let shards: Vec<Led> = groups.into_iter().zip(statuses).filter_map(led).collect();
    let leaders: BTreeMap<u64, u64> = shards.iter().map(|it| (it.group, it.leader)).collect();
    let hand_over = |(group, to)| call_member(service, leaders[&group], group, Call::Lead(to));
    // Failures are ignored, because the next round reads the leaders again.
    join_all(leader_moves(shards).into_iter().map(hand_over)).await;
}
