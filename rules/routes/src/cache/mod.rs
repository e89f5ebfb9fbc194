//! The response cache of one route, by the rules of RFC 9111 for shared caches.
//!
//! An expired answer stays until it is evicted, so that it can be revalidated or replace an error. The host lets one
//! request load a missing URL while the others wait, unless the last answer for that URL could not be stored.

mod control;
mod stored;

pub use stored::{Exchange, Stored};

use crate::upstream::hash;
use crate::{Route, headers};
use http::HeaderMap;
use http::request::Parts;
use quorate_base::{Dice, Instant, mutant};
use quorate_cache::{Cache, Eviction};
use std::sync::Arc;

/// The most answers of one URL that differ by `Vary`.
const VARIANTS: usize = 8;
/// The number of groups of URLs for which the time of the last write is kept.
const GROUPS: usize = 1_024;

/// The URL of a request, under which its answers are kept.
pub fn key(request: &Parts) -> String {
    let field =
        |name| request.headers.get(name).and_then(|it| it.to_str().ok()).unwrap_or_default();
    let path = request.uri.path_and_query().map_or("/", |it| it.as_str());
    [field(headers::FORWARDED_PROTO), "://", headers::authority(request), path].concat()
}

/// Whether a request forbids that an instance is asked.
pub fn is_only_for_the_cache(request: &HeaderMap) -> bool {
    control::Control::of(request).only_if_cached
}

/// What the cache has for a request.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Lookup {
    /// An answer, which may have expired.
    Found(Arc<Stored>),
    /// Nothing.
    Missing,
    /// The last answer could not be stored, so it is no use to wait for the load of another request.
    Unstorable,
}

/// The stored answers of a route.
#[derive(Debug)]
pub struct ResponseCache {
    urls: Cache<String, Vec<Arc<Stored>>>,
    capacity: u64,
    written: Vec<Writes>,
}

/// The writes to a group of URLs.
#[derive(Clone, Copy, Default, Debug)]
struct Writes {
    /// The hash of the URL of the last write, and its time.
    last: Option<(u64, Instant)>,
    /// The time of the write before it, to any URL of the group.
    earlier: Option<Instant>,
}

impl ResponseCache {
    /// An empty cache, if the route has one.
    pub fn new(route: &Route, seed: u64) -> Option<ResponseCache> {
        let (capacity, eviction) = (route.cache?, route.eviction.unwrap_or(Eviction::S3Fifo));
        let urls = Cache::new(eviction, capacity, None, Dice::new(seed));
        Some(ResponseCache { urls, capacity, written: vec![Writes::default(); GROUPS] })
    }

    /// The most bytes that it keeps.
    pub fn capacity(&self) -> u64 {
        self.capacity
    }

    /// The bytes that it keeps now.
    pub fn bytes(&self) -> u64 {
        self.urls.bytes()
    }

    /// Finds the newest answer that fits a request.
    pub fn lookup(&mut self, now: Instant, key: &String, request: &HeaderMap) -> Lookup {
        match self.urls.get(now, key) {
            Some(variants) if variants.is_empty() => Lookup::Unstorable,
            variants => {
                let found = variants.into_iter().flatten().find(|it| it.is_for(request));
                found.cloned().map_or(Lookup::Missing, Lookup::Found)
            }
        }
    }

    /// Replaces the answer for a request by a new one, or by none because the new one cannot be stored.
    pub fn insert(
        &mut self,
        now: Instant,
        key: String,
        request: &HeaderMap,
        new: Option<Arc<Stored>>,
    ) {
        let url = hash(key.as_bytes());
        let Writes { last, earlier } = self.written[url as usize % GROUPS];
        let written = last.filter(|(other, _)| *other == url).map(|(_, at)| at).or(earlier);
        let is_late = new.as_ref().is_some_and(|it| Some(it.asked) <= written);
        if is_late && !mutant!(ROUTES_1207_LOAD_FILLS_AFTER_WRITE) {
            return;
        }
        let others =
            self.urls.get(now, &key).into_iter().flatten().filter(|it| !it.is_for(request));
        let variants: Vec<_> = new.into_iter().chain(others.cloned()).take(VARIANTS).collect();
        let bytes = 200 + key.len() as u64 + variants.iter().map(|it| it.bytes()).sum::<u64>();
        // A URL whose answers exceed the whole cache has none afterwards.
        let _ = self.urls.insert(now, key, variants, bytes);
    }

    /// Forgets what a successful write to a URL has made invalid: that URL, and those of its host that the answer
    /// names.
    pub fn invalidate(&mut self, now: Instant, key: String, response: &HeaderMap) {
        let origin = key.match_indices('/').nth(2).map_or("", |(at, _)| &key[..at]);
        let named = ["location", "content-location"].map(|it| response.get(it)?.to_str().ok());
        let named = named.into_iter().flatten().map(|url| match url.starts_with('/') {
            true => [origin, url].concat(),
            false => url.to_owned(),
        });
        let named =
            named.filter(|url| url.strip_prefix(origin).is_some_and(|it| it.starts_with('/')));
        for key in named.chain([key.clone()]) {
            self.urls.remove(&key);
            let url = hash(key.as_bytes());
            let writes = &mut self.written[url as usize % GROUPS];
            writes.earlier = writes.last.replace((url, now)).map(|(_, at)| at);
        }
    }
}
