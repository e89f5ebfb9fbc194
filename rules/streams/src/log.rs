//! The records of one view, and the writes of a transaction that changes them.

use crate::{Error, Record, Retention, Selection, keys};
use bytes::Bytes;
use prost::Message;
use quorate_base::mutant;
use quorate_store::{
    Compare, CompareResult, CompareTarget, Delete, EngineRead, KeyRange, KeyValue, Put, Txn, TxnOp,
    View,
};
use std::collections::BTreeMap;

/// No log reaches this position. A stored number above it is damaged, so sums of positions cannot overflow.
pub(crate) const MAX_POSITION: u64 = 1 << 62;
/// Most streams of one page of [`Log::streams`].
const MAX_LISTED: usize = 1_000;

/// The state of the whole log.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct Head {
    /// The position of the last event.
    #[prost(uint64, tag = "1")]
    pub position: u64,
    /// The time of the last event.
    #[prost(uint64, tag = "2")]
    pub time_ms: u64,
    /// The retention of the whole log has removed all events up to this position.
    #[prost(uint64, tag = "3")]
    pub removed: u64,
    /// The highest position that any retention has removed.
    #[prost(uint64, tag = "4")]
    pub highest_removed: u64,
    /// The events up to this position were deleted by hand, so the records of their streams do not tell.
    #[prost(uint64, tag = "5")]
    pub lost: u64,
}

impl Head {
    pub fn read(pair: &KeyValue) -> Result<Head, Error> {
        let head: Head = keys::decode(pair)?;
        let removed = head.removed.max(head.highest_removed).max(head.lost);
        let fits = head.position <= MAX_POSITION && removed <= head.position;
        if fits { Ok(head) } else { Err(keys::damaged(&pair.key)) }
    }
}

/// The state of a stream. It stays when all events are removed, so that no version is used twice.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct Stream {
    /// The version and the position of the last event.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    #[prost(uint64, tag = "2")]
    pub position: u64,
    /// The version and the position of the last removed event.
    #[prost(uint64, tag = "3")]
    pub removed_version: u64,
    #[prost(uint64, tag = "4")]
    pub removed_position: u64,
}

/// A stream, or the whole log, whose versions are its positions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamInfo {
    /// The name; empty for the whole log.
    pub stream: String,
    /// The version of the last event.
    pub version: u64,
    /// The position of the last event.
    pub position: u64,
    /// Retention has removed the events up to this version.
    pub removed: u64,
    /// The retention.
    pub retention: Retention,
}

/// The events of a keyspace, as one view has them.
pub struct Log<'a, V> {
    pub(crate) view: &'a View<V>,
    pub(crate) head: Head,
    /// The revision that last wrote the head; 0 if there is no head.
    pub(crate) head_revision: i64,
    /// The stored head differs from `head`.
    pub(crate) is_recovered: bool,
}

/// The writes of a transaction by their keys; `None` deletes the key.
pub(crate) type Writes = BTreeMap<Bytes, Option<Bytes>>;

