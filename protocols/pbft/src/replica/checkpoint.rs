//! Checkpoints: the states of the replicas are compared, and what came before a common one is forgotten (section 4.3 of the paper).

use super::{Own, Pbft};
use crate::keys::Keys;
use crate::message::{Event, Message, Write};
use crate::statement::{Certificate, Checkpoint, Signed, State, certify};
use quorate_base::{Out, mutant};

impl<K: Keys> Pbft<K> {
    /// The host reports its state. Only after it is on disk, this replica signs its digest.
    pub(super) fn host_reports(
        &mut self,
        sequence: u64,
        application: Vec<u8>,
        out: &mut Out<Self>,
    ) {
        let Some(clients) = self.awaited.remove(&sequence) else { return };
        let stable = self.stable.statement;
        if sequence < stable.sequence {
            return;
        }
        let state = State { sequence, clients, application };
        let checkpoint = state.checkpoint(&self.keys);
        if sequence == stable.sequence && checkpoint != stable {
            return self.diverge(out);
        }
        let ticket = out.write(Write::State(state.clone()));
        self.states.insert(sequence, state);
        if sequence > stable.sequence {
            let signed = Signed::new(checkpoint, self.id(), &self.keys);
            self.broadcast(&Message::Checkpoint(signed.clone()), out);
            self.storing.push_back((ticket, Own::Checkpoint(signed)));
        }
    }

    /// The state of this replica differs from that of a quorum. It executes nothing until it gets theirs.
    fn diverge(&mut self, out: &mut Out<Self>) {
        self.lacks_state = true;
        self.awaited.clear();
        self.states.clear();
        out.event(Event::Diverged { sequence: self.stable.statement.sequence });
    }

    pub(super) fn receive_checkpoint(&mut self, signed: Signed<Checkpoint>, out: &mut Out<Self>) {
        let Checkpoint { sequence, .. } = signed.statement;
        let stable = self.stable.statement.sequence;
        let is_open = sequence > stable
            && sequence <= stable.saturating_add(self.config.window())
            && sequence.is_multiple_of(self.config.checkpoint_every);
        let is_new = !self.checkpoints.contains_key(&(sequence, signed.signer));
        if is_open && is_new && signed.is_valid(&self.config.members, &self.keys) {
            self.count_checkpoint(signed, out);
        }
    }

    pub(super) fn count_checkpoint(&mut self, signed: Signed<Checkpoint>, out: &mut Out<Self>) {
        let checkpoint = signed.statement;
        let sequence = checkpoint.sequence;
        if sequence <= self.stable.statement.sequence {
            return;
        }
        self.checkpoints.insert((sequence, signed.signer), signed);
        let all = self.checkpoints.range((sequence, quorate_base::NodeId(0))..);
        let same = all.take_while(|((at, _), _)| *at == sequence).map(|(_, signed)| signed);
        let quorum = self.config.members.quorum();
        let proof = match mutant!(PBFT_529_STATES_NOT_COMPARED) {
            true => same.clone().count().ge(&quorum).then(|| Certificate {
                statement: checkpoint,
                signatures: same.map(|signed| (signed.signer, signed.signature)).collect(),
            }),
            false => certify(checkpoint, same, quorum),
        };
        if let Some(proof) = proof {
            self.stabilize(proof, out);
        }
    }

    /// A checkpoint is stable: nobody needs the messages before it any more.
    pub(super) fn stabilize(&mut self, proof: Certificate<Checkpoint>, out: &mut Out<Self>) {
        let checkpoint = proof.statement;
        if checkpoint.sequence <= self.stable.statement.sequence {
            return;
        }
        out.write(Write::Stable(proof.clone()));
        self.stable = proof;
        let own = self.states.get(&checkpoint.sequence);
        let differs = own.is_some_and(|state| state.checkpoint(&self.keys) != checkpoint);
        if differs && !mutant!(PBFT_529_STATES_NOT_COMPARED) {
            self.diverge(out);
        }
        self.forget_old();
    }

    /// Forgets everything before the stable checkpoint. Batches that this replica has not executed yet stay.
    pub(super) fn forget_old(&mut self) {
        let stable = self.stable.statement.sequence;
        let before = stable.min(self.executed);
        if self.slots.first_key_value().is_some_and(|(sequence, _)| *sequence <= before) {
            self.slots = self.slots.split_off(&(before + 1));
        }
        self.checkpoints.retain(|(sequence, _), _| *sequence > stable);
        self.states.retain(|sequence, _| *sequence >= stable);
    }

    /// Handles a stable checkpoint of another replica, which may come with its state.
    pub(super) fn receive_stable(
        &mut self,
        proof: Certificate<Checkpoint>,
        state: Option<State>,
        out: &mut Out<Self>,
    ) {
        let checkpoint = proof.statement;
        let stable = self.stable.statement.sequence;
        let is_behind = self.lacks_state || self.executed < checkpoint.sequence;
        let state = state.filter(|state| is_behind && state.checkpoint(&self.keys) == checkpoint);
        let is_useful = checkpoint.sequence > stable || state.is_some();
        if !is_useful
            || checkpoint.sequence < stable
            || !proof.is_valid(&self.config.members, &self.keys)
        {
            return;
        }
        if let Some(state) = state {
            self.restore(state, out);
        }
        self.stabilize(proof, out);
    }

    fn restore(&mut self, state: State, out: &mut Out<Self>) {
        let stable = self.stable.statement.sequence;
        assert!(state.sequence >= stable, "the restored state is older than checkpoint {stable}");
        out.write(Write::State(state.clone()));
        self.lacks_state = false;
        self.executed = state.sequence;
        if !mutant!(PBFT_530_CLIENTS_NOT_RESTORED) {
            self.clients = state.clients.clone();
        }
        self.awaited.clear();
        let clients = &self.clients;
        self.pending.retain(|client, one| {
            clients.get(client).is_none_or(|last| one.request.number > *last)
        });
        out.event(Event::Restored {
            sequence: state.sequence,
            application: state.application.clone(),
        });
        self.states.insert(state.sequence, state);
        self.forget_old();
    }

    /// Tells the host after a start with which state it begins.
    pub(super) fn announce_state(&self, out: &mut Out<Self>) {
        if let Some(state) = self.states.get(&self.stable.statement.sequence) {
            let (sequence, application) = (state.sequence, state.application.clone());
            out.event(Event::Restored { sequence, application });
        }
    }
}
