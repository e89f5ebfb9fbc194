//! Runs the futures of coordinators and clients on one thread, in an order that the seed fixes.

use super::members::{State, Wait};
use quorate_base::{Instant, NodeId};
use quorate_shard::{Call, Chore, Cluster, Goal, Lost, Memory};
use quorate_store::shard::{Query, Reply, Step};
use std::cell::{Cell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::future::{pending, poll_fn};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// A request ends after this time, as in the server.
const REQUEST_TIME: Duration = Duration::from_millis(3_500);

pub(super) type Task = Pin<Box<dyn Future<Output = ()>>>;

/// All tasks of a simulation.
pub struct Executor {
    pub(super) sim: Sim,
    tasks: BTreeMap<u64, Task>,
    last: u64,
}

impl Executor {
    pub(super) fn new(state: State) -> Executor {
        Executor { sim: Sim(Rc::new(RefCell::new(state))), tasks: BTreeMap::new(), last: 0 }
    }

    /// Polls tasks until all of them wait.
    pub(super) fn run(&mut self) {
        loop {
            let chores = std::mem::take(&mut self.sim.state().chores);
            chores.into_iter().for_each(|(node, chore)| self.sim.reach_at(node).later(chore));
            let mut state = self.sim.state();
            for task in std::mem::take(&mut state.spawned) {
                self.last += 1;
                self.tasks.insert(self.last, task);
                state.ready.push_back(self.last);
            }
            let Some(id) = state.ready.pop_front() else { return };
            state.polled = id;
            drop(state);
            let poll =
                |task: &mut Task| task.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            if self.tasks.get_mut(&id).map(poll) == Some(Poll::Ready(())) {
                self.tasks.remove(&id);
            }
        }
    }
}

/// The access of a task to the simulation.
#[derive(Clone)]
pub(super) struct Sim(Rc<RefCell<State>>);

/// The number of a [`Wait`], which ends with this value.
struct Waiting<'a>(&'a Sim, usize);

impl Waiting<'_> {
    async fn result(self) -> Result<Reply, Lost> {
        let take = || self.0.state().waits.get_mut(&self.1).and_then(|wait| wait.result.take());
        poll_fn(|_| take().map_or(Poll::Pending, Poll::Ready)).await
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.state().waits.remove(&self.1);
    }
}

impl Sim {
    pub fn state(&self) -> RefMut<'_, State> {
        self.0.borrow_mut()
    }

    pub fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.state().spawned.push(Box::pin(task));
    }

    pub fn below(&self, bound: u64) -> u64 {
        self.state().dice.below(bound)
    }

    pub fn count(&self, what: &'static str) {
        self.state().counted.push(what);
    }

    pub fn is_peaceful(&self) -> bool {
        self.state().is_peaceful
    }

    /// Begins a wait that ends by the clock of a member, or by the true time.
    fn wait(&self, node: Option<NodeId>, longest: Duration) -> Waiting<'_> {
        let mut state = self.state();
        let deadline = node.map_or(state.now, |node| state.member(node).clock) + longest;
        let (number, task) = (state.next_number(), state.polled);
        state.waits.insert(number, Wait { task, node, deadline, result: None });
        Waiting(self, number)
    }

    /// Waits for a random time below a limit, and at least until the next pulse.
    pub async fn sleep(&self, most_ms: u64) {
        _ = self.wait(None, Duration::from_millis(self.below(most_ms))).result().await;
    }

    /// Begins a request at a random member that runs.
    pub async fn reach(&self) -> Reach {
        loop {
            let node = self.state().running_member();
            match node {
                Some(node) => return self.reach_at(node),
                None => self.sleep(1).await,
            }
        }
    }

    fn reach_at(&self, node: NodeId) -> Reach {
        let mut state = self.state();
        let (life, deadline) = (state.member(node).life, state.member(node).clock + REQUEST_TIME);
        let (sim, is_killed) = (self.clone(), Cell::new(false));
        Reach { sim, node, life, deadline, is_killed, dies_before_deciding: false }
    }
}

/// The shards, as one request at one member sees them.
pub(super) struct Reach {
    sim: Sim,
    pub node: NodeId,
    life: u64,
    deadline: Instant,
    is_killed: Cell<bool>,
    pub dies_before_deciding: bool,
}

impl Reach {
    /// Runs the future of a coordinator. Returns `None` if the coordinator is killed, alone or with its member.
    pub async fn run<T>(&self, future: impl Future<Output = T>) -> Option<T> {
        let mut future = pin!(future);
        poll_fn(|context| {
            if self.sim.state().member(self.node).life != self.life {
                return Poll::Ready(None);
            }
            match future.as_mut().poll(context) {
                Poll::Pending if self.is_killed.get() => Poll::Ready(None),
                polled => polled.map(Some),
            }
        })
        .await
    }

    /// The keyspace in the catalogue of this member.
    pub fn goal(&self) -> Goal {
        let mut state = self.sim.state();
        let version = state.member(self.node).catalogue;
        state.catalogues[version].0.clone()
    }

    async fn die(&self) {
        self.sim.count("killed coordinators");
        self.is_killed.set(true);
        pending().await
    }
}

impl Cluster for Reach {
    fn groups(&self) -> Vec<u64> {
        self.goal().groups
    }

    fn memory<T>(&self, work: impl FnOnce(&mut Memory) -> T) -> T {
        work(&mut self.sim.state().member(self.node).memory)
    }

    async fn call(&self, calls: Vec<(u64, Call)>) -> Vec<Result<Reply, Lost>> {
        let dies = self.sim.state().strikes(|faults| faults.kills);
        let mut waiting = Vec::new();
        for (group, call) in calls {
            if self.dies_before_deciding && matches!(call, Call::Step(Step::Decide { .. })) {
                self.die().await;
            }
            // A coordinator that dies now has sent any subset of these calls.
            if dies && self.sim.below(2) == 0 {
                continue;
            }
            let awaited = if let Call::Await(_, milliseconds) = call { milliseconds } else { 0 };
            let longest = Duration::from_millis(self.sim.state().faults.call_ms + awaited);
            let wait = self.sim.wait(Some(self.node), longest);
            self.sim.state().call(self.node, wait.1, group, call);
            waiting.push(wait);
        }
        if dies {
            self.die().await;
        }
        let mut results = Vec::new();
        for wait in waiting {
            results.push(wait.result().await);
        }
        results
    }

    /// A third of the members see the current state of each shard, a third the last synced state, and the rest none.
    fn ask_own_replica(&self, group: u64, query: &Query) -> Option<Reply> {
        let state = self.sim.state();
        let group = state.groups.get(&group)?;
        [&group.store.view, &group.synced.1].get(self.node.0 as usize % 3)?.query(query).ok()
    }

    fn later(&self, chore: Chore) {
        let reach = self.sim.reach_at(self.node);
        self.sim.spawn(async move { _ = reach.run(chore.run(&reach)).await });
    }

    async fn pause(&self) {
        _ = self.sim.wait(Some(self.node), Duration::ZERO).result().await;
    }

    fn is_overdue(&self) -> bool {
        self.sim.state().member(self.node).clock > self.deadline
    }
}
