//! One replica in the thread: its turns, its journal, and what it publishes.

use super::journal;
use crate::Member;
use crate::ledger::{Job, Published, State, keys};
use crate::log_writer::Journal;
use crate::replica_links::ReplicaLinks;
use arc_swap::ArcSwap;
use quorate_base::{Batch, Input, Instant, NodeId, Turn, mutant};
use quorate_ledger::liar::Liar;
use quorate_ledger::{Error, Event, Message, Reader, Replica, Request, Write};
use quorate_node::GroupId;
use quorate_storage::Record;
use quorate_storage::engine::{Cached, Generations, LsmEngine};
use quorate_store::Engine as _;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{oneshot, watch};

/// A replica counts as silent after this time.
const SILENT: Duration = Duration::from_secs(2);
/// A summary replaces the journal when that has grown by this many bytes, or by the fewer ones at rest.
const JOURNAL_BYTES: [usize; 2] = [64 << 20, 1 << 20];

const LACKS_KEY: &str =
    "the data directory lacks the key that the roster has for this member: approve its present one";

type Node = Replica<Cached<LsmEngine>>;

pub struct Running {
    group: GroupId,
    pub turn: Turn<Node>,
    pub published: Arc<Published>,
    clients: BTreeMap<u64, oneshot::Sender<Event>>,
    /// When each replica was last heard, and the size that it has told.
    heard: BTreeMap<NodeId, (Instant, u64)>,
    stopped: Option<String>,
    /// The newest epoch in which this replica has searched the data directory for its key.
    has_keys_of: Option<u64>,
    /// The mark of the published state.
    shown: u64,
    /// The number of the last entry in the journal.
    journaled: u64,
    /// The bytes in the journal since the last request for a sync: now, and when it was last looked at.
    grown: (usize, usize),
    /// For each summary that has not replaced the journal yet, the mark that the engine must sync and the entry before
    /// it.
    summaries: VecDeque<(u64, u64)>,
    liar: Option<Liar>,
    _generations: Generations,
}

impl Running {
    pub fn new(
        member: &Member,
        group: GroupId,
        node: Node,
        journaled: u64,
        generations: Generations,
    ) -> Running {
        let (view, policy) = (node.published().0.clone(), Arc::new(node.policy().clone()));
        let state = State {
            view,
            newest: None,
            policy,
            primary: None,
            heard: BTreeMap::new(),
            problem: None,
        };
        let published =
            Published { state: ArcSwap::from_pointee(state), size: watch::Sender::new(None) };
        let dice = || quorate_base::Dice::new(quorate_env::random());
        Running {
            group,
            turn: Turn::new(node),
            published: Arc::new(published),
            clients: BTreeMap::new(),
            heard: BTreeMap::new(),
            stopped: None,
            has_keys_of: None,
            shown: 0,
            journaled,
            // What an earlier run has written is trimmed at the first rest.
            grown: (JOURNAL_BYTES[1], 0),
            summaries: VecDeque::new(),
            liar: member.lies.then(|| Liar::new(member.id, dice())),
            _generations: generations,
        }
    }

    /// The input for a job. A message that cannot be read is dropped, because its sender may lie.
    pub fn input(&mut self, job: Job, now: Instant) -> Option<Input<Node>> {
        Some(match job {
            Job::Receive(from, bytes) => {
                let (message, epoch) =
                    (Message::decode(&bytes).ok()?, self.turn.protocol().policy().epoch());
                match message {
                    // A replica that takes no part sends a status too, but nothing of PBFT.
                    Message::Order { epoch: its, .. }
                        if its == epoch.number && epoch.roster.keys().contains_key(&from) =>
                    {
                        self.heard.entry(from).or_insert((now, 0)).0 = now;
                    }
                    Message::Status { signed, .. } => {
                        self.heard.entry(from).and_modify(|it| it.1 = signed.unwrap_or(0));
                    }
                    _ => {}
                }
                Input::Received { from, message }
            }
            // The ticket may be that of a replica that was erased.
            Job::Durable(ticket) if ticket > self.turn.issued() => return None,
            Job::Durable(ticket) => Input::Durable(ticket),
            Job::Perform(token, operation, client) => {
                self.clients.insert(token, client);
                Input::Request(Request::Perform { token, operation })
            }
            Job::Forget(token) => {
                self.clients.remove(&token).map(|_| Input::Request(Request::Forget { token }))?
            }
            Job::Trim => {
                self.grown.0 = self.grown.0.max(JOURNAL_BYTES[0]);
                return None;
            }
            Job::Erase(_) => return None,
        })
    }

