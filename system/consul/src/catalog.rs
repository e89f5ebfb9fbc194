//! The queries of the catalogue under `/v1/catalog`, `/v1/health` and `/v1/agent`.

use crate::error::{Error, Result, quoted};
use crate::fields::Fields;
use crate::filter::Filter;
use crate::query::Query;
pub use crate::registration::OWN_SERVICE;
use crate::route::Read;
use crate::{registration, render};
use quorate_discovery::{
    Check, Entry, Index, MEMBER_CHECK, Node, Outcome, Select, Status, Stored, Topic,
};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The member that answers.
#[derive(Clone, Copy)]
pub struct Agent<'a> {
    /// The name of its node.
    pub node: &'a str,
    /// The name of the datacenter.
    pub datacenter: &'a str,
    /// The newest result of a check that the member runs. The catalogue has only the output of the last change of status.
    pub observed: &'a (dyn Fn(&str) -> Option<Outcome> + Sync),
}

/// The answer to a query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// The body.
    pub body: Value,
    /// How many of the instances have vanished, and are served as they were last known.
    pub protected: usize,
}

/// A parsed query.
pub struct Request<'a> {
    read: Read,
    name: &'a str,
    query: &'a Query,
    agent: Agent<'a>,
    filter: Filter,
    select: Select,
    state: Option<Status>,
}

impl<'a> Request<'a> {
    /// Checks the parameters. `name` is the end of the path.
    pub fn new(read: Read, name: &'a str, query: &'a Query, agent: Agent<'a>) -> Result<Self> {
        let select = match read {
            Read::Service | Read::Proxies => Select::Registered,
            _ if query.flag("passing")? => Select::Passing,
            _ => Select::All,
        };
        let has_state = read == Read::ChecksInState && name != "any";
        let state = has_state.then(|| registration::status(name)).transpose()?;
        let filter = Filter::parse(query.text("filter"))?;
        Ok(Request { read, name, query, agent, filter, select, state })
    }

    /// A topic that changes whenever the answer does.
    pub fn topic(&self) -> Topic {
        let (name, by_node) = (self.name.to_ascii_lowercase(), self.query.has("node-meta"));
        match self.read {
            Read::Nodes => Topic::Nodes,
            Read::Services if self.selects_instances() => Topic::Instances,
            Read::Services => Topic::Services,
            Read::Proxies => Topic::Instances,
            Read::Service | Read::HealthOfService => {
                Topic::service(&name, self.query.text("tag"), self.select)
            }
            Read::Node | Read::NodeServices => Topic::Node(name),
            Read::HealthOfNode => Topic::NodeChecks(name),
            Read::ChecksOfService if by_node => Topic::service(&name, "", Select::All),
            Read::ChecksOfService => Topic::ServiceChecks(name),
            Read::ChecksInState if !by_node => Topic::Checks(self.state),
            Read::AgentServices | Read::AgentService => {
                Topic::Node(self.agent.node.to_ascii_lowercase())
            }
            Read::ChecksInState
            | Read::HealthOfProxies
            | Read::AgentChecks
            | Read::AgentHealthById
            | Read::AgentHealthByName => Topic::Everything,
        }
    }

    /// Answers from the catalogue.
    pub fn answer(&self, index: &Index) -> Result<Answer> {
        let Agent { node: own_node, datacenter, .. } = self.agent;
        let (mut status, mut protected) = (200, 0);
        let body = match self.read {
            Read::Nodes => {
                let nodes = index.nodes().filter(|node| self.has_meta(node));
                json!(self.filter.select(nodes.map(|node| render::node(node, datacenter)))?)
            }
            Read::Services => self.services(index)?,
            Read::Service | Read::Proxies | Read::HealthOfService | Read::HealthOfProxies => {
                self.instances(index, &mut protected)?
            }
            Read::Node | Read::NodeServices => self.node(index)?,
            Read::HealthOfNode => json!(self.checks(index, index.checks_on(self.name))?),
            Read::ChecksOfService => {
                let entries = index.resolve(self.name, "", Select::All).entries;
                let checks = entries.iter().flat_map(|entry| &entry.checks);
                json!(self.checks(index, checks.filter(|check| !check.instance.is_empty()))?)
            }
            Read::ChecksInState => {
                let checks =
                    index.checks().filter(|it| self.state.is_none_or(|own| own == it.status));
                json!(self.checks(index, checks)?)
            }
            Read::AgentServices => {
                let instances = index.instances_on(own_node).filter(|it| it.id != OWN_SERVICE);
                by("ID", self.filter.select(instances.map(|it| self.own_service(it)))?)
            }
            Read::AgentService => {
                let entry = index.entry(own_node, self.name);
                self.own_service(&entry.ok_or_else(|| no_service(self.name))?.instance)
            }
            Read::AgentChecks => {
                let checks = index.checks_on(own_node).filter(|check| check.id != MEMBER_CHECK);
                by("CheckID", self.filter.select(checks.map(|it| self.observed(check(index, it))))?)
            }
            Read::AgentHealthById | Read::AgentHealthByName => {
                self.own_health(index, &mut status)?
            }
        };
        Ok(Answer { status, body, protected })
    }

    fn selects_instances(&self) -> bool {
        self.query.has("node-meta") || !self.query.text("filter").is_empty()
    }

    fn has_meta(&self, node: &Node) -> bool {
        self.query.all("node-meta").all(|pair| {
            let (key, value) = pair.split_once(':').unwrap_or((pair, ""));
            node.meta.get(key).is_some_and(|own| own == value)
        })
    }

