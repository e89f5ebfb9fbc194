//! One key with a typed value.

use std::marker::PhantomData;

use bytes::Bytes;
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1 as pb;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{
    Eventual, Fault, Implies, Keyspace, Kind, Level, Linearizable, Read, Strong, WriteFault,
};
use crate::data::{Adaptive, Preferences};
use crate::{Error, WriteError};

/// One key of a keyspace of the kind `K`, with a value of the type `T` in JSON; cheap to clone. See [`Keyspace::replicated`].
///
/// In the kinds [`Strong`] and [`Serial`](super::Serial), every write has an operation id. The client repeats the write at other members until it knows the
/// outcome or the timeout ends, and the write is applied once.
///
/// Only these two kinds have conditional writes:
///
/// ```compile_fail,E0599
/// # use quorate_client::typed::*;
/// async fn like(likes: Replicated<u32, Eventual>) {
///     likes.update(|count| count.unwrap_or(0) + 1).await.unwrap();
/// }
/// ```
#[derive(Debug)]
pub struct Replicated<T, K = Strong> {
    pub(super) keyspace: Keyspace<K>,
    pub(super) key: String,
    value: PhantomData<fn(T) -> T>,
}

/// A write with its operation id, which a program can store and [commit](Replicated::commit) again after a restart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreparedWrite {
    keyspace: String,
    key: String,
    value: String,
    expected: Expected,
    client: u64,
    sequence: u64,
}

/// The condition of a write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
enum Expected {
    Anything,
    /// For strong keyspaces. An empty version means that the key does not exist.
    Version(String),
    /// For serial keys, which have no versions.
    Value(Option<Vec<u8>>),
}

impl<T, K> Clone for Replicated<T, K> {
    fn clone(&self) -> Self {
        Self::new(self.keyspace.clone(), self.key.clone())
    }
}

impl<T, K> Replicated<T, K> {
    pub(super) fn new(keyspace: Keyspace<K>, key: String) -> Self {
        Self { keyspace, key, value: PhantomData }
    }
}

fn checked<L: Level>(served: Option<pb::Served>) -> Result<(), Fault> {
    let served = served.unwrap_or_default();
    if L::is_met_by(&served) { Ok(()) } else { Err(Fault::WeakerLevel { needed: L::NAME, served }) }
}

impl<T: Serialize + DeserializeOwned, K: Kind> Replicated<T, K> {
    /// Reads the value at the best level of the keyspace: `None` if the key does not exist.
    ///
    /// # Errors
    /// Any [`Fault`].
    pub async fn get(&self) -> Result<Read<K::Level, Option<T>>, Fault> {
        self.get_at().await
    }

    /// Reads the value at a level that the keyspace offers. Reads at the levels [`Bounded`](super::Bounded) and [`Eventual`] do not wait for the session's
    /// writes.
    ///
    /// # Errors
    /// Any [`Fault`].
    pub async fn get_at<L: Level>(&self) -> Result<Read<L, Option<T>>, Fault>
    where
        K::Level: Implies<L>,
    {
        self.decode(self.item::<L>().await?.as_ref()).map(Read::constant)
    }

    /// Writes a value.
    ///
    /// # Errors
    /// A [`WriteFault`], which says whether the write was applied.
    pub async fn set(&self, value: &T) -> Result<(), WriteFault> {
        let value = self.encode(value).map_err(WriteFault::NotApplied)?;
        self.write(value, Expected::Anything, None).await
    }

    /// Writes a value that comes from reads, if their level implies the level of this keyspace.
    ///
    /// The key can change between a read and this write. To compute a value from the key's own value, use [`update`](Replicated::update).
    ///
    /// # Errors
    /// A [`WriteFault`], which says whether the write was applied.
    pub async fn set_from<L: Implies<K::Level>>(&self, read: Read<L, T>) -> Result<(), WriteFault> {
        self.set(&read.value).await
    }

    /// Deletes the key, and returns whether it existed.
    ///
    /// # Errors
    /// A [`WriteFault`], which says whether the deletion was applied.
    pub async fn delete(&self) -> Result<Read<K::Level, bool>, WriteFault> {
        let (key, level) = (self.key.clone().into(), K::REQUEST.into());
        let request = pb::DataDeleteRequest { key, level, ..Default::default() };
        let answer = self.keyspace.data_in_session().delete_response(request).await;
        let answer = answer.map_err(|error| self.write_fault(error))?;
        checked::<K::Level>(answer.served).map_err(WriteFault::Applied)?;
        Ok(Read::constant(answer.existed))
    }

