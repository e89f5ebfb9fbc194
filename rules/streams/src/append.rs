//! Decides appends, and collects their writes in one transaction (group commit).

use crate::error::at_most;
use crate::index::{self, Found, Search};
use crate::log::{Head, Stream, Writes};
use crate::{Error, Event, Log, Record, Selection, check_name, keys};
use bytes::Bytes;
use prost::Message;
use quorate_base::mutant;
use quorate_store::{EngineRead, KeyValue, Txn};
use std::collections::{BTreeMap, BTreeSet};

/// Most events of an append or a page.
pub const MAX_EVENTS: usize = 1_000;

/// What a stream must be like before an append.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expected {
    /// The last event has this version; 0 if the stream must not exist.
    Version(u64),
    /// The stream has had an event.
    Exists,
}

/// Refuses an append if a selected event has a position above `after`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Condition {
    /// The events that the writer's decision depends on.
    pub selection: Selection,
    /// The head of the log when the writer read these events; 0 if no kept event may match.
    pub after: u64,
}

/// How far a process has handled the events of another log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tracking {
    /// The name of the other log.
    pub source: String,
    /// The last handled position, which must be above the recorded one.
    pub position: u64,
}

/// Events that are appended together or not at all.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Append {
    /// The events, of any streams.
    pub events: Vec<Event>,
    /// Streams with what they must be like.
    pub expected: Vec<(String, Expected)>,
    /// A condition over a query.
    pub condition: Option<Condition>,
    /// A position that is recorded with the events.
    pub tracking: Option<Tracking>,
}

/// The result of an append.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Appended {
    /// The position of each event.
    pub positions: Vec<u64>,
    /// The version of each event.
    pub versions: Vec<u64>,
    /// An earlier append has written the events.
    pub duplicate: bool,
}

/// The record of an event id.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
struct KnownId {
    #[prost(uint64, tag = "1")]
    position: u64,
    #[prost(uint64, tag = "2")]
    version: u64,
    #[prost(fixed64, tag = "3")]
    fingerprint: u64,
}

impl Append {
    /// Refuses an append that no log would take.
    pub fn check(&self) -> Result<(), Error> {
        if self.events.is_empty() && self.tracking.is_none() {
            return Err(Error::Invalid("the append has no events".to_owned()));
        }
        at_most("events", self.events.len(), MAX_EVENTS)?;
        at_most("expectations", self.expected.len(), MAX_EVENTS)?;
        let mut ids = BTreeSet::new();
        for event in &self.events {
            event.check()?;
            if !event.id.is_empty() && !ids.insert(&event.id) {
                return Err(Error::Invalid(format!("two events have the id {:?}", event.id)));
            }
        }
        self.expected.iter().try_for_each(|(stream, _)| check_name("stream name", stream))?;
        self.tracking.iter().try_for_each(|tracking| check_name("source", &tracking.source))?;
        self.condition.iter().try_for_each(|condition| condition.selection.check())
    }

    /// A generous estimate of the bytes that the append adds to a transaction.
    pub fn bytes(&self) -> usize {
        /// Most bytes of an operation besides the names and the data in it.
        const OPERATION: usize = 96;
        let of_event = |event: &Event| {
            let names = event.encoded_len() - event.data.len() - event.metadata.len();
            event.encoded_len() + 3 * names + (6 + event.tags.len()) * OPERATION
        };
        let tracking = self.tracking.as_ref().map_or(0, |it| 2 * (it.source.len() + OPERATION));
        tracking + self.events.iter().map(of_event).sum::<usize>()
    }
}

/// Appends that commit together. Each append sees the earlier ones.
///
/// The results, refusals too, are valid if the transaction of [`Batch::into_txn`] succeeds. If the transaction has no operations, they are
/// also valid if the view is linearizable.
pub struct Batch<'a, V> {
    log: Log<'a, V>,
    head: Head,
    /// The events of the accepted appends, with their positions.
    added: Vec<(u64, &'a Event)>,
    writes: Writes,
}

