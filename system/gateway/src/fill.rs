//! Collects an answer for the cache while it passes to its client.

use crate::basics::{lock, now};
use crate::live::Store;
use http::HeaderMap;
use quorate_routes::cache::Stored;
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// The largest body that is stored, unless an eighth of the cache is less.
const MOST_BYTES: u64 = 8 << 20;

/// One load of a URL. The requests that wait for it continue when it is dropped.
pub struct Load {
    store: Arc<Mutex<Store>>,
    key: String,
    /// The fields of the request.
    pub request: HeaderMap,
    waiters: Option<watch::Sender<()>>,
    body: Vec<u8>,
}

impl Load {
    pub fn new(
        store: Arc<Mutex<Store>>,
        key: String,
        request: HeaderMap,
        waiters: Option<watch::Sender<()>>,
    ) -> Load {
        Load { store, key, request, waiters, body: Vec::new() }
    }

    /// Stores the answer, or notes that it cannot be stored.
    pub fn end(mut self, answer: Option<Arc<Stored>>) {
        let request = std::mem::take(&mut self.request);
        lock(&self.store).answers.insert(now(), self.key.clone(), &request, answer);
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        let mut store = lock(&self.store);
        store.collected -= self.body.len() as u64;
        if self.waiters.is_some() {
            store.loads.remove(&self.key);
        }
    }
}

/// A load whose answer may be stored.
pub struct Fill {
    pub load: Load,
    pub head: Stored,
}

impl Fill {
    /// Adds a piece of the body. Gives up if the body is too large, or all bodies on their way together.
    pub fn add(mut self: Box<Fill>, piece: &[u8]) -> Option<Box<Fill>> {
        let mut store = lock(&self.load.store);
        let (capacity, more) = (store.answers.capacity(), piece.len() as u64);
        let is_too_large = self.load.body.len() as u64 + more > MOST_BYTES.min(capacity / 8);
        if is_too_large || store.collected + more > capacity {
            drop(store);
            self.load.end(None);
            return None;
        }
        store.collected += more;
        drop(store);
        self.load.body.extend_from_slice(piece);
        Some(self)
    }

    pub fn complete(self) {
        let Fill { load, mut head } = self;
        head.body = bytes::Bytes::copy_from_slice(&load.body);
        load.end(Some(Arc::new(head)));
    }
}
