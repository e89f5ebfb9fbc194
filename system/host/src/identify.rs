//! Finds out which member of which cluster starts, and who the other members are, before this one contacts any of them.
//!
//! The data directory decides, as in etcd. The flags `--initial-…` are used only if the directory does not say enough:
//!
//! 1. Since the first change of members, the replicated state has a table of them.
//! 2. Before that, the file `founded` has the cluster's first members. It is written when a cluster is founded, and when a
//!    backup is restored.
//! 3. A member that joined a running cluster and has no state yet has the file `learned`.
//! 4. Without any of these the flags decide. If there is a label, they must describe its member: the oldest releases wrote no
//!    file `founded`.
//!
//! A member that was never admitted to a cluster has made no promise. If its directory has no data either, the directory
//! counts as empty: an operator who corrects the flags of a first start need not delete anything.

use crate::listing::{self, FOUNDED, LEARNED};
use crate::peers::{self, JoiningMember, KnownPeers};
use crate::{HostOptions, MemberInfo, cluster_id};
use quorate_base::NodeId;
use quorate_node::learning::MemberList;
use quorate_node::newcomer::{Standing, find, standing};
use quorate_raft::Membership;
use quorate_storage::{DataDir, Disk, Meta, MetaError};
use quorate_store::{Member, Members};
use tracing::warn;

/// The member that starts, and the other members as far as they are known.
pub struct Identified {
    /// The cluster's id.
    pub cluster: u64,
    /// This member, with the peer URLs under which the list of members has it.
    pub me: MemberInfo,
    /// All members, this one included.
    pub members: Vec<MemberInfo>,
    /// The members that voted before any change; empty when only the log or a snapshot can tell.
    pub founders: Membership,
}

/// The content of a data directory.
pub struct Contents<'a> {
    /// The directory.
    pub directory: &'a DataDir,
    /// The remembered incarnations of the other members.
    pub known: &'a KnownPeers,
    /// The label of the directory: its cluster, member and incarnation.
    pub label: Option<&'a Meta>,
    /// The table of members in the state.
    pub table: &'a Members,
    /// The newest Raft configuration in the state.
    pub config: Option<&'a Membership>,
    /// The last log entry that the state has applied; 0 if none.
    pub applied: u64,
}

/// Identifies the starting member by the rules in the head of this file. `own` is this member as the flags describe it. A
/// member that joins a running cluster asks the others, and waits until one responds.
///
/// # Errors
/// One sentence for the operator: the member was removed, the directory belongs to another member, or the directory cannot
/// be read or written.
pub async fn identify(
    options: &HostOptions,
    own: &MemberInfo,
    found: &Contents<'_>,
) -> Result<Identified, String> {
    let label = found.label.filter(|_| !found.is_blank());
    let known = match label {
        Some(label) => from_directory(label, found)?,
        None => None,
    };
    let mut identified = match known {
        Some(identified) => identified,
        None => from_flags(label, options, own, found).await?,
    };
    if let Some(label) = label {
        refuse_swapped(label, &identified, own, found.directory)?;
        warn_of_ignored_flags(&identified, own, &options.members);
    }
    // The name and the client URLs in the flags are newer than those in any list.
    let id = identified.me.id;
    let mine = identified.members.iter_mut().filter(|member| member.id == id);
    for me in mine.chain([&mut identified.me]) {
        me.name.clone_from(&own.name);
        me.client_urls.clone_from(&own.client_urls);
    }
    Ok(identified)
}

impl Contents<'_> {
    /// True for a directory without data whose member was never admitted to a cluster, even if it has a label. The directory
    /// of a member that was added to a running cluster is not blank: it has the id that the member must keep.
    fn is_blank(&self) -> bool {
        !self.known.joined() && self.applied == 0 && !self.has_learned()
    }

    fn has_learned(&self) -> bool {
        quorate_env::fs::exists(&self.directory.path().join(LEARNED))
    }
}

