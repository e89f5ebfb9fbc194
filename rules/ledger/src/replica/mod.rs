//! One replica: its state, its start, and the distribution of inputs.

mod catch_up;
mod order;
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
use std::collections::BTreeMap;
use std::time::Duration;
use waiting::Waiting;

/// The time after which a replica says again what it has and what it lacks.
const RESEND: Duration = Duration::from_millis(200);

/// A replica of a ledger. See the crate's documentation.
///
/// Each turn [publishes](Replica::published) the ledger. Once the engine has synced that mark, [`Replica::journal`] of
/// the same moment may replace all writes up to it.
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
        let mut store = Store::open(engine, policy.epochs()[0].blocks.1)?;
        let mut policies = Vec::from_iter(store.reader().policy()?);
        for write in journal {
            match write {
                Write::Block(block) if block.number > store.head.blocks => store.put(block),
                Write::Policy(policy) => policies.push(policy.clone()),
                Write::Block(_) | Write::Order { .. } => {}
            }
        }
        for stored in policies {
            if stored.origin() != policy.origin() {
                return Err(invalid!(
                    "the data is of {}, not of {}",
                    stored.origin(),
                    policy.origin()
                ));
            }
            policy = std::cmp::max_by_key(policy, stored, |it| it.epoch().number);
        }
        while let Some(block) = store.reader().block(store.head.blocks + 1)? {
            store.apply(&block)?;
        }
        let writes = journal.iter().filter_map(|write| match write {
            Write::Order { epoch, write } if *epoch == policy.epoch().number => Some(write.clone()),
            _ => None,
        });
        Ok(Replica {
            id,
            keys,
            unbegun: Some(writes.collect()),
            policy,
            store,
            order: None,
            successor: None,
            catch_up: None,
            signatures: Signatures::default(),
            waiting: Waiting::default(),
            helped: BTreeMap::new(),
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

    /// The writes that this replica needs beside the present state of its engine.
    pub fn journal(&self) -> Vec<Write> {
        let (epoch, running) = (self.policy.epoch().number, self.order.as_ref());
        let writes = self.unbegun.clone().or_else(|| running.map(|order| order.pbft.journal()));
        let writes = writes.into_iter().flatten().map(|write| Write::Order { epoch, write });
        [Write::Policy(self.policy.clone())].into_iter().chain(writes).collect()
    }

    /// The key that the roster has for this replica.
    fn key(&self) -> Option<&PrivateKey> {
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
        let Some(writes) = self.unbegun.take() else { return Ok(()) };
        let is_named = self.policy.epoch().roster.keys().contains_key(&self.id);
        if is_named && self.key().is_none() {
            self.unbegun = Some(writes);
            return Err(Error::Damaged(
                "this replica lacks the key that the roster has for it".into(),
            ));
        }
        out.write(Write::Policy(self.policy.clone()));
        self.store.put_policy(&self.policy);
        let epoch = self.policy.epoch();
        self.order = self.key().map(|key| Order::new(self.id, key.clone(), epoch, &writes, now));
        (self.successor, self.signatures, self.catch_up) = (None, Signatures::default(), None);
        if is_named {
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
            Message::Fetch { first, last } => self.send_blocks(from, first..=last, out)?,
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
            Input::Request(Request::Key(key)) => self.keys.push(key),
            Input::Request(Request::Sync) => self.store.engine.request_sync(),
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
        }
        self.accept_signed(out)?;
        self.begin(now, out)?;
        self.store.publish()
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
