//! Runs a member as a process: opens its sockets, starts its host and services, and stops them.

use crate::config::Config;
use crate::extensions::Extensions;
use crate::front::accept::Thread;
use crate::front::listen::{Listener, Serves, cannot_listen};
use crate::front::waiting::answer_probes;
use crate::front::{Front, FrontOptions};
use crate::metrics::Metrics;
use crate::serve_error::ServeError;
use crate::tls_settings;
use quorate_env::net;
use quorate_faces::consul::ConsulState;
use quorate_faces::router::Router;
use quorate_host::{HostOptions, PeerTls};
use quorate_member::audit::Audit;
use quorate_member::route::Route;
use quorate_member::service::{Limits, Service};
use quorate_member::trace::Tracer;
use quorate_services::discovery;
use quorate_services::monitor::MonitorService;
use quorate_tls::ServerTls;
use quorate_wire::etcd::GRPC_OVERHEAD_BYTES;
use quorate_wire::native::v1::faults_server::FaultsServer;
use quorate_wire::native::v1::monitor_server::MonitorServer;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tonic_health::pb::health_server::HealthServer;
use tonic_health::server::{HealthReporter, HealthService};

/// The least time between progress notifications, whatever was configured.
const MIN_PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// How long a large response waits for memory.
pub const ANSWER_PATIENCE: Duration = Duration::from_secs(5);

/// etcd's default quota.
const DEFAULT_QUOTA: u64 = 2 << 30;

/// Runs a member until `stop` resolves, then ends open calls and returns. Blocks the calling thread.
///
/// # Errors
/// One sentence for the operator. After [`ServeError::Fatal`] the process must exit.
pub fn run(
    config: Config,
    stop: impl Future<Output = ()> + Send + 'static,
) -> Result<(), ServeError> {
    run_with(config, &Extensions::default(), stop)
}

/// Does the same as [`run`], with other than the default extensions.
///
/// # Errors
/// See [`run`].
pub fn run_with(
    config: Config,
    extensions: &Extensions,
    stop: impl Future<Output = ()> + Send + 'static,
) -> Result<(), ServeError> {
    abort_on_panic();
    #[expect(clippy::disallowed_methods, reason = "this is the thread of the caller")]
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(cannot_start)?.block_on(serve(config, extensions, Box::pin(stop)))
}

/// Does the same as [`run_with`] as a task, and leaves panics to the caller. A simulator runs its members with this
/// function.
///
/// # Errors
/// See [`run`].
pub fn serve<'a>(
    config: Config,
    extensions: &'a Extensions,
    stop: Task<'a, ()>,
) -> Task<'a, Result<(), ServeError>> {
    Box::pin(start_and_serve(config, extensions, stop))
}

/// Without the box, each crate that runs a member would compile most of its code again.
type Task<'a, T> = std::pin::Pin<Box<dyn Future<Output = T> + 'a>>;

async fn start_and_serve(
    config: Config,
    extensions: &Extensions,
    mut stop: Task<'_, ()>,
) -> Result<(), ServeError> {
    let peers = listen(&config.listen_peer_urls, "--listen-peer-urls")?;
    let clients = listen_for_clients(&config, extensions)?;
    let dns = crate::dns::bind(&extensions.discovery)?;
    let peer_tls = config.edge.peer_tls.as_ref().map(tls_settings::between_members).transpose()?;
    let tls =
        config.edge.client_tls.as_ref().map(tls_settings::listening).transpose()?.map(Arc::new);
    // A new member waits for its peers for as long as it takes, and `stop` must end that wait.
    let starting = quorate_host::start_listening(
        host_options(&config, peer_tls),
        extensions.host.clone(),
        peers,
    );
    let host = tokio::select! {
        biased;
        host = starting => host.map_err(ServeError::Start)?,
        Err(error) = answer_probes(&clients, tls.clone(), config.edge.handshake_timeout) => {
            return Err(ServeError::Start(format!("cannot answer probes: {error}")));
        }
        () = &mut stop => {
            tracing::info!("stopped before it had started");
            return Ok(());
        }
    };
    let service = service_of(&host, &config, extensions)?;
    quorate_services::condition::corruption::before_serving(&service, config.corruption).await;
    let (stopping, stopped) = watch::channel(false);
    let tracer = config.traces.as_ref().map(Tracer::start).transpose();
    let tracer = tracer.map_err(ServeError::Start)?;
    let health = HealthReporter::new();
    crate::ready::not_yet(&health).await;
    let threads = start_threads(
        &config,
        extensions,
        &service,
        clients,
        tls,
        &stopped,
        tracer.as_ref(),
        &health,
    )?;
    crate::dns::start(&dns, &service, config.client_threads, &stopped)?;
    tokio::select! {
        biased;
        why = host.failed() => return Err(ServeError::Fatal(why)),
        () = &mut stop => {}
        () = crate::periodic::run(&service, &config, extensions, &health) => {}
    }
    tracing::info!("stopping");
    crate::notify::stopping();
    quorate_services::condition::leadership::hand_over(&host, config.election_timeout).await;
    stopping.send_replace(true);
    ConsulState::of(&service).end_waits();
    for thread in threads {
        thread.join().await;
    }
    if let Some(tracer) = tracer {
        tracer.stop().await;
    }
    host.shut_down().await;
    Ok(())
}

