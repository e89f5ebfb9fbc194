//! Detects members whose state differs from the others', and takes them out of service.
//!
//! The leader compares. *Fingerprints* are compared every few seconds, since that costs one message for each member.
//! *Hashes*, which read the whole state, are compared when etcd's flags ask for it: every `--corrupt-check-time`, after a
//! compaction (`--compact-hash-check-enabled`), and when a member starts (`--initial-corrupt-check`). A CORRUPT alarm names
//! each member that differs, and the cluster takes no writes until an operator has disarmed it.
//!
//! The alarm only says that a member may be wrong; an operator may also have raised it as a test. The named member
//! therefore compares its state itself. It goes into *quarantine* only if a majority or its own check proves that its state
//! is wrong. It then refuses all reads of its state, ends open watches, hands over leadership and sends its state to no
//! other member.
//!
//! Each keyspace is compared by its own leader and has alarms of its own. So a difference in one of them stops the writes to this
//! keyspace only, and the wrong member goes on serving the others. If the default keyspace differs, its member serves none:
//! the catalogue and the users are a part of that state.
//!
//! Quarantine lasts until the member is replaced, also over restarts. A member that starts under its own alarm serves no
//! clients before it has compared its state.
//!
//! Left out: rebuilding the member automatically. Under the alarm an operator decides, and replacing a member takes two
//! commands.

use quorate_base::NodeId;
use quorate_host::{Comparison, GroupId, Host};
use quorate_member::errors;
use quorate_member::service::Service;
use quorate_store::{Action, Alarm, AlarmKind};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

/// When members compare their states. A time of zero turns a comparison off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CorruptionChecks {
    /// Time between comparisons of fingerprints, by the leader.
    pub fingerprints: Duration,
    /// Time between comparisons of hashes of the whole state, by the leader.
    pub hashes: Duration,
    /// Time between checks for a compaction to compare, by the leader.
    pub compactions: Duration,
    /// Compare with the other members before serving clients.
    pub at_start: bool,
}

/// How often a member checks whether an alarm names it, and whether it must hand over leadership.
const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Most comparisons of one compaction.
const ATTEMPTS: u32 = 10;

/// How long a starting member waits for a majority to compare itself with.
const AT_START: Duration = Duration::from_secs(10);

/// The refusal of a call by a member in quarantine. It still answers calls about members, alarms and maintenance, which are
/// needed to repair the cluster, but none that reads its keys.
pub fn refusal(service: &Service, path: &str) -> Option<tonic::Status> {
    const ANSWERED: [&str; 7] = [
        "/etcdserverpb.Cluster/",
        "/etcdserverpb.Auth/Authenticate",
        "/etcdserverpb.Maintenance/Alarm",
        "/etcdserverpb.Maintenance/Status",
        "/etcdserverpb.Maintenance/Hash",
        "/etcdserverpb.Maintenance/MoveLeader",
        "/etcdserverpb.Maintenance/Defragment",
    ];
    let ours = ["/etcdserverpb.", "/v3lockpb.", "/v3electionpb.", "/quorate."];
    let refused = service.host.is_quarantined()
        && ours.iter().any(|package| path.starts_with(package))
        && !ANSWERED.iter().any(|answered| path.starts_with(answered));
    let is_of_keyspace = service.host.group() != GroupId(0) && service.host.is_state_wrong();
    refused.then(|| match is_of_keyspace {
        false => errors::corrupt(),
        true => tonic::Status::data_loss(format!(
            "quorate: this member's state of keyspace {:?} is wrong: use another member, and replace this one",
            service.host.keyspace_name()
        )),
    })
}

/// Runs before the member serves clients. Under an alarm of its own the member stays in quarantine until it has compared its
/// state. With `at_start` it compares its state here.
pub async fn before_serving(service: &Service, checks: CorruptionChecks) {
    let keyspaces = service.host.all_keyspaces();
    for host in keyspaces.iter().filter(|host| is_named(host) || host.is_state_wrong()) {
        tracing::warn!(
            keyspace = host.keyspace_name(),
            "the state of this member may be wrong: it serves no clients before it has compared its \
             state with the others"
        );
        host.set_quarantined(true);
    }
    if !checks.at_start {
        return;
    }
    let mut comparisons = JoinSet::new();
    for keyspace in keyspaces {
        quorate_env::spawn_in(&mut comparisons, compare_at_start(keyspace));
    }
    while comparisons.join_next().await.is_some() {}
}

