//! Reads the operations of a history with their sessions and claims, and refuses what does not fit the format.

use std::collections::{HashMap, HashSet};

use super::Level;
use crate::history::{Event, History, Operation, Outcome, Value};
use crate::verdict::HistoryError;

/// The fields of an invocation's value.
const ASKED: &[&str] = &["value", "session"];
/// The fields of an answer's value. The last two only help people who read the history.
const ANSWERED: &[&str] =
    &["value", "level", "staleness_ms", "replicas", "all_replicas", "position", "member"];

/// What an answer says about itself.
#[derive(Clone, Copy)]
pub(super) struct Claim {
    pub level: Level,
    pub staleness_ms: Option<u64>,
    /// The replicas that took part, and all replicas. Both are 0 if the answer does not say.
    pub replicas: (u64, u64),
}

/// A write, or a read that was answered.
pub(super) struct Access<'a> {
    pub operation: Operation,
    pub keyspace: &'a str,
    /// The pair of the keyspace and the key.
    pub key: &'a Value,
    /// Sessions are numbered in the order of their appearance.
    pub session: usize,
    pub is_write: bool,
    /// The value that was written or read.
    pub value: &'a Value,
    pub claim: Claim,
}

impl Access<'_> {
    pub(super) fn is_answered(&self) -> bool {
        self.operation.outcome == Outcome::Ok
    }

    /// Whether this is a read with a bound of staleness. A linearizable read claims more than any bound.
    pub(super) fn is_bounded(&self) -> bool {
        self.claim.staleness_ms.is_some() && self.claim.level != Level::Linearizable
    }

    /// The index of the answer; `None` if the operation failed or has an unknown outcome.
    pub(super) fn answer(&self) -> Option<usize> {
        self.operation.end.filter(|_| self.is_answered())
    }
}

/// The operations in the order of their invocations.
pub(super) fn read(history: &History) -> Result<Vec<Access<'_>>, HistoryError> {
    let mut accesses = Vec::new();
    // The number and the last answer of each session.
    let mut sessions: HashMap<Value, (usize, usize)> = HashMap::new();
    let mut written = HashMap::new();
    for operation in history.operations()? {
        let invoke = &history.events[operation.start];
        let mut access = access(history, operation)?;
        let name = field(invoke, "session").cloned().unwrap_or(Value::Int(invoke.process));
        let count = sessions.len();
        let (session, last) = sessions.entry(name.clone()).or_insert((count, 0));
        if *last > operation.start {
            let other = history.events[*last].position;
            let message = format!(
                "session {name} invokes before its answer at {other}: a session has one operation at a time"
            );
            return Err(HistoryError::at(invoke, message));
        }
        (access.session, *last) = (*session, access.answer().unwrap_or(*last));
        if access.is_write
            && operation.outcome != Outcome::Fail
            && let Some(first) = written.insert((access.key, access.value), invoke.position)
        {
            let (key, value) = (access.key, access.value);
            let message = format!(
                "{value} was already written to {key} at {first}: the values of a key must be unique"
            );
            return Err(HistoryError::at(invoke, message));
        }
        if access.is_write || access.is_answered() {
            accesses.push(access);
        }
    }
    require_times(history, &accesses)?;
    let mut weakest: HashMap<&str, Level> = HashMap::new();
    for write in accesses.iter().filter(|access| access.is_write && access.is_answered()) {
        let level = weakest.entry(write.keyspace).or_insert(write.claim.level);
        *level = write.claim.level.max(*level);
    }
    for write in accesses.iter_mut().filter(|access| !access.is_answered()) {
        write.claim.level = weakest.get(write.keyspace).copied().unwrap_or(Level::Local);
    }
    Ok(accesses)
}

