//! Draws the faults of a seed, and injects them.
//!
//! | fault of the plan | with whole members |
//! |---|---|
//! | partition, isolate, clog, slow links | connections are silent or slow; those between peers end after three seconds of silence |
//! | crash, crash all | the process is killed, or the power fails; the member starts when the fault is over |
//! | crash soon, torn | the power fails during an operation of the disk |
//! | transfer | the member stops in order, as for an upgrade |
//! | pause | the process freezes |
//! | slow, slow disk | the steps of its workers take longer |
//! | eio | one operation of the disk fails |
//! | full | the disk has 10 MiB left, or nothing |
//! | clock jump | the time of day is wrong by seconds or hours, until the fault is over |
//! | wipe | the member starts from a copy of its directory that is as old as the fault is long, or a new member replaces it |
//!
//! A third of the seeds have a single fault that lasts up to minutes, which is when availability is judged. In a third
//! of the others the power of all members fails, and one of them starts slowly.

use crate::availability::LIMIT;
use crate::cluster::{Cluster, Loss, Node};
use futures_util::future::join_all;
use quorate_base::{Dice, NodeId};
use quorate_env::Instant;
use quorate_sim::faults::{Fault, Strike, Target};
use quorate_sim::oracles::Violation;
use quorate_sim::swarm::{Plan, Sabotage};
use quorate_sim::trace::{ClockFault, DiskFault, What};
use quorate_workloads::Injected;
use quorate_workloads::journal::Journal;
use std::cell::RefCell;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::RwLock;
use tokio::time::{sleep, sleep_until};

/// The most faults of a seed. Whole members need seconds to recover from each.
const MOST_FAULTS: u64 = 12;
/// The time without other faults before and after a member forgets. Meanwhile the other replicas get what it had.
const QUIET: Duration = Duration::from_secs(5);

/// The plan of a seed.
pub fn plan(seed: u64, nodes: u64, forgets: bool) -> Plan {
    let (mut plan, mut dice) =
        (Plan::draw(seed, nodes, Sabotage::None), Dice::new(seed ^ 0x5eed_0004));
    (plan.burst, plan.chaos) = (dice.between(1, 2), plan.chaos.min(Duration::from_secs(12)));
    plan.schedule.retain(|strike| {
        use Fault::{Drift, LateTimers, Misdirect, Rot, Stop, Transfer, Wipe};
        let is_absent = matches!(
            strike.fault,
            Drift { .. } | Stop { .. } | LateTimers { .. } | Rot { .. } | Misdirect { .. }
        );
        let is_rare = matches!(strike.fault, Transfer { .. }) && dice.below(6) > 0;
        !is_absent
            && !is_rare
            && strike.at < plan.chaos
            && (forgets || !matches!(strike.fault, Wipe { .. }))
    });
    for strike in &mut plan.schedule {
        if let Fault::Jump { micros, .. } = &mut strike.fault {
            *micros *= [1, 20, 3_600][dice.below(3) as usize];
        }
    }
    let (most, node) = (dice.between(1, MOST_FAULTS) as usize, NodeId(dice.between(1, nodes)));
    while plan.schedule.len() > most {
        plan.schedule.remove(dice.below(plan.schedule.len() as u64) as usize);
    }
    if dice.below(3) == 0 {
        let target = if dice.below(3) == 0 { Target::Node(node) } else { Target::Leader(node) };
        let fault = match dice.below(6) {
            3 if forgets => Fault::Wipe { target: Target::Node(node) },
            0 => Fault::Crash { target, power: dice.below(2) == 0, again: 0 },
            1 => Fault::Isolate { target, hears: dice.below(2) == 0, speaks: false },
            2 => Fault::Isolate { target, hears: false, speaks: true },
            _ => Fault::Pause { target },
        };
        let lasts = LIMIT
            + Duration::from_secs(if dice.below(30) == 0 { dice.between(60, 150) } else { 4 });
        let at = Duration::from_millis(dice.between(500, 2_000));
        (plan.schedule, plan.chaos) = (vec![Strike { at, lasts, fault }], at + lasts);
    } else if dice.below(3) == 0 {
        let at = plan.chaos.mul_f64(dice.between(10, 70) as f64 / 100.0);
        let slow = Fault::Slow { target: Target::Node(node), factor: 500 };
        for (millis, fault) in [(300, Fault::CrashAll { power: true }), (2_000, slow)] {
            plan.schedule.push(Strike { at, lasts: Duration::from_millis(millis), fault });
        }
        plan.schedule.sort_by_key(|strike| strike.at);
    }
    plan
}

pub struct Nemesis<'a> {
    cluster: &'a Cluster,
    journal: &'a Journal,
    /// The end of the faults.
    end: Instant,
    /// A member forgets only while no other fault goes on.
    alone: RwLock<()>,
    injected: RefCell<Injected>,
}

