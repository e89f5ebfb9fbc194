//! The handles of keyspaces: which keyspace a call concerns, and which replica serves it.
//!
//! A call names its keyspace in the metadata `quorate-keyspace`. Each keyspace has a [`Service`] of its own, which is
//! made for its first call. Users, members and the catalogue itself belong to the cluster, so their calls ignore the
//! metadata. A member that does not keep a keyspace passes its calls to one that does.
//!
//! While authentication is on, a caller without any permission in a keyspace gets the same answer as for an unknown one
//! ([`visible`]). Rights on keys are checked by the services, as in the default keyspace.

use crate::audit;
use crate::errors::unknown_keyspace;
use crate::known::FORWARDED;
use crate::known::Known;
use crate::quota::Quota;
use crate::quota::usage::Usage;
use crate::route::forward::Keeper;
use crate::service::Service;
use http::{HeaderValue, Request};
use quorate_host::{GroupId, View};
use quorate_store::{DEFAULT_KEYSPACE, Keyspace, KeyspaceSettings, LedgerRecord};
use quorate_wire::KEYSPACE_METADATA;
use quorate_wire::etcd::calls::Rpc;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tonic::Status;

/// Calls that concern the whole cluster. A keyspace in their metadata has no effect.
const OF_THE_CLUSTER: [&str; 14] = [
    "/etcdserverpb.Auth/",
    "/etcdserverpb.Cluster/",
    "/etcdserverpb.Maintenance/Downgrade",
    "/quorate.v1.Backup/",
    "/quorate.v1.Cut/",
    "/quorate.v1.Discovery/",
    "/quorate.v1.Faults/",
    "/quorate.v1.Gossip/",
    "/quorate.v1.Ids/",
    "/quorate.v1.Keyspace/",
    "/quorate.v1.Laboratory/",
    "/quorate.v1.LedgerOperator/",
    "/quorate.v1.Monitor/",
    "/quorate.v1.Placement/",
];

fn is_of_the_cluster(path: &str) -> bool {
    OF_THE_CLUSTER.iter().any(|call| path.starts_with(call))
}

/// Whether the call with this path reads the keyspace in its metadata.
pub fn is_read_by(path: &str) -> bool {
    let of_permissions =
        [Rpc::AuthRoleGet, Rpc::AuthRoleGrantPermission, Rpc::AuthRoleRevokePermission];
    !is_of_the_cluster(path) || of_permissions.iter().any(|rpc| rpc.path() == path)
}

/// What decides who serves a call.
pub struct Destination {
    pub name: HeaderValue,
    pub known: Known,
    pub is_forwarded: bool,
    /// The call is one of `quorate.v1.Data`, the only service of eventual keyspaces.
    pub is_data: bool,
    /// The call is one of etcd's service for keys.
    pub is_kv: bool,
    /// The call belongs to a service that keeps its records in keys of its own choice, which one shard does not own.
    pub has_own_keys: bool,
}

impl Destination {
    /// The destination of a call; `None` for the default keyspace.
    pub fn of<B>(request: &Request<B>) -> Option<Destination> {
        let name = request.headers().get(KEYSPACE_METADATA)?;
        let path = request.uri().path();
        if name == DEFAULT_KEYSPACE || is_of_the_cluster(path) {
            return None;
        }
        Some(Destination {
            name: name.clone(),
            known: request.extensions().get::<Known>().cloned().unwrap_or_default(),
            is_forwarded: request.headers().contains_key(FORWARDED),
            is_data: path.starts_with("/quorate.v1.Data/"),
            is_kv: path.starts_with("/etcdserverpb.KV/"),
            has_own_keys: ["/quorate.v1.Config/", "/quorate.v1.Redis/", "/quorate.v1.Streams/"]
                .iter()
                .any(|service| path.starts_with(service)),
        })
    }
}

/// The replica that serves a call.
pub enum Replica {
    /// That of this member.
    Here(Arc<Service>),
    /// That of another member.
    There(Keeper),
}

/// The handles of all keyspaces that were called.
pub struct Keyspaces {
    /// The handle of the default keyspace, which also stands for the member.
    pub default: Arc<Service>,
    /// The other strong keyspaces, each with the settings that its handle has.
    open: Arc<Mutex<BTreeMap<u64, (KeyspaceSettings, Arc<Service>)>>>,
    /// What clients do in eventual, causal and sharded keyspaces, which have no handle that stays open.
    eventual: Mutex<BTreeMap<u64, Arc<Usage>>>,
}

quorate_storage::send_and_sync!(Keyspaces { default, open, eventual });

impl Keyspaces {
    /// A table with only the default keyspace.
    pub fn new(default: Arc<Service>) -> Keyspaces {
        Keyspaces { default, open: Arc::default(), eventual: Mutex::default() }
    }

