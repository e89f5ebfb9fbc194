//! Ledgers of four and of seven replicas, with as many liars as they tolerate, while the roster changes.

use crate::world::{World, append};
use crate::{founded, holds, key, roster};
use quorate_base::{Dice, Input, NodeId};
use quorate_ledger::liar::Liar;
use quorate_ledger::{
    Checkpoint, Error, Event, MAX_APPEND_BYTES, MAX_ENTRY_BYTES, Message, Operation, Reader, Roster,
};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The token of a barrier is this plus the size that it must reach.
const BARRIERS: u64 = 1 << 32;

/// The clients of a ledger, and what they have seen.
struct Story {
    world: World,
    liars: Vec<u64>,
    /// Each append, with its index once that is known. Its token is its position.
    appends: Vec<(Operation, Option<u64>)>,
    /// The newest checkpoint that any honest replica has shown.
    newest: Checkpoint,
    next_roster: Option<Roster>,
}

impl Story {
    fn new(seed: u64) -> Story {
        let replicas = if seed % 8 == 7 { 7 } else { 4 };
        let mut world = World::new(founded("audit", replicas), replicas + 1, seed);
        // The first replica is the first primary.
        let first = 1 + world.dice.below(2);
        let (liars, kind) = (Vec::from_iter(first..first + (replicas - 1) / 3), seed % 4);
        let liars = if kind == 0 { Vec::new() } else { liars };
        let liar = |id: &u64| (*id, Liar::new(NodeId(*id), Dice::new(seed)));
        let mut lying = BTreeMap::from_iter(liars.iter().map(liar));
        world.tamper = Box::new(move |from, message, (policy, to)| match lying.get_mut(&from) {
            Some(_) if kind == 1 => None,
            Some(liar) if kind == 2 => liar.lie(policy, &key(from), NodeId(to), message),
            _ => Some(message.encode()),
        });
        for liar in liars.iter().filter(|_| kind == 3) {
            world.processes[*liar as usize - 1].side = Some(0);
            world.add(*liar, Some(1));
        }
        // The last replica is replaced, and the one before it gets a new key.
        let next = (1..replicas - 1).map(|id| (id, id));
        let next =
            roster(next.chain([(replicas - 1, 99 + replicas), (replicas + 1, replicas + 1)]));
        let (newest, next_roster) =
            (world.policy.epoch().start.clone(), world.dice.chance(500_000).then_some(next));
        Story { world, liars, appends: Vec::new(), newest, next_roster }
    }

    fn is_honest(&self, process: usize) -> bool {
        !self.liars.contains(&self.world.processes[process].id)
    }

    fn any_process(&mut self) -> usize {
        self.world.dice.below(self.world.processes.len() as u64) as usize
    }

    fn send(&mut self, token: usize) {
        let process = self.any_process();
        self.world.perform(process, token as u64, self.appends[token].0.clone());
    }

    /// The honest operators approve the next roster. The liars approve one in which they have all keys.
    fn approve(&mut self) {
        for process in 0..self.world.processes.len() {
            let taken_over = || roster((1..=4).map(|id| (id, 100 + id)));
            let roster =
                if self.is_honest(process) { self.next_roster.clone() } else { Some(taken_over()) };
            if let Some(roster) =
                roster.filter(|_| self.world.replica(process).policy().epoch().number == 0)
            {
                self.world.perform(
                    process,
                    u64::MAX,
                    Operation::Approve { nonce: [0; 16], roster },
                );
            }
        }
    }

    fn pass(&mut self, millis: u64) -> Result<(), String> {
        self.world.pass(millis);
        for (process, event) in std::mem::take(&mut self.world.events) {
            match event {
                _ if !self.is_honest(process) => {}
                Event::Done { token, index } if token < BARRIERS => {
                    self.check_append(process, token, index)?
                }
                Event::Done { token, index } if token < u64::MAX => {
                    holds(index >= token - BARRIERS, || {
                        format!("a barrier ends at {index} entries")
                    })?
                }
                Event::Stopped(why) => return Err(format!("an honest replica stops: {why}")),
                _ => {}
            }
        }
        (0..self.world.processes.len()).try_for_each(|process| self.check_history(process))
    }

    fn check_append(&mut self, process: usize, token: u64, index: u64) -> Result<(), String> {
        let proof = self.world.reader(process).proof(index).map_err(|it| it.to_string())?;
        self.world.replica(process).policy().check_proof(&proof).map_err(|it| it.to_string())?;
        let first = *self.appends[token as usize].1.get_or_insert(index);
        holds(first == index && proof.entry == format!("{token}/0"), || {
            format!("{token} is at {first}: {proof}")
        })
    }

