//! Removes old events: by count, by age, or up to a version.
//!
//! Retention always removes the oldest events of a stream, or of the whole log. One transaction removes a bounded number of events, and the
//! leader repeats [`Log::sweep`] until no retention has work.

use crate::index::{self, between};
use crate::log::{Head, Stream, Writes};
use crate::{Error, Log, Record, check_name, keys};
use prost::Message;
use quorate_base::mutant;
use quorate_store::{Delete, EngineRead, KeyRange, KeyValue, Txn, TxnOp};
use std::collections::BTreeMap;

/// How long the id of a removed event stays known, so that a late repetition of its append is recognised.
pub const ID_GRACE_MS: u64 = 10 * 60 * 1_000;

/// Most events that one transaction removes, and most retentions that one sweep looks at.
const STEP: usize = 256;
/// A transaction takes no further event when its keys have this many bytes.
const STEP_BYTES: usize = 256 << 10;

/// Which events are removed. A field that is 0 removes nothing. The versions of the whole log are its positions.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Retention {
    /// Keep this many of the newest versions.
    #[prost(uint64, tag = "1")]
    pub max_count: u64,
    /// Keep events for this many milliseconds.
    #[prost(uint64, tag = "2")]
    pub max_age_ms: u64,
    /// Remove the events up to this version.
    #[prost(uint64, tag = "3")]
    pub truncate: u64,
}

/// One step of the removal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sweep {
    /// The removals. The transaction has no operations if the step found nothing to remove.
    pub txn: Txn,
    /// The stream at which the next step begins; `None` after the last stream.
    pub next: Option<String>,
}

/// The ids of the events that one transaction has removed.
#[derive(Clone, PartialEq, Eq, Message)]
struct RemovedIds {
    #[prost(uint64, tag = "1")]
    time_ms: u64,
    #[prost(string, repeated, tag = "2")]
    ids: Vec<String>,
}

impl<V: EngineRead> Log<'_, V> {
    /// Replaces the retention of a stream, or of the whole log if the name is empty, and removes the first events.
    pub fn retain(&self, stream: &str, retention: Retention, now_ms: u64) -> Result<Txn, Error> {
        if !stream.is_empty() {
            check_name("stream name", stream)?;
        }
        let (last, truncate) = (self.describe(stream)?.version, retention.truncate);
        if truncate > last {
            let why = format!("cannot truncate up to {truncate}: the last event is number {last}");
            return Err(Error::Invalid(why));
        }
        let mut removal = Removal::new(self, now_ms);
        removal.writes.insert(keys::named(keys::RETENTION, stream), Some(keys::encode(&retention)));
        removal.writes.insert(keys::stream_access(stream), None);
        removal.apply(stream, retention)?;
        let mut txn = removal.into_txn();
        if stream.is_empty() {
            // These keys do not exist. Deleting them makes the store check the guards of all streams.
            let range = KeyRange::prefix(keys::stream_access(""));
            txn.success.push(TxnOp::Delete(Delete { range, prev_kv: false }));
        }
        Ok(txn)
    }

    /// Applies the retentions of the streams from `from` on, as far as one transaction can. The empty name begins with the whole log, and
    /// also forgets the ids whose grace period is over.
    pub fn sweep(&self, from: &str, now_ms: u64) -> Result<Sweep, Error> {
        let mut removal = Removal::new(self, now_ms);
        if from.is_empty() && removal.forget_ids()? {
            return Ok(Sweep { txn: removal.into_txn(), next: Some(String::new()) });
        }
        let all = keys::names(keys::RETENTION, "", None);
        let range = KeyRange { key: keys::named(keys::RETENTION, from), ..all };
        let page = self.page(&range, STEP)?;
        let mut next = None;
        for (index, pair) in page.kvs.iter().enumerate() {
            let stream = keys::name_of(keys::RETENTION, &pair.key)?;
            let is_for_next_step = page.more && index > 0 && index + 1 == page.kvs.len();
            // A damaged retention must not stop those of the other streams. Describing its stream reports it.
            let Ok(retention) = keys::decode(pair) else {
                next = is_for_next_step.then_some(stream);
                continue;
            };
            if is_for_next_step || !removal.apply(&stream, retention)? {
                next = Some(stream);
                break;
            }
        }
        Ok(Sweep { txn: removal.into_txn(), next })
    }
}

/// The removals of one transaction.
struct Removal<'a, V> {
    log: &'a Log<'a, V>,
    now_ms: u64,
    head: Head,
    streams: BTreeMap<String, Stream>,
    writes: Writes,
    ids: Vec<String>,
    /// The position of the event that was removed last.
    last: u64,
    events: usize,
    bytes: usize,
}

