//! Visits all keys of a causal replica, some at a time, to free the space of deleted and expired ones.
//!
//! A tombstone must stay while a concurrent write to its key can still arrive. So the sweep waits twice before it frees the keys of a step: until all peers
//! have the writes of this replica, and then until this replica has everything that the peers had at that moment.

use super::records::{Content, Records};
use super::{CausalReplica, KeyState, Node, Stored};
use crate::Value;
use crate::replica::may_end;
use crate::storage::read_range;
use bytes::Bytes;
use quorate_base::{Instant, Out, Ticket, mutant};
use quorate_clock::VectorClock;
use quorate_engine::Engine;
use quorate_quorum::KeyRange;
use quorate_ring::Phase;

/// The number of keys that one step visits.
const STEP: usize = 4_096;
/// A step ends after the candidate that brings it to this size.
const STEP_BYTES: usize = 8 << 20;

/// The keys that one step wants to free.
struct Candidates {
    keys: Vec<(Bytes, KeyState<Value>)>,
    /// The writes that all peers must have.
    own: VectorClock,
    /// The writes that this replica must have then.
    theirs: Option<VectorClock>,
}

/// The progress of the sweep.
#[derive(Default)]
pub(super) struct Sweep {
    /// The time of the next step; `None` while no key needs a visit, and while candidates wait.
    pub wakes: Option<Instant>,
    /// The last entry whose key needs a visit.
    pub awaits: Ticket,
    /// Where the running pass goes on.
    next: Option<Bytes>,
    /// Another pass must follow.
    again: bool,
    candidates: Option<Candidates>,
}

impl Sweep {
    /// Plans another pass over all keys.
    pub fn keys_changed(&mut self, at: Instant) {
        self.again = true;
        self.plan(at);
    }

    /// Lets the candidates wait for what the peers have now, because a peer has lost writes.
    pub fn ask_again(&mut self) {
        self.candidates.iter_mut().for_each(|candidates| candidates.theirs = None);
    }

    fn plan(&mut self, at: Instant) {
        if self.candidates.is_none() && (self.again || self.next.is_some()) {
            self.wakes.get_or_insert(at);
        }
    }
}

impl<E: Engine> CausalReplica<E> {
    /// Looks for the next candidates, if a step is due.
    pub(super) fn continue_sweep(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let is_due = self.sweep.wakes.take_if(|at| *at <= now).is_some();
        if !is_due || !self.serves() || self.layout.phase != Phase::Settled {
            return;
        }
        let start = self.sweep.next.take().unwrap_or_else(|| {
            self.sweep.again = !self.is_durable(self.sweep.awaits);
            Bytes::new()
        });
        let long_ago = self.cautious_time(now).saturating_sub(self.upkeep.tombstone_age);
        let (view, range) = (self.store.view(), KeyRange { start, end: None });
        let (mut keys, mut bytes) = (Vec::new(), 0);
        let states = read_range(&view, &range).map_while(|pair| self.store.checked(pair));
        for (visited, (key, state)) in states.enumerate() {
            if visited == STEP || bytes >= STEP_BYTES {
                self.sweep.next = Some(key);
                break;
            }
            self.sweep.again |= may_end(&state);
            if may_end(&state)
                && state.value(long_ago).is_none_or(|it| it.cleanup(long_ago).is_some())
            {
                bytes += state.size();
                keys.push((key, state));
            }
        }
        let own = self.progress.applied.clone();
        self.sweep.candidates =
            (!keys.is_empty()).then_some(Candidates { keys, own, theirs: None });
        self.sweep.plan(now + self.upkeep.step);
        self.finish_sweep(now, out);
    }

    /// Frees the candidates that have not changed, once no concurrent write can arrive.
    pub(super) fn finish_sweep(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let Some(Candidates { own, theirs, .. }) = &mut self.sweep.candidates else { return };
        let has_own = |writes: &VectorClock| writes.includes(own);
        let mut peers = self.exchange.peers.values();
        if theirs.is_none() && peers.all(|peer| peer.writes.as_ref().is_some_and(has_own)) {
            *theirs = Some(self.exchange.anywhere());
        }
        let is_safe = theirs.as_ref().is_some_and(|theirs| self.summary.frontier.includes(theirs));
        let is_safe = is_safe || mutant!(CAUSAL_953_TOMBSTONE_GOES_EARLY);
        let due = self.sweep.candidates.take_if(|_| is_safe && !self.catch_up.runs());
        let Some(Candidates { keys, own, .. }) = due else { return };
        let (mut records, mut collected) = (Records::default(), Vec::new());
        for (key, state) in keys {
            let known = self.stored(&key);
            if known.state.as_ref() != Some(&state) {
                continue;
            }
            if state.is_tombstone() {
                self.marks.collected = self.marks.collected.max(state.newest());
                collected.push(self.change(key, &known, Stored::default(), &mut records));
            } else if self.layout.owners(0).next.first() == Some(&self.config.id) {
                self.expire(key, &state, known, now, out);
            }
        }
        if !collected.is_empty() {
            self.comparisons.floor.merge(&own);
            records.floor(&self.log.pruned, &self.progress.collected);
            records.marks(&self.marks);
            self.commit(records, collected, None, now, out);
        }
        self.sweep.plan(now + self.upkeep.step);
    }

    /// Deletes an expired value with a write, so that replicas agree however their clocks differ. A newer value stays.
    fn expire(
        &mut self,
        key: Bytes,
        state: &KeyState<Value>,
        known: Stored,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        let actor = self.actor();
        let (stamp, time) = (self.next_stamp(actor, now), self.time_of_day(now));
        let long_ago = self.cautious_time(now).saturating_sub(self.upkeep.tombstone_age);
        let delta = match state.value(long_ago) {
            None => Some(state.deletion()),
            Some(value) => value
                .cleanup(long_ago)
                .and_then(|cleanup| KeyState::update(Some(state), &cleanup, actor, stamp, time).0),
        };
        if let Some(delta) = delta {
            let content = Content { delta, elsewhere: known.elsewhere.clone() };
            self.make(key, stamp, (known, content), now, out);
        }
    }
}
