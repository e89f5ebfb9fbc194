//! A fair semaphore whose permits are locks.
//!
//! | key under `/quorate/semaphore/NAME/` | meaning |
//! |---|---|
//! | `queue/LEASE` | a holder or a waiter, with its limit; all have the same limit |
//! | `INDEX/LEASE` | the holder of the permit with this index |
//!
//! The `limit` oldest clients in the queue may each take a free permit. The key of a permit is the only key in the queue of
//! the lock `/quorate/semaphore/NAME/INDEX`, so its create revision is a fencing token that guards accept.

use std::time::Duration;

use quorate_wire::etcd::etcdserverpb::watch_create_request::FilterType;
use quorate_wire::etcd::mvccpb::KeyValue;

use super::{DEFAULT_TTL, Keys, OwnedSession, Step, SyncError};
use super::{check_count, decode, drive, encode, for_all, put};
use crate::compare::{self, Equal};
use crate::{Client, Fence};

/// Admits at most `limit` holders at a time, in the order of their arrival. See [`Client::semaphore`].
#[derive(Debug, Clone)]
pub struct Semaphore {
    keys: Keys,
    limit: u64,
    ttl: Duration,
}

/// A held permit. Dropping it releases it in the background.
#[derive(Debug)]
pub struct Permit {
    session: OwnedSession,
    index: u64,
    fence: Fence,
}

impl Client {
    /// The semaphore `name` with 1 to [`super::MAX_COUNT`] permits. It exists while it has holders or waiters.
    #[must_use]
    pub fn semaphore(&self, name: &str, limit: u64) -> Semaphore {
        Semaphore { keys: Keys::new(self, "semaphore", name), limit, ttl: DEFAULT_TTL }
    }
}

impl Semaphore {
    /// Sets the time after which a dead client loses its permit or its position in the queue.
    #[must_use]
    pub fn with_ttl(self, ttl: Duration) -> Semaphore {
        Semaphore { ttl, ..self }
    }

    /// Waits for a permit. Dropping the future leaves the queue.
    ///
    /// # Errors
    /// [`SyncError::Disagreement`] if holders or waiters have another limit, [`SyncError::Lost`], or a refused call.
    pub async fn acquire(&self) -> Result<Permit, SyncError> {
        self.acquire_until(std::future::pending()).await
    }

    /// Waits for a permit until `cancel` resolves. A free permit is taken even if `cancel` is ready from the start.
    ///
    /// # Errors
    /// [`SyncError::Cancelled`], and the errors of [`Semaphore::acquire`].
    pub async fn acquire_until(
        &self,
        cancel: impl Future<Output = ()>,
    ) -> Result<Permit, SyncError> {
        check_count("limit", self.limit)?;
        let session = OwnedSession::open(&self.keys.client, self.ttl).await?;
        let deleted =
            |revision| self.keys.changed(&self.keys.prefix, revision, Some(FilterType::Noput));
        match drive(|| self.step(session.lease()), deleted, session.stopped(cancel)).await {
            Ok((index, token)) => {
                let fence = Fence { lock: self.keys.key(index).into(), token };
                Ok(Permit { session, index, fence })
            }
            Err(error) => {
                // If the revocation fails, the lease expires by itself.
                let _ = session.revoke().await;
                Err(error)
            }
        }
    }

    /// Joins the queue or takes a permit. The result is the index of the permit and its token.
    async fn step(&self, lease: i64) -> Result<Step<(u64, i64)>, SyncError> {
        let (pairs, revision) = self.keys.read().await?;
        let queue_prefix = self.keys.key("queue/");
        let (queue, permits): (Vec<&KeyValue>, Vec<&KeyValue>) =
            pairs.iter().partition(|pair| pair.key.starts_with(queue_prefix.as_bytes()));
        if let Some(own) = permits.iter().find(|permit| permit.lease == lease) {
            let [index] = decode(own)?;
            return Ok(Step::Done((index, own.create_revision)));
        }
        let Some(position) = queue.iter().position(|pair| pair.lease == lease) else {
            return self.join(&queue, lease).await;
        };
        let is_free =
            |lock: &String| !permits.iter().any(|permit| permit.key.starts_with(lock.as_bytes()));
        let mut locks =
            (0..self.limit).map(|index| (index, self.keys.key(format_args!("{index}/"))));
        let is_admitted = (position as u64) < self.limit;
        let free = is_admitted.then(|| locks.find(|(_, lock)| is_free(lock))).flatten();
        let Some((index, lock)) = free else { return Ok(Step::Wait(revision)) };
        let own = queue[position];
        // The second condition changes with every attempt that is applied, so a delayed attempt takes no second permit.
        let conditions = vec![
            for_all(compare::absent(&lock)),
            compare::mod_revision(&own.key, Equal, own.mod_revision),
        ];
        let writes = vec![
            put(&format!("{lock}{lease:x}"), &[index], lease),
            put(&format!("{queue_prefix}{lease:x}"), &[self.limit], lease),
        ];
        let (is_taken, token) = self.keys.commit(conditions, writes).await?;
        Ok(if is_taken { Step::Done((index, token)) } else { Step::Again })
    }

    /// Enters the queue, on the condition that all clients in it have the same limit.
    async fn join<T>(&self, queue: &[&KeyValue], lease: i64) -> Result<Step<T>, SyncError> {
        for pair in queue {
            let [theirs] = decode(pair)?;
            if theirs != self.limit {
                return Err(SyncError::Disagreement { what: "limit", ours: self.limit, theirs });
            }
        }
        let prefix = self.keys.key("queue/");
        let agreement = match queue {
            [] => compare::absent(&prefix),
            [_, ..] => compare::value(&prefix, Equal, encode(&[self.limit])),
        };
        let entry = put(&format!("{prefix}{lease:x}"), &[self.limit], lease);
        self.keys.commit(vec![for_all(agreement)], vec![entry]).await?;
        Ok(Step::Again)
    }
}

impl Permit {
    /// The index of the permit, from 0 to the limit minus 1. No other holder has the same index at the same time.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// The fencing token, for [`crate::Options::fences`]. It grows with every holder of any permit of the semaphore.
    #[must_use]
    pub fn fence(&self) -> &Fence {
        &self.fence
    }

    /// Resolves when the lease has ended. Another client may then hold the permit.
    pub async fn lost(&self) {
        self.session.session.ended().await;
    }

    /// Gives the permit to the next waiter.
    ///
    /// # Errors
    /// A failed call; the permit is then released when its lease expires.
    pub async fn release(self) -> Result<(), SyncError> {
        self.session.revoke().await
    }
}
