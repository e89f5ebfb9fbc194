//! The read barrier: reads wait here until this member has applied the index that they need.
//!
//! The barrier also knows how old the state of this member can be ([`Freshness`]), and when the member must ask for the next read index to keep that age low.
//! Time during which the whole machine is suspended is not counted.

use crate::Failure;
use crate::inbox::ReadWaiter;
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_node::Freshness;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

/// A local read asks for a read index when the bound for the age of the state is above this, and when no other local read has asked for
/// as long.
const REFRESH_AFTER: Duration = Duration::from_secs(1);

/// The shortest pause between two read indices that the member asks for in the background.
const SHORTEST_PAUSE: Duration = Duration::from_millis(10);

/// How long the member keeps its state fresh after a read with a bound for its staleness.
const BOUND_LASTS: Duration = Duration::from_secs(10);

#[derive(Default)]
struct State {
    applied: u64,
    /// Waiting reads by index.
    waiting: BTreeMap<u64, Waiting>,
    freshness: Freshness<Instant>,
    /// While the member asks for read indices in the background: the pause between them, and when a read last needed so short a pause.
    background: Option<(Duration, Instant)>,
    /// When a local read last asked for a read index.
    refreshed: Option<Instant>,
}

/// Reads that wait for the same index.
struct Waiting {
    /// When the first of them began to wait.
    since: Instant,
    readers: Vec<ReadWaiter>,
}

/// Releases reads when the published state has reached their read index.
#[derive(Default)]
pub struct ReadBarrier {
    state: Mutex<State>,
}

impl ReadBarrier {
    /// Releases the reads when `index` is applied, which may be at once. The index covers every write that was acknowledged before
    /// `requested`.
    pub fn wait(&self, index: u64, requested: Instant, mut readers: Vec<ReadWaiter>) {
        {
            let mut state = self.state.lock().expect("no holder of this lock panics");
            state.freshness.note_read_index(index, requested);
            if state.applied < index && !mutant!(HOST_1101_READ_BEFORE_APPLY) {
                let new = || Waiting { since: Instant::now(), readers: Vec::new() };
                state.waiting.entry(index).or_insert_with(new).readers.append(&mut readers);
            }
        }
        release(readers);
    }

    /// Waits until `index` is applied. Unlike a read index, it says nothing about the age of the state.
    pub async fn reach(&self, index: u64) {
        let (waiter, reached) = tokio::sync::oneshot::channel();
        {
            let mut state = self.state.lock().expect("no holder of this lock panics");
            if state.applied >= index {
                return;
            }
            let new = || Waiting { since: Instant::now(), readers: Vec::new() };
            state.waiting.entry(index).or_insert_with(new).readers.push(waiter);
        }
        let _ = reached.await;
    }

    /// The published state has every write that was acknowledged before the returned time; `None` if there is no such time yet. Also
    /// returns whether the caller must ask for a read index, so that later reads get a newer time.
    pub fn confirmed(&self, now: Instant) -> (Option<Instant>, bool) {
        let is_old = |at: Option<Instant>| {
            at.is_none_or(|at| now.saturating_duration_since(at) >= REFRESH_AFTER)
        };
        let mut state = self.state.lock().expect("no holder of this lock panics");
        let confirmed = state.freshness.confirmed();
        let refreshes = is_old(confirmed) && is_old(state.refreshed);
        if refreshes {
            state.refreshed = Some(now);
        }
        (confirmed, refreshes)
    }

    /// Notes a read that allows this staleness. Returns true if the caller must begin to ask for read indices, as [`ReadBarrier::next_pause`] says.
    pub fn note_bound(&self, now: Instant, bound: Duration) -> bool {
        // Two thirds of the bound remain for the round trip to the leader and for applying the entries.
        let pause = (bound / 3).clamp(SHORTEST_PAUSE, REFRESH_AFTER);
        let mut state = self.state.lock().expect("no holder of this lock panics");
        let known = state.background;
        if known.is_none_or(|(shortest, _)| pause <= shortest) {
            state.background = Some((pause, now));
        }
        known.is_none()
    }

