//! Instances, gateways and clients on loopback.

use bytes::Bytes;
use http::{HeaderMap, Request, Response};
use http_body::Frame;
use http_body_util::{BodyExt as _, Full, combinators::BoxBody};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use quorate_gateway::{Gateway, Listener, Options};
use quorate_routes::Route;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc;

pub type Body = BoxBody<Bytes, Infallible>;

pub fn text(text: impl Into<Bytes>) -> Body {
    Full::new(text.into()).boxed()
}

struct Pieces(mpsc::Receiver<Frame<Bytes>>);

impl http_body::Body for Pieces {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.poll_recv(cx).map(|frame| frame.map(Ok))
    }
}

/// A body that ends when the sender is dropped.
pub fn pieces() -> (mpsc::Sender<Frame<Bytes>>, Body) {
    let (sender, receiver) = mpsc::channel(1);
    (sender, Pieces(receiver).boxed())
}

/// Fields such as `a: 1 | b: 2`.
pub fn fields(text: &str) -> HeaderMap {
    let pairs = text.split(" | ").filter_map(|it| it.split_once(": "));
    pairs.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()
}

pub fn response(status: u16, headers: &str, body: Body) -> Response<Body> {
    let mut response = Response::builder().status(status).body(body).unwrap();
    *response.headers_mut() = fields(headers);
    response
}

/// A request from a line such as `GET /path`.
pub fn request(line: &str, headers: &str, body: Body) -> Request<Body> {
    let (method, url) = line.split_once(' ').unwrap();
    let mut request = Request::builder().method(method).uri(url).body(body).unwrap();
    *request.headers_mut() = fields(headers);
    if url.starts_with('/') {
        request.headers_mut().entry("host").or_insert("shop.test".parse().unwrap());
    }
    request
}

pub async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// An address that refuses connections while the socket exists.
pub fn closed_port() -> (TcpSocket, SocketAddr) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

/// An instance for both versions of HTTP, which allows two streams on a connection. The handler gets the number of
/// earlier requests.
pub async fn instance<F: Future<Output = Response<Body>> + Send + 'static>(
    handler: impl Fn(Request<Incoming>, usize) -> F + Clone + Send + 'static,
) -> SocketAddr {
    let ((listener, address), count) = (listen().await, Arc::new(AtomicUsize::new(0)));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (handler, count) = (handler.clone(), count.clone());
            let service = hyper::service::service_fn(move |request| {
                let response = handler(request, count.fetch_add(1, SeqCst));
                async { Ok::<_, Infallible>(response.await) }
            });
            tokio::spawn(async move {
                let mut builder =
                    hyper_util::server::conn::auto::Builder::new(TokioExecutor::new());
                builder.http2().max_concurrent_streams(2);
                let _ = builder.serve_connection(TokioIo::new(stream), service).await;
            });
        }
    });
    address
}

/// A gateway with one route, from settings such as `to a:1; cache 1MiB`.
pub async fn gateway(settings: &str) -> Gateway {
    gateway_with(settings, |_| {}).await
}

pub async fn gateway_with(settings: &str, change: impl FnOnce(&mut Options)) -> Gateway {
    let mut listener = Listener::new("127.0.0.1:0".parse().unwrap());
    let settings = settings.split("; ").map(|it| it.split_once(' ').unwrap());
    listener.route = Some(Route::new("shop", settings).unwrap());
    let mut options = Options::default();
    (options.admin, options.listeners) = (Some(listener.address), vec![listener]);
    change(&mut options);
    // A gateway without services never calls its cluster.
    let client = quorate_client::Client::with_endpoints([closed_port().1.to_string()]).unwrap();
    Gateway::start(options, client).await.unwrap()
}

/// Fails a test that would hang.
pub async fn soon<T>(work: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(30), work).await.expect("it ends")
}

pub async fn send(address: SocketAddr, request: Request<Body>) -> Response<Incoming> {
    let stream = TokioIo::new(TcpStream::connect(address).await.unwrap());
    let (mut sender, connection) = http1::handshake(stream).await.unwrap();
    tokio::spawn(connection);
    soon(sender.send_request(request)).await.unwrap()
}

pub async fn connect_http2(gateway: &Gateway) -> http2::SendRequest<Body> {
    let stream = TokioIo::new(TcpStream::connect(gateway.address(0)).await.unwrap());
    let (sender, connection) = http2::handshake(TokioExecutor::new(), stream).await.unwrap();
    tokio::spawn(connection);
    sender
}

pub async fn whole(response: Response<Incoming>) -> Response<String> {
    let (head, body) = response.into_parts();
    let body = soon(body.collect()).await.unwrap().to_bytes();
    Response::from_parts(head, String::from_utf8_lossy(&body).into_owned())
}

pub async fn ask(gateway: &Gateway, line: &str, headers: &str) -> Response<String> {
    whole(send(gateway.address(0), request(line, headers, text(""))).await).await
}

pub async fn admin(gateway: &Gateway, path: &str) -> String {
    let request = request(&format!("GET {path}"), "", text(""));
    whole(send(gateway.admin_address().unwrap(), request).await).await.into_body()
}

pub async fn write(address: SocketAddr, bytes: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(bytes.as_bytes()).await.unwrap();
    stream
}

/// Reads up to the end of a head, or of the connection.
pub async fn head(stream: &mut TcpStream) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n")
        && let Ok(byte) = soon(stream.read_u8()).await
    {
        head.push(byte.into());
    }
    head
}
