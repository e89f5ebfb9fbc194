//! How a member that was added to a running cluster finds out its id: whom it asks, who may answer,
//! what it stores, and when it may act on the answer. Rules for the host and the simulator.
//!
//! The joining member starts with its own addresses and those of some other members. Only they know
//! its id and the cluster's id ([`Inquiry`]). The rules prevent three failures:
//!
//! - *The answering member is behind.* It may still list a dead member that the joining one
//!   replaces at the same addresses. The joining member would take over the dead one's id, and two
//!   data directories would have the same id. So a member that does not know its id gets an answer
//!   only after a linearizable read ([`teaches`]).
//! - *The joining member stops before its state has the member table.* By then it may be a voter,
//!   and the others may need its vote to elect a leader, without which a linearizable read fails.
//!   So the answer is made durable before the member uses it ([`UnsavedIdentity`]), and a member that has
//!   taken part does not ask again.
//! - *All members joined recently and lose power together.* A member that does not know its id
//!   answers nobody, so no member would get an answer. The stored answer prevents this too.
//!
//! A stored answer may be outdated. That is harmless for a member that has taken part, since the
//! others find it at its own address. A member that has not taken part has promised nothing, and
//! nobody needs it. It must ask the *current* voters whether they remember it
//! ([`answers_needed`](crate::newcomer::answers_needed)): at each start, and again while it waits.

use crate::newcomer::find;
use quorate_base::{NodeId, mutant};
use quorate_store::Member;

/// A list of the members of a cluster: the answer to a joining member, and what it stores.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberList {
    /// The id of the cluster.
    pub cluster: u64,
    /// Its members.
    pub members: Vec<Member>,
}

/// What the data directory of a starting member contains, besides the state.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Found {
    /// The ids of the cluster and the member in the directory's label, if it has one.
    pub label: Option<(u64, NodeId)>,
    /// The member was admitted, so it may have promised a vote or a copy of an entry.
    pub took_part: bool,
    /// The stored answer; directories of older builds have none.
    pub kept: Option<MemberList>,
}

/// What a joining member knows when it can start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Learned {
    /// The id of the cluster.
    pub cluster: u64,
    /// Its own row in the member table.
    pub me: Member,
    /// All rows, including its own.
    pub members: Vec<Member>,
}

/// How a joining member starts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Start {
    /// Its directory has everything that it needs.
    Knows(Learned),
    /// It asks the members in its flags, one after the other, until [`Step::Learned`].
    Asks(Inquiry),
}

/// An unfinished inquiry for the member's id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Inquiry {
    /// The member according to its flags; the id is not valid.
    flags: Member,
    label: Option<(u64, NodeId)>,
    took_part: bool,
    /// The number of further answers without this member that it accepts.
    patience: usize,
}

/// The result of an answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// The inquiry is complete once this is durable.
    Learned(UnsavedIdentity),
    /// The answer does not list the member: ask another member, which may be less behind.
    AskOn,
    /// The answering member belongs to this cluster, the data directory to another one.
    OtherCluster(u64),
    /// No answer lists a member with these addresses.
    Unknown,
    /// The directory has a label, but its member was removed before it took part.
    Removed,
}

/// An answer that is not durable yet and must not be used.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnsavedIdentity(Learned);

/// The number of answers without this member, per asked member, after which it gives up. Older
/// builds answer without a linearizable read, so they may not know the new member yet.
const PATIENCE: usize = 10;

impl Start {
    /// `flags` is the member's row according to its flags, `others` the number of members that it
    /// can ask, and `found` the contents of its data directory.
    pub fn new(flags: Member, others: usize, found: Found) -> Start {
        let Found { label, took_part, kept } = found;
        let forgets = mutant!(NODE_343_ASKS_AS_NOBODY) || mutant!(NODE_344_KEEPS_NO_LIST);
        let took_part = took_part && label.is_some() && !mutant!(NODE_343_ASKS_AS_NOBODY);
        let kept = kept.filter(|kept| label.is_some_and(|(cluster, _)| cluster == kept.cluster));
        match (label, kept) {
            (Some((_, id)), Some(kept)) if took_part && !forgets => {
                Start::Knows(kept.seen_by(id, &flags))
            }
            _ => Start::Asks(Inquiry { flags, label, took_part, patience: PATIENCE * others }),
        }
    }
}

