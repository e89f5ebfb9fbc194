//! Changes what a correct replica sends, so that it lies with its own keys. Simulations and `quorate chaos` use it.

use crate::block::Operation;
use crate::message::Message;
use crate::note::{Note, PrivateKey};
use crate::policy::Policy;
use crate::replica::order::EpochKeys;
use crate::tree::Hash;
use crate::wire::Wire as _;
use quorate_base::{Dice, NodeId};
use quorate_pbft::{self as pbft, Certificate, ClientRequest, Keys as _, Signed, ViewChange, Vote};

/// The number of earlier messages that a liar can send again.
const REMEMBERED: usize = 64;

/// A replica that lies in one way for a while, and then in another one.
pub struct Liar {
    id: NodeId,
    dice: Dice,
    way: u64,
    /// The replicas whose ids have this bit hear other things than the rest.
    bit: u64,
    earlier: Vec<Vec<u8>>,
}

impl Liar {
    /// The liar in the replica with this id.
    pub fn new(id: NodeId, mut dice: Dice) -> Liar {
        Liar { id, way: dice.below(6), dice, bit: 1, earlier: Vec::new() }
    }

    /// What is sent instead of a message. `key` is the one that the roster has for this replica.
    pub fn lie(
        &mut self,
        policy: &Policy,
        key: &PrivateKey,
        to: NodeId,
        message: Message,
    ) -> Option<Vec<u8>> {
        if self.dice.below(200) == 0 {
            (self.way, self.bit) = (self.dice.below(6), 1 << self.dice.below(3));
        }
        let (is_other, keys) = (to.0 & self.bit != 0, EpochKeys::new(key.clone(), policy.epoch()));
        let mut bytes = match (self.way, message) {
            (0, _) => return None,
            (1, Message::Order { .. } | Message::Signed(_)) if is_other => return None,
            (_, Message::Blocks(mut blocks)) => {
                blocks[0].operations = vec![invented([0; 16])];
                Message::Blocks(blocks)
            }
            (2 | 3, Message::Order { epoch, message }) if is_other => {
                Message::Order { epoch, message: self.contradict(message, &keys) }
            }
            (2..5, Message::Signed(note)) => Message::Signed(self.forge(&note, key)?),
            (_, message) => message,
        }
        .encode();
        let (at, old) = (self.dice.below(bytes.len() as u64), self.dice.below(REMEMBERED as u64));
        match (
            self.dice.below(if self.way == 4 { 4 } else { 32 }),
            self.earlier.get_mut(old as usize),
        ) {
            (0, _) => bytes[at as usize] ^= 1 << self.dice.below(8),
            (1, Some(old)) => std::mem::swap(old, &mut bytes),
            (_, Some(_)) => {}
            (_, None) => self.earlier.push(bytes.clone()),
        }
        Some(bytes)
    }

    /// The same kind of message with another content, validly signed.
    fn contradict(&mut self, message: pbft::Message, keys: &EpochKeys) -> pbft::Message {
        let other = |vote: Signed<Vote>, digest| {
            Signed::new(Vote { digest, ..vote.statement }, self.id, keys)
        };
        // Every false proposal is for this batch, so that two liars vote alike.
        let operations = vec![invented([1; 16])].encoded();
        let batch: pbft::Batch = match self.way {
            2 => [].into(),
            // The request is in the name of another replica.
            _ => [ClientRequest::new(!self.id.0, 1, operations, |it| keys.sign(it))].into(),
        };
        let digest = pbft::digest_of(&batch, keys);
        match message {
            pbft::Message::PrePrepare { vote, .. } => {
                pbft::Message::PrePrepare { vote: other(vote, digest), batch }
            }
            pbft::Message::Prepare(vote) => pbft::Message::Prepare(other(vote, digest)),
            pbft::Message::Commit(vote) => pbft::Message::Commit(other(vote, digest)),
            pbft::Message::Decided { proof, .. } => {
                let statement = Vote { digest, ..proof.statement };
                pbft::Message::Decided { proof: Certificate { statement, ..proof }, batch }
            }
            // It hides what it has prepared, and names a view that is over or far ahead.
            pbft::Message::ViewChange { change, .. } => {
                let view = (change.statement.view + self.dice.below(4)).saturating_sub(1);
                let change = ViewChange { view, prepared: Vec::new(), ..change.statement };
                pbft::Message::ViewChange {
                    change: Signed::new(change, self.id, keys),
                    batches: Vec::new(),
                }
            }
            message => message,
        }
    }

    /// A signature for another root, or that signature under the true text.
    fn forge(&mut self, note: &Note, key: &PrivateKey) -> Option<Note> {
        let mut lines = note.text.lines();
        let text = format!("{}\n{}\n{}\n", lines.next()?, lines.next()?, Hash::default());
        let mut forged = Note::signed(text, [key]);
        if self.dice.chance(500_000) {
            forged.text.clone_from(&note.text);
        }
        Some(forged)
    }
}

fn invented(nonce: [u8; 16]) -> Operation {
    Operation::Append { nonce, entries: vec!["forged".into()] }
}
