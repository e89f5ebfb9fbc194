//! Starts a member: builds what its threads share, and starts them.

use crate::apply::{self, ApplyQueue, Services};
use crate::bulk::BulkThread;
use crate::catalogue::CatalogueThread;
use crate::clock::Clock;
use crate::core::{Core, LinkContext, Shared};
use crate::fatal::Fatal;
use crate::gossip::{self, SharedGossip};
use crate::group::{Groups, OpenState};
use crate::inbox::Inbox;
use crate::log_end::LogEnd;
use crate::log_writer;
use crate::open::{Opened, open};
use crate::options::{find_member, group_config, node_config};
use crate::peer_set::PeerSet;
use crate::peers::{self, Acceptor, Identity, KnownPeers, Peer, Responder};
use crate::slow::SlowLog;
use crate::{Host, HostExtensions, HostOptions, Member, MemberInfo, Stopping, replicas};
use quorate_base::Dice;
use quorate_node::catalogue::votes_after;
use quorate_node::{Config, GroupId, Node, Strong};
use quorate_raft::{Membership, Restored};
use quorate_storage::{DataDir, Disk, Log, random_incarnation};
use std::cell::{Cell, RefCell};
use std::net::TcpListener;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use tokio::sync::{mpsc, oneshot};

/// Starts a member. Returns when its data is open and its threads run; it may have no connection to its peers yet. Call it
/// from a thread that may block.
///
/// # Errors
/// One sentence for the operator: the directory is in use, damaged, or belongs to another cluster, or this member took
/// part in the cluster with another directory.
pub fn start(options: HostOptions) -> Result<Host, String> {
    start_with(options, &HostExtensions::default())
}

/// Like [`start`], with more options.
///
/// # Errors
/// Those of [`start`].
pub fn start_with(options: HostOptions, more: &HostExtensions) -> Result<Host, String> {
    if options.unsafe_no_fsync {
        tracing::warn!("the log is not synced: acknowledged writes can be lost");
        start_on(options, more, crate::unsynced::Unsynced)
    } else if let Some(control_file) = options.chaos_disk.clone() {
        start_on(options, more, move |disk| {
            crate::delayed::Delayed::new(disk, control_file.clone())
        })
    } else {
        start_on(options, more, |disk| disk)
    }
}

fn start_on<D: Disk>(
    mut options: HostOptions,
    more: &HostExtensions,
    wrap: impl Fn(quorate_storage::RealDisk) -> D,
) -> Result<Host, String> {
    let draft = crate::offline::draft_of(&options.data_dir).filter(|draft| draft.exists());
    if let Some(draft) = draft.filter(|_| !options.data_dir.join("meta").exists()) {
        return Err(format!(
            "{} exists: the restore of this data directory is under way, or was cut short; if it was, remove that directory and restore again",
            draft.display()
        ));
    }
    let own = find_member(&options.name, &options.members)?;
    let (opened, identified) = open(&options, more, &own, wrap)?;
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
    let listeners = std::mem::take(&mut options.peer_listeners);
    run(options, opened, identity, listeners, flag_peers)
}

/// Builds the shared state of an opened member, and starts its threads.
fn run<D: Disk>(
    options: HostOptions,
    opened: Opened<D>,
    identity: Identity,
    listeners: Vec<TcpListener>,
    flag_peers: Vec<Peer>,
) -> Result<Host, String> {
    let Opened { directory, known, mut log, log_end, groups: opened, journals, resources, .. } =
        opened;
    let directory = Arc::new(directory);
    let mut dice = Dice::new(random_incarnation().map_err(|error| error.to_string())?);
    let cuts = Arc::<crate::cut::Cuts>::default();
    let services = Arc::new(Services {
        gossip: SharedGossip::new(identity.id, dice.fork(3)),
        stats: Arc::default(),
        catalogue: Arc::default(),
        calls: Arc::new(crate::peers::calls::Calls::new(cuts.clone())),
        replicas: Arc::new(replicas::Replicas::new(cuts.clone())),
        cuts,
        full_disks: Arc::default(),
        tokens: Arc::default(),
        checkpoints: Arc::default(),
        slow: SlowLog::new(options.slow_apply),
        sweep_budget: options.sweep_budget,
        fatal: Fatal::new(),
    });
    let (inbox, apply) = (Arc::default(), [Arc::default(), Arc::default()]);
    let (groups, restored) = share(opened, &mut dice, &apply, &inbox, &services)?;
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
        stopping: Stopping { log: Arc::default(), apply, bulk, threads },
    });

    let started = |name, thread| {
        member.stopping.threads.lock().expect("nobody else has it").push((name, thread));
    };
    started("core", start_core(core_plan(&member, restored, listeners, flag_peers))?);
    let bulk = BulkThread { reader: log.reader(), fatal: member.services.fatal.clone() };
    start_workers(&member, bulk, (log, log_end), &directory)?;
    let follower = CatalogueThread::new(member.clone(), directory);
    started("catalogue", spawn("catalogue", move || follower.run())?);
    let replicas = replicas::Thread::new(member.clone(), Clock::start());
    started("replicas", spawn("replicas", move || replicas.run())?);
    Ok(Host { member, group: catalogue })
}

