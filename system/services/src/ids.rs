//! `quorate.v1.Ids`: drives this member's [`Issuer`] with the clock and the log of group 0.
//!
//! A request for ids touches neither the disk nor another member while the reserved window lasts. A member without requests
//! renews nothing.

use quorate_host::eventual::time_of_day;
use quorate_host::{Failure, Host};
use quorate_ids::{Change, IdError, Ids, Issuer, Layout, Step};
use quorate_member::errors;
use quorate_member::errors::{mismatch, settled};
use quorate_member::service::Service;
use quorate_store::{Action, Answer, ID_WINDOW, IdsChange, StoreError};
use quorate_wire::native::v1 as pb;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Request, Response, Status};

/// The most ids of one request.
const MAX_IDS: u64 = 100_000;

/// How long a request waits for the log. The time is short, so that the client can still ask another member.
const LOG_PATIENCE: Duration = Duration::from_secs(2);

/// How long a request waits in all. A worker number of a stopped member is free again within this time.
const PATIENCE: Duration = Duration::from_secs(4);

/// The shortest remaining life of a new layout.
const YEAR: Duration = Duration::from_secs(365 * 24 * 3600);

/// The issuer of this member.
pub struct MemberIssuer {
    issuer: Mutex<Issuer>,
    /// Held during a proposal, so that concurrent requests share it.
    proposing: Arc<tokio::sync::Mutex<()>>,
}

impl Default for MemberIssuer {
    fn default() -> MemberIssuer {
        MemberIssuer { issuer: Mutex::new(Issuer::new(ID_WINDOW)), proposing: Arc::default() }
    }
}

impl MemberIssuer {
    fn issuer(&self) -> MutexGuard<'_, Issuer> {
        self.issuer.lock().expect("no holder of this lock panics")
    }

    /// Proposes a change and gives the answer to the issuer. The inner error is the table's.
    async fn propose(&self, host: &Host, change: Change) -> Result<Result<(), IdError>, Status> {
        let action = Action::Ids(IdsChange::Worker(change));
        let outcome = host.propose(host.myself(), action, usize::MAX).await.map_err(failed)?;
        let answer = match outcome.result {
            Ok(Answer::Ids(Some(grant))) => Ok(*grant),
            Ok(other) => return Err(mismatch(&other)),
            Err(StoreError::Ids(error)) => Err(error),
            Err(error) => return Err(errors::refused(&error)),
        };
        Ok(self.issuer().answered(answer))
    }
}

/// Returns `count` new ids. Call it on the service of the default keyspace.
pub async fn next_ids(service: &Service, count: u64) -> Result<Ids, Status> {
    if !(1..=MAX_IDS).contains(&count) {
        return Err(Status::invalid_argument(format!(
            "quorate: a request for {count} ids: ask for 1 to {MAX_IDS} at once"
        )));
    }
    let (deadline, mut turn) = (Instant::now() + PATIENCE, None);
    loop {
        let step =
            MemberIssuer::of(service).issuer().take(time_of_day(), count).map_err(refused)?;
        let log_deadline = deadline.min(Instant::now() + LOG_PATIENCE);
        let error = match step {
            Step::Done(ids) => {
                renew_ids(service);
                return Ok(ids);
            }
            Step::Wait(time) => IdError::Wait { time },
            // The request that proposes now may get what this one needs, so this one asks the issuer again.
            Step::Propose(_) if turn.is_none() => {
                let lock = timeout_at(log_deadline, MemberIssuer::of(service).proposing.lock());
                turn = Some(lock.await.map_err(|_| no_quorum())?);
                continue;
            }
            Step::Propose(change) => {
                let proposal = timeout_at(
                    log_deadline,
                    MemberIssuer::of(service).propose(&service.host, change),
                );
                let Err(error) = proposal.await.map_err(|_| no_quorum())?? else { continue };
                error
            }
        };
        turn = None;
        match error {
            IdError::Wait { time } | IdError::NoWorkerFree { time }
                if time < deadline.saturating_duration_since(Instant::now()) =>
            {
                sleep(time).await;
            }
            error => return Err(refused(error)),
        }
    }
}

