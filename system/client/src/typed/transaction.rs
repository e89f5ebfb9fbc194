//! Transactions over keys with typed values.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Fault, Keyspace, Replicated, Strong, WriteFault};
use crate::{Error, data};

/// One attempt of a transaction. See [`Keyspace::transaction`].
///
/// Every method fails with [`WriteFault::NotApplied`] if a key belongs to another keyspace, or if a value does not fit its type.
#[derive(Debug)]
pub struct Transaction {
    bytes: data::Transaction,
    keyspace: Keyspace<Strong>,
}

impl Keyspace<Strong> {
    /// Runs a closure as one strictly serializable transaction, by the rules of [`Data::transaction`](crate::Data::transaction).
    ///
    /// ```no_run
    /// # use quorate_client::typed::{Keyspace, WriteFault};
    /// # async fn pay(bank: Keyspace) -> Result<(), WriteFault> {
    /// let (ada, bob) = (bank.replicated::<u64>("ada"), bank.replicated::<u64>("bob"));
    /// let is_paid = bank
    ///     .transaction(async |tx| {
    ///         let Some(left) = tx.get(&ada).await?.unwrap_or(0).checked_sub(10) else {
    ///             return Ok(false);
    ///         };
    ///         tx.set(&ada, &left)?;
    ///         tx.set(&bob, &(tx.get(&bob).await?.unwrap_or(0) + 10))?;
    ///         Ok::<_, WriteFault>(true)
    ///     })
    ///     .await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// The closure's own error, or a [`WriteFault`]. The fault is [`Fault::Conflict`] if other clients were faster until the timeout.
    pub async fn transaction<T, E, F>(&self, mut body: impl FnMut(Transaction) -> F) -> Result<T, E>
    where
        E: From<WriteFault>,
        F: Future<Output = Result<T, E>>,
    {
        let data = self.data_in_session();
        let typed = |bytes| body(Transaction { bytes, keyspace: self.clone() });
        data.repeat_on_conflict(typed).await.map_err(|error| WriteFault::of(error, &data.client))?
    }
}

impl Transaction {
    /// Reads a key: `None` if it does not exist.
    ///
    /// # Errors
    /// [`WriteFault::NotApplied`]; return it with `?`.
    pub async fn get<T: Serialize + DeserializeOwned>(
        &self,
        key: &Replicated<T>,
    ) -> Result<Option<T>, WriteFault> {
        Ok(self.get_many(&[key]).await?.pop().flatten())
    }

    /// Reads several keys with one call, and returns their values in the same order.
    ///
    /// # Errors
    /// As [`get`](Transaction::get).
    pub async fn get_many<T: Serialize + DeserializeOwned>(
        &self,
        keys: &[&Replicated<T>],
    ) -> Result<Vec<Option<T>>, WriteFault> {
        let names = keys.iter().map(|key| self.name_of(key)).collect::<Result<Vec<_>, _>>()?;
        let values = self.bytes.get_many(&names).await;
        let values = values.map_err(|error| WriteFault::of(error, &self.keyspace.data.client))?;
        let pairs = keys.iter().zip(values);
        let decoded = pairs.map(|(key, value)| value.map(|value| key.parse(&value)).transpose());
        decoded.collect::<Result<_, _>>().map_err(WriteFault::NotApplied)
    }

    /// Writes a key when the transaction commits.
    ///
    /// # Errors
    /// As [`get`](Transaction::get).
    pub fn set<T: Serialize + DeserializeOwned>(
        &self,
        key: &Replicated<T>,
        value: &T,
    ) -> Result<(), WriteFault> {
        self.bytes.put(self.name_of(key)?, key.encode(value).map_err(WriteFault::NotApplied)?);
        Ok(())
    }

    /// Deletes a key when the transaction commits.
    ///
    /// # Errors
    /// As [`get`](Transaction::get).
    pub fn delete<T>(&self, key: &Replicated<T>) -> Result<(), WriteFault> {
        self.name_of(key).map(|name| self.bytes.delete(name))
    }

    fn name_of<'a, T>(&self, key: &'a Replicated<T>) -> Result<&'a str, WriteFault> {
        let (name, its, own) = (&key.key, &key.keyspace.name, &self.keyspace.name);
        if its == own {
            return Ok(name);
        }
        let why = format!("key {name:?} is in keyspace {its:?}, and the transaction is in {own:?}");
        Err(WriteFault::NotApplied(Fault::Rejected(Error::Settings(why))))
    }
}
