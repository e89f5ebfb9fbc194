//! Unreliable failure detectors: every detector misses a crash for a while, or suspects a running process.
//!
//! Chandra and Toueg ("Unreliable Failure Detectors for Reliable Distributed Systems", JACM 1996) classify detectors by
//! *completeness* (every crash is suspected eventually) and *accuracy* (running processes are not suspected). Without a
//! bound on delays, no detector has both. Two runs show why:
//!
//! - in the first, the leader crashes;
//! - in the second, the leader runs, but its messages take longer than the detector's timeout.
//!
//! Both runs look the same to the detector until it decides, so it decides the same in both. The detector here is the
//! shipped one: a follower that has heard no leader for its timeout starts a pre-vote. [`dilemma`] finds for any
//! timeout the delay that misleads it, and compares the follower's complete state in both runs to show that it cannot
//! distinguish them.
//!
//! Raft needs no accurate detector: a wrong suspicion costs an election, but never a committed entry.

use super::config;
use quorate_base::{Instant, NodeId};
use quorate_cluster::World;
use quorate_raft::Role;
use std::time::Duration;

/// The result of the two runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// The detector's timeout.
    pub timeout: Duration,
    /// How long after the crash the follower suspects its leader.
    pub suspects_crashed_after: Duration,
    /// How long after the last message the follower suspects a running leader.
    pub suspects_living_after: Duration,
    /// The delay of the running leader's messages.
    pub delay: Duration,
    /// Whether the follower's state was equal in both runs at that moment.
    pub indistinguishable: bool,
    /// The number of messages of the running leader that arrived later.
    pub late_messages: usize,
    /// Whether a detector with twice the timeout had not noticed the crash at that moment.
    pub patient_missed: bool,
}

const LEADER: NodeId = NodeId(1);
const FOLLOWER: NodeId = NodeId(2);

/// Runs both cases for a detector with this timeout.
///
/// # Panics
/// When the timeout is below ten nanoseconds, because the heartbeat interval is a tenth of it.
pub fn dilemma(timeout: Duration) -> Report {
    assert!(timeout.as_nanos() >= 10, "a timeout of {timeout:?}");
    let (mut crashed, mut living) = (led(timeout), led(timeout));
    let start = crashed.now;
    crashed.crash(LEADER, 0);
    let found = wait(&mut crashed, start + timeout * 3).expect("every crash is suspected");
    // The running leader keeps sending heartbeats, and none arrives before the follower suspects it.
    let doubted = wait(&mut living, start + timeout * 3).expect("so is silence");
    let indistinguishable = crashed.raft(FOLLOWER) == living.raft(FOLLOWER);
    assert_eq!(living.role(LEADER), Some(Role::Leader), "the leader lives and leads");
    let mut patient = led(timeout * 2);
    patient.crash(LEADER, 0);
    let since = found.since(start);
    let missed = wait(&mut patient, start + since.min(timeout * 2)).is_none();
    let late: Vec<_> = living.wire.iter().filter(|l| l.from == LEADER).cloned().collect();
    living.wire.retain(|letter| letter.from != LEADER);
    let late_messages = late.len();
    late.into_iter().for_each(|letter| living.deliver(letter));
    Report {
        timeout,
        suspects_crashed_after: since,
        suspects_living_after: doubted.since(start),
        delay: doubted.since(start),
        indistinguishable,
        late_messages,
        patient_missed: missed,
    }
}

/// Three members with member 1 as the leader that all have heard, and no messages in the network.
fn led(timeout: Duration) -> World {
    let mut world = World::new(3, config(timeout), 7);
    world.tracing = false;
    let campaign = quorate_base::Input::Request(quorate_raft::Request::Campaign);
    world.feed(LEADER, vec![campaign]);
    world.settle_wire();
    assert_eq!(world.leader(), Some(LEADER));
    world
}

/// Advances the time until the follower, who receives nothing, suspects its leader; `None` if that has not happened by
/// `until`.
fn wait(world: &mut World, until: Instant) -> Option<Instant> {
    while world.role(FOLLOWER) == Some(Role::Follower) {
        let next = world.next_timeout().filter(|at| *at <= until)?;
        world.now = world.now.max(next);
        world.fire_due();
        // The leader and the third member still communicate. Only messages to the follower are delayed.
        let mut slow = Vec::new();
        while let Some(letter) = world.wire.pop_front() {
            if letter.to == FOLLOWER { slow.push(letter) } else { world.deliver(letter) }
        }
        world.wire.extend(slow);
    }
    Some(world.now)
}
