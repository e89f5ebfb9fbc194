//! The search for a linearization.
//!
//! Wing and Gong (1993) search for an order of the operations that respects real time and that the object could have
//! executed sequentially. Of the remaining operations, any one that was invoked before the first completion among them
//! may be next. Lowe (2017) adds a list of calls and returns with constant-time undo, and a cache of configurations:
//! which operations are linearized, and the state. A configuration that led nowhere is not entered again.
//!
//! Four reductions make the search nearly linear on most histories. None of them changes a verdict:
//!
//! 1. *Pure operations first.* A read that is possible in the current state is linearized at once. Moving it to the
//!    front of any linearization of the rest changes no state.
//! 2. *Twins.* Of several possible next operations with the same argument and answer, only the one that completes first
//!    is tried. In a linearization that takes another one first, the two can be swapped.
//! 3. *Unknown operations are not in the list.* They are optional and never end. So they are counted by kind and taken
//!    in the order of their starts (they are twins), after all other candidates, and only if they change the state to
//!    one that a read may see ([`Spec::is_worth_reaching`]). Sequences of them are tried in order of length (see
//!    `unknown.rs`).
//! 4. *Dominance.* A configuration is dropped if one with the same completed operations and the same state was entered
//!    with at most as many unknown operations of each kind: unused ones may still never happen.

use std::collections::{HashMap, VecDeque};

use super::links::{Entry, Links};
use super::seen::{MixBuilder, Seen, States};
use super::spec::{Item, NEVER, Spec};
use crate::limits::{Gauge, Meter};
use crate::verdict::Reason;

mod unknown;

/// The number of configurations between two checks of the limits.
const STEPS_PER_CHECK: u64 = 1024;

/// Marks a step that is a kind of unknown operation instead of a completed operation.
const UNKNOWN: u32 = 1 << 31;

/// The memory of a waiting chain: a vector of a few numbers with the allocator's overhead.
const CHAIN_BYTES: usize = 64;

/// The used unknown operations of a kind are counted in a byte. Further ones form another kind, which only costs time.
const SPENT_MAX: usize = 255;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// A linearization, as indexes of items in order. Missing unknown operations never happened.
    Linearizable(Vec<usize>),
    /// No linearization exists.
    Impossible,
    /// A limit stopped the search.
    Stopped(Stop),
}

/// Why a search stopped early.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// A limit of the checker.
    Limit(Reason),
    /// The limit on the configurations of this search.
    Steps,
}

/// The limits of a search.
#[derive(Clone, Copy)]
pub struct Bounds<'a> {
    /// The checker's limits.
    pub meter: &'a Meter,
    /// The number of searches that run at the same time: each may use this fraction of the memory limit.
    pub share: usize,
    /// The most configurations to enter.
    pub steps: u64,
    /// Where the search reports the completed operations that it has placed.
    pub gauge: Option<&'a Gauge>,
}

/// Unknown operations with the same argument, ordered by start.
struct Class {
    class: u32,
    items: Vec<u32>,
}

/// Sequences of unknown operations to try from a configuration, the shortest first. A kind is an index in `unknown`.
#[derive(Default)]
struct Chains {
    /// The kinds that may be used, once they are computed.
    kinds: Option<Vec<u32>>,
    queue: VecDeque<Vec<u32>>,
}

/// A configuration on the current path.
struct Frame {
    state: u32,
    /// The length of the trail before the step into this configuration, and the values of `low` and `high` then.
    trail: usize,
    low: u32,
    high: u32,
    /// The start of its candidates. They end where those of the next frame begin.
    candidates: usize,
    /// The first completion among the remaining operations. Only operations invoked before it may be next.
    deadline: u32,
    /// The unknown operations to try after the candidates, once they are needed. `None` for a frame that was entered
    /// through a chain: the frame below continues with that chain.
    chains: Option<Chains>,
}

