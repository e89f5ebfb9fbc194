//! The cluster: members with their disks and state machines, the network between them, and one clock, on one thread.
//! The caller chooses every step.

use crate::app::{App, Arrived};
use crate::disk::{Disk, Platter};
use crate::oracle::Oracle;
use crate::player::{ClusterProtocol, Heard, Served};
use crate::show;
use crate::stage::Stage;
use bytes::Bytes;
use quorate_base::{Batch, Dice, Input, Instant, NodeId, Turn};
use quorate_raft::{ChangeBlocked, Config, Event, Membership, Message, Raft, Request, Role};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A message in the network.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Letter<M = Message> {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The content.
    pub message: M,
}

/// A member with its disk, its state machine and its host.
#[derive(Debug)]
pub struct Machine<P: ClusterProtocol = Raft> {
    /// The running protocol; `None` while the member is down.
    pub turn: Option<Turn<P>>,
    /// Its disk.
    pub disk: Disk,
    /// Its state machine.
    pub app: App,
    /// The newest answers to reads, by token; `None` for a dropped read.
    pub reads: BTreeMap<u64, Option<u64>>,
    /// The payloads of refused proposals.
    pub refused: Vec<Bytes>,
    /// Why requested configuration changes were refused.
    pub hurdles: Vec<ChangeBlocked>,
    /// The state of its host.
    pub desk: P::Desk,
    lives: u64,
}

/// See the module's documentation.
#[derive(Debug)]
pub struct World<P: ClusterProtocol = Raft> {
    /// The clock of all members.
    pub now: Instant,
    /// All members, running or not.
    pub machines: BTreeMap<NodeId, Machine<P>>,
    /// The messages in the network, oldest first.
    pub wire: VecDeque<Letter<P::Message>>,
    /// The directions in which all messages are lost.
    pub cut: BTreeSet<(NodeId, NodeId)>,
    /// The checks.
    pub oracle: Oracle,
    /// What happened, as text; only while `tracing`.
    pub trace: Vec<String>,
    /// Whether to keep a trace. Formatting costs more time than the steps themselves.
    pub tracing: bool,
    /// Counters of messages, writes and events, by name.
    pub counts: BTreeMap<&'static str, u64>,
    /// Messages leave before the writes that they depend on are durable: a deliberate bug that the oracle must find.
    pub broken_host: bool,
    config: Config,
    settings: P::Settings,
    dice: Dice,
}

impl World {
    /// A cluster of `voters` plain Raft members. See [`World::start`].
    pub fn new(voters: u64, config: Config, seed: u64) -> World {
        World::start(voters, config, (), seed)
    }
}

impl<P: ClusterProtocol> World<P> {
    /// A cluster of `voters` running members with empty disks. `config.id` is ignored.
    pub fn start(voters: u64, config: Config, settings: P::Settings, seed: u64) -> World<P> {
        let membership = Membership::of((1..=voters).map(NodeId));
        let mut world = World {
            now: Instant(0),
            machines: BTreeMap::new(),
            wire: VecDeque::new(),
            cut: BTreeSet::new(),
            oracle: Oracle::default(),
            trace: Vec::new(),
            tracing: true,
            counts: BTreeMap::new(),
            broken_host: false,
            config,
            settings,
            dice: Dice::new(seed),
        };
        for id in membership.voters.clone() {
            let platter = Platter::new(membership.clone());
            world.add(id, platter);
        }
        world
    }

    /// Adds a member with this disk and starts it.
    pub fn add(&mut self, id: NodeId, platter: Platter) {
        let machine = Machine {
            turn: None,
            disk: Disk::new(platter),
            app: App::default(),
            reads: BTreeMap::new(),
            refused: Vec::new(),
            hurdles: Vec::new(),
            desk: P::Desk::default(),
            lives: 0,
        };
        self.machines.insert(id, machine);
        self.restart(id);
    }

    /// A member. It must exist.
    pub fn machine(&mut self, id: NodeId) -> &mut Machine<P> {
        self.machines.get_mut(&id).unwrap_or_else(|| panic!("{id} does not exist"))
    }

