//! Starts a member: opens its data directory, log and state, and starts its threads.

use crate::apply::{self, ApplyQueue, Services};
use crate::bulk::BulkThread;
use crate::catalogue::CatalogueThread;
use crate::clock::Clock;
use crate::core::{Core, LinkContext, Shared};
use crate::fatal::Fatal;
use crate::gossip::{self, SharedGossip};
use crate::group::{Groups, OpenState};
use crate::identify::{Contents, Identified, identify, lost_label};
use crate::inbox::Inbox;
use crate::log_end::LogEnd;
use crate::log_writer;
use crate::options::{find_member, group_config, node_config};
use crate::peer_set::PeerSet;
use crate::peers::{self, Acceptor, Identity, KnownPeers, Peer, Responder};
use crate::slow::SlowLog;
use crate::{Descriptors, Host, HostOptions, Member, MemberInfo, RELEASE, Stopping, replicas};
use quorate_base::Dice;
use quorate_node::catalogue::votes_after;
use quorate_node::{Config, GroupId, Node, Strong};
use quorate_raft::{Membership, Restored};
use quorate_storage::engine::{Limits, Resources};
use quorate_storage::{
    DataDir, DataDirError, Disk, Log, LogOptions, Meta, Recovered, random_incarnation,
    restore_groups,
};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use tokio::sync::{mpsc, oneshot};

/// An opened and checked data directory.
struct Opened<D: Disk> {
    directory: DataDir,
    known: Arc<KnownPeers>,
    incarnation: u64,
    log: Log<D>,
    log_end: LogEnd,
    /// All groups; group 0 is the first one.
    groups: Vec<(GroupId, OpenState, Restored)>,
    /// The leaderless keyspaces.
    journals: replicas::Journals,
    resources: Resources,
}

/// Starts a member. Returns when its data is open and its threads run; it may have no connection to its peers yet. Call it
/// from a thread that may block.
///
/// # Errors
/// One sentence for the operator: the directory is in use, damaged, or belongs to another cluster, or this member took
/// part in the cluster with another directory.
pub fn start(options: HostOptions) -> Result<Host, String> {
    if options.unsafe_no_fsync {
        tracing::warn!("the log is not synced: acknowledged writes can be lost");
        start_on(options, crate::unsynced::Unsynced)
    } else if let Some(control_file) = options.chaos_disk.clone() {
        start_on(options, move |disk| crate::delayed::Delayed::new(disk, control_file.clone()))
    } else {
        start_on(options, |disk| disk)
    }
}

