//! The one way to other members: it chooses which of several gets a call, and makes the call.
//!
//! Calls of clients go to the client port ([`forward`]), and those of the member itself to the peer port ([`Route::call`]).
//!
//! Gossip knows which members are silent between members. The calls themselves show which ones do not serve: a call counts as
//! unanswered unless its answer arrives, so a client that gives up first teaches the route as much as a failure does.

pub mod forward;
mod link;

use bytes::Bytes;
use quorate_base::NodeId;
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_host::CallError;
use quorate_host::Host;
use quorate_tls::ClientTls;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tonic::transport::Channel;

/// How long an unanswered call counts against a member.
const MEMORY: Duration = Duration::from_secs(30);

/// What this member has learned from its calls to other members.
pub struct Route {
    /// TLS with this member's certificate, or the reason for which there is none.
    tls: Result<ClientTls, String>,
    /// The connections to client ports, by URL. Each open call holds a reference to its connection.
    channels: Mutex<BTreeMap<String, Vec<Arc<Channel>>>>,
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
    /// A route that connects with this TLS, or without any for the given reason.
    pub fn new(tls: Result<ClientTls, String>) -> Route {
        Route { tls, channels: Mutex::default(), unanswered: Mutex::default() }
    }

    /// Sends a request to the peer port of a member, and waits for the response for a limited time.
    pub async fn call(
        host: &Host,
        member: u64,
        request: Bytes,
        limit: Duration,
    ) -> Result<Bytes, CallError> {
        let late = |_| Err(CallError { was_sent: true, why: "the time is over".to_owned() });
        tokio::time::timeout(limit, host.call(NodeId(member), request)).await.unwrap_or_else(late)
    }

    /// Sorts members so that the one most likely to answer comes first. Members that are equally likely keep their order.
    pub fn sort(&self, host: &Host, members: &mut [u64]) {
        if members.len() < 2 || mutant!(MEMBER_1120_ROUTE_LEARNS_NOTHING) {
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
