//! A route: which requests it takes, where they go, and what protects them.

use crate::settings::{SETTINGS, count, size, switch, time};
use crate::{headers, path};
use bytes::Bytes;
use http::uri::Authority;
use http::{HeaderName, HeaderValue, Method};
use quorate_balance::{Ejection, Policy};
use quorate_cache::Eviction;
use quorate_resilience::{RateLimiter, RateLimiterSettings};
use serde_json::{Map, Value};
use std::fmt;
use std::time::Duration;

/// Where requests go.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Destination {
    /// The healthy instances of a service.
    Service {
        /// Its name, in lower case.
        name: String,
        /// Only instances with this tag; empty for all.
        tag: String,
    },
    /// Fixed addresses, each as `HOST:PORT`.
    Addresses(Vec<String>),
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Destination::Service { name, tag } if tag.is_empty() => write!(f, "{name}"),
            Destination::Service { name, tag } => write!(f, "{tag}.{name}"),
            Destination::Addresses(addresses) => write!(f, "{}", addresses.join(",")),
        }
    }
}

/// A destination with its share of the requests.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Target {
    /// Where the requests go.
    pub destination: Destination,
    /// Its share, relative to the other targets of the route.
    pub weight: u32,
}

/// The part of a request that decides its instance.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum HashKey {
    /// The address of the client.
    Address,
    /// A header.
    Header(HeaderName),
    /// A cookie.
    Cookie(String),
}

/// How callers prove who they are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Auth {
    /// By a login token of the cluster.
    Token,
    /// By a JSON Web Token.
    Jwt,
}

/// A header with a value, or with any value or none.
pub(crate) type Field = (HeaderName, Option<HeaderValue>);

/// A valid route. [`SETTINGS`] says what each field means.
///
/// ```
/// let route = quorate_routes::Route::new("shop", [("path", "/api"), ("to", "web")])?;
/// assert_eq!(route.stored(), r#"{"path":"/api","to":"web"}"#);
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct Route {
    pub name: String,
    /// The settings as they were written.
    pub settings: Vec<(String, String)>,
    pub(crate) hosts: Vec<String>,
    pub(crate) path: Vec<Vec<u8>>,
    pub(crate) methods: Vec<Method>,
    pub(crate) headers: Vec<Field>,
    pub targets: Vec<Target>,
    pub(crate) strip_prefix: bool,
    pub(crate) set_headers: Vec<Field>,
    pub(crate) set_response_headers: Vec<Field>,
    pub http2: bool,
    pub tls: bool,
    pub(crate) policy: Option<Policy>,
    pub hash_key: Option<HashKey>,
    pub(crate) slow_start: Duration,
    pub(crate) ejection: Ejection,
    pub(crate) timeout: Option<Duration>,
    pub(crate) attempt_timeout: Option<Duration>,
    pub attempts: u32,
    pub(crate) breaker: Option<Duration>,
    pub(crate) max_requests: Option<u32>,
    pub(crate) rate: Option<RateLimiterSettings>,
    pub fallback: Option<Bytes>,
    pub(crate) cache: Option<u64>,
    pub(crate) eviction: Option<Eviction>,
    pub stale: Duration,
    pub auth: Option<Auth>,
    pub jwt_issuer: Option<String>,
    pub jwt_audience: Option<String>,
}

/// Settings that mean nothing without another one.
const NEEDS: [(&str, &str); 4] =
    [("burst", "rate"), ("eviction", "cache"), ("stale", "cache"), ("strip-prefix", "path")];

fn is_name(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    (1..=63).contains(&text.len()) && text.bytes().all(is_plain)
}

impl Route {
    /// The time until an answer begins, unless the route sets one.
    pub const TIMEOUT: Duration = Duration::from_secs(30);

    /// A route from its settings.
    ///
    /// # Errors
    /// A sentence that names the setting, its value and what is allowed.
    pub fn new<K: Into<String>, V: Into<String>>(
        name: &str,
        settings: impl IntoIterator<Item = (K, V)>,
    ) -> Result<Route, String> {
        if !is_name(name) || !name.starts_with(|first: char| first.is_ascii_alphabetic()) {
            let rule = "a letter, and up to 62 more letters, digits, \"-\" and \"_\"";
            return Err(format!("{name:?} cannot be the name of a route: write {rule}"));
        }
        let place = |key: &str| SETTINGS.iter().position(|it| it.name == key);
        let mut settings: Vec<(String, String)> =
            settings.into_iter().map(|(key, value)| (key.into(), value.into())).collect();
        settings.sort_by_key(|(key, _)| place(key));
        let ejection = Ejection { pause: Duration::from_secs(10), ..Ejection::default() };
        let mut route = Route { name: name.to_owned(), ejection, attempts: 3, ..Route::default() };
        let times = |key: &str| settings.iter().filter(|(other, _)| other == key).count();
        for (key, value) in &settings {
            let fail = |why: String| Err(format!("route {name}: {key} {value:?}: {why}"));
            let needs = NEEDS.iter().find(|(it, needed)| it == key && times(needed) == 0);
            match (place(key), needs) {
                (None, _) => {
                    fail("there is no such setting; see `quorate route add --help`".into())
                }
                (Some(at), _) if times(key) > if SETTINGS[at].repeats { 64 } else { 1 } => {
                    fail(format!("it is given {} times", times(key)))
                }
                (_, Some((_, needed))) => fail(format!("it needs the setting {needed}")),
                _ => route.set(key, value).or_else(fail),
            }?;
        }
        if route.targets.iter().all(|target| target.weight == 0) {
            return Err(format!("route {name} needs a target with a weight, such as `to web`"));
        }
        Ok(Route { settings, ..route })
    }

