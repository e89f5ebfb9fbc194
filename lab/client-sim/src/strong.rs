//! One replica of a strong keyspace: the product's node and store, over a disk in memory.
//!
//! A member saves its state and compacts its log every few entries. So even short programs see members that restart from a saved state, and members that
//! catch up by a snapshot.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use quorate_base::{Dice, Input, Instant, NodeId, Ticket, Turn};
use quorate_cluster::{Disk, Platter};
use quorate_node::{Config, Event, Freshness, GroupId, Message, Node, Request, Strong, Tagged};
use quorate_raft::{self as raft, Entry, LogId, Membership};
use quorate_store::{Applier, Chunk, Installer, MemEngine, MemView, Options, Outcome, View};
use quorate_wire::command;

use crate::cluster::{MEMBERS, node};

const GROUP: GroupId = GroupId(0);
/// The time after which a member gives up a write or a read.
pub(crate) const PATIENCE: Duration = Duration::from_secs(4);
/// The number of applied entries after which a member saves its state.
const SAVE_EVERY: u64 = 8;
pub(crate) const MEMORY: &str = "memory does not fail";

pub(crate) struct Replica {
    id: NodeId,
    disk: Disk,
    /// The state that survives a crash.
    saved: View<MemView>,
    /// `None` while the member is down.
    pub process: Option<Process>,
}

/// What a crash loses.
pub(crate) struct Process {
    turn: Turn<Node>,
    applier: Applier<MemEngine>,
    pub view: View<MemView>,
    pub freshness: Freshness<Instant>,
    /// Identifies the commands of this process.
    pub origin: u64,
    /// The number of the last command or read.
    pub last_number: u64,
    /// The results that no call has taken yet, by number.
    pub outcomes: BTreeMap<u64, Outcome>,
    pub read_indices: BTreeMap<u64, u64>,
}

/// What the network and the disk must do after an input.
#[derive(Default)]
pub(crate) struct Effects {
    pub sends: Vec<(NodeId, Tagged<Message>)>,
    pub has_written: bool,
    pub has_installed: bool,
}

pub(crate) fn request(body: Request) -> Input<Node> {
    Input::Request(Tagged { group: GROUP, body })
}

/// Opens a state from a snapshot that is one chunk.
fn install(chunk: &Bytes) -> (Applier<MemEngine>, View<MemView>) {
    let mut installer = Installer::new(MemEngine::new()).expect(MEMORY);
    installer.push(chunk).expect("the network damages nothing");
    let mut applier = installer.finish(Options::default()).expect(MEMORY);
    let view = applier.publish().expect(MEMORY).view;
    (applier, view)
}

fn snapshot(view: &View<MemView>) -> Chunk {
    view.chunk(None, usize::MAX).expect(MEMORY)
}

impl Replica {
    pub fn new(id: NodeId) -> Replica {
        let disk = Disk::new(Platter::new(Membership::of((0..MEMBERS).map(node))));
        let mut empty = Applier::open(MemEngine::new(), Options::default()).expect(MEMORY);
        Replica { id, disk, saved: empty.publish().expect(MEMORY).view, process: None }
    }

    pub fn start(&mut self, life: u64, dice: Dice, now: Instant) {
        let raft = raft::Config {
            id: self.id,
            election_timeout: Duration::from_secs(1),
            heartbeat_interval: Duration::from_millis(100),
            max_append_bytes: 1 << 20,
            max_inflight_appends: 64,
            max_cached_bytes: 16 << 20,
            max_held_entries: 1_000,
        };
        let config = Config {
            raft,
            catchup_entries: SAVE_EVERY,
            patience: PATIENCE,
            promotes_learners: false,
        };
        let ((index, term), platter) = (self.saved.applied(), &mut self.disk.platter);
        // The saved state may be ahead of the synced log.
        if platter.base.index < index && platter.term_at(index) != Some(term) {
            platter.restart_after(LogId { term, index }, platter.membership.clone());
        }
        let group = Strong::new(config, platter.restored(index), dice, now);
        let (applier, view) = install(&snapshot(&self.saved).data);
        self.process = Some(Process {
            turn: Turn::new(Node::new([(GROUP, group)].into())),
            view,
            applier,
            freshness: Freshness::default(),
            origin: self.id.0 << 32 | life,
            last_number: 0,
            outcomes: BTreeMap::new(),
            read_indices: BTreeMap::new(),
        });
    }

