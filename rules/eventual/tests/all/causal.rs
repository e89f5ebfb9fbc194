//! Causal replicas that forget writes, stay away for long, restart often, or have diverged.

use bytes::Bytes;
use quorate_base::{Batch, Dice, Input, Instant, NodeId, Turn};
use quorate_causal::{Guarantees, Session, SessionToken};
use quorate_engine::MemEngine;
use quorate_eventual::causal::Progress;
use quorate_eventual::{
    Ask, Event, Expiry, HybridStamp, KeyState, Message, Node, OnlyIf, Operation, Question, Request,
    Start, Told, Upkeep, Value, encode_write, read_range,
};
use quorate_quorum::{Config, Write};
use quorate_ring::{Assignment, Layout};
use std::collections::VecDeque;
use std::time::Duration;

const KEYSPACE: u64 = 1;
const LOG_BYTES: u64 = 4_096;
const NOON: Duration = Duration::from_secs(1_800_000_000);

/// Three replicas whose disks sync at once.
struct Cluster {
    nodes: Vec<Turn<Node<MemEngine>>>,
    journals: [Vec<Bytes>; 3],
    network: VecDeque<(usize, usize, Message)>,
    /// The replica that no message reaches or leaves.
    cut_off: Option<usize>,
    answer: Option<Told>,
    now: Instant,
    dice: Dice,
}

fn put(text: &str) -> Operation {
    let text = Bytes::copy_from_slice(text.as_bytes());
    Operation::Put { text, expiry: Expiry::Never, only_if: OnlyIf::Always, returns_old: false }
}

fn session() -> Session {
    Session::resume(1, &SessionToken::default(), Guarantees::ALL).unwrap()
}

impl Cluster {
    fn new(journals: [Vec<Bytes>; 3]) -> Cluster {
        let (nodes, network, cut_off, answer) = Default::default();
        let (now, dice) = (Instant(0), Dice::new(7));
        let mut cluster = Cluster { nodes, journals, network, cut_off, answer, now, dice };
        cluster.nodes = (0..3).map(|at| cluster.started(at)).collect();
        cluster
    }

    fn started(&mut self, at: usize) -> Turn<Node<MemEngine>> {
        let (id, dice) = (NodeId(at as u64), Dice::new(self.dice.next_u64()));
        let config = Config { origin: NOON, ..Config::new(id) };
        let (upkeep, engine, tail) =
            (Upkeep::default(), MemEngine::new(), self.journals[at].clone());
        let layout = Layout::new(Assignment::everywhere((0..3).map(NodeId)));
        let node = Node::new(id, NodeId(self.dice.next_u64()), NOON, layout);
        let node = node.of_causal_keyspace(KEYSPACE).with_least_log_limit(LOG_BYTES);
        let start = Start { config, upkeep, engine, applied: 0, tail, dice };
        Turn::new(node.with_replica(start, self.now).unwrap())
    }

    /// Starts a replica again, with the first entries of its journal.
    fn restart(&mut self, at: usize, entries: usize) {
        self.journals[at].truncate(entries);
        self.nodes[at] = self.started(at);
    }

    fn feed(&mut self, at: usize, input: Input<Node<MemEngine>>) {
        let Batch { writes, sends, events } = self.nodes[at].absorb(self.now, [input]);
        self.network.extend(sends.into_iter().map(|(to, message)| (at, to.0 as usize, message)));
        for event in events {
            if let Event::Told { told, .. } = event {
                self.answer = Some(told);
            }
        }
        if let Some(&(last, _)) = writes.last() {
            self.journals[at].extend(writes.into_iter().map(|(_, entry)| entry));
            self.feed(at, Input::Durable(last));
        }
    }

    fn run(&mut self, milliseconds: u64) {
        let end = self.now + Duration::from_millis(milliseconds);
        loop {
            while let Some((from, to, message)) = self.network.pop_front() {
                if self.cut_off.is_none_or(|it| it != from && it != to) {
                    self.feed(to, Input::Received { from: NodeId(from as u64), message });
                }
            }
            let due = (0..3).filter_map(|at| Some((self.nodes[at].next_timeout()?, at))).min();
            let Some((time, at)) = due.filter(|(time, _)| *time <= end) else { break };
            self.now = self.now.max(time);
            self.feed(at, Input::Timeout);
        }
        self.now = end;
    }

