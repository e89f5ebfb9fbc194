//! Runs the steps on Quorate: with the client's `transaction`, or with etcd's `Txn` if the case searches.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use quorate_client::etcd::etcdserverpb::{Compare, RequestOp};
use quorate_client::{Client, Data, compare, op, prefix_end};
use quorate_store::ShardMap;
use tokio::sync::{Mutex, mpsc};

use super::{ABORTED, Case, Database, OK, Step, found};
use crate::support::{IntoOp, prefix, range_at, text, txn};

pub const SHARDS: u32 = 8;

pub struct Quorate {
    client: Client,
    /// The prefix of the case's keys.
    prefix: String,
    searches: bool,
    closures: BTreeMap<&'static str, Closure>,
    txns: BTreeMap<&'static str, EtcdTxn>,
}

impl Quorate {
    pub fn new(client: Client) -> Quorate {
        let (prefix, closures, txns) = Default::default();
        Quorate { client, prefix, searches: false, closures, txns }
    }

    fn data(&self) -> Data {
        self.client.data().within(Duration::from_secs(30))
    }
}

impl Database for Quorate {
    const COLUMN: usize = 1;

    async fn prepare(&mut self, case: &Case) {
        *self = Quorate::new(self.client.clone());
        // The four keys of a case are in four shards.
        let shard =
            |prefix: &str, key| ShardMap::of(SHARDS).owner(format!("{prefix}{key}").as_bytes());
        let spreads = |prefix: &String| {
            BTreeSet::from(["a", "b", "c", "d"].map(|key| shard(prefix, key))).len() == 4
        };
        self.prefix =
            (0..1_000).map(|n| format!("{}/{n}/", case.name)).find(spreads).expect("a prefix");
        self.searches = case.lines.iter().any(|line| matches!(line.step, Step::Find(_)));
        for (key, value) in [("a", "10"), ("b", "20")] {
            self.data().put(format!("{}{key}", self.prefix), value).await.expect("a put");
        }
    }

    async fn run(&mut self, transaction: &'static str, step: &Step) -> String {
        if self.searches {
            let txn = self.txns.entry(transaction).or_default();
            return txn.run(&self.client, &self.prefix, step).await;
        }
        let (data, prefix) = (self.data(), self.prefix.clone());
        let closure = self.closures.entry(transaction).or_insert_with(|| begin(data, prefix));
        closure.steps.send(step.clone()).expect("the transaction runs");
        closure.answers.recv().await.expect("an answer")
    }
}

/// A task whose closure runs each step that it receives.
struct Closure {
    steps: mpsc::UnboundedSender<Step>,
    answers: mpsc::UnboundedReceiver<String>,
}

fn begin(data: Data, prefix: String) -> Closure {
    let ((steps, received), (answer, answers)) =
        (mpsc::unbounded_channel(), mpsc::unbounded_channel());
    tokio::spawn(async move {
        let (received, has_run) = (Mutex::new(received), AtomicBool::new(false));
        // The text of an error is the answer to the last step.
        let ended = data.transaction(async |tx| -> Result<(), Box<dyn Error + Send + Sync>> {
            if has_run.swap(true, Ordering::Relaxed) {
                return Err(ABORTED.into());
            }
            loop {
                let step = received.lock().await.recv().await.unwrap_or(Step::Rollback);
                answer.send(match step {
                    Step::Get(keys) => {
                        let keys: Vec<_> =
                            keys.iter().map(|key| format!("{prefix}{key}")).collect();
                        found(tx.get_many(&keys).await?.iter().flatten().map(|value| text(value)))
                    }
                    Step::Put(key, value) => {
                        tx.put(format!("{prefix}{key}"), value.to_string());
                        OK.to_owned()
                    }
                    Step::Commit => return Ok(()),
                    Step::Rollback => return Err(OK.into()),
                    Step::Find(_) => unreachable!("a case that searches uses etcd's Txn"),
                })?;
            }
        });
        answer.send(ended.await.map_or_else(|error| error.to_string(), |()| OK.to_owned()))
    });
    Closure { steps, answers }
}

/// An optimistic transaction over etcd's `Txn`, which can compare ranges.
#[derive(Default)]
struct EtcdTxn {
    /// The conditions that the keys of the last search are unchanged, and that no key was added between them.
    unchanged: Vec<Compare>,
    writes: Vec<RequestOp>,
}

impl EtcdTxn {
    async fn run(&mut self, client: &Client, keys: &str, step: &Step) -> String {
        let operations = match step {
            Step::Put(key, value) => {
                self.writes.push(op::put(format!("{keys}{key}"), value.to_string()));
                return OK.to_owned();
            }
            Step::Find(_) => vec![prefix(keys).op()],
            Step::Commit => self.writes.clone(),
            Step::Get(_) | Step::Rollback => unreachable!("no case that searches has {step:?}"),
        };
        let answer = client.txn(txn(self.unchanged.clone(), operations, [])).await.expect("a Txn");
        let (Step::Find(least), true) = (step, answer.succeeded) else {
            return if answer.succeeded { OK } else { ABORTED }.to_owned();
        };
        let (pairs, mut from) = (&range_at(&answer, 0).kvs, Bytes::from(keys.to_owned()));
        let empty = |from, range_end| Compare { range_end, ..compare::absent(from) };
        self.unchanged.clear();
        for pair in pairs {
            let same = compare::mod_revision(&pair.key, compare::Equal, pair.mod_revision);
            self.unchanged.extend([empty(from, pair.key.clone()), same]);
            from = [&pair.key[..], &[0]].concat().into();
        }
        self.unchanged.push(empty(from, prefix_end(keys.as_bytes())));
        let large = pairs.iter().filter(|pair| text(&pair.value).parse::<i64>().unwrap() >= *least);
        found(large.map(|pair| format!("{}={}", text(&pair.key[keys.len()..]), text(&pair.value))))
    }
}
