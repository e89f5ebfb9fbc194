//! Retries: whether a failed call may be sent again, when, and to whom.

use crate::Budget;
use quorate_base::{Dice, Instant, NodeId, mutant};
use std::fmt;
use std::time::Duration;

/// What became of one attempt. [The crate's documentation](crate) lists the cases.
///
/// ```
/// use quorate_resilience::Attempt;
/// use std::time::Duration;
///
/// let overloaded = Attempt::Answered { retry_after: Some(Duration::from_secs(1)) };
/// let not_found = Attempt::Answered { retry_after: None };
/// assert_ne!(overloaded, not_found);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Attempt {
    /// The service did not process the request and never will.
    NotSent,
    /// The request left, and no answer came. It may have been executed, or may still be.
    Unanswered,
    /// The service answered, though not with success.
    Answered {
        /// The least pause before another attempt, if the answer is only temporary (zero if it names no time).
        /// `None` when another attempt would get the same answer.
        retry_after: Option<Duration>,
    },
}

/// Whether an operation may be executed twice.
///
/// ```
/// use quorate_resilience::Operation;
///
/// let method = "POST";
/// let operation = match method {
///     "GET" | "HEAD" | "OPTIONS" | "PUT" | "DELETE" => Operation::Idempotent,
///     _ => Operation::NotIdempotent,
/// };
/// assert_eq!(operation, Operation::NotIdempotent);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Operation {
    /// Two executions have the effect of one.
    Idempotent,
    /// A second execution would change more, as with an appended row or a payment.
    NotIdempotent,
}

/// How often a call is sent, and the limits of the pauses.
///
/// ```
/// use quorate_resilience::Backoff;
/// use std::time::Duration;
///
/// let patient = Backoff { attempts: 10, ..Backoff::default() };
/// assert_eq!(patient.longest_pause, Duration::from_secs(1));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Backoff {
    /// The most attempts of a call, with the first one. One or zero means that nothing is retried.
    pub attempts: u32,
    /// The limit of the pause before the second attempt. It doubles with each further one.
    pub first_pause: Duration,
    /// The greatest limit of a pause.
    pub longest_pause: Duration,
}

impl Default for Backoff {
    /// Three attempts, with pauses of up to 25 and 50 milliseconds.
    fn default() -> Backoff {
        Backoff {
            attempts: 3,
            first_pause: Duration::from_millis(25),
            longest_pause: Duration::from_secs(1),
        }
    }
}

impl Backoff {
    /// A random pause after this many attempts.
    pub fn pause(&self, attempts: usize, dice: &mut Dice) -> Duration {
        let nanos = |pause: Duration| u64::try_from(pause.as_nanos()).unwrap_or(u64::MAX);
        let doublings = u32::try_from(attempts.saturating_sub(1)).unwrap_or(u32::MAX);
        let factor = if mutant!(RESILIENCE_663_PAUSE_OVERFLOWS) {
            1u64.wrapping_shl(doublings)
        } else {
            1u64.checked_shl(doublings).unwrap_or(u64::MAX)
        };
        let limit = nanos(self.first_pause).saturating_mul(factor).min(nanos(self.longest_pause));
        let random = if mutant!(RESILIENCE_664_NO_JITTER) { limit } else { dice.between(0, limit) };
        Duration::from_nanos(random)
    }
}

/// Why a call is not sent again.
///
/// ```
/// use quorate_resilience::Reason;
///
/// assert_eq!(Reason::Attempts { limit: 3 }.to_string(), "all 3 attempts failed");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    /// The service answered, and would answer the same again.
    Final,
    /// The operation may have been executed, and must not be executed twice.
    NotIdempotent,
    /// All attempts were made.
    Attempts {
        /// Their number.
        limit: u32,
    },
    /// The next attempt would start at or after the caller's deadline.
    Deadline {
        /// How long after the deadline.
        late: Duration,
    },
    /// Retries are already the allowed share of the recent requests.
    Budget,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::Final => write!(f, "the answer is final"),
            Reason::NotIdempotent => write!(f, "a retry might execute the operation twice"),
            Reason::Attempts { limit } => write!(f, "all {limit} attempts failed"),
            Reason::Deadline { late } => {
                write!(f, "the next attempt would start {late:?} after the deadline")
            }
            Reason::Budget => write!(f, "too many of the recent requests are retries"),
        }
    }
}

/// The end of a call without success.
///
/// ```
/// use quorate_resilience::{GiveUp, Reason};
///
/// let end = GiveUp { reason: Reason::Budget, in_doubt: true };
/// let text = "too many of the recent requests are retries; the operation may have been executed";
/// assert_eq!(end.to_string(), text);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GiveUp {
    /// Why there is no further attempt.
    pub reason: Reason,
    /// True if any attempt of the call, not only the last one, may have been executed or may still be. Then a refusal
    /// in the last answer says only that the last attempt changed nothing.
    pub in_doubt: bool,
}

