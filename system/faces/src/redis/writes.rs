//! Commands that one operation on each key carries out.

use super::plan::Plan;
use bytes::Bytes;
use quorate_host::Failure;
use quorate_host::eventual::{Answer, ExpireIf, Expiry, OnlyIf, Operation, Waiting, time_of_day};
use quorate_resp::{Command, Deadline, ExpiryCondition, Reply, SetCondition};
use std::collections::BTreeMap;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

/// What the client is told of the answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Told {
    /// The answer as it is: a number or a text.
    Answer,
    /// `OK` if the operation was carried out, else null.
    OkOrNull,
    /// `OK`.
    Ok,
    /// How many operations were carried out.
    Count,
    /// The one removed member, or null.
    Member,
}

/// The moment of a deadline, as a time of day.
fn moment(deadline: Deadline) -> Duration {
    let now = time_of_day().as_millis() as i64;
    Duration::from_millis(deadline.at(now).max(0).unsigned_abs())
}

fn expiry(expiry: quorate_resp::Expiry) -> Expiry {
    match expiry {
        quorate_resp::Expiry::Remove => Expiry::Never,
        quorate_resp::Expiry::Keep => Expiry::Keep,
        quorate_resp::Expiry::Set(deadline) => Expiry::At(moment(deadline)),
    }
}

fn expire_if(condition: ExpiryCondition) -> ExpireIf {
    match condition {
        ExpiryCondition::Always => ExpireIf::Always,
        ExpiryCondition::IfNone => ExpireIf::Never,
        ExpiryCondition::IfAny => ExpireIf::Expires,
        ExpiryCondition::IfLater => ExpireIf::Later,
        ExpiryCondition::IfEarlier => ExpireIf::Earlier,
        ExpiryCondition::IfAnyAndEarlier => ExpireIf::ExpiresLater,
    }
}

/// The operation that replaces whatever a key has by a text.
pub fn put(text: Bytes, expiry: Expiry) -> Operation {
    Operation::Put { text, expiry, only_if: OnlyIf::Always, returns_old: false }
}

/// Keeps the last operation on each key. The operations of one command run at the same time, in no certain order.
fn last_of_each(operations: impl Iterator<Item = (Bytes, Operation)>) -> Vec<(Bytes, Operation)> {
    let mut last = BTreeMap::new();
    last.extend(operations);
    last.into_iter().collect()
}

