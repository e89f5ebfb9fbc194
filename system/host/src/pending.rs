//! The table of local commands that wait for their outcomes.

use crate::Failure;
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_store::{OpId, Outcome};
use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::oneshot;

/// Resolves when a command was applied, or when its outcome stays unknown.
pub type Answered = oneshot::Receiver<Result<Outcome, Failure>>;

struct Waiting {
    since: Instant,
    answer: Option<oneshot::Sender<Result<Outcome, Failure>>>,
}

struct Table {
    /// Sequence number of the first element.
    floor: u64,
    waiting: VecDeque<Waiting>,
    count: usize,
}

/// Numbers the commands of this process and keeps the senders of their outcomes.
///
/// The numbers have no gaps and outcomes arrive nearly in order, so the table is a queue. Everything below its front is
/// answered; the log's deduplication uses that number.
pub struct Pending {
    origin: u64,
    limit: usize,
    table: Mutex<Table>,
}

impl Pending {
    /// Creates an empty table. No process of the cluster may ever have used this `origin`.
    pub fn new(origin: u64, limit: usize) -> Pending {
        let table = Table { floor: 1, waiting: VecDeque::new(), count: 0 };
        let origin = if mutant!(HOST_1102_ORIGIN_REUSED) { 1 } else { origin };
        Pending { origin, limit, table: Mutex::new(table) }
    }

    /// The origin of every command of this process.
    pub fn origin(&self) -> u64 {
        self.origin
    }

    /// Adds a command and gives it a number.
    pub fn begin(&self) -> Result<(OpId, Answered), Failure> {
        let (sender, receiver) = oneshot::channel();
        let mut table = self.table.lock().expect("no holder of this lock panics");
        if table.count >= self.limit {
            return Err(Failure::TooManyRequests { limit: self.limit });
        }
        let seq = table.floor + table.waiting.len() as u64;
        table.waiting.push_back(Waiting { since: Instant::now(), answer: Some(sender) });
        table.count += 1;
        Ok((OpId { origin: self.origin, seq, floor: table.floor }, receiver))
    }

    /// How many commands wait for their answers.
    pub fn count(&self) -> usize {
        self.table.lock().expect("no holder of this lock panics").count
    }

    /// Delivers the outcome of a command. Returns false when no client waits for it.
    pub fn answer(&self, seq: u64, outcome: Result<Outcome, Failure>) -> bool {
        let sender = self.remove(seq);
        match sender {
            Some(sender) => sender.send(outcome).is_ok(),
            None => false,
        }
    }

    /// Removes a command without an outcome.
    pub fn forget(&self, seq: u64) {
        self.remove(seq);
    }

    fn remove(&self, seq: u64) -> Option<oneshot::Sender<Result<Outcome, Failure>>> {
        let mut table = self.table.lock().expect("no holder of this lock panics");
        let at = seq.checked_sub(table.floor)?;
        let sender = table.waiting.get_mut(usize::try_from(at).ok()?)?.answer.take()?;
        table.count -= 1;
        while table.waiting.front().is_some_and(|waiting| waiting.answer.is_none()) {
            table.waiting.pop_front();
            table.floor += 1;
        }
        Some(sender)
    }

    /// Fails all commands that have waited longer than `patience` and returns their numbers.
    pub fn expire(&self, now: Instant, patience: Duration, failure: &Failure) -> Vec<u64> {
        let late = |waiting: &Waiting| now.duration_since(waiting.since) >= patience;
        self.fail(|_, waiting| late(waiting), failure)
    }

    /// Fails the commands whose numbers fulfil the condition, and returns these numbers.
    pub fn fail_if(&self, condition: impl Fn(u64) -> bool, failure: &Failure) -> Vec<u64> {
        self.fail(|seq, _| condition(seq), failure)
    }

    fn fail(&self, condition: impl Fn(u64, &Waiting) -> bool, failure: &Failure) -> Vec<u64> {
        let failed: Vec<u64> = {
            let table = self.table.lock().expect("no holder of this lock panics");
            let numbered = (table.floor..).zip(&table.waiting);
            let fails = numbered.filter(|(seq, waiting)| condition(*seq, waiting));
            fails.map(|(seq, _)| seq).collect()
        };
        failed.into_iter().filter(|seq| self.answer(*seq, Err(failure.clone()))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_floor_rises_only_over_answered_commands() {
        let pending = Pending::new(7, 3);
        let (first, _a) = pending.begin().unwrap();
        let (second, mut b) = pending.begin().unwrap();
        assert_eq!((first.seq, first.floor), (1, 1));
        assert_eq!((second.seq, second.floor), (2, 1));
        assert!(pending.answer(2, Err(Failure::Stopped)));
        assert_eq!(b.try_recv().unwrap(), Err(Failure::Stopped));
        let (third, _c) = pending.begin().unwrap();
        assert_eq!((third.seq, third.floor), (3, 1), "1 is still without an answer");
        pending.forget(1);
        let (fourth, _d) = pending.begin().unwrap();
        assert_eq!((fourth.seq, fourth.floor), (4, 3));
        assert!(!pending.answer(2, Err(Failure::Stopped)), "answered once");
    }

    #[test]
    fn only_some_commands_fail() {
        let pending = Pending::new(7, 3);
        let mut answers = [(); 3].map(|()| pending.begin().unwrap().1);
        assert_eq!(pending.fail_if(|seq| seq == 2, &Failure::Timeout), [2]);
        assert_eq!(answers[1].try_recv().unwrap(), Err(Failure::Timeout));
        assert!(answers[0].try_recv().is_err() && answers[2].try_recv().is_err(), "they wait");
        assert_eq!(pending.expire(Instant::now(), Duration::ZERO, &Failure::Timeout), [1, 3]);
    }

    #[test]
    fn the_limit_is_a_typed_error() {
        let pending = Pending::new(7, 1);
        let (_, _a) = pending.begin().unwrap();
        assert_eq!(pending.begin().unwrap_err(), Failure::TooManyRequests { limit: 1 });
    }
}
