//! All tests of the crate, in one program.

mod cache;
mod laws;
mod routes;
mod world;

use http::request::Parts;
use quorate_routes::Route;

/// A route from settings such as `path /api; to web`.
fn route(name: &str, settings: &str) -> Route {
    try_route(name, settings).unwrap()
}

fn try_route(name: &str, settings: &str) -> Result<Route, String> {
    Route::new(name, settings.split("; ").map(|it| it.split_once(' ').unwrap()))
}

/// Fields such as `a: 1 | b: 2`.
fn fields(text: &str) -> http::HeaderMap {
    let pairs = text.split(" | ").filter_map(|it| it.split_once(": "));
    pairs.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()
}

fn request(method: &str, url: &str, headers: &str) -> Parts {
    let request = http::Request::builder().method(method).uri(url).body(()).unwrap();
    let mut parts = request.into_parts().0;
    parts.headers = fields(headers);
    parts
}