    fn set(&mut self, key: &str, value: &str) -> Result<(), String> {
        match key {
            "host" => self.hosts.push(host(value)?),
            "path" => self.path = prefix(value)?,
            "method" => {
                let method = value.to_ascii_uppercase().parse();
                self.methods.push(method.map_err(|_| "write one method, such as GET")?);
            }
            "header" => self.headers.push(field(value)?),
            "to" => self.targets.push(target(value)?),
            "strip-prefix" => self.strip_prefix = switch(value)?,
            "set-header" => self.set_headers.push(written_field(value)?),
            "set-response-header" => self.set_response_headers.push(written_field(value)?),
            "http2" => self.http2 = switch(value)?,
            "tls" => self.tls = switch(value)?,
            "balance" => (self.policy, self.hash_key) = balance(value)?,
            "slow-start" => self.slow_start = time(value)?,
            "eject-after" => self.ejection.failures = count(value, 1_000_000)?,
            "eject-for" => self.ejection.pause = time(value)?,
            "timeout" => self.timeout = Some(time(value)?),
            "attempt-timeout" => self.attempt_timeout = Some(time(value)?),
            "attempts" => self.attempts = count(value, 10)?,
            "breaker" => self.breaker = Some(time(value)?),
            "max-requests" => self.max_requests = Some(count(value, 1_000_000)?),
            "rate" => self.rate = Some(rate(value, None)?),
            "burst" => {
                let written = self.rate.map(|it| format!("{}/{}ms", it.calls, it.per.as_millis()));
                self.rate = Some(rate(&written.unwrap_or_default(), Some(value))?);
            }
            "fallback" => self.fallback = Some(Bytes::copy_from_slice(value.as_bytes())),
            "cache" => self.cache = Some(size(value)?),
            "eviction" => self.eviction = Some(eviction(value)?),
            "stale" => self.stale = time(value)?,
            "auth" if value == "token" => self.auth = Some(Auth::Token),
            "auth" if value == "jwt" => self.auth = Some(Auth::Jwt),
            "auth" => return Err("write token or jwt".into()),
            _ if self.auth != Some(Auth::Jwt) => return Err("it needs `auth jwt`".into()),
            "jwt-issuer" => self.jwt_issuer = Some(value.to_owned()),
            "jwt-audience" => self.jwt_audience = Some(value.to_owned()),
            _ => unreachable!("{key} is in the table of settings"),
        }
        Ok(())
    }

    /// The route as the value of a key: a JSON object of texts, with lists for settings that are repeated.
    pub fn stored(&self) -> String {
        let mut object = Map::new();
        for same in self.settings.chunk_by(|one, other| one.0 == other.0) {
            let value = match same {
                [(_, value)] => Value::from(&**value),
                _ => same.iter().map(|(_, value)| &**value).collect(),
            };
            object.insert(same[0].0.clone(), value);
        }
        Value::Object(object).to_string()
    }

    /// Reads what [`stored`](Route::stored) has written.
    ///
    /// # Errors
    /// Those of [`new`](Route::new), and a text that is no JSON object.
    pub fn from_stored(name: &str, text: &str) -> Result<Route, String> {
        let object: Map<String, Value> = serde_json::from_str(text)
            .map_err(|error| format!("route {name} is not a JSON object: {error}"))?;
        let pairs = object.iter().flat_map(|(key, value)| {
            let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            items.iter().map(move |it| (key, it.as_str().map_or(it.to_string(), str::to_owned)))
        });
        Route::new(name, pairs)
    }

    /// The part of a path that an instance gets. It is empty if the path is only the stripped prefix.
    pub fn forwarded_path<'a>(&self, path: &'a str) -> &'a str {
        if self.strip_prefix { path::after(&self.path, path).unwrap_or(path) } else { path }
    }
}

