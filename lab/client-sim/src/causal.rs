//! Causal keyspaces: the product's node on each member, over a journal in memory, and the calls `Get`, `Put` and `Delete`.
//!
//! A node cannot move between threads, and the [`Cluster`] must be able to. So one task owns all replicas, and the others send it [`Job`]s.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use quorate_base::{Dice, Input, Instant, NodeId, Ticket, Turn};
use quorate_eventual::{
    Answer, Ask, Event, Expiry, Node, OnlyIf, Operation, Question, Request, Start, Told, Upkeep,
};
use quorate_ring::{Assignment, Layout, hashed};
use quorate_store::MemEngine;
use quorate_wire::failure;
use quorate_wire::native::v1 as pb;
use tokio::sync::{mpsc, oneshot};
use tonic::Status;

use crate::cluster::{Cluster, MEMBERS, node};
use crate::service::{Call, absent, decode, text};
use crate::strong::MEMORY;

/// The id of a keyspace, and a member.
type Place = (u64, usize);

/// Work for the task that owns the replicas.
pub(crate) enum Job {
    /// Fires the timers that are due.
    Tick,
    Feed(Place, Input<Node<MemEngine>>),
    Ask(Place, Bytes, Ask, oneshot::Sender<Told>),
    /// Makes the writes of a replica durable.
    Sync(Place),
}

#[derive(Default)]
struct Replica {
    /// The durable writes. A restart applies all of them again.
    journal: Vec<Bytes>,
    unsynced: Vec<(Ticket, Bytes)>,
    /// The life of the machine, and the node that runs in it.
    running: Option<(u64, Turn<Node<MemEngine>>)>,
    waiting: BTreeMap<u64, oneshot::Sender<Told>>,
}

/// Runs the replicas of all causal keyspaces. Never ends.
pub(crate) async fn run(cluster: Cluster, mut jobs: mpsc::UnboundedReceiver<Job>) {
    let (mut replicas, mut last_id) = (BTreeMap::<Place, Replica>::new(), 0);
    while let Some(job) = jobs.recv().await {
        let keyspaces = 1..=cluster.lock().causal_keyspaces.len() as u64;
        for place in keyspaces.flat_map(|id| (0..MEMBERS).map(move |member| (id, member))) {
            replicas.entry(place).or_default().follow_machine(&cluster, place);
        }
        let (place, input) = match job {
            Job::Tick => {
                replicas.iter_mut().for_each(|(place, replica)| replica.tick(&cluster, *place));
                continue;
            }
            Job::Feed(place, input) => (place, input),
            Job::Ask(place, key, ask, answer) => {
                last_id += 1;
                replicas.entry(place).or_default().waiting.insert(last_id, answer);
                (place, Input::Request(Request::Ask(Question { id: last_id, key, ask })))
            }
            Job::Sync(place) => {
                let replica = replicas.entry(place).or_default();
                let Some(&(ticket, _)) = replica.unsynced.last() else { continue };
                replica.journal.extend(replica.unsynced.drain(..).map(|(_, write)| write));
                (place, Input::Durable(ticket))
            }
        };
        replicas.entry(place).or_default().feed(&cluster, place, input);
    }
}

impl Replica {
    /// Stops the node if its machine has crashed, and starts it if its machine runs.
    fn follow_machine(&mut self, cluster: &Cluster, (keyspace, member): Place) {
        let state = &mut *cluster.lock();
        let (now, machine) = (state.now(), &state.machines[member]);
        if self.running.take_if(|(life, _)| *life != machine.life).is_some() {
            let kept = state.dice.below(self.unsynced.len() as u64 + 1) as usize;
            self.journal.extend(self.unsynced.drain(..).take(kept).map(|(_, write)| write));
        }
        if self.running.is_some() {
            return;
        }
        self.waiting.clear();
        if machine.strong.process.is_some() {
            let layout = Layout::new(Assignment::everywhere((0..MEMBERS).map(node)));
            let (id, run) = (node(member), NodeId(state.dice.next_u64()));
            let start = Start {
                config: quorate_quorum::Config::new(id),
                upkeep: Upkeep::default(),
                engine: MemEngine::new(),
                applied: 0,
                tail: self.journal.clone(),
                dice: Dice::new(state.dice.next_u64()),
            };
            let node = Node::new(id, run, Duration::ZERO, layout).of_causal_keyspace(keyspace);
            let node = node.with_replica(start, now).expect(MEMORY);
            self.running = Some((machine.life, Turn::new(node)));
        }
    }

    fn tick(&mut self, cluster: &Cluster, place: Place) {
        let now: Instant = cluster.lock().now();
        let due = self.running.as_ref().and_then(|(_, turn)| turn.next_timeout());
        if due.is_some_and(|due| due <= now) {
            self.feed(cluster, place, Input::Timeout);
        }
    }

