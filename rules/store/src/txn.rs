//! Evaluates and checks a transaction completely before it writes anything.
//!
//! First all relevant compares, including those of nested transactions, are evaluated on the state
//! before the transaction (contract item 24). The result is a [`Path`]: the branch that each
//! transaction takes. Then the operations in these branches are checked (item 26), so that a failed
//! transaction has changed nothing. Only then do they run.

use crate::engine::EngineRead;
use crate::reader::{ReadError, Reader};
use crate::{
    Answer, MAX_KEYSPACE_NAME, MAX_WEIGHT, MAX_ZONE_BYTES, Put, Range, StoreError, Txn, TxnOp,
};
use quorate_base::mutant;
use std::collections::VecDeque;

/// The branches that transactions take, in the order in which execution reaches the transactions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Path(VecDeque<bool>);

impl Path {
    /// Skips the branches of a transaction that is not executed.
    pub fn skip(&mut self, txn: &Txn) {
        let succeeded = self.next();
        for op in branch(txn, succeeded) {
            match op {
                TxnOp::Txn(nested) => self.skip(nested),
                TxnOp::Range(_) | TxnOp::Put(_) | TxnOp::Delete(_) => {}
            }
        }
    }

    /// The branch of the transaction that execution reaches next.
    pub fn next(&mut self) -> bool {
        self.0.pop_front().expect("the path has a choice for every transaction on it")
    }
}

/// The operations of a branch.
pub(crate) fn branch(txn: &Txn, succeeded: bool) -> &[TxnOp] {
    if succeeded { &txn.success } else { &txn.failure }
}

/// Evaluates the compares and records the branches in `path`.
pub(crate) fn decide<R: EngineRead>(
    reader: &Reader<'_, R>,
    txn: &Txn,
    path: &mut Path,
) -> Result<(), ReadError> {
    let mut succeeded = true;
    for compare in &txn.compares {
        if !reader.holds(compare)? {
            succeeded = false;
            break;
        }
    }
    path.0.push_back(succeeded);
    for op in branch(txn, succeeded) {
        match op {
            TxnOp::Txn(nested) => decide(reader, nested, path)?,
            TxnOp::Range(_) | TxnOp::Put(_) | TxnOp::Delete(_) => {}
        }
    }
    Ok(())
}

/// Checks the operations in the branches that are taken; `check_put` is the writer's check.
pub(crate) fn check<R: EngineRead>(
    reader: &Reader<'_, R>,
    txn: &Txn,
    path: &mut Path,
    check_put: &impl Fn(&Put) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let succeeded = path.next();
    for op in branch(txn, succeeded) {
        match op {
            TxnOp::Range(_) if mutant!(STORE_315_RANGES_NOT_CHECKED) => {}
            // Elsewhere a negative revision means the newest; here etcd compares it.
            TxnOp::Range(Range { revision: asked @ ..0, .. }) => {
                let compacted = reader.compacted;
                return Err(StoreError::Compacted { asked: *asked, compacted }.into());
            }
            TxnOp::Range(range) => reader.check_revision(range.revision)?,
            TxnOp::Put(put) => check_put(put)?,
            TxnOp::Delete(_) => {}
            TxnOp::Txn(nested) => check(reader, nested, path, check_put)?,
        }
    }
    Ok(())
}

/// Answers a read-only transaction.
pub(crate) fn read<R: EngineRead>(reader: &Reader<'_, R>, txn: &Txn) -> Result<Answer, ReadError> {
    let mut path = Path::default();
    decide(reader, txn, &mut path)?;
    let never = |_: &Put| -> Result<(), ReadError> { unreachable!("checked to have no put") };
    check(reader, txn, &mut path.clone(), &never)?;
    read_branch(reader, txn, &mut path)
}

fn read_branch<R: EngineRead>(
    reader: &Reader<'_, R>,
    txn: &Txn,
    path: &mut Path,
) -> Result<Answer, ReadError> {
    let succeeded = path.next();
    let ops = branch(txn, succeeded);
    let mut answers = Vec::with_capacity(ops.len());
    for op in ops {
        answers.push(match op {
            TxnOp::Range(range) => Answer::Range(reader.range(range)?),
            TxnOp::Txn(nested) => read_branch(reader, nested, path)?,
            TxnOp::Put(_) | TxnOp::Delete(_) => unreachable!("checked to have no write"),
        });
    }
    Ok(Answer::Txn { succeeded, answers })
}

impl From<crate::layout::Malformed> for crate::EngineError {
    fn from(error: crate::layout::Malformed) -> crate::EngineError {
        crate::EngineError(error.0.into())
    }
}

