//! Compares the keys of a causal replica with those of each peer, and repairs differences that no missing write explains.
//!
//! A replica sends the hash of a range of its keys. If the peer has other keys there, it answers with them and with its frontier. The replica waits until it
//! has all writes of that frontier. Merging the peer's keys must then change no value. If it does, the replicas have diverged, and the merged value is kept.
//!
//! Comparisons run after a start, on demand, and regularly. A copy (`catch_up.rs`) asks the same questions.

use super::note::{KeysAnswer, KeysQuestion, Note};
use super::records::{Content, Records};
use super::{CausalReplica, Node, Stored};
use crate::storage;
use crate::wire::decode_state;
use bytes::Bytes;
use quorate_base::{Instant, NodeId, Out, Ticket};
use quorate_clock::VectorClock;
use quorate_engine::{Engine, EngineError, EngineRead};
use quorate_quorum::{Digest, KeyRange};
use quorate_ring::Phase;
use std::collections::BTreeMap;
use std::time::Duration;

/// The time after which a question is repeated. It doubles with each attempt, four times at most.
const PATIENCE: Duration = Duration::from_millis(200);
/// The most keys of a range.
const RANGE_KEYS: u64 = 1_024;
/// A range ends after the key that brings it to this size.
const RANGE_BYTES: usize = 1 << 20;
/// The pause between two comparisons grows by its least length for each so many ranges. So a large keyspace costs no more in a minute than a small one.
const RANGES_OF_A_PAUSE: u32 = 16;

/// How far a copy or a comparison has come.
pub(super) struct Cursor {
    id: u64,
    pub start: Bytes,
    /// The number of finished ranges. The first ones are small, so a slow network is noticed early.
    ranges: u32,
    /// How often the present range was asked for.
    pub attempts: u32,
    /// When the next question is due.
    pub wakes: Instant,
}

impl Cursor {
    pub fn new(id: u64, wakes: Instant) -> Cursor {
        Cursor { id, start: Bytes::new(), ranges: 0, attempts: 0, wakes }
    }

    pub fn expects(&self, answer: &KeysAnswer) -> bool {
        (self.id, &self.start) == (answer.id, &answer.start)
    }

    pub fn advance(&mut self, start: Bytes, now: Instant) {
        *self = Cursor { id: self.id, start, ranges: self.ranges + 1, attempts: 0, wakes: now };
    }

    /// The question for the next range of a view.
    pub fn ask(
        &mut self,
        view: &impl EngineRead,
        is_copy: bool,
        now: Instant,
    ) -> Result<KeysQuestion, EngineError> {
        self.wakes = now + PATIENCE * (1 << self.attempts.min(4));
        self.attempts = self.attempts.saturating_add(1);
        let (start, most) = (self.start.clone(), RANGE_KEYS.min(4 << self.ranges.min(8)));
        let (keys, end) = first_keys(view, &KeyRange { start: start.clone(), end: None }, most)?;
        Ok(KeysQuestion { id: self.id, is_copy, start, end, most, hash: Digest::of(&keys) })
    }
}

/// Keys with their encoded states, and the first key that did not fit.
type FirstKeys = (Vec<(Bytes, Bytes)>, Option<Bytes>);

fn first_keys(
    view: &impl EngineRead,
    range: &KeyRange,
    most: u64,
) -> Result<FirstKeys, EngineError> {
    let (mut keys, mut bytes) = (Vec::new(), 0);
    for pair in storage::records(view, range, false) {
        let (key, state) = pair?;
        if keys.len() as u64 >= most.clamp(1, RANGE_KEYS) || bytes >= RANGE_BYTES {
            return Ok((keys, Some(key)));
        }
        bytes += key.len() + state.len();
        keys.push((key, state));
    }
    Ok((keys, None))
}

/// The comparison with one peer.
struct Comparison {
    cursor: Cursor,
    /// An answer that waits for the writes of its frontier.
    held: Option<Box<KeysAnswer>>,
    /// No comparison has ended since the last synchronization began.
    may_differ: bool,
}

/// The comparisons with all peers.
#[derive(Default)]
pub(super) struct Comparisons {
    peers: BTreeMap<NodeId, Comparison>,
    /// Includes every deletion whose tombstone is gone here. The keys of a peer that lacks one of them would bring deleted values back.
    pub floor: VectorClock,
    /// The last entry with a repair.
    written: Ticket,
}

impl Comparisons {
    pub fn wakes(&self) -> Option<Instant> {
        self.peers.values().filter(|it| it.held.is_none()).map(|it| it.cursor.wakes).min()
    }

    /// Drops the answer of a peer unless it still has the writes of that answer. Lost ones may never arrive.
    pub fn confirm(&mut self, peer: NodeId, has: impl Fn(&VectorClock) -> bool) {
        if let Some(comparison) = self.peers.get_mut(&peer) {
            comparison.held.take_if(|answer| !has(&answer.source.frontier));
        }
    }
}

