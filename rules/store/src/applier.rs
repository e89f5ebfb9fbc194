//! Applies the committed entries of the log, in order, to the replicated state.
//!
//! Every member must reach the same state and the same answers from the same entries. So nothing
//! here depends on which member took a request, on the batches of entries, on the time, or on the
//! progress of a compaction. The applied index is published in the same engine batch as the changes
//! (trap: etcd#13766), so after a crash the log is applied again from the right entry.
//!
//! `change.rs` has puts and deletes, `lease.rs` leases, `compact.rs` compactions.

use crate::batch_events::BatchEvents;
use crate::counter::Counter;
use crate::engine::{Engine, EngineError};
use crate::fingerprint::{self, Fingerprint};
use crate::guard::Guards;
use crate::history;
use crate::layout::{self, CONFIG, KEYSPACE, MEMBER, META, Meta};
use crate::lease::Leases;
use crate::once::Operations;
use crate::reader::{ReadError, Reader};
use crate::session::Sessions;
use crate::shard::Shard;
use crate::txn::{self, Path};
use crate::view::{Inner, View};
use crate::{
    Action, Alarm, Answer, Auth, Caller, Command, Event, Fence, Keyspaces, LargeRevision,
    MemberAction, MemberChange, Members, OpId, StoreError, TokenChange, Txn, TxnOp,
};
use bytes::Bytes;
use quorate_base::mutant;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Options of an applier; they do not change the resulting state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    /// The maximal size, in bytes, of the events of one revision that are listed in
    /// [`Published::events`]; `None` when nobody watches this state.
    pub events: Option<usize>,
}

impl Default for Options {
    fn default() -> Options {
        Options { events: Some(usize::MAX) }
    }
}

/// The result of one command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The store's revision after the command, for the header of the answer. A repeated write has the revision of its first attempt.
    pub revision: i64,
    /// The answer, or the reason why the state refused the command without changing anything.
    pub result: Result<Answer, StoreError>,
}

/// The result of a batch.
#[derive(Clone, Debug)]
pub struct Published<V> {
    /// The state after the batch, for readers.
    pub view: View<V>,
    /// The events of the batch in order, whole revisions only.
    pub events: Vec<Event>,
    /// The revisions that are not in `events`, ascending: they exceed [`Options::events`].
    pub unlisted: Vec<LargeRevision>,
    /// The changes of tokens, in order.
    pub tokens: Vec<TokenChange>,
    /// The fingerprints of all log indices of the batch, ascending.
    pub fingerprints: Vec<Fingerprint>,
}

/// The writer of the replicated state.
///
/// After an [`EngineError`] it must not be used: the member stops and recovers from its log.
#[derive(Debug)]
pub struct Applier<E: Engine> {
    pub(crate) engine: E,
    pub(crate) meta: Meta,
    pub(crate) counter: Counter,
    pub(crate) leases: Leases,
    pub(crate) batch_events: BatchEvents,
    pub(crate) options: Options,
    /// Buffers for engine keys and values, reused by all writes.
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
    pub(crate) guards: Guards,
    sessions: Sessions,
    pub(crate) operations: Operations,
    pub(crate) alarms: Arc<BTreeSet<Alarm>>,
    members: Arc<Members>,
    pub(crate) keyspaces: Arc<Keyspaces>,
    pub(crate) shard: Arc<Shard>,
    config: Option<Bytes>,
    pub(crate) auth: Arc<Auth>,
    pub(crate) tokens: Vec<TokenChange>,
    pub(crate) fingerprints: Vec<Fingerprint>,
    /// The log index of the newest fingerprint that was taken.
    pub(crate) fingerprinted: u64,
}

/// The revision of one command and the number of its next change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Revision {
    pub main: i64,
    pub next_sub: u32,
}

