//! One shard: a linearizable log, and the shipped state that applies it.

use super::judge::require;
use quorate_base::{Dice, Instant, NodeId};
use quorate_shard::Sweeper;
use quorate_sim::oracles::Violation;
use quorate_snapshot::cut::Pins;
use quorate_store::shard::TransactionId;
use quorate_store::{
    Action, Answer, Applier, Command, Engine, Event, Installer, KeyRange, KeyValue, MemEngine,
    MemView, OpId, Options, Range, StoreError, View,
};
use std::time::Duration;

/// The result of an entry, and the changes of keys that it has made.
type Applied = (Result<Answer, StoreError>, Vec<Event>);

pub(super) struct Store {
    applier: Applier<MemEngine>,
    pub view: View<MemView>,
}

impl Store {
    pub fn new() -> Store {
        Store::of(Applier::open(MemEngine::new(), Options::default()).expect("empty"))
    }

    fn of(mut applier: Applier<MemEngine>) -> Store {
        Store { view: applier.publish().expect("in memory").view, applier }
    }

    pub fn apply(&mut self, action: &Action) -> Applied {
        let (index, command) = (self.applier.applied().0 + 1, action.clone());
        let outcome = self.applier.apply(index, 1, Some(&Command::new(OpId::default(), command)));
        if matches!(action, Action::Compact { .. }) {
            self.applier.compact_step(1_000).expect("in memory");
        }
        let published = self.applier.publish().expect("in memory");
        self.applier.engine_mut().request_sync();
        self.view = published.view;
        (outcome.expect("in memory").expect("no repeat").result, published.events)
    }
}

pub(super) fn read(view: &View<MemView>, range: KeyRange) -> Vec<KeyValue> {
    view.range(&Range { range, ..Range::default() }).expect("in memory").kvs
}

pub(super) struct Group {
    pub store: Store,
    /// The state on disk, and the entries after it.
    pub synced: (MemEngine, View<MemView>),
    log: Vec<Action>,
    pub leader: NodeId,
    /// False after a crash of the leader.
    pub is_open: bool,
    /// The version of the catalogue that has deleted the group.
    pub deleted_in: Option<usize>,
    pub sweeper: Sweeper,
    /// How far the clock of the sweeper is ahead.
    pub skew: Duration,
    /// The calls that wait for the end of a transaction, each with its deadline, sender and number.
    pub awaited: Vec<(TransactionId, Instant, NodeId, usize)>,
    pub pins: Pins<View<MemView>>,
}

impl Group {
    pub fn new(leader: NodeId) -> Group {
        let store = Store::new();
        Group {
            synced: (store.applier.engine().clone(), store.view.clone()),
            store,
            log: Vec::new(),
            leader,
            is_open: false,
            deleted_in: None,
            sweeper: Sweeper::default(),
            skew: Duration::ZERO,
            awaited: Vec::new(),
            pins: Pins::new(0),
        }
    }

    pub fn apply(&mut self, action: Action) -> Applied {
        let applied = self.store.apply(&action);
        self.log.push(action);
        applied
    }

    pub fn sync(&mut self) {
        self.synced = (self.store.applier.engine().clone(), self.store.view.clone());
        self.log.clear();
    }

    /// Gives the group to a leader that opens the synced state or installs it from chunks, and then applies the rest of
    /// the log.
    pub fn reopen(&mut self, leader: NodeId, dice: &mut Dice) -> Result<(), Violation> {
        let (engine, view) = &self.synced;
        let applier = if dice.below(4) > 0 || view.applied().0 == 0 {
            Applier::open(engine.clone(), Options::default()).expect("readable")
        } else {
            let mut installer = Installer::new(MemEngine::new()).expect("empty");
            loop {
                let chunk = view.chunk(installer.cursor().map(|it| &it[..]), 2_000);
                if installer.push(&chunk.expect("in memory").data).expect("undamaged") {
                    break installer.finish(Options::default()).expect("complete");
                }
            }
        };
        let mut store = Store::of(applier);
        self.log.iter().for_each(|action| _ = store.apply(action));
        let contents = |view: &View<MemView>| (view.shard().clone(), read(view, KeyRange::all()));
        let (old, new) = (contents(&self.store.view), contents(&store.view));
        (self.store, self.leader, self.is_open) = (store, leader, true);
        (self.sweeper, self.awaited) = (Sweeper::default(), Vec::new());
        require(old == new, "replicas-agree", || format!("{old:?} was opened as {new:?}"))
    }
}
