//! Commits the changes of a keyspace's log one after the other, and all waiting appends together.
//!
//! A keyspace has at most one transaction in flight at a member. The appends that arrive meanwhile form the next one. A batch is decided
//! on the member's newest view without a read index: its commit proves that the view had the newest log.

use super::convert::refused;
use super::{now_ms, retention_ms};
use crate::streams::OpenStreams;
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_env::Spawner;
use quorate_host::{GroupId, MAX_PENDING};
use quorate_member::errors;
use quorate_member::errors::not_applied;
use quorate_member::service::Service;
use quorate_member::write::transact::until_committed;
use quorate_store::{Caller, EngineRead, Fence, Txn};
use quorate_streams::{Append, Appended, Batch, Error, Log, Retention};
use quorate_wire::failure::of_code;
use quorate_wire::native::v1::Outcome;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::sync::oneshot;
use tonic::Status;

/// How long a change may wait in the queue, and how long it is repeated while other members change the log.
const PATIENCE: Duration = Duration::from_secs(5);
/// Most bytes of the waiting appends of a keyspace.
const MAX_WAITING_BYTES: usize = 128 << 20;

/// A change of the log.
pub enum Work {
    Append(Append),
    /// Sets the retention of a stream.
    Retain(String, Retention),
    /// One step of the removal, from this stream on.
    Sweep(String),
}

/// A change with its caller.
struct Job {
    work: Work,
    bytes: usize,
    fences: Vec<Fence>,
    service: Arc<Service>,
    runtime: Spawner,
    since: Instant,
    answer: oneshot::Sender<Result<Appended, Status>>,
}

#[derive(Default)]
struct Queue {
    jobs: VecDeque<Job>,
    bytes: usize,
}

/// The waiting changes by keyspace. A keyspace has an entry as long as a task runs [`drain`] for it.
#[derive(Default)]
pub struct Queues(Mutex<BTreeMap<GroupId, Queue>>);

impl Queues {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<GroupId, Queue>> {
        self.0.lock().expect("no holder of this lock panics")
    }
}

/// Commits a change, whose rights have been checked. The result is empty unless the change is an append.
pub async fn run(
    service: &Arc<Service>,
    fences: Vec<Fence>,
    work: Work,
) -> Result<Appended, Status> {
    let (answer, answered) = oneshot::channel();
    let bytes = if let Work::Append(append) = &work { append.bytes() } else { 0 };
    let (runtime, since) = (Spawner::current().expect("this is a task"), Instant::now());
    let job = Job { work, bytes, fences, service: service.clone(), runtime, since, answer };
    let is_idle = {
        let mut queues = OpenStreams::of(service).queues.lock();
        let is_idle = !queues.contains_key(&service.host.group());
        let queue = queues.entry(service.host.group()).or_default();
        if queue.jobs.len() >= MAX_PENDING || queue.bytes >= MAX_WAITING_BYTES {
            return Err(errors::too_many_requests());
        }
        queue.bytes += bytes;
        queue.jobs.push_back(job);
        is_idle
    };
    if is_idle {
        quorate_env::spawn(drain(service.clone()));
    }
    answered.await.unwrap_or_else(|_| Err(errors::stopped()))
}

/// The duty to empty the queue of a keyspace. Dropping it passes the duty on, also after a panic.
struct Duty(Arc<Service>);

impl Duty {
    /// Takes the jobs of the next transaction: appends with the same fencing tokens that fit into one request, or one other job.
    fn take(&self) -> Vec<Job> {
        let mut queues = OpenStreams::of(&self.0).queues.lock();
        let queue = queues.get_mut(&self.0.host.group()).expect("the entry ends with the duty");
        let (mut batch, mut bytes) = (Vec::<Job>::new(), 0);
        while let Some(next) = queue.jobs.front() {
            bytes += next.bytes;
            let fits = |first: &Job| {
                matches!((&first.work, &next.work), (Work::Append(_), Work::Append(_)))
                    && first.fences == next.fences
                    && bytes <= self.0.limits.max_request_bytes
            };
            if !batch.first().is_none_or(fits) {
                break;
            }
            queue.bytes -= next.bytes;
            batch.extend(queue.jobs.pop_front());
        }
        batch
    }
}

impl Drop for Duty {
    fn drop(&mut self) {
        let (mut queues, group) = (OpenStreams::of(&self.0).queues.lock(), self.0.host.group());
        let next = queues.get(&group).and_then(|queue| queue.jobs.front());
        match next.map(|job| job.runtime.clone()) {
            Some(runtime) => {
                drop(queues);
                runtime.spawn(drain(self.0.clone()));
            }
            None => drop(queues.remove(&group)),
        }
    }
}

