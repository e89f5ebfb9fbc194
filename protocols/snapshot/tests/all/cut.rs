//! A simulated cluster that follows the rules of cuts: Raft groups whose replicas lag, a leaderless keyspace, sessions that change members, calls between
//! members, restarts and installed snapshots. Each write knows the writes that it depends on, as the credit of a transfer depends on its debit.

use quorate_base::{Dice, Instant};
use quorate_snapshot::cut::{Holds, KnownCut, Pins};
use std::collections::BTreeSet;

const MEMBERS: usize = 3;
/// The number of Raft groups. As the number of a keyspace, it stands for the leaderless one.
const GROUPS: usize = 3;
const SEEDS: u64 = 400;
const NOW: Instant = Instant(0);

type Writes = BTreeSet<usize>;
type Law = (&'static str, fn(u64) -> Result<(), String>);

const LAWS: &[Law] = &[
    ("cuts-are-consistent", |seed| run(seed, true).map(drop)),
    ("held-cuts-can-be-read", |seed| match run(seed, false)? {
        (_, 0) => Ok(()),
        (_, lost) => Err(format!("{lost} cuts were lost without a fault")),
    }),
];

#[derive(Clone, Copy)]
enum Entry {
    Write(usize),
    Record(u64),
    Hold(u64, u64),
    Release(u64, u64),
}

struct Member {
    known: KnownCut,
    holds: Holds,
    /// For each Raft group, the number of applied entries, and that number at each cut.
    groups: Vec<(usize, Pins<usize>)>,
    /// The leaderless replica, which is on disk.
    writes: Writes,
    pins: Pins<Writes>,
}

/// A session, or a message: what its sender has seen, and the cut that it carries.
#[derive(Clone, Default)]
struct Carrier {
    seen: Writes,
    cut: u64,
}

struct World {
    dice: Dice,
    logs: Vec<Vec<Entry>>,
    members: Vec<Member>,
    /// For each write, the writes that it depends on.
    causes: Vec<Writes>,
    /// The held cuts, each with its reader and the number of writes before it began.
    held: Vec<(u64, u64, usize)>,
}

fn recorded(log: &[Entry]) -> u64 {
    let cut = |entry: &Entry| match *entry {
        Entry::Record(cut) | Entry::Hold(cut, _) | Entry::Release(cut, _) => cut,
        Entry::Write(_) => 0,
    };
    log.iter().map(cut).max().unwrap_or(0)
}

fn writes(log: &[Entry]) -> impl Iterator<Item = usize> + '_ {
    log.iter().filter_map(|entry| if let Entry::Write(id) = entry { Some(*id) } else { None })
}

impl Member {
    fn new(stored: u64, writes: Writes, groups: Vec<(usize, Pins<usize>)>) -> Member {
        let known = KnownCut::after_restart(stored);
        let (holds, pins) = (Holds::default(), Pins::new(known.0));
        let newest = groups.iter().map(|(_, pins)| pins.recorded()).fold(known.0, u64::max);
        Member { known: KnownCut(newest), holds, groups, writes, pins }
    }

    fn learn(&mut self, cut: u64) {
        self.holds.hear(cut, NOW);
        self.known = self.known.max(KnownCut(cut));
    }

    /// The leaderless replica, after it has recorded the newest cut.
    fn leaderless(&mut self) -> &mut Writes {
        self.pins.record(self.known.0, || self.writes.clone());
        &mut self.writes
    }
}

impl World {
    fn pick(&mut self, count: usize) -> usize {
        self.dice.below(count as u64) as usize
    }

    fn apply(&mut self, at: usize, group: usize) {
        let member = &mut self.members[at];
        for (index, entry) in self.logs[group].iter().enumerate().skip(member.groups[group].0) {
            match *entry {
                Entry::Hold(cut, reader) => member.holds.hold(cut, reader, NOW),
                Entry::Release(cut, reader) => member.holds.release(cut, reader),
                Entry::Write(_) | Entry::Record(_) => {}
            }
            let cut = recorded(&[*entry]);
            member.learn(cut);
            member.groups[group].1.record(cut, || index);
            member.groups[group].0 = index + 1;
        }
    }

    fn commit(&mut self, at: usize, group: usize, entry: Entry) {
        self.logs[group].push(entry);
        self.apply(at, group);
    }

    /// Writes to a keyspace and reads it. Afterwards the carrier has seen both.
    fn serve(&mut self, at: usize, carrier: &mut Carrier) {
        self.members[at].learn(carrier.cut);
        let (keyspace, id) = (self.pick(GROUPS + 1), self.causes.len());
        self.causes.push(carrier.seen.clone());
        if keyspace == GROUPS {
            let replica = self.members[at].leaderless();
            replica.insert(id);
            return carrier.seen.extend(replica.iter());
        }
        let member = &self.members[at];
        if let Some(cut) = member.known.to_record(member.groups[keyspace].1.recorded()) {
            self.commit(at, keyspace, Entry::Record(cut));
        }
        self.commit(at, keyspace, Entry::Write(id));
        carrier.seen.extend(writes(&self.logs[keyspace]));
    }

    /// Begins a cut. Sometimes two readers begin at once, and choose the same number.
    fn begin(&mut self, at: usize) {
        let (cut, before) = (recorded(&self.logs[0]) + 1, self.causes.len());
        for reader in 0..=self.dice.below(2) {
            self.commit(at, 0, Entry::Hold(cut, reader));
            self.held.push((cut, reader, before));
        }
    }

