//! Admission of a member with an empty data directory: it asks the other members before it votes.
//!
//! [`quorate_node::newcomer`] says how many members must respond, and why: in a cluster of three both others,
//! in a cluster of five three. [`super::KnownPeers`] is what they remember.
//!
//! A joining member may wait for members that are removed meanwhile, and would wait for ever. It therefore asks
//! again from time to time which members vote.

use super::discover::members_now;
use super::link::greet;
use super::{GREETING_TIMEOUT, Identity, Peer};
use crate::peers::set::PeerSet;
use quorate_node::newcomer::answers_needed;
use quorate_wire::hello::{Answer, Purpose};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tracing::warn;

/// Rounds without success after which a joining member asks again which members vote: some ten seconds.
const ASK_AGAIN: u32 = 100;

/// Waits until it is certain that this member never took part in the cluster with another data directory. Asks the
/// voters in `peer_set`. For a joining member, `flags` has the members that its flags name.
///
/// # Errors
/// A sentence for the operator when this member did take part: it must not vote again under this id.
pub async fn admit(identity: &Identity, peer_set: &PeerSet, flags: &[Peer]) -> Result<(), String> {
    let mut peers = peer_set.electors();
    let mut needed = answers_needed(peers.len() + 1);
    let mut answered = BTreeSet::new();
    // The last error of each peer that could not be asked.
    let mut failures = BTreeMap::new();
    let mut rounds = 0u32;
    while answered.len() < needed {
        if rounds % ASK_AGAIN == ASK_AGAIN - 1
            && !flags.is_empty()
            && let Some(listing) = members_now(identity, peers.values().chain(flags)).await
        {
            peers = peer_set.electors_of(listing.members);
            needed = answers_needed(peers.len() + 1);
            answered.retain(|id| peers.contains_key(id));
        }
        for peer in peers.values() {
            if answered.contains(&peer.id) {
                continue;
            }
            let answer = match probe(identity, peer).await {
                Ok(answer) => answer,
                Err(why) => {
                    failures.insert(peer.id, why);
                    continue;
                }
            };
            match answer {
                Answer::Welcome { known: Some(_), .. } => {
                    return Err(lost_directory(identity, peer));
                }
                Answer::Welcome { known: None, .. } => {
                    answered.insert(peer.id);
                }
                Answer::Refused { why } => {
                    failures.insert(peer.id, format!("it refuses: {why}"));
                }
                Answer::Removed { .. } => return Err(was_removed(identity, peer)),
                Answer::Cluster { .. } => {}
            }
        }
        if answered.len() < needed {
            if rounds % 50 == 10 {
                let missing = peers.values().filter(|peer| !answered.contains(&peer.id));
                let names: Vec<String> = missing
                    .map(|peer| match failures.get(&peer.id) {
                        Some(why) => format!("{} ({why})", peer.name),
                        None => peer.name.clone(),
                    })
                    .collect();
                warn!(
                    "first start: waiting for {} of {} to say that this member is new",
                    needed - answered.len(),
                    names.join(", ")
                );
            }
            rounds += 1;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
    Ok(())
}

/// Asks a peer whether it remembers this member. The error says why there is no response.
async fn probe(identity: &Identity, peer: &Peer) -> Result<Answer, String> {
    let greeting = greet(peer, identity, Purpose::Probe);
    match tokio::time::timeout(GREETING_TIMEOUT, greeting).await {
        Ok(Ok((_, answer))) => Ok(answer),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("no answer in time".to_owned()),
    }
}

fn was_removed(identity: &Identity, peer: &Peer) -> String {
    let Identity { name, id, cluster, peer_urls, .. } = identity;
    format!(
        "member {name} ({id}) was removed from cluster {cluster:x}, says {}, and this start would found the cluster anew: \
         add the member (quorate member add {name} --peer-urls {}) if that is not done, and start it with \
         --initial-cluster-state existing",
        peer.name,
        peer_urls.join(",")
    )
}

fn lost_directory(identity: &Identity, peer: &Peer) -> String {
    let member = format!("{:x}", identity.id.0);
    format!(
        "member {} ({}) already belonged to cluster {:x}, says {}, but its data directory is \
         empty: with a lost memory it could vote twice. Put the old data directory back; if it is \
         lost, replace this member: `quorate member replace {} --peer-urls ...` at one of the \
         others, then start it with the values that this prints",
        identity.name, identity.id, identity.cluster, peer.name, member
    )
}
