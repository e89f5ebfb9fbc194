//! Flags that etcd does not have.

use super::Kind::{
    Bool, Choice, Count, Databases, Duration, Listen, ListenRedis, Path, Routes, Text,
};
use super::{Flag, works};

pub const FLAGS: &[Flag] = &[
    works(
        "config-file",
        "",
        Path,
        "Read settings from this file: etcd's YAML, JSON, or TOML (*.toml).",
    ),
    works("print-config", "false", Bool, "Print every setting and where it came from, and exit."),
    works(
        "write-out",
        "table",
        Choice(&["table", "json"]),
        "How --print-config prints; short: -w.",
    ),
    works(
        "audit-log",
        "",
        Path,
        "Write who did what into this file, a chain of hashes; see `quorate audit verify`.",
    ),
    works(
        "audit-log-max-bytes",
        "104857600",
        Count(1 << 12, 1 << 40),
        "A file of the audit log of so many bytes is put aside.",
    ),
    works(
        "audit-log-max-files",
        "10",
        Count(1, 100_000),
        "Files of the audit log that were put aside and are kept.",
    ),
    works(
        "audit-checkpoint-interval",
        "1m",
        Duration,
        "Time after which a member tells the others how far its audit log is.",
    ),
    works(
        "audit-ledger",
        "",
        Text,
        "Also append each checkpoint of the audit log to the ledger with this name.",
    ),
    works(
        "client-threads",
        "0",
        Count(0, 1024),
        "Threads that serve clients; 0 is half of the processors, at least 1 and at most 8.",
    ),
    works(
        "max-connections",
        "20000",
        Count(1, 1 << 20),
        "Most client connections; further ones are closed at once.",
    ),
    works(
        "listen-redis-urls",
        "",
        ListenRedis,
        "Where Redis clients reach the keyspaces of --redis-db: redis://127.0.0.1:6379, or rediss:// with TLS.",
    ),
    works(
        "redis-db",
        "",
        Databases,
        "The keyspaces of Redis' database numbers, as 0=carts,1=sessions; may be repeated. 2=carts:serial has \
         the serial keys of a keyspace. Without the flag, database 0 is the keyspace redis, which the members create.",
    ),
    works(
        "listen-consul-urls",
        "",
        Listen,
        "Where clients reach Consul's HTTP API: http://127.0.0.1:8500, or https:// with TLS.",
    ),
    works(
        "consul-node-id",
        "",
        Text,
        "The UUID of this member's node in Consul's catalog. Without the flag it is made of the ids of the cluster and the member.",
    ),
    works(
        "consul-node-meta",
        "",
        Text,
        "The metadata of this member's node in Consul's catalog, as rack=7,os=linux.",
    ),
    works(
        "max-half-open-connections",
        "1024",
        Count(1, 1 << 20),
        "Most client connections whose handshakes are not finished; the oldest makes place for the newest.",
    ),
    works(
        "handshake-timeout",
        "10s",
        Duration,
        "Time that a client has for its handshakes, and for the head of an HTTP/1 request.",
    ),
    works(
        "max-answer-bytes",
        "268435456",
        Count(1 << 20, 1 << 40),
        "Bytes of answers above 256 KiB that may be in memory at once; further ones wait.",
    ),
    works(
        "log-segment-bytes",
        "67108864",
        Count(1 << 20, 64 << 20),
        "Size of new files of the log. A member fills two with zeros at its first start, so that later syncs are quick.",
    ),
    works(
        "users-max-age",
        "10s",
        Duration,
        "Time for which a member without a majority serves keyspaces by the users and roles that it knows; 0 is no limit.",
    ),
    works("max-watchers", "1000000", Count(1, 1 << 32), "Most watchers of this member."),
    works(
        "max-watchers-per-stream",
        "100000",
        Count(1, 1 << 32),
        "Most watchers of one watch stream.",
    ),
    works(
        "watch-buffer-bytes",
        "1048576",
        Count(1024, 1 << 30),
        "Bytes of one watch answer before a watcher waits for its reader.",
    ),
    works(
        "peer-route",
        "",
        Routes,
        "name=host:port: reach that peer at another address than its URL, to inject faults in between; \
         may be repeated.",
    ),
    works(
        "listen-dns",
        "",
        Text,
        "Where DNS clients ask for services, by UDP and TCP: addresses such as 127.0.0.1:8600, separated by commas.",
    ),
    works(
        "dns-user",
        "",
        Text,
        "The user with whose rights DNS reads the services while authentication is on. Without one, DNS then refuses.",
    ),
    works("datacenter", "dc1", Text, "The name of this cluster in DNS names and in Consul's API."),
    works(
        "node-address",
        "",
        Text,
        "The address of services that register here without one; by default the host of --advertise-client-urls.",
    ),
    works(
        "check-targets",
        "self",
        Text,
        "What health checks may reach: self (this member's addresses and loopback) and networks such as 10.0.0.0/8, \
         separated by commas; or none. Link-local addresses are never reached.",
    ),
    works(
        "enable-command-checks",
        "false",
        Bool,
        "Let health checks run programs. They run as this member, so only the role root may register them. Without authentication, everybody may.",
    ),
    works(
        "service-protection",
        "30s",
        Duration,
        "How long the last known instances of a service are served when most of them vanish at once; 0s is never.",
    ),
    works(
        "zone",
        "",
        Text,
        "What fails together with this member: a rack, a data centre. Replicas of keyspaces are spread over zones.",
    ),
    works(
        "weight",
        "1",
        Count(0, 100),
        "How many keyspaces this member keeps in proportion to others; 0 is none.",
    ),
    works(
        "auto-promote-learners",
        "true",
        Bool,
        "As the leader, promote learners as soon as they have caught up.",
    ),
    works(
        "fingerprint-check-time",
        "5s",
        Duration,
        "Time between comparisons of the fingerprints that members keep of their states, which cost little; 0s is never.",
    ),
    works(
        "initial-corrupt-check",
        "false",
        Bool,
        "Compare the whole state with the other members' before serving anybody.",
    ),
    works(
        "compact-hash-check-enabled",
        "false",
        Bool,
        "Compare all members' whole states after every compaction.",
    ),
    works(
        "chaos-liars",
        "",
        Text,
        "For experiments: the names of the members that lie in ledgers, as n2,n5; only a member that `quorate up` started takes it.",
    ),
    works(
        "chaos-disk",
        "",
        Path,
        "For experiments: a file that says how late every sync is (milliseconds, hang, or ok), or that the disk is full or \
         the clock wrong; `quorate up` sets it, and only a member that it started takes it.",
    ),
    works(
        "dashboard",
        "true",
        Bool,
        "Serve the web page /dashboard on the client URLs. The page needs the JSON API.",
    ),
    works(
        "local-cluster",
        "",
        Path,
        "For experiments: the data directory of `quorate up`, which sets this flag. The dashboard can then pause, kill and cut off members.",
    ),
    works(
        "exit-with-parent",
        "false",
        Bool,
        "End when the process that started this one ends; `quorate up` sets it.",
    ),
    works(
        "parent-pid",
        "0",
        Count(0, 1 << 31),
        "The id of the process that --exit-with-parent means, so that a parent that ended early is noticed; 0 is whoever \
         is the parent now.",
    ),
];
