//! `quorate.v1.Discovery`.

use super::{convert, refused};
use crate::discovery::LocalCatalogue;
use quorate_discovery::{
    self as discovery, Entry, Error, Index, Instance, Probe, Record, Select, catalogue, keys,
};
use quorate_member::access::leader_watch;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::errors::not_applied;
use quorate_member::errors::short;
use quorate_member::known::FORWARDED;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::Draft;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::discovery_client::DiscoveryClient;
use quorate_wire::native::v1::discovery_server::{Discovery, DiscoveryServer};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};

/// The most instances that an error names.
const MAX_NAMED: usize = 5;

/// The service.
pub struct DiscoveryService {
    service: Arc<Service>,
}

/// The server of the service. It passes heartbeats on through `members`.
pub fn server(service: &Arc<Service>) -> DiscoveryServer<DiscoveryService> {
    DiscoveryServer::new(DiscoveryService { service: service.clone() })
}

/// The one instance with this id, or else of the service with this name.
fn find(index: &Index, id: &str, node: &str) -> Result<Entry, Status> {
    let is_there = |name: &str| node.is_empty() || name.eq_ignore_ascii_case(node);
    let nodes = index.nodes().filter(|node| is_there(&node.name));
    let mut found: Vec<&Entry> = nodes.filter_map(|node| index.entry(&node.name, id)).collect();
    if found.is_empty() {
        found = index.resolve(id, "", Select::All).entries;
        found.retain(|entry| is_there(&entry.node.name));
    }
    let id = short(id.as_bytes());
    match found[..] {
        [entry] => Ok(entry.clone()),
        [] => Err(Status::not_found(format!("quorate: there is no service instance {id}"))),
        _ => {
            let name = |entry: &&Entry| format!("{} on {}", entry.instance.id, entry.node.name);
            let names: Vec<String> = found.iter().take(MAX_NAMED).map(name).collect();
            Err(Status::failed_precondition(format!(
                "quorate: {id} matches {} instances, such as {}: name one by its id and its node",
                found.len(),
                names.join(", ")
            )))
        }
    }
}

/// The node and the id of the check that a heartbeat is for.
fn find_ttl_check(
    index: &Index,
    ask: &pb::DiscoveryUpdateCheckRequest,
) -> Result<(u64, String, String), Status> {
    let entry = find(index, &ask.id, &ask.node)?;
    let checks = entry.checks.iter().filter(|check| {
        let has_ttl = check.monitored && matches!(check.definition.probe, Probe::Ttl { .. });
        has_ttl && !check.instance.is_empty() && (ask.check.is_empty() || check.id == ask.check)
    });
    let (ids, id): (Vec<_>, _) = (checks.map(|check| &check.id).collect(), &entry.instance.id);
    match ids[..] {
        [check] => Ok((entry.node.member, entry.node.name.clone(), check.clone())),
        [] => Err(Status::not_found(format!("quorate: the instance {id:?} has no such TTL check"))),
        _ => Err(Status::failed_precondition(format!(
            "quorate: the instance {id:?} has several TTL checks: name one of {ids:?}"
        ))),
    }
}

fn check_query(query: &pb::DiscoveryResolveRequest) -> Result<(), Status> {
    let (most, longest) = (discovery::MAX_NAME_BYTES, query.service.len().max(query.tag.len()));
    if query.service.is_empty() || longest > most {
        let why = format!("a query needs a service name, and its texts have at most {most} bytes");
        return Err(refused(Error::Invalid(why)));
    }
    Ok(())
}

impl DiscoveryService {
    /// Brings the index as far as the call needs, and checks the right to read it.
    async fn before_read(&self, known: &Known, local: bool) -> Result<(), Status> {
        let service = &self.service;
        let may_read = || service.may_read(known, &service.view(), (&keys::all()).into());
        may_read()?;
        match local {
            true => LocalCatalogue::of(service).loaded().await,
            false => crate::discovery::sync_catalogue(service).await.and_then(|()| may_read()),
        }
    }