    /// All writes in a cut; `None` if a needed pin is lost.
    fn read(&mut self, cut: u64) -> Option<Writes> {
        let mut all = Writes::new();
        for group in 0..GROUPS {
            let first = self.pick(MEMBERS);
            let pinned = (first..first + MEMBERS).map(|at| at % MEMBERS).find_map(|at| {
                if self.members[at].groups[group].1.recorded() < cut {
                    self.commit(at, group, Entry::Record(cut));
                }
                self.members[at].groups[group].1.at(cut).copied()
            });
            all.extend(writes(&self.logs[group][..pinned?]));
        }
        // One replica acknowledges a write, so the reader needs all of them.
        for member in &mut self.members {
            member.learn(cut);
            member.leaderless();
            all.extend(member.pins.at(cut)?);
        }
        Some(all)
    }

    /// Reads a held cut and releases it. Returns false if it is lost.
    fn check(&mut self, at: usize) -> Result<bool, String> {
        let which = self.pick(self.held.len());
        let (cut, reader, before) = self.held.swap_remove(which);
        let found = self.read(cut);
        self.commit(at, 0, Entry::Release(cut, reader));
        let Some(found) = found else { return Ok(false) };
        if let Some(id) = (0..before).find(|id| !found.contains(id)) {
            return Err(format!(
                "cut {cut} lacks write {id}, which was acknowledged before it began"
            ));
        }
        match found.iter().find(|id| !self.causes[**id].is_subset(&found)) {
            Some(id) => Err(format!("cut {cut} has write {id} without one of its causes")),
            None => Ok(true),
        }
    }

    /// The states of the Raft groups return to what was synced, and all pins are lost.
    fn restart(&mut self, at: usize) {
        let mut groups = Vec::new();
        for group in 0..GROUPS {
            let synced = self.pick(self.members[at].groups[group].0 + 1);
            groups.push((synced, Pins::new(recorded(&self.logs[group][..synced]))));
        }
        let old = &self.members[at];
        self.members[at] = Member::new(old.pins.recorded(), old.writes.clone(), groups);
    }

    fn install(&mut self, at: usize, group: usize) {
        let (member, cut) = (&mut self.members[at], recorded(&self.logs[group]));
        member.learn(cut);
        member.groups[group].0 = self.logs[group].len();
        member.groups[group].1.skip_to(cut);
    }

    fn drop_pins(&mut self, at: usize) {
        let member = &mut self.members[at];
        let held = member.holds.held(NOW);
        member.pins.keep(&held);
        member.groups.iter_mut().for_each(|(_, pins)| pins.keep(&held));
    }
}

/// Runs one world. Returns the numbers of cuts that were read and that were lost.
fn run(seed: u64, has_faults: bool) -> Result<(u32, u32), String> {
    let member = |_| Member::new(0, Writes::new(), vec![(0, Pins::new(0)); GROUPS]);
    let (logs, members) = (vec![Vec::new(); GROUPS], (0..MEMBERS).map(member).collect());
    let (causes, held) = Default::default();
    let mut world = World { dice: Dice::new(seed), logs, members, causes, held };
    let (mut sessions, mut read, mut lost) = (vec![Carrier::default(); 2], 0, 0);
    // The network delays, reorders and repeats calls and replicated writes.
    let (mut calls, mut replicated) = (Vec::<Carrier>::new(), Vec::<Carrier>::new());
    for _ in 0..150 {
        let (at, group) = (world.pick(MEMBERS), world.pick(GROUPS));
        match world.pick(20) {
            0..6 => {
                let session = &mut sessions[world.pick(2)];
                world.serve(at, session);
                let known = world.members[at].known;
                session.cut = known.for_token();
                calls.push(Carrier { seen: session.seen.clone(), cut: known.for_message() });
            }
            6..8 if !calls.is_empty() => {
                let late = world.pick(calls.len().min(4));
                world.serve(at, &mut calls[calls.len() - 1 - late].clone());
            }
            8 => {
                let seen = world.members[at].leaderless().clone();
                replicated.push(Carrier { seen, cut: world.members[at].known.for_message() });
            }
            9 if !replicated.is_empty() => {
                let message = &replicated[world.pick(replicated.len())];
                world.members[at].learn(message.cut);
                world.members[at].leaderless().extend(&message.seen);
            }
            10..12 => world.begin(at),
            12..15 if !world.held.is_empty() => match world.check(at)? {
                true => read += 1,
                false => lost += 1,
            },
            15 => world.apply(at, group),
            16 if has_faults && world.dice.chance(500_000) => world.restart(at),
            17 if has_faults => world.install(at, group),
            _ => world.drop_pins(at),
        }
    }
    Ok((read, lost))
}

#[test]
fn the_laws_hold() {
    for (name, law) in LAWS {
        (0..SEEDS).for_each(|seed| assert_eq!(law(seed), Ok(()), "{name}, seed {seed}"));
    }
}

#[test]
fn faults_lose_some_cuts_and_most_are_read() {
    let counts = (0..50).map(|seed| run(seed, true).unwrap());
    let (read, lost) = counts.fold((0, 0), |all, one| (all.0 + one.0, all.1 + one.1));
    assert!(lost > 0 && read > lost, "{read} read, {lost} lost");
}

quorate_base::test_mutants_by_laws!(quorate_snapshot::mutants::cuts::ALL, LAWS, SEEDS);