impl Nemesis<'_> {
    /// Injects the faults of the plan, and ends them.
    pub async fn run(cluster: &Cluster, journal: &Journal) -> Injected {
        let (Cluster { plan, world, nodes, .. }, begun) = (cluster, Instant::now());
        let nemesis = Nemesis {
            cluster,
            journal,
            end: begun + plan.chaos,
            alone: RwLock::new(()),
            injected: RefCell::default(),
        };
        world.network.set_rates(Some(plan.rates.clone()));
        let strikes = plan.schedule.iter().filter(|strike| strike.at < plan.chaos);
        tokio::join!(
            join_all(strikes.map(|strike| nemesis.strike(strike, begun))),
            sleep_until(nemesis.end)
        );
        world.network.set_rates(None);
        nodes.iter().for_each(|node| node.computer.disks.heal());
        world.recorder.note(0, What::Peace);
        nemesis.injected.take()
    }

    async fn strike(&self, strike: &Strike, begun: Instant) {
        sleep_until(begun + strike.at).await;
        let mut dice = self.cluster.world.dice(u64::MAX, Instant::now());
        if let Fault::Wipe { target } = strike.fault {
            let node = self.resolve(target, &mut dice);
            return match self.cluster.loss {
                Some(Loss::Disk) => self.replace(node).await,
                _ => self.forget(node, strike.lasts).await,
            };
        }
        let _shared = self.alone.read().await;
        let over = sleep_until(self.end.min(Instant::now() + strike.lasts));
        match strike.fault {
            Fault::Partition { side, one_way } => {
                let (ones, others): (Vec<_>, Vec<_>) =
                    self.nodes().partition(|it| side >> (it.computer.node - 1) & 1 == 1);
                let impaired = if ones.len() < others.len() { &ones } else { &others };
                self.cut((&ones, &others, !one_way), impaired, over).await;
            }
            Fault::Isolate { target, hears, speaks } => {
                self.isolate(self.resolve(target, &mut dice), (hears, speaks), over).await
            }
            Fault::Clog { target } => {
                self.isolate(self.resolve(target, &mut dice), (false, true), over).await
            }
            Fault::Crash { target, power, .. } => {
                self.hold(&[self.resolve(target, &mut dice)], Some(power), over).await
            }
            Fault::CrashAll { power } => {
                self.hold(&self.nodes().collect::<Vec<_>>(), Some(power), over).await
            }
            Fault::Transfer { to, .. } => {
                self.hold(&[self.resolve(Target::Leader(to), &mut dice)], None, over).await
            }
            Fault::Jump { target, micros } => {
                self.step_clock(self.resolve(target, &mut dice), micros, over).await
            }
            _ => self.impair(&strike.fault, &mut dice, over).await,
        }
    }

    /// Injects a fault of one process or its disk.
    async fn impair(&self, fault: &Fault, dice: &mut Dice, over: impl Future<Output = ()>) {
        use Fault::{CrashSoon, Eio, Full, Pause, Slow, SlowDisk, SlowLinks, Torn};
        let (Pause { target }
        | Slow { target, .. }
        | SlowDisk { target, .. }
        | SlowLinks { target, .. }
        | CrashSoon { target, .. }
        | Torn { target, .. }
        | Eio { target, .. }
        | Full { target }) = *fault
        else {
            return;
        };
        let (node, network) = (self.resolve(target, dice), &self.cluster.world.network);
        let (_impaired, computer, process) =
            (node.health.impair(), &node.computer, node.process.borrow().clone());
        node.may_fail.set(
            node.may_fail.get() || matches!(fault, CrashSoon { .. } | Torn { .. } | Eio { .. }),
        );
        let (counted, what) = match *fault {
            Pause { .. } => {
                process.freeze(1);
                ("pauses", What::Pause)
            }
            Slow { factor, .. } | SlowDisk { factor, .. } => {
                computer.slowness.store(factor, Relaxed);
                ("slow nodes", What::Slow { factor })
            }
            SlowLinks { factor, .. } => {
                network.set_slowness(computer.node, factor);
                ("slow links", What::Note)
            }
            CrashSoon { effects, .. } | Torn { effects, .. } => {
                computer.disks.doom(dice, effects.max(1));
                ("torn writes", What::Disk(DiskFault::Torn))
            }
            Eio { op, after, .. } => {
                computer.disks.pick(dice).fail_next(op, after);
                ("failed disks", What::Disk(DiskFault::Eio))
            }
            _ => {
                let free = [0, 10 << 20][dice.below(2) as usize];
                node.may_fail.set(node.may_fail.get() || free == 0);
                computer.disks.fill(free);
                ("full disks", What::Disk(DiskFault::Full(true)))
            }
        };
        self.note(node, counted, what);
        over.await;
        let recorder = &self.cluster.world.recorder;
        match fault {
            Pause { .. } => {
                process.freeze(-1);
                recorder.note(computer.node, What::Resume);
            }
            Slow { .. } | SlowDisk { .. } => {
                computer.slowness.store(1, Relaxed);
                recorder.note(computer.node, What::Slow { factor: 1 });
            }
            SlowLinks { .. } => network.set_slowness(computer.node, 1),
            _ => {
                computer.disks.heal();
                recorder.note(computer.node, What::Disk(DiskFault::Full(false)));
            }
        }
    }

    fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.cluster.nodes.iter().map(|node| &**node)
    }

    fn resolve(&self, target: Target, dice: &mut Dice) -> &Node {
        let node = match target {
            Target::Node(node) => node.0,
            Target::Leader(otherwise) => {
                self.cluster.world.recorder.leader(dice).unwrap_or(otherwise.0)
            }
        };
        &self.cluster.nodes[node as usize - 1]
    }

    fn note(&self, node: &Node, counted: &'static str, what: What) {
        self.cluster.world.recorder.count(counted, 1);
        self.cluster.world.recorder.add(node.computer.node, what, 0, || counted.to_owned());
    }

    async fn cut(
        &self,
        (from, to, is_mutual): (&[&Node], &[&Node], bool),
        impaired: &[&Node],
        over: impl Future,
    ) {
        let pairs =
            from.iter().flat_map(|from| to.iter().map(|to| (from.computer.node, to.computer.node)));
        let directions: Vec<_> =
            pairs.clone().chain(pairs.filter(|_| is_mutual).map(|(from, to)| (to, from))).collect();
        let _impaired: Vec<_> = impaired.iter().map(|node| node.health.impair()).collect();
        self.cluster.world.recorder.count("partitions", 1);
        self.cluster.world.network.cut(&directions, true);
        over.await;
        self.cluster.world.network.cut(&directions, false);
    }

    async fn isolate(&self, node: &Node, (hears, speaks): (bool, bool), over: impl Future) {
        let (others, begun): (Vec<_>, _) = (
            self.nodes().filter(|it| !std::ptr::eq(*it, node)).collect(),
            self.journal.begun().elapsed(),
        );
        let sides = if speaks {
            (&others[..], &[node][..], false)
        } else {
            (&[node][..], &others[..], !hears)
        };
        self.cut(sides, &[node], over).await;
        if self.cluster.plan.schedule.len() == 1 {
            let time = begun..self.journal.begun().elapsed();
            self.injected.borrow_mut().isolations.push((format!("n{}", node.computer.node), time));
        }
    }

    /// Ends processes, and keeps their members from starting. Without `power` they stop in order.
    async fn hold(&self, nodes: &[&Node], power: Option<bool>, over: impl Future) {
        let _impaired: Vec<_> = nodes.iter().map(|node| node.health.impair()).collect();
        for node in nodes {
            node.holds.update(|holds| holds + 1);
            self.note(node, if power.is_some() { "crashes" } else { "orderly stops" }, What::Note);
            match power {
                Some(power) => node.process.borrow().kill(power),
                None => node.stop.borrow().notify_one(),
            }
        }
        over.await;
        nodes.iter().for_each(|node| node.holds.update(|holds| holds - 1));
    }

    async fn step_clock(&self, node: &Node, micros: i64, over: impl Future) {
        self.injected.borrow_mut().clock_error += Duration::from_micros(micros.unsigned_abs());
        let step = |micros| {
            node.computer.clock_error.fetch_add(micros, Relaxed);
            self.note(node, "steps of clocks", What::Clock(ClockFault::Jump(micros)));
        };
        // A member with a wrong clock may refuse what depends on the time of day.
        let _impaired = node.health.impair();
        step(micros);
        over.await;
        step(-micros);
    }

    async fn replace(&self, node: &Node) {
        let _alone = self.alone.write().await;
        // The keyspaces of the member lack a replica until they have moved.
        let _impaired = node.health.impair();
        sleep(QUIET).await;
        self.hold(&[node], Some(false), async {
            match self.cluster.replace(node).await {
                Ok(true) => self.note(node, "replaced members", What::Disk(DiskFault::Wiped)),
                Ok(false) => self.note(node, "refused removals", What::Note),
                Err(why) => self.cluster.world.recorder.fail(Violation::new("liveness", why)),
            }
        })
        .await;
        sleep(2 * QUIET).await;
    }

    async fn forget(&self, node: &Node, age: Duration) {
        let copy = node.computer.disks.copy();
        let _alone = self.alone.write().await;
        sleep(age.max(QUIET)).await;
        let _impaired = node.health.impair();
        self.hold(&[node], Some(false), async {
            node.computer.disks.put_back(copy);
            self.note(node, "older copies", What::Disk(DiskFault::Wiped));
        })
        .await;
        self.injected.borrow_mut().has_forgotten = true;
        sleep(QUIET).await;
        // A leader of Raft never sends entries again that a follower has acknowledged. Only new leaders repair the
        // member.
        for other in self.nodes().filter(|it| !std::ptr::eq(*it, node)) {
            let process = other.process.borrow().clone();
            self.hold(&[other], None, async {
                while !process.has_ended() {
                    sleep(QUIET / 50).await;
                }
            })
            .await;
            sleep(QUIET / 5).await;
        }
    }
}