    fn ask(&mut self, at: usize, key: &str, ask: Ask) -> Told {
        let question = Question { id: 1, key: Bytes::copy_from_slice(key.as_bytes()), ask };
        self.feed(at, Input::Request(Request::Ask(question)));
        for _ in 0..3_000 {
            self.run(1);
            if let Some(told) = self.answer.take() {
                return told;
            }
        }
        panic!("no answer for {key}");
    }

    fn write_in(&mut self, session: &mut Session, at: usize, key: &str, operation: Operation) {
        let ask = Ask::Update { operation, answers: 1, acks: 1 };
        let (accesses, ask) = (ask.accesses(), ask.in_session(session, Duration::from_secs(2)));
        let told = self.ask(at, key, ask).observed(session, KEYSPACE, accesses);
        assert!(matches!(told, Told::Answer(_)), "{told:?}");
        self.progress(at).shorten(session.dependencies_mut());
    }

    fn write(&mut self, at: usize, key: &str, operation: Operation) {
        self.write_in(&mut session(), at, key, operation);
    }

    fn progress(&self, at: usize) -> &Progress {
        self.nodes[at].protocol().progress().unwrap()
    }

    /// The keys of a replica with their texts. A tombstone has no text.
    fn keys(&self, at: usize) -> String {
        let view = self.nodes[at].protocol().store().unwrap().view();
        let show = |(key, state): (Bytes, KeyState<Value>)| {
            let text = state.value(NOON).and_then(|it| it.text(NOON).unwrap()).unwrap_or_default();
            format!("{}={}", String::from_utf8_lossy(&key), String::from_utf8_lossy(&text))
        };
        read_range(&view, &Default::default()).flatten().map(show).collect::<Vec<_>>().join(" ")
    }

    fn is_synced(&mut self, at: usize, begins_sync: bool) -> bool {
        matches!(self.ask(at, "", Ask::Status { begins_sync }), Told::Status(it) if it.is_synced)
    }

    #[track_caller]
    fn all_have(&self, keys: &str) {
        assert_eq!([0, 1, 2].map(|at| self.keys(at)), [keys; 3]);
    }
}

#[test]
fn a_replica_that_starts_cut_off_from_an_older_copy_keeps_all_writes_and_revives_no_key() {
    let mut cluster = Cluster::new(Default::default());
    for key in ["count", "deleted", "deleted-count"] {
        cluster.write(2, key, Operation::Add(1));
    }
    let older = cluster.journals[2].len();
    cluster.write(2, "count", Operation::Add(10));
    cluster.write(2, "old", put("a"));
    cluster.write(0, "deleted", Operation::Delete);
    cluster.write(0, "deleted-count", Operation::Delete);
    cluster.run(40_000);
    cluster.all_have("count=11 old=a");

    cluster.cut_off = Some(2);
    cluster.restart(2, older);
    for key in ["count", "deleted-count", "new"] {
        cluster.write(2, key, Operation::Add(100));
    }
    cluster.cut_off = None;
    cluster.run(2_000);
    cluster.all_have("count=111 new=100 old=a");
    assert!((0..3).all(|at| cluster.progress(at).repaired() == 0 && cluster.is_synced(at, false)));
}

#[test]
fn a_session_waits_for_stable_writes_that_its_replica_has_forgotten() {
    let (mut cluster, mut session) = (Cluster::new(Default::default()), session());
    cluster.run(10);
    let older = cluster.journals[2].len();
    cluster.write_in(&mut session, 2, "mine", put("a"));
    cluster.run(1_000);
    cluster.progress(2).shorten(session.dependencies_mut());
    assert!(session.token().to_string().len() <= 16);

    cluster.restart(2, older);
    assert!(!cluster.progress(2).satisfies(&session));
    let read = Ask::Read { answers: 1 }.in_session(&session, Duration::from_secs(2));
    let told = cluster.ask(2, "mine", read).observed(&mut session, KEYSPACE, &[]);
    assert!(matches!(told, Told::State(Some(_))), "{told:?}");
}

/// Both sides write far more than their logs hold.
fn apart_for_long() -> Cluster {
    let mut cluster = Cluster::new(Default::default());
    cluster.write(0, "deleted", put("a"));
    cluster.cut_off = Some(2);
    cluster.write(2, "unsent", put("b"));
    cluster.write(1, "deleted", Operation::Delete);
    for round in 0..1_000 {
        cluster.write(0, &format!("k{}", round % 8), Operation::Add(1));
        cluster.write(2, "k0", Operation::Add(1));
    }
    cluster.run(1_000);
    cluster
}

const MERGED: &str = "k0=1125 k1=125 k2=125 k3=125 k4=125 k5=125 k6=125 k7=125 unsent=b";

