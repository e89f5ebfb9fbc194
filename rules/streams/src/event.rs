//! Events, and the selections that choose among them.

use crate::error::{Error, at_most};
use bytes::Bytes;
use prost::Message;
use quorate_base::mutant;

/// Most bytes of an id, a type, a tag, or the name of a stream, a source or a group.
const MAX_NAME_BYTES: usize = 255;
/// Most tags of an event.
const MAX_TAGS: usize = 32;
/// Most streams, types and tags of a selection together, and most items of its query.
const MAX_NAMES: usize = 256;

/// An event as its writer describes it.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Event {
    /// Identifies the event in its keyspace; empty if repetitions need not be recognised.
    #[prost(string, tag = "1")]
    pub id: String,
    /// The stream; empty for none.
    #[prost(string, tag = "2")]
    pub stream: String,
    /// The type of the event.
    #[prost(string, tag = "3")]
    pub kind: String,
    /// What the event concerns.
    #[prost(string, repeated, tag = "4")]
    pub tags: Vec<String>,
    /// The content.
    #[prost(bytes = "bytes", tag = "5")]
    pub data: Bytes,
    /// Further content, which may differ in a repetition.
    #[prost(bytes = "bytes", tag = "6")]
    pub metadata: Bytes,
}

/// An event in the log.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Record {
    /// The position in the keyspace.
    #[prost(uint64, tag = "1")]
    pub position: u64,
    /// The version in the stream; 0 without a stream.
    #[prost(uint64, tag = "2")]
    pub version: u64,
    /// The time of the append, in milliseconds since 1970.
    #[prost(uint64, tag = "3")]
    pub time_ms: u64,
    /// The event.
    #[prost(message, required, tag = "4")]
    pub event: Event,
}

/// One alternative of a query.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct QueryItem {
    /// The event must have one of these types, unless the list is empty.
    #[prost(string, repeated, tag = "1")]
    pub kinds: Vec<String>,
    /// The event must have all of these tags.
    #[prost(string, repeated, tag = "2")]
    pub tags: Vec<String>,
}

/// Chooses events. The default chooses all events.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Selection {
    /// The event must be in one of these streams, unless the list is empty.
    #[prost(string, repeated, tag = "1")]
    pub streams: Vec<String>,
    /// The event must match one of these items, unless the list is empty.
    #[prost(message, repeated, tag = "2")]
    pub query: Vec<QueryItem>,
}

/// Refuses a name that is empty, too long, or has a control character. `what` says what the name is for.
pub fn check_name(what: &str, name: &str) -> Result<(), Error> {
    let why = if name.is_empty() {
        format!("the {what} is empty")
    } else if name.len() > MAX_NAME_BYTES {
        let start: String = name.chars().take(20).collect();
        format!("the {what} {start:?}... has {} bytes, the limit is {MAX_NAME_BYTES}", name.len())
    } else if name.chars().any(char::is_control) {
        format!("the {what} {name:?} has a control character")
    } else {
        return Ok(());
    };
    Err(Error::Invalid(why))
}

impl Event {
    pub(crate) fn check(&self) -> Result<(), Error> {
        for (what, name) in [("event id", &self.id), ("stream name", &self.stream)] {
            if !name.is_empty() {
                check_name(what, name)?;
            }
        }
        check_name("event type", &self.kind)?;
        at_most("tags", self.tags.len(), MAX_TAGS)?;
        self.tags.iter().try_for_each(|tag| check_name("tag", tag))
    }

    /// A hash (FNV-1a) of the parts that a repetition must not change. It detects mistakes and is no protection against forgery.
    pub(crate) fn fingerprint(&self) -> u64 {
        let names = [&self.stream, &self.kind].into_iter().chain(&self.tags);
        let names = names.flat_map(|name| name.bytes().chain([0]));
        let bytes = names.chain([1]).chain(self.data.iter().copied());
        bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
        })
    }
}

impl Selection {
    /// Refuses invalid names, and too many names.
    pub fn check(&self) -> Result<(), Error> {
        at_most("query items", self.query.len(), MAX_NAMES)?;
        let in_query: usize = self.query.iter().map(|it| it.kinds.len() + it.tags.len()).sum();
        at_most("streams, types and tags", self.streams.len() + in_query, MAX_NAMES)?;
        self.streams.iter().try_for_each(|stream| check_name("stream name", stream))?;
        self.query.iter().try_for_each(|item| {
            item.kinds.iter().try_for_each(|kind| check_name("event type", kind))?;
            item.tags.iter().try_for_each(|tag| check_name("tag", tag))
        })
    }

    /// True if the selection chooses the event.
    pub fn matches(&self, event: &Event) -> bool {
        let has_tag = |tag: &String| event.tags.contains(tag);
        let fits = |item: &QueryItem| {
            let has_tags = match mutant!(STREAMS_865_ONE_TAG_IS_ENOUGH) {
                true => item.tags.is_empty() || item.tags.iter().any(has_tag),
                false => item.tags.iter().all(has_tag),
            };
            has_tags && (item.kinds.is_empty() || item.kinds.contains(&event.kind))
        };
        (self.streams.is_empty() || self.streams.contains(&event.stream))
            && (self.query.is_empty() || self.query.iter().any(fits))
    }
}