    /// The replica that serves a call to a strong keyspace: this member's if it can, else one that the route chooses. A
    /// call is forwarded once at most. One that is served here counts against the keyspace's limit of requests.
    ///
    /// # Errors
    /// The limit is reached, or no replica can be used.
    pub fn replica(
        &self,
        keyspace: &Keyspace,
        known: &Known,
        is_forwarded: bool,
    ) -> Result<Replica, Status> {
        let (Service { host, route, .. }, name) = (&*self.default, &keyspace.name);
        let (here, has_others) =
            (self.open(keyspace), keyspace.members.iter().any(|id| *id != host.member_id()));
        // A replica in quarantine refuses by itself, and answers the calls that repair it.
        if has_others && !is_forwarded && here.as_ref().is_none_or(|it| it.host.joins_or_leaves()) {
            match route.keeper(host, keyspace, known) {
                Err(_) if here.is_some() => {}
                keeper => return keeper.map(Replica::There),
            }
        }
        let wait = |what| {
            Status::unavailable(format!("quorate: keyspace {name:?} is being {what}: try again"))
        };
        let here = here.ok_or_else(|| wait("opened at this member"))?;
        if keyspace.is_sharded() && !here.view().shard().has_map() {
            return Err(wait("created"));
        }
        here.quota.usage.admit(keyspace)?;
        Ok(Replica::Here(here))
    }

    /// The handle of a strong keyspace that this member keeps. It is made again when the settings have changed.
    fn open(&self, keyspace: &Keyspace) -> Option<Arc<Service>> {
        let (id, mut open) =
            (keyspace.id, self.open.lock().expect("no holder of this lock panics"));
        let Some(host) = self.default.host.keyspace(GroupId(id)) else {
            open.remove(&id);
            return None;
        };
        // The group may have left this member and come back.
        let known = open.get(&id).filter(|(_, service)| !service.host.is_closed());
        if let Some((_, service)) = known.filter(|(settings, _)| *settings == keyspace.settings) {
            return Some(service.clone());
        }
        let usage = known.map(|(_, service)| service.quota.usage.clone()).unwrap_or_default();
        let service = self.default.of_keyspace(host, Quota::new(keyspace, usage));
        open.insert(id, (keyspace.settings.clone(), service.clone()));
        // A handle holds the files of its keyspace open.
        let (all, mut closed) = (self.open.clone(), service.host.closed());
        quorate_env::spawn(async move {
            // An error means that nobody uses the keyspace any more.
            let _ = closed.wait_for(|closed| *closed).await;
            all.lock()
                .expect("no holder of this lock panics")
                .retain(|_, (_, service)| !service.host.is_closed());
        });
        Some(service)
    }

    /// What clients do in a keyspace at this member.
    pub fn usage(&self, id: u64) -> Arc<Usage> {
        let open = self.open.lock().expect("no holder of this lock panics");
        let eventual = self.eventual.lock().expect("no holder of this lock panics");
        eventual
            .get(&id)
            .or(open.get(&id).map(|(_, service)| &service.quota.usage))
            .cloned()
            .unwrap_or_default()
    }

    /// The counters and the rate limit of an eventual keyspace, which native calls and Redis commands share.
    pub fn eventual_usage(&self, catalogue: &quorate_store::Keyspaces, id: u64) -> Arc<Usage> {
        let mut all = self.eventual.lock().expect("no holder of this lock panics");
        if !all.contains_key(&id) {
            all.retain(|id, _| !catalogue.is_deleted(*id));
        }
        all.entry(id).or_default().clone()
    }
}

/// The keyspace with this name in the catalogue, if the caller has a permission in it.
///
/// # Errors
/// Why the caller cannot be identified, whether or not there is such a keyspace.
pub fn visible<'a>(
    service: &Service,
    known: &Known,
    catalogue: &'a View,
    name: &str,
) -> Result<Option<&'a Keyspace>, Status> {
    let keyspace = catalogue.keyspaces().find(name).filter(|found| found.shard().1 == 0);
    let is_allowed = service.may_enter(known, catalogue, keyspace.map_or(0, |found| found.id))?;
    Ok(keyspace.filter(|_| is_allowed))
}

/// The same as [`visible`], for a ledger.
pub fn visible_ledger<'a>(
    service: &Service,
    known: &Known,
    catalogue: &'a View,
    name: &str,
) -> Result<Option<&'a LedgerRecord>, Status> {
    let ledger = catalogue.keyspaces().ledger(name);
    let is_allowed = service.may_enter(known, catalogue, ledger.map_or(0, |found| found.id))?;
    Ok(ledger.filter(|_| is_allowed))
}

/// Whether a caller may learn the name of a keyspace, or of one of its shards.
pub fn may_name(service: &Service, known: &Known, catalogue: &View, name: &str) -> bool {
    let whole = name.split_once('#').map_or(name, |(whole, _)| whole);
    matches!(visible(service, known, catalogue, whole), Ok(Some(_)))
}

/// The answer for a keyspace that is not [`visible`]. Only the audit log says whether it exists.
pub fn unseen(catalogue: &View, name: &str) -> Status {
    if catalogue.keyspaces().find(name).is_some() || catalogue.keyspaces().ledger(name).is_some() {
        audit::note_refusal();
    }
    unknown_keyspace(name)
}

impl Service {
    /// Does the work of a call, which ends when the keyspace leaves this member.
    pub async fn while_open<T>(&self, work: impl Future<Output = T>) -> Result<T, Status> {
        if self.host.group() == GroupId(0) {
            return Ok(work.await);
        }
        let mut closed = self.host.closed();
        tokio::select! {
            biased;
            result = work => Ok(result),
            _ = closed.wait_for(|closed| *closed) => Err(crate::errors::keyspace_closed(&self.host)),
        }
    }
}
