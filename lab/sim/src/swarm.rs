//! The plan of a run: each seed draws its own subset of the faults, its own rates and its own limits.
//!
//! With all faults on all the time, a bug that needs one of them to be absent is never found (Groce et al., "Swarm
//! Testing", ISSTA 2012). For example, a leader that is always deposed never fills its pipeline. So each fault is on in
//! a part of the seeds, and small limits are drawn in all sizes.

use crate::faults::{Draw, Fault, Strike};
use crate::latency::Latency;
use crate::network::{Rates, System};
use quorate_base::Dice;
use std::time::Duration;

/// A deliberate bug, to test that the oracles find it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sabotage {
    /// No bug: the shipped behaviour.
    None,
    /// The host reports writes as durable when it has only requested them.
    ReleaseEarly,
    /// Syncs of the disk succeed without effect.
    IgnoreSyncs,
    /// The applier does not recognise duplicates of an operation.
    SkipDedup,
    /// Members answer linearizable reads without a read index.
    SkipReadIndex,
    /// A member that restarts with an empty disk votes without asking for admission.
    SkipAdmission,
    /// The second member applies some puts differently.
    Misapply,
}

/// Everything that is drawn before a run begins. Equal plans give equal runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The seed of all random numbers.
    pub seed: u64,
    /// A deliberate bug.
    pub sabotage: Sabotage,
    /// The number of machines, numbered from 1.
    pub nodes: u64,
    /// The number of members that the cluster begins with. The other machines join later.
    pub founders: u64,
    /// Members are added and removed while faults happen.
    pub changes: bool,
    /// Membership changes must pass the product's strict checks.
    pub strict: bool,
    /// Leaders promote learners that have caught up. Otherwise the operator does, without checking that.
    pub promotes: bool,
    /// Disks of members are lost for good, and the operator replaces those members.
    pub losses: bool,
    /// The length of the phase with faults.
    pub chaos: Duration,
    /// The rates of message faults.
    pub rates: Rates,
    /// The distribution of message delays.
    pub latency: Latency,
    /// Whether message delays have a bound that protocols may rely on.
    pub system: System,
    /// All other faults, by time.
    pub schedule: Vec<Strike>,
    /// The chance, in a million, that a leader is hit soon after its election.
    pub churn: u32,
    /// The greatest difference between the clocks at the beginning.
    pub offset: Duration,
    /// The longest time between an input and the turn that processes it, in microseconds. 0 for none.
    pub turn_us: u64,
    /// The greatest factor on the time that disk operations take. Each member draws its own from 1 to this.
    pub slow_disk: u64,
    /// The mean time between the commit and the application of an entry, in microseconds.
    pub apply_us: u64,
    /// The number of entries between two syncs of the state.
    pub sync_every: u64,
    /// The number of entries that the log keeps behind a synced state.
    pub catchup: u64,
    /// The most bytes of one append message.
    pub append_bytes: usize,
    /// The most append messages in flight.
    pub inflight: usize,
    /// The most bytes of log entries in memory.
    pub cached_bytes: usize,
    /// The bytes of one chunk of a state.
    pub chunk_bytes: usize,
    /// The bytes of a log segment.
    pub segment_bytes: u64,
    /// The number of clients.
    pub clients: u64,
    /// The most bytes of a payload. Long payloads are torn by crashes, short ones fill pipelines.
    pub value_bytes: u64,
    /// The mean time between two operations of a client, in microseconds.
    pub think_us: u64,
    /// The most proposals in one operation.
    pub burst: u64,
    /// Clients use leases.
    pub leases: bool,
    /// Some keys are guarded by a lock that clients acquire and lose.
    pub guards: bool,
    /// The most keyspaces at one time, besides the default one.
    pub keyspaces: u64,
    /// The mean time between two changes of the keyspaces.
    pub keyspace_pause: Duration,
    /// Keyspaces get read replicas, and clients read with bounded staleness.
    pub read_replicas: bool,
}

