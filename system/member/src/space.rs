//! Checks that a write fits into the quota and onto this member's disk.
//!
//! Every entry in the log must be applied. If that fills a member's disk, the member stops, and stops again after each
//! restart. The member that receives a call therefore checks large writes before they are replicated. It measures only
//! its own disk. A member whose disk is nearly full tells the others ([`report_full_disk`]), and raises the NOSPACE
//! alarm.

use crate::errors;
use crate::route::Route;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_host::{Host, View};
use quorate_store::touch::{self, By, Right, Touch};
use quorate_store::{Action, Alarm, AlarmKind, KeyRange, validate};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tonic::Status;

/// With fewer free bytes the member raises the NOSPACE alarm and takes no puts, so that there is space for deletes and
/// compactions.
pub const SPACE_RESERVE: u64 = 96 << 20;

/// With fewer free bytes the log keeps next to nothing for slow followers.
pub const SCARCE: u64 = 4 * SPACE_RESERVE;

/// A delete of fewer bytes may use a part of the reserve.
pub const LARGE_DELETE: u64 = 16 << 20;

/// The part of the reserve that small deletes leave for merges of the state engine.
pub const FOR_MERGES: u64 = SPACE_RESERVE / 2;

/// How long a measured value of the free space is used.
const FRESH: Duration = Duration::from_millis(20);

/// The first bytes of the report of a full disk; the id of its member follows. No call to a shard begins with them.
const REPORT: &[u8] = b"\0full disk";

/// Members understand such reports from this level on.
const REPORT_LEVEL: u32 = 11;

/// The time between two looks at the free space, for each [`SCARCE`] of it, and at most. No disk fills faster.
const LOOK_EVERY: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(2)];

/// Tells all members, this one included, for as long as this member's disk is nearly full; never returns.
pub async fn report_full_disk(host: &Host) {
    let me = NodeId(host.member_id());
    let report = Bytes::from([REPORT, &me.0.to_be_bytes()].concat());
    loop {
        let free = host.free_bytes().unwrap_or(u64::MAX);
        if free < SPACE_RESERVE {
            host.report_full_disk(me);
            let others = host.members().into_iter().map(|member| member.id);
            for id in others.filter(|id| *id != me && host.level_of_member(*id) >= REPORT_LEVEL) {
                let (host, report) = (host.clone(), report.clone());
                quorate_env::spawn(
                    async move { Route::call(&host, id.0, report, LOOK_EVERY[1]).await },
                );
            }
        }
        let steps = u32::try_from(free / SCARCE).unwrap_or(u32::MAX).max(1);
        tokio::time::sleep((LOOK_EVERY[0] * steps).min(LOOK_EVERY[1])).await;
    }
}

/// Records the request of another member if it is the report of a full disk. Returns true if it is one.
pub fn take_report(host: &Host, request: &[u8]) -> bool {
    let member = request.strip_prefix(REPORT).and_then(|id| id.try_into().ok());
    member.map(|id| host.report_full_disk(NodeId(u64::from_be_bytes(id)))).is_some()
}

/// What decides whether a write still fits.
pub struct Space {
    host: Host,
    /// Most logical bytes of the state; `None` for no quota.
    quota: Option<u64>,
    /// Most bytes of an encoded write.
    max_request_bytes: usize,
    /// The free disk space when it was last measured.
    known: Mutex<Option<(Instant, Option<u64>)>>,
    /// Whether a warning was logged since the NOSPACE alarm was raised.
    is_logged: AtomicBool,
}

impl Space {
    /// Creates the checks of a member.
    pub fn new(host: Host, quota: Option<u64>, max_request_bytes: usize) -> Space {
        Space {
            host,
            quota,
            max_request_bytes,
            known: Mutex::default(),
            is_logged: AtomicBool::default(),
        }
    }

    fn free(&self) -> Option<u64> {
        let mut known = self.known.lock().expect("no holder of this lock panics");
        match *known {
            Some((at, free)) if at.elapsed() < FRESH => free,
            Some(_) | None => {
                let free = self.host.free_bytes();
                *known = Some((Instant::now(), free));
                free
            }
        }
    }

