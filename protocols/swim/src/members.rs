//! What a node knows about the other members.

use crate::message::{Claim, State, Update};
use quorate_base::{NodeId, mutant};
use std::collections::BTreeMap;

/// A node repeats an update in this many messages, times the logarithm of the members.
const REPEATS: u32 = 3;
/// A suspected member has this many periods to refute that, times the logarithm of the members.
const TIME_TO_REFUTE: u32 = 2;
/// The most updates in one message, except in a table: 17 bytes for each fit into one datagram.
const MOST_UPDATES: usize = 60;
/// The number of periods after which a member that is dead or left is forgotten.
pub(crate) const FORGET_AFTER: u64 = 1_000;
/// The most members that are dead or left: beyond, the oldest is forgotten earlier.
pub(crate) const MOST_DEAD: usize = 1_000;

/// A member, as far as a node knows.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Member {
    claim: Claim,
    /// The period of this node in which it learned the claim.
    since: u64,
    /// The number of messages that carried the claim.
    told: u32,
}

/// All members but the node itself.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Members {
    known: BTreeMap<NodeId, Member>,
}

impl Members {
    pub(crate) fn claim(&self, member: NodeId) -> Option<Claim> {
        self.known.get(&member).map(|known| known.claim)
    }

    pub(crate) fn remove(&mut self, member: NodeId) {
        self.known.remove(&member);
    }

    /// All claims, by member.
    pub(crate) fn all(&self) -> impl Iterator<Item = Update> {
        self.known.iter().map(|(member, known)| Update { member: *member, claim: known.claim })
    }

    /// True for a member that is alive or suspected.
    pub(crate) fn runs(&self, member: NodeId) -> bool {
        self.claim(member).is_some_and(|claim| claim.state <= State::Suspect)
    }

    /// The members that are alive or suspected.
    pub(crate) fn running(&self) -> impl Iterator<Item = NodeId> {
        let running = self.known.iter().filter(|(_, known)| known.claim.state <= State::Suspect);
        running.map(|(member, _)| *member)
    }

    /// The logarithm of the number of nodes, rounded up. News needs about so many periods to reach all.
    fn logarithm(&self) -> u32 {
        usize::BITS - self.running().count().leading_zeros()
    }

    /// The number of messages in which a node repeats an update.
    pub(crate) fn repeats(&self) -> u32 {
        REPEATS * self.logarithm()
    }

    /// Learns a claim. False when it is not new.
    pub(crate) fn learn(&mut self, update: Update, period: u64) -> bool {
        let Update { member, claim } = update;
        let (mut since, told) = (period, 0);
        let is_new = match self.known.get(&member) {
            // A member that is dead or left may be forgotten here and not yet elsewhere. It must not return from there.
            None => claim.state == State::Alive || mutant!(SWIM_595_FORGOTTEN_MEMBERS_RETURN),
            Some(known) => {
                if mutant!(SWIM_594_OLD_SUSPICION_GOES_ON) && known.claim.state == State::Suspect {
                    since = known.since;
                }
                let revives = claim.state == State::Alive
                    && claim.incarnation == known.claim.incarnation
                    && mutant!(SWIM_586_OLD_INCARNATION_REVIVES);
                claim > known.claim || (revives && claim != known.claim)
            }
        };
        if is_new {
            self.known.insert(member, Member { claim, since, told });
        }
        is_new
    }

    /// The suspected members whose time to refute is over.
    pub(crate) fn overdue(&self, period: u64) -> Vec<Update> {
        let time = u64::from(TIME_TO_REFUTE * self.logarithm());
        let is_overdue =
            |known: &Member| known.claim.state == State::Suspect && period - known.since >= time;
        let overdue = self.known.iter().filter(|(_, known)| is_overdue(known));
        let dead = |known: &Member| Claim { state: State::Dead, ..known.claim };
        overdue.map(|(member, known)| Update { member: *member, claim: dead(known) }).collect()
    }

    /// Forgets members that have been dead for long, so that memory is bounded by the members that run.
    pub(crate) fn forget(&mut self, period: u64) {
        let kept = if mutant!(SWIM_596_LEFT_MEMBERS_STAY) { State::Left } else { State::Alive };
        let is_over =
            |known: &Member| known.claim.state > State::Suspect && known.claim.state != kept;
        self.known.retain(|_, known| !is_over(known) || period - known.since < FORGET_AFTER);
        let gone = self.known.iter().filter(|(_, known)| is_over(known));
        let mut gone: Vec<(u64, NodeId)> = gone.map(|(id, known)| (known.since, *id)).collect();
        if let Some(surplus @ 1..) = gone.len().checked_sub(MOST_DEAD) {
            gone.sort_unstable();
            for (_, member) in &gone[..surplus] {
                self.known.remove(member);
            }
        }
    }

    /// The updates for a message: what the receiver must refute, and then what was told least often.
    pub(crate) fn updates_for(&mut self, receiver: NodeId) -> Vec<Update> {
        let limit = self.repeats();
        let accused = self.claim(receiver).filter(|claim| claim.state != State::Alive);
        let mut updates: Vec<Update> =
            accused.map(|claim| Update { member: receiver, claim }).into_iter().collect();
        let is_news = |known: &Member| known.told < limit || mutant!(SWIM_599_NEWS_NEVER_ENDS);
        let others = self.known.iter_mut().filter(|(member, _)| **member != receiver);
        let mut news: Vec<_> = others.filter(|(_, known)| is_news(known)).collect();
        news.sort_by_key(|(_, known)| known.told);
        for (member, known) in news.into_iter().take(MOST_UPDATES - updates.len()) {
            known.told += 1;
            updates.push(Update { member: *member, claim: known.claim });
        }
        updates
    }
}
