//! `quorate.v1.Keyspace`: creates, changes, deletes and describes keyspaces.

use super::forward::{FORWARDED, Keeper, Members};
use super::permissions::permissions;
use super::placement::{self, REPLICAS};
use crate::access::caller::Known;
use crate::access::leader_watch;
use crate::errors;
use crate::errors::{settled, unknown_keyspace};
use crate::service::Service;
use quorate_base::NodeId;
use quorate_host::eventual::MAX_REPLICAS;
use quorate_host::{GroupId, View};
use quorate_node::placement::Placement;
use quorate_store::{
    Action, Answer, Caller, DEFAULT_KEYSPACE, Keyspace, KeyspaceChange, KeyspaceKind,
    KeyspaceSettings, KeyspaceSettingsChange, MemberPlace, PARTITION_LEVEL, StoreError,
};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::keyspace_client::KeyspaceClient;
use quorate_wire::native::v1::keyspace_server::Keyspace as Rpcs;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::{Request, Response, Status};

/// How long a creation waits until the keyspace can be used.
const PATIENCE: Duration = Duration::from_secs(5);

/// How long a creation waits until a leaderless keyspace is spread over all members, or a strong one has its read replicas.
const SPREAD_PATIENCE: Duration = Duration::from_secs(2);

/// How long a description waits for the sizes of all replicas of an eventual keyspace.
const SIZE_PATIENCE: Duration = Duration::from_secs(1);

/// The pause between two questions to the replicas of a new eventual keyspace. Members that have not opened it do not answer.
const ASK_AGAIN: Duration = Duration::from_millis(50);

/// The service.
pub struct KeyspaceService {
    service: Arc<Service>,
    members: Arc<Members>,
}

impl KeyspaceService {
    /// The service of a member.
    pub fn new(service: Arc<Service>, members: Arc<Members>) -> KeyspaceService {
        KeyspaceService { service, members }
    }

    /// A client for a member that keeps the keyspace, if this member does not. Only members that keep a strong keyspace know its size.
    /// The caller does without the size if it is named by a certificate, which cannot be passed on.
    fn elsewhere<T>(
        &self,
        request: &Request<T>,
        keyspace: &Keyspace,
    ) -> Result<Option<KeyspaceClient<Keeper>>, Status> {
        let is_here = keyspace.id == 0
            || keyspace.kind.is_leaderless()
            || self.service.host.keyspace(GroupId(keyspace.id)).is_some();
        let known = Known::of(request);
        let is_forwarded = request.metadata().contains_key(FORWARDED);
        if is_here || is_forwarded || known.is_named_by_certificate() {
            return Ok(None);
        }
        let keeper = self.members.keeper(&self.service, keyspace, &known)?;
        Ok(Some(KeyspaceClient::new(keeper)))
    }

    /// Replicates a change and returns the changed keyspace.
    async fn change<T>(
        &self,
        request: &Request<T>,
        change: KeyspaceChange,
    ) -> Result<Keyspace, Status> {
        let caller = self.service.caller(request)?;
        replicate(&self.service, caller, change).await
    }

    fn placement(&self) -> Placement {
        placement::current(&self.service, Placement::default())
    }

    /// Begins the move to another number of replicas, so that the answer shows it. If that fails, the leader of group 0 does it.
    async fn resize<T>(&self, request: &Request<T>, keyspace: Keyspace) -> Keyspace {
        let up = placement::connected(&self.service);
        let Some(change) = self.placement().change(&keyspace, &up) else { return keyspace };
        self.change(request, change).await.unwrap_or(keyspace)
    }

    fn response(&self, info: pb::KeyspaceInfo) -> Response<pb::KeyspaceResponse> {
        let header = self.service.header(self.service.view().revision());
        Response::new(pb::KeyspaceResponse { header, keyspace: Some(info) })
    }

