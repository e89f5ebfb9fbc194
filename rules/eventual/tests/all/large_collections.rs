//! A set or hash stays small enough for the journal, also when replicas that were apart are merged.

use crate::replica::{NOW, bytes};
use quorate_eventual::{
    Answer, HybridStamp, MAX_COLLECTION, MAX_REPLICAS, Merge, NodeId, Operation, Refusal, Value,
    encode_write,
};
use quorate_quorum::{Author, KeyState, Update, Updated, Write};

/// What one entry of a journal takes.
const ENTRY: usize = 16 << 20;

fn by(node: u64) -> Author {
    let stamp = HybridStamp { wall: NOW, logical: 0, node: NodeId(node) };
    Author { actor: NodeId(node), stamp, time: NOW }
}

/// Adds members until the set takes no more.
fn fill(node: u64, members_at_once: u64, length: usize) -> Value {
    let (mut set, mut next) = (None::<Value>, 0..);
    loop {
        let name = |number| bytes(&format!("{node}-{number}{}", "x".repeat(length)));
        let members = next.by_ref().take(members_at_once as usize).map(name).collect();
        match Value::update(set.as_ref(), &Operation::AddMembers(members), &by(node)) {
            (Updated::Added(more), _) => match &mut set {
                Some(set) => set.merge(&more),
                None => set = Some(more),
            },
            (Updated::Unchanged, Answer::Refused(Refusal::TooLarge)) => return set.expect("a set"),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn full_sets_of_all_replicas_fit_into_one_entry_of_the_journal() {
    for (members_at_once, length) in [(1_000, 0), (1, 100_000)] {
        let mut sets = (1..=MAX_REPLICAS as u64).map(|node| fill(node, members_at_once, length));
        let mut merged = sets.next().expect("several replicas");
        assert!(merged.size() <= MAX_COLLECTION && merged.size() > MAX_COLLECTION * 9 / 10);
        sets.for_each(|set| merged.merge(&set));
        let state = KeyState::written(by(1).stamp, Some(merged));
        let entry = encode_write(&Write::State("k".into(), state)).len();
        assert!(entry < ENTRY, "{entry} bytes");
    }
}

#[test]
fn a_full_set_still_loses_members() {
    let set = fill(1, 1_000, 0);
    let member = set.members(NOW).expect("a set").next().expect("a member").clone();
    let remove = Operation::RemoveMembers(vec![member]);
    let (updated, answer) = Value::update(Some(&set), &remove, &by(1));
    assert!(matches!(updated, Updated::Added(_)));
    assert_eq!(answer, Answer::Number(1));
}
