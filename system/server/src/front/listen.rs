//! The sockets that clients connect to, and what each one serves.

use crate::serve_error::ServeError;
use quorate_env::net;
use std::io;

/// What is served on a socket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Serves {
    /// gRPC, the JSON API and the pages: `--listen-client-urls` by default.
    Everything,
    /// Only gRPC, if everything else has URLs of its own.
    Grpc,
    /// Everything but gRPC: `--listen-client-http-urls`.
    Http,
    /// Only metrics and health: `--listen-metrics-urls`.
    Metrics,
    /// The Redis protocol: `--listen-redis-urls`.
    Redis,
    /// Consul's HTTP API: `--listen-consul-urls`.
    Consul,
}

/// Whether clients speak TLS on a socket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Security {
    /// Clients do not use TLS.
    Plain,
    /// Clients must use TLS.
    Tls,
    /// Both is served: an `http://` and an `https://` URL have the same address. The first byte of a connection tells which.
    Either,
}

/// A bound socket for clients. Each thread has a clone.
#[derive(Clone, Debug)]
pub struct Listener {
    /// The socket.
    pub socket: net::Listener,
    /// What it serves.
    pub serves: Serves,
    /// Whether its clients speak TLS.
    pub security: Security,
    /// The address that it was bound to: host and port, or a path.
    address: String,
}

impl Listener {
    /// Binds a URL: `http://`, `https://`, `unix://` or `unixs://`.
    ///
    /// # Errors
    /// One sentence that names the URL and the flag.
    pub fn bind(url: &str, flag: &str, serves: Serves) -> Result<Listener, ServeError> {
        let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
        let security = security_of(scheme);
        let bound = match scheme {
            "unix" | "unixs" => net::Listener::bind_unix(rest.as_ref()),
            _ => net::Listener::bind(rest.trim_end_matches('/')),
        };
        let socket = bound.map_err(|error| ServeError::Start(cannot_listen(url, flag, &error)))?;
        if let Some(address) =
            socket.address().filter(|_| rest.trim_end_matches('/').ends_with(":0"))
        {
            tracing::info!("{url} ({flag}): the system chose {address}");
        }
        Ok(Listener { socket, serves, security, address: rest.to_owned() })
    }

    /// Serves another URL on this socket as well, if it has the same address and the same services. Returns whether it does.
    pub fn also_serves(&mut self, url: &str, serves: Serves) -> bool {
        let (scheme, address) = url.split_once("://").unwrap_or(("http", url));
        let is_same = self.serves == serves && self.address == address && !address.ends_with(":0");
        if is_same && self.security != security_of(scheme) {
            self.security = Security::Either;
        }
        is_same
    }
}

fn security_of(scheme: &str) -> Security {
    if matches!(scheme, "https" | "unixs") { Security::Tls } else { Security::Plain }
}

/// The error text for a URL that cannot be bound.
pub fn cannot_listen(url: &str, flag: &str, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AddrInUse => format!(
            "{url} is already taken by another process: stop it, or choose another port with {flag}"
        ),
        _ => format!("cannot listen on {url} ({flag}): {error}"),
    }
}