impl<E: Engine> CausalReplica<E> {
    /// Begins a comparison with each peer. During a move there are none.
    pub(super) fn plan_comparisons(&mut self, now: Instant) {
        let peers = self.exchange.peers.keys().filter(|_| self.layout.phase == Phase::Settled);
        let begin = |peer: &NodeId| {
            let cursor = Cursor::new(self.dice.next_u64(), now);
            (*peer, Comparison { cursor, held: None, may_differ: true })
        };
        self.comparisons.peers = peers.map(begin).collect();
    }

    /// True until a comparison with this peer has begun and ended since the last synchronization began.
    pub(super) fn may_differ(&self, peer: NodeId) -> bool {
        let may_differ = self.comparisons.peers.get(&peer).is_some_and(|it| it.may_differ);
        may_differ && !self.has_older_peers.get() || !self.is_durable(self.comparisons.written)
    }

    /// Uses the answers whose writes have arrived, and sends the questions that are due.
    pub(super) fn continue_comparisons(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let may_compare = self.serves() && !self.catch_up.runs() && !self.has_older_peers.get();
        let mut peers = std::mem::take(&mut self.comparisons.peers);
        for (peer, comparison) in &mut peers {
            let has_arrived = |it: &mut Box<KeysAnswer>| {
                it.keys.is_none() || self.summary.frontier.includes(&it.source.frontier)
            };
            if let Some(answer) = comparison.held.take_if(has_arrived).filter(|_| may_compare) {
                self.compare(comparison, *answer, now, out);
            }
            if comparison.held.is_some() || comparison.cursor.wakes > now {
                continue;
            }
            if !may_compare {
                comparison.cursor.wakes = now + self.upkeep.step;
            } else if let Some(question) =
                self.store.checked(comparison.cursor.ask(&self.store.view(), false, now))
            {
                self.tell(*peer, &Note::AskKeys(question), out);
            }
        }
        self.comparisons.peers = peers;
    }

    /// Takes an answer, if a comparison has asked for it.
    pub(super) fn hold_keys(&mut self, from: NodeId, answer: Box<KeysAnswer>) {
        let asked = self.comparisons.peers.get_mut(&from).filter(|it| it.cursor.expects(&answer));
        if let Some(comparison) = asked {
            comparison.held.get_or_insert(answer);
        }
    }

    /// Merges the keys of an answer, and goes on to the next range.
    fn compare(
        &mut self,
        comparison: &mut Comparison,
        answer: KeysAnswer,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        if let Some(keys) = answer.keys {
            if !answer.source.frontier.includes(&self.comparisons.floor) {
                return;
            }
            self.repair(keys, now, out);
        }
        if let Some(rest) = answer.rest {
            return comparison.cursor.advance(rest, now);
        }
        let pause = self.upkeep.comparison * (1 + comparison.cursor.ranges / RANGES_OF_A_PAUSE);
        comparison.cursor = Cursor::new(self.dice.next_u64(), now + pause);
        comparison.may_differ = false;
    }

    /// Merges the keys whose values would change. A tombstone alone is no difference, because each replica collects its own.
    fn repair(&mut self, keys: Vec<(Bytes, Bytes)>, now: Instant, out: &mut Out<Node<E>>) {
        let (mut records, mut changed) = (Records::default(), Vec::new());
        for (key, content) in keys {
            let Ok(Content { delta: mut state, mut elsewhere }) = Content::decode(&content) else {
                continue;
            };
            let known = self.stored(&key);
            known.state.iter().for_each(|known| state.merge(known));
            if state.values().eq(known.state.iter().flat_map(|known| known.values())) {
                continue;
            }
            elsewhere.merge(&known.elsewhere);
            self.summary.newest = self.summary.newest.max(state.newest());
            let new = Stored { state: Some(state), elsewhere };
            changed.push(self.change(key, &known, new, &mut records));
        }
        if !changed.is_empty() {
            self.progress.repaired += changed.len() as u64;
            self.comparisons.written = self.commit(records, changed, None, now, out);
        }
    }

    /// Answers a question for keys.
    pub(super) fn send_keys(
        &mut self,
        to: NodeId,
        question: KeysQuestion,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        let KeysQuestion { id, is_copy, start, end, most, hash } = question;
        let Some((view, source)) = self.view_for(to, is_copy.then_some(id), now) else { return };
        let range = KeyRange { start, end };
        let Some((keys, rest)) = self.store.checked(first_keys(&view, &range, most)) else {
            return;
        };
        let content = |(key, state): &(Bytes, Bytes)| {
            let delta = storage::readable(decode_state(state))?;
            let elsewhere = self.progress.elsewhere(&view, key, true)?;
            Ok((key.clone(), Content { delta, elsewhere }.encode()))
        };
        let differs = rest.is_some() || Digest::of(&keys) != hash;
        let contents =
            differs.then(|| keys.iter().map(content).collect::<Result<_, EngineError>>());
        let Some(keys) = self.store.checked(contents.transpose()) else { return };
        let answer = KeysAnswer { id, start: range.start, rest: rest.or(range.end), keys, source };
        self.tell(to, &Note::Keys(Box::new(answer)), out);
    }
}
