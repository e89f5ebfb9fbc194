//! One client of the workload for eventual keyspaces: it uses one keyspace through the Redis port of one member.
//!
//! All clients of a keyspace share a few counters, sets and strings, and go on to new ones after some time. So replicas
//! that cannot reach each other often create the same key.

use std::sync::Arc;
use std::time::Duration;

use crate::Member;
use quorate_base::Dice;
use quorate_check::history::Value;
use tokio::time::{MissedTickBehavior, sleep};

use super::{LONE, Space, url};
use crate::client::PAUSE;
use crate::journal::{Journal, text};
use crate::redis_client::{Redis, Reply};

/// The number of acknowledged operations after which all clients use new keys. Only those that need a majority count.
const ROUND: u64 = 1_000;
/// The number of keys of each type in one round.
const KEYS: u64 = 3;

/// See the module's description.
pub struct Worker {
    pub id: usize,
    pub space: Space,
    pub member: Member,
    pub journal: Arc<Journal>,
    pub dice: Dice,
}

impl Worker {
    /// Runs operations until the test ends, one per `pace` at most.
    pub async fn work(mut self, pace: Duration) {
        let mut ticks = tokio::time::interval(pace.max(Duration::from_micros(1)));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut process, mut connection) = (self.journal.process(), None);
        for count in 0_u64.. {
            ticks.tick().await;
            if self.journal.stopped() {
                return;
            }
            if connection.is_none() {
                connection = Redis::connect(url(&self.member), self.space.database()).await.ok();
            }
            let Some(redis) = &mut connection else {
                sleep(PAUSE).await;
                continue;
            };
            let (round, number) = (self.journal.acknowledged() / ROUND, self.dice.below(KEYS));
            let value = format!("{}.{count}", self.id);
            let (f, kind, command, argument) = match self.dice.below(4) {
                0 => ("increment", "counter", "INCR", None),
                1 => ("add", "set", "SADD", Some(&*value)),
                2 if self.dice.below(4) == 0 => ("write", "string", "DEL", None),
                2 => ("write", "string", "SET", Some(&*value)),
                _ => ("read", "counter", "GET", None),
            };
            let key = format!("{}/{kind}{round}.{number}", self.space.name);
            let words: Vec<&str> = [command, &key].into_iter().chain(argument).collect();
            let begun =
                self.journal.invoke(process, f, text(&*key), argument.map_or(Value::Nil, text));
            match redis.call(&words).await {
                Ok(Reply::Text(number)) => {
                    let number = number.map_or(Ok(0), |number| number.parse());
                    let value = match f {
                        "read" => number.map_or(Value::Nil, Value::Int),
                        _ => text(&*self.member.name),
                    };
                    match self.space.name {
                        LONE => self.journal.answered_alone(&begun, value),
                        _ => self.journal.answered(begun, value),
                    }
                    continue;
                }
                // The member has not opened the keyspace yet.
                Ok(Reply::Error(why)) if why.starts_with("LOADING") => {
                    self.journal.refused(begun, &why);
                }
                failed => {
                    self.journal.unknown(begun);
                    process = self.journal.process();
                    connection = connection.filter(|_| failed.is_ok());
                }
            }
            sleep(PAUSE).await;
        }
    }
}
