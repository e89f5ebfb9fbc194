//! Commands that read keys and change none.

use super::collections::{self, HashQuestion, SetQuestion};
use super::plan::Plan;
use bytes::Bytes;
use quorate_eventual::Merge as _;
use quorate_host::Failure;
use quorate_host::eventual::{KeyState, Kind, Reading, Refusal, Value};
use quorate_resp::errors::NO_FREQUENCIES;
use quorate_resp::{Command, Expiry, ObjectCommand, Reply, SetOperation};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

/// What a command asks about one key.
pub enum Question {
    Text,
    Kind,
    Ttl { absolute: bool, milliseconds: bool },
    TextLength,
    TextRange(i64, i64),
    Form(ObjectCommand),
    Set(SetQuestion),
    Hash(HashQuestion),
}

/// What a command asks about several keys. A key that the command repeats is read once, so each argument is a position among the keys.
pub enum Comparison {
    /// How many of these exist.
    Count(Vec<usize>),
    /// The texts of these.
    Texts(Vec<usize>),
    /// The combination of their sets.
    Combine(SetOperation),
    /// The size of the intersection, counted up to a limit unless that is 0.
    CountIntersection(u64),
}

/// The plan for a command. Continues with the command if it is another one.
pub fn plan(command: Command) -> ControlFlow<Plan, Command> {
    let (key, question) = match command {
        Command::Exists(keys) | Command::Touch(keys) => {
            let (keys, positions) = distinct(keys);
            return Break(Plan::Reads(keys, Comparison::Count(positions)));
        }
        Command::Watch(keys) => return Break(Plan::Watch(keys)),
        Command::MGet(keys) => {
            let (keys, positions) = distinct(keys);
            return Break(Plan::Reads(keys, Comparison::Texts(positions)));
        }
        Command::SCombine(how, keys) => {
            return Break(Plan::Reads(operands(keys), Comparison::Combine(how)));
        }
        Command::SInterCard { keys, limit } => {
            return Break(Plan::Reads(operands(keys), Comparison::CountIntersection(limit)));
        }
        Command::Get(key) | Command::GetEx(key, Expiry::Keep) => (key, Question::Text),
        Command::Type(key) => (key, Question::Kind),
        Command::Ttl { key, absolute, milliseconds } => {
            (key, Question::Ttl { absolute, milliseconds })
        }
        Command::StrLen(key) => (key, Question::TextLength),
        Command::GetRange { key, start, end } => (key, Question::TextRange(start, end)),
        Command::Object(form, key) => (key, Question::Form(form)),
        other => match collections::question(other) {
            Break(found) => found,
            Continue(other) => return Continue(other),
        },
    };
    Break(Plan::Read(key, question))
}

/// The different keys, and the position of each given key among them.
fn distinct(keys: Vec<Bytes>) -> (Vec<Bytes>, Vec<usize>) {
    let (mut different, mut known) = (Vec::new(), BTreeMap::new());
    let position = |key: Bytes| {
        *known.entry(key).or_insert_with_key(|key| {
            different.push(key.clone());
            different.len() - 1
        })
    };
    let positions = keys.into_iter().map(position).collect();
    (different, positions)
}

/// The keys of a combination of sets, without the repetitions that cannot change it. A difference depends on a repeated first key.
pub fn operands(mut keys: Vec<Bytes>) -> Vec<Bytes> {
    let others = keys.split_off(keys.len().min(1));
    keys.extend(distinct(others).0);
    keys
}

/// Replies with an array of texts, or with an error if they are too large together.
pub fn texts<'a>(
    texts: impl ExactSizeIterator<Item = &'a Option<Bytes>> + Clone,
    reply: &mut Reply<'_>,
) {
    if let Err(why) = super::check_size(texts.clone().flatten().map(Bytes::len).sum()) {
        return reply.error(format!("ERR {why}"));
    }
    reply.array(texts.len());
    texts.for_each(|text| reply.optional(text.as_ref()));
}

/// The bytes of the values of a key.
pub fn size_of(state: Option<&KeyState<Value>>) -> usize {
    state.into_iter().flat_map(KeyState::values).map(|(_, value)| value.size()).sum()
}

/// Waits for the states of several keys.
pub async fn states(readings: Vec<Reading>) -> Result<Vec<Option<KeyState<Value>>>, Failure> {
    let mut states = Vec::with_capacity(readings.len());
    for reading in readings {
        states.push(reading.state().await?);
    }
    Ok(states)
}

/// Answers a question about a key. Nothing is written before an error.
///
/// # Errors
/// The value has another type.
pub fn answer(
    question: &Question,
    value: Option<&Value>,
    now: Duration,
    reply: &mut Reply<'_>,
) -> Result<(), Refusal> {
    let text = || value.map_or(Ok(None), |value| value.text(now));
    match question {
        Question::Text => reply.optional(text()?),
        Question::Kind => {
            reply.simple(value.and_then(|value| value.kind(now)).map_or("none", name))
        }
        Question::Ttl { absolute, milliseconds } => {
            reply.integer(time_left(value, now, *absolute, *milliseconds));
        }
        Question::TextLength => reply.integer(text()?.map_or(0, |text| text.len() as i64)),
        Question::TextRange(start, end) => {
            reply.bulk(part(&text()?.unwrap_or_default(), *start, *end));
        }
        Question::Form(form) => tell_form(*form, value, now, reply),
        Question::Set(question) => return collections::answer_set(question, value, now, reply),
        Question::Hash(question) => return collections::answer_hash(question, value, now, reply),
    }
    Ok(())
}

