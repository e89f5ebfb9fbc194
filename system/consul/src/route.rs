//! Finds the endpoint of a request by its method and path.

use crate::error::{Error, Result, quoted};
use quorate_discovery::Status;

/// What a request asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)]
pub enum Endpoint {
    KvGet,
    KvPut,
    KvDelete,
    Txn,
    SessionCreate,
    SessionDestroy,
    SessionRenew,
    SessionInfo,
    SessionsOfNode,
    Sessions,
    EventFire,
    Events,
    Leader,
    Peers,
    Datacenters,
    AgentSelf,
    Members,
    Read(Read),
    Register,
    Deregister,
    Agent(AgentChange),
}

/// A query of the catalogue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)]
pub enum Read {
    Nodes,
    Services,
    Service,
    Proxies,
    Node,
    NodeServices,
    HealthOfNode,
    ChecksOfService,
    HealthOfService,
    HealthOfProxies,
    ChecksInState,
    AgentServices,
    AgentService,
    AgentChecks,
    AgentHealthById,
    AgentHealthByName,
}

/// A change of the services and checks of the member that receives the request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)]
pub enum AgentChange {
    RegisterService,
    DeregisterService,
    RegisterCheck,
    DeregisterCheck,
    Maintenance,
    /// A heartbeat of a TTL check. Without a status in the path, the body has one.
    Heartbeat(Option<Status>),
}

/// A path that ends with `/` is followed by a name.
const ROUTES: &[(&str, &str, Endpoint)] = {
    use {self::Read::*, AgentChange::*, Endpoint::*, Status::*};
    &[
        ("GET", "/v1/kv/", KvGet),
        ("PUT", "/v1/kv/", KvPut),
        ("DELETE", "/v1/kv/", KvDelete),
        ("PUT", "/v1/txn", Txn),
        ("PUT", "/v1/session/create", SessionCreate),
        ("PUT", "/v1/session/destroy/", SessionDestroy),
        ("PUT", "/v1/session/renew/", SessionRenew),
        ("GET", "/v1/session/info/", SessionInfo),
        ("GET", "/v1/session/node/", SessionsOfNode),
        ("GET", "/v1/session/list", Sessions),
        ("PUT", "/v1/event/fire/", EventFire),
        ("GET", "/v1/event/list", Events),
        ("GET", "/v1/status/leader", Leader),
        ("GET", "/v1/status/peers", Peers),
        ("GET", "/v1/catalog/datacenters", Datacenters),
        ("GET", "/v1/catalog/nodes", Read(Nodes)),
        ("GET", "/v1/catalog/services", Read(Services)),
        ("GET", "/v1/catalog/service/", Read(Service)),
        ("GET", "/v1/catalog/connect/", Read(Proxies)),
        ("GET", "/v1/catalog/node/", Read(Node)),
        ("GET", "/v1/catalog/node-services/", Read(NodeServices)),
        ("PUT", "/v1/catalog/register", Register),
        ("PUT", "/v1/catalog/deregister", Deregister),
        ("GET", "/v1/health/node/", Read(HealthOfNode)),
        ("GET", "/v1/health/checks/", Read(ChecksOfService)),
        ("GET", "/v1/health/service/", Read(HealthOfService)),
        ("GET", "/v1/health/connect/", Read(HealthOfProxies)),
        ("GET", "/v1/health/state/", Read(ChecksInState)),
        ("GET", "/v1/agent/self", AgentSelf),
        ("GET", "/v1/agent/members", Members),
        ("GET", "/v1/agent/services", Read(AgentServices)),
        ("GET", "/v1/agent/checks", Read(AgentChecks)),
        ("GET", "/v1/agent/health/service/id/", Read(AgentHealthById)),
        ("GET", "/v1/agent/health/service/name/", Read(AgentHealthByName)),
        ("PUT", "/v1/agent/service/register", Agent(RegisterService)),
        ("PUT", "/v1/agent/service/deregister/", Agent(DeregisterService)),
        ("PUT", "/v1/agent/service/maintenance/", Agent(Maintenance)),
        ("GET", "/v1/agent/service/", Read(AgentService)),
        ("PUT", "/v1/agent/maintenance", Agent(Maintenance)),
        ("PUT", "/v1/agent/check/register", Agent(RegisterCheck)),
        ("PUT", "/v1/agent/check/deregister/", Agent(DeregisterCheck)),
        ("PUT", "/v1/agent/check/pass/", Agent(Heartbeat(Some(Passing)))),
        ("PUT", "/v1/agent/check/warn/", Agent(Heartbeat(Some(Warning)))),
        ("PUT", "/v1/agent/check/fail/", Agent(Heartbeat(Some(Critical)))),
        ("PUT", "/v1/agent/check/update/", Agent(Heartbeat(None))),
    ]
};