impl Inquiry {
    /// The id with which it asks: 0 if it has not taken part.
    pub fn asks_as(&self) -> NodeId {
        self.label.filter(|_| self.took_part).map_or(NodeId(0), |(_, id)| id)
    }

    /// Handles an answer.
    pub fn answered(&mut self, listing: MemberList) -> Step {
        if let Some((cluster, _)) = self.label
            && cluster != listing.cluster
        {
            return Step::OtherCluster(listing.cluster);
        }
        let listed = match self.label {
            // A change that the answer lacks may need this member's vote to commit.
            Some((_, id)) if self.took_part => Some(id),
            Some((_, id)) => listing.members.iter().find(|row| row.id == id.0).map(|_| id),
            None => find(&self.flags.peer_urls, &listing.members).map(|row| NodeId(row.id)),
        };
        if let Some(id) = listed {
            return Step::Learned(UnsavedIdentity(listing.seen_by(id, &self.flags)));
        }
        match (self.patience.checked_sub(1), self.label) {
            (Some(left), _) => {
                self.patience = left;
                Step::AskOn
            }
            (None, Some(_)) => Step::Removed,
            (None, None) => Step::Unknown,
        }
    }
}

impl MemberList {
    /// Builds the knowledge of the member `id`, which the list may not have yet.
    fn seen_by(self, id: NodeId, flags: &Member) -> Learned {
        let MemberList { cluster, mut members } = self;
        let listed = members.iter().find(|member| member.id == id.0).cloned();
        let me = listed.unwrap_or_else(|| {
            members.push(Member { id: id.0, ..flags.clone() });
            Member { id: id.0, ..flags.clone() }
        });
        Learned { cluster, me, members }
    }
}

impl UnsavedIdentity {
    /// What to store in the data directory.
    pub fn listing(&self) -> MemberList {
        MemberList { cluster: self.0.cluster, members: self.0.members.clone() }
    }

    /// The answer, after the caller made the listing durable. The member may write its label.
    pub fn kept(self) -> Learned {
        self.0
    }
}

/// How a member answers a request for the member list.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AnswerPolicy {
    /// Not at all: it was not admitted itself yet.
    Refuse,
    /// With the members of its newest state.
    AtOnce,
    /// After a linearizable read; without a leader it does not answer.
    AfterRead,
}

/// How to answer the member `from`. `open` is true if this member was admitted itself.
///
/// A member that has taken part knows its id and only needs to find the others. There may be no
/// leader without it, so any list is sufficient. To all others the answer tells their id.
pub fn teaches(open: bool, from: NodeId) -> AnswerPolicy {
    match (open, from) {
        (false, _) => AnswerPolicy::Refuse,
        (true, NodeId(0)) if !mutant!(NODE_342_TAUGHT_BY_ONE_BEHIND) => AnswerPolicy::AfterRead,
        (true, _) => AnswerPolicy::AtOnce,
    }
}

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use {AnswerPolicy as Teaching, MemberList as Listing, UnsavedIdentity as Unkept};

#[cfg(test)]
mod tests {
    use super::*;

    fn row(id: u64, place: u64) -> Member {
        let urls = vec![format!("http://m{place}:1")];
        let (name, client_urls) = (String::new(), Vec::new());
        Member { id, name, peer_urls: urls, client_urls, learner: false }
    }

    fn listing(rows: &[(u64, u64)]) -> MemberList {
        let members = rows.iter().map(|(id, place)| row(*id, *place)).collect();
        MemberList { cluster: 7, members }
    }