    fn check_history(&mut self, process: usize) -> Result<(), String> {
        let policy = self.world.replica(process).policy();
        let is_wanted =
            policy.epoch().number == 0 || Some(&policy.epoch().roster) == self.next_roster.as_ref();
        holds(is_wanted, || "the roster is one that no quorum has approved".into())?;
        let shown = self.world.checkpoint(process).filter(|_| self.is_honest(process));
        if shown.is_some_and(|it| it.size >= self.newest.size && it != self.newest) {
            let grown = self.world.growth(process, self.newest.size);
            let (note, proof) = grown.map_err(|it| it.to_string())?;
            self.newest =
                policy.check_growth(&self.newest, &note, &proof).map_err(|it| it.to_string())?;
        }
        Ok(())
    }

    fn fail(&mut self) {
        let (process, dice) = (self.any_process(), &mut self.world.dice);
        match dice.below(24) {
            0 => (0..self.world.processes.len()).for_each(|it| self.world.restart(it, false)),
            kind @ 1..4 => self.world.restart(process, kind == 1),
            4 => self.world.cut = Some(self.world.processes[process].id),
            5 => self.world.cut = None,
            6..9 => self.world.loss = [0, 0, 50_000, 400_000][dice.below(4) as usize],
            _ => {}
        }
    }

    /// Whether each honest replica of the last roster shows the same ledger, with each entry once.
    fn has_ended(&self) -> bool {
        let roster = self.next_roster.as_ref().unwrap_or(&self.world.policy.epoch().roster);
        let mut keepers = (0..self.world.processes.len()).filter(|process| {
            self.is_honest(*process)
                && roster.keys().contains_key(&NodeId(self.world.processes[*process].id))
        });
        self.appends.iter().all(|it| it.1.is_some())
            && self.newest.size == 2 * self.appends.len() as u64
            && keepers.all(|process| {
                self.world.replica(process).policy().epoch().roster == *roster
                    && self.world.checkpoint(process).as_ref() == Some(&self.newest)
            })
    }
}

pub fn liars(seed: u64) -> Result<(), String> {
    let mut story = Story::new(seed);
    for token in 0..40 {
        story.appends.push((append(token as u64, [0, 1].map(|it| format!("{token}/{it}"))), None));
        (0..=token % 2).for_each(|_| story.send(token));
        let (process, nonce) = (story.any_process(), [token as u8; 16]);
        story.world.perform(process, BARRIERS + story.newest.size, Operation::Barrier { nonce });
        if token % 10 == 9 {
            story.approve();
        }
        let millis = story.world.dice.below(120);
        story.pass(millis)?;
        story.fail();
    }
    (story.world.cut, story.world.loss) = (None, 0);
    for _ in 0..120 {
        story.approve();
        let open = (0..40).filter(|token| story.appends[*token].1.is_none());
        open.collect::<Vec<_>>().into_iter().for_each(|token| story.send(token));
        story.pass(500)?;
        if story.has_ended() {
            return Ok(());
        }
    }
    let open = story.appends.iter().filter(|it| it.1.is_none()).count();
    Err(format!(
        "after a minute without faults, {open} appends are open at size {}",
        story.newest.size
    ))
}

/// All that the replicas of one ledger say changes nothing in another ledger with the same keys.
pub fn other_ledger(seed: u64) -> Result<(), String> {
    let (mut one, said) =
        (World::new(founded("one", 4), 4, seed), Rc::new(RefCell::new(Vec::new())));
    let heard = said.clone();
    one.tamper = Box::new(move |from, message, _| {
        said.borrow_mut().push((NodeId(from), message.clone()));
        Some(message.encode())
    });
    one.perform(0, 0, append(0, ["entry"]));
    one.pass(100);
    assert_eq!(one.events, [(0, Event::Done { token: 0, index: 0 })]);
    let mut other = World::new(founded("other", 4), 4, seed);
    for (from, message) in heard.take() {
        other.feed(3, Input::Received { from, message });
    }
    other.pass(100);
    holds(other.reader(3).block(1) == Ok(None), || "the other ledger has the entry".into())
}

#[test]
fn a_silent_primary_delays_an_append_for_about_a_second() {
    let mut world = World::new(founded("audit", 4), 4, 1);
    world.cut = Some(1);
    world.perform(2, 5, append(0, ["entry"]));
    world.pass(1_300);
    assert_eq!(world.events, [(2, Event::Done { token: 5, index: 0 })]);
    assert_eq!(world.replica(2).view(), Some((1, NodeId(2))));
}

