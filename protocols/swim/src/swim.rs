//! One node.

use crate::config::{Config, ConfigError};
use crate::members::Members;
use crate::message::{Body, Claim, Incarnation, Message, Request, State, Update};
use crate::order::{Order, shuffle};
use quorate_base::{Dice, Input, Instant, NodeId, Out, Protocol, Ticket, mutant};
use std::collections::BTreeMap;
use std::time::Duration;

/// The number of members that are asked to ping a silent one.
const HELPERS: usize = 3;
/// One in so many periods, a node exchanges everything it knows with another one.
const SYNC_EVERY: u64 = 20;
/// The greatest local health multiplier.
const MOST_UNHEALTHY: u32 = 8;

/// The probe of the current period.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Probe {
    number: u64,
    target: NodeId,
    /// When others are asked, unless they already are.
    patience_ends: Option<Instant>,
    answered: bool,
    helpers: Vec<NodeId>,
    /// The number of helpers that answered without success.
    nacks: usize,
}

/// A ping on behalf of another node.
#[derive(Clone, PartialEq, Eq, Debug)]
struct IndirectPing {
    /// The node that asked for it.
    by: NodeId,
    /// The number of that node's own ping.
    number: u64,
    target: NodeId,
    ends: Instant,
}

/// One node. See the crate's documentation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Swim {
    id: NodeId,
    config: Config,
    dice: Dice,
    incarnation: u64,
    /// The write of the incarnation; `None` before the first input.
    recorded: Option<Ticket>,
    left: bool,
    members: Members,
    order: Order,
    /// The number of the last ping.
    pings: u64,
    probe: Option<Probe>,
    /// Pings for others, by their number.
    indirect_pings: BTreeMap<u64, IndirectPing>,
    /// The node's periods and timeouts are so many times longer, plus one.
    health_multiplier: u32,
    most_unhealthy: u32,
    /// The number of finished periods. Everything that takes long is measured in them: a node that stands still learns nothing
    /// meanwhile, so no time passes for it.
    period: u64,
    period_ends: Instant,
}

impl Swim {
    /// Starts a node from its journal, which is empty for a new id.
    ///
    /// # Errors
    /// The settings cannot work, or there is no further incarnation.
    pub fn new(
        id: NodeId,
        config: Config,
        journal: &[Incarnation],
        mut dice: Dice,
        now: Instant,
    ) -> Result<Swim, ConfigError> {
        config.check()?;
        let last = journal.last().map_or(0, |Incarnation(last)| *last);
        let incarnation = last.checked_add(1).ok_or(ConfigError::LastIncarnation)?;
        let phase = dice.below(u64::try_from(config.period.as_nanos()).unwrap_or(u64::MAX));
        Ok(Swim {
            id,
            config,
            dice,
            incarnation: if mutant!(SWIM_585_INCARNATION_BEGINS_ANEW) { 1 } else { incarnation },
            recorded: None,
            left: false,
            members: Members::default(),
            order: Order::default(),
            pings: 0,
            probe: None,
            indirect_pings: BTreeMap::new(),
            health_multiplier: 0,
            most_unhealthy: MOST_UNHEALTHY,
            period: 0,
            period_ends: now + Duration::from_nanos(phase),
        })
    }

    /// The incarnation of this node.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// True after the node left on purpose.
    pub fn has_left(&self) -> bool {
        self.left
    }

    /// What this node knows about all others, by id. Members that were dead for long are forgotten.
    pub fn members(&self) -> impl Iterator<Item = Update> {
        self.members.all()
    }

    /// The local health multiplier of this node, from 0 (healthy) to 8: it grows when the node hears less than it should, or when others
    /// suspect it. The node then takes more time for everything.
    pub fn health_multiplier(&self) -> u32 {
        self.health_multiplier
    }

    /// The same node with periods and timeouts that never grow.
    pub(crate) fn without_health_multiplier(self) -> Swim {
        Swim { most_unhealthy: 0, ..self }
    }

    /// The number of finished periods.
    pub(crate) fn periods(&self) -> u64 {
        self.period
    }

    pub(crate) fn state(&self, member: NodeId) -> Option<State> {
        self.members.claim(member).map(|claim| claim.state)
    }

    /// Adds a member that was not heard yet. Every other claim about the member is newer than this one.
    pub(crate) fn add(&mut self, member: NodeId) {
        let claim = Claim { incarnation: 0, state: State::Alive };
        self.members.learn(Update { member, claim }, self.period);
        self.order.insert(member, &mut self.dice);
    }

    /// Forgets a member without telling anybody.
    pub(crate) fn remove(&mut self, member: NodeId) {
        self.members.remove(member);
    }

    /// Begins an incarnation. No message of it may leave before it is stored: a restarted node would begin it again.
    fn begin_incarnation(&mut self, incarnation: u64, out: &mut Out<Self>) {
        self.incarnation = incarnation;
        self.recorded = Some(out.write(Incarnation(incarnation)));
    }

