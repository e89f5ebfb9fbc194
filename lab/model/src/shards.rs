//! Transactions over shards in the model checker: the shipped coordinator against the shipped state of two shards.
//!
//! Each of two transactions writes one key in each shard, provided that a key of the other transaction does not exist. So at most one of them may be applied.
//!
//! A coordinator is deterministic, so its state is the list of the results that it has received. The model runs its future again from the start to learn the
//! next calls. Each coordinator may crash at any moment, and its calls under way may still arrive. A shard restarts from its engine before every step.

use crate::fingerprint::fingerprint;
use crate::{Model, Violation, Visit};
use bytes::Bytes;
use quorate_shard::{Call, Chore, Cluster, Error, Goal, Lost, Memory, Mover, Request, execute};
use quorate_store::shard::{self, Codec, Decision, Reply};
use quorate_store::{
    Action, Answer, Applier, Command, Compare, CompareResult, CompareTarget, Engine, KeyRange,
    MemEngine, MemView, OpId, Options, Put, Range, ShardMap, Txn, TxnOp, View,
};
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::ops::ControlFlow;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

type Results = Vec<Result<Reply, Lost>>;

/// The bounds of an exploration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ShardBounds {
    /// How often a shard asks a home about an intent, at any moment.
    pub inquiries: u8,
    /// How many calls end without a reply. Each of them may still arrive later.
    pub timeouts: u8,
    /// A coordinator begins no further attempt after this many rounds of calls.
    pub rounds: usize,
}

impl ShardBounds {
    /// One attempt of each transaction, and one inquiry.
    pub const SMALL: ShardBounds = ShardBounds { inquiries: 1, timeouts: 0, rounds: 0 };
}

/// The model. It remembers the steps of shards that it has computed.
pub struct Shards {
    bounds: ShardBounds,
    /// For each transaction, a key in its own shard and one in the other shard.
    keys: [[Bytes; 2]; 2],
    known: RefCell<HashMap<(u128, shard::Step), (Rc<Store>, Reply)>>,
}

struct Store {
    engine: MemEngine,
    view: View<MemView>,
    print: u128,
}

impl Store {
    fn of(mut applier: Applier<MemEngine>) -> Store {
        let view = applier.publish().expect("in memory").view;
        applier.engine_mut().request_sync();
        let keys = view.range(&Range { range: KeyRange::all(), ..Range::default() });
        let print = fingerprint(format!("{:?}{keys:?}", view.shard()).as_bytes());
        // Later intents get their serials from the index.
        Store { print: print ^ u128::from(view.applied().0), engine: applier.into_engine(), view }
    }
}

#[derive(Clone, Debug)]
enum Work {
    Setup,
    Transaction(usize),
    Chore(Chore),
    /// Calls whose sender has crashed or given up.
    Orphans,
}

#[derive(Clone, Debug)]
struct Task {
    work: Work,
    /// The results of the finished rounds.
    rounds: Vec<Results>,
    /// The calls of the present round, with the results so far.
    calls: Vec<(u64, Call, Option<Result<Reply, Lost>>)>,
    print: u128,
}

/// The shards, the running coordinators and chores, and what the clients were told.
#[derive(Clone)]
pub struct State {
    stores: [Rc<Store>; 2],
    /// Sorted by their fingerprints.
    tasks: Vec<Rc<Task>>,
    /// For each transaction, whether it was applied, once its client knows that.
    told: [Option<bool>; 2],
    spent: (u8, u8),
}

/// A step. Tasks, calls, shards and intents are named by their indexes.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    /// A call of a task reaches its shard, and the task gets the reply.
    Deliver(usize, usize),
    /// A task gives a call up.
    Timeout(usize, usize),
    /// The coordinator of a transaction crashes.
    Crash(usize),
    /// A shard begins to resolve an intent.
    Inquire(usize, usize),
}

/// Gives a coordinator the results that it has received, and notes what it does after them.
struct Replay<'a> {
    rounds: &'a [Results],
    most: usize,
    next: Cell<usize>,
    memory: RefCell<Memory>,
    calls: RefCell<Vec<(u64, Call)>>,
    chores: RefCell<Vec<Chore>>,
}

