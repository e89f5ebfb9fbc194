//! Service discovery: registers instances with health checks, and finds the healthy ones.
//!
//! ```no_run
//! # async fn example(client: quorate_client::Client) -> Result<(), quorate_client::Error> {
//! use quorate_client::native::{DiscoveryRegisterRequest, DiscoveryResolveRequest, HealthCheckDefinition};
//!
//! // The registration ends with the lease of the session, ten seconds after this program does.
//! let session = client.session(std::time::Duration::from_secs(10)).await?;
//! let check = HealthCheckDefinition { target: "http://127.0.0.1:8080/health".into(), ..Default::default() };
//! let (service, lease) = ("web".to_owned(), session.lease());
//! let web = DiscoveryRegisterRequest { service, port: 8080, checks: vec![check], lease, ..Default::default() };
//! client.service_register(web).await?;
//!
//! let mut databases = client.service_watch(DiscoveryResolveRequest { service: "db".into(), ..Default::default() });
//! loop {
//!     for instance in databases.next().await?.instances {
//!         println!("{}:{}", instance.address, instance.port);
//!     }
//! }
//! # }
//! ```

use std::time::Duration;

use tonic::{Code, Streaming};

use crate::call::Kind;
use crate::native::discovery_client::DiscoveryClient;
use crate::native::{
    DiscoveryResolveRequest, DiscoveryResolveResponse, DiscoveryWatchRequest,
    DiscoveryWatchResponse,
};
use crate::native_calls::calls;
use crate::{Client, Error};

/// The pause before a watch opens its stream again.
const PAUSE: Duration = Duration::from_millis(100);

calls! {
    /// Registers an instance at the member that happens to be asked, which runs its checks; see [`Client::only`].
    Write DiscoveryRegister as service_register: DiscoveryRegisterRequest -> DiscoveryRegisterResponse;
    /// Removes an instance.
    Write DiscoveryDeregister as service_deregister: DiscoveryDeregisterRequest -> DiscoveryDeregisterResponse;
    /// Sends a heartbeat to a TTL check.
    Write DiscoveryUpdateCheck as service_heartbeat: DiscoveryUpdateCheckRequest -> DiscoveryUpdateCheckResponse;
    /// Lists the services.
    Read DiscoveryList as service_list: DiscoveryListRequest -> DiscoveryListResponse;
    /// Returns the instances of a service.
    Read DiscoveryResolve as service_resolve: DiscoveryResolveRequest -> DiscoveryResolveResponse;
}

/// Follows the instances of a service. It goes on at another member when its connection breaks.
#[derive(Debug)]
pub struct ServiceWatch {
    client: Client,
    query: DiscoveryResolveRequest,
    stream: Option<Streaming<DiscoveryWatchResponse>>,
    last: Option<DiscoveryResolveResponse>,
}

impl Client {
    /// Follows the result of a query. The first [`ServiceWatch::next`] connects.
    #[must_use]
    pub fn service_watch(&self, query: DiscoveryResolveRequest) -> ServiceWatch {
        ServiceWatch { client: self.clone(), query, stream: None, last: None }
    }
}

impl ServiceWatch {
    /// The current result at first, and then each result that differs from the last. Cancel-safe.
    ///
    /// # Errors
    /// A member has refused the query, or no member could be reached before the first result. After the first result, the watch
    /// waits for the cluster without a limit.
    pub async fn next(&mut self) -> Result<DiscoveryResolveResponse, Error> {
        loop {
            let error = match self.receive().await {
                Ok(new) if self.last.as_ref().is_some_and(|it| it.instances == new.instances) => {
                    continue;
                }
                Ok(new) => return Ok(self.last.insert(new).clone()),
                Err(error) => error,
            };
            // A stream that has lost its token gets a new one when it is opened again.
            let was_open = self.stream.take().is_some();
            let is_outage = error.code().is_none_or(|code| code == Code::Unavailable);
            if !(was_open && error.code() == Some(Code::Unauthenticated) || is_outage)
                || self.last.is_none()
            {
                return Err(error);
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn receive(&mut self) -> Result<DiscoveryResolveResponse, Error> {
        let stream = match &mut self.stream {
            Some(stream) => stream,
            None => {
                let request = DiscoveryWatchRequest { query: Some(self.query.clone()) };
                let limit = self.client.options().max_answer_bytes;
                let open = self.client.call(Kind::Read, request, |channel, request| async move {
                    DiscoveryClient::new(channel)
                        .max_decoding_message_size(limit)
                        .watch(request)
                        .await
                });
                self.stream.insert(open.await?)
            }
        };
        let (endpoint, reason) = ("a member".to_owned(), "the stream ended".to_owned());
        let message = stream.message().await.map_err(|status| Error::of(&status, &endpoint))?;
        message.and_then(|it| it.result).ok_or(Error::ConnectionLost { endpoint, reason })
    }
}
