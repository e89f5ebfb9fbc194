//! The interfaces of the protocols built on Raft that a [`Replica`] can run, and of their state machines.
//!
//! A [`Machine`] is Raft itself, or the router of a whole server. An [`App`] is its state machine. It applies committed
//! entries asynchronously, and a crash discards what it has not synced.

use super::Replica;
use crate::host::StartResult;
use crate::swarm::Plan;
use crate::world::World;
use bytes::Bytes;
use quorate_base::{Dice, Instant, NodeId, Protocol};
use quorate_raft::{self as raft, Entry, LogId, Membership, Raft, SnapshotMeta};
use quorate_storage::GroupId;
use std::collections::BTreeMap;

/// A chunk of a state that is sent to another member.
#[derive(Clone, Debug)]
pub struct Piece {
    /// The applied index of the state.
    pub index: u64,
    /// The position of the next chunk.
    pub next: Bytes,
    /// The data.
    pub data: Bytes,
    /// True for the last chunk.
    pub done: bool,
}

/// The result of storing a chunk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stored {
    /// It is stored, and more chunks follow.
    UpTo(Bytes),
    /// It belongs to a transfer whose beginning was missed.
    Stray,
    /// It was the last one: the state is complete and durable, and [`App::switch`] will make it current.
    Whole,
}

/// A state machine.
pub trait App: Sized {
    /// What a batch produces for the machine and its clients.
    type BatchOutput: Default;

    /// The index and term of the last applied entry.
    fn applied(&self) -> (u64, u64);
    /// The newest applied configuration; `None` before the first change.
    fn config(&self) -> Option<Membership>;
    /// Applies the next entry.
    fn apply(&mut self, entry: &Entry, output: &mut Self::BatchOutput);
    /// Applies the next entry wrongly, as a bug in one member would. By default it applies it correctly.
    fn misapply(&mut self, entry: &Entry, output: &mut Self::BatchOutput) {
        self.apply(entry, output);
    }
    /// Ends a batch: makes its changes visible, all at once.
    fn publish(&mut self, output: &mut Self::BatchOutput);
    /// Starts to sync everything published so far.
    fn begin_sync(&mut self);
    /// Ends the sync in progress: what it covers is durable.
    fn finish_sync(&mut self);
    /// The index that survives a crash at least.
    fn synced(&self) -> u64;
    /// Returns the state after a crash.
    fn crash(self, dice: &mut Dice) -> Self;
    /// Reads the chunk at `after` of the state that is pinned for `to`. An empty `after` pins the current state.
    fn piece(&mut self, to: NodeId, after: &Bytes, bytes: usize) -> Piece;
    /// Stores a chunk of a received state.
    fn store(&mut self, meta: &SnapshotMeta, after: &Bytes, next: &Bytes, data: &Bytes) -> Stored;
    /// Makes the received state current, durably.
    fn switch(&mut self, output: &mut Self::BatchOutput) -> LogId;
    /// A hash of the published state, equal on all members at the same applied index.
    fn hash(&self) -> u64;
    /// The fingerprints of all indexes since the last call, as members of the product compare them. Empty for a state
    /// machine without fingerprints.
    fn fingerprints(&mut self) -> Vec<(u64, u64)> {
        Vec::new()
    }
    /// Whether the fingerprint computed from the whole state equals the one that is updated with every write.
    fn is_sound(&self) -> bool {
        true
    }
}

/// An event of a machine, sorted by who handles it.
pub enum Sorted<E> {
    /// Entries for the state machine to apply.
    Committed(Vec<Entry>),
    /// A request of Raft to read the log or to transfer a state.
    Serve(raft::Event),
    /// An event for the clients.
    Other(E),
}

/// A protocol built on Raft.
pub trait Machine: Protocol + Sized {
    /// Its state machine.
    type App: App;
    /// The clients, and what their checks need.
    type Load;
    /// What the host keeps in memory for this machine.
    type HostState: Default;
    /// Whether a member that was added later must also ask before it starts with an empty disk.
    const ASKS_WHEN_ADDED: bool = false;

