//! A cache of the keys with one prefix in the memory of the program. A watch removes the keys that others change.
//!
//! `quorate-cache` decides which load or write may fill the cache. This file performs them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use bytes::Bytes;
use quorate_cache::{
    Cache, CachedStore, Dice, Eviction, HitRate, Instant, Lifetime, OperationId, Read, Write,
    WriteMode,
};
use quorate_wire::etcd::etcdserverpb::WatchCreateRequest;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::{Client, Error, Watcher, op, prefix_end};

/// What the cache needs for each key, besides key and value.
const OVERHEAD: usize = 150;
/// The pause before a watch that has ended is replaced.
const PAUSE: Duration = Duration::from_millis(500);

/// Reads and writes keys of a strong keyspace through a cache. See [`Client::near_cache`].
///
/// A read sees every earlier write through this value. It sees the write of another client when the watch has told of
/// it, and after `max_age` at the latest. Share it in an `Arc`.
#[derive(Debug)]
pub struct NearCache {
    client: Client,
    prefix: Bytes,
    current: Arc<Current>,
    watching: JoinHandle<()>,
}

/// The entries that the present watch keeps right. There are none between two watches.
type Current = Mutex<Weak<Entries>>;

#[derive(Debug)]
struct Entries {
    begun: quorate_env::Instant,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    store: CachedStore<Bytes, Option<Bytes>>,
    /// The channel of a load closes when the load ends.
    loads: BTreeMap<OperationId, watch::Sender<()>>,
    /// The revisions and keys of own writes whose events have not come yet.
    own: BTreeSet<(i64, Bytes)>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn size(key: &[u8], value: &Option<Bytes>) -> u64 {
    (OVERHEAD + key.len() + value.as_ref().map_or(0, Bytes::len)) as u64
}

impl Entries {
    fn new(bytes: u64, max_age: Duration) -> Arc<Entries> {
        let lifetime = Lifetime { longest: max_age, jitter: max_age / 10 };
        let cache = Cache::new(Eviction::S3Fifo, bytes, Some(lifetime), Dice::new(1));
        let store = CachedStore::new(cache, WriteMode::Through);
        let state = State { store, loads: BTreeMap::new(), own: BTreeSet::new() };
        Arc::new(Entries { begun: quorate_env::Instant::now(), state: state.into() })
    }

    fn now(&self) -> Instant {
        Instant(0) + self.begun.elapsed()
    }

    /// Removes the keys that others change, until the watch ends.
    async fn follow(&self, mut watcher: Watcher) {
        while let Ok(Some(response)) = watcher.next().await {
            let state = &mut *lock(&self.state);
            for pair in response.events.into_iter().filter_map(|event| event.kv) {
                state.own.retain(|(revision, _)| *revision >= pair.mod_revision);
                if !state.own.remove(&(pair.mod_revision, pair.key.clone())) {
                    state.store.invalidate(&pair.key);
                }
            }
        }
    }
}

/// A load or a write. Its end is reported when it is dropped, so also when its caller gives up.
struct Running<'a> {
    entries: &'a Entries,
    key: &'a Bytes,
    id: OperationId,
    /// The age of an entry counts from here, because its value may be that old.
    begun: Instant,
    end: End,
}

enum End {
    /// With the value that it has found.
    Load(Option<Option<Bytes>>),
    /// With the revision of the write, if it has succeeded; 0 if it has changed nothing.
    Write(Option<i64>),
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        let (state, Running { key, id, begun, .. }) = (&mut *lock(&self.entries.state), &*self);
        let ended = match &self.end {
            End::Load(found) => {
                state.loads.remove(id);
                let found = found
                    .as_ref()
                    .map(|it| (it.as_deref().map(Bytes::copy_from_slice), size(key, it)));
                state.store.loaded(*begun, key, *id, found)
            }
            End::Write(revision) => {
                state.own.extend(revision.filter(|it| *it > 0).map(|it| (it, Bytes::clone(key))));
                state.store.stored(*begun, key, *id, revision.is_some())
            }
        };
        debug_assert!(ended.is_ok(), "each operation ends once");
    }
}

