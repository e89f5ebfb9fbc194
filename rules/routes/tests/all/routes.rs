//! Settings, the choice of a route, and the fields that are passed on.

use crate::{fields, request, route, try_route};
use quorate_routes::headers::{self, Hop};
use quorate_routes::{Route, SETTINGS, Table, is_ambiguous};
use std::net::IpAddr;

#[test]
fn a_wrong_setting_is_named_with_its_value_and_what_is_allowed() {
    for (settings, said) in [
        ("path /a", "needs a target"),
        ("to web=0", "needs a target"),
        ("to http://web:80", "to \"http://web:80\": write SERVICE"),
        ("to 10.0.0.1", "HOST:PORT"),
        ("to web; hots a", "hots \"a\": there is no such setting"),
        ("to web; host a:80", "without a port"),
        ("to web; path api", "such as /api/v1"),
        ("to web; path /a/*", "covers all paths below"),
        ("to web; path /a; path /b", "given 2 times"),
        ("to web; timeout 5", "from 1ms to 30d"),
        ("to web; attempts 11", "from 1 to 10"),
        ("to web; cache 1KiB", "from 64KiB"),
        ("to web; stale 1m", "needs the setting cache"),
        ("to web; rate fast", "such as 100/s"),
        ("to web; balance random", "round-robin"),
        ("to web; jwt-issuer me", "needs `auth jwt`"),
        ("to web; set-header nocolon", "or as NAME: to remove it"),
        ("to web; set-header Transfer-Encoding: chunked", "belongs to a connection"),
    ] {
        let error = try_route("shop", settings).unwrap_err();
        assert!(error.contains(said) && error.contains("route shop"), "{settings}: {error}");
    }
    assert!(try_route("a b", "to web").unwrap_err().contains("\"a b\" cannot be the name"));
}

#[test]
fn a_route_with_every_setting_is_stored_and_read_back() {
    let all = route(
        "all",
        "to canary.web=5; to a:1,[::1]:2; host *.a; path /b; method get; header X; strip-prefix true; \
         set-header Y: 茶; set-response-header Server:; http2 true; tls false; balance hash-cookie:id; \
         slow-start 1m; eject-after 2; eject-for 1s; timeout 2s; attempt-timeout 1s; attempts 2; breaker 5s; \
         max-requests 9; burst 3; rate 5/10m; fallback {}; cache 1MiB; eviction lru; stale 1h; \
         jwt-issuer i; jwt-audience a; auth jwt",
    );
    assert!(SETTINGS.iter().all(|it| all.settings.iter().any(|(key, _)| key == it.name)));
    assert_eq!(Route::from_stored("all", &all.stored()).unwrap().settings, all.settings);
    assert!(Route::from_stored("x", r#"{"to": "web", "attempts": 2, "tls": true}"#).unwrap().tls);
}

#[test]
fn the_most_exact_route_wins() {
    let routes = [
        ("any", "to x"),
        ("below", "host *.example.com; to x"),
        ("host", "host Example.com; to x"),
        ("api", "host example.com; path /api/; to x"),
        ("writes", "host example.com; path /api; method POST; to x"),
        ("beta", "host example.com; path /api/v2; header Beta: 1; to x"),
        ("tea", "path /茶; to x"),
    ];
    let table = Table::new(routes.map(|(name, it)| (route(name, it).into(), ())).into());
    for (method, url, headers, expected) in [
        ("GET", "/", "host: other", "any"),
        ("GET", "/", "host: a.b.example.com", "below"),
        ("GET", "/", "host: notexample.com", "any"),
        ("GET", "/", "host: EXAMPLE.com.:8443", "host"),
        ("GET", "https://example.com:443/api", "host: other", "api"),
        ("GET", "/apis", "host: example.com", "host"),
        ("GET", "//./%61pi;x/y", "host: example.com", "api"),
        ("GET", "/api%2Fy", "host: example.com", "host"),
        ("POST", "/api/v2", "host: example.com | beta: 2", "writes"),
        ("POST", "/api/v2", "host: example.com | beta: 1", "beta"),
        ("GET", "/%E8%8C%B6", "host: [::1]:80", "tea"),
    ] {
        let found = table.find(&request(method, url, headers)).unwrap();
        assert_eq!(found.0.name, expected, "{method} {url} {headers}");
    }
    let others = table.explain(&request("GET", "http://example.com/api", ""));
    assert!(others.contains(&("writes", "another method")) && others.len() == 6);
    assert!(others.contains(&("below", "another host")));
    assert!(others.contains(&("host", "it matches, but is less exact")));
}

#[test]
fn a_stripped_path_keeps_its_bytes_and_no_path_climbs() {
    let api = route("api", "path /api; strip-prefix true; to x");
    assert_eq!(api.forwarded_path("/api/queues/%2F/a%20b//"), "/queues/%2F/a%20b//");
    assert_eq!(api.forwarded_path("/api"), "");
    let climbing = ["/a/../b", "/a/%2e%2E/b", "/a/..%2Fb", "/a/..;/b", "/a/..%5Cb", "/.."];
    assert!(climbing.into_iter().all(is_ambiguous));
    assert!(!["/a/%2F", "/a..b", "/compare/a...b", "/..a"].into_iter().any(is_ambiguous));
}

#[test]
fn only_listed_proxies_name_the_client() {
    let ip = |text: &str| text.parse::<IpAddr>().unwrap();
    let is_trusted = |it: IpAddr| it.to_string().starts_with("10.");
    let chain = fields("x-forwarded-for: 1.1.1.1, 2.2.2.2 | x-forwarded-for: 10.0.0.2");
    assert_eq!(headers::client(&chain, ip("10.0.0.1"), is_trusted), ip("2.2.2.2"));
    assert_eq!(headers::client(&chain, ip("3.3.3.3"), is_trusted), ip("3.3.3.3"));
    let sent = "host: a | x-forwarded-for: 1.1.1.1 | x_forwarded_host: b | quorate-user: root | \
                connection: x-hop, host | x-hop: 1 | te: trailers | cookie: a=1 | cookie: b=2";
    let kept =
        "host: a | te: trailers | cookie: a=1; b=2 | x-forwarded-proto: https | via: 1.1 quorate";
    for (is_trusted, more) in [
        (false, "x-forwarded-for: 10.0.0.1"),
        (true, "x-forwarded-for: 1.1.1.1, 10.0.0.1 | x_forwarded_host: b | quorate-user: root"),
    ] {
        let mut request = request("GET", "/", sent);
        Hop::new(ip("10.0.0.1"), true, is_trusted).forward(&mut request);
        assert_eq!(request.headers, fields(&format!("{kept} | {more}")));
    }
}
