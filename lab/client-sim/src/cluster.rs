//! The simulated machines, the network between them, and their faults.

use std::fmt::{self, Display};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use quorate_base::{Dice, Input, Instant, NodeId};
use quorate_client::{Client, Options};
use quorate_node::Node;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::sleep;

use crate::causal::Job;
use crate::strong::Replica;

/// The number of members. Methods take a member's index, from 0.
pub const MEMBERS: usize = 3;
/// How often the timers of the members are checked.
const TICK: Duration = Duration::from_millis(10);
/// With random faults, so many of a million messages between members are lost.
const LOST_MESSAGES: u32 = 10_000;

/// The simulated cluster; cheap to clone.
#[derive(Clone)]
pub struct Cluster(Arc<Mutex<State>>);

impl fmt::Debug for Cluster {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Cluster")
    }
}

pub(crate) struct State {
    origin: tokio::time::Instant,
    pub dice: Dice,
    pub machines: Vec<Machine>,
    pub has_faults: bool,
    pub answers_to_lose: usize,
    pub trace: Vec<String>,
    /// The names of the causal keyspaces. The first one has the id 1.
    pub causal_keyspaces: Vec<String>,
    causal_jobs: UnboundedSender<Job>,
}

pub(crate) struct Machine {
    /// The member's replica of the keyspace `default`.
    pub strong: Replica,
    /// Counts the crashes. Work that began in an earlier life has no effect.
    pub life: u64,
    is_isolated: bool,
    pub is_disconnected: bool,
    /// Added to the round trip of each call.
    pub latency: Duration,
}

pub(crate) fn node(member: usize) -> NodeId {
    NodeId(member as u64 + 1)
}

pub(crate) fn endpoint(member: usize) -> String {
    format!("member-{member}")
}

impl State {
    pub fn now(&self) -> Instant {
        Instant(0) + self.origin.elapsed()
    }

    pub fn millis(&mut self, least: u64, most: u64) -> Duration {
        Duration::from_millis(self.dice.between(least, most))
    }

    /// How long a sync of a disk takes.
    pub fn sync_time(&mut self) -> Duration {
        self.millis(1, 4)
    }

    /// The receiving member and the delay of a message; `None` if the network loses the message.
    pub fn route(&mut self, from: usize, to: NodeId) -> Option<(usize, Duration)> {
        let to = to.0 as usize - 1;
        let is_cut = self.machines[from].is_isolated || self.machines[to].is_isolated;
        let is_lost = is_cut || self.has_faults && self.dice.chance(LOST_MESSAGES);
        (!is_lost).then(|| (to, self.millis(1, 5)))
    }

    /// Passes a job to the causal replicas.
    pub fn submit(&self, job: Job) {
        // The receiver ends with the program.
        let _ = self.causal_jobs.send(job);
    }

    pub fn note(&mut self, member: usize, what: impl Display) {
        let seconds = self.origin.elapsed().as_secs_f64();
        self.trace.push(format!("{seconds:8.3} s  {}  {what}", endpoint(member)));
    }
}

impl Cluster {
    pub(crate) async fn start(
        seed: u64,
        has_faults: bool,
        causal_jobs: UnboundedSender<Job>,
    ) -> Cluster {
        let machine = |member| Machine {
            strong: Replica::new(node(member)),
            life: 0,
            is_isolated: false,
            is_disconnected: false,
            latency: Duration::ZERO,
        };
        let cluster = Cluster(Arc::new(Mutex::new(State {
            origin: tokio::time::Instant::now(),
            dice: Dice::new(seed),
            machines: (0..MEMBERS).map(machine).collect(),
            has_faults,
            answers_to_lose: 0,
            trace: Vec::new(),
            causal_keyspaces: Vec::new(),
            causal_jobs,
        })));
        cluster.heal();
        tokio::spawn(cluster.clone().fire_timers());
        while cluster.leader().is_none() {
            sleep(TICK).await;
        }
        tokio::spawn(cluster.clone().cause_faults());
        cluster
    }

    /// A new client with the default settings, whose endpoints are `member-0`, `member-1` and `member-2`.
    pub fn client(&self) -> Client {
        let options =
            Options { endpoints: (0..MEMBERS).map(endpoint).collect(), ..Options::default() };
        Client::with_transport(options, Arc::new(self.clone())).expect("there are endpoints")
    }

    /// Creates a causal keyspace with a replica on each member. It serves gets, puts and deletes.
    pub fn create_causal_keyspace(&self, name: &str) {
        self.lock().causal_keyspaces.push(name.to_owned());
    }

