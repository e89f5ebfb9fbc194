//! The store as the state machine of a simulated member: the shipped applier over an in-memory engine that can crash.
//!
//! It combines what the product does on an apply thread and a bulk thread: batches, views, the event buffer of watches,
//! the cleanup after a compaction, chunks of a pinned view for another member, and the state received from a leader. A
//! received state fills an engine of its own, which replaces the current one when it is complete.

use crate::replica::machine::{App, Piece, Stored};
use crate::trace::hash;
use bytes::Bytes;
use quorate_base::{Dice, NodeId};
use quorate_node::LeaseChange;
use quorate_node::catalogue::FIRST_ENTRY;
use quorate_raft::{Entry, LogId, Membership, SnapshotMeta};
use quorate_store::{
    Action, Applier, Command, Engine, Event, Fingerprint, Installer, MemEngine, MemView, OpId,
    Options, Outcome, Published, Ring, View,
};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The size of the event buffer: small, so that many watchers fall behind it.
const RING_BYTES: usize = 2_000;

/// Large transactions and deletes are not kept in the event buffer: watchers read them from the log of changes.
const OPTIONS: Options = Options { events: Some(RING_BYTES / 2) };
/// The entries that one step of the cleanup after a compaction removes.
const CLEANUP_ENTRIES: usize = 5;

/// All commands of a run. The payload of an entry is the number of a command, since the codec is tested elsewhere.
#[derive(Clone, Debug, Default)]
pub struct Commands(Rc<RefCell<Vec<Command>>>);

impl Commands {
    /// Stores a command and returns the payload that stands for it. `padding` makes payloads of all sizes.
    pub fn encode(&self, command: Command, padding: usize) -> Bytes {
        let mut all = self.0.borrow_mut();
        let mut bytes = (all.len() as u64).to_be_bytes().to_vec();
        bytes.resize(8 + padding, 0x55);
        all.push(command);
        bytes.into()
    }

    /// A short text for a command.
    pub fn describe(&self, payload: &Bytes) -> String {
        self.decode(payload).map_or(String::new(), |command| format!("{:?}", command.action))
    }

    fn decode(&self, payload: &Bytes) -> Option<Command> {
        let number = payload.get(..8)?.try_into().expect("eight bytes");
        Some(self.0.borrow()[u64::from_be_bytes(number) as usize].clone())
    }
}

/// An applied entry.
#[derive(Clone, Debug)]
pub struct Applied {
    /// Its index and term.
    pub at: LogId,
    /// Its command; `None` for the first entry of a leader and for configurations.
    pub command: Option<Command>,
    /// Its outcome; `None` when the command is a duplicate.
    pub outcome: Option<Outcome>,
}

/// What a batch produced.
#[derive(Default)]
pub struct BatchOutput {
    /// Every entry of the batch.
    pub applied: Vec<Applied>,
    /// The changes of leases.
    pub leases: Vec<LeaseChange>,
}

struct Incoming {
    meta: SnapshotMeta,
    installer: Installer<MemEngine>,
}

/// The store of one member.
pub struct Store {
    applier: Applier<MemEngine>,
    /// The newest published state.
    pub view: View<MemView>,
    /// The event buffer: the newest changes.
    pub ring: Ring<Event>,
    commands: Commands,
    /// A deliberate bug: duplicates are applied again.
    skip_dedup: bool,
    fingerprints: Vec<Fingerprint>,
    pins: BTreeMap<NodeId, View<MemView>>,
    incoming: Option<Incoming>,
    ready: Option<(SnapshotMeta, MemEngine)>,
}

impl Store {
    /// Opens the store in an engine.
    pub fn open(engine: MemEngine, commands: Commands, skip_dedup: bool) -> Store {
        let mut applier = Applier::open(engine, OPTIONS).expect("a published state");
        let Published { view, fingerprints, .. } = applier.publish().expect("memory does not fail");
        let ring = Ring::after(view.revision(), RING_BYTES);
        let (pins, incoming, ready) = (BTreeMap::new(), None, None);
        Store { applier, view, ring, commands, skip_dedup, fingerprints, pins, incoming, ready }
    }

    /// Creates an empty store.
    pub fn empty(commands: Commands, skip_dedup: bool) -> Store {
        Store::open(MemEngine::with_manual_sync(), commands, skip_dedup)
    }

    /// The store of a keyspace at the beginning: its founders have the first entry, other members have nothing.
    pub fn founded(commands: Commands, skip_dedup: bool, founders: &Membership) -> Store {
        let mut store = Store::empty(commands, skip_dedup);
        if *founders != Membership::default() {
            let config = founders.encode();
            let applied = store.applier.configure(FIRST_ENTRY.index, FIRST_ENTRY.term, &config);
            applied.expect("memory does not fail");
            store.publish(&mut BatchOutput::default());
            store.begin_sync();
            store.finish_sync();
        }
        store
    }

    /// All leases, as the first report to the core.
    pub fn all_leases(&self) -> Vec<LeaseChange> {
        vec![LeaseChange::Reset { leases: self.view.leases().expect("memory does not fail") }]
    }

