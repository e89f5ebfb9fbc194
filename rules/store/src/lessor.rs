//! Tracks when leases expire, on the leader and only while it leads.
//!
//! The state has the leases ([`Lease`]); the lessor has their deadlines by the leader's clock. It
//! is rebuilt at each election, so it never outlives a term. Every revoke that it requests carries
//! the term and has no effect once the leader is deposed.
//!
//! - A new leader extends every lease by an election timeout, beyond the time left at its last
//!   checkpoint or its full time to live. It spreads leases that would expire together (item 59).
//! - [`Lessor::poll`] returns at most 1,000 expired leases per second. An expired lease cannot be
//!   renewed (item 57). If its revoke got lost, `poll` returns it again after [`RETRY`].
//! - Long leases are checkpointed every [`CHECKPOINT`], so that a new leader does not give them
//!   their full time again (etcd#15247). A renewal must first clear such a checkpoint in the log:
//!   otherwise a new leader would expire the lease early.
//!
//! Clocks of different leaders may run at different rates; times of two clocks are never compared.

use crate::Lease;
use quorate_base::{Instant, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The maximal rate at which [`Lessor::poll`] returns expired leases. A poll after a pause may
/// return a tenth of this at once.
pub const REVOKES_PER_SECOND: u32 = 1_000;
/// The time between two checkpoints of a lease.
pub const CHECKPOINT: Duration = Duration::from_secs(300);
/// The time after which an expired lease is returned again, if it still exists.
pub const RETRY: Duration = Duration::from_secs(3);
/// The maximal number of checkpoints in one poll.
const CHECKPOINTS_PER_POLL: usize = 1_000;
/// The rate to which a new leader spreads expiries. It is below [`REVOKES_PER_SECOND`], which
/// leaves capacity for other leases that expire meanwhile.
const PLANNED_PER_SECOND: u32 = 750;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Entry {
    ttl: i64,
    /// When the lease expires; for an expired lease, when it is returned again.
    due: Instant,
    expired: bool,
    /// The time of the next checkpoint; `None` for a short lease.
    checkpoint: Option<Instant>,
    /// The remaining seconds in the newest checkpoint, applied or proposed; 0 for none.
    recorded: i64,
}

/// The result of a renewal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Renewal {
    /// The lease is valid for `ttl` seconds from now on.
    Renewed {
        /// The granted time to live.
        ttl: i64,
    },
    /// The lease is renewed, but its checkpoint has a shorter time. Propose one with a remaining
    /// time of 0. Answer with `ttl` when it is applied and [`Lessor::checkpointed`] was called.
    Clear {
        /// The granted time to live.
        ttl: i64,
    },
    /// The lease expired and is being revoked: wait for that, then answer with a TTL of 0.
    Expiring,
    /// The lease does not exist: answer with a TTL of 0.
    Unknown,
}

/// The commands to propose.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Due {
    /// Leases to revoke, with the leader's term.
    pub expired: Vec<i64>,
    /// Ids and remaining seconds to checkpoint, with the leader's term.
    pub checkpoints: Vec<(i64, i64)>,
}

/// The deadlines of all leases, by the leader's clock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lessor {
    leases: BTreeMap<i64, Entry>,
    by_due: BTreeSet<(Instant, i64)>,
    by_checkpoint: BTreeSet<(Instant, i64)>,
    /// The earliest time at which the next expired lease may be returned.
    pace: Instant,
}

fn seconds(count: i64) -> Duration {
    Duration::from_secs(u64::try_from(count).unwrap_or(0))
}

/// Whole seconds, rounded up, so that a checkpoint never has a remaining time of 0.
fn ceil_seconds(duration: Duration) -> i64 {
    let whole = duration.as_secs() + u64::from(duration.subsec_nanos() > 0);
    i64::try_from(whole).unwrap_or(i64::MAX)
}

impl Lessor {
    /// Starts at `now`, when this member became the leader. `leases` are those of the state.
    /// `extend` is the election timeout, during which no lease could be renewed.
    pub fn rebuild(
        now: Instant,
        leases: impl IntoIterator<Item = Lease>,
        extend: Duration,
    ) -> Lessor {
        let mut planned: Vec<(Instant, Lease)> = leases
            .into_iter()
            .map(|lease| {
                let left = if lease.remaining > 0 { lease.remaining } else { lease.ttl };
                if mutant!(LEASE_310_SHORT_AFTER_ELECTION) {
                    return (now + seconds(left / 2), lease);
                }
                (now + extend + seconds(left), lease)
            })
            .collect();
        planned.sort();
        let mut lessor = Lessor {
            leases: BTreeMap::new(),
            by_due: BTreeSet::new(),
            by_checkpoint: BTreeSet::new(),
            pace: now,
        };
        // Spread leases that expire together, by moving them later and never earlier. Those of one
        // second may stay together.
        let gap = Duration::from_secs(1) / PLANNED_PER_SECOND;
        let mut free = now;
        for (wanted, lease) in planned {
            free = (free + gap).max(wanted - Duration::from_secs(1));
            lessor.insert(now, lease, wanted.max(free));
        }
        lessor
    }

