//! The port for operators: `/metrics`, `/status` and `/ready`.

use crate::basics::{lock, now};
use crate::listen::accept;
use crate::live::Live;
use crate::observe::BUCKETS;
use crate::state::State;
use http::{Request, Response, header};
use hyper::body::Incoming;
use hyper_util::rt::{TokioIo, TokioTimer};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use tokio::net::TcpListener;

/// The metrics without their prefix, with type and meaning.
#[rustfmt::skip]
const METRICS: [(&str, &str, &str); 13] = [
    ("requests_total", "counter", "Requests that have ended, by route and status."),
    ("errors_total", "counter", "Requests without a whole answer of an instance, by cause."),
    ("degraded_total", "counter", "Stale and fixed answers."),
    ("retries_total", "counter", "Attempts after the first of a request."),
    ("latency_seconds", "histogram", "The time until an answer begins."),
    ("cache_requests_total", "counter", "Requests that the cache was asked for, by result."),
    ("cache_bytes", "gauge", "The size of the stored answers."),
    ("instances", "gauge", "The instances of each target, by condition."),
    ("breaker_open", "gauge", "1 while the breaker of a target is not closed."),
    ("unrouted_total", "counter", "Requests that are invalid or have no route."),
    ("invalid_routes", "gauge", "Stored routes that cannot be read."),
    ("watch_errors_total", "counter", "Attempts to follow routes or instances that have failed."),
    ("lost_log_lines_total", "counter", "Lines that the access log could not take."),
];

pub async fn serve(listener: TcpListener, state: Arc<State>) {
    loop {
        let (stream, state) = (accept(&listener).await.0, state.clone());
        let service =
            hyper::service::service_fn(move |request| std::future::ready(answer(&state, &request)));
        let mut builder = hyper::server::conn::http1::Builder::new();
        tokio::spawn(
            builder.timer(TokioTimer::new()).serve_connection(TokioIo::new(stream), service),
        );
    }
}

fn answer(state: &State, request: &Request<Incoming>) -> http::Result<Response<String>> {
    let (status, kind, body) = match request.uri().path() {
        "/metrics" => (200, "text/plain; version=0.0.4", metrics(state)),
        "/status" => {
            let routes: Vec<_> = state.routes().iter().map(|live| status(live)).collect();
            (200, "application/json", json!({ "routes": routes }).to_string())
        }
        "/ready" if state.is_ready.load(Relaxed) => (200, "text/plain", "ready\n".into()),
        "/ready" => (503, "text/plain", "the routes are unknown\n".into()),
        _ => (404, "text/plain", "this port serves /metrics, /status and /ready\n".into()),
    };
    Response::builder().status(status).header(header::CONTENT_TYPE, kind).body(body)
}

fn status(live: &Live) -> Value {
    let (states, counts) = (lock(&live.dispatcher).states(now()), lock(&live.counters).clone());
    let targets = live.route.targets.iter().zip(states).map(|(target, state)| {
        let instances = state.instances.iter().map(|it| {
            json!({
                "address": it.instance.address, "zone": it.instance.zone, "weight": it.instance.weight,
                "running": it.running, "condition": it.condition,
            })
        });
        json!({
            "to": target.destination.to_string(), "weight": target.weight, "breaker_open": state.is_open,
            "instances": instances.collect::<Vec<_>>(),
        })
    });
    json!({
        "name": live.route.name, "targets": targets.collect::<Vec<_>>(), "requests": counts.requests,
        "errors": counts.errors, "retries": counts.retries,
        "hit_rate": counts.hit_rate(),
    })
}

/// The samples of each metric, as lines.
#[derive(Default)]
struct Samples(BTreeMap<&'static str, String>);

impl Samples {
    /// `rest` is what follows the name: a suffix, and labels.
    fn add(&mut self, metric: &'static str, rest: impl Display, value: impl Display) {
        let _ =
            writeln!(self.0.entry(metric).or_default(), "quorate_gateway_{metric}{rest} {value}");
    }

    fn add_route(&mut self, live: &Live) {
        let (route, counts) =
            (format!("route={:?}", live.route.name), lock(&live.counters).clone());
        for (status, count) in counts.requests {
            self.add("requests_total", format!("{{{route},status=\"{status}\"}}"), count);
        }
        let named = [
            ("errors_total", "cause", counts.errors),
            ("degraded_total", "kind", counts.degraded),
            ("cache_requests_total", "result", counts.cache),
        ];
        for (metric, label, counts) in named {
            for (name, count) in counts {
                self.add(metric, format!("{{{route},{label}={name:?}}}"), count);
            }
        }
        self.add("retries_total", format!("{{{route}}}"), counts.retries);
        let bounds = BUCKETS.iter().map(|it| (*it as f64 / 1e6).to_string()).chain(["+Inf".into()]);
        let mut sum = 0;
        for (bound, count) in bounds.zip(counts.latencies) {
            sum += count;
            self.add("latency_seconds", format!("_bucket{{{route},le={bound:?}}}"), sum);
        }
        self.add("latency_seconds", format!("_sum{{{route}}}"), counts.total_latency.as_secs_f64());
        self.add("latency_seconds", format!("_count{{{route}}}"), sum);
        if let Some(store) = live.store.load_full() {
            self.add("cache_bytes", format!("{{{route}}}"), lock(&store).answers.bytes());
        }
        let states = lock(&live.dispatcher).states(now());
        for (target, state) in live.route.targets.iter().zip(states) {
            let labels = format!("{route},to={}", Value::from(target.destination.to_string()));
            self.add("breaker_open", format!("{{{labels}}}"), u8::from(state.is_open));
            for condition in ["healthy", "starting", "slowing", "ejected"] {
                let count = state.instances.iter().filter(|it| it.condition == condition).count();
                self.add("instances", format!("{{{labels},condition={condition:?}}}"), count);
            }
        }
    }
}

fn metrics(state: &State) -> String {
    let mut samples = Samples::default();
    state.routes().iter().for_each(|live| samples.add_route(live));
    samples.add("unrouted_total", "", state.unrouted.load(Relaxed));
    samples.add("watch_errors_total", "", state.watch_errors.load(Relaxed));
    samples.add("invalid_routes", "", state.invalid_routes.load(Relaxed));
    samples.add(
        "lost_log_lines_total",
        "",
        state.log.as_ref().map_or(0, |it| it.lost.load(Relaxed)),
    );
    let family = |(name, kind, help): (&str, &str, &str)| {
        let lines = samples.0.get(name).map_or("", String::as_str);
        format!(
            "# HELP quorate_gateway_{name} {help}\n# TYPE quorate_gateway_{name} {kind}\n{lines}"
        )
    };
    METRICS.map(family).concat()
}
