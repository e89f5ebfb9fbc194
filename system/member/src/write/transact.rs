//! Runs optimistic transactions ([`Draft`]) for the services that store their records in keys.

use crate::errors::not_applied;
use crate::errors::{canceled, invalid, mismatch, settled};
use crate::service::Service;
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_host::View;
use quorate_store::{Action, Answer, Caller, Draft, Txn, validate};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tonic::Status;

/// How long a transaction is repeated while other writes change what it has read.
const PATIENCE: Duration = Duration::from_secs(5);

/// What one attempt has decided.
struct Drafted<T> {
    result: T,
    is_deletion: bool,
    txn: Option<Txn>,
}

fn draft<T, E>(
    view: &View,
    change: impl FnOnce(&mut Draft<'_>) -> Result<T, E>,
) -> Result<Drafted<T>, E> {
    let mut draft = Draft::new(view);
    let result = change(&mut draft)?;
    Ok(Drafted { result, is_deletion: draft.is_deletion(), txn: draft.into_txn() })
}

impl Service {
    /// Runs `change` on the newest state and commits its writes as `caller`. Runs it again after a conflict. Returns its
    /// result, and the revision of the commit or, without writes, of the state.
    ///
    /// Only the commit checks rights. Check the right to read before a result or an error of `change` goes to a client.
    pub async fn transact<T, E: From<Status>>(
        &self,
        caller: &Caller,
        change: impl FnMut(&mut Draft<'_>) -> Result<T, E>,
    ) -> Result<(T, i64), E> {
        let change = std::sync::Mutex::new(change);
        let change = || change.lock().expect("one attempt runs at a time");
        self.repeat(caller, |view| std::future::ready(draft(&view, &mut *change()))).await
    }

    /// Like [`Service::transact`], for a change that may compute for long. It runs on another thread, so that this thread's
    /// other clients do not wait. Changes that share `turn` run one at a time.
    pub async fn transact_slowly<T: Send + 'static, E: From<Status> + Send + 'static>(
        &self,
        caller: &Caller,
        turn: &Arc<Mutex<()>>,
        change: impl Fn(&mut Draft<'_>) -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<(T, i64), E> {
        let change = Arc::new(change);
        let attempt = |view: Arc<View>| {
            let (turn, change) = (turn.clone(), change.clone());
            async move {
                let turn = turn.lock_owned().await;
                // The thread keeps the turn, also if the client gives up.
                let work = quorate_env::blocking(move || (draft(&view, &*change), turn));
                work.await.map_err(|_| not_applied(canceled()))?.0
            }
        };
        self.repeat(caller, attempt).await
    }

    async fn repeat<T, E: From<Status>, F: Future<Output = Result<Drafted<T>, E>>>(
        &self,
        caller: &Caller,
        attempt: impl Fn(Arc<View>) -> F,
    ) -> Result<(T, i64), E> {
        let attempt = &attempt;
        let attempt = || async move {
            let view = self.linearizable().await.map_err(not_applied)?;
            let Drafted { result, is_deletion, txn } = attempt(view.clone()).await?;
            let Some(mut txn) = txn else { return Ok(Some((result, view.revision()))) };
            txn.compares.retain(|_| !mutant!(MEMBER_1124_READS_NOT_COMPARED));
            validate::check_txn(&txn, usize::MAX).map_err(|error| invalid(&error))?;
            Ok(self
                .commit(caller.clone(), txn, is_deletion)
                .await?
                .map(|revision| (result, revision)))
        };
        until_committed(Instant::now(), PATIENCE, attempt).await
    }

    /// Commits a transaction that compares what it has read. Returns its revision, or `None` after a conflict. A service that deletes
    /// records passes the quotas.
    pub async fn commit(
        &self,
        caller: Caller,
        txn: Txn,
        is_deletion: bool,
    ) -> Result<Option<i64>, Status> {
        let outcome = match is_deletion {
            true => self.reclaim(caller, Action::Txn(txn)).await?,
            false => self.write(caller, Action::Txn(txn)).await?,
        };
        match settled(outcome)? {
            (Answer::Txn { succeeded, .. }, revision) => {
                Ok((succeeded || mutant!(MEMBER_1123_CONFLICT_IS_SUCCESS)).then_some(revision))
            }
            (other, _) => Err(mismatch(&other)),
        }
    }
}

/// The one loop of optimistic transactions: repeats an attempt while it returns `None` for a conflict, until `patience` after `begun`.
pub async fn until_committed<T, E: From<Status>, F: Future<Output = Result<Option<T>, E>>>(
    begun: Instant,
    patience: Duration,
    attempt: impl Fn() -> F,
) -> Result<T, E> {
    while begun.elapsed() < patience {
        if let Some(result) = attempt().await? {
            return Ok(result);
        }
    }
    Err(contended(patience).into())
}

/// The refusal of a transaction that other writes have prevented for this time.
pub fn contended(patience: Duration) -> Status {
    let why =
        format!("quorate: other writes have kept the same keys busy for {patience:?}: try again");
    not_applied(Status::unavailable(why))
}