    /// The running member that leads in the newest term.
    pub fn leader(&self) -> Option<usize> {
        let state = self.lock();
        let led = |member: usize| Some((state.machines[member].strong.led_term()?, member));
        (0..MEMBERS).filter_map(led).max().map(|(_, member)| member)
    }

    /// Cuts the power of a member. It loses some of the writes that were not synced, and refuses connections.
    pub fn crash(&self, member: usize) {
        let state = &mut *self.lock();
        state.machines[member].life += 1;
        state.machines[member].strong.crash(&mut state.dice);
        state.note(member, "crashes");
    }

    /// Cuts a member off from the other members. Clients still reach it.
    pub fn isolate(&self, member: usize) {
        let mut state = self.lock();
        state.machines[member].is_isolated = true;
        state.note(member, "is cut off from the other members");
    }

    /// Cuts a member off from the clients.
    pub fn disconnect(&self, member: usize) {
        let mut state = self.lock();
        state.machines[member].is_disconnected = true;
        state.note(member, "is cut off from the clients");
    }

    /// Makes each call to a member take this much longer.
    pub fn set_latency(&self, member: usize, latency: Duration) {
        self.lock().machines[member].latency = latency;
    }

    /// Loses the answers to the next writes, after a member has served them. The connection breaks, or it stays silent.
    pub fn lose_answers_to_writes(&self, count: usize) {
        self.lock().answers_to_lose = count;
    }

    /// Starts the crashed members and repairs all cuts.
    pub fn heal(&self) {
        let state = &mut *self.lock();
        for member in 0..MEMBERS {
            let (now, machine) = (state.now(), &mut state.machines[member]);
            let was_cut = machine.is_isolated || machine.is_disconnected;
            (machine.is_isolated, machine.is_disconnected) = (false, false);
            if machine.strong.process.is_none() {
                machine.strong.start(machine.life, Dice::new(state.dice.next_u64()), now);
                state.note(member, "starts");
            }
            if was_cut {
                state.note(member, "is connected again");
            }
        }
    }

    /// Heals the cluster and ends the random faults, so that the program can check the final state.
    pub fn end_faults(&self) {
        self.lock().has_faults = false;
        self.heal();
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("an assertion inside a member has failed")
    }

    /// Gives an input to a member, and schedules the messages and the sync that result from it.
    pub(crate) fn feed(&self, member: usize, input: Input<Node>) {
        let state = &mut *self.lock();
        let (now, machine) = (state.now(), &mut state.machines[member]);
        let (life, effects) = (machine.life, machine.strong.feed(now, input));
        if effects.has_installed {
            state.note(member, "installs a snapshot");
        }
        if effects.has_written {
            self.after(state.sync_time(), move |cluster| {
                let mut state = cluster.lock();
                let machine = &mut state.machines[member];
                let durable = (machine.life == life).then(|| machine.strong.sync()).flatten();
                drop(state);
                durable.into_iter().for_each(|ticket| cluster.feed(member, Input::Durable(ticket)));
            });
        }
        for (to, message) in effects.sends {
            let Some((to, delay)) = state.route(member, to) else { continue };
            let input = Input::Received { from: node(member), message };
            self.after(delay, move |cluster| cluster.feed(to, input));
        }
    }

    pub(crate) fn after(&self, delay: Duration, act: impl FnOnce(&Cluster) + Send + 'static) {
        let cluster = self.clone();
        tokio::spawn(async move {
            sleep(delay).await;
            act(&cluster);
        });
    }

    async fn fire_timers(self) {
        loop {
            sleep(TICK).await;
            self.lock().submit(Job::Tick);
            for member in 0..MEMBERS {
                let now = self.lock().now();
                let due = self.lock().machines[member].strong.next_timeout();
                if due.is_some_and(|due| due <= now) {
                    self.feed(member, Input::Timeout);
                }
            }
        }
    }

    /// Causes one fault after the other. The pauses are short, because most programs are.
    async fn cause_faults(self) {
        loop {
            let (pause, length, victim, kind) = {
                let mut state = self.lock();
                let victim = state.dice.below(MEMBERS as u64) as usize;
                (state.millis(10, 500), state.millis(50, 2_500), victim, state.dice.below(8))
            };
            sleep(pause).await;
            if !self.lock().has_faults {
                return;
            }
            match kind {
                0 => (0..MEMBERS).for_each(|member| self.crash(member)),
                1 => self.crash(self.leader().unwrap_or(victim)),
                2 => self.isolate(self.leader().unwrap_or(victim)),
                3 | 4 => self.crash(victim),
                5 | 6 => self.isolate(victim),
                _ => self.disconnect(victim),
            }
            sleep(length).await;
            if self.lock().has_faults {
                self.heal();
            }
        }
    }
}
