//! The page `/debug/vars`, with etcd's variables that are not specific to Go.

use super::process::descriptor_limit;
use quorate_member::service::Service;
use quorate_raft::Role;
use serde_json::json;

/// Builds the page.
pub fn page(service: &Service) -> String {
    let status = service.host.status();
    let hex = |id: u64| format!("{id:x}");
    let state = match status.role {
        Role::Follower => "StateFollower",
        Role::PreCandidate => "StatePreCandidate",
        Role::Candidate => "StateCandidate",
        Role::Leader => "StateLeader",
    };
    let page = json!({
        "file_descriptor_limit": descriptor_limit().unwrap_or(0),
        "raft.status": {
            "id": hex(service.host.member_id()),
            "term": status.term,
            "commit": status.commit,
            "lead": hex(status.leader.map_or(0, |leader| leader.0)),
            "raftState": state,
            "applied": service.view().applied().0,
        },
    });
    format!("{page}\n")
}