fn host(text: &str) -> Result<String, String> {
    let below = text.strip_prefix("*.").unwrap_or(text);
    let is_host = below.parse::<Authority>().is_ok_and(|it| it.host() == below);
    if !is_host || below.is_empty() || below.contains(['*', ',']) {
        return Err("write one host without a port, such as shop.example or *.example".into());
    }
    Ok(text.trim_end_matches('.').to_ascii_lowercase())
}

fn prefix(text: &str) -> Result<Vec<Vec<u8>>, String> {
    if !text.starts_with('/') || text.contains(['?', '#', '*', ';']) || path::is_ambiguous(text) {
        return Err("write whole segments such as /api/v1, which covers all paths below".into());
    }
    Ok(path::segments(text))
}

fn field(text: &str) -> Result<Field, String> {
    let wrong = "write a header as NAME: VALUE";
    let (name, value) = text.split_once(':').unwrap_or((text, ""));
    let value = Some(value.trim()).filter(|value| !value.is_empty());
    let value = value.map(|it| HeaderValue::from_bytes(it.as_bytes())).transpose();
    Ok((name.trim().parse().map_err(|_| wrong)?, value.map_err(|_| wrong)?))
}

fn written_field(text: &str) -> Result<Field, String> {
    let (name, value) = field(text)?;
    if !text.contains(':') {
        return Err("write a header as NAME: VALUE, or as NAME: to remove it".into());
    }
    if headers::is_of_connection(&name) || name == http::header::CONTENT_LENGTH {
        return Err("this header belongs to a connection, and cannot be set".into());
    }
    Ok((name, value))
}

fn target(text: &str) -> Result<Target, String> {
    let (place, weight) = text.split_once('=').unwrap_or((text, "1"));
    let weight = weight.parse().ok().filter(|weight| *weight <= 10_000);
    let weight = weight.ok_or("write a weight from 0 to 10000")?;
    let wrong = "write SERVICE, TAG.SERVICE or HOST:PORT, without http:// and without a path";
    let destination = if place.contains(':') {
        let is_address = |it: &String| {
            let authority = it.parse::<Authority>().ok().filter(|_| !it.contains('@'));
            authority.is_some_and(|it| it.port_u16() > Some(0) && !it.host().is_empty())
        };
        let addresses: Vec<String> = place.split(',').map(|it| it.trim().to_owned()).collect();
        addresses.iter().all(is_address).then_some(Destination::Addresses(addresses))
    } else {
        let (tag, name) = place.rsplit_once('.').unwrap_or(("", place));
        let is_service = is_name(name) && place.parse::<std::net::Ipv4Addr>().is_err();
        is_service
            .then(|| Destination::Service { name: name.to_ascii_lowercase(), tag: tag.into() })
    };
    Ok(Target { destination: destination.ok_or(wrong)?, weight })
}

fn balance(text: &str) -> Result<(Option<Policy>, Option<HashKey>), String> {
    let (policy, key) = match text.split_once(':').unwrap_or((text, "")) {
        ("latency", "") => (Policy::LeastLatency, None),
        ("round-robin", "") => (Policy::RoundRobin, None),
        ("weighted", "") => (Policy::SmoothWeighted, None),
        ("least-connections", "") => (Policy::LeastConnections, None),
        ("hash-address", "") => (Policy::RingHash, Some(HashKey::Address)),
        ("hash-header", name) => (Policy::RingHash, Some(HashKey::Header(field(name)?.0))),
        ("hash-cookie", name) if !name.is_empty() => {
            (Policy::RingHash, Some(HashKey::Cookie(name.to_owned())))
        }
        _ => {
            let setting = SETTINGS.iter().find(|it| it.name == "balance");
            return Err(format!("write {}", setting.map_or("", |it| it.help)));
        }
    };
    Ok((Some(policy), key))
}

fn eviction(text: &str) -> Result<Eviction, String> {
    match text {
        "s3-fifo" => Ok(Eviction::S3Fifo),
        "lru" => Ok(Eviction::Lru),
        "lfu" => Ok(Eviction::Lfu),
        _ => Err("write s3-fifo, lru or lfu".into()),
    }
}

fn rate(text: &str, burst: Option<&str>) -> Result<RateLimiterSettings, String> {
    let wrong = "write a rate such as 100/s, 10/m or 5/2h";
    let (calls, per) = text.split_once('/').ok_or(wrong)?;
    let per = time(per).or_else(|_| time(&format!("1{per}"))).map_err(|_| wrong)?;
    let calls = count(calls, 1_000_000)?;
    let burst = burst.map_or(Ok(calls), |burst| count(burst, 1_000_000))?;
    let settings = RateLimiterSettings { calls, per, burst };
    RateLimiter::new(settings).map(|_| settings).map_err(|error| error.to_string())
}
