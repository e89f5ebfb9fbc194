//! Runs optimistic transactions ([`Draft`]) for the services that store their records in keys.

use crate::errors::{invalid, mismatch, settled};
use crate::service::Service;
use quorate_store::{Action, Answer, Caller, Draft, validate};
use quorate_wire::failure;
use std::time::{Duration, Instant};
use tonic::Status;

/// How long a transaction is repeated while other writes change what it has read.
const PATIENCE: Duration = Duration::from_secs(5);

impl Service {
    /// Runs `change` on the newest state and commits its writes as `caller`. Runs it again after a conflict. Returns its
    /// result, and the revision of the commit or, without writes, of the state.
    ///
    /// Only the commit checks rights. Check the right to read before a result or an error of `change` goes to a client.
    pub async fn transact<T, E: From<Status>>(
        &self,
        caller: &Caller,
        mut change: impl FnMut(&mut Draft<'_>) -> Result<T, E>,
    ) -> Result<(T, i64), E> {
        let began = Instant::now();
        while began.elapsed() < PATIENCE {
            let view = self.linearizable().await.map_err(not_applied)?;
            let (result, is_deletion, txn) = {
                let mut draft = Draft::new(&*view);
                (change(&mut draft)?, draft.is_deletion(), draft.into_txn())
            };
            let Some(txn) = txn else { return Ok((result, view.revision())) };
            validate::check_txn(&txn, usize::MAX).map_err(|error| invalid(&error))?;
            let outcome = match is_deletion {
                true => self.reclaim(caller.clone(), Action::Txn(txn)).await?,
                false => self.write(caller.clone(), Action::Txn(txn)).await?,
            };
            match settled(outcome)? {
                (Answer::Txn { succeeded: true, .. }, revision) => return Ok((result, revision)),
                (Answer::Txn { .. }, _) => {}
                (other, _) => return Err(mismatch(&other).into()),
            }
        }
        let why = format!(
            "quorate: other writes have kept the same keys busy for {PATIENCE:?}: try again"
        );
        Err(not_applied(Status::unavailable(why)).into())
    }
}

/// Marks a failure that happened before anything was proposed.
pub fn not_applied(status: Status) -> Status {
    failure::attach(&status, &failure::of_code(&status, true))
}
