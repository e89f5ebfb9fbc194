//! Which web pages may call, and what the headers and parameters of a JSON call mean.

use quorate_client::native::KeyspaceKind;
use serde_json::json;

use super::*;
use crate::redis::databases::create;

#[tokio::test]
async fn a_narrowed_cors_refuses_the_calls_of_other_pages() {
    let narrowed = Cluster::single(&["--cors=https://Ops.example/", CONSUL]).await;
    let (url, client) = (narrowed.endpoint(0), narrowed.client().await);
    let body = json!({"key": KEY}).to_string();
    let rows: [(&[(&str, &str)], bool); 9] = [
        (&[], true),
        (&[("Origin", "https://ops.example")], true),
        // The dashboard: of this member, of a member by its advertised URL, and behind a proxy.
        (&[("Origin", "http://test")], true),
        (&[("Origin", url)], true),
        (&[("Origin", "https://proxy.example"), ("Sec-Fetch-Site", "same-origin")], true),
        (&[("Origin", "https://other.example"), ("Content-Type", "text/plain")], false),
        (&[("Origin", "https://ops.example.other.example")], false),
        (&[("Origin", "http://test:81"), ("Sec-Fetch-Site", "same-site")], false),
        (&[("Origin", "null")], false),
    ];
    for (headers, may_call) in rows {
        for path in ["/v3/kv/put", "/v3beta/kv/put", "/etcdserverpb.KV/Put", "/quorate.v1.Data/Put"]
        {
            let before = client.revision().await;
            let answer = http::send(url, "POST", path, headers, &body).await;
            assert_eq!(answer.status, if may_call { 200 } else { 403 }, "{path} {headers:?}");
            assert_eq!(client.revision().await > before, may_call, "{path} {headers:?}");
            let origin = headers.first().map(|(_, origin)| *origin).filter(|_| may_call);
            assert_eq!(answer.header("access-control-allow-origin"), origin);
        }
    }
    let mut request = tonic::Request::new(put("grpc", "1"));
    request.metadata_mut().insert("origin", "https://other.example".parse().unwrap());
    client.kv().put(request).await.expect_err("a foreign page");
    assert_eq!(client.read("grpc").await, None);
    for (origin, status) in [("https://other.example", 403), ("https://ops.example", 200)] {
        let (url, headers) = (consul_url(&narrowed, 0), [("Origin", origin)]);
        assert_eq!(http::send(&url, "PUT", "/v1/kv/k", &headers, "").await.status, status);
    }
    let foreign = [("Origin", "https://other.example")];
    let by_default = http::send(shared_endpoint().await, "POST", "/v3/kv/range", &foreign, &body);
    assert_eq!(by_default.await.status, 200);
}

#[tokio::test]
async fn a_json_call_goes_to_the_keyspace_that_it_names_or_is_refused() {
    let cluster = Cluster::single(&[]).await;
    create(&cluster, "orders", KeyspaceKind::Strong, 1).await;
    let (default, body) = (cluster.client().await, json!({"key": KEY}).to_string());
    let orders = default.with_keyspace("orders");
    let (own, etcd) = ("/quorate.v1.Data/Put", "/v3/kv/put");
    let header = [("quorate-keyspace", "orders")];
    let both = [header[0], ("Grpc-Metadata-quorate-keyspace", "default")];
    for (path, query, headers, expected) in [
        (own, "keyspace=orders", &[][..], Ok("orders")),
        (etcd, "keyspace=%6Frders", &[], Ok("orders")),
        (own, "keyspace=orders&_=17", &header, Ok("orders")),
        (own, "keyspace=default", &[], Ok("default")),
        (etcd, "recursive=true&pretty", &[], Ok("default")),
        (own, "keyspace=default", &header, Err("\"orders\" and \"default\"")),
        (etcd, "keyspace=orders&keyspace=default", &[], Err("name one")),
        (etcd, "", &both, Err("name one")),
        (own, "keyspace=other", &[], Err("there is no keyspace")),
        (own, "keyspace=", &[], Err("there is no keyspace")),
        (own, "keyspace=a%0Ab", &[], Err("control characters")),
        (own, "if_version=3", &[], Err("\"if_version\" is unknown")),
        (etcd, "Keyspace=orders", &[], Err("is unknown")),
        (etcd, "quorate-fence=l:1", &[], Err("is unknown")),
        ("/quorate.v1.Ids/Next", "keyspace=orders", &[], Err("the whole cluster")),
    ] {
        let (path, before) = (format!("{path}?{query}"), default.revision().await);
        let before = [before, orders.revision().await];
        let answer = http::send(cluster.endpoint(0), "POST", &path, headers, &body).await;
        let written = [default.revision().await > before[0], orders.revision().await > before[1]];
        assert_eq!(written, ["default", "orders"].map(|name| expected == Ok(name)), "{path}");
        if let Err(part) = expected {
            assert!(answer.json()["message"].as_str().unwrap().contains(part), "{answer:?}");
        }
    }
}

#[tokio::test]
async fn fencing_tokens_travel_in_headers_in_both_directions() {
    let cluster = Cluster::single(&[]).await;
    let (url, body) = (cluster.endpoint(0), json!({"key": KEY}).to_string());
    // The lock `l` guards the prefix `k`.
    let guard = json!({"prefix": KEY, "lock": "bA=="}).to_string();
    assert_eq!(http::post(url, "/quorate.v1.Guard/Set", &guard).await.status, 200);
    let locked = http::post(url, "/v3/lock/lock", r#"{"name": "bA=="}"#).await;
    let fence = locked.header("quorate-fence").expect("the token");
    for path in ["/v3/kv/put", "/quorate.v1.Data/Put"] {
        let without = http::post(url, path, &body).await;
        assert_eq!((without.status, without.header("quorate-fence-current")), (400, Some(fence)));
        let with = http::send(url, "POST", path, &[("quorate-fence", fence)], &body).await;
        assert_eq!(with.status, 200, "{with:?}");
        let wrong = http::send(url, "POST", path, &[("quorate-fence", "nonsense")], &body).await;
        assert!(wrong.body.contains("LOCK:TOKEN"), "{wrong:?}");
    }
    let asked = http::send(url, "OPTIONS", "/v3/kv/put", &[("Origin", "http://a.test")], "").await;
    for header in ["access-control-allow-headers", "access-control-expose-headers"] {
        assert!(asked.header(header).unwrap().contains("quorate-fence"));
    }
}
