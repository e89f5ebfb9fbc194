//! The replies to commands in an eventual or a causal keyspace, which may have to wait for replicas.

use super::reads::{self, Comparison, Question};
use super::told;
use super::writes::{self, Told};
use quorate_host::eventual::{KeyState, Reading, Value, Waiting, time_of_day};
use quorate_resp::Reply;

/// A reply that waits for replicas.
pub enum Owed {
    Write(Waiting, Told),
    Writes(Vec<Waiting>, Told),
    Read(Waiting, Question),
    Reads(Vec<Reading>, Comparison),
}

impl Owed {
    /// Waits for the replicas, and writes the reply.
    pub async fn tell(self, reply: &mut Reply<'_>) {
        let settled = match self {
            Owed::Write(waiting, told) => {
                waiting.answer().await.map(|answer| writes::reply(answer, told, reply))
            }
            Owed::Writes(waiting, told) => writes::answers(waiting)
                .await
                .map(|answers| writes::reply_to_all(&answers, told, reply)),
            Owed::Read(waiting, question) => {
                waiting.state().await.map(|state| tell_one(&question, state.as_ref(), reply))
            }
            Owed::Reads(waiting, comparison) => {
                reads::states(waiting).await.map(|states| tell_all(&comparison, &states, reply))
            }
        };
        if let Err(failure) = settled {
            reply.error(told(&failure));
        }
    }
}

/// Answers a question about one key.
pub fn tell_one(question: &Question, state: Option<&KeyState<Value>>, reply: &mut Reply<'_>) {
    let now = time_of_day();
    let value = state.and_then(|state| state.value(now));
    if let Err(refusal) = reads::answer(question, value.as_deref(), now, reply) {
        reply.error(refusal.to_string());
    }
}

/// Answers a question about several keys.
pub fn tell_all(
    comparison: &Comparison,
    states: &[Option<KeyState<Value>>],
    reply: &mut Reply<'_>,
) {
    let now = time_of_day();
    let values: Vec<_> = states.iter().map(|state| state.as_ref()?.value(now)).collect();
    let values: Vec<_> = values.iter().map(Option::as_deref).collect();
    if let Err(refusal) = reads::compare(comparison, &values, now, reply) {
        reply.error(refusal.to_string());
    }
}
