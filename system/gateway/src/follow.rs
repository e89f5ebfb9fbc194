//! Follows the routes and the instances of their services, and keeps them in a file for a start without the cluster.

use crate::basics::{lock, now};
use crate::live::Live;
use crate::state::State;
use quorate_client::Client;
use quorate_client::native::{ConfigWatchRequest, DiscoveryResolveRequest, ServiceInstance};
use quorate_routes::{Destination, Instance, Route, Table};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout_at};

/// How long a start waits for the cluster, and new routes for the instances of their services.
const PATIENCE: Duration = Duration::from_secs(2);
/// The pause before a failed watch is opened again.
const PAUSE: Duration = Duration::from_millis(500);

/// The app whose keys are the names of routes. A gateway empties the cache of a route when its value changes.
pub fn purges_of(routes: &str) -> String {
    format!("{routes}.purges")
}

/// The instances of the catalogue that have a port. The labels `zone` and `tls` count.
pub fn instances_of(found: &[ServiceInstance]) -> Vec<Instance> {
    let instance = |it: &ServiceInstance| {
        let mut instance = Instance::new(match it.address.contains(':') {
            true => format!("[{}]:{}", it.address, it.port),
            false => format!("{}:{}", it.address, it.port),
        });
        instance.weight = it.weight;
        instance.zone = it.meta.get("zone").cloned().unwrap_or_default();
        instance.needs_tls = it.meta.get("tls").is_some_and(|it| it == "true");
        instance
    };
    found.iter().filter(|it| it.port != 0).map(instance).collect()
}

/// What the cluster has told last. It is also the format of the state file.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Known {
    /// The stored text of each route.
    routes: Option<BTreeMap<String, String>>,
    /// For each service: address, weight, zone and TLS of its instances.
    services: BTreeMap<String, Vec<(String, u32, String, bool)>>,
}

enum News {
    Routes(BTreeMap<String, String>),
    Purges(BTreeMap<String, String>),
    Instances(Destination, Vec<Instance>),
    Failed,
}

struct Follower {
    state: Arc<State>,
    known: Known,
    purges: Option<BTreeMap<String, String>>,
    /// Routes that wait for the instances of their services, and until when.
    next: Option<(Vec<Arc<Live>>, Instant)>,
    watches: BTreeMap<Destination, AbortHandle>,
    tasks: JoinSet<()>,
    news: mpsc::Sender<News>,
}

pub async fn run(state: Arc<State>, known: Known, ready: oneshot::Sender<()>) {
    let ((news, mut received), mut tasks) = (mpsc::channel(16), JoinSet::new());
    let (to_save, unsaved) = watch::channel(Known::default());
    state.options.state_file.clone().map(|path| tasks.spawn(save(path, unsaved)));
    if let Some(app) = &state.options.routes {
        tasks.spawn(watch_app(state.client.clone(), app.clone(), News::Routes, news.clone()));
        tasks.spawn(watch_app(state.client.clone(), purges_of(app), News::Purges, news.clone()));
    }
    let (begun, mut ready, mut has_routes) =
        (Instant::now(), Some(ready), state.options.routes.is_none());
    let watches = BTreeMap::new();
    let mut follower = Follower { state, known, purges: None, next: None, watches, tasks, news };
    follower.prepare();
    loop {
        follower.publish();
        if has_routes && follower.next.is_none() || begun.elapsed() >= PATIENCE {
            ready.take().map(|ready| ready.send(()));
        }
        let deadline = follower.next.as_ref().map(|(_, until)| *until);
        let deadline = ready.as_ref().map(|_| begun + PATIENCE).or(deadline);
        let news = match deadline {
            Some(deadline) => timeout_at(deadline, received.recv()).await.ok().flatten(),
            None => received.recv().await,
        };
        let Some(news) = news else { continue };
        let is_new = !matches!(news, News::Failed);
        has_routes |= matches!(news, News::Routes(_));
        follower.take(news);
        if is_new {
            to_save.send_replace(follower.known.clone());
        }
        while follower.tasks.try_join_next().is_some() {}
    }
}

