//! What all threads of a gateway share.

use crate::auth::Callers;
use crate::live::Live;
use crate::observe::AccessLog;
use crate::options::Options;
use crate::pool::Connector;
use arc_swap::ArcSwap;
use quorate_client::Client;
use quorate_routes::{Route, Table};
use quorate_trace::Tracer;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

pub struct State {
    pub options: Options,
    pub client: Client,
    /// The stored routes.
    pub table: ArcSwap<Table<Arc<Live>>>,
    /// The route of each listener that has its own.
    pub fixed: Vec<Option<Arc<Live>>>,
    pub connector: Connector,
    pub callers: Callers,
    pub log: Option<Arc<AccessLog>>,
    pub tracer: Option<Arc<Tracer>>,
    /// Whether the routes are known, from the cluster or from the state file.
    pub is_ready: AtomicBool,
    /// The number of stored routes that cannot be read.
    pub invalid_routes: AtomicU64,
    /// The number of requests without a route.
    pub unrouted: AtomicU64,
    /// How often the cluster has failed or refused a watch.
    pub watch_errors: AtomicU64,
}

impl State {
    pub fn new(options: Options, client: Client) -> Result<State, String> {
        let live =
            |route: &Route| Arc::new(Live::new(route.clone(), &options.zone, Arc::default()));
        Ok(State {
            table: ArcSwap::default(),
            fixed: options.listeners.iter().map(|it| it.route.as_ref().map(live)).collect(),
            connector: Connector::new(&options)?,
            callers: Callers::new(client.clone(), options.jwt_keys.clone())?,
            log: options.access_log.as_deref().map(AccessLog::open).transpose()?.map(Arc::new),
            tracer: options.traces.as_ref().map(Tracer::start).transpose()?,
            is_ready: AtomicBool::new(options.routes.is_none()),
            invalid_routes: AtomicU64::new(0),
            unrouted: AtomicU64::new(0),
            watch_errors: AtomicU64::new(0),
            options,
            client,
        })
    }

    /// All routes, by name.
    pub fn routes(&self) -> Vec<Arc<Live>> {
        let table = self.table.load();
        let stored = table.routes().iter().map(|(_, live)| live);
        let mut all: Vec<_> = stored.chain(self.fixed.iter().flatten()).cloned().collect();
        all.sort_by(|one, other| one.route.name.cmp(&other.route.name));
        all
    }
}
