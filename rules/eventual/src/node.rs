//! One member's part in an eventual or a causal keyspace: it routes the questions of its clients, and may have a replica.

use crate::ask::{Ask, Question, Told};
use crate::causal::{CausalReplica, LEAST_LOG_LIMIT, Progress};
use crate::local::Local;
use crate::message::{Body, Event, Message, Request};
use crate::page::Page;
use crate::replica::{Replica, Start};
use crate::router::{Action, Router};
use crate::storage::Store;
use bytes::Bytes;
use quorate_base::{Input, Instant, NodeId, Out, Protocol, mutant};
use quorate_engine::{Engine, EngineError};
use quorate_quorum::{KeyRange, Refusal, Usage};
use quorate_ring::Layout;
use quorate_snapshot::cut::Pins;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The ids of the host are smaller than the ids that routed questions get in the replica.
const ROUTED: u64 = 1 << 63;
/// The shortest pause between two layouts that a node sends to a peer with another epoch.
const LAYOUT_PAUSE: Duration = Duration::from_millis(50);
/// The most messages that wait until the replica of a new owner is open.
const EARLY_MESSAGES: usize = 1_024;

/// A node of a leaderless keyspace. The [crate's documentation](crate#moves) explains layouts and epochs.
///
/// The host appends the writes to a journal, and gives the entries that the engine has not synced to the next [`Start`].
pub struct Node<E: Engine> {
    id: NodeId,
    layout: Layout,
    limits: Usage,
    router: Router,
    replica: Option<Local<E>>,
    /// The id of the keyspace if it is causal, and the least limit of its log.
    causal: Option<(u64, u64)>,
    /// The replica has yet to hear of the layout and the suspects.
    is_starting: bool,
    /// Messages for a replica that is not open yet.
    early: Vec<(NodeId, Message)>,
    /// The senders and ids of routed questions, by their ids in the replica.
    serving: BTreeMap<u64, (NodeId, u64)>,
    last_id: u64,
    /// When each peer may get the layout again.
    layout_pauses: BTreeMap<NodeId, Instant>,
    /// The epoch and the state at each cut; `None` if the node had no complete replica then.
    pins: Pins<Option<(u64, E::View)>>,
    /// The arguments of [`Node::set_origin`], until the next step.
    origins: Cell<Option<(Duration, Duration)>>,
}

impl<E: Engine> fmt::Debug for Node<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("id", &self.id).field("layout", &self.layout).finish()
    }
}

impl<E: Engine> Node<E> {
    /// A node without a replica. `run` is 64 random bits, and `origin` the time of day at `Instant(0)`.
    pub fn new(id: NodeId, run: NodeId, origin: Duration, layout: Layout) -> Node<E> {
        Node {
            id,
            layout,
            limits: Usage::default(),
            router: Router::new(run, origin),
            replica: None,
            causal: None,
            is_starting: false,
            early: Vec::new(),
            serving: BTreeMap::new(),
            last_id: ROUTED,
            layout_pauses: BTreeMap::new(),
            pins: Pins::new(0),
            origins: Cell::new(None),
        }
    }

    /// Gives the time of day at `Instant(0)`, from the next input on. A host whose clock may step calls this before each turn.
    ///
    /// `cautious` is the same without recent steps forward. The replica frees the space of expired and deleted keys by that time, so a step that is soon
    /// taken back removes nothing.
    pub fn set_origin(&self, origin: Duration, cautious: Duration) {
        self.origins.set(Some((origin, cautious)));
    }

    /// This node as one of the causal keyspace with this id. It must not have a replica yet.
    #[must_use]
    pub fn of_causal_keyspace(self, keyspace: u64) -> Node<E> {
        Node { causal: Some((keyspace, LEAST_LOG_LIMIT)), ..self }
    }

