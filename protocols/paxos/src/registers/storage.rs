//! Where a node keeps its registers.

use super::{Change, Register, Write};
use crate::Acceptor;
use bytes::Bytes;
use std::collections::BTreeMap;

/// The registers of a node, as far as its journal has them on disk.
///
/// The node applies each write when it is durable, in the order of the journal. [`Memory`] keeps everything in memory. A host can use files instead; if
/// reading them fails, it stops the node before it carries out what the node returned.
pub trait Storage<C: Change> {
    /// What the acceptor of a register has promised and accepted.
    fn get(&self, key: &[u8]) -> Option<Acceptor<Register<C>>>;
    /// Applies a durable write. A host that applies the journal itself does nothing here.
    fn apply(&mut self, write: &Write<C>);
}

/// All registers in memory. The journal restores them.
///
/// ```
/// use quorate_base::NodeId;
/// use quorate_paxos::Ballot;
/// use quorate_paxos::registers::{Edit, Memory, Storage, Write};
///
/// let ballot = Ballot::ZERO.next(NodeId(1)).unwrap();
/// let mut memory = Memory::<Edit<u64>>::default();
/// memory.apply(&Write::Promised("k".into(), ballot));
/// assert_eq!(memory.get(b"k").unwrap().promised(), ballot);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Memory<C: Change>(BTreeMap<Bytes, Acceptor<Register<C>>>);

impl<C: Change> Default for Memory<C> {
    fn default() -> Memory<C> {
        Memory(BTreeMap::new())
    }
}

impl<C: Change> Memory<C> {
    /// The shortest journal that restores these registers.
    pub(super) fn journal(&self) -> Vec<Write<C>> {
        let mut journal = Vec::new();
        for (key, acceptor) in &self.0 {
            let accepted = acceptor.accepted().cloned();
            let newest = accepted.as_ref().map(|(ballot, _)| *ballot);
            journal.extend(accepted.map(|(at, state)| Write::Accepted(key.clone(), at, state)));
            if newest != Some(acceptor.promised()) {
                journal.push(Write::Promised(key.clone(), acceptor.promised()));
            }
        }
        journal
    }
}

impl<C: Change> Storage<C> for Memory<C> {
    fn get(&self, key: &[u8]) -> Option<Acceptor<Register<C>>> {
        self.0.get(key).cloned()
    }

    fn apply(&mut self, write: &Write<C>) {
        let all = &mut self.0;
        let kept = match write {
            Write::Promised(key, ballot) => all.entry(key.clone()).or_default().prepare(*ballot),
            Write::Accepted(key, at, register) => {
                let acceptor = all.entry(key.clone()).or_default();
                // A state that was copied from another acceptor may be below the promise.
                *acceptor = Acceptor::restore(acceptor.promised(), Some((*at, register.clone())));
                Ok(())
            }
            // The node has it in memory itself.
            Write::Floor(_) => Ok(()),
            Write::Erased(key) => {
                all.remove(key);
                Ok(())
            }
        };
        kept.expect("the writes are in the order of the ballots");
    }
}
