//! How a command on keys is carried out.

use super::reads::{Comparison, Question};
use super::steps::Steps;
use super::walk::Walk;
use super::writes::Told;
use super::{reads, steps, walk, writes};
use bytes::Bytes;
use quorate_host::eventual::Operation;
use quorate_resp::Command;
use quorate_store::touch::Right;
use std::ops::ControlFlow;

/// How a command on keys is carried out.
pub enum Plan {
    /// An operation on a key, and what the client is told of its answer.
    Write(Bytes, Operation, Told),
    /// An operation on each of several keys.
    Writes(Vec<(Bytes, Operation)>, Told),
    /// A question about a key.
    Read(Bytes, Question),
    /// A question about several keys.
    Reads(Vec<Bytes>, Comparison),
    /// Reads and writes of several keys, one after the other.
    Steps(Steps),
    /// A visit to all keys.
    Walk(Walk),
    /// Writes texts to all keys if none of the keys exists. Only strong keyspaces can do that.
    PutAllIfAbsent(Vec<(Bytes, Bytes)>),
    /// Begins to watch keys. Only strong keyspaces can do that.
    Watch(Vec<Bytes>),
}

impl Plan {
    /// The plan for a command. Continues with the command if it is not about keys.
    pub fn of(command: Command) -> ControlFlow<Plan, Command> {
        let command = reads::plan(command)?;
        let command = writes::plan(command)?;
        let command = steps::plan(command)?;
        walk::plan(command)
    }

    /// Visits each key with a right that the client needs on it. A [`Walk`] checks the keys that it meets.
    ///
    /// # Errors
    /// The first one of `visit`.
    pub fn touches(
        &self,
        visit: &mut dyn FnMut(&Bytes, Right) -> Result<(), String>,
    ) -> Result<(), String> {
        let mut write = |key: &Bytes, operation: &Operation| {
            if returns_value(operation) {
                visit(key, Right::Read)?;
            }
            visit(key, Right::Write)
        };
        match self {
            Plan::Write(key, operation, _) => write(key, operation),
            Plan::Writes(operations, _) => {
                operations.iter().try_for_each(|(key, operation)| write(key, operation))
            }
            Plan::Read(key, _) => visit(key, Right::Read),
            Plan::Reads(keys, _) | Plan::Watch(keys) => {
                keys.iter().try_for_each(|key| visit(key, Right::Read))
            }
            Plan::Steps(steps) => steps.touches(visit),
            Plan::PutAllIfAbsent(pairs) => {
                pairs.iter().try_for_each(|(key, _)| visit(key, Right::Write))
            }
            Plan::Walk(_) => Ok(()),
        }
    }

    /// The keys and rights of [`Plan::touches`], and the new key of a copy.
    pub fn all_touches(&self) -> Vec<(Bytes, Right)> {
        let mut all = Vec::new();
        // This visit never fails.
        let _ = self.touches(&mut |key, right| {
            all.push((key.clone(), right));
            Ok(())
        });
        if let Plan::Steps(Steps::Copy { to, .. }) = self {
            all.push((to.clone(), Right::Write));
        }
        all
    }

    /// Whether the reply or the new value may depend on the time at which a key expires.
    pub fn needs_expiry(&self) -> bool {
        match self {
            Plan::Read(_, question) => matches!(question, Question::Ttl { .. }),
            Plan::Reads(..) | Plan::Watch(_) | Plan::Walk(_) => false,
            Plan::Write(..) | Plan::Writes(..) | Plan::PutAllIfAbsent(_) | Plan::Steps(_) => true,
        }
    }
}

/// Whether the answer of an operation tells what the key had.
fn returns_value(operation: &Operation) -> bool {
    match operation {
        Operation::Put { returns_old, .. } => *returns_old,
        Operation::Take
        | Operation::Add(_)
        | Operation::AddDecimal(_)
        | Operation::GetAndExpire(_)
        | Operation::PopMembers { .. }
        | Operation::SetFlag(_)
        | Operation::Ruled { .. }
        | Operation::AddToField { .. }
        | Operation::AddDecimalToField { .. } => true,
        Operation::Delete
        | Operation::Append(_)
        | Operation::PutRange { .. }
        | Operation::Expire { .. }
        | Operation::Persist
        | Operation::AddMembers(_)
        | Operation::RemoveMembers(_)
        | Operation::PutFields { .. }
        | Operation::RemoveFields(_) => false,
    }
}