    fn insert(&mut self, now: Instant, lease: Lease, due: Instant) {
        let long = seconds(lease.ttl) > CHECKPOINT;
        let checkpoint = long.then_some(now + CHECKPOINT);
        let Lease { id, ttl, remaining: recorded } = lease;
        self.by_due.insert((due, id));
        self.by_checkpoint.extend(checkpoint.map(|at| (at, id)));
        let entry = Entry { ttl, due, expired: false, checkpoint, recorded };
        self.leases.insert(id, entry);
    }

    /// Adds a lease whose grant was applied.
    pub fn granted(&mut self, now: Instant, id: i64, ttl: i64) {
        self.revoked(id);
        self.insert(now, Lease { id, ttl, remaining: 0 }, now + seconds(ttl));
    }

    /// Removes a lease whose revoke was applied; ignores unknown leases.
    pub fn revoked(&mut self, id: i64) {
        if let Some(entry) = self.leases.remove(&id) {
            self.by_due.remove(&(entry.due, id));
            if let Some(at) = entry.checkpoint {
                self.by_checkpoint.remove(&(at, id));
            }
        }
    }

    /// Records an applied checkpoint.
    pub fn checkpointed(&mut self, id: i64, remaining: i64) {
        if let Some(entry) = self.leases.get_mut(&id) {
            entry.recorded = remaining;
        }
    }

    /// Renews a lease for a client.
    pub fn renew(&mut self, now: Instant, id: i64) -> Renewal {
        let Some(entry) = self.leases.get_mut(&id) else { return Renewal::Unknown };
        // The lease may have expired since the last poll: then the renewal is too late.
        let late = entry.expired || entry.due <= now;
        if late && !mutant!(LEASE_311_LATE_RENEWAL) {
            return Renewal::Expiring;
        }
        self.by_due.remove(&(entry.due, id));
        // Never move the deadline to an earlier time. The previous leader may have renewed the
        // lease after this lessor started, before it learned that it was deposed. The extension at
        // the start covers such a renewal.
        entry.due = entry.due.max(now + seconds(entry.ttl));
        self.by_due.insert((entry.due, id));
        let ttl = entry.ttl;
        if let Some(at) = &mut entry.checkpoint {
            self.by_checkpoint.remove(&(*at, id));
            *at = now + CHECKPOINT;
            self.by_checkpoint.insert((*at, id));
        }
        if entry.recorded > 0 { Renewal::Clear { ttl } } else { Renewal::Renewed { ttl } }
    }

    /// The granted seconds and the seconds left (0 when expired), if the lease exists.
    pub fn time_to_live(&self, now: Instant, id: i64) -> Option<(i64, i64)> {
        let entry = self.leases.get(&id)?;
        let left = if entry.expired { Duration::ZERO } else { entry.due.since(now) };
        // Round down as etcd does: a new lease of 90 seconds has 89 left.
        let left = i64::try_from(left.as_secs()).unwrap_or(i64::MAX);
        Some((entry.ttl, left.min(entry.ttl)))
    }

    /// The ids of all leases, in the order in which they expire (contract item 60).
    pub fn by_expiry(&self) -> impl Iterator<Item = i64> + '_ {
        self.by_due.iter().map(|(_, id)| *id)
    }

    /// The time of the next poll, if nothing else causes one earlier.
    pub fn next_timeout(&self) -> Option<Instant> {
        let due = self.by_due.first().map(|(at, _)| (*at).max(self.pace));
        let checkpoint = self.by_checkpoint.first().map(|(at, _)| *at);
        due.into_iter().chain(checkpoint).min()
    }

    /// The commands to propose at `now`.
    pub fn poll(&mut self, now: Instant) -> Due {
        let mut due = Due::default();
        let step = Duration::from_secs(1) / REVOKES_PER_SECOND;
        self.pace = self.pace.max(now - step * (REVOKES_PER_SECOND / 10 - 1));
        while self.pace <= now {
            let Some((at, id)) = self.by_due.first().copied().filter(|(at, _)| *at <= now) else {
                break;
            };
            self.pace = self.pace + step;
            self.by_due.remove(&(at, id));
            let entry = self.leases.get_mut(&id).expect("queued leases exist");
            entry.expired = true;
            entry.due = now + RETRY;
            self.by_due.insert((entry.due, id));
            due.expired.push(id);
        }
        while due.checkpoints.len() < CHECKPOINTS_PER_POLL {
            let Some((at, id)) = self.by_checkpoint.first().copied().filter(|(at, _)| *at <= now)
            else {
                break;
            };
            self.by_checkpoint.remove(&(at, id));
            let entry = self.leases.get_mut(&id).expect("queued leases exist");
            entry.checkpoint = (!entry.expired).then_some(now + CHECKPOINT);
            if let Some(next) = entry.checkpoint {
                self.by_checkpoint.insert((next, id));
                let left = ceil_seconds(entry.due.since(now));
                // Set this now, not when the checkpoint is applied: a renewal in between must clear
                // the checkpoint, or it would shorten the renewed lease.
                entry.recorded = left;
                due.checkpoints.push((id, left));
            }
        }
        due
    }
}
