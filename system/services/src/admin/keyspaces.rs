//! `quorate.v1.Keyspace`: creates, changes, deletes and describes keyspaces.

use super::create::{check_read_replicas, create, replicas, replicate};
use super::permissions::permissions;
use crate::ledger::admin as ledger;
use crate::shards::Whole;
use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_host::{GroupId, View};
use quorate_member::access::leader_watch;
use quorate_member::audit;
use quorate_member::errors;
use quorate_member::errors::unknown_keyspace;
use quorate_member::known::FORWARDED;
use quorate_member::known::Known;
use quorate_member::placement;
use quorate_member::route::forward::Keeper;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_store::{
    DEFAULT_KEYSPACE, Keyspace, KeyspaceChange, KeyspaceSettingsChange, PARTITION_LEVEL, StoreError,
};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::keyspace_client::KeyspaceClient;
use quorate_wire::native::v1::keyspace_server::Keyspace as Rpcs;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Request, Response, Status};

/// How long a description waits for the sizes of all replicas of an eventual keyspace.
const SIZE_PATIENCE: Duration = Duration::from_secs(1);

/// The service.
pub struct KeyspaceService {
    service: Arc<Service>,
}

impl KeyspaceService {
    /// The service of a member.
    pub fn new(service: Arc<Service>) -> KeyspaceService {
        KeyspaceService { service }
    }

    /// A client for a member that keeps the keyspace, if this member does not. Only members that keep a strong keyspace
    /// know its size. The caller does without the size if it is named by a certificate, which cannot be passed on.
    fn elsewhere<T>(
        &self,
        request: &Request<T>,
        keyspace: &Keyspace,
    ) -> Result<Option<KeyspaceClient<Keeper>>, Status> {
        let is_here = keyspace.id == 0
            || keyspace.kind.is_leaderless()
            || keyspace.is_sharded()
            || self.service.host.keyspace(GroupId(keyspace.id)).is_some();
        if is_here || !may_pass_on(request) {
            return Ok(None);
        }
        let keeper =
            self.service.route.keeper(&self.service.host, keyspace, &Known::of(request))?;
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

    /// Begins the move to another number of replicas, so that the answer shows it. If that fails, the leader of group 0
    /// does it.
    async fn resize<T>(&self, request: &Request<T>, keyspace: Keyspace) -> Keyspace {
        let up = placement::connected(&self.service);
        let change = self.placement().change(&keyspace, &up);
        let change = change.filter(|it| placement::has_space(&self.service, &keyspace, it));
        let Some(change) = change else { return keyspace };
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
                // The cluster does not remember the name of a removed member.
                .map_or_else(|| format!("{id:x}"), |member| member.name.clone()),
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
            sharding: None,
            shortage: match keyspace.id {
                0 => String::new(),
                _ => placement.shortage(keyspace).unwrap_or_default(),
            },
        }
    }

    /// The description with the shards of a sharded keyspace, or with the size of an eventual one if all its members
    /// tell theirs in time.
    async fn sized_info(
        &self,
        keyspace: &Keyspace,
        placement: &Placement,
        begun: Instant,
    ) -> pb::KeyspaceInfo {
        if keyspace.is_sharded() {
            let whole = Whole { service: self.service.clone(), id: keyspace.id };
            let (view, describe) = (self.service.view(), |shard: &_| self.info(shard, placement));
            return whole.describe(view.keyspaces(), keyspace, describe).await;
        }
        let mut info = self.info(keyspace, placement);
        let Some(eventual) = self.service.host.eventual(GroupId(keyspace.id)) else { return info };
        let up = placement::connected(&self.service);
        let is_down = |member| placement.members().contains_key(&member) && !up.contains(&member);
        for replica in info.replicas.iter_mut().filter(|it| is_down(it.member)) {
            replica.why += "; it is down, and moves wait until it is back or removed";
        }
        let deadline = begun + SIZE_PATIENCE;
        if keyspace.members.iter().all(|member| up.contains(member))
            && let Ok(Some(usage)) = tokio::time::timeout_at(deadline, eventual.usage()).await
        {
            (info.keys, info.bytes) = (Some(usage.keys), Some(usage.bytes));
        }
        info
    }

