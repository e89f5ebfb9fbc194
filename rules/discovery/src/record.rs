//! The records of the catalogue, their limits, and their format: JSON with a version.

use crate::error::{Error, require};
use crate::keys;
use bytes::Bytes;
use quorate_store::KeyValue;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

/// The id of the check that says whether a member is up. Consul's clients know it by this name.
pub const MEMBER_CHECK: &str = "serfHealth";
/// The id of the check that puts a node into maintenance.
pub const NODE_MAINTENANCE: &str = "_node_maintenance";
/// The id of the check that puts an instance into maintenance is this prefix and the id of the instance.
pub const INSTANCE_MAINTENANCE: &str = "_service_maintenance:";
/// The most bytes of a name, a tag or an address.
pub const MAX_NAME_BYTES: usize = 255;
/// The most bytes of an encoded record, without the output of a check.
pub const MAX_RECORD_BYTES: usize = 64 << 10;
/// The most bytes of the output of a check. Longer output is cut.
pub const MAX_OUTPUT_BYTES: usize = 4096;
/// The most checks of an instance.
pub const MAX_CHECKS: usize = 32;
/// The most tags of an instance.
pub const MAX_TAGS: usize = 256;
/// The time between two probes, unless the check sets it.
pub const DEFAULT_INTERVAL_MS: u64 = 500;
/// The time that a probe may take, unless the check sets it.
pub const DEFAULT_TIMEOUT_MS: u64 = 1000;
/// The shortest time between two probes, and the shortest TTL.
pub const MIN_INTERVAL_MS: u64 = 100;
/// The longest time that a probe may take.
pub const MAX_TIMEOUT_MS: u64 = 300_000;

const FORMAT: u32 = 1;

/// The entry of [`Check::extra`] that turns redirects off.
const NO_REDIRECTS: &str = "DisableRedirects";

/// Fields that the catalogue stores for an API without reading them.
pub type Extra = BTreeMap<String, serde_json::Value>;

/// A machine on which instances run: a member, or an external node.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Node {
    /// The unique name, without `/`. Case does not distinguish names.
    pub name: String,
    /// An id that the registration chose; may be empty.
    pub id: String,
    /// An IP address or a host name.
    pub address: String,
    /// Further addresses, by their purpose.
    pub tagged_addresses: BTreeMap<String, String>,
    /// Labels.
    pub meta: BTreeMap<String, String>,
    /// The id of the member that this node is; 0 for an external node. Only [`join`](crate::catalogue::join) sets it.
    pub member: u64,
    /// Opaque fields.
    pub extra: Extra,
}

/// An address with a port.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Endpoint {
    /// An IP address or a host name.
    pub address: String,
    /// The port.
    pub port: u16,
}

/// The share of the traffic that an instance should get, by its status.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Weights {
    /// While all checks pass.
    pub passing: u16,
    /// While a check warns.
    pub warning: u16,
}

impl Default for Weights {
    fn default() -> Weights {
        Weights { passing: 1, warning: 1 }
    }
}

/// One instance of a service.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Instance {
    /// The name of its node.
    pub node: String,
    /// Unique on the node.
    pub id: String,
    /// The name of the service. Queries ignore its case.
    pub service: String,
    /// Tags. Queries ignore their case.
    pub tags: Vec<String>,
    /// An IP address or a host name; empty for the address of the node.
    pub address: String,
    /// The port.
    pub port: u16,
    /// Labels.
    pub meta: BTreeMap<String, String>,
    /// The weights in SRV records.
    pub weights: Weights,
    /// Further addresses, by their purpose.
    pub tagged_addresses: BTreeMap<String, Endpoint>,
    /// The ids of its checks. The catalogue maintains them, and ignores what a caller sets.
    pub checks: BTreeSet<String>,
    /// Opaque fields.
    pub extra: Extra,
}

/// The state of a check. A worse state is greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Healthy.
    Passing,
    /// Still served, with the weight for warnings.
    Warning,
    /// Not served.
    #[default]
    Critical,
}

impl Status {
    /// `passing`, `warning` or `critical`.
    pub fn name(self) -> &'static str {
        match self {
            Status::Passing => "passing",
            Status::Warning => "warning",
            Status::Critical => "critical",
        }
    }
}