/// The plan for a command. Continues with the command if it is another one.
pub fn plan(command: Command) -> ControlFlow<Plan, Command> {
    let (key, operation) = match command {
        Command::Set { key, value, expiry: until, condition, get } => {
            let only_if = match condition {
                SetCondition::Always => OnlyIf::Always,
                SetCondition::IfAbsent => OnlyIf::Absent,
                SetCondition::IfPresent => OnlyIf::Present,
            };
            let put =
                Operation::Put { text: value, expiry: expiry(until), only_if, returns_old: get };
            return Break(Plan::Write(key, put, if get { Told::Answer } else { Told::OkOrNull }));
        }
        Command::SetNx(key, text) => {
            let (expiry, only_if) = (Expiry::Never, OnlyIf::Absent);
            (key, Operation::Put { text, expiry, only_if, returns_old: false })
        }
        Command::MSetNx(pairs) => return Break(Plan::PutAllIfAbsent(pairs)),
        Command::Del(keys) | Command::Unlink(keys) => {
            let operations = keys.into_iter().map(|key| (key, Operation::Delete));
            return Break(Plan::Writes(last_of_each(operations), Told::Count));
        }
        Command::MSet(pairs) => {
            let operations = pairs.into_iter().map(|(key, text)| (key, put(text, Expiry::Never)));
            return Break(Plan::Writes(last_of_each(operations), Told::Ok));
        }
        Command::HMSet(key, fields) => {
            return Break(Plan::Write(
                key,
                Operation::PutFields { fields, only_new: false },
                Told::Ok,
            ));
        }
        Command::SPop(key, count) => {
            let told = if count.is_none() { Told::Member } else { Told::Answer };
            let (count, seed) = (count.unwrap_or(1), super::collections::dice().next_u64());
            return Break(Plan::Write(key, Operation::PopMembers { count, seed }, told));
        }
        Command::GetDel(key) => (key, Operation::Take),
        Command::GetEx(key, quorate_resp::Expiry::Set(deadline)) => {
            (key, Operation::GetAndExpire(Some(moment(deadline))))
        }
        Command::GetEx(key, quorate_resp::Expiry::Remove) => (key, Operation::GetAndExpire(None)),
        Command::Append(key, more) => (key, Operation::Append(more)),
        Command::SetRange { key, offset, value } => {
            (key, Operation::PutRange { offset, text: value })
        }
        Command::IncrBy(key, number) => (key, Operation::Add(number)),
        Command::IncrByFloat(key, number) => {
            (key, Operation::AddDecimal(number.to_string().into()))
        }
        Command::Expire { key, deadline, condition } => {
            (key, Operation::Expire { at: moment(deadline), only_if: expire_if(condition) })
        }
        Command::Persist(key) => (key, Operation::Persist),
        Command::SAdd(key, members) => (key, Operation::AddMembers(members)),
        Command::SRem(key, members) => (key, Operation::RemoveMembers(members)),
        Command::HSet(key, fields) => (key, Operation::PutFields { fields, only_new: false }),
        Command::HSetNx { key, field, value } => {
            (key, Operation::PutFields { fields: vec![(field, value)], only_new: true })
        }
        Command::HDel(key, fields) => (key, Operation::RemoveFields(fields)),
        Command::HIncrBy(key, field, number) => (key, Operation::AddToField { field, number }),
        Command::HIncrByFloat(key, field, number) => {
            (key, Operation::AddDecimalToField { field, number: number.to_string().into() })
        }
        other => return Continue(other),
    };
    Break(Plan::Write(key, operation, Told::Answer))
}

/// Waits for all answers. All are awaited, also after a failure.
pub async fn answers(waiting: Vec<Waiting>) -> Result<Vec<Answer>, Failure> {
    let mut answers = Vec::with_capacity(waiting.len());
    for waiting in waiting {
        answers.push(waiting.answer().await);
    }
    answers.into_iter().collect()
}

/// Tells the client the answer of an operation.
pub fn reply(answer: Answer, told: Told, reply: &mut Reply<'_>) {
    match (answer, told) {
        (Answer::Refused(refusal), _) => reply.error(refusal.to_string()),
        (Answer::Done(true), Told::OkOrNull) | (_, Told::Ok) => reply.ok(),
        (Answer::Done(false), Told::OkOrNull) => reply.null(),
        (Answer::Members(members), Told::Member) => reply.optional(members.first()),
        (Answer::Done(is_done), _) => reply.integer(is_done.into()),
        (Answer::Text(text), _) => reply.optional(text),
        (Answer::Number(number), _) => reply.integer(number),
        (Answer::Members(members), _) => {
            reply.set(members.len());
            members.iter().for_each(|member| reply.bulk(member));
        }
    }
}

/// Tells the client the answers of operations on several keys. If one was refused, the others stay applied.
pub fn reply_to_all(answers: &[Answer], told: Told, reply: &mut Reply<'_>) {
    if let Some(Answer::Refused(refusal)) =
        answers.iter().find(|it| matches!(it, Answer::Refused(_)))
    {
        return reply.error(refusal.to_string());
    }
    match told {
        Told::Count => {
            let done = answers.iter().filter(|answer| **answer == Answer::Done(true));
            reply.integer(done.count() as i64);
        }
        Told::Answer | Told::OkOrNull | Told::Ok | Told::Member => reply.ok(),
    }
}