/// The least time without a leader before a member campaigns.
pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(1_000);
/// The time between heartbeats.
pub const HEARTBEAT: Duration = Duration::from_millis(100);

impl Plan {
    /// The plan of a seed, with 6 to 20 seconds of faults.
    pub fn draw(seed: u64, nodes: u64, sabotage: Sabotage) -> Plan {
        let mut dice = Dice::new(seed ^ 0x5eed_0000 ^ nodes << 56);
        let chaos = Duration::from_millis(dice.between(6_000, 20_000));
        Plan::draw_for(dice, seed, nodes, sabotage, chaos)
    }

    /// The plan of a seed with a given length of the phase with faults.
    pub fn lasting(seed: u64, nodes: u64, sabotage: Sabotage, chaos: Duration) -> Plan {
        let dice = Dice::new(seed ^ 0x5eed_0001 ^ nodes << 56);
        Plan::draw_for(dice, seed, nodes, sabotage, chaos)
    }

    fn draw_for(
        mut dice: Dice,
        seed: u64,
        nodes: u64,
        sabotage: Sabotage,
        chaos: Duration,
    ) -> Plan {
        let power = dice.below(4) > 0;
        let schedule = Draw { dice: &mut dice, nodes, chaos, power }.schedule();
        let dice = &mut dice;
        let churn = if dice.below(3) == 0 { dice.between(100_000, 900_000) as u32 } else { 0 };
        // New leaders that send one small append at a time: only then are old entries replicated alone.
        let slowly = churn > 0 && dice.below(2) == 0;
        let skewed = dice.below(3) == 0;
        Plan {
            seed,
            sabotage,
            nodes,
            founders: nodes,
            changes: false,
            strict: false,
            promotes: true,
            losses: false,
            chaos,
            rates: Rates {
                loss: rate(dice, 150_000),
                doubled: rate(dice, 100_000),
                late: rate(dice, 30_000),
                corrupt: rate(dice, 20_000),
                capacity: if dice.below(6) == 0 { dice.between(4, 60) as u32 } else { 0 },
            },
            latency: latency(dice),
            system: System::Asynchronous,
            schedule,
            churn,
            offset: Duration::from_micros(if skewed { dice.below(5_000_000) } else { 0 }),
            turn_us: [0, 0, 50, 300][dice.below(4) as usize],
            slow_disk: [1, 1, 5, 50][dice.below(4) as usize],
            apply_us: [50, 500, 5_000, 60_000][dice.below(4) as usize],
            sync_every: small(dice, 60),
            catchup: small(dice, 40),
            append_bytes: if slowly { 64 } else { dice.between(64, 4_000) as usize },
            inflight: if slowly { 1 } else { dice.between(1, 8) as usize },
            cached_bytes: dice.between(1_000, 60_000) as usize,
            chunk_bytes: dice.between(100, 3_000) as usize,
            segment_bytes: 4_096 * dice.between(1, 6),
            clients: dice.between(2, 5),
            value_bytes: [100, 1_000, 4_000][dice.below(3) as usize],
            think_us: [50_000, 150_000, 400_000][dice.below(3) as usize],
            burst: 5,
            leases: true,
            guards: false,
            keyspaces: 0,
            read_replicas: false,
            keyspace_pause: Duration::from_millis(200),
        }
    }

    /// The same run, with membership changes. Faults that lose data are removed from the schedule: how many members may
    /// lose data depends on the current voters, which change all the time. (The operator of whole servers knows the
    /// voters, and takes disks away itself.)
    pub fn changing(mut self) -> Plan {
        let mut dice = Dice::new(self.seed ^ 0x5eed_0002);
        self.founders = dice.between(1, self.nodes);
        self.changes = true;
        self.strict = dice.below(2) == 0;
        self.promotes = dice.below(3) > 0;
        self.losses = dice.below(4) > 0;
        self.schedule.retain(|strike| !strike.fault.loses_data());
        self
    }

