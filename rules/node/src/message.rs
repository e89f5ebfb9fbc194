//! The messages between members of a group, and the requests and events of the local host.

use bytes::Bytes;
use quorate_base::NodeId;
use quorate_raft as raft;
use quorate_store::{Action, Lease};
use std::fmt;
use std::time::Duration;

/// The id of a consensus group. Group 0 has the catalogue and the default keyspace.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct GroupId(pub u64);

impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "g{}", self.0)
    }
}

/// A message, request, write or event of one group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Tagged<T> {
    /// The group.
    pub group: GroupId,
    /// The message, request, write or event.
    pub body: T,
}

/// A question for the leader, who has the lease deadlines and the progress of all members.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Ask {
    /// Renew a lease. The answer is its full time to live, 0 if it does not exist (contract item
    /// 56).
    Renew(i64),
    /// How many seconds has the lease left? Answered with -1 when it does not exist.
    Remaining(i64),
    /// Does this learner hold nine tenths of the log? Answered with 1 or 0.
    CaughtUp(u64),
}

/// A message between members of a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// Consensus.
    Raft(raft::Message),
    /// Commands for the leader to append. Delivery is not guaranteed: the sender retries until the
    /// commands are applied, and their operation ids prevent a second application.
    Forward(Vec<Bytes>),
    /// Questions for the leader, each with a token of the sender. The leader answers from a state
    /// of at least the index `applied`, which the sender has applied. So the leader knows a lease
    /// that was just granted through the sender.
    Ask { applied: u64, asks: Vec<(u64, Ask)> },
    /// The answers by token. For lease questions they are seconds.
    Told(Vec<(u64, i64)>),
}

/// A request of the local host to a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Request {
    /// Append this command to the log. It is retried, also with a new leader, until `answered` or
    /// [`Request::Forget`] has its `seq`.
    Propose { seq: u64, payload: Bytes },
    /// Stop retrying, because the caller has given up. The command may still be applied.
    Forget { seq: u64 },
    /// Begin a linearizable read. Answered by [`Event::ReadReady`] or [`Event::ReadFailed`].
    Read { token: u64 },
    /// Ask the leader. Answered by [`Event::Told`] or [`Event::AskFailed`].
    Ask { token: u64, ask: Ask },
    /// List the leases that this member knows. Answered by [`Event::Leases`].
    ListLeases { token: u64 },
    /// Entries up to `index` are applied. `answered` has the sequence numbers of local proposals
    /// among them, and `leases` their changes of leases.
    Applied { index: u64, answered: Vec<u64>, leases: Vec<LeaseChange> },
    /// The state engine has made everything up to this index durable.
    Synced { index: u64 },
    /// The disk is nearly full: keep few entries for slow followers, which get a snapshot instead.
    Trim,
    /// The desired members according to the applied member table. Sent at the start and after each
    /// change, but only if the table is not empty.
    Members(Vec<DesiredMember>),
    /// The desired members of a keyspace. They are valid while this member leads in this term: the next leader may know a newer catalogue.
    Direct { term: u64, members: Vec<DesiredMember> },
    /// For Raft: log reads, snapshot chunks, leadership transfer.
    Raft(raft::Request),
    /// Open this group, which the member does not run yet.
    Open(Box<Opening>),
    /// Close this group. It ends with [`Event::Closed`], and then sends, writes and answers nothing more.
    Close,
}

/// What a member needs to run a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Opening {
    /// The configuration of the group.
    pub config: Config,
    /// The state of its log.
    pub restored: raft::Restored,
    /// The last term in which a former copy on this member may have voted: see [`raft::Raft::vote_after`].
    pub votes_after: u64,
    /// The seed of its random numbers.
    pub seed: u64,
}

/// A desired member of a group.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct DesiredMember {
    /// Its id.
    pub id: NodeId,
    /// True for a member without a vote.
    pub learner: bool,
}

/// A change of a lease by an applied command.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum LeaseChange {
    /// The lease was granted for `ttl` seconds.
    Granted { id: i64, ttl: i64 },
    /// The lease was revoked.
    Revoked { id: i64 },
    /// A checkpoint stored the remaining seconds of the lease.
    Checkpointed { id: i64, remaining: i64 },
    /// All leases, after a start or an installed snapshot.
    Reset { leases: Vec<Lease> },
}

/// An event for the local host.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Event {
    /// Apply these entries, in order.
    Committed(Vec<raft::Entry>),
    /// The reads with these tokens are linearizable from a state that has applied `index`.
    ReadReady { tokens: Vec<u64>, index: u64 },
    /// No leader confirmed these reads in time.
    ReadFailed { tokens: Vec<u64> },
    /// The answer to a question; for lease questions in seconds.
    Told { token: u64, seconds: i64 },
    /// The leases that this member knows; on the leader in the order in which they expire.
    Leases { token: u64, ids: Vec<i64> },
    /// No leader answered the question in time.
    AskFailed { token: u64 },
    /// Encode this action and propose it with sequence 0: the leader decided it.
    Act(Action),
    /// The role, the term or the known leader changed.
    Status { role: raft::Role, term: u64, leader: Option<NodeId> },
    /// The group is closed: see [`Request::Close`]. It has voted in no term after this one.
    Closed { term: u64 },
    /// For the parts of the host that serve Raft: log reads and snapshots.
    Raft(raft::Event),
}

/// The configuration of a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The configuration of Raft.
    pub raft: raft::Config,
    /// The number of entries that stay in the log after the state is durable, for slow followers.
    pub catchup_entries: u64,
    /// The time after which an unanswered question fails.
    pub patience: Duration,
    /// As the leader, propose the promotion of learners that have caught up.
    pub promotes_learners: bool,
}
