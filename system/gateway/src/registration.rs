//! Keeps the program of a sidecar in the catalogue.
//!
//! The sidecar checks the program itself, and reports the result as a heartbeat. So no member needs to reach the
//! program, which may listen only on loopback.

use http::{Request, header};
use hyper_util::rt::TokioIo;
use quorate_client::native::{
    DiscoveryRegisterRequest, DiscoveryUpdateCheckRequest, HealthCheckDefinition, HealthStatus,
};
use quorate_client::{Client, Error, Session};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

/// The time after which the instance of a silent sidecar is critical.
const TTL: Duration = Duration::from_secs(3);
/// The time after which it is removed.
const LEASE: Duration = Duration::from_secs(10);
/// The time for a check, and for a call to the cluster.
const PATIENCE: Duration = Duration::from_secs(1);
/// The pause after a check that has passed, and after one that has failed.
const PAUSES: [Duration; 2] = [Duration::from_millis(500), Duration::from_millis(200)];

/// An instance of a service, and how its program is checked.
#[derive(Debug)]
#[non_exhaustive]
pub struct Registration {
    /// Its tags.
    pub tags: Vec<String>,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Its weight.
    pub weight: u32,
    /// The path that must answer a GET with 2xx. Without it, an open port is healthy.
    pub check_path: Option<String>,
    client: Client,
    service: String,
    address: (String, u16),
    program: SocketAddr,
    session: Option<Session>,
    /// The id and the node of the instance, while it is registered.
    registered: Option<(String, String)>,
}

impl Registration {
    /// An instance that others reach at `address`, whose program listens at `program`.
    pub fn new(
        client: Client,
        service: String,
        address: (String, u16),
        program: SocketAddr,
    ) -> Registration {
        let (tags, labels, session, registered) = (Vec::new(), BTreeMap::new(), None, None);
        Registration {
            tags,
            labels,
            weight: 1,
            check_path: None,
            client,
            service,
            address,
            program,
            session,
            registered,
        }
    }

    /// Checks the program and reports its health, until this future is dropped. It registers the instance again
    /// whenever the cluster has lost it.
    ///
    /// # Errors
    /// The cluster refuses the instance itself.
    pub async fn keep(&mut self) -> Result<std::convert::Infallible, Error> {
        let (mut last_health, mut last_error) = (None, None);
        loop {
            let health = timeout(PATIENCE, self.check()).await.unwrap_or(Err("no answer".into()));
            match (&health, last_health.replace(health.is_ok())) {
                (Ok(()), None | Some(false)) => tracing::info!("the program is healthy"),
                (Err(why), Some(true)) => tracing::warn!("the program fails its check: {why}"),
                _ => {}
            }
            match timeout(2 * PATIENCE, self.report(&health)).await {
                Ok(Ok(())) => last_error = None,
                Ok(Err(error)) if error.code() == Some(quorate_client::Code::InvalidArgument) => {
                    return Err(error);
                }
                failed => {
                    self.registered = None;
                    let error = failed.ok().and_then(Result::err);
                    if last_error.replace(error.as_ref().map(Error::code))
                        != Some(error.as_ref().map(Error::code))
                    {
                        let why = error.map_or("no answer".to_owned(), |error| error.to_string());
                        tracing::warn!(
                            "the cluster does not learn of the program's health for now: {why}"
                        );
                    }
                }
            }
            sleep(PAUSES[usize::from(health.is_err())]).await;
        }
    }

    /// Removes the instance. If the cluster does not answer, the instance ends with its lease.
    pub async fn end(&mut self) {
        if let Some(session) = self.session.take() {
            let _ = timeout(2 * PATIENCE, session.close()).await;
        }
    }

    async fn check(&self) -> Result<(), String> {
        let stream = TcpStream::connect(self.program)
            .await
            .map_err(|it| format!("{}: {it}", self.program))?;
        let Some(path) = &self.check_path else { return Ok(()) };
        let request = Request::get(path).header(header::HOST, self.program.to_string());
        let request = request.body(String::new()).map_err(|error| error.to_string())?;
        let status = async {
            let (mut sender, connection) =
                hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
            tokio::spawn(connection);
            sender.send_request(request).await.map(|response| response.status())
        };
        let status = status.await.map_err(|error| error.to_string())?;
        if status.is_success() { Ok(()) } else { Err(format!("GET {path}: {status}")) }
    }

    async fn report(&mut self, health: &Result<(), String>) -> Result<(), Error> {
        let status = if health.is_ok() { HealthStatus::Passing } else { HealthStatus::Critical };
        if let Some((id, node)) = self.registered.clone() {
            let output = health.clone().err().unwrap_or_default();
            let request = DiscoveryUpdateCheckRequest {
                id,
                node,
                status: status.into(),
                output,
                ..Default::default()
            };
            return self.client.service_heartbeat(request).await.map(drop);
        }
        if let Some(session) = &self.session
            && timeout(Duration::ZERO, session.ended()).await.is_ok()
        {
            self.session = None;
        }
        let lease = match &self.session {
            Some(session) => session.lease(),
            None => self.session.insert(self.client.session(LEASE).await?).lease(),
        };
        let (ttl_ms, initial_status) = (TTL.as_millis() as u64, status.into());
        let request = DiscoveryRegisterRequest {
            service: self.service.clone(),
            address: self.address.0.clone(),
            port: self.address.1.into(),
            tags: self.tags.clone(),
            meta: self.labels.clone().into_iter().collect(),
            weight: self.weight,
            checks: vec![HealthCheckDefinition { ttl_ms, initial_status, ..Default::default() }],
            lease,
            ..Default::default()
        };
        self.registered =
            self.client.service_register(request).await?.instance.map(|it| (it.id, it.node));
        Ok(())
    }
}
