//! Clients that write many keys and check each read against what was acknowledged before the read began.

use super::ORIGIN;
use crate::serial::put;
use bytes::Bytes;
use quorate_base::Dice;
use quorate_eventual::{
    Answer, Ask, Operation, Question, SerialAnswer, SerialOperation, Told, Value,
};
use quorate_ring::{Owners, hashed};
use quorate_sim::oracles::Violation;
use std::collections::BTreeMap;

/// The ids of these clients begin above those of the clients of contended serial keys.
pub const FIRST_ID: u64 = 1 << 32;

/// What clients do with a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Use {
    /// They add 1, 4, 16 and so on. So the sum shows how often each addition counts.
    Counter,
    /// They write the key once, and may delete it after that was acknowledged.
    Plain,
    /// The same with a serial key.
    Serial,
}

/// The most additions to one counter.
const ADDITIONS: u32 = 12;

/// The writes to one key, as sets of bits: bit n stands for the write number n.
#[derive(Clone, Debug)]
pub struct Key {
    pub name: Bytes,
    pub used_as: Use,
    begun: u32,
    acknowledged: u64,
    refused: u64,
    /// The sums that additions were told.
    sums: Vec<i64>,
}

impl Key {
    /// Checks a value that must show the writes in `required`.
    fn check(
        &self,
        value: Option<&Value>,
        required: u64,
        missing: &'static str,
    ) -> Result<(), Violation> {
        let text = value.and_then(|value| value.text(ORIGIN).expect("clients write texts"));
        let fail = |property| Err(Violation::new(property, format!("{self:?} reads as {text:?}")));
        let possible = ((1 << self.begun) - 1) & !self.refused;
        if self.used_as != Use::Counter {
            return match text.is_some() {
                true if required & 2 != 0 => fail("deleted-keys-stay-deleted"),
                true if possible & 1 == 0 => fail("refused-writes-have-no-effect"),
                false if required & 1 != 0 && possible & 2 == 0 => fail(missing),
                _ => Ok(()),
            };
        }
        let number = |text: &Bytes| String::from_utf8_lossy(text).parse().expect("a number");
        let sum: u64 = text.as_ref().map_or(0, number);
        for write in 0..=ADDITIONS {
            match sum >> (2 * write) & 3 {
                count if count > possible >> write & 1 => return fail("counters-are-exact"),
                count if count < required >> write & 1 => return fail(missing),
                _ => {}
            }
        }
        Ok(())
    }

    /// Checks that at most `spare` of these copies lack any one acknowledged write.
    pub fn check_copies(&self, copies: &[Option<Value>], spare: usize) -> Result<(), Violation> {
        let property = "majorities-have-acknowledged-writes";
        for write in (0..self.begun).map(|n| self.acknowledged & 1 << n) {
            let lacks = |copy: &&Option<Value>| self.check(copy.as_ref(), write, property).is_err();
            if copies.iter().filter(lacks).count() > spare {
                return Err(Violation::new(property, format!("{self:?} is stored as {copies:?}")));
            }
        }
        Ok(())
    }

    /// Checks that the additions have one order: of two sums, one includes the other.
    fn check_order(&mut self, sum: i64) -> Result<(), Violation> {
        let has_order = |other: &i64| *other != sum && sum & other == sum.min(*other);
        if !self.sums.iter().all(has_order) {
            return Err(Violation::new("one-order", format!("{self:?} has told the sum {sum}")));
        }
        self.sums.push(sum);
        Ok(())
    }

    /// Checks the value that a replica has at the end.
    pub fn check_final(&self, value: Option<&Value>) -> Result<(), Violation> {
        self.check(value, self.acknowledged, "acknowledged-writes-survive")
    }
}

#[derive(Clone, Copy, Debug)]
enum Open {
    /// The write with this number.
    Write(u32),
    /// A read that must show these writes.
    Read(u64),
}

/// See the module's documentation.
#[derive(Debug)]
pub struct Clients {
    pub keys: Vec<Key>,
    /// R and W are majorities. Otherwise both are 1, and reads of plain keys may be old.
    pub uses_majorities: bool,
    /// The run has no faults, so all owners can reach each other.
    is_calm: bool,
    open: BTreeMap<u64, (usize, Open)>,
    last_id: u64,
}