    async fn item<L: Level>(&self) -> Result<Option<pb::Item>, Fault> {
        let data = match L::REQUEST {
            pb::Level::Local => self.keyspace.data_for_weak_reads(),
            _ => self.keyspace.data_in_session(),
        };
        // Only strong keyspaces have several ways to serve a read.
        let data = if K::NUMBER == Strong::NUMBER {
            let age = L::MAX_STALENESS_MS.map(std::time::Duration::from_millis);
            data.local(age).level(L::REQUEST)
        } else {
            data.level(K::REQUEST)
        };
        let answer = data.get_response(&self.key).await;
        let answer = answer.map_err(|error| self.keyspace.fault(error))?;
        checked::<L>(answer.served)?;
        Ok(answer.item)
    }

    async fn write(
        &self,
        value: String,
        expected: Expected,
        id: Option<pb::OperationId>,
    ) -> Result<(), WriteFault> {
        let (data, level) = (self.keyspace.data_in_session(), K::REQUEST.into());
        let served = if let Expected::Value(expected) = expected {
            let conditions = vec![match expected {
                Some(expected) => pb::Condition::value(&self.key, expected),
                None => pb::Condition::exists(&self.key, false),
            }];
            let operations = vec![pb::Operation::put(&self.key, value)];
            let request =
                pb::DataTransactRequest { conditions, operations, level, ..Default::default() };
            let call = (Rpc::DataTransact, level);
            let answer = data.write_as(id, call, request, |it| &mut it.operation_id).await;
            answer.map(|answer: pb::DataTransactResponse| answer.served)
        } else {
            let if_version = if let Expected::Version(it) = expected { Some(it) } else { None };
            let (key, value) = (self.key.clone().into(), Bytes::from(value));
            let request =
                pb::DataPutRequest { key, value, if_version, level, ..Default::default() };
            let call = (Rpc::DataPut, level);
            let answer = data.write_as(id, call, request, |it| &mut it.operation_id).await;
            answer.map(|answer: pb::DataPutResponse| answer.served)
        };
        let served = served.map_err(|error| self.write_fault(error))?;
        checked::<K::Level>(served).map_err(WriteFault::Applied)
    }

    pub(super) fn encode(&self, value: &T) -> Result<String, Fault> {
        serde_json::to_string(value).map_err(|error| self.misfit(&error))
    }

    fn decode(&self, item: Option<&pb::Item>) -> Result<Option<T>, Fault> {
        let Some(item) = item else { return Ok(None) };
        if item.collection.is_some() {
            return Err(
                self.misfit(&"it is a collection or has concurrent values; `Data` reads those")
            );
        }
        self.parse(&item.value).map(Some)
    }

    pub(super) fn parse(&self, value: &[u8]) -> Result<T, Fault> {
        serde_json::from_slice(value).map_err(|error| self.misfit(&error))
    }

    fn misfit(&self, reason: &dyn std::fmt::Display) -> Fault {
        Fault::Encoding { key: self.key.clone(), reason: reason.to_string() }
    }

    fn write_fault(&self, error: WriteError) -> WriteFault {
        WriteFault::of(error, &self.keyspace.data.client)
    }
}

impl<T: Serialize + DeserializeOwned, K: Kind<Level = Linearizable>> Replicated<T, K> {
    /// Replaces the value by a function of it, as one step, and returns the new value. `change` runs again whenever another client has written in between.
    ///
    /// # Errors
    /// A [`WriteFault`]. It is [`Fault::Conflict`] if other clients were faster until the timeout.
    pub async fn update(&self, mut change: impl FnMut(Option<T>) -> T) -> Result<T, WriteFault> {
        let updated = self.try_update(|old| Some(change(old))).await?;
        Ok(updated.expect("the closure always returns a value"))
    }

    /// As [`update`](Replicated::update), but `change` may return `None`. The call then writes nothing and returns `None`.
    ///
    /// # Errors
    /// As [`update`](Replicated::update).
    pub async fn try_update(
        &self,
        mut change: impl FnMut(Option<T>) -> Option<T>,
    ) -> Result<Option<T>, WriteFault> {
        let (begun, timeout) = (Instant::now(), self.keyspace.data.timeout_or_default());
        loop {
            let (old, expected) = self.current().await.map_err(WriteFault::NotApplied)?;
            let Some(new) = change(old) else { return Ok(None) };
            let value = self.encode(&new).map_err(WriteFault::NotApplied)?;
            match self.write(value, expected, None).await {
                Err(WriteFault::NotApplied(Fault::Conflict)) if begun.elapsed() < timeout => {}
                written => return written.map(|()| Some(new)),
            }
        }
    }