    pub fn turn(
        &mut self,
        member: &Member,
        links: &mut ReplicaLinks,
        inputs: Vec<Input<Node>>,
        now: Instant,
    ) {
        let Batch { writes, sends, events } = self.turn.absorb(now, inputs);
        let (node, first_index, mut entries) =
            (self.turn.protocol(), self.journaled + 1, Vec::new());
        for (_, write) in &writes {
            if let Write::Summary { .. } = write {
                self.summaries
                    .push_back((node.published().1, self.journaled + entries.len() as u64));
            }
            entries.extend(journal::divide(write).into_iter().map(|entry| (0, entry)));
        }
        if let Some((last, _)) = writes.last() {
            let (group, bytes) = (self.group, entries.iter().map(|it| it.1.len() + 16).sum());
            self.journaled += entries.len() as u64;
            self.grown.0 += if let [(_, Write::Summary { .. })] = writes[..] { 0 } else { bytes };
            let record = Record::Entries { group: group.0, first_index, entries };
            member.stopping.log.push_journal(Journal { group, last: Some(*last), record, bytes });
        }
        let mut encoded: Option<(Message, Vec<u8>)> = None;
        for (to, message) in sends {
            if let Some((liar, key)) = self.liar.as_mut().zip(node.key()) {
                let lie = liar.lie(node.policy(), key, to, message);
                lie.iter().for_each(|bytes| links.send(member, to, (self.group, 0), bytes));
                continue;
            }
            let same = encoded.take().filter(|it| it.0 == message).map(|it| it.1);
            let bytes = same.unwrap_or_else(|| message.encode());
            links.send(member, to, (self.group, 0), &bytes);
            encoded = Some((message, bytes));
        }
        // A client that has its answer reads the new state.
        if node.published().1 != self.shown {
            self.publish(now);
        }
        events.into_iter().for_each(|event| self.tell(member, event, now));
    }

    fn tell(&mut self, member: &Member, event: Event, now: Instant) {
        if let Event::Done { token, .. } | Event::Refused { token, .. } | Event::Unknown { token } =
            event
        {
            // The client may have gone away.
            self.clients.remove(&token).map(|client| client.send(event));
        } else if let Event::Stopped(Error::Storage(why)) = event {
            member.services.fatal.stop(why);
        } else if let Event::Stopped(why) = event {
            tracing::error!(
                ledger = self.turn.protocol().policy().origin(),
                "this replica stops: {why}"
            );
            self.stopped = Some(why.to_string());
            self.publish(now);
        }
    }

    fn publish(&mut self, now: Instant) {
        let (node, known) = (self.turn.protocol(), self.published.state.load().policy.clone());
        let is_known = known.epoch().number == node.policy().epoch().number;
        if !is_known {
            tracing::info!(
                ledger = known.origin(),
                epoch = node.policy().epoch().number,
                "the roster has changed"
            );
        }
        self.heard.retain(|_, (at, _)| now.since(*at) < SILENT);
        let state = State {
            view: node.published().0.clone(),
            newest: Reader::new(node.published().0).newest().ok().map(Arc::new),
            policy: if is_known { known } else { Arc::new(node.policy().clone()) },
            primary: node.view().filter(|_| self.stopped.is_none()),
            heard: self.heard.iter().map(|(id, (_, size))| (*id, *size)).collect(),
            problem: self
                .stopped
                .clone()
                .or_else(|| node.lacks_key().then(|| LACKS_KEY.to_owned())),
        };
        let size = state.reader().checkpoint().ok().map(|it| it.1.size);
        self.shown = node.published().1;
        self.published.state.store(Arc::new(state));
        self.published.size.send_if_modified(|known| std::mem::replace(known, size) != size);
    }

    /// Frees the journal before a summary that the engine has caught up with, and returns what the replica should do
    /// now.
    pub fn tend(&mut self, member: &Member, now: Instant) -> Vec<Input<Node>> {
        self.publish(now);
        let (node, mut requests) = (self.turn.protocol(), Vec::new());
        let synced =
            if mutant!(HOST_1107_LEDGER_TRIMMED_EARLY) { u64::MAX } else { node.engine().synced() };
        let covered = self.summaries.iter().take_while(|it| it.0 <= synced).count();
        if let Some((_, index @ 1..)) = self.summaries.drain(..covered).next_back() {
            let record = Record::Compact { group: self.group.0, index, term: 0, config: None };
            member.stopping.log.push_journal(Journal {
                group: self.group,
                last: None,
                record,
                bytes: 32,
            });
        }
        let is_at_rest = std::mem::replace(&mut self.grown.1, self.grown.0) == self.grown.0;
        if self.grown.0 >= JOURNAL_BYTES[usize::from(is_at_rest)] {
            self.grown.0 = 0;
            requests.push(Request::Sync);
        }
        if node.lacks_key() {
            let (keys, policy) = (keys::load(&member.data_dir).unwrap_or_default(), node.policy());
            let (epoch, named) =
                (Some(policy.epoch().number), policy.epoch().roster.keys().get(&member.id));
            let is_new = std::mem::replace(&mut self.has_keys_of, epoch) != epoch;
            if is_new && keys.iter().all(|key| Some(key.public()) != named) {
                tracing::error!(ledger = policy.origin(), "{LACKS_KEY}");
            }
            requests.extend(keys.into_iter().map(Request::Key));
        }
        requests.into_iter().map(Input::Request).collect()
    }

    /// True if a new epoch waits for a key that [`Running::tend`] may find.
    pub fn wants_keys(&self) -> bool {
        let node = self.turn.protocol();
        node.lacks_key() && self.has_keys_of != Some(node.policy().epoch().number)
    }
}
