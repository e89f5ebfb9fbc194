//! One replica: its state, its start, and the distribution of inputs.

mod catch_up;
pub(crate) mod order;
mod signatures;
mod waiting;

use crate::error::{Error, Result, invalid};
use crate::message::{Event, Message, Request, Write};
use crate::note::PrivateKey;
use crate::policy::{Epoch, Policy};
use crate::store::Store;
use catch_up::CatchUp;
use order::Order;
use quorate_base::{Input, Instant, NodeId, Out, Protocol, Ticket, mutant};
use quorate_engine::Engine;
use quorate_pbft as pbft;
use signatures::Signatures;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use waiting::Waiting;

/// The time after which a replica says again what it has and what it lacks.
const RESEND: Duration = Duration::from_millis(200);

/// A replica of a ledger. See the crate's documentation.
///
/// Each turn [publishes](Replica::published) the ledger. Once the engine has synced the mark of a turn with a
/// [summary](Write::Summary), the host may drop all writes before that summary.
pub struct Replica<E: Engine> {
    id: NodeId,
    keys: Vec<PrivateKey>,
    policy: Policy,
    store: Store<E>,
    /// The PBFT of the epoch, if this replica is in its roster.
    order: Option<Order>,
    /// The next epoch, once a quorum has approved it.
    successor: Option<Epoch>,
    catch_up: Option<CatchUp>,
    signatures: Signatures,
    waiting: Waiting,
    /// The writes of PBFT from which the epoch must begin; `None` once it has begun.
    unbegun: Option<Vec<pbft::Write>>,
    /// When each peer has last had an answer to a status of PBFT.
    helped: BTreeMap<NodeId, Instant>,
    /// The peers to which blocks were sent in this turn. Each gets one page.
    served: BTreeSet<NodeId>,
    /// The host has asked for a sync in this turn.
    syncs: bool,
    durable: Ticket,
    resend_at: Instant,
    stopped: Option<Error>,
}

impl<E: Engine> Replica<E> {
    /// Starts a replica from its engine and its journal. It takes part in each epoch whose roster has one of its keys.
    /// A stored policy counts if it has more epochs than `policy`.
    ///
    /// # Errors
    /// The engine cannot be read, or has another ledger.
    pub fn new(
        id: NodeId,
        keys: Vec<PrivateKey>,
        mut policy: Policy,
        engine: E,
        journal: &[Write],
    ) -> Result<Replica<E>> {
        let mut store = Store::open(engine)?;
        let (mut policies, mut writes, mut epoch) =
            (Vec::from_iter(store.reader().policy()?), Vec::new(), 0);
        let (head, founders) = (store.head, &policy.epochs()[0]);
        if policies.is_empty() && head.blocks > 0 && (head.blocks, head.hash) != founders.blocks {
            return Err(invalid!("{} does not continue the restored entries", policy.origin()));
        }
        let mut signed = None;
        for write in journal {
            match write {
                Write::Signed(note) => signed = Some(note),
                Write::Block(block) if block.number > store.head.blocks => store.put(block),
                Write::Block(_) => {}
                Write::Order(write) => writes.push(write.clone()),
                Write::Summary { policy, writes: all } => {
                    policies.push(policy.clone());
                    (writes, epoch) = (all.clone(), policy.epoch().number);
                }
            }
        }
        policies.iter().try_for_each(|stored| policy.follow(stored))?;
        while let Some(block) = store.reader().block(store.head.blocks + 1)? {
            store.apply(&block)?;
        }
        signed.map_or(Ok(()), |note| store.put_checkpoint(note))?;
        writes.retain(|_| epoch == policy.epoch().number);
        Ok(Replica {
            id,
            keys,
            unbegun: Some(writes),
            policy,
            store,
            order: None,
            successor: None,
            catch_up: None,
            signatures: Signatures::default(),
            waiting: Waiting::default(),
            helped: BTreeMap::new(),
            served: BTreeSet::new(),
            syncs: false,
            durable: Ticket(0),
            resend_at: Instant(0),
            stopped: None,
        })
    }

    /// The engine.
    pub fn engine(&self) -> &E {
        &self.store.engine
    }

    /// The ledger after the last turn, for a [`Reader`](crate::Reader), and its mark in the engine.
    pub fn published(&self) -> (&E::View, u64) {
        (&self.store.view, self.store.mark)
    }

    /// The policy up to the present epoch.
    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// The view of PBFT and its primary, while this replica is in the roster.
    pub fn view(&self) -> Option<(u64, NodeId)> {
        self.order.as_ref().map(|order| (order.pbft.view(), order.pbft.primary()))
    }

    /// True while the roster has a key for this replica that it was not given. It then waits for [`Request::Key`], or
    /// for the next epoch.
    pub fn lacks_key(&self) -> bool {
        self.policy.epoch().roster.keys().contains_key(&self.id) && self.key().is_none()
    }

    fn summarize(&self, out: &mut Out<Self>) {
        let running = || self.order.as_ref().map(|order| order.pbft.journal());
        let writes = self.unbegun.clone().or_else(running).unwrap_or_default();
        out.write(Write::Summary { policy: self.policy.clone(), writes });
    }

    /// The key that the roster has for this replica.
    pub fn key(&self) -> Option<&PrivateKey> {
        let public = self.policy.epoch().roster.keys().get(&self.id)?;
        self.keys.iter().find(|key| key.public() == public)
    }

    fn status(&self) -> Message {
        Message::Status { epoch: self.policy.epoch().number, signed: self.signatures.signed }
    }

