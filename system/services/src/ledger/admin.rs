//! Creates, changes, deletes and describes the records of ledgers, for `quorate.v1.Keyspace`.

use super::{PATIENCE, peers, random, upkeep};
use quorate_base::NodeId;
use quorate_host::GroupId;
use quorate_host::ledger::group_of;
use quorate_ledger::{Founding, Policy, Roster};
use quorate_member::errors::{self, settled};
use quorate_member::known::Known;
use quorate_member::placement;
use quorate_member::route::forward::Keeper;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_store::proposal::Effect;
use quorate_store::{
    Answer, Caller, GroupKind, KeyspaceSettings, KeyspaceSettingsChange, LedgerRecord,
};
use quorate_wire::native::v1 as pb;
use std::time::Duration;
use tonic::Status;

/// The pause before a creation asks again whether the replicas have begun.
const ASK_AGAIN: Duration = Duration::from_millis(50);

/// Replicates a change. Returns false if the record had changed meanwhile.
pub(super) async fn change(
    service: &Service,
    caller: Caller,
    effect: Effect,
) -> Result<bool, Status> {
    let outcome = service.host.propose_effect(caller, effect, usize::MAX).await;
    let (answer, _) = settled(outcome.map_err(|failure| errors::failed(&failure))?)?;
    Ok(matches!(answer, Answer::Txn { succeeded: true, .. }))
}

/// Makes a record that of this policy.
pub(super) fn with_policy(mut record: LedgerRecord, policy: &Policy) -> Box<LedgerRecord> {
    record.members = policy.epoch().roster.keys().keys().map(|id| id.0).collect();
    (record.group, record.policy) = (group_of(policy.founding()).0, policy.to_string());
    record.settings.replicas = record.members.len() as u32;
    Box::new(record)
}

fn check_settings(settings: &KeyspaceSettings) -> Result<(), Status> {
    let KeyspaceSettings { replicas, max_bytes, max_keys, max_requests, .. } = *settings;
    if *settings
        == (KeyspaceSettings { replicas, max_bytes, max_keys, max_requests, ..Default::default() })
    {
        return Ok(());
    }
    Err(Status::invalid_argument(
        "quorate: a ledger has only the settings replicas, max_bytes, max_requests, and max_keys for its entries",
    ))
}