    /// The protocol of a running member.
    pub fn player(&self, id: NodeId) -> Option<&P> {
        self.machines.get(&id)?.turn.as_ref().map(Turn::protocol)
    }

    /// The Raft instance of a running member.
    pub fn raft(&self, id: NodeId) -> Option<&Raft> {
        self.player(id).map(P::raft)
    }

    /// The running members.
    pub fn running(&self) -> Vec<NodeId> {
        let up = self.machines.iter().filter(|(_, machine)| machine.turn.is_some());
        up.map(|(id, _)| *id).collect()
    }

    /// The running leader of the newest term.
    pub fn leader(&self) -> Option<NodeId> {
        let leaders = self.machines.keys().filter_map(|id| self.raft(*id));
        leaders.filter(|raft| raft.is_leader()).max_by_key(|raft| raft.term()).map(Raft::id)
    }

    fn note(&mut self, kind: &'static str, line: impl FnOnce() -> String) {
        *self.counts.entry(kind).or_default() += 1;
        if self.tracing {
            self.trace.push(line());
        }
    }

    /// Gives inputs to a running member and carries out the results.
    pub fn feed(&mut self, id: NodeId, inputs: Vec<Input<P>>) {
        for input in &inputs {
            let Input::Request(request) = input else { continue };
            if let Some(token) = P::read_token(request) {
                self.oracle.see_read(id, token);
            }
        }
        let now = self.now;
        let broken = self.broken_host;
        let Some(turn) = &mut self.machine(id).turn else { return };
        let batch = turn.absorb(now, inputs);
        self.perform(id, batch);
        if broken {
            // The deliberate bug: the host reports writes as durable before it has performed them.
            let turn = self.machine(id).turn.as_mut().expect("it runs");
            let issued = turn.issued();
            if issued > turn.durable() {
                self.feed(id, vec![Input::Durable(issued)]);
            }
        }
        self.serve(id);
    }

    fn perform(&mut self, id: NodeId, batch: Batch<P>) {
        let turn = self.machines[&id].turn.as_ref().expect("it just ran");
        let raft = turn.protocol().raft();
        self.oracle.see_member(raft);
        let writes: Vec<_> =
            batch.writes.into_iter().map(|(ticket, write)| (ticket, P::plain(write))).collect();
        for (_, write) in &writes {
            self.oracle.see_write(raft, write);
        }
        for (ticket, write) in writes {
            self.note(show::write_kind(&write), || {
                format!("{id} writes #{} {}", ticket.0, show::write(&write))
            });
            self.machine(id).disk.pending.push_back((ticket, write));
        }
        for (to, message) in batch.sends {
            if let Some(message) = P::consensus(&message) {
                self.oracle.see_send(id, to, message);
            }
            let lost = self.cut.contains(&(id, to));
            self.note(P::kind(&message), || {
                let fate = if lost { " (lost)" } else { "" };
                format!("{id} → {to} {}{fate}", P::message(&message))
            });
            if !lost {
                self.wire.push_back(Letter { from: id, to, message });
            }
        }
        let mut requests = Vec::new();
        for event in batch.events {
            self.note(P::event_kind(&event), || format!("{id} {}", P::event(&event)));
            let heard: Heard<P> = P::hear(&mut self.machine(id).desk, event);
            heard.consensus.into_iter().for_each(|event| self.on_event(id, event));
            requests.extend(heard.requests);
        }
        // After all events of the turn, because the effects of a request must come later.
        self.request(id, requests);
    }

    fn request(&mut self, id: NodeId, requests: Vec<P::Request>) {
        if !requests.is_empty() {
            self.feed(id, requests.into_iter().map(Input::Request).collect());
        }
    }

    /// Carries out what the host does after its state has changed.
    fn follow_up(&mut self, id: NodeId, served: Served<P>) {
        for line in served.notes {
            self.note("host", || format!("{id} {line}"));
        }
        self.request(id, served.requests);
    }

