//! Signs checkpoints and handovers, and collects the signatures of a quorum.

use super::Replica;
use crate::error::{Error, Result};
use crate::message::Message;
use crate::note::Note;
use crate::policy::Epoch;
use crate::proof::Checkpoint;
use quorate_base::{NodeId, Out, Ticket, mutant};
use quorate_engine::Engine;
use std::collections::BTreeMap;

/// The most signatures of one replica that wait for a quorum.
const KEPT: usize = 16;

/// What a note is about. A handover comes after all checkpoints of its epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Subject {
    Size(u64),
    Handover,
}

/// The signatures of one epoch.
#[derive(Default)]
pub(super) struct Signatures {
    /// The size of the newest checkpoint that a quorum has signed.
    pub signed: Option<u64>,
    /// That checkpoint, until the journal has it.
    pub unwritten: Option<Note>,
    /// For each replica, the text and the signature of its newest notes. They are checked.
    collected: BTreeMap<NodeId, BTreeMap<Subject, (String, Vec<u8>)>>,
    /// The newest note of this replica, and the write that it waits for.
    own: Option<(Subject, Note, Ticket)>,
}

impl<E: Engine> Replica<E> {
    /// Signs the applied ledger and the handover, unless that is done.
    pub(super) fn sign(&mut self, out: &mut Out<Self>) {
        let size = self.store.head.size;
        let subjects =
            [Some(Subject::Size(size)), self.successor.as_ref().map(|_| Subject::Handover)];
        for subject in subjects.into_iter().flatten() {
            let is_new = self.signatures.own.as_ref().is_none_or(|(own, ..)| *own < subject);
            let Some(key) = self.key().filter(|_| is_new && self.catch_up.is_none()).cloned()
            else {
                continue;
            };
            // The journals of a quorum can decide a block again, but a handover ends those journals.
            let (text, ticket) = match &self.successor {
                Some(next) if subject == Subject::Handover => (next.handover(), out.last_ticket()),
                _ => (self.checkpoint().to_string(), Ticket(0)),
            };
            self.signatures.own = Some((subject, Note::signed(text, [&key]), ticket));
            self.count_own(Ticket(0));
            self.repeat_signatures(out);
        }
    }

    /// Counts this replica's newest signature, if the write that it waits for is durable.
    pub(super) fn count_own(&mut self, durable: Ticket) {
        self.durable = self.durable.max(durable);
        if let Some(((subject, note, ticket), key)) = self.signatures.own.as_ref().zip(self.key())
            && *ticket <= self.durable
            && self.signatures.signed.map(Subject::Size) < Some(*subject)
        {
            let signature = note.signatures_of(key.public()).flatten().copied().collect();
            self.keep(self.id, *subject, (note.text.clone(), signature));
        }
    }

    /// Sends this replica's newest note, unless a quorum has signed it.
    pub(super) fn repeat_signatures(&self, out: &mut Out<Self>) {
        let Some((subject, note, ticket)) = &self.signatures.own else { return };
        for to in self.policy.epoch().roster.keys().keys().filter(|to| **to != self.id) {
            if self.signatures.signed.map(Subject::Size) < Some(*subject) {
                out.send_after(*ticket, *to, Message::Signed(note.clone()));
            }
        }
    }

    fn keep(&mut self, replica: NodeId, subject: Subject, signed: (String, Vec<u8>)) {
        let kept = self.signatures.collected.entry(replica).or_default();
        kept.insert(subject, signed);
        if kept.len() > KEPT {
            kept.pop_first();
        }
    }

    /// Keeps the valid signatures of a note that may be of use.
    pub(super) fn collect(&mut self, note: &Note) {
        let epoch = self.policy.epoch();
        let (subject, ledger) = match Epoch::of_handover(&note.text) {
            Some(next) if next.number == epoch.number + 1 => (Subject::Handover, next.start),
            _ => match note.text.parse::<Checkpoint>() {
                Ok(checkpoint) => (Subject::Size(checkpoint.size), checkpoint),
                Err(_) => return,
            },
        };
        let is_new = self.signatures.signed.map(Subject::Size) < Some(subject);
        if !is_new || ledger.origin != epoch.start.origin || ledger.size < epoch.start.size {
            return;
        }
        let valid = epoch.roster.keys().iter().filter_map(|(id, key)| {
            let known = self.signatures.collected.get(id).and_then(|kept| kept.get(&subject));
            let signature = note.signatures_of(key).next();
            let signature =
                signature.filter(|_| known.is_none_or(|(text, _)| *text != note.text))?;
            (key.verifies(note.text.as_bytes(), signature)
                || mutant!(LEDGER_1306_SIGNATURE_NOT_CHECKED))
            .then(|| (*id, signature.to_vec()))
        });
        for (id, signature) in valid.collect::<Vec<_>>() {
            self.keep(id, subject, (note.text.clone(), signature));
        }
    }

    /// The newest note up to `most` that a quorum has signed.
    fn agreed(&self, most: Subject) -> Option<(Subject, Note)> {
        let (all, roster) = (&self.signatures.collected, &self.policy.epoch().roster);
        let notes = all.values().flat_map(|kept| kept.range(..=most));
        let signers = |subject: Subject, text: String| {
            let signed = all.iter().filter_map(move |(id, kept)| Some((id, kept.get(&subject)?)));
            signed.filter(move |(_, signed)| signed.0 == text)
        };
        let agreed = notes.filter(|(subject, (text, _))| {
            signers(**subject, text.clone()).count() >= roster.quorum()
        });
        let (subject, (text, _)) = agreed.max_by_key(|(subject, _)| **subject)?;
        let mut note = Note::new(text.clone());
        signers(*subject, text.clone())
            .for_each(|(id, signed)| note.add(&roster.keys()[id], &signed.1));
        Some((*subject, note))
    }

    /// Publishes the newest checkpoint that a quorum has signed, and takes a handover.
    pub(super) fn accept_signed(&mut self, out: &mut Out<Self>) -> Result<()> {
        if let Some((subject, note)) = self.agreed(Subject::Size(self.store.head.size)) {
            let Checkpoint { size, root, .. } = note.text.parse()?;
            if self.store.reader().root(0..size)? != root {
                return Err(Error::Damaged(format!(
                    "the first {size} entries differ from those of a quorum"
                )));
            }
            self.store.put_checkpoint(&note)?;
            (self.signatures.signed, self.signatures.unwritten) = (Some(size), Some(note));
            self.signatures
                .collected
                .values_mut()
                .for_each(|kept| kept.retain(|it, _| *it > subject));
        }
        self.waiting.answer(self.signatures.signed, out);
        if let Some((Subject::Handover, note)) = self.agreed(Subject::Handover) {
            self.policy.extend(note)?;
            self.unbegun = Some(Vec::new());
            (self.order, self.catch_up, self.successor, self.waiting.submitted) =
                (None, None, None, None);
            self.signatures =
                Signatures { unwritten: self.signatures.unwritten.take(), ..Signatures::default() };
        }
        Ok(())
    }

    /// Sends a peer the handover or the checkpoint that it lacks.
    pub(super) fn help(
        &self,
        to: NodeId,
        epoch: u64,
        signed: Option<u64>,
        out: &mut Out<Self>,
    ) -> Result<()> {
        if let Some(handover) = self.policy.handover(epoch) {
            out.send(to, Message::Signed(handover.clone()));
        } else if epoch > self.policy.epoch().number {
            // The peers that this replica knows may be gone.
            out.send(to, self.status());
        } else if signed < self.signatures.signed {
            out.send(to, Message::Signed(self.store.reader().checkpoint()?.0.clone()));
        }
        Ok(())
    }
}
