//! The status of consensus: the core writes it, and other threads read it without asking the core.

#![allow(clippy::disallowed_types, reason = "the status has a converted `Instant`")]

use crate::Failure;
use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_raft::{LogId, Membership, Raft, Restored, Role};
use std::sync::Mutex;
use tokio::sync::watch;

/// The status of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    /// The role of this member.
    pub role: Role,
    /// Its term.
    pub term: u64,
    /// The leader that this member knows.
    pub leader: Option<NodeId>,
    /// Its newest log index.
    pub last_index: u64,
    /// Its commit index.
    pub commit: u64,
    /// The index before the first one in its log.
    pub base_index: u64,
    /// Peers to which this member has a connection.
    pub connected_peers: Vec<NodeId>,
    /// How often the known leader changed.
    pub leader_changes: u64,
    /// When this member last lost its leader, if it knows none.
    pub leaderless_since: Option<std::time::Instant>,
}

/// The status that the core writes and other threads read.
pub struct StatusBoard {
    status: Mutex<Status>,
    /// The end of the log, the commit index and the base of the log when they were last published. The configurations depend only on these.
    published: Mutex<Option<(LogId, u64, LogId)>>,
    leader: watch::Sender<Option<NodeId>>,
    /// The configuration in force, and the newest committed one.
    configurations: watch::Sender<(Membership, Membership)>,
}

impl StatusBoard {
    /// The status of a member that has just opened its data directory and knows no leader.
    pub fn new(restored: &Restored) -> StatusBoard {
        let status = Status {
            role: Role::Follower,
            term: restored.term,
            leader: None,
            last_index: restored.last_index,
            commit: restored.commit.max(restored.applied),
            base_index: restored.base.index,
            connected_peers: Vec::new(),
            leader_changes: 0,
            leaderless_since: Some(Instant::now().into_std()),
        };
        StatusBoard {
            status: Mutex::new(status),
            published: Mutex::default(),
            leader: watch::Sender::new(None),
            configurations: watch::Sender::default(),
        }
    }

    /// Subscribes to the configuration in force and the newest committed one.
    pub fn configurations(&self) -> watch::Receiver<(Membership, Membership)> {
        self.configurations.subscribe()
    }

    /// Reads the configuration in force.
    pub fn with_membership<T>(&self, look: impl FnOnce(&Membership) -> T) -> T {
        look(&self.configurations.borrow().0)
    }

    /// The newest status.
    pub fn get(&self) -> Status {
        self.status.lock().expect("no holder of this lock panics").clone()
    }

    /// The term, which every answer carries.
    pub fn term(&self) -> u64 {
        self.status.lock().expect("no holder of this lock panics").term
    }

    /// The commit index.
    pub fn commit(&self) -> u64 {
        self.status.lock().expect("no holder of this lock panics").commit
    }

    /// Subscribes to the known leader.
    pub fn leader(&self) -> watch::Receiver<Option<NodeId>> {
        self.leader.subscribe()
    }

    /// Called by the core when the role, term or leader changes. Returns true if the leader has changed.
    pub fn changed(&self, role: Role, term: u64, leader: Option<NodeId>) -> bool {
        {
            let mut status = self.status.lock().expect("no holder of this lock panics");
            if leader != status.leader {
                status.leader_changes += u64::from(leader.is_some());
                status.leaderless_since = leader.is_none().then(|| Instant::now().into_std());
            }
            (status.role, status.term, status.leader) = (role, term, leader);
        }
        self.leader.send_if_modified(|known| std::mem::replace(known, leader) != leader)
    }

    /// Called by the core after each turn in which the group had work, with its configuration and the positions of its log.
    pub fn publish(&self, raft: &Raft, connected_peers: &[NodeId]) {
        let log = (raft.last_id(), raft.commit(), raft.base());
        let is_known =
            self.published.lock().expect("no holder of this lock panics").replace(log) == Some(log);
        let lock = || self.status.lock().expect("no holder of this lock panics");
        // Most turns of an idle group only exchange heartbeats.
        if is_known && lock().connected_peers == connected_peers {
            return;
        }
        self.configurations.send_if_modified(|(known, committed)| {
            let changed = known != raft.membership() || committed != raft.committed_membership();
            if changed {
                *known = raft.membership().clone();
                *committed = raft.committed_membership().clone();
            }
            changed
        });
        let (last, commit, base) = log;
        let mut status = lock();
        (status.last_index, status.commit, status.base_index) = (last.index, commit, base.index);
        status.connected_peers.clear();
        status.connected_peers.extend(connected_peers);
    }

    /// The error for a request without a response: it says whether a leader is known.
    pub fn why_no_answer(&self) -> Failure {
        match self.status.lock().expect("no holder of this lock panics").leader {
            Some(_) => Failure::Timeout,
            None => Failure::TimeoutNoLeader,
        }
    }
}
