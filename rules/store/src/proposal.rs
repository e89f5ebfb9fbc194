//! The open successor of [`Command`] and [`Action`]. These two are closed, so every new kind of command is a variant of
//! [`Effect`].

use crate::applier::Applier;
use crate::engine::{Engine, EngineError};
use crate::{
    Action, Answer, Caller, Command, GroupKind, LedgerRecord, OpId, Outcome, ReadError, StoreError,
};

/// One entry of the replicated log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub struct Proposal {
    /// The operation.
    pub id: OpId,
    /// The client or member on whose behalf the entry runs.
    pub caller: Caller,
    /// What to do.
    pub effect: Effect,
}

/// What an entry of the log does.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Effect {
    /// An action, as a [`Command`] has it.
    Action(Action),
    /// An action that a service needs in order to delete data. The NOSPACE alarm does not refuse it.
    Reclaim(Action),
    /// Creates or changes the record of a ledger. The answer is that of a transaction, which has succeeded if the
    /// record had the present version.
    PutLedger(Box<LedgerRecord>),
    /// Deletes the record of the ledger with this id.
    DeleteLedger(u64),
}

impl Effect {
    /// Builds below this level cannot read [`Effect::Reclaim`].
    pub const RECLAIM_LEVEL: u32 = 11;

    /// The action in the effect, if it has one.
    pub fn action(&self) -> Option<&Action> {
        match self {
            Effect::Action(action) | Effect::Reclaim(action) => Some(action),
            Effect::PutLedger(_) | Effect::DeleteLedger(_) => None,
        }
    }

    /// The level that a build needs for this variant. The action in it may need a higher level.
    pub fn level(&self) -> u32 {
        match self {
            Effect::Action(_) => 1,
            Effect::Reclaim(_) => Effect::RECLAIM_LEVEL,
            Effect::PutLedger(_) | Effect::DeleteLedger(_) => GroupKind::Ledger.level(),
        }
    }
}

impl Proposal {
    /// An entry with these fields.
    pub fn new(id: OpId, caller: Caller, effect: Effect) -> Proposal {
        Proposal { id, caller, effect }
    }
}

impl From<Command> for Proposal {
    fn from(Command { id, caller, action }: Command) -> Proposal {
        Proposal::new(id, caller, Effect::Action(action))
    }
}

impl<E: Engine> Applier<E> {
    /// Does what [`Applier::apply`] does, for every kind of entry.
    ///
    /// # Panics
    /// As [`Applier::apply`].
    pub fn apply_proposal(
        &mut self,
        index: u64,
        term: u64,
        proposal: Option<&Proposal>,
    ) -> Result<Option<Outcome>, EngineError> {
        let Some(Proposal { id, caller, effect }) = proposal else {
            return self.apply(index, term, None);
        };
        self.apply_with(index, term, *id, |applier| match effect {
            Effect::Action(action) => applier.perform_action(term, caller, action),
            Effect::Reclaim(action) => {
                applier.refuse_by_alarms(true, false)?;
                Ok((applier.perform_despite_alarms(term, caller, action)?, applier.revision()))
            }
            Effect::PutLedger(record) => {
                applier.auth.check_root(caller).map_err(StoreError::Auth)?;
                Ok((applier.put_ledger(record)?, applier.revision()))
            }
            Effect::DeleteLedger(id) => {
                applier.auth.check_root(caller).map_err(StoreError::Auth)?;
                Ok((applier.delete_ledger(*id)?, applier.revision()))
            }
        })
    }

    /// Returns the answer to an action, and the revision for its header.
    pub(crate) fn perform_action(
        &mut self,
        term: u64,
        caller: &Caller,
        action: &Action,
    ) -> Result<(Answer, i64), ReadError> {
        if let Action::Once(once) = action {
            return self.perform_once(term, caller, once);
        }
        Ok((self.perform(term, caller, action)?, self.revision()))
    }

    pub(crate) fn perform(
        &mut self,
        term: u64,
        caller: &Caller,
        action: &Action,
    ) -> Result<Answer, ReadError> {
        self.check_alarms(action)?;
        self.perform_despite_alarms(term, caller, action)
    }
}
