//! The errors of requests to the host.

use thiserror::Error;

/// A failed request. The outcome of a write is unknown, unless the variant says that it was not applied. A failed read
/// changed nothing.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum Failure {
    /// Too many requests are waiting; certainly not applied.
    #[error("too many requests: the limit is {limit}")]
    TooManyRequests {
        /// The most requests that may wait.
        limit: usize,
    },
    /// The command is too large; certainly not applied.
    #[error("the request has {bytes} bytes; the limit is {limit}")]
    TooLarge {
        /// Its encoded size in bytes.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The build of some member cannot read the command; certainly not applied.
    #[error(
        "it needs builds of feature level {needed}, and some member is of level {level}: upgrade it first"
    )]
    NotCapable {
        /// The level that every member must have.
        needed: u32,
        /// The lowest level among the members.
        level: u32,
    },
    /// A key of an eventual keyspace is plain or serial; certainly not applied.
    #[error(
        "the key is {}, as it was first written, and this request is for a {} key: {}",
        if *.is_serial { "serial" } else { "plain" },
        if *.is_serial { "plain" } else { "serial" },
        if *.is_serial { "use --serial, LEVEL_LINEARIZABLE or a Redis database of serial keys" } else { "use a plain request, or another key" }
    )]
    OtherSort {
        /// True if the key is serial, false if it is plain.
        is_serial: bool,
    },
    /// A request to an eventual keyspace needs more replicas than its key has; certainly not applied.
    #[error(
        "the request needs {needed} replicas, and the key has {replicas}: add a member, or lower --write and --read (quorate keyspace alter)"
    )]
    TooFewReplicas {
        /// W or R of the request.
        needed: usize,
        /// The number of replicas.
        replicas: usize,
    },
    /// An eventual keyspace has reached a limit, or the disk of a member is nearly full; certainly not applied.
    #[error("{}", full(*.limit, .unit))]
    Full {
        /// The limit; for a disk, the id of its member.
        limit: u64,
        /// `keys`, `bytes` or `disk`.
        unit: &'static str,
    },
    /// No owner of a key in an eventual keyspace took the request; certainly not applied.
    #[error("the key is moving to other members, and nothing was done: try again")]
    NotServed,
    /// A causal replica has waited in vain for a write that the session depends on; certainly not applied.
    #[error(
        "the session depends on write {needed} of actor {actor}, and the replica has {applied} writes of that actor: nothing was applied; ask another member, try again later, or begin a new session"
    )]
    MissingWrite {
        /// The actor id of the replica that took the write; 0 stands for the changes of the layout.
        actor: u64,
        /// The number of the write.
        needed: u64,
        /// The number of writes of that actor that the replica has.
        applied: u64,
    },
    /// A request has passed a cut that this member cannot confirm; certainly not applied.
    #[error(
        "this member has not heard of the newest consistent cut and cannot reach a quorum: nothing was applied; ask another member, or try again later"
    )]
    UnknownCut,
    /// The replicas do not have their states at a cut.
    #[error(
        "the consistent cut has ended, or its replicas have restarted or moved: begin another cut"
    )]
    CutLost,
    /// A leader is known, but there was no response in time.
    #[error("no answer in time")]
    Timeout,
    /// No leader is known.
    #[error("no answer in time, and no leader is known")]
    TimeoutNoLeader,
    /// This member is stopping.
    #[error("the member is stopping")]
    Stopped,
    /// The state engine could not be read.
    #[error("{0}")]
    State(String),
}

fn full(limit: u64, unit: &str) -> String {
    if unit == DISK {
        return format!(
            "database space exceeded: the disk of member {limit:x} is nearly full (NOSPACE): free some space there, delete keys, or drain that member"
        );
    }
    format!(
        "the keyspace has reached its limit of {limit} {unit}: delete keys, or raise the limit (quorate keyspace alter --max-{unit})"
    )
}

/// The `unit` of a [`Failure::Full`] that a disk has caused. Its `limit` is the id of the member.
pub(crate) const DISK: &str = "disk";