/// Commits the waiting jobs of a keyspace until none is left.
fn drain(service: Arc<Service>) -> std::pin::Pin<Box<dyn Future<Output = ()> + Send>> {
    Box::pin(async move {
        let duty = Duty(service);
        loop {
            let jobs = duty.take();
            // A sweep may run on the thread of the member's periodic work, which must not go on to serve clients.
            let is_last = jobs.first().is_none_or(|job| matches!(job.work, Work::Sweep(_)));
            serve(jobs).await;
            if is_last {
                return;
            }
        }
    })
}

/// Commits jobs together, and answers each.
async fn serve(jobs: Vec<Job>) {
    let is_wanted = |job: &Job| !job.answer.is_closed() && job.since.elapsed() < PATIENCE;
    let (jobs, late): (Vec<_>, Vec<_>) = jobs.into_iter().partition(is_wanted);
    late.into_iter().for_each(|job| job.finish(Err(not_applied(errors::timeout()))));
    if jobs.is_empty() {
        return;
    }
    match commit(&jobs).await {
        Ok(results) => {
            let results = results.into_iter().map(|result| result.map_err(refused));
            jobs.into_iter().zip(results).for_each(|(job, result)| job.finish(result));
        }
        // A guard, a quota or the size has refused the transaction. Only the appends that cause this may fail.
        Err(status)
            if jobs.len() > 1 && of_code(&status, false).outcome() == Outcome::NotApplied =>
        {
            for job in jobs {
                Box::pin(serve(vec![job])).await;
            }
        }
        Err(status) => jobs.into_iter().for_each(|job| job.finish(Err(status.clone()))),
    }
}

impl Job {
    fn finish(self, result: Result<Appended, Status>) {
        let limit = self.service.limits.max_request_bytes;
        let explain = |status: Status| match status.message()
            == errors::request_too_large().message()
        {
            true => Status::invalid_argument(format!(
                "quorate: the events and their index exceed {limit} bytes (--max-request-bytes): append fewer or smaller events"
            )),
            false => status,
        };
        // The caller may have gone away.
        let _ = self.answer.send(result.map_err(explain));
    }
}

type Results = Vec<Result<Appended, Error>>;

/// Decides the jobs and commits their writes. Decides them again if another member has changed the log.
async fn commit(jobs: &[Job]) -> Result<Results, Status> {
    let Job { service, fences, since, .. } = &jobs[0];
    let decided = || -> Result<_, Status> {
        let view = service.view();
        let log = Log::recover(&view).map_err(refused)?;
        let removes = match &jobs[0].work {
            Work::Append(_) => false,
            // The retention of a stream that does not exist frees nothing.
            Work::Retain(stream, _) => log.describe(stream).is_ok_and(|it| it.version > 0),
            Work::Sweep(_) => true,
        };
        let (results, txn) = decide(log, jobs);
        Ok((results, txn.filter(|txn| !txn.success.is_empty()), removes))
    };
    let attempt = || async {
        let (mut results, mut txn, mut removes) = decided()?;
        if txn.is_none() {
            // Without a commit, only a read index proves that a refusal is not based on a stale view.
            service.linearizable().await.map_err(not_applied)?;
            (results, txn, removes) = decided()?;
        }
        let Some(txn) = txn else { return Ok(Some(results)) };
        let caller = Caller { fences: fences.clone(), ..service.host.myself() };
        let is_committed = service.commit(caller, txn, removes).await?.is_some();
        Ok((is_committed || mutant!(SERVICES_1145_APPEND_AFTER_LOST_RACE)).then_some(results))
    };
    until_committed(*since, PATIENCE, attempt).await
}

/// The result of each job on a log, and the transaction with their writes.
fn decide<V: EngineRead>(log: Log<'_, V>, jobs: &[Job]) -> (Results, Option<Txn>) {
    let alone = match &jobs[0].work {
        Work::Retain(stream, retention) => {
            log.retain(stream, *retention, retention_ms(&jobs[0].service))
        }
        Work::Sweep(from) => log.sweep(from, retention_ms(&jobs[0].service)).map(|sweep| sweep.txn),
        Work::Append(_) => {
            let mut batch = Batch::new(log, now_ms());
            let results = jobs.iter().map(|job| match &job.work {
                Work::Append(append) => batch.append(append),
                Work::Retain(..) | Work::Sweep(_) => unreachable!("these jobs run alone"),
            });
            return (results.collect(), Some(batch.into_txn()));
        }
    };
    match alone {
        Ok(txn) => (vec![Ok(Appended::default())], Some(txn)),
        Err(error) => (vec![Err(error)], None),
    }
}