    fn send_with(&self, to: NodeId, body: Body, mut updates: Vec<Update>, out: &mut Out<Self>) {
        if mutant!(SWIM_590_SUSPECT_IS_NOT_TOLD) {
            updates.retain(|update| update.member != to);
        }
        let ticket = self.recorded.expect("every input begins with that");
        out.send_after(ticket, to, Message { body, incarnation: self.incarnation, updates });
    }

    fn send(&mut self, to: NodeId, body: Body, out: &mut Out<Self>) {
        let updates = self.members.updates_for(to);
        self.send_with(to, body, updates, out);
    }

    fn send_everything(&self, to: NodeId, body: Body, out: &mut Out<Self>) {
        self.send_with(to, body, self.members.all().collect(), out);
    }

    pub(crate) fn ping(&mut self, target: NodeId, out: &mut Out<Self>) -> u64 {
        self.pings += 1;
        self.send(target, Body::Ping { number: self.pings }, out);
        self.pings
    }

    fn raise_health_multiplier(&mut self) {
        self.health_multiplier = self.most_unhealthy.min(self.health_multiplier + 1);
    }

    /// Learns a claim, and tells the host if it is new.
    fn learn(&mut self, update: Update, out: &mut Out<Self>) {
        if update.member == self.id {
            return self.defend(update.claim, out);
        }
        if self.members.learn(update, self.period) {
            if update.claim.state == State::Alive {
                self.order.insert(update.member, &mut self.dice);
            }
            out.event(update);
        }
    }

    /// Refutes a claim about this node with a new incarnation, unless it is true.
    fn defend(&mut self, claim: Claim, out: &mut Out<Self>) {
        if claim <= (Claim { incarnation: self.incarnation, state: State::Alive }) {
            return;
        }
        // A claim of the last incarnation can never be refuted. Only a broken node makes one.
        if let Some(next) = claim.incarnation.checked_add(1) {
            self.begin_incarnation(next, out);
            self.raise_health_multiplier();
        }
    }

    fn received(&mut self, now: Instant, from: NodeId, message: Message, out: &mut Out<Self>) {
        if from == self.id {
            return;
        }
        let Message { body, incarnation, updates } = message;
        let state = if body == Body::Leave { State::Left } else { State::Alive };
        self.learn(Update { member: from, claim: Claim { incarnation, state } }, out);
        let is_table = matches!(body, Body::Sync | Body::Table);
        for mut update in updates {
            // After a partition, tables of the other side say that all of this side are dead. They get time to refute that.
            let is_old = is_table && !mutant!(SWIM_593_TABLES_KILL);
            if is_old && update.claim.state == State::Dead {
                update.claim.state = State::Suspect;
            }
            self.learn(update, out);
        }
        match body {
            Body::Ping { number } => self.send(from, Body::Ack { number }, out),
            Body::PingRequest { number, target } if target == self.id => {
                self.send(from, Body::Ack { number }, out);
            }
            Body::PingRequest { number, target } => {
                // A node has one probe at a time, so there is one indirect ping for each.
                self.indirect_pings.retain(|_, indirect| indirect.by != from);
                let ends = now + self.config.timeout;
                let own = self.ping(target, out);
                self.indirect_pings.insert(own, IndirectPing { by: from, number, target, ends });
            }
            Body::Ack { number } => self.answered(from, number, out),
            Body::Nack { number } => {
                if let Some(probe) = self.probe.as_mut().filter(|probe| probe.number == number) {
                    probe.nacks += usize::from(probe.helpers.contains(&from));
                }
            }
            Body::Sync => self.send_everything(from, Body::Table, out),
            Body::Table | Body::Leave => {}
        }
    }

    /// A ping was answered: one of this node's probe, or one on behalf of another node.
    fn answered(&mut self, from: NodeId, number: u64, out: &mut Out<Self>) {
        if let Some(probe) = &mut self.probe
            && (probe.number == number || mutant!(SWIM_589_OLD_ANSWER_COUNTS))
            && (probe.target == from || probe.helpers.contains(&from))
        {
            (probe.answered, probe.patience_ends) = (true, None);
        }
        if let Some(indirect) =
            self.indirect_pings.get(&number).filter(|indirect| indirect.target == from)
        {
            let (by, asked) = (indirect.by, indirect.number);
            self.indirect_pings.remove(&number);
            let number =
                if mutant!(SWIM_592_HELPER_ANSWERS_WITH_ITS_NUMBER) { number } else { asked };
            self.send(by, Body::Ack { number }, out);
        }
    }

    fn suspect(&mut self, member: NodeId, out: &mut Out<Self>) {
        if let Some(claim) = self.members.claim(member) {
            let claim = Claim { state: State::Suspect, ..claim };
            self.learn(Update { member, claim }, out);
        }
    }