impl<E: Engine> Applier<E> {
    /// Opens the state that an engine holds; an empty engine is an empty store.
    ///
    /// # Errors
    /// When the engine fails, or holds something that this layout version cannot have written.
    pub fn open(engine: E, options: Options) -> Result<Applier<E>, EngineError> {
        let mut meta = match engine.get(&[META])? {
            Some(record) => Meta::read(&record)?,
            None => match engine.range(&[], None).next() {
                None => Meta::new(),
                Some(_) => return Err(EngineError("there is data but no meta record".into())),
            },
        };
        if mutant!(STORE_314_REVISION_FROM_KEYS) {
            meta.revision = 1;
            for version in history::newest(&engine, &[], None) {
                meta.revision = meta.revision.max(version?.header.begun.revision);
            }
        }
        let (total, counter) = fingerprint::open(&engine, &meta)?;
        meta.total = total;
        let leases = Leases::open(&engine)?;
        let guards = Guards::open(&engine)?;
        let sessions = Sessions::open(&engine)?;
        let operations = Operations::open(&engine)?;
        let alarms = Arc::new(crate::alarm::load(&engine)?);
        let members = Arc::new(Members::load(&engine)?);
        let keyspaces = Arc::new(Keyspaces::load(&engine)?);
        let config = engine.get(&[CONFIG])?;
        let auth = Arc::new(Auth::load(&engine)?);
        let shard = Arc::new(Shard::load(&engine)?);
        Ok(Applier {
            engine,
            meta,
            counter,
            leases,
            batch_events: BatchEvents::default(),
            options,
            key: Vec::new(),
            value: Vec::new(),
            guards,
            sessions,
            operations,
            alarms,
            members,
            keyspaces,
            shard,
            config,
            auth,
            tokens: Vec::new(),
            fingerprints: Vec::new(),
            fingerprinted: meta.applied_index.saturating_sub(1),
        })
    }

    /// The index and term of the last entry applied; (0, 0) when there is none.
    pub fn applied(&self) -> (u64, u64) {
        (self.meta.applied_index, self.meta.applied_term)
    }

    /// The newest revision.
    pub fn revision(&self) -> i64 {
        self.meta.revision
    }

    /// The engine, to ask what it has synced.
    pub fn engine(&self) -> &E {
        &self.engine
    }

    /// The engine, to ask it for a sync. Writing to it would bypass the log.
    pub fn engine_mut(&mut self) -> &mut E {
        &mut self.engine
    }

    /// Returns the engine. It may have unpublished writes, which no applied index covers.
    pub fn into_engine(self) -> E {
        self.engine
    }

    /// Applies the next entry. Returns `None` when there is nothing to answer: the entry has no
    /// command (the first one of a new leader), or its operation was applied before.
    ///
    /// # Panics
    /// When the index is not the next one, or the term decreases: the log is damaged, and
    /// continuing would damage the state.
    pub fn apply(
        &mut self,
        index: u64,
        term: u64,
        command: Option<&Command>,
    ) -> Result<Option<Outcome>, EngineError> {
        let Some(Command { id, caller, action }) = command else {
            self.advance_to(index, term);
            return Ok(None);
        };
        self.apply_with(index, term, *id, |applier| applier.perform_action(term, caller, action))
    }

    /// Applies the next entry by `perform`, unless its operation was applied before.
    pub(crate) fn apply_with(
        &mut self,
        index: u64,
        term: u64,
        id: OpId,
        perform: impl FnOnce(&mut Self) -> Result<(Answer, i64), ReadError>,
    ) -> Result<Option<Outcome>, EngineError> {
        self.advance_to(index, term);
        if !self.sessions.admit(id, index) {
            return Ok(None);
        }
        let (result, revision) = match perform(self) {
            Ok((answer, revision)) => (Ok(answer), revision),
            Err(ReadError::Store(error)) => (Err(error), self.meta.revision),
            Err(ReadError::Engine(error)) => return Err(error),
        };
        Ok(Some(Outcome { revision, result }))
    }

    /// Applies an entry that contains a configuration of the consensus group. The state stores it,
    /// so that a member that installs a snapshot knows the configuration.
    ///
    /// # Panics
    /// As [`Applier::apply`].
    pub fn configure(&mut self, index: u64, term: u64, config: &[u8]) -> Result<(), EngineError> {
        self.advance_to(index, term);
        self.set(&[CONFIG], Some(config))?;
        self.config = Some(Bytes::copy_from_slice(config));
        Ok(())
    }

    /// True if the state contains the operation with this number of this origin.
    pub fn has_applied(&self, origin: u64, seq: u64) -> bool {
        self.sessions.has(origin, seq)
    }

    /// Removes all members, the configuration, the catalogue of keyspaces and the permissions in them, for a state from which a new
    /// cluster starts (etcd#20967: members of the old cluster must not come back with its data). The ids of the keyspaces stay used,
    /// because other records may refer to them.
    pub fn forget_members(&mut self) -> Result<(), EngineError> {
        self.forget_cluster()?;
        self.forget_permissions(|_| true)
    }

