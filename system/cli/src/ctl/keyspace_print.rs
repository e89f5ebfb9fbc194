//! Prints keyspaces, for people and for programs.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use quorate_client::native::{
    KeyspaceInfo, KeyspaceKind, KeyspacePermission, KeyspaceReplica, KeyspaceResponse,
};
use serde_json::{Value, json};

use super::failure::{ERROR, Failure};
use super::keyspace::{conflicts, is_leaderless, kind};
use super::output::{Format, Output};
use super::{access, shards};

/// Prints the keyspace of a response. `done` says what was done to it; nothing for a description.
pub fn print_one(output: &mut Output, answer: KeyspaceResponse, done: &str) -> Result<(), Failure> {
    let missing = || Failure::new(ERROR, "the member answered without a keyspace");
    let keyspace = answer.keyspace.as_ref().ok_or_else(missing)?;
    match output.format {
        Format::Simple if !done.is_empty() => {
            output.line(format!("keyspace {} {done}", keyspace.name));
        }
        Format::Simple => describe(output, keyspace),
        Format::Json => output.line(as_json(keyspace).to_string()),
        Format::Protobuf => output.message(&answer),
        Format::Fields => {
            output.header(answer.header.as_ref());
            fields(output, keyspace);
        }
        Format::Table => output.table(&HEADING, &[row(keyspace)]),
    }
    Ok(())
}

fn describe(output: &mut Output, keyspace: &KeyspaceInfo) {
    let settings = keyspace.settings.unwrap_or_default();
    let limit =
        |limit: u64| if limit == 0 { "no limit".to_owned() } else { format!("at most {limit}") };
    output.line(format!("name      {}", keyspace.name));
    output.line(format!("kind      {}", kind(keyspace)));
    let counted = if keyspace.is_ledger() { "entries" } else { "keys" };
    output.line(format!("{counted:10}{} ({})", figure(keyspace.keys), limit(settings.max_keys)));
    output.line(format!("bytes     {} ({})", figure(keyspace.bytes), limit(settings.max_bytes)));
    if is_leaderless(keyspace) {
        let quorum = |setting: u32| {
            let replicas = settings.replicas;
            let usual = if keyspace.kind() == KeyspaceKind::Causal { 1 } else { replicas / 2 + 1 };
            let quorum = if setting == 0 { usual } else { setting };
            format!("{quorum} of {replicas} replicas")
        };
        output.line(format!("write     on {} before it is acknowledged", quorum(settings.write)));
        if keyspace.kind() == KeyspaceKind::Eventual {
            output.line(format!("read      compares {}", quorum(settings.read)));
        }
        output.line(format!("conflicts {}", conflicts(keyspace).unwrap_or_default()));
    } else if !keyspace.is_ledger() {
        output.line(format!("leases    {}", limit(settings.max_leases)));
        let scope = if settings.max_watchers > 0 { " at each member" } else { "" };
        output.line(format!("watchers  {}{scope}", limit(settings.max_watchers)));
    }
    let rate = if settings.max_requests > 0 { " a second at each member" } else { "" };
    output.line(format!("requests  {}{rate}", limit(settings.max_requests)));
    output.line(format!("kept by   {}", keepers(&keyspace.replicas)));
    for replica in &keyspace.replicas {
        output.line(format!("          {}: {}", name(replica), replica.why));
    }
    if !keyspace.shortage.is_empty() {
        output.line(format!("          {}", keyspace.shortage));
    }
    if keyspace.moves {
        output.line("          the group has not reached these members yet");
    }
    for KeyspacePermission { role, permission } in &keyspace.permissions {
        let permission = permission.clone().unwrap_or_default();
        let words = format!("role      {role}: {} ", permission.perm_type().as_str_name());
        let keys = access::range_text(&permission.key, &permission.range_end);
        output.line([words.as_bytes(), &keys].concat());
    }
    shards::describe(output, keyspace);
}

