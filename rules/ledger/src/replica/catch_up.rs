//! Fetches the blocks that a replica lacks: backwards from a hash that a quorum has signed. Then it applies them.

use super::{RESEND, Replica};
use crate::block::{Block, Operation};
use crate::error::{Error, Result};
use crate::message::{Message, Write};
use crate::tree::Hash;
use quorate_base::{Instant, NodeId, Out, mutant};
use quorate_engine::Engine;
use std::ops::RangeInclusive;

/// A message with blocks ends after this many bytes.
const PAGE_BYTES: usize = 1 << 20;
/// The most blocks that one turn reads from the engine, and the most of one message.
const TURN_BLOCKS: usize = 256;

pub(super) struct CatchUp {
    /// The number of the last block that is needed.
    last: u64,
    /// The number and the hash of the next block to fetch. All later ones are stored.
    wanted: (u64, Hash),
    /// The peer that is asked next, if it has just helped. Otherwise the peers take turns.
    helper: Option<NodeId>,
    turn: usize,
    pub due: Instant,
}

impl<E: Engine> Replica<E> {
    /// Makes sure that the ledger gets the block with this number and hash.
    pub(super) fn reach(&mut self, (number, hash): (u64, Hash)) -> Result<()> {
        if number > self.store.head.blocks {
            let turn = self.id.0 as usize % 64;
            self.catch_up = Some(CatchUp {
                last: number,
                wanted: (number, hash),
                helper: None,
                turn,
                due: Instant(0),
            });
        } else if self.store.reader().block(number)?.is_some_and(|own| own.hash() != hash) {
            return Err(Error::Damaged(format!("block {number} differs from that of a quorum")));
        }
        Ok(())
    }

    pub(super) fn send_blocks(
        &self,
        to: NodeId,
        numbers: RangeInclusive<u64>,
        out: &mut Out<Self>,
    ) -> Result<()> {
        let (mut blocks, mut bytes) = (Vec::new(), 0);
        for number in numbers.rev().take(TURN_BLOCKS) {
            let Some(block) = self.store.reader().block(number)?.filter(|_| bytes < PAGE_BYTES)
            else {
                break;
            };
            bytes += block.operations.iter().map(Operation::bytes).sum::<usize>();
            blocks.push(block);
        }
        if !blocks.is_empty() {
            out.send(to, Message::Blocks(blocks));
        }
        Ok(())
    }

    pub(super) fn receive_blocks(&mut self, from: NodeId, blocks: Vec<Block>, out: &mut Out<Self>) {
        let Some(catch_up) = &mut self.catch_up else { return };
        let mut bytes = 0;
        for block in blocks {
            let (number, hash) = catch_up.wanted;
            if number == block.number
                && number > self.store.head.blocks
                && (block.hash() == hash || mutant!(LEDGER_1305_BLOCK_NOT_CHECKED))
            {
                bytes += block.operations.iter().map(Operation::bytes).sum::<usize>()
                    + PAGE_BYTES / TURN_BLOCKS;
                (catch_up.wanted, catch_up.due) = ((number - 1, block.previous), Instant(0));
                self.store.put(&block);
                out.write(Write::Block(block));
            }
        }
        // A peer that sends little at a time could make this last for long.
        if bytes >= PAGE_BYTES {
            catch_up.helper = Some(from);
        }
    }

    /// Asks for the next blocks, or applies some of them once all are stored.
    pub(super) fn go_on_catching_up(&mut self, now: Instant, out: &mut Out<Self>) -> Result<()> {
        if self.catch_up.as_ref().is_none_or(|it| now < it.due) {
            return Ok(());
        }
        let (peers, catch_up) = (self.peers(), self.catch_up.as_mut().expect("it is due"));
        catch_up.due = now;
        for _ in 0..TURN_BLOCKS {
            let (first, last) = (self.store.head.blocks + 1, catch_up.wanted.0);
            if first > catch_up.last {
                self.catch_up = None;
                return self.find_successor();
            }
            // An attempt before a restart may have stored blocks.
            match self.store.reader().block(first.max(last))? {
                Some(block) if first <= last => catch_up.wanted = (last - 1, block.previous),
                Some(block) => self.store.apply(&block)?,
                None => {
                    catch_up.turn += 1;
                    let to = catch_up.helper.take().unwrap_or(peers[catch_up.turn % peers.len()]);
                    out.send(to, Message::Fetch { first, last });
                    catch_up.due = now + RESEND;
                    break;
                }
            }
        }
        Ok(())
    }
}
