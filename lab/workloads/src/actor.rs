//! The clients of most workloads: each makes one operation at a time, and records it.

use crate::client::{PATIENCE, PAUSE, connect_to};
use crate::journal::{Journal, text};
use crate::{Injected, Member, PROBE_PATIENCE, Probe, Test};
use futures_util::future::join_all;
use quorate_base::Dice;
use quorate_check::history::Value;
use quorate_client::streams::StreamError;
use quorate_client::{Client, Error, Outcome, WriteError};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Why an operation has no answer.
pub enum Failed {
    /// It certainly had no effect.
    Refused(String),
    /// It may have had an effect.
    Unknown,
}

impl Failed {
    fn of(outcome: Outcome, error: &impl ToString) -> Failed {
        match outcome {
            Outcome::NotApplied => Failed::Refused(error.to_string()),
            Outcome::Unknown => Failed::Unknown,
        }
    }

    /// A failed read has changed nothing, whatever the error.
    pub fn read(error: impl ToString) -> Failed {
        Failed::Refused(error.to_string())
    }
}

impl From<Error> for Failed {
    fn from(error: Error) -> Failed {
        Failed::of(error.outcome(), &error)
    }
}

impl From<StreamError> for Failed {
    fn from(error: StreamError) -> Failed {
        Failed::of(error.outcome(), &error)
    }
}

impl From<WriteError> for Failed {
    fn from(error: WriteError) -> Failed {
        match error {
            WriteError::NotApplied(error) => Failed::read(error),
            WriteError::Unknown(_) => Failed::Unknown,
        }
    }
}

/// One client. Every second one uses a single member, and the others fail over. Every fourth one gives up early.
pub struct Actor<S> {
    pub id: u16,
    /// The member that it uses, if it uses only one.
    pub member: Member,
    pub client: Client,
    pub dice: Dice,
    /// What the workload keeps between two operations.
    pub state: S,
    pub journal: Arc<Journal>,
    process: i64,
    count: u64,
}

impl<S> Actor<S> {
    /// A text that no client uses again.
    pub fn unique(&mut self) -> String {
        self.count += 1;
        format!("{}.{}", self.id, self.count)
    }

    /// Runs an operation, and records its start and its end. Returns the answer.
    pub async fn record(
        &mut self,
        (f, key, asked): (&'static str, &str, Value),
        operation: impl Future<Output = Result<Value, Failed>>,
    ) -> Result<Value, Failed> {
        let begun = self.journal.invoke(self.process, f, text(key), asked);
        let result = operation.await;
        match &result {
            Ok(answer) => self.journal.answered(begun, answer.clone()),
            Err(Failed::Refused(why)) => self.journal.refused(begun, why),
            Err(Failed::Unknown) => {
                self.journal.unknown(begun);
                self.process = self.journal.process();
            }
        }
        if result.is_err() {
            sleep(PAUSE).await;
        }
        result
    }
}

impl Test<'_> {
    /// A client of a keyspace, which begins at a random member.
    pub(crate) fn client(&mut self, keyspace: &str) -> Result<Client, String> {
        let mut urls = self.urls();
        urls.rotate_left(self.dice.below(self.members.len() as u64) as usize);
        connect_to(keyspace, &urls, PATIENCE)
    }

    /// A client of each member, for a probe.
    pub(crate) fn each_member(&self, keyspace: &str) -> Result<Vec<Client>, String> {
        self.urls().into_iter().map(|url| connect_to(keyspace, &[url], PROBE_PATIENCE)).collect()
    }

    /// A further client.
    pub(crate) fn actor<S: Default>(
        &mut self,
        id: u16,
        keyspace: &str,
        journal: &Arc<Journal>,
    ) -> Result<Actor<S>, String> {
        let mut urls = self.urls();
        let first = self.dice.below(urls.len() as u64) as usize;
        urls.rotate_left(first);
        urls.truncate(if id.is_multiple_of(2) { 1 } else { urls.len() });
        let early = Duration::from_millis(self.dice.between(20, 500));
        Ok(Actor {
            id,
            member: self.members[first].clone(),
            client: connect_to(keyspace, &urls, if id % 4 == 2 { early } else { PATIENCE })?,
            dice: self.dice.fork(id.into()),
            state: S::default(),
            journal: journal.clone(),
            process: journal.process(),
            count: 0,
        })
    }

    /// Lets all clients repeat a step during the faults.
    pub(crate) async fn act<S: Default>(
        &mut self,
        (keyspace, journal, probe): (&str, &Arc<Journal>, Probe),
        step: impl AsyncFn(&mut Actor<S>),
        operator: impl Future<Output = ()>,
    ) -> Result<Injected, String> {
        let actors = (0..self.clients).map(|id| self.actor(id, keyspace, journal));
        let (actors, pace) = (actors.collect::<Result<Vec<_>, _>>()?, self.pace());
        let work = async |mut actor: Actor<S>| {
            while !journal.stopped() {
                step(&mut actor).await;
                sleep(pace.mul_f64(actor.dice.below(200) as f64 / 100.0)).await;
            }
        };
        self.inject(journal, probe, join_all(actors.into_iter().map(&work)), operator).await
    }
}

/// Bytes as a text for the judges.
pub fn lossy(bytes: &[u8]) -> Value {
    text(String::from_utf8_lossy(bytes))
}
