//! Finds the route of a request.

use crate::{Route, headers, path};
use http::Method;
use http::request::Parts;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Routes, each with a value of the host.
///
/// The most exact host wins, then the longest path, then the route with most other conditions, then the first name.
#[derive(Debug)]
pub struct Table<T> {
    routes: Vec<(Arc<Route>, T)>,
    /// The routes of each host, in the order in which they are tried. A wildcard stands without its star, and the empty
    /// host has the routes for all hosts.
    by_host: BTreeMap<String, Vec<usize>>,
}

impl<T> Default for Table<T> {
    fn default() -> Table<T> {
        Table::new(Vec::new())
    }
}

impl<T> Table<T> {
    /// A table of these routes.
    pub fn new(mut routes: Vec<(Arc<Route>, T)>) -> Table<T> {
        routes.sort_by_cached_key(|(route, _)| {
            let conditions = route.headers.len() + usize::from(!route.methods.is_empty());
            (Reverse((route.path.len(), conditions)), route.name.clone())
        });
        let mut by_host = BTreeMap::<_, Vec<_>>::new();
        for (index, (route, _)) in routes.iter().enumerate() {
            let hosts = route.hosts.iter().map(|host| host.trim_start_matches('*'));
            for host in hosts.chain(route.hosts.is_empty().then_some("")) {
                by_host.entry(host.to_owned()).or_default().push(index);
            }
        }
        Table { routes, by_host }
    }

    /// All routes.
    pub fn routes(&self) -> &[(Arc<Route>, T)] {
        &self.routes
    }

    /// The route of a request.
    pub fn find(&self, request: &Parts) -> Option<&(Arc<Route>, T)> {
        let host = headers::host_name(request);
        let indexes = patterns(&host).filter_map(|it| self.by_host.get(it)).flatten();
        indexes.map(|index| &self.routes[*index]).find(|it| mismatch(&it.0, request).is_none())
    }

    /// The name of each route that does not get a request, with the reason.
    pub fn explain(&self, request: &Parts) -> Vec<(&str, &'static str)> {
        let (host, winner) = (headers::host_name(request), self.find(request));
        let reason = |route: &Route| {
            let has = |it| route.hosts.iter().any(|host| host.trim_start_matches('*') == it);
            match route.hosts.is_empty() || patterns(&host).any(has) {
                true => mismatch(route, request).unwrap_or("it matches, but is less exact"),
                false => "another host",
            }
        };
        let others =
            self.routes.iter().filter(|it| winner.is_none_or(|won| won.0.name != it.0.name));
        others.map(|(route, _)| (&*route.name, reason(route))).collect()
    }
}

/// The keys of `by_host` that match a host, the most exact first.
fn patterns(host: &str) -> impl Iterator<Item = &str> {
    let wildcards = host.match_indices('.').map(|(at, _)| &host[at..]);
    [host].into_iter().chain(wildcards).chain([""])
}

/// The condition of a route, other than the host, that a request does not meet.
fn mismatch(route: &Route, request: &Parts) -> Option<&'static str> {
    let has = |(name, wanted): &crate::route::Field| {
        let mut values = request.headers.get_all(name).iter();
        values.any(|value| wanted.as_ref().is_none_or(|wanted| wanted == value))
    };
    let allows =
        |it: &Method| *it == request.method || *it == Method::GET && request.method == Method::HEAD;
    if path::after(&route.path, request.uri.path()).is_none() {
        Some("another path")
    } else if !route.methods.is_empty() && !route.methods.iter().any(allows) {
        Some("another method")
    } else {
        (!route.headers.iter().all(has)).then_some("a header is missing or differs")
    }
}
