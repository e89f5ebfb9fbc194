//! A stored answer: whether it may be stored, how long it is fresh, and what a request gets of it.

use super::control::{Control, date, seconds};
use crate::headers::items;
use bytes::Bytes;
use http::header::{self, HeaderMap, HeaderName, HeaderValue};
use http::{Response, StatusCode};
use quorate_base::{Instant, mutant};
use std::time::Duration;

/// The longest freshness of an answer that has only `Last-Modified`.
const LONGEST_GUESS: Duration = Duration::from_secs(3_600);

/// When an answer was asked for and when it has come.
#[derive(Clone, Copy, Debug)]
pub struct Exchange {
    asked: Instant,
    received: Instant,
    time_of_day: Duration,
}

impl Exchange {
    /// `time_of_day` is that of `received`, since 1970.
    pub fn new(asked: Instant, received: Instant, time_of_day: Duration) -> Exchange {
        Exchange { asked, received, time_of_day }
    }
}

/// An answer to a GET that a shared cache may keep.
#[derive(Clone, Debug)]
pub struct Stored {
    status: StatusCode,
    headers: HeaderMap,
    /// The whole body. The host sets it before it inserts the answer.
    pub body: Bytes,
    /// The fields of the request that `Vary` names, each with its items.
    varies: Vec<(HeaderName, Option<Vec<u8>>)>,
    control: Control,
    pub(super) asked: Instant,
    received: Instant,
    initial_age: Duration,
    lifetime: Duration,
}

/// All fields with a name as one text, without the spaces around commas.
fn normalized(headers: &HeaderMap, name: &HeaderName) -> Option<Vec<u8>> {
    let lines = headers.get_all(name).into_iter();
    let items = lines.flat_map(|line| line.as_bytes().split(|it| *it == b','));
    let items: Vec<_> = items.map(<[u8]>::trim_ascii).collect();
    (!items.is_empty()).then(|| items.join(&b','))
}

impl Stored {
    /// The head of an answer, if it may be stored (RFC 9111, section 3). An answer that sets a cookie must say
    /// `public`.
    pub fn new(
        request: &HeaderMap,
        status: StatusCode,
        headers: &HeaderMap,
        Exchange { asked, received, time_of_day }: Exchange,
    ) -> Option<Stored> {
        let control = Control::of(headers);
        let is_shared = control.public || control.must_revalidate || control.s_maxage.is_some();
        let is_personal = request.contains_key(header::AUTHORIZATION) && !is_shared
            || headers.contains_key(header::SET_COOKIE) && !control.public;
        let is_whole = !matches!(status.as_u16(), ..200 | 206 | 304 | 412 | 416);
        let is_forbidden = control.no_store || control.private || Control::of(request).no_store;
        let is_unknown = control.must_understand && status.canonical_reason().is_none();
        if is_forbidden || is_personal || is_unknown || !is_whole {
            return None;
        }
        let created = date(headers, header::DATE).unwrap_or(time_of_day);
        let expires = || date(headers, header::EXPIRES).unwrap_or_default().saturating_sub(created);
        let stated = control.s_maxage.or(control.max_age);
        let stated = stated.or_else(|| headers.contains_key(header::EXPIRES).then(expires));
        let is_lasting = matches!(
            status.as_u16(),
            200 | 203 | 204 | 300 | 301 | 308 | 404 | 405 | 410 | 414 | 501
        );
        let guessed = || {
            let modified = date(headers, header::LAST_MODIFIED);
            let guess = modified.map(|at| (created.saturating_sub(at) / 10).min(LONGEST_GUESS));
            let guess = guess.or(headers.get(header::ETAG).map(|_| Duration::ZERO));
            guess.filter(|_| control.public || is_lasting && !request.contains_key(header::COOKIE))
        };
        let lifetime = stated.or_else(guessed)?;
        let name = |it: &str| it.parse::<HeaderName>().ok().filter(|_| it != "*");
        let varies = items(headers, &header::VARY).map(name).collect::<Option<Vec<_>>>()?;
        // An age that cannot be read may be any age.
        let age = items(headers, &header::AGE).next().map(|it| seconds(it).unwrap_or(lifetime));
        // `Date` has whole seconds, so a fraction of a second says nothing.
        let apparent_age = Duration::from_secs(time_of_day.saturating_sub(created).as_secs());
        // Copies, because the values share the memory of a connection's buffer.
        let copy = |(name, value): (&HeaderName, &HeaderValue)| {
            Some((name.clone(), HeaderValue::from_bytes(value.as_bytes()).ok()?))
        };
        Some(Stored {
            status,
            headers: headers.iter().filter_map(copy).collect(),
            body: Bytes::new(),
            varies: varies.into_iter().map(|it| (it.clone(), normalized(request, &it))).collect(),
            control,
            asked,
            received,
            initial_age: apparent_age.max(age.unwrap_or_default() + received.since(asked)),
            lifetime: if control.no_cache { Duration::ZERO } else { lifetime },
        })
    }

    pub(super) fn bytes(&self) -> u64 {
        let fields =
            self.headers.iter().map(|(name, value)| 128 + name.as_str().len() + value.len());
        let varies = self.varies.iter().map(|(_, value)| 64 + value.as_ref().map_or(0, Vec::len));
        (400 + self.body.len() + fields.chain(varies).sum::<usize>()) as u64
    }

    pub(super) fn is_for(&self, request: &HeaderMap) -> bool {
        self.varies.iter().all(|(name, value)| normalized(request, name) == *value)
            || mutant!(ROUTES_1206_VARY_IGNORED)
    }

