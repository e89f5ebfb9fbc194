//! Passes calls to the services of the keyspace that they concern.
//!
//! A call names its keyspace in the metadata `quorate-keyspace`. Each keyspace has services of its own, which are made for its first call. Users, members and the
//! catalogue itself belong to the cluster, so their calls ignore the metadata. A member that does not keep a keyspace passes its calls to one that does.
//!
//! While authentication is on, a caller without any permission in a keyspace gets the same answer as for an unknown one
//! ([`visible`]). Rights on keys are checked by the services, as in the default keyspace.

pub mod admin;
pub mod create;
pub mod forward;
mod link;
pub mod permissions;
pub mod placement;
pub mod places;
pub mod quota;
pub mod rebalance;
pub mod usage;

use crate::access::caller::Known;
use crate::audit;
use crate::data::Leaderless;
use crate::errors::{eventual_keyspace, unknown_keyspace};
use crate::service::Service;
use crate::services::Services;
use crate::shards::{Whole, needs_one_shard};
use forward::{FORWARDED, Keeper, Members};
use http::{HeaderValue, Request};
use quorate_host::{GroupId, View};
use quorate_store::{DEFAULT_KEYSPACE, Keyspace, KeyspaceSettings};
use quorate_wire::KEYSPACE_METADATA;
use quorate_wire::etcd::calls::Rpc;
use quota::Quota;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tonic::Status;
use usage::Usage;