/// Answers a question about several keys.
///
/// # Errors
/// One of them has no set.
pub fn compare(
    comparison: &Comparison,
    values: &[Option<&Value>],
    now: Duration,
    reply: &mut Reply<'_>,
) -> Result<(), Refusal> {
    match comparison {
        Comparison::Count(positions) => {
            let exists = |at: &&usize| values[**at].is_some_and(|value| value.kind(now).is_some());
            reply.integer(positions.iter().filter(exists).count() as i64);
        }
        Comparison::Texts(positions) => {
            let text = |value: &Option<&Value>| value.and_then(|value| value.text(now).ok()?);
            let found: Vec<_> = values.iter().map(text).collect();
            texts(positions.iter().map(|at| &found[*at]), reply);
        }
        Comparison::Combine(how) => {
            let members = combine(*how, values, now)?;
            reply.set(members.len());
            members.into_iter().for_each(|member| reply.bulk(member));
        }
        Comparison::CountIntersection(limit) => {
            let count = combine(SetOperation::Intersection, values, now)?.len() as u64;
            reply.integer(if *limit == 0 { count } else { count.min(*limit) } as i64);
        }
    }
    Ok(())
}

/// The members of a combination of sets.
///
/// # Errors
/// One of the values is no set.
pub fn combine<'a>(
    how: SetOperation,
    values: &[Option<&'a Value>],
    now: Duration,
) -> Result<BTreeSet<&'a Bytes>, Refusal> {
    let members = |value: &Option<&'a Value>| -> Result<BTreeSet<&'a Bytes>, Refusal> {
        value.map_or(Ok(BTreeSet::new()), |value| Ok(value.members(now)?.collect()))
    };
    let mut sets = values.iter().map(members).collect::<Result<Vec<_>, _>>()?.into_iter();
    let first = sets.next().unwrap_or_default();
    Ok(sets.fold(first, |mut result, mut other| {
        match how {
            SetOperation::Intersection => result.retain(|member| other.contains(member)),
            SetOperation::Union => result.append(&mut other),
            SetOperation::Difference => result.retain(|member| !other.contains(member)),
        }
        result
    }))
}

/// The name of a type.
pub fn name(kind: Kind) -> &'static str {
    match kind {
        Kind::Text => "string",
        Kind::Set => "set",
        Kind::Hash => "hash",
    }
}

/// The answer to `TTL` and its relatives: -2 for no key, -1 for no expiry.
fn time_left(value: Option<&Value>, now: Duration, absolute: bool, milliseconds: bool) -> i64 {
    let Some(value) = value.filter(|value| value.kind(now).is_some()) else { return -2 };
    let Some(at) = value.expiry(now) else { return -1 };
    let time = if absolute { at } else { at.saturating_sub(now) };
    let millis = time.as_millis() as i64;
    // Redis rounds seconds.
    if milliseconds { millis } else { millis.saturating_add(500) / 1000 }
}

/// The bytes from `start` to `end`, both included. Negative positions count from the end.
fn part(text: &Bytes, start: i64, end: i64) -> &[u8] {
    let length = text.len() as i64;
    let is_backwards = start < 0 && end < 0 && start > end;
    let from = |at: i64| if at < 0 { length.saturating_add(at).max(0) } else { at };
    let (start, end) = (from(start), from(end).min(length - 1));
    let is_empty = length == 0 || start > end || is_backwards;
    if is_empty { &[] } else { &text[start as usize..=end as usize] }
}

/// Answers `OBJECT`. Quorate keeps one form of each type, so the answers are the usual ones of Redis.
fn tell_form(form: ObjectCommand, value: Option<&Value>, now: Duration, reply: &mut Reply<'_>) {
    let Some((value, kind)) = value.and_then(|value| Some((value, value.kind(now)?))) else {
        return reply.null();
    };
    match form {
        ObjectCommand::RefCount => reply.integer(1),
        ObjectCommand::IdleTime => reply.integer(0),
        ObjectCommand::Freq => reply.error(NO_FREQUENCIES),
        ObjectCommand::Encoding => {
            let text = value.text(now).ok().flatten().unwrap_or_default();
            let is_number = str::from_utf8(&text)
                .is_ok_and(|text| text.parse().is_ok_and(|n: i64| n.to_string() == text));
            reply.bulk(match kind {
                Kind::Text if is_number => "int",
                Kind::Text if text.len() <= 44 => "embstr",
                Kind::Text => "raw",
                Kind::Set | Kind::Hash => "hashtable",
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_of_texts_are_those_of_redis() {
        let text = Bytes::from("0123456789");
        let cases: [((i64, i64), &str); 7] = [
            ((0, -1), "0123456789"),
            ((3, 5), "345"),
            ((-3, -1), "789"),
            ((-1, -3), ""),
            ((5, 2), ""),
            ((-100, 1), "01"),
            ((8, 100), "89"),
        ];
        for ((start, end), expected) in cases {
            assert_eq!(part(&text, start, end), expected.as_bytes(), "{start} {end}");
        }
        assert_eq!(part(&Bytes::new(), 0, -1), b"");
    }
}
