//! Runs the PBFT of an epoch, and turns its decisions into blocks.

use super::{RESEND, Replica};
use crate::block::{Block, MAX_APPEND_BYTES, OVERHEAD, Operation};
use crate::error::{Error, Result};
use crate::message::{Message, Write};
use crate::note::PrivateKey;
use crate::policy::{Epoch, MAX_REPLICAS, Roster};
use crate::proof::Checkpoint;
use crate::tree::Hash;
use crate::wire::Wire as _;
use quorate_base::{Input, Instant, NodeId, Out, Protocol as _, mutant};
use quorate_engine::Engine;
use quorate_pbft::{self as pbft, Batch, ClientRequest, Digest, Members, Pbft, Signature, Signer};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

/// The most bytes of the operations of one request.
pub(super) const REQUEST_BYTES: usize = MAX_APPEND_BYTES + OVERHEAD;
/// A view change carries twice as many batches, so this is small.
const CHECKPOINT_EVERY: u64 = 4;
/// The time after which a silent primary is replaced.
const TIMEOUT: Duration = Duration::from_millis(800);

/// The keys of one epoch. Each replica is also the client with its number.
#[derive(Clone, Debug)]
pub(crate) struct EpochKeys {
    own: PrivateKey,
    roster: Roster,
    /// What stands before all signed bytes. Its first byte is in no note.
    prefix: Vec<u8>,
}

impl EpochKeys {
    pub fn new(own: PrivateKey, epoch: &Epoch) -> EpochKeys {
        let mut prefix = format!("\0{}\n{}\n", epoch.start.origin, epoch.number).into_bytes();
        prefix.truncate(if mutant!(LEDGER_1312_VOTES_NAME_NO_LEDGER) { 1 } else { usize::MAX });
        EpochKeys { own, roster: epoch.roster.clone(), prefix }
    }

    /// A key signs the hash of the bytes, because processors compute SHA-256 much faster than the SHA-512 of Ed25519.
    fn signed(&self, bytes: &[u8]) -> Vec<u8> {
        [&self.prefix[..], &Hash::of(&[bytes]).0].concat()
    }
}

impl pbft::Keys for EpochKeys {
    fn digest(&self, bytes: &[u8]) -> Digest {
        Digest(Hash::of(&[bytes]).0)
    }

    fn sign(&self, bytes: &[u8]) -> Signature {
        Signature(self.own.sign(&self.signed(bytes)))
    }

    fn verify(&self, signer: Signer, bytes: &[u8], signature: &Signature) -> bool {
        let (Signer::Node(NodeId(id)) | Signer::Client(id)) = signer;
        let key = self.roster.keys().get(&NodeId(id));
        key.is_some_and(|key| key.verifies(&self.signed(bytes), &signature.0))
    }
}

pub(super) struct Order {
    pub pbft: Pbft<EpochKeys>,
    pub keys: EpochKeys,
    /// The events that wait while blocks are fetched.
    events: VecDeque<pbft::Event>,
    /// The clock of PBFT stands still meanwhile, or the replica would blame the primary for that time.
    paused: Duration,
    last_turn: Instant,
}

impl Order {
    pub fn new(
        id: NodeId,
        own: PrivateKey,
        epoch: &Epoch,
        writes: &[pbft::Write],
        now: Instant,
    ) -> Order {
        let nodes = Vec::from_iter(epoch.roster.keys().keys().copied());
        let members =
            Members::new(id, &nodes, epoch.roster.faults()).expect("the roster has this replica");
        let config = pbft::Config {
            members,
            checkpoint_every: CHECKPOINT_EVERY,
            timeout: TIMEOUT,
            resend: RESEND,
        };
        let keys = EpochKeys::new(own, epoch);
        let pbft = Pbft::new(config, keys.clone(), writes, now).expect("the settings are valid");
        Order { pbft, keys, events: VecDeque::new(), paused: Duration::ZERO, last_turn: now }
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.pbft.next_timeout().map(|at| at + self.paused)
    }
}

/// False for a message that no honest replica sends, because it would cost too much.
pub(super) fn is_within_limits(message: &pbft::Message) -> bool {
    // A list begins with its length.
    let is_small = |request: &ClientRequest| request.operation.len() <= REQUEST_BYTES + 8;
    let fits = |batch: &Batch| batch.len() <= MAX_REPLICAS && batch.iter().all(is_small);
    match message {
        pbft::Message::Request(request) => is_small(request),
        pbft::Message::PrePrepare { batch, .. } | pbft::Message::Decided { batch, .. } => {
            fits(batch)
        }
        pbft::Message::ViewChange { batches, .. } | pbft::Message::NewView { batches, .. } => {
            batches.len() as u64 <= 2 * CHECKPOINT_EVERY && batches.iter().all(fits)
        }
        _ => true,
    }
}

