//! The clients of simulated causal keyspaces, and the checks of what they have seen.

use super::super::ORIGIN;
use crate::serial::put;
use bytes::Bytes;
use quorate_base::{Dice, Instant};
use quorate_causal::{Guarantees, Session, SessionToken};
use quorate_check::causal;
use quorate_check::history::{Event, History, Kind, Value};
use quorate_check::limits::Options;
use quorate_check::verdict::{HistoryError, Reason, Report, Verdict};
use quorate_eventual::{Answer, Ask, ExpireIf, KeyState, Operation, Question, Told};
use quorate_sim::oracles::Violation;
use std::time::Duration;

/// The history id of the simulated cluster.
const HISTORY: u64 = 7;
/// Keys whose values are unique, for the checkers of histories.
const REGISTERS: [&str; 4] = ["a", "b", "c", "d"];
/// Keys that are written, deleted and left to expire.
pub const CHURNED: [&str; 3] = ["x", "y", "z"];
/// The key that counts.
pub const COUNTER: &str = "n";
/// A client gives a request up after this time.
const PATIENCE: Duration = Duration::from_secs(1);

type Checker = fn(&History, &Options) -> Result<Report, HistoryError>;

/// A request without an answer.
struct Call {
    keyspace: usize,
    question: Question,
    /// The process and the event that has invoked a read or a write of a register.
    recorded: Option<Event>,
    ends: Instant,
}

struct Client {
    session: Session,
    /// The name of the session in the history. It changes after an unknown outcome.
    process: u64,
    call: Option<Call>,
}

/// The additions to the counter of one keyspace.
#[derive(Clone, Copy, Default, Debug)]
pub struct Additions {
    pub begun: u64,
    pub acknowledged: u64,
    /// Those that were acknowledged by two replicas.
    pub replicated: u64,
}

/// See the module's documentation.
pub struct Sessions {
    clients: Vec<Client>,
    guarantees: Guarantees,
    history: Vec<Event>,
    /// The length of the history when a member was lost with its writes. Sessions have no guarantees for these, so the rest is not judged.
    pub cut: Option<usize>,
    pub additions: [Additions; 2],
    last_id: u64,
}

/// The id of a keyspace in tokens.
pub fn keyspace_id(index: usize) -> u64 {
    index as u64 + 1
}

/// The number that a key has.
pub fn number(state: Option<&KeyState<quorate_eventual::Value>>) -> i64 {
    let text = state.and_then(|state| state.value(ORIGIN)?.text(ORIGIN).ok()?);
    text.and_then(|text| str::from_utf8(&text).ok()?.parse().ok()).unwrap_or(0)
}

impl Sessions {
    pub fn new(clients: u64, guarantees: Guarantees) -> Sessions {
        let session =
            Session::resume(HISTORY, &SessionToken::default(), guarantees).expect("a new token");
        let client = |process| Client { session: session.clone(), process, call: None };
        let (clients, additions) = ((0..clients).map(client).collect(), Default::default());
        Sessions { clients, guarantees, history: Vec::new(), cut: None, additions, last_id: 0 }
    }

    /// Ends the part of the history that is judged.
    pub fn lose_member(&mut self) {
        self.cut.get_or_insert(self.history.len());
    }

    /// True while a client waits for an answer.
    pub fn waits(&mut self, client: u64, now: Instant) -> bool {
        if self.clients[client as usize].call.as_ref().is_some_and(|call| call.ends <= now) {
            self.end(client as usize, &Told::Unknown, now);
        }
        self.clients[client as usize].call.is_some()
    }

    /// The session of a client, after its token has travelled as text.
    pub fn resume(&mut self, client: u64) -> &mut Session {
        let session = &mut self.clients[client as usize].session;
        let token = session.token().to_string().parse().expect("a token can be read");
        *session = Session::resume(HISTORY, &token, self.guarantees).expect("the same cluster");
        session
    }

