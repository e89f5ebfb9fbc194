//! The laws of siblings, named merges and flags, their limits, and their bytes.

use crate::laws::{History, history_of, same};
use crate::random;
use crate::replica::{NOW, Replica, SECOND, bytes, put, synchronize};
use quorate_base::Dice;
use quorate_eventual::{
    Answer, Ask, Bytes, Context, ExpireIf, MAX_SIBLINGS, Message, Operation, OperationId, Question,
    Refusal, Rule, SerialAnswer, SerialOperation, Told, decode_state, encode_state,
};
use std::collections::BTreeSet;
use std::time::Duration;

const KEEP: Option<Rule> = Some(Rule::Siblings);

fn context(replica: &Replica) -> Context {
    replica.value(NOW).map(|value| value.context()).unwrap_or_default()
}

fn values(replica: &Replica, time: Duration) -> Vec<Bytes> {
    replica.value(time).map(|value| value.siblings(time)).unwrap_or_default()
}

/// Operations of all types under a rule.
pub fn history(seed: u64) -> History {
    let rule = Rule::ALL[seed as usize % 5];
    history_of(seed, |dice, times| match dice.below(6) {
        0 => Operation::SetFlag(dice.below(2) == 0),
        1 => put(&dice.below(9).to_string()).replacing(rule, Context::default()),
        _ => random::operation(dice, times).under(Some(rule)),
    })
}

/// The model of a replica or a delta: the puts that it has heard of, and those of them that were replaced.
#[derive(Clone, Default)]
struct Model {
    seen: BTreeSet<u64>,
    replaced: BTreeSet<u64>,
}

impl Model {
    fn merge(&mut self, other: &Model) {
        self.seen.extend(&other.seen);
        self.replaced.extend(&other.replaced);
    }

    /// Put number `n` writes `n % 7`, so that some values are equal.
    fn read(&self, rule: Rule) -> Vec<Bytes> {
        let numbers = self.seen.difference(&self.replaced).map(|put| put % 7);
        let texts: BTreeSet<String> = numbers.clone().map(|number| number.to_string()).collect();
        let merged = match rule {
            Rule::Siblings => return texts.into_iter().map(Bytes::from).collect(),
            Rule::Max => texts.into_iter().max(),
            Rule::Min => texts.into_iter().min(),
            Rule::Sum => numbers.reduce(|sum, more| sum + more).map(|sum| sum.to_string()),
            Rule::Union => texts.into_iter().reduce(|list, more| format!("{list},{more}")),
        };
        merged.into_iter().map(Bytes::from).collect()
    }
}

/// A replica shows exactly the puts that no write has seen. Clients write at any replica with old contexts, and deltas are late, repeated or lost.
pub fn siblings(seed: u64) -> Result<(), String> {
    let (mut dice, rule) = (Dice::new(seed), Rule::ALL[seed as usize % 5]);
    let mut replicas = [1, 2, 3].map(|run| (Replica::new(run), Model::default()));
    let (mut reads, mut sent) = (vec![(Context::default(), BTreeSet::new())], Vec::new());
    for step in 0..60 {
        let (replica, model) = &mut replicas[dice.below(3) as usize];
        if sent.is_empty() || dice.below(2) == 0 {
            let new = (dice.below(4) > 0).then_some(step);
            let write = new.map_or(Operation::Delete, |new| put(&(new % 7).to_string()));
            let (write, replaced) = match reads.get(dice.below(2 * reads.len() as u64) as usize) {
                Some((context, seen)) => (write.replacing(rule, context.clone()), seen.clone()),
                None => (write.under(Some(rule)), model.seen.clone()),
            };
            let delta = Model { seen: replaced.iter().copied().chain(new).collect(), replaced };
            model.merge(&delta);
            sent.extend(replica.apply(&write, NOW).1.map(|change| (change, delta)));
        } else {
            let (state, delta) = &sent[dice.below(sent.len() as u64) as usize];
            replica.receive(state);
            model.merge(delta);
        }
        same("values", values(replica, NOW), model.read(rule))?;
        reads.push((context(replica), model.seen.clone()));
        sent.extend(replica.known.clone().map(|state| (state, model.clone())));
    }
    Ok(())
}

