//! Targets of the replicated state: commands, snapshots and permissions.

use std::collections::BTreeSet;

use bytes::{BufMut, Bytes, BytesMut};
use quorate_base::NodeId;
use quorate_raft::Membership;
use quorate_store::touch::Span;
use quorate_store::validate::{self, MAX_TXN_OPS};
use quorate_store::{
    Action, Applier, Installer, KeyRange, MemEngine, MemView, Options, RangeSet, Survey, View,
};
use quorate_wire::command;

use super::network::commands;
use crate::Target;
use crate::source::Source;

/// The encoded membership of a group, as in logs and snapshots.
pub const MEMBERSHIP: Target = Target {
    name: "membership",
    reads: "a configuration of a group",
    words: &[],
    seeds: || {
        let plain = Membership::of([NodeId(1), NodeId(2), NodeId(300)]);
        let joint = Membership {
            outgoing: [NodeId(4), NodeId(u64::MAX)].into(),
            learners: [NodeId(5)].into(),
            ..plain.clone()
        };
        vec![plain.encode().to_vec(), joint.encode().to_vec()]
    },
    run: |input| {
        let Some(read) = Membership::decode(Bytes::copy_from_slice(input)) else { return };
        assert_eq!(Membership::decode(read.encode()), Some(read));
    },
};

/// A sequence of commands, each with its length in two bytes, applied if the API would accept them.
pub const APPLY: Target = Target {
    name: "apply",
    reads: "commands, as the state machine applies them",
    words: &[],
    seeds: || vec![packed(&commands().iter().map(command::encode).collect::<Vec<_>>())],
    run: |input| {
        let mut applier = applier();
        let mut index = 0;
        for payload in unpacked(input) {
            let Ok(command) = command::decode(&payload) else { continue };
            if validate::check(&command.action, MAX_TXN_OPS).is_err()
                || !is_admitted(&command.action)
            {
                continue;
            }
            index += 1;
            let before = applier.revision();
            let outcome = applier.apply(index, 1, Some(&command)).expect("memory does not fail");
            let after = applier.revision();
            assert!(after == before || after == before + 1, "a command makes one revision");
            if let Some(outcome) = outcome {
                assert_eq!(outcome.revision, after);
                assert!(outcome.result.is_ok() || after == before, "a refusal changes nothing");
            }
        }
        let view = applier.publish().expect("memory does not fail").view;
        assert_eq!(view.applied().0, index);
        moved(&view);
    },
};

/// Chunks of a state, each with its length in two bytes, from a sender that may be faulty.
pub const SNAPSHOT_CHUNKS: Target = Target {
    name: "snapshot_chunks",
    reads: "the chunks of a snapshot",
    words: &[],
    seeds: || [1, 200, 4096].map(|size| packed(&chunks(&some_state(), size))).to_vec(),
    run: |input| {
        let mut survey = Survey::default();
        let mut installer = Installer::new(MemEngine::new()).expect("an empty engine");
        for chunk in unpacked(input) {
            // The check of a snapshot must refuse whatever its installation refuses for wrong order or wrong
            // references.
            let (looked, took) = (survey.push(&chunk), installer.push(&chunk));
            if looked.is_err() || took.is_err() {
                assert!(looked.is_err() || took.is_ok(), "refused by the installer alone");
                return;
            }
        }
        let summary = survey.finish();
        if let Ok(mut applier) = installer.finish(Options::default()) {
            let view = applier.publish().expect("memory does not fail").view;
            let summary = summary.expect("a state that can be opened can be summed up");
            assert_eq!(summary.revision, view.revision());
        }
    },
};