    pub fn crash(&mut self, dice: &mut Dice) {
        self.process = None;
        self.disk.crash(dice.below(self.disk.pending.len() as u64 + 1) as usize);
    }

    /// Makes all writes durable, and returns the ticket of the last one.
    pub fn sync(&mut self) -> Option<Ticket> {
        self.disk.sync(self.disk.pending.len())
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.process.as_ref()?.turn.next_timeout()
    }

    /// The term in which this replica leads.
    pub fn led_term(&self) -> Option<u64> {
        let raft = self.process.as_ref()?.turn.protocol().group(GROUP)?.raft();
        raft.is_leader().then(|| raft.term())
    }

    pub fn feed(&mut self, now: Instant, input: Input<Node>) -> Effects {
        let (mut inputs, mut effects) = (vec![input], Effects::default());
        while let Some(process) = self.process.as_mut().filter(|_| !inputs.is_empty()) {
            let batch = process.turn.absorb(now, std::mem::take(&mut inputs));
            effects.sends.extend(batch.sends);
            effects.has_written |= !batch.writes.is_empty();
            self.disk
                .pending
                .extend(batch.writes.into_iter().map(|(ticket, it)| (ticket, it.body)));
            for event in batch.events {
                match event.body {
                    Event::Committed(entries) => {
                        inputs.push(request(process.apply(&entries)));
                        let index = process.view.applied().0;
                        if index >= self.saved.applied().0 + SAVE_EVERY {
                            self.saved = process.view.clone();
                            inputs.push(request(Request::Synced { index }));
                        }
                    }
                    Event::Raft(raft::Event::ChunkNeeded { to, after }) => {
                        let (index, Chunk { data, cursor: next, done }) =
                            (process.view.applied().0, snapshot(&process.view));
                        let chunk = raft::Request::Chunk { to, index, after, next, data, done };
                        inputs.push(request(Request::Raft(chunk)));
                    }
                    Event::Raft(raft::Event::InstallChunk { meta, data, .. }) => {
                        (process.applier, process.view) = install(&data);
                        (self.saved, effects.has_installed) = (process.view.clone(), true);
                        let installed = raft::Request::Installed { last: meta.last };
                        inputs.extend([Request::Raft(installed), process.apply(&[])].map(request));
                    }
                    Event::ReadReady { tokens, index } => {
                        process.read_indices.extend(tokens.into_iter().map(|token| (token, index)));
                    }
                    Event::Raft(raft::Event::ReadLog { to, from, max_bytes }) => {
                        let entries = self.disk.platter.read(from, max_bytes);
                        inputs.push(request(Request::Raft(raft::Request::LogRead { to, entries })));
                    }
                    // The call of a failed read ends by its own timeout.
                    Event::Status { .. }
                    | Event::ReadFailed { .. }
                    | Event::Raft(raft::Event::ChunksDone { .. }) => {}
                    event @ (Event::Raft(_)
                    | Event::Told { .. }
                    | Event::Leases { .. }
                    | Event::AskFailed { .. }
                    | Event::Act(_)
                    | Event::Closed { .. }) => {
                        unreachable!("{event:?} needs leases or other groups")
                    }
                }
            }
        }
        effects
    }
}

impl Process {
    fn apply(&mut self, entries: &[Entry]) -> Request {
        let mut answered = Vec::new();
        for entry in entries {
            // The first entry of a leader is empty.
            let command = (!entry.payload.is_empty())
                .then(|| command::decode(&entry.payload).expect("only commands are proposed"));
            let outcome =
                self.applier.apply(entry.index, entry.term, command.as_ref()).expect(MEMORY);
            if let Some((command, outcome)) = command.zip(outcome)
                && command.id.origin == self.origin
            {
                answered.push(command.id.seq);
                self.outcomes.insert(command.id.seq, outcome);
            }
        }
        self.view = self.applier.publish().expect(MEMORY).view;
        let index = self.view.applied().0;
        self.freshness.note_applied(index);
        Request::Applied { index, answered, leases: Vec::new() }
    }
}
