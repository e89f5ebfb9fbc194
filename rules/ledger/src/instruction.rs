//! What an operator tells its own replica. The key of that replica signs it, because whoever controls the users of a
//! cluster must not control its ledgers.
//!
//! ```text
//! quorate-ledger v1 instruction
//! origin audit/HEX
//! epoch 0
//! nonce HASH
//! replica ID KEY                 one line for each replica of the approved roster; none to erase the replica
//! ```

use crate::error::{Error, Result, invalid};
use crate::policy::{Roster, field};
use crate::proof::decimal;
use crate::tree::Hash;
use std::fmt;
use std::str::FromStr;

const INSTRUCTION: &str = "quorate-ledger v1 instruction\n";

/// An instruction for one replica.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Instruction {
    /// The ledger.
    pub origin: String,
    /// The epoch in which it counts.
    pub epoch: u64,
    /// Random bytes. An approval that is repeated has no effect.
    pub nonce: [u8; 32],
    /// The roster that the replica approves for the next epoch; `None` if it shall erase its data.
    pub roster: Option<Roster>,
}

impl Instruction {
    /// An instruction with these fields.
    pub fn new(origin: &str, epoch: u64, nonce: [u8; 32], roster: Option<Roster>) -> Instruction {
        Instruction { origin: origin.to_owned(), epoch, nonce, roster }
    }
}

impl fmt::Display for Instruction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Instruction { origin, epoch, nonce, roster } = self;
        write!(f, "{INSTRUCTION}origin {origin}\nepoch {epoch}\nnonce {}\n", Hash(*nonce))?;
        roster.iter().try_for_each(|roster| roster.fmt(f))
    }
}

impl FromStr for Instruction {
    type Err = Error;

    fn from_str(text: &str) -> Result<Instruction> {
        let mut rest = text.strip_prefix(INSTRUCTION).unwrap_or_default();
        let mut read = || {
            let (origin, epoch) = (field(&mut rest, "origin ")?, field(&mut rest, "epoch ")?);
            Some((origin, decimal(epoch)?, field(&mut rest, "nonce ")?.parse::<Hash>().ok()?))
        };
        let (origin, epoch, Hash(nonce)) = read().ok_or_else(|| {
            invalid!("an instruction begins with {INSTRUCTION:?}, an origin, an epoch and a nonce")
        })?;
        let roster = (!rest.is_empty()).then(|| rest.parse()).transpose()?;
        Ok(Instruction::new(origin, epoch, nonce, roster))
    }
}
