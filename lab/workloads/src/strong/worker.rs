//! One client of the workload: it runs one operation at a time through the public API and records the result.
//!
//! All clients share a few keys, and every value is written only once. Seeded random numbers choose the operation: read
//! a key, put a value, delete a key, replace the value that the client saw last unless it has changed (a transaction
//! that compares the revision), or append to a list in the same way. Half of the clients use one member only, so that
//! they notice stale answers of a member that is cut off. The others fail over, as applications do.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use quorate_base::Dice;
use quorate_check::history::Value;
use quorate_client::etcd::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use quorate_client::etcd::etcdserverpb::request_op::Request;
use quorate_client::etcd::etcdserverpb::response_op::Response;
use quorate_client::etcd::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RangeResponse, RequestOp,
    ResponseHeader, TxnRequest,
};
use quorate_client::etcd::mvccpb::KeyValue;
use quorate_client::{Client, Error, Outcome};
use tokio::time::MissedTickBehavior;

use crate::client::PAUSE;
use crate::journal::{Begun, Journal, map, text};

/// The numbers of keys that hold registers and lists.
const REGISTERS: u64 = 6;
const LISTS: u64 = 3;
/// A list whose text is longer starts anew.
const LONGEST_LIST: usize = 200;

pub struct Worker {
    id: usize,
    client: Client,
    journal: Arc<Journal>,
    dice: Dice,
    prefix: String,
    process: i64,
    count: u64,
    /// The revision and value of each key that this client saw last.
    seen: BTreeMap<String, (i64, String)>,
}

impl Worker {
    pub fn new(
        id: usize,
        client: Client,
        journal: Arc<Journal>,
        dice: Dice,
        prefix: &str,
    ) -> Worker {
        let process = journal.process();
        let (prefix, seen) = (prefix.to_owned(), BTreeMap::new());
        Worker { id, client, journal, dice, prefix, process, count: 0, seen }
    }

