//! Starts a member: builds what its threads share, and starts them.

use crate::accept::{self, Acceptor};
use crate::catalogue;
use crate::clock::{CautiousClock, Clock};
use crate::compare_peers::Responder;
use crate::core::CoreLinks;
use crate::core_thread::{self, Connector};
use crate::fatal::Fatal;
use crate::gossip::{self, SharedGossip};
use crate::group::apply::{ApplyQueues, threads_for_keyspaces};
use crate::group::{Groups, OpenState};
use crate::inbox::Inbox;
use crate::log_disk::Log;
use crate::log_end::LogEnd;
use crate::log_writer;
use crate::open::{Opened, open};
use crate::options::{find_member, group_config, node_config};
use crate::peers::set::PeerSet;
use crate::peers::{self, Identity, KnownPeers, Peer};
use crate::shared::Services;
use crate::slow::SlowLog;
use crate::{Host, HostExtensions, HostOptions, Member, MemberInfo, Stopping, replicas};
use quorate_base::Dice;
use quorate_base::mutant;
use quorate_env::net::Listener;
use quorate_env::{Thread, fs};
use quorate_node::catalogue::votes_after;
use quorate_node::{Config, GroupId, Node, Strong};
use quorate_raft::{Membership, Restored};
use quorate_storage::DataDir;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use tokio::sync::{mpsc, oneshot};

/// Starts a member. Returns when its threads run and it has replayed its catalogue; it may have no connection to its
/// peers yet. Call it from a thread that may block.
///
/// # Errors
/// One sentence for the operator: the directory is in use, damaged, or belongs to another cluster, or this member took
/// part in the cluster with another directory.
pub fn start(mut options: HostOptions) -> Result<Host, String> {
    let listeners = options.peer_listeners.drain(..).map(Listener::from).collect();
    quorate_env::block_on(start_listening(options, HostExtensions::default(), listeners))
}

/// Like [`start`], with more options and without blocking. Peers connect to `listeners`, and not to the sockets in
/// `options`.
///
/// # Errors
/// Those of [`start`].
pub async fn start_listening(
    options: HostOptions,
    more: HostExtensions,
    listeners: Vec<Listener>,
) -> Result<Host, String> {
    // Opening the data may block for long.
    let thread = quorate_env::thread("start", move || start_here(options, more, listeners));
    let started = thread.map_err(|error| error.to_string())?.join().await;
    started.unwrap_or_else(|| Err("the starting thread ended".to_owned()))
}

async fn start_here(
    mut options: HostOptions,
    more: HostExtensions,
    listeners: Vec<Listener>,
) -> Result<Host, String> {
    if options.unsafe_no_fsync {
        tracing::warn!("the log is not synced: acknowledged writes can be lost");
    }
    let draft = crate::offline::draft_of(&options.data_dir).filter(|draft| fs::exists(draft));
    if let Some(draft) = draft.filter(|_| !fs::exists(&options.data_dir.join("meta"))) {
        return Err(format!(
            "{} exists: the restore of this data directory is under way, or was cut short; if it was, remove that directory and restore again",
            draft.display()
        ));
    }
    let clock = Arc::new(CautiousClock::start());
    let own = find_member(&options.name, &options.members)?;
    let (opened, identified) = open(&options, &more, &own, &clock).await?;
    let identity = Identity {
        cluster: identified.cluster,
        id: identified.me.id,
        name: own.name,
        client_urls: own.client_urls,
        peer_urls: own.peer_urls,
        incarnation: opened.incarnation,
        tls: options.peer_tls.clone(),
    };
    let joins = identified.founders == Membership::default();
    let flags = std::mem::replace(&mut options.members, identified.members);
    let flag_peers =
        if joins { peers::members_in_flags(&options.name, &flags) } else { Vec::new() };
    let lies = more.liars.contains(&options.name);
    run((options, lies), opened, identity, listeners, flag_peers, clock).await
}

