//! Questions about sets and hashes.

use super::reads::{self, Question};
use bytes::Bytes;
use quorate_base::Dice;
use quorate_host::eventual::{Refusal, Value};
use quorate_resp::{Command, Protocol, Reply, ScanOptions};
use std::hash::{DefaultHasher, Hasher};
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

/// `SSCAN` and `HSCAN` answer at least this many entries, because each call reads the whole value.
const LEAST_PAGE: usize = 128;

/// The reply to a request for too many random entries with repetitions.
const TOO_MANY: &str = "ERR value is out of range: the reply could exceed the limit of 64 MiB";

/// What a command asks about a set.
pub enum SetQuestion {
    Members,
    Has(Bytes),
    HasEach(Vec<Bytes>),
    Count,
    Random(Option<i64>),
    Scan(ScanOptions),
}

/// What a command asks about a hash.
pub enum HashQuestion {
    Text(Bytes),
    Texts(Vec<Bytes>),
    Has(Bytes),
    TextLength(Bytes),
    All,
    AllNames,
    AllTexts,
    Count,
    /// With a count, and with the texts.
    Random(Option<i64>, bool),
    Scan(ScanOptions),
}

/// The key and the question of a command. Continues with the command if it is another one.
pub fn question(command: Command) -> ControlFlow<(Bytes, Question), Command> {
    let (key, question) = match command {
        Command::SMembers(key) => (key, Question::Set(SetQuestion::Members)),
        Command::SIsMember(key, member) => (key, Question::Set(SetQuestion::Has(member))),
        Command::SMIsMember(key, members) => (key, Question::Set(SetQuestion::HasEach(members))),
        Command::SCard(key) => (key, Question::Set(SetQuestion::Count)),
        Command::SRandMember(key, count) => (key, Question::Set(SetQuestion::Random(count))),
        Command::SScan(key, options) => (key, Question::Set(SetQuestion::Scan(options))),
        Command::HGet(key, name) => (key, Question::Hash(HashQuestion::Text(name))),
        Command::HMGet(key, names) => (key, Question::Hash(HashQuestion::Texts(names))),
        Command::HExists(key, name) => (key, Question::Hash(HashQuestion::Has(name))),
        Command::HStrLen(key, name) => (key, Question::Hash(HashQuestion::TextLength(name))),
        Command::HGetAll(key) => (key, Question::Hash(HashQuestion::All)),
        Command::HKeys(key) => (key, Question::Hash(HashQuestion::AllNames)),
        Command::HVals(key) => (key, Question::Hash(HashQuestion::AllTexts)),
        Command::HLen(key) => (key, Question::Hash(HashQuestion::Count)),
        Command::HRandField { key, count, with_values } => {
            (key, Question::Hash(HashQuestion::Random(count, with_values)))
        }
        Command::HScan(key, options) => (key, Question::Hash(HashQuestion::Scan(options))),
        other => return Continue(other),
    };
    Break((key, question))
}

/// Answers a question about a set. Nothing is written before an error.
///
/// # Errors
/// The value is no set.
pub fn answer_set(
    question: &SetQuestion,
    value: Option<&Value>,
    now: Duration,
    reply: &mut Reply<'_>,
) -> Result<(), Refusal> {
    let members = || -> Result<Vec<&Bytes>, Refusal> {
        value.map_or(Ok(Vec::new()), |value| Ok(value.members(now)?.collect()))
    };
    let has = |member: &Bytes| value.map_or(Ok(false), |value| value.has_member(now, member));
    match question {
        SetQuestion::Has(member) => reply.integer(has(member)?.into()),
        SetQuestion::HasEach(asked) => {
            let found: Vec<bool> = asked.iter().map(has).collect::<Result<_, _>>()?;
            reply.array(found.len());
            found.into_iter().for_each(|found| reply.integer(found.into()));
        }
        SetQuestion::Count => reply.integer(members()?.len() as i64),
        SetQuestion::Random(None) => reply.optional(chosen(members()?, 1).first()),
        SetQuestion::Random(Some(count)) => {
            let Some(chosen) = several(members()?, *count, |member| member.len()) else {
                reply.error(TOO_MANY);
                return Ok(());
            };
            reply.array(chosen.len());
            chosen.into_iter().for_each(|member| reply.bulk(member));
        }
        SetQuestion::Scan(options) => {
            let (next, members) = page(members()?, |member| member, options);
            reply.array(2);
            reply.bulk(next.to_string());
            reply.array(members.len());
            members.into_iter().for_each(|member| reply.bulk(member));
        }
        SetQuestion::Members => {
            let members = members()?;
            reply.set(members.len());
            members.into_iter().for_each(|member| reply.bulk(member));
        }
    }
    Ok(())
}

