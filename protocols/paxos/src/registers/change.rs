//! Registers and the functions that change them.

use crate::Value;
use quorate_base::mutant;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};

/// A function from the value of a register to its next value. It runs on the proposer alone, and may run several times: only
/// its result is sent. So it must always give the same result for the same value.
///
/// ```
/// use quorate_paxos::registers::Change;
///
/// #[derive(Clone, PartialEq, Eq, Debug)]
/// struct Add(u64);
///
/// impl Change for Add {
///     type Value = u64;
///     type Answer = u64;
///
///     fn apply(&self, value: &mut Option<u64>) -> u64 {
///         *value.insert(value.unwrap_or(0).saturating_add(self.0))
///     }
/// }
///
/// let mut value = None;
/// assert_eq!(Add(2).apply(&mut value), 2);
/// assert_eq!(Add(3).apply(&mut value), 5);
/// ```
pub trait Change: Clone + Eq + Debug {
    /// How long a register remembers the last change of a client, as a difference of [sequences](OperationId): when it has changes of more than
    /// [`CLIENTS`](Change::CLIENTS), it forgets those that are so much older than the change at hand. A client that uses the time of day as its sequence can so repeat an
    /// operation for some time.
    const MEMORY: u64 = u64::MAX;
    /// See [`MEMORY`](Change::MEMORY).
    const CLIENTS: usize = 64;

    /// What a register holds.
    type Value: Value;
    /// What the client learns.
    type Answer: Value;

    /// Changes the value and returns the answer. `None` is a register that was never written, or was deleted.
    fn apply(&self, value: &mut Option<Self::Value>) -> Self::Answer;

    /// True if the function changes no value. Its answer is then not kept for repeats: a repeated read reads again.
    fn is_read(&self) -> bool {
        false
    }
}

/// The usual changes. Each answers with the value that it found, so a compare-and-set succeeded if that is the expected one.
///
/// ```
/// use quorate_paxos::registers::{Change, Edit};
///
/// let mut value = Some("a");
/// let cas = Edit::CompareAndSet { expected: Some("a"), new: "b" };
/// assert_eq!(cas.apply(&mut value), Some("a"));
/// assert_eq!(cas.apply(&mut value), Some("b"));
/// assert_eq!(value, Some("b"));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Edit<V> {
    /// Changes nothing.
    Read,
    /// Sets the value.
    Write(V),
    /// Sets the value if the register holds the expected one.
    CompareAndSet {
        /// The expected value.
        expected: Option<V>,
        /// The next value.
        new: V,
    },
    /// Removes the value. The register itself remains until it is [erased](super::Request::Erase).
    Delete,
}

impl<V: Value> Change for Edit<V> {
    type Value = V;
    type Answer = Option<V>;

    fn apply(&self, value: &mut Option<V>) -> Option<V> {
        let before = value.clone();
        match self {
            Edit::Read => {}
            Edit::Write(new) => *value = Some(new.clone()),
            Edit::CompareAndSet { expected, new } if *expected == before => {
                *value = Some(new.clone());
            }
            Edit::CompareAndSet { .. } => {}
            Edit::Delete => *value = None,
        }
        before
    }

    fn is_read(&self) -> bool {
        matches!(self, Edit::Read)
    }
}

/// The id of an operation. A client numbers its operations on a register in ascending order, and has one at a time. To repeat
/// an operation whose answer was lost, at any node, it uses the same id again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct OperationId {
    /// The client.
    pub client: u64,
    /// The number of the operation.
    pub sequence: u64,
}

impl fmt::Debug for OperationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}.{}", self.client, self.sequence)
    }
}

/// What became of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome<A> {
    /// It was applied once, with this answer.
    Done(A),
    /// The client has finished a later operation on this register, so nothing was done.
    Superseded,
    /// Nobody can tell whether it was applied before: the register was erased while the operation ran, or has [forgotten](Change::MEMORY) it.
    Unknown,
}

/// The state of one register, as acceptors store it: the value, and for each client its last change.
///
/// ```
/// use quorate_paxos::registers::{Edit, OperationId, Outcome, Register};
///
/// let mut register = Register::default();
/// let id = OperationId { client: 7, sequence: 1 };
/// assert_eq!(register.apply(id, &Edit::Write("a")), Outcome::Done(None));
/// // The repeated operation changes nothing and gets its first answer.
/// assert_eq!(register.apply(id, &Edit::Write("a")), Outcome::Done(None));
/// assert_eq!(register.value(), Some(&"a"));
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Register<C: Change> {
    value: Option<C::Value>,
    applied: BTreeMap<u64, (u64, C::Answer)>,
    /// Changes with smaller sequences may be forgotten.
    forgotten: u64,
}

/// Without what it has forgotten, because traces are full of registers.
impl<C: Change> Debug for Register<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (value, applied) = (&self.value, &self.applied);
        f.debug_struct("Register").field("value", value).field("applied", applied).finish()
    }
}

impl<C: Change> Default for Register<C> {
    fn default() -> Register<C> {
        Register { value: None, applied: BTreeMap::new(), forgotten: 0 }
    }
}

impl<C: Change> Register<C> {
    /// The value.
    pub fn value(&self) -> Option<&C::Value> {
        self.value.as_ref()
    }

    /// For each client the sequence and the answer of its last change.
    pub fn applied(&self) -> &BTreeMap<u64, (u64, C::Answer)> {
        &self.applied
    }

    /// A change with a smaller sequence, of a client that is not in [`Register::applied`], may have been applied and forgotten.
    pub fn forgotten(&self) -> u64 {
        self.forgotten
    }

    /// A register with this value, and with what [`Register::applied`] and [`Register::forgotten`] returned.
    pub fn from_parts(
        value: Option<C::Value>,
        applied: BTreeMap<u64, (u64, C::Answer)>,
        forgotten: u64,
    ) -> Register<C> {
        Register { value, applied, forgotten }
    }

    /// The newest change of each client.
    pub fn newest(&self) -> impl Iterator<Item = OperationId> + '_ {
        let id = |(client, (sequence, _)): (&u64, &(u64, C::Answer))| (*client, *sequence);
        self.applied.iter().map(id).map(|(client, sequence)| OperationId { client, sequence })
    }

    /// Applies an operation, unless it was applied before.
    pub fn apply(&mut self, id: OperationId, change: &C) -> Outcome<C::Answer> {
        match self.applied.get(&id.client) {
            _ if mutant!(PAXOS_466_REPEAT_APPLIED_TWICE) => {}
            Some((sequence, answer)) if *sequence == id.sequence => {
                return Outcome::Done(answer.clone());
            }
            Some((sequence, _)) if *sequence > id.sequence => return Outcome::Superseded,
            None if id.sequence < self.forgotten => return Outcome::Unknown,
            Some(_) | None => {}
        }
        let answer = change.apply(&mut self.value);
        if !change.is_read() {
            self.applied.insert(id.client, (id.sequence, answer.clone()));
            self.forget(id.sequence);
        }
        Outcome::Done(answer)
    }

    /// Forgets old changes, if there are many. The newest sequence is no measure of age, because it may come from a clock that was fast.
    fn forget(&mut self, sequence: u64) {
        if self.applied.len() <= C::CLIENTS {
            return;
        }
        let oldest = sequence.saturating_sub(C::MEMORY);
        let forgotten = &mut self.forgotten;
        self.applied.retain(|_, (sequence, _)| {
            let stays = *sequence >= oldest;
            if !stays {
                *forgotten = (*forgotten).max(*sequence + 1);
            }
            stays
        });
    }
}