    /// This causal node, whose log takes at most as many bytes as its keys, or `bytes` if that is more. It must not have a replica yet.
    #[must_use]
    pub fn with_least_log_limit(self, bytes: u64) -> Node<E> {
        Node { causal: self.causal.map(|(keyspace, _)| (keyspace, bytes)), ..self }
    }

    /// Tells a causal replica whether some peer may run a build without copies and comparisons. The replica then uses neither, and keeps its whole log.
    pub fn expect_older_peers(&self, has_older_peers: bool) {
        if let Some(Local::Causal(replica)) = &self.replica {
            replica.has_older_peers.set(has_older_peers);
        }
    }

    /// This node without its replica. Routed questions go on. The host first waits until the replica [is idle](Node::is_idle).
    pub fn without_replica(&self) -> Node<E> {
        let (limits, router) = (self.limits, self.router.clone());
        Node {
            limits,
            router,
            causal: self.causal,
            pins: Pins::new(self.pins.recorded()),
            ..Node::new(self.id, NodeId(0), Duration::ZERO, self.layout.clone())
        }
    }

    /// This node with a replica. Routed questions go on.
    ///
    /// # Errors
    /// The engine or the journal cannot be read.
    pub fn with_replica(&self, start: Start<E>, now: Instant) -> Result<Node<E>, EngineError> {
        let replica = match self.causal {
            None => Local::Eventual(Box::new(Replica::start(start, &self.layout, now)?)),
            Some(id) => Local::Causal(Box::new(CausalReplica::start(start, id, &self.layout)?)),
        };
        let (layout, early) = (replica.layout().clone(), self.early.clone());
        Ok(Node {
            replica: Some(replica),
            is_starting: true,
            layout,
            early,
            ..self.without_replica()
        })
    }

    /// The newest layout that this node knows.
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// The replica of an eventual keyspace.
    pub fn replica(&self) -> Option<&Replica<E>> {
        if let Some(Local::Eventual(replica)) = &self.replica { Some(replica) } else { None }
    }

    /// What the view of a causal replica shows; `None` unless the replica answers reads.
    pub fn progress(&self) -> Option<&Progress> {
        if let Some(Local::Causal(replica)) = &self.replica { replica.progress() } else { None }
    }

    /// Where the replica keeps its keys; `None` if the node has no replica.
    pub fn store(&self) -> Option<&Store<E>> {
        self.replica.as_ref().map(Local::store)
    }

    /// The size of the replica.
    pub fn usage(&self) -> Usage {
        self.replica.as_ref().map(Local::usage).unwrap_or_default()
    }

    /// The epoch of the layout, once the replica has done its part in that phase of a move. The host reports it to the catalogue.
    pub fn finished(&self) -> Option<u64> {
        self.replica.as_ref().and_then(Local::finished)
    }

    /// True if the replica has answered all its questions, and all its writes are durable.
    pub fn is_idle(&self) -> bool {
        self.replica.as_ref().is_none_or(Local::is_idle)
    }

    fn send(&self, to: NodeId, body: Body, out: &mut Out<Self>) {
        out.send(to, Message { epoch: self.layout.epoch, body });
    }

    fn adopt(&mut self, layout: Layout, now: Instant, out: &mut Out<Self>) {
        if layout.epoch > self.layout.epoch {
            let mut former = self.layout.nodes();
            former.remove(&self.id);
            self.router.probes.layout_changed(former, now);
            self.layout = layout;
            self.layout_pauses.clear();
            self.early.clear();
            if let Some(replica) = &mut self.replica {
                replica.adopt(&self.layout, now, out);
            }
        }
    }