/// Calls that concern the whole cluster. A keyspace in their metadata has no effect.
const OF_THE_CLUSTER: [&str; 13] = [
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

/// The services of one keyspace.
pub struct OpenKeyspace {
    settings: KeyspaceSettings,
    /// The services.
    pub services: Services,
}

impl OpenKeyspace {
    fn usage(&self) -> &Arc<Usage> {
        &self.services.service.quota.usage
    }
}

/// Who serves a call.
pub enum Target {
    /// The services of the default keyspace.
    Default,
    /// The services of another strong keyspace.
    Here(Arc<OpenKeyspace>),
    /// An eventual or a causal keyspace, and the most bytes of a message.
    Eventual(Box<Leaderless>, usize),
    /// A sharded keyspace as a whole, and the most bytes of a message.
    Sharded(Whole, usize),
    /// Another member.
    There(Keeper),
}

/// What decides who serves a call.
pub struct Destination {
    name: HeaderValue,
    known: Known,
    is_forwarded: bool,
    /// The call is one of `quorate.v1.Data`, the only service of eventual keyspaces.
    is_data: bool,
    /// The call is one of etcd's service for keys.
    is_kv: bool,
    /// The call belongs to a service that keeps its records in keys of its own choice, which one shard does not own.
    has_own_keys: bool,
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

/// The services of all keyspaces that were called.
pub struct Keyspaces {
    open: Arc<Mutex<BTreeMap<u64, Arc<OpenKeyspace>>>>,
    /// What clients do in eventual, causal and sharded keyspaces, which have no services that stay open.
    eventual: Mutex<BTreeMap<u64, Arc<Usage>>>,
    /// The connections to other members.
    pub members: Arc<Members>,
    /// Most bytes of a message.
    max_message_bytes: usize,
}

impl Keyspaces {
    /// Creates the table, without any services.
    pub fn new(max_message_bytes: usize, members: Arc<Members>) -> Keyspaces {
        Keyspaces { open: Arc::default(), members, max_message_bytes, eventual: Mutex::default() }
    }

    /// Finds who serves a call.
    ///
    /// # Errors
    /// The reason for which no member can serve the call.
    pub async fn find(
        &self,
        service: &Arc<Service>,
        destination: Option<Destination>,
    ) -> Result<Target, Status> {
        let Some(Destination { name, known, is_forwarded, is_data, is_kv, has_own_keys }) =
            destination
        else {
            return Ok(Target::Default);
        };
        let text = String::from_utf8_lossy(name.as_bytes());
        let (whole, shard) = text.split_at(text.find(['#', '{']).unwrap_or(text.len()));
        let mut catalogue = service.view();
        if visible(service, &known, &catalogue, whole)?.is_none() {
            // This member may not have applied the creation or the permission yet.
            catalogue = service.linearizable().await?;
        }
        let keyspace = visible(service, &known, &catalogue, whole)?;
        let mut keyspace = keyspace.ok_or_else(|| unseen(&catalogue, whole))?;
        if keyspace.is_sharded() && has_own_keys {
            return Err(Status::failed_precondition(format!(
                "quorate: keyspace {whole:?} has shards, and event streams, configuration and Redis need a keyspace without shards"
            )));
        }
        if keyspace.is_sharded() && shard.is_empty() {
            if !is_data && !is_kv {
                return Err(needs_one_shard(whole));
            }
            self.eventual_usage(catalogue.keyspaces(), keyspace.id).admit(keyspace)?;
            let whole = Whole { service: service.clone(), id: keyspace.id };
            return Ok(Target::Sharded(whole, self.max_message_bytes));
        }
        if !shard.is_empty() {
            let shard = &name.as_bytes()[whole.len()..];
            keyspace = named_shard(service, catalogue.keyspaces(), keyspace, shard).await?;
        }
        if keyspace.kind.is_leaderless() {
            if !is_data {
                return Err(eventual_keyspace(&text, keyspace.kind.name()));
            }
            if let Some(data) = Leaderless::new(service, keyspace) {
                self.eventual_usage(catalogue.keyspaces(), keyspace.id).admit(keyspace)?;
                return Ok(Target::Eventual(Box::new(data), self.max_message_bytes));
            }
        } else if let Some(open) = self.open(service, keyspace) {
            if !is_forwarded
                && open.services.service.host.joins_or_leaves()
                && let Ok(keeper) = self.members.keeper(service, keyspace, &known)
            {
                return Ok(Target::There(keeper));
            }
            if keyspace.is_sharded() && !open.services.service.view().shard().has_map() {
                return Err(Status::unavailable(format!(
                    "quorate: shard {text:?} is being created: try again"
                )));
            }
            open.usage().admit(keyspace)?;
            return Ok(Target::Here(open));
        }
        // This member opens the keyspace soon if it is named. Meanwhile the others serve it.
        let others = keyspace.members.iter().filter(|id| **id != service.host.member_id());
        if others.count() == 0 || is_forwarded {
            return Err(Status::unavailable(format!(
                "quorate: keyspace {text:?} is being opened at this member: try again"
            )));
        }
        Ok(Target::There(self.members.keeper(service, keyspace, &known)?))
    }

    /// The services of a keyspace that this member keeps. They are made again when its settings have changed.
    pub fn open(&self, service: &Service, keyspace: &Keyspace) -> Option<Arc<OpenKeyspace>> {
        let mut open = self.open.lock().expect("no holder of this lock panics");
        let Some(host) = service.host.keyspace(GroupId(keyspace.id)) else {
            open.remove(&keyspace.id);
            return None;
        };
        // The group may have left this member and come back.
        let is_open = |known: &&Arc<OpenKeyspace>| !known.services.service.host.is_closed();
        let known = open.get(&keyspace.id).filter(is_open);
        if let Some(known) = known.filter(|known| known.settings == keyspace.settings) {
            return Some(known.clone());
        }
        let usage = known.map(|known| known.usage().clone()).unwrap_or_default();
        let settings = keyspace.settings.clone();
        let of_keyspace = service.of_keyspace(host, Quota::new(keyspace, usage));
        let services = Services::new(&of_keyspace, self.max_message_bytes);
        let made = Arc::new(OpenKeyspace { settings, services });
        open.insert(keyspace.id, made.clone());
        self.forget_when_closed(keyspace.id, &made);
        Some(made)
    }

    /// Drops the services of a keyspace that this member does not keep any more. They hold its files open.
    fn forget_when_closed(&self, id: u64, made: &Arc<OpenKeyspace>) {
        let (all, made) = (self.open.clone(), Arc::downgrade(made));
        let mut closed = made.upgrade().expect("it was just made").services.service.host.closed();
        quorate_env::spawn(async move {
            // An error means that nobody uses the keyspace any more.
            let _ = closed.wait_for(|closed| *closed).await;
            let mut all = all.lock().expect("no holder of this lock panics");
            if all.get(&id).is_some_and(|open| Arc::as_ptr(open) == made.as_ptr()) {
                all.remove(&id);
            }
        });
    }

    /// What clients do in a keyspace at this member.
    pub fn usage(&self, id: u64) -> Arc<Usage> {
        let open = self.open.lock().expect("no holder of this lock panics");
        let eventual = self.eventual.lock().expect("no holder of this lock panics");
        eventual.get(&id).or(open.get(&id).map(|open| open.usage())).cloned().unwrap_or_default()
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

/// The shard of a keyspace that `#NUMBER` or `{TAG}` names.
async fn named_shard<'a>(
    service: &Arc<Service>,
    catalogue: &'a quorate_store::Keyspaces,
    whole: &'a Keyspace,
    shard: &[u8],
) -> Result<&'a Keyspace, Status> {
    let (name, text) = (&whole.name, String::from_utf8_lossy(shard));
    if !whole.is_sharded() {
        return Err(Status::failed_precondition(format!(
            "quorate: keyspace {name:?} has no shards: leave {text:?} out of its name"
        )));
    }
    let index = match quorate_store::shard::tag(shard) {
        Some(tag) if tag == shard => {
            Some(Whole { service: service.clone(), id: whole.id }.shard_of(tag).await?)
        }
        _ => quorate_store::split_shard_name(&text).map(|(_, index)| index),
    };
    index.and_then(|index| catalogue.shards(whole).nth(index as usize)).ok_or_else(|| {
        let last = catalogue.shards(whole).count() - 1;
        Status::not_found(format!("quorate: keyspace {name:?} has no shard {text:?}: name a tag such as {{jobs}}, or a number from #0 to #{last}"))
    })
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

/// Whether a caller may learn the name of a keyspace, or of one of its shards.
pub fn may_name(service: &Service, known: &Known, catalogue: &View, name: &str) -> bool {
    let whole = name.split_once('#').map_or(name, |(whole, _)| whole);
    matches!(visible(service, known, catalogue, whole), Ok(Some(_)))
}

/// The answer for a keyspace that is not [`visible`]. Only the audit log says whether it exists.
pub fn unseen(catalogue: &View, name: &str) -> Status {
    if catalogue.keyspaces().find(name).is_some() {
        audit::note_refusal();
    }
    unknown_keyspace(name)
}
