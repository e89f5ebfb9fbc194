//! Creates a keyspace, and waits until it can be used.

use quorate_env::Instant;
use quorate_host::GroupId;
use quorate_host::eventual::MAX_REPLICAS;
use quorate_member::errors::settled;
use quorate_member::placement;
use quorate_member::placement::REPLICAS;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_store::{
    Action, Answer, Caller, Keyspace, KeyspaceChange, KeyspaceKind, KeyspaceSettings, MemberPlace,
    PARTITION_LEVEL, StoreError,
};
use std::time::Duration;
use tonic::Status;

/// How long a creation waits until the keyspace can be used.
const PATIENCE: Duration = Duration::from_secs(5);

/// How long a creation waits until a leaderless keyspace is spread over all members, or a strong one has its read replicas.
const SPREAD_PATIENCE: Duration = Duration::from_secs(2);

/// The first, shortest pause between two questions to the replicas of a new eventual keyspace. Members that have not opened it do not answer.
const ASK_AGAIN: Duration = Duration::from_millis(50);

/// Creates a keyspace, and waits until it can be used.
///
/// # Errors
/// The reason for which it is not created or has no leader yet.
pub async fn create(
    service: &Service,
    caller: Caller,
    name: String,
    kind: KeyspaceKind,
    settings: KeyspaceSettings,
) -> Result<Keyspace, Status> {
    let placement = placement::current(service, Placement::default());
    let replicas = replicas(&placement, kind, settings.replicas)?;
    check_read_replicas(&placement, kind, replicas as u32, settings.read_replicas)?;
    let settings = KeyspaceSettings { replicas: replicas as u32, ..settings };
    let members = placement.founders(&name, replicas, &placement::connected(service));
    let change = KeyspaceChange::Create { name, kind, settings, members };
    let created = replicate(service, caller.clone(), change).await?;
    if kind.is_leaderless() {
        await_replicas(service, &created).await?;
        // Spreads the keyspace while it is empty. It can be used meanwhile, and the leader of group 0 repeats a move that fails here.
        let spread = placement.change(&created, &placement::connected(service));
        if let Some(spread) = spread.filter(|_| service.host.level() >= PARTITION_LEVEL)
            && replicate(service, caller, spread).await.is_ok()
        {
            await_move(service, created.id, SPREAD_PATIENCE).await;
        }
    } else if !await_move(service, created.id, PATIENCE).await {
        return Err(Status::unavailable(
            "quorate: the keyspace is created, but has no leader yet: too few of its members answer",
        ));
    } else if created.settings.read_replicas > 0 {
        // Only voters found a group. The leader of group 0 repeats a move that fails here.
        let founded = service.view().keyspaces().get(created.id).cloned();
        let join = founded.and_then(|it| placement.change(&it, &placement::connected(service)));
        if let Some(join) = join
            && replicate(service, caller, join).await.is_ok()
        {
            await_move(service, created.id, SPREAD_PATIENCE).await;
        }
    }
    let view = service.view();
    Ok(view.keyspaces().get(created.id).cloned().unwrap_or(created))
}

pub(super) async fn replicate(
    service: &Service,
    caller: Caller,
    change: KeyspaceChange,
) -> Result<Keyspace, Status> {
    let outcome = service.write(caller, Action::Keyspace(change)).await?;
    if outcome.result == Err(StoreError::NoSpace) {
        return Err(Status::resource_exhausted(
            "quorate: no keyspace is created while the NOSPACE alarm of the default keyspace is on: delete keys there and compact, or free the disk, then clear the alarm (quorate alarm disarm)",
        ));
    }
    match settled(outcome)? {
        (Answer::Keyspace(keyspace), _) => Ok(*keyspace),
        (other, _) => Err(Status::internal(format!("a keyspace answered {other:?}"))),
    }
}

/// Checks a number of replicas; 0 stands for the default number.
pub(super) fn replicas(
    placement: &Placement,
    kind: KeyspaceKind,
    wanted: u32,
) -> Result<usize, Status> {
    if kind.is_leaderless() && wanted as usize > MAX_REPLICAS {
        return Err(Status::invalid_argument(format!(
            "quorate: a keyspace without a leader has at most {MAX_REPLICAS} replicas, not {wanted}"
        )));
    }

    let takes = |place: &&MemberPlace| place.takes_keyspaces();
    let members = placement.members().values().filter(takes).count();
    match wanted as usize {
        0 if members > 0 => Ok(REPLICAS.min(members)),
        wanted if wanted > 0 && wanted <= members => Ok(wanted),
        wanted => Err(Status::failed_precondition(format!(
            "quorate: {} replicas need as many members, and there are {members} that take keyspaces: see quorate member list",
            wanted.max(1),
        ))),
    }
}

/// Checks that a strong keyspace finds a member for each read replica. The catalogue refuses read replicas of other kinds.
pub(super) fn check_read_replicas(
    placement: &Placement,
    kind: KeyspaceKind,
    replicas: u32,
    read_replicas: u32,
) -> Result<(), Status> {
    let members = placement.members().values().filter(|place| place.takes_keyspaces()).count();
    let needed = u64::from(replicas) + u64::from(read_replicas);
    if read_replicas == 0 || kind.is_leaderless() || needed <= members as u64 {
        return Ok(());
    }
    Err(Status::failed_precondition(format!(
        "quorate: {replicas} replicas and {read_replicas} read replicas need {needed} members, and there are {members} that take keyspaces: add members, or ask for \
         fewer replicas"
    )))
}

/// Waits until a keyspace has reached its members. Returns false if that takes longer than `patience`.
async fn await_move(service: &Service, id: u64, patience: Duration) -> bool {
    let begun = Instant::now();
    while service.view().keyspaces().get(id).is_some_and(|keyspace| keyspace.moves) {
        if begun.elapsed() > patience {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    true
}

/// Waits until enough members have opened a new eventual keyspace for its first write.
async fn await_replicas(service: &Service, keyspace: &Keyspace) -> Result<(), Status> {
    let (begun, needed) = (Instant::now(), keyspace.read_quorum().max(keyspace.write_quorum()));
    let Some(replica) = service.host.eventual(GroupId(keyspace.id)) else { return Ok(()) };
    while let Ok(waiting) = replica.begin_read(b"", Some(needed)) {
        if let Ok(Ok(_)) = tokio::time::timeout(ASK_AGAIN + begun.elapsed(), waiting.state()).await
        {
            break;
        }
        if begun.elapsed() > PATIENCE {
            return Err(Status::unavailable(format!(
                "quorate: the keyspace is created, but fewer than {needed} of its members answer"
            )));
        }
    }
    Ok(())
}