/// Extends the reserved window in the background, if that is due.
fn renew_ids(service: &Service) {
    let Some(change) = MemberIssuer::of(service).issuer().renewal(time_of_day()) else { return };
    let Ok(turn) = MemberIssuer::of(service).proposing.clone().try_lock_owned() else { return };
    let (ids, host) = (MemberIssuer::of(service).clone(), service.host.clone());
    quorate_env::spawn(async move {
        // After a failure, a later request proposes again and reports the error.
        drop(timeout_at(Instant::now() + LOG_PATIENCE, ids.propose(&host, change)).await);
        drop(turn);
    });
}

fn no_quorum() -> Status {
    Status::unavailable(
        "quorate: this member cannot reserve time for ids, because no majority of the members answers: ask another member",
    )
}

fn failed(failure: Failure) -> Status {
    if matches!(failure, Failure::NotCapable { .. }) {
        return Status::failed_precondition(format!("quorate: ids are not available: {failure}"));
    }
    errors::failed(&failure)
}

/// The status for an error of the issuer or the table.
fn refused(error: IdError) -> Status {
    errors::refused(&StoreError::Ids(error))
}

fn layout_of(asked: pb::IdLayout) -> Result<Layout, Status> {
    let invalid = |why: String| Status::invalid_argument(format!("quorate: {why}"));
    let pb::IdLayout { epoch_ms, unit_ms, worker_bits, sequence_bits } = asked;
    if !(1..=1_000).contains(&unit_ms) {
        return Err(invalid(format!("the unit of time is {unit_ms} ms: choose 1 to 1000 ms")));
    }
    let (unit, epoch) = (Duration::from_millis(unit_ms.into()), Duration::from_millis(epoch_ms));
    let layout = Layout::new(unit, epoch, worker_bits, sequence_bits).map_err(refused)?;
    let now = time_of_day();
    if epoch > now {
        return Err(invalid(format!(
            "the epoch {epoch_ms} ms is in the future: choose a past time"
        )));
    }
    if layout.end() < now + YEAR {
        let bits = 63 - worker_bits - sequence_bits;
        return Err(invalid(format!(
            "{bits} bits of time end within a year from now: choose a later epoch, a longer unit, or fewer bits for worker and sequence"
        )));
    }
    Ok(layout)
}

/// The service.
pub struct IdsService(pub Arc<Service>);

impl IdsService {
    fn describe(&self) -> Result<Response<pb::IdsLayoutResponse>, Status> {
        let view = self.0.view();
        let workers = view.id_workers().map_err(|error| errors::unreadable(error.into()))?;
        let layout = workers.layout();
        let layout = Some(pb::IdLayout {
            epoch_ms: layout.epoch().as_millis() as u64,
            unit_ms: layout.unit().as_millis() as u32,
            worker_bits: layout.worker_bits(),
            sequence_bits: layout.sequence_bits(),
        });
        let header = self.0.header(view.revision());
        Ok(Response::new(pb::IdsLayoutResponse { header, layout, fixed: workers.is_used() }))
    }
}

#[tonic::async_trait]
impl pb::ids_server::Ids for IdsService {
    async fn next(
        &self,
        request: Request<pb::IdsNextRequest>,
    ) -> Result<Response<pb::IdsNextResponse>, Status> {
        let pb::IdsNextRequest { count, as_ranges } = request.into_inner();
        let ids = next_ids(&self.0, count.max(1).into()).await?;
        let mut response = pb::IdsNextResponse::default();
        if as_ranges {
            let ranges = ids.ranges().map(|ids| (*ids.start(), ids.end() - ids.start() + 1));
            let range = |(first, count)| pb::IdRange { first, count: count as u32 };
            response.ranges = ranges.map(range).collect();
        } else {
            response.ids = ids.collect();
        }
        Ok(Response::new(response))
    }

    async fn get_layout(
        &self,
        _request: Request<pb::IdsGetLayoutRequest>,
    ) -> Result<Response<pb::IdsLayoutResponse>, Status> {
        self.0.linearizable().await?;
        self.describe()
    }

    async fn set_layout(
        &self,
        request: Request<pb::IdsSetLayoutRequest>,
    ) -> Result<Response<pb::IdsLayoutResponse>, Status> {
        let caller = self.0.caller(&request)?;
        let layout = layout_of(request.into_inner().layout.unwrap_or_default())?;
        settled(self.0.write(caller, Action::Ids(IdsChange::Layout(layout))).await?)?;
        self.describe()
    }
}

impl MemberIssuer {
    fn of(service: &Service) -> &Arc<MemberIssuer> {
        service.member_state(Arc::default)
    }
}