impl<'a, V: EngineRead> Log<'a, V> {
    /// Reads the head of the log. Fails if the head is damaged: see [`Log::recover`].
    pub fn open(view: &'a View<V>) -> Result<Log<'a, V>, Error> {
        let mut log = Log { view, head: Head::default(), head_revision: 0, is_recovered: false };
        if let Some(pair) = log.pair(keys::head())? {
            (log.head, log.head_revision) = (Head::read(&pair)?, pair.mod_revision);
        } else if !log.page(&keys::names(keys::EVENT, "", None), 1)?.kvs.is_empty() {
            // Somebody has deleted the head. An append would overwrite the first event.
            return Err(keys::damaged(&keys::head()));
        }
        Ok(log)
    }

    /// The position of the last event; 0 for an empty log.
    pub fn head(&self) -> u64 {
        self.head.position
    }

    /// Refuses a position that the log has not reached. Such a position comes from another log, or from the time before a restore.
    pub fn check_position(&self, position: u64) -> Result<(), Error> {
        let head = self.head();
        if position > head {
            let why = format!("position {position} does not exist yet, the last one is {head}");
            return Err(Error::Invalid(why));
        }
        Ok(())
    }

    /// The position that appends have recorded for a source; 0 for none.
    pub fn tracked(&self, source: &str) -> Result<u64, Error> {
        Ok(self.get(keys::named(keys::TRACKING, source))?.unwrap_or(0))
    }

    /// Describes a stream, or the whole log if the name is empty.
    pub fn describe(&self, stream: &str) -> Result<StreamInfo, Error> {
        let (version, position, removed) = if stream.is_empty() {
            (self.head(), self.head(), self.head.removed)
        } else {
            let state = self.stream(stream)?;
            (state.version, state.position, state.removed_version)
        };
        let retention = self.get(keys::named(keys::RETENTION, stream))?.unwrap_or_default();
        Ok(StreamInfo { stream: stream.to_owned(), version, position, removed, retention })
    }

    /// One page of the streams whose names start with `prefix` and sort after `after`, and whether more follow.
    pub fn streams(&self, prefix: &str, after: &str) -> Result<(Vec<StreamInfo>, bool), Error> {
        let page = self.page(&keys::names(keys::STREAM, prefix, Some(after)), MAX_LISTED)?;
        let describe = |pair: &KeyValue| self.describe(&keys::name_of(keys::STREAM, &pair.key)?);
        Ok((page.kvs.iter().map(describe).collect::<Result<_, _>>()?, page.more))
    }

    pub(crate) fn stream(&self, stream: &str) -> Result<Stream, Error> {
        let key = keys::named(keys::STREAM, stream);
        let state: Stream = self.get(key.clone())?.unwrap_or_default();
        let positions = [state.version, state.position, state.removed_position];
        let fits = positions.iter().all(|position| *position <= self.head());
        if fits { Ok(state) } else { Err(keys::damaged(&key)) }
    }

    pub(crate) fn record(&self, position: u64) -> Result<Option<Record>, Error> {
        let key = keys::numbered(keys::EVENT, position);
        match self.get::<Record>(key.clone())? {
            Some(record) if record.position != position => Err(keys::damaged(&key)),
            record => Ok(record),
        }
    }

    pub(crate) fn get<M: Message + Default>(&self, key: Bytes) -> Result<Option<M>, Error> {
        self.pair(key)?.as_ref().map(keys::decode).transpose()
    }

    pub(crate) fn pair(&self, key: Bytes) -> Result<Option<KeyValue>, Error> {
        Ok(self.page(&KeyRange::single(key), 1)?.kvs.pop())
    }

    pub(crate) fn page(
        &self,
        range: &KeyRange,
        limit: usize,
    ) -> Result<quorate_store::Page, Error> {
        Ok(self.view.page(range, 0, limit, crate::read::PAGE_BYTES)?)
    }

    /// The transaction that makes these writes and sets the head, if the log is still that of this view. It has no operations if there
    /// are no writes and the stored head is right.
    pub(crate) fn commit(&self, head: Head, mut writes: Writes) -> Txn {
        if !writes.is_empty() || self.is_recovered {
            writes.insert(keys::head(), Some(keys::encode(&head)));
        }
        let unchanged = Compare {
            range: KeyRange::single(keys::head()),
            result: CompareResult::Equal,
            target: CompareTarget::Mod(self.head_revision),
        };
        let operation = |(key, value)| match value {
            Some(value) => TxnOp::Put(Put { key, value, ..Put::default() }),
            None => TxnOp::Delete(Delete { range: KeyRange::single(key), prev_kv: false }),
        };
        let compares = match mutant!(STREAMS_866_HEAD_NOT_COMPARED) {
            true => Vec::new(),
            false => vec![unchanged],
        };
        Txn { compares, success: writes.into_iter().map(operation).collect(), failure: Vec::new() }
    }
}

impl Selection {
    /// Keys of which at least one changes when a selected event is appended.
    pub fn watched_keys(&self) -> Vec<KeyRange> {
        if self.streams.is_empty() {
            return vec![KeyRange::single(keys::head())];
        }
        let state = |stream: &String| KeyRange::single(keys::named(keys::STREAM, stream));
        self.streams.iter().map(state).collect()
    }
}
