//! Divides a transaction into the parts of its shards, and makes its answer from their votes.

use crate::Error;
use quorate_base::mutant;
use quorate_store::shard::{Found, Lock, Part, ShardSet, Vote};
use quorate_store::{
    Answer, Compare, KeyRange, Range, RangeAnswer, ShardMap, StoreError, Txn, TxnOp,
};

const NO_REVISION: &str = "a sharded keyspace has no revision for all its keys: leave the revision out, or read one shard as KEYSPACE{TAG} or KEYSPACE#NUMBER";
const NO_ORDER: &str = "revisions of different shards cannot be compared: sort and filter by revisions only among keys with one hash tag, such as {jobs}";
const OWN_WRITES: &str = "a transaction in a sharded keyspace cannot access a key after it has written that key: read first, or begin all its keys with one hash tag, such as {jobs}";
const NO_LEASES: &str = "a lease belongs to one shard: begin the key with a hash tag such as {jobs}, and name the keyspace KEYSPACE{jobs} for the lease and for the key";

/// Refuses what a sharded keyspace cannot do. The result does not depend on the map, so a transaction that works once
/// also works after a move.
pub(crate) fn check(txn: &Txn, locks: &[Lock]) -> Result<(), Error> {
    let is_together = |pair: &[Lock]| {
        let (one, other) = (&pair[0].range, &pair[1].range);
        one.is_single() && one == other || one.tag().is_some() && one.tag() == other.tag()
    };
    check_branches(txn, !locks.windows(2).all(is_together), &mut Vec::new())
        .map_err(Error::Unsupported)
}

fn check_branches(
    txn: &Txn,
    spreads: bool,
    written: &mut Vec<KeyRange>,
) -> Result<(), &'static str> {
    let before = written.clone();
    for operations in [&txn.success, &txn.failure] {
        let mut own = before.clone();
        for operation in operations {
            let range = match operation {
                TxnOp::Range(read) if read.revision != 0 => return Err(NO_REVISION),
                TxnOp::Range(read) if is_unordered(read) => return Err(NO_ORDER),
                TxnOp::Put(put) if put.lease != 0 => return Err(NO_LEASES),
                TxnOp::Range(read) => read.range.clone(),
                TxnOp::Put(put) => KeyRange::single(put.key.clone()),
                TxnOp::Delete(delete) => delete.range.clone(),
                TxnOp::Txn(nested) => {
                    check_branches(nested, spreads, &mut own)?;
                    continue;
                }
            };
            if spreads && own.iter().any(|earlier| earlier.overlaps(&range)) {
                return Err(OWN_WRITES);
            }
            own.extend((spreads && !matches!(operation, TxnOp::Range(_))).then_some(range));
        }
        written.extend(own.drain(before.len()..));
    }
    Ok(())
}

fn is_unordered(read: &Range) -> bool {
    read.compares_revisions() && !read.range.is_single() && read.range.tag().is_none()
}

/// True if an operation of a transaction can access a key that an earlier one has written. Only a single shard can run
/// such a transaction.
pub(crate) fn reads_own_writes(txn: &Txn) -> bool {
    check_branches(txn, true, &mut Vec::new()).is_err()
}

/// Where the results for one compare, read or write are: the number of the part, and the number in that part's list.
type Slots = Vec<(usize, usize)>;

/// A transaction with the slots of its compares and operations.
#[derive(Debug)]
struct Node<'a> {
    compares: Vec<(&'a Compare, Slots)>,
    /// The branch for failure, and that for success.
    branches: [Vec<Operation<'a>>; 2],
}

#[derive(Debug)]
enum Operation<'a> {
    /// An operation, the read that gives its answer, and the slots of that read and of its write.
    Plain(&'a TxnOp, Range, Slots, Slots),
    Nested(Node<'a>),
}

/// The parts of a transaction.
#[derive(Debug)]
pub(crate) struct Plan<'a> {
    /// One part for each shard, in the order of the shards.
    pub parts: Vec<Part>,
    root: Node<'a>,
}

/// Fills the parts.
struct Planner<'a> {
    map: &'a ShardMap,
    shards: ShardSet,
    parts: Vec<Part>,
}

