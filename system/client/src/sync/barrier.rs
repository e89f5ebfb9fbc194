//! A reusable barrier.
//!
//! | key under `/quorate/barrier/NAME/` | meaning |
//! |---|---|
//! | `generation` | the number of completed generations |
//! | `party/ID` | a party with its generation and its number of parties, bound to the party's lease |
//!
//! An arrival is a transaction on the condition that no key was written since the party read them. The arrival that completes
//! a generation also raises `generation`, so each generation has exactly the agreed number of parties.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use quorate_wire::etcd::etcdserverpb::RequestOp;
use quorate_wire::etcd::mvccpb::KeyValue;

use super::{DEFAULT_TTL, Keys, OwnedSession, Step, SyncError};
use super::{check_count, decode, drive, for_all, put, repeated};
use crate::compare::{self, Less};
use crate::{Client, op};

/// Lets parties continue in groups of a fixed size. See [`Client::barrier`].
#[derive(Debug, Clone)]
pub struct Barrier {
    keys: Keys,
    parties: u64,
    ttl: Duration,
    id: Option<String>,
}

impl Client {
    /// The barrier `name` for 1 to [`super::MAX_COUNT`] parties.
    #[must_use]
    pub fn barrier(&self, name: &str, parties: u64) -> Barrier {
        Barrier { keys: Keys::new(self, "barrier", name), parties, ttl: DEFAULT_TTL, id: None }
    }
}

impl Barrier {
    /// Sets the time after which a dead party no longer counts.
    #[must_use]
    pub fn with_ttl(self, ttl: Duration) -> Barrier {
        Barrier { ttl, ..self }
    }

    /// Names this party. Its arrival replaces an earlier one with the same name, so a restarted party counts once.
    #[must_use]
    pub fn with_id(self, id: &str) -> Barrier {
        Barrier { id: Some(id.to_owned()), ..self }
    }

    /// Waits until all parties have arrived, and returns their generation: 1 for the first group, 2 for the next one.
    ///
    /// # Errors
    /// [`SyncError::Disagreement`] if waiting parties expect another number, [`SyncError::Lost`], or a refused call.
    pub async fn wait(&self) -> Result<u64, SyncError> {
        self.wait_until(std::future::pending()).await
    }

    /// Waits until `cancel` resolves, and then withdraws. If the generation was completed first, the call succeeds.
    ///
    /// # Errors
    /// [`SyncError::Cancelled`] if no generation has counted this party, and the errors of [`Barrier::wait`].
    pub async fn wait_until(&self, cancel: impl Future<Output = ()>) -> Result<u64, SyncError> {
        check_count("number of parties", self.parties)?;
        let session = OwnedSession::open(&self.keys.client, self.ttl).await?;
        let (lease, counter) = (session.lease(), self.keys.key("generation"));
        let id = self.id.clone().unwrap_or_else(|| format!("{lease:x}"));
        let key = self.keys.key(format_args!("party/{id}"));
        let party = Party { barrier: self, key, lease, counter, has_arrived: false.into() };
        let raised = |revision| self.keys.changed(&party.counter, revision, None);
        let result = match drive(|| party.step(), raised, session.stopped(cancel)).await {
            Err(SyncError::Cancelled) => repeated(|| party.withdraw()).await,
            result => result,
        };
        // If the revocation fails, the lease expires by itself.
        let _ = session.revoke().await;
        result
    }
}

/// One call of [`Barrier::wait_until`].
struct Party<'a> {
    barrier: &'a Barrier,
    key: String,
    lease: i64,
    /// The key with the number of completed generations.
    counter: String,
    has_arrived: AtomicBool,
}

/// The keys of the barrier at one revision.
struct State {
    revision: i64,
    completed: u64,
    /// The generation in which this party has arrived.
    own: Option<u64>,
    /// The number of parties that each other waiting party expects.
    others: Vec<u64>,
}

impl Party<'_> {
    async fn read(&self) -> Result<State, SyncError> {
        let (pairs, revision) = self.barrier.keys.read().await?;
        let (counter, parties): (Vec<&KeyValue>, Vec<&KeyValue>) =
            pairs.iter().partition(|pair| pair.key == self.counter);
        let [completed] = counter.first().map_or(Ok([0]), |pair| decode(pair))?;
        let mut state = State { revision, completed, own: None, others: Vec::new() };
        for pair in parties {
            let [generation, expected] = decode(pair)?;
            if pair.lease == self.lease {
                state.own = Some(generation);
            } else if generation > completed && pair.key != self.key {
                state.others.push(expected);
            }
        }
        Ok(state)
    }

    /// Commits writes if no key was written after the state was read.
    async fn commit(&self, state: &State, writes: Vec<RequestOp>) -> Result<bool, SyncError> {
        let keys = &self.barrier.keys;
        let unchanged = for_all(compare::mod_revision(&keys.prefix, Less, state.revision + 1));
        Ok(keys.commit(vec![unchanged], writes).await?.0)
    }

    async fn step(&self) -> Result<Step<u64>, SyncError> {
        let (state, ours) = (self.read().await?, self.barrier.parties);
        let had_arrived = self.has_arrived.fetch_or(state.own.is_some(), Relaxed);
        match state.own {
            Some(generation) if generation <= state.completed => return Ok(Step::Done(generation)),
            Some(_) => return Ok(Step::Wait(state.revision)),
            None if had_arrived => return Err(SyncError::Lost),
            None => {}
        }
        if let Some(&theirs) = state.others.iter().find(|theirs| **theirs != ours) {
            return Err(SyncError::Disagreement { what: "number of parties", ours, theirs });
        }
        let generation = state.completed.saturating_add(1);
        let mut writes = vec![put(&self.key, &[generation, ours], self.lease)];
        let is_last = state.others.len() as u64 + 1 >= ours;
        if is_last {
            writes.push(put(&self.counter, &[generation], 0));
        }
        let has_arrived = self.commit(&state, writes).await?;
        self.has_arrived.store(has_arrived, Relaxed);
        Ok(if has_arrived && is_last { Step::Done(generation) } else { Step::Again })
    }

    /// Leaves the barrier, unless the generation of this party is complete.
    async fn withdraw(&self) -> Result<u64, SyncError> {
        loop {
            let state = self.read().await?;
            if let Some(generation) = state.own.filter(|own| *own <= state.completed) {
                return Ok(generation);
            }
            // A condition cannot see a deletion. Writing the counter again fails every arrival that has counted this party.
            let mut writes = vec![put(&self.counter, &[state.completed], 0)];
            writes.extend(state.own.map(|_| op::delete(&self.key)));
            if self.commit(&state, writes).await? {
                return Err(SyncError::Cancelled);
            }
        }
    }
}
