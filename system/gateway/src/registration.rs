//! Keeps the program of a sidecar in the catalogue.
//!
//! The sidecar checks the program itself, and reports the result as a heartbeat. So no member needs to reach the
//! program, which may listen only on loopback.

use http::{Request, header};
use hyper_util::rt::TokioIo;
use quorate_client::native::{
    DiscoveryRegisterRequest, DiscoveryResolveRequest, DiscoveryUpdateCheckRequest,
    HealthCheckDefinition, HealthStatus, ServiceInstance,
};
use quorate_client::{Client, Error, Session};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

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
    /// whenever the cluster has lost it, or has lost the member that runs its check. No error ends it.
    pub async fn keep(&mut self) -> std::convert::Infallible {
        let query = DiscoveryResolveRequest {
            service: self.service.clone(),
            all: true,
            ..Default::default()
        };
        let (mut watch, mut lost_nodes) = (self.client.service_watch(query), Vec::new());
        let (mut last_health, mut last_error) = (None, None);
        loop {
            let health = timeout(PATIENCE, self.check()).await.unwrap_or(Err("no answer".into()));
            if last_health.replace(health.clone()).as_ref() != Some(&health) {
                match &health {
                    Ok(()) => tracing::info!("the program is healthy"),
                    Err(why) => {
                        tracing::info!("the program gets no requests until its check passes: {why}")
                    }
                }
            }
            // A member that is cut off still takes heartbeats.
            self.registered.take_if(|(_, node)| lost_nodes.contains(node));
            let error = match timeout(2 * PATIENCE, self.report(&health)).await {
                Ok(result) => result.err().map(|error| (error.code(), error.to_string())),
                Err(_) => Some((None, "no answer".to_owned())),
            };
            if let Some((code, why)) = &error {
                self.registered = None;
                if last_error != Some(*code) {
                    tracing::warn!("the cluster does not learn of the program's health: {why}");
                }
            }
            last_error = error.map(|(code, _)| code);
            let next = Instant::now() + PAUSES[usize::from(health.is_err())];
            while let Ok(Ok(found)) = timeout_at(next, watch.next()).await {
                lost_nodes = found
                    .instances
                    .into_iter()
                    .filter(has_lost_its_node)
                    .map(|it| it.node)
                    .collect();
            }
            sleep_until(next).await;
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

fn has_lost_its_node(instance: &ServiceInstance) -> bool {
    instance
        .checks
        .iter()
        .any(|it| it.id == quorate_discovery::MEMBER_CHECK && it.status() == HealthStatus::Critical)
}
