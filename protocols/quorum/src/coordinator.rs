//! The coordinator: writes to all replicas of a key, reads from all of them, and answers when enough of them have.

use crate::message::{Change, Event, Key, Message, Outcome, Place, Refusal, Token};
use crate::{KeyState, Node, Storage, Update};
use quorate_base::mutant::guards_sleep;
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_clock::HybridStamp;
use quorate_ring::Owners;
use std::collections::BTreeSet;

/// Why a state is written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Purpose<A> {
    /// A client writes.
    Write,
    /// A client updates, and gets this answer.
    Update(A),
    /// A read is answered when enough replicas have what it returns.
    Settle,
    /// A value has expired, which concerns no client.
    Expire,
}

/// What a write knows of the writes before it. See [`Update::has_one_order`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Order {
    /// Nothing.
    None,
    /// It has seen all earlier operations of this node.
    Local,
    /// It has also seen all writes that a majority had acknowledged.
    Majority,
}

/// A write under way.
#[derive(Clone, Debug)]
pub(crate) struct Writing<V: Update> {
    pub(crate) id: u64,
    pub(crate) key: Key,
    pub(crate) state: KeyState<V>,
    purpose: Purpose<V::Answer>,
    /// It replaces what was there before, so its stamp must become the highest one.
    pub(crate) replaces: bool,
    pub(crate) order: Order,
    pub(crate) place: Place,
    /// The number of replicas that must have the version.
    needed: usize,
    /// What this node says as a replica that has merged the state already, and the write after which it says so.
    merged_here: Option<(HybridStamp, Ticket)>,
    /// The operation changed nothing, so it waits for the disk of this node only.
    pub(crate) is_local: bool,
    /// The replicas that have it on disk.
    pub(crate) has: BTreeSet<NodeId>,
    /// The client has no answer yet.
    pub(crate) is_open: bool,
    pub(crate) deadline: Instant,
}

impl<V: Update> Writing<V> {
    pub(crate) fn new(
        id: u64,
        key: Key,
        (state, purpose, replaces): (KeyState<V>, Purpose<V::Answer>, bool),
        place: Place,
        needed: usize,
        deadline: Instant,
    ) -> Writing<V> {
        Writing {
            id,
            key,
            state,
            purpose,
            replaces,
            order: Order::None,
            place,
            needed,
            merged_here: None,
            is_local: false,
            has: BTreeSet::new(),
            is_open: true,
            deadline,
        }
    }

    /// The replicas that have not acknowledged the write.
    pub(crate) fn missing(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.place.replicas.iter().copied().filter(|node| !self.has.contains(node))
    }

    /// Tells the client whether enough replicas have the write.
    fn tell<S: Storage<V>>(&self, is_enough: bool, out: &mut Out<Node<V, S>>) {
        assert!(!is_enough || !self.has.is_empty() || guards_sleep(), "no replica has the write");
        if self.purpose != Purpose::Expire {
            Node::finish(self.id, self.outcome(is_enough), out);
        }
    }

    fn outcome(&self, is_enough: bool) -> Outcome<V> {
        match &self.purpose {
            Purpose::Settle if is_enough || !mutant!(QUORUM_603_REPAIR_FAILS_READ) => {
                Outcome::Found { state: Some(self.state.clone()), settled: is_enough }
            }
            Purpose::Write if is_enough => Outcome::Applied(self.state.newest()),
            Purpose::Update(answer) if is_enough => {
                Outcome::Updated { answer: answer.clone(), stamp: self.state.newest() }
            }
            _ => Outcome::Unknown { answers: self.has.len() },
        }
    }
}

/// What follows when enough replicas have answered a read.
#[derive(Clone, Debug)]
pub(crate) enum Goal<V: Update> {
    /// The client gets the state.
    Tell,
    /// Enough replicas get the state, and then the client.
    Settle,
    /// This node merges the state, and performs an operation on it. That many replicas must have the result.
    Update(V::Operation, usize),
}

/// A read under way.
#[derive(Clone, Debug)]
pub(crate) struct Reading<V: Update> {
    pub(crate) id: u64,
    pub(crate) key: Key,
    pub(crate) place: Place,
    needed: usize,
    goal: Goal<V>,
    /// The answers, in the order of their arrival.
    pub(crate) found: Vec<(NodeId, Option<KeyState<V>>)>,
    pub(crate) is_open: bool,
    pub(crate) deadline: Instant,
}

