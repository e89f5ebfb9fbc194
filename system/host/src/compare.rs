//! Compares the states that the members have of a keyspace.
//!
//! There are two kinds of comparison. *Fingerprints* ([`quorate_store::Fingerprint`]) are updated with
//! every applied command: comparing them costs one message for each member and finds members that
//! applied commands differently. A *hash* reads the whole state, old versions included, and finds damage
//! on a disk as well. Members that do not respond, or that respond for another compaction or another
//! definition of the fingerprint, are not compared.

use crate::Host;
use crate::options::MemberInfo;
use crate::peers::set::address_of;
use crate::peers::{self, Peer};
use quorate_base::NodeId;
use quorate_node::GroupId;
use quorate_store::{FINGERPRINT, Verdict, in_common, judge};
use quorate_wire::compare::{Question, Told};
use std::collections::{BTreeMap, BTreeSet};
use tokio::task::JoinSet;

/// The result of a comparison.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Comparison {
    /// Members that were compared with each other, this one included.
    pub compared: BTreeSet<u64>,
    /// True when a majority of the voters was compared.
    pub is_quorum: bool,
    /// Members whose state may be wrong.
    pub named: BTreeSet<u64>,
    /// Members of `named` whose state is certainly wrong: a majority differs, or their own check failed.
    pub certain: BTreeSet<u64>,
    /// The log index or revision that was compared, as text.
    pub at: String,
}

impl Host {
    /// Compares the fingerprints of all members.
    pub async fn compare_fingerprints(&self) -> Comparison {
        self.compare_newest_fingerprints().await.1
    }

    /// The same. Also returns the log index whose fingerprints were compared.
    pub async fn compare_newest_fingerprints(&self) -> (u64, Comparison) {
        let mut held = BTreeMap::new();
        for (member, told) in self.ask_all(Question::Fingerprints).await {
            if let Told::Fingerprints { version, all } = told
                && version == u64::from(FINGERPRINT)
            {
                held.insert(member, all.into_iter().collect::<BTreeMap<u64, u64>>());
            }
        }
        // If no other member responded, the result has only this one, which agrees with itself.
        let alone = || {
            let (index, value) = held.get(&self.member.id.0)?.last_key_value()?;
            Some((*index, BTreeMap::from([(self.member.id.0, *value)])))
        };
        let common = in_common(&held).or_else(alone);
        let (index, values) = common.unwrap_or_default();
        (index, self.conclude(&values, BTreeSet::new(), format!("log index {index}")))
    }

    /// Compares hashes of the whole state at a revision; 0 stands for this member's newest revision.
    /// Every member reads its whole state for that.
    pub async fn compare_hashes(&self, revision: i64) -> Comparison {
        let revision = if revision > 0 { revision } else { self.view().revision() };
        let mut hashes = BTreeMap::new();
        let mut damaged = BTreeSet::new();
        for (member, told) in self.ask_all(Question::Hash { revision }).await {
            if let Told::Hash { hash, compact_revision, hash_revision, sound } = told
                && hash_revision == revision
            {
                hashes.insert(member, (compact_revision, hash));
                if !sound {
                    damaged.insert(member);
                }
            }
        }
        // The hash depends on the last compaction. Only members with the most common one are compared.
        let mut begins: BTreeMap<i64, usize> = BTreeMap::new();
        hashes.values().for_each(|(compacted, _)| *begins.entry(*compacted).or_default() += 1);
        let most = begins.into_iter().max_by_key(|(compacted, count)| (*count, *compacted));
        let begin = most.map(|(compacted, _)| compacted);
        hashes.retain(|_, (compacted, _)| Some(*compacted) == begin);
        self.conclude(&hashes, damaged, format!("revision {revision}"))
    }

