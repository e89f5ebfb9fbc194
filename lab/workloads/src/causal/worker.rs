//! One session of the workload for causal keyspaces. It changes its member at random, and after every failure.
//!
//! All sessions share a few keys, and go on to new ones after some time. Some writes go to a key that nobody writes again,
//! so that a later write cannot hide their loss.

use std::sync::Arc;
use std::time::Duration;

use quorate_base::Dice;
use quorate_check::history::Value;
use quorate_client::data::Session;
use quorate_client::native::{DataPutRequest, Level, Served};
use quorate_client::{Client, Data, WriteError};
use tokio::time::{MissedTickBehavior, sleep};

use super::{CAUSAL, STRONG};
use crate::client::PAUSE;
use crate::journal::{Journal, map, text};

/// How long a member waits for a write that the session depends on.
const WAIT: Duration = Duration::from_millis(100);
/// The staleness that bounded reads allow.
const BOUND: Duration = Duration::from_millis(300);
/// The number of linearizable operations after which all sessions use new keys.
const ROUND: u64 = 250;
/// The number of shared keys of a keyspace in one round.
const KEYS: u64 = 3;
/// The mean number of operations between two changes of the member.
const STAY: u64 = 6;

/// See the module's description.
pub struct Worker {
    id: u16,
    /// The name of each member, and a client of only that member.
    members: Vec<(String, Client)>,
    journal: Arc<Journal>,
    dice: Dice,
    session: Session,
    process: i64,
}

impl Worker {
    pub fn new(
        id: u16,
        members: Vec<(String, Client)>,
        journal: Arc<Journal>,
        dice: Dice,
    ) -> Worker {
        let (session, process) = (Session::new().wait(WAIT), journal.process());
        Worker { id, members, journal, dice, session, process }
    }

    /// Runs operations until the test ends, one per `pace` at most.
    pub async fn work(mut self, pace: Duration) {
        let mut ticks = tokio::time::interval(pace.max(Duration::from_micros(1)));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let count = self.members.len();
        let mut member = usize::from(self.id) % count;
        for number in 0_u64.. {
            ticks.tick().await;
            if self.journal.stopped() {
                return;
            }
            let is_answered = self.operate(member, format!("{}.{number}", self.id)).await;
            if !is_answered {
                sleep(PAUSE).await;
            }
            if count > 1 && (!is_answered || self.dice.below(STAY) == 0) {
                member = (member + 1 + self.dice.below(count as u64 - 1) as usize) % count;
            }
        }
    }

    /// Makes and records one random operation at a member. Returns whether it was answered.
    async fn operate(&mut self, member: usize, unique: String) -> bool {
        let keyspace = [CAUSAL[0], CAUSAL[1], STRONG][self.dice.below(3) as usize];
        let (name, client) = &self.members[member];
        let data =
            client.keyspace(keyspace).expect("the name is valid").data().in_session(&self.session);
        let shared = format!("{}.{}", self.journal.acknowledged() / ROUND, self.dice.below(KEYS));
        let (key, written) = match self.dice.below(10) {
            0 => (format!("once/{unique}"), Some(unique)),
            1..4 => (shared, Some(unique)),
            _ => (shared, None),
        };
        let data = match self.dice.below(4) {
            _ if keyspace != STRONG || written.is_some() => data,
            0 | 1 => data.level(Level::Sequential),
            2 => data.local(Some(BOUND)),
            _ => data,
        };
        let f = if written.is_some() { "write" } else { "read" };
        let session = ("session", Value::Int(self.id.into()));
        let asked = map([session, ("value", written.as_deref().map_or(Value::Nil, text))]);
        let pair = Value::List(vec![text(keyspace), text(&*key)]);
        let begun = self.journal.invoke(self.process, f, pair, asked);
        match call(&data, key, written).await {
            Ok((value, served)) => {
                let answer = answer(value, &served, name);
                match served.level() == Level::Linearizable {
                    true => self.journal.answered(begun, answer),
                    false => self.journal.answered_alone(&begun, answer),
                }
                return true;
            }
            Err(WriteError::NotApplied(error)) => {
                self.journal.refused(begun, &format!("{name}: {error}"))
            }
            Err(WriteError::Unknown(_)) => {
                self.journal.unknown(begun);
                self.process = self.journal.process();
            }
        }
        false
    }
}

/// Writes a value, or reads the key if there is none. Returns the value that was read, and the claim of the answer.
async fn call(
    data: &Data,
    key: String,
    written: Option<String>,
) -> Result<(Value, Served), WriteError> {
    let Some(value) = written else {
        let read = data.get(key).await.map_err(WriteError::NotApplied)?;
        let value = read.value.map(|item| text(String::from_utf8_lossy(&item.value)));
        return Ok((value.unwrap_or_default(), read.served));
    };
    let request = DataPutRequest { key: key.into(), value: value.into(), ..Default::default() };
    Ok((Value::Nil, data.put_response(request).await?.served.unwrap_or_default()))
}

/// An answer in the format of `quorate check --model claimed`.
fn answer(value: Value, served: &Served, member: &str) -> Value {
    let staleness = served.staleness_ms.map(|ms| Value::Int(i64::try_from(ms).unwrap_or(i64::MAX)));
    map([
        ("value", value),
        ("level", text(crate::client::level_name(served))),
        ("staleness_ms", staleness.unwrap_or_default()),
        ("member", text(member)),
    ])
}
