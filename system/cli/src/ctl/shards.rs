//! What commands do differently in a sharded keyspace.

use std::time::Duration;

use quorate_client::Client;
use quorate_client::native::{KeyspaceDescribeRequest, KeyspaceInfo, ShardInfo, Sharding};
use quorate_store::ShardMap;
use quorate_store::shard::tag;
use serde_json::{Value, json};

use super::failure::{BAD_ARGUMENTS, Failure};
use super::global::Global;
use super::keyspace_print::{figure, keepers, replica_as_json};
use super::output::Output;
use super::snapshot::progress::Progress;

/// The pause between two questions about the progress of a move.
const POLL: Duration = Duration::from_millis(200);

/// The keyspace in `--keyspace`, if it has shards and the flag names none of them.
pub async fn whole(global: &Global, client: &Client) -> Option<KeyspaceInfo> {
    let name = global.keyspace().ok()??.to_owned();
    // The command's own call reports what is wrong with the keyspace or the cluster.
    let answer = client.keyspace_describe(KeyspaceDescribeRequest { name }).await.ok()?;
    answer.keyspace.filter(|keyspace| keyspace.sharding.is_some())
}

/// A client for a lock, an election or a guard. In a sharded keyspace it reaches the shard of the name's tag.
pub async fn client_for_name(global: &Global, name: &[u8]) -> Result<Client, Failure> {
    let client = global.client()?;
    let Some(whole) = whole(global, &client).await else { return Ok(client) };
    let Some(tag) = tag(name) else {
        let (keyspace, name) = (whole.name, String::from_utf8_lossy(name));
        return Err(Failure::arguments(format!(
            "keyspace {keyspace:?} has shards, so the name must begin with a hash tag, which keeps its keys in one shard: write '{{{name}}}'"
        )));
    };
    shard(&client, &format!("{}{}", whole.name, String::from_utf8_lossy(tag)))
}

/// A client for one key. In a sharded keyspace it reaches the shard of the key.
pub async fn client_for_key(global: &Global, key: &[u8]) -> Result<Client, Failure> {
    if tag(key).is_some() {
        return client_for_name(global, key).await;
    }
    let client = global.client()?;
    let Some(whole) = whole(global, &client).await else { return Ok(client) };
    let map = ShardMap::of(whole.settings.unwrap_or_default().shards);
    shard(&client, &format!("{}#{}", whole.name, map.owner(key)))
}

fn shard(client: &Client, name: &str) -> Result<Client, Failure> {
    client.keyspace(name).map_err(|error| Failure::call(BAD_ARGUMENTS, &error))
}

/// The keyspaces of a list, with each shard as a keyspace of its own.
pub fn groups(keyspaces: &[KeyspaceInfo]) -> Vec<KeyspaceInfo> {
    let groups_of = |keyspace: &KeyspaceInfo| {
        let Some(sharding) = &keyspace.sharding else { return vec![keyspace.clone()] };
        let (kind, settings) = (keyspace.kind, keyspace.settings);
        let group = |ShardInfo { name, id, replicas, keys, bytes, .. }| KeyspaceInfo {
            name,
            id,
            kind,
            settings,
            replicas,
            keys,
            bytes,
            ..KeyspaceInfo::default()
        };
        sharding.shards.iter().cloned().map(group).collect()
    };
    keyspaces.iter().flat_map(groups_of).collect()
}

/// Waits until the last change of the number of shards has passed all keys, and shows its progress. Returns the
/// keyspace.
pub async fn await_move(client: &Client, name: &str) -> Result<KeyspaceInfo, Failure> {
    let mut progress = Progress::new();
    loop {
        let request = KeyspaceDescribeRequest { name: name.to_owned() };
        let answer = client.keyspace_describe(request).await;
        if answer.as_ref().is_err_and(|error| error.code() != Some(tonic::Code::NotFound)) {
            eprintln!(
                "The cluster continues the move by itself: see quorate keyspace describe {name}"
            );
        }
        let keyspace = answer?.keyspace.unwrap_or_default();
        match keyspace.sharding.as_ref().filter(|sharding| sharding.moving) {
            Some(sharding) => progress.say(&moving(&keyspace, sharding)),
            None => return Ok(keyspace),
        }
        tokio::time::sleep(POLL).await;
    }
}

fn moving(keyspace: &KeyspaceInfo, sharding: &Sharding) -> String {
    let Sharding { moved_keys, waiting_keys, .. } = *sharding;
    let passed = match keyspace.keys {
        Some(all) => format!("{}%", 100 * all.saturating_sub(waiting_keys) / all.max(1)),
        None => "waiting for a shard that does not answer".to_owned(),
    };
    format!("moving keys: {moved_keys} moved, {passed}")
}

/// The sentence about the tags that a move has left behind.
pub fn pinned(sharding: &Sharding) -> Option<String> {
    let tags = sharding.pinned_tags.iter().take(5).map(|tag| tag.escape_ascii().to_string());
    let more = if sharding.pinned_tags.len() > 5 { ", ..." } else { "" };
    let tags = tags.collect::<Vec<_>>().join(", ");
    (!tags.is_empty()).then(|| {
        format!("these hash tags move when they have no leases and guards any more: {tags}{more}")
    })
}

/// Prints the shards of a keyspace.
pub fn describe(output: &mut Output, keyspace: &KeyspaceInfo) {
    let Some(sharding) = &keyspace.sharding else { return };
    let count = keyspace.settings.unwrap_or_default().shards;
    output.line(format!("shards    {count}; the limits hold for each of them"));
    let moving = sharding.moving.then(|| moving(keyspace, sharding));
    moving
        .into_iter()
        .chain(pinned(sharding))
        .for_each(|line| output.line(format!("          {line}")));
    let row = |shard: &ShardInfo| {
        let (keys, bytes, load) =
            (figure(shard.keys), figure(shard.bytes), shard.writes_per_second);
        vec![shard.name.clone(), keys, bytes, load.to_string(), keepers(&shard.replicas)]
    };
    let rows: Vec<_> = sharding.shards.iter().map(row).collect();
    let table = crate::columns::table(&["SHARD", "KEYS", "BYTES", "WRITES/S", "KEPT BY"], rows);
    output.line(format!("\n{}", table.trim_end()));
}

/// The shards of a keyspace for programs.
pub fn as_json(sharding: &Sharding) -> Value {
    let shard = |ShardInfo { name, id, replicas, keys, bytes, writes_per_second }: &ShardInfo| {
        let replicas: Vec<Value> = replicas.iter().map(replica_as_json).collect();
        json!({"name": name, "id": id, "keys": keys, "bytes": bytes, "writesPerSecond": writes_per_second, "replicas": replicas})
    };
    json!({
        "shards": sharding.shards.iter().map(shard).collect::<Vec<_>>(),
        "moving": sharding.moving,
        "movedKeys": sharding.moved_keys,
        "waitingKeys": sharding.waiting_keys,
        "pinnedTags": sharding.pinned_tags.iter().map(|tag| String::from_utf8_lossy(tag)).collect::<Vec<_>>(),
    })
}
