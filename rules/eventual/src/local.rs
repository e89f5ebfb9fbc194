//! The replica of a node, of either kind.

use crate::ask::{Question, Told};
use crate::causal::CausalReplica;
use crate::{Node, Replica, Store};
use quorate_base::{Instant, NodeId, Out, Ticket};
use quorate_engine::Engine;
use quorate_quorum::Usage;
use quorate_ring::Layout;
use std::collections::BTreeSet;
use std::time::Duration;

/// The keys that a [`Node`] stores. [`Replica`] documents the methods.
pub(crate) enum Local<E: Engine> {
    Eventual(Box<Replica<E>>),
    Causal(Box<CausalReplica<E>>),
}

/// Evaluates an expression for either kind of replica.
macro_rules! either {
    ($local:expr, $replica:ident => $call:expr) => {
        match $local {
            Local::Eventual($replica) => $call,
            Local::Causal($replica) => $call,
        }
    };
}

impl<E: Engine> Local<E> {
    pub fn layout(&self) -> &Layout {
        either!(self, replica => replica.layout())
    }

    pub fn store(&self) -> &Store<E> {
        either!(self, replica => replica.store())
    }

    pub fn usage(&self) -> Usage {
        either!(self, replica => replica.usage())
    }

    pub fn finished(&self) -> Option<u64> {
        either!(self, replica => replica.finished())
    }

    pub fn is_idle(&self) -> bool {
        either!(self, replica => replica.is_idle())
    }

    /// False while a causal replica joins or leaves. Its node then prefers other replicas.
    pub fn takes_writes(&self) -> bool {
        match self {
            Local::Eventual(_) => true,
            Local::Causal(replica) => replica.takes_writes(),
        }
    }

    pub fn adopt(&mut self, layout: &Layout, now: Instant, out: &mut Out<Node<E>>) {
        either!(self, replica => replica.adopt(layout, now, out));
    }

    pub fn set_origin(&mut self, origin: Duration, cautious: Duration, now: Instant) {
        match self {
            Local::Eventual(replica) => replica.set_origin(origin, cautious, now),
            Local::Causal(replica) => replica.set_origin(origin, cautious),
        }
    }

    /// A causal replica waits for no peer, so it needs no suspects.
    pub fn suspect(&mut self, suspects: &BTreeSet<NodeId>, now: Instant, out: &mut Out<Node<E>>) {
        if let Local::Eventual(replica) = self {
            replica.suspect(suspects, now, out);
        }
    }

    pub fn ask(&mut self, question: Question, limits: Usage, now: Instant, out: &mut Out<Node<E>>) {
        either!(self, replica => replica.ask(question, limits, now, out));
    }

    pub fn next_answer(&mut self) -> Option<(u64, Told)> {
        either!(self, replica => replica.next_answer())
    }

    pub fn durable(&mut self, ticket: Ticket, now: Instant, out: &mut Out<Node<E>>) {
        either!(self, replica => replica.durable(ticket, now, out));
    }

    pub fn wake(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        either!(self, replica => replica.wake(now, out));
    }

    pub fn wakes(&self) -> Option<Instant> {
        either!(self, replica => replica.wakes())
    }
}
