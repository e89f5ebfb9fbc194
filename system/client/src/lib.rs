//! A client of the etcd v3 API, for Quorate and for etcd itself.
//!
#![doc = concat!("```no_run\n", include_str!("../examples/greeting.rs"), "```")]
//!
//! [`Client`] is a cheap handle over one channel per endpoint. A call asks the endpoints in turn and skips those that
//! cannot be reached, or that the members suspect. The client retries what etcd's own clients retry: reads when a
//! member is unavailable, writes only when they were never sent. An [`Error`] says whether a failed write was not
//! applied or whether that is unknown, and carries etcd's text.
//!
//! [`Kv`] reads and writes plain bytes. [`compare`] and [`op`] make the conditions and operations of a transaction.
//!
//! [`Data`] is Quorate's own API for keys: an answer says how old it can be, and a failed write whether it was applied.
//!
//! The module [`typed`] has values of your own types, with the consistency level in the type of each read.
//!
//! [`streams::Streams`] appends events, reads them and subscribes to them.
//!
//! [`ledger::Ledger`] appends to a ledger and reads it, and verifies every response.
//!
//! All other methods take and return the messages of the API ([`quorate_wire::etcd`]). [`Watcher`] and [`KeepAlive`]
//! reconnect when a connection breaks. A watcher resumes after the last revision that it has seen, so the caller misses
//! no event and sees none twice.
//!
//! [`Client::stand_in_line`] is etcd's recipe for locks and elections, [`Session`] keeps their lease alive, and
//! [`Fence`] is the token that writes to guarded keys must carry.

mod answer;
mod call;
mod calls;
mod channel;
pub mod compare;
pub mod config;
mod connect;
pub mod data;
pub mod discovery;
mod encoded;
mod error;
mod fence;
mod ids;
mod keep_alive;
mod kv;
pub mod ledger;
mod line;
mod native_calls;
mod near_cache;
pub mod op;
mod opener;
mod options;
mod picker;
mod session;
pub mod streams;
pub mod sync;
mod transport;
pub mod typed;
mod watch;

pub use data::{Data, WriteError};
pub use error::{Error, Outcome};
pub use fence::Fence;
pub use keep_alive::KeepAlive;
pub use kv::Kv;
pub use line::Place;
pub use near_cache::NearCache;
pub use options::{Credentials, Options, Tls};
pub use quorate_wire::etcd;
pub use quorate_wire::native::v1 as native;
pub use session::Session;
pub use tonic::Code;
pub use transport::{Responding, Transport};
pub use watch::Watcher;

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use tonic::metadata::{Ascii, MetadataValue};

/// Maximum number of times that one call is sent, over all endpoints together.
pub const MAX_ATTEMPTS: usize = 100;

/// A handle to a cluster; clones share its connections.
#[derive(Debug, Clone)]
pub struct Client {
    shared: Arc<Connections>,
    /// The keyspace of all calls; `None` for the default one.
    keyspace: Option<MetadataValue<Ascii>>,
}

#[derive(Debug)]
struct Connections {
    options: Options,
    picker: picker::Picker,
    token: Mutex<Option<MetadataValue<Ascii>>>,
    idle_series: data::IdleSeries,
    choosers: data::Choosers,
    ledgers: ledger::Memories,
    /// Carries the calls in place of sockets.
    transport: Option<Arc<dyn Transport>>,
}

impl Client {
    /// Prepares a client, which connects when a call needs it. Must be called inside a tokio runtime.
    ///
    /// # Errors
    /// [`Error::Settings`] if there is no endpoint, or an endpoint cannot be parsed.
    pub fn new(options: Options) -> Result<Self, Error> {
        Self::over(options, None)
    }

    /// Prepares a client whose calls go through a [`Transport`], for instance into a simulator. The endpoints are names
    /// that the transport knows.
    ///
    /// # Errors
    /// [`Error::Settings`] if there is no endpoint.
    pub fn with_transport(options: Options, transport: Arc<dyn Transport>) -> Result<Self, Error> {
        Self::over(options, Some(transport))
    }

    fn over(options: Options, transport: Option<Arc<dyn Transport>>) -> Result<Self, Error> {
        let picker = picker::Picker::new(&options, transport.as_ref())?;
        let (token, idle_series, choosers, ledgers) = Default::default();
        let shared = Arc::new(Connections {
            options,
            picker,
            token,
            idle_series,
            choosers,
            ledgers,
            transport,
        });
        Ok(Self { shared, keyspace: None })
    }

    /// Prepares a client for these endpoints with the default settings; see [`Client::new`] and [`Options::endpoints`].
    ///
    /// # Errors
    /// [`Error::Settings`] if there is no endpoint, or an endpoint cannot be parsed.
    pub fn with_endpoints<E: Into<String>>(
        endpoints: impl IntoIterator<Item = E>,
    ) -> Result<Self, Error> {
        let endpoints = endpoints.into_iter().map(Into::into).collect();
        Self::new(Options { endpoints, ..Options::default() })
    }

    /// Makes a client with the same settings for one endpoint, for calls that concern one member (`status`, `hash_kv`,
    /// `defragment`, `snapshot`).
    ///
    /// # Errors
    /// [`Error::Settings`] if the endpoint cannot be parsed.
    pub fn only(&self, endpoint: &str) -> Result<Self, Error> {
        let endpoints = vec![endpoint.to_owned()];
        let options = Options { endpoints, ..self.shared.options.clone() };
        let client = Self::over(options, self.shared.transport.clone())?;
        Ok(Self { keyspace: self.keyspace.clone(), ..client })
    }

    /// A client for another keyspace, over the same connections. Calls about users and members concern the whole
    /// cluster.
    ///
    /// # Errors
    /// [`Error::Settings`] if the name has characters that no keyspace has.
    pub fn keyspace(&self, name: &str) -> Result<Self, Error> {
        let value = name.parse().ok().filter(|_| !name.is_empty());
        let value =
            value.ok_or_else(|| Error::Settings(format!("{name:?} is no name of a keyspace")))?;
        Ok(Self { shared: self.shared.clone(), keyspace: Some(value) })
    }

    /// The settings that the client was made with.
    #[must_use]
    pub fn options(&self) -> &Options {
        &self.shared.options
    }
}

/// The `range_end` for all keys that start with `prefix`: the prefix plus one. A prefix that is empty or has only 0xff
/// bytes has no upper bound, which the API writes as one zero byte.
#[must_use]
pub fn prefix_end(prefix: &[u8]) -> Bytes {
    match prefix.iter().rposition(|byte| *byte != 0xff) {
        Some(last) => {
            let mut end = prefix[..=last].to_vec();
            end[last] += 1;
            end.into()
        }
        None => FROM_KEY,
    }
}

/// As `range_end`: all keys from the given key on.
pub const FROM_KEY: Bytes = Bytes::from_static(b"\0");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_prefix_is_the_prefix_plus_one() {
        assert_eq!(prefix_end(b"a"), "b");
        assert_eq!(prefix_end(b"a\xff\xff"), "b");
        assert_eq!(prefix_end(b"\xff"), FROM_KEY);
        assert_eq!(prefix_end(b""), FROM_KEY);
    }
}
