//! Copies ranges of keys from other replicas, and deletes the partitions that this replica gave away.
//!
//! The replica asks for one [`Page`] at a time, and for the next one when the last one is on its disk. Each question
//! carries the hash of the replica's own keys in that range, so equal pages are not sent.

use super::Replica;
use crate::ask::{Ask, Question, Told};
use crate::message::Body;
use crate::page::{Page, Record};
use crate::{Node, storage};
use bytes::Bytes;
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_engine::Engine;
use quorate_quorum::KeyRange;
use quorate_ring::Phase;
use std::collections::VecDeque;
use std::time::Duration;

/// The time after which a question for a page is repeated. It doubles with each attempt, up to 16 times this value.
const PATIENCE: Duration = Duration::from_millis(100);
/// After a large page that time grows by what such a page needs at this rate. Each repeated question sends the page
/// again, and on a slow link those copies would delay the next page more and more.
const BYTES_PER_MS: usize = 2_000;
/// The most keys that are deleted in one step.
const DISCARDED_AT_ONCE: usize = 1_000;
/// The pause between two such steps, in which clients are served.
const DISCARD_PAUSE: Duration = Duration::from_millis(1);

/// A range that is left to copy.
struct Task {
    from: NodeId,
    range: KeyRange,
    is_serial: bool,
    /// The id of the unanswered question, and where its range ends.
    asked: Option<(u64, Option<Bytes>)>,
    attempts: u32,
}

/// The work that is left under the current layout.
#[derive(Default)]
pub(super) struct Copy {
    tasks: VecDeque<Task>,
    /// Ranges of other owners in which this replica may still have keys.
    foreign: Vec<KeyRange>,
    last_id: u64,
    /// The size of the recent pages.
    page_bytes: usize,
    wakes: Instant,
    /// The write that stores the layout.
    adopted: Ticket,
    /// The last write of this work. The next step waits until it is durable.
    pub written: Ticket,
}

impl Copy {
    /// The ids of questions begin at a random number, above the ids of the router.
    pub fn new(run: NodeId) -> Copy {
        Copy { last_id: 1 << 63 | run.0 >> 2, ..Copy::default() }
    }

    /// Plans to copy these ranges from a peer, instead of what was planned for that peer and sort.
    pub fn plan(&mut self, from: NodeId, ranges: &[KeyRange], is_serial: bool) {
        self.tasks.retain(|task| (task.from, task.is_serial) != (from, is_serial));
        let task = |range: &KeyRange| Task {
            from,
            range: range.clone(),
            is_serial,
            asked: None,
            attempts: 0,
        };
        self.tasks.extend(ranges.iter().map(task));
    }

    /// A page that is on its way may have an old state of the erased register, so the replica asks for that page again.
    pub fn register_erased(&mut self, key: &Bytes) {
        for task in self.tasks.iter_mut().filter(|task| task.range.start <= *key) {
            task.asked.take_if(|(_, end)| end.as_ref().is_none_or(|end| key < end));
        }
    }

    /// A peer that has left many questions for one page unanswered.
    pub fn silent_peer(&self) -> Option<NodeId> {
        self.tasks.iter().find(|task| task.attempts > 8).map(|task| task.from)
    }

    fn has_work(&self) -> bool {
        !self.tasks.is_empty() || !self.foreign.is_empty()
    }
}

impl<E: Engine> Replica<E> {
    /// The epoch of the layout, once this replica has done its part in that phase of a move. The host reports it to the
    /// catalogue.
    pub fn finished(&self) -> Option<u64> {
        let is_done = match self.layout.phase {
            Phase::Settled => false,
            Phase::Copying { .. } => self.copy.tasks.is_empty(),
            Phase::Cleaning => self.copy.foreign.is_empty(),
        };
        let is_durable =
            self.is_durable(self.copy.written) || mutant!(EVENTUAL_726_COPY_ENDS_BEFORE_DISK);
        (is_done && is_durable && self.copy.adopted > Ticket(0)).then_some(self.layout.epoch)
    }

    /// True when all planned copies are on disk.
    pub(super) fn has_copied(&self) -> bool {
        self.copy.tasks.is_empty() && self.is_durable(self.copy.written)
    }

    /// Plans the work of a new layout. A write with W = 1 may be on any current owner, so a next owner copies from all
    /// of them.
    pub(super) fn plan_copy(&mut self, now: Instant, adopted: Ticket) {
        let last_id = self.copy.last_id;
        self.copy = Copy { last_id, wakes: now, adopted, written: adopted, ..Copy::default() };
        if self.layout.phase == Phase::Cleaning && !mutant!(EVENTUAL_727_FORMER_OWNER_KEEPS_KEYS) {
            self.copy.foreign = self.ranges(|owners| !owners.contains(self.id));
        }
        let sources = if mutant!(EVENTUAL_728_COPY_FROM_ONE_OWNER) { 1 } else { usize::MAX };
        for peer in self.layout.nodes().into_iter().filter(|peer| *peer != self.id) {
            let ranges = self.ranges(|owners| {
                owners.is_moving()
                    && owners.next.contains(&self.id)
                    && owners.survivors().take(sources).any(|it| it == peer)
            });
            self.copy.plan(peer, &ranges, false);
            if !mutant!(EVENTUAL_729_REGISTERS_ARE_NOT_COPIED) {
                self.copy.plan(peer, &ranges, true);
            }
        }
    }

