//! The settings of a route: one table for flags, files and stored routes, and the notations of their values.

use std::time::Duration;

/// A setting of a route.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Setting {
    /// The flag without its hyphens, which is also the key in a file.
    pub name: &'static str,
    /// The name of its value in the help. Empty for a switch, whose value is `true` or `false`.
    pub value: &'static str,
    /// Whether it may be given several times.
    pub repeats: bool,
    /// What it means.
    pub help: &'static str,
}

const fn once(name: &'static str, value: &'static str, help: &'static str) -> Setting {
    Setting { name, value, repeats: false, help }
}

const fn many(name: &'static str, value: &'static str, help: &'static str) -> Setting {
    Setting { name, value, repeats: true, help }
}

/// All settings.
#[rustfmt::skip]
pub const SETTINGS: &[Setting] = &[
    many("host", "HOST", "Only requests for this host; *.HOST for all below it"),
    once("path", "PREFIX", "Only paths that begin with these segments"),
    many("method", "METHOD", "Only requests with this method; GET includes HEAD"),
    many("header", "NAME[: VALUE]", "Only requests with this header"),
    many("to", "TARGET[=WEIGHT]", "SERVICE, TAG.SERVICE, or HOST:PORT with commas; several share the requests"),
    once("strip-prefix", "", "Remove the prefix from the path"),
    many("set-header", "NAME: VALUE", "Set a header of the request; an empty value removes it"),
    many("set-response-header", "NAME: VALUE", "Set a header of the answer; an empty value removes it"),
    once("http2", "", "Speak HTTP/2 with the instances, which gRPC calls always do"),
    once("tls", "", "Speak TLS with the instances"),
    once("balance", "POLICY", "latency (default), round-robin, weighted, least-connections, hash-address, \
        hash-header:NAME or hash-cookie:NAME"),
    once("slow-start", "TIME", "Raise the share of a new instance over this time"),
    once("eject-after", "COUNT", "Eject an instance after so many failures in a row [default: 5]"),
    once("eject-for", "TIME", "The time until an ejected instance is tried again [default: 10s]"),
    once("timeout", "TIME", "The time until an answer begins [default: 30s; none for gRPC]"),
    once("attempt-timeout", "TIME", "The same for one attempt"),
    once("attempts", "COUNT", "How often an idempotent request may be sent [default: 3]"),
    once("breaker", "TIME", "Refuse requests for this time when most of the last 10 to 20 got 502, 503 or 504"),
    once("max-requests", "COUNT", "Refuse a request while so many are running"),
    once("rate", "COUNT/TIME", "The requests that each client may send, such as 100/s"),
    once("burst", "COUNT", "How many of them may come at once [default: all]"),
    once("fallback", "TEXT", "Answer GET with this text when no instance does"),
    once("cache", "SIZE", "Keep answers in this much memory, such as 64MiB"),
    once("eviction", "POLICY", "s3-fifo (default), lru or lfu"),
    once("stale", "TIME", "When no instance answers, serve answers that expired up to this long ago"),
    once("auth", "KIND", "Callers need a bearer token: token (of a login to Quorate) or jwt"),
    once("jwt-issuer", "TEXT", "The claim iss must be this"),
    once("jwt-audience", "TEXT", "The claim aud must contain this"),
];

/// A number with one of these units.
fn scaled(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|it: char| !it.is_ascii_digit())?);
    let (_, factor) = units.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim()))?;
    number.parse::<u64>().ok()?.checked_mul(*factor)
}

pub fn time(text: &str) -> Result<Duration, String> {
    const DAY: u64 = 86_400_000;
    let units = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", DAY)];
    let millis = scaled(text, &units).filter(|it| (1..=30 * DAY).contains(it));
    let wrong = "write a time from 1ms to 30d, such as 250ms or 10s";
    Ok(Duration::from_millis(millis.ok_or(wrong)?))
}

pub fn size(text: &str) -> Result<u64, String> {
    let binary = [("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30)];
    let decimal = [("KB", 1_000), ("MB", 1_000_000), ("GB", 1_000_000_000)];
    let bytes = scaled(text, &[binary, decimal].concat());
    let bytes = bytes.filter(|it| (64 << 10..=1 << 40).contains(it));
    Ok(bytes.ok_or("write a size from 64KiB to 1024GiB, such as 64MiB")?)
}

pub fn count(text: &str, most: u32) -> Result<u32, String> {
    let number = text.parse().ok().filter(|it| (1..=most).contains(it));
    number.ok_or_else(|| format!("write a number from 1 to {most}"))
}

pub fn switch(text: &str) -> Result<bool, String> {
    Ok(text.to_ascii_lowercase().parse().map_err(|_| "write true or false")?)
}