/// A quiet ledger gets its checkpoint although all signatures were lost once.
pub fn lost_signatures(seed: u64) -> Result<(), String> {
    let mut world = World::new(founded("audit", 4), 4, seed);
    world.tamper = Box::new(|_, it, _| (!matches!(it, Message::Signed(_))).then(|| it.encode()));
    world.perform(0, 0, append(0, ["entry"]));
    world.pass(100);
    assert_eq!(world.events, []);
    world.tamper = Box::new(|_, it, _| Some(it.encode()));
    world.pass(300);
    holds(world.events == [(0, Event::Done { token: 0, index: 0 })], || "no answer".into())
}

#[test]
fn a_replica_that_was_away_fetches_many_pages_and_then_votes() {
    let mut world = World::new(founded("audit", 4), 4, 1);
    world.cut = Some(4);
    for token in 0..24 {
        world.perform(0, token, append(token, vec![vec![token as u8; MAX_ENTRY_BYTES]; 2]));
        world.pass(40);
    }
    world.cut = None;
    world.pass(1_000);
    world.cut = Some(2);
    world.perform(3, 99, append(99, ["last"]));
    world.pass(100);
    assert_eq!(world.events.last(), Some(&(3, Event::Done { token: 99, index: 48 })));
    assert_eq!(world.reader(3).entries(3..4, 1).unwrap(), [vec![1; MAX_ENTRY_BYTES]]);
}

#[test]
fn refusals_name_their_limits() {
    let mut world = World::new(founded("audit", 4), 5, 1);
    let large = |count| append(0, vec![vec![0; MAX_ENTRY_BYTES - 3]; count]);
    let mut refusal = |process, operation| {
        world.perform(process, 0, operation);
        match world.events.pop() {
            Some((_, Event::Refused { why, .. })) => why.to_string(),
            _ => String::new(),
        }
    };
    assert!(refusal(0, large(0)).contains("needs an entry"));
    assert!(
        refusal(0, append(0, [vec![0; 65_536]])).contains("65536 bytes, and the limit is 65535")
    );
    assert!(refusal(0, large(5)).contains(&format!("the limit is {MAX_APPEND_BYTES}")));
    assert!(refusal(4, large(1)).contains("not in the roster"));
    let refusals = BTreeMap::from_iter((0..64).map(|count| (refusal(0, large(4)), count)));
    assert_eq!(Vec::from_iter(refusals.values()), [&62, &63], "{refusals:?}");
    let early = Reader::new(world.replica(4).published().0).proof(0);
    assert!(matches!(early, Err(Error::Unavailable(_) | Error::Invalid(_))), "{early:?}");
}

#[test]
fn a_replica_waits_for_its_new_key() {
    let mut world = World::new(founded("audit", 4), 4, 1);
    let next = roster([(1, 1), (2, 2), (3, 3), (4, 200)]);
    (0..3).for_each(|it| {
        world.perform(it, 0, Operation::Approve { nonce: [0; 16], roster: next.clone() })
    });
    world.pass(500);
    assert!(world.replica(3).lacks_key() && world.replica(3).view().is_none());
    world.feed(3, Input::Request(quorate_ledger::Request::Key(key(200))));
    world.cut = Some(2);
    world.perform(3, 7, append(7, ["entry"]));
    world.pass(500);
    assert_eq!(world.events.last(), Some(&(3, Event::Done { token: 7, index: 0 })));
}

#[test]
fn a_replica_without_its_key_comes_back_with_the_next_epoch() {
    let mut world = World::new(founded("audit", 4), 4, 1);
    for key in [200, 4] {
        let roster = roster([(1, 1), (2, 2), (3, 3), (4, key)]);
        let approval = Operation::Approve { nonce: [key as u8; 16], roster };
        (0..3).for_each(|it| world.perform(it, 0, approval.clone()));
        world.pass(1_000);
        assert_eq!(world.replica(3).lacks_key(), key == 200);
    }
    world.cut = Some(2);
    world.perform(3, 7, append(7, ["entry"]));
    world.pass(500);
    assert_eq!(world.events.last(), Some(&(3, Event::Done { token: 7, index: 0 })));
}

#[test]
fn a_replica_that_starts_alone_can_prove_its_entries() {
    let mut world = World::new(founded("audit", 4), 4, 1);
    world.perform(0, 0, append(0, ["entry"]));
    world.pass(300);
    world.cut = Some(1);
    for _ in 0..10 {
        world.restart(0, false);
        world.pass(10);
        assert_eq!(world.reader(0).proof(0).unwrap().entry, "entry");
    }
}