    /// The other replicas of this epoch and of the one before it, which may have the only copies of some blocks.
    fn peers(&self) -> Vec<NodeId> {
        let rosters = self.policy.epochs().iter().rev().take(2).map(|epoch| epoch.roster.keys());
        let mut peers: Vec<_> = rosters.flat_map(BTreeMap::keys).copied().collect();
        peers.sort_unstable();
        peers.dedup();
        peers.retain(|peer| *peer != self.id);
        peers
    }

    /// Begins the newest epoch of the policy, unless it has begun.
    fn begin(&mut self, now: Instant, out: &mut Out<Self>) -> Result<()> {
        if self.unbegun.is_none() {
            return Ok(());
        }
        if self.lacks_key() {
            self.waiting.abandon(out);
            return Ok(());
        }
        self.summarize(out);
        self.store.put_policy(&self.policy);
        let (epoch, writes) = (self.policy.epoch(), self.unbegun.take().unwrap_or_default());
        self.order = self.key().map(|key| Order::new(self.id, key.clone(), epoch, &writes, now));
        if self.order.is_some() {
            self.reach(epoch.blocks)?;
        } else {
            self.waiting.abandon(out);
        }
        self.resend_at = now;
        self.find_successor()
    }

    fn receive(
        &mut self,
        from: NodeId,
        message: Message,
        now: Instant,
        out: &mut Out<Self>,
    ) -> Result<()> {
        match message {
            Message::Order { epoch, message } if epoch == self.policy.epoch().number => {
                // The answer to a status can be large, so a peer gets few of them.
                if matches!(message, pbft::Message::Status { .. }) {
                    if self.helped.get(&from).is_some_and(|at| now.since(*at) < RESEND / 2) {
                        return Ok(());
                    }
                    self.helped.insert(from, now);
                }
                if order::is_within_limits(&message) {
                    self.step_order(Some(Input::Received { from, message }), now, out);
                }
            }
            Message::Order { .. } => {}
            Message::Signed(note) => self.collect(&note),
            Message::Status { epoch, signed } => self.help(from, epoch, signed, out)?,
            Message::Fetch { first, last } if self.served.insert(from) => {
                self.send_blocks(from, first..=last, out)?;
            }
            Message::Fetch { .. } => {}
            Message::Blocks(blocks) => self.receive_blocks(from, blocks, out),
        }
        Ok(())
    }

    fn try_step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) -> Result<()> {
        self.begin(now, out)?;
        match input {
            Input::Received { from, message } => self.receive(from, message, now, out)?,
            Input::Request(Request::Perform { token, operation }) => {
                self.admit(token, operation, out)?
            }
            Input::Request(Request::Forget { token }) => self.waiting.forget(token),
            Input::Request(Request::Key(key)) if self.keys.contains(&key) => {}
            Input::Request(Request::Key(key)) => self.keys.push(key),
            Input::Request(Request::Sync) => self.syncs = true,
            Input::Durable(ticket) => {
                self.count_own(ticket);
                self.step_order(Some(Input::Durable(ticket)), now, out);
            }
            Input::Timeout => {}
        }
        Ok(())
    }

    fn try_settle(&mut self, now: Instant, out: &mut Out<Self>) -> Result<()> {
        self.begin(now, out)?;
        self.step_order(None, now, out);
        self.execute(now, out)?;
        self.go_on_catching_up(now, out)?;
        self.execute(now, out)?;
        self.sign(out);
        if self.submit(now, out)? {
            self.step_order(None, now, out);
        }
        if now >= self.resend_at {
            self.resend_at = now + RESEND;
            if !mutant!(LEDGER_1310_SIGNATURE_SENT_ONCE) {
                self.repeat_signatures(out);
            }
            self.peers().into_iter().for_each(|to| out.send(to, self.status()));
            // A write for each checkpoint would cost each block one more sync.
            self.signatures.unwritten.take().map(|note| out.write(Write::Signed(note)));
        }
        self.accept_signed(out)?;
        self.begin(now, out)?;
        self.served.clear();
        self.store.publish()?;
        if std::mem::take(&mut self.syncs) {
            self.summarize(out);
            self.store.engine.request_sync();
        }
        Ok(())
    }

    fn run(
        &mut self,
        out: &mut Out<Self>,
        work: impl FnOnce(&mut Self, &mut Out<Self>) -> Result<()>,
    ) {
        if self.stopped.is_none()
            && let Err(error) = work(self, out)
        {
            self.waiting.abandon(out);
            out.event(Event::Stopped(error.clone()));
            self.stopped = Some(error);
        }
    }
}

impl<E: Engine> Protocol for Replica<E> {
    type Message = Message;
    type Request = Request;
    type Write = Write;
    type Event = Event;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        if let (Some(why), Input::Request(Request::Perform { token, .. })) = (&self.stopped, &input)
        {
            out.event(Event::Refused { token: *token, why: why.clone() });
        }
        self.run(out, |replica, out| replica.try_step(now, input, out));
    }

    fn settle(&mut self, now: Instant, out: &mut Out<Self>) {
        self.run(out, |replica, out| replica.try_settle(now, out));
    }

    fn next_timeout(&self) -> Option<Instant> {
        let work = match &self.catch_up {
            Some(catch_up) => Some(catch_up.due),
            None => self.order.as_ref().and_then(Order::next_timeout),
        };
        self.stopped.is_none().then(|| work.map_or(self.resend_at, |at| at.min(self.resend_at)))
    }
}
