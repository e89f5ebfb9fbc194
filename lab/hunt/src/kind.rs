//! The kinds of simulated clusters.

use crate::recipe::{BadRecipe, SABOTAGES};
use quorate_protocols::registry::{self, Entry};
use quorate_sim::swarm::Sabotage;
use std::str::FromStr;

/// The kind of cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Raft alone, with a state machine that only computes a hash.
    Raft,
    /// Members without host and server: router, leases, applier, clients.
    Server,
    /// Such members with an operator who adds and removes machines.
    Members,
    /// Such members with many keyspaces, which an operator creates, moves and deletes.
    Keyspaces,
    /// Another protocol, such as Paxos or two-phase commit, or a world of whole members.
    Protocol(&'static Entry),
}

/// The worlds of [`Kind::Protocol`].
fn entries() -> impl Iterator<Item = &'static Entry> {
    registry::ALL.iter().chain(quorate_members::WORLDS.iter().map(|world| &world.entry))
}

impl Kind {
    /// The world of `quorate-members`, if this kind is one.
    pub(crate) fn whole(self) -> Option<&'static quorate_members::World> {
        quorate_members::find(self.name())
    }

    /// The kinds with the product's own consensus. [`registry::ALL`] has the other protocols.
    pub const ALL: [Kind; 4] = [Kind::Raft, Kind::Server, Kind::Members, Kind::Keyspaces];

    /// The names of all kinds, with commas between them.
    pub fn names() -> String {
        let others = entries().map(|entry| entry.name);
        Kind::ALL.into_iter().map(Kind::name).chain(others).collect::<Vec<_>>().join(", ")
    }

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Raft => "raft",
            Kind::Server => "server",
            Kind::Members => "members",
            Kind::Keyspaces => "keyspaces",
            Kind::Protocol(entry) => entry.name,
        }
    }

    /// The default number of members.
    pub fn nodes(self) -> u64 {
        match self {
            Kind::Raft => 5,
            Kind::Server => 3,
            Kind::Members => 8,
            Kind::Keyspaces => 4,
            Kind::Protocol(entry) => entry.nodes,
        }
    }
}

impl Kind {
    /// Whether a deliberate bug has an effect in this kind of cluster. Some concern code that only a server has.
    pub fn knows(self, sabotage: Sabotage) -> bool {
        match sabotage {
            Sabotage::None => true,
            // The other protocols have mutants instead.
            _ if matches!(self, Kind::Protocol(_)) => false,
            Sabotage::SkipDedup | Sabotage::SkipReadIndex | Sabotage::Misapply => {
                self != Kind::Raft
            }
            Sabotage::ReleaseEarly | Sabotage::IgnoreSyncs | Sabotage::SkipAdmission => true,
        }
    }

    /// Refuses a deliberate bug that has no effect here. A run with it would suggest that the protocol survives the bug.
    ///
    /// # Errors
    /// A message for the user.
    pub fn check_sabotage(self, sabotage: Sabotage) -> Result<(), String> {
        match SABOTAGES.iter().find(|(_, it)| *it == sabotage && !self.knows(sabotage)) {
            Some((name, _)) => Err(format!(
                "the {} world has nothing that {name} could break: use --world server, or a recipe such as server/3/1",
                self.name()
            )),
            None => Ok(()),
        }
    }
}

impl FromStr for Kind {
    type Err = BadRecipe;

    fn from_str(text: &str) -> Result<Kind, BadRecipe> {
        let found = Kind::ALL.into_iter().find(|kind| kind.name() == text);
        let found = found.or_else(|| entries().find(|it| it.name == text).map(Kind::Protocol));
        found.ok_or_else(|| BadRecipe::World(text.into()))
    }
}
