//! Replication with quorums in the laboratory.

mod clients;
mod script;
mod simulation;

pub use clients::{Action, Clients};

use quorate_quorum::{Author, Merge, Update, Updated};
use std::collections::BTreeSet;
use std::fmt;

/// Stands for the protocol in stories and simulations.
#[derive(Debug)]
pub struct QuorumLab;

/// The value of a key: a set of words, to which clients can add.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Words(pub BTreeSet<String>);

impl Words {
    /// A set of one word.
    pub fn one(word: &str) -> Words {
        Words([word.to_owned()].into())
    }
}

impl Merge for Words {
    fn merge(&mut self, other: &Words) {
        self.0.extend(other.0.iter().cloned());
    }

    fn size(&self) -> usize {
        self.0.iter().map(String::len).sum()
    }
}

/// An update adds words, and returns those that were there before. The word `ACTOR` stands for the actor of the update.
impl Update for Words {
    type Operation = Words;
    type Answer = Words;

    fn update(known: Option<&Words>, new: &Words, by: &Author) -> (Updated<Words>, Words) {
        let known = known.cloned().unwrap_or_default();
        let mut words = known.clone();
        let signed = |word: &String| word.replace("ACTOR", &by.actor.to_string());
        words.0.extend(new.0.iter().map(signed));
        (Updated::Added(words), known)
    }
}

impl fmt::Debug for Words {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0.iter().cloned().collect::<Vec<_>>().join("+"))
    }
}