const KEYSPACES: &str = "this cluster has or had keyspaces, which the older version cannot read";
const KEYSPACE_RIGHTS: &str =
    "roles have permissions in keyspaces, which the older version cannot read: revoke them first";
const READ_REPLICAS: &str =
    "has read replicas, which the older version cannot read: alter it with --read-replicas 0 first";
const FORGOTTEN: &str = "the operation id is too old, its client has written again, or the first answer is compacted: this attempt changed nothing, and the \
     outcome of earlier attempts is unknown; read the key";
const REUSED: &str = "the operation id is that of another request: give each write a greater sequence, and each concurrent write its own client";

impl std::fmt::Display for StoreError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            StoreError::KeyNotFound => write!(f, "the key does not exist"),
            StoreError::LeaseNotFound => write!(f, "the lease does not exist"),
            StoreError::LeaseExists => write!(f, "a lease with this id exists"),
            StoreError::Compacted { asked, compacted } => {
                write!(f, "revision {asked} was compacted away, the oldest left is {compacted}")
            }
            StoreError::FutureRevision { asked, current } => {
                write!(f, "revision {asked} does not exist yet, the newest is {current}")
            }
            StoreError::NoSpace => write!(f, "the NOSPACE alarm is on"),
            StoreError::Corrupt => write!(f, "the CORRUPT alarm is on"),
            StoreError::MemberExists { id } => {
                write!(f, "member {id:x} exists, or existed: an id is never used again")
            }
            StoreError::MemberNotFound { id } => write!(f, "there is no member {id:x}"),
            StoreError::PeerUrlExists => write!(f, "another member has one of these peer URLs"),
            StoreError::NotALearner { id } => write!(f, "member {id:x} votes already"),
            StoreError::TooManyLearners { limit } => {
                write!(f, "there are {limit} learners, as many as there may be")
            }
            StoreError::LastMember { id } => {
                write!(f, "member {id:x} is the last that votes: nothing could be decided after it")
            }
            StoreError::Auth(error) => write!(f, "{error}"),
            StoreError::Fenced(fenced) => write!(f, "{fenced}"),
            StoreError::GuardExists(guard) => {
                write!(f, "{:?} is guarded by {:?} already", guard.prefix, guard.lock)
            }
            StoreError::GuardNotFound { prefix } => write!(f, "{prefix:?} is not guarded"),
            StoreError::KeyspaceNotFound { id } => write!(f, "there is no keyspace with id {id}"),
            StoreError::KeyspaceExists { name } => write!(f, "keyspace {name:?} exists"),
            StoreError::KeyspaceName { name } => write!(
                f,
                "{name:?} is no name of a keyspace: it has 1 to {MAX_KEYSPACE_NAME} letters, digits, and after the first one also '-', '_' and '.'"
            ),
            StoreError::TooManyKeyspaces { limit } => write!(f, "the limit is {limit} keyspaces"),
            StoreError::StillRemoves { id } => {
                write!(f, "member {id:x} still removes its former copy: try again in a moment")
            }
            StoreError::NoReplicas => write!(f, "a keyspace needs at least one member"),
            StoreError::Eventual(error) => write!(f, "{error}"),
            StoreError::Zone { zone } => write!(
                f,
                "{zone:?} is no name of a zone: it has at most {MAX_ZONE_BYTES} letters, digits, '-', '_', '.', ':' and '/'"
            ),
            StoreError::Weight { weight } => write!(f, "weight {weight} is above {MAX_WEIGHT}"),
            StoreError::KeyspacesMoved => {
                write!(f, "keyspaces have moved, which the older version cannot read")
            }
            StoreError::PlacesUsed { id } => write!(
                f,
                "member {id:x} has a zone or a weight, or is draining, which the older version cannot read: reset it first"
            ),
            StoreError::KeyspacesUsed => f.write_str(KEYSPACES),
            StoreError::KeyspaceRightsUsed => f.write_str(KEYSPACE_RIGHTS),
            StoreError::Ids(error) => error.fmt(f),
            StoreError::Shard(error) => error.fmt(f),
            StoreError::IdsIssued => write!(f, "ids exist, and another layout could repeat them"),
            StoreError::IdsUsed => write!(f, "the older version cannot read this cluster's ids"),
            StoreError::ReadReplicasUsed { name } => write!(f, "keyspace {name:?} {READ_REPLICAS}"),
            StoreError::OperationForgotten => f.write_str(FORGOTTEN),
            StoreError::OperationReused => f.write_str(REUSED),
            StoreError::DowngradeInProcess => write!(f, "a downgrade is under way"),
            StoreError::NoDowngrade => write!(f, "no downgrade is under way"),
            StoreError::TooManyGuards { limit } => write!(f, "the limit is {limit} guards"),
        }
    }
}

impl std::error::Error for StoreError {}