/// Identifies the member by its data directory alone; `None` if the directory does not say enough.
fn from_directory(label: &Meta, found: &Contents<'_>) -> Result<Option<Identified>, String> {
    let (cluster, id) = (label.cluster_id, NodeId(label.member_id));
    let infos = |members: &[Member]| members.iter().map(MemberInfo::of_member).collect::<Vec<_>>();
    match standing(id.0, found.table, found.config) {
        Standing::Untold => {}
        Standing::Removed => return Err(peers::removed(&label.name, id, cluster)),
        Standing::Member { me, members, founders } => {
            let (me, members) = (MemberInfo::of_member(&me), infos(&members));
            return Ok(Some(Identified { cluster, me, members, founders }));
        }
    }
    let founded = listing::kept(found.directory, FOUNDED)?;
    let Some(founded) = founded.filter(|founded| founded.cluster == cluster) else {
        return Ok(None);
    };
    let members = infos(&founded.members);
    let founders = Membership::of(members.iter().map(|member| member.id));
    let me = members.iter().find(|member| member.id == id).cloned();
    Ok(me.map(|me| Identified { cluster, me, members, founders }))
}

/// Identifies the member by the flags, or asks the running members that they name.
async fn from_flags(
    label: Option<&Meta>,
    options: &HostOptions,
    own: &MemberInfo,
    found: &Contents<'_>,
) -> Result<Identified, String> {
    let directory = found.directory;
    let has_joined = label.is_some() && found.has_learned();
    let is_founder = label.is_some_and(|label| label.member_id == own.id.0);
    if has_joined || options.joins && !is_founder {
        let label = label.map(|label| (label.cluster_id, NodeId(label.member_id)));
        let (flags, tls) = (&options.members, options.peer_tls.clone());
        let took_part = found.known.joined();
        let learned =
            peers::discover(directory, &JoiningMember { me: own, flags, label, took_part, tls })
                .await?;
        return Ok(Identified {
            cluster: learned.cluster,
            me: MemberInfo::of_member(&learned.me),
            members: learned.members.iter().map(MemberInfo::of_member).collect(),
            founders: Membership::default(),
        });
    }
    let members = options.members.clone();
    let cluster = cluster_id(&members, &options.cluster_token);
    if label.is_some() {
        directory.meta_of(cluster, own.id.0).map_err(|error| error.to_string())?;
    }
    let first = members.iter().map(MemberInfo::to_member).collect();
    listing::keep(directory, FOUNDED, MemberList { cluster, members: first })?;
    let founders = Membership::of(members.iter().map(|member| member.id));
    Ok(Identified { cluster, me: own.clone(), members, founders })
}

/// Refuses the data directory of another member of the same cluster. That member may run, and two processes that vote
/// under one id can elect two leaders. A name that no other member has is a new name for this one.
fn refuse_swapped(
    label: &Meta,
    identified: &Identified,
    own: &MemberInfo,
    directory: &DataDir,
) -> Result<(), String> {
    if own.name == label.name || own.name == identified.me.name {
        return Ok(());
    }
    let mut others = identified.members.iter().filter(|member| member.id != identified.me.id);
    let Some(other) = others.find(|member| member.name == own.name) else { return Ok(()) };
    let path = directory.disk().path("meta");
    let (found, name, expected) = (label.member_id, label.name.clone(), other.id.0);
    Err(MetaError::OtherMember { path, found, name, expected }.to_string())
}

/// Warns about flags that differ from the cluster's list of members and therefore have no effect.
fn warn_of_ignored_flags(identified: &Identified, own: &MemberInfo, flag_members: &[MemberInfo]) {
    let listed: Vec<Member> = identified.members.iter().map(MemberInfo::to_member).collect();
    let me = identified.me.to_member();
    if find(&own.peer_urls, std::slice::from_ref(&me)).is_none() {
        warn!(
            "--initial-advertise-peer-urls {} is not where the cluster has this member ({}): to change that, run \
             `quorate member update {:x} --peer-urls {}`",
            own.peer_urls.join(","),
            me.peer_urls.join(","),
            me.id,
            own.peer_urls.join(",")
        );
    }
    let mut others = flag_members.iter().filter(|member| member.name != own.name);
    if others.any(|member| find(&member.peer_urls, &listed).is_none()) {
        let names = |members: &[MemberInfo]| {
            let named = members.iter().map(|m| format!("{}={}", m.name, m.peer_urls.join(",")));
            named.collect::<Vec<_>>().join(",")
        };
        warn!(
            "--initial-cluster {} is ignored: it only founds a cluster, and this member belongs to one already, with {}",
            names(flag_members),
            names(&identified.members)
        );
    }
}

/// The error for a directory that has taken part in a cluster and has no label.
pub fn lost_label(directory: &std::path::Path) -> String {
    format!(
        "{} is missing, although the directory's list of peers says that it took part in a cluster: \
         put the file back; if it is lost, {}",
        directory.join("meta").display(),
        quorate_storage::WITHOUT_ITS_DATA
    )
}