impl Clients {
    pub fn new(uses_majorities: bool, is_calm: bool) -> Clients {
        let (keys, open) = (Vec::new(), BTreeMap::new());
        Clients { keys, uses_majorities, is_calm, open, last_id: FIRST_ID }
    }

    /// A new key, a recent one, or any.
    fn choose(&mut self, dice: &mut Dice) -> usize {
        let count = self.keys.len() as u64;
        if count > 0 && dice.below(6) > 0 {
            let recent = if dice.below(3) > 0 { count.min(6) } else { count };
            return (count - 1 - dice.below(recent)) as usize;
        }
        let used_as = [Use::Counter, Use::Plain, Use::Plain, Use::Serial][dice.below(4) as usize];
        let name = hashed(format!("k{count}").as_bytes()).into();
        self.keys.push(Key {
            name,
            used_as,
            begun: 0,
            acknowledged: 0,
            refused: 0,
            sums: Vec::new(),
        });
        count as usize
    }

    /// Begins a random request.
    pub fn begin(&mut self, dice: &mut Dice) -> Question {
        let at = self.choose(dice);
        let key = &mut self.keys[at];
        let is_exact = self.uses_majorities || key.used_as == Use::Serial;
        let operation = match (key.used_as, key.begun) {
            (Use::Counter, n) if n < ADDITIONS && dice.below(2) == 0 => {
                Some(Operation::Add(1 << (2 * n)))
            }
            (Use::Counter, _) => None,
            (_, 0) => Some(put("v")),
            (_, 1) if is_exact && key.acknowledged == 1 && dice.below(4) == 0 => {
                Some(Operation::Delete)
            }
            _ => None,
        };
        let open = match operation {
            Some(_) => Open::Write(key.begun),
            None => Open::Read(if is_exact { key.acknowledged } else { 0 }),
        };
        key.begun += u32::from(operation.is_some());
        let quorum = if self.uses_majorities { Owners::MAJORITY } else { 1 };
        let ask = match (key.used_as, operation) {
            (Use::Serial, operation) => {
                Ask::Serial(operation.map_or(SerialOperation::Read, SerialOperation::Update))
            }
            (_, Some(operation)) => Ask::Update { operation, answers: quorum, acks: quorum },
            (_, None) => Ask::Read { answers: quorum },
        };
        self.last_id += 1;
        self.open.insert(self.last_id, (at, open));
        Question { id: self.last_id, key: key.name.clone(), ask }
    }

    /// The position of the key that an unanswered request writes.
    pub fn written_by(&self, id: u64) -> Option<usize> {
        self.open.get(&id).filter(|(_, open)| matches!(open, Open::Write(_))).map(|(at, _)| *at)
    }

    /// Handles an answer.
    pub fn answered(&mut self, id: u64, told: &Told) -> Result<(), Violation> {
        let unexpected = || Violation::new("one-answer", format!("request {id} got {told:?}"));
        let (at, open) = self.open.remove(&id).ok_or_else(unexpected)?;
        let key = &mut self.keys[at];
        match (open, told) {
            (Open::Read(required), Told::State(state)) => {
                let value = state.as_ref().and_then(|state| state.value(ORIGIN));
                key.check(value.as_deref(), required, "reads-see-acknowledged-writes")?;
            }
            (Open::Read(required), Told::Serial(SerialAnswer::Value(value))) => {
                key.check(value.as_ref(), required, "linearizable")?;
            }
            (Open::Write(n), Told::Answer(Answer::Number(sum)))
                if self.is_calm && self.uses_majorities =>
            {
                key.acknowledged |= 1 << n;
                key.check_order(*sum)?;
            }
            (Open::Write(n), Told::Answer(_) | Told::Serial(SerialAnswer::Answer(_))) => {
                key.acknowledged |= 1 << n
            }
            (Open::Write(n), Told::Moved) => key.refused |= 1 << n,
            (_, Told::Unknown | Told::Moved) => {}
            _ => return Err(unexpected()),
        }
        Ok(())
    }
}
