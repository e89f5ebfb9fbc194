//! What can be asked of the index, and what it answers.

use crate::record::{Check, Instance, Node, Status, Stored};
use std::net::IpAddr;
use std::sync::Arc;

/// An instance with its node and its health.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The node.
    pub node: Arc<Stored<Node>>,
    /// The instance.
    pub instance: Arc<Stored<Instance>>,
    /// The checks of the node, and then those of the instance.
    pub checks: Vec<Arc<Stored<Check>>>,
    /// The worst status of the checks; passing if there are none.
    pub status: Status,
    /// [`Entry::address`], unless that is a host name.
    pub ip: Option<IpAddr>,
}

impl Entry {
    /// The address of the instance, or else of its node.
    pub fn address(&self) -> &str {
        if self.instance.address.is_empty() { &self.node.address } else { &self.instance.address }
    }

    /// The weight for the current status.
    pub fn weight(&self) -> u16 {
        let weights = self.instance.weights;
        if self.status == Status::Passing { weights.passing } else { weights.warning }
    }

    /// True if the instance has the tag, in any case. Every instance has the empty tag.
    pub fn has_tag(&self, tag: &str) -> bool {
        tag.is_empty() || self.instance.tags.iter().any(|own| own.eq_ignore_ascii_case(tag))
    }
}

/// Which instances of a service a query asks for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Select {
    /// All instances, for a caller that ignores their checks.
    Registered,
    /// All instances, with their checks.
    All,
    /// The instances that are not critical, and the protected ones. DNS serves these.
    Available,
    /// The instances whose checks all pass, and the protected ones whose checks did.
    Passing,
}

impl Select {
    pub(crate) fn includes(self, status: Status) -> bool {
        match self {
            Select::Registered | Select::All => true,
            Select::Available => status != Status::Critical,
            Select::Passing => status == Status::Passing,
        }
    }
}

/// The instances of a service.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Resolved<'a> {
    /// The instances by node and id, followed by the protected ones.
    pub entries: Vec<&'a Entry>,
    /// How many of the last entries have vanished, and are served as they were last known.
    pub protected: usize,
}

/// A result that has its own revision, and for whose changes a client can wait. Names and tags are in lower case.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Topic {
    /// All records.
    Everything,
    /// All nodes.
    Nodes,
    /// The names of the services with their tags.
    Services,
    /// All instances with their nodes, without checks.
    Instances,
    /// A node with its instances.
    Node(String),
    /// All checks on a node.
    NodeChecks(String),
    /// The checks of the instances of a service.
    ServiceChecks(String),
    /// The checks with this status, or all checks.
    Checks(Option<Status>),
    /// The selected instances of a service that have a tag, which may be empty.
    Service(String, String, Select),
}

impl Topic {
    /// The topic of [`Index::resolve`](crate::Index::resolve) with the same arguments.
    pub fn service(name: &str, tag: &str, select: Select) -> Topic {
        Topic::Service(name.to_ascii_lowercase(), tag.to_ascii_lowercase(), select)
    }
}
