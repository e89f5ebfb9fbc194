//! Records the operations of the simulated clients as a history in a format that other checkers can read.
//!
//! The history is in JSON lines with one event each: the process, `invoke`, `ok`, `fail` or `info`, the function, the
//! key, the value, and the time in nanoseconds of the simulation. The functions are `put`, `get`, `delete` and `txn`,
//! with etcd's semantics. Answers carry revisions, which help a checker. Other operations (ranges, leases, compactions,
//! serializable reads) are left out, so a history is complete only in a run without leases
//! ([`Plan::leases`](crate::swarm::Plan::leases)).
//!
//! A client that abandons an operation continues under a new process number, since the old operation stays open.
//! Nothing is recorded before [`ClientHistory::open`].

use crate::trace::Heard;
use bytes::Bytes;
use quorate_base::Instant;
use quorate_store::{Action, CompareTarget, KeyValue, TxnOp};

/// See the module's documentation.
#[derive(Clone, Debug, Default)]
pub struct ClientHistory {
    on: bool,
    lines: Vec<String>,
    /// For each client: its process number, and the function in progress with its key.
    clients: Vec<(u64, Option<(&'static str, Option<String>)>)>,
    next: u64,
}

fn text(bytes: &Bytes) -> String {
    format!("\"{}\"", bytes.escape_ascii())
}

impl ClientHistory {
    /// Starts to record.
    pub fn open(&mut self) {
        self.on = true;
    }

    /// The history so far, as JSON lines.
    pub fn history(&self) -> String {
        self.lines.concat()
    }

    fn client(&mut self, at: usize) -> &mut (u64, Option<(&'static str, Option<String>)>) {
        while self.clients.len() <= at {
            self.clients.push((self.next, None));
            self.next += 1;
        }
        &mut self.clients[at]
    }

    fn line(&mut self, at: usize, now: Instant, kind: &str, value: &str) {
        let (process, under_way) = self.client(at).clone();
        let Some((f, key)) = under_way else { return };
        let key = key.map_or(String::new(), |key| format!(",\"key\":{key}"));
        let time = now.0;
        let start = format!("\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\"");
        self.lines.push(format!("{{{start}{key},\"value\":{value},\"time\":{time}}}\n"));
    }

    fn begin(
        &mut self,
        at: usize,
        now: Instant,
        f: &'static str,
        key: Option<&Bytes>,
        value: &str,
    ) {
        self.client(at).1 = Some((f, key.map(text)));
        self.line(at, now, "invoke", value);
    }

    /// A client starts an operation.
    pub fn invoke(&mut self, at: usize, now: Instant, action: &Action) {
        if !self.on {
            return;
        }
        match action {
            Action::Put(put) => self.begin(at, now, "put", Some(&put.key), &text(&put.value)),
            Action::Delete(delete) => {
                self.begin(at, now, "delete", Some(&delete.range.key), "null");
            }
            Action::Txn(txn) => {
                let compares: Vec<String> = txn
                    .compares
                    .iter()
                    .map(|compare| {
                        let CompareTarget::Mod(revision) = compare.target else {
                            unreachable!("clients compare revisions of the last change only")
                        };
                        format!("[{},\"mod\",\"=\",{revision}]", text(&compare.range.key))
                    })
                    .collect();
                let puts: Vec<String> = txn.success.iter().filter_map(describe_put).collect();
                let (compares, puts) = (compares.join(","), puts.join(","));
                let value = format!("{{\"compare\":[{compares}],\"then\":[{puts}],\"else\":[]}}");
                self.begin(at, now, "txn", None, &value);
            }
            Action::Compact { .. }
            | Action::LeaseGrant { .. }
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
            | Action::AuditCheckpoint { .. } => {}
        }
    }

    /// A client starts to read one key.
    pub fn read(&mut self, at: usize, now: Instant, key: &Bytes) {
        if self.on {
            self.begin(at, now, "get", Some(key), "null");
        }
    }

    /// A write has succeeded at this revision.
    pub fn done(&mut self, at: usize, now: Instant, revision: i64) {
        if self.on {
            self.line(at, now, "ok", &format!("{{\"revision\":{revision}}}"));
            self.client(at).1 = None;
        }
    }

    /// A read has its answer.
    pub fn found(&mut self, at: usize, now: Instant, revision: i64, found: Option<&KeyValue>) {
        if !self.on {
            return;
        }
        let value = match found {
            None => format!("{{\"revision\":{revision},\"value\":null}}"),
            Some(kv) => format!(
                "{{\"revision\":{revision},\"value\":{},\"mod_revision\":{},\
                 \"create_revision\":{},\"version\":{}}}",
                text(&kv.value),
                kv.mod_revision,
                kv.create_revision,
                kv.version
            ),
        };
        self.line(at, now, "ok", &value);
        self.client(at).1 = None;
    }

    /// A client's operation has ended. Has no effect when its answer was recorded already.
    pub fn end(&mut self, at: usize, now: Instant, heard: Heard) {
        if !self.on {
            return;
        }
        match heard {
            Heard::Ok => {}
            Heard::Failed => self.line(at, now, "fail", "null"),
            Heard::Unknown => {
                self.line(at, now, "info", "null");
                let next = self.next;
                self.next += 1;
                self.client(at).0 = next;
            }
        }
        self.client(at).1 = None;
    }
}

fn describe_put(op: &TxnOp) -> Option<String> {
    match op {
        TxnOp::Put(put) => Some(format!("[\"put\",{},{}]", text(&put.key), text(&put.value))),
        TxnOp::Range(_) | TxnOp::Delete(_) | TxnOp::Txn(_) => None,
    }
}
