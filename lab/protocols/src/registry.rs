//! All protocols that the laboratory can run, by name.

use crate::broadcast::BroadcastLab;
use crate::causal::CausalLab;
use crate::commit::{script::Script as Committing, simulation as committing};
use crate::discovery::DiscoveryLab;
use crate::eventual::{CausalKeyspaceLab, EventualLab};
use crate::paxos::decree::{DecreeStory, DecreeWorkload};
use crate::paxos::log::{LogStory, LogWorkload};
use crate::paxos::registers::{RegisterStory, RegisterWorkload};
use crate::pbft::{Member, PbftStory};
use crate::quorum::QuorumLab;
use crate::replica::ReplicaLab;
use crate::serial::SerialLab;
use crate::shards::ShardsLab;
use crate::snapshot::{Purse, script::Script as Recording, simulation as recording};
use crate::streams::StreamsLab;
use crate::swim::SwimLab;
use quorate_cluster::Scripted;
use quorate_commit::{Shard, TwoPhase};
use quorate_sim::byzantine::ByzantineNode;
use quorate_sim::plain::Workload;
use quorate_snapshot::{ChandyLamport, LaiYang};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// A protocol with its stories and its simulation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// Its folder in `protocols/` or `rules/`, which has its stories.
    pub folder: &'static str,
    /// The usual number of simulated nodes.
    pub nodes: u64,
    /// The numbers of its known bugs.
    pub mutants: Range<u32>,
}

const fn entry(name: &'static str, folder: &'static str, nodes: u64, mutants: Range<u32>) -> Entry {
    Entry { name, folder, nodes, mutants }
}

/// Every protocol of this crate.
pub const ALL: &[Entry] = &[
    entry("broadcast", "broadcast", 6, 410..430),
    entry("replica", "replica", 3, 430..450),
    entry("paxos", "paxos", 3, 450..465),
    entry("paxos-registers", "paxos/registers", 3, 465..475),
    entry("paxos-log", "paxos/log", 3, 475..480),
    entry("commit", "commit", 4, 480..492),
    entry("minitransaction", "commit/minitransaction", 4, 492..500),
    entry("snapshot", "snapshot", 4, 500..505),
    entry("snapshot-lai-yang", "snapshot/lai_yang", 4, 505..520),
    entry("swim", "swim", 5, 585..593),
    entry("pbft", "pbft", 4, 520..550),
    entry("causal", "causal", 4, 630..650),
    // The laws of the crate find its other mutants.
    entry("discovery", "discovery", 3, 809..810),
    // The laws of the crate find all its mutants.
    entry("streams", "streams", 3, 0..0),
    entry("quorum", "quorum", 4, 600..620),
    entry("serial", "eventual", 3, 710..715),
    entry("eventual", "eventual/moves", 6, 720..740),
    entry("causal-keyspace", "eventual/causal", 5, 940..960),
    entry("shards", "shard", 5, 960..1000),
];

/// What is done with a protocol's workload, whose type only this module knows.
pub trait Visitor {
    /// The result.
    type Output;
    /// Gets the workload.
    fn visit<W: Workload>(self) -> Self::Output;
}

/// What is done with the stories of a protocol, whose type only this module knows.
pub trait StoryVisitor {
    /// The result.
    type Output;
    /// Gets the type that runs the stories.
    fn visit<S: Scripted>(self) -> Self::Output;
}

impl Entry {
    /// Gives the type that runs the stories of this protocol to a visitor.
    ///
    /// # Panics
    /// When the entry is not one of [`ALL`], or has no stories.
    pub fn visit_stories<V: StoryVisitor>(&self, visitor: V) -> V::Output {
        match self.name {
            "broadcast" => visitor.visit::<BroadcastLab>(),
            "causal" => visitor.visit::<CausalLab>(),
            "replica" => visitor.visit::<ReplicaLab>(),
            "paxos" => visitor.visit::<DecreeStory>(),
            "paxos-registers" => visitor.visit::<RegisterStory>(),
            "paxos-log" => visitor.visit::<LogStory>(),
            "commit" => visitor.visit::<Committing<TwoPhase>>(),
            "minitransaction" => visitor.visit::<Committing<Shard>>(),
            "snapshot" => visitor.visit::<Recording<ChandyLamport<Purse>>>(),
            "snapshot-lai-yang" => visitor.visit::<Recording<LaiYang<Purse>>>(),
            "swim" => visitor.visit::<SwimLab>(),
            "pbft" => visitor.visit::<PbftStory>(),
            "discovery" => visitor.visit::<DiscoveryLab>(),
            "quorum" => visitor.visit::<QuorumLab>(),
            "serial" => visitor.visit::<SerialLab>(),
            "eventual" => visitor.visit::<EventualLab>(),
            "causal-keyspace" => visitor.visit::<CausalKeyspaceLab>(),
            other => {
                panic!("the world {other} has no stories: `quorate sim hunt` runs it from seeds")
            }
        }
    }

