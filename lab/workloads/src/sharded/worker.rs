//! One client of a sharded keyspace. Each of its operations belongs to a random workload:
//!
//! | workload | operations | API |
//! |---|---|---|
//! | bank | transfers between accounts, and reads of all accounts | the client's `transaction`; half of the reads are one `Range` |
//! | list-append | appends to lists and reads of lists | the client's `transaction`, whose commit has an operation id |
//! | rw-register | writes and reads of registers, without conditions | one `Txn` of etcd's API |
//!
//! The clients share a few lists and registers, and go on to new ones after some time. Some reads return to the old ones, which have moved by then.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use quorate_base::Dice;
use quorate_check::history::Value;
use quorate_client::etcd::etcdserverpb::response_op::Response;
use quorate_client::etcd::etcdserverpb::{RangeRequest, TxnRequest};
use quorate_client::{Client, Outcome, WriteError, op, prefix_end};
use tokio::time::{MissedTickBehavior, sleep};

use crate::client::PAUSE;
use crate::client::retry;
use crate::journal::{Journal, text};

const ACCOUNTS: u64 = 12;
const FIRST_BALANCE: i64 = 100;
/// The number of lists, and of registers, that the clients write at one time.
const KEYS: u64 = 8;
/// After so many written values, a new list and a new register replace the oldest ones.
const VALUES_PER_KEY: u64 = 24;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Workload {
    Bank,
    Lists,
    Registers,
}

impl Workload {
    pub const ALL: [Workload; 3] = [Workload::Bank, Workload::Lists, Workload::Registers];

    /// The model of `quorate check` for its history.
    pub fn model(self) -> &'static str {
        match self {
            Workload::Bank => "bank",
            Workload::Lists => "list-append",
            Workload::Registers => "rw-register",
        }
    }

    fn key(self, number: u64) -> String {
        format!("{}/{number}", self.model())
    }
}

/// One step of a transaction: the number of a key, and the value that is written or appended. Without a value, the step reads.
type Step = (u64, Option<i64>);

/// See the module's description.
pub struct Worker {
    client: Client,
    journal: Arc<Journal>,
    /// The number of values that all clients have written. Each value is written once.
    numbers: Arc<AtomicU64>,
    dice: Dice,
    process: i64,
}

impl Worker {
    pub fn new(
        client: Client,
        journal: Arc<Journal>,
        numbers: Arc<AtomicU64>,
        dice: Dice,
    ) -> Worker {
        Worker { client, process: journal.process(), journal, numbers, dice }
    }

    /// Creates the accounts. The first read of them tells the checker their total.
    pub async fn open_accounts(&mut self) -> Result<(), String> {
        let balance = FIRST_BALANCE.to_string();
        let success = (0..ACCOUNTS).map(|n| op::put(Workload::Bank.key(n), &balance)).collect();
        let opened = self.client.txn(TxnRequest { success, ..TxnRequest::default() }).await;
        opened.map_err(|error| format!("the accounts cannot be created: {error}"))?;
        retry("the accounts cannot be read", async || self.audit(false).await).await
    }

    /// Reads every key, so that the checkers notice a lost write that no client has read.
    pub async fn read_everything(&mut self) -> Result<(), String> {
        retry("the accounts cannot be read", async || self.audit(true).await).await?;
        let steps: Vec<Step> = (0..self.oldest_key() + KEYS).map(|key| (key, None)).collect();
        for steps in steps.chunks(KEYS as usize) {
            for workload in [Workload::Lists, Workload::Registers] {
                retry(workload.model(), async || self.transact(workload, steps).await).await?;
            }
        }
        Ok(())
    }

    /// Runs operations until the test ends, one per `pace` at most.
    pub async fn work(mut self, pace: Duration) {
        let mut ticks = tokio::time::interval(pace.max(Duration::from_micros(1)));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while !self.journal.stopped() {
            let choice = self.dice.below(12);
            let result = match choice {
                0 | 1 => self.audit(choice == 0).await,
                2..5 => self.transfer().await,
                _ => {
                    let workload = if choice < 9 { Workload::Lists } else { Workload::Registers };
                    let steps = self.random_steps();
                    self.transact(workload, &steps).await
                }
            };
            if result.is_err() {
                sleep(PAUSE).await;
            }
            ticks.tick().await;
        }
    }

    /// The oldest list or register that is still written.
    fn oldest_key(&self) -> u64 {
        self.numbers.load(Ordering::Relaxed) / VALUES_PER_KEY
    }

    /// Up to four steps. No step accesses a key that an earlier step has written, because a `Txn` over several shards refuses that.
    fn random_steps(&mut self) -> Vec<Step> {
        let (oldest, mut written, mut steps) = (self.oldest_key(), BTreeSet::new(), Vec::new());
        for _ in 0..self.dice.between(1, 4) {
            let (key, writes) = match self.dice.below(10) {
                0 => (self.dice.below(oldest + 1), false),
                choice => (oldest + self.dice.below(KEYS), choice > 4),
            };
            if !written.contains(&key) {
                written.extend(writes.then_some(key));
                let value = writes.then(|| self.numbers.fetch_add(1, Ordering::Relaxed) as i64);
                steps.push((key, value));
            }
        }
        steps
    }

