//! The clients. Each sends one request at a time to a random member, and repeats a write with its operation id at other members.

use super::judge::{Subject, require};
use super::tasks::Sim;
use bytes::Bytes;
use quorate_check::history::{Event, Kind, Value};
use quorate_shard::{Error, Request, execute, page};
use quorate_store::{
    Answer, Compare, CompareResult, CompareTarget, Fence, KeyRange, KeyValue, OperationId, Put,
    Range, StoreError, Txn, TxnOp,
};

/// The prefix of the accounts.
pub(super) const ACCOUNTS: &str = "m/";
const ACCOUNT_COUNT: u64 = 8;
/// The money in all accounts together.
pub(super) const TOTAL: i64 = 100 * ACCOUNT_COUNT as i64;
/// The tags with leases and guards.
pub(super) const TAGS: [&str; 2] = ["{jobs}", "{mail}"];

/// A value is a list of numbers with spaces between them.
fn numbers(value: &[u8]) -> impl Iterator<Item = i64> {
    let text = str::from_utf8(value).expect("clients write text");
    text.split_whitespace().map(|word| word.parse().expect("clients write numbers"))
}

pub(super) fn first_number(value: &[u8]) -> i64 {
    numbers(value).next().unwrap_or(0)
}

pub(super) fn put(key: impl Into<Bytes>, value: String) -> TxnOp {
    TxnOp::Put(Put { key: key.into(), value: value.into(), ..Put::default() })
}

fn get(range: KeyRange) -> TxnOp {
    TxnOp::Range(Range { range, ..Range::default() })
}

/// Reads one key. A key that is only a tag is read as the range of that tag, so that transactions mix single keys and ranges.
fn get_key(key: &str) -> TxnOp {
    let range = if key.ends_with('}') { KeyRange::prefix } else { KeyRange::single };
    get(range(key.to_owned()))
}

/// The condition that a key has not changed since it was read.
fn unchanged(key: &str, read: &KeyValue) -> Compare {
    let (range, target) = (KeyRange::single(key.to_owned()), CompareTarget::Mod(read.mod_revision));
    Compare { range, result: CompareResult::Equal, target }
}

fn account(number: u64) -> String {
    format!("{ACCOUNTS}{number}")
}

/// One read or write in the history of a transaction.
fn micro(name: &str, key: &str, value: Value) -> Value {
    Value::List(vec![Value::Keyword(name.into()), Value::Str(key.into()), value])
}

/// The first pair of each read in an answer. A missing key has an empty value.
fn pairs(answers: Vec<Answer>) -> Vec<KeyValue> {
    let pair = |answer| match answer {
        Answer::Range(mut found) => Some(found.kvs.pop().unwrap_or_default()),
        _write => None,
    };
    answers.into_iter().filter_map(pair).collect()
}

/// Creates the accounts.
pub(super) async fn open_accounts(sim: &Sim) {
    let compares = vec![unchanged(&account(0), &KeyValue::default())];
    let success = (0..ACCOUNT_COUNT).map(|number| put(account(number), "100".into())).collect();
    let request =
        Request { txn: Txn { compares, success, failure: Vec::new() }, ..Request::default() };
    loop {
        let reach = sim.reach().await;
        if let Some(Ok(_)) = reach.run(execute(&reach, &request)).await {
            return;
        }
    }
}

pub(super) struct Client {
    sim: Sim,
    id: u64,
    /// Its number in the histories, which changes after an unknown outcome.
    process: i64,
    sequence: u64,
}

impl Client {
    /// Sends requests until the faults end, and one more of each kind afterwards.
    pub async fn run(sim: Sim, id: u64) {
        let mut client = Client { sim, id, process: id as i64, sequence: 0 };
        while !client.sim.is_peaceful() {
            client.request(client.sim.below(16)).await;
            if client.sim.below(3) == 0 {
                client.sim.sleep(150).await;
            }
        }
        for kind in [0, 5, 12] {
            client.request(kind).await;
        }
    }

    async fn request(&mut self, kind: u64) {
        match kind {
            0..5 => self.append().await,
            5..9 => self.use_registers().await,
            9..12 => self.transfer().await,
            12..14 => self.audit().await,
            14 => self.scan().await,
            _ => self.write_fenced().await,
        }
    }

    fn unique(&self) -> i64 {
        self.sim.state().next_number() as i64
    }