/// Builds the shared state of an opened member, and starts its threads.
async fn run(
    (options, lies): (HostOptions, bool),
    opened: Opened,
    identity: Identity,
    listeners: Vec<Listener>,
    flag_peers: Vec<Peer>,
    cautious_clock: Arc<CautiousClock>,
) -> Result<Host, String> {
    let Opened { directory, known, mut log, log_end, groups: opened, journals, resources, .. } =
        opened;
    let directory = Arc::new(directory);
    let mut dice = Dice::new(quorate_env::random());
    let cuts = Arc::<crate::cut::Cuts>::default();
    let services = Arc::new(Services {
        gossip: SharedGossip::new(identity.id, dice.fork(3)),
        cautious_clock,
        stats: Arc::default(),
        catalogue: Arc::default(),
        calls: Arc::new(crate::peers::calls::Calls::new(cuts.clone())),
        replicas: Arc::new(replicas::Replicas::new(cuts.clone(), threads_for_keyspaces())),
        ledgers: Arc::default(),
        cuts,
        full_disks: Arc::default(),
        tokens: Arc::default(),
        checkpoints: Arc::default(),
        slow: SlowLog::new(options.slow_apply),
        sweep_budget: options.sweep_budget,
        fatal: Fatal::new(),
    });
    let (inbox, apply) = (Arc::default(), ApplyQueues::default());
    let (groups, restored) = share(opened, &mut dice, &apply, &inbox, &services)?;
    let (ledgers, journals) = journals.into_iter().partition(|it| crate::ledger::is_ledger(it.0));
    services.replicas.open_all(journals, &mut log, &directory, &resources)?;
    let catalogue = groups.get(GroupId(0)).expect("every member has it");
    groups.all().iter().for_each(|group| group.quarantine.follow(catalogue.quarantine.is_wrong()));
    let (bulk, threads) = Default::default();
    let member = Arc::new(Member {
        cluster_id: identity.cluster,
        history: Default::default(),
        id: identity.id,
        config: node_config(&options, identity.id),
        identity,
        members: options.members,
        known,
        routes: options.peer_routes,
        responder: Responder::new(groups.clone()),
        inbox,
        catalogue: catalogue.clone(),
        groups,
        services,
        dice: Mutex::new(dice),
        resources,
        deleted_names: crate::deleted_names::DeletedNames::open(&options.data_dir),
        data_dir: options.data_dir,
        patience: options.patience,
        lies,
        stopping: Stopping { log: Arc::default(), apply, bulk, threads },
    });
    let commit = restored.iter().find(|(id, _)| id.0 == 0).map_or(0, |(_, log)| log.commit);
    let core = start_core(core_plan(&member, restored, listeners, flag_peers)).await?;
    start_others(&member, core, (log, log_end), directory, ledgers)
        .map_err(|error| error.to_string())?;
    Ok(replayed(Host { member, group: catalogue }, commit).await)
}

/// Waits until group 0 has applied what its log knows to be committed. An older state may lack the users, and would let
/// everybody in.
async fn replayed(host: Host, commit: u64) -> Host {
    let commit = if mutant!(HOST_1104_SERVES_BEFORE_REPLAY) { 0 } else { commit };
    tokio::select! {
        biased;
        () = host.group.barrier.reach(commit) => {}
        () = host.member.services.fatal.wait() => {}
    }
    host
}

/// The part of a member's state that its core thread needs.
fn core_plan(
    member: &Member,
    groups: Vec<(GroupId, Restored)>,
    listeners: Vec<Listener>,
    flag_peers: Vec<Peer>,
) -> CorePlan {
    let Member { services, stopping, .. } = member;
    CorePlan {
        config: member.config.clone(),
        groups,
        dice: member.dice.lock().expect("no holder of this lock panics").fork(1),
        members: member.members.clone(),
        routes: member.routes.clone(),
        identity: member.identity.clone(),
        known: member.known.clone(),
        listeners,
        flag_peers,
        responder: member.responder.clone(),
        services: services.clone(),
        shared: CoreLinks {
            clock: Clock::start(),
            inbox: member.inbox.clone(),
            log: stopping.log.clone(),
            bulk: stopping.bulk.clone(),
            catalogue: member.catalogue.clone(),
            groups: member.groups.clone(),
            signal: services.catalogue.clone(),
            replicas: services.replicas.clone(),
            stats: services.stats.clone(),
            fatal: services.fatal.clone(),
        },
    }
}

/// Gives the states of all groups to the apply threads. Returns the groups, and what their consensus has restored.
fn share(
    opened: Vec<(GroupId, OpenState, Restored)>,
    dice: &mut Dice,
    queues: &ApplyQueues,
    inbox: &Arc<Inbox>,
    services: &Arc<Services>,
) -> Result<(Arc<Groups>, Vec<(GroupId, Restored)>), String> {
    let (groups, mut restored) = (Arc::new(Groups::default()), Vec::new());
    for (id, state, log) in opened {
        let queue = queues.of(id);
        let (group, applier) =
            state.into_group(id, dice.next_u64(), &log, inbox.clone(), queue, services.clone())?;
        groups.insert(group.clone());
        group.apply.open(applier);
        restored.push((id, log));
    }
    Ok((groups, restored))
}