    /// Creates the clients of a new world.
    fn load(plan: &Plan, dice: &mut Dice) -> Self::Load;
    /// Creates an empty state machine.
    fn app(plan: &Plan, load: &Self::Load) -> Self::App;
    /// Creates the machine of a member that starts, with the state of group 0 and what its log has of each group.
    fn build(
        plan: &Plan,
        id: NodeId,
        app: &Self::App,
        restored: BTreeMap<GroupId, raft::Restored>,
        dice: Dice,
        now: Instant,
    ) -> Self;
    /// The Raft instance of a group.
    fn raft(&self, group: GroupId) -> Option<&Raft>;
    /// The groups that had work in the last turn.
    fn active(&self) -> Vec<GroupId> {
        vec![0]
    }
    /// The Raft write in a write of this machine, and its group.
    fn write(write: Self::Write) -> (GroupId, raft::Write);
    /// The same, borrowed.
    fn consensus_write(write: &Self::Write) -> (GroupId, &raft::Write);
    /// The Raft message in a message of this machine, if it holds one, and its group.
    fn consensus(message: &Self::Message) -> Option<(GroupId, &raft::Message)>;
    /// A short text for the trace.
    fn describe(message: &Self::Message) -> String;
    /// A hash of a message, for the trace.
    fn digest(message: &Self::Message) -> u64;
    /// Wraps a request for the Raft instance of a group.
    fn request(group: GroupId, request: raft::Request) -> Self::Request;
    /// The request that reports that the state machine of a group has applied up to `index`.
    fn applied(
        group: GroupId,
        index: u64,
        output: &mut <Self::App as App>::BatchOutput,
    ) -> Self::Request;
    /// The request that reports that the state of a group is durable up to `index`, if this machine uses one.
    fn synced(plan: &Plan, group: GroupId, index: u64) -> Option<Self::Request>;
    /// The request by which the log asks a group to compact, because its entries keep an old segment.
    fn trim(_group: GroupId) -> Option<Self::Request> {
        None
    }
    /// Sorts an event by who handles it, and says which group it concerns.
    fn sort(event: Self::Event) -> (GroupId, Sorted<Self::Event>);

    /// Handles an event for the clients.
    fn handle_event(world: &mut World<Replica<Self>>, node: NodeId, event: Self::Event);
    /// Handles a published batch of a group.
    fn published(
        world: &mut World<Replica<Self>>,
        node: NodeId,
        group: GroupId,
        output: <Self::App as App>::BatchOutput,
    );
    /// The log has removed a closed group.
    fn removed(_world: &mut World<Replica<Self>>, _node: NodeId, _group: GroupId) {}
    /// False for a group that members may remove, because it was deleted.
    fn is_kept(_world: &World<Replica<Self>>, _group: GroupId) -> bool {
        true
    }
    /// A member has started: its state machine may have something to report.
    fn started(world: &mut World<Replica<Self>>, node: NodeId);
    /// A member went down, and with it the requests of its clients.
    fn ended(world: &mut World<Replica<Self>>, node: NodeId);
    /// Called before a member starts. Returns the voters of the first configuration; none for a member that was added
    /// later, which learns the configuration from the log or a snapshot.
    ///
    /// # Errors
    /// When the member must wait or stay down.
    fn before_start(
        world: &mut World<Replica<Self>>,
        node: NodeId,
    ) -> Result<Membership, StartResult<Self>> {
        let founders = world.plan.founders;
        let first = (1..=founders).map(NodeId).filter(|_| node.0 <= founders);
        Ok(Membership::of(first))
    }
    /// The members that an empty directory asks before it votes.
    fn contacts(world: &World<Replica<Self>>, node: NodeId) -> Vec<NodeId> {
        world.nodes().filter(|other| *other != node).collect()
    }
    /// Whether a member answers what it remembers of others. A joining member that still waits for its own admission
    /// also answers.
    fn answers(world: &World<Replica<Self>>, node: NodeId) -> bool {
        world.is_up(node)
    }
    /// Called after each turn.
    fn turn_ended(_world: &mut World<Replica<Self>>, _node: NodeId) {}
    /// Whether one member has a connection to another.
    fn has_connection(_world: &World<Replica<Self>>, _from: NodeId, _to: NodeId) -> bool {
        true
    }
    /// Whether a member accepts messages of another one.
    fn accepts(_world: &mut World<Replica<Self>>, _node: NodeId, _from: NodeId) -> bool {
        true
    }
    /// Whether a node is a member of the cluster at the moment.
    fn belongs(_world: &World<Replica<Self>>, _node: NodeId) -> bool {
        true
    }
    /// The node that a fault hits instead of `node`, when `node` is not part of the cluster.
    fn fault_target(_world: &World<Replica<Self>>, node: NodeId) -> NodeId {
        node
    }
    /// Runs a job that the machine scheduled.
    fn due(_world: &mut World<Replica<Self>>, _node: NodeId, _number: u64) {}
    /// Runs the next step of a client.
    fn tick(world: &mut World<Replica<Self>>, client: u64);
    /// True when all clients have finished.
    fn finished(world: &World<Replica<Self>>) -> bool;
    /// True when the machines have nothing left to do besides consensus. Asked when consensus has come to rest.
    fn is_at_rest(_world: &World<Replica<Self>>) -> bool {
        true
    }
    /// More about the state of all members, for a report.
    fn report(_world: &World<Replica<Self>>) -> String {
        String::new()
    }
    /// The final checks, after the members came to rest.
    fn scan(world: &mut World<Replica<Self>>);
}

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use Sorted as Told;
