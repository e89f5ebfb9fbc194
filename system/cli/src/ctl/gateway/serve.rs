//! `gateway`: serves the stored routes.

use std::net::SocketAddr;
use std::path::PathBuf;

use quorate_gateway::{Listener, Options};

use super::{ROUTES, ServerFlags};
use crate::ctl::failure::Failure;
use crate::ctl::global::Global;
use crate::ctl::lock::interrupted;

/// Passes HTTP requests on to services, by their routes
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  quorate gateway --listen 127.0.0.1:8000
  quorate gateway --listen-tls 0.0.0.0:443 --tls-cert shop.crt --tls-key shop.key --targets 10.0.0.0/8")]
pub struct Arguments {
    /// Serve HTTP/1.1 and HTTP/2 here [default: 127.0.0.1:8000, unless --listen-tls is given]
    #[arg(long, value_name = "IP:PORT")]
    listen: Vec<SocketAddr>,
    /// The same with TLS
    #[arg(long, value_name = "IP:PORT", requires = "tls_cert")]
    listen_tls: Vec<SocketAddr>,
    /// A certificate; with several, the host of the client chooses. The files may change
    #[arg(long, value_name = "FILE", requires = "listen_tls")]
    tls_cert: Vec<PathBuf>,
    /// The key of each certificate, in the same order
    #[arg(long, value_name = "FILE")]
    tls_key: Vec<PathBuf>,
    /// The authorities of instances that speak TLS [default: those of the system]
    #[arg(long, value_name = "FILE")]
    instance_ca: Option<PathBuf>,
    /// The certificate that instances get to see
    #[arg(long, value_name = "FILE", requires = "instance_key")]
    instance_cert: Option<PathBuf>,
    /// Its key
    #[arg(long, value_name = "FILE", requires = "instance_cert")]
    instance_key: Option<PathBuf>,
    /// The app of `quorate config` that has the routes
    #[arg(long, default_value = ROUTES, value_name = "APP")]
    routes: String,
    #[command(flatten)]
    server: ServerFlags,
}

pub async fn run(mut flags: Arguments, global: &Global) -> Result<(), Failure> {
    crate::ctl::service::refuse_keyspace(global)?;
    if flags.tls_cert.len() != flags.tls_key.len() {
        return Err(Failure::arguments("each --tls-cert needs one --tls-key"));
    }
    if flags.listen.is_empty() && flags.listen_tls.is_empty() {
        flags.listen.push(([127, 0, 0, 1], 8000).into());
    }
    let _ = crate::serve::raise_open_files();
    let mut options = Options::default();
    options.listeners.extend(flags.listen.iter().copied().map(Listener::new));
    for address in &flags.listen_tls {
        let mut listener = Listener::new(*address);
        listener.certificates.extend(flags.tls_cert.iter().cloned().zip(flags.tls_key.clone()));
        options.listeners.push(listener);
    }
    let count = options.listeners.len();
    let name = flags.routes.clone();
    options.report_as = Some(crate::ctl::config::host_name());
    options.routes = Some(flags.routes);
    options.instance_authorities = flags.instance_ca;
    options.identity = flags.instance_cert.zip(flags.instance_key);
    options.threads = std::thread::available_parallelism().map_or(1, usize::from);
    let end = interrupted();
    let gateway = flags.server.start(options, &name, global).await?;
    for index in 0..count {
        let scheme = if index < flags.listen.len() { "http" } else { "https" };
        eprintln!("the gateway listens at {scheme}://{}", gateway.address(index));
    }
    end.await;
    tokio::select! {
        biased;
        () = gateway.drain(0..count, flags.server.grace) => {}
        () = interrupted() => {}
    }
    gateway.stop().await;
    Ok(())
}