impl Follower {
    fn take(&mut self, news: News) {
        match news {
            News::Failed => drop(self.state.watch_errors.fetch_add(1, Relaxed)),
            News::Routes(routes) => {
                self.known.routes = Some(routes);
                self.prepare();
            }
            News::Purges(purges) => {
                let before = self.purges.take().unwrap_or_default();
                for live in self.state.routes() {
                    if purges.get(&live.route.name) != before.get(&live.route.name) {
                        live.purge();
                    }
                }
                self.purges = Some(purges);
            }
            News::Instances(service, instances) => {
                for live in self.all() {
                    lock(&live.dispatcher).set_instances(now(), &service, &instances);
                }
                let plain =
                    instances.into_iter().map(|it| (it.address, it.weight, it.zone, it.needs_tls));
                if self.watches.contains_key(&service) {
                    self.known.services.insert(service.to_string(), plain.collect());
                }
            }
        }
    }

    /// The routes in use, and those that wait.
    fn all(&self) -> Vec<Arc<Live>> {
        let next = self.next.iter().flat_map(|(routes, _)| routes).cloned();
        self.state.routes().into_iter().chain(next).collect()
    }

    /// Makes the next routes from the known texts. A route that has not changed keeps its state, and so does one whose
    /// new text cannot be read.
    fn prepare(&mut self) {
        let (table, mut invalid) = (self.state.table.load_full(), 0);
        let in_use: BTreeMap<_, _> =
            table.routes().iter().map(|(it, live)| (&it.name, live)).collect();
        let live = |(name, text): (&String, &String)| match (
            Route::from_stored(name, text),
            in_use.get(name),
        ) {
            (Ok(route), Some(old)) if route.settings == old.route.settings => Some(Arc::clone(old)),
            (Ok(route), old) => {
                let counters = old.map(|old| old.counters.clone()).unwrap_or_default();
                Some(Arc::new(Live::new(route, &self.state.options.zone, counters)))
            }
            (Err(why), old) => {
                tracing::error!(
                    "{why}; {}",
                    if old.is_some() { "the old one stays" } else { "it is not used" }
                );
                invalid += 1;
                old.map(|old| Arc::clone(old))
            }
        };
        let routes = self.known.routes.iter().flatten().filter_map(live).collect();
        self.state.invalid_routes.store(invalid, Relaxed);
        self.next = Some((routes, Instant::now() + PATIENCE));
        for live in self.all() {
            for service in services(&live) {
                self.watches.entry(service.clone()).or_insert_with(|| {
                    let (client, news) = (self.state.client.clone(), self.news.clone());
                    self.tasks.spawn(watch_service(client, service.clone(), news))
                });
                let restore = |(address, weight, zone, needs_tls): &(String, u32, String, bool)| {
                    let mut instance = Instance::new(address);
                    (instance.weight, instance.zone, instance.needs_tls) =
                        (*weight, zone.clone(), *needs_tls);
                    instance
                };
                let instances = self.known.services.get(&service.to_string()).into_iter().flatten();
                let instances: Vec<_> = instances.map(restore).collect();
                lock(&live.dispatcher).set_instances(now(), service, &instances);
            }
        }
    }

    /// Puts the next routes to use when their instances are known, so that a change fails no request.
    fn publish(&mut self) {
        if self.next.is_none() {
            return;
        }
        let is_known =
            self.watches.keys().all(|it| self.known.services.contains_key(&it.to_string()));
        let Some((routes, _)) =
            self.next.take_if(|(_, until)| is_known || Instant::now() >= *until)
        else {
            return;
        };
        let table = Table::new(routes.into_iter().map(|it| (it.route.clone(), it)).collect());
        self.state.table.store(Arc::new(table));
        self.state.is_ready.fetch_or(self.known.routes.is_some(), Relaxed);
        let in_use = self.all();
        let needed: BTreeMap<_, _> =
            in_use.iter().flat_map(|it| services(it)).map(|it| (it.to_string(), it)).collect();
        self.known.services.retain(|service, _| needed.contains_key(service));
        self.watches.retain(|service, watch| {
            let is_needed = needed.contains_key(&service.to_string());
            if !is_needed {
                watch.abort();
            }
            is_needed
        });
    }
}

