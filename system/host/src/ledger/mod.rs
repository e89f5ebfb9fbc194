//! The ledgers that this member keeps: what their clients share with the thread that runs them.
//!
//! A member opens a ledger when the catalogue has a policy whose newest roster has one of its [`keys`]. The policy, and
//! not the catalogue, decides the group of the ledger. So the catalogue cannot make a member begin a ledger twice. Only
//! the member's operator ends a replica, with an instruction that the newest key has signed.

pub mod keys;

use crate::replicas::{cut::get_head, locked};
use crate::{Failure, Host};
use arc_swap::ArcSwap;
use bytes::Bytes;
use quorate_base::{NodeId, Ticket};
use quorate_ledger::{Error, Event, Founding, Newest, Operation, Policy, Reader};
use quorate_node::GroupId;
use quorate_storage::engine::{Cached, View};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use tokio::sync::{Notify, oneshot, watch};

/// The groups of ledgers have this bit, and those of other keyspaces do not.
const LEDGER_GROUP: u64 = 1 << 62;

/// The most messages of one member that wait for the thread, and their most bytes. Further ones are dropped, so a
/// member that lies cannot take the time and the memory of the others.
const WAITING: (usize, usize) = (1_024, 64 << 20);

/// The group of a ledger, in the log and in the data directory.
pub fn group_of(founding: &Founding) -> GroupId {
    GroupId(LEDGER_GROUP | founding.number() >> 2)
}

pub(crate) fn is_ledger(group: GroupId) -> bool {
    group.0 & LEDGER_GROUP != 0
}

/// A replica after a turn.
#[derive(Clone)]
#[non_exhaustive]
pub struct State {
    pub(crate) view: Cached<View>,
    pub(crate) newest: Option<Arc<Newest>>,
    /// The policy up to the present epoch.
    pub policy: Arc<Policy>,
    /// The view of PBFT and its primary, while this member takes part.
    pub primary: Option<(u64, NodeId)>,
    /// The other replicas that were heard lately, each with the size of its newest checkpoint.
    pub heard: BTreeMap<NodeId, u64>,
    /// Why this member takes no part although the roster has it.
    pub problem: Option<String>,
}

impl State {
    /// Reads entries and proofs.
    pub fn reader(&self) -> Reader<'_, Cached<View>> {
        Reader::knowing(&self.view, self.newest.as_deref())
    }
}

/// What the thread has to do for one ledger.
pub(crate) enum Job {
    Receive(NodeId, Bytes),
    Durable(Ticket),
    Perform(u64, Operation, oneshot::Sender<Event>),
    Forget(u64),
    /// The journal keeps an old segment of the log.
    Trim,
    Erase(oneshot::Sender<Result<(), String>>),
}

/// What the thread has to do.
#[derive(Default)]
pub(crate) struct Work {
    pub jobs: BTreeMap<GroupId, Vec<Job>>,
    /// The number and the bytes of each member's messages among the jobs.
    received: BTreeMap<NodeId, (usize, usize)>,
    pub stop: bool,
}

/// All ledgers of this member.
#[derive(Default)]
pub(crate) struct Ledgers {
    pub open: Mutex<BTreeMap<GroupId, Ledger>>,
    work: Mutex<Work>,
    pub wake: Notify,
    tokens: AtomicU64,
}

quorate_storage::send_and_sync!(Ledgers { open, work, wake, tokens });

impl Ledgers {
    /// Adds a job, unless the thread has stopped.
    pub fn give(&self, group: GroupId, job: Job) {
        let mut work = locked(&self.work);
        if !work.stop {
            work.jobs.entry(group).or_default().push(job);
        }
        drop(work);
        self.wake.notify_one();
    }

    pub fn take(&self) -> Work {
        let mut work = locked(&self.work);
        let stop = work.stop;
        std::mem::replace(&mut *work, Work { stop, ..Work::default() })
    }

