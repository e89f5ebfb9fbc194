//! The thread that runs the replicas of all ledgers of this member. It makes and checks all their signatures.

mod journal;
mod running;

use crate::Member;
use crate::clock::Clock;
use crate::ledger::{Job, Ledger, group_of, keys};
use crate::replica_links::ReplicaLinks;
use crate::replicas::{Journals, locked};
use quorate_base::{Input, Instant, mutant};
use quorate_ledger::{Error, Founding, Policy, Replica, Write};
use quorate_node::GroupId;
use quorate_storage::DataDir;
use quorate_storage::engine::{Generations, Options};
use quorate_store::{Keyspaces, LedgerRecord, MAX_LEDGERS};
use running::Running;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

/// How often the thread trims the journals and checks its connections.
const TEND: Duration = Duration::from_millis(500);

const ENGINE: Options = Options { memtable_bytes: 8 << 20, ..Options::small() };

/// The state of the thread.
struct LedgerThread {
    member: Arc<Member>,
    directory: Arc<DataDir>,
    clock: Clock,
    running: BTreeMap<GroupId, Running>,
    /// The restored ledgers that wait for their founders, each with the number of the last entry in its journal.
    restored: BTreeMap<GroupId, u64>,
    /// The catalogue whose ledgers were looked at.
    catalogue: Arc<Keyspaces>,
    links: ReplicaLinks,
}

/// Runs the ledgers of these journals, and those that come later, until the member stops.
pub async fn run(member: Arc<Member>, directory: Arc<DataDir>, journals: Journals) {
    let (clock, ledgers) = (Clock::start(), member.services.ledgers.clone());
    let (running, restored, catalogue, links) = Default::default();
    let mut thread = LedgerThread { member, directory, clock, running, restored, catalogue, links };
    for (group, (first, entries)) in journals {
        let last = (first + entries.len() as u64).saturating_sub(1);
        let resumed = journal::join(&entries).and_then(|it| thread.resume(group, last, &it));
        thread.report(&group, resumed);
    }
    let mut tends_at = clock.now();
    loop {
        // Lets the sockets run between two turns.
        tokio::task::yield_now().await;
        let work = ledgers.take();
        if work.stop {
            return;
        }
        let now = clock.now();
        let tends = now >= tends_at;
        if tends {
            tends_at = now + TEND;
            thread.links.tend(&thread.member);
        }
        thread.work(work.jobs, tends, now);
        thread.follow_catalogue();
        thread.links.flush();
        thread.member.stopping.log.wait_for_space().await;
        let timeouts = thread.running.values().map(|it| it.turn.next_timeout().unwrap_or(tends_at));
        match timeouts.min() {
            None => ledgers.wake.notified().await,
            Some(at) => {
                let at = clock.to_tokio(at.min(tends_at));
                drop(tokio::time::timeout_at(at, ledgers.wake.notified()).await);
            }
        }
    }
}

fn storage(error: impl Display) -> Error {
    Error::Storage(error.to_string())
}

impl LedgerThread {
    fn work(&mut self, mut jobs: BTreeMap<GroupId, Vec<Job>>, tends: bool, now: Instant) {
        let mut erased = Vec::new();
        for (group, running) in &mut self.running {
            let tends = tends || running.wants_keys();
            let mut inputs = if tends { running.tend(&self.member, now) } else { Vec::new() };
            for job in jobs.remove(group).unwrap_or_default() {
                match job {
                    Job::Erase(done) => erased.push((*group, done)),
                    job => inputs.extend(running.input(job, now)),
                }
            }
            if running.turn.next_timeout().is_some_and(|at| at <= now) {
                inputs.push(Input::Timeout);
            }
            if !inputs.is_empty() {
                running.turn(&self.member, &mut self.links, inputs, now);
            }
        }
        for (group, done) in erased {
            // The operator may have gone away.
            let _ = done.send(self.erase(group));
        }
    }

    /// A failed disk stops the member, as with other keyspaces. Other errors do not, because the catalogue can cause
    /// them.
    fn report(&self, ledger: &dyn Display, opened: Result<(), Error>) {
        match opened {
            Ok(()) => {}
            Err(Error::Storage(why)) => self.member.services.fatal.stop(why),
            Err(why) => tracing::error!(%ledger, "this member does not keep the ledger: {why}"),
        }
    }