    fn on_event(&mut self, id: NodeId, event: Event) {
        match event {
            Event::Committed(entries) => {
                let machines = &self.machines;
                self.oracle.see_committed(id, &entries, |entry| {
                    let holders = machines.iter().filter(|(_, machine)| {
                        Oracle::holds(&machine.disk.platter, machine.app.saved, entry)
                    });
                    let holders = holders.map(|(id, _)| *id).collect();
                    // The entry was counted in a configuration that some log still contains.
                    let logs = machines.values().flat_map(|machine| machine.disk.memberships());
                    let (counted, _) = logs.partition::<Vec<_>, _>(|membership| {
                        Oracle::is_quorum(membership, &holders)
                    });
                    !counted.is_empty()
                });
                self.machine(id).app.queue.extend(entries);
            }
            Event::ReadReady { token, index } => {
                self.oracle.see_read_ready(id, token, index);
                self.machine(id).reads.insert(token, Some(index));
            }
            Event::ReadDropped(tokens) => {
                let reads = &mut self.machine(id).reads;
                reads.extend(tokens.into_iter().map(|token| (token, None)));
            }
            Event::NotLeader(payload) => self.machine(id).refused.push(payload),
            Event::ChangeRefused { why } => self.machine(id).hurdles.push(why),
            Event::ReadLog { to, from, max_bytes } => {
                let entries = self.machine(id).disk.platter.read(from, max_bytes);
                self.request(id, vec![P::ask(Request::LogRead { to, entries })]);
            }
            Event::ChunkNeeded { to, after } => {
                let chunk = self.machine(id).app.chunk(to, after);
                self.request(id, vec![P::ask(chunk)]);
            }
            Event::InstallChunk { meta, after, next, data, done } => {
                let chunk = Arrived { meta, after, next, data, done };
                self.machine(id).app.arrived.push_back(chunk);
            }
            Event::ChunksDone { to } => self.machine(id).app.unpin(to),
            Event::Status { .. } => {}
        }
    }

    /// Lets the disk and the state machine of a member work, unless they are held.
    fn serve(&mut self, id: NodeId) {
        let machine = self.machine(id);
        if !machine.disk.held && !machine.disk.pending.is_empty() {
            let all = machine.disk.pending.len();
            self.sync(id, all);
        }
        let machine = self.machine(id);
        if machine.turn.is_none() {
            return;
        }
        let before = machine.app.state.len();
        if machine.app.apply() {
            let served = P::applied(&mut machine.desk, &machine.app.state[before..]);
            self.follow_up(id, served);
        }
        let machine = self.machine(id);
        match machine.app.store() {
            Some(told @ Request::Installed { .. }) => {
                let served = P::installed(&mut machine.desk, told, &machine.app.state);
                self.follow_up(id, served);
            }
            Some(told) => self.request(id, vec![P::ask(told)]),
            None => {}
        }
    }

    /// Makes the oldest `count` writes of a member durable and reports that to it.
    pub fn sync(&mut self, id: NodeId, count: usize) {
        let reached = self.machine(id).disk.sync(count);
        let known = self.machine(id).turn.as_ref().map(Turn::durable);
        if let (Some(ticket), Some(known)) = (reached, known)
            && ticket > known
        {
            self.note("durable", || format!("{id} durable #{}", ticket.0));
            self.feed(id, vec![Input::Durable(ticket)]);
        }
    }

    /// Stops the state machine of a member, or lets it continue.
    pub fn hold_app(&mut self, id: NodeId, held: bool) {
        self.machine(id).app.held = held;
        self.serve(id);
    }

    /// Stops the disk of a member, or lets it continue.
    pub fn hold_disk(&mut self, id: NodeId, held: bool) {
        self.machine(id).disk.held = held;
        self.serve(id);
    }

    /// Delivers a message even if its direction is cut.
    pub fn hand_over(&mut self, letter: Letter<P::Message>) {
        let Letter { from, to, message } = letter;
        self.note("delivered", || format!("{to} ← {from} {}", P::message(&message)));
        self.feed(to, vec![Input::Received { from, message }]);
    }

    /// A power failure of a member. `survivors` of its pending writes had become durable.
    pub fn crash(&mut self, id: NodeId, survivors: usize) {
        let machine = self.machine(id);
        machine.turn = None;
        machine.disk.crash(survivors);
        machine.disk.held = false;
        machine.app.crash();
        self.note("crashed", || format!("{id} crashed"));
    }

