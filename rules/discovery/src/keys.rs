//! The keys of the records. Names of nodes are in lower case there, because they are compared without case.
//!
//! ```
//! use quorate_discovery::keys;
//! assert_eq!(keys::instance("N1", "web-80"), "/quorate/services/n1/instances/web-80");
//! ```

use bytes::Bytes;
use quorate_store::KeyRange;

/// The prefix of all keys of the catalogue.
pub const PREFIX: &str = "/quorate/services/";

/// A key without content. A write to it marks the deletions of its revision as deliberate, unlike the end of a lease. A write to
/// it alone gives a revision to the end of a protection.
pub const MARKER: &str = "/quorate/services/marker";

/// All keys of the catalogue.
pub fn all() -> KeyRange {
    KeyRange::prefix(PREFIX.as_bytes())
}

fn below(node: &str, kind: &str, id: &str) -> Bytes {
    format!("{PREFIX}{}/{kind}{id}", node.to_ascii_lowercase()).into()
}

/// The keys of a node, its instances and its checks.
pub fn of_node(node: &str) -> KeyRange {
    KeyRange::prefix(below(node, "", ""))
}

/// The key of a node.
pub fn node(name: &str) -> Bytes {
    below(name, "node", "")
}

/// The key of an instance.
pub fn instance(node: &str, id: &str) -> Bytes {
    below(node, "instances/", id)
}

/// The key of a check.
pub fn check(node: &str, id: &str) -> Bytes {
    below(node, "checks/", id)
}

/// Which record of a node a key holds.
pub(crate) enum Kind<'a> {
    Node,
    Instance(&'a str),
    Check(&'a str),
}

/// The node and the kind of a key; `None` for a foreign key.
pub(crate) fn parse(key: &[u8]) -> Option<(&str, Kind<'_>)> {
    let (node, rest) = str::from_utf8(key).ok()?.strip_prefix(PREFIX)?.split_once('/')?;
    match rest.split_once('/') {
        None if rest == "node" => Some((node, Kind::Node)),
        Some(("instances", id)) => Some((node, Kind::Instance(id))),
        Some(("checks", id)) => Some((node, Kind::Check(id))),
        _ => None,
    }
}