    fn age(&self, now: Instant) -> Duration {
        self.initial_age + now.since(self.received)
    }

    fn may_be_stale(&self) -> bool {
        let Control { no_cache, must_revalidate, proxy_revalidate, s_maxage, .. } = self.control;
        !(no_cache || must_revalidate || proxy_revalidate || s_maxage.is_some())
    }

    /// Whether a request may have it without asking an instance.
    pub fn is_fresh(&self, now: Instant, request: &HeaderMap) -> bool {
        let (wishes, age) = (Control::of(request), self.age(now));
        let tolerated = wishes.max_stale.filter(|_| self.may_be_stale()).unwrap_or_default();
        !wishes.no_cache
            && wishes.max_age.is_none_or(|most| age < most)
            && age + wishes.min_fresh.unwrap_or_default() < self.lifetime + tolerated
    }

    /// Whether it may replace an error, if the route allows this much staleness.
    pub fn may_replace_error(&self, now: Instant, allowed: Duration) -> bool {
        let allowed = allowed.max(self.control.stale_if_error.unwrap_or_default());
        let allowed = if self.may_be_stale() { allowed } else { Duration::ZERO };
        self.age(now) < self.lifetime + allowed
    }

    /// Turns a request into the question whether this answer is still valid. False if it has no validator.
    pub fn revalidate(&self, request: &mut HeaderMap) -> bool {
        let pairs = [
            (header::ETAG, header::IF_NONE_MATCH),
            (header::LAST_MODIFIED, header::IF_MODIFIED_SINCE),
        ];
        let has_validator = pairs.iter().any(|(validator, _)| self.headers.contains_key(validator));
        for (validator, condition) in pairs.into_iter().filter(|_| has_validator) {
            request.remove(&condition);
            request.extend(self.headers.get(validator).map(|value| (condition, value.clone())));
        }
        has_validator
    }

    /// The answer with the fields of a 304, and whether it may still be stored.
    pub fn refreshed(
        &self,
        request: &HeaderMap,
        fields: &HeaderMap,
        exchange: Exchange,
    ) -> (Stored, bool) {
        let (mut headers, mut fields) = (self.headers.clone(), fields.clone());
        headers.remove(header::AGE);
        headers.remove(header::SET_COOKIE);
        // These describe the stored bytes.
        for name in ["content-length", "content-encoding", "content-range", "content-md5", "etag"] {
            fields.remove(name);
        }
        headers.extend(fields);
        match Stored::new(request, self.status, &headers, exchange) {
            Some(stored) => (Stored { body: self.body.clone(), ..stored }, true),
            None => (Stored { headers, received: exchange.received, ..self.clone() }, false),
        }
    }

    /// The answer to a request: all of it, one range, or 304.
    pub fn answer(&self, now: Instant, request: &HeaderMap) -> Response<Bytes> {
        let (mut status, mut headers, mut body) =
            (self.status, self.headers.clone(), self.body.clone());
        headers.insert(header::AGE, self.age(now).as_secs().into());
        if status == StatusCode::OK && self.is_known_to(request) {
            (status, body) = (StatusCode::NOT_MODIFIED, Bytes::new());
            headers.remove(header::CONTENT_LENGTH);
        } else if status != StatusCode::NO_CONTENT {
            if let Some((first, last)) = self.range(request).filter(|_| status == StatusCode::OK) {
                let range = format!("bytes {first}-{last}/{}", body.len());
                headers.insert(header::CONTENT_RANGE, range.try_into().expect("only ASCII"));
                (status, body) = (StatusCode::PARTIAL_CONTENT, body.slice(first..=last));
            }
            headers.entry(header::CONTENT_LENGTH).or_insert_with(|| body.len().into());
            if body.len() != self.body.len() {
                headers.insert(header::CONTENT_LENGTH, body.len().into());
            }
        }
        let mut response = Response::new(body);
        (*response.status_mut(), *response.headers_mut()) = (status, headers);
        response
    }

    /// Whether the conditions of a request say that its client has this answer.
    fn is_known_to(&self, request: &HeaderMap) -> bool {
        if request.contains_key(header::IF_NONE_MATCH) {
            let own = self.headers.get(header::ETAG).and_then(|it| it.to_str().ok());
            let own = own.map(|it| it.trim_start_matches("W/"));
            let mut tags = items(request, &header::IF_NONE_MATCH);
            return tags.any(|tag| tag == "*" || Some(tag.trim_start_matches("W/")) == own);
        }
        let known = date(request, header::IF_MODIFIED_SINCE);
        known.is_some_and(|known| {
            date(&self.headers, header::LAST_MODIFIED).is_some_and(|at| at <= known)
        })
    }

    /// The first and the last byte that a request asks for. Any other kind of range gets the whole body.
    fn range(&self, request: &HeaderMap) -> Option<(usize, usize)> {
        let range = request.get(header::RANGE)?.to_str().ok()?.strip_prefix("bytes=")?;
        let is_own = |it: &HeaderValue| {
            it.as_bytes().starts_with(b"\"") && self.headers.get(header::ETAG) == Some(it)
        };
        let end = self.body.len().checked_sub(1)?;
        let (first, last) = match range.split_once('-')? {
            ("", length) => (self.body.len().saturating_sub(length.parse().ok()?), end),
            (first, "") => (first.parse().ok()?, end),
            (first, last) => (first.parse().ok()?, end.min(last.parse().ok()?)),
        };
        (first <= last && request.get(header::IF_RANGE).is_none_or(is_own)).then_some((first, last))
    }
}