impl Planner<'_> {
    /// Adds an item to one list of each part that can have keys of a range.
    fn add<T: Clone>(
        &mut self,
        range: &KeyRange,
        item: &T,
        list: fn(&mut Part) -> &mut Vec<T>,
    ) -> Slots {
        let add = |shard: u32| {
            let part = (self.shards.0 & ShardSet::first(shard).0).count_ones() as usize;
            let list = list(&mut self.parts[part]);
            list.push(item.clone());
            (part, list.len() - 1)
        };
        // The map may be old, and a shard checks only that the transaction has all owners of a range. So each part gets
        // every range.
        let asks_owners = range.is_single() || mutant!(SHARD_982_RANGE_ASKS_OLD_OWNERS);
        let shards = if asks_owners { self.map.owners(range) } else { self.shards };
        shards.iter().map(add).collect()
    }

    fn node<'a>(&mut self, txn: &'a Txn) -> Node<'a> {
        let add = |it: &'a Compare| (it, self.add(&it.range, it, |part| &mut part.compares));
        let compares = txn.compares.iter().map(add).collect();
        let branches = [&txn.failure, &txn.success]
            .map(|operations| operations.iter().map(|it| self.operation(it)).collect());
        Node { compares, branches }
    }

    fn operation<'a>(&mut self, operation: &'a TxnOp) -> Operation<'a> {
        let of = |range, count_only| Range { range, count_only, ..Range::default() };
        let (read, is_read, is_write) = match operation {
            TxnOp::Txn(nested) => return Operation::Nested(self.node(nested)),
            TxnOp::Range(read) => (read.clone(), true, false),
            TxnOp::Put(put) => (of(KeyRange::single(put.key.clone()), false), put.prev_kv, true),
            TxnOp::Delete(delete) => (of(delete.range.clone(), !delete.prev_kv), true, true),
        };
        let (mut reads, mut writes) = (Slots::new(), Slots::new());
        if is_read {
            reads = self.add(&read.range, &read.for_part(), |part| &mut part.reads);
        }
        if is_write {
            writes = self.add(&read.range, operation, |part| &mut part.writes);
        }
        Operation::Plain(operation, read, reads, writes)
    }
}

impl<'a> Plan<'a> {
    /// Divides a transaction whose keys are in these shards by this map.
    pub fn new(txn: &'a Txn, map: &ShardMap, shards: ShardSet) -> Plan<'a> {
        let parts = shards.iter().map(|_| Part { shards, ..Part::default() }).collect();
        let mut planner = Planner { map, shards, parts };
        let (root, mut parts) = (planner.node(txn), planner.parts);
        // The compares of the root come first in each part.
        let required = root.compares.iter().filter(|_| txn.failure.is_empty());
        required.flat_map(|(_, slots)| slots).for_each(|(part, _)| parts[*part].required += 1);
        Plan { root, parts }
    }

    /// The answer of the transaction, and for each write of each part whether its branch is taken. Each part has one
    /// vote.
    ///
    /// # Errors
    /// A shard has refused a write in a branch that is taken.
    pub fn decide(&self, votes: &[Vote]) -> Result<(Answer, Vec<Vec<bool>>), StoreError> {
        let mut chosen: Vec<_> =
            self.parts.iter().map(|part| vec![false; part.writes.len()]).collect();
        Ok((self.root.answer(votes, &mut chosen)?, chosen))
    }
}

impl Node<'_> {
    fn answer(&self, votes: &[Vote], chosen: &mut [Vec<bool>]) -> Result<Answer, StoreError> {
        let succeeded = self.compares.iter().all(|(compare, slots)| {
            let found = slots.iter().map(|(part, at)| votes[*part].compares[*at]).max();
            compare.holds(found.unwrap_or(Found::Nothing))
        });
        let mut answers = Vec::new();
        for operation in &self.branches[usize::from(succeeded)] {
            let (operation, read, reads, writes) = match operation {
                Operation::Plain(operation, read, reads, writes) => {
                    (operation, read, reads, writes)
                }
                Operation::Nested(node) => {
                    answers.push(node.answer(votes, chosen)?);
                    continue;
                }
            };
            for (part, at) in writes {
                votes[*part].refusals[*at].clone().map_or(Ok(()), Err)?;
                chosen[*part][*at] = true;
            }
            let found = reads.iter().map(|(part, at)| votes[*part].reads[*at].clone());
            answers.push(answer_of(operation, read.join_parts(found)));
        }
        Ok(Answer::Txn { succeeded, answers })
    }
}

/// The answer of an operation whose keys were these before the transaction.
fn answer_of(operation: &TxnOp, mut found: RangeAnswer) -> Answer {
    match operation {
        TxnOp::Put(_) => Answer::Put { prev: found.kvs.pop() },
        TxnOp::Delete(_) => Answer::Delete { deleted: found.count, prev: found.kvs },
        TxnOp::Range(_) | TxnOp::Txn(_) => Answer::Range(found),
    }
}
