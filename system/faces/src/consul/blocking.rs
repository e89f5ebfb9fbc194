//! Reads, and how they wait for a change.
//!
//! A waiting query holds no result and no view. It has one entry in the watch index or among the catalogue's waiters, and
//! changes of other keys and services do not wake it. A query that is woken computes its result again, and goes on waiting if
//! the result is the same: a filter may hide the change. A query whose result is unchanged returns the client's own index.

use super::reply::{Failed, Replied, Reply};
use super::{Call, caller};
use crate::consul::ConsulState;
use quorate_consul::Error;
use quorate_discovery::Topic;
use quorate_env::RandomHasher;
use quorate_host::{StreamWatches, View};
use quorate_member::audit;
use quorate_member::errors::not_applied;
use quorate_services::discovery::LocalCatalogue;
use quorate_store::touch::Right;
use quorate_store::{KeyRange, Range};
use std::collections::HashSet;
use std::future::poll_fn;
use std::hash::BuildHasher;
use std::sync::{Mutex, PoisonError};
use tokio::time::Instant;

/// The most bytes of keys and values that one request reads.
const MAX_READ_BYTES: u64 = 64 << 20;

/// The least number of recent answers that a member remembers.
const REMEMBERED_ANSWERS: usize = 65_536;

/// Hashes of recent answers with their indexes. They tell whether a client with an old index has the current result all the same.
#[derive(Default)]
pub struct Answers {
    hasher: RandomHasher,
    /// The newer and the older hashes.
    generations: Mutex<[HashSet<(u64, i64)>; 2]>,
}

impl Answers {
    fn contains(&self, hash: u64, index: i64) -> bool {
        let generations = self.generations.lock().unwrap_or_else(PoisonError::into_inner);
        generations.iter().any(|hashes| hashes.contains(&(hash, index)))
    }

    fn insert(&self, hash: u64, index: i64) {
        let mut generations = self.generations.lock().unwrap_or_else(PoisonError::into_inner);
        if generations[0].len() >= REMEMBERED_ANSWERS {
            generations[1] = std::mem::take(&mut generations[0]);
        }
        generations[0].insert((hash, index));
    }
}

/// What a query reads.
pub enum Source {
    /// Keys of the store.
    Keys(KeyRange),
    /// The catalogue.
    Catalogue(Topic),
}

/// The stored bytes in ranges, roughly. Refuses ranges that are too large to be read at once.
pub fn size_of<'a>(
    view: &View,
    ranges: impl IntoIterator<Item = &'a KeyRange>,
) -> Result<u64, Error> {
    let size = |range: &KeyRange| {
        let all = Range { range: range.clone(), ..Range::default() };
        view.measure(&all).ok().flatten().map_or(0, |size| size.pairs.bytes)
    };
    match ranges.into_iter().map(size).sum() {
        bytes @ ..=MAX_READ_BYTES => Ok(bytes),
        bytes => Err(Error::too_large(
            "the data under the prefix, in bytes,",
            bytes as usize,
            MAX_READ_BYTES as usize,
        )),
    }
}

/// A value that changes when the caller must be identified again.
fn users_of(view: &View) -> (bool, u64) {
    (view.auth().enabled(), view.auth().revision())
}