impl<'a, V: EngineRead> Removal<'a, V> {
    fn new(log: &'a Log<'a, V>, now_ms: u64) -> Removal<'a, V> {
        let (streams, writes, ids) = Default::default();
        Removal { log, now_ms, head: log.head, streams, writes, ids, last: 0, events: 0, bytes: 0 }
    }

    /// Removes the events that a retention does not keep. Returns false if the transaction is full before that is done.
    fn apply(&mut self, stream: &str, retention: Retention) -> Result<bool, Error> {
        let Retention { max_count, max_age_ms, truncate } = retention;
        let last = self.log.describe(stream)?.version;
        let by_count = if max_count == 0 { 0 } else { last.saturating_sub(max_count) };
        let extra = u64::from(mutant!(STREAMS_877_REMOVES_ONE_MORE));
        let until = truncate.max(by_count + extra);
        while let Some(record) = self.oldest(stream)? {
            let version = if stream.is_empty() { record.position } else { record.version };
            let is_old = max_age_ms > 0 && self.now_ms.saturating_sub(record.time_ms) > max_age_ms;
            if version > until && !is_old {
                break;
            }
            if self.events >= STEP || self.bytes >= STEP_BYTES {
                return Ok(false);
            }
            if stream.is_empty() {
                self.head.removed = record.position;
            }
            self.remove(record)?;
        }
        if max_count == 0 && max_age_ms == 0 {
            self.writes.insert(keys::named(keys::RETENTION, stream), None);
        }
        Ok(true)
    }

    /// The oldest event of a stream or of the log that this transaction has not removed.
    fn oldest(&self, stream: &str) -> Result<Option<Record>, Error> {
        let head = self.head.position;
        let (after, range) = if stream.is_empty() {
            let key = keys::numbered(keys::EVENT, self.head.removed + 1);
            (self.head.removed, KeyRange { key, end: keys::numbered(keys::EVENT, head + 1) })
        } else {
            let after = self.stream(stream)?.removed_position.max(self.head.lost);
            (after, between(keys::BY_STREAM, stream, after + 1, head))
        };
        let Some(KeyValue { key, .. }) = self.log.page(&range, 1)?.kvs.pop() else {
            return Ok(None);
        };
        let position = keys::position_of(&key)?;
        let record = self.log.record(position)?.filter(|_| after < position && position <= head);
        let fits = |record: &Record| stream.is_empty() || record.event.stream == stream;
        record.filter(fits).map(Some).ok_or_else(|| keys::damaged(&key))
    }

    fn stream(&self, name: &str) -> Result<Stream, Error> {
        self.streams.get(name).copied().map_or_else(|| self.log.stream(name), Ok)
    }

    fn remove(&mut self, Record { position, version, event, .. }: Record) -> Result<(), Error> {
        for key in index::keys_of(&event, position).chain([keys::numbered(keys::EVENT, position)]) {
            self.bytes += key.len();
            self.writes.insert(key, None);
        }
        self.bytes += event.id.len() + event.stream.len();
        if !event.stream.is_empty() {
            let mut stream = self.stream(&event.stream)?;
            (stream.removed_version, stream.removed_position) = (version, position);
            self.streams.insert(event.stream, stream);
        }
        if mutant!(STREAMS_878_ID_REMOVED_WITH_EVENT) {
            self.writes.insert(keys::named(keys::ID, &event.id), None);
        }
        self.ids.extend(Some(event.id).filter(|id| !id.is_empty()));
        self.head.highest_removed = self.head.highest_removed.max(position);
        (self.last, self.events) = (position, self.events + 1);
        Ok(())
    }

    /// Forgets the oldest list of ids if its grace period is over, and returns whether it did.
    fn forget_ids(&mut self) -> Result<bool, Error> {
        let oldest = self.log.page(&keys::names(keys::REMOVED_IDS, "", None), 1)?.kvs.pop();
        let Some(pair) = oldest else { return Ok(false) };
        let RemovedIds { time_ms, ids } = keys::decode(&pair)?;
        if self.now_ms.saturating_sub(time_ms) <= ID_GRACE_MS {
            return Ok(false);
        }
        self.writes.extend(ids.iter().map(|id| (keys::named(keys::ID, id), None)));
        self.writes.insert(pair.key, None);
        Ok(true)
    }

    fn into_txn(mut self) -> Txn {
        for (name, stream) in &self.streams {
            self.writes.insert(keys::named(keys::STREAM, name), Some(keys::encode(stream)));
        }
        if !self.ids.is_empty() {
            let key = keys::indexed(keys::REMOVED_IDS, &format!("{:016x}", self.now_ms), self.last);
            let ids = RemovedIds { time_ms: self.now_ms, ids: self.ids };
            self.writes.insert(key, Some(keys::encode(&ids)));
        }
        self.log.commit(self.head, self.writes)
    }
}
