//! Chooses which of several members gets a call that this member passes on.
//!
//! Gossip knows which members are silent between members. The calls themselves show which ones do not serve: a call counts as
//! unanswered unless its answer arrives, so a client that gives up first teaches the route as much as a failure does.

use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_host::Host;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// How long an unanswered call counts against a member.
const MEMORY: Duration = Duration::from_secs(30);

/// What this member has learned from its calls to other members.
#[derive(Default)]
pub struct Route {
    /// When the last call to each member ended, if it had no answer.
    unanswered: Mutex<BTreeMap<u64, Instant>>,
}

/// A call to a member. It counts as unanswered when this is dropped, unless [`Attempt::answered`] was called.
pub struct Attempt {
    route: Arc<Route>,
    member: u64,
    is_answered: bool,
}

impl Route {
    /// Sorts members so that the one most likely to answer comes first. Members that are equally likely keep their order.
    pub fn sort(&self, host: &Host, members: &mut [u64]) {
        if members.len() < 2 {
            return;
        }
        let (avoided, connected) = (host.avoided(), host.status().connected_peers);
        let mut unanswered = self.unanswered();
        unanswered.retain(|_, at| at.elapsed() < MEMORY);
        // Among members without an answer, the one that has waited longest for a call gets the next one.
        members.sort_by_key(|&id| {
            let is_silent = avoided.contains(&NodeId(id)) || !connected.contains(&NodeId(id));
            (is_silent, unanswered.get(&id).copied())
        });
    }

    /// Begins a call to a member.
    pub fn attempt(self: &Arc<Route>, member: u64) -> Attempt {
        Attempt { route: self.clone(), member, is_answered: false }
    }

    fn unanswered(&self) -> MutexGuard<'_, BTreeMap<u64, Instant>> {
        self.unanswered.lock().expect("no holder of this lock panics")
    }
}

impl Attempt {
    /// The member has served the call.
    pub fn answered(mut self) {
        self.is_answered = true;
    }
}

impl Drop for Attempt {
    fn drop(&mut self) {
        match self.is_answered {
            true => self.route.unanswered().remove(&self.member),
            false => self.route.unanswered().insert(self.member, Instant::now()),
        };
    }
}
