//! The simulated operator of keyspaces: creates, moves, changes and deletes them while faults happen.
//!
//! The operator sends each change to some member, and goes on when the change is applied or after a while. In the recovery phase it does nothing.

use crate::client::server;
use crate::server::{MEMBER_TIMEOUT, ServerWorld, ask, number};
use quorate_base::Instant;
use quorate_node::Request;
use quorate_node::catalogue::FIRST_ENTRY;
use quorate_store::{
    Action, Caller, Command, KeyspaceChange, KeyspaceKind, KeyspaceSettings,
    KeyspaceSettingsChange, OpId, Outcome,
};
use std::time::Duration;

/// See the module's documentation.
#[derive(Clone, Debug, Default)]
pub struct KeyspaceOperator {
    next: Instant,
    seq: u64,
    /// The change in progress, and when it was sent.
    waiting: Option<(OpId, Instant)>,
    /// The keyspace that was moved last, and where it was before. It often moves back at once.
    moved: Option<(u64, Vec<u64>)>,
}

/// One step of the operator.
pub fn tick(world: &mut ServerWorld) {
    let is_due = world.now >= world.load.keyspace_operator.next;
    if world.plan.keyspaces == 0 || world.peace.is_some() || !is_due {
        return;
    }
    let most = 2 * world.plan.keyspace_pause.as_millis() as u64;
    let pause = Duration::from_millis(1 + world.dice.below(most));
    world.load.keyspace_operator.next = world.now + pause;
    if let Some((id, since)) = world.load.keyspace_operator.waiting
        && world.load.catalogue().done(id).is_none()
        && world.now.since(since) < MEMBER_TIMEOUT
    {
        return;
    }
    let change = choose(world);
    request(world, change);
}

fn choose(world: &mut ServerWorld) -> KeyspaceChange {
    let catalogue = world.load.catalogue().keyspaces();
    let live: Vec<u64> = catalogue.live().keys().copied().collect();
    let created = catalogue.created();
    let few = (live.len() as u64) < world.plan.keyspaces;
    if few && (live.is_empty() || world.dice.below(2) == 0) {
        let (kind, settings) = (KeyspaceKind::Strong, KeyspaceSettings::default());
        let name = format!("k{created}");
        return KeyspaceChange::Create { name, kind, settings, members: some_members(world) };
    }
    if let Some((id, members)) = world.load.keyspace_operator.moved.take()
        && live.contains(&id)
        && world.dice.below(2) == 0
    {
        return KeyspaceChange::Move { id, members };
    }
    let id = live[world.dice.below(live.len() as u64) as usize];
    match world.dice.below(8) {
        0 => KeyspaceChange::Delete { id },
        1 => KeyspaceChange::Alter {
            id,
            settings: KeyspaceSettingsChange { max_bytes: Some(1), ..Default::default() },
        },
        _ => {
            let before = &world.load.catalogue().keyspaces().live()[&id].members;
            let before = before.iter().copied().collect();
            world.load.keyspace_operator.moved = Some((id, before));
            match world.plan.read_replicas {
                true => with_read_replicas(world, id),
                false => KeyspaceChange::Move { id, members: some_members(world) },
            }
        }
    }
}

/// A move after which some members do not vote. Every third one only changes the roles of the present members.
fn with_read_replicas(world: &mut ServerWorld, id: u64) -> KeyspaceChange {
    let mut members = match world.dice.below(3) {
        0 => world.load.catalogue().keyspaces().live()[&id].members.iter().copied().collect(),
        _ => some_members(world),
    };
    let count = world.dice.between(1, members.len() as u64);
    let pick = |_| members.remove(world.dice.below(members.len() as u64) as usize);
    let voters = (0..count).map(pick).collect();
    KeyspaceChange::MoveWithReadReplicas { id, voters, read_replicas: members }
}

/// Members for a keyspace: one at least.
fn some_members(world: &mut ServerWorld) -> Vec<u64> {
    let mut all: Vec<u64> = world.nodes().map(|node| node.0).collect();
    let count = world.dice.between(1, all.len() as u64);
    let pick = |_| all.remove(world.dice.below(all.len() as u64) as usize);
    (0..count).map(pick).collect()
}

fn request(world: &mut ServerWorld, change: KeyspaceChange) {
    let Some(at) = server(world, 0) else { return };
    world.note(Some(at), &format!("the operator asks for {change:?}"));
    let operator = &mut world.load.keyspace_operator;
    operator.seq += 1;
    // The origins before this one belong to the clients and to the operator of members.
    let id = OpId { origin: world.plan.clients + 2, seq: operator.seq, floor: operator.seq };
    operator.waiting = Some((id, world.now));
    let command = Command { id, caller: Caller::default(), action: Action::Keyspace(change) };
    let payload = world.load.commands.encode(command, 0);
    let seq = number(id);
    world.load.expire_proposal_at(world.now + MEMBER_TIMEOUT, at, 0, seq);
    world.feed(at, ask(Request::Propose { seq, payload }));
}

/// The first member has applied a command. Notes what it did to the keyspaces.
pub fn applied(world: &mut ServerWorld, command: &Command, outcome: Option<&Outcome>) {
    let Action::Keyspace(change) = &command.action else { return };
    if outcome.is_none_or(|outcome| outcome.result.is_err()) {
        return;
    }
    match change {
        KeyspaceChange::Create { .. } => {
            let group = world.load.catalogue().keyspaces().created();
            world.load.create(group);
            world.oracles.group(group).founded(FIRST_ENTRY);
            world.count("keyspaces created");
        }
        KeyspaceChange::Alter { .. } => world.count("keyspaces altered"),
        KeyspaceChange::Move { .. } => world.count("keyspaces moved"),
        KeyspaceChange::MoveWithReadReplicas { .. } => world.count("read replicas chosen"),
        KeyspaceChange::Settle { .. } | KeyspaceChange::Reach { .. } => {
            world.count("keyspaces settled");
        }
        KeyspaceChange::Leave { .. } => world.count("keyspaces left"),
        KeyspaceChange::Place { .. }
        | KeyspaceChange::Adopt { .. }
        | KeyspaceChange::Cut { .. }
        | KeyspaceChange::Assign { .. }
        | KeyspaceChange::Finish { .. }
        | KeyspaceChange::Retire { .. }
        | KeyspaceChange::Member { .. } => {}
        KeyspaceChange::Delete { .. } => world.count("keyspaces deleted"),
    }
}
