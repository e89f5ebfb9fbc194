//! Decides which members to connect to, and which connections to accept.
//!
//! Two sources say who is a member. The *member table* in the applied state has the members with
//! their addresses. Raft's *configuration* has the members that count in quorums. A member is a
//! peer while either source has it: a new member is not in the configuration yet, and a removed one
//! may still be needed for the majority that commits its removal. Only a removed member in neither
//! is refused, with the reason. Until the log has a configuration, the initial members count.
//!
//! A member that was offline during changes may get messages from members that it does not know. So
//! may a new member, from a leader that is being removed. All belong to the same cluster, so their
//! connections are accepted. They send their own addresses, without which nobody could answer. A
//! member that moved is also tried at those, until the table has them (`member update`).
//!
//! This file opens no sockets: the host and the simulator's network both use its rules.

use quorate_base::{NodeId, mutant};
use quorate_raft::Raft;
use quorate_store::{Member, Members};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// How long a removed member still answers the client that requested its removal.
pub const REMOVED_REPLY_TIME: Duration = Duration::from_millis(500);

/// The name and addresses of a peer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Contact {
    /// Its name, or its id if it has published no name.
    pub name: String,
    /// Its addresses for peers.
    pub peer_urls: Vec<String>,
}

/// The member that opens a connection, as it describes itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IncomingPeer<'a> {
    /// Its id.
    pub from: NodeId,
    /// The id of the member that it wants to reach.
    pub to: NodeId,
    /// Its name.
    pub name: &'a str,
    /// Its addresses for peers; older releases do not send them for initial members.
    pub peer_urls: &'a [String],
}

/// The decision about a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Admission {
    /// Accept it.
    Open,
    /// Refuse it and report that the member was removed.
    Removed,
    /// Close it: it is for another member, or its sender is unknown and gave no addresses.
    Mistaken,
}

/// The peers of a member.
#[derive(Clone, Debug)]
pub struct Peers {
    me: NodeId,
    /// The members that this one was started with, or learned when it joined.
    first: Vec<Member>,
    table: Arc<Members>,
    /// The members in Raft's configurations, and those that Raft still sends to.
    in_raft: BTreeSet<NodeId>,
    /// Members that connected before the table or the configuration had them.
    unknown: BTreeMap<NodeId, Contact>,
    /// The addresses of members that connected with addresses other than those in the table.
    moved: BTreeMap<NodeId, Vec<String>>,
    /// The resulting peers.
    contacts: BTreeMap<NodeId, Contact>,
    /// The version of the configuration and the number of Raft's peers when `in_raft` was set.
    version: Option<((u64, u64), usize)>,
    /// True when the contacts may have changed since [`Peers::take_changes`].
    changed: bool,
}

impl Peers {
    /// The peers of a member that has seen no configuration yet.
    pub fn new(me: NodeId, first: Vec<Member>, table: Arc<Members>) -> Peers {
        let in_raft = first.iter().map(|member| NodeId(member.id)).collect();
        let mut roster = Peers {
            me,
            first,
            table,
            in_raft,
            unknown: BTreeMap::new(),
            moved: BTreeMap::new(),
            contacts: BTreeMap::new(),
            version: None,
            changed: true,
        };
        roster.rebuild_contacts();
        roster
    }

    /// Updates the peers from the newest table and from Raft; returns true when either has changed.
    pub fn follow(&mut self, table: &Arc<Members>, raft: &Raft) -> bool {
        let version = (raft.config_indexes(), raft.peers().count());
        if self.version == Some(version) && Arc::ptr_eq(table, &self.table) {
            return false;
        }
        self.in_raft = raft.membership().members();
        let no_configuration = self.in_raft.is_empty() && !mutant!(NODE_345_NOBODY_VOTES);
        self.in_raft.extend(raft.committed_membership().members());
        self.in_raft.extend(raft.peers());
        if no_configuration {
            // A member that joined and has the log from the beginning has not seen a configuration
            // yet. The initial one is in force, whatever the table has asked for since.
            self.in_raft.extend(table.founders().iter().copied().map(NodeId));
        }
        (self.table, self.version) = (table.clone(), Some(version));
        self.rebuild_contacts();
        true
    }

    /// The members that this one was started with.
    pub fn first(&self) -> &[Member] {
        &self.first
    }