    /// Applies an entry. `given` is the command that the applier gets; it differs from `command` only for a deliberate
    /// bug.
    fn perform(
        &mut self,
        entry: &Entry,
        mut given: Option<Command>,
        command: Option<Command>,
        output: &mut BatchOutput,
    ) {
        if self.skip_dedup
            && let Some(command) = &mut given
        {
            command.id = OpId::default();
        }
        let outcome = self.applier.apply(entry.index, entry.term, given.as_ref());
        let outcome = outcome.expect("memory does not fail");
        if let (Some(command), Some(outcome)) = (&command, &outcome)
            && outcome.result.is_ok()
        {
            LeaseChange::note(&command.action, entry.term, &mut output.leases);
        }
        let at = LogId { term: entry.term, index: entry.index };
        output.applied.push(Applied { at, command, outcome });
    }
}

impl App for Store {
    type BatchOutput = BatchOutput;

    fn applied(&self) -> (u64, u64) {
        self.applier.applied()
    }

    fn config(&self) -> Option<Membership> {
        let config = self.applier.config().clone();
        config.map(|config| Membership::decode(config).expect("as it was written"))
    }

    fn apply(&mut self, entry: &Entry, output: &mut BatchOutput) {
        if let Some(config) = Membership::of_payload(&entry.payload) {
            let applied = self.applier.configure(entry.index, entry.term, &config.encode());
            applied.expect("memory does not fail");
            let at = LogId { term: entry.term, index: entry.index };
            return output.applied.push(Applied { at, command: None, outcome: None });
        }
        let command = self.commands.decode(&entry.payload);
        self.perform(entry, command.clone(), command, output);
    }

    fn misapply(&mut self, entry: &Entry, output: &mut BatchOutput) {
        if Membership::of_payload(&entry.payload).is_some() {
            return self.apply(entry, output);
        }
        let command = self.commands.decode(&entry.payload);
        let mut given = command.clone();
        if let Some(Action::Put(put)) = given.as_mut().map(|command| &mut command.action) {
            put.value = [&put.value[..], b"?"].concat().into();
        }
        self.perform(entry, given, command, output);
    }

    fn publish(&mut self, _news: &mut BatchOutput) {
        if self.view.swept() < self.view.compacted() {
            self.applier.compact_step(CLEANUP_ENTRIES).expect("memory does not fail");
        }
        let published = self.applier.publish().expect("memory does not fail");
        self.ring.push(&published.events, &published.unlisted, Event::clone);
        self.fingerprints.extend(published.fingerprints);
        self.view = published.view;
    }

    fn fingerprints(&mut self) -> Vec<(u64, u64)> {
        let taken = std::mem::take(&mut self.fingerprints).into_iter();
        taken.map(|fingerprint| (fingerprint.index, fingerprint.value)).collect()
    }

    fn is_sound(&self) -> bool {
        self.view.is_sound().expect("memory does not fail")
    }

    fn begin_sync(&mut self) {
        self.applier.engine_mut().request_sync();
    }

    fn finish_sync(&mut self) {
        self.applier.engine_mut().finish_sync();
    }

    fn synced(&self) -> u64 {
        self.applier.engine().synced()
    }

    fn crash(self, dice: &mut Dice) -> Store {
        let engine = self.applier.into_engine().crash(dice);
        Store::open(engine, self.commands, self.skip_dedup)
    }

    fn piece(&mut self, to: NodeId, after: &Bytes, bytes: usize) -> Piece {
        if after.is_empty() {
            self.pins.insert(to, self.view.clone());
        }
        let view = self.pins.entry(to).or_insert_with(|| self.view.clone());
        let from = Some(&after[..]).filter(|after| !after.is_empty());
        let chunk = view.chunk(from, bytes).expect("memory does not fail");
        let index = view.applied().0;
        Piece { index, next: chunk.cursor, data: chunk.data, done: chunk.done }
    }

    fn store(&mut self, meta: &SnapshotMeta, after: &Bytes, next: &Bytes, data: &Bytes) -> Stored {
        if after.is_empty() {
            let engine = MemEngine::with_manual_sync();
            let installer = Installer::new(engine).expect("an empty engine");
            self.incoming = Some(Incoming { meta: meta.clone(), installer });
        }
        let Some(state) = self.incoming.as_mut().filter(|state| state.meta == *meta) else {
            return Stored::Stray;
        };
        if !state.installer.push(data).expect("pieces come whole and in order") {
            return Stored::UpTo(next.clone());
        }
        let Incoming { meta, installer } = self.incoming.take().expect("looked at above");
        let applier = installer.finish(OPTIONS).expect("a whole state");
        let mut engine = applier.into_engine();
        engine.request_sync();
        engine.finish_sync();
        self.ready = Some((meta, engine));
        Stored::Whole
    }

    fn switch(&mut self, output: &mut BatchOutput) -> LogId {
        let (meta, engine) = self.ready.take().expect("a whole state");
        *self = Store::open(engine, self.commands.clone(), self.skip_dedup);
        let (index, term) = self.applied();
        assert_eq!(meta.last, LogId { index, term }, "the state is what it says it is");
        output.leases = self.all_leases();
        meta.last
    }

    fn hash(&self) -> u64 {
        let state = self.view.hash().expect("memory does not fail");
        let numbers = [i64::from(state), self.view.revision(), self.view.compacted()];
        numbers.iter().fold(7, |sum, number| hash(sum, &number.to_be_bytes()))
    }
}

/// The earlier name of [`BatchOutput`].
#[deprecated = "use `BatchOutput`"]
pub type News = BatchOutput;
