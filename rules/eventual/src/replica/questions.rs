//! Checks the questions of clients, and gives each to the protocol of its key.

use super::{Replica, serves};
use crate::ask::{Ask, Limit, Question, Status, Told};
use crate::serial::SerialRequest;
use crate::storage::read_all;
use crate::{KeyState, Node, Operation, Value};
use bytes::Bytes;
use quorate_base::{Input, Instant, Out};
use quorate_engine::{Engine, EngineError, EngineRead};
use quorate_quorum::{KeyRange, Place, Refusal, Request, Usage};
use quorate_ring::{Owners, PARTITIONS, partition};

/// The most bytes of values in the answer to a scan, unless it has a single key.
const SCAN_BYTES: usize = 4 << 20;

impl<E: Engine> Replica<E> {
    /// Begins to answer a question. [`Replica::next_answer`] returns the answer.
    pub(crate) fn ask(
        &mut self,
        question: Question,
        limits: Usage,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        self.unanswered += 1;
        let Question { id, key, ask } = question;
        if let Some(refusal) =
            self.refusal(&key, &ask, now).or_else(|| self.over_limit(&key, &ask, limits, now))
        {
            return self.tell(id, refusal);
        }
        let may_add_key = limits.keys > 0 && ask.operation().is_some_and(may_grow);
        match ask {
            Ask::Read { answers } => {
                let place = Place::in_layout(&self.layout, &key);
                let read = Request::Read { id, key, place, answers, settle: false };
                self.step_plain(Input::Request(read), now, out);
            }
            Ask::Update { operation, answers, acks } => {
                let place = Place::in_layout(&self.layout, &key);
                let update = Request::Update { id, key, operation, place, answers, acks };
                self.step_plain(Input::Request(update), now, out);
            }
            Ask::Serial(operation) => {
                self.sweep.uncounted_serial_keys += u64::from(may_add_key && !self.is_serial(&key));
                self.step_serial(
                    Input::Request(SerialRequest::Ask { id, key, operation }),
                    now,
                    out,
                );
            }
            Ask::Scan { most, is_serial } => self.tell(id, self.scan(key, most, is_serial)),
            Ask::Page { end, is_serial, unless } => {
                self.tell(id, self.page(&KeyRange { start: key, end }, is_serial, unless));
            }
            Ask::Status { begins_sync } => {
                if begins_sync {
                    self.plan_repairs(now);
                }
                self.tell(id, Told::Status(self.status()));
            }
            Ask::InSession { .. } | Ask::PageAtCut { .. } => {
                unreachable!("the question was refused")
            }
        }
    }

    /// The size of the replica, and the work that it has left.
    pub fn status(&self) -> Status {
        Status {
            usage: self.usage(),
            is_synced: self.is_synced(),
            unreachable: self.unreachable_peer(),
        }
    }

    pub(crate) fn usage(&self) -> Usage {
        self.plain.usage().plus(self.sweep.serial_usage)
    }

    fn is_serial(&self, key: &[u8]) -> bool {
        let acceptor =
            self.has_serial_keys.then(|| self.serial.registers().acceptor(key)).flatten();
        acceptor
            .is_some_and(|it| it.accepted().is_some_and(|(_, register)| register.value().is_some()))
    }

    fn is_plain(&self, key: &[u8], now: Instant) -> bool {
        let time = self.time_of_day(now);
        self.plain
            .state(key)
            .is_some_and(|state| state.value(time).is_some_and(|it| it.kind(time).is_some()))
    }

    /// The answer to a question that this replica must not carry out.
    fn refusal(&self, key: &[u8], ask: &Ask, now: Instant) -> Option<Told> {
        let owners = self.layout.owners_of(key);
        let quorums = match ask {
            Ask::Status { .. } => return None,
            // Only the node of a causal keyspace sends the first, and the node itself answers the second.
            Ask::InSession { .. } | Ask::PageAtCut { .. } => return Some(Told::Moved),
            _ if !serves(owners, self.id) => return Some(Told::Moved),
            Ask::Scan { .. } | Ask::Page { .. } => return None,
            Ask::Serial(_) => {
                let is_plain = self.is_plain(key, now) && !self.is_serial(key);
                return is_plain.then_some(Told::OtherSort { is_serial: false });
            }
            Ask::Read { answers } => [*answers; 2],
            Ask::Update { answers, acks, .. } => [*answers, *acks],
        };
        let replicas = owners.copies();
        if let Some(needed) =
            quorums.into_iter().find(|it| *it > replicas && *it != Owners::MAJORITY)
        {
            return Some(Told::Refused(Refusal::Quorum { needed, replicas }));
        }
        // A key may have been written first as both sorts at the same moment. The serial key counts then, and the plain one can be deleted.
        let deletes_plain =
            || ask.operation() == Some(&Operation::Delete) && self.is_plain(key, now);
        (self.is_serial(key) && !deletes_plain()).then_some(Told::OtherSort { is_serial: true })
    }

    /// Refuses a write if this replica holds its share of a limit of the keyspace.
    fn over_limit(&self, key: &[u8], ask: &Ask, limits: Usage, now: Instant) -> Option<Told> {
        ask.operation().filter(|operation| may_grow(operation))?;
        let is_reached = |used: u64, limit: u64| {
            limit > 0 && used.saturating_mul(PARTITIONS as u64) >= limit.saturating_mul(self.share)
        };
        let usage = self.usage();
        if is_reached(usage.bytes, limits.bytes) {
            return Some(Told::Full(Limit::Bytes(limits.bytes)));
        }
        let keys = usage.keys + self.sweep.uncounted_serial_keys;
        let is_full =
            is_reached(keys, limits.keys) && !self.is_plain(key, now) && !self.is_serial(key);
        is_full.then_some(Told::Full(Limit::Keys(limits.keys)))
    }

    /// Reads keys from `start` on, up to the first partition that this replica does not serve.
    fn scan(&self, start: Bytes, most: usize, is_serial: bool) -> Told {
        let is_foreign = |at: &u8| !serves(self.layout.owners(*at), self.id);
        let end = (partition(&start)..=u8::MAX).find(is_foreign).map(|at| vec![at].into());
        let (view, range) = (self.store.view(), KeyRange { start, end });
        let keys = scan_keys(&view, &range, most, is_serial);
        let Some(keys) = self.store.checked(keys) else { return Told::Unknown };
        match range.end {
            Some(next) if keys.is_empty() => Told::ContinueAt(next),
            _ => Told::Keys(keys),
        }
    }
}

/// The first keys of a range, for one answer to a scan.
pub(crate) fn scan_keys(
    view: &impl EngineRead,
    range: &KeyRange,
    most: usize,
    is_serial: bool,
) -> Result<Vec<(Bytes, KeyState<Value>)>, EngineError> {
    let (mut keys, mut bytes) = (Vec::new(), 0);
    for pair in read_all(view, range, is_serial).take(most) {
        let (key, state) = pair?;
        bytes += state.size();
        if bytes > SCAN_BYTES && !keys.is_empty() {
            break;
        }
        keys.push((key, state));
    }
    Ok(keys)
}

/// False for the operations with which clients free space.
pub(crate) fn may_grow(operation: &Operation) -> bool {
    !matches!(
        operation,
        Operation::Delete
            | Operation::Take
            | Operation::Expire { .. }
            | Operation::GetAndExpire(_)
            | Operation::Persist
            | Operation::RemoveMembers(_)
            | Operation::PopMembers { .. }
            | Operation::RemoveFields(_)
    )
}
