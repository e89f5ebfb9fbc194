//! Sends questions to the replicas of their keys, and repeats those that are safe to repeat.

use crate::ask::{Ask, Question, Told};
use crate::{SerialAnswer, SerialOperation};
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
/// The pause after [`Told::Moved`], in which both nodes exchange their layouts.
const PAUSE: Duration = Duration::from_millis(10);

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
    last_id: u64,
    /// Chooses the owner that this node prefers in a causal keyspace.
    preferred: u8,
    /// The time of day at `Instant(0)`.
    origin: Duration,
    /// The ids of serial operations that have ended. A register remembers each caller, so new operations use these callers again.
    callers: Vec<OperationId>,
    /// Silent replicas, and until when they are avoided.
    silent: BTreeMap<NodeId, Instant>,
    /// The nodes that the failure detector suspects.
    pub suspects: BTreeSet<NodeId>,
}

impl Router {
    /// The ids begin at a random number, so that an answer to an earlier run of the node matches no question.
    pub fn new(run: NodeId, origin: Duration) -> Router {
        Router { last_id: run.0 >> 2, preferred: run.0 as u8, origin, ..Router::default() }
    }

    /// Adds a question, which is due at once. A serial change gets an id, so that it can go on to the next replica. Builds that know no layouts know no such ids.
    pub fn add(&mut self, mut question: Question, only: Option<NodeId>, epoch: u64, now: Instant) {
        let mut operation = None;
        if epoch > 0
            && !question.ask.is_repeatable()
            && let Ask::Serial(change) = question.ask
        {
            let last =
                self.callers.pop().unwrap_or(OperationId { client: self.last_id, sequence: 0 });
            let time = (self.origin + now.since(Instant(0))).as_micros() as u64;
            let id =
                *operation.insert(OperationId { sequence: time.max(last.sequence + 1), ..last });
            question.ask = Ask::Serial(SerialOperation::Once { id, operation: Box::new(change) });
        }
        let wait =
            if let Ask::InSession { wait, .. } = question.ask { wait } else { Duration::ZERO };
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
        self.routed.insert(self.last_id, routed);
    }

    /// A message of this node has arrived.
    pub fn heard(&mut self, from: NodeId) {
        self.silent.remove(&from);
    }

    /// Handles an answer. Returns the host's id of the question and its answer, if the question has ended.
    pub fn answered(&mut self, id: u64, told: Told, now: Instant) -> Option<(u64, Told)> {
        let routed = self.routed.remove(&id)?;
        self.wakes.remove(&(routed.wakes, id));
        if told == Told::Moved {
            self.add_under_new_id(Routed { asked: None, wakes: now + PAUSE, ..routed });
            return None;
        }
        self.callers.extend(routed.operation);
        let is_forgotten =
            routed.operation.is_some() && told == Told::Serial(SerialAnswer::Forgotten);
        // A refusal by one replica does not say what the silent one has done.
        let is_in_doubt =
            routed.silences > 0 && routed.question.ask.is_repeatable_change() && told.is_refusal();
        Some((routed.question.id, if is_in_doubt || is_forgotten { Told::Unknown } else { told }))
    }

    /// When the next question is due.
    pub fn wakes(&self) -> Option<Instant> {
        self.wakes.first().map(|(at, _)| *at)
    }

    /// The next action that is due. `local` is this node, if it has a replica.
    pub fn next(&mut self, layout: &Layout, local: Option<NodeId>, now: Instant) -> Option<Action> {
        while self.wakes().is_some_and(|at| at <= now) {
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
            let choose = || self.choose(&routed.question, layout, local, now);
            let to = routed.only.or_else(choose).filter(|_| may_send);
            routed.asked = to.or(routed.asked);
            routed.wakes = routed.ends.min(now + SILENCE * (1 << routed.silences.min(8)));
            let action = to.map(|to| Action::Send(to, Question { id, ..routed.question.clone() }));
            self.wakes.insert((routed.wakes, id));
            self.routed.insert(id, routed);
            if action.is_some() {
                return action;
            }
        }
        None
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
        let count = owners.serving().count();
        let first = if is_causal { self.preferred } else { partition(&question.key) };
        owners.serving().cycle().skip(usize::from(first) % count.max(1)).take(count).min_by_key(
            |node| {
                let silent_until = self.silent.get(node).filter(|until| **until > now);
                // A causal replica stops taking writes before it leaves.
                let leaves = is_causal && !owners.next.contains(node);
                (Some(*node) != local, self.suspects.contains(node), silent_until, leaves)
            },
        )
    }
}