impl Client {
    /// A cache of up to `bytes` for the keys with this prefix. Other keys pass it by. An entry is used for at most
    /// `max_age`, which bounds how old a value can be while the cluster cannot be reached.
    ///
    /// # Errors
    /// Those of [`Client::watch`], or [`Error::Timeout`] after the timeout of a request.
    pub async fn near_cache(
        &self,
        prefix: impl AsRef<[u8]>,
        bytes: u64,
        max_age: Duration,
    ) -> Result<NearCache, Error> {
        let prefix = Bytes::copy_from_slice(prefix.as_ref());
        let key = if prefix.is_empty() { Bytes::from_static(b"\0") } else { prefix.clone() };
        let request =
            WatchCreateRequest { key, range_end: prefix_end(&prefix), ..Default::default() };
        let (client, watch) = (self.clone(), self.watch(request.clone()));
        let watcher = match self.options().request_timeout {
            Some(after) => {
                tokio::time::timeout(after, watch).await.map_err(|_| Error::Timeout { after })??
            }
            None => watch.await?,
        };
        let entries = Entries::new(bytes, max_age);
        let current = Arc::new(Mutex::new(Arc::downgrade(&entries)));
        let shared = current.clone();
        let watching = quorate_env::spawn(async move {
            let mut next = Ok((entries, watcher));
            loop {
                if let Ok((entries, watcher)) = next {
                    *lock(&shared) = Arc::downgrade(&entries);
                    entries.follow(watcher).await;
                    *lock(&shared) = Weak::new();
                }
                tokio::time::sleep(PAUSE).await;
                next = client
                    .watch(request.clone())
                    .await
                    .map(|it| (Entries::new(bytes, max_age), it));
            }
        });
        Ok(NearCache { client: self.clone(), prefix, current, watching })
    }
}

impl NearCache {
    /// A watch of all keys leaves out the records of services, so they are never cached.
    fn entries_for(&self, key: &[u8]) -> Option<Arc<Entries>> {
        let is_watched = key.starts_with(&self.prefix) && !key.starts_with(b"/quorate/");
        lock(&self.current).upgrade().filter(|_| is_watched)
    }

    /// Reads a key. Readers of a key that is not cached share one call. If it fails, they try once more.
    ///
    /// # Errors
    /// Any [`Error`] of that call.
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<Bytes>, Error> {
        let (key, kv) = (&Bytes::copy_from_slice(key.as_ref()), self.client.kv());
        let Some(entries) = &self.entries_for(key) else { return kv.get(key).await };
        let mut has_waited = false;
        loop {
            let (begun, step) = (entries.now(), {
                let state = &mut *lock(&entries.state);
                match state.store.read(entries.now(), key) {
                    Read::Hit(value) => return Ok(value),
                    Read::Wait(id) => Err(state.loads[&id].subscribe()),
                    Read::Load(id) => {
                        state.loads.insert(id, watch::Sender::new(()));
                        Ok(id)
                    }
                }
            });
            match step {
                Ok(id) => {
                    let mut load = Running { entries, key, id, begun, end: End::Load(None) };
                    let value = kv.get(key).await?;
                    load.end = End::Load(Some(value.clone()));
                    drop(load);
                    return Ok(value);
                }
                // Loads fail, or the key changes all the time.
                Err(_) if has_waited => return kv.get(key).await,
                Err(mut load) => has_waited = load.changed().await.is_err(),
            }
        }
    }

    /// Writes a key to the cluster, and then to the cache.
    ///
    /// # Errors
    /// Any [`Error`]; [`Error::outcome`] says whether the write may have been applied.
    pub async fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<(), Error> {
        let (key, value) = (key.as_ref(), value.as_ref());
        let put = async {
            let header = self.client.put(op::put_request(key, value)).await?.header;
            Ok(header.map_or(0, |header| header.revision))
        };
        self.write(key, Some(Bytes::copy_from_slice(value)), put).await
    }

    /// Deletes a key.
    ///
    /// # Errors
    /// Those of [`put`](NearCache::put).
    pub async fn delete(&self, key: impl AsRef<[u8]>) -> Result<(), Error> {
        let delete = async {
            let answer = self.client.delete_range(op::delete_request(key.as_ref())).await?;
            Ok(answer.header.filter(|_| answer.deleted > 0).map_or(0, |header| header.revision))
        };
        self.write(key.as_ref(), None, delete).await
    }

    async fn write(
        &self,
        key: &[u8],
        value: Option<Bytes>,
        call: impl Future<Output = Result<i64, Error>>,
    ) -> Result<(), Error> {
        let (key, entries) = (&Bytes::copy_from_slice(key), self.entries_for(key));
        let mut write = entries.as_deref().and_then(|entries| {
            let (begun, bytes) = (entries.now(), size(key, &value));
            let write = lock(&entries.state).store.write(begun, key.clone(), value, bytes);
            let Ok(Write::Store(request)) = write else { return None };
            Some(Running { entries, key, id: request.operation, begun, end: End::Write(None) })
        });
        let revision = call.await;
        write.iter_mut().for_each(|write| write.end = End::Write(revision.as_ref().ok().copied()));
        // A watch that has begun during the write has other entries.
        let is_other =
            |now: &Arc<Entries>| entries.as_ref().is_none_or(|then| !Arc::ptr_eq(then, now));
        if let Some(entries) = self.entries_for(key).filter(is_other) {
            lock(&entries.state).store.invalidate(key);
        }
        revision.map(drop)
    }

    /// How often a read has found its key, since the present watch began.
    pub fn hit_rate(&self) -> HitRate {
        let entries = lock(&self.current).upgrade();
        entries.map(|it| lock(&it.state).store.hit_rate()).unwrap_or_default()
    }
}

impl Drop for NearCache {
    fn drop(&mut self) {
        self.watching.abort();
    }
}