    /// Does the same, but keeps the permissions.
    pub(crate) fn forget_cluster(&mut self) -> Result<(), EngineError> {
        let mut keys = Vec::new();
        for pair in self.engine.range(&[MEMBER], Some(&[KEYSPACE + 1])) {
            keys.push(pair?.0);
        }
        for key in keys.iter().filter(|key| key[..] != [KEYSPACE]) {
            self.set(key, None)?;
        }
        self.keyspaces = Arc::new(self.keyspaces.without_any());
        (self.members, self.config) = (Arc::default(), None);
        Ok(())
    }

    fn advance_to(&mut self, index: u64, term: u64) {
        self.take_fingerprint();
        let (last_index, last_term) = self.applied();
        assert_eq!(index, last_index + 1, "entries are applied in order, without gaps");
        assert!(term >= last_term, "term {term} after {last_term} at index {index}");
        self.meta.applied_index = index;
        self.meta.applied_term = term;
    }

    /// The members of the cluster.
    pub fn members(&self) -> &Arc<Members> {
        &self.members
    }

    /// The catalogue of keyspaces.
    pub fn keyspaces(&self) -> &Arc<Keyspaces> {
        &self.keyspaces
    }

    /// See [`View::config`].
    pub fn config(&self) -> &Option<Bytes> {
        &self.config
    }

    fn member(&mut self, action: &MemberAction) -> Result<Answer, ReadError> {
        let rows = Arc::make_mut(&mut self.members).change(action)?;
        for (key, value) in &rows {
            self.set(key, Some(value))?;
        }
        if let MemberChange::Remove { id } = &action.change {
            self.forget_place(*id)?;
        }
        Ok(Answer::Members(self.members.present().cloned().collect()))
    }

    /// Ends a batch: writes the applied index and the other metadata, publishes everything as one
    /// step, and returns the new view. A call on a newly opened applier returns the first view.
    pub fn publish(&mut self) -> Result<Published<E::View>, EngineError> {
        self.counter.store(&mut self.engine);
        self.sessions.store(&mut self.engine);
        self.take_fingerprint();
        self.store_total();
        self.value.clear();
        self.meta.write(&mut self.value);
        let mut mark = self.meta.applied_index;
        let before = self.engine.get(&[META])?.filter(|_| mutant!(STORE_301_APPLIED_INDEX_APART));
        match &before {
            Some(record) => mark = Meta::read(record)?.applied_index,
            None => self.engine.put(&[META], &self.value),
        }
        let engine = self.engine.publish(mark)?;
        if before.is_some() {
            self.engine.put(&[META], &self.value);
        }
        let view = self.view_of(engine);
        let (events, unlisted) = self.batch_events.take();
        let tokens = std::mem::take(&mut self.tokens);
        let fingerprints = std::mem::take(&mut self.fingerprints);
        Ok(Published { view, events, unlisted, tokens, fingerprints })
    }

    /// Returns the last published view again, if the engine can hold it in less memory by now. Must
    /// not be called between applying entries and publishing them.
    pub fn refresh(&mut self) -> Option<View<E::View>> {
        let engine = self.engine.refresh()?;
        Some(self.view_of(engine))
    }

    fn view_of(&self, engine: E::View) -> View<E::View> {
        let counts = self.counter.index().clone();
        let (members, config) = (self.members.clone(), self.config.clone());
        let (alarms, auth) = (self.alarms.clone(), self.auth.clone());
        let keyspaces = self.keyspaces.clone();
        let (guards, shard, meta) = (self.guards.table().clone(), self.shard.clone(), self.meta);
        View::new(Inner {
            engine,
            meta,
            counts,
            alarms,
            members,
            keyspaces,
            config,
            auth,
            guards,
            shard,
        })
    }