impl fmt::Display for GiveUp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let doubt = if self.in_doubt { "; the operation may have been executed" } else { "" };
        write!(f, "{}{doubt}", self.reason)
    }
}

impl std::error::Error for GiveUp {}

/// The attempts of one call.
///
/// ```
/// use quorate_resilience::*;
///
/// let (now, deadline) = (Instant(0), Instant::from_millis(1000));
/// let (mut budget, mut dice) = (Budget::new(BudgetSettings::default())?, Dice::new(7));
/// let mut payment = Retries::new(Backoff::default(), Operation::NotIdempotent, deadline);
///
/// // Nobody listened, so the payment may go to another node.
/// let again = payment.failed(now, NodeId(1), Attempt::NotSent, &mut budget, &mut dice)?;
/// assert_eq!(payment.candidates(&[NodeId(1), NodeId(2)]), [NodeId(2)]);
///
/// // The connection broke. The money may be on its way.
/// let end = payment.failed(again, NodeId(2), Attempt::Unanswered, &mut budget, &mut dice);
/// assert_eq!(end, Err(GiveUp { reason: Reason::NotIdempotent, in_doubt: true }));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
pub struct Retries {
    backoff: Backoff,
    operation: Operation,
    deadline: Instant,
    /// The target of each attempt that failed.
    asked: Vec<NodeId>,
    in_doubt: bool,
}

impl Retries {
    /// A call that was not sent yet.
    pub fn new(backoff: Backoff, operation: Operation, deadline: Instant) -> Retries {
        Retries { backoff, operation, deadline, asked: Vec::new(), in_doubt: false }
    }

    /// The targets for the next attempt: those that were asked least often. Never empty, unless `targets` is.
    pub fn candidates(&self, targets: &[NodeId]) -> Vec<NodeId> {
        if mutant!(RESILIENCE_662_SAME_TARGET_AGAIN) {
            return targets.to_vec();
        }
        let times = |target: &NodeId| self.asked.iter().filter(|asked| *asked == target).count();
        let fewest = targets.iter().map(times).min();
        targets.iter().copied().filter(|target| Some(times(target)) == fewest).collect()
    }

    /// Records a failed attempt, and returns the time of the next one.
    ///
    /// A returned time has been paid for from the budget.
    ///
    /// # Errors
    /// [`GiveUp`] when there must be no further attempt.
    pub fn failed(
        &mut self,
        now: Instant,
        target: NodeId,
        attempt: Attempt,
        budget: &mut Budget,
        dice: &mut Dice,
    ) -> Result<Instant, GiveUp> {
        self.asked.push(target);
        if mutant!(RESILIENCE_665_FORGETS_DOUBT) {
            self.in_doubt = false;
        }
        let next = self.next(now, attempt, budget, dice);
        next.map_err(|reason| GiveUp { reason, in_doubt: self.in_doubt })
    }

    fn next(
        &mut self,
        now: Instant,
        attempt: Attempt,
        budget: &mut Budget,
        dice: &mut Dice,
    ) -> Result<Instant, Reason> {
        let repeatable = self.operation == Operation::Idempotent;
        let least_pause = match attempt {
            Attempt::NotSent if mutant!(RESILIENCE_661_REFUSES_UNSENT) && !repeatable => {
                return Err(Reason::NotIdempotent);
            }
            Attempt::NotSent => Duration::ZERO,
            Attempt::Answered { retry_after: None } => return Err(Reason::Final),
            Attempt::Unanswered | Attempt::Answered { retry_after: Some(_) } => {
                self.in_doubt = true;
                if !repeatable && !mutant!(RESILIENCE_660_REPEATS_UNANSWERED) {
                    return Err(Reason::NotIdempotent);
                }
                match attempt {
                    Attempt::Answered { retry_after: Some(pause) }
                        if !mutant!(RESILIENCE_678_IGNORES_RETRY_AFTER) =>
                    {
                        pause
                    }
                    _ => Duration::ZERO,
                }
            }
        };
        if self.asked.len() >= self.backoff.attempts as usize {
            return Err(Reason::Attempts { limit: self.backoff.attempts.max(1) });
        }
        // The random part is added to the pause that the service asked for: it said the same to all its clients.
        let at = now + least_pause + self.backoff.pause(self.asked.len(), dice);
        if at >= self.deadline && !mutant!(RESILIENCE_666_IGNORES_DEADLINE) {
            return Err(Reason::Deadline { late: at.since(self.deadline) });
        }
        if budget.spend(now) { Ok(at) } else { Err(Reason::Budget) }
    }
}
