//! Opens the data directory of a member: its label, its log and the states of its groups.

use crate::clock::CautiousClock;
use crate::group::OpenState;
use crate::identify::{Contents, Identified, identify, lost_label};
use crate::log_disk::{Log, LogDisk};
use crate::log_end::LogEnd;
use crate::peers::KnownPeers;
use crate::{Descriptors, HostExtensions, HostOptions, MemberInfo, RELEASE, replicas};
use quorate_node::GroupId;
use quorate_raft::{Membership, Restored};
use quorate_storage::engine::{Limits, Resources};
use quorate_storage::{DataDir, DataDirError, Meta, Recovered, restore_groups};
use std::collections::BTreeMap;
use std::sync::Arc;

/// An opened and checked data directory.
pub struct Opened {
    pub directory: DataDir,
    pub known: Arc<KnownPeers>,
    pub incarnation: u64,
    pub log: Log,
    pub log_end: LogEnd,
    /// All groups; group 0 is the first one.
    pub groups: Vec<(GroupId, OpenState, Restored)>,
    /// The leaderless keyspaces.
    pub journals: replicas::Journals,
    pub resources: Resources,
}

/// Opens the directory, and finds out which member of which cluster this is.
pub async fn open(
    options: &HostOptions,
    more: &HostExtensions,
    own: &MemberInfo,
    clock: &Arc<CautiousClock>,
) -> Result<(Opened, Identified), String> {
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
    )
    .await?;
    let disk = LogDisk::new(directory.log_disk().map_err(|e| say(&e))?, options);
    let (log, recovered, incarnation) =
        open_log(&directory, disk, more, label.as_ref(), own, &identified)?;
    let log_end = LogEnd::open(directory.path(), incarnation, &log, clock.clone())?;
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
fn open_log(
    directory: &DataDir,
    disk: LogDisk,
    more: &HostExtensions,
    label: Option<&Meta>,
    own: &MemberInfo,
    identified: &Identified,
) -> Result<(Log, Recovered, u64), String> {
    let say = |error: &dyn std::fmt::Display| error.to_string();
    let incarnation = match label {
        Some(label) => label.incarnation,
        None => quorate_env::random(),
    };
    let log_options = more.log(incarnation, label.is_some());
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
fn open_groups(
    opened: &mut Opened,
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
