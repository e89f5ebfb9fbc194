//! Optimistic transactions: a closure reads keys and buffers writes, and one `Transact` commits the writes if no key that was read has changed.
//!
//! Each read also compares the versions of all earlier reads. So the closure never sees two states that contradict each other, and a transaction that
//! writes nothing, or whose closure fails, is already validated by its last read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use quorate_base::Dice;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::operation_result;
use tokio::time::Instant;

use super::{Data, WriteError};
use crate::Error;

/// The pause after a conflict is at most this multiple of the time that the attempt took.
const PAUSE_PER_ATTEMPT: u32 = 4;
/// The longest pause. An attempt that took long because of an election says nothing about contention.
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// One attempt of a transaction. See [`Data::transaction`].
///
/// A transaction reads keys by name. It has no scans, because the commit could not detect a key that another client has added to the range.
#[derive(Debug)]
pub struct Transaction(Arc<Attempt>);

#[derive(Debug)]
struct Attempt {
    data: Data,
    /// Locked during a read, so that concurrent reads of one closure validate each other.
    reads: tokio::sync::Mutex<Reads>,
    /// The new value of each written key; `None` for a deletion.
    writes: Mutex<BTreeMap<Bytes, Option<Bytes>>>,
}

#[derive(Debug, Default)]
struct Reads {
    /// The keys that were read; `None` for a key that does not exist.
    items: BTreeMap<Bytes, Option<pb::Item>>,
    /// The error of a failed read. It ends the attempt even if the closure ignores it.
    failure: Option<WriteError>,
}

impl Data {
    /// Runs a closure as one strictly serializable transaction in a strong keyspace, which may have shards.
    ///
    /// ```no_run
    /// # use quorate_client::{Data, WriteError};
    /// # async fn claim(data: Data) -> Result<(), WriteError> {
    /// let is_mine = data
    ///     .transaction(async |tx| {
    ///         if tx.get("names/ada").await?.is_some() {
    ///             return Ok(false);
    ///         }
    ///         tx.put("names/ada", "users/7");
    ///         tx.put("users/7", "ada");
    ///         Ok::<_, WriteError>(true)
    ///     })
    ///     .await?;
    /// # Ok(()) }
    /// ```
    ///
    /// All reads of the closure show one state of the keyspace, together with the closure's own writes. The writes are applied together and at most once,
    /// after the closure has returned `Ok`. If another client has changed a key that was read, the closure runs again after a short pause. So the
    /// closure must have no other effects; it may borrow variables, but not change them.
    ///
    /// No new attempt begins after the [timeout](Data::within), and each read and the commit may take that long. If the future is dropped during the commit,
    /// the writes may still be applied.
    ///
    /// # Errors
    /// - The closure's own error. Nothing was written.
    /// - [`WriteError::NotApplied`] if a read has failed or the commit was refused. It [is a conflict](WriteError::is_conflict) if other clients were faster
    ///   until the timeout.
    /// - [`WriteError::Unknown`] if the commit got no answer until the timeout. The closure does not run again then.
    pub async fn transaction<T, E, F>(&self, body: impl FnMut(Transaction) -> F) -> Result<T, E>
    where
        E: From<WriteError>,
        F: Future<Output = Result<T, E>>,
    {
        self.repeat_on_conflict(body).await?
    }

    /// As [`Data::transaction`]. The inner error is that of the closure.
    pub(crate) async fn repeat_on_conflict<T, E, F: Future<Output = Result<T, E>>>(
        &self,
        mut body: impl FnMut(Transaction) -> F,
    ) -> Result<Result<T, E>, WriteError> {
        let first = Instant::now();
        let data = Self { level: pb::Level::Linearizable, max_staleness_ms: None, ..self.clone() };
        loop {
            let (begun, (reads, writes)) = (Instant::now(), Default::default());
            let attempt = Arc::new(Attempt { data: data.clone(), reads, writes });
            let result = body(Transaction(attempt.clone())).await;
            // Writes through a handle that outlives the closure would be lost silently.
            let attempt = Arc::into_inner(attempt)
                .ok_or_else(|| misuse("the closure must not keep or return its Transaction"))?;
            match attempt.finish(result.is_ok()).await {
                Err(error)
                    if error.is_conflict() && first.elapsed() < self.timeout_or_default() => {}
                finished => return finished.map(|()| result),
            }
            tokio::time::sleep(pause(begun.elapsed(), first.elapsed())).await;
        }
    }
}

