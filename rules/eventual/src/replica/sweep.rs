//! Visits all keys of a replica, some at a time, to free the space of deleted and expired ones.

use super::{OWN_REQUEST, Replica};
use crate::serial::{SerialOperation, SerialRequest};
use crate::storage::{read_range, read_registers};
use crate::{KeyState, Merge, Node, Value};
use quorate_base::{Input, Instant, Out, Ticket, mutant};
use quorate_engine::Engine;
use quorate_quorum::{Digest, Key, KeyRange, Place, Request, Usage};
use quorate_ring::Phase;
use std::collections::BTreeMap;
use std::time::Duration;

/// The number of keys of each sort that one step visits.
const STEP: usize = 4_096;
/// The age from which a deleted serial key is erased. No operation on a serial key, and no retry of one, lasts as long.
const REGISTER_AGE: Duration = Duration::from_secs(30);

/// A visit to all keys of one sort.
#[derive(Default)]
struct Pass {
    /// Where the pass goes on; `None` if no pass runs.
    next: Option<Key>,
    /// Another pass must follow.
    again: bool,
}

impl Pass {
    /// The keys of the next step.
    fn range(&mut self) -> Option<KeyRange> {
        let start = self.next.take().or_else(|| std::mem::take(&mut self.again).then(Key::new))?;
        Some(KeyRange { start, end: None })
    }

    fn has_work(&self) -> bool {
        self.again || self.next.is_some()
    }
}

/// The progress of the sweep.
#[derive(Default)]
pub(super) struct Sweep {
    /// The time of the next step; `None` while no key needs a visit.
    pub wakes: Option<Instant>,
    /// The last write that needs a visit, until it is durable.
    pub awaits: Option<Ticket>,
    plain: Pass,
    serial: Pass,
    /// The serial keys that the last complete pass has counted.
    pub serial_usage: Usage,
    /// The serial keys that requests at this replica may have added since that pass.
    pub uncounted_serial_keys: u64,
    /// The serial keys that the running pass has counted.
    counted: Usage,
    /// The registers without a value, each with a hash of its ids and the first visit that found these. The times in the ids may come from a wrong clock.
    /// There is a map for the last pass, and one for the running pass.
    empty: [BTreeMap<Key, (u64, Instant)>; 2],
}

impl Sweep {
    /// A sweep that begins at the first keys again.
    pub fn again(last: &Sweep) -> Sweep {
        Sweep { serial_usage: last.serial_usage, awaits: last.awaits, ..Sweep::default() }
    }

    /// Plans another pass over both sorts of keys, from this time on at the latest.
    pub fn keys_changed(&mut self, at: Instant) {
        (self.plain.again, self.serial.again) = (true, true);
        self.wakes.get_or_insert(at);
    }
}

/// True if the space of a plain key can be freed some time without another write.
pub(crate) fn may_end(state: &KeyState<Value>) -> bool {
    state.is_tombstone() || state.values().any(|(_, value)| value.expires())
}

impl<E: Engine> Replica<E> {
    /// Takes the next step, if it is due.
    pub(super) fn continue_sweep(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        if self.sweep.wakes.take_if(|at| *at <= now).is_none() {
            return;
        }
        // During a move, a node that a collection does not ask may have an old version.
        if self.layout.phase == Phase::Settled || mutant!(EVENTUAL_731_COLLECTION_DURING_MOVE) {
            self.sweep_plain(now, out);
            self.sweep_serial(now, out);
            let has_work = self.sweep.plain.has_work() || self.sweep.serial.has_work();
            self.sweep.wakes = has_work.then(|| now + self.upkeep.step);
        }
    }

    /// How many ages this replica waits before it frees a key. The owners take turns, so the second one frees only what the first one does not have.
    fn rank(&self, key: &[u8]) -> Option<u32> {
        let owners = self.layout.owners_of(key).next;
        let own = owners.iter().position(|owner| *owner == self.id)?;
        let shift = usize::from(key.get(1).copied().unwrap_or_default());
        Some(1 + ((own + shift) % owners.len()) as u32)
    }

    /// Collects old tombstones, and deletes expired values.
    fn sweep_plain(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let Some(range) = self.sweep.plain.range() else { return };
        let (store, view) = (self.store.clone(), self.store.view());
        let mut states = read_range(&view, &range).map_while(|pair| store.checked(pair));
        for (key, state) in states.by_ref().take(STEP) {
            let Some(rank) = self.rank(&key).filter(|_| may_end(&state)) else { continue };
            self.sweep.plain.again = true;
            let long_ago = self.cautious_time(now).saturating_sub(self.upkeep.tombstone_age * rank);
            let place = Place::in_layout(&self.layout, &key);
            if state.is_tombstone() && state.newest().wall < long_ago {
                self.step_plain(
                    Input::Request(Request::Collect { id: OWN_REQUEST, key, place }),
                    now,
                    out,
                );
            } else if !state.is_tombstone() && state.value(long_ago).is_none() {
                self.step_plain(Input::Request(Request::Expire { key, place }), now, out);
            } else if let Some(operation) =
                state.value(long_ago).and_then(|it| it.cleanup(long_ago))
            {
                let (id, answers) = (OWN_REQUEST, place.replicas.len());
                let update = Request::Update { id, key, operation, place, answers, acks: 1 };
                self.step_plain(Input::Request(update), now, out);
            }
        }
        self.sweep.plain.next = states.next().map(|(key, _)| key);
    }

    /// Counts the serial keys and erases deleted ones. A read deletes an expired value.
    fn sweep_serial(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let Some(range) = self.sweep.serial.range() else { return };
        let (store, view, time) = (self.store.clone(), self.store.view(), self.cautious_time(now));
        let mut registers = read_registers(&view, &range).map_while(|pair| store.checked(pair));
        for (key, register) in registers.by_ref().take(STEP) {
            let Some(rank) = self.rank(&key) else { continue };
            let sweep = &mut self.sweep;
            sweep.serial.again |= register.value().is_none_or(Value::expires);
            let request = if let Some(value) = register.value() {
                sweep.counted =
                    sweep.counted.plus(Usage { keys: 1, bytes: (key.len() + value.size()) as u64 });
                let has_expired =
                    value.kind(time.saturating_sub(REGISTER_AGE * (rank - 1))).is_none();
                let operation = SerialOperation::Read;
                has_expired.then_some(SerialRequest::Ask { id: OWN_REQUEST, key, operation })
            } else {
                let ids: Vec<_> = register.newest().map(|id| (id.client, id.sequence)).collect();
                let ids = Digest::of(&ids);
                let known = sweep.empty[0].remove(&key).filter(|(known, _)| *known == ids);
                let since = known.map_or(now, |(_, since)| since);
                sweep.empty[1].insert(key.clone(), (ids, since));
                // The view lacks writes that are not durable yet.
                let newest = self.serial.registers().acceptor(&key);
                let is_current =
                    newest.is_some_and(|it| it.accepted().is_some_and(|(_, it)| *it == register));
                (is_current && since + REGISTER_AGE * rank < now)
                    .then_some(SerialRequest::Erase { key })
            };
            if let Some(request) = request {
                self.step_serial(Input::Request(request), now, out);
            }
        }
        let sweep = &mut self.sweep;
        sweep.serial.next = registers.next().map(|(key, _)| key);
        if sweep.serial.next.is_none() {
            sweep.serial_usage = std::mem::take(&mut sweep.counted);
            sweep.uncounted_serial_keys = 0;
            sweep.empty[0] = std::mem::take(&mut sweep.empty[1]);
            self.share = self.owned_partitions();
        }
    }
}