impl Cluster for Replay<'_> {
    fn groups(&self) -> Vec<u64> {
        vec![0, 1]
    }

    fn memory<T>(&self, work: impl FnOnce(&mut Memory) -> T) -> T {
        work(&mut self.memory.borrow_mut())
    }

    async fn call(&self, calls: Vec<(u64, Call)>) -> Results {
        if let Some(results) = self.rounds.get(self.next.replace(self.next.get() + 1)) {
            self.chores.take();
            return results.clone();
        }
        self.calls.replace(calls);
        std::future::pending().await
    }

    fn later(&self, chore: Chore) {
        self.chores.borrow_mut().push(chore);
    }

    async fn pause(&self) {}

    fn is_overdue(&self) -> bool {
        self.next.get() > self.most
    }
}

impl State {
    fn add(&mut self, mut task: Task) {
        let mut bytes = format!("{:?}", task.work).into_bytes();
        let put =
            |result: &Result<Reply, Lost>| result.as_ref().ok().map_or(vec![255], Codec::encode);
        bytes.extend(task.rounds.iter().flatten().flat_map(put));
        for (group, call, result) in &task.calls {
            bytes.extend(result.as_ref().map_or_else(|| (*group, call.clone()).encode(), put));
        }
        task.print = fingerprint(&bytes);
        self.tasks.insert(self.tasks.partition_point(|it| it.print < task.print), Rc::new(task));
    }

    fn orphan(&mut self, group: u64, call: Call) {
        let calls = vec![(group, call, None)];
        self.add(Task { work: Work::Orphans, rounds: Vec::new(), calls, print: 0 });
    }

    /// True if a key exists, or if a committed intent will write it.
    fn has(&self, key: &Bytes) -> bool {
        let writes = |change: &TxnOp| matches!(change, TxnOp::Put(put) if put.key == key);
        (0..).zip(&self.stores).any(|(group, store)| {
            let is_pending = store.view.intents().any(|intent| {
                match self.stores[intent.holder.home as usize].view.decision(intent.holder.id) {
                    Some(Decision::Committed(shares, _)) => intent
                        .share(group, shares)
                        .is_some_and(|share| intent.changes(share).iter().any(writes)),
                    Some(Decision::Aborted(_)) | None => false,
                }
            });
            let range = Range { range: KeyRange::single(key.clone()), ..Range::default() };
            is_pending || store.view.range(&range).expect("in memory").count > 0
        })
    }
}

impl Shards {
    /// The model with these bounds.
    pub fn new(bounds: ShardBounds) -> Shards {
        let key = |name: &str, shard| {
            let mut keys = (0..).map(|number| Bytes::from(format!("{name}{number}")));
            keys.find(|key| ShardMap::of(2).owner(key) == shard).expect("each shard has keys")
        };
        let keys = [[key("a", 0), key("a", 1)], [key("b", 1), key("b", 0)]];
        Shards { bounds, keys, known: RefCell::default() }
    }

    /// Runs a transaction, and returns whether it was applied if the coordinator knows that.
    async fn transact(&self, cluster: &Replay<'_>, number: usize) -> Option<bool> {
        let range = KeyRange::single(self.keys[1 - number][0].clone());
        let absent =
            Compare { range, result: CompareResult::Equal, target: CompareTarget::Version(0) };
        let put = |key| TxnOp::Put(Put { key, ..Put::default() });
        let success = self.keys[number].clone().map(put).into();
        let txn = Txn { compares: vec![absent], success, failure: Vec::new() };
        cluster.memory.replace(Memory::new(1 + number as u64));
        cluster.memory(|memory| memory.learn(&Arc::new(ShardMap::of(2))));
        match execute(cluster, &Request { txn, ..Request::default() }).await {
            Ok(outcome) => Some(matches!(outcome.answer, Answer::Txn { succeeded: true, .. })),
            Err(Error::Unknown(_)) => None,
            Err(Error::Refused(_) | Error::Unsupported(_) | Error::Unavailable(_)) => Some(false),
        }
    }

