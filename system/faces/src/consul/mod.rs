//! Consul's HTTP API over the default keyspace. The crate `quorate-consul` has its rules.
//!
//! | file | contents |
//! |---|---|
//! | `caller.rs` | who calls, and which rights the caller has |
//! | `reply.rs` | responses and failures |
//! | `blocking.rs` | reads, and how they wait for a change |
//! | `entries.rs` | key-value entries, transactions and events |
//! | `sessions.rs` | sessions, and the leader's work of ending them |
//! | `agent.rs` | the catalogue, and this member as a node in it |

mod agent;
mod blocking;
mod caller;
mod entries;
mod reply;
mod sessions;

use crate::transport::body::RequestBody;
use bytes::Bytes;
use caller::Credentials;
use http::header::ORIGIN;
use http::request::Parts;
use http::{HeaderValue, Method, Request, Response};
use http_body_util::{BodyExt, LengthLimitError, Limited};
use quorate_consul::route::{self, Endpoint};
use quorate_consul::{Error, Query, quoted};
use quorate_host::stats::Counter;
use quorate_member::audit::NamedCall;
use quorate_member::identity::PeerIdentity;
use quorate_member::service::Service;
use quorate_services::discovery::LocalCatalogue;
use reply::{Failed, Replied, Reply};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{Mutex, watch};
use tonic::body::Body;

/// The most bytes of a request's body.
const MAX_BODY_BYTES: usize = 1 << 20;

/// How long a client may take to send the body.
const BODY_PATIENCE: Duration = Duration::from_secs(30);

/// The pause before failed background work is tried again.
const RETRY_AFTER: Duration = Duration::from_millis(250);

/// The options of Consul's HTTP API.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ConsulOptions {
    /// The URLs to listen on.
    pub listen_urls: Vec<String>,
    /// The UUID of this member's node; empty for one that is made of the ids of the cluster and the member.
    pub node_id: String,
    /// The metadata of this member's node.
    pub node_meta: BTreeMap<String, String>,
}

/// The state that all requests share.
#[derive(Default)]
pub struct ConsulState {
    /// How many blocking queries have begun to wait.
    pub waits: Counter,
    /// How often a blocking query was woken before its time was over.
    pub wakes: Counter,
    options: OnceLock<ConsulOptions>,
    /// True once this process has registered its node. Locked during a registration.
    registered: Mutex<bool>,
    /// Has one receiver for each query that waits.
    stopping: watch::Sender<bool>,
    answers: blocking::Answers,
    passwords: caller::Passwords,
    writers: entries::Writers,
}

impl ConsulState {
    /// Sets the options. Call it before the first request.
    pub fn configure(&self, options: &ConsulOptions) {
        self.options.get_or_init(|| options.clone());
    }

    /// Makes all blocking queries answer, because the member stops.
    pub fn end_waits(&self) {
        self.stopping.send_replace(true);
    }
}

/// The work in the background. Every member can become the leader, so every member takes part, with or without a Consul URL.
pub async fn run(service: &Arc<Service>, options: &ConsulOptions) {
    let register = async {
        if options.listen_urls.is_empty() {
            return;
        }
        loop {
            // After a failure, the next round tries again.
            let _ = agent::register_node(service).await;
            tokio::time::sleep(RETRY_AFTER).await;
        }
    };
    tokio::join!(register, sessions::run(service), entries::limit_tombstones(service));
}

/// What the connection tells about a client.
pub struct Client {
    /// The address of the client.
    pub address: Option<SocketAddr>,
    /// The user that the client's certificate names.
    pub certified: Option<PeerIdentity>,
}

/// A request whose endpoint is known.
struct Call<'a> {
    service: &'a Arc<Service>,
    credentials: Credentials,
    known: quorate_member::known::Known,
    route: route::Route,
    query: Query,
    body: Bytes,
}

/// Responds to a request. `origins` are those of `--cors`.
pub async fn answer(
    service: &Arc<Service>,
    origins: &[String],
    client: Client,
    request: Request<RequestBody>,
) -> Response<Body> {
    let (head, body) = request.into_parts();
    let origin = head.headers.get(ORIGIN);
    // `*` does not count here: any web page could then register checks, and so make this member send requests.
    let is_named = |origin: &HeaderValue| origins.iter().any(|own| own != "*" && origin == own);
    if origin.is_some_and(|origin| !is_named(origin)) {
        let why = "a web page may call Consul's API only if --cors names its origin";
        return Reply::from(Failed::from(Error::new(403, why))).into_response();
    }
    let mut reply = match head.method {
        Method::OPTIONS => Reply::empty(),
        _ => Box::pin(audited(service, client, &head, body)).await.unwrap_or_else(Reply::from),
    };
    if let Some(origin) = origin {
        reply.allow_origin(origin.clone());
    }
    reply.into_response()
}

