//! Runs a member: drives a node's `Turn` with the disk, network and clock of [`quorate_env`].
//!
//! There are few threads and large batches, because on a small machine waking a thread on another core
//! costs more than a request. A member has these threads besides those that serve clients:
//!
//! | thread | does | wakes for |
//! |---|---|---|
//! | core ([`core`]) | runs consensus; serves the sockets to the peers | the inbox, the next deadline, a socket |
//! | log ([`log_writer`]) | writes and syncs the log | writes |
//! | apply-0 ([`group::apply`]) | applies the commands of group 0; sends responses and events | entries that a turn leaves |
//! | apply-1 and more | do the same for the other groups; two to eight, by the number of processors | the same |
//! | bulk ([`bulk`]) | reads the log and snapshots | slow followers |
//! | catalogue ([`catalogue`]) | opens and removes groups | changes of the catalogue |
//! | replicas-0 and more ([`replica_thread`]) | run leaderless keyspaces; two to eight | requests, messages, writes |
//! | ledgers ([`ledger`]) | runs the replicas of ledgers, and checks their signatures | the same |
//!
//! A thread that brings work for the core or for an apply thread does that work itself while the owner is idle
//! ([`quorate_env::Lent`]). So a request that is alone wakes few threads, and a busy member uses all of them.
//!
//! The path of a write: the client's thread encodes and numbers the command ([`pending`]) and puts it into
//! the [`inbox`]. A turn of the core appends the command to the log, or forwards it to the leader. The log thread
//! syncs it while the followers do the same. The turn that commits it also applies it, publishes a view, and
//! responds. Large commands and large batches go to the apply thread.
//!
//! Under load, the commands of all groups leave in common batches ([`batching`]). Followers that no answer waits for
//! get their entries a few milliseconds later, and sync less often ([`pacing`]).
//!
//! A linearizable read takes a read index from the core, which all reads of a batch share. The read waits at
//! the [`read_barrier`] until this member has applied that index, and then reads a view on its own thread. A
//! serializable read reads the newest view at once.
//!
//! # What the host takes care of
//!
//! - **Durability.** The log thread collects new writes while a sync runs, and writes them together afterwards. The
//!   state engine has no journal: the log keeps its entries until the engine has synced their effects. The applied
//!   index is in the same batch as the data that it describes. All engines of a process share a cache, threads and a
//!   memory budget.
//! - **Unknown outcomes.** Every command has an operation id. A member repeats its clients' commands when the leader
//!   changes, and the applier ignores an id that it has applied before, also after a restart or a snapshot.
//! - **Watches.** A watcher is a cursor, and has no queue. Recent events come from a buffer that encodes each event
//!   once, older ones from the state engine (`event_buffer`). `watch_index.rs` finds the watchers of a changed key.
//! - **Leases.** Only the leader counts their time. Its revocations carry its term, so a deposed leader revokes
//!   nothing. A leader without a quorum renews nothing.
//! - **Members.** The replicated table of members says who belongs to the cluster, and the configuration of Raft says
//!   who votes. The leader changes the configuration until it matches the table (`node/strong/reconfigure.rs`), and
//!   `peers/set.rs` opens and closes connections accordingly. Gossip (`gossip.rs`) only says which members to avoid,
//!   and needs no disk and no quorum.
//! - **A lost disk.** Each member records the incarnation of every peer's directory (`peers/known_peers.rs`). A member
//!   with an empty directory asks the others before it votes (`peers/admit.rs`). `log_end.rs` notices a log that has
//!   lost its end.
//! - **Keyspaces.** Members open, move and remove groups as the catalogue says: `node/catalogue.rs` decides, and
//!   `catalogue.rs` does it. A group without work costs a turn nothing. Leaderless replicas have a thread and
//!   connections of their own, because they read the keys that they merge. A causal read that need not wait uses the
//!   published view, without that thread.
//! - **Cuts.** Messages between members and session tokens carry the number of the newest cut. A Raft group records a
//!   cut with a log entry before its next command (`cut.rs`), a leaderless replica before its next input, and each pins
//!   its view.
//! - **Backups.** A member streams the state of one keyspace ([`backup`]); that of a leaderless one is merged from its
//!   replicas (`eventual/whole.rs`). [`offline`] makes a data directory from a file. After a restore, the members agree
//!   on a new history id, which tokens and subscriptions carry.
//! - **Members that differ.** Every write updates a checksum of the state. Members compare checksums, or hashes of
//!   everything (`compare.rs`).
//! - **Time.** The time of day may step in both directions (`clock.rs`). Durations use the monotonic clock.
//! - **Disk and descriptors.** Writes that add data pass `full_disks.rs`. `descriptors.rs` divides the limit of open
//!   files.
//!
//! Deliberately absent: retries of a failed sync, delays of a request that is alone, and locks held during a wait.

