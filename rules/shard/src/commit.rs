//! Two-phase commit, and the repetition of attempts. Transactions of clients and moves of keys use both.

use crate::cluster::{Setback, call_one, call_repeating, newest_map};
use crate::sweep::resolve;
use crate::{Call, Chore, Cluster, Error, Lost};
use quorate_base::mutant;
use quorate_store::shard::{
    Found, Holder, Prepare, Reply, Serial, ShardError, Share, Step, TransactionId, Vote,
};
use quorate_store::{OperationRecord, RangeAnswer, StoreError};

/// After this many milliseconds others may abort a transaction. The time doubles whenever that has happened to a live one, so slow networks and disks work too.
pub const PATIENCE_MS: u64 = 400;

/// The longest patience.
const MAX_PATIENCE_MS: u64 = 16 * PATIENCE_MS;

/// A request queues for its locks after it has met this many conflicts. A queue is fair but slow: each transaction in it takes several rounds of consensus.
const CONFLICTS_BEFORE_QUEUEING: u32 = 6;

/// What a request has learned from its attempts.
#[derive(Debug)]
pub(crate) struct Attempts {
    conflicts: u32,
    patience_ms: u64,
    /// Intents from this serial on were prepared after the request began, in this group.
    pub later: Option<(u64, Serial)>,
}

impl Attempts {
    pub fn new() -> Attempts {
        Attempts { conflicts: 0, patience_ms: PATIENCE_MS, later: None }
    }

    /// Begins the attempts for the next page of a move. That page needs about as much patience as this one, so the patience shrinks only slowly.
    pub fn turn_page(&mut self) {
        let patience_ms = PATIENCE_MS.max(self.patience_ms - self.patience_ms / 8);
        *self = Attempts { patience_ms, ..Attempts::new() };
    }

    pub fn queues(&self) -> bool {
        self.conflicts >= CONFLICTS_BEFORE_QUEUEING
    }

    /// Waits until the next attempt can succeed.
    ///
    /// # Errors
    /// There is no next attempt.
    pub async fn recover(&mut self, cluster: &impl Cluster, setback: Setback) -> Result<(), Error> {
        // A mover keeps its patience after an error, so the abort of an overdue attempt counts too.
        if matches!(setback, Setback::Aborted) {
            self.patience_ms = MAX_PATIENCE_MS.min(2 * self.patience_ms);
        }
        if cluster.is_overdue() {
            return Err(setback.into_error());
        }
        match setback {
            Setback::Refused(group, StoreError::Shard(ShardError::Locked(holder))) => {
                self.conflicts += 1;
                self.later = self.later.or(Some((group, (holder.serial.0, holder.serial.1 + 1))));
                wait_for(cluster, group, holder).await;
            }
            Setback::Refused(_, StoreError::Shard(ShardError::WrongShard(map))) => {
                let is_known = cluster.memory(|memory| !memory.learn(&map));
                if is_known {
                    refresh(cluster).await;
                }
            }
            Setback::Refused(_, StoreError::Shard(ShardError::TooLate(number))) => {
                cluster.memory(|memory| memory.skip_to(number));
            }
            Setback::Lost(_) => refresh(cluster).await,
            Setback::Aborted => {}
            Setback::Changed => self.conflicts += 1,
            Setback::Refused(..) | Setback::Final(_) => return Err(setback.into_error()),
        }
        Ok(())
    }
}

/// Reads the map again. If it is the same, a shard or this member's catalogue needs time.
async fn refresh(cluster: &impl Cluster) {
    let known = cluster.memory(|memory| memory.map().epoch);
    if !newest_map(cluster).await.is_ok_and(|map| map.epoch > known) {
        cluster.pause().await;
    }
}

/// Waits until a transaction has released its locks in a group, and resolves it if that takes too long.
async fn wait_for(cluster: &impl Cluster, group: u64, holder: Holder) {
    match call_one(cluster, group, Call::Await(holder.id, holder.patience_ms)).await {
        Ok(Reply::Done) => {}
        Ok(_) if resolve(cluster, group, holder).await => {}
        Ok(_) | Err(_) => cluster.pause().await,
    }
}

/// One attempt of a transaction that has its locks in all its shards.
#[derive(Debug)]
pub(crate) struct Prepared {
    pub id: TransactionId,
    /// The groups, in the order of their shards.
    pub groups: Vec<u64>,
    home: u64,
    /// The vote of each group.
    pub votes: Vec<Vote>,
}

/// When a transaction has committed.
#[derive(Debug)]
pub(crate) enum Committed {
    /// With this attempt. A transaction in one shard has its revision, and others have 0.
    Now(i64),
    /// With an earlier attempt that had the same operation id.
    Earlier(OperationRecord),
}

/// True if a vote has one result for each compare, read and write.
fn fits(vote: &Vote, Prepare { part, .. }: &Prepare) -> bool {
    (vote.compares.len(), vote.reads.len(), vote.refusals.len())
        == (part.compares.len(), part.reads.len(), part.writes.len())
}

