//! Retries, limits, callers, and what the operator sees.

use crate::support::*;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::Response;
use ring::signature::{self, KeyPair as _};
use serde_json::json;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

async fn healthy() -> SocketAddr {
    instance(async |request, _| {
        let user = request.headers().get("quorate-user").map_or("", |it| it.to_str().unwrap());
        response(200, "", text(user.to_owned()))
    })
    .await
}

fn verdict(answer: &Response<String>) -> String {
    let field = |name| answer.headers().get(name).map_or("", |it| it.to_str().unwrap());
    let words =
        [answer.status().as_str(), field("quorate-error"), field("quorate-outcome")].join(" ");
    words.trim().to_owned()
}

#[tokio::test]
async fn only_what_is_safe_is_sent_again() {
    let ((listener, breaking), posts) = (listen().await, Arc::new(AtomicUsize::new(0)));
    let counted = posts.clone();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            counted.fetch_add(usize::from(head(&mut stream).await.starts_with("POST")), SeqCst);
        }
    });
    let ((_closed, down), good) = (closed_port(), healthy().await);
    let gateway =
        gateway(&format!("to {breaking},{down},{good}; balance round-robin; eject-after 99")).await;
    let mut failed = 0;
    for _ in 0..6 {
        assert_eq!(verdict(&ask(&gateway, "GET /", "").await), "200");
    }
    for _ in 0..12 {
        let verdict = verdict(&ask(&gateway, "POST /", "").await);
        assert!(["200", "502 broken unknown"].contains(&&*verdict), "{verdict}");
        failed += usize::from(verdict != "200");
    }
    assert!(failed > 0 && failed == posts.load(SeqCst), "each POST that has run once is reported");
    let gateway = crate::support::gateway(&format!("to {down},{good}; balance round-robin")).await;
    for _ in 0..4 {
        let large = request("POST /", "", text(vec![0; 70_000]));
        assert_eq!(send(gateway.address(0), large).await.status(), 200, "an unsent body is whole");
    }
}

#[tokio::test]
async fn each_failure_names_its_cause_and_its_outcome() {
    let ((_closed, down), (_silent, hanging)) = (closed_port(), listen().await);
    let (good, only_others) =
        (healthy().await, |it: &mut quorate_gateway::Options| it.targets = "none".parse().unwrap());
    for (gateway, expected) in [
        (gateway(&format!("to {down}")).await, "502 unreachable not-applied"),
        (gateway(&format!("to {hanging}; timeout 300ms")).await, "504 timeout unknown"),
        (gateway_with(&format!("to {good}"), only_others).await, "502 unreachable not-applied"),
    ] {
        assert_eq!(verdict(&ask(&gateway, "POST /", "").await), expected);
    }
    let gateway = gateway(&format!("to {down}; attempts 1; breaker 1m; fallback []")).await;
    for _ in 0..20 {
        ask(&gateway, "POST /", "").await;
    }
    assert_eq!(verdict(&ask(&gateway, "POST /", "").await), "503 breaker not-applied");
    let fixed = ask(&gateway, "GET /", "").await;
    assert_eq!(
        (&**fixed.body(), fixed.headers()["quorate-degraded"].as_bytes()),
        ("[]", &b"fallback"[..])
    );
    let metrics = admin(&gateway, "/metrics").await;
    for rest in
        include_str!("../../../../deploy/prometheus/gateway-alerts.yml").split("quorate_").skip(1)
    {
        let name = rest.split(['{', '[', ' ']).next().unwrap();
        assert!(metrics.contains(&format!("# TYPE quorate_{name} ")), "an alert asks for {name}");
    }
    for line in [
        "requests_total{route=\"shop\",status=\"502\"} 10",
        "errors_total{route=\"shop\",cause=\"breaker\"} 12",
        "latency_seconds_count{route=\"shop\"} 22",
        &format!("breaker_open{{route=\"shop\",to=\"{down}\"}} 1"),
    ] {
        assert!(metrics.contains(&format!("\nquorate_gateway_{line}\n")), "{line}: {metrics}");
    }
}

#[tokio::test]
async fn a_client_that_goes_away_or_stalls_frees_its_place_and_ejects_nobody() {
    let (listener, address) = listen().await;
    let gateway = gateway(&format!("to {address}; max-requests 1; eject-after 1")).await;
    let client =
        write(gateway.address(0), "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999\r\n\r\nx")
            .await;
    let mut instance = soon(listener.accept()).await.unwrap().0;
    head(&mut instance).await;
    assert_eq!(verdict(&ask(&gateway, "GET /", "").await), "503 max-requests not-applied");
    drop(client);
    soon(async { while !admin(&gateway, "/status").await.contains("\"running\":0") {} }).await;
    assert!(admin(&gateway, "/status").await.contains("healthy"));
    let gateway =
        crate::support::gateway(&format!("to {address}; timeout 300ms; eject-after 1")).await;
    let (_upload, body) = pieces();
    assert_eq!(send(gateway.address(0), request("PUT /", "", body)).await.status(), 408);
    assert!(admin(&gateway, "/status").await.contains("healthy"));
}