    /// Runs an operation, and records its start and its end.
    async fn record(
        &mut self,
        (workload, f, asked): (Workload, &'static str, Value),
        operation: impl Future<Output = Result<Value, WriteError>>,
    ) -> Result<(), WriteError> {
        let begun = self.journal.invoke(self.process, f, text(workload.model()), asked);
        let result = operation.await;
        match &result {
            Ok(answer) => self.journal.answered(begun, answer.clone()),
            Err(WriteError::NotApplied(error)) => self.journal.refused(begun, &error.to_string()),
            Err(WriteError::Unknown(_)) => {
                self.journal.unknown(begun);
                self.process = self.journal.process();
            }
        }
        result.map(drop)
    }

    async fn transfer(&mut self) -> Result<(), WriteError> {
        let from = self.dice.below(ACCOUNTS);
        let to = (from + self.dice.between(1, ACCOUNTS - 1)) % ACCOUNTS;
        let (data, most) = (self.client.data(), self.dice.between(1, 60) as i64);
        let keys = [from, to].map(|account| Workload::Bank.key(account));
        let describe =
            |amount| Value::List([from as i64, to as i64, amount].map(Value::Int).to_vec());
        let transfer = data.transaction(async |tx| {
            let values = tx.get_many(&keys).await?;
            let balance = |at: usize| values[at].as_deref().and_then(|it| number(it).as_int());
            let [source, target] = [0, 1].map(|at| balance(at).unwrap_or(0));
            let amount = most.min(source);
            tx.put(&keys[0], (source - amount).to_string());
            tx.put(&keys[1], (target + amount).to_string());
            Ok(describe(amount))
        });
        self.record((Workload::Bank, "transfer", describe(most)), transfer).await
    }

    /// Reads all accounts: as one range, or in two reads of a transaction.
    async fn audit(&mut self, as_range: bool) -> Result<(), WriteError> {
        let client = self.client.clone();
        let read = async {
            let pairs = if as_range {
                let key = format!("{}/", Workload::Bank.model());
                let (range_end, key) = (prefix_end(key.as_bytes()), key.into());
                let found =
                    client.range(RangeRequest { key, range_end, ..Default::default() }).await;
                let pairs = found.map_err(WriteError::NotApplied)?.kvs.into_iter();
                pairs
                    .map(|pair| (text(String::from_utf8_lossy(&pair.key)), number(&pair.value)))
                    .collect()
            } else {
                let keys: Vec<_> = (0..ACCOUNTS).map(|n| Workload::Bank.key(n)).collect();
                let data = client.data();
                let values = data.transaction(async |tx| {
                    tx.get_many(&keys[..2]).await?;
                    tx.get_many(&keys).await
                });
                let values = values.await?;
                let pairs = keys.iter().zip(values);
                pairs.filter_map(|(key, value)| Some((text(&**key), number(&value?)))).collect()
            };
            let mut balances = Value::Map(pairs);
            balances.put_in_order();
            Ok(balances)
        };
        self.record((Workload::Bank, "read", Value::Nil), read).await
    }

    async fn transact(&mut self, workload: Workload, steps: &[Step]) -> Result<(), WriteError> {
        let verb = if workload == Workload::Lists { "append" } else { "w" };
        // `reads` has a value for each step, which counts if the step reads.
        let describe = |reads: Vec<Value>| {
            let step = |(&(key, written), read): (&Step, Value)| {
                let (f, value) = written.map_or(("r", read), |value| (verb, Value::Int(value)));
                Value::List(vec![text(f), Value::Int(key as i64), value])
            };
            Value::List(steps.iter().zip(reads).map(step).collect())
        };
        let client = self.client.clone();
        let run = async {
            Ok(describe(match workload == Workload::Lists {
                true => on_lists(&client, steps).await?,
                false => on_registers(&client, steps).await?,
            }))
        };
        self.record((workload, "txn", describe(vec![Value::Nil; steps.len()])), run).await
    }
}

/// A stored number. Anything else stays text, which the checkers refuse.
fn number(bytes: &[u8]) -> Value {
    let found = String::from_utf8_lossy(bytes);
    found.parse().map_or_else(|_| text(&*found), Value::Int)
}

/// Returns the list that each step has found. A stored list has a space before each number.
async fn on_lists(client: &Client, steps: &[Step]) -> Result<Vec<Value>, WriteError> {
    let data = client.data();
    data.transaction(async |tx| {
        let mut lists = Vec::new();
        for &(key, appended) in steps {
            let key = Workload::Lists.key(key);
            let list = tx.get(&key).await?.unwrap_or_default();
            if let Some(value) = appended {
                tx.put(&key, [&list[..], format!(" {value}").as_bytes()].concat());
            }
            lists.push(Value::List(list.split(|byte| *byte == b' ').skip(1).map(number).collect()));
        }
        Ok(lists)
    })
    .await
}

/// Returns the value that each step has read.
async fn on_registers(client: &Client, steps: &[Step]) -> Result<Vec<Value>, WriteError> {
    let operation = |&(key, written): &Step| match (Workload::Registers.key(key), written) {
        (key, Some(value)) => op::put(key, value.to_string()),
        (key, None) => op::get(key),
    };
    let success = steps.iter().map(operation).collect();
    let answer = client.txn(TxnRequest { success, ..TxnRequest::default() }).await;
    let answer = answer.map_err(|error| match error.outcome() {
        Outcome::NotApplied => WriteError::NotApplied(error),
        Outcome::Unknown => WriteError::Unknown(error),
    })?;
    let read = |response| match response {
        Some(Response::ResponseRange(found)) => {
            found.kvs.first().map_or(Value::Nil, |pair| number(&pair.value))
        }
        _ => Value::Nil,
    };
    Ok(answer.responses.into_iter().map(|answer| read(answer.response)).collect())
}
