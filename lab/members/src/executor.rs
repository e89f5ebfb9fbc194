//! Runs the tasks of all machines on one thread.
//!
//! The order among the tasks that are ready depends only on the seed, the task and the time. It does not depend on the order in which they were
//! woken, which tokio leaves to chance in places.

use crate::machine::{Process, Surroundings, Thread};
use crate::recorder::lock;
use quorate_env::{Instant, Job};
use quorate_sim::oracles::Violation;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

/// So many steps without a pause mean that a task never waits.
const BUSY_STEPS: u64 = 1_000_000;

thread_local! {
    /// The tasks that were spawned since the last step. The flag marks the main task of a thread.
    static SPAWNED: RefCell<Vec<(Arc<Thread>, Job, bool)>> = const { RefCell::new(Vec::new()) };
}

/// Adds a task to the executor of this thread.
pub fn spawn(thread: Arc<Thread>, job: Job, is_main: bool) {
    thread.process.world().wakes.change(|_| {});
    SPAWNED.with_borrow_mut(|spawned| spawned.push((thread, job, is_main)));
}

/// What has happened since the last step.
#[derive(Default)]
pub struct Wakes(Mutex<News>);

#[derive(Default)]
struct News {
    woken: Vec<u64>,
    /// A thread has ended, or a process is no longer frozen.
    have_threads_changed: bool,
    /// Wakes the executor, while it waits.
    executor: Option<Waker>,
}

impl Wakes {
    fn change(&self, change: impl FnOnce(&mut News)) {
        let mut news = lock(&self.0);
        change(&mut news);
        news.executor.take().into_iter().for_each(Waker::wake);
    }

    /// Lets the executor look for tasks that must end or may go on.
    pub fn threads_changed(&self) {
        self.change(|news| news.have_threads_changed = true);
    }
}

struct TaskWaker(u64, Arc<Wakes>);

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.1.change(|news| news.woken.push(self.0));
    }
}

struct Task {
    thread: Arc<Thread>,
    job: Job,
    is_main: bool,
    waker: Waker,
}

impl Task {
    /// What a task owns may use its machine when it is dropped.
    fn end(self) {
        quorate_env::enter(self.thread, || drop(self.job));
    }
}

struct Executor<'a> {
    world: &'a Surroundings,
    tasks: BTreeMap<u64, Task>,
    /// The tasks that are ready, after their places in the order.
    ready: BTreeSet<(u64, u64)>,
    /// The tasks that are ready in frozen processes.
    frozen: BTreeSet<u64>,
    spawned: u64,
    steps: u64,
    /// The time of the last step, and the number of the first step at that time.
    moment: (Instant, u64),
}

/// Runs all tasks until `main` ends or a property is violated. Returns the number of steps.
pub async fn run(world: &Surroundings, process: Arc<Process>, main: Job) -> u64 {
    process.start_thread(main);
    let (tasks, ready, frozen) = Default::default();
    let mut executor =
        Executor { world, tasks, ready, frozen, spawned: 0, steps: 0, moment: (Instant::now(), 0) };
    let mut guarded = |context: &mut Context<'_>| {
        catch_unwind(AssertUnwindSafe(|| executor.poll(context))).unwrap_or_else(|panic| {
            let text = panic
                .downcast_ref::<String>()
                .map(String::as_str)
                .or(panic.downcast_ref::<&str>().copied());
            world.recorder.fail(Violation::new("assertion", text.unwrap_or("a panic").to_owned()));
            Poll::Ready(())
        })
    };
    tokio::task::unconstrained(poll_fn(&mut guarded)).await;
    world.recorder.close();
    while executor.take_news(Instant::now()) || !executor.tasks.is_empty() {
        for (_, task) in std::mem::take(&mut executor.tasks) {
            // A lock may be poisoned.
            let _ = catch_unwind(AssertUnwindSafe(|| task.end()));
        }
    }
    executor.steps
}

impl Executor<'_> {
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let now = Instant::now();
        if now != self.moment.0 {
            self.moment = (now, self.steps);
        }
        loop {
            while self.take_news(now) {}
            if !self.tasks.contains_key(&0) || self.world.recorder.has_failed() {
                return Poll::Ready(());
            }
            let Some((_, id)) = self.ready.pop_first() else {
                lock(&self.world.wakes.0).executor = Some(context.waker().clone());
                return Poll::Pending;
            };
            self.step(id);
        }
    }

    /// Adds new and woken tasks, and ends those of ended threads. Returns true if there may be further news.
    fn take_news(&mut self, now: Instant) -> bool {
        let News { mut woken, have_threads_changed, .. } =
            std::mem::take(&mut *lock(&self.world.wakes.0));
        let mut has_ended = have_threads_changed;
        for (thread, job, is_main) in SPAWNED.take() {
            let waker = Arc::new(TaskWaker(self.spawned, self.world.wakes.clone())).into();
            has_ended |= thread.has_ended();
            self.tasks.insert(self.spawned, Task { thread, job, is_main, waker });
            woken.push(self.spawned);
            self.spawned += 1;
        }
        if has_ended {
            woken.extend(std::mem::take(&mut self.frozen));
            let ended: Vec<u64> =
                self.tasks.iter().filter(|it| it.1.thread.has_ended()).map(|it| *it.0).collect();
            ended.iter().filter_map(|id| self.tasks.remove(id)).for_each(Task::end);
        }
        self.ready.extend(woken.into_iter().map(|id| (self.world.dice(id, now).next_u64(), id)));
        has_ended
    }

    fn step(&mut self, id: u64) {
        let Some(Task { thread, job, waker, .. }) = self.tasks.get_mut(&id) else { return };
        if thread.process.is_frozen() {
            self.frozen.insert(id);
            return;
        }
        self.steps += 1;
        let node = thread.process.computer.node;
        assert!(self.steps - self.moment.1 < BUSY_STEPS, "a task of machine {node} never waits");
        self.world.recorder.enter(node);
        let polled = quorate_env::enter(thread.clone(), || {
            job.as_mut().poll(&mut Context::from_waker(waker))
        });
        thread.process.check_power();
        if polled.is_ready() {
            let task = self.tasks.remove(&id).expect("it has just run");
            if task.is_main {
                task.thread.end();
            }
            task.end();
        }
    }
}
