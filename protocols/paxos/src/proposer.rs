//! The proposer: one attempt to get a value accepted, under one ballot.

use crate::Ballot;
use quorate_base::NodeId;
use quorate_base::mutant;
use std::collections::BTreeSet;
use std::fmt::Debug;

/// An attempt. A node that tries again makes a new one, with a greater ballot.
///
/// ```
/// use quorate_base::NodeId;
/// use quorate_paxos::{Ballot, Proposer};
///
/// let old = Ballot::ZERO.next(NodeId(2)).unwrap();
/// let ballot = old.next(NodeId(1)).unwrap();
/// let mut proposer = Proposer::prepare(ballot);
/// assert_eq!(proposer.promise(NodeId(1), ballot, None), 1);
/// assert_eq!(proposer.promise(NodeId(2), ballot, Some((old, "theirs"))), 2);
/// // Two of three have promised. An older value may be chosen already, so this one must be proposed.
/// let value = proposer.found().cloned().unwrap_or("mine");
/// proposer.accept(value);
/// assert_eq!(value, "theirs");
/// assert_eq!(proposer.accepted(NodeId(2), ballot), 1);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proposer<V> {
    ballot: Ballot,
    promises: BTreeSet<NodeId>,
    /// The value with the greatest ballot among those that the acceptors reported.
    found: Option<(Ballot, V)>,
    /// The proposed value, once the second phase has begun.
    value: Option<V>,
    acceptances: BTreeSet<NodeId>,
}

impl<V> Proposer<V> {
    /// Begins with the first phase.
    pub fn prepare(ballot: Ballot) -> Proposer<V> {
        let (promises, acceptances) = (BTreeSet::new(), BTreeSet::new());
        Proposer { ballot, promises, found: None, value: None, acceptances }
    }

    /// The ballot of this attempt.
    pub fn ballot(&self) -> Ballot {
        self.ballot
    }

    /// The proposed value, once the second phase has begun.
    pub fn value(&self) -> Option<&V> {
        self.value.as_ref()
    }

    /// The value that this proposer must propose instead of its own, as far as the promises show.
    pub fn found(&self) -> Option<&V> {
        self.found.as_ref().map(|(_, value)| value)
    }

    /// Counts a promise, with the value that its acceptor had accepted before. Returns the number of nodes that have
    /// promised; 0 when the promise is late: it belongs to another ballot, or the second phase has begun.
    pub fn promise(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        accepted: Option<(Ballot, V)>,
    ) -> usize {
        let is_late = ballot != self.ballot && !mutant!(PAXOS_453_LATE_PROMISE_COUNTS);
        if is_late || self.value.is_some() {
            return 0;
        }
        let (known, reported) = (ballot_of(&self.found), ballot_of(&accepted));
        if reported > known && !(known.is_some() && mutant!(PAXOS_454_FIRST_VALUE_FOUND)) {
            self.found = accepted;
        }
        self.promises.insert(voter(from, self.promises.len()));
        self.promises.len()
    }

    /// What still matters of this attempt, as text: the second phase needs no promises.
    pub(crate) fn canonical(&self) -> String
    where
        V: Debug,
    {
        let Proposer { ballot, promises, found, value, acceptances } = self;
        match value {
            None => format!("{ballot} {promises:?} {found:?}"),
            Some(value) => format!("{ballot} {value:?} {acceptances:?}"),
        }
    }

    /// Begins the second phase.
    pub fn accept(&mut self, value: V) {
        self.value = Some(value);
    }

    /// The nodes that have voted in the running phase.
    pub(crate) fn voters(&self) -> &BTreeSet<NodeId> {
        if self.value.is_some() { &self.acceptances } else { &self.promises }
    }

    /// The number of nodes that have accepted.
    pub fn acceptances(&self) -> usize {
        self.acceptances.len()
    }

    /// Counts an acceptance. Returns the number of nodes that have accepted; 0 when the message belongs to another ballot.
    pub fn accepted(&mut self, from: NodeId, ballot: Ballot) -> usize {
        if ballot != self.ballot || self.value.is_none() {
            return 0;
        }
        self.acceptances.insert(voter(from, self.acceptances.len()));
        self.acceptances.len()
    }
}

fn ballot_of<V>(accepted: &Option<(Ballot, V)>) -> Option<Ballot> {
    accepted.as_ref().map(|(ballot, _)| *ballot)
}

/// The node that a message is counted for.
fn voter(from: NodeId, counted: usize) -> NodeId {
    if mutant!(PAXOS_455_MESSAGES_COUNTED) { NodeId(counted as u64) } else { from }
}
