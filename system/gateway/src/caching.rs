//! Answers from the cache of a route, and fills it.

use crate::basics::{lock, now};
use crate::body::Download;
use crate::failure::Failure;
use crate::fill::{Fill, Load};
use crate::forward::Exchange;
use crate::live::Store;
use crate::upload::Upload;
use http::{HeaderValue, Method, Response, StatusCode, header};
use http_body::Body as _;
use quorate_routes::cache::{self, Lookup, Stored};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;

/// How long a request waits for the load of another one, whose client may read slowly.
const WAIT: Duration = Duration::from_secs(5);

/// What the cache has for a request that it cannot answer by itself.
struct Miss {
    expired: Option<Arc<Stored>>,
    /// Other requests wait for the load of this one.
    waiters: Option<watch::Sender<()>>,
}

/// Answers a request of a route that has a cache.
pub async fn answer(
    exchange: &mut Exchange<'_>,
    store: Arc<Mutex<Store>>,
    body: Upload,
) -> Result<Response<Download>, Failure> {
    let (key, method) = (cache::key(&exchange.request), exchange.request.method.clone());
    if !matches!(method, Method::GET | Method::HEAD) || !body.is_end_stream() {
        return pass_by(exchange, (&store, key), body).await;
    }
    let Miss { expired, waiters } = match find(exchange, &store, &key).await {
        Ok(fresh) => return Ok(serve(exchange, &fresh, "hit")),
        Err(miss) => miss,
    };
    exchange.record.cache = Some("miss");
    if cache::is_only_for_the_cache(&exchange.request.headers) {
        return Err(Failure::new(504, "not-cached", "the cache has no fresh answer"));
    }
    let load = Load::new(store, key, exchange.request.headers.clone(), waiters);
    let asks_again =
        expired.as_ref().is_some_and(|it| it.revalidate(&mut exchange.request.headers));
    let asked = now();
    let result = exchange.forward(body).await;
    exchange.request.headers.clone_from(&load.request);
    let times = cache::Exchange::new(asked, now(), quorate_env::time_of_day());
    let status = result.as_ref().map(Response::status);
    let has_failed =
        status.map_or_else(Failure::is_outage, |it| matches!(it.as_u16(), 500 | 502..=504));
    match (expired, result) {
        (Some(old), result)
            if has_failed && old.may_replace_error(now(), exchange.live.route.stale) =>
        {
            exchange.record.error = result.err().map(|failure| failure.code);
            exchange.record.degraded = Some("stale");
            Ok(serve(exchange, &old, "stale"))
        }
        (Some(old), Ok(response))
            if asks_again && response.status() == StatusCode::NOT_MODIFIED =>
        {
            let (new, may_stay) = old.refreshed(&load.request, response.headers(), times);
            let new = Arc::new(new);
            load.end(may_stay.then(|| new.clone()));
            Ok(serve(exchange, &new, "revalidated"))
        }
        (_, result) => {
            let mut response = result?;
            let is_partial =
                matches!(response.status().as_u16(), 206 | 304) || method == Method::HEAD;
            match Stored::new(&load.request, response.status(), response.headers(), times) {
                Some(head) if !is_partial => {
                    response.body_mut().fill = Some(Fill { load, head }.into())
                }
                // The answer says nothing about the one that is stored.
                _ if is_partial || has_failed => {}
                _ => load.end(None),
            }
            response
                .headers_mut()
                .append("cache-status", HeaderValue::from_static("quorate; fwd=miss"));
            Ok(response)
        }
    }
}

/// Forwards a request that is no plain read. A write that may have been carried out removes the answers of its URL.
async fn pass_by(
    exchange: &mut Exchange<'_>,
    (store, key): (&Mutex<Store>, String),
    body: Upload,
) -> Result<Response<Download>, Failure> {
    let result = exchange.forward(body).await;
    let fields = match &result {
        _ if exchange.request.method.is_safe() => None,
        Ok(response) => (!response.status().is_client_error()).then(|| response.headers().clone()),
        Err(failure) => failure.is_in_doubt.then(Default::default),
    };
    fields.into_iter().for_each(|it| lock(store).answers.invalidate(now(), key.clone(), &it));
    result
}

/// A fresh answer. If another request is loading the URL, this one waits for it once.
async fn find(
    exchange: &Exchange<'_>,
    store: &Mutex<Store>,
    key: &String,
) -> Result<Arc<Stored>, Miss> {
    let (request, mut has_waited) = (&exchange.request, false);
    loop {
        let mut load = {
            let mut store = lock(store);
            let expired = match store.answers.lookup(now(), key, &request.headers) {
                Lookup::Found(found) if found.is_fresh(now(), &request.headers) => {
                    return Ok(found);
                }
                Lookup::Found(expired) => Some(expired),
                Lookup::Missing => None,
                _ => return Err(Miss { expired: None, waiters: None }),
            };
            match store.loads.get(key) {
                _ if has_waited || request.headers.contains_key(header::RANGE) => {
                    return Err(Miss { expired, waiters: None });
                }
                Some(load) => load.clone(),
                None if cache::is_only_for_the_cache(&request.headers) => {
                    return Err(Miss { expired, waiters: None });
                }
                None => {
                    let (waiters, load) = watch::channel(());
                    store.loads.insert(key.clone(), load);
                    return Err(Miss { expired, waiters: Some(waiters) });
                }
            }
        };
        let _ = tokio::time::timeout(WAIT, load.changed()).await;
        has_waited = true;
    }
}

fn serve(exchange: &mut Exchange<'_>, stored: &Stored, how: &'static str) -> Response<Download> {
    exchange.record.cache = Some(how);
    let mut response = stored.answer(now(), &exchange.request.headers);
    let status = match how {
        "hit" => "quorate; hit",
        "stale" => "quorate; hit; detail=stale",
        _ => "quorate; fwd=stale; fwd-status=304",
    };
    response.headers_mut().append("cache-status", HeaderValue::from_static(status));
    response.map(Download::from)
}