    pub(crate) fn reader(&self, revision: i64) -> Reader<'_, E> {
        Reader {
            engine: &self.engine,
            counts: self.counter.index(),
            revision,
            compacted: self.meta.compacted,
            hides_records: false,
        }
    }

    pub(crate) fn authorize(&self, caller: &Caller, action: &Action) -> Result<(), ReadError> {
        let lease_keys = |lease| crate::lease::load_keys(&self.engine, lease);
        self.auth.authorize_in(caller, 0, action, lease_keys)
    }

    pub(crate) fn perform_despite_alarms(
        &mut self,
        term: u64,
        caller: &Caller,
        action: &Action,
    ) -> Result<Answer, ReadError> {
        self.authorize(caller, action)?;
        self.check_shard(action)?;
        self.check_guards(&caller.fences, action)?;
        match action {
            Action::Put(put) => {
                let old = self.current(&put.key)?;
                self.check_put(put, old.is_some())?;
                let mut revision = self.next_revision();
                let prev = self.put(&mut revision, put, old)?;
                self.advance(revision);
                Ok(Answer::Put { prev: prev.filter(|_| put.prev_kv) })
            }
            Action::Delete(delete) => {
                let mut revision = self.next_revision();
                let answer = self.delete(&mut revision, delete)?;
                self.advance(revision);
                Ok(answer)
            }
            Action::Txn(txn) => self.txn(&caller.fences, txn),
            Action::Once(once) => Ok(self.perform_once(term, caller, once)?.0),
            Action::Compact { revision } => self.compact(*revision),
            Action::LeaseGrant { id, ttl } => self.grant(*id, *ttl),
            Action::LeaseRevoke { id, term: named } => {
                // A deposed leader cannot expire leases. `term` is the term of the leader that
                // appended the entry, `named` the term of the leader whose clock decided.
                let counts = named.is_none_or(|named| named == term);
                if counts || mutant!(LEASE_309_DEPOSED_LEADER_REVOKES) {
                    self.revoke(*id)?;
                }
                Ok(Answer::LeaseRevoke)
            }
            Action::LeaseCheckpoint { term: named, remaining } => {
                if *named == term {
                    self.checkpoint(remaining)?;
                }
                Ok(Answer::LeaseCheckpoint)
            }
            Action::Alarm { raise, member, kind } => {
                Ok(self.alarm(*raise, Alarm { member: *member, kind: *kind })?)
            }
            Action::Member(action) => self.member(action),
            Action::Auth(change) => self.change_auth(caller, change),
            Action::AuditCheckpoint { .. } => Ok(Answer::AuditCheckpoint),
            Action::Guard(change) => self.change_guard(change),
            Action::Keyspace(change) => self.change_keyspaces(change),
            Action::Ids(change) => self.change_ids(change),
            Action::HistoryId(id) => Ok(self.choose_history_id(*id)?),
            Action::Shard(steps) => Ok(self.perform_steps(steps)?),
            Action::Downgrade(change) => self.change_downgrade(change.as_ref()),
        }
    }

    pub(crate) fn next_revision(&self) -> Revision {
        Revision { main: self.meta.revision + 1, next_sub: 0 }
    }

    /// Uses up the revision only if the command changed something (contract item 18).
    pub(crate) fn advance(&mut self, revision: Revision) {
        if revision.next_sub > 0 {
            self.meta.revision = revision.main;
        }
    }

    pub(crate) fn txn(&mut self, fences: &[Fence], txn: &Txn) -> Result<Answer, ReadError> {
        let reader = self.reader(self.meta.revision);
        let mut path = Path::default();
        txn::decide(&reader, txn, &mut path)?;
        self.check_guarded_path(fences, txn, &path)?;
        txn::check(&reader, txn, &mut path.clone(), &|put| {
            let there = (put.ignore_value || put.ignore_lease) && self.current(&put.key)?.is_some();
            Ok(self.check_put(put, there)?)
        })?;
        let mut revision = self.next_revision();
        let answer = self.run_branch(&mut revision, txn, &mut path)?;
        self.advance(revision);
        Ok(answer)
    }

    fn run_branch(
        &mut self,
        revision: &mut Revision,
        txn: &Txn,
        path: &mut Path,
    ) -> Result<Answer, ReadError> {
        let succeeded = path.next();
        let ops = txn::branch(txn, succeeded);
        let mut answers = Vec::with_capacity(ops.len());
        for op in ops {
            answers.push(match op {
                TxnOp::Range(range) => {
                    // A range sees the earlier writes of its transaction, at their future revision.
                    let visible = self.meta.revision + i64::from(revision.next_sub > 0);
                    Answer::Range(self.reader(visible).range(range)?)
                }
                TxnOp::Put(put) => {
                    let old = self.current(&put.key)?;
                    let prev = self.put(revision, put, old)?;
                    Answer::Put { prev: prev.filter(|_| put.prev_kv) }
                }
                TxnOp::Delete(delete) => self.delete(revision, delete)?,
                TxnOp::Txn(nested) => self.run_branch(revision, nested, path)?,
            });
        }
        Ok(Answer::Txn { succeeded, answers })
    }

    pub(crate) fn current(&self, key: &[u8]) -> Result<Option<bytes::Bytes>, EngineError> {
        // Short keys are built on the stack, without an allocation.
        let mut short = [0; 64];
        if key.len() < short.len() {
            short[0] = layout::CURRENT;
            short[1..=key.len()].copy_from_slice(key);
            return self.engine.get(&short[..=key.len()]);
        }
        self.engine.get(&layout::plain(layout::CURRENT, key))
    }
}
