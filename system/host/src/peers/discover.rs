//! Member discovery: a member that was added to a running cluster asks the other members for its id and their list of
//! members. This file applies the rules of [`quorate_node::learning`] to sockets and the data directory.
//!
//! The member's flags name some members' addresses and its own. It trusts only answers from the addresses in
//! `--initial-cluster`, and from members that those answers list.

use super::link::greet;
use super::{GREETING_TIMEOUT, Identity, Peer};
use crate::MemberInfo;
use crate::listing::{LEARNED, keep, kept};
use crate::options::PeerTls;
use crate::peers::set::address_of;
use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_node::learning::{Found, Inquiry, Learned, MemberList, Start, Step};
use quorate_storage::DataDir;
use quorate_wire::hello::{Answer, Purpose};
use std::time::Duration;
use tracing::{info, warn};

/// A joining member, as its flags and the label of its data directory describe it.
pub struct JoiningMember<'a> {
    /// The member itself. Its id is not known yet and means nothing.
    pub me: &'a MemberInfo,
    /// The members that the flags name, this one included.
    pub flags: &'a [MemberInfo],
    /// The cluster and member ids on the directory's label, if there is one.
    pub label: Option<(u64, NodeId)>,
    /// The member was admitted before.
    pub took_part: bool,
    /// TLS between members.
    pub tls: Option<PeerTls>,
}

/// Returns the list of members kept in the data directory. If there is none, asks the members that the flags name until
/// one responds and knows this member, and keeps its list.
///
/// # Errors
/// A sentence for the operator when the cluster does not know this member, or the directory cannot be read or written.
pub async fn discover(directory: &DataDir, joining: &JoiningMember<'_>) -> Result<Learned, String> {
    let JoiningMember { me, label, took_part, .. } = *joining;
    let others = joining.others();
    let kept = kept(directory, LEARNED)?;
    let found = Found { label, took_part, kept };
    let inquiry = match Start::new(me.to_member(), others.len(), found) {
        Start::Knows(learned) => return Ok(learned),
        Start::Asks(inquiry) => inquiry,
    };
    if others.is_empty() {
        return Err(
            "--initial-cluster-state existing: --initial-cluster names no other member to \
                    ask; use the value that `quorate member add` printed"
                .to_owned(),
        );
    }
    ask(directory, joining, inquiry, &others).await
}

impl JoiningMember<'_> {
    fn others(&self) -> Vec<Peer> {
        members_in_flags(&self.me.name, self.flags)
    }

    fn asks_as(&self, id: NodeId) -> Identity {
        Identity {
            cluster: self.label.map_or(0, |(cluster, _)| cluster),
            id,
            name: self.me.name.clone(),
            client_urls: Vec::new(),
            peer_urls: Vec::new(),
            incarnation: 0,
            tls: self.tls.clone(),
        }
    }
}

/// The members that the flags name, without the one called `name`. Their ids are not known.
pub fn members_in_flags(name: &str, flags: &[MemberInfo]) -> Vec<Peer> {
    let others = flags.iter().filter(|member| member.name != name);
    let peer = |other: &MemberInfo| Peer {
        id: NodeId(0),
        name: other.name.clone(),
        addresses: other.peer_urls.iter().map(|url| address_of(url)).collect(),
    };
    others.map(peer).collect()
}