fn access(history: &History, operation: Operation) -> Result<Access<'_>, HistoryError> {
    let invoke = &history.events[operation.start];
    let refuse = |message: String| Err(HistoryError::at(invoke, message));
    let is_write = match &*invoke.f {
        "read" => false,
        "write" => true,
        f => return refuse(format!("this checker supports read and write, not {f}")),
    };
    let key = &invoke.key;
    let Some([Value::Str(keyspace) | Value::Keyword(keyspace), _]) = key.as_list() else {
        return refuse(format!("the key is a pair of a keyspace's name and a key, not {key}"));
    };
    check_fields(invoke, ASKED)?;
    let argument = field(invoke, "value");
    if is_write && argument.is_none() {
        return refuse("write is invoked with a map that has the value".to_owned());
    }
    let answer = operation.end.filter(|_| operation.outcome == Outcome::Ok);
    let answer = answer.map(|end| &history.events[end]);
    let claim = match answer {
        Some(answer) => claim(answer, is_write)?,
        None => Claim { level: Level::Local, staleness_ms: None, replicas: (0, 0) },
    };
    let value = if is_write { argument } else { answer.and_then(|answer| field(answer, "value")) };
    let value = value.unwrap_or(&Value::Nil);
    Ok(Access { operation, keyspace, key, session: 0, is_write, value, claim })
}

fn claim(answer: &Event, is_write: bool) -> Result<Claim, HistoryError> {
    check_fields(answer, ANSWERED)?;
    let staleness_ms = number(answer, "staleness_ms")?.filter(|_| !is_write);
    let named = field(answer, "level").unwrap_or(&Value::Nil);
    // Quorate's JSON API writes LEVEL_CAUSAL.
    let name = named.as_name().unwrap_or_default().to_ascii_lowercase();
    let level = match name.strip_prefix("level_").unwrap_or(&name) {
        "linearizable" => Level::Linearizable,
        "sequential" => Level::Sequential,
        "causal" => Level::Causal,
        "quorum" => Level::Quorum,
        "local" if staleness_ms.is_some() => Level::Bounded,
        "local" => Level::Local,
        _ => {
            let levels = "linearizable, sequential, causal, quorum or local";
            return Err(HistoryError::at(answer, format!("the level is {levels}, not {named}")));
        }
    };
    let replicas = number(answer, "replicas")?.unwrap_or(0);
    let all = number(answer, "all_replicas")?.unwrap_or(0);
    if replicas > all || (level == Level::Quorum && replicas == 0) {
        let message =
            format!("replicas is {replicas}, and must be from 1 to all_replicas, which is {all}");
        return Err(HistoryError::at(answer, message));
    }
    Ok(Claim { level, staleness_ms, replicas: (replicas, all) })
}

/// Refuses unknown fields, because a misspelt bound would go unchecked.
fn check_fields(event: &Event, known: &[&str]) -> Result<(), HistoryError> {
    let is_known = |name: &Value| name.as_name().is_some_and(|name| known.contains(&name));
    let wrong = if let Value::Map(entries) = &event.value {
        entries.iter().map(|(name, _)| name).find(|name| !is_known(name))
    } else {
        Some(&event.value).filter(|value| !value.is_nil())
    };
    let Some(wrong) = wrong else { return Ok(()) };
    let message =
        format!("the value is a map with some of the fields {}; found {wrong}", known.join(", "));
    Err(HistoryError::at(event, message))
}

fn field<'a>(event: &'a Event, name: &str) -> Option<&'a Value> {
    event.value.get(name).filter(|value| !value.is_nil())
}

/// A field with a number. It may be in a string, as the JSON form of protobuf has it.
fn number(event: &Event, name: &str) -> Result<Option<u64>, HistoryError> {
    let Some(value) = field(event, name) else { return Ok(None) };
    let number = value.as_int().or_else(|| value.as_name()?.parse().ok());
    let number = number.and_then(|number| u64::try_from(number).ok());
    let wrong = || HistoryError::at(event, format!("{name} is a whole number from 0, not {value}"));
    number.map(Some).ok_or_else(wrong)
}

/// A bound of staleness can be checked only with the times of the read's invocation and of the writes' answers.
fn require_times(history: &History, accesses: &[Access]) -> Result<(), HistoryError> {
    let bounded = accesses.iter().filter(|access| access.is_bounded());
    let keys: HashSet<&Value> = bounded.clone().map(|read| read.key).collect();
    let writes = accesses.iter().filter(|access| access.is_write && keys.contains(access.key));
    let needed = bounded.map(|read| read.operation.start).chain(writes.filter_map(Access::answer));
    let Some(missing) = needed.filter(|at| history.events[*at].time.is_none()).min() else {
        return Ok(());
    };
    let message =
        "the event needs a time in nanoseconds, because a read of its key claims staleness_ms";
    Err(HistoryError::at(&history.events[missing], message))
}