/// The beginnings of paths after `/v1/` that belong to features which Quorate does not have.
const ABSENT: &[(&[&str], &str)] = &[
    (&["acl", "agent/token"], "Consul's ACL API: use `quorate user` and `quorate role`"),
    (
        &[
            "connect",
            "agent/connect",
            "config",
            "discovery-chain",
            "catalog/gateway",
            "health/ingress",
        ],
        "Consul's service mesh",
    ),
    (&["query"], "prepared queries: use /v1/health/service/NAME with ?filter="),
    (&["peering", "exported-services"], "cluster peering"),
    (&["namespace", "partition"], "namespaces and partitions"),
    (&["coordinate"], "network coordinates"),
    (&["snapshot"], "Consul's snapshots: use `quorate snapshot save`"),
    (
        &["operator", "agent/join", "agent/leave", "agent/force-leave"],
        "Consul's management of servers: use `quorate member`",
    ),
    (
        &["agent/metrics", "agent/monitor", "agent/host", "agent/reload"],
        "Consul's metrics, logs and reloads: the client port serves /metrics",
    ),
];

/// A request's endpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Route {
    /// What the request asks for.
    pub endpoint: Endpoint,
    /// The path without the name.
    pub path: &'static str,
    /// The decoded key, name or id at the end of the path.
    pub name: String,
}

/// The method and the path of each endpoint. A path that ends with `/` is followed by a name.
pub fn all() -> impl Iterator<Item = (&'static str, &'static str)> {
    ROUTES.iter().map(|(method, path, _)| (*method, *path))
}

/// Finds the endpoint, or says why there is none.
pub fn find(method: &str, path: &str) -> Result<Route> {
    let has_path = |(_, own, _): &&(&str, &str, Endpoint)| {
        path == *own || own.ends_with('/') && path.starts_with(own)
    };
    let Some((_, own, _)) = ROUTES.iter().find(has_path) else { return Err(unknown(path)) };
    let routes = || ROUTES.iter().filter(|(_, other, _)| other == own);
    let Some((_, _, endpoint)) = routes().find(|(allowed, _, _)| *allowed == method) else {
        let allowed = routes().map(|(method, _, _)| *method).collect::<Vec<_>>().join(", ");
        return Err(Error::new(405, format!("{own} allows only {allowed}")));
    };
    let name = percent_encoding::percent_decode_str(&path[own.len()..]).decode_utf8();
    let name = name.map_err(|_| Error::invalid(format!("{} is not UTF-8", quoted(path))))?;
    if name.is_empty() && own.ends_with('/') && *own != "/v1/kv/" {
        return Err(Error::invalid(format!("a name or an id is missing after {own}")));
    }
    Ok(Route { endpoint: *endpoint, path: own, name: name.into_owned() })
}

fn unknown(path: &str) -> Error {
    let rest = path.strip_prefix("/v1/").unwrap_or_default();
    match ABSENT.iter().find(|(starts, _)| starts.iter().any(|start| rest.starts_with(start))) {
        Some((_, feature)) => Error::absent(feature),
        None => {
            let path = quoted(path);
            Error::not_found(format!(
                "{path} is not a path of Consul's API: try /v1/catalog/services"
            ))
        }
    }
}