    fn feed(&mut self, cluster: &Cluster, place: Place, input: Input<Node<MemEngine>>) {
        let Some((_, turn)) = &mut self.running else { return };
        let (state, (keyspace, member)) = (&mut *cluster.lock(), place);
        let batch = turn.absorb(state.now(), [input]);
        if !batch.writes.is_empty() {
            self.unsynced.extend(batch.writes);
            cluster
                .after(state.sync_time(), move |cluster| cluster.lock().submit(Job::Sync(place)));
        }
        for (to, message) in batch.sends {
            let Some((to, delay)) = state.route(member, to) else { continue };
            let job = Job::Feed((keyspace, to), Input::Received { from: node(member), message });
            cluster.after(delay, move |cluster| cluster.lock().submit(job));
        }
        for event in batch.events {
            if let Event::Told { id, told } = event
                && let Some(answer) = self.waiting.remove(&id)
            {
                let _ = answer.send(told);
            }
        }
    }
}

impl Call {
    /// Serves a call to a causal keyspace, and returns the encoded response.
    pub async fn serve_causal(&mut self, path: &str, message: Bytes) -> Result<Vec<u8>, Status> {
        let (level, all_replicas) = (pb::Level::Causal.into(), MEMBERS as u32);
        let served = Some(pb::Served { level, replicas: 1, all_replicas, ..Default::default() });
        let update = |operation| Ask::Update { operation, answers: 1, acks: 1 };
        match path {
            "/quorate.v1.Data/Get" => {
                let get: pb::DataGetRequest = decode(message)?;
                self.line = Some(format!("get {:?}", text(&get.key)));
                let is_plain = get.read_replicas <= 1 && get.max_staleness_ms.is_none();
                check_options(get.level(), is_plain)?;
                let Told::State(state) = self.ask(&get.key, Ask::Read { answers: 1 }).await? else {
                    return Err(Status::internal("the replica has not answered with a state"));
                };
                let now = self.cluster.lock().now().since(Instant(0));
                let value = state.and_then(|state| state.value(now)?.text(now).ok()?);
                let shown = value.as_deref().map_or("nothing".into(), text);
                self.line = self.line.take().map(|line| format!("{line} = {shown} (Causal)"));
                let item =
                    value.map(|value| pb::Item { key: get.key, value, ..Default::default() });
                Ok(pb::DataGetResponse { served, item, ..Default::default() }.encode_to_vec())
            }
            "/quorate.v1.Data/Put" => {
                let put: pb::DataPutRequest = decode(message)?;
                self.line = Some(format!("put {:?} = {}", text(&put.key), text(&put.value)));
                let (key, value, level) = (put.key.clone(), put.value.clone(), put.level);
                let plain = pb::DataPutRequest { key, value, level, ..Default::default() };
                check_options(put.level(), put == plain)?;
                let (expiry, only_if) = (Expiry::Never, OnlyIf::Always);
                let change =
                    Operation::Put { text: put.value, expiry, only_if, returns_old: false };
                self.ask(&put.key, update(change)).await?;
                Ok(pb::DataPutResponse { served, version: String::new() }.encode_to_vec())
            }
            "/quorate.v1.Data/Delete" => {
                let delete: pb::DataDeleteRequest = decode(message)?;
                self.line = Some(format!("delete {:?}", text(&delete.key)));
                let (key, level) = (delete.key.clone(), delete.level);
                let plain = pb::DataDeleteRequest { key, level, ..Default::default() };
                check_options(delete.level(), delete == plain)?;
                let told = self.ask(&delete.key, update(Operation::Delete)).await?;
                let existed = told == Told::Answer(Answer::Done(true));
                Ok(pb::DataDeleteResponse { served, existed }.encode_to_vec())
            }
            path => Err(absent(&format!("{path} in causal keyspaces"))),
        }
    }

    /// Asks this member's replica in the session of the call.
    async fn ask(&mut self, key: &[u8], ask: Ask) -> Result<Told, Status> {
        self.is_write = matches!(ask, Ask::Update { .. });
        let session = self.session.as_mut().expect("a call to a causal keyspace has a session");
        let ((id, name), accesses) = (self.keyspace.clone(), ask.accesses());
        let (ask, (sender, answer)) = (ask.in_session(session, self.wait), oneshot::channel());
        self.cluster.lock().submit(Job::Ask((id, self.member), hashed(key).into(), ask, sender));
        let told = answer.await.map_err(|_| Status::cancelled("the member has crashed"))?;
        match told.observed(session, id, accesses) {
            told @ (Told::State(_) | Told::Answer(_)) => Ok(told),
            Told::Missing { write, applied } => {
                let (keyspace, actor, needed) = (name, write.node.0, write.counter);
                Err(failure::of_missing_write(&pb::MissingWrite {
                    keyspace,
                    actor,
                    needed,
                    applied,
                }))
            }
            told => Err(Status::unavailable(format!("the replica has answered {told:?}"))),
        }
    }
}

/// Refuses a request that has more than a key, a value and a level up to the causal one.
fn check_options(level: pb::Level, is_plain: bool) -> Result<(), Status> {
    let is_offered = matches!(level, pb::Level::Unspecified | pb::Level::Local | pb::Level::Causal);
    let lacking = || absent("stronger levels, conditions, quorums or expiry in causal keyspaces");
    (is_offered && is_plain).then_some(()).ok_or_else(lacking)
}
