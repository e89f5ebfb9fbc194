//! The audit log: who called what, on which keys, whether it was allowed, and at which revision.
//!
//! Every API call leaves a record in the file of the member that received the call ([`writer`]). The records form a
//! chain of hashes ([`chain`]), whose end all members know from checkpoints in the Raft log. An administrative call
//! leaves another record on disk *before* it is carried out; if that record cannot be written, the call is refused. A
//! call on keys is served even if it cannot be recorded, and is counted as lost.
//!
//! The keys of a call are noted while it is served ([`note`], [`note_span`]), by its task and by the tasks that it
//! starts and waits for ([`sharing_notes`]). If a client goes away before the response, the record says so. A record
//! has a bounded size, whatever its call has sent.

pub mod chain;
mod notes;
mod writer;

pub use notes::{
    is_refusal, note_failure, note_keyspaces, note_lease, note_member, note_refusal, note_role,
    note_txn, note_user, without_notes,
};
pub use notes::{note, note_keyspace, note_span, sharing_notes};
pub use writer::{AuditOptions, files};

use crate::rights::Needs;
use bytes::Bytes;
use notes::{NOTES, Notes, take};
use quorate_host::Host;
use quorate_store::Action;
use quorate_store::touch::{Right, Span};
use quorate_wire::etcd::calls;
use quorate_wire::etcd::rpcs::Rpc;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use writer::{Entry, Order, Position, Writer};

/// Most records that wait for the writer. Calls wait when the queue is full.
const QUEUE: usize = 4_096;
/// How often records are synced and applied checkpoints are written.
const TICK: Duration = Duration::from_secs(1);

/// The audit log of a running member.
pub struct Audit {
    orders: mpsc::Sender<Order>,
    /// The last record that is surely on disk.
    position: watch::Receiver<Position>,
    calls: AtomicU64,
    /// Records that were dropped because the queue was full. The writer reports their number in the next record.
    lost: Arc<AtomicU64>,
    every: Duration,
}

/// The earlier name of [`sharing_notes`].
#[deprecated = "use `sharing_notes`"]
pub fn carried<W: Future>(work: W) -> impl Future<Output = W::Output> {
    sharing_notes(work)
}

/// A call for the audit log.
pub struct Call {
    /// The called method.
    pub rpc: Rpc,
    /// The user, if one is known.
    pub user: Option<Bytes>,
    /// The client's address.
    pub peer: Option<SocketAddr>,
}

/// A gRPC call or a Redis command, by the name that its record shows.
#[derive(Clone)]
pub struct NamedCall {
    pub name: Cow<'static, str>,
    pub user: Option<Bytes>,
    pub peer: Option<SocketAddr>,
}

impl Call {
    fn named(&self) -> NamedCall {
        NamedCall { name: self.rpc.path().into(), user: self.user.clone(), peer: self.peer }
    }
}

impl NamedCall {
    /// A gRPC call.
    pub fn of(rpc: calls::Rpc, user: Option<Bytes>, peer: Option<SocketAddr>) -> NamedCall {
        NamedCall { name: rpc.path().into(), user, peer }
    }