    /// Gives the workload of this protocol to a visitor.
    ///
    /// # Panics
    /// When the entry is not one of [`ALL`].
    pub fn visit<V: Visitor>(&self, visitor: V) -> V::Output {
        match self.name {
            "broadcast" => visitor.visit::<BroadcastLab>(),
            "causal" => visitor.visit::<CausalLab>(),
            "replica" => visitor.visit::<ReplicaLab>(),
            "paxos" => visitor.visit::<DecreeWorkload>(),
            "paxos-registers" => visitor.visit::<RegisterWorkload>(),
            "paxos-log" => visitor.visit::<LogWorkload>(),
            "commit" => visitor.visit::<committing::Bank<TwoPhase>>(),
            "minitransaction" => visitor.visit::<committing::Bank<Shard>>(),
            "snapshot" => visitor.visit::<recording::Bank<ChandyLamport<Purse>>>(),
            "snapshot-lai-yang" => visitor.visit::<recording::Bank<LaiYang<Purse>>>(),
            "swim" => visitor.visit::<SwimLab>(),
            "pbft" => visitor.visit::<ByzantineNode<Member>>(),
            "discovery" => visitor.visit::<DiscoveryLab>(),
            "shards" => visitor.visit::<ShardsLab>(),
            "streams" => visitor.visit::<StreamsLab>(),
            "quorum" => visitor.visit::<QuorumLab>(),
            "serial" => visitor.visit::<SerialLab>(),
            "eventual" => visitor.visit::<EventualLab>(),
            "causal-keyspace" => visitor.visit::<CausalKeyspaceLab>(),
            other => panic!("{other} is no protocol of this list"),
        }
    }

    /// False for event streams, which send no messages that a story could show, for shards, whose coordinators are futures, and for
    /// worlds of other crates.
    pub fn has_stories(&self) -> bool {
        ALL.contains(self) && !matches!(self.name, "streams" | "shards")
    }

    /// The golden stories, sorted by name.
    ///
    /// # Errors
    /// When their directory cannot be read.
    pub fn stories(&self) -> std::io::Result<Vec<PathBuf>> {
        if !self.has_stories() {
            return Ok(Vec::new());
        }
        quorate_cluster::stories_of(self.folder)
    }
}

/// The protocol with this name.
pub fn find(name: &str) -> Option<&'static Entry> {
    ALL.iter().find(|entry| entry.name == name)
}

/// The protocol to which a mutant belongs, if it is one of this crate.
pub fn of_mutant(id: u32) -> Option<&'static Entry> {
    ALL.iter().find(|entry| entry.mutants.contains(&id))
}

/// The protocol to which a story belongs, if it is one of this crate.
pub fn of_story(path: &Path) -> Option<&'static Entry> {
    let folder = path.ancestors().nth(2)?;
    let is_in = |layer, entry: &Entry| folder.ends_with(Path::new(layer).join(entry.folder));
    let mut entries = ALL.iter().filter(|entry| entry.has_stories());
    entries.find(|entry| is_in("protocols", entry) || is_in("rules", entry))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_has_a_workload_stories_and_its_own_mutants() {
        struct Seen;
        impl Visitor for Seen {
            type Output = bool;
            fn visit<W: Workload>(self) -> bool {
                true
            }
        }
        for (at, entry) in ALL.iter().enumerate() {
            assert!(entry.visit(Seen));
            if !entry.has_stories() {
                continue;
            }
            let stories = entry.stories().expect("readable");
            assert!(stories.iter().all(|path| of_story(path) == Some(entry)), "{}", entry.name);
            assert!(!stories.is_empty() && of_mutant(entry.mutants.start) == Some(&ALL[at]));
        }
    }
}