/// A search over the operations of one part.
pub struct Search<'a, S: Spec> {
    spec: &'a S,
    items: &'a [Item<S::Op>],
    bounds: Bounds<'a>,
    /// The completed operations ordered by start, as indexes of items. "Operation 5" is the fifth of these.
    known: Vec<u32>,
    /// For each completed operation its class. Twins have the same class.
    class: Vec<u32>,
    unknown: Vec<Class>,
    spent: Vec<u8>,
    links: Links,
    states: States<S::State>,
    seen: Seen,
    /// The linearized completed operations: all below `low`, and none from `high` on.
    done: Vec<u64>,
    low: u32,
    high: u32,
    /// The steps so far, in order.
    trail: Vec<u32>,
    frames: Vec<Frame>,
    candidates: Vec<u32>,
    /// For each class the last `stamp` under which it was a candidate, and its index among the candidates.
    stamps: Vec<(u64, usize)>,
    steps: u64,
    stamp: u64,
    deepest: usize,
    key: Vec<u64>,
    /// The number of waiting chains in all frames.
    queued: usize,
    /// Whether no configuration was entered from the last one.
    is_leaf: bool,
    partials: Option<Partials>,
}

/// The longest partial linearizations of a failed search: for each item the longest one that contains it.
#[derive(Clone, Debug, Default)]
pub struct Partials {
    /// Sequences of item indexes, without duplicates.
    pub sequences: Vec<Vec<usize>>,
    longest: Vec<usize>,
}

impl<'a, S: Spec> Search<'a, S> {
    /// Prepares a search. The items must be sorted by start.
    pub fn new(spec: &'a S, items: &'a [Item<S::Op>], bounds: Bounds<'a>) -> Search<'a, S> {
        assert!(items.is_sorted_by_key(|item| item.start), "items come in the order of starts");
        let mut classes: HashMap<&S::Op, u32, MixBuilder> = HashMap::default();
        let (mut known, mut class, mut unknown) = (Vec::new(), Vec::new(), Vec::<Class>::new());
        let mut open: HashMap<u32, usize, MixBuilder> = HashMap::default();
        for (place, item) in items.iter().enumerate() {
            let fresh = classes.len() as u32;
            let number = *classes.entry(&item.op).or_insert(fresh);
            if item.is_known() {
                known.push(place as u32);
                class.push(number);
                continue;
            }
            if spec.is_pure(&item.op) {
                continue;
            }
            let kind = open.get(&number).copied();
            let kind = kind.filter(|kind| unknown[*kind].items.len() < SPENT_MAX);
            let kind = kind.unwrap_or_else(|| {
                unknown.push(Class { class: number, items: Vec::new() });
                open.insert(number, unknown.len() - 1);
                unknown.len() - 1
            });
            unknown[kind].items.push(place as u32);
        }
        assert!(known.len() < UNKNOWN as usize, "completed operations are counted in 31 bits");
        let interval = |place: &u32| (items[*place as usize].start, items[*place as usize].end);
        let links = Links::new(&known.iter().map(interval).collect::<Vec<_>>());
        Search {
            spec,
            items,
            bounds,
            class,
            spent: vec![0; unknown.len()],
            links,
            states: States::new(),
            seen: Seen::new(unknown.len()),
            done: vec![0; known.len() / 64 + 1],
            stamps: vec![(0, 0); classes.len()],
            known,
            unknown,
            low: 0,
            high: 0,
            trail: Vec::new(),
            frames: Vec::new(),
            candidates: Vec::new(),
            steps: 0,
            stamp: 0,
            deepest: 0,
            key: Vec::new(),
            queued: 0,
            is_leaf: false,
            partials: None,
        }
    }

    /// Records the longest partial linearizations during the search.
    pub fn recording(mut self) -> Search<'a, S> {
        let longest = vec![0; self.items.len()];
        self.partials = Some(Partials { sequences: Vec::new(), longest });
        self
    }

    /// The number of configurations in the cache.
    pub fn configurations(&self) -> usize {
        self.seen.len()
    }

    /// The longest partial linearizations, if they were recorded.
    pub fn into_partials(self) -> Partials {
        let mut partials = self.partials.unwrap_or_default();
        let Partials { sequences, longest } = &mut partials;
        // A sequence may have been the longest for its items once, and longer ones may have been found since.
        sequences.retain(|sequence| sequence.iter().any(|item| longest[*item] == sequence.len()));
        partials
    }

