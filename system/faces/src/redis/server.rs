//! What clients ask about the server: `INFO`, `CONFIG` and `CLUSTER`.

use super::clients::Client;
use super::{MAX_ARGUMENT, Redis};
use bytes::Bytes;
use quorate_member::service::Service;
use quorate_resp::{ClusterCommand, ConfigCommand, Protocol, Reply, glob, slot};
use std::fmt::Write;
use std::sync::atomic::Ordering;

/// The version of Redis whose commands and errors clients find here.
pub const VERSION: &str = "7.0.15";

/// The section of `INFO` with the numbers of keys. Counting reads every key, so a client has to name the section.
const KEYSPACE: &str = "keyspace";

/// Whether `INFO` shall answer the numbers of keys.
pub fn asks_for_keys(sections: &[Bytes]) -> bool {
    is_named(sections, KEYSPACE)
}

fn is_named(sections: &[Bytes], name: &str) -> bool {
    let words = [name, "all", "everything"];
    sections
        .iter()
        .any(|section| words.iter().any(|word| section.eq_ignore_ascii_case(word.as_bytes())))
}

/// The answer to `INFO`. `keys` has the number of keys of each database.
pub fn info(redis: &Redis, sections: &[Bytes], keys: &[(u32, i64)]) -> String {
    let (connected, received) = redis.clients.count();
    let up = redis.started.elapsed().as_secs();
    let known = [
        (
            "Server",
            format!(
                "redis_version:{VERSION}\r\nredis_mode:standalone\r\nquorate_version:{}\r\narch_bits:{}\r\nprocess_id:{}\r\n\
                 run_id:{:040x}\r\nuptime_in_seconds:{up}\r\nuptime_in_days:{}\r\n",
                env!("CARGO_PKG_VERSION"),
                usize::BITS,
                std::process::id(),
                redis.service.host.member_id(),
                up / 86_400,
            ),
        ),
        (
            "Clients",
            format!(
                "connected_clients:{connected}\r\nmaxclients:{}\r\nblocked_clients:0\r\n",
                redis.max_connections
            ),
        ),
        ("Memory", "maxmemory:0\r\nmaxmemory_policy:noeviction\r\n".to_owned()),
        ("Persistence", "loading:0\r\nrdb_bgsave_in_progress:0\r\naof_enabled:1\r\n".to_owned()),
        (
            "Stats",
            format!(
                "total_connections_received:{received}\r\ntotal_commands_processed:{}\r\n",
                redis.commands.load(Ordering::Relaxed)
            ),
        ),
        ("Replication", "role:master\r\nconnected_slaves:0\r\n".to_owned()),
        ("Cluster", "cluster_enabled:0\r\n".to_owned()),
        (
            "Keyspace",
            keys.iter().fold(String::new(), |mut text, (database, keys)| {
                if *keys > 0 {
                    let _ = write!(text, "db{database}:keys={keys},expires=0,avg_ttl=0\r\n");
                }
                text
            }),
        ),
    ];
    let is_default = sections.is_empty() || is_named(sections, "default");
    let is_asked = |name: &str| {
        let is_large = name.eq_ignore_ascii_case(KEYSPACE);
        (is_default && !is_large) || is_named(sections, name)
    };
    let found = known.iter().filter(|(name, _)| is_asked(name));
    let texts: Vec<_> = found.map(|(name, lines)| format!("# {name}\r\n{lines}")).collect();
    texts.join("\r\n")
}

