//! Counts requests, and writes the access log.

use crate::basics::{lock, now};
use http::request::Parts;
use quorate_routes::{Instant, headers};
use quorate_trace::{Span, Value};
use std::collections::BTreeMap;
use std::io::Write;
use std::net::IpAddr;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

/// The upper bounds of the histogram of latencies, in microseconds.
pub const BUCKETS: [u64; 12] = [
    500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 1_000_000, 5_000_000,
    30_000_000,
];
/// The most lines that wait for the access log. A slow disk loses lines, and delays no request.
const WAITING_LINES: usize = 10_000;

/// What a route has counted. It outlives changes of the route.
#[derive(Clone, Default)]
pub struct Counts {
    /// Requests by status. 499 stands for a client that has gone before its answer.
    pub requests: BTreeMap<u16, u64>,
    pub errors: BTreeMap<&'static str, u64>,
    pub cache: BTreeMap<&'static str, u64>,
    pub degraded: BTreeMap<&'static str, u64>,
    pub retries: u64,
    /// The times until answers began; the last bucket has no bound.
    pub latencies: [u64; BUCKETS.len() + 1],
    pub total_latency: Duration,
    /// When a failure was last written to the log of the process.
    pub warned: Option<Instant>,
}

impl Counts {
    /// The share of the cache's requests that needed no instance, once there was one.
    pub fn hit_rate(&self) -> Option<f64> {
        let asked: u64 = self.cache.values().sum();
        (asked > 0).then(|| *self.cache.get("hit").unwrap_or(&0) as f64 / asked as f64)
    }
}

pub type Counters = Mutex<Counts>;

pub struct AccessLog {
    lines: mpsc::SyncSender<String>,
    pub lost: Arc<AtomicU64>,
}

fn open(path: &Path) -> std::io::Result<Box<dyn Write + Send>> {
    Ok(match path == Path::new("-") {
        true => Box::new(std::io::stdout()),
        false => Box::new(std::fs::File::options().create(true).append(true).open(path)?),
    })
}

impl AccessLog {
    pub fn open(path: &Path) -> Result<AccessLog, String> {
        let (path, mut opened) = (path.to_owned(), now());
        let mut file =
            open(&path).map_err(|error| format!("--access-log {}: {error}", path.display()))?;
        let (lines, waiting) = mpsc::sync_channel::<String>(WAITING_LINES);
        let lost = Arc::new(AtomicU64::new(0));
        let unwritten = lost.clone();
        std::thread::spawn(move || {
            while let Ok(first) = waiting.recv() {
                // Somebody may have moved the file away.
                if now().since(opened) > Duration::from_secs(1) {
                    (file, opened) = (open(&path).unwrap_or(file), now());
                }
                let lines: Vec<_> =
                    [first].into_iter().chain(waiting.try_iter().take(1_000)).collect();
                if file.write_all(lines.concat().as_bytes()).and_then(|()| file.flush()).is_err() {
                    unwritten.fetch_add(lines.len() as u64, Relaxed);
                }
            }
        });
        Ok(AccessLog { lines, lost })
    }
}

/// What is known about a request. It is counted and logged when this is dropped.
pub struct Record {
    /// The log, with the fields of the request. The query is left out, because it may hold secrets.
    log: Option<(Arc<AccessLog>, serde_json::Value)>,
    pub counters: Option<Arc<Counters>>,
    pub span: Option<Box<Span>>,
    begun: Instant,
    answered: Option<(u16, Instant)>,
    pub attempts: u64,
    pub bytes: u64,
    pub error: Option<&'static str>,
    pub cache: Option<&'static str>,
    pub degraded: Option<&'static str>,
}

impl Record {
    pub fn begin(log: Option<&Arc<AccessLog>>, request: &Parts, client: IpAddr) -> Record {
        let fields = || {
            serde_json::json!({
                "time": quorate_env::time_of_day().as_millis() as f64 / 1e3, "client": client,
                "method": request.method.as_str(), "host": headers::authority(request),
                "path": request.uri.path(),
            })
        };
        Record {
            log: log.map(|log| (log.clone(), fields())),
            counters: None,
            span: None,
            begun: now(),
            answered: None,
            attempts: 0,
            bytes: 0,
            error: None,
            cache: None,
            degraded: None,
        }
    }

    /// Adds a field to the line in the access log, and to the span.
    pub fn note(&mut self, name: &'static str, value: &str) {
        self.span.iter_mut().for_each(|span| span.attribute(name, Value::Text(value.to_owned())));
        if let Some((_, fields)) = &mut self.log {
            fields[name] = value.into();
        }
    }

    pub fn answered(&mut self, status: u16) {
        self.answered = Some((status, now()));
    }
}

impl Drop for Record {
    fn drop(&mut self) {
        let (status, at) = self.answered.unwrap_or_else(|| (499, now()));
        let latency = at.since(self.begun);
        if let Some(span) = &mut self.span {
            span.answers_with(status);
            self.error
                .iter()
                .for_each(|it| span.attribute("error.type", Value::Text((*it).into())));
        }
        if let Some(counters) = &self.counters {
            let counts = &mut *lock(counters);
            *counts.requests.entry(status).or_default() += 1;
            let named = [
                (&mut counts.errors, self.error),
                (&mut counts.cache, self.cache),
                (&mut counts.degraded, self.degraded),
            ];
            for (counts, name) in
                named.into_iter().filter_map(|(counts, name)| Some((counts, name?)))
            {
                *counts.entry(name).or_default() += 1;
            }
            counts.retries += self.attempts.saturating_sub(1);
            counts.latencies
                [BUCKETS.partition_point(|it| u128::from(*it) < latency.as_micros())] += 1;
            counts.total_latency += latency;
        }
        let Some((log, mut line)) = self.log.take() else { return };
        let millis = |time: Duration| time.as_micros() as f64 / 1e3;
        let more = serde_json::json!({
            "status": status, "bytes": self.bytes, "attempts": self.attempts, "error": self.error,
            "cache": self.cache, "degraded": self.degraded,
            "latency_ms": millis(latency), "duration_ms": millis(now().since(self.begun)),
        });
        if let (Some(line), serde_json::Value::Object(more)) = (line.as_object_mut(), more) {
            line.extend(more);
            line.retain(|_, value| !value.is_null());
        }
        if log.lines.try_send(format!("{line}\n")).is_err() {
            log.lost.fetch_add(1, Relaxed);
        }
    }
}