/// The handle of the default keyspace, with the state of the faces and services.
fn service_of(
    host: &quorate_host::Host,
    config: &Config,
    extensions: &Extensions,
) -> Result<Arc<Service>, ServeError> {
    let start = |(options, every)| Audit::start(options, host.member_id(), every);
    let audit = config.audit.clone().map(start).transpose().map_err(ServeError::Start)?;
    let (tokens, route) =
        (config.tokens.clone(), Route::new(tls_settings::forwarding(&config.edge)));
    let service = Service::new(host.clone(), limits(config, extensions), tokens, audit, route);
    let service = service.map_err(cannot_start)?;
    service
        .member_state(|| discovery::LocalCatalogue::new(&config.name, &extensions.discovery, host));
    ConsulState::of(&service).configure(&extensions.consul);
    Ok(service)
}

fn cannot_start(error: io::Error) -> ServeError {
    ServeError::Start(error.to_string())
}

/// Makes a panic end the process, because a member without its core or log thread must not seem alive. A panic on a
/// thread that serves clients only ends the call.
fn abort_on_panic() {
    let tell = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        tell(panic);
        let thread = std::thread::current();
        if !thread.name().is_some_and(|name| name.starts_with("client-")) {
            std::process::abort();
        }
    }));
}

/// Binds all addresses for peers.
fn listen(urls: &[String], flag: &str) -> Result<Vec<net::Listener>, ServeError> {
    let bind = |url: &String| {
        let address = url.split_once("://").map_or(url.as_str(), |(_, rest)| rest);
        let listener = net::Listener::bind(address.trim_end_matches('/'));
        listener.map_err(|error| ServeError::Start(cannot_listen(url, flag, &error)))
    };
    urls.iter().map(bind).collect()
}

/// Binds all sockets for clients.
fn listen_for_clients(
    config: &Config,
    extensions: &Extensions,
) -> Result<Vec<Listener>, ServeError> {
    let edge = &config.edge;
    let apart = !edge.listen_client_http_urls.is_empty();
    let main = if apart { Serves::Grpc } else { Serves::Everything };
    let lists = [
        (&config.listen_client_urls, "--listen-client-urls", main),
        (&edge.listen_client_http_urls, "--listen-client-http-urls", Serves::Http),
        (&edge.listen_metrics_urls, "--listen-metrics-urls", Serves::Metrics),
        (&extensions.listen_redis_urls, "--listen-redis-urls", Serves::Redis),
        (&extensions.consul.listen_urls, "--listen-consul-urls", Serves::Consul),
    ];
    let mut listeners: Vec<Listener> = Vec::new();
    for (urls, flag, serves) in lists {
        for url in urls {
            if !listeners.iter_mut().any(|listener| listener.also_serves(url, serves)) {
                listeners.push(Listener::bind(url, flag, serves)?);
            }
        }
    }
    Ok(listeners)
}

/// How long a request waits for its outcome, as in etcd.
pub fn patience(election_timeout: Duration) -> Duration {
    Duration::from_secs(5) + 2 * election_timeout
}

fn host_options(config: &Config, peer_tls: Option<PeerTls>) -> HostOptions {
    HostOptions {
        peer_tls,
        data_dir: config.data_dir.clone(),
        name: config.name.clone(),
        members: config.members(),
        cluster_token: config.initial_cluster_token.clone(),
        joins: config.joins,
        promotes_learners: config.auto_promote_learners,
        peer_routes: config.peer_routes.clone(),
        peer_listeners: Vec::new(),
        heartbeat_interval: config.heartbeat_interval,
        election_timeout: config.election_timeout,
        catchup_entries: config.snapshot_catchup_entries,
        slow_apply: config.slow_apply,
        patience: patience(config.election_timeout),
        sweep_budget: config.compaction_batch_limit,
        unsafe_no_fsync: config.unsafe_no_fsync,
        chaos_disk: config.chaos_disk.clone(),
    }
}

