//! Servers for health checks to probe.

use crate::support::authority::{self, Authority};
use quorate_tls::{ServerFiles, ServerTls, Versions};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// An HTTP server. The path chooses the response: a status code, `hang`, `endless`, `loop`, or `to/` and a location.
pub struct Mock {
    pub address: SocketAddr,
    connections: Arc<AtomicUsize>,
    task: JoinHandle<()>,
}

async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin, number: usize) -> std::io::Result<()> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while stream.read_line(&mut head).await? > 2 {}
    let path = head.split(' ').nth(1).and_then(|path| path.strip_prefix('/')).unwrap_or_default();
    let response = match (path, path.strip_prefix("to/")) {
        ("hang", _) => std::future::pending().await,
        ("endless", _) => "200 OK\r\n\r\n".to_owned(),
        ("loop", _) => "302 Found\r\nlocation: /loop\r\n\r\n".to_owned(),
        (_, Some(location)) => format!("302 Found\r\nlocation: {location}\r\n\r\n"),
        (code, None) => format!("{code} X\r\n\r\nanswer {number}"),
    };
    stream.write_all(format!("HTTP/1.1 {response}").as_bytes()).await?;
    if path == "endless" {
        tokio::io::copy(&mut tokio::io::repeat(b'x'), &mut stream).await?;
    }
    stream.shutdown().await
}

impl Mock {
    pub async fn start(ip: &str) -> Mock {
        Mock::listen(ip, None).await
    }

    /// A server whose certificate comes from an authority that nobody trusts.
    pub async fn with_tls() -> Mock {
        let directory = tempfile::tempdir().unwrap();
        let identity = Authority::new(directory.path(), "ca").issue("web", &authority::server());
        let files = ServerFiles {
            certificate: identity.certificate,
            key: identity.key,
            trusted: None,
            revoked: None,
            allowed_common_name: None,
            allowed_hosts: Vec::new(),
            versions: Versions::ALL,
            suites: Default::default(),
            protocols: Vec::new(),
        };
        Mock::listen("127.0.0.1", Some(Arc::new((ServerTls::new(files).unwrap(), directory)))).await
    }

    async fn listen(ip: &str, tls: Option<Arc<(ServerTls, tempfile::TempDir)>>) -> Mock {
        let listener = TcpListener::bind((ip, 0)).await.unwrap();
        let (address, connections) =
            (listener.local_addr().unwrap(), Arc::new(AtomicUsize::new(0)));
        let counter = connections.clone();
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (number, tls) = (counter.fetch_add(1, Ordering::Relaxed), tls.clone());
                tokio::spawn(async move {
                    match tls {
                        Some(tls) => serve(tls.0.accept(stream).await?.0, number).await,
                        None => serve(stream, number).await,
                    }
                });
            }
        });
        Mock { address, connections, task }
    }

    pub fn url(&self, path: &str) -> String {
        format!("http://{}/{path}", self.address)
    }

    pub fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }

    /// Closes the port, as the end of a process does.
    pub async fn stop(self) {
        self.task.abort();
        let _ = self.task.await;
    }
}

/// Starts a server of `grpc.health.v1` that serves, but whose service `stopped` does not.
pub async fn grpc_health() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (reporter, service) = tonic_health::server::health_reporter();
    reporter.set_service_status("stopped", tonic_health::ServingStatus::NotServing).await;
    let incoming = tokio_stream::wrappers::TcpListenerStream::new(listener);
    tokio::spawn(tonic::transport::Server::builder().serve_with_incoming(service, incoming));
    address
}
