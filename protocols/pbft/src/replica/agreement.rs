//! The normal case: requests, the primary's proposals, two rounds of votes, execution (section 4.2 of the paper).

use super::{Own, Pbft, Pending};
use crate::keys::Keys;
use crate::message::{Event, Message, Refusal, Write};
use crate::slot::Slot;
use crate::statement::{Batch, Certificate, ClientRequest, Phase, Signed, Vote, digest_of};
use quorate_base::mutant::guards_sleep;
use quorate_base::{Instant, Out, mutant};

impl<K: Keys> Pbft<K> {
    /// Takes a client's request from the host. All replicas get it at once: each of them watches whether the primary orders it.
    pub(super) fn submit(&mut self, request: ClientRequest, now: Instant, out: &mut Out<Self>) {
        let ClientRequest { client, number, .. } = request;
        let overtaken = self.pending.get(&client).is_some_and(|one| one.request.number > number);
        let reason = match request.is_genuine(&self.keys) {
            false => Refusal::Forged,
            true if overtaken || self.is_old(&request) => Refusal::Old,
            true => {
                let message = Message::Request(request.clone());
                self.config.members.peers().for_each(|to| out.send(to, message.clone()));
                return self.await_execution(request, now);
            }
        };
        out.event(Event::Refused { client, number, reason });
    }

    /// True if the client's request, or a later one, was executed.
    pub(super) fn is_old(&self, request: &ClientRequest) -> bool {
        self.clients.get(&request.client).is_some_and(|last| request.number <= *last)
    }

    pub(super) fn await_execution(&mut self, request: ClientRequest, now: Instant) {
        let known = self.pending.get(&request.client);
        if known.is_none_or(|known| known.request.number < request.number) {
            let client = request.client;
            self.pending.insert(client, Pending { request, since: now, proposed: None });
        }
    }

    /// True if the current view has given the request a place.
    pub(super) fn is_proposed(&self, request: &ClientRequest) -> bool {
        self.slots.values().any(|slot| {
            let batch = slot.proposal.and_then(|digest| slot.batches.get(&digest));
            batch.is_some_and(|batch| batch.contains(request))
        })
    }

    /// True if votes for this sequence number are kept.
    fn is_open(&self, sequence: u64) -> bool {
        let stable = self.stable.statement.sequence;
        sequence > stable.min(self.executed)
            && sequence <= stable.saturating_add(self.config.window())
    }

    /// As the primary: gives the next sequence number to all requests that have none in this view.
    pub(super) fn propose(&mut self) {
        let is_used = |slot: &Slot| slot.proposal.is_some() || slot.decided.is_some();
        let used = self.slots.iter().rev().find(|(_, slot)| is_used(slot)).map_or(0, |(at, _)| *at);
        let sequence = used.max(self.executed).max(self.stable.statement.sequence) + 1;
        if !self.leads() || !self.is_open(sequence) {
            return;
        }
        let view = Some(self.view);
        let new = self.pending.values_mut().filter(|one| one.proposed != view).map(|one| {
            one.proposed = view;
            one.request.clone()
        });
        let batch: Batch = new.collect();
        if !batch.is_empty() {
            let digest = digest_of(&batch, &self.keys);
            let slot = self.slots.entry(sequence).or_default();
            slot.proposal = Some(digest);
            slot.batches.insert(digest, batch);
        }
    }

    /// Handles a proposal of the primary. The first one for a sequence number is the only one of its view.
    pub(super) fn receive_proposal(&mut self, vote: Signed<Vote>, batch: Batch) {
        let Vote { phase, view, sequence, digest } = vote.statement;
        let members = &self.config.members;
        if phase != Phase::Prepare || vote.signer != members.primary(view) {
            return;
        }
        let is_current = self.is_active && view == self.view;
        let is_free = self.slots.get(&sequence).is_none_or(|slot| slot.proposal.is_none());
        let is_new = is_current && is_free && sequence > self.stable.statement.sequence;
        if !self.is_open(sequence) || !vote.is_valid(members, &self.keys) {
            return;
        }
        self.count_vote(vote);
        let is_right =
            digest_of(&batch, &self.keys) == digest || mutant!(PBFT_523_BATCH_NOT_COMPARED);
        if is_new && is_right && batch.iter().all(|request| self.is_known(request)) {
            let slot = self.slots.entry(sequence).or_default();
            slot.proposal = Some(digest);
            slot.batches.insert(digest, batch);
        }
    }

    /// True if the client signed the request. Those that wait were checked before.
    fn is_known(&self, request: &ClientRequest) -> bool {
        let pending = self.pending.get(&request.client);
        pending.is_some_and(|pending| pending.request == *request) || request.is_genuine(&self.keys)
    }

    pub(super) fn receive_vote(&mut self, vote: Signed<Vote>) {
        let sequence = vote.statement.sequence;
        let is_new = self.slots.get(&sequence).is_none_or(|slot| slot.lacks(&vote));
        if is_new && self.is_open(sequence) && vote.is_valid(&self.config.members, &self.keys) {
            self.count_vote(vote);
        }
    }