/// The fields of a keyspace. Those that the answering member does not know are left out.
pub fn fields(output: &mut Output, keyspace: &KeyspaceInfo) {
    output.quoted("Name", &keyspace.name);
    output.field("ID", keyspace.id);
    output.quoted("Kind", kind(keyspace));
    output.field("Moves", keyspace.moves);
    for (name, figure) in [("Keys", keyspace.keys), ("Bytes", keyspace.bytes)] {
        figure.into_iter().for_each(|figure| output.field(name, figure));
    }
    let settings = keyspace.settings.unwrap_or_default();
    output.field("Replicas", settings.replicas);
    output.field("ReadReplicas", settings.read_replicas);
    keyspace.sharding.iter().for_each(|_| output.field("Shards", settings.shards));
    output.field("MaxBytes", settings.max_bytes);
    output.field("MaxKeys", settings.max_keys);
    output.field("MaxLeases", settings.max_leases);
    output.field("MaxWatchers", settings.max_watchers);
    output.field("MaxRequests", settings.max_requests);
    output.field("Write", settings.write);
    output.field("Read", settings.read);
    conflicts(keyspace).iter().for_each(|rule| output.quoted("Conflicts", rule));
    for replica in &keyspace.replicas {
        output.id("MemberID", replica.member);
        output.quoted("MemberName", &replica.name);
        output.field("Leads", replica.leads);
        output.quoted("Zone", &replica.zone);
        output.quoted("Why", &replica.why);
        output.field("ReadReplica", replica.read_replica);
    }
    if !keyspace.shortage.is_empty() {
        output.quoted("Shortage", &keyspace.shortage);
    }
    for KeyspacePermission { role, permission } in &keyspace.permissions {
        let permission = permission.clone().unwrap_or_default();
        output.quoted("Role", role);
        output.field("PermType", permission.perm_type().as_str_name());
        output.quoted("Key", &permission.key);
        output.quoted("RangeEnd", &permission.range_end);
    }
}

/// A figure that the answering member may not know.
pub fn figure(figure: Option<u64>) -> String {
    figure.map_or_else(|| "?".to_owned(), |figure| figure.to_string())
}

/// The members that keep a keyspace; the leader has a star.
pub fn keepers(replicas: &[KeyspaceReplica]) -> String {
    let named = replicas.iter().map(|replica| {
        let name = name(replica);
        if replica.leads { format!("{name}*") } else { name }
    });
    named.collect::<Vec<_>>().join(" ")
}

/// The name of a member, or its id as long as it has none.
fn name(replica: &KeyspaceReplica) -> String {
    match replica.name.as_str() {
        "" => format!("{:x}", replica.member),
        name => name.to_owned(),
    }
}

/// The names of the columns of [`row`].
pub const HEADING: [&str; 6] = ["NAME", "KIND", "REPLICAS", "KEYS", "BYTES", "KEPT BY"];

pub fn row(keyspace: &KeyspaceInfo) -> Vec<String> {
    let (keys, bytes) = (figure(keyspace.keys), figure(keyspace.bytes));
    let (all, settings) =
        (super::ring::owners(keyspace, 0).len(), keyspace.settings.unwrap_or_default());
    let replicas = match keyspace.replicas.iter().filter(|replica| replica.read_replica).count() {
        _ if settings.shards > 0 => {
            // The cluster may have fewer members than the setting asks for.
            let shards = keyspace.sharding.iter().flat_map(|sharding| &sharding.shards);
            let fewest = shards.map(|shard| shard.replicas.len()).min().unwrap_or(all);
            format!("{fewest}, {} shards", settings.shards)
        }
        0 => all.to_string(),
        read_replicas => format!("{}+{read_replicas}", all - read_replicas),
    };
    vec![
        keyspace.name.clone(),
        kind(keyspace).to_owned(),
        replicas,
        keys,
        bytes,
        keepers(&keyspace.replicas),
    ]
}

/// A replica for programs.
pub fn replica_as_json(replica: &KeyspaceReplica) -> Value {
    let KeyspaceReplica { member, name, leads, zone, why, partitions, read_replica } = replica;
    let member = format!("{member:x}");
    json!({"member": member, "name": name, "leads": leads, "zone": zone, "why": why, "partitions": partitions, "readReplica": read_replica})
}

pub fn as_json(keyspace: &KeyspaceInfo) -> Value {
    let settings = keyspace.settings.unwrap_or_default();
    let replicas: Vec<Value> = keyspace.replicas.iter().map(replica_as_json).collect();
    let permission = |KeyspacePermission { role, permission }: &KeyspacePermission| {
        let permission = permission.clone().unwrap_or_default();
        let [key, end] = [&permission.key, &permission.range_end].map(|key| STANDARD.encode(key));
        json!({"role": role, "permType": permission.perm_type().as_str_name(), "key": key, "range_end": end})
    };
    let permissions: Vec<Value> = keyspace.permissions.iter().map(permission).collect();
    json!({
        "name": keyspace.name,
        "id": keyspace.id,
        "kind": kind(keyspace),
        "replicas": replicas,
        "moves": keyspace.moves,
        "shortage": Some(&keyspace.shortage).filter(|text| !text.is_empty()),
        "keys": keyspace.keys,
        "bytes": keyspace.bytes,
        "settings": {
            "replicas": settings.replicas,
            "readReplicas": settings.read_replicas,
            "shards": settings.shards,
            "maxBytes": settings.max_bytes,
            "maxKeys": settings.max_keys,
            "maxLeases": settings.max_leases,
            "maxWatchers": settings.max_watchers,
            "maxRequests": settings.max_requests,
            "write": settings.write,
            "read": settings.read,
            "conflicts": conflicts(keyspace),
        },
        "permissions": permissions,
        "sharding": keyspace.sharding.as_ref().map(shards::as_json),
    })
}
