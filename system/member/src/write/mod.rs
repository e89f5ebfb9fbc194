//! The steps that every write passes: the load, the caller's rights, the quotas and the disk, and then the log.

pub mod records;
pub mod transact;

use crate::service::{LOCK_PATIENCE, MAX_APPLY_LAG, Service, await_release};
use crate::{audit, errors, trace};
use quorate_base::mutant;
use quorate_store::proposal::Effect;
use quorate_store::shard::ShardError;
use quorate_store::{Action, AlarmKind, Caller, Outcome, StoreError, Txn, TxnOp, User};
use tonic::Status;

impl Service {
    /// Replicates an action of the caller and returns its outcome. The action leaves alone the records that it does not name.
    pub async fn write(&self, caller: Caller, mut action: Action) -> Result<Outcome, Status> {
        self.admit_write(&caller, &action).await?;
        quorate_store::records::spare_log_head(&*self.view(), &mut action);
        if quorate_store::records::must_split(&*self.view(), &action) {
            // The box keeps the future of all other writes small.
            return Box::pin(self.write_in_parts(caller, action)).await;
        }
        self.write_if_room(caller, action).await
    }

    /// Does the same for an action with which a service deletes records. Its puts pass the quotas and the NOSPACE alarm.
    pub async fn reclaim(&self, caller: Caller, action: Action) -> Result<Outcome, Status> {
        self.admit_write(&caller, &action).await?;
        let mut deletes = Txn::default();
        if let Action::Txn(txn) = &action {
            let is_delete = |operation: &&TxnOp| matches!(operation, TxnOp::Delete(_));
            deletes.success.extend(txn.success.iter().filter(is_delete).cloned());
        }
        self.space.check_room(&Action::Txn(deletes), &self.host).await?;
        // Without the alarm the entry is an ordinary one, so that the log stays readable for older builds.
        let is_known = || self.host.level() >= Effect::RECLAIM_LEVEL;
        let has_alarm = self.view().alarms().iter().any(|alarm| alarm.kind == AlarmKind::NoSpace);
        if !has_alarm || !is_known() {
            let outcome = self.propose(caller.clone(), action.clone()).await;
            let outcome = outcome.map_err(|failure| errors::failed(&failure))?;
            if outcome.result != Err(StoreError::NoSpace) || !is_known() {
                return Ok(outcome);
            }
        }
        let limit = self.limits.max_request_bytes;
        let outcome = self.host.propose_effect(caller, Effect::Reclaim(action), limit).await;
        outcome.map_err(|failure| errors::failed(&failure))
    }

    /// Notes a write, and checks the load and the caller's rights.
    async fn admit_write(&self, caller: &Caller, action: &Action) -> Result<(), Status> {
        audit::note(action);
        crate::load::measure::note_action(self.host.keyspace_id(), action);
        self.check_load()?;
        self.check_write(caller, action).await?;
        match &caller.user {
            User::Named(user) => self.may_store(Some(user), action),
            User::Nobody | User::Member => Ok(()),
        }
    }

    /// Replicates a write that was admitted, if it fits into the quotas and onto the disk.
    pub async fn write_if_room(&self, caller: Caller, action: Action) -> Result<Outcome, Status> {
        self.quota.check(&action, &self.host)?;
        self.space.check_quota(&action).await?;
        self.space.check_room(&action, &self.host).await?;
        let mut span = trace::child("log and apply");
        match self.propose(caller, action).await {
            Ok(outcome) => {
                if let Some(span) = &mut span {
                    span.attribute("quorate.revision", trace::Value::Number(outcome.revision));
                }
                Ok(outcome)
            }
            Err(failure) if mutant!(MEMBER_1128_UNKNOWN_IS_NOT_APPLIED) => {
                Err(errors::not_applied(errors::failed(&failure)))
            }
            Err(failure) => Err(errors::failed(&failure)),
        }
    }

    /// Proposes an action. In a shard it proposes again while transactions hold the keys, for a limited time.
    async fn propose(
        &self,
        caller: Caller,
        action: Action,
    ) -> Result<Outcome, quorate_host::Failure> {
        let (limit, begun) = (self.limits.max_request_bytes, quorate_env::Instant::now());
        while self.view().shard().has_map() && begun.elapsed() < LOCK_PATIENCE {
            let outcome = self.host.propose(caller.clone(), action.clone(), limit).await?;
            let Err(StoreError::Shard(ShardError::Locked(holder))) = outcome.result else {
                return Ok(outcome);
            };
            await_release(&self.host, LOCK_PATIENCE, |view| {
                view.shard().intent(holder.id).is_none()
            })
            .await;
        }
        self.host.propose(caller, action, limit).await
    }

    fn check_load(&self) -> Result<(), Status> {
        let lag = self.host.apply_lag();
        if lag > MAX_APPLY_LAG { Err(errors::too_many_requests()) } else { Ok(()) }
    }
}
