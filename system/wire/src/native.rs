//! Quorate's own API besides etcd's, in protobuf packages of its own. It is generated like [`crate::etcd`], and in the same
//! descriptor set.

// The generated code refers to the packages that it imports by relative paths.
use crate::etcd::{authpb, etcdserverpb};
use bytes::Bytes;

pub use quorate::v1;

mod quorate {
    /// The first version of the API.
    #[rustfmt::skip]
    pub mod v1 {
        include!("gen/quorate.v1.rs");
    }
}

impl v1::Keys {
    /// One key.
    #[must_use]
    pub fn one(key: impl AsRef<[u8]>) -> Self {
        Self { key: copy(key), ..Self::default() }
    }

    /// The keys that start with `prefix`.
    #[must_use]
    pub fn prefix(prefix: impl AsRef<[u8]>) -> Self {
        Self { prefix: copy(prefix), ..Self::default() }
    }

    /// All keys.
    #[must_use]
    pub fn all() -> Self {
        Self::default()
    }
}

impl v1::StreamEvent {
    /// An event without an id, a stream and tags.
    #[must_use]
    pub fn new(kind: impl Into<String>, data: impl AsRef<[u8]>) -> Self {
        Self { r#type: kind.into(), data: copy(data), ..Self::default() }
    }

    /// The same event in a stream.
    #[must_use]
    pub fn in_stream(self, stream: impl Into<String>) -> Self {
        Self { stream: stream.into(), ..self }
    }

    /// The same event with an id.
    #[must_use]
    pub fn with_id(self, id: impl Into<String>) -> Self {
        Self { id: id.into(), ..self }
    }

    /// The same event with a further tag.
    #[must_use]
    pub fn with_tag(mut self, tag: impl Into<String>) -> Self {
        self.tags.push(tag.into());
        self
    }
}

impl v1::StreamSelection {
    /// All events of the keyspace.
    #[must_use]
    pub fn all() -> Self {
        Self::default()
    }

    /// The events of these streams.
    #[must_use]
    pub fn of<S: Into<String>>(streams: impl IntoIterator<Item = S>) -> Self {
        Self { streams: streams.into_iter().map(Into::into).collect(), query: Vec::new() }
    }

    /// Adds an alternative to the query: an event with one of the types, if there are any, and with all tags.
    #[must_use]
    pub fn matching(mut self, types: &[&str], tags: &[&str]) -> Self {
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        self.query.push(v1::StreamQueryItem { types: owned(types), tags: owned(tags) });
        self
    }
}

impl v1::StreamExpectation {
    /// The stream must have this version; 0 if it must not exist.
    #[must_use]
    pub fn version(stream: impl Into<String>, version: u64) -> Self {
        let state = Some(v1::stream_expectation::State::Version(version));
        Self { stream: stream.into(), state }
    }
}

impl v1::Operation {
    /// Reads a key.
    #[must_use]
    pub fn get(key: impl AsRef<[u8]>) -> Self {
        let key = copy(key);
        v1::DataGetRequest { key, ..Default::default() }.into()
    }

    /// Writes a key.
    #[must_use]
    pub fn put(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        let (key, value) = (copy(key), copy(value));
        v1::DataPutRequest { key, value, ..Default::default() }.into()
    }

    /// Deletes a key.
    #[must_use]
    pub fn delete(key: impl AsRef<[u8]>) -> Self {
        let key = copy(key);
        v1::DataDeleteRequest { key, ..Default::default() }.into()
    }
}

impl v1::DataUpdateRequest {
    /// A change of one key.
    #[must_use]
    pub fn new(key: impl AsRef<[u8]>, change: v1::data_update_request::Change) -> Self {
        Self { key: copy(key), change: Some(change), ..Self::default() }
    }
}

impl v1::Members {
    /// These members.
    #[must_use]
    pub fn new(members: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Self {
        Self { members: members.into_iter().map(copy).collect() }
    }
}

impl v1::Fields {
    /// Fields with these names and values.
    #[must_use]
    pub fn new<N: AsRef<[u8]>, V: AsRef<[u8]>>(fields: impl IntoIterator<Item = (N, V)>) -> Self {
        let field = |(name, value)| v1::Field { name: copy(name), value: copy(value) };
        Self { fields: fields.into_iter().map(field).collect() }
    }
}

impl v1::Item {
    /// The number, if the value is one of 64 bits: a counter, or a text that looks like one.
    #[must_use]
    pub fn number(&self) -> Option<i64> {
        let text = str::from_utf8(&self.value).ok();
        text.filter(|_| self.collection.is_none())?.parse().ok()
    }

    /// The members, if the key has a set.
    #[must_use]
    pub fn members(&self) -> Option<&[Bytes]> {
        let Some(v1::item::Collection::Members(set)) = &self.collection else { return None };
        Some(&set.members)
    }

    /// The fields, if the key has a hash.
    #[must_use]
    pub fn fields(&self) -> Option<&[v1::Field]> {
        let Some(v1::item::Collection::Fields(hash)) = &self.collection else { return None };
        Some(&hash.fields)
    }

    /// Whether the flag is enabled, if the key has a flag.
    #[must_use]
    pub fn flag(&self) -> Option<bool> {
        let Some(v1::item::Collection::Flag(is_enabled)) = self.collection else { return None };
        Some(is_enabled)
    }

    /// The one value of the key, or its siblings. Empty for a set, a hash and a flag.
    #[must_use]
    pub fn values(&self) -> &[Bytes] {
        use v1::item::Collection::{Fields, Flag, Members, Siblings};
        match &self.collection {
            None => std::slice::from_ref(&self.value),
            Some(Siblings(siblings)) => &siblings.values,
            Some(Members(_) | Fields(_) | Flag(_)) => &[],
        }
    }
}

impl From<v1::DataUpdateRequest> for v1::Operation {
    fn from(request: v1::DataUpdateRequest) -> Self {
        Self { kind: Some(v1::operation::Kind::Update(request)) }
    }
}

impl From<v1::DataGetRequest> for v1::Operation {
    fn from(request: v1::DataGetRequest) -> Self {
        Self { kind: Some(v1::operation::Kind::Get(request)) }
    }
}

impl From<v1::DataPutRequest> for v1::Operation {
    fn from(request: v1::DataPutRequest) -> Self {
        Self { kind: Some(v1::operation::Kind::Put(request)) }
    }
}

impl From<v1::DataDeleteRequest> for v1::Operation {
    fn from(request: v1::DataDeleteRequest) -> Self {
        Self { kind: Some(v1::operation::Kind::Delete(request)) }
    }
}

impl v1::Condition {
    /// The key has this version. An empty text means that the key does not exist.
    #[must_use]
    pub fn version(key: impl AsRef<[u8]>, version: impl Into<String>) -> Self {
        Self { key: copy(key), expected: Some(v1::condition::Expected::Version(version.into())) }
    }

    /// The key exists and has this value.
    #[must_use]
    pub fn value(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self { key: copy(key), expected: Some(v1::condition::Expected::Value(copy(value))) }
    }

    /// The key exists, or it does not.
    #[must_use]
    pub fn exists(key: impl AsRef<[u8]>, exists: bool) -> Self {
        Self { key: copy(key), expected: Some(v1::condition::Expected::Exists(exists)) }
    }
}

fn copy(bytes: impl AsRef<[u8]>) -> Bytes {
    Bytes::copy_from_slice(bytes.as_ref())
}