    /// The same run, with keyspaces that are created, moved and deleted. Faults that lose data are removed from the schedule, because a keyspace may have one
    /// member only.
    pub fn with_keyspaces(mut self, most: u64) -> Plan {
        self.keyspaces = most;
        self.schedule.retain(|strike| !strike.fault.loses_data());
        self
    }

    /// The plan of a seed for whole servers with at most 1, 3 or 20 keyspaces at a time. A single keyspace moves so often that messages of copies that are gone
    /// still arrive when their members keep it again.
    ///
    /// The odd seeds above 100 have read replicas. The first hundred seeds are those in which the mutants of moves must be found.
    pub fn crowded(seed: u64, nodes: u64) -> Plan {
        let most = [1, 3, 20][seed as usize % 3];
        let mut plan = Plan::draw(seed, nodes, Sabotage::None).with_keyspaces(most);
        plan.read_replicas = seed >= 100 && seed % 2 == 1;
        if most == 1 {
            plan.keyspace_pause /= 5;
            plan.rates.late *= 5;
        }
        plan
    }

    /// The plan of a seed for whole servers that join and leave. One to five of the machines are members at first, and
    /// each machine is a member at most once.
    pub fn moving(seed: u64, machines: u64) -> Plan {
        let plan = Plan::draw(seed, machines, Sabotage::None).changing();
        let founders = 1 + (plan.founders - 1) % (machines / 2).clamp(1, 5);
        Plan { founders, ..plan }.with_early_crashes()
    }

    /// The same run, with members that crash soon after they started: in some seeds their state is never synced before,
    /// and in some the power of all members fails a few times.
    fn with_early_crashes(mut self) -> Plan {
        let mut dice = Dice::new(self.seed ^ 0x5eed_0003);
        if dice.below(3) == 0 {
            self.sync_every = 200;
        }
        if dice.below(2) == 0 {
            for _ in 0..dice.between(1, 4) {
                let at = Duration::from_micros(dice.below(self.chaos.as_micros() as u64));
                let (lasts, fault) = (Duration::ZERO, Fault::CrashAll { power: true });
                self.schedule.push(Strike { at, lasts, fault });
            }
            self.schedule.sort_by_key(|strike| strike.at);
        }
        self
    }

    /// A run without faults, for measurements and for scenarios with faults of their own.
    pub fn calm(seed: u64, nodes: u64, lasts: Duration) -> Plan {
        Plan {
            rates: Rates::NONE,
            latency: Latency::Triangle { half: 250 },
            schedule: Vec::new(),
            churn: 0,
            offset: Duration::ZERO,
            turn_us: 0,
            slow_disk: 1,
            apply_us: 100,
            sync_every: 1_000,
            catchup: 5_000,
            append_bytes: 64 << 10,
            inflight: 16,
            cached_bytes: 8 << 20,
            chunk_bytes: 32 << 10,
            segment_bytes: 128 << 10,
            clients: 0,
            value_bytes: 100,
            ..Plan::lasting(seed, nodes, Sabotage::None, lasts)
        }
    }
}

fn latency(dice: &mut Dice) -> Latency {
    let typical = [100, 500, 2_000, 20_000][dice.below(4) as usize];
    match dice.below(8) {
        0 => Latency::Fixed(typical),
        1 => Latency::Uniform(typical / 2, typical * 2),
        2 => Latency::Exponential { mean: typical },
        3 => Latency::LogNormal { median: typical, sigma: dice.between(300, 1_500) as u32 },
        _ => Latency::Triangle { half: typical },
    }
}

/// A number up to `most`. Most seeds draw one of the smallest, so that small limits are reached often.
fn small(dice: &mut Dice, most: u64) -> u64 {
    let most = if dice.below(3) > 0 { 4 } else { most };
    dice.between(1, most)
}

/// A rate: zero in half of the seeds, otherwise up to `most`. Small and large rates are equally likely.
fn rate(dice: &mut Dice, most: u32) -> u32 {
    if dice.below(2) == 0 {
        return 0;
    }
    let most = most >> dice.below(4);
    dice.between(1, u64::from(most)) as u32
}