fn services(live: &Live) -> impl Iterator<Item = &Destination> {
    let all = live.route.targets.iter().map(|target| &target.destination);
    all.filter(|it| matches!(it, Destination::Service { .. }))
}

/// Passes on each result of a watch. Of equal errors in a row, only the first is logged.
async fn pass_on(
    what: String,
    news: mpsc::Sender<News>,
    result: Result<News, quorate_client::Error>,
    last: &mut String,
) {
    match result {
        Ok(new) => {
            last.clear();
            let _ = news.send(new).await;
        }
        Err(error) => {
            let kind = format!("{:?}", error.code());
            if std::mem::replace(last, kind) != *last {
                tracing::warn!("{what} cannot be followed for now: {error}");
            }
            let _ = news.send(News::Failed).await;
            sleep(PAUSE).await;
        }
    }
}

async fn watch_app(
    client: Client,
    app: String,
    kind: fn(BTreeMap<String, String>) -> News,
    news: mpsc::Sender<News>,
) {
    let request = ConfigWatchRequest { app: app.clone(), instance: String::new(), reveal: true };
    let (mut watch, mut last_error) = (client.config_watch(request), String::new());
    loop {
        let result = watch.next().await;
        let result =
            result.map(|it| kind(it.entries.into_iter().map(|it| (it.key, it.value)).collect()));
        pass_on(format!("the app {app}"), news.clone(), result, &mut last_error).await;
    }
}

async fn watch_service(client: Client, service: Destination, news: mpsc::Sender<News>) {
    let Destination::Service { name, tag } = service.clone() else { return };
    let query = DiscoveryResolveRequest { service: name, tag, ..Default::default() };
    let (mut watch, mut last_error) = (client.service_watch(query), String::new());
    loop {
        let result = watch.next().await;
        let result = result.map(|it| News::Instances(service.clone(), instances_of(&it.instances)));
        pass_on(format!("the service {service}"), news.clone(), result, &mut last_error).await;
    }
}

/// Reads the state file. A file with other content is an error, because it would be overwritten.
pub fn load(path: &Path) -> Result<Known, String> {
    let file = std::fs::read(path).ok().filter(|file| !file.is_empty());
    let known = file.map(|file| serde_json::from_slice(&file)).transpose();
    let wrong = |_| {
        format!("{} is no state file of a gateway: remove it, or name another one", path.display())
    };
    known.map(Option::unwrap_or_default).map_err(wrong)
}

/// Writes the newest state. Routes may hold secrets, so only the owner can read the file.
async fn save(path: PathBuf, mut known: watch::Receiver<Known>) {
    let mut has_failed = false;
    while known.changed().await.is_ok() {
        let (text, file) = (serde_json::to_vec(&*known.borrow_and_update()), path.clone());
        let write = move || {
            file.parent().map(std::fs::create_dir_all).transpose()?;
            let (mut part, mut options) = (file.clone().into_os_string(), std::fs::File::options());
            part.push(format!(".{}", std::process::id()));
            let mut written =
                options.write(true).create(true).truncate(true).mode(0o600).open(&part)?;
            written.write_all(&text?)?;
            written.sync_all()?;
            std::fs::rename(part, file)
        };
        let error = tokio::task::spawn_blocking(write).await.ok().and_then(Result::err);
        if let (Some(error), false) = (&error, has_failed) {
            tracing::warn!("a start will need the cluster: {}: {error}", path.display());
        }
        has_failed = error.is_some();
    }
}