    /// Runs some work up to its next calls or its end.
    fn advance(&self, state: &mut State, work: Work, rounds: Vec<Results>) {
        let (memory, calls, chores) = Default::default();
        let replay = Replay {
            rounds: &rounds,
            most: self.bounds.rounds,
            next: Cell::new(0),
            memory,
            calls,
            chores,
        };
        let future = async {
            match &work {
                Work::Setup => {
                    let goal = Goal { shards: 2, generation: 0, groups: vec![0, 1], page_keys: 1 };
                    Mover::default().advance(&replay, &goal).await.expect("nothing fails yet");
                }
                Work::Transaction(number) => {
                    state.told[*number] = self.transact(&replay, *number).await
                }
                Work::Chore(chore) => chore.clone().run(&replay).await,
                Work::Orphans => {}
            }
        };
        let polled = pin!(future).poll(&mut Context::from_waker(Waker::noop()));
        let (calls, chores) = (replay.calls.take(), replay.chores.take());
        chores.into_iter().for_each(|chore| self.advance(state, Work::Chore(chore), Vec::new()));
        if polled == Poll::Pending {
            let calls = calls.into_iter().map(|(group, call)| (group, call, None)).collect();
            self.resume(state, Task { work, rounds, calls, print: 0 });
        }
    }

    /// Lets a task continue if it has all results of its round.
    fn resume(&self, state: &mut State, mut task: Task) {
        let Some(results) = task.calls.iter().map(|(.., result)| result.clone()).collect() else {
            return state.add(task);
        };
        task.rounds.push(results);
        self.advance(state, task.work, task.rounds);
    }

    fn serve(&self, store: &mut Rc<Store>, call: &Call) -> Reply {
        let step = match call {
            Call::Step(step) => step,
            Call::Query(query) | Call::Poll(query) => {
                return store.view.query(query).expect("in memory");
            }
            Call::Await(id, _) if store.view.shard().intent(*id).is_some() => {
                return Reply::Changed;
            }
            Call::Await(..) | Call::Lead(_) => return Reply::Done,
        };
        let apply = || {
            let mut applier =
                Applier::open(store.engine.clone(), Options::default()).expect("readable");
            let command = Command::new(OpId::default(), Action::Shard(vec![step.clone()]));
            let outcome = applier.apply(applier.applied().0 + 1, 1, Some(&command));
            let Ok(Answer::Shard(mut replies)) = outcome.expect("in memory").expect("new").result
            else {
                panic!("steps have replies");
            };
            let next = Store::of(applier);
            // A step without effect is left out of the log, so that it makes no further states.
            let is_same = (next.view.shard(), next.view.revision())
                == (store.view.shard(), store.view.revision());
            (if is_same { store.clone() } else { Rc::new(next) }, replies.remove(0))
        };
        let (next, reply) = self
            .known
            .borrow_mut()
            .entry((store.print, step.clone()))
            .or_insert_with(apply)
            .clone();
        *store = next;
        reply
    }

    fn steps(&self, state: &State) -> Vec<Step> {
        let mut steps = Vec::new();
        for (at, task) in state.tasks.iter().enumerate() {
            for call in (0..task.calls.len()).filter(|call| task.calls[*call].2.is_none()) {
                steps.push(Step::Deliver(at, call));
                let may_end =
                    state.spent.1 < self.bounds.timeouts && !matches!(task.work, Work::Orphans);
                steps.extend(may_end.then_some(Step::Timeout(at, call)));
            }
            // Any other task that never gets its next step is as good as crashed.
            steps.extend(matches!(task.work, Work::Transaction(_)).then_some(Step::Crash(at)));
        }
        for (at, store) in
            state.stores.iter().enumerate().filter(|_| state.spent.0 < self.bounds.inquiries)
        {
            steps.extend((0..store.view.intents().count()).map(|intent| Step::Inquire(at, intent)));
        }
        steps
    }
}