    /// Writes `new` if the key has the value `expected`; `None` means that the key does not exist. Values are compared as `T`, and not as text.
    ///
    /// # Errors
    /// A [`WriteFault`]. It is [`Fault::Conflict`] if the key has another value.
    pub async fn compare_and_set(&self, expected: Option<&T>, new: &T) -> Result<(), WriteFault>
    where
        T: PartialEq + Clone,
    {
        let written =
            self.try_update(|old| (old.as_ref() == expected).then(|| new.clone())).await?;
        written.map(drop).ok_or(WriteFault::NotApplied(Fault::Conflict))
    }

    /// Reads the value, and prepares the write that replaces it by a function of it. Nothing is written yet.
    ///
    /// # Errors
    /// Any [`Fault`]. It is [`Fault::Rejected`] if the cluster gives no operation ids.
    pub async fn prepare(
        &self,
        change: impl FnOnce(Option<T>) -> T,
    ) -> Result<PreparedWrite, Fault> {
        let id = self.keyspace.data.new_operation_id().await;
        let none =
            || Error::Settings("the cluster gives no operation ids: upgrade all members".into());
        let id =
            id.and_then(|id| id.ok_or_else(none)).map_err(|error| self.keyspace.fault(error))?;
        let (old, expected) = self.current().await?;
        let (keyspace, key) = (self.keyspace.name.clone(), self.key.clone());
        let (value, pb::OperationId { client, sequence }) = (self.encode(&change(old))?, id);
        Ok(PreparedWrite { keyspace, key, value, expected, client, sequence })
    }

    /// Applies a prepared write once, however often and by whichever process it is committed. Within 15 s of [`prepare`](Replicated::prepare), each commit
    /// gets the first answer.
    ///
    /// # Errors
    /// [`WriteFault::NotApplied`] with [`Fault::Conflict`] if another client has changed the key since `prepare`. Other faults of the call are
    /// [`WriteFault::Unknown`], because an earlier commit may have been applied.
    pub async fn commit(&self, write: &PreparedWrite) -> Result<(), WriteFault> {
        let PreparedWrite { keyspace, key, value, expected, client, sequence } = write.clone();
        let written = if keyspace == self.keyspace.name && key == self.key {
            self.write(value, expected, Some(pb::OperationId { client, sequence })).await
        } else {
            let why = format!("the write was prepared for key {key:?} of keyspace {keyspace:?}");
            Err(WriteFault::NotApplied(Fault::Rejected(Error::Settings(why))))
        };
        written.map_err(|error| match error {
            WriteFault::NotApplied(Fault::Conflict) | WriteFault::Applied(_) => error,
            WriteFault::NotApplied(fault) | WriteFault::Unknown(fault) => {
                WriteFault::Unknown(fault)
            }
        })
    }

    /// The value, and the condition that it is still the value of the key.
    async fn current(&self) -> Result<(Option<T>, Expected), Fault> {
        let item = self.item::<Linearizable>().await?;
        let value = self.decode(item.as_ref())?;
        if K::NUMBER == Strong::NUMBER {
            return Ok((value, Expected::Version(item.unwrap_or_default().version)));
        }
        Ok((value, Expected::Value(item.map(|item| item.value.into()))))
    }
}

impl<T: Serialize + DeserializeOwned> Replicated<T, Strong> {
    /// Reads the value as [`Data::get_adaptive`](crate::Data::get_adaptive) does. The level is chosen at run time, so the type promises the least one.
    ///
    /// # Errors
    /// Any [`Fault`].
    pub async fn get_adaptive(
        &self,
        preferences: &Preferences,
    ) -> Result<Adaptive<Read<Eventual, Option<T>>>, Fault> {
        let read = self.keyspace.data_in_session().get_adaptive(&self.key, preferences).await;
        let Adaptive { value, met, endpoint, latency, served } =
            read.map_err(|error| self.keyspace.fault(error))?;
        let value = Read::constant(self.decode(value.as_ref())?);
        Ok(Adaptive { value, met, endpoint, latency, served })
    }
}
