//! The operations that this replica has taken, from their admission to their answer.

use super::Replica;
use super::order::REQUEST_BYTES;
use crate::block::Operation;
use crate::error::{Error, Result};
use crate::message::Event;
use crate::tree::Hash;
use crate::wire::Wire as _;
use quorate_base::{Input, Instant, Out, mutant};
use quorate_engine::Engine;
use quorate_pbft::{self as pbft, ClientRequest, Keys as _};
use std::collections::{BTreeSet, VecDeque};

/// The most bytes of operations that wait for their place in the order.
const WAITING_BYTES: usize = 16 << 20;

#[derive(Default)]
pub(super) struct Waiting {
    /// The token and the id of each operation that is in no known block, the oldest first.
    unordered: VecDeque<(u64, Hash, Operation)>,
    bytes: usize,
    /// The number of the request that PBFT has, and how many of the first operations it may contain.
    pub submitted: Option<(u64, usize)>,
    /// The token and the index of each operation that waits for a checkpoint, and the size that it needs.
    unsigned: Vec<(u64, u64, u64)>,
    /// The barriers of this replica that were executed since its last request.
    pub passed: BTreeSet<Hash>,
}

impl Waiting {
    pub fn forget(&mut self, token: u64) {
        self.unsigned.retain(|it| it.0 != token);
        if let Some(at) = self.unordered.iter().position(|it| it.0 == token) {
            self.bytes -= self.unordered.remove(at).map_or(0, |it| it.2.bytes());
        }
    }

    /// Answers the operations that a signed checkpoint of this size contains.
    pub fn answer<E: Engine>(&mut self, signed: Option<u64>, out: &mut Out<Replica<E>>) {
        for (token, index, _) in self.unsigned.extract_if(.., |it| Some(it.2) <= signed) {
            out.event(Event::Done { token, index });
        }
    }

    pub fn abandon<E: Engine>(&mut self, out: &mut Out<Replica<E>>) {
        let Waiting { unordered, unsigned, .. } = std::mem::take(self);
        let tokens = unordered.iter().map(|it| it.0).chain(unsigned.iter().map(|it| it.0));
        tokens.for_each(|token| out.event(Event::Unknown { token }));
    }
}

impl<E: Engine> Replica<E> {
    pub(super) fn admit(
        &mut self,
        token: u64,
        operation: Operation,
        out: &mut Out<Self>,
    ) -> Result<()> {
        let why = match operation.check() {
            Err(why) => why,
            Ok(()) if self.order.is_none() => {
                Error::Unavailable("this replica is not in the roster".into())
            }
            Ok(()) if self.waiting.bytes + operation.bytes() > WAITING_BYTES => Error::Unavailable(
                format!("{WAITING_BYTES} bytes of appends wait at this replica: try again"),
            ),
            Ok(()) => {
                let id = operation.id(self.id);
                if !self.is_ordered(token, &id, &operation)? {
                    self.waiting.bytes += operation.bytes();
                    self.waiting.unordered.push_back((token, id, operation));
                }
                return Ok(());
            }
        };
        out.event(Event::Refused { token, why });
        Ok(())
    }

    /// Whether the operation was executed. It then waits for its checkpoint.
    fn is_ordered(&mut self, token: u64, id: &Hash, operation: &Operation) -> Result<bool> {
        let is_barrier = matches!(operation, Operation::Barrier { .. });
        let has_passed =
            self.waiting.passed.contains(id) || mutant!(LEDGER_1313_BARRIER_NOT_ORDERED);
        let passed = (is_barrier && has_passed).then_some(self.store.head.size);
        let Some(index) = passed.or(self.store.reader().index_of(id)?) else { return Ok(false) };
        self.waiting.unsigned.push((token, index, index + operation.entries().len() as u64));
        Ok(true)
    }

    /// Gives PBFT the next request when the last one is executed. True if it has.
    pub(super) fn submit(&mut self, now: Instant, out: &mut Out<Self>) -> Result<bool> {
        let order = self.order.as_ref().filter(|_| self.catch_up.is_none());
        let Some(executed) = order.map(|order| order.pbft.last_number(self.id.0)) else {
            return Ok(false);
        };
        let count = match self.waiting.submitted {
            Some((number, _)) if number > executed => return Ok(false),
            submitted => submitted.map_or(0, |(_, count)| count),
        };
        // A request of an earlier run may have had that number, so its operations may still lack a block.
        let count = count.min(self.waiting.unordered.len());
        for (token, id, operation) in
            self.waiting.unordered.drain(..count).rev().collect::<Vec<_>>()
        {
            match self.is_ordered(token, &id, &operation)? {
                true => self.waiting.bytes -= operation.bytes(),
                false => self.waiting.unordered.push_front((token, id, operation)),
            }
        }
        self.waiting.passed.clear();
        let mut bytes = 0;
        let operations = self.waiting.unordered.iter().map(|it| &it.2).take_while(|operation| {
            bytes += operation.bytes();
            bytes <= REQUEST_BYTES && self.successor.is_none()
        });
        let (operations, number) = (Vec::from_iter(operations.cloned()), executed + 1);
        self.waiting.submitted = (!operations.is_empty()).then_some((number, operations.len()));
        let Some(order) = self.order.as_ref().filter(|_| !operations.is_empty()) else {
            return Ok(false);
        };
        let request =
            ClientRequest::new(self.id.0, number, operations.encoded(), |it| order.keys.sign(it));
        self.step_order(Some(Input::Request(pbft::Request::Submit(request))), now, out);
        Ok(true)
    }
}
