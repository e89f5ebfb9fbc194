//! The catalogue in memory, and its queries. `apply.rs` keeps it up to date.

mod apply;

use crate::protection::{InstanceKey, Protection, Vanished};
use crate::query::{Entry, Resolved, Select, Topic};
use crate::record::{Check, Instance, Node, Status, Stored};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

/// The records under the name of one node.
#[derive(Clone, Debug, Default)]
struct NodeRecords {
    node: Option<Arc<Stored<Node>>>,
    instances: BTreeMap<String, Arc<Stored<Instance>>>,
    checks: BTreeMap<String, Arc<Stored<Check>>>,
}

#[derive(Clone, Debug, Default)]
struct Service {
    entries: BTreeMap<InstanceKey, Entry>,
    /// How many instances have each spelling of the name together with each tag, or with the empty tag.
    labels: BTreeMap<(String, Option<String>), usize>,
}

/// The catalogue at one revision.
///
/// ```
/// use quorate_discovery::{Index, Protection, Select, Topic};
/// let index = Index::load(&[], 7, Protection::default());
/// assert!(index.resolve("web", "", Select::Available).entries.is_empty());
/// assert_eq!(index.changed_at(&Topic::service("web", "", Select::Available)), 7);
/// ```
#[derive(Clone, Debug, Default)]
pub struct Index {
    protection: Protection,
    revision: i64,
    nodes: BTreeMap<String, NodeRecords>,
    services: BTreeMap<String, Service>,
    vanished: BTreeMap<String, Vanished>,
    /// The nodes (with an empty id) and the instances that have an IP address of their own.
    addresses: BTreeSet<(IpAddr, InstanceKey)>,
    changed: BTreeMap<Topic, i64>,
    /// The revision of every topic that `changed` does not have.
    floor: i64,
    /// The size of `changed` at which it is next cleaned.
    clean_at: usize,
    /// Topics that changed through the passing of time, and take the next revision.
    unnumbered: BTreeSet<Topic>,
}

fn lower(name: &str) -> Cow<'_, str> {
    let has_upper = name.bytes().any(|byte| byte.is_ascii_uppercase());
    if has_upper { name.to_ascii_lowercase().into() } else { name.into() }
}

impl Index {
    /// The revision of the last change that the index has, or of its load.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// The revision at which the result of a topic last changed. For a change before the load, the revision of the load.
    pub fn changed_at(&self, topic: &Topic) -> i64 {
        self.changed.get(topic).copied().unwrap_or(self.floor).max(1)
    }

    /// All nodes, by name.
    pub fn nodes(&self) -> impl Iterator<Item = &Arc<Stored<Node>>> {
        self.nodes.values().filter_map(|records| records.node.as_ref())
    }

    /// A node.
    pub fn node(&self, name: &str) -> Option<&Arc<Stored<Node>>> {
        self.nodes.get(&*lower(name))?.node.as_ref()
    }

    /// The instances on a node, by id.
    pub fn instances_on(&self, node: &str) -> impl Iterator<Item = &Arc<Stored<Instance>>> {
        self.nodes.get(&*lower(node)).into_iter().flat_map(|records| records.instances.values())
    }

    /// The checks of a node and of its instances, by id.
    pub fn checks_on(&self, node: &str) -> impl Iterator<Item = &Arc<Stored<Check>>> {
        self.nodes.get(&*lower(node)).into_iter().flat_map(|records| records.checks.values())
    }

    /// A check.
    pub fn check(&self, node: &str, id: &str) -> Option<&Arc<Stored<Check>>> {
        self.nodes.get(&*lower(node))?.checks.get(id)
    }

    /// All checks, by node and id.
    pub fn checks(&self) -> impl Iterator<Item = &Arc<Stored<Check>>> {
        self.nodes.values().flat_map(|records| records.checks.values())
    }

    /// An instance with its health.
    pub fn entry(&self, node: &str, id: &str) -> Option<&Entry> {
        let node = lower(node);
        let instance = self.nodes.get(&*node)?.instances.get(id)?;
        self.services.get(&*lower(&instance.service))?.entries.get(&(node.into(), id.into()))
    }

    /// All instances, by service, node and id.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.services.values().flat_map(|service| service.entries.values())
    }

    /// The names of the services, each with the tags of all its instances.
    pub fn services(&self) -> BTreeMap<&str, BTreeSet<&str>> {
        let mut services: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (name, tag) in self.services.values().flat_map(|service| service.labels.keys()) {
            services.entry(name).or_default().extend(tag.as_deref());
        }
        services
    }

    /// The selected instances of a service that have a tag. The empty tag selects all.
    pub fn resolve(&self, service: &str, tag: &str, select: Select) -> Resolved<'_> {
        let name = lower(service);
        let wanted = |entry: &&Entry| select.includes(entry.status) && entry.has_tag(tag);
        let service = self.services.get(&*name).into_iter();
        let mut entries: Vec<&Entry> =
            service.flat_map(|service| service.entries.values()).filter(wanted).collect();
        let present = entries.len();
        if !select.includes(Status::Critical)
            && let Some(vanished) = self.vanished.get(&*name)
        {
            entries.extend(vanished.held().map(|(_, entry)| entry).filter(wanted));
        }
        Resolved { protected: entries.len() - present, entries }
    }

    /// The services of which vanished instances are served, in lower case.
    pub fn protected_services(&self) -> impl Iterator<Item = &str> {
        let held = self.vanished.iter().filter(|(_, vanished)| vanished.held().next().is_some());
        held.map(|(name, _)| name.as_str())
    }

    /// The nodes with this address, and the instances that were registered with it.
    pub fn at_address(&self, ip: IpAddr) -> (Vec<&Node>, Vec<&Entry>) {
        let (mut nodes, mut entries) = (Vec::new(), Vec::new());
        let from = self.addresses.range((ip, InstanceKey::default())..);
        for (_, (node, id)) in from.take_while(|(other, _)| *other == ip) {
            match id.as_str() {
                "" => nodes.extend(self.node(node).map(|node| &node.record)),
                id => entries.extend(self.entry(node, id)),
            }
        }
        (nodes, entries)
    }
}