#![forbid(unsafe_code)]
#![cfg_attr(test, allow(clippy::disallowed_methods, clippy::disallowed_types))]

mod accept;
mod audit;
pub mod backup;
mod batching;
mod bulk;
mod catalogue;
mod catalogue_signal;
mod clock;
mod compare;
mod compare_peers;
mod core;
mod core_thread;
mod cut;
mod deleted_names;
mod deprecated;
mod descriptors;
pub mod etcd;
mod event_buffer;
pub mod eventual;
mod failure;
mod fatal;
mod full_disks;
mod gossip;
mod gossip_task;
mod group;
pub mod half_open;
mod heartbeats;
mod history_id;
mod identify;
mod inbox;
mod keyspace;
mod lease_queries;
pub mod ledger;
mod ledger_thread;
mod listing;
mod log_disk;
mod log_end;
mod log_writer;
pub mod mutants;
pub mod offline;
mod open;
mod options;
mod pacing;
mod peers;
mod pending;
mod quarantine;
mod read_barrier;
mod replica_links;
mod replica_thread;
mod replicas;
pub mod rescue;
mod session;
mod shared;
pub mod slow;
mod start;
pub mod stats;
mod status;
mod tokens;
mod watch_index;

pub use audit::AuditCheckpoint;
pub use compare::Comparison;
pub use cut::HeldCut;
pub use descriptors::Descriptors;
pub use event_buffer::{EncodedEvent, EventBuffer};
pub use failure::Failure;
pub use group::MAX_PENDING;
pub use options::APPEND_BYTES;
pub use options::PeerTls;
pub use options::{HostExtensions, HostOptions, MemberInfo, cluster_id, member_id};
pub use peers::calls::{CallError, IncomingCall, MAX_CALL_BYTES};
pub use quorate_node::{Ask, GroupId};
pub use quorate_swim::{Health, Suspicion};
pub use replicas::Replication;
pub use session::{DeletedKeyspace, SharedSession};
pub use start::{start, start_listening};
pub use status::Status;
pub use tokens::Tokens;
pub use watch_index::{Heard, StreamWatches, WatchNotifier};

use crate::group::{Group, Groups, OpenState};
use crate::inbox::Inbox;
use crate::peers::Identity;
use quorate_base::{Dice, NodeId};
use quorate_env::Instant;
use quorate_env::Thread;
use quorate_node::{Config, MAX_VOTERS, Opening, Request};
use quorate_raft::{self as raft, Restored};
use quorate_storage::engine::Resources;
use quorate_store::{Action, Caller, MemberAction, MemberChange, Outcome};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The level of this build: which commands it can read. See [`Host::level`].
pub const LEVEL: u32 = peers::LEVEL;

/// The release of this build.
pub const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// The newest applied state of a keyspace: shared, frozen, cheap to clone.
pub type View = quorate_store::View<quorate_storage::engine::View>;

/// A running member, and one of its keyspaces: the default one, unless [`Host::keyspace`] chose another. Cheap to
/// clone.
#[derive(Clone)]
pub struct Host {
    member: Arc<Member>,
    group: Arc<Group>,
}

quorate_storage::send_and_sync!(Host { member, group });

/// What all keyspaces of a member share.
struct Member {
    cluster_id: u64,
    history: history_id::History,
    id: NodeId,
    identity: peers::Identity,
    members: Vec<MemberInfo>,
    known: Arc<peers::KnownPeers>,
    /// `(name, host:port)`: the address to dial for this peer instead of its own.
    routes: Vec<(String, String)>,
    responder: compare_peers::Responder,
    inbox: Arc<Inbox>,
    /// Group 0, whose state has the table of members.
    catalogue: Arc<Group>,
    groups: Arc<Groups>,
    services: Arc<shared::Services>,
    /// The configuration of a group.
    config: Config,
    dice: Mutex<Dice>,
    deleted_names: deleted_names::DeletedNames,
    data_dir: PathBuf,
    /// What the state engines of all groups share.
    resources: Resources,
    patience: Duration,
    lies: bool,
    stopping: Stopping,
}

