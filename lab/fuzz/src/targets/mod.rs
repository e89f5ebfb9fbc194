//! All fuzz targets.

mod eventual;
mod files;
mod flags;
mod gateway;
mod gossip;
mod histories;
mod ledger;
mod model;
mod network;
mod redis;
mod revisions;
mod schedule;
mod shards;
mod store;

use crate::Target;

/// All targets.
pub const TARGETS: &[Target] = &[
    network::PEER_FRAMES,
    network::PEER_MESSAGE,
    network::HELLO,
    gossip::GOSSIP_MESSAGE,
    network::COMMAND,
    network::CLIENT_REQUEST,
    redis::REDIS_REQUESTS,
    eventual::EVENTUAL_MESSAGE,
    ledger::LEDGER_MESSAGE,
    ledger::LEDGER_FILE,
    shards::SHARD_CALLS,
    store::MEMBERSHIP,
    store::APPLY,
    store::SNAPSHOT_CHUNKS,
    store::AUTH_RANGES,
    model::TXN_MODEL,
    revisions::RANGE_MODEL,
    schedule::RAFT_STEPS,
    gateway::GATEWAY_REQUEST,
    gateway::GATEWAY_ANSWER,
    gateway::GATEWAY_STREAM,
    flags::COMMAND_LINE,
    flags::CONFIG_FILE,
    files::LOG_SEGMENTS,
    files::BACKUP_FILE,
    files::ETCD_FILE,
    histories::EDN,
    histories::JSON,
    histories::LOG,
    histories::SESSIONS,
];
