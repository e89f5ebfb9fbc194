//! The table of all flags of `quorate serve`: name, default, kind of value and effect.
//!
//! The names and defaults are those of etcd 3.7, so that a unit file or a manifest written for etcd starts a member of
//! Quorate. No flag is ignored silently. A flag either works, or has no effect and causes a warning, or causes an
//! error. The error means that the flag would protect something but is not supported yet, or that it would lead to
//! another cluster than the one asked for.
//!
//! A flag `--some-flag` is also the environment variable `QUORATE_SOME_FLAG` (or `ETCD_SOME_FLAG`) and the key
//! `some-flag` of a configuration file.

mod cluster;
mod member;
mod own;
mod security;
mod watching;

/// The effect of setting a flag.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    /// The same as in etcd.
    Works,
    /// None; the text says why. Setting the flag causes a warning.
    Nothing(&'static str),
    /// The flag would protect something but is not supported yet. Any value but the default is an error.
    Security,
    /// The flag would create or join another cluster; the text says what to do instead. Setting it is an error.
    Refused(&'static str),
}

/// The kind of value that a flag takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Any text.
    Text,
    /// A member's name, which must fit before `=` in a list of members.
    Name,
    /// A file system path.
    Path,
    /// `true` or `false`; without a value, `true`.
    Bool,
    /// A whole number in this range, bounds included.
    Count(u64, u64),
    /// A whole number that may be negative.
    Signed,
    /// A whole number of milliseconds, at least 1.
    Milliseconds,
    /// A Go duration, such as `1m30s`; a plain number in a configuration file counts nanoseconds.
    Duration,
    /// URLs, separated by commas: `http://127.0.0.1:2379`.
    Urls,
    /// URLs of members, which cannot use unix sockets.
    PeerUrls,
    /// URLs to listen on: their host must be an IP address or `localhost`.
    Listen,
    /// The same for Redis clients, also with the schemes `redis` and `rediss`.
    ListenRedis,
    /// `name=url` pairs, separated by commas.
    Members,
    /// `name=host:port`; may be repeated.
    Routes,
    /// `number=keyspace`; may be repeated.
    Databases,
    /// One of these words.
    Choice(&'static [&'static str]),
}

/// One flag.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Flag {
    /// Its name, without dashes.
    pub name: &'static str,
    /// Its value when nobody sets it.
    pub default: &'static str,
    /// The kind of value.
    pub kind: Kind,
    /// The effect of setting the flag.
    pub effect: Effect,
    /// The help text, with the unit.
    pub help: &'static str,
}

impl Flag {
    /// The environment variable `<prefix>_<NAME>`.
    pub fn variable(&self, prefix: &str) -> String {
        format!("{prefix}_{}", self.name.replace('-', "_").to_uppercase())
    }

    /// Whether its value is a secret that is not printed.
    pub fn is_secret(&self) -> bool {
        self.name.ends_with("password")
    }

    /// Whether several values are combined; otherwise the last one counts.
    pub fn is_repeatable(&self) -> bool {
        matches!(self.kind, Kind::Routes | Kind::Databases)
    }
}

/// Related flags, with the heading that `--help` shows.
pub struct Group {
    /// The heading.
    pub title: &'static str,
    /// The flags, in the order in which they are shown.
    pub flags: &'static [Flag],
}

/// All flags.
pub const GROUPS: &[Group] = &[
    Group { title: "Member", flags: member::FLAGS },
    Group { title: "Cluster", flags: cluster::FLAGS },
    Group { title: "Security", flags: security::FLAGS },
    Group { title: "Logging and observation", flags: watching::FLAGS },
    Group { title: "Quorate's own", flags: own::FLAGS },
];

/// Flags that etcd accepts and ignores, or had in older releases. They are accepted for old unit files and
/// configuration files.
const RETIRED: &[&str] = &[
    "debug",
    "enable-v2",
    "log-output",
    "log-package-levels",
    "next-cluster-version-compatible",
    "proxy",
    "proxy-dial-timeout",
    "proxy-failure-wait",
    "proxy-read-timeout",
    "proxy-refresh-interval",
    "proxy-write-timeout",
    "cluster-active-size",
    "cluster-remove-delay",
    "cluster-sync-interval",
    "config",
    "force",
    "max-result-buffer",
    "max-retry-attempts",
    "peer-heartbeat-interval",
    "peer-election-timeout",
    "retry-interval",
    "snapshot",
    "v",
    "vv",
    "test.coverprofile",
    "test.outputdir",
];

/// All flags, in the order of their groups.
pub fn all() -> impl Iterator<Item = &'static Flag> {
    GROUPS.iter().flat_map(|group| group.flags)
}

/// The flag of this name.
pub fn find(name: &str) -> Option<&'static Flag> {
    all().find(|flag| flag.name == name)
}

/// Whether this is an old flag of etcd that is accepted and ignored.
pub fn is_retired(name: &str) -> bool {
    RETIRED.contains(&name)
}

/// The earlier name of [`is_retired`].
#[deprecated = "use `is_retired`"]
pub fn is_fossil(name: &str) -> bool {
    is_retired(name)
}

/// Finds the flag that replaced `experimental-…` of etcd 3.5 and before.
pub fn find_experimental(name: &str) -> Option<&'static Flag> {
    find(name.strip_prefix("experimental-")?)
}

/// Whether etcd once had this flag for a feature that is now a key of `--feature-gates`.
pub fn is_experimental_feature(name: &str) -> bool {
    const FEATURES: &[&str] = &[
        "experimental-enable-lease-checkpoint",
        "experimental-enable-lease-checkpoint-persist",
        "experimental-txn-mode-write-with-shared-buffer",
        "experimental-stop-grpc-service-on-defrag",
        "experimental-set-member-localaddr",
        "experimental-memory-mlock",
        "experimental-enable-v2v3",
        "experimental-backend-bbolt-freelist-type",
    ];
    FEATURES.contains(&name)
}

const fn works(name: &'static str, default: &'static str, kind: Kind, help: &'static str) -> Flag {
    Flag { name, default, kind, effect: Effect::Works, help }
}

/// A flag without effect; `reason` completes "--flag has no effect: …".
const fn idle(name: &'static str, default: &'static str, kind: Kind, reason: &'static str) -> Flag {
    Flag { name, default, kind, effect: Effect::Nothing(reason), help: reason }
}

const fn security(name: &'static str, default: &'static str, kind: Kind) -> Flag {
    Flag { name, default, kind, effect: Effect::Security, help: "not supported yet" }
}

const fn refused(
    name: &'static str,
    default: &'static str,
    kind: Kind,
    instead: &'static str,
) -> Flag {
    Flag { name, default, kind, effect: Effect::Refused(instead), help: instead }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn names_are_unique_and_no_retired_flag_is_in_use() {
        let mut seen = BTreeSet::new();
        for flag in all() {
            assert!(seen.insert(flag.name), "--{} occurs twice", flag.name);
            assert!(!is_retired(flag.name), "--{}", flag.name);
            assert!(!flag.help.is_empty(), "--{} says nothing", flag.name);
        }
    }

    #[test]
    fn variables_are_spelt_as_in_etcd() {
        let flag = find("initial-advertise-peer-urls").unwrap();
        assert_eq!(flag.variable("ETCD"), "ETCD_INITIAL_ADVERTISE_PEER_URLS");
        assert_eq!(flag.variable("QUORATE"), "QUORATE_INITIAL_ADVERTISE_PEER_URLS");
    }
}