    /// A description without the parts of keys that the caller may not be allowed to read.
    fn shown_to(&self, known: &Known, mut info: pb::KeyspaceInfo) -> pb::KeyspaceInfo {
        if self.service.may_manage(known, &self.service.view()).is_err() {
            info.sharding.iter_mut().for_each(|sharding| sharding.pinned_tags.clear());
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
        // The refusal does not tell whether the keyspace exists, because the caller may have no right to know.
        if let Some((whole, _)) = name.split_once(['#', '{']) {
            return Err(Status::invalid_argument(format!(
                "quorate: {name:?} names one shard, and this call needs a whole keyspace: name {whole:?}. Its description lists the shards"
            )));
        }
        if view.keyspaces().ledger(name).is_some() {
            return Err(errors::is_a_ledger(name));
        }
        view.keyspaces().find(name).cloned().ok_or_else(|| unknown_keyspace(name))
    }
}

fn not_the_default(name: &str) -> Result<(), Status> {
    if name == DEFAULT_KEYSPACE {
        let why = "quorate: the default keyspace cannot be changed or deleted: it is what clients of etcd see";
        return Err(Status::failed_precondition(why));
    }
    Ok(())
}

fn may_pass_on<T>(request: &Request<T>) -> bool {
    !request.metadata().contains_key(FORWARDED) && !Known::of(request).is_named_by_certificate()
}

#[tonic::async_trait]
impl Rpcs for KeyspaceService {
    async fn create(
        &self,
        request: Request<pb::KeyspaceCreateRequest>,
    ) -> Result<Response<pb::KeyspaceResponse>, Status> {
        audit::note_keyspace(&request.get_ref().name);
        leader_watch::check(&self.service, request.metadata())?;
        let pb::KeyspaceCreateRequest { name, kind, settings } = request.get_ref().clone();
        let unknown = |what: &str, number: i32| {
            Status::invalid_argument(format!(
                "quorate: {what} {number} is not known to this member: upgrade it"
            ))
        };
        let settings = settings.unwrap_or_default();
        pb::Conflicts::try_from(settings.conflicts)
            .map_err(|_| unknown("the rule for conflicts", settings.conflicts))?;
        let settings = settings.into();
        let caller = self.service.caller(&request)?;
        if kind == pb::KeyspaceKind::LEDGER {
            return Ok(self.response(ledger::create(&self.service, caller, name, settings).await?));
        }
        let kind = pb::KeyspaceKind::try_from(kind).map_err(|_| unknown("kind", kind))?.into();
        if name.contains('#') {
            // Only members create shards.
            return Err(errors::refused(&StoreError::KeyspaceName { name }));
        }
        let created = create(&self.service, caller, name, kind, settings).await?;
        if created.is_sharded() {
            Whole { service: self.service.clone(), id: created.id }.await_ready().await?;
        }
        Ok(self.response(self.info(&created, &self.placement())))
    }

    async fn alter(
        &self,
        request: Request<pb::KeyspaceAlterRequest>,
    ) -> Result<Response<pb::KeyspaceResponse>, Status> {
        audit::note_keyspace(&request.get_ref().name);
        leader_watch::check(&self.service, request.metadata())?;
        let asked = request.get_ref().clone();
        not_the_default(&asked.name)?;
        let view = self.service.linearizable().await?;
        if let Some(record) = view.keyspaces().ledger(&asked.name).cloned() {
            let (caller, wanted) = (self.service.caller(&request)?, (&asked).into());
            return Ok(self.response(ledger::alter(&self.service, caller, record, &wanted).await?));
        }
        let known = self.find(&view, &asked.name)?;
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
        audit::note_keyspace(&request.get_ref().name);
        leader_watch::check(&self.service, request.metadata())?;
        let pb::KeyspaceDeleteRequest { name, force } = request.get_ref().clone();
        not_the_default(&name)?;
        let view = self.service.linearizable().await?;
        if let Some(record) = view.keyspaces().ledger(&name) {
            let caller = self.service.caller(&request)?;
            return Ok(self.response(ledger::delete(&self.service, caller, record, force).await?));
        }
        let known = self.find(&view, &name)?;
        if !force && let Some(mut keeper) = self.elsewhere(&request, &known)? {
            return keeper.delete(request).await;
        }
        if !force && let Some(here) = self.service.host.keyspace(GroupId(known.id)) {
            here.read_index().await.map_err(|failure| errors::failed(&failure))?;
        }
        let info = match known.is_sharded() {
            true => self.sized_info(&known, &self.placement(), Instant::now()).await,
            false => self.info(&known, &self.placement()),
        };
        if !force && info.keys != Some(0) {
            let keys = match info.keys {
                Some(keys) => format!("has {keys} keys"),
                None => "may have keys".to_owned(),
            };
            return Err(Status::failed_precondition(format!(
                "quorate: keyspace {name:?} {keys}: delete it with force (--force) to lose them"
            )));
        }
        self.change(&request, KeyspaceChange::Delete { id: known.id }).await?;
        Ok(self.response(info))
    }