#[tokio::test]
async fn a_forwarded_address_has_its_own_rate_only_behind_a_listed_proxy() {
    for (proxy, expected) in [("127.0.0.1", [200, 429, 200]), ("10.0.0.0/8", [200, 429, 429])] {
        let settings = format!("to {}; rate 1/h", healthy().await);
        let gateway =
            gateway_with(&settings, |it| it.trusted_proxies = vec![proxy.parse().unwrap()]).await;
        for (client, status) in ["192.0.2.1", "192.0.2.1", "192.0.2.2"].into_iter().zip(expected) {
            let answer = ask(&gateway, "GET /", &format!("x-forwarded-for: {client}")).await;
            assert_eq!(
                (answer.status().as_u16(), answer.headers().contains_key("retry-after")),
                (status, status == 429)
            );
        }
    }
}

#[tokio::test]
async fn a_json_web_token_must_be_signed_current_and_meant_for_the_route() {
    let encode = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
    let [key, other] =
        [1, 2].map(|it| signature::Ed25519KeyPair::from_seed_unchecked(&[it; 32]).unwrap());
    let (directory, public) = (tempfile::tempdir().unwrap(), key.public_key().as_ref());
    let file = directory.path().join("keys.json");
    std::fs::write(
        &file,
        json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "x": encode(public)}]}).to_string(),
    )
    .unwrap();
    let settings = format!(
        "to {}; auth jwt; jwt-issuer me; jwt-audience shop; fallback open",
        healthy().await
    );
    let gateway = gateway_with(&settings, |it| it.jwt_keys = Some(file)).await;
    for (algorithm, signer, (claim, value), said) in [
        ("EdDSA", &key, ("sub", json!("ada")), "ada"),
        ("EdDSA", &other, ("sub", json!("ada")), "not signed by a known key"),
        ("none", &key, ("sub", json!("ada")), "not signed by a known key"),
        ("HS256", &key, ("sub", json!("ada")), "not signed by a known key"),
        ("EdDSA", &key, ("exp", json!(1)), "has expired"),
        ("EdDSA", &key, ("exp", json!(null)), "no claim exp"),
        ("EdDSA", &key, ("nbf", json!(1e11)), "not valid yet"),
        ("EdDSA", &key, ("iss", json!("you")), "another issuer"),
        ("EdDSA", &key, ("aud", json!("bank")), "another audience"),
    ] {
        let mut claims = json!({"exp": 1e11, "iss": "me", "aud": ["bank", "shop"]});
        claims[claim] = value;
        let message = [json!({"alg": algorithm}), claims]
            .map(|it| encode(it.to_string().as_bytes()))
            .join(".");
        let signed = match algorithm {
            "HS256" => encode(
                ring::hmac::sign(
                    &ring::hmac::Key::new(ring::hmac::HMAC_SHA256, public),
                    message.as_bytes(),
                )
                .as_ref(),
            ),
            _ => encode(signer.sign(message.as_bytes()).as_ref()),
        };
        let answer = ask(
            &gateway,
            "GET /",
            &format!("authorization: Bearer {message}.{signed} | quorate-user: root"),
        )
        .await;
        assert!(
            answer.body().contains(said) && (answer.status() == 401) == (said != "ada"),
            "{answer:?}"
        );
    }
    assert_eq!(verdict(&ask(&gateway, "GET /", "").await), "401 auth-refused not-applied");
}

#[tokio::test]
async fn a_silent_connection_ends_and_a_drain_lets_requests_finish() {
    let (listener, address) = listen().await;
    let gateway =
        gateway_with(&format!("to {address}"), |it| it.idle_timeout = Duration::from_millis(200))
            .await;
    assert_eq!(head(&mut write(gateway.address(0), "GET / HT").await).await, "");
    let slow = instance(async |_, _| {
        tokio::time::sleep(Duration::from_secs(3)).await;
        response(200, "", text(""))
    });
    let brief = |it: &mut quorate_gateway::Options| it.idle_timeout = Duration::from_secs(1);
    let gateway = gateway_with(&format!("to {}", slow.await), brief).await;
    assert_eq!(ask(&gateway, "GET /", "").await.status(), 200, "a request has its own limit");
    let gateway = crate::support::gateway(&format!("to {address}")).await;
    let mut client = write(gateway.address(0), "GET / HTTP/1.1\r\nHost: a\r\n\r\n").await;
    let mut instance = soon(listener.accept()).await.unwrap().0;
    let answer = async {
        while tokio::net::TcpStream::connect(gateway.address(0)).await.is_ok() {}
        head(&mut instance).await;
        tokio::io::AsyncWriteExt::write_all(&mut instance, b"HTTP/1.1 204 No Content\r\n\r\n")
            .await
            .unwrap();
        head(&mut client).await
    };
    let ((), answer) =
        soon(async { tokio::join!(gateway.drain(0..1, Duration::from_secs(99)), answer) }).await;
    assert!(answer.starts_with("HTTP/1.1 204"), "{answer}");
}

#[tokio::test]
async fn the_access_log_has_a_line_of_json_without_the_query() {
    let (directory, address) = (tempfile::tempdir().unwrap(), healthy().await);
    let file = directory.path().join("access.log");
    let gateway =
        gateway_with(&format!("to {address}"), |it| it.access_log = Some(file.clone())).await;
    ask(&gateway, "GET /cart?token=secret", "").await;
    let read = || std::fs::read_to_string(&file).unwrap();
    soon(async {
        while !read().ends_with('\n') {
            tokio::task::yield_now().await;
        }
    })
    .await;
    let line: serde_json::Value = read().parse().unwrap();
    let found = ["route", "path", "status", "instance", "client"].map(|it| line[it].clone());
    assert_eq!(json!(found), json!(["shop", "/cart", 200, address, "127.0.0.1"]));
    assert!(!read().contains("secret"));
}