    /// Takes the frames of ledgers from those of a member. Without space on the disk they are dropped.
    pub fn receive(&self, from: NodeId, frames: &mut Vec<Bytes>, has_space: bool) {
        frames.retain(|frame| {
            let mut message = frame.clone();
            let Some((group, _)) = get_head(&mut message).filter(|it| is_ledger(it.0)) else {
                return true;
            };
            let mut work = locked(&self.work);
            let (count, bytes) = work.received.entry(from).or_default();
            if has_space && *count < WAITING.0 && *bytes < WAITING.1 {
                (*count, *bytes) = (*count + 1, *bytes + message.len());
                drop(work);
                self.give(group, Job::Receive(from, message));
            }
            false
        });
    }

    /// Asks the thread to end.
    pub fn stop(&self) {
        locked(&self.work).stop = true;
        self.wake.notify_one();
    }
}

/// What the thread publishes of one ledger.
pub(crate) struct Published {
    pub state: ArcSwap<State>,
    /// The size of the newest signed checkpoint.
    pub size: watch::Sender<Option<u64>>,
}

quorate_storage::send_and_sync!(Published { state, size });

/// This member's replica of a ledger. Cheap to clone.
#[derive(Clone)]
pub struct Ledger {
    pub(crate) group: GroupId,
    pub(crate) published: Arc<Published>,
    pub(crate) ledgers: std::sync::Weak<Ledgers>,
}

impl Ledger {
    /// Its group.
    pub fn group(&self) -> GroupId {
        self.group
    }

    /// Its newest state.
    pub fn state(&self) -> Arc<State> {
        self.published.state.load_full()
    }

    /// Waits until a signed checkpoint has this many entries. The caller must limit the wait.
    pub async fn reach(&self, size: u64) {
        let mut signed = self.published.size.subscribe();
        signed.wait_for(|signed| *signed >= Some(size)).await.expect("this handle has the sender");
    }

    fn give(&self, job: Job) {
        self.ledgers
            .upgrade()
            .into_iter()
            .zip([job])
            .for_each(|(it, job)| it.give(self.group, job));
    }

    /// Carries out an operation, and returns the index of its first entry or why it was refused. The caller must limit
    /// the wait.
    ///
    /// # Errors
    /// [`Failure::Stopped`]: the replica has ended, and the outcome is unknown.
    pub async fn perform(&self, operation: Operation) -> Result<Result<u64, Error>, Failure> {
        /// Tells the thread when the caller goes away.
        struct Waiting<'a>(&'a Ledger, u64);

        impl Drop for Waiting<'_> {
            fn drop(&mut self) {
                self.0.give(Job::Forget(self.1));
            }
        }

        let ledgers = self.ledgers.upgrade().ok_or(Failure::Stopped)?;
        let (token, (sender, event)) =
            (ledgers.tokens.fetch_add(1, Ordering::Relaxed), oneshot::channel());
        ledgers.give(self.group, Job::Perform(token, operation, sender));
        let waiting = Waiting(self, token);
        let event = event.await;
        std::mem::forget(waiting);
        match event {
            Ok(Event::Done { index, .. }) => Ok(Ok(index)),
            Ok(Event::Refused { why, .. }) => Ok(Err(why)),
            Ok(_) | Err(_) => Err(Failure::Stopped),
        }
    }

    /// Ends this replica for good, and removes its data. The caller has checked the operator's instruction.
    ///
    /// # Errors
    /// A sentence for the operator.
    pub async fn erase(&self) -> Result<(), String> {
        let (sender, erased) = oneshot::channel();
        self.give(Job::Erase(sender));
        erased.await.unwrap_or_else(|_| Err("the replica has ended meanwhile".to_owned()))
    }
}

impl Host {
    /// This member's replica of the ledger with this group.
    pub fn ledger(&self, group: GroupId) -> Option<Ledger> {
        locked(&self.member.services.ledgers.open).get(&group).cloned()
    }

    /// All ledgers that this member keeps, also those that the catalogue does not have any more.
    pub fn ledgers(&self) -> Vec<Ledger> {
        locked(&self.member.services.ledgers.open).values().cloned().collect()
    }

    /// The data directory, for the functions of [`keys`].
    pub fn data_dir(&self) -> &Path {
        &self.member.data_dir
    }

    /// True if this member was started to lie in ledgers, for an experiment.
    pub fn lies(&self) -> bool {
        self.member.lies
    }
}