async fn compare_at_start(host: Host) {
    let compare = async {
        loop {
            // The other members may be starting as well.
            let found = host.compare_hashes(0).await;
            if found.is_quorum || !found.certain.is_empty() {
                return found;
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    let keyspace = host.keyspace_name();
    match tokio::time::timeout(AT_START, compare).await {
        Ok(found) => {
            tracing::info!(keyspace, at = %found.at, members = found.compared.len(), "compared at the start");
            quarantine_if_certain(&host, &found);
        }
        Err(_) => tracing::warn!(
            keyspace,
            "--initial-corrupt-check: too few members answered within {AT_START:?}; going on \
             without a comparison"
        ),
    }
}

/// Compares the states of the members until this member stops.
pub async fn watch_over(service: &Arc<Service>, checks: CorruptionChecks, election: Duration) {
    let host = &service.host;
    tokio::join!(
        fingerprints(host, checks.fingerprints),
        hashes(host, checks.hashes),
        compactions(host, checks.compactions),
        check_own_state(host, election)
    );
}

/// The keyspaces that this member leads.
fn led(host: &Host) -> impl Iterator<Item = Host> + use<> {
    host.all_keyspaces().into_iter().filter(leads)
}

async fn fingerprints(host: &Host, time: Duration) {
    let mut ticks = every(time);
    // The log index at which all members of a keyspace were found equal. An idle keyspace is not compared again.
    let mut equal: BTreeMap<GroupId, u64> = BTreeMap::new();
    loop {
        tick(&mut ticks).await;
        equal.retain(|group, _| host.keyspace(*group).is_some());
        for host in led(host) {
            let group = host.group();
            if group != GroupId(0) && equal.get(&group) == Some(&host.view().applied().0) {
                continue;
            }
            let (index, found) = host.compare_newest_fingerprints().await;
            if found.named.is_empty() && found.compared.len() == host.keepers().len() {
                equal.insert(group, index);
            }
            raise_alarms(&host, &found).await;
        }
    }
}

async fn hashes(host: &Host, time: Duration) {
    let mut ticks = every(time);
    loop {
        tick(&mut ticks).await;
        for host in led(host) {
            let found = host.compare_hashes(0).await;
            raise_alarms(&host, &found).await;
        }
    }
}

/// Compares the states at the revision of every compaction, once the old versions are removed.
async fn compactions(host: &Host, time: Duration) {
    let mut ticks = every(time);
    let compacted = |host: &Host| LastCompaction::at(host.view().compacted());
    let keyspaces = host.all_keyspaces();
    let mut last: BTreeMap<GroupId, LastCompaction> =
        keyspaces.iter().map(|host| (host.group(), compacted(host))).collect();
    loop {
        tick(&mut ticks).await;
        last.retain(|group, _| host.keyspace(*group).is_some());
        for host in led(host) {
            last.entry(host.group()).or_insert_with(|| LastCompaction::at(0)).compare(&host).await;
        }
    }
}

/// The last compaction of a keyspace. Members that did not respond are compared later, but a compaction is compared
/// [`ATTEMPTS`] times at most, because an old build never responds.
struct LastCompaction {
    revision: i64,
    /// The members that were compared; `None` for a compaction before this member started.
    compared: Option<BTreeSet<u64>>,
    attempts: u32,
}

impl LastCompaction {
    fn at(revision: i64) -> LastCompaction {
        LastCompaction { revision, compared: None, attempts: 0 }
    }

    async fn compare(&mut self, host: &Host) {
        let view = host.view();
        let compacted = view.compacted();
        if compacted < 1 || view.swept() < compacted {
            return;
        }
        if compacted > self.revision {
            let compared = Some(BTreeSet::new());
            *self = LastCompaction { compared, ..LastCompaction::at(compacted) };
        }
        let Some(done) = self.compared.as_mut().filter(|_| self.attempts < ATTEMPTS) else {
            return;
        };
        let connected = host.status().connected_peers;
        let missing = |id: NodeId| !done.contains(&id.0) && connected.contains(&id);
        if !done.is_empty() && !host.keepers().into_iter().any(missing) {
            return;
        }
        self.attempts += 1;
        let found = host.compare_hashes(compacted).await;
        tracing::info!(
            keyspace = host.keyspace_name(),
            revision = compacted,
            members = found.compared.len(),
            "compaction compared"
        );
        done.extend(&found.compared);
        raise_alarms(host, &found).await;
    }
}

/// Compares this member's states when an alarm names it, and hands over leadership of those in quarantine.
async fn check_own_state(host: &Host, election: Duration) {
    let mut ticks = every(CHECK_EVERY);
    let mut checked = BTreeSet::new();
    loop {
        tick(&mut ticks).await;
        for host in host.all_keyspaces() {
            if host.is_quarantined() && leads(&host) {
                crate::condition::leadership::hand_over(&host, election).await;
            }
            if !is_named(&host) {
                // A quarantined member that no alarm names raises its own alarm: the leader may make fewer comparisons.
                checked.remove(&host.group());
                if host.is_state_wrong() {
                    raise(&host, host.member_id()).await;
                }
            } else if !checked.contains(&host.group()) && is_checked(&host).await {
                checked.insert(host.group());
            }
        }
    }
}

/// Compares a state that an alarm names. Returns true if enough members answered.
async fn is_checked(host: &Host) -> bool {
    let quick = host.compare_fingerprints().await;
    let whole = host.compare_hashes(0).await;
    if [&quick, &whole].map(|found| quarantine_if_certain(host, found)).contains(&true) {
        return true;
    }
    let is_checked = quick.is_quorum && whole.is_quorum;
    if is_checked {
        tracing::warn!(
            keyspace = host.keyspace_name(),
            "the CORRUPT alarm names this member, and no majority says that it is wrong: it serves"
        );
        host.set_quarantined(false);
    }
    is_checked
}

/// Puts this member's state into quarantine if a comparison proves that it is wrong. Returns true in that case.
fn quarantine_if_certain(host: &Host, found: &Comparison) -> bool {
    let proved = found.certain.contains(&host.member_id());
    if proved && !host.is_state_wrong() {
        tracing::error!(
            keyspace = host.keyspace_name(),
            "the state of this member is wrong (compared at {}): it serves no clients any more. Replace \
             it (`quorate member replace`, at one of the others), then clear the alarm with `quorate \
             alarm disarm{}`",
            found.at,
            flag(host)
        );
    }
    if proved {
        host.set_quarantined(true);
    }
    proved
}

/// The flag that names a keyspace in a command; nothing for the default one.
fn flag(host: &Host) -> String {
    match host.group() {
        GroupId(0) => String::new(),
        _ => format!(" --keyspace {}", host.keyspace_name()),
    }
}

/// Raises alarms for the members that a comparison names.
async fn raise_alarms(host: &Host, found: &Comparison) {
    for member in &found.named {
        let certainty = if found.certain.contains(member) { "is" } else { "may be" };
        if raise(host, *member).await {
            let stopped = match host.group() {
                GroupId(0) => "the cluster".to_owned(),
                _ => format!("keyspace {:?}", host.keyspace_name()),
            };
            tracing::error!(
                "the state of member {member:x} {certainty} wrong (compared at {}): the CORRUPT \
                 alarm is on, and {stopped} takes no writes",
                found.at
            );
        }
    }
    quarantine_if_certain(host, found);
}

/// Raises a member's CORRUPT alarm unless it is on. Returns true if it was raised.
async fn raise(host: &Host, member: u64) -> bool {
    let kind = AlarmKind::Corrupt;
    if host.view().alarms().contains(&Alarm { member, kind }) {
        return false;
    }
    let alarm = Action::Alarm { raise: true, member, kind };
    host.propose(host.myself(), alarm, usize::MAX).await.is_ok()
}

fn is_named(host: &Host) -> bool {
    let me = Alarm { member: host.member_id(), kind: AlarmKind::Corrupt };
    host.view().alarms().contains(&me)
}

fn leads(host: &Host) -> bool {
    host.status().leader == Some(NodeId(host.member_id()))
}

fn every(time: Duration) -> Option<tokio::time::Interval> {
    let mut ticks = (!time.is_zero()).then(|| interval(time))?;
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    Some(ticks)
}

async fn tick(ticks: &mut Option<tokio::time::Interval>) {
    match ticks {
        Some(ticks) => drop(ticks.tick().await),
        None => std::future::pending().await,
    }
}