    fn info(&self, keyspace: &Keyspace, placement: &Placement) -> pb::KeyspaceInfo {
        let here = self.service.host.keyspace(GroupId(keyspace.id));
        let leader = here.as_ref().and_then(|here| here.status().leader);
        let members = self.service.host.members();
        let layout = keyspace.kind.is_leaderless().then(|| keyspace.layout());
        let owns = |id, partition| {
            layout.as_ref().is_some_and(|it| it.current.owners(partition).contains(&NodeId(id)))
        };
        let replica = |id: u64| pb::KeyspaceReplica {
            member: id,
            partitions: (0..=u8::MAX).filter(|at| owns(id, *at)).map(u32::from).collect(),
            name: members
                .iter()
                .find(|member| member.id.0 == id)
                .map_or_else(String::new, |m| m.name.clone()),
            read_replica: match keyspace.id {
                0 => !self.service.host.is_voter(NodeId(id)),
                _ => keyspace.read_replicas.contains(&id),
            },
            leads: leader.is_some_and(|leader| leader.0 == id),
            zone: placement.members().get(&id).map_or_else(String::new, |place| place.zone.clone()),
            why: match keyspace.id {
                0 if self.service.host.is_voter(NodeId(id)) => "it votes".to_owned(),
                0 => "every member has a copy; this one does not vote".to_owned(),
                _ => placement.reason(keyspace, id),
            },
        };
        let view = here.map(|here| here.view());
        pb::KeyspaceInfo {
            name: keyspace.name.clone(),
            id: keyspace.id,
            kind: pb::KeyspaceKind::from(keyspace.kind).into(),
            settings: Some((&keyspace.settings).into()),
            replicas: Placement::holders(keyspace).map(replica).collect(),
            moves: keyspace.moves,
            keys: view.as_ref().map(|view| view.keys()),
            bytes: view.as_ref().map(|view| view.size().total),
            permissions: Vec::new(),
            shortage: match keyspace.id {
                0 => String::new(),
                _ => placement.shortage(keyspace).unwrap_or_default(),
            },
        }
    }

    /// The description with the size of an eventual keyspace, if all its members tell theirs in time.
    async fn sized_info(
        &self,
        keyspace: &Keyspace,
        placement: &Placement,
        begun: Instant,
    ) -> pb::KeyspaceInfo {
        let mut info = self.info(keyspace, placement);
        let Some(eventual) = self.service.host.eventual(GroupId(keyspace.id)) else { return info };
        let up = placement::connected(&self.service);
        let is_down = |member| placement.members().contains_key(&member) && !up.contains(&member);
        for replica in info.replicas.iter_mut().filter(|it| is_down(it.member)) {
            replica.why += "; it is down, and moves wait until it is back or removed";
        }
        let deadline = (begun + SIZE_PATIENCE).into();
        if keyspace.members.iter().all(|member| up.contains(member))
            && let Ok(Some(usage)) = tokio::time::timeout_at(deadline, eventual.usage()).await
        {
            (info.keys, info.bytes) = (Some(usage.keys), Some(usage.bytes));
        }
        info
    }

    /// The default keyspace, which the catalogue does not contain.
    fn default_keyspace(&self) -> Keyspace {
        let members = self.service.host.members().iter().map(|member| member.id.0).collect();
        Keyspace { name: DEFAULT_KEYSPACE.to_owned(), members, ..Keyspace::default() }
    }

    fn find(&self, view: &View, name: &str) -> Result<Keyspace, Status> {
        if name == DEFAULT_KEYSPACE {
            return Ok(self.default_keyspace());
        }
        view.keyspaces().find(name).cloned().ok_or_else(|| unknown_keyspace(name))
    }
}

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