/// Permission ranges, and a request to check against them.
pub const AUTH_RANGES: Target = Target {
    name: "auth_ranges",
    reads: "unions of ranges of keys, against every single key",
    words: &[],
    seeds: || vec![vec![2, 0x10, 3, 0x71, 0x31, 3, 0x12, 3, 0x10], (0..40).collect()],
    run: |input| {
        let mut source = Source::new(input);
        let count = source.below(6);
        let mut range = || KeyRange { key: source.key(), end: source.end() };
        let ranges: Vec<KeyRange> = (0..count).map(|_| range()).collect();
        let asked = range();
        let set = RangeSet::of(ranges.iter());
        let span = Span { key: &asked.key, end: &asked.end };
        // An empty range counts as its first key, as in etcd.
        let first = asked.key.clone();
        let wanted = |key: &&Vec<u8>| {
            if asked.is_empty() { first == key[..] } else { asked.contains(key) }
        };
        let naive = universe();
        let naive = naive.iter().filter(wanted).all(|key| ranges.iter().any(|r| r.contains(key)));
        assert_eq!(set.contains(span), naive, "{asked:?} in {ranges:?}");
    },
};

/// The checks of the member that receives a request, which the applier relies on.
fn is_admitted(action: &Action) -> bool {
    match action {
        Action::LeaseGrant { id, ttl } => *id > 0 && *ttl > 0,
        Action::Put(_)
        | Action::Delete(_)
        | Action::Txn(_)
        | Action::Compact { .. }
        | Action::LeaseRevoke { .. }
        | Action::LeaseCheckpoint { .. }
        | Action::Alarm { .. }
        | Action::Guard(_)
        | Action::Member(_)
        | Action::Auth(_)
        | Action::Downgrade(_)
        | Action::Ids(_)
        | Action::HistoryId(_)
        | Action::Shard(_)
        | Action::Once(_)
        | Action::Keyspace(_)
        | Action::AuditCheckpoint { .. } => true,
    }
}

/// An empty store.
pub fn applier() -> Applier<MemEngine> {
    Applier::open(MemEngine::new(), Options::default()).expect("an empty engine")
}

/// Transfers a state in small chunks. The receiver must have the same state.
fn moved(view: &View<MemView>) {
    let mut installer = Installer::new(MemEngine::new()).expect("an empty engine");
    for chunk in chunks(view, 100) {
        installer.push(&chunk).expect("our own chunk");
    }
    let mut copy = installer.finish(Options::default()).expect("our own state");
    let copy = copy.publish().expect("memory does not fail").view;
    assert_eq!(copy.hash().expect("a hash"), view.hash().expect("a hash"));
    assert_eq!(copy.applied(), view.applied());
}

fn some_state() -> View<MemView> {
    let mut applier = applier();
    for (command, index) in commands().iter().zip(1..) {
        applier.apply(index, 1, Some(command)).expect("memory does not fail");
    }
    applier.publish().expect("memory does not fail").view
}

/// A state in chunks of about `size` bytes.
fn chunks(view: &View<MemView>, size: usize) -> Vec<Bytes> {
    let (mut all, mut after): (Vec<Bytes>, Option<Bytes>) = (Vec::new(), None);
    loop {
        let chunk = view.chunk(after.as_deref(), size).expect("memory does not fail");
        all.push(chunk.data);
        if chunk.done {
            return all;
        }
        after = Some(chunk.cursor);
    }
}

/// The chunks of a state with some data of every kind.
pub fn some_chunks() -> Vec<Bytes> {
    chunks(&some_state(), 4096)
}

fn packed(pieces: &[Bytes]) -> Vec<u8> {
    let mut out = BytesMut::new();
    for piece in pieces {
        out.put_u16(piece.len() as u16);
        out.put_slice(piece);
    }
    out.to_vec()
}

/// The parts of an input. The last one may be shorter than its length says.
fn unpacked(mut input: &[u8]) -> Vec<Bytes> {
    let mut pieces = Vec::new();
    while let [high, low, rest @ ..] = input {
        let length = usize::from(u16::from_be_bytes([*high, *low])).min(rest.len());
        pieces.push(Bytes::copy_from_slice(&rest[..length]));
        input = &rest[length..];
    }
    pieces
}

/// All keys of up to three bytes, from the letters of [`Source::key`] and one letter between any two of them.
fn universe() -> BTreeSet<Vec<u8>> {
    let letters = [0, 1, 2, b'a', b'b', 0xff];
    let mut all = BTreeSet::new();
    for a in letters {
        all.insert(vec![a]);
        for b in letters {
            all.insert(vec![a, b]);
            all.extend(letters.map(|c| vec![a, b, c]));
        }
    }
    all
}
