//! Limits the calls that a learner serves, because it may be far behind.
//!
//! A learner serves serializable ranges (which the handler checks), the member's status, a snapshot of its state, and the
//! pages for monitoring. All other calls are refused with etcd's error, so that clients try another endpoint. The check
//! costs every call a lock and two look-ups.
//!
//! This concerns learners of the default keyspace, as in etcd. Two kinds of members do not vote and serve all calls through the leader: a member of a cluster
//! that has enough voters, and a member that joins another keyspace or is its read replica.

use quorate_host::GroupId;
use quorate_member::errors;
use quorate_member::service::Service;

/// The calls of etcd's services that a learner serves.
const ANSWERED: [&str; 3] = [
    "/etcdserverpb.KV/Range",
    "/etcdserverpb.Maintenance/Status",
    "/etcdserverpb.Maintenance/Snapshot",
];

/// The packages of etcd's services.
const PACKAGES: [&str; 3] = ["/etcdserverpb.", "/v3lockpb.", "/v3electionpb."];

/// The refusal of a call that a learner does not serve.
pub fn refusal(service: &Service, path: &str) -> Option<tonic::Status> {
    let ours = PACKAGES.iter().any(|package| path.starts_with(package));
    let refused = ours && !ANSWERED.contains(&path) && refuses(service);
    refused.then(errors::not_for_learners)
}

/// True for a learner that serves little.
pub fn refuses(service: &Service) -> bool {
    let host = &service.host;
    host.group() == GroupId(0) && host.is_learner() && !host.is_spare()
}