    fn asks(found: Found) -> Inquiry {
        match Start::new(row(0, 5), 2, found) {
            Start::Asks(inquiry) => inquiry,
            Start::Knows(learned) => panic!("it knows {learned:?}"),
        }
    }

    fn learned(step: Step) -> Learned {
        match step {
            Step::Learned(unkept) => unkept.kept(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_new_member_asks_without_an_id_and_finds_itself_by_its_addresses() {
        let mut inquiry = asks(Found::default());
        assert_eq!(inquiry.asks_as(), NodeId(0));
        assert_eq!(teaches(true, inquiry.asks_as()), AnswerPolicy::AfterRead);
        let list = listing(&[(1, 1), (9, 5)]);
        let Step::Learned(unkept) = inquiry.answered(list.clone()) else { panic!("it is listed") };
        assert_eq!(unkept.listing(), list);
        assert_eq!(unkept.kept(), Learned { cluster: 7, me: row(9, 5), members: list.members });
    }

    #[test]
    fn a_member_that_took_part_needs_no_answer_or_no_leader() {
        let label = Some((7, NodeId(9)));
        let list = listing(&[(1, 1), (9, 5)]);
        let found = Found { label, took_part: true, kept: Some(list.clone()) };
        let Start::Knows(learned) = Start::new(row(0, 5), 2, found.clone()) else { panic!("kept") };
        assert_eq!((learned.me, learned.members), (row(9, 5), list.members));
        // A directory of a build that stored no answer, or one with the answer of another cluster.
        let other = MemberList { cluster: 8, ..listing(&[(9, 5)]) };
        for kept in [None, Some(other)] {
            let mut inquiry = asks(Found { kept, ..found.clone() });
            assert_eq!(inquiry.asks_as(), NodeId(9));
            assert_eq!(teaches(true, inquiry.asks_as()), AnswerPolicy::AtOnce);
            assert_eq!(
                inquiry.answered(MemberList { cluster: 8, ..listing(&[]) }),
                Step::OtherCluster(8)
            );
            // An older list is sufficient too, even if it has another member at this address.
            let learned = self::learned(inquiry.answered(listing(&[(1, 1), (4, 5)])));
            assert_eq!(learned.me, row(9, 5));
            assert_eq!(learned.members, listing(&[(1, 1), (4, 5), (9, 5)]).members);
        }
    }

    #[test]
    fn a_member_that_took_no_part_asks_again_despite_a_stored_list() {
        let (label, kept) = (Some((7, NodeId(9))), Some(listing(&[(1, 1), (9, 5)])));
        let mut inquiry = asks(Found { label, took_part: false, kept });
        assert_eq!(inquiry.asks_as(), NodeId(0));
        let step = inquiry.clone().answered(listing(&[(2, 2), (9, 5)]));
        assert_eq!(learned(step).members, listing(&[(2, 2), (9, 5)]).members);
        // This member was removed and replaced at its address. It must not take over the other id.
        let replaced = listing(&[(2, 2), (12, 5)]);
        let mut steps = Vec::from_iter((0..21).map(|_| inquiry.answered(replaced.clone())));
        assert_eq!(steps.pop(), Some(Step::Removed));
        assert!(steps.iter().all(|step| *step == Step::AskOn), "{steps:?}");
    }

    #[test]
    fn an_unlisted_member_gives_up() {
        let mut inquiry = asks(Found::default());
        let steps = Vec::from_iter((0..21).map(|_| inquiry.answered(listing(&[(1, 1)]))));
        assert_eq!(steps.last(), Some(&Step::Unknown));
        assert!(steps[..20].iter().all(|step| *step == Step::AskOn));
    }

    #[test]
    fn a_member_that_is_not_admitted_answers_nobody() {
        assert_eq!(teaches(false, NodeId(0)), AnswerPolicy::Refuse);
        assert_eq!(teaches(false, NodeId(9)), AnswerPolicy::Refuse);
    }
}
