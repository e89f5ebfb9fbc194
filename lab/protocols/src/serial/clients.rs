//! The clients of simulated serial keys, and what they saw.

use crate::paxos::registers::check_linearizable;
use quorate_base::{Dice, Instant};
use quorate_check::history::{Event, Kind, Value};
use quorate_eventual::{
    Answer, Operation, SerialAnswer, SerialEvent, SerialOperation, SerialOutcome, SerialRequest,
};
use quorate_sim::oracles::Violation;
use std::collections::BTreeMap;
use std::time::Duration;

/// The keys that hold texts. Clients read, write and compare them.
const TEXTS: [&str; 2] = ["a", "b"];
/// The key to which clients add one.
const SUM: &str = "sum";
/// After this time a client gives up, and does not know the outcome. It is longer than the time-out of the nodes.
const PATIENCE: Duration = Duration::from_secs(2);

/// A request without an answer.
#[derive(Clone, Debug)]
struct Open {
    id: u64,
    key: &'static str,
    operation: SerialOperation,
    began: Instant,
    /// The greatest sum that anybody knew when the request began.
    sum: i64,
}

/// All clients. Each has one request at a time.
#[derive(Debug, Default)]
pub struct Clients {
    /// What the clients saw of the texts.
    events: Vec<Event>,
    open: BTreeMap<u64, Open>,
    requests: u64,
    /// The process of each client in the history. A request without an outcome ends its process.
    processes: BTreeMap<u64, i64>,
    newest_process: i64,
    /// The sums that clients were told.
    sums: Vec<i64>,
    /// The additions without an outcome.
    unknown: i64,
}

fn text(number: u64) -> String {
    number.to_string()
}

fn value(text: Option<&str>) -> Value {
    Value::Int(text.map_or(0, |text| text.parse().expect("clients write numbers")))
}

impl Clients {
    /// True if no client waits for an answer.
    pub fn have_finished(&self) -> bool {
        self.open.is_empty()
    }

    /// True if the client waits for an answer and still hopes for one.
    pub fn waits(&mut self, client: u64, now: Instant) -> bool {
        let is_over = |open: &Open| now.since(open.began) > PATIENCE;
        if self.open.get(&client).is_some_and(is_over) {
            self.end(client, SerialOutcome::Unknown, now);
        }
        self.open.contains_key(&client)
    }

    /// Begins a random request.
    pub fn begin(&mut self, client: u64, now: Instant, dice: &mut Dice) -> SerialRequest {
        self.requests += 1;
        let new = text(self.requests);
        let key = TEXTS[dice.below(2) as usize];
        let put = |text: &str| super::script::put(text);
        let (key, operation, invocation) = match dice.below(10) {
            0..3 => (key, SerialOperation::Read, Some(("read", Value::Nil))),
            3..5 => {
                let write = ("write", value(Some(&new)));
                (key, SerialOperation::Update(put(&new)), Some(write))
            }
            5..7 => {
                let old = self.requests.saturating_sub(1 + dice.below(6));
                let old = Some(old).filter(|old| *old > 0).map(text);
                let arguments = Value::List(vec![value(old.as_deref()), value(Some(&new))]);
                let (expected, operation) = (old.map(Into::into), put(&new));
                let operation = SerialOperation::UpdateIf { expected, operation };
                (key, operation, Some(("cas", arguments)))
            }
            _ => (SUM, SerialOperation::Update(Operation::Add(1)), None),
        };
        let id = self.requests;
        let request = SerialRequest::Ask { id, key: key.into(), operation: operation.clone() };
        let sum = self.sums.iter().copied().max().unwrap_or(0);
        self.open.insert(client, Open { id, key, operation, began: now, sum });
        if let Some((name, arguments)) = invocation {
            if !self.processes.contains_key(&client) {
                self.newest_process += 1;
                self.processes.insert(client, self.newest_process);
            }
            self.record(client, key, Kind::Invoke, name, arguments, now);
        }
        request
    }

    /// Handles an event of a node.
    ///
    /// # Errors
    /// An answer that cannot be right.
    pub fn answered(&mut self, event: SerialEvent, now: Instant) -> Result<(), Violation> {
        let mut open = self.open.iter();
        let Some((client, open)) = open.find(|(_, open)| open.id == event.id) else {
            return Ok(());
        };
        let (client, before) = (*client, open.sum);
        if let SerialOutcome::Done(SerialAnswer::Answer(Answer::Number(sum))) = event.outcome {
            if sum <= before || self.sums.contains(&sum) {
                let detail = format!("the sum {sum} was told again, after {before}");
                return Err(Violation::new("applied-once", detail));
            }
            self.sums.push(sum);
        }
        self.end(client, event.outcome, now);
        Ok(())
    }

    fn end(&mut self, client: u64, outcome: SerialOutcome, now: Instant) {
        let Some(Open { key, operation, .. }) = self.open.remove(&client) else { return };
        if key == SUM {
            self.unknown += i64::from(outcome == SerialOutcome::Unknown);
            return;
        }
        let name = match operation {
            SerialOperation::Read => "read",
            SerialOperation::Update(_) => "write",
            SerialOperation::UpdateIf { .. } => "cas",
            SerialOperation::Once { .. } => unreachable!("these clients choose no ids"),
        };
        let (kind, answer) = match outcome {
            SerialOutcome::Unknown | SerialOutcome::Done(SerialAnswer::Forgotten) => {
                (Kind::Info, Value::Nil)
            }
            SerialOutcome::Done(SerialAnswer::Differs) => (Kind::Fail, Value::Nil),
            SerialOutcome::Done(SerialAnswer::Answer(_)) => (Kind::Ok, Value::Nil),
            SerialOutcome::Done(SerialAnswer::Value(found)) => {
                let text = found.and_then(|found| found.text(Duration::ZERO).expect("a text"));
                let text = text.map(|text| String::from_utf8_lossy(&text).into_owned());
                (Kind::Ok, value(text.as_deref()))
            }
        };
        self.record(client, key, kind, name, answer, now);
        if kind == Kind::Info {
            self.processes.remove(&client);
        }
    }

    fn record(&mut self, client: u64, key: &str, kind: Kind, f: &str, value: Value, now: Instant) {
        let event = Event::new(self.processes[&client], kind, f, value);
        self.events.push(Event { key: Value::Str(key.into()), time: Some(now.0), ..event });
    }

    /// Checks the sum and the history of the texts.
    ///
    /// # Errors
    /// An addition that counted twice, or operations that have no order.
    pub fn check(&self) -> Result<(), Violation> {
        let (told, all) = (self.sums.len() as i64, self.sums.iter().copied().max().unwrap_or(0));
        let most = told + self.unknown + self.open.len() as i64;
        if all > most {
            let detail = format!("the sum is {all}, but at most {most} were added");
            return Err(Violation::new("applied-once", detail));
        }
        check_linearizable(&self.events)
    }
}
