//! `sidecar`: runs a program between two proxies, one for its callers and one for its calls.
//!
//! The ports open before the program starts. At a signal the instance leaves the catalogue, its requests end, and only
//! then the program gets the signal. The ports for its calls stay open until it has ended.

use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

use quorate_gateway::{Gateway, Listener, Options, Registration};
use quorate_local::signals::keep_ignored;
use quorate_routes::Route;
use rustix::process::Signal;
use tokio::sync::mpsc::Receiver;

use super::ServerFlags;
use crate::ctl::failure::Failure;
use crate::ctl::global::Global;
use crate::ctl::lock::failed;
use crate::ctl::program::{Program, is_end, receive_signals};
use crate::ctl::service::label;

/// The time in which gateways learn that an instance has left.
const SPREAD: Duration = Duration::from_millis(500);

/// Runs a program as a registered and protected service
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  quorate sidecar --service web --port 8080 -- python3 -m http.server 8080 -b 127.0.0.1
  quorate sidecar --service cart --port 8081 --call stock --set rate=100/s -- ./cart")]
pub struct Arguments {
    /// The name of the service
    #[arg(long, value_parser = service)]
    service: String,
    /// The port of the program on 127.0.0.1. Without it the program only calls others, and is not registered
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Where the callers reach the sidecar; the port 0 stands for a free one
    #[arg(long, default_value = "127.0.0.1:0", value_name = "IP:PORT", requires = "port")]
    listen: SocketAddr,
    /// The IP address or host name to register [default: that of --listen]
    #[arg(long, requires = "port")]
    address: Option<String>,
    /// The program is healthy while a GET of this path succeeds [default: while its port is open]
    #[arg(long, value_name = "PATH", requires = "port", value_parser = path)]
    check: Option<String>,
    /// A tag of the instance; may be repeated
    #[arg(long, requires = "port")]
    tag: Vec<String>,
    /// The weight of the instance
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    weight: u16,
    /// A setting of `quorate route add` for the callers, such as max-requests=50; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = label, requires = "port")]
    set: Vec<(String, String)>,
    /// A service that the program calls, at the address in the variable SERVICE_URL; may be repeated
    #[arg(long, value_name = "SERVICE[=PORT]", value_parser = call)]
    call: Vec<(String, u16)>,
    /// A setting for those calls, such as timeout=2s; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = label, requires = "call")]
    call_set: Vec<(String, String)>,
    /// Speak mutual TLS with this certificate, which must be valid for the name of the service
    #[arg(long, value_name = "FILE", requires_all = ["tls_key", "tls_ca"])]
    tls_cert: Option<PathBuf>,
    /// Its key
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
    /// The authorities of the other sidecars
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_ca: Option<PathBuf>,
    /// Admit only callers with a certificate for one of these names [default: any of the authorities]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "tls_cert")]
    allow: Vec<String>,
    #[command(flatten)]
    server: ServerFlags,
    /// The program with its arguments
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    command: Vec<OsString>,
}

fn service(text: &str) -> Result<String, &'static str> {
    let is_name = !text.contains(['.', ':', '=']) && Route::new("check", [("to", text)]).is_ok();
    is_name.then(|| text.to_owned()).ok_or("write up to 63 letters, digits, - and _")
}

fn path(text: &str) -> Result<String, &'static str> {
    let is_path = text.starts_with('/') && text.parse::<http::Uri>().is_ok();
    is_path.then(|| text.to_owned()).ok_or("write a path such as /health")
}

fn call(text: &str) -> Result<(String, u16), &'static str> {
    let (service, port) = text.split_once('=').unwrap_or((text, "0"));
    let port = port.parse().ok().filter(|_| !service.contains(':'));
    Ok((service.to_owned(), port.ok_or("write SERVICE or SERVICE=PORT")?))
}

/// A route to one place. It takes every request of its port.
fn route(name: &str, to: &str, settings: &[(String, String)]) -> Result<Option<Route>, Failure> {
    let is_own = |key: &str| ["to", "host", "path", "method", "header"].contains(&key);
    if let Some((key, _)) = settings.iter().find(|(key, _)| is_own(key)) {
        return Err(Failure::arguments(format!("a sidecar has no setting {key}")));
    }
    let settings = settings.iter().map(|(key, value)| (&**key, &**value)).chain([("to", to)]);
    Route::new(name, settings).map(Some).map_err(Failure::arguments)
}

