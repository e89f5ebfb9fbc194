//! Commands that read and write several keys, one after the other.
//!
//! In an eventual keyspace they are not atomic: other clients may see and change the keys in between. Each command writes the new place before it clears the old one, so
//! a failure in the middle leaves data twice and loses none. Where clients compete, the answer comes from a write and not from the read before it.

use super::databases::Open;
use super::plan::Plan;
use super::{reads, told, writes};
use bytes::Bytes;
use quorate_host::Failure;
use quorate_host::eventual::{
    Answer, ExpireIf, Expiry, KeyState, Kind, OnlyIf, Operation, Refusal, Value, time_of_day,
};
use quorate_resp::errors::{NO_SUCH_KEY, SAME_KEY};
use quorate_resp::{Command, Reply, SetOperation};
use quorate_store::touch::Right;
use std::borrow::Cow;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

/// The most keys that one connection reads at the same time. The size of a value is unknown until it is in memory.
pub const READS_AT_ONCE: usize = 32;

/// A command that reads and writes several keys.
pub enum Steps {
    /// Moves a member from one set to another.
    MoveMember { from: Bytes, to: Bytes, member: Bytes },
    /// Stores a combination of sets.
    StoreSets { how: SetOperation, to: Bytes, keys: Vec<Bytes> },
    /// Gives a value another key.
    Rename { from: Bytes, to: Bytes, if_absent: bool },
    /// Copies a value.
    Copy { from: Bytes, to: Bytes, database: Option<u32>, replace: bool },
}

/// The plan for a command. Continues with the command if it is another one.
pub fn plan(command: Command) -> ControlFlow<Plan, Command> {
    Break(Plan::Steps(match command {
        Command::SMove { from, to, member } => Steps::MoveMember { from, to, member },
        Command::SCombineStore { operation, to, keys } => {
            Steps::StoreSets { how: operation, to, keys: reads::operands(keys) }
        }
        Command::Rename { from, to, if_absent } => Steps::Rename { from, to, if_absent },
        Command::Copy { from, to, database, replace } => {
            Steps::Copy { from, to, database, replace }
        }
        other => return Continue(other),
    }))
}

/// Why a command ends without its answer: the text of the error.
pub struct Ended(pub String);

impl From<Failure> for Ended {
    fn from(failure: Failure) -> Ended {
        Ended(told(&failure))
    }
}

impl From<Refusal> for Ended {
    fn from(refusal: Refusal) -> Ended {
        Ended(refusal.to_string())
    }
}

impl From<&str> for Ended {
    fn from(text: &str) -> Ended {
        Ended(text.to_owned())
    }
}

impl Steps {
    /// See [`Plan::touches`].
    ///
    /// # Errors
    /// The first one of `visit`.
    pub fn touches(
        &self,
        visit: &mut dyn FnMut(&Bytes, Right) -> Result<(), String>,
    ) -> Result<(), String> {
        match self {
            Steps::MoveMember { from, to, .. } | Steps::Rename { from, to, .. } => {
                visit(from, Right::Read)?;
                visit(from, Right::Write)?;
                visit(to, Right::Write)
            }
            Steps::StoreSets { to, keys, .. } => {
                keys.iter().try_for_each(|key| visit(key, Right::Read))?;
                visit(to, Right::Write)
            }
            // The keyspace of the new key may be another one, so whoever opens it checks that key.
            Steps::Copy { from, .. } => visit(from, Right::Read),
        }
    }

    /// Carries out the command. `target` is the keyspace of [`Steps::Copy`]'s new key.
    pub async fn run<K: Keys>(self, open: &K, target: &K, reply: &mut Reply<'_>) {
        let done = match self {
            Steps::MoveMember { from, to, member } => {
                move_member(open, &from, &to, member).await.map(|moved| Some(moved.into()))
            }
            Steps::StoreSets { how, to, keys } => {
                store_sets(open, how, &to, &keys).await.map(|size| Some(size as i64))
            }
            Steps::Rename { from, to, if_absent } => {
                let renamed = rename(open, &from, &to, if_absent).await;
                renamed.map(|renamed| if_absent.then_some(renamed.into()))
            }
            Steps::Copy { from, to, replace, .. } => {
                copy(open, target, (&from, &to), replace).await.map(|copied| Some(copied.into()))
            }
        };
        match done {
            Ok(Some(number)) => reply.integer(number),
            Ok(None) => reply.ok(),
            Err(Ended(text)) => reply.error(text),
        }
    }
}

/// The keys on which the steps run: those of an eventual keyspace, or the draft of a transaction.
pub trait Keys: Sync {
    /// The time of day by which values expire.
    fn now(&self) -> Duration;

    /// Whether both belong to one keyspace.
    fn is_same(&self, other: &Self) -> bool;

    /// Reads keys at the same time.
    fn read(
        &self,
        keys: &[&Bytes],
    ) -> impl Future<Output = Result<Vec<Option<KeyState<Value>>>, Ended>> + Send;

    /// Performs operations in this order. Returns the answer of the last one.
    fn write(
        &self,
        key: &Bytes,
        operations: Vec<Operation>,
    ) -> impl Future<Output = Result<Answer, Ended>> + Send;
}

impl Keys for Open {
    fn now(&self) -> Duration {
        time_of_day()
    }

    fn is_same(&self, other: &Open) -> bool {
        self.keyspace.id == other.keyspace.id
    }

