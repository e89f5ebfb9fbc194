//! A route in use, with what it has learned, stored and counted.

use crate::basics::{lock, now};
use crate::observe::Counters;
use arc_swap::ArcSwapOption;
use quorate_routes::cache::ResponseCache;
use quorate_routes::{Call, Dispatcher, Route};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// The cache of a route with its running loads.
pub struct Store {
    pub answers: ResponseCache,
    /// The URLs that a request is loading. The channel closes when that load ends.
    pub loads: HashMap<String, watch::Receiver<()>>,
    /// The bytes of all answers that are being collected for the cache.
    pub collected: u64,
}

pub struct Live {
    pub route: Arc<Route>,
    pub dispatcher: Mutex<Dispatcher>,
    /// A purge replaces it, so an answer that is on its way cannot fill the new one.
    pub store: ArcSwapOption<Mutex<Store>>,
    pub counters: Arc<Counters>,
}

impl Live {
    pub fn new(route: Route, zone: &str, counters: Arc<Counters>) -> Live {
        let route = Arc::new(route);
        let dispatcher = Dispatcher::new(route.clone(), zone, quorate_env::random(), now()).into();
        let live = Live { route, dispatcher, store: ArcSwapOption::empty(), counters };
        live.purge();
        live
    }

    pub fn purge(&self) {
        let answers = ResponseCache::new(&self.route, quorate_env::random());
        let store = |answers| Store { answers, loads: HashMap::new(), collected: 0 };
        self.store.store(answers.map(|answers| Arc::new(Mutex::new(store(answers)))));
    }
}

/// An admitted request. It counts as running until this is dropped.
pub struct Running {
    live: Arc<Live>,
    call: Option<Call>,
}

impl Running {
    pub fn new(live: Arc<Live>, call: Call) -> Running {
        Running { live, call: Some(call) }
    }

    pub fn call(&mut self) -> &mut Call {
        self.call.as_mut().expect("only the end takes the call")
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(call) = self.call.take() {
            lock(&self.live.dispatcher).finish(now(), call);
        }
    }
}