fn start_on<D: Disk>(
    mut options: HostOptions,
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
    let (opened, identified) = open(&options, &own, wrap)?;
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

fn open<D: Disk>(
    options: &HostOptions,
    own: &MemberInfo,
    wrap: impl Fn(quorate_storage::RealDisk) -> D,
) -> Result<(Opened<D>, Identified), String> {
    let say = |error: &dyn std::fmt::Display| error.to_string();
    let directory = DataDir::open(&options.data_dir).map_err(|e| say(&e))?;
    if let Some(mode) = directory.permissions_too_open() {
        tracing::warn!("others may read the data directory (mode {mode:o}): chmod 700 it");
    }
    let label = directory.meta().map_err(|e| say(&e))?;
    let known = Arc::new(KnownPeers::open(directory.path()).map_err(|e| say(&e))?);
    if label.is_none() {
        // Without a label nothing in the log was ever acknowledged, unless the label was lost.
        if known.joined() {
            return Err(lost_label(directory.path()));
        }
        directory.discard_unlabelled_log().map_err(|e| say(&e))?;
    }
    let resources =
        Resources::in_locked_directory(Limits::small(), Descriptors::of_process().tables);
    let state = match &label {
        Some(_) => Some(OpenState::open(&directory.state_path(), &resources)?),
        None => None,
    };
    let nobody = Arc::default();
    let table = state.as_ref().map_or(&nobody, |state| state.applier.members());
    let config = state.as_ref().and_then(|state| state.applier.config().clone());
    let config = config.and_then(Membership::decode);
    let applied = state.as_ref().map_or(0, |state| state.applier.applied().0);
    let identified = identify(
        options,
        own,
        &Contents {
            directory: &directory,
            known: &known,
            label: label.as_ref(),
            table,
            config: config.as_ref(),
            applied,
        },
    )?;
    let disk = wrap(directory.log_disk().map_err(|e| say(&e))?);
    let (log, recovered, incarnation) =
        open_log(&directory, disk, label.as_ref(), own, &identified)?;
    let log_end = LogEnd::open(directory.path(), incarnation, &log)?;
    let state = match state {
        Some(state) => state,
        None => OpenState::open(&directory.state_path(), &resources)?,
    };
    let mut opened = Opened {
        directory,
        known,
        incarnation,
        log,
        log_end,
        groups: Vec::new(),
        journals: BTreeMap::new(),
        resources,
    };
    open_groups(&mut opened, state, &recovered, &identified.founders)?;
    Ok((opened, identified))
}

/// Opens the log, and labels the directory if its label is missing or old. Returns the incarnation of the directory, too.
fn open_log<D: Disk>(
    directory: &DataDir,
    disk: D,
    label: Option<&Meta>,
    own: &MemberInfo,
    identified: &Identified,
) -> Result<(Log<D>, Recovered, u64), String> {
    let say = |error: &dyn std::fmt::Display| error.to_string();
    let incarnation = match label {
        Some(label) => label.incarnation,
        None => random_incarnation().map_err(|e| say(&e))?,
    };
    let log_options = LogOptions { must_exist: label.is_some(), ..LogOptions::new(incarnation) };
    let (log, recovered) = Log::open(disk, log_options).map_err(|e| say(&e))?;
    let newest = Meta {
        cluster_id: identified.cluster,
        member_id: identified.me.id.0,
        name: own.name.clone(),
        created_by: label.map_or(RELEASE, |label| &label.created_by).to_owned(),
        incarnation,
    };
    if label != Some(&newest) {
        directory.store_meta(&newest).map_err(|e| say(&e))?;
    }
    Ok((log, recovered, incarnation))
}

/// Opens the states of all groups that the log has, and restores their logs. The data of a group without a log was being removed, or never used.
fn open_groups<D: Disk>(
    opened: &mut Opened<D>,
    catalogue: OpenState,
    recovered: &Recovered,
    founders: &Membership,
) -> Result<(), String> {
    let (directory, say) = (&opened.directory, |error: DataDirError| error.to_string());
    for group in directory.groups().map_err(say)? {
        if group != 0 && !recovered.groups.contains_key(&group) {
            directory.remove_group(group).map_err(say)?;
        }
    }
    let mut states = BTreeMap::from([(0, catalogue)]);
    opened.journals = replicas::read_journals(&opened.log, recovered)?;
    let is_strong = |id: &u64| *id != 0 && !opened.journals.contains_key(&GroupId(*id));
    for id in recovered.groups.keys().copied().filter(is_strong) {
        let path = directory.create_group(id).map_err(say)?;
        states.insert(id, OpenState::open(&path, &opened.resources)?);
    }
    // The log itself says who founded the other groups.
    let nobody = Membership::default();
    let durable = states
        .iter()
        .map(|(id, state)| (*id, state.durable(if *id == 0 { founders } else { &nobody })));
    let mut restored = restore_groups(&mut opened.log, recovered, durable.collect())?;
    let first = &restored[&0];
    tracing::info!(
        term = first.term,
        last_index = first.last_index,
        applied = first.applied,
        replay = first.entries.len(),
        keyspaces = restored.len(),
        "the data directory is open"
    );
    let restored = |(id, state)| {
        (GroupId(id), state, restored.remove(&id).expect("every group was asked for"))
    };
    opened.groups = states.into_iter().map(restored).collect();
    Ok(())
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