    async fn read(&self, keys: &[&Bytes]) -> Result<Vec<Option<KeyState<Value>>>, Ended> {
        let (mut states, mut bytes) = (Vec::with_capacity(keys.len()), 0);
        for some in keys.chunks(READS_AT_ONCE) {
            let begun = some.iter().map(|key| self.replica.begin_read(key, None));
            let begun = begun.collect::<Result<_, _>>()?;
            for state in reads::states(begun).await? {
                bytes += reads::size_of(state.as_ref());
                super::check_size(bytes).map_err(|why| Ended(format!("ERR {why}")))?;
                states.push(state);
            }
        }
        Ok(states)
    }

    async fn write(&self, key: &Bytes, operations: Vec<Operation>) -> Result<Answer, Ended> {
        let mut answer = Answer::Done(false);
        for operation in operations {
            answer = self.replica.begin_update(key, operation, (None, None))?.answer().await?;
            if let Answer::Refused(refusal) = answer {
                return Err(refusal.into());
            }
        }
        Ok(answer)
    }
}

async fn move_member(
    open: &impl Keys,
    from: &Bytes,
    to: &Bytes,
    member: Bytes,
) -> Result<bool, Ended> {
    let (states, now) = (open.read(&[from, to]).await?, open.now());
    let value = |at: usize| states[at].as_ref().and_then(|state| state.value(now));
    let Some(source) = value(0).filter(|value| value.kind(now).is_some()) else { return Ok(false) };
    let has_member = source.has_member(now, &member)?;
    if let Some(target) = value(1) {
        target.has_member(now, &member)?;
    }
    if has_member && from != to {
        open.write(to, vec![Operation::AddMembers(vec![member.clone()])]).await?;
        let removed = open.write(from, vec![Operation::RemoveMembers(vec![member])]).await?;
        return Ok(removed == Answer::Number(1));
    }
    Ok(has_member)
}

async fn store_sets(
    open: &impl Keys,
    how: SetOperation,
    to: &Bytes,
    keys: &[Bytes],
) -> Result<usize, Ended> {
    let states = open.read(&keys.iter().collect::<Vec<_>>()).await?;
    let members: Vec<Bytes> = {
        let now = open.now();
        let values = states.iter().map(|state| state.as_ref()?.value(now));
        let values: Vec<Option<Cow<'_, Value>>> = values.collect();
        let values: Vec<Option<&Value>> = values.iter().map(Option::as_deref).collect();
        reads::combine(how, &values, now)?.into_iter().cloned().collect()
    };
    let count = members.len();
    let mut operations = vec![Operation::Delete];
    if count > 0 {
        operations.push(Operation::AddMembers(members));
    }
    open.write(to, operations).await?;
    Ok(count)
}

/// The operations that give a key a copy of a value. `None` if the value is absent.
fn copies(value: &Value, now: Duration) -> Result<Option<Vec<Operation>>, Refusal> {
    let Some(kind) = value.kind(now) else { return Ok(None) };
    let expiry = value.expiry(now);
    let add = match kind {
        Kind::Text => {
            let expiry = expiry.map_or(Expiry::Never, Expiry::At);
            return Ok(value.text(now)?.map(|text| vec![writes::put(text, expiry)]));
        }
        Kind::Set => Operation::AddMembers(value.members(now)?.cloned().collect()),
        Kind::Hash => {
            let fields = value.fields(now)?.map(|(name, text)| (name.clone(), text));
            Operation::PutFields { fields: fields.collect(), only_new: false }
        }
    };
    let expire = expiry.map(|at| Operation::Expire { at, only_if: ExpireIf::Always });
    Ok(Some([Operation::Delete, add].into_iter().chain(expire).collect()))
}

async fn rename(
    open: &impl Keys,
    from: &Bytes,
    to: &Bytes,
    if_absent: bool,
) -> Result<bool, Ended> {
    let states = open.read(&[from, to]).await?;
    let Some(operations) = copies_of(&states[0], open.now())? else {
        return Err(NO_SUCH_KEY.into());
    };
    if if_absent && exists(&states[1], open.now()) {
        return Ok(false);
    }
    if from != to {
        if !write_copy(open, to, operations, if_absent).await? {
            return Ok(false);
        }
        open.write(from, vec![Operation::Delete]).await?;
    }
    Ok(true)
}

async fn copy<K: Keys>(
    open: &K,
    target: &K,
    (from, to): (&Bytes, &Bytes),
    replace: bool,
) -> Result<bool, Ended> {
    if from == to && open.is_same(target) {
        return Err(SAME_KEY.into());
    }
    let found = open.read(&[from]).await?;
    let Some(operations) = copies_of(&found[0], open.now())? else { return Ok(false) };
    if !replace && exists(&target.read(&[to]).await?[0], target.now()) {
        return Ok(false);
    }
    write_copy(target, to, operations, !replace).await
}

/// Writes what [`copies`] has returned. False if the key must be absent, and another client has written it since it was read. Only a text can tell.
async fn write_copy(
    keys: &impl Keys,
    to: &Bytes,
    mut operations: Vec<Operation>,
    if_absent: bool,
) -> Result<bool, Ended> {
    if let ([Operation::Put { only_if, .. }], true) = (&mut operations[..], if_absent) {
        *only_if = OnlyIf::Absent;
        return Ok(keys.write(to, operations).await? == Answer::Done(true));
    }
    keys.write(to, operations).await.map(|_| true)
}

fn copies_of(
    state: &Option<KeyState<Value>>,
    now: Duration,
) -> Result<Option<Vec<Operation>>, Refusal> {
    let value = state.as_ref().and_then(|state| state.value(now));
    value.map_or(Ok(None), |value| copies(&value, now))
}

fn exists(state: &Option<KeyState<Value>>, now: Duration) -> bool {
    let value = state.as_ref().and_then(|state| state.value(now));
    value.is_some_and(|value| value.kind(now).is_some())
}