    /// Starts a member from its disk and its saved state.
    pub fn restart(&mut self, id: NodeId) {
        let now = self.now;
        let config = Config { id, ..self.config.clone() };
        let settings = self.settings.clone();
        let label = self.machine(id).lives;
        let dice = self.dice.fork(id.0 << 32 | label);
        let machine = self.machine(id);
        machine.lives += 1;
        let disk = &mut machine.disk.platter;
        // A state that was installed just before the crash may be ahead of the log. The host must then restart the log
        // after it.
        let state = machine.app.last();
        if disk.base.index < state.index && disk.term_at(state.index) != Some(state.term) {
            let known = machine.app.membership().unwrap_or_else(|| disk.membership.clone());
            disk.restart_after(state, known);
        }
        let applied = machine.app.applied();
        let restored = disk.restored(applied);
        let (desk, requests) = P::open(id, label, &machine.app.state);
        machine.desk = desk;
        self.machine(id).turn = Some(Turn::new(P::wake(&settings, config, restored, dice, now)));
        if label > 0 {
            self.note("restarted", || format!("{id} restarted"));
        }
        self.request(id, requests);
    }

    /// Saves the state of a member, so that its log may be compacted up to `index`.
    pub fn compact(&mut self, id: NodeId, index: u64) {
        let app = &mut self.machine(id).app;
        app.saved = app.state.len();
        self.request(id, vec![P::compact(index)]);
    }

    /// The role of a member; `None` while it is down.
    pub fn role(&self, id: NodeId) -> Option<Role> {
        self.raft(id).map(Raft::role)
    }
}

impl<P: ClusterProtocol> Stage for World<P> {
    type Message = P::Message;

    fn wire(&mut self) -> &mut VecDeque<Letter<P::Message>> {
        &mut self.wire
    }

    fn cut(&mut self) -> &mut BTreeSet<(NodeId, NodeId)> {
        &mut self.cut
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.machines.keys().copied().collect()
    }

    fn now(&mut self) -> &mut Instant {
        &mut self.now
    }

    fn next_timeout(&self) -> Option<Instant> {
        let turns = self.machines.values().filter_map(|machine| machine.turn.as_ref());
        turns.filter_map(Turn::next_timeout).min()
    }

    fn fire_due(&mut self) {
        let now = self.now;
        for id in self.running() {
            let turn = self.machine(id).turn.as_ref();
            if turn.and_then(Turn::next_timeout).is_some_and(|at| at <= now) {
                self.feed(id, vec![Input::Timeout]);
                let turn = self.machine(id).turn.as_ref();
                let next = turn.and_then(Turn::next_timeout);
                // A deadline that stays after its own timeout would make a host loop forever.
                assert!(next.is_none_or(|at| at > now), "{id} wants to be woken at {next:?} again");
            }
        }
    }

    fn deliver(&mut self, letter: Letter<P::Message>) {
        if self.cut.contains(&(letter.from, letter.to)) || self.raft(letter.to).is_none() {
            let Letter { from, to, message } = letter;
            self.note("lost", || format!("{to} ← {from} {} (lost)", P::message(&message)));
        } else {
            self.hand_over(letter);
        }
    }

    fn kind(message: &P::Message) -> String {
        P::kind(message).to_owned()
    }

    fn text(message: &P::Message) -> String {
        P::message(message)
    }
}

// Programs of the first release call these without the trait.
impl<P: ClusterProtocol> World<P> {
    /// See [`Stage::next_timeout`].
    pub fn next_timeout(&self) -> Option<Instant> {
        Stage::next_timeout(self)
    }

    /// See [`Stage::fire_due`].
    pub fn fire_due(&mut self) {
        Stage::fire_due(self);
    }

    /// See [`Stage::deliver`].
    pub fn deliver(&mut self, letter: Letter<P::Message>) {
        Stage::deliver(self, letter);
    }

    /// See [`Stage::settle_wire`].
    pub fn settle_wire(&mut self) {
        Stage::settle_wire(self);
    }

    /// See [`Stage::advance`].
    pub fn advance(&mut self, until: Instant, deliver: bool) {
        Stage::advance(self, until, deliver);
    }
}
