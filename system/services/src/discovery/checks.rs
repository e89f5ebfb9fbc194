//! Registers instances at this member, drives its [`Monitor`](quorate_discovery::Monitor), and commits what the monitor reports.

use super::{probe, refused};
use crate::discovery::LocalCatalogue;
use quorate_discovery::{self as discovery, Check, Error, Instance, Report, catalogue};
use quorate_member::errors::not_applied;
use quorate_member::service::Service;
use quorate_store::{Caller, Draft};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tonic::Status;

/// The most checks that one member runs.
const MAX_MEMBER_CHECKS: usize = 4096;

/// How often the monitor is asked for probes and reports while it has checks.
const TICK: Duration = Duration::from_millis(25);

/// The pause after a report that could not be committed.
const RETRY: Duration = Duration::from_millis(250);

/// How often a heartbeat writes its status while other writes change the check.
const HEARTBEAT_ATTEMPTS: usize = 5;

/// Runs the checks; never returns.
pub async fn run(service: &Arc<Service>) {
    let shared = LocalCatalogue::of(service);
    let has_work = tokio::sync::Notify::new();
    // A probe that found no descriptor would call a healthy service critical, so it waits for one.
    let descriptors = Arc::new(Semaphore::new(quorate_host::Descriptors::of_process().probes));
    let probes = async {
        loop {
            let attempts = shared.monitor().tick(shared.now());
            for attempt in attempts {
                shared.probes.count();
                let (service, descriptors) = (service.clone(), descriptors.clone());
                quorate_env::spawn(async move {
                    let shared = LocalCatalogue::of(&service);
                    let _descriptor = descriptors.acquire().await;
                    let (status, output) = probe::run(&shared.options, &attempt).await;
                    shared.monitor().finish(&attempt, status, &output);
                });
            }
            has_work.notify_one();
            if shared.monitor().count() == 0 {
                shared.checks_changed.notified().await;
            }
            tokio::time::sleep(TICK).await;
        }
    };
    // A commit may wait for a quorum, and the probes go on meanwhile.
    let reports = async {
        loop {
            let report = shared.monitor().report(shared.now());
            let Some(report) = report else {
                has_work.notified().await;
                continue;
            };
            if let Err(status) = commit(service, &report).await {
                tracing::debug!("cannot store the results of checks: {}", status.message());
            }
            // The same report again means that this one failed or had no effect.
            if shared.monitor().report(shared.now()) == Some(report) {
                tokio::time::sleep(RETRY).await;
            }
        }
    };
    tokio::join!(probes, reports);
}

async fn commit(service: &Service, report: &Report) -> Result<(), Status> {
    LocalCatalogue::of(service).reports.count();
    let myself = service.host.myself();
    crate::discovery::change_catalogue(service, &myself, |draft| catalogue::report(draft, report))
        .await
        .map(drop)
}

/// Refuses checks that this member may not run, or has no room for.
pub async fn admit_checks(service: &Service, checks: &[Check]) -> Result<(), Status> {
    let shared = LocalCatalogue::of(service);
    let (count, most) = (checks.len(), discovery::MAX_CHECKS);
    if count > most {
        let why = format!("the instance has {count} checks: the limit is {most}");
        return Err(refused(Error::Invalid(why)));
    }
    shared.loaded().await.map_err(not_applied)?;
    let is_new = |check: &&Check| shared.read(|it| it.check(&shared.node, &check.id).is_none());
    let new = checks.iter().filter(is_new).count();
    if new > 0 && shared.monitor().count() + new > MAX_MEMBER_CHECKS {
        return Err(Status::resource_exhausted(format!(
            "quorate: a member runs at most {MAX_MEMBER_CHECKS} checks: register at another member"
        )));
    }
    for check in checks {
        let admitted = probe::admit(&shared.options, &check.definition.probe).await;
        admitted.map_err(|why| refused(Error::Invalid(why)))?;
    }
    Ok(())
}

/// Registers an instance on the node of this member, which runs its checks. `before` is part of the same transaction.
/// Returns the revision.
pub async fn register_here(
    service: &Service,
    caller: &Caller,
    mut instance: Instance,
    mut checks: Vec<Check>,
    lease: i64,
    replace_checks: bool,
    mut before: impl FnMut(&mut Draft<'_>) -> Result<(), Error>,
) -> Result<i64, Status> {
    instance.node = LocalCatalogue::of(service).node.clone();
    checks.iter_mut().for_each(|check| check.monitored = true);
    crate::discovery::admit_checks(service, &checks).await?;
    crate::discovery::join_catalogue(service).await.map_err(not_applied)?;
    let register = |draft: &mut Draft<'_>| {
        before(draft)?;
        catalogue::register(draft, &instance, &checks, lease, replace_checks)
    };
    Ok(crate::discovery::change_catalogue(service, caller, register).await?.1)
}

/// Takes a heartbeat for a TTL check of this member. A change of the status is committed when this returns. The caller
/// checks the rights.
pub async fn heartbeat(
    service: &Service,
    check: &str,
    status: discovery::Status,
    output: &str,
) -> Result<(), Status> {
    let shared = LocalCatalogue::of(service);
    let beat = || shared.monitor().heartbeat(shared.now(), check, status, output);
    if beat().is_err() {
        // The check may be newer than the index.
        crate::discovery::sync_catalogue(service).await?;
        beat().map_err(refused)?;
    }
    for _ in 0..HEARTBEAT_ATTEMPTS {
        let Some(report) = shared.monitor().report_of(check) else { return Ok(()) };
        commit(service, &report).await?;
    }
    Err(Status::unavailable(format!("quorate: other writes keep changing the check {check:?}")))
}
