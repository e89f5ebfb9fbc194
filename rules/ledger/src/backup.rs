//! The records of a backup, and the state that is restored from them.
//!
//! A record begins with a key of 8 bytes. Each entry is a record, with its index as the key. The last record has the
//! greatest key, the policy, and the checkpoint of all entries. So an increment has little but the new entries.

use crate::block::{Block, MAX_APPEND_BYTES, Operation};
use crate::error::{Result, invalid};
use crate::note::Note;
use crate::policy::{Founding, Policy};
use crate::store::{Head, Store};
use crate::wire::Wire as _;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_engine::Engine;

/// The bytes of the key of a record.
pub const KEY_BYTES: usize = 8;

/// The record of an entry.
pub fn record(index: u64, entry: &[u8]) -> Bytes {
    [&index.to_be_bytes(), entry].concat().into()
}

/// The last record of a backup, which has the policy and the checkpoint.
pub fn last_record(policy: Policy, checkpoint: Note) -> Bytes {
    record(u64::MAX, &(policy, checkpoint).encoded())
}

/// Fills an empty engine with the entries of a backup. Equal records give equal blocks.
pub struct Importer<E: Engine> {
    store: Store<E>,
    entries: Vec<Bytes>,
    bytes: usize,
    founding: Option<Founding>,
}

impl<E: Engine> Importer<E> {
    /// Begins with an empty engine.
    ///
    /// # Errors
    /// The engine fails.
    pub fn new(engine: E) -> Result<Importer<E>> {
        Ok(Importer { store: Store::open(engine)?, entries: Vec::new(), bytes: 0, founding: None })
    }

    /// Takes the next record.
    ///
    /// # Errors
    /// The engine fails, or the entries are not those of a signed checkpoint.
    pub fn push(&mut self, record: &Bytes) -> Result<()> {
        let (key, _) =
            record.split_first_chunk().ok_or_else(|| invalid!("a record is too short"))?;
        let (is_last, value) = (*key == [0xff; KEY_BYTES], record.slice(KEY_BYTES..));
        self.bytes += value.len() + 4;
        if is_last || self.bytes > MAX_APPEND_BYTES {
            self.end_block()?;
            self.bytes = value.len() + 4;
        }
        if !is_last {
            self.entries.push(value);
            self.founding = None;
            return Ok(());
        }
        let unreadable = |_| invalid!("the policy of a ledger cannot be read");
        let (policy, note) = <(Policy, Note)>::decoded(&value).map_err(unreadable)?;
        let (checkpoint, Head { blocks, hash, size, .. }) = (policy.check(&note)?, self.store.head);
        if (checkpoint.size, checkpoint.root) != (size, self.store.root()) {
            return Err(invalid!("the entries are not those that {} has signed", policy.origin()));
        }
        let mut founding = policy.founding().clone();
        founding.continues.push(checkpoint.origin);
        founding.past = [(blocks, hash), (size, checkpoint.root)];
        self.founding = Some(founding);
        Ok(())
    }

    fn end_block(&mut self) -> Result<()> {
        let (Head { blocks, hash: previous, size: first, .. }, entries) =
            (self.store.head, std::mem::take(&mut self.entries));
        if !entries.is_empty() {
            let nonce = u128::from(first).to_be_bytes();
            let operations = vec![Operation::Append { nonce, entries }];
            let (number, place, replica) = (blocks + 1, (0, 0), NodeId(0));
            let block = Block { number, previous, place, replica, first, operations };
            self.store.put(&block);
            self.store.apply(&block)?;
        }
        self.store.publish()
    }

    /// Returns the engine, the number of entries, and the beginning of the ledger that continues them. That needs a new
    /// nonce and founders.
    ///
    /// # Errors
    /// The last record is missing.
    pub fn finish(self) -> Result<(E, u64, Founding)> {
        let founding = self.founding.ok_or_else(|| invalid!("a ledger lacks its checkpoint"))?;
        Ok((self.store.engine, self.store.head.size, founding))
    }
}
