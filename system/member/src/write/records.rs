//! Keeps the records of services apart from the keys of users. The rules are in [`quorate_store::records`].

use crate::errors::not_applied;
use crate::errors::unreadable;
use crate::service::Service;
use bytes::Bytes;
use quorate_discovery::{Check, Probe, Record};
use quorate_host::View;
use quorate_store::{
    Account, Action, Caller, KeyRange, KeyValue, Outcome, Put, Txn, TxnOp, records,
};
use std::sync::Arc;
use tonic::Status;

/// How often a write is split while other writes empty or fill the ranges that it compares.
const SPLIT_ATTEMPTS: usize = 16;

/// The state from which a user reads a range: see [`quorate_store::View::for_user`].
pub fn user_view(view: Arc<View>, range: &KeyRange) -> Arc<View> {
    if records::spans(range) { Arc::new(view.for_user(range)) } else { view }
}

fn runs_program(check: &Check) -> bool {
    check.monitored && matches!(check.definition.probe, Probe::Command { .. })
}

fn put_runs_program(Put { key, value, .. }: &Put) -> bool {
    let pair = || KeyValue { key: key.clone(), value: value.clone(), ..KeyValue::default() };
    key.starts_with(quorate_discovery::keys::PREFIX.as_bytes())
        && Check::decode(&pair()).is_some_and(|check| runs_program(&check))
}

fn txn_runs_program(txn: &Txn) -> bool {
    txn.success.iter().chain(&txn.failure).any(|operation| match operation {
        TxnOp::Put(put) => put_runs_program(put),
        TxnOp::Txn(nested) => txn_runs_program(nested),
        TxnOp::Range(_) | TxnOp::Delete(_) => false,
    })
}

fn action_runs_program(action: &Action) -> bool {
    matches!(action, Action::Put(put) if put_runs_program(put))
        || matches!(action, Action::Txn(txn) if txn_runs_program(txn))
        || matches!(action, Action::Once(once) if action_runs_program(&once.action))
}

impl Service {
    /// Replicates a delete or a transaction without the records that its ranges span.
    pub async fn write_in_parts(&self, caller: Caller, action: Action) -> Result<Outcome, Status> {
        for _ in 0..SPLIT_ATTEMPTS {
            let parts = records::split(&*self.view(), &action);
            let parts = Action::Txn(parts.map_err(|error| not_applied(unreadable(error)))?);
            let Outcome { revision, result } = self.write_if_room(caller.clone(), parts).await?;
            if let Some(result) = result.map(|answer| records::join(&action, answer)).transpose() {
                return Ok(Outcome { revision, result });
            }
        }
        let why = "quorate: other writes keep emptying and filling the compared range: try again";
        Err(not_applied(Status::unavailable(why)))
    }

    /// Refuses a user's write that stores a check with a command, unless the user has the role root. A service that commits in the member's
    /// name calls this or [`Service::may_register`] for its user.
    pub fn may_store(&self, user: Option<&Bytes>, action: &Action) -> Result<(), Status> {
        let is_catalogue = user.is_some() && self.host.keyspace_id() == 0;
        self.require_root(user.filter(|_| is_catalogue && action_runs_program(action)))
    }

    /// Does the same for checks that are not encoded yet.
    pub fn may_register(&self, user: Option<&Bytes>, checks: &[Check]) -> Result<(), Status> {
        self.require_root(user.filter(|_| checks.iter().any(runs_program)))
    }

    /// A program of a check can read the member's files, so it has the rights of all users.
    fn require_root(&self, user: Option<&Bytes>) -> Result<(), Status> {
        let Some(user) = user else { return Ok(()) };
        let view = self.view();
        if !view.auth().enabled() || view.auth().user(user).is_some_and(Account::is_root) {
            return Ok(());
        }
        Err(not_applied(Status::permission_denied(
            "quorate: a check with a command runs as the member, and needs the role root: register it as root, or use another kind of check",
        )))
    }
}
