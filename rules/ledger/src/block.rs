//! The operations of a ledger, and the blocks that hold them.

use crate::error::{Result, invalid};
use crate::policy::Roster;
use crate::tree::Hash;
use crate::wire::{Wire as _, cases, fields};
use bytes::Bytes;
use quorate_base::NodeId;

/// The most bytes of an entry: a bundle of `tlog-tiles` has 16 bits for its length.
pub const MAX_ENTRY_BYTES: usize = u16::MAX as usize;
/// The most bytes of one append. Each entry counts 4 bytes more than it has.
pub const MAX_APPEND_BYTES: usize = 256 << 10;
/// What an operation takes beside its entries, at most.
pub(crate) const OVERHEAD: usize = 32;

/// A change of a ledger. The caller chooses a random `nonce`, and keeps it when it repeats the operation.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Operation {
    /// Appends entries, with nothing between them.
    Append { nonce: [u8; 16], entries: Vec<Bytes> },
    /// The operator of this replica wants the roster for the next epoch. That replaces an earlier wish.
    Approve { nonce: [u8; 16], roster: Roster },
    /// Changes nothing, and is in no block. When it is done, this replica shows all appends that were acknowledged
    /// before it began.
    Barrier { nonce: [u8; 16] },
}

cases!(Operation: 1 Append { nonce, entries }, 2 Approve { nonce, roster }, 3 Barrier { nonce });

impl Operation {
    /// The entries that it appends.
    pub fn entries(&self) -> &[Bytes] {
        match self {
            Operation::Append { entries, .. } => entries,
            Operation::Approve { .. } | Operation::Barrier { .. } => &[],
        }
    }

    /// At least the length of its encoding.
    pub(crate) fn bytes(&self) -> usize {
        OVERHEAD
            + match self {
                Operation::Append { entries, .. } => entries.iter().map(|it| it.len() + 4).sum(),
                Operation::Approve { roster, .. } => roster.to_string().len(),
                Operation::Barrier { .. } => 0,
            }
    }

    /// Checks the limits of an append.
    ///
    /// # Errors
    /// The limit that it exceeds.
    pub fn check(&self) -> Result<()> {
        let (bytes, lengths) = (self.bytes() - OVERHEAD, self.entries().iter().map(Bytes::len));
        match lengths.max() {
            None if matches!(self, Operation::Append { .. }) => {
                Err(invalid!("an append needs an entry"))
            }
            Some(length) if length > MAX_ENTRY_BYTES => Err(invalid!(
                "an entry has {length} bytes, and the limit is {MAX_ENTRY_BYTES}: append its hash instead"
            )),
            _ if bytes > MAX_APPEND_BYTES => Err(invalid!(
                "an append has {bytes} bytes, and the limit is {MAX_APPEND_BYTES}: divide it"
            )),
            _ => Ok(()),
        }
    }

    /// What makes it the same operation. The content counts, so a replica that has seen a nonce cannot use it up.
    pub(crate) fn id(&self, replica: NodeId) -> Hash {
        let approver = matches!(self, Operation::Approve { .. }).then_some(replica);
        Hash::of(&[&approver.encoded(), &self.encoded()])
    }
}

/// The new operations of one request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Block {
    /// The number of blocks up to this one.
    pub number: u64,
    /// The hash of the block before it; zeros for the first one.
    pub previous: Hash,
    /// Its epoch, and the sequence number of its batch there.
    pub place: (u64, u64),
    /// The replica that has taken the operations.
    pub replica: NodeId,
    /// The index of its first entry.
    pub first: u64,
    /// The operations.
    pub operations: Vec<Operation>,
}

fields!(Block: number, previous, place, replica, first, operations);

impl Block {
    /// The hash that the next block has.
    pub fn hash(&self) -> Hash {
        Hash::of(&[&self.encoded()])
    }
}
