//! Ordinary inputs that other gateways have got wrong.

use crate::support::*;
use bytes::Bytes;
use http_body::Frame;
use http_body_util::BodyExt as _;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const GRPC: &str = "content-type: application/grpc | te: trailers";

#[tokio::test]
async fn the_bytes_of_a_path_and_the_case_of_headers_are_kept() {
    let (listener, address) = listen().await;
    let gateway =
        gateway(&format!("to {address}; path /api; strip-prefix true; set-header X-Set: 1")).await;
    for (asked, got) in
        [("/api/queues/%2F/a%20b?x=%2f", "/queues/%2F/a%20b?x=%2f"), ("/api?x", "/?x")]
    {
        let request =
            format!("GET {asked} HTTP/1.1\r\nHost: shop.test:8443\r\nSOAPAction: a\r\n\r\n");
        let mut client = write(gateway.address(0), &request).await;
        let mut instance = soon(listener.accept()).await.unwrap().0;
        let seen = head(&mut instance).await;
        let lines =
            [&*format!("GET {got} HTTP/1.1"), "Host: shop.test:8443", "SOAPAction: a", "x-set: 1"]
                .map(str::to_owned);
        assert!(lines.iter().all(|line| seen.lines().any(|it| it == line)), "{seen}");
        instance
            .write_all(b"HTTP/1.0 200 OK\r\nX-MyID: 7\r\nContent-Length: 0\r\n\r\n")
            .await
            .unwrap();
        let answer = head(&mut client).await;
        assert!(answer.starts_with("HTTP/1.1 200 OK\r\nX-MyID: 7\r\n"), "{answer}");
    }
}

#[tokio::test]
async fn each_request_of_http2_has_its_own_host_and_one_line_of_cookies() {
    let address = instance(async |request, _| {
        let cookies: Vec<_> = request.headers().get_all("cookie").iter().collect();
        response(
            200,
            "",
            text(format!("{:?} {:?} {cookies:?}", request.version(), request.headers()["host"])),
        )
    });
    let gateway = gateway(&format!("to {}", address.await)).await;
    let mut client = connect_http2(&gateway).await;
    for host in ["a.test", "b.test:443"] {
        let answer = client.send_request(request(
            &format!("GET http://{host}/"),
            "cookie: a=1 | cookie: b=2",
            text(""),
        ));
        assert_eq!(
            *whole(answer.await.unwrap()).await.body(),
            format!("HTTP/1.1 {host:?} [\"a=1; b=2\"]")
        );
    }
}

#[tokio::test]
async fn pieces_pass_at_once_in_both_directions_and_an_upload_may_outlast_the_timeout() {
    let address = instance(async |request, _| {
        if request.uri().path() == "/sum" {
            let length = request.into_body().collect().await.unwrap().to_bytes().len();
            return response(200, "", text(length.to_string()));
        }
        response(200, "", request.into_body().map_err(|error| panic!("{error}")).boxed())
    });
    let gateway = gateway(&format!("to {}; timeout 1s", address.await)).await;
    let (upload, body) = pieces();
    upload.send(Frame::data("first".into())).await.unwrap();
    let mut echo = send(gateway.address(0), request("POST /echo", "", body)).await.into_body();
    for (expected, next) in [("first", "second"), ("second", "third")] {
        assert_eq!(soon(echo.frame()).await.unwrap().unwrap().into_data().unwrap(), expected);
        upload.send(Frame::data(next.into())).await.unwrap();
    }
    let (slow, body) = pieces();
    tokio::spawn(async move {
        for _ in 0..25 {
            slow.send(Frame::data("x".into())).await.unwrap();
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    });
    assert_eq!(
        whole(send(gateway.address(0), request("PUT /sum", "", body)).await).await.body(),
        "25"
    );
}

#[tokio::test]
async fn a_websocket_passes_bytes_and_no_other_upgrade_is_passed_on() {
    let (listener, address) = listen().await;
    let gateway = gateway(&format!("to {address}")).await;
    let upgrade = |to| {
        format!(
            "GET / HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\nUpgrade: {to}\r\n\r\n"
        )
    };
    let mut client = write(gateway.address(0), &upgrade("WebSocket")).await;
    let mut instance = soon(listener.accept()).await.unwrap().0;
    assert!(head(&mut instance).await.contains("Upgrade: websocket"));
    instance
        .write_all(b"HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\nA")
        .await
        .unwrap();
    assert!(head(&mut client).await.starts_with("HTTP/1.1 101"));
    client.write_all(b"B").await.unwrap();
    assert_eq!(
        (soon(client.read_u8()).await.unwrap(), soon(instance.read_u8()).await.unwrap()),
        (b'A', b'B')
    );
    assert!(admin(&gateway, "/status").await.contains("\"running\":1"));
    let _other = write(gateway.address(0), &upgrade("h2c")).await;
    assert!(!head(&mut soon(listener.accept()).await.unwrap().0).await.contains("pgrade"));
}

#[tokio::test]
async fn an_instance_that_closes_idle_connections_fails_no_request() {
    let (listener, address) = listen().await;
    // It closes each connection just when its second request arrives.
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                head(&mut stream).await;
                stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
                head(&mut stream).await;
            });
        }
    });
    let gateway = gateway(&format!("to {address}")).await;
    for _ in 0..50 {
        assert_eq!(ask(&gateway, "GET /", "").await.status(), 204);
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(ask(&gateway, "POST /", "").await.status(), 204, "it takes a new connection");
}