async fn replicate(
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
fn replicas(placement: &Placement, kind: KeyspaceKind, wanted: u32) -> Result<usize, Status> {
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
fn check_read_replicas(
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
        if let Ok(Ok(_)) = tokio::time::timeout(ASK_AGAIN, waiting.state()).await {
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

fn not_the_default(name: &str) -> Result<(), Status> {
    if name == DEFAULT_KEYSPACE {
        let why = "quorate: the default keyspace cannot be changed or deleted: it is what clients of etcd see";
        return Err(Status::failed_precondition(why));
    }
    Ok(())
}

#[tonic::async_trait]
impl Rpcs for KeyspaceService {
    async fn create(
        &self,
        request: Request<pb::KeyspaceCreateRequest>,
    ) -> Result<Response<pb::KeyspaceResponse>, Status> {
        leader_watch::check(&self.service, request.metadata())?;
        let pb::KeyspaceCreateRequest { name, kind, settings } = request.get_ref().clone();
        let unknown = |what: &str, number: i32| {
            Status::invalid_argument(format!(
                "quorate: {what} {number} is not known to this member: upgrade it"
            ))
        };
        let kind = pb::KeyspaceKind::try_from(kind).map_err(|_| unknown("kind", kind))?.into();
        let settings = settings.unwrap_or_default();
        pb::Conflicts::try_from(settings.conflicts)
            .map_err(|_| unknown("the rule for conflicts", settings.conflicts))?;
        let settings = settings.into();
        let caller = self.service.caller(&request)?;
        let created = create(&self.service, caller, name, kind, settings).await?;
        Ok(self.response(self.info(&created, &self.placement())))
    }

    async fn alter(
        &self,
        request: Request<pb::KeyspaceAlterRequest>,
    ) -> Result<Response<pb::KeyspaceResponse>, Status> {
        leader_watch::check(&self.service, request.metadata())?;
        let asked = request.get_ref().clone();
        not_the_default(&asked.name)?;
        let known = self.find(&*self.service.linearizable().await?, &asked.name)?;
        let replicas = match asked.replicas {
            // Fewer replicas are always possible, also while members are draining.
            Some(wanted @ 1..) if wanted <= known.settings.replicas => Some(wanted as usize),
            wanted => {
                wanted.map(|wanted| replicas(&self.placement(), known.kind, wanted)).transpose()?
            }
        };
        let settings = KeyspaceSettingsChange {
            replicas: replicas.map(|replicas| replicas as u32),
            ..(&asked).into()
        };
        let voters = settings.replicas.unwrap_or(known.settings.replicas);
        let read_replicas = settings.read_replicas.unwrap_or(known.settings.read_replicas);
        if voters > known.settings.replicas || read_replicas > known.settings.read_replicas {
            check_read_replicas(&self.placement(), known.kind, voters, read_replicas)?;
        }
        // Older builds refuse limits for eventual keyspaces, so their catalogues would differ.
        let sets_limits =
            settings.max_bytes.or(settings.max_keys).or(settings.max_requests).is_some();
        if known.kind.is_leaderless() && sets_limits && self.service.host.level() < PARTITION_LEVEL
        {
            return Err(errors::not_capable());
        }
        let change = KeyspaceChange::Alter { id: known.id, settings };
        let mut keyspace = self.change(&request, change).await?;
        if replicas.is_some() || asked.read_replicas.is_some() {
            keyspace = self.resize(&request, keyspace).await;
        }
        Ok(self.response(self.info(&keyspace, &self.placement())))
    }

    async fn delete(
        &self,
        request: Request<pb::KeyspaceDeleteRequest>,
    ) -> Result<Response<pb::KeyspaceResponse>, Status> {
        leader_watch::check(&self.service, request.metadata())?;
        let pb::KeyspaceDeleteRequest { name, force } = request.get_ref().clone();
        not_the_default(&name)?;
        let known = self.find(&*self.service.linearizable().await?, &name)?;
        if !force && let Some(mut keeper) = self.elsewhere(&request, &known)? {
            return keeper.delete(request).await;
        }
        if !force && let Some(here) = self.service.host.keyspace(GroupId(known.id)) {
            here.read_index().await.map_err(|failure| errors::failed(&failure))?;
        }
        let info = self.info(&known, &self.placement());
        if !force && info.keys != Some(0) {
            let keys = match info.keys {
                Some(keys) => format!("has {keys} keys"),
                None => "may have keys".to_owned(),
            };
            return Err(Status::failed_precondition(format!(
                "quorate: keyspace {name:?} {keys}: force the deletion to lose them"
            )));
        }
        self.change(&request, KeyspaceChange::Delete { id: known.id }).await?;
        Ok(self.response(info))
    }

    async fn sync(
        &self,
        request: Request<pb::KeyspaceSyncRequest>,
    ) -> Result<Response<pb::KeyspaceSyncResponse>, Status> {
        leader_watch::check(&self.service, request.metadata())?;
        let name = request.get_ref().name.clone();
        let keyspace = self.find(&*self.service.linearizable().await?, &name)?;
        if keyspace.kind == KeyspaceKind::Strong {
            return Err(Status::failed_precondition(format!(
                "quorate: keyspace {name:?} is strong: its members agree on every write"
            )));
        }
        let host = &self.service.host;
        let replica = host.eventual(GroupId(keyspace.id)).ok_or_else(errors::keyspace_left)?;
        if let Err(silent) = replica.sync().await.map_err(|failure| errors::failed(&failure))? {
            let silent = host.members().into_iter().find(|member| member.id == silent);
            let silent = silent.map_or_else(String::new, |member| member.name);
            return Err(Status::unavailable(format!(
                "quorate: member {silent:?} stopped answering: the replicas are compared again when it is back"
            )));
        }
        let header = self.service.header(self.service.view().revision());
        let replicas = keyspace.copies() as u32;
        Ok(Response::new(pb::KeyspaceSyncResponse { header, replicas }))
    }

    async fn describe(
        &self,
        request: Request<pb::KeyspaceDescribeRequest>,
    ) -> Result<Response<pb::KeyspaceResponse>, Status> {
        leader_watch::check(&self.service, request.metadata())?;
        let (known, view) = (Known::of(&request), self.service.linearizable().await?);
        let name = &request.get_ref().name;
        let found = self.find(&view, name);
        let id = found.as_ref().map_or(0, |keyspace| keyspace.id);
        if !self.service.may_enter(&known, &view, id)? {
            return Err(unknown_keyspace(name));
        }
        let keyspace = found?;
        // If no member that keeps it answers, this one describes it without its size.
        if let Ok(Some(mut keeper)) = self.elsewhere(&request, &keyspace) {
            let mut copy = Request::new(request.get_ref().clone());
            *copy.metadata_mut() = request.metadata().clone();
            match keeper.describe(copy).await {
                Err(status) if status.code() == tonic::Code::Unavailable => {}
                answered => return answered,
            }
        }
        let mut permissions = permissions(&self.service, &known, &view);
        let permissions = permissions.remove(&keyspace.id).unwrap_or_default();
        let info = self.sized_info(&keyspace, &self.placement(), Instant::now()).await;
        Ok(self.response(pb::KeyspaceInfo { permissions, ..info }))
    }

    async fn list(
        &self,
        request: Request<pb::KeyspaceListRequest>,
    ) -> Result<Response<pb::KeyspaceListResponse>, Status> {
        leader_watch::check(&self.service, request.metadata())?;
        let (known, view) = (Known::of(&request), self.service.linearizable().await?);
        let mut all: Vec<&Keyspace> = view.keyspaces().all().collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        let (default, placement) = (self.default_keyspace(), self.placement());
        let mut permissions = permissions(&self.service, &known, &view);
        let (mut keyspaces, begun) = (Vec::new(), Instant::now());
        for keyspace in std::iter::once(&default).chain(all) {
            if self.service.may_enter(&known, &view, keyspace.id)? {
                let permissions = permissions.remove(&keyspace.id).unwrap_or_default();
                let info = self.sized_info(keyspace, &placement, begun).await;
                keyspaces.push(pb::KeyspaceInfo { permissions, ..info });
            }
        }
        let header = self.service.header(view.revision());
        Ok(Response::new(pb::KeyspaceListResponse { header, keyspaces }))
    }
}
