//! Computers, their processes and threads. A thread is the [`Machine`] of its tasks.

use crate::executor::{self, Wakes};
use crate::files::{Disks, ProcessFiles};
use crate::network::Network;
use crate::recorder::{Recorder, lock};
use quorate_base::Dice;
use quorate_env::fs::Files;
use quorate_env::net::{Connecting, Port};
use quorate_env::{Instant, Job, Machine};
use quorate_sim::swarm::Plan;
use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// The time of day at which every world begins: in the year 2030.
const FIRST_DAY: Duration = Duration::from_secs(1_900_000_000);

/// What all computers of a world share.
pub struct Surroundings {
    pub recorder: Arc<Recorder>,
    pub network: Arc<Network>,
    pub wakes: Arc<Wakes>,
    seed: u64,
    /// The mean time of a piece of blocking work, in microseconds.
    work_us: u64,
    /// The number of processes and threads so far.
    started: AtomicU64,
}

impl Surroundings {
    pub fn new(plan: &Plan, keeps_events: bool) -> Arc<Surroundings> {
        let recorder = Arc::new(Recorder::new(plan, keeps_events));
        let network = Arc::new(Network::new(plan, recorder.clone()));
        let (seed, work_us) = (plan.seed, plan.apply_us.min(5_000));
        Arc::new(Surroundings {
            recorder,
            network,
            wakes: Arc::default(),
            seed,
            work_us,
            started: 0.into(),
        })
    }

    /// Random numbers that depend on nothing but the seed, a label and a time.
    pub fn dice(&self, label: u64, at: Instant) -> Dice {
        self.recorder.dice(self.seed ^ label << 32, at)
    }

    fn number(&self) -> u64 {
        self.started.fetch_add(1, Relaxed)
    }
}

/// A computer with its disks and its clock. The clients have number 0.
pub struct Computer {
    pub node: u64,
    pub disks: Disks,
    /// The error of its time of day, in microseconds.
    pub clock_error: AtomicI64,
    /// The factor on the time of its blocking work.
    pub slowness: AtomicU64,
    world: Arc<Surroundings>,
}

impl Computer {
    pub fn new(world: &Arc<Surroundings>, node: u64) -> Arc<Computer> {
        let disks = Disks::new(world.seed ^ node << 48);
        Arc::new(Computer {
            node,
            disks,
            clock_error: 0.into(),
            slowness: 1.into(),
            world: world.clone(),
        })
    }

    /// Starts a process without threads.
    pub fn boot(self: &Arc<Computer>) -> Arc<Process> {
        self.world.network.set_power(self.node, true);
        let dice = Mutex::new(self.world.dice(self.world.number(), Instant::now()).fork(1));
        let (is_alive, freezes) = (Arc::new(true.into()), 0.into());
        Arc::new(Process { computer: self.clone(), is_alive, freezes, dice, ended: Notify::new() })
    }
}

/// A process.
pub struct Process {
    pub computer: Arc<Computer>,
    is_alive: Arc<AtomicBool>,
    /// The number of faults that freeze it.
    freezes: AtomicI64,
    dice: Mutex<Dice>,
    ended: Notify,
}

impl Process {
    pub fn world(&self) -> &Surroundings {
        &self.computer.world
    }

    /// Starts a thread.
    pub fn start_thread(self: &Arc<Process>, main: Job) {
        executor::spawn(self.thread(), main, true);
    }

    /// A thread without tasks.
    pub fn thread(self: &Arc<Process>) -> Arc<Thread> {
        let (process, id) = (self.clone(), self.world().number());
        Arc::new_cyclic(|me| Thread { process, id, has_ended: false.into(), me: me.clone() })
    }

    /// Ends the process at once. With `power`, its computer loses what was not synced, and is silent until the next
    /// process starts.
    pub fn kill(&self, power: bool) {
        if self.is_alive.swap(false, Relaxed) {
            self.world().network.set_power(self.computer.node, !power);
            self.computer.disks.restart(power);
            self.world().recorder.crashed(self.computer.node, power);
            self.world().wakes.threads_changed();
            self.ended.notify_one();
        }
    }

    /// Ends the process if the power has failed during an operation of a disk.
    pub fn check_power(&self) {
        if self.computer.disks.has_lost_power() {
            self.kill(true);
        }
    }

    /// Waits until the process has ended.
    pub async fn ended(&self) {
        self.ended.notified().await;
    }

    /// Adds 1 to the number of faults that freeze it, or -1.
    pub fn freeze(&self, change: i64) {
        self.freezes.fetch_add(change, Relaxed);
        self.world().wakes.threads_changed();
    }

    pub fn has_ended(&self) -> bool {
        !self.is_alive.load(Relaxed)
    }

    pub fn is_frozen(&self) -> bool {
        self.freezes.load(Relaxed) > 0
    }
}

/// A thread of a process.
pub struct Thread {
    pub process: Arc<Process>,
    id: u64,
    has_ended: AtomicBool,
    me: Weak<Thread>,
}

impl Thread {
    /// Ends all its tasks.
    pub fn end(&self) {
        self.has_ended.store(true, Relaxed);
        self.process.world().wakes.threads_changed();
    }

    pub fn has_ended(&self) -> bool {
        self.has_ended.load(Relaxed) || self.process.has_ended()
    }
}

impl Machine for Thread {
    fn time_of_day(&self) -> Duration {
        let exact = FIRST_DAY + self.process.world().recorder.elapsed();
        Duration::from_micros(
            (exact.as_micros() as i64 + self.process.computer.clock_error.load(Relaxed)) as u64,
        )
    }

    fn random(&self) -> u64 {
        lock(&self.process.dice).next_u64()
    }

    fn files(&self) -> Arc<dyn Files> {
        Arc::new(ProcessFiles {
            disks: self.process.computer.disks.clone(),
            is_alive: self.process.is_alive.clone(),
        })
    }

    fn listen(&self, address: &str) -> io::Result<Arc<dyn Port>> {
        self.process.world().network.listen(address)
    }

    fn connect(&self, address: &str) -> Connecting {
        Box::pin(
            self.process
                .world()
                .network
                .clone()
                .connect(self.process.computer.node, address.to_owned()),
        )
    }

    fn spawn(&self, task: Job) {
        executor::spawn(self.me.upgrade().expect("the caller has it"), task, false);
    }

    fn start_thread(&self, main: Job) {
        self.process.start_thread(main);
    }

    fn thread_id(&self) -> u64 {
        self.id
    }

    /// Timers have whole milliseconds. Shorter work takes one at random, so that the mean is right.
    fn work_time(&self) -> Duration {
        let (world, computer) = (self.process.world(), &self.process.computer);
        let mut dice = world.dice(self.id, Instant::now()).fork(2);
        let micros = dice.below(2 * world.work_us * computer.slowness.load(Relaxed) + 1);
        Duration::from_millis((micros + dice.below(1_000)) / 1_000)
    }
}