fn limits(config: &Config, extensions: &Extensions) -> Limits {
    let half_more = config.election_timeout.mul_f64(1.5);
    Limits {
        max_txn_ops: config.max_txn_ops,
        max_request_bytes: config.max_request_bytes,
        quota_bytes: match config.quota_backend_bytes {
            0 => Some(DEFAULT_QUOTA),
            1.. => Some(config.quota_backend_bytes as u64),
            _ => None,
        },
        max_watchers_per_stream: config.max_watchers_per_stream,
        max_watchers: config.max_watchers,
        watch_buffer_bytes: config.watch_buffer_bytes,
        progress_interval: config.watch_progress_notify_interval.max(MIN_PROGRESS_INTERVAL),
        leaderless_patience: 3 * config.election_timeout,
        users_max_age: extensions.users_max_age,
        min_lease_ttl: half_more.as_secs_f64().ceil() as i64,
        max_answer_bytes: config.edge.max_answer_bytes,
        answer_patience: ANSWER_PATIENCE,
        max_learners: config.max_learners,
        auto_promote_learners: config.auto_promote_learners,
        strict_reconfig_check: config.strict_reconfig_check,
    }
}

/// Starts the threads that serve clients. Each has its own runtime and accepts connections on every socket.
fn start_threads(
    config: &Config,
    extensions: &Extensions,
    service: &Arc<Service>,
    listeners: Vec<Listener>,
    tls: Option<Arc<ServerTls>>,
    stopped: &watch::Receiver<bool>,
    tracer: Option<&Arc<Tracer>>,
    health: &HealthReporter,
) -> Result<Vec<quorate_env::Thread>, ServeError> {
    let router = Arc::new(router(extensions, service, health));
    let count = config.client_threads.max(1);
    let edge = &config.edge;
    let metrics = Metrics::new(count, edge.extensive_metrics, edge.slow_request, tracer);
    let front =
        Front::new(service.clone(), metrics.clone(), front_options(config, extensions), tls);
    let mut threads = Vec::new();
    for number in 0..count {
        let thread = Thread {
            front: front.clone(),
            router: router.clone(),
            calls: metrics.shard(number),
            listeners: listeners.clone(),
            stopped: stopped.clone(),
        };
        let run = async move || {
            if let Err(error) = thread.run().await {
                tracing::error!("a client thread ended: {error}");
            }
        };
        threads.push(quorate_env::thread(&format!("client-{number}"), run).map_err(cannot_start)?);
    }
    Ok(threads)
}

fn front_options(config: &Config, extensions: &Extensions) -> FrontOptions {
    let edge = &config.edge;
    FrontOptions {
        max_concurrent_streams: config.max_concurrent_streams,
        // As in etcd, 0 for either of the two turns off pings.
        keepalive_interval: Some(config.grpc_keepalive_interval)
            .filter(|every| !every.is_zero() && !config.grpc_keepalive_timeout.is_zero()),
        keepalive_timeout: config.grpc_keepalive_timeout,
        max_connections: edge.max_connections,
        max_half_open: edge.max_half_open,
        handshake_timeout: edge.handshake_timeout,
        client_cert_auth: extensions.client_cert_auth,
        max_message_bytes: config.max_request_bytes + GRPC_OVERHEAD_BYTES,
        json_api: edge.gateway,
        dashboard: extensions.dashboard,
        cors: edge.cors.clone(),
        hosts: edge.host_whitelist.clone(),
        redis_databases: extensions.redis_databases.clone(),
    }
}

fn router(extensions: &Extensions, service: &Arc<Service>, health: &HealthReporter) -> Router {
    let limit = service.limits.max_message_bytes();
    let monitor =
        MonitorService { service: service.clone(), local: extensions.local_cluster.clone() };
    let laboratory = crate::laboratory::server(extensions.laboratory.clone());
    let health = HealthServer::new(HealthService::from_health_reporter(health.clone()));
    let routes = crate::descriptors::REFLECTION
        .clone()
        .add_service(FaultsServer::new(monitor.clone()).max_decoding_message_size(limit))
        .add_service(MonitorServer::new(monitor).max_decoding_message_size(limit))
        .add_service(laboratory.max_decoding_message_size(limit))
        .add_service(health);
    Router::new(service, routes)
}
