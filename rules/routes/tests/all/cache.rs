//! The rules of the response cache.

use crate::{fields, route};
use http::StatusCode;
use quorate_base::{Dice, Instant};
use quorate_routes::cache::{Exchange, Lookup, ResponseCache, Stored};
use std::time::Duration;

const DATE: &str = "date: Thu, 01 Jan 1970 10:00:00 GMT";

fn at(seconds: u64) -> Instant {
    Instant::from_millis(seconds * 1_000)
}

fn exchange(asked: Instant, received: Instant) -> Exchange {
    Exchange::new(asked, received, Duration::from_secs(36_000))
}

fn stored(request: &str, response: &str) -> Option<Stored> {
    let response = fields(&format!("{DATE} | {response}"));
    let mut stored =
        Stored::new(&fields(request), StatusCode::OK, &response, exchange(at(0), at(0)))?;
    stored.body = "0123456789".into();
    Some(stored)
}

#[test]
fn an_answer_is_fresh_for_as_long_as_its_fields_say() {
    for (request, response, seconds) in [
        ("", "cache-control: max-age=60", Some(60)),
        ("", "cache-control: Max-Age=\"60\", S-MAXAGE=5", Some(5)),
        ("", "cache-control: x=\"a, max-age=9\", max-age=60 | age: 50", Some(10)),
        ("", "cache-control: max-age=-1", Some(0)),
        ("", "expires: Thu, 01 Jan 1970 10:00:30 GMT", Some(30)),
        ("", "expires: 0", Some(0)),
        ("", "last-modified: Thu, 01 Jan 1970 09:50:00 GMT", Some(60)),
        ("cookie: id=1", "last-modified: Thu, 01 Jan 1970 09:50:00 GMT", None),
        ("", "cache-control: no-cache, max-age=60", Some(0)),
        ("", "content-type: text/html", None),
        ("", "cache-control: private, max-age=60", None),
        ("", "cache-control: max-age=60 | set-cookie: id=1", None),
        ("", "cache-control: max-age=60 | vary: a, *", None),
        ("cache-control: no-store", "cache-control: max-age=60", None),
        ("authorization: x", "cache-control: max-age=60", None),
        ("authorization: x", "cache-control: public, max-age=60", Some(60)),
    ] {
        let end = |it: Stored| (0..).find(|time| !it.is_fresh(at(*time), &fields(""))).unwrap();
        assert_eq!(stored(request, response).map(end), seconds, "{request} | {response}");
    }
}

#[test]
fn a_request_gets_the_part_that_it_asks_for() {
    let stored = stored("", "cache-control: max-age=60 | etag: \"a\"").unwrap();
    for (request, status, body) in [
        ("", 200, "0123456789"),
        ("if-none-match: \"b\", W/\"a\"", 304, ""),
        ("if-none-match: \"b\"", 200, "0123456789"),
        ("range: bytes=2-4", 206, "234"),
        ("range: bytes=-2", 206, "89"),
        ("range: bytes=8-99 | if-range: \"a\"", 206, "89"),
        ("range: bytes=8- | if-range: \"b\"", 200, "0123456789"),
        ("range: bytes=10-", 200, "0123456789"),
    ] {
        let answer = stored.answer(at(7), &fields(request));
        assert_eq!((answer.status().as_u16(), &answer.body()[..]), (status, body.as_bytes()));
        assert_eq!(answer.headers()["age"], "7");
    }
}

#[test]
fn an_expired_answer_is_revalidated_or_replaces_an_error() {
    let old = stored("", "cache-control: max-age=1 | etag: \"a\"").unwrap();
    let mut question = fields("if-none-match: \"b\"");
    assert!(old.revalidate(&mut question) && question == fields("if-none-match: \"a\""));
    let news = fields("cache-control: max-age=60 | content-length: 0");
    let (new, may_stay) = old.refreshed(&fields(""), &news, exchange(at(9), at(9)));
    assert!(may_stay && new.is_fresh(at(68), &fields("")));
    assert_eq!(new.answer(at(9), &fields("")).headers()["content-length"], "10");
    let minute = Duration::from_secs(60);
    assert!(old.may_replace_error(at(60), minute) && !old.may_replace_error(at(61), minute));
    let strict = stored("", "cache-control: max-age=1, must-revalidate").unwrap();
    assert!(!strict.may_replace_error(at(2), minute));
}

/// Loads and writes of three URLs overlap. No hit has another encoding than its request, or is older than a write.
pub fn law(seed: u64) -> Result<(), String> {
    let mut cache = ResponseCache::new(&route("a", "to x; cache 1MiB"), seed).unwrap();
    let (mut dice, mut versions, mut loads, mut hits) = (Dice::new(seed), [0; 3], Vec::new(), 0);
    for now in (1..500).map(Instant::from_millis) {
        let (url, encoding) = (dice.below(3) as usize, ["gzip", "br"][dice.below(2) as usize]);
        let (key, request) =
            (format!("http://a/{url}"), fields(&format!("accept-encoding: {encoding}")));
        let current = format!("{url} {encoding} {}", versions[url]);
        match (dice.below(10), cache.lookup(now, &key, &request)) {
            (0, _) => {
                versions[url] += 1;
                cache.invalidate(now, key, &fields(""));
            }
            (1..4, _) if !loads.is_empty() => {
                let (key, request, asked, body): (_, _, _, String) =
                    loads.swap_remove(dice.below(loads.len() as u64) as usize);
                let head = fields("cache-control: max-age=600 | vary: Accept-Encoding");
                let mut new =
                    Stored::new(&request, StatusCode::OK, &head, exchange(asked, now)).unwrap();
                new.body = body.into();
                cache.insert(now, key, &request, Some(new.into()));
            }
            (_, Lookup::Found(found)) if found.body == current => hits += 1,
            (_, Lookup::Found(found)) => return Err(format!("{:?} for {current}", found.body)),
            _ => loads.push((key, request, now, current)),
        }
    }
    if hits > 0 { Ok(()) } else { Err("nothing was served from the cache".into()) }
}
