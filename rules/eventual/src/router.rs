//! Sends questions to the replicas of their keys, and repeats those that are safe to repeat. Operations that have one order go to the first owner that
//! `probes.rs` finds.

use crate::ask::{Ask, Question, Told};
use crate::probes::{PAUSE, Probes, REPEAT, UNREACHABLE};
use crate::{SerialAnswer, SerialOperation};
use bytes::Bytes;
use quorate_base::{Instant, NodeId, mutant};
use quorate_paxos::registers::OperationId;
use quorate_ring::{Layout, partition};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a question waits for its answer. A replica ends its own operations sooner.
const PATIENCE: Duration = Duration::from_millis(3_500);
/// The time without an answer after which a replica counts as silent. It doubles with each repetition of a question.
const SILENCE: Duration = Duration::from_millis(200);
/// How long other replicas are preferred to a silent one, unless it sends a message.
const AVOIDANCE: Duration = Duration::from_secs(5);

/// A question without an answer.
#[derive(Clone, Debug)]
struct Routed {
    question: Question,
    /// The only node that may answer.
    only: Option<NodeId>,
    /// The replica that was asked last; `None` while no replica works on the question.
    asked: Option<NodeId>,
    /// How often a replica was silent.
    silences: u32,
    /// The id that the router gave to a serial operation.
    operation: Option<OperationId>,
    wakes: Instant,
    ends: Instant,
}

/// What the node does for a question.
pub(crate) enum Action {
    /// Send the question to this node, which may be the node itself.
    Send(NodeId, Question),
    /// Give this answer to the host.
    Answer(u64, Told),
}

/// The unanswered questions of one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Router {
    /// By the ids that the questions have on the network.
    routed: BTreeMap<u64, Routed>,
    wakes: BTreeSet<(Instant, u64)>,
    first_id: u64,
    last_id: u64,
    /// Chooses the owner that this node prefers in a causal keyspace.
    preferred: u8,
    /// The time of day at `Instant(0)`.
    pub origin: Duration,
    /// The ids of serial operations that have ended. A register remembers each caller, so new operations use these callers again.
    callers: Vec<OperationId>,
    /// Silent replicas, and until when they are avoided.
    silent: BTreeMap<NodeId, Instant>,
    /// The nodes that the failure detector suspects.
    pub suspects: BTreeSet<NodeId>,
    pub probes: Probes,
}

impl Router {
    /// The ids begin at a random number, so that an answer to an earlier run of the node matches no question.
    pub fn new(run: NodeId, origin: Duration) -> Router {
        let (first_id, preferred) = (run.0 >> 2, run.0 as u8);
        Router { first_id, last_id: first_id, preferred, origin, ..Router::default() }
    }

    /// Adds a question, which is due at once. A serial change gets an id, so that it can go on to the next replica. Builds that know no layouts know no such ids.
    pub fn add(&mut self, mut question: Question, only: Option<NodeId>, epoch: u64, now: Instant) {
        let mut operation = None;
        if epoch > 0
            && !question.ask.is_repeatable()
            && let Ask::Serial(change) = question.ask
        {
            let time = (self.origin + now.since(Instant(0))).as_micros() as u64;
            // The sequences of a caller ascend, so one that was used under a fast clock is of no use.
            let is_usable = |last: &OperationId| last.sequence <= time;
            let last = std::iter::from_fn(|| self.callers.pop()).find(is_usable);
            let last = last.unwrap_or(OperationId { client: self.last_id, sequence: 0 });
            let id =
                *operation.insert(OperationId { sequence: time.max(last.sequence + 1), ..last });
            question.ask = Ask::Serial(SerialOperation::Once { id, operation: Box::new(change) });
        }
        let wait = match question.ask {
            Ask::InSession { wait, .. } => wait,
            _ if question.ask.has_one_order() => UNREACHABLE,
            _ => Duration::ZERO,
        };
        let (wakes, ends) = (now, now + PATIENCE + wait);
        self.add_under_new_id(Routed {
            question,
            only,
            asked: None,
            silences: 0,
            operation,
            wakes,
            ends,
        });
    }

    fn add_under_new_id(&mut self, routed: Routed) {
        self.last_id += 1;
        self.wakes.insert((routed.wakes, self.last_id));
        assert!(self.routed.insert(self.last_id, routed).is_none(), "two questions have one id");
    }

    /// A message of this node has arrived.
    pub fn heard(&mut self, from: NodeId) {
        self.silent.remove(&from);
    }

    /// Handles an answer of another node, if it belongs to a probe.
    pub fn probed(&mut self, from: NodeId, id: u64, told: &Told, now: Instant) {
        if self.routed.contains_key(&id) || !(self.first_id..=self.last_id).contains(&id) {
            return;
        }
        if !matches!(told, Told::Status(_) | Told::Moved) {
            return;
        }
        for id in self.probes.answered(from, id, told, now) {
            if let Some(routed) = self.routed.get_mut(&id).filter(|it| it.asked.is_none()) {
                self.wakes.remove(&(routed.wakes, id));
                routed.wakes = now;
                self.wakes.insert((now, id));
            }
        }
    }

