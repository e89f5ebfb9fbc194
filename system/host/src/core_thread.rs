//! The core's own thread: serves the sockets to the peers, opens and closes them as the membership changes, and runs
//! the turns that no other thread runs.

use crate::core::{Core, CoreLinks, PeerLinks};
use crate::fatal::Fatal;
use crate::inbox::Turns;
use crate::peers::set::PeerSet;
use crate::peers::{Identity, KnownPeers, Link, Peer, removed};
use crate::stats::Stats;
use quorate_env::Lent;
use quorate_node::{Node, REMOVED_REPLY_TIME};
use quorate_wire::hello::Purpose;
use std::rc::Rc;
use std::sync::Arc;

/// What the thread needs for the connections to the peers.
pub struct Connector {
    /// What this member says in its greetings.
    pub identity: Identity,
    /// The remembered incarnations of peers.
    pub known: Arc<KnownPeers>,
    /// The peers to connect to.
    pub peer_set: Rc<PeerSet>,
    /// The counters of this member.
    pub stats: Arc<Stats>,
    /// Stops the member.
    pub fatal: Fatal,
}

/// The core, until the member stops.
impl Turns for Lent<Option<Core>> {
    fn turn_here(&self) -> bool {
        self.borrow().is_some_and(|mut core| core.as_mut().is_some_and(Core::turn_elsewhere))
    }
}

/// Runs a node that has just been restored, until the member stops.
pub async fn run(node: Node, shared: CoreLinks, connector: Connector) {
    let (clock, inbox, log) = (shared.clock, shared.inbox.clone(), shared.log.clone());
    let mut core = Core::new(node, shared);
    let mut is_ending = false;
    connector.follow_members(&mut core, &mut is_ending);
    let lent = Arc::new(Lent::new(Some(core)));
    inbox.connect(Arc::downgrade(&(lent.clone() as Arc<dyn Turns>)));
    let mut timer = std::pin::pin!(tokio::time::sleep_until(quorate_env::Instant::now()));
    loop {
        {
            let mut queues = inbox.lock();
            queues.is_woken = false;
            if queues.stop {
                break;
            }
        }
        let wakes_at = {
            let mut core = lent.own();
            let core = core.as_mut().expect("only this thread ends it");
            core.turn();
            connector.follow_members(core, &mut is_ending);
            clock.to_tokio(core.plan_waking())
        };
        if timer.is_elapsed() || timer.deadline() != wakes_at {
            timer.as_mut().reset(wakes_at);
        }
        log.wait_for_space().await;
        if inbox.lock().is_woken {
            // Lets the sockets run between two turns.
            tokio::task::yield_now().await;
        }
        tokio::select! {
            biased;
            () = inbox.wait() => {}
            () = timer.as_mut() => {}
        }
    }
    lent.own().take().into_iter().for_each(Core::stop);
}

impl Connector {
    /// Opens and closes connections as the membership changes, and stops this member once it is removed.
    fn follow_members(&self, core: &mut Core, is_ending: &mut bool) {
        let (table, raft) = core.follow_members();
        self.peer_set.follow(&table, raft);
        if raft.is_removed() && !std::mem::replace(is_ending, true) {
            let Identity { name, id, cluster, .. } = &self.identity;
            let (why, fatal) = (removed(name, *id, *cluster), self.fatal.clone());
            quorate_env::spawn_local(async move {
                tokio::time::sleep(REMOVED_REPLY_TIME).await;
                fatal.stop(why);
            });
        }
        if let Some(peers) = self.peer_set.take_changes() {
            core.set_peers(peers, |peer| self.connect(peer));
        }
    }

    fn connect(&self, peer: Peer) -> PeerLinks {
        let connect = |purpose| {
            let link = Link::new(peer.clone(), purpose, self.stats.peer(peer.id));
            let task =
                link.clone().run(self.identity.clone(), self.known.clone(), self.fatal.clone());
            (link, quorate_env::spawn_local(task))
        };
        let (messages, first) = connect(Purpose::Messages);
        let (bulk, second) = connect(Purpose::Bulk);
        PeerLinks { peer, messages, bulk, tasks: [first, second] }
    }
}