/// The threads of a member, and the queues through which they are stopped.
struct Stopping {
    log: Arc<log_writer::LogQueue>,
    apply: group::apply::ApplyQueues,
    bulk: Arc<bulk::BulkQueue>,
    threads: Mutex<Vec<(&'static str, Thread)>>,
}

impl Member {
    /// Runs another group, with the state and the log that its directory has.
    fn open_group(
        &self,
        id: GroupId,
        state: OpenState,
        restored: Restored,
        votes_after: u64,
    ) -> Result<(), String> {
        let [origin, seed] = {
            let mut dice = self.dice.lock().expect("no holder of this lock panics");
            [dice.next_u64(), dice.next_u64()]
        };
        let (inbox, queue) = (self.inbox.clone(), self.stopping.apply.of(id));
        let services = self.services.clone();
        let (group, applier) = state.into_group(id, origin, &restored, inbox, queue, services)?;
        self.groups.insert(group.clone());
        group.quarantine.follow(self.catalogue.quarantine.is_wrong());
        group.apply.open(applier);
        let config = options::group_config(&self.config, id);
        group.request(Request::Open(Box::new(Opening { config, restored, votes_after, seed })));
        Ok(())
    }

    /// The caller of commands that this member proposes for its own reasons. The caller is empty while
    /// authentication is off, so that the previous release can read the log.
    fn myself(&self) -> Caller {
        let has_auth = self.catalogue.view.load().auth().enabled();
        if has_auth { Caller::member() } else { Caller::default() }
    }
}

impl Host {
    /// The cluster's id.
    pub fn cluster_id(&self) -> u64 {
        self.member.cluster_id
    }

    /// This member's id.
    pub fn member_id(&self) -> u64 {
        self.member.id.0
    }

    /// The newest state of group 0: members, users, roles and keyspaces.
    pub fn catalogue(&self) -> Arc<View> {
        self.member.catalogue.view.load_full()
    }

    /// The checkpoints of audit logs that were applied since the last call.
    pub fn audit_checkpoints(&self) -> Vec<AuditCheckpoint> {
        self.member.services.checkpoints.take()
    }

    /// The simple tokens that this member knows.
    pub fn tokens(&self) -> &Tokens {
        &self.member.services.tokens
    }

    /// The counters of this member.
    pub fn stats(&self) -> &stats::Stats {
        &self.member.services.stats
    }

    /// Bytes of the state's files. The log is not included: it is bounded and mostly allocated in advance.
    pub fn disk_bytes(&self) -> u64 {
        quorate_env::fs::size(&self.member.data_dir.join("state"))
    }

    /// Free bytes of the file system that holds the data directory.
    pub fn free_bytes(&self) -> Option<u64> {
        quorate_storage::free_bytes(&self.member.data_dir)
    }

    /// The level of the cluster: the lowest level of its members' builds, or that of a downgrade under way. A
    /// command that needs a higher level is refused, see [`Failure::NotCapable`].
    pub fn level(&self) -> u32 {
        // An engine that cannot be read stops the member elsewhere.
        let downgrade = self.catalogue().downgrade().unwrap_or_default();
        downgrade.map_or(u32::MAX, |downgrade| downgrade.level).min(self.level_of_builds())
    }

    /// The lowest level of the members' builds.
    pub fn level_of_builds(&self) -> u32 {
        self.member.known.level(self.others())
    }

    /// The level of one member's build, or this build's level if that is lower.
    pub fn level_of_member(&self, member: NodeId) -> u32 {
        self.member.known.level(std::iter::once(member).filter(|id| *id != self.member.id))
    }

    /// The highest level of the members' builds.
    pub fn highest_build(&self) -> u32 {
        self.member.known.highest_level(self.others())
    }

    fn others(&self) -> impl Iterator<Item = NodeId> + use<> {
        // Every write with a user or an operation id needs the level, so this copies no names and addresses.
        let (me, catalogue) = (self.member.id, self.catalogue());
        let all: Vec<NodeId> = match catalogue.members() {
            table if table.is_empty() => self.member.members.iter().map(|it| it.id).collect(),
            table => table.present().map(|member| NodeId(member.id)).collect(),
        };
        all.into_iter().filter(move |id| *id != me)
    }

    /// All members, with the client URLs that each has published.
    pub fn members(&self) -> Vec<MemberInfo> {
        let table = self.catalogue().members().clone();
        peers::set::members(&self.member.members, &table, &self.member.known.all())
    }

    /// A random member id, very likely unused: never 0.
    pub fn random_member_id(&self) -> u64 {
        let mut dice = self.member.dice.lock().expect("no holder of this lock panics");
        dice.next_u64().max(1)
    }