    /// Refuses a write that would exceed the quota, and raises the NOSPACE alarm for all members.
    pub async fn check_quota(&self, action: &Action) -> Result<(), Status> {
        let Some(quota) = self.quota else { return Ok(()) };
        let cost = validate::cost(action);
        if cost == 0 || self.host.view().size().total + cost <= quota {
            return Ok(());
        }
        self.raise_no_space().await;
        Err(errors::no_space())
    }

    /// Refuses a write that would fill the disk. A delete writes the deleted pairs again, into history, and a large
    /// delete temporarily takes twice that space.
    pub async fn check_room(&self, action: &Action, keyspace: &Host) -> Result<(), Status> {
        let free = self.free().unwrap_or(u64::MAX);
        if validate::cost(action) > 0 {
            if free < SPACE_RESERVE {
                self.raise_no_space().await;
                return Err(errors::no_space());
            }
            keyspace.check_disks().map_err(|_| errors::no_space())?;
        }
        let moved = moved_by(action, &keyspace.view())?;
        let kept = if moved < LARGE_DELETE { FOR_MERGES } else { SPACE_RESERVE };
        let needed = 2 * moved + kept;
        if moved > 0 && free < needed {
            return Err(errors::no_room_to_delete(moved, needed, free));
        }
        Ok(())
    }

    /// Raises this member's NOSPACE alarm unless it is on. Returns true if it was raised.
    async fn raise_no_space(&self) -> bool {
        if self.has_no_space_alarm() {
            return false;
        }
        let (member, kind) = (self.host.member_id(), AlarmKind::NoSpace);
        let alarm = Action::Alarm { raise: true, member, kind };
        let caller = self.host.myself();
        Box::pin(self.host.propose(caller, alarm, self.max_request_bytes)).await.is_ok()
    }

    fn has_no_space_alarm(&self) -> bool {
        let (member, kind) = (self.host.member_id(), AlarmKind::NoSpace);
        self.host.view().alarms().contains(&Alarm { member, kind })
    }

    /// Checks the free space; called periodically. Raises the NOSPACE alarm if needed, and logs it once, whoever raised
    /// it: a refused put may have done so, and a proposal that timed out may still take effect.
    pub async fn watch(&self) {
        let free = self.host.free_bytes().unwrap_or(u64::MAX);
        if free < SCARCE {
            self.host.trim_log();
        }
        let is_new = free < SPACE_RESERVE && self.raise_no_space().await;
        let is_on = self.has_no_space_alarm();
        let was_logged = self.is_logged.swap(is_on, Ordering::Relaxed);
        if is_on && (is_new || !was_logged) {
            self.log_no_space(free);
        }
    }

    fn log_no_space(&self, free: u64) {
        if free < SPACE_RESERVE {
            tracing::warn!(
                "only {} MiB are free (the reserve is {} MiB): the NOSPACE alarm is on; free some space, then \
                 clear it with `quorate alarm disarm`",
                free >> 20,
                SPACE_RESERVE >> 20
            );
        } else {
            tracing::warn!(
                size = self.host.view().size().total,
                quota = self.quota,
                "the NOSPACE alarm is on: no puts are taken; if the state is at its quota, delete and compact, \
                 then clear the alarm with `quorate alarm disarm`"
            );
        }
    }
}

/// An upper bound for the bytes of pairs that an action moves into history. Deletes of single keys are not counted, and
/// the keys of a lease count with the average size.
fn moved_by(action: &Action, view: &View) -> Result<u64, Status> {
    let mut moved = 0;
    touch::visit(action, &mut |touch| {
        match touch {
            Touch::Keys { span, by: By::Delete, right: Right::Write } if !span.end.is_empty() => {
                let [key, end] = [span.key, span.end].map(Bytes::copy_from_slice);
                moved += view.at_most(&KeyRange { key, end }).bytes;
            }
            Touch::LeaseKeys { id } if matches!(action, Action::LeaseRevoke { .. }) => {
                let keys =
                    view.lease_keys(id).map_err(|error| errors::unreadable(error.into()))?.len()
                        as u64;
                moved += keys * view.size().live / view.keys().max(1);
            }
            Touch::Keys { .. } | Touch::LeaseKeys { .. } => {}
        }
        Ok::<_, Status>(())
    })?;
    Ok(moved)
}
