//! The catalogue thread: opens and removes the groups of this member as the catalogue says.
//!
//! [`quorate_node::catalogue`] decides what to do. A thread of its own does it, because opening and removing a state
//! uses the disk.

use crate::group::{Group, OpenState};
use crate::ledger::is_ledger;
use crate::{Member, bulk};
use quorate_env::{Instant, Next, Thread, Worker};
use quorate_node::catalogue::{Follower, LedGroup, RunningGroup, Step};
use quorate_node::{GroupId, Request};
use quorate_raft::Restored;
use quorate_storage::DataDir;
use quorate_store::{Action, Command, KeyspaceChange};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// How often the thread looks at groups that were founded or moved and have not reached their members.
const INTERVAL: Duration = Duration::from_millis(20);

/// The state of the catalogue thread.
struct CatalogueThread {
    member: Arc<Member>,
    directory: Arc<DataDir>,
    follower: Follower,
}

/// Starts the thread, which follows the catalogue of this member until the signal says stop.
pub fn start(member: Arc<Member>, directory: Arc<DataDir>) -> std::io::Result<Thread> {
    let (news, follower) = (member.services.catalogue.state.clone(), Follower::new(member.id));
    quorate_env::worker("catalogue", news, CatalogueThread { member, directory, follower })
}

impl Worker for CatalogueThread {
    fn step(&mut self) -> Next {
        let news = std::mem::take(&mut *self.member.services.catalogue.state.lock());
        if news.stop {
            return Next::End;
        }
        if news.changed {
            self.member.services.replicas.catalogue_changed();
            self.member.services.ledgers.wake.notify_one();
        }
        news.ended.into_iter().for_each(|(group, term)| self.follower.closed(group, term));
        news.removed.into_iter().for_each(|group| self.close_state(group));
        let forgotten = news.closed.into_iter().try_for_each(|group| self.forget(group));
        match forgotten.and_then(|()| self.follow()) {
            Ok(true) => Next::At(Instant::now() + INTERVAL),
            Ok(false) => Next::Wait,
            Err(why) => {
                self.member.services.fatal.stop(why);
                Next::End
            }
        }
    }
}

impl CatalogueThread {
    /// Carries out all steps. True if something remains to be done without a change of the catalogue.
    fn follow(&mut self) -> Result<bool, String> {
        let group_zero = &self.member.catalogue;
        let view = group_zero.view.load_full();
        self.member.deleted_names.follow(view.keyspaces());
        let reached = (view.applied().0, group_zero.synced.load(Ordering::Acquire));
        let groups = self.member.groups.all().into_iter().filter(|group| group.id != GroupId(0));
        let replicas = self.member.services.replicas.running();
        let running =
            groups.map(|group| (group.id, self.running(&group))).chain(replicas).collect();
        let steps = self.follower.steps(view.keyspaces(), reached, &running);
        let is_busy = self.follower.is_busy(view.keyspaces()) || steps.contains(&Step::Sync);
        for step in steps {
            match step {
                // Only a catalogue that lies gives a keyspace the group of a ledger.
                Step::Open { group, .. } | Step::OpenReplica { group } if is_ledger(group) => {}
                Step::Open { group, log, votes_after } => self.open(group, log, votes_after)?,
                Step::Request { group, request } => {
                    if let Some(group) = self.member.groups.get(group) {
                        group.request(request);
                    }
                }
                Step::OpenReplica { group } => {
                    let path = self.directory.create_group(group.0).map_err(|e| e.to_string())?;
                    let nothing = (1, Vec::new());
                    let replicas = &self.member.services.replicas;
                    replicas.open(group, &path, &self.member.resources, nothing)?;
                }
                Step::CloseReplica { group } => self.member.services.replicas.close(group),
                Step::Propose { group, change } => self.propose(group, change),
                Step::Sync => self.member.catalogue.apply.sync(GroupId(0)),
                Step::Remove { group } => self.member.stopping.log.remove(group),
            }
        }
        Ok(is_busy)
    }

    fn running(&self, group: &Group) -> RunningGroup {
        let status = group.board.get();
        let led = (status.leader == Some(self.member.id)).then(|| {
            let (view, configurations) = (group.view.load(), group.board.configurations());
            let configurations = configurations.borrow();
            let (applied, newest) = (view.applied().1, (&configurations.0, &configurations.1));
            LedGroup::new(status.term, applied, view.keyspaces(), newest)
        });
        RunningGroup { has_leader: status.leader.is_some(), led, ..RunningGroup::default() }
    }

    /// Opens a group for the first time on this member.
    fn open(&self, id: GroupId, log: Restored, votes_after: u64) -> Result<(), String> {
        let path = self.directory.create_group(id.0).map_err(|error| error.to_string())?;
        let mut state = OpenState::open(&path, &self.member.resources)?;
        if state.applier.applied().0 > 0 {
            return Err(format!(
                "{} has data of {id}, of which the log knows nothing",
                path.display()
            ));
        }
        if log.applied > 0 {
            state.found(log.base, &log.membership).map_err(|error| error.to_string())?;
        }
        self.member.open_group(id, state, log, votes_after)
    }

    /// Proposes a change. If the message is lost, the next round repeats it.
    fn propose(&self, id: GroupId, change: KeyspaceChange) {
        let Some(group) = self.member.groups.get(id) else { return };
        // Nobody waits for the answer.
        let Ok((op, _)) = group.pending.begin() else { return };
        let caller = self.member.myself();
        let command = Command { id: op, caller, action: Action::Keyspace(change) };
        let payload = quorate_wire::command::encode(&command);
        group.request(Request::Propose { seq: op.seq, payload });
    }

    /// Closes the state of a group that was removed from the log.
    fn close_state(&self, id: GroupId) {
        if let Some(group) = self.member.groups.remove(id) {
            group.closed.send_replace(true);
            self.member.stopping.bulk.push(group, bulk::Job::Close);
        } else {
            // The state of a leaderless keyspace is closed before its journal is removed.
            self.member.services.catalogue.closed(id);
        }
    }

    /// Removes the data of a closed group. From then on the catalogue may open it again.
    fn forget(&mut self, id: GroupId) -> Result<(), String> {
        self.directory.remove_group(id.0).map_err(|error| error.to_string())?;
        self.follower.removed(id);
        Ok(())
    }
}