    fn services(&self, index: &Index) -> Result<Value> {
        if !self.selects_instances() {
            return Ok(json!(index.services()));
        }
        let mut services: BTreeMap<&str, BTreeSet<&String>> = BTreeMap::new();
        for entry in index.entries().filter(|entry| self.has_meta(&entry.node)) {
            if self.filter.matches(&render::service_on_node(entry, self.agent.datacenter))? {
                services.entry(&entry.instance.service).or_default().extend(&entry.instance.tags);
            }
        }
        Ok(json!(services))
    }

    fn instances(&self, index: &Index, protected: &mut usize) -> Result<Value> {
        let (entries, vanished) = if matches!(self.read, Read::Proxies | Read::HealthOfProxies) {
            let is_selected =
                |it: &&Entry| self.select != Select::Passing || it.status == Status::Passing;
            (index.entries().filter(|it| is_proxy(it, self.name)).filter(is_selected).collect(), 0)
        } else {
            let resolved = index.resolve(self.name, self.query.text("tag"), self.select);
            (resolved.entries, resolved.protected)
        };
        let has_checks = self.select != Select::Registered;
        let render = if has_checks { render::health } else { render::service_on_node };
        let mut rows = Vec::new();
        for (i, entry) in entries.iter().enumerate() {
            if !self.has_meta(&entry.node) || !self.query.all("tag").all(|tag| entry.has_tag(tag)) {
                continue;
            }
            let row = render(entry, self.agent.datacenter);
            if self.filter.matches(&row)? {
                *protected += usize::from(i + vanished >= entries.len());
                rows.push(row);
            }
        }
        Ok(Value::Array(rows))
    }

    fn node(&self, index: &Index) -> Result<Value> {
        let Some(node) = index.node(self.name) else { return Ok(Value::Null) };
        let services =
            self.filter.select(index.instances_on(self.name).map(|it| render::service(it)))?;
        let services = if self.read == Read::Node { by("ID", services) } else { json!(services) };
        Ok(json!({"Node": render::node(node, self.agent.datacenter), "Services": services}))
    }

    fn checks<'c>(
        &self,
        index: &Index,
        checks: impl Iterator<Item = &'c Arc<Stored<Check>>>,
    ) -> Result<Vec<Value>> {
        let checks =
            checks.filter(|it| index.node(&it.node).is_some_and(|node| self.has_meta(node)));
        self.filter.select(checks.map(|it| check(index, it)))
    }

    fn own_service(&self, instance: &Stored<quorate_discovery::Instance>) -> Value {
        let mut service = render::service(instance);
        service["Datacenter"] = json!(self.agent.datacenter);
        service
    }

    /// Replaces the stored output of a check by the newest one.
    fn observed(&self, mut check: Value) -> Value {
        let newest = check["CheckID"].as_str().and_then(self.agent.observed);
        if let Some(newest) = newest.filter(|newest| check["Status"] == newest.status.name()) {
            check["Output"] = json!(newest.output);
        }
        check
    }

    /// The health of instances on the member's node. The HTTP status tells it too, for load balancers.
    fn own_health(&self, index: &Index, status: &mut u16) -> Result<Value> {
        let (node, by_id) = (self.agent.node, self.read == Read::AgentHealthById);
        let instances = index.instances_on(node);
        let instances =
            instances.filter(|it| self.name == if by_id { &it.id } else { &it.service });
        let entries: Vec<&Entry> = instances.filter_map(|it| index.entry(node, &it.id)).collect();
        let worst =
            entries.iter().map(|it| it.status).max().ok_or_else(|| no_service(self.name))?;
        *status = match worst {
            Status::Passing => 200,
            Status::Warning => 429,
            Status::Critical => 503,
        };
        if self.query.text("format") == "text" {
            return Ok(json!(worst.name()));
        }
        let mut rows = entries.iter().map(|entry| {
            let checks: Vec<_> =
                render::checks(entry).into_iter().map(|it| self.observed(it)).collect();
            let service = self.own_service(&entry.instance);
            json!({"AggregatedStatus": entry.status.name(), "Service": service, "Checks": checks})
        });
        Ok(if by_id { rows.next().unwrap_or_default() } else { rows.collect() })
    }
}

/// The error for a service that the member's node does not have.
pub fn no_service(name: &str) -> Error {
    Error::not_found(format!("this member has no service {}: see /v1/agent/services", quoted(name)))
}

fn check(index: &Index, check: &Stored<Check>) -> Value {
    render::check(check, index.entry(&check.node, &check.instance).map(|it| &it.instance.record))
}

/// An object with each row under the text of one of its fields.
fn by(field: &str, rows: Vec<Value>) -> Value {
    let named = |row: Value| (row[field].as_str().unwrap_or_default().to_owned(), row);
    Value::Object(rows.into_iter().map(named).collect::<Map<_, _>>())
}

/// Whether an instance was registered as a proxy for a service, or as an instance of it that needs none.
fn is_proxy(entry: &Entry, service: &str) -> bool {
    let extra = &entry.instance.extra;
    let field = |object, name| Fields::of(object, extra.get(object)?).ok()?.get(name);
    let target = match field("Connect", "Native").and_then(Value::as_bool) {
        Some(true) => Some(entry.instance.service.as_str()),
        _ => field("Proxy", "DestinationServiceName").and_then(Value::as_str),
    };
    target.is_some_and(|target| target.eq_ignore_ascii_case(service))
}