    /// Runs the search.
    pub fn run(&mut self) -> Outcome {
        let initial = self.number(self.spec.initial());
        let root = self.frame(initial);
        if self.descend(root, 0) {
            return self.linearization();
        }
        while let Some(frame) = self.frames.last() {
            let (state, from) = (frame.state, frame.candidates);
            if self.candidates.len() == from
                && let Some(chain) = self.next_chain()
            {
                if self.try_chain(chain) {
                    return self.linearization();
                }
                if let Some(stop) = self.look_at_limits() {
                    return Outcome::Stopped(stop);
                }
                continue;
            }
            if self.candidates.len() == from {
                // No new configuration can be entered from here, so this path ends.
                if std::mem::take(&mut self.is_leaf) {
                    self.note_partial();
                }
                let frame = self.frames.pop().expect("it was just looked at");
                self.queued -= frame.chains.as_ref().map_or(0, |chains| chains.queue.len());
                self.undo(&frame);
                continue;
            }
            let candidate = self.candidates.pop().expect("there is at least one");
            let Some(next) = self.spec.step(self.states.get(state), self.op(candidate)) else {
                continue;
            };
            let next = self.number(next);
            let frame = self.frame(next);
            self.take(candidate);
            if self.descend(frame, 0) {
                return self.linearization();
            }
            if let Some(stop) = self.look_at_limits() {
                return Outcome::Stopped(stop);
            }
        }
        Outcome::Impossible
    }

    fn number(&mut self, state: S::State) -> u32 {
        self.states.number(state, |state| self.spec.heap_bytes(state))
    }

    /// The frame of a configuration that is about to be entered.
    fn frame(&self, state: u32) -> Frame {
        let (trail, low, high) = (self.trail.len(), self.low, self.high);
        let candidates = self.candidates.len();
        Frame { state, trail, low, high, candidates, deadline: NEVER, chains: None }
    }