    /// All peers.
    pub fn contacts(&self) -> &BTreeMap<NodeId, Contact> {
        &self.contacts
    }

    /// The other voters according to the table: the members of which a quorum can consist.
    pub fn electors(&self) -> BTreeSet<NodeId> {
        match self.table.is_empty() {
            true => self.electors_of(&self.first),
            false => self.electors_of(self.table.present()),
        }
    }

    /// The voters among `members`, without this member.
    pub fn electors_of<'a>(
        &self,
        members: impl IntoIterator<Item = &'a Member>,
    ) -> BTreeSet<NodeId> {
        let votes = |member: &&Member| !member.learner && member.id != self.me.0;
        members.into_iter().filter(votes).map(|member| NodeId(member.id)).collect()
    }

    /// All peers, if they may have changed since the last call.
    pub fn take_changes(&mut self) -> Option<&BTreeMap<NodeId, Contact>> {
        std::mem::take(&mut self.changed).then_some(&self.contacts)
    }

    /// True for a removed member that Raft no longer needs.
    pub fn is_out(&self, id: NodeId) -> bool {
        self.table.is_removed(id.0) && !self.in_raft.contains(&id)
    }

    /// Decides whether to accept a connection, and remembers the addresses of unknown members.
    pub fn open(&mut self, visitor: IncomingPeer<'_>) -> Admission {
        let IncomingPeer { from, to, name, peer_urls } = visitor;
        if self.is_out(from) && !mutant!(NODE_340_REMOVED_IS_HEARD) {
            return Admission::Removed;
        }
        if to != self.me {
            return Admission::Mistaken;
        }
        match self.contacts.get(&from) {
            Some(contact) if peer_urls.iter().all(|url| contact.peer_urls.contains(url)) => {
                return Admission::Open;
            }
            Some(_) => drop(self.moved.insert(from, peer_urls.to_vec())),
            None if peer_urls.is_empty() => return Admission::Mistaken,
            None => {
                let stranger = Contact { name: name.to_owned(), peer_urls: peer_urls.to_vec() };
                self.unknown.insert(from, stranger);
            }
        }
        self.rebuild_contacts();
        Admission::Open
    }

    fn rebuild_contacts(&mut self) {
        self.changed = true;
        let mut contacts = self.unknown.clone();
        let mut add = |id: NodeId, name: &str, urls: &[String]| {
            let name = if name.is_empty() { id.to_string() } else { name.to_owned() };
            contacts.insert(id, Contact { name, peer_urls: urls.to_vec() });
        };
        for member in &self.first {
            if self.table.is_empty() || self.in_raft.contains(&NodeId(member.id)) {
                add(NodeId(member.id), &member.name, &member.peer_urls);
            }
        }
        for (id, urls) in self.table.removed() {
            if self.in_raft.contains(&NodeId(id)) {
                add(NodeId(id), "", urls);
            }
        }
        for member in self.table.present() {
            add(NodeId(member.id), &member.name, &member.peer_urls);
        }
        for (id, urls) in &self.moved {
            let Some(contact) = contacts.get_mut(id) else { continue };
            let new = urls.iter().filter(|url| !contact.peer_urls.contains(url));
            contact.peer_urls.extend(new.cloned().collect::<Vec<_>>());
        }
        contacts.retain(|id, _| *id != self.me && !self.is_out(*id));
        self.contacts = contacts;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_base::{Dice, Instant};
    use quorate_raft::{Membership, Restored};
    use quorate_store::{
        Action, Applier, Command, MemEngine, MemberAction, MemberChange, OpId, Options,
    };

    fn member(id: u64) -> Member {
        let urls = vec![format!("http://m{id}:1")];
        let (name, client_urls) = (format!("m{id}"), Vec::new());
        Member { id, name, peer_urls: urls, client_urls, learner: false }
    }

    #[test]
    fn an_unknown_member_is_accepted_if_it_has_addresses_and_asks_for_this_one() {
        let first = (1..=3).map(member).collect();
        let mut roster = Peers::new(NodeId(1), first, Arc::default());
        assert!(roster.take_changes().is_some() && roster.take_changes().is_none());
        let visitor = |from, to, peer_urls| IncomingPeer {
            from: NodeId(from),
            to: NodeId(to),
            name: "m4",
            peer_urls,
        };
        let urls = ["http://m4:1".to_owned()];
        assert_eq!(roster.open(visitor(2, 1, &[])), Admission::Open);
        assert_eq!(roster.open(visitor(2, 3, &[])), Admission::Mistaken);
        assert_eq!(roster.open(visitor(4, 1, &[])), Admission::Mistaken);
        assert_eq!(roster.open(visitor(4, 2, &urls)), Admission::Mistaken);
        assert!(!roster.contacts().contains_key(&NodeId(4)));
        assert_eq!(roster.open(visitor(4, 1, &urls)), Admission::Open);
        let contacts = roster.take_changes().expect("it is new");
        assert_eq!(contacts.keys().map(|id| id.0).collect::<Vec<_>>(), [2, 3, 4]);
        assert_eq!(contacts[&NodeId(4)].peer_urls, urls);
    }

    #[test]
    fn a_member_that_moved_is_tried_at_its_old_and_its_newest_address() {
        let mut roster = Peers::new(NodeId(1), (1..=3).map(member).collect(), Arc::default());
        roster.take_changes();
        let mut greets = |url: &str| {
            let peer_urls = &[url.to_owned()];
            let door =
                roster.open(IncomingPeer { from: NodeId(2), to: NodeId(1), name: "m2", peer_urls });
            assert_eq!(door, Admission::Open);
            roster.take_changes().map(|contacts| contacts[&NodeId(2)].peer_urls.clone())
        };
        assert_eq!(greets("http://m2:1"), None, "it is where it was");
        let places = |places: [&str; 2]| Some(places.map(str::to_owned).to_vec());
        assert_eq!(greets("http://a:1"), places(["http://m2:1", "http://a:1"]));
        assert_eq!(greets("http://a:1"), None);
        assert_eq!(greets("http://b:1"), places(["http://m2:1", "http://b:1"]));
    }

    /// The table after member 3 replaced the initial members 1 and 2.
    fn replaced() -> Arc<Members> {
        let mut applier = Applier::open(MemEngine::default(), Options::default()).expect("memory");
        let initial: Vec<Member> = (1..=2).map(member).collect();
        let changes = [
            MemberChange::Add(member(3)),
            MemberChange::Remove { id: 1 },
            MemberChange::Remove { id: 2 },
        ];
        for (index, change) in (1..).zip(changes) {
            let initial = initial.clone();
            let action = Action::Member(MemberAction { change, initial, max_learners: 0 });
            let command = Command::new(OpId::default(), action);
            let outcome = applier.apply(index, 1, Some(&command)).expect("memory");
            assert!(outcome.expect("it is new").result.is_ok());
        }
        applier.members().clone()
    }

    /// A follower whose log has this configuration, or none.
    fn raft(membership: Membership) -> Raft {
        let config = quorate_raft::Config {
            id: NodeId(3),
            election_timeout: Duration::from_secs(1),
            heartbeat_interval: Duration::from_millis(100),
            max_append_bytes: 1 << 20,
            max_inflight_appends: 1,
            max_cached_bytes: 1 << 20,
            max_held_entries: 1,
        };
        let restored = Restored { membership, ..Restored::default() };
        Raft::new(config, restored, Dice::new(1), Instant(0))
    }

    #[test]
    fn removed_initial_members_are_accepted_while_the_configuration_has_them() {
        let table = replaced();
        let visitor =
            |from| IncomingPeer { from: NodeId(from), to: NodeId(3), name: "m", peer_urls: &[] };
        let mut roster = Peers::new(NodeId(3), (1..=3).map(member).collect(), Arc::default());
        roster.follow(&table, &raft(Membership::default()));
        assert_eq!([1, 2].map(|from| roster.open(visitor(from))), [Admission::Open; 2]);
        assert_eq!(roster.contacts().keys().map(|id| id.0).collect::<Vec<_>>(), [1, 2]);
        let mut roster = Peers::new(NodeId(3), (1..=3).map(member).collect(), Arc::default());
        roster.follow(&table, &raft(Membership::of([NodeId(2), NodeId(3)])));
        assert_eq!(
            [1, 2].map(|from| roster.open(visitor(from))),
            [Admission::Removed, Admission::Open]
        );
    }
}