    /// Asks some members to ping the silent target.
    fn ask_others(&mut self, out: &mut Out<Self>) {
        let Some(Probe { number, target, .. }) = self.probe else { return };
        if mutant!(SWIM_588_SUSPECTS_WITHOUT_ASKING) {
            self.suspect(target, out);
        }
        let mut helpers: Vec<NodeId> =
            self.members.running().filter(|member| *member != target).collect();
        shuffle(&mut helpers, &mut self.dice);
        helpers.truncate(HELPERS);
        for helper in &helpers {
            self.send(*helper, Body::PingRequest { number, target }, out);
        }
        if let Some(probe) = &mut self.probe {
            (probe.helpers, probe.patience_ends) = (helpers, None);
        }
    }

    /// Suspects the target of the probe when nobody reached it.
    fn judge_probe(&mut self, probe: &Probe, out: &mut Out<Self>) {
        if probe.answered {
            self.health_multiplier = self.health_multiplier.saturating_sub(1);
            return;
        }
        // The helpers should have answered in any case. When none did, the fault may be on this side.
        if !probe.helpers.is_empty() && probe.nacks == 0 {
            self.raise_health_multiplier();
        }
        self.suspect(probe.target, out);
    }

    /// Ends a period and begins the next one.
    fn next_period(&mut self, now: Instant, out: &mut Out<Self>) {
        self.period += 1;
        // This node itself stood still, and the answer may wait in its queue.
        let stood_still = now > self.period_ends + self.config.timeout;
        if let Some(probe) = self.probe.take()
            && (!stood_still || mutant!(SWIM_598_PAUSED_NODE_SUSPECTS))
        {
            self.judge_probe(&probe, out);
        }
        for update in self.members.overdue(self.period) {
            self.learn(update, out);
        }
        self.members.forget(self.period);
        let slower = 1 + self.health_multiplier;
        self.period_ends = now + self.config.period.saturating_mul(slower);
        let members = &self.members;
        let runs = |member| members.runs(member);
        if let Some(target) = self.order.next(members.running(), runs, &mut self.dice) {
            let number = self.ping(target, out);
            let patience_ends = Some(now + self.config.timeout.saturating_mul(slower));
            let (answered, helpers, nacks) = (false, Vec::new(), 0);
            self.probe = Some(Probe { number, target, patience_ends, answered, helpers, nacks });
        }
        if self.probe.is_none() || self.dice.below(SYNC_EVERY) == 0 {
            self.sync(out);
        }
    }

    /// Exchanges everything with a seed or any member, also a dead one: a node that joins knows nobody else, and after a partition
    /// both sides take each other for dead.
    fn sync(&mut self, out: &mut Out<Self>) {
        let has_left = |update: &Update| update.claim.state == State::Left;
        let known = self.members.all().filter(|update| !has_left(update)).map(|u| u.member);
        let mut nodes: Vec<NodeId> = known.chain(self.config.seeds.iter().copied()).collect();
        if mutant!(SWIM_591_DEAD_MEMBERS_ARE_NEVER_CALLED) && self.probe.is_some() {
            nodes = self.members.running().collect();
        }
        nodes.retain(|node| *node != self.id);
        if !nodes.is_empty() {
            let node = nodes[self.dice.below(nodes.len() as u64) as usize];
            self.send_everything(node, Body::Sync, out);
        }
    }

    /// Tells as many members as news needs to spread, and is silent from then on.
    fn leave(&mut self, out: &mut Out<Self>) {
        let mut members: Vec<NodeId> = self.members.running().collect();
        shuffle(&mut members, &mut self.dice);
        members.truncate(self.members.repeats() as usize);
        for member in members {
            self.send(member, Body::Leave, out);
        }
        (self.left, self.probe) = (true, None);
        self.indirect_pings.clear();
        let claim = Claim { incarnation: self.incarnation, state: State::Left };
        out.event(Update { member: self.id, claim });
    }
}

impl Protocol for Swim {
    type Message = Message;
    type Request = Request;
    type Write = Incarnation;
    type Event = Update;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        if self.left && !mutant!(SWIM_587_DEFENDS_AFTER_LEAVING) {
            return;
        }
        if self.recorded.is_none() {
            self.begin_incarnation(self.incarnation, out);
        }
        match input {
            Input::Received { from, message } => self.received(now, from, message, out),
            Input::Request(Request::Leave) => self.leave(out),
            Input::Durable(_) => {}
            Input::Timeout => {
                let over = |indirect: &IndirectPing| indirect.ends <= now;
                let late: Vec<_> =
                    self.indirect_pings.values().filter(|f| over(f)).cloned().collect();
                self.indirect_pings.retain(|_, indirect| !over(indirect));
                for IndirectPing { by, number, .. } in late {
                    self.send(by, Body::Nack { number }, out);
                }
                let patience = self.probe.as_ref().and_then(|probe| probe.patience_ends);
                if patience.is_some_and(|at| at <= now) {
                    self.ask_others(out);
                }
                if self.period_ends <= now {
                    self.next_period(now, out);
                }
            }
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        if self.left {
            return None;
        }
        let patience = self.probe.as_ref().and_then(|probe| probe.patience_ends);
        let indirect_pings = self.indirect_pings.values().map(|indirect| indirect.ends);
        indirect_pings.chain(patience).chain([self.period_ends]).min()
    }
}
