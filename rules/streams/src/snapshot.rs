//! Snapshots of aggregates. Each stream keeps its newest snapshot.

use crate::{Error, Log, check_name, keys};
use bytes::Bytes;
use prost::Message;
use quorate_base::mutant;
use quorate_store::{Draft, EngineRead};

/// The state of an aggregate.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Snapshot {
    /// The version of the last event that the state includes.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// The state.
    #[prost(bytes = "bytes", tag = "2")]
    pub data: Bytes,
}

impl<V: EngineRead> Log<'_, V> {
    /// The newest snapshot of a stream.
    pub fn snapshot(&self, stream: &str) -> Result<Option<Snapshot>, Error> {
        check_name("stream name", stream)?;
        self.get(keys::named(keys::SNAPSHOT, stream))
    }

    /// Stores a snapshot, unless the stream has a newer one. Returns whether it did. A snapshot replaces one of the same version, so that
    /// a program can change the format of its state.
    pub fn save_snapshot(
        &self,
        draft: &mut Draft<'_>,
        stream: &str,
        snapshot: &Snapshot,
    ) -> Result<bool, Error> {
        check_name("stream name", stream)?;
        let (version, last) = (snapshot.version, self.stream(stream)?.version);
        if !(1..=last).contains(&version) {
            let why = format!("stream {stream:?} has no version {version}, its last one is {last}");
            return Err(Error::Invalid(why));
        }
        let key = keys::named(keys::SNAPSHOT, stream);
        let stored = draft.get(key.clone())?.as_ref().map(keys::decode::<Snapshot>).transpose()?;
        let has_newer = stored.is_some_and(|stored| stored.version > version);
        if has_newer && !mutant!(STREAMS_879_OLD_SNAPSHOT_WINS) {
            return Ok(false);
        }
        draft.put(key, keys::encode(snapshot), 0);
        draft.delete(keys::stream_access(stream));
        Ok(true)
    }
}