/// The part of a member's state that its core thread needs.
fn core_plan(
    member: &Member,
    groups: Vec<(GroupId, Restored)>,
    listeners: Vec<TcpListener>,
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
        shared: Shared {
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
    queues: &[Arc<ApplyQueue>; 2],
    inbox: &Arc<Inbox>,
    services: &Arc<Services>,
) -> Result<(Arc<Groups>, Vec<(GroupId, Restored)>), String> {
    let (groups, mut restored) = (Arc::new(Groups::default()), Vec::new());
    for (id, state, log) in opened {
        let queue = queues[usize::from(id != GroupId(0))].clone();
        let (group, applier) =
            state.into_group(id, dice.next_u64(), &log, inbox.clone(), queue, services.clone())?;
        groups.insert(group.clone());
        group.apply.open(applier);
        restored.push((id, log));
    }
    Ok((groups, restored))
}

/// Starts the threads that write the log, apply entries and serve slow followers.
fn start_workers<D: Disk>(
    member: &Member,
    bulk: BulkThread<D>,
    log: (Log<D>, LogEnd),
    directory: &Arc<DataDir>,
) -> Result<(), String> {
    let Member { stopping, inbox, services, .. } = member;
    let mut threads = stopping.threads.lock().expect("no holder of this lock panics");
    for (name, queue) in ["apply", "apply-others"].into_iter().zip(&stopping.apply) {
        let (queue, services) = (queue.clone(), services.clone());
        threads.push((name, spawn(name, move || apply::run(queue, services))?));
    }
    let queue = stopping.bulk.clone();
    threads.push(("bulk", spawn("bulk", move || bulk.run(queue))?));
    let (queue, inbox, services) = (stopping.log.clone(), inbox.clone(), services.clone());
    let directory = directory.clone();
    let run = move || {
        // The lock of the directory is held until the log is closed.
        let _directory = directory;
        log_writer::run(log, queue, inbox, &services);
    };
    threads.push(("log", spawn("log", run)?));
    Ok(())
}

fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, String> {
    let started = std::thread::Builder::new().name(name.into()).spawn(run);
    started.map_err(|error| format!("cannot start the {name} thread: {error}"))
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
    listeners: Vec<TcpListener>,
    /// For a joining member, the members that its flags name.
    flag_peers: Vec<Peer>,
    responder: Responder,
    services: Arc<Services>,
    shared: Shared,
}

/// Starts the core's thread and waits until this member is admitted. With an empty data directory, the other members
/// must first confirm that it is new.
fn start_core(plan: CorePlan) -> Result<JoinHandle<()>, String> {
    let (sender, admitted) = oneshot::channel();
    let run = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        match runtime {
            Ok(runtime) => {
                let local = tokio::task::LocalSet::new();
                local.block_on(&runtime, run_core(plan, sender));
            }
            Err(error) => drop(sender.send(Err(error.to_string()))),
        }
    };
    let thread = spawn("core", run)?;
    match admitted.blocking_recv() {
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
        full_disks: services.full_disks.clone(),
        calls: services.calls.clone(),
        gossip,
        stats: shared.stats.clone(),
        responder,
        is_admitted: Cell::new(known.joined()),
        active_peers: RefCell::default(),
    });
    for listener in listeners {
        match tokio::net::TcpListener::from_std(listener) {
            Ok(listener) => {
                tokio::task::spawn_local(peers::serve(listener, acceptor.clone()));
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
        tokio::task::spawn_local(gossip::run(services, acceptor, gossiped));
        let link_context = LinkContext { identity, known };
        Core::new(node, shared, peer_set, link_context).run().await;
    }
}
