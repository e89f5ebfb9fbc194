//! The counters of a member: plain atomics, so that counting and reading cost next to nothing.
//!
//! The server chooses the names of the metrics. Here each field says what it counts.

use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_store::Answer;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// A counter.
#[derive(Default, Debug)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Adds one.
    pub fn count(&self) {
        self.add(1);
    }

    /// Adds `more`.
    pub fn add(&self, more: u64) {
        self.0.fetch_add(more, Ordering::Relaxed);
    }

    /// The sum so far.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// A histogram of durations.
#[derive(Debug)]
pub struct Histogram {
    bounds: Vec<Duration>,
    /// The number of durations in each bucket, the one without a bound last. Not cumulative.
    buckets: Vec<AtomicU64>,
    nanos: AtomicU64,
}

impl Histogram {
    /// Creates `count` bounds: `first`, and then each twice the previous one. etcd uses such bounds nearly everywhere.
    pub fn doubling(first: Duration, count: u32) -> Histogram {
        Histogram::with_bounds((0..count).map(|power| first * 2u32.pow(power)).collect())
    }

    /// Creates a histogram with these bounds, in ascending order.
    pub fn with_bounds(bounds: Vec<Duration>) -> Histogram {
        assert!(bounds.is_sorted(), "bounds ascend");
        let buckets = (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect();
        Histogram { bounds, buckets, nanos: AtomicU64::new(0) }
    }

    /// Adds one duration.
    pub fn observe(&self, took: Duration) {
        let bucket = self.bounds.partition_point(|bound| *bound < took);
        self.buckets[bucket].fetch_add(1, Ordering::Relaxed);
        let nanos = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        self.nanos.fetch_add(nanos, Ordering::Relaxed);
    }

    /// The durations observed so far.
    pub fn get(&self) -> Observed {
        let load = |bucket: &AtomicU64| bucket.load(Ordering::Relaxed);
        Observed {
            bounds: self.bounds.clone(),
            buckets: self.buckets.iter().map(load).collect(),
            sum: Duration::from_nanos(self.nanos.load(Ordering::Relaxed)),
        }
    }
}

/// A reading of a [`Histogram`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Observed {
    /// Upper bounds, ascending.
    pub bounds: Vec<Duration>,
    /// The number of durations in each bucket, the one without a bound last. Not cumulative.
    pub buckets: Vec<u64>,
    /// The sum of all durations.
    pub sum: Duration,
}

impl Observed {
    /// The number of observed durations.
    pub fn count(&self) -> u64 {
        self.buckets.iter().sum()
    }

    /// Adds the reading of another histogram with the same bounds.
    pub fn merge(&mut self, other: &Observed) {
        assert_eq!(self.bounds, other.bounds, "only histograms with the same bounds can be added");
        self.buckets.iter_mut().zip(&other.buckets).for_each(|(mine, more)| *mine += more);
        self.sum += other.sum;
    }
}

/// The counters of one peer.
#[derive(Debug)]
pub struct PeerStats {
    /// From a leader's heartbeat to its reply. Only leaders send heartbeats.
    pub round_trip: Histogram,
    /// Messages that were dropped because there was no connection or its buffer was full.
    pub lost: Counter,
    /// Bytes written to the connections to this peer.
    pub sent_bytes: Counter,
    /// Bytes read from this peer's connections.
    pub received_bytes: Counter,
}

impl Default for PeerStats {
    fn default() -> PeerStats {
        PeerStats {
            round_trip: Histogram::doubling(Duration::from_micros(100), 16),
            lost: Counter::default(),
            sent_bytes: Counter::default(),
            received_bytes: Counter::default(),
        }
    }
}

/// The counters of a member below its gRPC services.
#[derive(Debug)]
pub struct Stats {
    /// The duration of a sync of the log.
    pub log_sync: Histogram,
    /// The duration of a write to the log, without its sync.
    pub log_write: Histogram,
    /// Payload bytes written to the log.
    pub log_bytes: Counter,
    /// The duration of writing and syncing a table of the state engine.
    pub state_flush: Histogram,
    /// The duration of applying and publishing a batch of committed entries.
    pub apply: Histogram,
    /// Batches that took longer than [`crate::HostOptions::slow_apply`].
    pub slow_applies: Counter,
    /// Commands that failed or got no outcome in time.
    pub failed_proposals: Counter,
    /// Read indexes that could not be obtained from a leader.
    pub failed_read_indexes: Counter,
    /// Read indexes that took longer than 500 ms.
    pub slow_read_indexes: Counter,
    /// Heartbeats that were dropped because there was no connection.
    pub lost_beacons: Counter,
    /// Puts applied, also inside of transactions.
    pub puts: Counter,
    /// Deletes applied, also inside of transactions.
    pub deletes: Counter,
    /// Ranges answered, also inside of transactions.
    pub ranges: Counter,
    /// Transactions of more than one operation.
    pub txns: Counter,
    /// Learners that this member, or a client of it, promoted.
    pub promoted_learners: Counter,
    /// Leases granted.
    pub leases_granted: Counter,
    /// Leases revoked, by a client or because their time was over.
    pub leases_revoked: Counter,
    /// When the log thread began its current write or sync.
    log_waits: Mutex<Option<Instant>>,
    peers: Mutex<BTreeMap<NodeId, std::sync::Arc<PeerStats>>>,
}