/// How a probe verifies the certificate of its target.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Tls {
    /// The name that the certificate must have; empty for the host of the target.
    pub server_name: String,
    /// Accept any certificate.
    pub skip_verify: bool,
}

/// How a check gets its status.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs)]
pub enum Probe {
    /// Only writes to the catalogue set the status.
    #[default]
    None,
    /// The service sends heartbeats. The check is critical when none came for this time.
    Ttl { ttl_ms: u64 },
    /// A request. 2xx passes, 429 warns. An empty method is GET.
    Http { url: String, method: String, headers: Vec<(String, String)>, body: String, tls: Tls },
    /// A connection to `host:port`, with a TLS handshake if `tls` is set.
    Tcp { address: String, tls: Option<Tls> },
    /// A call of `grpc.health.v1.Health/Check` at `host:port`. An empty service asks about the whole server.
    Grpc { address: String, service: String, tls: Option<Tls> },
    /// A program with its arguments. Exit code 0 passes, 1 warns.
    Command { args: Vec<String> },
}

/// What a check does. In each number, 0 stands for the default.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Definition {
    /// How the check gets its status.
    pub probe: Probe,
    /// The time between the starts of two probes.
    pub interval_ms: u64,
    /// The time that a probe may take.
    pub timeout_ms: u64,
    /// Successes in a row after which the check passes; 1 by default.
    pub successes_before_passing: u32,
    /// Failures in a row after which the check warns; never by default.
    pub failures_before_warning: u32,
    /// Failures in a row after which the check is critical; 1 by default.
    pub failures_before_critical: u32,
    /// The instance is deregistered when the check was critical for this time; never by default.
    pub deregister_after_ms: u64,
}

/// A health check of an instance, or of a node and so of all its instances.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Check {
    /// The name of its node.
    pub node: String,
    /// Unique on the node.
    pub id: String,
    /// A name for people.
    pub name: String,
    /// The id of its instance; empty for a check of the node.
    pub instance: String,
    /// The status.
    pub status: Status,
    /// True if a member found the check critical: a probe failed, a TTL ended, or a member is down. False if a client said so.
    pub detected: bool,
    /// The output at the last change of the status.
    pub output: String,
    /// Notes for people.
    pub notes: String,
    /// True if the member that is the node runs the check. Otherwise the definition is only stored.
    pub monitored: bool,
    /// What the check does.
    pub definition: Definition,
    /// Opaque fields.
    pub extra: Extra,
}

impl Check {
    /// Makes a redirect the result of an HTTP probe, and so critical.
    pub fn disable_redirects(&mut self) {
        self.extra.insert(NO_REDIRECTS.to_owned(), true.into());
    }

    pub(crate) fn follows_redirects(&self) -> bool {
        !self.extra.contains_key(NO_REDIRECTS)
    }

    /// Whether the results of one check count for the other.
    pub(crate) fn probes_like(&self, other: &Check) -> bool {
        self.definition == other.definition && self.follows_redirects() == other.follows_redirects()
    }
}

/// A record with the metadata of its key. In a draft, the revisions of the draft's own writes are 0.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stored<T> {
    /// The record.
    pub record: T,
    /// The revision that created the record.
    pub created: i64,
    /// The revision that last changed the record.
    pub modified: i64,
    /// The lease whose end deletes the record; 0 for none.
    pub lease: i64,
}

impl<T> Deref for Stored<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.record
    }
}

#[derive(Serialize, Deserialize)]
struct Envelope<T> {
    format: u32,
    record: T,
}

/// What nodes, instances and checks have in common.
pub trait Record: Serialize + DeserializeOwned + PartialEq {
    /// The key of the record.
    fn key(&self) -> Bytes;

    /// Checks the limits of the fields.
    fn validate(&self) -> Result<(), Error>;

    /// The value of the key.
    fn encode(&self) -> Vec<u8> {
        let envelope = Envelope { format: FORMAT, record: self };
        serde_json::to_vec(&envelope).expect("all keys of maps are strings")
    }

    /// Reads a pair; `None` for a foreign or damaged value.
    fn decode(pair: &KeyValue) -> Option<Stored<Self>> {
        let Envelope::<Self> { format, record } = serde_json::from_slice(&pair.value).ok()?;
        let valid = format == FORMAT && record.key() == pair.key && record.validate().is_ok();
        let (created, modified) = (pair.create_revision, pair.mod_revision);
        valid.then_some(Stored { record, created, modified, lease: pair.lease })
    }
}