/// The parameters that clients and their tools ask for. They describe what Quorate does, and cannot be changed here.
fn parameters(redis: &Redis) -> [(&'static str, String); 14] {
    let text = str::to_owned;
    [
        ("appendfsync", text("always")),
        ("appendonly", text("yes")),
        ("cluster-enabled", text("no")),
        ("databases", redis.databases.count().to_string()),
        ("maxclients", redis.max_connections.to_string()),
        ("maxmemory", text("0")),
        ("maxmemory-policy", text("noeviction")),
        ("notify-keyspace-events", text("")),
        ("proto-max-bulk-len", MAX_ARGUMENT.to_string()),
        ("requirepass", text("")),
        ("save", text("")),
        ("slave-read-only", text("yes")),
        ("tcp-keepalive", text("0")),
        ("timeout", text("0")),
    ]
}

/// Answers `CONFIG`.
pub fn config(redis: &Redis, command: ConfigCommand, reply: &mut Reply<'_>) {
    let known = parameters(redis);
    match command {
        ConfigCommand::Get(patterns) => {
            let is_asked = |(name, _): &&(&str, String)| {
                patterns.iter().any(|pattern| glob::matches(pattern, name.as_bytes(), true))
            };
            let found: Vec<_> = known.iter().filter(is_asked).collect();
            reply.map(found.len());
            for (name, value) in found {
                reply.bulk(name);
                reply.bulk(value);
            }
        }
        ConfigCommand::Set(pairs) => {
            let is_same = |(name, value): &&(Bytes, Bytes)| {
                known.iter().any(|(known, current)| {
                    name.eq_ignore_ascii_case(known.as_bytes()) && value == current.as_bytes()
                })
            };
            match pairs.iter().find(|pair| !is_same(pair)) {
                None => reply.ok(),
                Some((name, _)) => reply.error(format!(
                    "ERR CONFIG SET failed (possibly related to argument '{}') - can't set immutable config: the flags of quorate serve configure a member",
                    String::from_utf8_lossy(name)
                )),
            }
        }
        ConfigCommand::ResetStat => {
            redis.commands.store(0, Ordering::Relaxed);
            reply.ok();
        }
    }
}

/// Answers `CLUSTER`: this member has all slots, at the address that the client reached.
pub fn cluster(redis: &Redis, client: &Client, command: &ClusterCommand, reply: &mut Reply<'_>) {
    let (host, port) =
        client.local().map_or((String::new(), 0), |at| (at.ip().to_string(), at.port()));
    let (id, last) = (format!("{:040x}", redis.service.host.member_id()), slot::SLOTS - 1);
    match command {
        ClusterCommand::Slots => {
            reply.array(1);
            reply.array(3);
            reply.integer(0);
            reply.integer(last.into());
            reply.array(4);
            reply.bulk(host);
            reply.integer(port.into());
            reply.bulk(id);
            reply.array(0);
        }
        ClusterCommand::Shards => {
            reply.array(1);
            reply.map(2);
            reply.bulk("slots");
            reply.array(2);
            reply.integer(0);
            reply.integer(last.into());
            reply.bulk("nodes");
            reply.array(1);
            reply.map(7);
            for (name, text) in [("id", id.as_str()), ("endpoint", &host), ("ip", &host)] {
                reply.bulk(name);
                reply.bulk(text);
            }
            for (name, number) in [("port", port.into()), ("replication-offset", 0)] {
                reply.bulk(name);
                reply.integer(number);
            }
            for (name, text) in [("role", "master"), ("health", "online")] {
                reply.bulk(name);
                reply.bulk(text);
            }
        }
        ClusterCommand::Nodes => {
            let line = format!("{id} {host}:{port}@0 myself,master - 0 0 1 connected 0-{last}\n");
            reply.verbatim(&line);
        }
        ClusterCommand::Info => reply.verbatim(&format!(
            "cluster_state:ok\r\ncluster_slots_assigned:{0}\r\ncluster_slots_ok:{0}\r\ncluster_slots_pfail:0\r\n\
             cluster_slots_fail:0\r\ncluster_known_nodes:1\r\ncluster_size:1\r\n",
            slot::SLOTS
        )),
        ClusterCommand::MyId => reply.bulk(id),
        ClusterCommand::KeySlot(key) => reply.integer(slot::slot(key).into()),
        ClusterCommand::CountKeysInSlot(_) | ClusterCommand::GetKeysInSlot(..) => {
            unreachable!("the plan of these commands is a visit to all keys");
        }
    }
}

/// Answers `HELLO`.
pub fn hello(client: &Client, protocol: Protocol, reply: &mut Reply<'_>) {
    reply.map(7);
    for (field, text) in [("server", "redis"), ("version", VERSION)] {
        reply.bulk(field);
        reply.bulk(text);
    }
    for (field, number) in [("proto", protocol.number()), ("id", client.number)] {
        reply.bulk(field);
        reply.integer(number);
    }
    for (field, text) in [("mode", "standalone"), ("role", "master")] {
        reply.bulk(field);
        reply.bulk(text);
    }
    reply.bulk("modules");
    reply.array(0);
}

/// Answers `NEXTID`. The ids are strings, because clients in JavaScript round integers of more than 53 bits.
pub async fn next_ids(service: &Service, count: Option<u64>, reply: &mut Reply<'_>) {
    match quorate_services::ids::next_ids(service, count.unwrap_or(1)).await {
        Ok(ids) => {
            if let Some(count) = count {
                reply.array(count as usize);
            }
            ids.for_each(|id| reply.bulk(id.to_string()));
        }
        Err(why) => {
            let is_temporary = quorate_wire::failure::of_code(&why, true).retry;
            let word = if is_temporary { "TRYAGAIN" } else { "ERR" };
            reply.error(format!("{word} {}", why.message().trim_start_matches("quorate: ")));
        }
    }
}

/// Answers `TIME`.
pub fn time(reply: &mut Reply<'_>) {
    let now = quorate_env::time_of_day();
    reply.array(2);
    reply.bulk(now.as_secs().to_string());
    reply.bulk(now.subsec_micros().to_string());
}