    /// The next request of a client. With `only_reads`, it reads a register.
    pub fn begin(
        &mut self,
        (client, keyspace): (u64, usize),
        only_reads: bool,
        dice: &mut Dice,
        now: Instant,
    ) -> Question {
        self.last_id += 1;
        let (id, acks) = (self.last_id, if dice.below(12) == 0 { 2 } else { 1 });
        let update = |operation| Ask::Update { operation, answers: 1, acks };
        let register = REGISTERS[dice.below(REGISTERS.len() as u64) as usize];
        let churned = CHURNED[dice.below(CHURNED.len() as u64) as usize];
        let soon = ORIGIN + now.since(Instant(0)) + Duration::from_millis(200);
        let (key, ask) = match if only_reads { 0 } else { dice.below(45) } {
            0..9 | 20.. => (register, Ask::Read { answers: 1 }),
            9..14 => (register, update(put(&id.to_string()))),
            14..16 => (COUNTER, update(Operation::Add(1))),
            16 => (churned, update(put(&id.to_string()))),
            17 => (churned, update(Operation::Add(1))),
            18 => (churned, update(Operation::Delete)),
            _ => (churned, update(Operation::Expire { at: soon, only_if: ExpireIf::Always })),
        };
        self.additions[keyspace].begun += u64::from(key == COUNTER);
        let client = &mut self.clients[client as usize];
        let recorded = (key == register).then(|| {
            let name = if matches!(ask, Ask::Read { .. }) { "read" } else { "write" };
            let value = if name == "read" { Value::Nil } else { Value::Int(id as i64) };
            let key = Value::Str(format!("{keyspace}/{key}").into());
            Event {
                key,
                time: Some(now.0),
                ..Event::new(client.process as i64, Kind::Invoke, name, value)
            }
        });
        self.history.extend(recorded.clone());
        let question = Question { id, key: Bytes::from_static(key.as_bytes()), ask };
        client.call =
            Some(Call { keyspace, question: question.clone(), recorded, ends: now + PATIENCE });
        let wait = Duration::from_millis(if dice.below(2) == 0 { 0 } else { 250 });
        Question { ask: question.ask.in_session(&client.session, wait), ..question }
    }

    /// Gives an answer to its client, unless that has given up. Returns the client.
    pub fn answered(&mut self, id: u64, told: Told, now: Instant) -> Option<u64> {
        let is_asker =
            |client: &Client| client.call.as_ref().is_some_and(|call| call.question.id == id);
        let at = self.clients.iter().position(is_asker)?;
        let Client { session, call: Some(call), .. } = &mut self.clients[at] else { return None };
        let told = told.observed(session, keyspace_id(call.keyspace), call.question.ask.accesses());
        self.end(at, &told, now);
        Some(at as u64)
    }

    fn end(&mut self, at: usize, told: &Told, now: Instant) {
        let Some(Call { keyspace, question, recorded, .. }) = self.clients[at].call.take() else {
            return;
        };
        if let (Told::Answer(Answer::Number(_)), Ask::Update { acks, .. }) = (told, &question.ask)
            && question.key == COUNTER
        {
            self.additions[keyspace].acknowledged += 1;
            self.additions[keyspace].replicated += u64::from(*acks > 1);
        }
        let Some(invoked) = recorded else { return };
        let (kind, value) = match told {
            Told::State(state) => (Kind::Ok, Value::Int(number(state.as_ref()))),
            Told::Answer(_) => (Kind::Ok, invoked.value.clone()),
            told if told.is_refusal() || invoked.value == Value::Nil => {
                (Kind::Fail, invoked.value.clone())
            }
            _ => (Kind::Info, invoked.value.clone()),
        };
        self.history.push(Event { kind, value, time: Some(now.0), ..invoked });
        if kind == Kind::Info {
            self.clients[at].process += self.clients.len() as u64;
        }
    }

    /// Judges the history by the guarantees that the sessions have asked for.
    pub fn check(&self) -> Result<(), Violation> {
        let events = &self.history[..self.cut.unwrap_or(self.history.len())];
        let mut checks: Vec<(&str, Checker, &str)> = Vec::new();
        if self.guarantees == Guarantees::ALL {
            // Each keyspace orders its concurrent writes by itself, so only one keyspace at a time has causal convergence.
            checks.push(("causal-order", causal::causal, ""));
            checks.extend(
                ["0/", "1/"].map(|it| ("causal-order", causal::causal_convergence as Checker, it)),
            );
        }
        let guarantees: [(_, _, Checker); 4] = [
            (Guarantees::READ_YOUR_WRITES, "read-your-writes", causal::read_your_writes),
            (Guarantees::MONOTONIC_READS, "monotonic-reads", causal::monotonic_reads),
            (Guarantees::MONOTONIC_WRITES, "monotonic-writes", causal::monotonic_writes),
            (Guarantees::WRITES_FOLLOW_READS, "writes-follow-reads", causal::writes_follow_reads),
        ];
        let asked = guarantees.into_iter().filter(|(one, ..)| self.guarantees.contains(*one));
        checks
            .extend(asked.flat_map(|(_, name, check)| [(name, check, "0/"), (name, check, "1/")]));
        for (property, check, prefix) in checks {
            let is_judged =
                |event: &&Event| matches!(&event.key, Value::Str(key) if key.starts_with(prefix));
            let events = events.iter().filter(is_judged).cloned().collect();
            let history = History { initial: Value::Int(0), ..History::new(events) };
            let detail = match check(&history, &Options::default()).map(|report| report.verdict) {
                Ok(Verdict::Yes | Verdict::Unknown(Reason::Undecidable(_))) => continue,
                Ok(Verdict::No(refusal)) => {
                    [vec![refusal.summary], refusal.evidence].concat().join("\n")
                }
                Ok(Verdict::Unknown(reason)) => reason.to_string(),
                Err(error) => error.to_string(),
            };
            return Err(Violation::new(property, detail));
        }
        Ok(())
    }
}