    /// Opens a ledger that the log has.
    fn resume(&mut self, group: GroupId, last: u64, writes: &[Write]) -> Result<(), Error> {
        let policy = writes.iter().find_map(|write| match write {
            Write::Summary { policy, .. } => Some(policy.clone()),
            _ => None,
        });
        let Some(policy) = policy else {
            self.restored.insert(group, last);
            return Ok(());
        };
        self.open(group, policy, last, writes)
    }

    fn open(
        &mut self,
        group: GroupId,
        policy: Policy,
        last: u64,
        writes: &[Write],
    ) -> Result<(), Error> {
        let member = &*self.member;
        let path = self.directory.create_group(group.0).map_err(storage)?;
        let generations =
            Generations::open_with(&path, ENGINE, &member.resources).map_err(storage)?;
        // All proofs read the same few records of the upper levels of the tree.
        let rows = member.services.replicas.rows();
        let engine = rows.before(generations.open_current().map_err(storage)?);
        let keys = keys::load(&member.data_dir).map_err(storage)?;
        let node = Replica::new(member.id, keys, policy, engine, writes)?;
        tracing::info!(ledger = node.policy().origin(), "this member keeps a ledger");
        let mut running = Running::new(member, group, node, last, generations);
        running.turn(member, &mut self.links, Vec::new(), self.clock.now());
        let (published, ledgers) =
            (running.published.clone(), Arc::downgrade(&member.services.ledgers));
        locked(&member.services.ledgers.open).insert(group, Ledger { group, published, ledgers });
        self.running.insert(group, running);
        Ok(())
    }

    /// Opens the ledgers that a new catalogue has for this member. It never closes one.
    fn follow_catalogue(&mut self) {
        let catalogue = self.member.catalogue.view.load().keyspaces().clone();
        if Arc::ptr_eq(&std::mem::replace(&mut self.catalogue, catalogue.clone()), &catalogue) {
            return;
        }
        for record in catalogue.ledgers() {
            let begun = self.begin(record);
            self.report(&record.name, begun);
        }
        if mutant!(HOST_1108_CATALOGUE_DELETES_LEDGERS) {
            let is_gone = |group: &GroupId| catalogue.ledgers().all(|it| it.group != group.0);
            for group in Vec::from_iter(self.running.keys().copied().filter(is_gone)) {
                drop(self.erase(group));
            }
        }
    }

    fn begin(&mut self, record: &LedgerRecord) -> Result<(), Error> {
        let Member { id, data_dir, .. } = &*self.member;
        let (founding, roster) = Founding::read(&record.policy)?;
        let group = match mutant!(HOST_1109_CATALOGUE_CHOOSES_THE_GROUP) {
            true => GroupId(record.group),
            false => group_of(&founding),
        };
        if !record.members.contains(&id.0) || roster.is_empty() || self.running.contains_key(&group)
        {
            return Ok(());
        }
        let policy: Policy = record.policy.parse()?;
        let named = policy.epoch().roster.keys().get(id);
        let last = self.restored.get(&group).copied();
        if !keys::load(data_dir).map_err(storage)?.iter().any(|key| Some(key.public()) == named) {
            Err(Error::Invalid("its roster has no key of this data directory".to_owned()))
        } else if keys::was_erased(data_dir, group, policy.epoch().number).map_err(storage)? {
            Err(Error::Invalid("its operator has erased it".to_owned()))
        } else if last.is_none()
            && quorate_env::fs::exists(&self.directory.group_state_path(group.0))
        {
            Err(Error::Invalid("it has data of the ledger that cannot be opened".to_owned()))
        } else if self.running.len() >= MAX_LEDGERS {
            Err(Error::Invalid(format!(
                "it keeps {MAX_LEDGERS} ledgers, which is the limit: erase one"
            )))
        } else {
            self.open(group, policy, last.unwrap_or(0), &[])?;
            self.restored.remove(&group);
            Ok(())
        }
    }

    /// Ends a replica. The catalogue thread removes its directory when the log has forgotten it.
    fn erase(&mut self, group: GroupId) -> Result<(), String> {
        let Some(running) = self.running.get(&group) else { return Ok(()) };
        let policy = running.turn.protocol().policy();
        keys::note_erased(&self.member.data_dir, group, policy.epoch().number)?;
        tracing::info!(ledger = policy.origin(), "this member erases a ledger");
        locked(&self.member.services.ledgers.open).remove(&group);
        self.running.remove(&group);
        self.member.stopping.log.remove(group);
        Ok(())
    }
}