    /// One to three different keys. The choice changes as the history grows, so that lists stay short and old keys stay behind.
    fn keys(&self, subject: Subject) -> Vec<String> {
        let first = self.sim.state().record.histories[subject as usize].len() as u64 / 100;
        let (start, count) = (self.sim.below(5), 1 + self.sim.below(3));
        // Lists and registers alternate in the order of keys, before and after the accounts. Every third key is a tag.
        let name = |key: u64| {
            let (before, after) = [("a", ""), ("z", ""), ("{", "}")][key as usize % 3];
            format!("{before}{key}.{}{after}", subject as usize)
        };
        (start..start + count).map(|at| name(first + at % 5)).collect()
    }

    fn note(&mut self, subject: Subject, kind: Kind, function: &str, value: Value) {
        let event = Event::new(self.process, kind, function, value);
        self.sim.state().record.histories[subject as usize].push(event);
        self.process += if kind == Kind::Info { 100 } else { 0 };
    }

    /// Runs a transaction. Returns the answers if its conditions held, and else how the history calls the outcome.
    async fn send(&mut self, txn: Txn, fences: Vec<Fence>) -> Result<Vec<Answer>, Kind> {
        let of_put = |operation: &TxnOp| match operation {
            TxnOp::Put(put) => Some((put.key.clone(), put.value.clone())),
            TxnOp::Range(_) | TxnOp::Delete(_) | TxnOp::Txn(_) => None,
        };
        let puts: Vec<_> = txn.success.iter().filter_map(of_put).collect();
        let has_id = !puts.is_empty() && self.sim.below(3) > 0;
        self.sequence = (self.sequence + 1).max(self.sim.state().now.0 / 1_000);
        let (mut request, mut result) = (Request { txn, fences, operation: None }, Err(Kind::Fail));
        for _ in 0..if has_id { 4 } else { 1 } {
            let reach = self.sim.reach().await;
            let received = self.sim.state().member(reach.node).clock.0 / 1_000;
            let (client, sequence) = (self.id, self.sequence);
            request.operation =
                has_id.then_some(OperationId { user: 0, client, sequence, received, request: 0 });
            match reach.run(execute(&reach, &request)).await.map(|it| it.map(|it| it.answer)) {
                // The answer is lost on its way to the client, which repeats the request after a while.
                Some(Ok(_)) if has_id && self.sim.below(20) == 0 => {
                    result = Err(Kind::Info);
                    self.sim.sleep(600).await;
                }
                Some(Ok(Answer::Txn { succeeded, answers })) => {
                    self.sim.count(if result == Err(Kind::Info) {
                        "answered repeats"
                    } else {
                        "first answers"
                    });
                    self.sim.count("transactions");
                    result = if succeeded { Ok(answers) } else { Err(Kind::Fail) };
                    break;
                }
                Some(Err(Error::Unavailable(_))) => {}
                Some(Err(Error::Refused(StoreError::Fenced(_)))) => self.sim.count("fenced writes"),
                None
                | Some(Err(Error::Unknown(_) | Error::Refused(StoreError::OperationForgotten))) => {
                    result = Err(Kind::Info);
                }
                other => panic!("{request:?} was answered with {other:?}"),
            }
        }
        if result != Err(Kind::Info) {
            let outcomes = puts.into_iter().map(|put| (put, result.is_ok()));
            self.sim.state().record.outcomes.extend(outcomes);
        }
        result
    }

    async fn read(&mut self, keys: &[String]) -> Result<Vec<KeyValue>, Kind> {
        let success = keys.iter().map(|key| get_key(key)).collect();
        self.send(Txn { success, ..Txn::default() }, Vec::new()).await.map(pairs)
    }

    /// Reads some lists. Then appends to some of them, if none has changed.
    async fn append(&mut self) {
        let keys = self.keys(Subject::Lists);
        let asked = Value::List(keys.iter().map(|key| micro("r", key, Value::Nil)).collect());
        self.note(Subject::Lists, Kind::Invoke, "txn", asked.clone());
        let Ok(lists) = self.read(&keys).await else {
            return self.note(Subject::Lists, Kind::Fail, "txn", asked);
        };
        let list = |pair: &KeyValue| Value::List(numbers(&pair.value).map(Value::Int).collect());
        let mut steps: Vec<_> =
            keys.iter().zip(&lists).map(|(key, it)| micro("r", key, list(it))).collect();
        self.note(Subject::Lists, Kind::Ok, "txn", Value::List(steps.clone()));
        let (mut txn, element) = (Txn::default(), self.unique());
        for (key, pair) in keys.iter().zip(&lists) {
            txn.compares.push(unchanged(key, pair));
            if self.sim.below(2) == 0 {
                let old = String::from_utf8_lossy(&pair.value);
                txn.success.push(put(key.clone(), format!("{old} {element}")));
                steps.push(micro("append", key, Value::Int(element)));
            }
        }
        if !txn.success.is_empty() {
            self.note(Subject::Lists, Kind::Invoke, "txn", Value::List(steps.clone()));
            let kind = self.send(txn, Vec::new()).await.err().unwrap_or(Kind::Ok);
            self.note(Subject::Lists, kind, "txn", Value::List(steps));
        }
    }

