//! Random operations, which often meet the same members, fields and types.

use crate::replica::bytes;
use quorate_base::Dice;
use quorate_eventual::{Bytes, ExpireIf, Expiry, OnlyIf, Operation};
use std::time::Duration;

const TEXTS: [&str; 24] = [
    "",
    "a",
    "hello",
    "0",
    "1",
    "-1",
    "10",
    "05",
    "-0",
    "+5",
    " 5",
    "5 ",
    "9223372036854775807",
    "-9223372036854775808",
    "9223372036854775808",
    "0.1",
    "-2.50",
    "3.0e2",
    "5e-3",
    ".5",
    "5.",
    "1e",
    "nan",
    "inf",
];

fn pick<T: Copy>(dice: &mut Dice, all: &[T]) -> T {
    all[dice.below(all.len() as u64) as usize]
}

pub fn text(dice: &mut Dice) -> Bytes {
    match dice.below(3) {
        0 => bytes(&decimal(dice)),
        1 => dice.below(1_000).to_string().into(),
        _ => bytes(pick(dice, &TEXTS)),
    }
}

/// A decimal number with few or many digits.
pub fn decimal(dice: &mut Dice) -> String {
    let sign = pick(dice, &["", "-"]);
    let whole = dice.next_u64() >> dice.between(1, 63);
    let decimals = dice.next_u64() >> dice.between(1, 63);
    let zeros = "0".repeat(dice.below(4) as usize);
    format!("{sign}{whole}.{zeros}{decimals}")
}

fn integer(dice: &mut Dice) -> i64 {
    match dice.below(4) {
        0 => pick(dice, &[0, 1, -1, i64::MAX, i64::MIN + 1]),
        _ => dice.between(0, 2_000) as i64 - 1_000,
    }
}

fn name(dice: &mut Dice) -> Bytes {
    bytes(pick(dice, &["a", "b", "c", "d", ""]))
}

fn names(dice: &mut Dice) -> Vec<Bytes> {
    (0..dice.between(1, 3)).map(|_| name(dice)).collect()
}

/// Any operation. Values expire at one of the times.
pub fn operation(dice: &mut Dice, times: &[Duration]) -> Operation {
    let at = pick(dice, times);
    match dice.below(20) {
        0 | 1 => Operation::Put {
            text: text(dice),
            expiry: pick(dice, &[Expiry::Never, Expiry::Keep, Expiry::At(at)]),
            only_if: pick(dice, &[OnlyIf::Always, OnlyIf::Absent, OnlyIf::Present]),
            returns_old: dice.below(2) == 0,
        },
        2 => Operation::Delete,
        3 => Operation::Take,
        4 => Operation::Append(text(dice)),
        5 => Operation::PutRange { offset: dice.below(12), text: text(dice) },
        6 | 7 => Operation::Add(integer(dice)),
        8 => Operation::AddDecimal(text(dice)),
        9 => {
            use ExpireIf::{Always, Earlier, Expires, ExpiresLater, Later, Never};
            let all = [Always, Never, Expires, Later, Earlier, ExpiresLater];
            Operation::Expire { at, only_if: pick(dice, &all) }
        }
        10 => Operation::Persist,
        11 => Operation::GetAndExpire(pick(dice, &[None, Some(at)])),
        12 | 13 => Operation::AddMembers(names(dice)),
        14 => Operation::RemoveMembers(names(dice)),
        15 => Operation::PopMembers { count: dice.below(3), seed: dice.next_u64() },
        16 => {
            let only_new = dice.below(3) == 0;
            let count = if only_new { 1 } else { dice.between(1, 3) };
            let fields = (0..count).map(|_| (name(dice), text(dice))).collect();
            Operation::PutFields { fields, only_new }
        }
        17 => Operation::RemoveFields(names(dice)),
        18 => Operation::AddToField { field: name(dice), number: integer(dice) },
        _ => Operation::AddDecimalToField { field: name(dice), number: text(dice) },
    }
}
