//! One member, `n1`, with a store, an index and a monitor, and a clock that the test moves.

use quorate_base::Instant;
use quorate_discovery::*;
use quorate_store::{Action, Applier, Command, Draft, KeyValue, MemEngine, MemView, OpId, View};
use std::collections::BTreeSet;
use std::time::Duration;

pub struct World {
    store: Applier<MemEngine>,
    pub view: View<MemView>,
    pub index: Index,
    pub monitor: Monitor,
    pub now: Instant,
    protection: Protection,
    /// The topics of the last revision.
    pub woken: BTreeSet<Topic>,
}

pub fn instance(id: &str) -> Instance {
    Instance { node: "n1".into(), id: id.into(), service: "web".into(), ..Instance::default() }
}

pub fn probed() -> Definition {
    let probe = Probe::Tcp { address: "127.0.0.1:80".into(), tls: None };
    Definition { probe, ..Definition::default() }
}

pub fn with_ttl(ttl_ms: u64) -> Definition {
    Definition { probe: Probe::Ttl { ttl_ms }, ..Definition::default() }
}

impl World {
    pub fn new(protection: Protection) -> World {
        let mut store = Applier::open(MemEngine::new(), Default::default()).unwrap();
        let view = store.publish().unwrap().view;
        let (index, monitor) =
            (Index::load(&[], view.revision(), protection), Monitor::new("n1", 1));
        let woken = BTreeSet::new();
        let mut world = World { store, view, index, monitor, now: Instant(0), protection, woken };
        world.change(|draft| catalogue::join(draft, "n1", "10.0.0.1", 1)).unwrap();
        world
    }

    pub fn apply(&mut self, action: Action) {
        let (position, command) =
            (self.store.applied().0 + 1, Command::new(OpId::default(), action));
        self.store.apply(position, 1, Some(&command)).unwrap();
        let published = self.store.publish().unwrap();
        self.view = published.view;
        if !published.events.is_empty() {
            self.woken = self.index.apply(self.now, &published.events);
            self.monitor.sync(self.now, &self.index);
        }
    }

    pub fn change<T>(
        &mut self,
        change: impl FnOnce(&mut Draft<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let mut draft = Draft::new(&self.view);
        let result = change(&mut draft)?;
        if let Some(txn) = draft.into_txn() {
            self.apply(Action::Txn(txn));
        }
        Ok(result)
    }

    pub fn pairs(&self) -> Vec<KeyValue> {
        self.view.page(&keys::all(), 0, usize::MAX, usize::MAX).unwrap().kvs
    }

    /// The member starts again, with nothing but its keys.
    pub fn restart(&mut self) {
        self.index = Index::load(&self.pairs(), self.view.revision(), self.protection);
        self.monitor = Monitor::new("n1", 1);
        self.monitor.sync(self.now, &self.index);
    }

    /// Registers an instance of `web` with one check that has the same id. A lease that is not 0 is granted first.
    pub fn register(&mut self, id: &str, definition: Definition, lease: i64) {
        if lease != 0 {
            self.apply(Action::LeaseGrant { id: lease, ttl: 10 });
        }
        let check = Check { id: id.into(), monitored: true, definition, ..Check::default() };
        self.change(|draft| catalogue::register(draft, &instance(id), &[check], lease, true))
            .unwrap();
    }

    pub fn commit(&mut self, report: &Report) {
        self.change(|draft| catalogue::report(draft, report)).unwrap();
    }

    /// Commits reports until there is none.
    pub fn flush(&mut self) {
        for _ in 0..100 {
            let Some(report) = self.monitor.report(self.now) else { return };
            self.commit(&report);
        }
        panic!("the reports do not end");
    }

    /// Lets time pass, runs the probes that are due, and commits the reports.
    pub fn step(&mut self, milliseconds: u64, is_alive: impl Fn(&str) -> bool) {
        self.now = self.now + Duration::from_millis(milliseconds);
        self.index.expire(self.now);
        for attempt in self.monitor.tick(self.now) {
            let status = if is_alive(&attempt.check) { Status::Passing } else { Status::Critical };
            self.monitor.finish(&attempt, status, &format!("at {}", self.now));
        }
        self.flush();
    }

    /// How many instances of `web` are served, and how many of them are protected.
    pub fn served(&self) -> (usize, usize) {
        let resolved = self.index.resolve("web", "", Select::Available);
        (resolved.entries.len(), resolved.protected)
    }
}