/// An expiry revives no replaced value, and freeing the expired values loses no concurrent put.
pub fn expired_siblings(seed: u64) -> Result<(), String> {
    let (mut pair, end) = ([1, 2].map(Replica::new), NOW + SECOND * 10);
    let at = seed as usize % 2;
    pair[0].apply(&put("a").under(KEEP), NOW);
    pair[1].apply(&put("b").under(KEEP), NOW);
    synchronize(&mut pair);
    pair[at].apply(&put("c").under(KEEP), NOW);
    pair[at].apply(&Operation::Expire { at: end, only_if: ExpireIf::Always }.under(KEEP), NOW);
    same("expired", values(&pair[at], end), vec![])?;
    let cleanup = |replica: &Replica, time| replica.value(time)?.cleanup(time);
    same("nothing to free yet", cleanup(&pair[at], NOW), None)?;
    let free = cleanup(&pair[at], end).ok_or("nothing to free")?;
    pair[at].apply(&free, end);
    same("freed", cleanup(&pair[at], end), None)?;
    pair[1 - at].apply(&put("d").under(KEEP), NOW + SECOND);
    synchronize(&mut pair);
    same("the concurrent put", values(&pair[at], end), vec![bytes("d")])
}

/// Enabling wins over concurrent disabling, and loses against later disabling.
pub fn flags(seed: u64) -> Result<(), String> {
    let (mut pair, at) = ([1, 2].map(Replica::new), seed as usize % 2);
    let agreed = |pair: &mut [Replica; 2]| {
        synchronize(pair);
        pair.each_ref().map(|replica| replica.value(NOW)?.flag(NOW))
    };
    for _ in 0..2 {
        pair[at].apply(&Operation::SetFlag(true), NOW);
        pair[1 - at].apply(&Operation::SetFlag(false), NOW + SECOND);
        same("concurrent", agreed(&mut pair), [Some(true); 2])?;
    }
    pair[at].apply(&Operation::SetFlag(false), NOW);
    same("later", agreed(&mut pair), [Some(false); 2])
}

#[test]
fn siblings_are_bounded_and_a_full_key_can_be_resolved() {
    for (text, most) in [("a".to_owned(), MAX_SIBLINGS), ("a".repeat(900_000), 2)] {
        let mut replica = Replica::new(1);
        let blind = put(&text).replacing(Rule::Siblings, Context::default());
        (0..most).for_each(|_| assert_eq!(replica.apply(&blind, NOW).0, Answer::Done(true)));
        assert_eq!(replica.apply(&blind, NOW), (Answer::Refused(Refusal::TooManySiblings), None));
        replica.apply(&put("b").replacing(Rule::Siblings, context(&replica)), NOW);
        assert_eq!(values(&replica, NOW), ["b"]);
    }
}

#[test]
fn a_damaged_context_is_refused() {
    let mut replica = Replica::new(1);
    replica.apply(&put("a").under(KEEP), NOW);
    let token = context(&replica).to_token(1, b"k");
    assert_eq!(Context::from_token(&token, 1, b"k"), Some(context(&replica)));
    assert_eq!(Context::from_token(&token, 2, b"k"), None);
    for at in 0..token.len() {
        let other = if &token[at..=at] == "0" { "1" } else { "0" };
        for digit in [other, "ä", ""] {
            let damaged = [&token[..at], digit, &token[at + 1..]].concat();
            assert_eq!(Context::from_token(&damaged, 1, b"k"), None, "{damaged}");
        }
    }
}

/// Other builds read these bytes, and clients keep contexts. A change needs a new version of the format.
#[test]
fn the_bytes_of_siblings_and_flags_stay_the_same() {
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let ruled = Rule::ALL.map(|rule| put("5").replacing(rule, Context::default()));
    let mut found = String::new();
    for operation in ruled.into_iter().chain([true, false].map(Operation::SetFlag)) {
        let mut replica = Replica::new(7);
        let state = replica.apply(&operation, NOW).1.expect("a change");
        let (sent, stored) = (operation.encode(), encode_state(&state));
        found +=
            &format!("{} {} {}\n", hex(&sent), hex(&stored), context(&replica).to_token(1, b"k"));
        assert_eq!(Operation::decode(&sent.into()), Ok(operation));
        assert_eq!(decode_state(&stored.into()), Ok(state));
    }
    assert_eq!(found, include_str!("conflicts.txt"), "found:\n{found}");
}

#[test]
fn the_bytes_of_operation_ids_stay_the_same() {
    let id = OperationId { client: 7, sequence: 9 };
    let operation = Box::new(SerialOperation::Update(Operation::Delete));
    let ask = Ask::Serial(SerialOperation::Once { id, operation });
    let asked = quorate_eventual::Body::Ask(Question { id: 1, key: bytes("k"), ask });
    let told = quorate_eventual::Body::Told { id: 1, told: Told::Serial(SerialAnswer::Forgotten) };
    for (body, expected) in [
        (asked, &b"\x14\x01\x01k\x02\x03\x07\0\0\0\0\0\0\0\x09\x01\x02\x01\x01"[..]),
        (told, b"\x15\x01\x02\x03"),
    ] {
        let message = Message { epoch: 0, body };
        assert_eq!(message.encode(), expected);
        assert_eq!(Message::decode(&expected.into()), Ok(message));
    }
}