    fn fields(&self, notes: Notes, rest: &[(&'static str, Value)]) -> String {
        let millis = quorate_env::time_of_day().as_millis();
        let user = self.user.as_ref().map(|user| notes::name(user));
        let mut fields = vec![
            ("time", json!(millis as u64)),
            ("user", json!(user)),
            ("peer", json!(self.peer.map(|peer| peer.to_string()))),
            ("call", json!(self.name)),
        ];
        fields.extend(notes.fields());
        fields.extend(rest.iter().cloned());
        let fields = fields.iter().map(|(name, value)| format!("\"{name}\":{value}"));
        fields.collect::<Vec<_>>().join(",")
    }
}

impl Audit {
    /// Opens the log and starts its writer thread.
    ///
    /// # Errors
    /// One sentence for the operator.
    pub fn start(options: AuditOptions, member: u64, every: Duration) -> Result<Audit, String> {
        let lost = Arc::default();
        let writer = Writer::open(options, member, Arc::clone(&lost))?;
        let (orders, queue) = mpsc::channel(QUEUE);
        let (sender, position) = watch::channel(writer.position());
        let run = move || writer.run(queue, sender);
        let thread = quorate_env::thread("audit", run);
        thread.map_err(|error| error.to_string())?;
        Ok(Audit { orders, position, calls: AtomicU64::new(0), every, lost })
    }

    /// Queues a record without waiting. If the queue is full, the record is dropped and counted.
    fn put_now(&self, fields: String) {
        self.calls.fetch_add(1, Ordering::Relaxed);
        if self.orders.try_send(Order::Write(Entry { fields, durable: None })).is_err() {
            self.lost.fetch_add(1, Ordering::Relaxed);
            tracing::error!("the audit log is too slow: a record is lost");
        }
    }

    async fn put_durably(&self, fields: String) -> Result<(), String> {
        let (sender, done) = oneshot::channel();
        let order = Order::Write(Entry { fields, durable: Some(sender) });
        let gone = || "its thread has ended".to_owned();
        self.orders.send(order).await.map_err(|_| gone())?;
        done.await.unwrap_or_else(|_| Err(gone()))
    }

    /// Records an administrative call durably before it is carried out. Other calls need no such record.
    ///
    /// # Errors
    /// Why the record could not be written: the call must not be carried out.
    pub async fn record_intent(&self, call: &Call, needs: Needs) -> Result<(), String> {
        if !needs.is_admin() {
            return Ok(());
        }
        self.record_named_intent(&call.named()).await
    }

    /// Like [`Audit::record_intent`], for a call that is known to be administrative.
    pub async fn record_named_intent(&self, call: &NamedCall) -> Result<(), String> {
        self.put_durably(call.fields(Notes::default(), &[("intent", json!(true))])).await
    }

    /// Carries out a call and records its result, also when the client goes away before the end.
    pub fn record_call<T>(
        &self,
        host: &Host,
        call: Call,
        work: impl Future<Output = T>,
        outcome: impl FnOnce(&T) -> (i32, bool),
    ) -> impl Future<Output = T> {
        self.record_named(host, call.named(), work, outcome)
    }

    /// Like [`Audit::record_call`], also for Redis commands.
    pub async fn record_named<T>(
        &self,
        host: &Host,
        call: NamedCall,
        work: impl Future<Output = T>,
        outcome: impl FnOnce(&T) -> (i32, bool),
    ) -> T {
        let notes = Arc::default();
        let mut open_call =
            OpenCall { audit: self, host, call, notes, outcome: None, is_done: false };
        let done = NOTES.scope(Arc::clone(&open_call.notes), work).await;
        open_call.outcome = Some(outcome(&done));
        // If this future is dropped while the queue is full, `drop` queues the record.
        if let Ok(slot) = self.orders.reserve().await {
            let fields = open_call.record();
            slot.send(Order::Write(Entry { fields, durable: None }));
            open_call.is_done = true;
            self.calls.fetch_add(1, Ordering::Relaxed);
        }
        done
    }

    /// Records that a watcher of the default keyspace was created on an open stream, or refused.
    pub fn watcher(&self, user: Option<Bytes>, span: Span<'_>, allowed: bool, revision: i64) {
        self.watcher_in(None, user, span, allowed, revision);
    }

    /// Like [`Audit::watcher`], for another keyspace if one is named.
    pub fn watcher_in(
        &self,
        keyspace: Option<&str>,
        user: Option<Bytes>,
        span: Span<'_>,
        allowed: bool,
        revision: i64,
    ) {
        let mut notes = Notes::in_keyspace(keyspace);
        notes.add(span, Right::Read);
        let call = Call { rpc: Rpc::WatchWatch, user, peer: None }.named();
        let rest = [("allowed", json!(allowed)), ("revision", json!(revision))];
        self.put_now(call.fields(notes, &rest));
    }

    /// Records that a stream has ended because its caller has no right, or has it no longer.
    pub fn record_refused_stream(
        &self,
        host: &Host,
        call: &NamedCall,
        keyspace: Option<&str>,
        code: tonic::Code,
    ) {
        let notes = Arc::new(Mutex::new(Notes::in_keyspace(keyspace)));
        let (call, outcome) = (call.clone(), Some((code.into(), false)));
        drop(OpenCall { audit: self, host, call, notes, outcome, is_done: false });
    }

    /// Asks the writer every second to sync. Never returns.
    async fn keep_synced(&self) {
        let mut ticks = tokio::time::interval(TICK);
        loop {
            ticks.tick().await;
            // A full queue means that the writer is busy: it is asked again a second later.
            let _ = self.orders.try_send(Order::Sync { done: None });
        }
    }

    /// Syncs all records written so far and returns the last synced one.
    async fn synced(&self) -> Position {
        let (sender, done) = oneshot::channel();
        if self.orders.send(Order::Sync { done: Some(sender) }).await.is_ok() {
            let _ = done.await;
        }
        *self.position.borrow()
    }

    /// Passes a checkpoint to `anchor` at the interval of checkpoints, unless it has taken one since the last call.
    /// Never returns.
    pub async fn keep_anchored(
        &self,
        member: u64,
        anchor: impl AsyncFn(chain::Checkpoint) -> bool,
    ) {
        let mut anchored = 0;
        loop {
            tokio::time::sleep(self.every).await;
            let calls = self.calls.load(Ordering::Relaxed);
            if calls != anchored {
                let (records, hash) = self.synced().await;
                if anchor(chain::Checkpoint { member, records, hash: hash.to_vec() }).await {
                    anchored = calls;
                }
            }
        }
    }

    /// Syncs records that no call waits for, sends checkpoints of this log to all members, and writes down theirs.
    /// Never returns. `limit` is the most bytes of a request.
    pub async fn keep(&self, host: &Host, limit: usize) {
        // Checkpoints wait for a quorum, which must not delay the syncs.
        tokio::join!(self.keep_synced(), self.keep_checkpoints(host, limit));
    }

    async fn keep_checkpoints(&self, host: &Host, limit: usize) {
        let mut ticks = tokio::time::interval(TICK.min(self.every));
        let (mut sent_calls, mut sent_at) = (0, tokio::time::Instant::now());
        loop {
            ticks.tick().await;
            for checkpoint in host.audit_checkpoints() {
                let checkpoint = json!({
                    "member": checkpoint.member,
                    "records": checkpoint.records,
                    "hash": chain::hex(&checkpoint.hash),
                    "index": checkpoint.index,
                });
                if let Err(why) = self.put_durably(format!("\"checkpoint\":{checkpoint}")).await {
                    tracing::error!("the audit log does not have its checkpoint: {why}");
                }
            }
            let calls = self.calls.load(Ordering::Relaxed);
            if calls == sent_calls || sent_at.elapsed() < self.every {
                continue;
            }
            let (records, hash) = self.synced().await;
            let hash = Bytes::copy_from_slice(&hash);
            let member = host.member_id();
            let action = Action::AuditCheckpoint { member, records, hash };
            if host.propose(host.myself(), action, limit).await.is_ok() {
                (sent_calls, sent_at) = (calls, tokio::time::Instant::now());
            }
        }
    }
}

/// A call in progress. Dropping it writes its record if there is none yet.
struct OpenCall<'a> {
    audit: &'a Audit,
    host: &'a Host,
    call: NamedCall,
    notes: Arc<Mutex<Notes>>,
    /// The status code and whether the call was allowed; `None` until the call has ended.
    outcome: Option<(i32, bool)>,
    is_done: bool,
}

impl OpenCall<'_> {
    /// The fields of the call's record.
    fn record(&self) -> String {
        let revision = ("revision", json!(self.host.view().revision()));
        let mut notes = take(&self.notes);
        match self.outcome {
            Some((code, allowed)) => {
                let allowed = allowed && !notes.is_refused;
                if !allowed && self.call.user.is_none() {
                    notes.keep_first_touch();
                }
                let rest = [("allowed", json!(allowed)), ("code", json!(code)), revision];
                self.call.fields(notes, &rest)
            }
            // The outcome is unknown: the work of an abandoned call is not undone.
            None => self.call.fields(notes, &[("abandoned", json!(true)), revision]),
        }
    }
}