async fn ask(
    directory: &DataDir,
    joining: &JoiningMember<'_>,
    mut inquiry: Inquiry,
    others: &[Peer],
) -> Result<Learned, String> {
    let identity = joining.asks_as(inquiry.asks_as());
    let mut tell_at = Instant::now() + Duration::from_secs(1);
    for round in 0u32.. {
        for other in others {
            let Some(listing) = listing(other, &identity, round.is_multiple_of(50)).await else {
                continue;
            };
            match inquiry.answered(listing) {
                Step::Learned(unkept) => {
                    keep(directory, LEARNED, unkept.listing())?;
                    return Ok(unkept.kept());
                }
                Step::AskOn => {}
                Step::OtherCluster(cluster) => {
                    let own = identity.cluster;
                    warn!(peer = %other.name, "it belongs to cluster {cluster:x}, this member to {own:x}");
                }
                Step::Unknown => return Err(unknown(joining.me, &other.name)),
                Step::Removed => {
                    let (cluster, id) = joining.label.expect("only a labelled one was removed");
                    return Err(super::removed(&joining.me.name, id, cluster));
                }
            }
        }
        if Instant::now() >= tell_at {
            tell_at += Duration::from_secs(10);
            info!("joining: waiting for one of the members of --initial-cluster to answer");
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    unreachable!("it asks until it is answered")
}

/// Asks a member for its list of members; `None` without a list. `tells` logs the reason of a refusal.
async fn listing(other: &Peer, identity: &Identity, tells: bool) -> Option<MemberList> {
    let greeting = greet(other, identity, Purpose::Learn);
    match tokio::time::timeout(GREETING_TIMEOUT, greeting).await {
        Ok(Ok((_, Answer::Cluster { cluster, members }))) => Some(MemberList { cluster, members }),
        Ok(Ok((_, Answer::Refused { why } | Answer::Removed { why }))) if tells => {
            warn!(peer = %other.name, "refused: {why}");
            None
        }
        Ok(Ok(_) | Err(_)) | Err(_) => None,
    }
}

/// The cluster's current list of members, from the first of `others` that responds. A member that was not admitted yet
/// uses it, because its own list may be out of date.
pub async fn members_now<'a>(
    identity: &Identity,
    others: impl Iterator<Item = &'a Peer>,
) -> Option<MemberList> {
    let nobody = Identity { id: NodeId(0), ..identity.clone() };
    for other in others {
        let listing = listing(other, &nobody, false).await;
        if let Some(listing) = listing.filter(|listing| listing.cluster == identity.cluster) {
            return Some(listing);
        }
    }
    None
}

fn unknown(me: &MemberInfo, by: &str) -> String {
    format!(
        "no member of the cluster has the peer URLs {}, says {by}: add this one first (quorate \
         member add {} --peer-urls {}), and start it with the values that this prints",
        me.peer_urls.join(","),
        me.name,
        me.peer_urls.join(",")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn discover(directory: &DataDir, joining: &JoiningMember<'_>) -> Result<Learned, String> {
        quorate_env::block_on(super::discover(directory, joining))
    }

    #[test]
    fn a_kept_list_survives_a_restart_and_damage_is_an_error() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = DataDir::open(temporary.path()).unwrap();
        assert_eq!(kept(&directory, LEARNED).unwrap(), None);
        let member = |id: u64, name: &str| MemberInfo {
            id: NodeId(id),
            name: name.to_owned(),
            peer_urls: vec![format!("http://m{id}:1")],
            client_urls: Vec::new(),
            learner: id == 9,
        };
        let me = member(9, "new");
        let members = vec![member(3, "old one").to_member(), me.to_member()];
        keep(&directory, LEARNED, MemberList { cluster: 7, members: members.clone() }).unwrap();
        // No member is asked: there are no others, and no network.
        let flags = [me.clone()];
        let label = Some((7, NodeId(9)));
        let joining = JoiningMember { me: &me, flags: &flags, label, took_part: true, tls: None };
        let learned = discover(&directory, &joining).unwrap();
        assert_eq!((learned.cluster, learned.me, learned.members), (7, me.to_member(), members));
        // A member that was not admitted yet would ask.
        let refused =
            discover(&directory, &JoiningMember { took_part: false, ..joining }).unwrap_err();
        assert!(refused.contains("names no other member to ask"), "{refused}");
        let joining = JoiningMember { me: &me, flags: &flags, label, took_part: true, tls: None };
        let path = temporary.path().join(LEARNED);
        let whole = std::fs::read(&path).unwrap();
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 1;
            std::fs::write(&path, damaged).unwrap();
            let refused = discover(&directory, &joining).unwrap_err();
            assert!(refused.contains("it is damaged"), "{at}: {refused}");
        }
    }
}