    fn op(&self, operation: u32) -> &'a S::Op {
        &self.items[self.known[operation as usize] as usize].op
    }

    /// Linearizes a candidate.
    fn take(&mut self, candidate: u32) {
        self.trail.push(candidate);
        if candidate & UNKNOWN != 0 {
            self.spent[(candidate ^ UNKNOWN) as usize] += 1;
            return;
        }
        self.links.lift(candidate);
        self.done[candidate as usize / 64] |= 1 << (candidate % 64);
        self.high = self.high.max(candidate + 1);
        while self.low < self.high && self.done[self.low as usize / 64] >> (self.low % 64) & 1 == 1
        {
            self.low += 1;
        }
    }

    /// Undoes all steps since a frame was entered.
    fn undo(&mut self, frame: &Frame) {
        while self.trail.len() > frame.trail {
            let step = self.trail.pop().expect("the trail is longer than the mark");
            if step & UNKNOWN != 0 {
                self.spent[(step ^ UNKNOWN) as usize] -= 1;
            } else {
                self.links.unlift(step);
                self.done[step as usize / 64] &= !(1 << (step % 64));
            }
        }
        (self.low, self.high) = (frame.low, frame.high);
    }

    /// Enters a configuration: linearizes the pure operations that are possible, and pushes the frame with its
    /// candidates unless the configuration is known to lead nowhere. `chain` is the length of the chain of unknown
    /// operations that led here. Returns true when nothing is left to linearize.
    fn descend(&mut self, mut frame: Frame, chain: usize) -> bool {
        self.steps += 1;
        self.stamp += 1;
        assert!(self.candidates.len() == frame.candidates);
        // The last entry that stays in the list. The entry after it is examined next, also after a removal.
        let mut before = Links::HEAD;
        while let Some(entry) = self.links.after(before) {
            let operation = match self.links.entry(entry) {
                Entry::Call(operation) => operation,
                Entry::Return(operation) => {
                    frame.deadline = self.end_of(operation);
                    break;
                }
            };
            let op = self.op(operation);
            if !self.spec.is_pure(op) {
                self.propose(operation, frame.candidates);
            } else if self.spec.allows(self.states.get(frame.state), op) {
                self.take(operation);
                continue;
            }
            before = entry;
        }
        if frame.deadline == NEVER {
            return true;
        }
        if !self.is_new(frame.state) {
            self.candidates.truncate(frame.candidates);
            self.undo(&frame);
            return false;
        }
        // Candidates are taken from the end, so the one to try first comes last.
        let (known, items) = (&self.known, self.items);
        let end = |operation: &u32| items[known[*operation as usize] as usize].end;
        self.candidates[frame.candidates..]
            .sort_by_key(|operation| std::cmp::Reverse(end(operation)));
        // A chain that made another operation possible ends here, and a new one begins.
        let has_happened = self.trail.len() > frame.trail + chain;
        if !self.unknown.is_empty() && (chain == 0 || has_happened) {
            frame.chains = Some(Chains::default());
        }
        self.frames.push(frame);
        self.is_leaf = true;
        false
    }

    /// Adds a completed operation to the candidates, unless a twin that completes earlier is one.
    fn propose(&mut self, operation: u32, from: usize) {
        let stamp = &mut self.stamps[self.class[operation as usize] as usize];
        if stamp.0 != self.stamp {
            *stamp = (self.stamp, self.candidates.len());
            self.candidates.push(operation);
            return;
        }
        assert!(stamp.1 >= from, "a stamp of this step is about its candidates");
        let at = stamp.1;
        if self.end_of(operation) < self.end_of(self.candidates[at]) {
            self.candidates[at] = operation;
        }
    }

    fn end_of(&self, operation: u32) -> u32 {
        self.items[self.known[operation as usize] as usize].end
    }

    /// Adds the current configuration to the cache. Returns false if it is known to lead nowhere.
    fn is_new(&mut self, state: u32) -> bool {
        let low = self.low / 64;
        let high = self.high.div_ceil(64).max(low);
        self.key.clear();
        self.key.push(u64::from(low) | u64::from(state) << 32);
        self.key.extend_from_slice(&self.done[low as usize..high as usize]);
        self.seen.insert(&self.key, &self.spent)
    }

    fn look_at_limits(&mut self) -> Option<Stop> {
        if self.steps > self.bounds.steps {
            return Some(Stop::Steps);
        }
        if !self.steps.is_multiple_of(STEPS_PER_CHECK) {
            return None;
        }
        let deepest = self.low as usize;
        if let Some(gauge) = self.bounds.gauge.filter(|_| deepest > self.deepest) {
            gauge.add((deepest - self.deepest) as u64);
            self.deepest = deepest;
        }
        let bytes = self.seen.bytes() + self.states.bytes() + self.queued * CHAIN_BYTES;
        self.bounds.meter.check(bytes * self.bounds.share).err().map(Stop::Limit)
    }

    /// The number of completed operations reported to the gauge.
    pub fn reported(&self) -> usize {
        self.deepest
    }

    /// The earlier name of [`Self::reported`].
    #[deprecated = "use `reported`"]
    pub fn told(&self) -> usize {
        self.reported()
    }

    /// The trail as indexes of items.
    fn places(&self) -> Vec<usize> {
        let mut spent = vec![0; self.unknown.len()];
        let place = |step: &u32| {
            if step & UNKNOWN == 0 {
                return self.known[*step as usize] as usize;
            }
            let kind = (step ^ UNKNOWN) as usize;
            spent[kind] += 1;
            self.unknown[kind].items[spent[kind] - 1] as usize
        };
        self.trail.iter().map(place).collect()
    }

    fn linearization(&self) -> Outcome {
        Outcome::Linearizable(self.places())
    }

    /// At a dead end, records the current path if it is the longest so far for one of its items.
    fn note_partial(&mut self) {
        if self.partials.is_none() {
            return;
        }
        let places = self.places();
        let Some(partials) = &mut self.partials else { return };
        let mut is_longest = false;
        for place in &places {
            if partials.longest[*place] < places.len() {
                partials.longest[*place] = places.len();
                is_longest = true;
            }
        }
        if is_longest {
            partials.sequences.push(places);
        }
    }
}