#[test]
fn logs_stay_short_while_a_replica_is_away_and_both_sides_catch_up() {
    let mut cluster = apart_for_long();
    assert!((0..3).all(|at| (1..100).contains(&cluster.progress(at).unconfirmed())));
    cluster.cut_off = None;
    cluster.run(3_000);
    cluster.all_have(MERGED);
    for progress in (0..3).map(|at| cluster.progress(at)) {
        assert_eq!((progress.unconfirmed(), progress.repaired()), (0, 0));
    }
}

#[test]
fn a_replica_that_crashes_during_a_copy_shows_all_of_it_or_nothing() {
    let mut cluster = apart_for_long();
    let (before, first) = (cluster.keys(2), cluster.journals[2].len());
    cluster.cut_off = None;
    cluster.run(3_000);
    let (journal, mut shown) = (cluster.journals[2].clone(), Vec::new());
    cluster.cut_off = Some(2);
    for entries in first..=journal.len() {
        cluster.journals[2].clone_from(&journal);
        cluster.restart(2, entries);
        if cluster.nodes[2].protocol().progress().is_some() {
            shown.push(cluster.keys(2));
        }
        cluster.run(10);
        shown.push(cluster.keys(2));
    }
    // The tombstone is collected after the merge.
    let mut shown: Vec<_> = shown.iter().map(|keys| keys.replace("deleted= ", "")).collect();
    shown.dedup();
    assert_eq!(shown, [&before, MERGED]);
}

#[test]
fn a_log_is_kept_whole_for_an_older_build() {
    let mut cluster = Cluster::new(Default::default());
    cluster.nodes[0].protocol().expect_older_peers(true);
    cluster.cut_off = Some(2);
    (0..500).for_each(|_| cluster.write(0, "k", Operation::Add(1)));
    assert_eq!(cluster.progress(0).unconfirmed(), 500);
}

#[test]
fn tokens_and_writes_stay_small_after_many_restarts() {
    for cut_off in [Some(2), None] {
        let (mut cluster, mut writer) = (Cluster::new(Default::default()), session());
        cluster.cut_off = cut_off;
        for round in 0..80 {
            cluster.restart(round % 2, usize::MAX);
            cluster.write_in(&mut writer, round % 2, "k", put("a"));
            cluster.run(300);
        }
        cluster.restart(0, usize::MAX);
        let (mut reader, view) = (session(), cluster.nodes[0].protocol().store().unwrap().view());
        cluster.progress(0).observe(&mut reader, &view, (b"k", true)).unwrap();
        assert_eq!(cluster.progress(0).applied().newest().count(), 80);
        for session in [&writer, &reader] {
            assert!(session.token().to_string().len() <= 24, "{session:?}");
        }
        if cut_off.is_none() {
            cluster.write(0, "k", put("b"));
            let next = cluster.journals[0].len();
            cluster.write(0, "k", put("c"));
            let entry = &cluster.journals[0][next];
            assert!(entry.len() < 200, "{entry:?}");
        }
    }
}

#[test]
fn replicas_with_the_same_writes_and_different_keys_are_repaired() {
    let entry = |key: String, node| {
        let stamp = HybridStamp { wall: NOON, logical: 0, node: NodeId(node) };
        let (state, _) = KeyState::update(None, &put(&node.to_string()), stamp.node, stamp, NOON);
        Bytes::from(encode_write(&Write::State(key.into(), state.unwrap())))
    };
    let journal = |node: u64| {
        let own = [entry(format!("only{node}"), node), entry("both".to_owned(), node)];
        (0..100).map(|key| entry(format!("k{key}"), 9)).chain(own).collect()
    };
    let mut cluster = Cluster::new([1, 1, 2].map(journal));
    cluster.cut_off = Some(2);
    cluster.run(500);
    assert!(!cluster.is_synced(0, true));
    cluster.cut_off = None;
    cluster.run(5_000);
    let keys = cluster.keys(0);
    assert!(keys.starts_with("both=2 k0=9") && keys.ends_with("only1=1 only2=2"), "{keys}");
    cluster.all_have(&keys);
    assert!(cluster.is_synced(0, false) && cluster.progress(0).repaired() == 2);

    // The regular comparison finds a difference, too.
    cluster.journals[2].push(entry("z".to_owned(), 3));
    cluster.restart(2, usize::MAX);
    cluster.run(61_000);
    cluster.all_have(&format!("{keys} z=3"));
}
