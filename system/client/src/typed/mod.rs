//! A client whose types know the consistency: the compiler stops stale data on its way into a strong write.
//!
//! ```no_run
//! use quorate_client::Client;
//! use quorate_client::typed::{Bounded, Strong};
//!
//! # async fn shop() -> Result<(), Box<dyn std::error::Error>> {
//! let client = Client::with_endpoints(["127.0.0.1:2379"])?;
//! let shop = client.open::<Strong>("default").await?;
//! let stock = shop.replicated::<u32>("stock/7");
//!
//! stock.set(&10).await?;
//! let left = stock.update(|count| count.unwrap_or(0).saturating_sub(1)).await?;
//! // A page may show a count that is 200 ms old. Any member has that at hand.
//! let shown = stock.get_at::<Bounded<200>>().await?;
//! println!("{left} left; the page shows {}", shown.map(Option::unwrap_or_default));
//! # Ok(()) }
//! ```
//!
//! A [`Keyspace`] knows its [`Kind`] by type, and a [`Replicated`] is one key of it with a value in JSON. Neither names a member. A read returns a [`Read`],
//! whose [`Level`] is checked against what the member reports. A failed call returns a [`Fault`], and a failed write also says
//! [what became of it](WriteFault). The crate `quorate-client-sim` runs code that uses these types against a simulated cluster with faults.
//!
//! The rule for [`Read`] follows MixT (Milano and Myers, 2018) and ConSysT (Köhler et al., 2020). These are languages, and they also follow branches that depend
//! on weak values. A library cannot: a closure that copies a value out of [`Read::map`] or [`Read::inspect`] is not stopped.

mod fault;
mod level;
mod read;
mod replicated;
mod transaction;

pub use fault::{Fault, WriteFault};
pub use level::{
    Bounded, Causal, Eventual, Implies, Kind, Level, Linearizable, Sequential, Serial, Strong,
};
pub use read::Read;
pub use replicated::{PreparedWrite, Replicated};
pub use transaction::Transaction;

use std::marker::PhantomData;
use std::time::Duration;

use quorate_wire::native::v1 as pb;

use crate::data::{Guarantees, Session};
use crate::{Client, Data};

/// A keyspace of the kind `K`; cheap to clone. Clones and their keys share one session. See [`Client::open`].
#[derive(Debug)]
pub struct Keyspace<K = Strong> {
    name: String,
    /// The keys, without the session.
    data: Data,
    session: Session,
    kind: PhantomData<K>,
}

impl<K> Clone for Keyspace<K> {
    fn clone(&self) -> Self {
        let (name, data, session) = (self.name.clone(), self.data.clone(), self.session.clone());
        Self { name, data, session, kind: PhantomData }
    }
}

fn kind_name(number: i32) -> String {
    match pb::KeyspaceKind::try_from(number) {
        Ok(kind) => kind.as_str_name().trim_start_matches("KEYSPACE_KIND_").to_lowercase(),
        Err(_) => format!("of kind {number}"),
    }
}

impl Client {
    /// Opens a keyspace for the [typed client](crate::typed), in a new session. Every cluster has the strong keyspace `default`.
    ///
    /// # Errors
    /// [`Fault::WrongKind`] if the keyspace has another kind than `K`, or any fault of a call.
    pub async fn open<K: Kind>(&self, name: &str) -> Result<Keyspace<K>, Fault> {
        let fault = |error| Fault::of(error, self);
        let (data, name) = (self.keyspace(name).map_err(fault)?.data(), name.to_owned());
        let request = pb::KeyspaceDescribeRequest { name: name.clone() };
        let described = self.keyspace_describe(request).await.map_err(fault)?;
        let found = described.keyspace.unwrap_or_default().kind;
        if found != K::NUMBER {
            let (expected, found) = (kind_name(K::NUMBER), kind_name(found));
            return Err(Fault::WrongKind { keyspace: name, expected, found });
        }
        Ok(Keyspace { name, data, session: Session::new(), kind: PhantomData })
    }
}

impl<K: Kind> Keyspace<K> {
    /// One key, with values of the type `T`.
    #[must_use]
    pub fn replicated<T>(&self, key: impl Into<String>) -> Replicated<T, K> {
        Replicated::new(self.clone(), key.into())
    }

    /// The session. Its token continues it in another process.
    #[must_use]
    pub fn session(&self) -> &Session {
        &self.session
    }

    /// The same keyspace in another session, which other keyspaces may share. The calls ask for all guarantees, because the levels in the types need them.
    #[must_use]
    pub fn in_session(self, session: &Session) -> Self {
        Self { session: session.clone().guarantees(Guarantees::ALL), ..self }
    }

    /// The same keyspace with another timeout for each call, retries included.
    #[must_use]
    pub fn within(self, timeout: Duration) -> Self {
        Self { data: self.data.within(timeout), ..self }
    }

    fn data_in_session(&self) -> Data {
        self.data.clone().in_session(&self.session)
    }

    /// The keys for reads that do not wait for the session's writes. Later calls of the session still depend on what these reads have seen.
    fn data_for_weak_reads(&self) -> Data {
        let of_writes = Guarantees::MONOTONIC_WRITES | Guarantees::WRITES_FOLLOW_READS;
        self.data.clone().in_session(&self.session.clone().guarantees(of_writes))
    }

    fn fault(&self, error: crate::Error) -> Fault {
        Fault::of(error, &self.data.client)
    }
}