    pub(super) fn count_vote(&mut self, vote: Signed<Vote>) {
        if self.is_open(vote.statement.sequence) {
            self.slots.entry(vote.statement.sequence).or_default().count(vote);
        }
    }

    /// Votes for the proposals of this view: first for each one, then for each one that a quorum voted for.
    pub(super) fn vote(&mut self, out: &mut Out<Self>) {
        if !self.is_active {
            return;
        }
        let (view, leads, me) = (self.view, self.leads(), self.id());
        let quorum = self.config.members.quorum();
        let mut votes = Vec::new();
        for (sequence, slot) in &mut self.slots {
            let Some(digest) = slot.proposal else { continue };
            let vote = Vote { phase: Phase::Prepare, view, sequence: *sequence, digest };
            let is_first = slot.voted.is_none_or(|it| it.view != view || it.digest == digest);
            assert!(is_first || guards_sleep(), "a second vote for {sequence} in view {view}");
            if slot.voted.is_none() {
                slot.voted = Some(vote);
                let signed = Signed::new(vote, me, &self.keys);
                let batch = slot.batches[&digest].clone();
                if !mutant!(PBFT_520_VOTE_FORGOTTEN) {
                    out.write(Write::Voted { vote: signed.clone(), batch: batch.clone() });
                }
                votes.push((out.last_ticket(), signed, leads.then_some(batch)));
            }
            if slot.prepared.as_ref().is_none_or(|proof| proof.statement.view < view)
                && let Some(proof) = slot.certificate(vote, quorum)
            {
                let ticket = out.write(Write::Prepared(proof.clone()));
                slot.prepared = Some(proof);
                let vote = Vote { phase: Phase::Commit, ..vote };
                votes.push((ticket, Signed::new(vote, me, &self.keys), None));
            }
        }
        for (ticket, vote, batch) in votes {
            let message = match (vote.statement.phase, batch) {
                (Phase::Commit, _) => Message::Commit(vote.clone()),
                (Phase::Prepare, None) => Message::Prepare(vote.clone()),
                (Phase::Prepare, Some(batch)) => Message::PrePrepare { vote: vote.clone(), batch },
            };
            let peers = self.config.members.peers();
            peers.for_each(|to| out.send_after(ticket, to, message.clone()));
            if mutant!(PBFT_527_OWN_VOTE_BEFORE_DISK) {
                self.count_vote(vote);
            } else {
                self.storing.push_back((ticket, Own::Vote(vote)));
            }
        }
    }

    /// Handles a decision that another replica passes on.
    pub(super) fn receive_decision(&mut self, proof: Certificate<Vote>, batch: Batch) {
        let Vote { phase, sequence, digest, .. } = proof.statement;
        let is_known = self.slots.get(&sequence).is_some_and(|slot| slot.decision().is_some());
        let is_new = !is_known && self.is_open(sequence) && sequence > self.executed;
        if is_new
            && phase == Phase::Commit
            && digest_of(&batch, &self.keys) == digest
            && proof.is_valid(&self.config.members, &self.keys)
        {
            let slot = self.slots.entry(sequence).or_default();
            slot.decided = Some(proof);
            slot.batches.insert(digest, batch);
        }
    }

    /// Executes decided batches in order, as far as there is no gap.
    pub(super) fn execute(&mut self, now: Instant, out: &mut Out<Self>) {
        while !self.lacks_state {
            let sequence = self.executed + 1;
            let Some(slot) = self.slots.get_mut(&sequence) else { return };
            slot.decide(self.config.members.quorum());
            let Some((proof, batch)) = slot.decision() else { return };
            let Vote { phase, sequence: decided, .. } = proof.statement;
            assert_eq!(
                (phase, decided),
                (Phase::Commit, sequence),
                "the proof is of another decision"
            );
            let (view, batch) = (proof.statement.view, batch.clone());
            if !self.is_active && mutant!(PBFT_528_OLD_VIEW_AGAIN) {
                (self.view, self.is_active) = (view, true);
            }
            self.executed = sequence;
            for request in batch.iter() {
                self.execute_request(sequence, request, now, out);
            }
            if sequence.is_multiple_of(self.config.checkpoint_every) {
                self.awaited.insert(sequence, self.clients.clone());
                out.event(Event::Checkpoint { sequence });
            }
            self.forget_old();
        }
    }

    fn execute_request(
        &mut self,
        sequence: u64,
        request: &ClientRequest,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        if self.is_old(request) && !mutant!(PBFT_524_EXECUTED_TWICE) {
            return;
        }
        self.clients.insert(request.client, request.number);
        self.pending
            .retain(|client, one| *client != request.client || one.request.number > request.number);
        out.event(Event::Executed { sequence, request: request.clone() });
        if std::mem::take(&mut self.failures) > 0 {
            // The primary works, so all waits become short again, and begin again.
            self.pending.values_mut().for_each(|one| one.since = now);
        }
    }
}