    /// True if the question with this id has one order, and its client compares one replica only.
    pub fn reads_one_replica(&self, id: u64) -> bool {
        let ask = self.routed.get(&id).map(|routed| &routed.question.ask);
        ask.is_some_and(|ask| matches!(ask, Ask::Update { answers: 1, .. }) && ask.has_one_order())
    }

    /// Handles an answer. Returns the host's id of the question and its answer, if the question has ended.
    pub fn answered(&mut self, id: u64, told: Told, now: Instant) -> Option<(u64, Told)> {
        let mut routed = self.routed.remove(&id)?;
        self.wakes.remove(&(routed.wakes, id));
        if told == Told::Moved {
            self.add_under_new_id(Routed { asked: None, wakes: now + PAUSE, ..routed });
            return None;
        }
        self.callers.extend(routed.operation);
        let is_forgotten =
            routed.operation.is_some() && told == Told::Serial(SerialAnswer::Forgotten);
        // The only attempt has changed nothing, because the replica has another time of day. The replica can choose an id itself.
        if is_forgotten
            && routed.silences == 0
            && let Ask::Serial(SerialOperation::Once { operation, .. }) = routed.question.ask
        {
            routed.question.ask = Ask::Serial(*operation);
            self.add_under_new_id(Routed { asked: None, operation: None, wakes: now, ..routed });
            return None;
        }
        // A refusal by one replica does not say what the silent one has done.
        let is_in_doubt =
            routed.silences > 0 && routed.question.ask.is_repeatable_change() && told.is_refusal();
        Some((routed.question.id, if is_in_doubt || is_forgotten { Told::Unknown } else { told }))
    }

    /// When the next question is due.
    pub fn wakes(&self) -> Option<Instant> {
        self.wakes.first().map(|(at, _)| *at).into_iter().chain(self.probes.wakes()).min()
    }

    /// The next action that is due. `local` is this node, if it has a replica.
    pub fn next(&mut self, layout: &Layout, local: Option<NodeId>, now: Instant) -> Option<Action> {
        while self.wakes.first().is_some_and(|(at, _)| *at <= now) {
            let (_, id) = self.wakes.pop_first()?;
            let mut routed = self.routed.remove(&id)?;
            if let Some(silent) = routed.asked {
                self.silent.insert(silent, now + AVOIDANCE);
                routed.silences += 1;
            }
            if routed.ends <= now {
                self.callers.extend(routed.operation);
                let told = if routed.silences > 0 { Told::Unknown } else { Told::Moved };
                return Some(Action::Answer(routed.question.id, told));
            }
            let may_send = routed.asked.is_none()
                || routed.question.ask.is_repeatable()
                || mutant!(EVENTUAL_723_FORWARDED_UPDATE_IS_REPEATED);
            let to = match routed.only {
                _ if !may_send => None,
                Some(only) => Some(only),
                None if routed.question.ask.has_one_order() => {
                    let key = &routed.question.key;
                    let owners = in_turn(layout, key, partition(key));
                    self.probes.first(id, owners, (local, &self.suspects), now)
                }
                None => self.choose(&routed.question, layout, local, now),
            };
            routed.asked = to.or(routed.asked);
            let pause = routed.asked.map_or(REPEAT, |_| SILENCE * (1 << routed.silences.min(8)));
            routed.wakes = routed.ends.min(now + pause);
            let action = to.map(|to| Action::Send(to, Question { id, ..routed.question.clone() }));
            self.wakes.insert((routed.wakes, id));
            self.routed.insert(id, routed);
            if action.is_some() {
                return action;
            }
        }
        let to = self.probes.next(layout, local, now)?;
        self.last_id += 1;
        let ask = Ask::Status { begins_sync: false };
        Some(Action::Send(to, Question { id: self.last_id, key: Bytes::new(), ask }))
    }

    /// The local replica, or else one that is neither suspected nor silent. Each partition prefers another owner, which spreads the work. In a causal keyspace
    /// each node prefers one owner, so that its sessions seldom wait.
    fn choose(
        &self,
        question: &Question,
        layout: &Layout,
        local: Option<NodeId>,
        now: Instant,
    ) -> Option<NodeId> {
        let (owners, is_causal) =
            (layout.owners_of(&question.key), matches!(question.ask, Ask::InSession { .. }));
        let first = if is_causal { self.preferred } else { partition(&question.key) };
        in_turn(layout, &question.key, first).min_by_key(|node| {
            let silent_until = self.silent.get(node).filter(|until| **until > now);
            // A causal replica stops taking writes before it leaves.
            let leaves = is_causal && !owners.next.contains(node);
            (Some(*node) != local, self.suspects.contains(node), silent_until, leaves)
        })
    }
}

/// The owners that serve a key, beginning with the one that `first` chooses.
fn in_turn<'a>(
    layout: &'a Layout,
    key: &[u8],
    first: u8,
) -> impl Iterator<Item = NodeId> + use<'a> {
    let owners = layout.owners_of(key).serving();
    let count = owners.clone().count();
    owners.cycle().skip(usize::from(first) % count.max(1)).take(count)
}