impl Model for Shards {
    type State = State;
    type Step = Step;

    fn first(&self) -> State {
        let empty = || Applier::open(MemEngine::new(), Options::default()).expect("empty");
        let stores = [(); 2].map(|()| Rc::new(Store::of(empty())));
        let mut state = State { stores, tasks: Vec::new(), told: [None; 2], spent: (0, 0) };
        self.advance(&mut state, Work::Setup, Vec::new());
        while let Some(step) = self.steps(&state).first() {
            self.take(&mut state, *step).expect("steps do not fail");
        }
        (0..2).for_each(|number| self.advance(&mut state, Work::Transaction(number), Vec::new()));
        state
    }

    fn expand(&self, state: &State, visit: &mut Visit<'_, Self>) -> ControlFlow<()> {
        self.steps(state).into_iter().try_for_each(|step| {
            let mut next = state.clone();
            let taken = self.take(&mut next, step);
            visit(step, taken.map(|()| next))
        })
    }

    fn take(&self, state: &mut State, step: Step) -> Result<(), Violation> {
        match step {
            Step::Deliver(at, call) | Step::Timeout(at, call) => {
                let mut task = Task::clone(&state.tasks.remove(at));
                let (group, call, result) = &mut task.calls[call];
                *result = Some(if matches!(step, Step::Deliver(..)) {
                    Ok(self.serve(&mut state.stores[*group as usize], call))
                } else {
                    state.spent.1 += 1;
                    state.orphan(*group, call.clone());
                    Err(Lost::Unknown(String::new()))
                });
                self.resume(state, task);
            }
            Step::Crash(at) => {
                let calls = state.tasks.remove(at).calls.clone().into_iter();
                calls
                    .filter(|it| it.2.is_none())
                    .for_each(|(group, call, _)| state.orphan(group, call));
            }
            Step::Inquire(at, intent) => {
                let (group, holder) =
                    (at as u64, state.stores[at].view.shard().intents[intent].holder);
                state.spent.0 += 1;
                self.advance(state, Work::Chore(Chore::Resolve { group, holder }), Vec::new());
            }
        }
        Ok(())
    }

    fn check(&self, state: &State) -> Result<(), Violation> {
        let found = self.keys.each_ref().map(|keys| keys.each_ref().map(|key| state.has(key)));
        let property = if found.iter().any(|[one, other]| one != other) {
            "all-or-nothing"
        } else if found[0][0] && found[1][0] {
            "strictly-serializable"
        } else if (0..2).any(|at| state.told[at].is_some_and(|told| told != found[at][0])) {
            "applied-once"
        } else {
            return Ok(());
        };
        Err(Violation { property, detail: format!("written: {found:?}, told: {:?}", state.told) })
    }

    fn fingerprint(&self, state: &State) -> u128 {
        let prints =
            state.stores.iter().map(|it| it.print).chain(state.tasks.iter().map(|it| it.print));
        let mut bytes: Vec<u8> = prints.flat_map(u128::to_le_bytes).collect();
        bytes.extend(state.told.map(|told| told.map_or(2, u8::from)));
        bytes.extend([state.spent.0, state.spent.1]);
        fingerprint(&bytes)
    }

    fn tell(&self, state: &State, step: Step) -> String {
        let call = |at: usize, call: usize| {
            let (group, call, _) = &state.tasks[at].calls[call];
            format!("shard {group}: {call:?}")
        };
        match step {
            Step::Deliver(at, number) => call(at, number),
            Step::Timeout(at, number) => format!("no reply of {}", call(at, number)),
            Step::Crash(at) => format!("the coordinator of {:?} crashes", state.tasks[at].work),
            Step::Inquire(at, intent) => format!("shard {at} resolves its intent {intent}"),
        }
    }

    fn describe(&self, state: &State) -> String {
        format!("{:?}", state.stores.each_ref().map(|store| store.view.shard()))
    }

    fn limit(&self) -> u64 {
        100_000_000
    }
}