    /// Runs operations until the test ends, one per `pace` at most.
    pub async fn work(mut self, pace: Duration) {
        let mut ticks = tokio::time::interval(pace.max(Duration::from_micros(1)));
        // After a slow answer, the client does not catch up on missed ticks.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while !self.journal.stopped() {
            ticks.tick().await;
            self.count += 1;
            let register = format!("{}r{}", self.prefix, self.dice.below(REGISTERS));
            match self.dice.below(100) {
                0..35 => self.get(register).await,
                35..60 => self.put(register).await,
                60..67 => self.delete(register).await,
                67..84 => self.swap(register).await,
                _ => {
                    let list = format!("{}l{}", self.prefix, self.dice.below(LISTS));
                    self.append(list).await;
                }
            }
        }
    }

    /// A value that is never written again.
    fn value(&self) -> String {
        format!("{}.{}", self.id, self.count)
    }

    async fn get(&mut self, key: String) {
        let begun = self.journal.invoke(self.process, "get", text(&*key), Value::Nil);
        let request = RangeRequest { key: key.clone().into(), ..Default::default() };
        match self.client.range(request).await {
            Ok(answer) => {
                let revision = revision(&answer.header);
                let found = self.see(&key, answer);
                self.journal.answered(begun, reading(Some(revision), found.as_ref()));
            }
            // A failed read changed nothing, whatever the error.
            Err(error) => {
                self.journal.refused(begun, &error.to_string());
                self.rest().await;
            }
        }
    }

    /// Remembers the result of a read.
    fn see(&mut self, key: &str, answer: RangeResponse) -> Option<KeyValue> {
        let found = answer.kvs.into_iter().next();
        match &found {
            Some(kv) => {
                let value = String::from_utf8_lossy(&kv.value).into_owned();
                self.seen.insert(key.to_owned(), (kv.mod_revision, value));
            }
            None => drop(self.seen.remove(key)),
        }
        found
    }

    async fn put(&mut self, key: String) {
        let value = self.value();
        let begun = self.journal.invoke(self.process, "put", text(&*key), text(&*value));
        let request = PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() };
        match self.client.put(request).await {
            Ok(answer) => {
                let revision = Value::Int(revision(&answer.header));
                self.journal.answered(begun, map([("revision", revision)]));
            }
            Err(error) => self.failed(begun, &error).await,
        }
    }

    async fn delete(&mut self, key: String) {
        let begun = self.journal.invoke(self.process, "delete", text(&*key), Value::Nil);
        let request = DeleteRangeRequest { key: key.into(), ..DeleteRangeRequest::default() };
        match self.client.delete_range(request).await {
            Ok(answer) => {
                let revision = Value::Int(revision(&answer.header));
                let deleted = Value::Int(answer.deleted);
                self.journal.answered(begun, map([("revision", revision), ("deleted", deleted)]));
            }
            Err(error) => self.failed(begun, &error).await,
        }
    }

    /// Replaces the value that this client saw last; if the key has changed, reads it instead.
    async fn swap(&mut self, key: String) {
        let value = self.value();
        self.replace(key, value).await;
    }

    /// Reads a list and writes it back with one more item.
    async fn append(&mut self, key: String) {
        self.get(key.clone()).await;
        let item = self.value();
        let longer = match self.seen.get(&key) {
            Some((_, list)) if list.len() < LONGEST_LIST => format!("{list} {item}"),
            Some(_) | None => item,
        };
        self.replace(key, longer).await;
    }

    async fn replace(&mut self, key: String, value: String) {
        let at = self.seen.get(&key).map_or(0, |(revision, _)| *revision);
        let list = |items: Vec<Value>| Value::List(items);
        let compare = list(vec![text(&*key), text("mod"), text("="), Value::Int(at)]);
        let put = list(vec![text("put"), text(&*key), text(&*value)]);
        let get = list(vec![text("get"), text(&*key)]);
        let asked = map([
            ("compare", list(vec![compare])),
            ("then", list(vec![put])),
            ("else", list(vec![get])),
        ]);
        let begun = self.journal.invoke(self.process, "txn", Value::Nil, asked);
        let answer = match self.client.txn(transaction(&key, at, &value)).await {
            Ok(answer) => answer,
            Err(error) => return self.failed(begun, &error).await,
        };
        let now = revision(&answer.header);
        let reply = if answer.succeeded {
            self.seen.insert(key, (now, value));
            Value::Nil
        } else {
            let read = answer.responses.into_iter().next().and_then(|answer| answer.response);
            let Some(Response::ResponseRange(read)) = read else {
                let told = "a transaction that read answered no range";
                return self.journal.refused(begun, told);
            };
            let found = self.see(&key, read);
            reading(None, found.as_ref())
        };
        let succeeded = Value::Bool(answer.succeeded);
        let (now, answers) = (Value::Int(now), Value::List(vec![reply]));
        let told = map([("revision", now), ("succeeded", succeeded), ("answers", answers)]);
        self.journal.answered(begun, told);
    }

    /// Records a failed write: it had no effect, or its effect is unknown.
    async fn failed(&mut self, begun: Begun, error: &Error) {
        match error.outcome() {
            Outcome::NotApplied => self.journal.refused(begun, &error.to_string()),
            Outcome::Unknown => {
                self.journal.unknown(begun);
                self.process = self.journal.process();
            }
        }
        self.rest().await;
    }

    async fn rest(&self) {
        tokio::time::sleep(PAUSE).await;
    }
}

pub fn revision(header: &Option<ResponseHeader>) -> i64 {
    header.as_ref().map_or(0, |header| header.revision)
}

/// The result of a read in the form that the judge expects.
fn reading(revision: Option<i64>, found: Option<&KeyValue>) -> Value {
    let mut entries = Vec::new();
    entries.extend(revision.map(|revision| ("revision", Value::Int(revision))));
    match found {
        None => entries.push(("value", Value::Nil)),
        Some(kv) => entries.extend([
            ("value", text(String::from_utf8_lossy(&kv.value).into_owned())),
            ("mod_revision", Value::Int(kv.mod_revision)),
            ("create_revision", Value::Int(kv.create_revision)),
            ("version", Value::Int(kv.version)),
        ]),
    }
    let entries = entries.into_iter().map(|(name, value)| (text(name), value));
    let mut value = Value::Map(entries.collect());
    value.put_in_order();
    value
}

/// Puts the value if the key still has revision `at` (0: if the key does not exist), else reads the key.
fn transaction(key: &str, at: i64, value: &str) -> TxnRequest {
    let key = || key.to_owned().into();
    let mut compare = Compare {
        key: key(),
        target_union: Some(TargetUnion::ModRevision(at)),
        ..Compare::default()
    };
    compare.set_result(CompareResult::Equal);
    compare.set_target(CompareTarget::Mod);
    let put = PutRequest { key: key(), value: value.to_owned().into(), ..Default::default() };
    let get = RangeRequest { key: key(), ..RangeRequest::default() };
    TxnRequest {
        compare: vec![compare],
        success: vec![RequestOp { request: Some(Request::RequestPut(put)) }],
        failure: vec![RequestOp { request: Some(Request::RequestRange(get)) }],
    }
}
