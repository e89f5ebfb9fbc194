//! The catalogue, and this member as a node in it. Consul calls the program on a node its agent.

use super::blocking::Source;
use super::caller::commit;
use super::reply::{Failed, Replied, Reply};
use super::{Call, ConsulOptions};
use crate::consul::ConsulState;
use quorate_consul::catalog::{Agent, OWN_SERVICE, Request, no_service};
use quorate_consul::fields::{self, Fields};
use quorate_consul::route::{AgentChange, Read};
use quorate_consul::{Error, Filter, keys, quoted, registration};
use quorate_discovery::keys::of_node;
use quorate_discovery::{Instance, Node, Status, catalogue};
use quorate_host::MemberInfo;
use quorate_member::audit::without_notes;
use quorate_member::errors::not_applied;
use quorate_member::service::Service;
use quorate_services::discovery::LocalCatalogue;
use quorate_services::discovery::{admit_checks, change_catalogue, join_catalogue, register_here};
use quorate_store::touch::Right;
use quorate_store::{Caller, Draft};
use serde_json::{Value, json};
use std::sync::Arc;

/// The host and the port of a member's first peer URL.
fn peer_address(member: &MemberInfo) -> (&str, u16) {
    let url = member.peer_urls.first().map_or("", |url| url.trim_end_matches('/'));
    let address = url.split_once("://").map_or(url, |(_, address)| address);
    let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
    (host, port.parse().unwrap_or(0))
}

fn myself(service: &Service) -> Option<MemberInfo> {
    service.host.members().into_iter().find(|member| member.id.0 == service.host.member_id())
}

fn options(service: &Service) -> ConsulOptions {
    let mut options = ConsulState::of(service).options.get().cloned().unwrap_or_default();
    if options.node_id.is_empty() {
        let (cluster, member) = (service.host.cluster_id(), service.host.member_id());
        options.node_id = keys::uuid(u128::from(cluster) << 64 | u128::from(member));
    }
    options
}

/// Makes this member a node with the service `consul`: once for each run of the process, and again after a client has
/// deleted them.
pub async fn register_node(service: &Arc<Service>) -> Result<(), Failed> {
    let register = async || {
        join_catalogue(service).await?;
        let ConsulOptions { node_id: id, node_meta: meta, .. } = options(service);
        let (name, address) =
            (LocalCatalogue::of(service).node_name(), LocalCatalogue::of(service).node_address());
        let purposes = match address.parse() {
            Ok(std::net::IpAddr::V4(_)) => &["lan", "wan", "lan_ipv4", "wan_ipv4"][..],
            Ok(std::net::IpAddr::V6(_)) => &["lan", "wan", "lan_ipv6", "wan_ipv6"],
            Err(_) => &["lan", "wan"],
        };
        let tagged_addresses = purposes.iter().map(|it| ((*it).into(), address.into())).collect();
        let node = Node {
            name: name.into(),
            address: address.into(),
            id,
            meta,
            tagged_addresses,
            ..Node::default()
        };
        let instance = Instance {
            node: name.into(),
            id: OWN_SERVICE.into(),
            service: OWN_SERVICE.into(),
            port: myself(service).map_or(0, |member| peer_address(&member).1),
            ..Instance::default()
        };
        let put = |draft: &mut Draft<'_>| {
            catalogue::put_node(draft, &node)?;
            catalogue::put_instance(draft, &instance, 0)
        };
        change_catalogue(service, &service.host.myself(), put).await.map(drop)
    };
    let registered = async {
        let (mut is_done, discovery) =
            (ConsulState::of(service).registered.lock().await, LocalCatalogue::of(service));
        *is_done &=
            discovery.read(|index| index.entry(discovery.node_name(), OWN_SERVICE).is_some());
        if !*is_done {
            without_notes(register()).await?;
            *is_done = true;
        }
        Ok(())
    };
    let timeout =
        |_| tonic::Status::unavailable("this member is not in the catalog yet: it needs a quorum");
    let registered = tokio::time::timeout(REGISTRATION_PATIENCE, registered).await;
    registered.map_err(timeout).flatten().map_err(|status| not_applied(status).into())
}

/// How long a request waits until this member has registered its node.
const REGISTRATION_PATIENCE: std::time::Duration = std::time::Duration::from_secs(10);