fn text(what: &str, text: &str, most: usize) -> Result<(), Error> {
    let length = text.len();
    require(length <= most, || format!("the {what} has {length} bytes: the limit is {most}"))?;
    let is_plain = !text.contains(char::is_control);
    require(is_plain, || format!("the {what} {text:?} has a control character"))
}

fn name(what: &str, name: &str, most: usize) -> Result<(), Error> {
    require(!name.is_empty(), || format!("the {what} is empty"))?;
    text(what, name, most)
}

fn node_name(node: &str) -> Result<(), Error> {
    name("node name", node, MAX_NAME_BYTES)?;
    require(!node.contains('/'), || format!("the node name {node:?} has a slash"))
}

fn size(record: &impl Record) -> Result<(), Error> {
    let bytes = record.encode().len();
    let why = || format!("the record has {bytes} bytes: the limit is {MAX_RECORD_BYTES}");
    require(bytes <= MAX_RECORD_BYTES, why)
}

/// The longest beginning of an output that is within the limit.
pub(crate) fn cut(output: &str) -> String {
    let end = (0..=MAX_OUTPUT_BYTES).rfind(|end| output.is_char_boundary(*end));
    output[..end.unwrap_or(0)].to_owned()
}

impl Record for Node {
    fn key(&self) -> Bytes {
        keys::node(&self.name)
    }

    fn validate(&self) -> Result<(), Error> {
        node_name(&self.name)?;
        text("address", &self.address, MAX_NAME_BYTES)?;
        size(self)
    }
}

impl Record for Instance {
    fn key(&self) -> Bytes {
        keys::instance(&self.node, &self.id)
    }

    fn validate(&self) -> Result<(), Error> {
        node_name(&self.node)?;
        name("service name", &self.service, MAX_NAME_BYTES)?;
        name("instance id", &self.id, MAX_NAME_BYTES)?;
        text("address", &self.address, MAX_NAME_BYTES)?;
        self.tags.iter().try_for_each(|tag| text("tag", tag, MAX_NAME_BYTES))?;
        let counts =
            [("tags", self.tags.len(), MAX_TAGS), ("checks", self.checks.len(), MAX_CHECKS)];
        for (what, count, most) in counts {
            let why = || format!("the instance has {count} {what}: the limit is {most}");
            require(count <= most, why)?;
        }
        size(self)
    }
}

impl Record for Check {
    fn key(&self) -> Bytes {
        keys::check(&self.node, &self.id)
    }

    fn validate(&self) -> Result<(), Error> {
        node_name(&self.node)?;
        // The id of a check often contains the id of its instance.
        name("check id", &self.id, 2 * MAX_NAME_BYTES)?;
        let bytes = self.output.len();
        let why = || format!("the output has {bytes} bytes: the limit is {MAX_OUTPUT_BYTES}");
        require(bytes <= MAX_OUTPUT_BYTES, why)?;
        if self.monitored {
            self.definition.validate()?;
        }
        // The size must not depend on the state, or a change of the state could be refused.
        let (status, output) = (Status::Critical, String::new());
        size(&Check { status, detected: false, output, ..self.clone() })
    }
}

impl Definition {
    fn validate(&self) -> Result<(), Error> {
        let (what, period) = match &self.probe {
            Probe::Ttl { ttl_ms } => ("TTL", *ttl_ms),
            Probe::Command { args } if args.is_empty() => {
                return Err(Error::Invalid("the command of the check is empty".into()));
            }
            Probe::None
            | Probe::Http { .. }
            | Probe::Tcp { .. }
            | Probe::Grpc { .. }
            | Probe::Command { .. } => ("interval", self.interval()),
        };
        let why = || format!("the {what} is {period} ms: the minimum is {MIN_INTERVAL_MS} ms");
        require(period >= MIN_INTERVAL_MS, why)?;
        let timeout = self.timeout_ms;
        let why = || format!("the timeout is {timeout} ms: the limit is {MAX_TIMEOUT_MS} ms");
        require(timeout <= MAX_TIMEOUT_MS, why)
    }

    /// The milliseconds between two probes.
    pub(crate) fn interval(&self) -> u64 {
        if self.interval_ms == 0 { DEFAULT_INTERVAL_MS } else { self.interval_ms }
    }
}