    /// Reads some registers and overwrites others, without conditions.
    async fn use_registers(&mut self) {
        let (keys, value) = (self.keys(Subject::Registers), self.unique());
        let (read, written) = keys.split_at(self.sim.below(keys.len() as u64 + 1) as usize);
        let reads = read.iter().map(|key| get_key(key));
        let success = reads.chain(written.iter().map(|key| put(key.clone(), value.to_string())));
        let steps = |found: &[KeyValue]| {
            let found = |at: usize| found.get(at).and_then(|pair| numbers(&pair.value).next());
            let reads = read
                .iter()
                .enumerate()
                .map(|(at, key)| micro("r", key, found(at).map_or(Value::Nil, Value::Int)));
            Value::List(
                reads.chain(written.iter().map(|key| micro("w", key, Value::Int(value)))).collect(),
            )
        };
        self.note(Subject::Registers, Kind::Invoke, "txn", steps(&[]));
        match self.send(Txn { success: success.collect(), ..Txn::default() }, Vec::new()).await {
            Ok(answers) => self.note(Subject::Registers, Kind::Ok, "txn", steps(&pairs(answers))),
            Err(kind) => self.note(Subject::Registers, kind, "txn", steps(&[])),
        }
    }

    async fn transfer(&mut self) {
        let from = self.sim.below(ACCOUNT_COUNT);
        let to = (from + 1 + self.sim.below(ACCOUNT_COUNT - 1)) % ACCOUNT_COUNT;
        let keys = [from, to].map(account);
        let Ok(found) = self.read(&keys).await else { return };
        let amount = first_number(&found[0].value).min(1 + self.sim.below(30) as i64);
        let (mut txn, unique) = (Txn::default(), self.unique());
        for ((key, pair), change) in keys.iter().zip(&found).zip([-amount, amount]) {
            txn.compares.push(unchanged(key, pair));
            txn.success
                .push(put(key.clone(), format!("{} {unique}", first_number(&pair.value) + change)));
        }
        if self.send(txn, Vec::new()).await.is_ok() {
            self.sim.count("transfers");
        }
    }

    /// Reads all accounts as one range.
    async fn audit(&mut self) {
        self.note(Subject::Bank, Kind::Invoke, "read", Value::Nil);
        let txn = Txn { success: vec![get(KeyRange::prefix(ACCOUNTS))], ..Txn::default() };
        let answers = self.send(txn, Vec::new()).await;
        let Ok([Answer::Range(found)]) = answers.as_deref() else {
            return self.note(Subject::Bank, Kind::Fail, "read", Value::Nil);
        };
        let balance = |pair: &KeyValue| {
            (
                Value::Str(String::from_utf8_lossy(&pair.key).into()),
                Value::Int(first_number(&pair.value)),
            )
        };
        self.note(
            Subject::Bank,
            Kind::Ok,
            "read",
            Value::Map(found.kvs.iter().map(balance).collect()),
        );
    }

    /// Reads the accounts in pages, each at another member.
    async fn scan(&mut self) {
        let (mut range, limit, mut keys) =
            (KeyRange::prefix(ACCOUNTS), 2 + self.sim.below(6), Vec::new());
        loop {
            let reach = self.sim.reach().await;
            let Some(Ok((pairs, rest))) = reach.run(page(&reach, &range, limit, true)).await else {
                return;
            };
            keys.extend(pairs.into_iter().map(|pair| pair.key));
            let Some(rest) = rest else { break };
            range.key = rest;
        }
        let is_complete = keys.iter().cloned().eq((0..ACCOUNT_COUNT).map(account));
        self.sim.count("scans");
        self.sim.state().check(require(is_complete, "scans-are-complete", || format!("{keys:?}")));
    }

    /// Reads the token of a lock, and writes the guarded key together with a key of another shard.
    async fn write_fenced(&mut self) {
        let tag = TAGS[self.sim.below(2) as usize];
        let Ok(found) = self.read(&[format!("{tag}/lock/1")]).await else { return };
        let fence = Fence { lock: format!("{tag}/lock").into(), token: found[0].create_revision };
        let value = format!("{} {}", fence.token, self.unique());
        let success =
            vec![put(format!("f{}", self.id), value.clone()), put(format!("{tag}/data"), value)];
        _ = self.send(Txn { success, ..Txn::default() }, vec![fence]).await;
    }
}