impl Call<'_> {
    pub(super) fn leader(&self) -> Reply {
        let leader = *self.service.host.leader().borrow();
        self.json(&self.addresses(|member| Some(member.id) == leader).pop().unwrap_or_default())
    }

    pub(super) fn peers(&self) -> Reply {
        self.json(&self.addresses(|member| !member.learner))
    }

    fn addresses(&self, is_wanted: impl Fn(&&MemberInfo) -> bool) -> Vec<String> {
        let members = self.service.host.members();
        let addresses = members.iter().filter(is_wanted).map(peer_address);
        addresses.map(|(host, port)| format!("{host}:{port}")).collect()
    }

    fn member(&self, member: &MemberInfo) -> Value {
        const ALIVE: u8 = 1;
        const FAILED: u8 = 4;
        let (host, port) = peer_address(member);
        let is_down = self.service.host.avoided_by_clients().contains(&member.id);
        json!({
            "Name": member.name, "Addr": host.trim_matches(['[', ']']), "Port": port,
            "Tags": {"role": "consul", "dc": LocalCatalogue::of(self.service).datacenter()},
            "Status": if is_down { FAILED } else { ALIVE },
        })
    }

    pub(super) fn list_members(&self) -> Replied {
        self.require_user()?;
        let (filter, members) =
            (Filter::parse(self.query.text("filter"))?, self.service.host.members());
        Ok(self.json(&filter.select(members.iter().map(|member| self.member(member)))?))
    }

    pub(super) fn describe_member(&self) -> Replied {
        self.require_user()?;
        let (discovery, options) = (LocalCatalogue::of(self.service), options(self.service));
        Ok(self.json(&json!({
            "Config": {
                "Datacenter": discovery.datacenter(), "PrimaryDatacenter": discovery.datacenter(),
                "NodeName": discovery.node_name(), "NodeID": options.node_id,
                "Server": true, "Version": quorate_host::RELEASE,
            },
            "DebugConfig": {},
            "Member": myself(self.service).map(|member| self.member(&member)),
            "Meta": options.node_meta,
        })))
    }

    pub(super) async fn read_catalogue(&self, read: Read) -> Replied {
        let discovery = LocalCatalogue::of(self.service);
        let observed = |id: &str| discovery.observed(id);
        let agent = Agent {
            node: discovery.node_name(),
            datacenter: discovery.datacenter(),
            observed: &observed,
        };
        let request = Request::new(read, &self.route.name, &self.query, agent)?;
        if !self.query.is_stale()? {
            register_node(self.service).await?;
        }
        let topic = request.topic();
        self.read(Source::Catalogue(topic.clone()), |_| {
            let (answer, index) =
                discovery.read(|index| (request.answer(index), index.changed_at(&topic)));
            let answer = answer?;
            let mut reply = match answer.body {
                Value::String(text) => Reply::text(text),
                body => self.json(&body),
            };
            if answer.protected > 0 {
                reply.set("x-quorate-protected", answer.protected);
            }
            Ok((reply.with_status(answer.status), index))
        })
        .await
    }

    /// Applies a body of `/v1/catalog` to the node that it names.
    pub(super) async fn change_node(
        &self,
        change: fn(&mut Draft<'_>, Fields<'_>) -> Result<(), Error>,
    ) -> Replied {
        let body = fields::parse(&self.body)?;
        let fields = Fields::of("the body", &body)?;
        self.check_datacenter(&fields.text("Datacenter")?)?;
        let caller = self.authorize(&[(of_node(&fields.required("Node")?), Right::Write)]).await?;
        let ((), revision) = commit(self.service, &caller, |draft| change(draft, fields)).await?;
        // A stale read at this member sees the change, as at a server of Consul.
        LocalCatalogue::of(self.service).reach(revision).await?;
        Ok(self.json(&true))
    }

    pub(super) async fn change_agent(&self, change: AgentChange) -> Replied {
        let node = LocalCatalogue::of(self.service).node_name();
        let caller = self.authorize(&[(of_node(node), Right::Write)]).await?;
        let registered = register_node(self.service).await;
        // A deregistration must also work when there is no space for the node.
        if !matches!(change, AgentChange::DeregisterService | AgentChange::DeregisterCheck) {
            registered?;
        }
        without_notes(self.change_own_node(change, &caller, node)).await?;
        Ok(Reply::empty())
    }

    async fn change_own_node(
        &self,
        change: AgentChange,
        caller: &Caller,
        node: &str,
    ) -> Result<(), Failed> {
        let (service, id) = (self.service, self.route.name.as_str());
        match change {
            AgentChange::RegisterService => {
                let body = fields::parse(&self.body)?;
                let (instance, checks) =
                    registration::agent_service(Fields::of("the body", &body)?, node)?;
                service.may_register(self.known.user(), &checks)?;
                let replaces = self.query.flag("replace-existing-checks")?;
                register_here(service, caller, instance, checks, 0, replaces, |_| Ok(())).await?;
            }
            AgentChange::RegisterCheck => {
                let body = fields::parse(&self.body)?;
                let check = registration::agent_check(Fields::of("the body", &body)?, node)?;
                service.may_register(self.known.user(), std::slice::from_ref(&check))?;
                admit_checks(service, std::slice::from_ref(&check)).await?;
                change_catalogue(service, caller, |draft| catalogue::put_check(draft, &check))
                    .await?;
            }
            AgentChange::DeregisterService => {
                let delete = |draft: &mut Draft<'_>| catalogue::delete_instance(draft, node, id);
                if !change_catalogue(service, caller, delete).await?.0 {
                    return Err(no_service(id).into());
                }
            }
            AgentChange::DeregisterCheck => {
                let delete = |draft: &mut Draft<'_>| catalogue::delete_check(draft, node, id);
                if !change_catalogue(service, caller, delete).await?.0 {
                    return Err(Error::not_found(format!(
                        "this member has no check {}",
                        quoted(id)
                    ))
                    .into());
                }
            }
            AgentChange::Maintenance => {
                if !self.query.has("enable") {
                    return Err(Error::invalid(
                        "the parameter enable is missing: expected true or false",
                    )
                    .into());
                }
                let reason = self.query.flag("enable")?.then(|| self.query.text("reason"));
                let set =
                    |draft: &mut Draft<'_>| catalogue::set_maintenance(draft, node, id, reason);
                change_catalogue(service, caller, set).await?;
            }
            AgentChange::Heartbeat(status) => {
                let (status, output) = self.heartbeat(status)?;
                quorate_services::discovery::heartbeat(service, id, status, &output).await?;
            }
        }
        Ok(())
    }

    /// The status and the output of a heartbeat.
    fn heartbeat(&self, in_path: Option<Status>) -> Result<(Status, String), Error> {
        if let Some(status) = in_path {
            return Ok((status, self.query.text("note").to_owned()));
        }
        let body = fields::parse(&self.body)?;
        registration::heartbeat(Fields::of("the body", &body)?)
    }
}