impl Default for Stats {
    fn default() -> Stats {
        let millisecond = Duration::from_millis(1);
        Stats {
            log_sync: Histogram::doubling(millisecond, 14),
            log_write: Histogram::doubling(millisecond, 14),
            log_bytes: Counter::default(),
            state_flush: Histogram::doubling(millisecond, 14),
            apply: Histogram::doubling(Duration::from_micros(100), 20),
            slow_applies: Counter::default(),
            failed_proposals: Counter::default(),
            failed_read_indexes: Counter::default(),
            slow_read_indexes: Counter::default(),
            lost_beacons: Counter::default(),
            puts: Counter::default(),
            deletes: Counter::default(),
            ranges: Counter::default(),
            txns: Counter::default(),
            promoted_learners: Counter::default(),
            leases_granted: Counter::default(),
            leases_revoked: Counter::default(),
            log_waits: Mutex::default(),
            peers: Mutex::default(),
        }
    }
}

impl Stats {
    /// Counts the operations behind this answer. As in etcd, only a transaction with several operations counts as one.
    pub fn answered(&self, answer: &Answer) {
        if self.count_operations(answer) > 1 {
            self.txns.count();
        }
    }

    fn count_operations(&self, answer: &Answer) -> usize {
        let (counter, operations) = match answer {
            Answer::Txn { answers, .. } => {
                return answers.iter().map(|answer| self.count_operations(answer)).sum();
            }
            Answer::Put { .. } => (&self.puts, 1),
            Answer::Delete { .. } => (&self.deletes, 1),
            Answer::Range(_) => (&self.ranges, 1),
            Answer::LeaseGrant { .. } => (&self.leases_granted, 0),
            Answer::LeaseRevoke => (&self.leases_revoked, 0),
            Answer::Compact
            | Answer::LeaseCheckpoint
            | Answer::Alarm { .. }
            | Answer::Members(_)
            | Answer::Guard
            | Answer::Auth
            | Answer::Authenticate { .. }
            | Answer::HistoryId
            | Answer::Shard(_)
            | Answer::AuditCheckpoint
            | Answer::Downgrade
            | Answer::Ids(_)
            | Answer::Keyspace(_) => return 0,
        };
        counter.count();
        operations
    }

    /// The log thread begins a write or sync (true), or has finished it (false).
    pub fn log_waits(&self, waits: bool) {
        let since = waits.then(Instant::now);
        *self.log_waits.lock().expect("no holder of this lock panics") = since;
    }

    /// How long the current write or sync of the log thread has taken, if there is one.
    pub fn log_silence(&self) -> Option<Duration> {
        let since = *self.log_waits.lock().expect("no holder of this lock panics");
        since.map(|since| since.elapsed())
    }

    /// The counters of this peer, created at the first call.
    pub fn peer(&self, id: NodeId) -> std::sync::Arc<PeerStats> {
        let mut peers = self.peers.lock().expect("no holder of this lock panics");
        peers.entry(id).or_default().clone()
    }

    /// The counters of all peers that have any.
    pub fn peers(&self) -> BTreeMap<NodeId, std::sync::Arc<PeerStats>> {
        self.peers.lock().expect("no holder of this lock panics").clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_count_also_inside_of_transactions() {
        let put = || Answer::Put { prev: None };
        let txn = |answers| Answer::Txn { succeeded: true, answers };
        let stats = Stats::default();
        let delete = Answer::Delete { deleted: 2, prev: Vec::new() };
        stats.answered(&put());
        stats.answered(&txn(vec![put()]));
        stats.answered(&txn(vec![put(), txn(vec![put(), delete])]));
        assert_eq!((stats.puts.get(), stats.deletes.get(), stats.txns.get()), (4, 1, 1));
    }

    #[test]
    fn a_duration_counts_in_the_first_bucket_that_holds_it() {
        let histogram = Histogram::doubling(Duration::from_millis(1), 3);
        for micros in [1, 1_000, 1_001, 4_000, 4_001, 90_000] {
            histogram.observe(Duration::from_micros(micros));
        }
        let seen = histogram.get();
        assert_eq!(seen.buckets, [2, 1, 1, 2]);
        assert_eq!(seen.count(), 6);
        assert_eq!(seen.sum, Duration::from_micros(100_003));
        let mut twice = seen.clone();
        twice.merge(&seen);
        assert_eq!(twice.buckets, [4, 2, 2, 4]);
    }
}