    /// Changes the table of members and waits until the Raft membership matches it.
    ///
    /// # Errors
    /// As [`Host::propose`]. If the table was changed but the Raft membership does not match in time, the
    /// leader continues to change it.
    pub async fn change_members(
        &self,
        caller: Caller,
        change: MemberChange,
        max_learners: u64,
    ) -> Result<Outcome, Failure> {
        let initial = self.members().iter().map(MemberInfo::to_member).collect();
        let done = self.expected(&change);
        let action = Action::Member(MemberAction { change, initial, max_learners });
        let outcome = self.propose(caller, action, usize::MAX).await?;
        if outcome.result.is_ok() {
            let mut configurations = self.group.board.configurations();
            let followed = configurations.wait_for(|(_, committed)| done(committed));
            match tokio::time::timeout(self.member.patience, followed).await {
                Ok(Ok(_)) => {}
                Ok(Err(_)) => return Err(Failure::Stopped),
                Err(_) => return Err(self.group.board.why_no_answer()),
            }
        }
        Ok(outcome)
    }

    /// Returns a check whether a Raft membership matches after this change.
    fn expected(&self, change: &MemberChange) -> impl Fn(&raft::Membership) -> bool + use<> {
        let me = self.member.id;
        let (there, gone, votes) = match change {
            MemberChange::Add(member) => (Some(NodeId(member.id)), None, None),
            // A member that removes itself may stop before the end of the change.
            MemberChange::Remove { id } => (None, Some(NodeId(*id)).filter(|id| *id != me), None),
            MemberChange::Promote { id } => (None, None, Some(NodeId(*id))),
            MemberChange::Update { .. } | MemberChange::Publish { .. } => (None, None, None),
        };
        move |committed| {
            there.is_none_or(|id| committed.contains(id))
                && gone.is_none_or(|id| !committed.contains(id))
                && votes.is_none_or(|id| {
                    let is_spare = committed.voters.len() >= MAX_VOTERS && committed.contains(id);
                    is_spare || committed.voters.contains(&id)
                })
        }
    }

    /// The caller of commands that this member proposes for its own reasons.
    pub fn myself(&self) -> Caller {
        self.member.myself()
    }

    /// Publishes the name and client URLs of this member if the table of members has others. Call it from
    /// time to time.
    pub async fn publish_itself(&self) {
        let view = self.view();
        let Identity { id, name, client_urls, .. } = &self.member.identity;
        let outdated = view.members().get(id.0);
        let outdated = outdated.filter(|me| me.name != *name || me.client_urls != *client_urls);
        if outdated.is_some() {
            let (name, client_urls) = (name.clone(), client_urls.clone());
            let change = MemberChange::Publish { id: id.0, name, client_urls };
            let published = self.change_members(self.myself(), change, 0).await;
            if let Err(failure) = published {
                tracing::debug!("not published yet: {failure}");
            }
        }
    }

    /// Resolves, with the reason, when the member must stop because of an error.
    pub async fn failed(&self) -> String {
        self.member.services.fatal.wait().await;
        self.member.services.fatal.reason().unwrap_or_default()
    }

    /// Fails requests that have waited too long, and drops the pins of cuts that nobody holds, in all keyspaces. Call
    /// it several times a second.
    pub fn expire(&self) {
        for group in self.member.groups.all() {
            let failed = group.expire(Instant::now(), self.member.patience);
            self.member.services.stats.failed_proposals.add(failed as u64);
            group.pins.with(|pins| {
                if !pins.is_empty() {
                    pins.keep(&self.member.services.cuts.held());
                }
            });
        }
    }

    /// Stops the member's threads and waits until they have ended. Acknowledged writes are on disk already;
    /// an orderly stop only makes the next start faster.
    pub fn stop(&self) {
        quorate_env::block_on(self.shut_down());
    }

    /// Does the same as [`Host::stop`] without blocking.
    pub async fn shut_down(&self) {
        let stopping = &self.member.stopping;
        self.member.inbox.stop();
        let threads =
            std::mem::take(&mut *stopping.threads.lock().expect("no holder of this lock panics"));
        for (name, thread) in threads {
            match name {
                "log" => stopping.log.stop(),
                "apply" => stopping.apply.stop(),
                "bulk" => stopping.bulk.stop(),
                "replicas" => self.member.services.replicas.stop(),
                "ledgers" => self.member.services.ledgers.stop(),
                "catalogue" => self.member.services.catalogue.stop(),
                _ => {}
            }
            if thread.join().await.is_none() {
                tracing::error!("the {name} thread panicked");
            }
        }
    }
}

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use {EventBuffer as Feed, StreamWatches as Ear, WatchNotifier as Ears};