/// Starts all threads but the core's, and lists them in the order in which they are stopped.
fn start_others(
    member: &Arc<Member>,
    core: Thread,
    (log, end): (Log, LogEnd),
    directory: Arc<DataDir>,
    journals: replicas::Journals,
) -> std::io::Result<()> {
    let Member { stopping, services, .. } = &**member;
    let replicas = crate::replica_thread::start(member)?;
    let parts = (member.clone(), directory.clone());
    let ledgers = move || crate::ledger_thread::run(parts.0, parts.1, journals);
    let mut threads = vec![("core", core)];
    threads.extend(stopping.apply.start(services)?.into_iter().map(|thread| ("apply", thread)));
    threads.extend([
        ("bulk", stopping.bulk.start(log.reader(), services.fatal.clone())?),
        ("log", log_writer::start(member, log, end, directory.clone())?),
        ("catalogue", catalogue::start(member.clone(), directory)?),
    ]);
    threads.extend(replicas.into_iter().map(|thread| ("replicas", thread)));
    threads.push(("ledgers", quorate_env::thread("ledgers", ledgers)?));
    *stopping.threads.lock().expect("no holder of this lock panics") = threads;
    Ok(())
}

/// What the core's thread needs to start.
struct CorePlan {
    config: Config,
    groups: Vec<(GroupId, Restored)>,
    dice: Dice,
    members: Vec<MemberInfo>,
    routes: Vec<(String, String)>,
    identity: Identity,
    known: Arc<KnownPeers>,
    listeners: Vec<Listener>,
    /// For a joining member, the members that its flags name.
    flag_peers: Vec<Peer>,
    responder: Responder,
    services: Arc<Services>,
    shared: CoreLinks,
}

/// Starts the core's thread and waits until this member is admitted. With an empty data directory, the other members
/// must first confirm that it is new.
async fn start_core(plan: CorePlan) -> Result<Thread, String> {
    let (sender, admitted) = oneshot::channel();
    let thread = quorate_env::thread("core", move || run_core(plan, sender));
    let thread = thread.map_err(|error| error.to_string())?;
    match admitted.await {
        Ok(Ok(())) => Ok(thread),
        Ok(Err(why)) => Err(why),
        Err(_) => Err("the core thread ended at its start".to_owned()),
    }
}

async fn run_core(plan: CorePlan, admitted: oneshot::Sender<Result<(), String>>) {
    let CorePlan {
        config,
        groups,
        mut dice,
        members,
        routes,
        identity,
        known,
        listeners,
        flag_peers,
        responder,
        services,
        shared,
    } = plan;
    let table = shared.catalogue.view.load().members().clone();
    let peer_set = Rc::new(PeerSet::new(identity.id, &members, routes, table));
    let (gossip, gossiped) = mpsc::channel(gossip::QUEUE);
    let acceptor = Rc::new(Acceptor {
        identity: identity.clone(),
        peer_set: peer_set.clone(),
        known: known.clone(),
        inbox: shared.inbox.clone(),
        groups: shared.groups.clone(),
        replicas: shared.replicas.clone(),
        ledgers: services.ledgers.clone(),
        full_disks: services.full_disks.clone(),
        calls: services.calls.clone(),
        gossip,
        stats: shared.stats.clone(),
        responder,
        is_admitted: Cell::new(known.joined()),
        active_peers: RefCell::default(),
    });
    for listener in listeners {
        match listener.acceptor() {
            Ok(listener) => {
                quorate_env::spawn_local(accept::serve(listener, acceptor.clone()));
            }
            Err(error) => {
                let _ = admitted.send(Err(error.to_string()));
                return;
            }
        }
    }
    if !known.joined() {
        let joined = match peers::admit(&identity, &peer_set, &flag_peers).await {
            Ok(()) => known.join().map_err(|error| error.to_string()),
            Err(why) => Err(why),
        };
        if let Err(why) = joined {
            let _ = admitted.send(Err(why));
            return;
        }
        acceptor.is_admitted.set(true);
    }
    let now = shared.clock.now();
    let view = shared.catalogue.view.load_full();
    let strong = |(id, restored): (GroupId, Restored)| {
        let config = group_config(&config, id);
        let votes_after = votes_after(config.raft.id, view.keyspaces(), id);
        (id, Strong::new(config, restored, dice.fork(id.0), now).vote_after(votes_after))
    };
    let node = Node::new(groups.into_iter().map(strong).collect());
    if admitted.send(Ok(())).is_ok() {
        quorate_env::spawn_local(crate::gossip_task::run(services, acceptor, gossiped));
        let (stats, fatal) = (shared.stats.clone(), shared.fatal.clone());
        core_thread::run(node, shared, Connector { identity, known, peer_set, stats, fatal }).await;
    }
}