impl<V: Update> Reading<V> {
    pub(crate) fn new(
        id: u64,
        key: Key,
        place: Place,
        needed: usize,
        goal: Goal<V>,
        deadline: Instant,
    ) -> Reading<V> {
        Reading { id, key, place, needed, goal, found: Vec::new(), is_open: true, deadline }
    }

    pub(crate) fn is_open_for(&self, key: &Key) -> bool {
        self.is_open && self.key == *key
    }

    /// True if an operation follows that [has one order](Update::has_one_order).
    pub(crate) fn is_ordered(&self) -> bool {
        matches!(&self.goal, Goal::Update(operation, _) if V::has_one_order(operation))
    }

    /// All answers merged.
    fn newest(&self) -> Option<KeyState<V>> {
        let mut states = self.found.iter().filter_map(|(_, state)| state.as_ref());
        let mut newest = states.next()?.clone();
        if !mutant!(QUORUM_608_REPAIR_TRUSTS_FIRST_ANSWER) {
            states.for_each(|state| newest.merge(state));
        }
        Some(newest)
    }
}

/// Why this place cannot give so many answers.
pub(crate) fn refusal(place: &Place, needed: usize) -> Option<Refusal> {
    let replicas = place.replicas.len();
    if needed == 0 || replicas == 0 || needed > replicas && needed != Owners::MAJORITY {
        return Some(Refusal::Quorum { needed, replicas });
    }
    let nodes = || place.replicas.iter().chain(&place.others);
    let twice = nodes().enumerate().find(|(at, node)| nodes().take(*at).any(|it| it == *node));
    twice.map(|(_, node)| Refusal::Twice(*node))
}

impl<V: Update, S: Storage<V>> Node<V, S> {
    pub(crate) fn finish(id: u64, outcome: Outcome<V>, out: &mut Out<Self>) {
        out.event(Event::Finished { id, outcome });
    }

    pub(crate) fn refuse(id: u64, refusal: Refusal, out: &mut Out<Self>) {
        Self::finish(id, Outcome::NotApplied(refusal), out);
    }

    /// Begins a client's write.
    pub(crate) fn change(
        &mut self,
        (id, key): (u64, Key),
        change: Change<V>,
        (place, acks): (Place, usize),
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let deadline = self.deadline(now);
        let stamp = match self.stamp_above(HybridStamp::default(), now) {
            Ok(stamp) => stamp,
            Err(error) => return Self::refuse(id, Refusal::Clock(error), out),
        };
        let value = match change {
            Change::Put(value) => Some(value),
            Change::Delete => None,
        };
        let what = (KeyState::written(stamp, value), Purpose::Write, true);
        self.write(Writing::new(id, key, what, place, acks, deadline), out);
    }

    /// Performs an operation on the state of this replica, and begins to write the result.
    pub(crate) fn update(
        &mut self,
        (id, key): (u64, Key),
        operation: &V::Operation,
        (place, acks): (Place, usize),
        seen: Order,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let (time, deadline) = (self.time_of_day(now), self.deadline(now));
        let (known_since, known) = self.replica.fetch(&key);
        // Above everything that this replica has of the key, or had before it was deleted.
        let floor = self.replica.floor();
        let last = known.as_ref().map_or(floor, |known| floor.max(known.newest()));
        let stamp = match self.stamp_above(last, now) {
            Ok(stamp) => stamp,
            Err(error) => return Self::refuse(id, Refusal::Clock(error), out),
        };
        assert!(
            stamp > last || guards_sleep(),
            "an update is not newer than the state that it read"
        );
        let (state, answer) =
            KeyState::update(known.as_ref(), operation, self.actor(), stamp, time);
        let place = match (&state, &known) {
            (Some(_), _) => place,
            (None, None) => {
                return Self::finish(id, Outcome::Updated { answer, stamp }, out);
            }
            // Nothing changes. But the answer tells what this replica has, which must be on its disk.
            (None, Some(_)) => Place { replicas: vec![self.config.id], others: Vec::new() },
        };
        let is_local = state.is_none();
        let state = state.or_else(|| known.clone()).expect("one of them is there");
        let replaces = state.newest() == stamp && state.parts().0.is_some();
        // The next operation on this replica must see this one.
        let merged = self.replica.merge_into(key.clone(), (known_since, known), &state, out);
        let what = (state, Purpose::Update(answer), replaces);
        let writing = Writing::new(id, key, what, place, acks, deadline);
        let order = if V::has_one_order(operation) { seen } else { Order::None };
        self.begin_write(Writing { merged_here: Some(merged), is_local, order, ..writing }, out);
    }