/// Identifies the caller, carries the request out, and records it in the audit log.
async fn audited(
    service: &Arc<Service>,
    client: Client,
    head: &Parts,
    body: RequestBody,
) -> Replied {
    let route = route::find(head.method.as_str(), head.uri.path())?;
    let query = Query::parse(head.uri.query().unwrap_or_default());
    let credentials = Credentials::of(&head.headers, &query, client.certified);
    let known = credentials.identify(service).await;
    let name = format!("consul/{} {}", head.method, route.path).into();
    let user = known.as_ref().ok().and_then(|known| known.user().cloned());
    let work = async {
        credentials.note();
        let (known, body) = (known?, read_body(body).await?);
        Call { service, credentials, known, route, query, body }.while_logged_in(&head.method).await
    };
    let Some(audit) = &service.audit else { return work.await };
    let call = NamedCall { name, user, peer: client.address };
    audit.record_named(&service.host, call, work, reply::outcome).await
}

async fn read_body(body: RequestBody) -> Result<Bytes, Error> {
    match tokio::time::timeout(BODY_PATIENCE, Limited::new(body, MAX_BODY_BYTES).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Err(Error::new(
            413,
            format!("the body is too large: the limit is {MAX_BODY_BYTES} bytes"),
        )),
        Ok(Err(error)) => Err(Error::invalid(format!("the body cannot be read: {error}"))),
        Err(_) => {
            Err(Error::new(408, format!("the body has not arrived within {BODY_PATIENCE:?}")))
        }
    }
}

impl Call<'_> {
    async fn carry_out(&self) -> Replied {
        self.check_state()?;
        self.check_datacenter(self.query.text("dc"))?;
        for (name, feature) in
            [("ns", "namespaces"), ("partition", "partitions"), ("peer", "peering")]
        {
            if !matches!(self.query.text(name), "" | "default") {
                return Err(
                    Error::absent(&format!("{feature}: remove the parameter {name}")).into()
                );
            }
        }
        match self.route.endpoint {
            Endpoint::KvGet => self.get_entries().await,
            Endpoint::KvPut => self.put_entry().await,
            Endpoint::KvDelete => self.delete_entries().await,
            Endpoint::Txn => self.transact().await,
            Endpoint::SessionCreate => self.create_session().await,
            Endpoint::SessionDestroy => self.destroy_session().await,
            Endpoint::SessionRenew => self.renew_session().await,
            Endpoint::SessionInfo => self.list_sessions(&self.route.name, "").await,
            Endpoint::SessionsOfNode => self.list_sessions("", &self.route.name).await,
            Endpoint::Sessions => self.list_sessions("", "").await,
            Endpoint::EventFire => self.fire_event().await,
            Endpoint::Events => self.list_events().await,
            Endpoint::Leader => Ok(self.leader()),
            Endpoint::Peers => Ok(self.peers()),
            Endpoint::Datacenters => {
                Ok(self.json(&[LocalCatalogue::of(self.service).datacenter()]))
            }
            Endpoint::AgentSelf => self.describe_member(),
            Endpoint::Members => self.list_members(),
            Endpoint::Read(read) => self.read_catalogue(read).await,
            Endpoint::Register => self.change_node(quorate_consul::registration::register).await,
            Endpoint::Deregister => {
                self.change_node(quorate_consul::registration::deregister).await
            }
            Endpoint::Agent(change) => self.change_agent(change).await,
        }
    }

    fn check_state(&self) -> Result<(), Error> {
        let why = "this member is out of service, because its data differs from that of the others: use another member";
        if self.service.host.is_quarantined() { Err(Error::new(500, why)) } else { Ok(()) }
    }

    fn check_datacenter(&self, name: &str) -> Result<(), Error> {
        let own = LocalCatalogue::of(self.service).datacenter();
        if name.is_empty() || name.eq_ignore_ascii_case(own) {
            return Ok(());
        }
        let name = quoted(name);
        Err(Error::conflict(format!("No path to datacenter {name}: this cluster is {own:?}")))
    }

    fn json(&self, value: &impl serde::Serialize) -> Reply {
        Reply::json(value, self.query.has("pretty"))
    }
}

fn random() -> u128 {
    u128::from(quorate_env::random()) << 64 | u128::from(quorate_env::random())
}

impl ConsulState {
    /// The one of this member.
    pub fn of(service: &Service) -> &ConsulState {
        service.member_state(Self::default)
    }
}