impl<E: Engine> Replica<E> {
    /// Gives PBFT an input, or lets it settle. While blocks are fetched, it only learns what is durable.
    pub(super) fn step_order(
        &mut self,
        input: Option<Input<Pbft<EpochKeys>>>,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let Some(order) = &mut self.order else { return };
        let (epoch, last_turn) =
            (self.policy.epoch().number, std::mem::replace(&mut order.last_turn, now));
        if self.catch_up.is_some() {
            order.paused += now.since(last_turn);
            if !matches!(input, Some(Input::Durable(_))) {
                return;
            }
        }
        let (now, mut inner) =
            (Instant(0) + now.since(Instant(0) + order.paused), Out::after(out.last_ticket()));
        // PBFT names its first state at its first step, which must come before it settles.
        let settles = input.is_none();
        order.pbft.step(now, input.unwrap_or(Input::Timeout), &mut inner);
        if settles {
            order.pbft.settle(now, &mut inner);
        }
        out.absorb(
            &mut inner,
            |message| Message::Order { epoch, message },
            Write::Order,
            |event, _| order.events.push_back(event),
        );
    }

    /// Carries out the events of PBFT, until one needs blocks that this replica lacks.
    pub(super) fn execute(&mut self, now: Instant, out: &mut Out<Self>) -> Result<()> {
        let mut batch = 0;
        while self.catch_up.is_none()
            && let Some(event) = self.order.as_mut().and_then(|order| order.events.pop_front())
        {
            match event {
                pbft::Event::Executed { sequence, request } => {
                    // All replicas sign the end of each batch, so their signatures fit together.
                    if std::mem::replace(&mut batch, sequence) != sequence {
                        self.sign(out);
                    }
                    self.add_block(sequence, request, out)?;
                }
                pbft::Event::Checkpoint { sequence } => {
                    let application = self.head_after(sequence)?.encoded();
                    let state = pbft::Request::State { sequence, application };
                    self.step_order(Some(Input::Request(state)), now, out);
                }
                pbft::Event::Restored { application, .. } => {
                    let unreadable =
                        |_| Error::Damaged("a quorum has signed an unreadable state".into());
                    self.reach(<(u64, Hash)>::decoded(&application.into()).map_err(unreadable)?)?;
                }
                pbft::Event::Diverged { sequence } => {
                    return Err(Error::Damaged(format!(
                        "a quorum has other blocks after batch {sequence}"
                    )));
                }
                pbft::Event::Refused { .. } => {}
            }
        }
        Ok(())
    }

    /// Makes a block of the operations that are valid and new.
    fn add_block(
        &mut self,
        sequence: u64,
        request: ClientRequest,
        out: &mut Out<Self>,
    ) -> Result<()> {
        if self.successor.is_some() && !mutant!(LEDGER_1308_EPOCH_GOES_ON) {
            return Ok(());
        }
        let (replica, mut ids, mut operations) =
            (NodeId(request.client), BTreeSet::new(), Vec::new());
        for operation in Vec::<Operation>::decoded(&request.operation.into()).unwrap_or_default() {
            let id = operation.id(replica);
            if let Operation::Barrier { .. } = operation {
                self.waiting.passed.extend(Some(id).filter(|_| replica == self.id));
                continue;
            }
            let is_new = ids.insert(id) && self.store.reader().index_of(&id)?.is_none();
            if operation.check().is_ok() && (is_new || mutant!(LEDGER_1304_APPENDED_TWICE)) {
                operations.push(operation);
            }
        }
        if operations.is_empty() {
            return Ok(());
        }
        let approves = operations.iter().any(|it| matches!(it, Operation::Approve { .. }));
        let (head, place) = (self.store.head, (self.policy.epoch().number, sequence));
        let block = Block {
            number: head.blocks + 1,
            previous: head.hash,
            place,
            replica,
            first: head.size,
            operations,
        };
        self.store.put(&block);
        self.store.apply(&block)?;
        if !mutant!(LEDGER_1309_BLOCK_NOT_WRITTEN) {
            out.write(Write::Block(block));
        }
        if approves { self.find_successor() } else { Ok(()) }
    }

    /// The number of blocks after a batch, and the hash of the last one. After a restart, the store has later ones.
    fn head_after(&self, sequence: u64) -> Result<(u64, Hash)> {
        let (mut head, place) = (
            (self.store.head.blocks, self.store.head.hash),
            (self.policy.epoch().number, sequence),
        );
        while let Some(block) = self.store.reader().block(head.0)?
            && block.place > place
            && !mutant!(LEDGER_1311_NEWEST_HEAD_REPORTED)
        {
            head = (head.0 - 1, block.previous);
        }
        Ok(head)
    }

    /// The ledger as this replica has applied it.
    pub(super) fn checkpoint(&self) -> Checkpoint {
        let origin = self.policy.origin().to_owned();
        Checkpoint { origin, size: self.store.head.size, root: self.store.root() }
    }

    /// Ends the epoch if a quorum has approved the same roster.
    pub(super) fn find_successor(&mut self) -> Result<()> {
        let (Epoch { number, roster, .. }, head) = (self.policy.epoch(), self.store.head);
        let wanted = roster.keys().keys().map(|id| self.store.reader().approved(*number, *id));
        let wanted = Vec::from_iter(wanted.collect::<Result<Vec<_>>>()?.into_iter().flatten());
        let quorum = if mutant!(LEDGER_1307_ONE_APPROVAL_IS_ENOUGH) { 1 } else { roster.quorum() };
        let agreed =
            wanted.iter().find(|one| wanted.iter().filter(|it| it == one).count() >= quorum);
        self.successor = agreed.map(|roster| Epoch {
            number: number + 1,
            roster: roster.clone(),
            start: self.checkpoint(),
            blocks: (head.blocks, head.hash),
        });
        Ok(())
    }
}
