//! The acceptors of all registers of a node.

use super::{Change, Memory, Register, Registers, Storage, Write};
use crate::{Acceptor, Ballot};
use bytes::Bytes;
use quorate_base::{Out, Ticket, mutant};
use std::collections::{BTreeMap, VecDeque};

type State<C> = Acceptor<Register<C>>;

/// One acceptor per register that the node knows. For all others it has promised the floor: so it can forget a register
/// without forgetting a promise.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Acceptors<C: Change, S> {
    storage: S,
    /// The writes that are not durable yet, in their order.
    pending: VecDeque<(Ticket, Write<C>)>,
    /// The newest state of each register that they change, with its write. `None` for an erased register.
    changed: BTreeMap<Bytes, (Ticket, Option<State<C>>)>,
    floor: Ballot,
}

impl<C: Change, S: Storage<C>> Acceptors<C, S> {
    pub fn new(storage: S, floor: Ballot) -> Acceptors<C, S> {
        Acceptors { storage, pending: VecDeque::new(), changed: BTreeMap::new(), floor }
    }

    /// Applies a write of the journal.
    pub fn restore(&mut self, write: &Write<C>) {
        if let Write::Floor(ballot) = write {
            self.floor = self.floor.max(*ballot);
        }
        self.storage.apply(write);
    }

    /// Everything up to this write is durable.
    pub fn durable(&mut self, ticket: Ticket) {
        while self.pending.front().is_some_and(|(written, _)| *written <= ticket) {
            let Some((_, write)) = self.pending.pop_front() else { break };
            self.storage.apply(&write);
            if let Some(key) = write.key()
                && self.changed.get(key).is_some_and(|(changed, _)| *changed <= ticket)
            {
                self.changed.remove(key);
            }
        }
    }

    pub fn get(&self, key: &[u8]) -> Option<State<C>> {
        match self.changed.get(key) {
            Some((_, state)) => state.clone(),
            None => self.storage.get(key),
        }
    }

    /// The greatest ballot that was promised for a register.
    pub fn promised(&self, key: &[u8]) -> Ballot {
        self.get(key).map_or(self.floor, |acceptor| acceptor.promised())
    }

    /// The acceptor of a register, for a ballot that is not below the floor.
    fn acceptor(&self, key: &[u8], ballot: Ballot) -> Result<State<C>, Ballot> {
        match self.get(key) {
            None if ballot < self.floor => Err(self.floor),
            known => Ok(known.unwrap_or_default()),
        }
    }

    /// Phase 1. Returns the acceptor with the promise.
    pub fn prepare(
        &mut self,
        key: &Bytes,
        ballot: Ballot,
        out: &mut Out<Registers<C, S>>,
    ) -> Result<State<C>, Ballot> {
        let mut acceptor = self.acceptor(key, ballot)?;
        let is_new = ballot != acceptor.promised();
        acceptor.prepare(ballot)?;
        if is_new {
            self.write(Write::Promised(key.clone(), ballot), Some(acceptor.clone()), out);
        }
        Ok(acceptor)
    }

    /// Phase 2. Returns the write that must be durable.
    pub fn accept(
        &mut self,
        key: &Bytes,
        at: Ballot,
        register: Register<C>,
        out: &mut Out<Registers<C, S>>,
    ) -> Result<Ticket, Ballot> {
        let mut acceptor = self.acceptor(key, at)?;
        acceptor.accept(at, register.clone())?;
        Ok(self.write(Write::Accepted(key.clone(), at, register), Some(acceptor), out))
    }

    /// Forgets a register that still has the state of this ballot, and raises the floor. False if it has another one.
    pub fn erase(&mut self, key: &Bytes, ballot: Ballot, out: &mut Out<Registers<C, S>>) -> bool {
        let acceptor = self.get(key);
        let accepted = acceptor.as_ref().and_then(Acceptor::accepted).map(|(at, _)| *at);
        let Some(acceptor) = acceptor.filter(|_| accepted == Some(ballot)) else { return false };
        if !mutant!(PAXOS_467_ERASED_PROMISE_FORGOTTEN) {
            self.floor = self.floor.max(acceptor.promised());
        }
        self.write(Write::Floor(self.floor), None, out);
        self.write(Write::Erased(key.clone()), None, out);
        true
    }

    /// Stores a state that another acceptor has accepted, unless this acceptor has a newer one. Its promise stays.
    pub fn merge_copy(
        &mut self,
        key: Bytes,
        (at, register): (Ballot, Register<C>),
        out: &mut Out<Registers<C, S>>,
    ) {
        let known = self.get(&key);
        if known.as_ref().and_then(Acceptor::accepted).is_some_and(|(known, _)| *known >= at) {
            return;
        }
        let promised = known.as_ref().map_or(self.floor, Acceptor::promised);
        let acceptor = Some(Acceptor::restore(promised, Some((at, register.clone()))));
        if known.is_none() && promised > at {
            self.write(Write::Promised(key.clone(), promised), acceptor.clone(), out);
        }
        self.write(Write::Accepted(key, at, register), acceptor, out);
    }

    pub fn write(
        &mut self,
        write: Write<C>,
        state: Option<State<C>>,
        out: &mut Out<Registers<C, S>>,
    ) -> Ticket {
        let ticket = out.write(write.clone());
        if let Some(key) = write.key() {
            self.changed.insert(key.clone(), (ticket, state));
        }
        self.pending.push_back((ticket, write));
        ticket
    }
}

impl<C: Change> Acceptors<C, Memory<C>> {
    /// The shortest journal that restores these acceptors.
    pub fn journal(&self) -> Vec<Write<C>> {
        let mut all = self.storage.clone();
        self.pending.iter().for_each(|(_, write)| all.apply(write));
        // At the end, because it is no promise for the registers above.
        [all.journal(), vec![Write::Floor(self.floor)]].concat()
    }
}
