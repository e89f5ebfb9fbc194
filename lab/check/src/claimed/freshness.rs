//! Checks each read by itself: its value was written, and it misses no write that its bound or its quorum covers.

use std::collections::{BTreeMap, HashMap};

use super::Level;
use super::format::Access;
use crate::history::{History, Outcome, Value};
use crate::linear::describe;
use crate::verdict::Refusal;

/// Acknowledged writes, sorted by the moment of their answer.
#[derive(Default)]
struct Timeline<'a>(Vec<(u64, &'a Access<'a>)>);

impl<'a> Timeline<'a> {
    /// Sorts the entries. Afterwards each one holds the write with the latest invocation so far.
    fn seal(&mut self) {
        self.0.sort_by_key(|(moment, _)| *moment);
        for at in 1..self.0.len() {
            if self.0[at - 1].1.operation.start > self.0[at].1.operation.start {
                self.0[at].1 = self.0[at - 1].1;
            }
        }
    }

    /// A write that was acknowledged before `moment`, and that replaced `seen`. `None` stands for the initial value.
    fn missed(&self, moment: u64, seen: Option<&Access>) -> Option<&'a Access<'a>> {
        let (_, latest) = self.0[..self.0.partition_point(|(at, _)| *at < moment)].last()?;
        seen.is_none_or(|seen| seen.operation.precedes(&latest.operation)).then_some(*latest)
    }
}

/// The writes of one key.
#[derive(Default)]
struct Key<'a> {
    by_value: HashMap<&'a Value, &'a Access<'a>>,
    /// The moments are nanoseconds.
    by_time: Timeline<'a>,
    /// One timeline for each pair of W and N. The moments are indexes of events.
    by_replicas: BTreeMap<(u64, u64), Timeline<'a>>,
}

/// All writes of a history.
pub(super) struct Writes<'a> {
    history: &'a History,
    keys: HashMap<&'a Value, Key<'a>>,
}

impl<'a> Writes<'a> {
    pub(super) fn new(history: &'a History, accesses: &'a [Access<'a>]) -> Writes<'a> {
        let mut keys: HashMap<&Value, Key> = HashMap::new();
        for write in accesses.iter().filter(|access| access.is_write) {
            let key = keys.entry(write.key).or_default();
            // A client may repeat a write that failed.
            let known = key.by_value.entry(write.value).or_insert(write);
            if known.operation.outcome == Outcome::Fail {
                *known = write;
            }
            let Some(end) = write.answer() else { continue };
            key.by_time.0.extend(history.events[end].time.map(|time| (time, write)));
            key.by_replicas.entry(write.claim.replicas).or_default().0.push((end as u64, write));
        }
        for key in keys.values_mut() {
            key.by_time.seal();
            key.by_replicas.values_mut().for_each(Timeline::seal);
        }
        Writes { history, keys }
    }

    /// Explains what is wrong with a read, if anything is.
    pub(super) fn check(&self, read: &Access) -> Option<Refusal> {
        let key = self.keys.get(read.key);
        let seen = key.and_then(|key| key.by_value.get(read.value)).copied();
        let unwritten = match seen {
            None if read.value.is_nil() => None,
            None => Some("which nobody wrote"),
            Some(seen) if seen.operation.outcome == Outcome::Fail => Some("whose write failed"),
            Some(seen) if read.operation.precedes(&seen.operation) => Some("before it was written"),
            Some(_) => None,
        };
        if let Some(why) = unwritten {
            return Some(self.refusal("reading only what was written", why, read, [seen, None]));
        }
        let (key, start) = (key?, read.operation.start);
        if let Some(bound) = read.claim.staleness_ms.filter(|_| read.is_bounded()) {
            let time = |event: usize| self.history.events[event].time.unwrap_or(0);
            let limit = time(start).saturating_sub(bound.saturating_mul(1_000_000));
            if let Some(missed) = key.by_time.missed(limit, seen) {
                let age = (time(start) - time(missed.answer()?)) as f64 / 1e6;
                let why = format!(
                    "with a bound of {bound} ms, but {} was acknowledged {age:.3} ms before the read",
                    missed.value
                );
                return Some(self.refusal("bounded staleness", &why, read, [seen, Some(missed)]));
            }
        }
        let (compared, all) = read.claim.replicas;
        let timelines = key.by_replicas.iter().filter(|_| read.claim.level == Level::Quorum);
        let mut overlapping =
            timelines.filter(|((stored, then), _)| compared + stored > all.max(*then));
        let missed = overlapping.find_map(|(_, timeline)| timeline.missed(start as u64, seen))?;
        let why = format!(
            "from {compared} of {all} replicas, but {} replicas had acknowledged {} before the read",
            missed.claim.replicas.0, missed.value
        );
        Some(self.refusal("the overlap of quorums", &why, read, [seen, Some(missed)]))
    }

    fn refusal(
        &self,
        property: &str,
        why: &str,
        read: &Access,
        writes: [Option<&Access>; 2],
    ) -> Refusal {
        let involved = writes.into_iter().flatten().map(|write| write.operation);
        let involved: Vec<_> = involved.chain([read.operation]).collect();
        Refusal {
            property: property.to_owned(),
            summary: format!("a read of {} returned {} {why}", read.key, read.value),
            evidence: involved.iter().map(|it| describe::line(self.history, it)).collect(),
            events: involved.iter().map(|operation| operation.start).collect(),
        }
    }
}