    /// Writes the deletion of an expired value. Nobody waits for it.
    pub(crate) fn expire(&mut self, key: Key, place: Place, now: Instant, out: &mut Out<Self>) {
        let time = self.time_of_day(now);
        let known = self.replica.state(&key);
        let is_expired = |known: &KeyState<V>| !known.is_tombstone() && known.value(time).is_none();
        let Some(known) = known.filter(is_expired) else { return };
        let state = known.deletion();
        self.replica.merge(key.clone(), &state, out);
        let (what, deadline) = ((state, Purpose::Expire, false), self.deadline(now));
        self.write(Writing::new(0, key, what, place, 1, deadline), out);
    }

    /// Begins to write a state to all replicas that may lack it.
    pub(crate) fn write(&mut self, writing: Writing<V>, out: &mut Out<Self>) {
        if let Some(refusal) = refusal(&writing.place, writing.needed) {
            return Self::refuse(writing.id, refusal, out);
        }
        self.begin_write(writing, out);
    }

    pub(crate) fn begin_write(&mut self, writing: Writing<V>, out: &mut Out<Self>) {
        let token = self.token();
        assert!(
            self.writes.insert(token, Box::new(writing)).is_none(),
            "two writes have one token"
        );
        self.store_everywhere(token, out);
    }

    pub(crate) fn store_everywhere(&mut self, token: Token, out: &mut Out<Self>) {
        let Some(writing) = self.writes.get_mut(&token) else { return };
        let merged_here = writing.merged_here.take();
        let is_new = writing.replaces;
        for to in writing.missing().collect::<Vec<_>>() {
            if let Some((stamp, after)) = merged_here.filter(|_| to == self.config.id) {
                self.send(after, to, Message::Stored { token, stamp }, out);
                continue;
            }
            let writing = &self.writes[&token];
            let (key, state) = (writing.key.clone(), writing.state.clone());
            let voucher = if is_new { None } else { self.voucher(to, &key, &state) };
            self.send(Ticket(0), to, Message::Store { token, key, state, voucher }, out);
        }
    }

    /// The voucher for a replica, if this node has the state as a replica itself. A deletion would have replaced the state here, too, before any
    /// replica forgets it.
    fn voucher(&self, to: NodeId, key: &Key, state: &KeyState<V>) -> Option<Token> {
        let known = match to == self.config.id {
            true => Some(self.replica.voucher()),
            false => self.vouchers.get(&to).copied(),
        };
        known.filter(|_| self.replica.includes(key, state))
    }

    /// A replica has the state on disk, or a newer one.
    pub(crate) fn stored(
        &mut self,
        from: NodeId,
        token: Token,
        stamp: HybridStamp,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let Some(writing) = self.writes.get_mut(&token) else {
            return self.delivered(from, token, out);
        };
        if !writing.place.replicas.contains(&from) || stamp < writing.state.newest() {
            return; // a stranger, or an answer to the stamp before this one
        }
        // What an ordered operation has not seen comes after it, and must stay.
        let is_later = match writing.order {
            Order::None => false,
            Order::Local => stamp.node == self.run,
            Order::Majority => true,
        };
        if stamp > writing.state.newest() && !is_later && self.write_above(token, stamp, now, out) {
            return;
        }
        let Some(writing) = self.writes.get_mut(&token) else { return };
        writing.has.insert(from);
        let owners = writing.place.owners(self.layout.as_ref(), &writing.key);
        let has = |node| writing.has.contains(&node);
        if writing.is_open && (writing.is_local || owners.is_quorum(writing.needed, has)) {
            writing.is_open = false;
            writing.tell(true, out);
        }
        let is_over =
            !writing.is_open && writing.missing().all(|node| self.suspects.contains(&node));
        if is_over && let Some(writing) = self.writes.remove(&token) {
            self.leave_hints(&writing, out);
        }
    }

    pub(crate) fn read(&mut self, mut reading: Reading<V>, out: &mut Out<Self>) {
        if let Some(refusal) = refusal(&reading.place, reading.needed) {
            return Self::refuse(reading.id, refusal, out);
        }
        if mutant!(QUORUM_602_OWN_REPLICA_NOT_COMPARED)
            && reading.place.replicas.contains(&self.config.id)
        {
            reading.needed = reading.needed.max(2) - 1;
        }
        let (token, key) = (self.token(), reading.key.clone());
        let replicas = reading.place.replicas.clone();
        assert!(self.reads.insert(token, Box::new(reading)).is_none(), "two reads have one token");
        for to in replicas {
            self.send(Ticket(0), to, Message::Fetch { token, key: key.clone() }, out);
        }
    }

