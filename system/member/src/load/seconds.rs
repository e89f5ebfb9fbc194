//! The requests of the last hour at this member: a histogram of latencies for each second, and samples of the keys.

use super::heat::{Heat, Reservoir, Sample};
use super::measure::Access;
use super::{KEPT_SECONDS, now};
use quorate_env::Instant;
use quorate_wire::native::v1 as pb;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// Threads count in different stripes, so that they seldom wait for each other.
const STRIPES: usize = 16;

/// A histogram has this many buckets for each doubling of the latency.
const BUCKETS_PER_DOUBLING: f32 = 4.0;

/// The requests of some seconds. The histograms count the requests in each bucket of latencies.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Counts {
    #[prost(btree_map = "uint32, uint32", tag = "1")]
    reads: BTreeMap<u32, u32>,
    #[prost(btree_map = "uint32, uint32", tag = "2")]
    writes: BTreeMap<u32, u32>,
    #[prost(uint32, tag = "3")]
    failures: u32,
}

impl Counts {
    pub fn add(&mut self, other: &Counts) {
        for (own, more) in [(&mut self.reads, &other.reads), (&mut self.writes, &other.writes)] {
            for (bucket, count) in more {
                let sum = own.entry(*bucket).or_default();
                *sum = sum.saturating_add(*count);
            }
        }
        self.failures = self.failures.saturating_add(other.failures);
    }

    /// The rates and latencies, if these are the requests of `seconds` seconds from `time` on.
    pub fn sample(&self, time: u32, seconds: u32) -> pb::LoadSample {
        let load = |histogram: &BTreeMap<u32, u32>| {
            let total: u64 = histogram.values().copied().map(u64::from).sum();
            let percentile = |percent: u64| {
                let mut passed = 0;
                let found = histogram.iter().find(|(_, count)| {
                    passed += u64::from(**count);
                    100 * passed >= percent * total
                });
                let middle = |bucket: u32| ((bucket as f32 + 0.5) / BUCKETS_PER_DOUBLING).exp2();
                found.map_or(0, |(bucket, _)| middle(*bucket) as u32)
            };
            let rate = total as f32 / seconds as f32;
            Some(pb::RequestLoad { rate, p50_us: percentile(50), p99_us: percentile(99) })
        };
        let failures = self.failures as f32 / seconds as f32;
        pb::LoadSample { time, reads: load(&self.reads), writes: load(&self.writes), failures }
    }
}

/// What some threads have counted in one second. The alignment gives it cache lines of its own.
#[derive(Default)]
#[repr(align(128))]
struct Stripe {
    second: u32,
    counts: Counts,
    keys: BTreeMap<u64, Reservoir>,
}

#[derive(Default)]
struct History {
    /// Seconds without requests have no entry.
    seconds: BTreeMap<u32, Counts>,
    heat: Heat,
}

/// The load of a member.
pub struct Load {
    stripes: [Mutex<Stripe>; STRIPES],
    history: Mutex<History>,
    /// When the member began to serve.
    pub begun: Instant,
}

impl Default for Load {
    fn default() -> Load {
        Load { stripes: Default::default(), history: Mutex::default(), begun: Instant::now() }
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no holder of this lock panics")
}

impl Load {
    /// Counts requests that have ended now and took this long.
    pub fn count(&self, accesses: impl IntoIterator<Item = Access>, took: Duration) {
        self.count_at(now().as_secs() as u32, accesses, took);
    }

    fn count_at(&self, second: u32, accesses: impl IntoIterator<Item = Access>, took: Duration) {
        let bucket = ((took.as_secs_f32() * 1e6).max(1.0).log2() * BUCKETS_PER_DOUBLING) as u32;
        let Stripe { counts, keys, .. } = &mut *self.stripe(second);
        for access in accesses {
            let histogram = if access.is_write { &mut counts.writes } else { &mut counts.reads };
            *histogram.entry(bucket).or_default() += 1;
            keys.entry(access.keyspace).or_default().offer(access);
        }
    }

    /// Counts a request that has failed now.
    pub fn count_failure(&self) {
        self.stripe(now().as_secs() as u32).counts.failures += 1;
    }

    /// The stripe of this thread, ready for this second.
    fn stripe(&self, second: u32) -> MutexGuard<'_, Stripe> {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        thread_local!(static INDEX: usize = THREADS.fetch_add(1, Ordering::Relaxed) % STRIPES);
        let mut stripe = locked(&self.stripes[INDEX.with(|index| *index)]);
        self.turn(&mut stripe, second);
        stripe
    }

    /// Moves what a stripe has of another second to the history.
    fn turn(&self, stripe: &mut Stripe, second: u32) {
        if stripe.second == second {
            return;
        }
        let ended = std::mem::replace(stripe, Stripe { second, ..Stripe::default() });
        if ended.counts == Counts::default() {
            return;
        }
        let History { seconds, heat } = &mut *locked(&self.history);
        seconds.entry(ended.second).or_default().add(&ended.counts);
        *seconds = seconds.split_off(&second.saturating_sub(KEPT_SECONDS + 60));
        // After the clock was set back, there are entries in the future.
        seconds.split_off(&second.saturating_add(60));
        heat.add(ended.second, ended.keys, second);
    }

    fn history(&self, second: u32) -> MutexGuard<'_, History> {
        self.stripes.iter().for_each(|stripe| self.turn(&mut locked(stripe), second));
        locked(&self.history)
    }

    /// The requests of each second from `since` on, without the current second.
    pub fn seconds(&self, since: u32, current: u32) -> BTreeMap<u32, Counts> {
        let history = self.history(current);
        history.seconds.range(since..).map(|(second, counts)| (*second, counts.clone())).collect()
    }

    /// The sampled keys of a keyspace from `since` on.
    pub fn samples(&self, keyspace: u64, prefix: &[u8], since: u32) -> Vec<Sample> {
        self.history(now().as_secs() as u32).heat.samples(keyspace, prefix, since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reads(count: usize) -> impl Iterator<Item = Access> {
        std::iter::repeat_n(Access::new(0, b"k", false), count)
    }

    #[test]
    fn percentiles_are_exact_to_a_tenth() {
        for micros in [7, 100, 4_321, 9_000_000] {
            let load = Load::default();
            load.count_at(50, reads(980), Duration::from_micros(micros));
            load.count_at(50, reads(20), Duration::from_micros(10 * micros));
            assert!(load.seconds(0, 50).is_empty(), "the second has not ended");
            let sample = load.seconds(0, 51)[&50].sample(50, 2);
            let (reads, writes) = (sample.reads.unwrap(), sample.writes.unwrap());
            assert_eq!((reads.rate, writes.rate, writes.p99_us), (500.0, 0.0, 0));
            for (found, real) in [(reads.p50_us, micros), (reads.p99_us, 10 * micros)] {
                assert!(u64::from(found).abs_diff(real) <= real.div_ceil(10), "{found} {real}");
            }
        }
    }

    #[test]
    fn the_history_has_one_hour_also_when_the_clock_is_set_back() {
        let load = Load::default();
        (100_000..110_000).for_each(|second| load.count_at(second, reads(1), Duration::ZERO));
        assert_eq!(load.seconds(0, 110_000).len(), KEPT_SECONDS as usize + 60);
        load.count_at(500, reads(1), Duration::ZERO);
        assert_eq!(Vec::from_iter(load.seconds(0, 501).into_keys()), [500]);
    }
}