impl<'a, V: EngineRead> Batch<'a, V> {
    /// Begins a batch at a time in milliseconds since 1970.
    pub fn new(log: Log<'a, V>, now_ms: u64) -> Batch<'a, V> {
        let head = Head { time_ms: log.head.time_ms.max(now_ms), ..log.head };
        Batch { log, head, added: Vec::new(), writes: Writes::new() }
    }

    /// Decides an append that has passed [`Append::check`]. A refused append leaves the batch unchanged.
    pub fn append(&mut self, append: &'a Append) -> Result<Appended, Error> {
        // The ids come first: the events of a repeated append have made its own expectations false.
        if mutant!(STREAMS_871_VERSION_BEFORE_ID) {
            self.check_versions(append)?;
        }
        let skips_ids = mutant!(STREAMS_872_ANY_VERSION_REPEATS) && append.expected.is_empty();
        if let Some(original) = self.original(&append.events)?.filter(|_| !skips_ids) {
            return Ok(original);
        }
        self.check_versions(append)?;
        append.condition.iter().try_for_each(|condition| self.check_condition(condition))?;
        let mut streams = BTreeMap::new();
        for Event { stream, .. } in append.events.iter().filter(|event| !event.stream.is_empty()) {
            if !streams.contains_key(stream) {
                streams.insert(stream, self.stream(stream)?);
            }
        }
        append.tracking.iter().try_for_each(|tracking| self.track(tracking))?;
        let mut appended = Appended::default();
        for event in &append.events {
            appended.versions.push(self.add(event, streams.get_mut(&event.stream)));
            appended.positions.push(self.head.position);
        }
        for (name, stream) in streams {
            self.put(keys::named(keys::STREAM, name), &stream);
        }
        Ok(appended)
    }

    /// The transaction that commits the accepted appends.
    pub fn into_txn(self) -> Txn {
        self.log.commit(self.head, self.writes)
    }

    /// The result of the append that wrote these events; `None` if all events are new.
    fn original(&self, events: &[Event]) -> Result<Option<Appended>, Error> {
        let mut original = Appended { duplicate: true, ..Appended::default() };
        let mut known_id = None;
        for event in events.iter().filter(|event| !event.id.is_empty()) {
            let Some(known) = self.get::<KnownId>(keys::named(keys::ID, &event.id))? else {
                continue;
            };
            if known.fingerprint != event.fingerprint() {
                return Err(Error::IdReused { id: event.id.clone() });
            }
            original.positions.push(known.position);
            original.versions.push(known.version);
            known_id = known_id.or(Some(&event.id));
        }
        let is_whole = original.positions.len() == events.len();
        match known_id {
            Some(_) if is_whole || mutant!(STREAMS_873_PART_COUNTS_AS_WHOLE) => Ok(Some(original)),
            Some(id) => Err(Error::PartlyKnown { id: id.clone() }),
            None => Ok(None),
        }
    }

    fn check_versions(&self, append: &Append) -> Result<(), Error> {
        for (stream, expected) in &append.expected {
            let state = self.stream(stream)?;
            let version = match mutant!(STREAMS_874_VERSION_IS_POSITION) {
                true => state.position,
                false => state.version,
            };
            let holds = match expected {
                Expected::Version(expected) => version == *expected,
                Expected::Exists => version > 0,
            };
            if !holds {
                return Err(Error::WrongVersion { stream: stream.clone(), version });
            }
        }
        Ok(())
    }

    fn check_condition(&self, Condition { selection, after }: &Condition) -> Result<(), Error> {
        self.log.check_position(*after)?;
        // A removed event may have matched, and the writer has not seen it.
        let removed = self.head.highest_removed;
        if (1..removed).contains(after) && !mutant!(STREAMS_875_CONDITION_MISSES_REMOVED) {
            return Err(Error::Removed { position: removed });
        }
        let mut search = Search::new(&self.log, selection, (*after, u64::MAX), false);
        loop {
            match search.next()? {
                Found::Position(position) if self.log.record(position)?.is_some() => {
                    return Err(Error::ConditionFailed { position });
                }
                Found::Position(_) => {}
                Found::End => break,
                Found::OutOfSteps => {
                    let why = format!(
                        "the condition needs too long for the events after position {after}: read them, and use the head of that read"
                    );
                    return Err(Error::Invalid(why));
                }
            }
        }
        let mut added = self.added.iter().filter(|_| !mutant!(STREAMS_876_BATCH_NOT_CHECKED));
        match added.find(|(_, event)| selection.matches(event)) {
            Some((position, _)) => Err(Error::ConditionFailed { position: *position }),
            None => Ok(()),
        }
    }

    fn track(&mut self, Tracking { source, position }: &Tracking) -> Result<(), Error> {
        let key = keys::named(keys::TRACKING, source);
        let recorded = self.get(key.clone())?.unwrap_or(0);
        if *position <= recorded {
            return Err(Error::AlreadyTracked { source: source.clone(), position: recorded });
        }
        self.put(key, position);
        self.writes.insert(keys::source_access(source), None);
        Ok(())
    }

    /// Writes an event at the next position, and returns its version.
    fn add(&mut self, event: &'a Event, stream: Option<&mut Stream>) -> u64 {
        self.head.position += 1;
        let Head { position, time_ms, .. } = self.head;
        let version = stream.map_or(0, |stream| {
            (stream.version, stream.position) = (stream.version + 1, position);
            stream.version
        });
        let record = Record { position, version, time_ms, event: event.clone() };
        self.put(keys::numbered(keys::EVENT, position), &record);
        let entry = keys::encode(&version);
        self.writes.extend(index::keys_of(event, position).map(|key| (key, Some(entry.clone()))));
        if !event.id.is_empty() {
            let known = KnownId { position, version, fingerprint: event.fingerprint() };
            self.put(keys::named(keys::ID, &event.id), &known);
        }
        // The key does not exist. Deleting it makes the store check the guards of the stream.
        self.writes.insert(keys::stream_access(&event.stream), None);
        self.added.push((position, event));
        version
    }

    fn stream(&self, stream: &str) -> Result<Stream, Error> {
        let written = self.written(&keys::named(keys::STREAM, stream))?;
        written.map_or_else(|| self.log.stream(stream), Ok)
    }

    fn get<M: Message + Default>(&self, key: Bytes) -> Result<Option<M>, Error> {
        self.written(&key)?.map_or_else(|| self.log.get(key), |record| Ok(Some(record)))
    }

    /// The record that an earlier append of this batch has written.
    fn written<M: Message + Default>(&self, key: &Bytes) -> Result<Option<M>, Error> {
        let Some(Some(value)) = self.writes.get(key).cloned() else { return Ok(None) };
        keys::decode(&KeyValue { key: key.clone(), value, ..KeyValue::default() }).map(Some)
    }

    fn put(&mut self, key: Bytes, record: &impl Message) {
        self.writes.insert(key, Some(keys::encode(record)));
    }
}