/// A random pause after an attempt that took this long. It does not grow with the number of attempts, because new transactions would then starve old ones.
///
/// The seed is the transaction's age in nanoseconds. It differs between clients, and it repeats in a simulation.
fn pause(took: Duration, age: Duration) -> Duration {
    let longest = (took * PAUSE_PER_ATTEMPT).min(LONGEST_PAUSE);
    Duration::from_micros(Dice::new(age.as_nanos() as u64).between(0, longest.as_micros() as u64))
}

fn misuse(why: &str) -> WriteError {
    WriteError::NotApplied(Error::Settings(why.to_owned()))
}

impl Transaction {
    /// Reads a key: `None` if it does not exist.
    ///
    /// # Errors
    /// [`WriteError::NotApplied`]. The attempt has then failed: return the error with `?`.
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<Bytes>, WriteError> {
        Ok(self.get_many(&[key]).await?.pop().flatten())
    }

    /// Reads several keys with one call, and returns their values in the same order.
    ///
    /// # Errors
    /// As [`get`](Transaction::get).
    pub async fn get_many<K: AsRef<[u8]>>(
        &self,
        keys: &[K],
    ) -> Result<Vec<Option<Bytes>>, WriteError> {
        let keys: Vec<_> = keys.iter().map(|key| Bytes::copy_from_slice(key.as_ref())).collect();
        let written: Vec<_> = keys.iter().map(|key| self.writes().get(key).cloned()).collect();
        let mut reads = self.0.reads.lock().await;
        let unwritten = keys.iter().zip(&written).filter(|(_, written)| written.is_none());
        let new: BTreeSet<_> =
            unwritten.map(|(key, _)| key).filter(|key| !reads.items.contains_key(*key)).collect();
        if reads.failure.is_none() && !new.is_empty() {
            reads.failure = reads.fetch(&self.0.data, new).await.err();
        }
        reads.failure.clone().map_or(Ok(()), Err)?;
        let stored = |key| Some(reads.items.get(key)?.as_ref()?.value.clone());
        Ok(keys.iter().zip(written).map(|(key, own)| own.unwrap_or_else(|| stored(key))).collect())
    }

    /// Writes a key when the transaction commits.
    pub fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) {
        let value = Bytes::copy_from_slice(value.as_ref());
        self.writes().insert(Bytes::copy_from_slice(key.as_ref()), Some(value));
    }

    /// Deletes a key when the transaction commits.
    pub fn delete(&self, key: impl AsRef<[u8]>) {
        self.writes().insert(Bytes::copy_from_slice(key.as_ref()), None);
    }

    fn writes(&self) -> std::sync::MutexGuard<'_, BTreeMap<Bytes, Option<Bytes>>> {
        self.0.writes.lock().expect("nothing panics with the lock held")
    }
}

impl Reads {
    /// The conditions that no key has changed since it was read.
    fn conditions(&self) -> Vec<pb::Condition> {
        let unchanged = |(key, item): (&Bytes, &Option<pb::Item>)| {
            pb::Condition::version(key, item.as_ref().map_or("", |item| &item.version))
        };
        self.items.iter().map(unchanged).collect()
    }

    /// Reads more keys, if the earlier ones have not changed.
    async fn fetch(&mut self, data: &Data, keys: BTreeSet<&Bytes>) -> Result<(), WriteError> {
        let gets = keys.iter().map(pb::Operation::get).collect();
        let mut results = data.transact(self.conditions(), gets).await?.value.into_iter();
        for key in keys {
            let Some(operation_result::Kind::Get(pb::DataGetResponse { item, .. })) =
                results.next()
            else {
                let error = Error::unreadable("a member", "the result of a get is missing");
                return Err(WriteError::NotApplied(error));
            };
            if item.as_ref().is_some_and(|item| item.version.is_empty()) {
                return Err(misuse(
                    "transactions need a strong keyspace, whose keys have versions",
                ));
            }
            self.items.insert(key.clone(), item);
        }
        Ok(())
    }
}

impl Attempt {
    /// Ends the attempt, and applies its writes if `commits` is true.
    async fn finish(self, commits: bool) -> Result<(), WriteError> {
        let mut reads = self.reads.into_inner();
        reads.failure.take().map_or(Ok(()), Err)?;
        let writes = self.writes.into_inner().expect("nothing panics with the lock held");
        if !commits || writes.is_empty() {
            return Ok(());
        }
        let operation = |(key, value)| match value {
            Some(value) => pb::Operation::put(key, value),
            None => pb::Operation::delete(key),
        };
        let operations = writes.into_iter().map(operation).collect();
        self.data.transact(reads.conditions(), operations).await.map(drop)
    }
}