/// Creates a ledger, and waits until it can be used.
pub async fn create(
    service: &Service,
    caller: Caller,
    name: String,
    settings: KeyspaceSettings,
) -> Result<pb::KeyspaceInfo, Status> {
    check_settings(&settings)?;
    let replicas = if settings.replicas == 0 { Roster::LEAST } else { settings.replicas as usize };
    let invalid = |error| Status::invalid_argument(format!("quorate: {error}"));
    Roster::check_size(replicas).map_err(invalid)?;
    service.view().keyspaces().check_new_name(&name).map_err(|error| errors::refused(&error))?;
    if service.host.level() < GroupKind::Ledger.level() {
        return Err(errors::not_capable());
    }
    let placement = placement::current(service, Placement::default());
    let members = placement.founders(&name, replicas, &placement::connected(service));
    if members.len() < replicas {
        return Err(Status::failed_precondition(format!(
            "quorate: {replicas} replicas need as many members, and there are {} that take keyspaces: add members (quorate up --nodes {replicas})",
            members.len()
        )));
    }
    let roster = peers::roster_of(service, &members).await;
    let why = |why| format!("quorate: a new ledger needs the keys of all its replicas: {why}");
    let roster = roster.map_err(|it| Status::failed_precondition(why(it)))?;
    let policy = Policy::found(Founding::new(&name, random()), roster).map_err(invalid)?;
    let mut record = LedgerRecord::default();
    (record.name, record.settings) = (name, settings);
    let record = with_policy(record, &policy);
    change(service, caller, Effect::PutLedger(record.clone())).await?;
    let (begun, mut last) = (quorate_env::Instant::now(), String::new());
    while begun.elapsed() < PATIENCE {
        // A member that has just crashed must not use up the patience: the others may have begun meanwhile.
        let asked = tokio::time::timeout(PATIENCE / 4, peers::append(service, &record, &[])).await;
        match asked.unwrap_or_else(|_| Err("no quorum has answered".into())) {
            Ok(()) => {
                return Ok(info(
                    service,
                    service.view().keyspaces().ledger(&record.name).unwrap_or(&record),
                ));
            }
            Err(why) => last = why,
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
    Err(Status::unavailable(format!(
        "quorate: the ledger is created, but its replicas do not answer yet: {last}"
    )))
}

/// Changes the limits of a ledger.
pub async fn alter(
    service: &Service,
    caller: Caller,
    mut record: LedgerRecord,
    wanted: &KeyspaceSettingsChange,
) -> Result<pb::KeyspaceInfo, Status> {
    if wanted.replicas.is_some_and(|replicas| replicas != record.settings.replicas) {
        return Err(Status::failed_precondition(
            "quorate: only its replicas can change the roster of a ledger: see quorate ledger approve --help",
        ));
    }
    record.settings = record.settings.with(wanted);
    check_settings(&record.settings)?;
    match change(service, caller, Effect::PutLedger(Box::new(record.clone()))).await? {
        true => Ok(info(service, &record)),
        false => Err(errors::not_applied(Status::aborted(
            "quorate: the ledger was changed meanwhile: try again",
        ))),
    }
}

/// Deletes the record of a ledger. Its replicas keep their data.
pub async fn delete(
    service: &Service,
    caller: Caller,
    record: &LedgerRecord,
    force: bool,
) -> Result<pb::KeyspaceInfo, Status> {
    if !force {
        return Err(Status::failed_precondition(format!(
            "quorate: keyspace {:?} is a ledger, whose name and permissions cannot be brought back: delete it with force (--force)",
            record.name
        )));
    }
    let origin = record
        .policy
        .parse()
        .map_or_else(|_| "ORIGIN".to_owned(), |it: Policy| it.origin().to_owned());
    let shortage = format!(
        "Each replica keeps the entries until its operator runs: quorate ledger erase --keyspace {origin} --data-dir DIR"
    );
    let info = pb::KeyspaceInfo { shortage, ..info(service, record) };
    change(service, caller, Effect::DeleteLedger(record.id)).await.map(|_| info)
}

/// A member that knows the size of a ledger, if this one does not.
pub fn elsewhere(service: &Service, record: &LedgerRecord, known: &Known) -> Option<Keeper> {
    let is_here = record.members.contains(&service.host.member_id()) || !upkeep::is_founded(record);
    (!is_here)
        .then(|| service.route.one_of(&service.host, &record.name, &record.members, known).ok())?
}

/// The description of a ledger as a keyspace. Its entries count as keys.
pub fn info(service: &Service, record: &LedgerRecord) -> pb::KeyspaceInfo {
    let state = service.host.ledger(GroupId(record.group)).map(|ledger| ledger.state());
    let state = state.filter(|state| super::is_in_roster(service, state));
    let (keys, bytes) = state.as_ref().and_then(|state| state.reader().usage().ok()).unzip();
    let (members, catalogue) = (service.host.members(), service.view());
    let replica = |id: &u64| {
        let member = members.iter().find(|member| member.id.0 == *id);
        pb::KeyspaceReplica {
            member: *id,
            name: member.map_or_else(|| format!("{id:x}"), |member| member.name.clone()),
            leads: state.as_ref().and_then(|it| it.primary).is_some_and(|it| it.1 == NodeId(*id)),
            zone: catalogue.keyspaces().member_place(*id).zone,
            why: if member.is_some() {
                "the roster has its key"
            } else {
                "it was removed: replace it"
            }
            .to_owned(),
            ..Default::default()
        }
    };
    let mut replicas = Vec::from_iter(record.members.iter().map(replica));
    replicas.sort_by(|one, other| one.name.cmp(&other.name));
    let moves = !upkeep::is_founded(record);
    pb::KeyspaceInfo {
        name: record.name.clone(),
        id: record.id,
        kind: pb::KeyspaceKind::LEDGER,
        settings: Some((&record.settings).into()),
        replicas,
        moves,
        keys,
        bytes,
        shortage: if moves {
            format!("it {}", upkeep::waits(service, record))
        } else {
            String::new()
        },
        ..Default::default()
    }
}

/// Refuses the removal of a member without which a ledger has no quorum: its roster could never be changed again.
pub fn check_removal(service: &Service, member: u64) -> Result<(), Status> {
    let (catalogue, up) = (service.view(), placement::connected(service));
    let needs = |ledger: &&LedgerRecord| {
        let gone = ledger.members.iter().filter(|id| **id == member || !up.contains(id));
        ledger.members.contains(&member)
            && upkeep::is_founded(ledger)
            && gone.count() > (ledger.members.len() - 1) / 3
    };
    catalogue.keyspaces().ledgers().find(needs).map_or(Ok(()), |ledger| {
        Err(Status::failed_precondition(format!(
            "quorate: ledger {:?} has no quorum without this member: start its other replicas, or replace this one first (quorate ledger approve)",
            ledger.name
        )))
    })
}
