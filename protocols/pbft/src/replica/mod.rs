//! One replica: its state, its start from the journal, and the distribution of inputs.

mod agreement;
mod catch_up;
mod checkpoint;
mod view_change;

use crate::config::{Config, ConfigError};
use crate::keys::Keys;
use crate::message::{Event, Message, Request, Write};
use crate::slot::Slot;
use crate::statement::{
    Batch, Certificate, Checkpoint, ClientRequest, NewView, Phase, Signed, State, ViewChange, Vote,
};
use quorate_base::{Input, Instant, NodeId, Out, Protocol, Ticket, mutant};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// A replica. See the crate's documentation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pbft<K> {
    config: Config,
    keys: K,
    view: u64,
    /// False while the replica waits for the view to begin.
    is_active: bool,
    /// What began the view; nothing did in view 0.
    new_view: Option<(Signed<NewView>, Vec<Batch>)>,
    /// The write of the view. Nothing is said in a view before it is stored.
    view_ticket: Ticket,
    /// The last view change of each replica, with the batches that it reports.
    changes: BTreeMap<NodeId, (Signed<ViewChange>, Vec<Batch>)>,
    /// Since when a quorum wants this view or a later one, while it has not begun.
    wanted_since: Option<Instant>,
    /// The number of view changes since the last executed request.
    failures: u32,
    /// Sequence numbers after the last stable and executed one.
    slots: BTreeMap<u64, Slot>,
    executed: u64,
    /// The number of the last executed request of each client.
    clients: BTreeMap<u64, u64>,
    /// The host has no usable state: another replica must send one.
    lacks_state: bool,
    /// The newest stable checkpoint.
    stable: Certificate<Checkpoint>,
    /// The states at checkpoints, from the stable one on.
    states: BTreeMap<u64, State>,
    /// Checkpoints whose state the host has not reported yet, with `clients` at that moment.
    awaited: BTreeMap<u64, BTreeMap<u64, u64>>,
    /// Signed checkpoints after the stable one.
    checkpoints: BTreeMap<(u64, NodeId), Signed<Checkpoint>>,
    /// The newest request of each client that is not executed yet.
    pending: BTreeMap<u64, Pending>,
    /// Own statements that count when they are on disk.
    storing: VecDeque<(Ticket, Own)>,
    resend_at: Instant,
    /// The host still has to be told with which state it begins.
    starts: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Pending {
    request: ClientRequest,
    since: Instant,
    /// The view in which this replica proposed it as the primary.
    proposed: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Own {
    Vote(Signed<Vote>),
    Checkpoint(Signed<Checkpoint>),
}

impl<K: Keys> Pbft<K> {
    /// Starts a replica from its journal, whose oldest write comes first. The first event is [`Event::Restored`] if
    /// there is a stable checkpoint; otherwise the host begins with its initial state.
    ///
    /// # Errors
    /// The settings cannot work.
    pub fn new(
        config: Config,
        keys: K,
        journal: &[Write],
        now: Instant,
    ) -> Result<Pbft<K>, ConfigError> {
        config.check()?;
        let mut replica = Pbft {
            config,
            keys,
            view: 0,
            is_active: true,
            new_view: None,
            view_ticket: Ticket(0),
            changes: BTreeMap::new(),
            wanted_since: None,
            failures: 0,
            slots: BTreeMap::new(),
            executed: 0,
            clients: BTreeMap::new(),
            lacks_state: false,
            stable: Certificate::start(),
            states: BTreeMap::new(),
            awaited: BTreeMap::new(),
            checkpoints: BTreeMap::new(),
            pending: BTreeMap::new(),
            storing: VecDeque::new(),
            resend_at: now,
            starts: true,
        };
        journal.iter().for_each(|write| replica.replay(write));
        replica.resume();
        Ok(replica)
    }

    fn replay(&mut self, write: &Write) {
        match write {
            Write::Voted { vote, batch } => {
                let Vote { view, sequence, digest, .. } = vote.statement;
                let is_current = self.is_active && view == self.view;
                let slot = self.slots.entry(sequence).or_default();
                slot.batches.insert(digest, batch.clone());
                slot.voted = Some(vote.statement);
                if is_current {
                    slot.proposal = Some(digest);
                }
                slot.count(vote.clone());
            }
            Write::Prepared(proof) => {
                let slot = self.slots.entry(proof.statement.sequence).or_default();
                slot.prepared = Some(proof.clone());
            }
            Write::View(view) => self.abandon_views_below(*view),
            Write::NewView { new_view, batches } => self.begin(new_view.clone(), batches.clone()),
            Write::State(state) => {
                self.states.insert(state.sequence, state.clone());
            }
            Write::Stable(proof) => self.stable = proof.clone(),
        }
    }

    /// Continues from what the journal says.
    fn resume(&mut self) {
        let me = self.id();
        let Checkpoint { sequence, .. } = self.stable.statement;
        self.executed = sequence;
        match self.states.get(&sequence) {
            Some(state) if state.checkpoint(&self.keys) == self.stable.statement => {
                self.clients = state.clients.clone();
            }
            Some(_) | None => self.lacks_state = sequence > 0,
        }
        self.forget_old();
        for slot in self.slots.values_mut() {
            if let Some(proof) = &slot.prepared {
                let vote = Vote { phase: Phase::Commit, ..proof.statement };
                slot.count(Signed::new(vote, me, &self.keys));
            }
        }
        if !self.is_active {
            let change = self.report_change();
            self.changes.insert(me, change);
        }
    }

    /// The shortest journal from which a replica starts in this state. The host may put it in the place of everything
    /// that it has written so far, for example when a checkpoint became stable.
    pub fn journal(&self) -> Vec<Write> {
        let mut journal: Vec<Write> = self.states.values().cloned().map(Write::State).collect();
        if self.stable.statement.sequence > 0 {
            journal.push(Write::Stable(self.stable.clone()));
        }
        let write = |vote: Vote, slot: &Slot| {
            let batch = slot.batches.get(&vote.digest)?.clone();
            Some(Write::Voted { vote: Signed::new(vote, self.id(), &self.keys), batch })
        };
        // Certificates of lower views come before the view, and everything of this view after it.
        for slot in self.slots.values() {
            let old = slot.prepared.as_ref().filter(|proof| proof.statement.view < self.view);
            journal.extend(old.and_then(|proof| write(proof.statement, slot)));
            journal.extend(old.cloned().map(Write::Prepared));
        }
        match self.new_view.clone() {
            Some((new_view, batches)) => journal.push(Write::NewView { new_view, batches }),
            None if self.view > 0 => journal.push(Write::View(self.view)),
            None => {}
        }
        for slot in self.slots.values() {
            let new = slot.prepared.as_ref().filter(|proof| proof.statement.view == self.view);
            journal.extend(slot.voted.and_then(|vote| write(vote, slot)));
            journal.extend(new.cloned().map(Write::Prepared));
        }
        journal
    }

    /// This replica.
    pub fn id(&self) -> NodeId {
        self.config.members.id()
    }

    /// Its view.
    pub fn view(&self) -> u64 {
        self.view
    }

    /// False while the replica waits for its view to begin. It then votes for nothing, but executes what the others
    /// decide.
    pub fn is_active(&self) -> bool {
        self.is_active
    }

    /// The primary of its view.
    pub fn primary(&self) -> NodeId {
        self.config.members.primary(self.view)
    }

    /// The sequence number of the last executed batch; `None` while the host has no usable state.
    pub fn executed(&self) -> Option<u64> {
        (!self.lacks_state && !self.starts).then_some(self.executed)
    }

    /// The number of the last executed request of a client; 0 if there was none.
    pub fn last_number(&self, client: u64) -> u64 {
        self.clients.get(&client).copied().unwrap_or(0)
    }

    /// The newest stable checkpoint. Its signatures convince everybody who knows the keys of the group.
    pub fn stable(&self) -> &Certificate<Checkpoint> {
        &self.stable
    }

    fn leads(&self) -> bool {
        self.is_active && self.primary() == self.id()
    }

    /// Sends a message to all others when everything that was written so far is on disk.
    fn broadcast(&self, message: &Message, out: &mut Out<Self>) {
        let ticket = out.last_ticket();
        self.config.members.peers().for_each(|to| out.send_after(ticket, to, message.clone()));
    }

    /// How long a request or a view may keep this replica waiting.
    fn patience(&self) -> Duration {
        self.config.timeout * (1 << self.failures.min(4))
    }

    /// The time at which this replica gives up its view. A replica without the newest state cannot judge the primary.
    fn deadline(&self) -> Option<Instant> {
        let is_behind = self.lacks_state || self.executed < self.stable.statement.sequence;
        let since = match self.is_active {
            true if is_behind => None,
            true => {
                let stops = |one: &&Pending| {
                    mutant!(PBFT_532_NO_COMMIT_TIMER) && self.is_proposed(&one.request)
                };
                let waiting = self.pending.values().filter(|one| !stops(one));
                waiting.map(|one| one.since).min()
            }
            false => self.wanted_since,
        };
        let since = since.filter(|_| self.view < u64::MAX)?;
        Some(since + self.patience())
    }

    fn receive(&mut self, from: NodeId, message: Message, now: Instant, out: &mut Out<Self>) {
        if from == self.id() || !self.config.members.contains(from) {
            return;
        }
        match message {
            Message::Request(request) => {
                if !self.is_old(&request) && request.is_genuine(&self.keys) {
                    self.await_execution(request, now);
                }
            }
            Message::PrePrepare { vote, batch } => self.receive_proposal(vote, batch),
            Message::Prepare(vote) | Message::Commit(vote) => self.receive_vote(vote),
            Message::Checkpoint(signed) => self.receive_checkpoint(signed, out),
            Message::ViewChange { change, batches } => self.receive_change(change, batches),
            Message::NewView { new_view, batches } => {
                self.receive_new_view(new_view, batches, now, out);
            }
            Message::Status { view, is_active, executed, stable } => {
                self.help_with_state(from, executed, stable, out);
                self.help_with_votes(from, executed, out);
                self.help_with_view(from, view, is_active, out);
            }
            Message::Decided { proof, batch } => self.receive_decision(proof, batch),
            Message::Stable { proof, state } => self.receive_stable(proof, state, out),
        }
    }

    /// Counts own statements that are now on disk.
    fn stored(&mut self, ticket: Ticket, out: &mut Out<Self>) {
        while self.storing.front().is_some_and(|(waits, _)| *waits <= ticket) {
            match self.storing.pop_front().map(|(_, own)| own) {
                Some(Own::Vote(vote)) => self.count_vote(vote),
                Some(Own::Checkpoint(signed)) => self.count_checkpoint(signed, out),
                None => {}
            }
        }
    }
}

impl<K: Keys> Protocol for Pbft<K> {
    type Message = Message;
    type Request = Request;
    type Write = Write;
    type Event = Event;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        if std::mem::take(&mut self.starts) && !self.lacks_state {
            self.announce_state(out);
        }
        match input {
            Input::Received { from, message } => self.receive(from, message, now, out),
            Input::Request(Request::Submit(request)) => self.submit(request, now, out),
            Input::Request(Request::State { sequence, application }) => {
                self.host_reports(sequence, application, out);
            }
            Input::Durable(ticket) => self.stored(ticket, out),
            Input::Timeout => {}
        }
    }

    /// Does everything that the inputs of a turn made possible.
    fn settle(&mut self, now: Instant, out: &mut Out<Self>) {
        if now >= self.resend_at {
            self.resend_at = now + self.config.resend;
            self.say_status(now, out);
        }
        if self.deadline().is_some_and(|deadline| deadline <= now) {
            self.change_view(self.view + 1, out);
        }
        self.follow_changes(now, out);
        self.propose();
        self.vote(out);
        self.execute(now, out);
    }

    fn next_timeout(&self) -> Option<Instant> {
        Some(self.deadline().map_or(self.resend_at, |deadline| deadline.min(self.resend_at)))
    }
}
