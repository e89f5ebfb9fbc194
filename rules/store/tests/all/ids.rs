//! The table of worker numbers and the history id in the replicated state.

use crate::common::{apply, done, fresh};
use quorate_ids::{Change, Layout};
use quorate_store::{
    Action, Answer, Applier, Downgrade, HistoryId, IDS_LEVEL, IdsChange, MemEngine, StoreError,
};
use std::time::Duration;

#[test]
fn the_first_lease_fixes_the_layout_also_for_a_restored_cluster() {
    let mut store = fresh();
    let narrow = Layout::new(Duration::from_millis(10), Duration::ZERO, 2, 8).unwrap();
    let choose = |layout| Action::Ids(IdsChange::Layout(layout));
    let now = Duration::from_secs(1_800_000_000);
    let lease = || Action::Ids(IdsChange::Worker(Change::Lease { now }));
    done(&mut store, choose(narrow));
    for worker in [0, 1] {
        let answer = apply(&mut store, lease()).result;
        let Ok(Answer::Ids(Some(grant))) = answer else { panic!("{answer:?}") };
        assert_eq!((grant.layout, grant.lease.worker), (narrow, worker));
        store.forget_members().unwrap();
        assert_eq!(apply(&mut store, choose(Layout::TWITTER)).result, Err(StoreError::IdsIssued));
        done(&mut store, choose(narrow));
    }
    let older = Downgrade { level: IDS_LEVEL - 1, version: "0.1.0+7".into() };
    assert_eq!(apply(&mut store, Action::Downgrade(Some(older))).result, Err(StoreError::IdsUsed));
}

#[test]
fn the_first_proposal_after_each_restore_is_the_history_id() {
    let mut store = fresh();
    let propose = |store: &mut Applier<MemEngine>, id| {
        done(store, Action::HistoryId(id));
        let view = store.publish().unwrap().view;
        assert_eq!(view.is_sound(), Ok(true));
        view.history_id().unwrap()
    };
    assert_eq!(propose(&mut store, 1), HistoryId::Original);
    for first in [2, 4] {
        store.restore_keyspaces(Vec::new()).unwrap();
        store.begin_new_history().unwrap();
        assert_eq!(store.publish().unwrap().view.history_id(), Ok(HistoryId::Undecided));
        assert_eq!(propose(&mut store, first), HistoryId::Chosen(first));
        assert_eq!(propose(&mut store, first + 1), HistoryId::Chosen(first));
    }
}
