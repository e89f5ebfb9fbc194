//! What a member that was started to lie tells clients and the catalogue. Its replicas lie in the host.

use super::admin::change;
use quorate_host::ledger::Ledger;
use quorate_ledger::{Founding, Policy};
use quorate_member::service::Service;
use quorate_store::LedgerRecord;
use quorate_store::proposal::Effect;
use quorate_wire::native::v1 as pb;

/// Changes some responses, if the member lies.
pub fn to_client(lies: bool, mut answer: pb::LedgerEntries) -> pb::LedgerEntries {
    let state = answer.state.get_or_insert_default();
    match if lies { quorate_env::random() % 8 } else { u64::MAX } {
        0 => answer.index += 1,
        1 => answer.entries.iter_mut().for_each(|entry| *entry = "forged".into()),
        2 => state.consistency.reverse(),
        3 => state.checkpoint = state.checkpoint.split_inclusive('\n').take(5).collect(),
        _ => {}
    }
    answer
}

/// True now and then if the member lies. It waits for the first entries, or no ledger would ever begin.
pub fn is_due(service: &Service, ledgers: &[Ledger]) -> bool {
    let has_entries = |ledger: &Ledger| ledger.state().reader().usage().is_ok_and(|it| it.0 > 0);
    service.host.lies()
        && ledgers.iter().any(has_entries)
        && quorate_env::random().is_multiple_of(8)
}

/// Changes the record of a ledger in one of the ways in which a catalogue can lie.
pub async fn to_catalogue(service: &Service, mut record: LedgerRecord) {
    let me = service.host.myself();
    let Ok(policy) = record.policy.parse::<Policy>() else { return };
    let roster = policy.epoch().roster.clone();
    match quorate_env::random() % 3 {
        // The ledger is deleted, and begins again with the same origin.
        0 => {
            drop(change(service, me.clone(), Effect::DeleteLedger(record.id)).await);
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
            (record.id, record.version) = (0, 0);
        }
        // The replicas are asked to keep a second copy of it.
        1 => record.group ^= 1,
        // It has other founders.
        _ => {
            let other = Founding::new("other", policy.founding().nonce);
            record.policy =
                Policy::found(other, roster).map(|it| it.to_string()).unwrap_or_default();
        }
    }
    drop(change(service, me, Effect::PutLedger(Box::new(record))).await);
}