#[tokio::test]
async fn the_status_of_a_grpc_call_arrives_with_and_without_messages() {
    const STATUS: &str = "grpc-status: 9 | grpc-message: %E8%8C%B6";
    let address = instance(async |request, number| {
        assert_eq!(
            (request.version(), &request.headers()["te"]),
            (http::Version::HTTP_2, &"trailers".parse().unwrap())
        );
        if number == 0 {
            return response(200, STATUS, text(""));
        }
        response(200, "", text("message").with_trailers(async { Some(Ok(fields(STATUS))) }).boxed())
    });
    let (gateway, (_closed, nobody)) =
        (gateway(&format!("to {}", address.await)).await, closed_port());
    let call = async |gateway| {
        let call = request("POST http://a/Service/Method", GRPC, text(""));
        soon(connect_http2(gateway).await.send_request(call)).await.unwrap()
    };
    let at_once = call(&gateway).await;
    assert!(
        at_once.headers()["grpc-message"] == "%E8%8C%B6"
            && http_body::Body::is_end_stream(at_once.body())
    );
    assert_eq!(
        call(&gateway).await.into_body().collect().await.unwrap().trailers(),
        Some(&fields(STATUS))
    );
    let unreachable = crate::support::gateway(&format!("to {nobody}")).await;
    assert_eq!(call(&unreachable).await.headers()["grpc-status"], "14");
}

/// The instance allows two streams on a connection, and sends many small frames or large ones.
#[tokio::test]
async fn clients_that_stop_reading_block_nobody_and_lose_nothing() {
    const FRAMES: usize = 20_000;
    let address = instance(async |request, _| {
        let (size, (sender, body)) =
            (request.uri().path()[1..].parse::<usize>().unwrap(), pieces());
        tokio::spawn(async move {
            let piece = Bytes::from(vec![0; size]);
            for _ in 0..FRAMES {
                sender.send(Frame::data(piece.clone())).await.ok()?;
            }
            Some(())
        });
        response(200, "", body)
    });
    let gateway = gateway(&format!("to {}; http2 true", address.await)).await;
    let mut stalled = Vec::new();
    for size in [1, 30, 16_000, 16_000, 16_000, 16_000, 16_000, 16_000] {
        stalled.push((
            size,
            send(gateway.address(0), request(&format!("GET /{size}"), "", text(""))).await,
        ));
    }
    assert_eq!(ask(&gateway, "GET /2", "").await.body().len(), 2 * FRAMES);
    for (size, response) in stalled.into_iter().take(2) {
        assert_eq!(whole(response).await.body().len(), size * FRAMES);
    }
}

#[tokio::test]
async fn bad_requests_are_refused_with_their_cause() {
    let gateway =
        gateway(&format!("to {}", instance(async |_, _| response(200, "", text(""))).await)).await;
    let long = format!("GET / HTTP/1.1\r\nHost: a\r\nX: {}\r\n\r\n", "x".repeat(70_000));
    let looping = format!("GET / HTTP/1.1\r\nHost: a\r\n{}\r\n", "Via: 1.1 quorate\r\n".repeat(20));
    for (request, status) in [
        ("GET / HTTP/1.0\r\n\r\n", "200"),
        ("GET / HTTP/1.1\r\n\r\n", "400"),
        ("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", "400"),
        ("GET / HTTP/1.1\r\nHost: a/b\r\n\r\n", "400"),
        ("GET /a/%2e%2e/b HTTP/1.1\r\nHost: a\r\n\r\n", "400"),
        ("CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n", "405"),
        (&looping, "508"),
        (&long, "431"),
    ] {
        let answer = head(&mut write(gateway.address(0), request).await).await;
        assert_eq!(answer.split(' ').nth(1), Some(status), "{:.60}", request);
    }
}

/// The gateway takes its buffers away from a connection that is idle for 100 ms.
#[tokio::test]
async fn a_connection_loses_no_byte_in_its_pauses() {
    let address = instance(async |request, _| {
        let length = request.uri().path()[1..].parse().unwrap();
        response(200, "", text(vec![b'x'; length]))
    });
    let gateway = gateway(&format!("to {}", address.await)).await;
    let pause = || tokio::time::sleep(Duration::from_millis(350));
    let mut client = write(gateway.address(0), "P").await;
    for piece in
        ["UT /1 HTTP/1.1\r\nHo", "st: a\r\n\r\nGET /9000000 HTTP/1.1\r\nHost: a\r", "\n\r\n"]
    {
        pause().await;
        client.write_all(piece.as_bytes()).await.unwrap();
    }
    for length in [1, 9_000_000, 2] {
        pause().await;
        assert!(
            head(&mut client)
                .await
                .to_lowercase()
                .contains(&format!("content-length: {length}\r\n"))
        );
        soon(client.read_exact(&mut vec![0; length])).await.unwrap();
        if length > 2 {
            pause().await;
            client
                .write_all(b"GET /2 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
                .await
                .unwrap();
        }
    }
    assert!(soon(client.read_u8()).await.is_err(), "the connection ends");
}

#[tokio::test]
async fn the_early_answer_to_an_upload_arrives() {
    let (listener, address) = listen().await;
    let gateway = gateway(&format!("to {address}")).await;
    for _ in 0..20 {
        let client = write(
            gateway.address(0),
            "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\n",
        );
        let (mut answer, mut upload) = client.await.into_split();
        tokio::spawn(async move { upload.write_all(&vec![0; 9_000_000]).await });
        let mut instance = soon(listener.accept()).await.unwrap().0;
        head(&mut instance).await;
        instance.write_all(b"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n").await.unwrap();
        drop(instance);
        let mut status = [0; 12];
        soon(answer.read_exact(&mut status)).await.unwrap();
        assert_eq!(&status, b"HTTP/1.1 413");
    }
}