impl Call<'_> {
    /// Answers a query, after waiting for a change if the request has an index. `read` returns the result and its index.
    pub(super) async fn read(
        &self,
        source: Source,
        read: impl Fn(&View) -> Result<(Reply, i64), Error>,
    ) -> Replied {
        let (service, shared) = (self.service, ConsulState::of(self.service));
        let (after, is_stale, wait) =
            (self.query.index()?, self.query.is_stale()?, self.query.wait()?);
        let range = match &source {
            Source::Keys(range) => range.clone(),
            Source::Catalogue(_) => quorate_discovery::keys::all(),
        };
        audit::note_span((&range).into(), Right::Read);
        quorate_member::load::measure::note(0, &range.key, Right::Read);
        let (mut known, mut users) = (self.known.clone(), users_of(&service.view()));
        self.catch_up(&source, is_stale && after <= service.view().revision()).await?;
        // The watch begins before the first read, so that no change falls between them.
        let watches = (after > 0 && matches!(source, Source::Keys(_))).then(|| {
            let mut watches = StreamWatches::new(service.host.feed().ears());
            watches.listen(0, &range, service.view().revision() + 1);
            watches
        });
        let (begun, mut first, mut is_over) = (Instant::now(), None, false);
        loop {
            let view = service.view();
            if std::mem::replace(&mut users, users_of(&view)) != users {
                known = self.credentials.identify(service).await?;
            }
            self.check_state()?;
            caller::check(service, &known, &view, &range, Right::Read)?;
            let guess =
                if let Source::Keys(_) = source { 2 * size_of(&view, [&range])? } else { 0 };
            let permit = service.budget.reserve(guess).await?;
            let (mut reply, index) = read(&view)?;
            let request = (self.route.path, &self.route.name, self.query.selection());
            let hash = shared.answers.hasher.hash_one((request, reply.status, &reply.body));
            let is_unchanged = match first.replace(hash) {
                Some(first) => first == hash,
                None => after > 0 && (index <= after || shared.answers.contains(hash, after)),
            };
            let revision = view.revision();
            if !is_unchanged || is_over {
                let index = match is_unchanged {
                    // The client's index is from before a restore.
                    _ if after > revision => index,
                    true => after,
                    false => index.max(after),
                };
                shared.answers.insert(hash, index);
                reply.permit = service.budget.correct(permit, guess, reply.body.len() as u64);
                return Ok(self.with_headers(reply, index, is_stale));
            }
            drop((view, reply, permit));
            // Clients that began together should not all come back together.
            let deadline = begun + wait + (wait / 16).mul_f64(f64::from(hash as u8) / 256.0);
            let change = async {
                match (&source, &watches) {
                    (Source::Catalogue(topic), _) => {
                        LocalCatalogue::of(service).wait(topic, index).await
                    }
                    (_, Some(watches)) => poll_fn(|context| watches.poll_called(context)).await,
                    (_, None) => {}
                }
            };
            is_over = self.wait(change, deadline, &source, is_stale).await?;
        }
    }

    /// Makes this member's state new enough for a read.
    async fn catch_up(&self, source: &Source, is_stale: bool) -> Result<(), Failed> {
        let caught_up = match (source, is_stale) {
            (Source::Keys(_), true) => Ok(()),
            (Source::Keys(_), false) => self.service.linearizable().await.map(drop),
            (Source::Catalogue(_), true) => LocalCatalogue::of(self.service).loaded().await,
            (Source::Catalogue(_), false) => {
                quorate_services::discovery::sync_catalogue(self.service).await
            }
        };
        Ok(caught_up.map_err(not_applied)?)
    }

    /// Waits for a change. Returns true if the wait is over without one.
    async fn wait(
        &self,
        change: impl Future<Output = ()>,
        deadline: Instant,
        source: &Source,
        is_stale: bool,
    ) -> Result<bool, Failed> {
        let shared = ConsulState::of(self.service);
        let most = self.service.limits.max_watchers;
        if shared.stopping.receiver_count() >= most {
            let why =
                format!("{most} blocking queries wait at this member: --max-watchers is the limit");
            return Err(Error::new(429, why).into());
        }
        let mut stopping = shared.stopping.subscribe();
        shared.waits.count();
        tokio::select! {
            biased;
            _ = stopping.wait_for(|stopping| *stopping) => return Ok(true),
            () = tokio::time::sleep_until(deadline) => {}
            () = change => {
                shared.wakes.count();
                return Ok(false);
            }
        }
        // A member that is cut off from the others must not report that nothing has changed.
        self.catch_up(source, is_stale).await.map(|()| true)
    }

    fn with_headers(&self, mut reply: Reply, index: i64, is_stale: bool) -> Reply {
        let host = &self.service.host;
        let has_leader = host.leader().borrow().is_some();
        let age = is_stale.then(|| host.local_view().1).flatten().unwrap_or_default();
        reply.set("x-consul-index", index);
        reply.set("x-consul-knownleader", has_leader);
        reply.set("x-consul-lastcontact", if has_leader { 0 } else { age.as_millis() });
        reply.set("x-consul-effective-consistency", if is_stale { "stale" } else { "consistent" });
        if self.query.has("cached") {
            // The member's replica is the cache. As in Consul, it has no age while the leader keeps it current.
            reply.set("x-cache", "HIT");
            reply.set("age", if has_leader { 0 } else { age.as_secs() });
        }
        reply
    }
}
