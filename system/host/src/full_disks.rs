//! The members whose disks are nearly full. No keyspace takes further data for them.
//!
//! The NOSPACE alarm cannot serve for this: leaderless keyspaces have no log that could carry it, and the alarm of the
//! default keyspace may stand for its quota alone. So such a member tells all others directly, again and again.
//!
//! It also drops the copies of keyspaces that it receives. Their senders repeat them, so a copy goes on when there is space.

use crate::failure::DISK;
use crate::{Failure, Host};
use quorate_base::NodeId;
use quorate_env::Instant;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// How long a report counts. A member that has space again, or has stopped, sends no further ones.
const VALID: Duration = Duration::from_secs(2);

/// The recent reports.
#[derive(Default)]
pub struct FullDisks {
    /// False while there is no report, so that writes take no lock.
    has_reports: AtomicBool,
    reported: Mutex<BTreeMap<NodeId, Instant>>,
}

impl FullDisks {
    /// Refuses a write that adds data, if a member that `keeps` the data has a nearly full disk.
    pub fn check(&self, keeps: impl Fn(NodeId) -> bool) -> Result<(), Failure> {
        if !self.has_reports.load(Ordering::Relaxed) {
            return Ok(());
        }
        let mut reported = self.reported.lock().expect("no holder of this lock panics");
        reported.retain(|_, at| at.elapsed() < VALID);
        self.has_reports.store(!reported.is_empty(), Ordering::Relaxed);
        match reported.keys().find(|member| keeps(**member)) {
            Some(member) => Err(Failure::Full { limit: member.0, unit: DISK }),
            None => Ok(()),
        }
    }

    /// True while the disk of this member is reported as nearly full.
    pub fn is_full(&self, member: NodeId) -> bool {
        self.check(|reported| reported == member).is_err()
    }
}

impl Host {
    /// True while the disk of a member is reported as nearly full.
    pub fn has_full_disk(&self, member: NodeId) -> bool {
        self.member.services.full_disks.is_full(member)
    }

    /// Records that the disk of a member is nearly full. The report counts for two seconds.
    pub fn report_full_disk(&self, member: NodeId) {
        let disks = &self.member.services.full_disks;
        let mut reported = disks.reported.lock().expect("no holder of this lock panics");
        reported.insert(member, Instant::now());
        disks.has_reports.store(true, Ordering::Relaxed);
    }

    /// Checks that the members of this strong keyspace have space for further data. The default keyspace always
    /// passes: its NOSPACE alarm refuses its writes, until an operator disarms it.
    ///
    /// # Errors
    /// [`Failure::Full`], which names the member.
    pub fn check_disks(&self) -> Result<(), Failure> {
        self.member.services.full_disks.check(|member| {
            let (id, catalogue) = (self.group().0, self.catalogue());
            id != 0
                && catalogue.keyspaces().get(id).is_some_and(|it| it.members.contains(&member.0))
        })
    }
}