    pub(super) fn next_copy(&self) -> Option<Instant> {
        (self.copy.has_work() && self.is_durable(self.copy.written)).then_some(self.copy.wakes)
    }

    /// Deletes some foreign keys, or asks for the next page.
    pub(super) fn continue_copy(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        if self.next_copy().is_none_or(|at| at > now) {
            return;
        }
        if let Some(range) = self.copy.foreign.pop() {
            self.copy.wakes = now + DISCARD_PAUSE;
            return self.discard(range, now, out);
        }
        let copy = &mut self.copy;
        if let Some(silent) =
            copy.tasks.front().filter(|task| task.asked.is_some()).map(|task| task.from)
        {
            copy.tasks.make_contiguous().sort_by_key(|task| task.from == silent);
        }
        let Some(task) = copy.tasks.front_mut() else { return };
        let (view, is_serial) = (self.store.view(), task.is_serial);
        let Some(own) = self.store.checked(Page::read(&view, &task.range, is_serial)) else {
            return;
        };
        copy.last_id += 1;
        // A repeated question keeps its id, so that a slow answer counts.
        let end = own.rest.clone().or_else(|| task.range.end.clone());
        let (id, end) = task.asked.get_or_insert((copy.last_id, end)).clone();
        let transfer = Duration::from_millis((copy.page_bytes / BYTES_PER_MS) as u64);
        copy.wakes = now + (PATIENCE + transfer) * (1 << task.attempts.min(4));
        task.attempts += 1;
        let ask = Ask::Page { end, is_serial, unless: Some(own.hash()) };
        let (to, question) = (task.from, Question { id, key: task.range.start.clone(), ask });
        self.send(Ticket(0), to, Body::Ask(question), out);
    }

    /// Answers a question for a page. Once the layout is durable, the view has every write of earlier epochs, and a
    /// restart cannot return to one.
    pub(super) fn page(&self, range: &KeyRange, is_serial: bool, unless: Option<u64>) -> Told {
        if !self.is_durable(self.copy.adopted) {
            return Told::Moved;
        }
        match self.store.checked(Page::read(&self.store.view(), range, is_serial)) {
            Some(page) if unless == Some(page.hash()) => {
                Told::Page(Page { records: Vec::new(), ..page })
            }
            Some(page) => Told::Page(page),
            None => Told::Unknown,
        }
    }

    fn task_of(&self, id: u64) -> Option<usize> {
        self.copy
            .tasks
            .iter()
            .position(|task| task.asked.as_ref().is_some_and(|(asked, _)| *asked == id))
    }

    /// True if this replica has asked for a page under this id.
    pub(crate) fn awaits_page(&self, id: u64) -> bool {
        self.task_of(id).is_some()
    }

    /// Merges the keys of a peer into this replica.
    pub(crate) fn merge_page(&mut self, id: u64, page: Page, now: Instant, out: &mut Out<Node<E>>) {
        let Some(at) = self.task_of(id) else { return };
        let task = &mut self.copy.tasks[at];
        let Ok(records) = page.decode(task.is_serial) else { return };
        let bytes: usize = page.records.iter().map(|(_, record)| record.len()).sum();
        self.copy.page_bytes = bytes.max(self.copy.page_bytes / 2);
        let asked_until = task.asked.take().and_then(|(_, end)| end);
        match page.rest.or(asked_until).filter(|next| Some(next) != task.range.end.as_ref()) {
            Some(next) => (task.range.start, task.attempts) = (next, 0),
            None => drop(self.copy.tasks.remove(at)),
        }
        let before = out.last_ticket();
        for (key, record) in records {
            match record {
                Record::Plain(state)
                    if state.is_tombstone() && mutant!(EVENTUAL_730_TOMBSTONES_ARE_NOT_COPIED) => {}
                Record::Plain(state) => {
                    self.with_plain(now, out, |plain, out| plain.merge_copy(key, &state, out))
                }
                Record::Serial(ballot, register) => self.with_serial(out, |serial, out| {
                    serial.with_registers(out, |all, out| {
                        all.merge_copy(key, (ballot, register), out)
                    });
                }),
            }
        }
        // A record that changed nothing may equal a write that is not durable yet, so the last page always waits for
        // the disk.
        if out.last_ticket() > before || self.copy.tasks.is_empty() {
            self.copy.written = out.last_ticket();
        }
        self.copy.wakes = now;
    }

    /// Deletes the first keys of a range, and plans to delete the rest.
    fn discard(&mut self, range: KeyRange, now: Instant, out: &mut Out<Node<E>>) {
        let keys = storage::first_keys(&self.store.view(), &range, DISCARDED_AT_ONCE);
        let Some(keys) = self.store.checked(keys) else { return };
        let Some((last, _)) = keys.last() else { return };
        self.copy.foreign.push(KeyRange { start: last.clone(), ..range });
        for (key, is_serial) in keys {
            match is_serial {
                false => self.with_plain(now, out, |plain, out| plain.discard(key, out)),
                true => self.with_serial(out, |serial, out| {
                    serial.with_registers(out, |all, out| all.discard(key, out));
                }),
            }
        }
        self.copy.written = out.last_ticket();
    }
}