    pub(crate) fn fetched(
        &mut self,
        from: NodeId,
        token: Token,
        state: Option<KeyState<V>>,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let Some(reading) = self.reads.get_mut(&token) else { return };
        let is_replica = reading.place.replicas.contains(&from);
        if !is_replica || reading.found.iter().any(|(node, _)| *node == from) {
            return;
        }
        reading.found.push((from, state));
        let is_complete = reading.found.len() == reading.place.replicas.len();
        let owners = reading.place.owners(self.layout.as_ref(), &reading.key);
        let has_answered = |node| reading.found.iter().any(|(from, _)| *from == node);
        if reading.is_open && owners.is_quorum(reading.needed, has_answered) {
            self.answer(token, now, out);
        }
        if is_complete && let Some(reading) = self.reads.remove(&token) {
            self.repair(&reading, out);
        }
    }

    /// Does what the read is for.
    fn answer(&mut self, token: Token, now: Instant, out: &mut Out<Self>) {
        let Some(reading) = self.reads.get_mut(&token) else { return };
        assert!(std::mem::take(&mut reading.is_open), "a read is answered twice");
        let (id, key, place) = (reading.id, reading.key.clone(), reading.place.clone());
        let (goal, newest) = (reading.goal.clone(), reading.newest());
        let same = reading.found.iter().filter(|(_, state)| *state == newest);
        let has: BTreeSet<NodeId> = same.map(|(node, _)| *node).collect();
        // So many replicas that every later read asks one of them.
        let needed = match reading.needed {
            Owners::MAJORITY => Owners::MAJORITY,
            answers => place.replicas.len() + 1 - answers,
        };
        let owners = place.owners(self.layout.as_ref(), &key);
        let is_settled = owners.is_quorum(needed, |node| has.contains(&node));
        let has_answered = |node| reading.found.iter().any(|(from, _)| *from == node);
        let is_majority = owners.is_quorum(Owners::MAJORITY, has_answered);
        match (goal, newest) {
            (Goal::Update(operation, acks), newest) => {
                if let Some(newest) = newest {
                    self.replica.merge(key.clone(), &newest, out);
                }
                let seen = if is_majority { Order::Majority } else { Order::Local };
                self.update((id, key), &operation, (place, acks), seen, now, out);
            }
            (Goal::Settle, Some(state)) if !is_settled => {
                let what = (state, Purpose::Settle, false);
                let settling = Writing::new(id, key, what, place, needed, self.deadline(now));
                self.reads.remove(&token);
                self.write(Writing { has, ..settling }, out);
            }
            (_, state) => {
                // Nothing is older than no state.
                let settled = state.is_none() || is_settled;
                Self::finish(id, Outcome::Found { state, settled }, out);
            }
        }
    }

    /// Sends the newest state to the replicas that answered with an older one. Nobody waits for that.
    fn repair(&mut self, reading: &Reading<V>, out: &mut Out<Self>) {
        let Some(newest) = reading.newest() else { return };
        for (to, state) in &reading.found {
            if state.as_ref() != Some(&newest) {
                let (token, key, state) = (self.token(), reading.key.clone(), newest.clone());
                let voucher = self.voucher(*to, &key, &state);
                self.send(Ticket(0), *to, Message::Store { token, key, state, voucher }, out);
            }
        }
    }

    /// Ends the operations whose time is over. Replicas that missed a write get a hint.
    pub(crate) fn end_operations(&mut self, now: Instant, out: &mut Out<Self>) {
        while let Some(entry) = self.writes.first_entry().filter(|e| e.get().deadline <= now) {
            let writing = entry.remove();
            if writing.is_open {
                writing.tell(mutant!(QUORUM_616_HINT_COUNTS_AS_REPLICA), out);
            }
            self.leave_hints(&writing, out);
        }
        while let Some(entry) = self.reads.first_entry().filter(|e| e.get().deadline <= now) {
            let reading = entry.remove();
            if reading.is_open {
                let answers = reading.found.len();
                Self::finish(reading.id, Outcome::Unknown { answers }, out);
            }
            self.repair(&reading, out);
        }
    }
}
