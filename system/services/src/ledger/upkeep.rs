//! The work for ledgers in the background: it keeps their records up to date, founds restored ledgers again, and
//! anchors the audit log.

use super::admin::{change, with_policy};
use super::{is_in_roster, lies, peers, random};
use quorate_base::NodeId;
use quorate_host::ledger::State;
use quorate_ledger::{Founding, Policy, Roster};
use quorate_member::audit::chain::Checkpoint;
use quorate_member::placement;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_store::LedgerRecord;
use quorate_store::proposal::Effect;
use std::collections::BTreeMap;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_millis(250);

/// Never returns.
pub async fn run(service: &Service) {
    // The version of each record that was right, and the epoch of the replica at that time.
    let mut checked = BTreeMap::new();
    loop {
        tokio::time::sleep(INTERVAL).await;
        let catalogue = service.view().keyspaces().clone();
        checked.retain(|id, _| !catalogue.is_deleted(*id));
        let ledgers = service.host.ledgers();
        for record in catalogue.ledgers() {
            let own = ledgers.iter().find(|it| it.group().0 == record.group).map(|it| it.state());
            let seen = own.as_ref().map(|own| (record.version, own.policy.epoch().number));
            let policy = match own {
                _ if lies::is_due(service, &ledgers) => {
                    lies::to_catalogue(service, record.clone()).await;
                    continue;
                }
                Some(own) if checked.get(&record.id) != seen.as_ref() => {
                    newer(service, record, &own)
                }
                None if !is_founded(record) => found_again(service, record).await,
                Some(_) | None => continue,
            };
            let Some(policy) = policy else {
                checked.extend(seen.map(|seen| (record.id, seen)));
                continue;
            };
            // After a failure, the next round proposes again.
            let effect = Effect::PutLedger(with_policy(record.clone(), &policy));
            drop(change(service, service.host.myself(), effect).await);
        }
    }
}

/// The policy of this member's replica, if the record should have it. New replicas learn of the ledger from the record.
fn newer(service: &Service, record: &LedgerRecord, own: &State) -> Option<Policy> {
    let stored =
        record.policy.parse::<Policy>().ok().filter(|it| it.origin() == own.policy.origin());
    let is_behind = stored.is_none_or(|stored| stored.epoch().number < own.policy.epoch().number);
    (is_behind && is_in_roster(service, own)).then(|| Policy::clone(&own.policy))
}

/// False for a restored ledger that has no roster yet.
pub(super) fn is_founded(record: &LedgerRecord) -> bool {
    !Founding::read(&record.policy).is_ok_and(|(_, roster)| roster.is_empty())
}

/// The number of founders of a restored ledger.
fn founders(service: &Service, record: &LedgerRecord) -> usize {
    (record.settings.replicas as usize).min(service.host.members().len()).max(Roster::LEAST)
}

/// The words for a restored ledger that has no roster yet.
pub(super) fn waits(service: &Service, record: &LedgerRecord) -> String {
    format!("was restored, and begins when {} members run", founders(service, record))
}

/// The policy of a restored ledger, if this member leads and enough members answer.
async fn found_again(service: &Service, record: &LedgerRecord) -> Option<Policy> {
    service.host.status().leader.filter(|leader| *leader == NodeId(service.host.member_id()))?;
    let (up, count) = (placement::connected(service), founders(service, record));
    let mut members = Vec::from_iter(record.members.iter().copied().filter(|id| up.contains(id)));
    // The others fetch the entries from those that have them.
    let others =
        placement::current(service, Placement::default()).founders(&record.name, count, &up);
    members.first()?;
    members.extend(others.into_iter().filter(|id| up.contains(id) && !record.members.contains(id)));
    let roster = peers::roster_of(service, members.get(..count)?).await.ok()?;
    let mut founding = Founding::read(&record.policy).ok()?.0;
    founding.nonce = random();
    Policy::found(founding, roster).ok()
}

/// Appends the checkpoints of this member's audit log to the ledger with this name. Never returns if there is such a
/// log.
pub async fn anchor_audit_log(service: &Service, name: &str) {
    let anchor = async |checkpoint: Checkpoint| {
        let record = service.view().keyspaces().ledger(name).cloned();
        let anchored = match record {
            Some(record) => peers::append(service, &record, checkpoint.to_entry().as_bytes()).await,
            None => Err(format!("create it (quorate keyspace create {name} --kind ledger)")),
        };
        anchored
            .inspect_err(|why| {
                tracing::warn!("the audit log is not anchored in ledger {name:?}: {why}")
            })
            .is_ok()
    };
    if let Some(audit) = service.audit.as_ref().filter(|_| !name.is_empty()) {
        audit.keep_anchored(service.host.member_id(), anchor).await;
    }
}