impl Prepared {
    /// Prepares a transaction in each of the groups, which are in the order of their shards.
    pub async fn new(
        cluster: &impl Cluster,
        attempts: &Attempts,
        home: u64,
        mut prepares: Vec<(u64, Prepare)>,
    ) -> Result<Prepared, Setback> {
        let id = cluster.memory(|memory| memory.next_id());
        let holder = Holder { id, home, patience_ms: attempts.patience_ms, serial: (0, 0) };
        for (group, prepare) in &mut prepares {
            (prepare.holder, prepare.is_home) = (holder, *group == home);
            prepare.queues = attempts.queues();
        }
        let groups: Vec<u64> = prepares.iter().map(|(group, _)| *group).collect();
        let homes = groups.iter().filter(|group| **group == home).count();
        assert_eq!(homes, 1, "the shard that decides is one of the participants");
        let mut prepared = Prepared { id, groups, home, votes: Vec::new() };
        // Moves exclude each other in all shards. If two movers asked all shards at once, each would get some of the locks, and both would fail.
        let is_move = prepares[0].1.moves.is_some();
        let in_order = if attempts.queues() { prepares.len() } else { usize::from(is_move) };
        let results = prepare_all(cluster, &prepares, in_order).await;
        for ((group, prepare), result) in prepares.iter().zip(results) {
            match result {
                Ok(Reply::Vote(vote)) if fits(&vote, prepare) => prepared.votes.push(*vote),
                Err(_) if mutant!(SHARD_960_DECIDES_BEFORE_ALL_PREPARED) => {
                    prepared.votes.push(Vote {
                        compares: vec![Found::Holds; prepare.part.compares.len()],
                        reads: vec![RangeAnswer::default(); prepare.part.reads.len()],
                        refusals: vec![None; prepare.part.writes.len()],
                        ..Vote::default()
                    });
                }
                other => return Err(prepared.abort(cluster, Setback::of(*group, other))),
            }
        }
        Ok(prepared)
    }

    /// Releases the locks of a transaction that cannot commit any more, and returns the reason.
    pub fn abort(&self, cluster: &impl Cluster, setback: Setback) -> Setback {
        let (id, groups) = (self.id, self.groups.clone());
        cluster.later(Chore::Abort { id, groups });
        setback
    }

    /// Commits the writes that are chosen for each group.
    pub async fn commit(
        &self,
        cluster: &impl Cluster,
        chosen: Vec<Vec<bool>>,
        operation: Option<OperationRecord>,
    ) -> Result<Committed, Setback> {
        let counts = (self.votes.len(), chosen.len());
        assert_eq!(counts, (self.groups.len(), self.groups.len()), "a commit needs every shard");
        let share = |((group, vote), chosen): ((&u64, &Vote), _)| Share {
            group: *group,
            serial: vote.serial,
            chosen,
        };
        let mut shares: Vec<_> =
            self.groups.iter().zip(&self.votes).zip(chosen).map(share).collect();
        shares.sort_by_key(|share| share.group != self.home);
        let (id, decide) = (self.id, Step::Decide { id: self.id, shares, operation });
        let mut may_be_decided = false;
        loop {
            let lost = match call_one(cluster, self.home, Call::Step(decide.clone())).await {
                Ok(Reply::Committed(shares, revision)) => {
                    cluster.later(Chore::Finish { id, home: self.home, shares });
                    return Ok(Committed::Now(if self.groups.len() == 1 { revision } else { 0 }));
                }
                _ if mutant!(SHARD_963_ANSWERS_BEFORE_THE_DECISION) => {
                    return Ok(Committed::Now(0));
                }
                Ok(Reply::Gone) if !mutant!(SHARD_975_FORGOTTEN_MEANS_ABORTED) => Lost::Deleted,
                Ok(Reply::Repeated(first)) => {
                    self.abort(cluster, Setback::Aborted);
                    return Ok(Committed::Earlier(first));
                }
                Ok(reply) => return Err(self.abort(cluster, Setback::of(self.home, Ok(reply)))),
                Err(lost @ Lost::NotSent(_)) if !may_be_decided => {
                    return Err(self.abort(cluster, Setback::Lost(lost)));
                }
                Err(lost) => lost,
            };
            // Only the home can decide from here on. The shards ask it by themselves.
            if lost == Lost::Deleted {
                let why = "the shard that decides has forgotten the transaction".to_owned();
                return Err(Setback::Final(Error::Unknown(why)));
            }
            if cluster.is_overdue() {
                return Err(Setback::Final(Error::Unknown(lost.to_string())));
            }
            may_be_decided = true;
            cluster.pause().await;
        }
    }
}

fn call_of((group, prepare): &(u64, Prepare)) -> (u64, Call) {
    (*group, Call::Step(Step::Prepare(Box::new(prepare.clone()))))
}

/// Prepares in the first `in_order` groups one after the other, and then in the rest at once. A prepare that queues waits for the earlier transactions.
/// If one of the first groups does not vote, the later groups are not asked, and get its result.
async fn prepare_all(
    cluster: &impl Cluster,
    prepares: &[(u64, Prepare)],
    in_order: usize,
) -> Vec<Result<Reply, Lost>> {
    let mut results = Vec::new();
    while let Some(next @ (group, prepare)) = prepares[..in_order].get(results.len()) {
        match call_repeating(cluster, vec![call_of(next)]).await.remove(0) {
            Ok(Reply::Refused(StoreError::Shard(ShardError::Locked(holder))))
                if prepare.queues && !cluster.is_overdue() =>
            {
                wait_for(cluster, *group, holder).await;
            }
            result @ Ok(Reply::Vote(_)) => results.push(result),
            result => results.resize(prepares.len(), result),
        }
    }
    let rest = &prepares[results.len()..];
    if !rest.is_empty() {
        results.extend(call_repeating(cluster, rest.iter().map(call_of).collect()).await);
    }
    results
}
