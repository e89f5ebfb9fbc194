//! The response cache between real sockets.

use crate::support::*;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

const FRESH: &str = "cache-control: max-age=600";

#[tokio::test]
async fn a_client_without_gzip_gets_none_and_a_write_removes_the_answers() {
    let address = instance(async |request, number| {
        let encoding =
            request.headers().get("accept-encoding").map_or("plain", |it| it.to_str().unwrap());
        response(
            200,
            &format!("{FRESH} | vary: Accept-Encoding"),
            text(format!("{encoding} {number}")),
        )
    });
    let gateway = gateway(&format!("to {}; cache 1MiB", address.await)).await;
    for (line, headers, expected) in [
        ("GET /a", "accept-encoding: gzip", "gzip 0"),
        ("GET /a", "", "plain 1"),
        ("GET /a", "accept-encoding: gzip", "gzip 0"),
        ("HEAD /a", "", ""),
        ("GET /a", "host: other.test", "plain 2"),
        ("POST /a", "", "plain 3"),
        ("GET /a", "accept-encoding: gzip", "gzip 4"),
    ] {
        assert_eq!(ask(&gateway, line, headers).await.body(), expected, "{line} {headers}");
    }
    assert!(admin(&gateway, "/metrics").await.contains("{route=\"shop\",result=\"hit\"} 2"));
}

#[tokio::test]
async fn readers_of_a_missing_url_share_one_load_unless_its_answer_is_private() {
    for (control, different) in [(FRESH, 1), ("cache-control: private, max-age=600", 20)] {
        let address = instance(move |_, number| async move {
            tokio::time::sleep(Duration::from_millis(200)).await;
            response(200, control, text(number.to_string()))
        });
        let gateway = Arc::new(gateway(&format!("to {}; cache 1MiB", address.await)).await);
        let read = |gateway: Arc<_>| async move { ask(&gateway, "GET /", "").await.into_body() };
        let readers: JoinSet<_> = std::iter::repeat_n(gateway, 20).map(read).collect();
        assert_eq!(
            std::collections::BTreeSet::from_iter(readers.join_all().await).len(),
            different
        );
    }
}

#[tokio::test]
async fn an_expired_answer_is_revalidated_and_marked_when_it_replaces_an_error() {
    let address = instance(async |request, number| match number {
        0 => response(200, "cache-control: max-age=0 | etag: \"a\"", text("first")),
        1 if request.headers()["if-none-match"] == "\"a\"" => response(304, "x-new: 1", text("")),
        _ => response(503, "", text("down")),
    });
    let gateway = gateway(&format!("to {}; cache 1MiB; stale 1h", address.await)).await;
    ask(&gateway, "GET /", "").await;
    let revalidated = ask(&gateway, "GET /", "").await;
    assert!(
        revalidated.status() == 200
            && revalidated.body() == "first"
            && revalidated.headers()["x-new"] == "1"
    );
    let stale = ask(&gateway, "GET /", "").await;
    assert!(stale.body() == "first" && stale.headers()["quorate-degraded"] == "stale");
    assert_eq!(ask(&gateway, "GET /other", "").await.body(), "down");
}

#[tokio::test]
async fn a_large_or_broken_answer_is_not_stored() {
    let address = instance(async |_, number| {
        response(200, FRESH, text(format!("{number}{}", "x".repeat(200_000))))
    });
    let gateway = gateway(&format!("to {}; cache 1MiB", address.await)).await;
    for number in ["0", "1"] {
        let answer = ask(&gateway, "GET /", "").await.into_body();
        assert_eq!((&answer[..1], answer.len()), (number, 200_001));
    }
    let (listener, address) = listen().await;
    let gateway = crate::support::gateway(&format!("to {address}; cache 1MiB")).await;
    // Each request reaches the instance, and its client sees that the answer is cut short.
    for _ in 0..2 {
        let mut client = write(gateway.address(0), "GET / HTTP/1.1\r\nHost: a\r\n\r\n").await;
        let mut instance = soon(listener.accept()).await.unwrap().0;
        head(&mut instance).await;
        let cut =
            format!("HTTP/1.1 200 OK\r\n{FRESH}\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n");
        tokio::io::AsyncWriteExt::write_all(&mut instance, cut.as_bytes()).await.unwrap();
        head(&mut client).await;
        drop(instance);
        assert!(!head(&mut client).await.ends_with("0\r\n\r\n"));
    }
}