impl Drop for OpenCall<'_> {
    fn drop(&mut self) {
        if !self.is_done {
            self.audit.put_now(self.record());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn audit(dir: &tempfile::TempDir) -> Audit {
        let path = dir.path().join("audit.log");
        let options = AuditOptions { path, max_bytes: 1 << 20, max_files: 1 };
        Audit::start(options, 7, Duration::from_secs(3_600)).expect("a new log")
    }

    #[tokio::test]
    async fn a_quiet_log_is_synced_within_seconds_without_any_checkpoint() {
        let dir = tempfile::tempdir().unwrap();
        let audit = audit(&dir);
        let mut position = audit.position.clone();
        audit.put_now("\"user\":\"a\"".to_owned());
        let limit = Duration::from_secs(30);
        let until = async {
            tokio::select! {
                () = audit.keep_synced() => {}
                done = position.wait_for(|(records, _)| *records == 1) => drop(done.expect("it runs")),
            }
        };
        tokio::time::timeout(limit, until).await.expect("synced by itself");
    }

    #[tokio::test]
    async fn a_checkpoint_covers_all_records_before_it() {
        let dir = tempfile::tempdir().unwrap();
        let audit = audit(&dir);
        for _ in 0..5 {
            audit.put_now("\"user\":\"a\"".to_owned());
        }
        assert_eq!(audit.synced().await.0, 5);
    }
}