/// Answers a question about a hash. Nothing is written before an error.
///
/// # Errors
/// The value is no hash.
pub fn answer_hash(
    question: &HashQuestion,
    value: Option<&Value>,
    now: Duration,
    reply: &mut Reply<'_>,
) -> Result<(), Refusal> {
    let fields = || -> Result<Vec<(&Bytes, Bytes)>, Refusal> {
        value.map_or(Ok(Vec::new()), |value| Ok(value.fields(now)?.collect()))
    };
    let field = |name: &Bytes| value.map_or(Ok(None), |value| value.field(now, name));
    match question {
        HashQuestion::Text(name) => reply.optional(field(name)?),
        HashQuestion::Texts(names) => {
            let found: Vec<_> = names.iter().map(field).collect::<Result<_, _>>()?;
            reads::texts(found.iter(), reply);
        }
        HashQuestion::Has(name) => reply.integer(field(name)?.is_some().into()),
        HashQuestion::TextLength(name) => {
            reply.integer(field(name)?.map_or(0, |text| text.len() as i64));
        }
        HashQuestion::Count => reply.integer(fields()?.len() as i64),
        HashQuestion::AllNames | HashQuestion::AllTexts => {
            let (fields, names) = (fields()?, matches!(question, HashQuestion::AllNames));
            reply.array(fields.len());
            fields.iter().for_each(|(name, text)| reply.bulk(if names { *name } else { text }));
        }
        HashQuestion::Random(None, _) => {
            reply.optional(chosen(fields()?, 1).first().map(|(name, _)| name));
        }
        HashQuestion::Random(Some(count), with_texts) => {
            let size = |(name, text): &(&Bytes, Bytes)| name.len() + text.len();
            let Some(chosen) = several(fields()?, *count, size) else {
                reply.error(TOO_MANY);
                return Ok(());
            };
            let has_pairs = *with_texts && reply.protocol() == Protocol::Resp3;
            let is_flat = *with_texts && !has_pairs;
            reply.array(if is_flat { 2 * chosen.len() } else { chosen.len() });
            for (name, text) in chosen {
                if has_pairs {
                    reply.array(2);
                }
                reply.bulk(name);
                if *with_texts {
                    reply.bulk(text);
                }
            }
        }
        HashQuestion::Scan(options) => {
            let (next, fields) = page(fields()?, |(name, _)| name, options);
            reply.array(2);
            reply.bulk(next.to_string());
            reply.array(2 * fields.len());
            tell_fields(&fields, reply);
        }
        HashQuestion::All => {
            let fields = fields()?;
            reply.map(fields.len());
            tell_fields(&fields, reply);
        }
    }
    Ok(())
}

fn tell_fields(fields: &[(&Bytes, Bytes)], reply: &mut Reply<'_>) {
    for (name, text) in fields {
        reply.bulk(name);
        reply.bulk(text);
    }
}

/// Random numbers with a random seed.
pub fn dice() -> Dice {
    Dice::new(quorate_env::random())
}

/// Different random entries, at most `count`.
fn chosen<T>(mut entries: Vec<T>, count: usize) -> Vec<T> {
    let mut dice = dice();
    let count = count.min(entries.len());
    for at in 0..count {
        let other = dice.between(at as u64, entries.len() as u64 - 1);
        entries.swap(at, other as usize);
    }
    entries.truncate(count);
    entries
}

/// Random entries: different ones, or with repetitions if `count` is negative. `None` if the answer would be too large.
fn several<T: Clone>(entries: Vec<T>, count: i64, size: impl Fn(&T) -> usize) -> Option<Vec<T>> {
    let number = count.unsigned_abs();
    if count >= 0 || entries.is_empty() {
        return Some(chosen(entries, usize::try_from(number).unwrap_or(usize::MAX)));
    }
    let largest = entries.iter().map(size).max().unwrap_or(0) as u64;
    let is_large = number.saturating_mul(largest + 16) > super::MAX_BYTES as u64;
    let mut dice = dice();
    let mut one = || entries[dice.below(entries.len() as u64) as usize].clone();
    (!is_large).then(|| (0..number).map(|_| one()).collect())
}

/// The entries that one call of `SSCAN` or `HSCAN` answers, and the next cursor. They come in the order of hashes, so an entry that is there during all
/// calls is answered, whatever happens to others.
fn page<T>(entries: Vec<T>, name: impl Fn(&T) -> &Bytes, options: &ScanOptions) -> (u64, Vec<T>) {
    let position = |entry: &T| {
        let mut hasher = DefaultHasher::new();
        hasher.write(name(entry));
        hasher.finish() >> 32
    };
    let placed = entries.into_iter().map(|entry| (position(&entry), entry));
    let mut found: Vec<(u64, T)> = placed.filter(|(at, _)| *at >= options.cursor).collect();
    let count = usize::try_from(options.count).unwrap_or(usize::MAX).max(LEAST_PAGE);
    let mut next = 0;
    if found.len() > count {
        let (_, (last, _), rest) = found.select_nth_unstable_by_key(count - 1, |(at, _)| *at);
        let last = *last;
        if rest.iter().any(|(at, _)| *at > last) {
            next = last + 1;
            found.retain(|(at, _)| *at <= last);
        }
    }
    let pattern = options.pattern.as_ref();
    let is_wanted = |entry: &T| {
        pattern.is_none_or(|pattern| quorate_resp::glob::matches(pattern, name(entry), false))
    };
    (next, found.into_iter().map(|(_, entry)| entry).filter(is_wanted).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_show_every_entry_once() {
        let entries: Vec<Bytes> = (0..1_000).map(|i| Bytes::from(format!("member {i}"))).collect();
        let mut options = ScanOptions { cursor: 0, pattern: None, count: 1, kind: None };
        let (mut seen, mut calls) = (Vec::new(), 0);
        loop {
            let (next, found) = page(entries.clone(), |entry| entry, &options);
            assert!(found.len() >= LEAST_PAGE || next == 0);
            (options.cursor, calls) = (next, calls + 1);
            seen.extend(found);
            if next == 0 {
                break;
            }
        }
        seen.sort();
        let mut all = entries;
        all.sort();
        assert_eq!((seen, calls), (all, 8));
    }

    #[test]
    fn random_entries_are_different_or_repeated() {
        let entries: Vec<u64> = (0..10).collect();
        let sorted = |mut found: Vec<u64>| {
            found.sort_unstable();
            found
        };
        assert_eq!(sorted(several(entries.clone(), 20, |_| 8).unwrap()), entries);
        assert_eq!(several(entries.clone(), 3, |_| 8).unwrap().len(), 3);
        assert_eq!(several(entries.clone(), -30, |_| 8).unwrap().len(), 30);
        assert_eq!(several(entries, i64::MIN, |_| 8), None);
    }
}