    /// A node on which the instance has a key without a valid record. The index does not have such instances.
    fn node_of_damaged(&self, ask: &pb::DiscoveryDeregisterRequest) -> Option<String> {
        let mut nodes: Vec<String> = LocalCatalogue::of(&self.service)
            .read(|index| index.nodes().map(|it| it.name.clone()).collect());
        nodes.retain(|node| ask.node.is_empty() || node.eq_ignore_ascii_case(&ask.node));
        let view = self.service.view();
        let mut draft = Draft::new(&view);
        nodes.into_iter().find(|node| {
            let pair = draft.get(keys::instance(node, &ask.id)).ok().flatten();
            pair.is_some_and(|pair| Instance::decode(&pair).is_none())
        })
    }

    /// The same as [`Self::before_read`] for a call that changes the catalogue.
    async fn before_write(&self, known: &Known, local: bool) -> Result<(), Status> {
        self.before_read(known, local).await.map_err(not_applied)?;
        self.service.may_write(known, &self.service.view(), (&keys::all()).into())
    }
}

#[tonic::async_trait]
impl Discovery for DiscoveryService {
    async fn register(
        &self,
        request: Request<pb::DiscoveryRegisterRequest>,
    ) -> Result<Response<pb::DiscoveryRegisterResponse>, Status> {
        let (service, shared) = (&self.service, LocalCatalogue::of(&self.service));
        self.before_write(&Known::of(&request), false).await?;
        let (caller, lease) = (service.caller(&request)?, request.get_ref().lease);
        let (new, checks) = convert::registration(request.into_inner()).map_err(refused)?;
        let node = shared.node_name();
        let address = if new.address.is_empty() { shared.node_address() } else { &new.address };
        let is_copy = |entry: &&Entry| {
            let is_elsewhere = ![0, service.host.member_id()].contains(&entry.node.member);
            let (id, port) = (&entry.instance.id, entry.instance.port);
            is_elsewhere && *id == new.id && port == new.port && entry.address() == address
        };
        let prepare = |draft: &mut Draft<'_>| {
            let copies: Vec<String> = shared.read(|index| {
                let entries = index.resolve(&new.service, "", Select::All).entries;
                entries.into_iter().filter(is_copy).map(|it| it.node.name.clone()).collect()
            });
            for node in copies {
                catalogue::delete_instance(draft, &node, &new.id)?;
            }
            Ok(())
        };
        let registered = crate::discovery::register_here(
            service,
            &caller,
            new.clone(),
            checks,
            lease,
            true,
            prepare,
        );
        let revision = registered.await?;
        let instance = shared.read(|index| index.entry(node, &new.id).map(convert::instance));
        Ok(Response::new(pb::DiscoveryRegisterResponse { revision, instance }))
    }

    async fn deregister(
        &self,
        request: Request<pb::DiscoveryDeregisterRequest>,
    ) -> Result<Response<pb::DiscoveryDeregisterResponse>, Status> {
        self.before_write(&Known::of(&request), false).await?;
        let (caller, ask) = (self.service.caller(&request)?, request.into_inner());
        let found = LocalCatalogue::of(&self.service).read(|index| find(index, &ask.id, &ask.node));
        let (node, id, instance) = match found {
            Ok(it) => (it.node.name.clone(), it.instance.id.clone(), Some(convert::instance(&it))),
            Err(status) => (self.node_of_damaged(&ask).ok_or(status)?, ask.id, None),
        };
        let delete = |draft: &mut Draft<'_>| catalogue::delete_instance(draft, &node, &id);
        let (_, revision) =
            crate::discovery::change_catalogue(&self.service, &caller, delete).await?;
        Ok(Response::new(pb::DiscoveryDeregisterResponse { revision, instance }))
    }

    async fn update_check(
        &self,
        request: Request<pb::DiscoveryUpdateCheckRequest>,
    ) -> Result<Response<pb::DiscoveryUpdateCheckResponse>, Status> {
        let (service, known) = (&self.service, Known::of(&request));
        self.before_write(&known, true).await?;
        let (metadata, _, ask) = request.into_parts();
        let status = convert::status(ask.status).map_err(refused)?;
        let find = || LocalCatalogue::of(service).read(|index| find_ttl_check(index, &ask));
        // Most heartbeats need no other member. The index is brought up to date only if it does not have the check.
        let (member, node, check) = match find() {
            Ok(found) => found,
            Err(_) => crate::discovery::sync_catalogue(service).await.and_then(|()| find())?,
        };
        if member == service.host.member_id() {
            let status = status.unwrap_or(discovery::Status::Passing);
            crate::discovery::heartbeat(service, &check, status, &ask.output).await?;
            return Ok(Response::new(pb::DiscoveryUpdateCheckResponse {}));
        }
        let owner = service.route.member(&service.host, member, &known);
        let Some(owner) = owner.filter(|_| !metadata.contains_key(FORWARDED)) else {
            let why =
                format!("quorate: the member {node:?} runs the check: send the heartbeat there");
            return Err(not_applied(Status::unavailable(why)));
        };
        let request = Request::from_parts(metadata, Default::default(), ask);
        Ok(Response::new(DiscoveryClient::new(owner).update_check(request).await?.into_inner()))
    }

    async fn list(
        &self,
        request: Request<pb::DiscoveryListRequest>,
    ) -> Result<Response<pb::DiscoveryListResponse>, Status> {
        self.before_read(&Known::of(&request), request.get_ref().local).await?;
        Ok(Response::new(LocalCatalogue::of(&self.service).read(convert::list)))
    }

    async fn resolve(
        &self,
        request: Request<pb::DiscoveryResolveRequest>,
    ) -> Result<Response<pb::DiscoveryResolveResponse>, Status> {
        let query = request.get_ref();
        self.before_read(&Known::of(&request), query.local).await?;
        check_query(query)?;
        Ok(Response::new(
            LocalCatalogue::of(&self.service).read(|index| convert::resolve(index, query)),
        ))
    }

    type WatchStream =
        Pin<Box<dyn Stream<Item = Result<pb::DiscoveryWatchResponse, Status>> + Send>>;

    async fn watch(
        &self,
        request: Request<pb::DiscoveryWatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let known = Known::of(&request);
        let (mut metadata, _, ask) = request.into_parts();
        let query = ask.query.unwrap_or_default();
        self.before_read(&known, query.local).await?;
        check_query(&query)?;
        if !query.local {
            metadata.insert("hasleader", MetadataValue::from_static("true"));
        }
        let ending = leader_watch::while_led(&self.service, &metadata)?;
        let caller = StreamAuthorization::of(known, self.service.view().auth());
        let (sender, results) = mpsc::channel(1);
        quorate_env::spawn(send_changes(self.service.clone(), caller, query, sender));
        Ok(Response::new(leader_watch::guard(ReceiverStream::new(results), ending)))
    }
}

/// Sends the result of a query whenever it has changed, until the client leaves or loses its right.
async fn send_changes(
    service: Arc<Service>,
    mut caller: StreamAuthorization,
    query: pb::DiscoveryResolveRequest,
    sender: mpsc::Sender<Result<pb::DiscoveryWatchResponse, Status>>,
) {
    let mut subscription = LocalCatalogue::of(&service).subscribe(convert::topic(&query));
    while let Ok(permit) = sender.reserve().await {
        let result = LocalCatalogue::of(&service).read(|index| convert::resolve(index, &query));
        if let Err(refusal) = caller.may_read(&service, &service.view(), (&keys::all()).into()) {
            return permit.send(Err(not_applied(refusal)));
        }
        permit.send(Ok(pb::DiscoveryWatchResponse { result: Some(result) }));
        tokio::select! {
            biased;
            () = subscription.changed() => {}
            () = sender.closed() => return,
        }
    }
}