    fn conclude<T: Ord>(
        &self,
        values: &BTreeMap<u64, T>,
        damaged: BTreeSet<u64>,
        at: String,
    ) -> Comparison {
        let voters: BTreeSet<u64> = self
            .group
            .board
            .with_membership(|now| now.voters.iter().map(|voter| voter.0).collect());
        let compared: BTreeSet<u64> = values.keys().copied().collect();
        let is_quorum = 2 * compared.intersection(&voters).count() > voters.len();
        let (mut named, mut certain) = (damaged.clone(), damaged);
        // A damaged member has no say about the others.
        let others = values.iter().filter(|(id, _)| !named.contains(id));
        let others = others.map(|(id, value)| (*id, value)).collect();
        if let Verdict::Differ { named: differ, certain: is_certain } = judge(&others, &voters) {
            named.extend(differ.iter().copied());
            if is_certain {
                certain.extend(differ);
            }
        }
        Comparison { compared, is_quorum, named, certain, at }
    }

    /// The members that keep the keyspace.
    pub fn keepers(&self) -> Vec<NodeId> {
        let members = self.members().into_iter().map(|member| member.id);
        members.filter(|member| self.keeps(*member)).collect()
    }

    fn keeps(&self, member: NodeId) -> bool {
        self.group.id == GroupId(0) || self.group.board.with_membership(|now| now.contains(member))
    }

    /// The answers of this member and of all others that respond. Older builds are not asked about other keyspaces than the
    /// default one.
    async fn ask_all(&self, question: Question) -> BTreeMap<u64, Told> {
        let group = self.group.id;
        let (me, known) = (self.member.id, &self.member.known);
        let knows = |member: NodeId| {
            group == GroupId(0) || known.level(std::iter::once(member)) >= peers::COMPARES_KEYSPACES
        };
        let mut asked = JoinSet::new();
        for member in self.members() {
            if member.id == me || !self.keeps(member.id) || !knows(member.id) {
                continue;
            }
            let (peer, identity) = (self.peer(member), self.member.identity.clone());
            quorate_env::spawn_in(&mut asked, async move {
                (peer.id, crate::compare_peers::ask(&peer, &identity, group, question).await)
            });
        }
        let mine = self.member.responder.answer_question(group, question).await;
        let mut told = BTreeMap::from([(self.member.id.0, mine)]);
        while let Some(answer) = asked.join_next().await {
            match answer {
                Ok((NodeId(id), Ok(answer))) => drop(told.insert(id, answer)),
                Ok((id, Err(why))) => tracing::debug!(peer = %id, "not compared: {why}"),
                Err(error) => tracing::debug!("not compared: {error}"),
            }
        }
        told
    }

    pub(crate) fn peer(&self, member: MemberInfo) -> Peer {
        let route = self.member.routes.iter().find(|(name, _)| *name == member.name);
        let addresses = match route {
            Some((_, address)) => vec![address.clone()],
            None => member.peer_urls.iter().map(|url| address_of(url)).collect(),
        };
        Peer { id: member.id, name: member.name, addresses }
    }

    /// Puts this member's state of the keyspace into quarantine, because it is known to be wrong: no client and no other member
    /// gets it. `false` ends the quarantine. With the default keyspace, all others of this member are in quarantine, too.
    ///
    /// A file in the data directory keeps the quarantine over restarts.
    pub fn set_quarantined(&self, quarantined: bool) {
        self.group.quarantine.set_wrong(quarantined);
        let is_catalogue_wrong = self.member.catalogue.quarantine.is_wrong();
        for group in self.member.groups.all() {
            group.quarantine.follow(is_catalogue_wrong);
        }
    }

    /// True while this member's state of the keyspace or of the default one is, or may be, wrong.
    pub fn is_quarantined(&self) -> bool {
        *self.quarantine().borrow()
    }

    /// Subscribes to [`Host::is_quarantined`].
    pub fn quarantine(&self) -> tokio::sync::watch::Receiver<bool> {
        self.group.quarantine.subscribe()
    }

    /// True while this member's state of this keyspace itself is, or may be, wrong.
    pub fn is_state_wrong(&self) -> bool {
        self.group.quarantine.is_wrong()
    }
}
