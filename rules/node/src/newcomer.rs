//! What a starting member must know about itself before it talks to others: rules for the host.
//!
//! - *Its state has a member table*: the table says which member it is, or that it was removed. A
//!   removed member may still start while Raft's configuration contains it, because the majority
//!   that commits its removal may need it.
//! - *There is no table*: the flags list the initial members. A member that was added later cannot
//!   compute its id. It asks the running members and finds itself by its addresses ([`find`]).
//! - *Its data directory is empty*: the lost directory may have held a vote or a copy of an entry
//!   that counts in some quorum. So the member waits for [`answers_needed`] answers before it
//!   votes: then every quorum has another member that remembers (docs/internals/traps.md B29).

use quorate_base::{NodeId, mutant};
use quorate_raft::Membership;
use quorate_store::{Member, Members};

/// What the member table in a member's own state says about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Standing {
    /// There is no table, or it is older than the member: the flags or other members must tell.
    Untold,
    /// It belongs to the cluster, or Raft needs it until its removal is committed.
    Member {
        /// Its row in the table; for a removed member only its id and addresses.
        me: Member,
        /// All rows.
        members: Vec<Member>,
        /// The initial voters of the cluster.
        founders: Membership,
    },
    /// It was removed and must not start.
    Removed,
}

/// What the table says about the member `id`. `config` is the newest configuration that its state
/// has applied, if there is one.
pub fn standing(id: u64, table: &Members, config: Option<&Membership>) -> Standing {
    let counts = match config {
        Some(config) => config.contains(NodeId(id)),
        None => table.founders().contains(&id),
    };
    let mut removed = table.removed().filter(|(gone, _)| *gone == id);
    let me = match (table.get(id), removed.next()) {
        (Some(me), _) => me.clone(),
        (None, None) => return Standing::Untold,
        (None, Some((_, urls))) if counts || mutant!(NODE_341_REMOVED_COMES_UP) => {
            let (name, client_urls, learner) = (String::new(), Vec::new(), false);
            Member { id, name, peer_urls: urls.to_vec(), client_urls, learner }
        }
        (None, Some(_)) => return Standing::Removed,
    };
    let founders = Membership::of(table.founders().iter().copied().map(NodeId));
    Standing::Member { me, members: table.present().cloned().collect(), founders }
}

/// The member with these addresses, compared as `host:port`. Removed members are not listed.
pub fn find<'a>(addresses: &[String], members: &'a [Member]) -> Option<&'a Member> {
    let bare = |urls: &[String]| {
        let mut urls: Vec<String> = urls.iter().map(|url| address_of(url)).collect();
        urls.sort();
        urls
    };
    let mine = bare(addresses);
    members.iter().find(|member| bare(&member.peer_urls) == mine)
}

/// How many other members must answer that they do not remember a member, in a cluster of `voters`
/// including that member: `n - q + 1` for the quorum `q`, a set that overlaps every quorum.
/// Learners are not asked: they are in no quorum, and may never have started.
pub fn answers_needed(voters: usize) -> usize {
    let quorum = voters / 2 + 1;
    if voters < 2 { 0 } else { voters - quorum + 1 }
}

/// The `host:port` of a URL, whose form the command line has checked.
pub fn address_of(url: &str) -> String {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    rest.trim_end_matches('/').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn enough_answers_meet_every_quorum() {
        let needed = [(1, 0), (2, 1), (3, 2), (4, 2), (5, 3), (7, 4)];
        for (members, answers) in needed {
            assert_eq!(answers_needed(members), answers, "of {members}");
        }
    }

    #[test]
    fn a_member_finds_itself_by_all_of_its_addresses() {
        let of = |id, urls: &[&str]| Member {
            id,
            name: String::new(),
            peer_urls: urls.iter().map(|url| (*url).to_owned()).collect(),
            client_urls: Vec::new(),
            learner: false,
        };
        let members = [of(1, &["http://a:1"]), of(2, &["https://c:2/", "http://b:1"])];
        let mine = ["http://b:1".to_owned(), "https://c:2".to_owned()];
        assert_eq!(find(&mine, &members).map(|member| member.id), Some(2));
        assert_eq!(find(&mine[..1], &members), None);
    }
}
