//! Serves DNS by UDP and TCP, on threads of its own. A query reads the index in memory, and never waits for another
//! member.

#![allow(clippy::disallowed_types, reason = "simulated networks have no datagrams")]

use crate::front::listen::cannot_listen;
use crate::serve_error::ServeError;
use quorate_dns::{MAX_QUERY_BYTES, Transport};
use quorate_env::net::{Acceptor, Listener, Stream};
use quorate_member::service::Service;
use quorate_services::discovery::DiscoveryOptions;
use quorate_services::discovery::dns::{Responder, access};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UdpSocket;
use tokio::sync::{Semaphore, watch};

/// The time that a TCP client has for sending a query and reading its response.
const IDLE: Duration = Duration::from_secs(10);
/// The most datagrams that are answered before the rights are checked again and other tasks get a turn.
const BATCH: usize = 64;
/// The pause after a socket has failed, for instance because the process has too many open files.
const PAUSE: Duration = Duration::from_millis(100);

/// The sockets of one address.
pub struct Sockets(std::net::UdpSocket, Listener);

/// Binds all addresses of `--listen-dns`.
pub fn bind(options: &DiscoveryOptions) -> Result<Vec<Sockets>, ServeError> {
    let bind = |address: &std::net::SocketAddr| {
        let udp = std::net::UdpSocket::bind(address)?;
        let chosen = udp.local_addr()?;
        let tcp = Listener::bind(&chosen.to_string())?;
        if address.port() == 0 {
            tracing::info!("{address} (--listen-dns): the system chose {chosen}");
        }
        udp.set_nonblocking(true)?;
        Ok(Sockets(udp, tcp))
    };
    let failed = |address: String, error: io::Error| {
        ServeError::Start(cannot_listen(&address, "--listen-dns", &error))
    };
    // The port that the system chooses for UDP may be taken for TCP.
    let bind = |address: &std::net::SocketAddr| {
        let more = if address.port() == 0 { 100 } else { 0 };
        (0..more).fold(bind(address), |bound: io::Result<_>, _| bound.or_else(|_| bind(address)))
    };
    let all = options.listen_dns.iter();
    all.map(|address| bind(address).map_err(|error| failed(address.to_string(), error))).collect()
}

/// Starts threads that each serve all sockets until the member stops.
pub fn start(
    sockets: &[Sockets],
    service: &Arc<Service>,
    threads: usize,
    stopped: &watch::Receiver<bool>,
) -> Result<(), ServeError> {
    // Further TCP connections are closed at once.
    let connections = Arc::new(Semaphore::new(quorate_host::Descriptors::of_process().dns));
    let start = |number| -> io::Result<()> {
        let clone = |Sockets(udp, tcp): &Sockets| Ok(Sockets(udp.try_clone()?, tcp.clone()));
        let sockets = sockets.iter().map(clone).collect::<io::Result<Vec<_>>>()?;
        let (service, connections, mut stopped) =
            (service.clone(), connections.clone(), stopped.clone());
        let run = async move || {
            for Sockets(udp, tcp) in sockets {
                match UdpSocket::from_std(udp).and_then(|udp| Ok((udp, tcp.acceptor()?))) {
                    Ok((udp, tcp)) => {
                        quorate_env::spawn(datagrams(udp, service.clone()));
                        quorate_env::spawn(accept(tcp, service.clone(), connections.clone()));
                    }
                    Err(error) => tracing::error!("a thread cannot serve DNS: {error}"),
                }
            }
            drop(stopped.wait_for(|stopped| *stopped).await);
        };
        quorate_env::thread(&format!("client-dns-{number}"), run).map(drop)
    };
    let threads = if sockets.is_empty() { 0 } else { threads.max(1) };
    (0..threads).try_for_each(start).map_err(|error| ServeError::Start(error.to_string()))
}

async fn datagrams(socket: UdpSocket, service: Arc<Service>) {
    let (mut responder, mut query) = (Responder::new(service), vec![0; MAX_QUERY_BYTES]);
    while socket.readable().await.is_ok() {
        let access = access(&responder.service);
        for _ in 0..BATCH {
            let Ok((length, client)) = socket.try_recv_from(&mut query) else { break };
            if let Some(response) = responder.respond(&query[..length], Transport::Udp, access) {
                // A client repeats a query whose response is lost.
                let _ = socket.send_to(response, client).await;
            }
        }
        tokio::task::coop::consume_budget().await;
    }
}

async fn accept(listener: Acceptor, service: Arc<Service>, connections: Arc<Semaphore>) {
    loop {
        let Ok(mut stream) = listener.accept().await else {
            tokio::time::sleep(PAUSE).await;
            continue;
        };
        let Ok(permit) = connections.clone().try_acquire_owned() else { continue };
        let mut responder = Responder::new(service.clone());
        quorate_env::spawn(async move {
            while let Ok(Ok(())) =
                tokio::time::timeout(IDLE, exchange(&mut stream, &mut responder)).await
            {
            }
            drop(permit);
        });
    }
}

/// Answers one query of a connection. Each message follows its length (RFC 1035, section 4.2.2).
async fn exchange(stream: &mut Stream, responder: &mut Responder) -> io::Result<()> {
    let mut query = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut query).await?;
    let access = access(&responder.service);
    let response = responder.respond(&query, Transport::Tcp, access);
    let response = response.ok_or(io::ErrorKind::InvalidData)?;
    stream.write_all(&[&(response.len() as u16).to_be_bytes(), response].concat()).await
}