    fn request(&mut self, request: Request, now: Instant, out: &mut Out<Self>) {
        match request {
            Request::Ask(question) => {
                let owners = self.layout.owners_of(&question.key);
                match &mut self.replica {
                    Some(replica)
                        if !owners.is_moving()
                            && owners.next.contains(&self.id)
                            && replica.takes_writes()
                            && (self.causal.is_some() || !question.ask.has_one_order()) =>
                    {
                        replica.ask(question, self.limits, now, out);
                    }
                    _ => self.router.add(question, None, self.layout.epoch, now),
                }
            }
            Request::AskNode(node, question) => {
                self.router.add(question, Some(node), self.layout.epoch, now)
            }
            Request::Layout(layout) => self.adopt(layout, now, out),
            Request::Cuts { newest, held } => {
                let is_complete = self.causal.is_none() || self.progress().is_some();
                let replica = self.replica.as_ref().filter(|_| is_complete);
                self.pins.record(newest, || Some((self.layout.epoch, replica?.store().view())));
                self.pins.keep(&held);
            }
            Request::Limits(limits) => self.limits = limits,
            Request::Suspects(mut suspects) => {
                suspects.remove(&self.id);
                if let Some(replica) = &mut self.replica {
                    replica.suspect(&suspects, now, out);
                }
                self.router.suspects = suspects;
            }
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, now: Instant, out: &mut Out<Self>) {
        let Message { epoch, body } = message;
        self.router.heard(from);
        if let Body::Layout(layout) = &body {
            self.adopt(layout.clone(), now, out);
        }
        let is_current = epoch == self.layout.epoch;
        // A peer with an older layout adopts this one. A peer with a newer layout answers with its own.
        if !is_current && self.layout_pauses.get(&from).is_none_or(|until| *until <= now) {
            self.layout_pauses.insert(from, now + LAYOUT_PAUSE);
            self.send(from, Body::Layout(self.layout.clone()), out);
        }
        match (body, &mut self.replica) {
            (Body::Layout(_), _) => {}
            (Body::Told { id, told: Told::Page(page) }, Some(Local::Eventual(replica)))
                if replica.awaits_page(id) =>
            {
                replica.merge_page(id, page, now, out);
            }
            (Body::Told { id, told }, _) => self.told((from, is_current), id, told, now, out),
            (Body::Ask(question), _) if is_current => self.serve(from, question, now, out),
            (Body::Ask(question), _) => self.answer(from, question.id, Told::Moved, now, out),
            (Body::Plain(_) | Body::Serial(_) | Body::Causal(_), _)
                if !is_current && !mutant!(EVENTUAL_724_OTHER_EPOCHS_ARE_SERVED) => {}
            (Body::Plain(message), Some(Local::Eventual(replica))) => {
                replica.step_plain(Input::Received { from, message }, now, out);
            }
            (Body::Serial(message), Some(Local::Eventual(replica))) => {
                replica.step_serial(Input::Received { from, message }, now, out);
            }
            (Body::Causal(message), Some(Local::Causal(replica))) => {
                replica.receive(from, message, now, out);
            }
            (Body::Plain(_) | Body::Serial(_) | Body::Causal(_), Some(_)) => {}
            (body @ (Body::Plain(_) | Body::Serial(_) | Body::Causal(_)), None) => {
                if self.early.len() < EARLY_MESSAGES {
                    self.early.push((from, Message { epoch, body }));
                }
            }
        }
    }

    /// Handles the answer of another node, which has the same layout or not.
    fn told(
        &mut self,
        (from, is_current): (NodeId, bool),
        id: u64,
        told: Told,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        if is_current {
            self.router.probes.has_layout(from);
        }
        self.router.probed(from, id, &told, now);
        let reads_one = self.router.reads_one_replica(id);
        let Some((id, told)) = self.router.answered(id, told, now) else { return };
        match &mut self.replica {
            // The client's next read may ask this replica alone. The result has arrived before the answer, and shows once it is durable.
            Some(Local::Eventual(replica)) if reads_one => {
                replica.tell_after(out.last_ticket(), id, told, now);
            }
            _ => out.event(Event::Told { id, told }),
        }
    }

    /// Gives the replica a question that this node or a peer has routed to it.
    fn serve(&mut self, from: NodeId, question: Question, now: Instant, out: &mut Out<Self>) {
        if let Ask::PageAtCut { cut, end, is_serial } = question.ask {
            let told = self.page_at(cut, &KeyRange { start: question.key, end }, is_serial);
            return self.answer(from, question.id, told, now, out);
        }
        let Router { probes, suspects, .. } = &mut self.router;
        let must_wait = question.ask.has_one_order() && probes.awaits_former_owners(suspects, now);
        let Some(replica) = self.replica.as_mut().filter(|_| !must_wait) else {
            return self.answer(from, question.id, Told::Moved, now, out);
        };
        self.last_id += 1;
        self.serving.insert(self.last_id, (from, question.id));
        replica.ask(Question { id: self.last_id, ..question }, self.limits, now, out);
    }

    /// Reads a pinned state. Under another layout the state may lack keys that the asking node expects here.
    fn page_at(&self, cut: u64, range: &KeyRange, is_serial: bool) -> Told {
        match self.pins.at(cut).and_then(Option::as_ref).zip(self.store()) {
            Some(((epoch, view), store)) if *epoch == self.layout.epoch => {
                store.checked(Page::read(view, range, is_serial)).map_or(Told::Unknown, Told::Page)
            }
            _ => Told::Refused(Refusal::NoReplica(Vec::new())),
        }
    }

    /// Returns an answer to the router that asked.
    fn answer(&mut self, to: NodeId, id: u64, told: Told, now: Instant, out: &mut Out<Self>) {
        if to != self.id {
            self.send(to, Body::Told { id, told }, out);
        } else if let Some((id, told)) = self.router.answered(id, told, now) {
            out.event(Event::Told { id, told });
        }
    }

    /// Sends the questions that are due, and the answers of the replica.
    fn flush(&mut self, now: Instant, out: &mut Out<Self>) {
        let local = self.replica.as_ref().filter(|it| it.takes_writes()).map(|_| self.id);
        while let Some(action) = self.router.next(&self.layout, local, now) {
            match action {
                Action::Send(to, question) if to == self.id => self.serve(to, question, now, out),
                Action::Send(to, question) => self.send(to, Body::Ask(question), out),
                Action::Answer(id, told) => out.event(Event::Told { id, told }),
            }
        }
        while let Some((id, told)) = self.replica.as_mut().and_then(Local::next_answer) {
            match self.serving.remove(&id) {
                Some((to, id)) => self.answer(to, id, told, now, out),
                None => out.event(Event::Told { id, told }),
            }
        }
    }
}

impl<E: Engine> Protocol for Node<E> {
    type Message = Message;
    type Request = Request;
    type Write = Bytes;
    type Event = Event;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        if let Some((origin, cautious)) = self.origins.take() {
            self.router.origin = origin;
            if let Some(replica) = &mut self.replica {
                replica.set_origin(origin, cautious, now);
            }
        }
        if std::mem::take(&mut self.is_starting)
            && let Some(replica) = &mut self.replica
        {
            replica.adopt(&self.layout, now, out);
            replica.suspect(&self.router.suspects, now, out);
            for (from, message) in std::mem::take(&mut self.early) {
                self.receive(from, message, now, out);
            }
        }
        match (input, &mut self.replica) {
            (Input::Request(request), _) => self.request(request, now, out),
            (Input::Received { from, message }, _) => self.receive(from, message, now, out),
            (Input::Durable(ticket), Some(replica)) => replica.durable(ticket, now, out),
            (Input::Timeout, Some(replica)) => replica.wake(now, out),
            (Input::Durable(_) | Input::Timeout, None) => {}
        }
        self.flush(now, out);
    }

    fn next_timeout(&self) -> Option<Instant> {
        let replica = self.replica.as_ref().and_then(Local::wakes);
        [self.is_starting.then_some(Instant(0)), replica, self.router.wakes()]
            .into_iter()
            .flatten()
            .min()
    }
}
