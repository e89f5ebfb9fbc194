//! Reads the fields that control a cache.

use http::header::{CACHE_CONTROL, HeaderMap, HeaderName};
use std::time::{Duration, UNIX_EPOCH};

/// The directives of `Cache-Control`. A directive that names fields counts for the whole answer.
#[derive(Clone, Copy, Default, Debug)]
pub struct Control {
    pub no_store: bool,
    pub no_cache: bool,
    pub private: bool,
    pub public: bool,
    pub must_revalidate: bool,
    pub proxy_revalidate: bool,
    pub must_understand: bool,
    pub only_if_cached: bool,
    pub max_age: Option<Duration>,
    pub s_maxage: Option<Duration>,
    pub max_stale: Option<Duration>,
    pub min_fresh: Option<Duration>,
    pub stale_if_error: Option<Duration>,
}

/// A number of seconds, limited to 2^31 as RFC 9111 says.
pub fn seconds(text: &str) -> Option<Duration> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| Duration::from_secs(text.parse().unwrap_or(u64::MAX).min(1 << 31)))
}

/// The time in a field, since 1970.
pub fn date(headers: &HeaderMap, name: HeaderName) -> Option<Duration> {
    let time = httpdate::parse_http_date(headers.get(name)?.to_str().ok()?).ok()?;
    time.duration_since(UNIX_EPOCH).ok()
}

impl Control {
    pub fn of(headers: &HeaderMap) -> Control {
        let mut control = Control::default();
        for line in headers.get_all(CACHE_CONTROL) {
            let (line, mut is_quoted) = (String::from_utf8_lossy(line.as_bytes()), false);
            let is_separator = |letter| {
                is_quoted ^= letter == '"';
                letter == ',' && !is_quoted
            };
            line.split(is_separator).for_each(|directive| control.read(directive.trim()));
        }
        control
    }

    fn read(&mut self, directive: &str) {
        let (name, value) = directive.split_once('=').unwrap_or((directive, ""));
        // An invalid time is no time, and of several times the shortest counts.
        let time = seconds(value.trim_matches('"')).unwrap_or_default();
        let shortest = |known: Option<Duration>| Some(known.map_or(time, |it| it.min(time)));
        match &*name.to_ascii_lowercase() {
            "no-store" => self.no_store = true,
            "no-cache" => self.no_cache = true,
            "private" => self.private = true,
            "public" => self.public = true,
            "must-revalidate" => self.must_revalidate = true,
            "proxy-revalidate" => self.proxy_revalidate = true,
            "must-understand" => self.must_understand = true,
            "only-if-cached" => self.only_if_cached = true,
            "max-age" => self.max_age = shortest(self.max_age),
            "s-maxage" => self.s_maxage = shortest(self.s_maxage),
            "max-stale" if value.is_empty() => self.max_stale = seconds("4294967296"),
            "max-stale" => self.max_stale = Some(time),
            "min-fresh" => self.min_fresh = Some(time),
            "stale-if-error" => self.stale_if_error = Some(time),
            _ => {}
        }
    }
}