    /// The pause after the next read index in the background; `None` if no read needs one any more.
    pub fn next_pause(&self, now: Instant) -> Option<Duration> {
        let mut state = self.state.lock().expect("no holder of this lock panics");
        state
            .background
            .take_if(|(_, needed)| now.saturating_duration_since(*needed) >= BOUND_LASTS);
        state.background.map(|(pause, _)| pause)
    }

    /// Releases the reads that waited for an index up to `applied`, whose view is published.
    pub fn release_up_to(&self, applied: u64) {
        let ready = {
            let mut state = self.state.lock().expect("no holder of this lock panics");
            assert!(applied >= state.applied, "applied went back to {applied}");
            state.applied = applied;
            let later = state.waiting.split_off(&(applied + 1));
            state.freshness.note_applied(applied);
            std::mem::replace(&mut state.waiting, later)
        };
        release(ready.into_values().flat_map(|waiting| waiting.readers));
    }

    /// Fails reads that have waited too long. Most likely this member is cut off from the others.
    pub fn expire(&self, now: Instant, patience: Duration, failure: &Failure) {
        let late = {
            let mut state = self.state.lock().expect("no holder of this lock panics");
            let is_late = |since: Instant| now.duration_since(since) >= patience;
            let late: Vec<u64> = {
                let waiting = state.waiting.iter();
                waiting.filter(|(_, all)| is_late(all.since)).map(|(index, _)| *index).collect()
            };
            late.iter().filter_map(|index| state.waiting.remove(index)).collect::<Vec<_>>()
        };
        late.into_iter().for_each(|waiting| fail(waiting.readers, failure));
    }
}

fn release(readers: impl IntoIterator<Item = ReadWaiter>) {
    // The client of a read may have gone away.
    readers.into_iter().for_each(|reader| drop(reader.send(Ok(()))));
}

/// Fails reads that got no read index.
pub fn fail(readers: Vec<ReadWaiter>, failure: &Failure) {
    readers.into_iter().for_each(|reader| drop(reader.send(Err(failure.clone()))));
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[test]
    fn the_state_is_confirmed_when_the_read_index_is_applied() {
        let barrier = ReadBarrier::default();
        let begun = Instant::now();
        let at = |millis| begun + Duration::from_millis(millis);
        assert_eq!(barrier.confirmed(at(0)), (None, true));
        assert_eq!(barrier.confirmed(at(999)), (None, false), "one read asks for all");
        assert_eq!(barrier.confirmed(at(1_000)), (None, true), "the first one may have failed");

        let (reader, mut released) = oneshot::channel();
        barrier.wait(7, at(10), vec![reader]);
        barrier.wait(7, at(30), Vec::new());
        barrier.wait(9, at(50), Vec::new());
        assert_eq!(barrier.confirmed(at(60)).0, None, "nothing is applied yet");
        barrier.release_up_to(8);
        released.try_recv().expect("released").expect("no failure");
        assert_eq!(barrier.confirmed(at(1_029)), (Some(at(30)), false));
        assert_eq!(barrier.confirmed(at(2_000)), (Some(at(30)), true));
        barrier.wait(8, at(20), Vec::new());
        assert_eq!(barrier.confirmed(at(2_001)).0, Some(at(30)), "the time does not go back");
        barrier.wait(8, at(2_002), Vec::new());
        assert_eq!(barrier.confirmed(at(2_003)).0, Some(at(2_002)));
    }

    #[test]
    fn the_smallest_recent_bound_sets_the_pause_between_read_indices() {
        let (barrier, begun, millis) =
            (ReadBarrier::default(), Instant::now(), Duration::from_millis);
        let at = |passed| begun + millis(passed);
        assert!(barrier.note_bound(at(0), millis(600)));
        assert!(!barrier.note_bound(at(1_000), millis(300)), "one task asks for all reads");
        assert!(!barrier.note_bound(at(2_000), millis(600)));
        assert_eq!(barrier.next_pause(at(10_999)), Some(millis(100)));
        assert_eq!(barrier.next_pause(at(11_000)), None);
        assert!(barrier.note_bound(at(11_001), millis(1)));
        assert_eq!(barrier.next_pause(at(11_002)), Some(SHORTEST_PAUSE));
    }
}