impl Arguments {
    /// The listeners for the calls come first, and then that for the callers.
    fn options(&self) -> Result<Options, Failure> {
        let mut options = Options::default();
        options.identity = self.tls_cert.clone().zip(self.tls_key.clone());
        // Whoever runs on this machine can reach the program itself.
        options.trusted_proxies.extend("127.0.0.0/8".parse::<quorate_discovery::Network>().ok());
        options.instance_authorities.clone_from(&self.tls_ca);
        // With a certificate, no call goes to an instance that has none.
        let tls = self.tls_cert.iter().map(|_| ("tls".to_owned(), "true".to_owned()));
        let settings: Vec<_> = self.call_set.iter().cloned().chain(tls).collect();
        for (service, port) in &self.call {
            let mut listener = Listener::new((Ipv4Addr::LOCALHOST, *port).into());
            listener.route =
                route(&format!("to-{}", service.replace('.', "-")), service, &settings)?;
            options.listeners.push(listener);
        }
        if let Some(port) = self.port {
            if self.listen.port() == port {
                return Err(Failure::arguments(
                    "--listen needs another port than the program's --port",
                ));
            } else if self.listen.ip().is_unspecified() && self.address.is_none() {
                return Err(Failure::arguments(
                    "with this --listen, name the --address to register",
                ));
            }
            let mut listener = Listener::new(self.listen);
            listener.route = route("inbound", &format!("127.0.0.1:{port}"), &self.set)?;
            listener.certificates.extend(options.identity.clone());
            listener.client_authorities.clone_from(&self.tls_ca);
            listener.callers.clone_from(&self.allow);
            options.listeners.push(listener);
        }
        Ok(options)
    }

    fn registration(
        &self,
        own: SocketAddr,
        port: u16,
        global: &Global,
    ) -> Result<Registration, Failure> {
        let address = (self.address.clone().unwrap_or(own.ip().to_string()), own.port());
        let (client, program) = (global.client_of_cluster()?, (Ipv4Addr::LOCALHOST, port).into());
        let mut registration = Registration::new(client, self.service.clone(), address, program);
        registration.tags.clone_from(&self.tag);
        registration.weight = self.weight.into();
        registration.check_path.clone_from(&self.check);
        registration.labels.extend(self.server.zone.clone().map(|zone| ("zone".into(), zone)));
        registration.labels.extend(self.tls_cert.as_ref().map(|_| ("tls".into(), "true".into())));
        Ok(registration)
    }
}

pub async fn run(flags: Arguments, global: &Global) -> Result<(), Failure> {
    crate::ctl::service::refuse_keyspace(global)?;
    let (options, mut signals) = (flags.options()?, receive_signals()?);
    let name = format!("{} {:?} {:?}", flags.service, flags.port, flags.call);
    let gateway = flags.server.start(options, &name, global).await?;
    let mut command = Program::command(&flags.command, false);
    keep_ignored(&mut command, None);
    for (index, (service, _)) in flags.call.iter().enumerate() {
        let variable = format!("{}_URL", service.to_ascii_uppercase().replace(['-', '.'], "_"));
        command.env(variable, format!("http://{}", gateway.address(index)));
    }
    let mut registration = None;
    if let Some(port) = flags.port {
        let own = gateway.address(flags.call.len());
        eprintln!("the sidecar of {} listens at {own}", flags.service);
        registration = Some(flags.registration(own, port, global)?);
    }
    // A service must not get Ctrl-C from the terminal before its requests have ended.
    let mut program = Program::start(command, flags.port.is_some())?;
    let status = supervise(&flags, &gateway, (&mut program, &mut signals), registration).await;
    gateway.stop().await;
    match status? {
        status if status.success() => Ok(()),
        status => Err(Failure::silent(failed(status).code)),
    }
}

/// The next signal that asks for the end. The program gets the others.
async fn end_signal(signals: &mut Receiver<Signal>, pass_on: impl Fn(Signal)) -> Signal {
    loop {
        match signals.recv().await {
            Some(signal) if !is_end(signal) => pass_on(signal),
            signal => return signal.unwrap_or(Signal::TERM),
        }
    }
}

async fn supervise(
    flags: &Arguments,
    gateway: &Gateway,
    (program, signals): (&mut Program, &mut Receiver<Signal>),
    mut registration: Option<Registration>,
) -> Result<ExitStatus, Failure> {
    let (signaller, grace) = (program.signaller, flags.server.grace);
    let pass_on = |signal| signaller.pass_on(signal);
    let keep = async {
        match &mut registration {
            Some(registration) => registration.keep().await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        biased;
        _ = program.child.wait() => {}
        _ = end_signal(signals, pass_on) => {}
        never = keep => match never {},
    }
    if let Some(registration) = &mut registration {
        let drain = async {
            registration.end().await;
            if matches!(program.child.try_wait(), Ok(None)) {
                tokio::time::sleep(SPREAD).await;
            }
            gateway.drain(flags.call.len()..flags.call.len() + 1, grace).await;
        };
        tokio::select! {
            biased;
            () = drain => {}
            _ = end_signal(signals, pass_on) => {}
        }
    }
    Ok(program.stop(grace).await?)
}
