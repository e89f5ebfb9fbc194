//! What a replica says to its peers, to its disk and to its host.

use crate::block::{Block, Operation};
use crate::error::{Error, Result, invalid};
use crate::note::{Note, PrivateKey};
use crate::policy::Policy;
use crate::wire::{Wire as _, cases};
use bytes::Bytes;
use quorate_pbft as pbft;

/// A message between two replicas. Nothing in it is believed without signatures or hashes.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Message {
    /// A message of the PBFT of an epoch.
    Order { epoch: u64, message: pbft::Message },
    /// A checkpoint or a handover, with the signature of the sender or those of a quorum.
    Signed(Note),
    /// The epoch of the sender, and the size of the newest checkpoint that it has from a quorum of that epoch.
    Status { epoch: u64, signed: Option<u64> },
    /// Asks for the blocks from the number `last` down to `first`.
    Fetch { first: u64, last: u64 },
    /// Some of those blocks, the last one first.
    Blocks(Vec<Block>),
}

cases!(Message:
    1 Order { epoch, message }, 2 Signed(note), 3 Status { epoch, signed }, 4 Fetch { first, last }, 5 Blocks(blocks));

/// What must survive a crash.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Write {
    /// A write of the PBFT of the epoch in the last summary.
    Order(pbft::Write),
    /// A block that is known to be in the ledger.
    Block(Block),
    /// The policy, and all that the PBFT of its epoch needs. It replaces all earlier writes but the blocks.
    Summary { policy: Policy, writes: Vec<pbft::Write> },
    /// A checkpoint that a quorum has signed. With it, a replica can serve its entries after a restart without the
    /// others.
    Signed(Note),
}

cases!(Write: 1 Order(write), 2 Block(block), 3 Summary { policy, writes }, 4 Signed(note));

impl Message {
    /// Its bytes.
    pub fn encode(&self) -> Vec<u8> {
        self.encoded()
    }

    /// Reads the bytes of [`Message::encode`].
    ///
    /// # Errors
    /// They are something else.
    pub fn decode(bytes: &Bytes) -> Result<Message> {
        Message::decoded(bytes).map_err(|error| invalid!("a message cannot be read: {error}"))
    }
}

impl Write {
    /// Its bytes.
    pub fn encode(&self) -> Vec<u8> {
        self.encoded()
    }

    /// Reads the bytes of [`Write::encode`].
    ///
    /// # Errors
    /// They are something else.
    pub fn decode(bytes: &Bytes) -> Result<Write> {
        Write::decoded(bytes)
            .map_err(|error| Error::Damaged(format!("the journal cannot be read: {error}")))
    }
}

/// An input of the local host.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Request {
    /// Carries out an operation. Its answer has the token.
    Perform { token: u64, operation: Operation },
    /// Nobody waits for this token any more. The operation may still be carried out.
    Forget { token: u64 },
    /// Writes a summary, and asks the engine to make the published ledger durable.
    Sync,
    /// One more key of this replica, for a later roster. The host has stored it.
    Key(PrivateKey),
}

/// News for the local host.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Event {
    /// The operation is in a signed checkpoint. `index` is that of its first entry.
    Done { token: u64, index: u64 },
    /// Nothing was done with the operation.
    Refused { token: u64, why: Error },
    /// This replica has left the ledger, and does not know what became of the operation.
    Unknown { token: u64 },
    /// This replica does nothing any more.
    Stopped(Error),
}