    async fn sync(
        &self,
        request: Request<pb::KeyspaceSyncRequest>,
    ) -> Result<Response<pb::KeyspaceSyncResponse>, Status> {
        audit::note_keyspace(&request.get_ref().name);
        leader_watch::check(&self.service, request.metadata())?;
        let name = request.get_ref().name.clone();
        let keyspace = self.find(&*self.service.linearizable().await?, &name)?;
        if !keyspace.kind.is_leaderless() {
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
        audit::note_keyspace(&request.get_ref().name);
        leader_watch::check(&self.service, request.metadata())?;
        let (known, view) = (Known::of(&request), self.service.linearizable().await?);
        let name = &request.get_ref().name;
        let found = self.find(&view, name);
        let record = view.keyspaces().ledger(name);
        let id = found.as_ref().map_or(record.map_or(0, |it| it.id), |keyspace| keyspace.id);
        if !self.service.may_enter(&known, &view, id)? {
            return Err(quorate_member::keyspace::unseen(&view, name));
        }
        let permissions = permissions(&self.service, &known, &view).remove(&id).unwrap_or_default();
        let keeper = match (record, &found) {
            (Some(record), _) if may_pass_on(&request) => {
                ledger::elsewhere(&self.service, record, &known).map(KeyspaceClient::new)
            }
            (None, Ok(keyspace)) => self.elsewhere(&request, keyspace).ok().flatten(),
            _ => None,
        };
        // If no member that keeps it answers, this one describes it without its size.
        if let Some(mut keeper) = keeper {
            let mut copy = Request::new(request.get_ref().clone());
            *copy.metadata_mut() = request.metadata().clone();
            match keeper.describe(copy).await {
                Err(status) if status.code() == tonic::Code::Unavailable => {}
                answered => return answered,
            }
        }
        let info = match record {
            Some(record) => ledger::info(&self.service, record),
            None => self.shown_to(
                &known,
                self.sized_info(&found?, &self.placement(), Instant::now()).await,
            ),
        };
        Ok(self.response(pb::KeyspaceInfo { permissions, ..info }))
    }

    async fn list(
        &self,
        request: Request<pb::KeyspaceListRequest>,
    ) -> Result<Response<pb::KeyspaceListResponse>, Status> {
        leader_watch::check(&self.service, request.metadata())?;
        let (known, view) = (Known::of(&request), self.service.linearizable().await?);
        let (default, placement) = (self.default_keyspace(), self.placement());
        let mut permissions = permissions(&self.service, &known, &view);
        let (mut keyspaces, begun) = (Vec::new(), Instant::now());
        for keyspace in std::iter::once(&default).chain(view.keyspaces().wholes()) {
            if self.service.may_enter(&known, &view, keyspace.id)? {
                let permissions = permissions.remove(&keyspace.id).unwrap_or_default();
                let info = self.sized_info(keyspace, &placement, begun).await;
                keyspaces.push(self.shown_to(&known, pb::KeyspaceInfo { permissions, ..info }));
            }
        }
        for record in view.keyspaces().ledgers() {
            if self.service.may_enter(&known, &view, record.id)? {
                let permissions = permissions.remove(&record.id).unwrap_or_default();
                keyspaces
                    .push(pb::KeyspaceInfo { permissions, ..ledger::info(&self.service, record) });
            }
        }
        keyspaces.sort_by(|a, b| (a.id != 0, &a.name).cmp(&(b.id != 0, &b.name)));
        let header = self.service.header(view.revision());
        Ok(Response::new(pb::KeyspaceListResponse { header, keyspaces }))
    }
}
