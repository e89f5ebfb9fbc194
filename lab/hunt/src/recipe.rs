//! Recipes: a simulated run described in one line, such as `raft/5/17 keep=3,9 loss=0 chaos=4200ms`.
//!
//! A recipe is a seed with changes to its plan. The words after the seed are
//!
//! | word | meaning |
//! |---|---|
//! | `sabotage=release-early` | with this deliberate bug |
//! | `keep=3,9` | only these faults of the drawn schedule, by their index; `keep=` for none |
//! | `chaos=4200ms` | the length of the phase with faults |
//! | `dice=2` | random decisions during the run follow from this seed instead of the plan's |
//! | `loss=0`, `clients=1`, … | sets a number of the plan: see [`Knob`] |
//!
//! Parsing a printed recipe gives the same recipe.

pub use crate::kind::Kind;
use quorate_sim::latency::Latency;
use quorate_sim::swarm::{Plan, Sabotage};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// The least and the greatest number of members. A cluster of fewer than three tolerates no failure, and more than nine
/// show nothing new.
pub const NODES: std::ops::RangeInclusive<u64> = 3..=9;

/// The deliberate bugs by name.
pub const SABOTAGES: [(&str, Sabotage); 7] = [
    ("none", Sabotage::None),
    ("release-early", Sabotage::ReleaseEarly),
    ("ignore-syncs", Sabotage::IgnoreSyncs),
    ("skip-dedup", Sabotage::SkipDedup),
    ("skip-read-index", Sabotage::SkipReadIndex),
    ("skip-admission", Sabotage::SkipAdmission),
    ("misapply", Sabotage::Misapply),
];

/// A number of a [`Plan`] that a recipe can set. Chances are in a million, times in microseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Knob {
    /// The chance that a message is lost.
    Loss,
    /// The chance that a message is duplicated.
    Doubled,
    /// The chance that a message is very late.
    Late,
    /// The chance that a message is corrupted.
    Corrupt,
    /// The most messages in flight on one link; 0 for no limit.
    Capacity,
    /// The chance that a new leader is hit by a fault.
    Churn,
    /// The greatest difference between the clocks at the beginning.
    Offset,
    /// Half of the longest delay of a message, with a triangular distribution.
    Latency,
    /// The longest time between an input and the turn that processes it.
    Turn,
    /// The greatest factor on the time that disk operations take.
    Disk,
    /// The time between the commit and the application of an entry.
    Apply,
    /// The most bytes of a payload.
    Value,
    /// The most proposals in one operation.
    Burst,
    /// The number of clients.
    Clients,
}

impl Knob {
    /// All numbers, in the order in which shrinking reduces them.
    pub const ALL: [Knob; 14] = [
        Knob::Churn,
        Knob::Loss,
        Knob::Doubled,
        Knob::Late,
        Knob::Corrupt,
        Knob::Capacity,
        Knob::Offset,
        Knob::Clients,
        Knob::Burst,
        Knob::Latency,
        Knob::Turn,
        Knob::Disk,
        Knob::Apply,
        Knob::Value,
    ];

    /// The word in a recipe.
    pub fn name(self) -> &'static str {
        match self {
            Knob::Loss => "loss",
            Knob::Doubled => "doubled",
            Knob::Late => "late",
            Knob::Corrupt => "corrupt",
            Knob::Capacity => "capacity",
            Knob::Churn => "churn",
            Knob::Offset => "offset",
            Knob::Latency => "latency",
            Knob::Turn => "turn",
            Knob::Disk => "disk",
            Knob::Apply => "apply",
            Knob::Value => "value",
            Knob::Burst => "burst",
            Knob::Clients => "clients",
        }
    }

    /// The value without any fault.
    pub fn calm(self) -> u64 {
        match self {
            Knob::Loss
            | Knob::Doubled
            | Knob::Late
            | Knob::Corrupt
            | Knob::Capacity
            | Knob::Churn
            | Knob::Offset
            | Knob::Turn => 0,
            Knob::Disk | Knob::Clients | Knob::Burst => 1,
            Knob::Apply | Knob::Value => 100,
            Knob::Latency => 250,
        }
    }

    /// The greatest value that a plan allows.
    pub fn most(self) -> u64 {
        match self {
            Knob::Loss | Knob::Doubled | Knob::Late | Knob::Corrupt | Knob::Churn => 1_000_000,
            Knob::Capacity | Knob::Burst | Knob::Disk => 10_000,
            Knob::Clients => 100,
            Knob::Offset | Knob::Latency | Knob::Turn | Knob::Apply => 60_000_000,
            Knob::Value => 100_000,
        }
    }

    /// The value in a plan; `None` for a latency that is not triangular.
    pub fn of(self, plan: &Plan) -> Option<u64> {
        Some(match self {
            Knob::Loss => plan.rates.loss.into(),
            Knob::Doubled => plan.rates.doubled.into(),
            Knob::Late => plan.rates.late.into(),
            Knob::Corrupt => plan.rates.corrupt.into(),
            Knob::Capacity => plan.rates.capacity.into(),
            Knob::Churn => plan.churn.into(),
            Knob::Offset => plan.offset.as_micros() as u64,
            Knob::Latency => match plan.latency {
                Latency::Triangle { half } => half,
                Latency::Fixed(_)
                | Latency::Uniform(_, _)
                | Latency::Exponential { .. }
                | Latency::LogNormal { .. } => return None,
            },
            Knob::Turn => plan.turn_us,
            Knob::Disk => plan.slow_disk,
            Knob::Apply => plan.apply_us,
            Knob::Value => plan.value_bytes,
            Knob::Burst => plan.burst,
            Knob::Clients => plan.clients,
        })
    }

    fn set(self, plan: &mut Plan, value: u64) {
        // `most` ensures that every value fits its type.
        let small = u32::try_from(value).unwrap_or(u32::MAX);
        match self {
            Knob::Loss => plan.rates.loss = small,
            Knob::Doubled => plan.rates.doubled = small,
            Knob::Late => plan.rates.late = small,
            Knob::Corrupt => plan.rates.corrupt = small,
            Knob::Capacity => plan.rates.capacity = small,
            Knob::Churn => plan.churn = small,
            Knob::Offset => plan.offset = Duration::from_micros(value),
            Knob::Latency => plan.latency = Latency::Triangle { half: value },
            Knob::Turn => plan.turn_us = value,
            Knob::Disk => plan.slow_disk = value.max(1),
            Knob::Apply => plan.apply_us = value,
            Knob::Value => plan.value_bytes = value.max(1),
            Knob::Burst => plan.burst = value.max(1),
            Knob::Clients => plan.clients = value,
        }
    }
}

/// The error for an invalid recipe.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BadRecipe {
    /// An unknown kind of cluster.
    #[error("no world is called {0}: there are {names}", names = Kind::names())]
    World(String),
    /// Neither `kind/members/seed` nor a seed alone.
    #[error("{0} is no recipe: expected a seed such as 17, or world/nodes/seed such as raft/5/17")]
    Shape(String),
    /// Not a valid number.
    #[error("{what} is a number from 0 to {most}, not {given}")]
    Number {
        /// The word that it belongs to.
        what: &'static str,
        /// The given text.
        given: String,
        /// The greatest valid number.
        most: u64,
    },
    /// Too few or too many members.
    #[error("a world has {first} to {last} members, not {0}", first = NODES.start(), last = NODES.end())]
    Nodes(u64),
    /// An unknown word.
    #[error("a recipe has no word {0}: there are keep, chaos, dice, sabotage, {words}", words = knobs())]
    Word(String),
    /// An unknown deliberate bug.
    #[error("no sabotage is called {0}: there are {names}", names = SABOTAGES.map(|(name, _)| name).join(", "))]
    Sabotage(String),
    /// The schedule has no fault with this index.
    #[error("this seed has {has} strikes, numbered from 0: there is no number {asked}")]
    Strike {
        /// The given index.
        asked: usize,
        /// The number of faults.
        has: usize,
    },
}

fn knobs() -> String {
    Knob::ALL.map(Knob::name).join(", ")
}

/// See the module's documentation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recipe {
    /// The kind of cluster.
    pub kind: Kind,
    /// The number of members.
    pub nodes: u64,
    /// The seed of the plan.
    pub seed: u64,
    /// A deliberate bug.
    pub sabotage: Sabotage,
    /// The indexes of the faults that happen; `None` for all.
    pub keep: Option<Vec<usize>>,
    /// The length of the phase with faults; `None` for the drawn one.
    pub chaos: Option<Duration>,
    /// The seed of random decisions during the run; `None` for the plan's.
    pub dice: Option<u64>,
    /// The numbers that are set.
    pub knobs: BTreeMap<Knob, u64>,
}

impl Recipe {
    /// The recipe of an unchanged seed.
    pub fn new(kind: Kind, nodes: u64, seed: u64) -> Recipe {
        Recipe {
            kind,
            nodes,
            seed,
            sabotage: Sabotage::None,
            keep: None,
            chaos: None,
            dice: None,
            knobs: BTreeMap::new(),
        }
    }

    /// The plan of the run.
    ///
    /// # Errors
    /// When `keep` names a fault that does not exist.
    pub fn plan(&self) -> Result<Plan, BadRecipe> {
        let mut plan = match self.kind {
            Kind::Raft | Kind::Server | Kind::Protocol(_) => match self.kind.whole() {
                Some(world) => world.plan(self.seed, self.nodes),
                None => Plan::draw(self.seed, self.nodes, self.sabotage),
            },
            Kind::Members => {
                Plan { sabotage: self.sabotage, ..Plan::moving(self.seed, self.nodes) }
            }
            Kind::Keyspaces => {
                Plan { sabotage: self.sabotage, ..Plan::crowded(self.seed, self.nodes) }
            }
        };
        if let Some(keep) = &self.keep {
            let has = plan.schedule.len();
            if let Some(asked) = keep.iter().copied().find(|at| *at >= has) {
                return Err(BadRecipe::Strike { asked, has });
            }
            plan.schedule = keep.iter().map(|at| plan.schedule[*at].clone()).collect();
        }
        plan.chaos = self.chaos.unwrap_or(plan.chaos);
        plan.seed = self.dice.unwrap_or(plan.seed);
        for (knob, value) in &self.knobs {
            knob.set(&mut plan, *value);
        }
        Ok(plan)
    }

    fn word(&mut self, word: &str) -> Result<(), BadRecipe> {
        let (name, value) = word.split_once('=').ok_or_else(|| BadRecipe::Word(word.into()))?;
        match name {
            "sabotage" => self.sabotage = sabotage(value)?,
            "keep" => {
                let words = value.split(',').filter(|word| !word.is_empty());
                let places: Result<Vec<usize>, BadRecipe> =
                    words.map(|word| Ok(number("keep", word, 1 << 20)? as usize)).collect();
                let mut places = places?;
                places.sort_unstable();
                places.dedup();
                self.keep = Some(places);
            }
            "chaos" => {
                let millis = value.strip_suffix("ms").unwrap_or(value);
                self.chaos = Some(Duration::from_millis(number("chaos", millis, 3_600_000)?));
            }
            "dice" => self.dice = Some(number("dice", value, u64::MAX)?),
            other => {
                let knob = Knob::ALL.into_iter().find(|knob| knob.name() == other);
                let knob = knob.ok_or_else(|| BadRecipe::Word(other.into()))?;
                self.knobs.insert(knob, number(knob.name(), value, knob.most())?);
            }
        }
        Ok(())
    }

    /// Parses a recipe. For a seed alone, the kind and the number of members are those given.
    ///
    /// # Errors
    /// Says what is wrong and what would be valid.
    pub fn read(text: &str, kind: Kind, nodes: Option<u64>) -> Result<Recipe, BadRecipe> {
        let mut words = text.split_whitespace();
        let head = words.next().ok_or_else(|| BadRecipe::Shape("nothing".into()))?;
        let parts: Vec<&str> = head.split('/').collect();
        let mut recipe = match parts.as_slice() {
            [seed] if seed.starts_with(|first: char| first.is_ascii_digit()) => {
                let seed = number("a seed", seed, u64::MAX)?;
                Recipe::new(kind, nodes.unwrap_or(kind.nodes()), seed)
            }
            [world, nodes, seed] if !parts.contains(&"") => {
                let kind = world.parse()?;
                let nodes = number("the number of members", nodes, u64::MAX)?;
                Recipe::new(kind, nodes, number("a seed", seed, u64::MAX)?)
            }
            _ => return Err(BadRecipe::Shape(head.into())),
        };
        if !NODES.contains(&recipe.nodes) {
            return Err(BadRecipe::Nodes(recipe.nodes));
        }
        words.try_for_each(|word| recipe.word(word))?;
        recipe.plan()?;
        Ok(recipe)
    }
}

fn number(what: &'static str, given: &str, most: u64) -> Result<u64, BadRecipe> {
    let read = given.parse().ok().filter(|number| *number <= most);
    read.ok_or_else(|| BadRecipe::Number { what, given: given.into(), most })
}

/// The deliberate bug with this name.
///
/// # Errors
/// When there is none. The error names all.
pub fn sabotage(name: &str) -> Result<Sabotage, BadRecipe> {
    let found = SABOTAGES.iter().find(|(known, _)| *known == name);
    found.map(|(_, sabotage)| *sabotage).ok_or_else(|| BadRecipe::Sabotage(name.into()))
}

impl FromStr for Recipe {
    type Err = BadRecipe;

    fn from_str(text: &str) -> Result<Recipe, BadRecipe> {
        Recipe::read(text, Kind::Raft, None)
    }
}

impl fmt::Display for Recipe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.kind.name(), self.nodes, self.seed)?;
        if self.sabotage != Sabotage::None {
            let named = SABOTAGES.iter().find(|(_, sabotage)| *sabotage == self.sabotage);
            write!(f, " sabotage={}", named.map_or("?", |(name, _)| name))?;
        }
        if let Some(keep) = &self.keep {
            let words: Vec<String> = keep.iter().map(ToString::to_string).collect();
            write!(f, " keep={}", words.join(","))?;
        }
        if let Some(chaos) = self.chaos {
            write!(f, " chaos={}ms", chaos.as_millis())?;
        }
        if let Some(dice) = self.dice {
            write!(f, " dice={dice}")?;
        }
        self.knobs.iter().try_for_each(|(knob, value)| write!(f, " {}={value}", knob.name()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read() {
        let text = "server/3/17 sabotage=skip-dedup keep=0,2 chaos=4200ms dice=9 loss=0 clients=2";
        let recipe: Recipe = text.parse().unwrap();
        assert_eq!(recipe.to_string(), text);
        assert_eq!(recipe.to_string().parse(), Ok(recipe.clone()));
        let (whole, plan) = (Plan::draw(17, 3, Sabotage::SkipDedup), recipe.plan().unwrap());
        assert_eq!(plan.schedule, [whole.schedule[0].clone(), whole.schedule[2].clone()]);
        assert_eq!((plan.clients, plan.rates.loss, plan.seed), (2, 0, 9));
        assert_eq!(plan.chaos, Duration::from_millis(4200));
        assert_eq!("5".parse(), Ok(Recipe::new(Kind::Raft, 5, 5)));
        assert_eq!("raft/5/5 keep=".parse::<Recipe>().unwrap().keep, Some(Vec::new()));
    }

    #[test]
    fn every_name_is_found_again() {
        for knob in Knob::ALL {
            let text = format!("raft/3/1 {}={}", knob.name(), knob.calm());
            let recipe: Recipe = text.parse().unwrap();
            assert_eq!(recipe.to_string(), text);
            assert_eq!(knob.of(&recipe.plan().unwrap()), Some(knob.calm()), "{text}");
        }
        for (name, known) in SABOTAGES {
            assert_eq!(sabotage(name), Ok(known));
        }
    }

    #[test]
    fn what_is_wrong_is_said_with_its_limit() {
        let said = |text: &str| text.parse::<Recipe>().unwrap_err().to_string();
        assert_eq!(said("raft/2/1"), "a world has 3 to 9 members, not 2");
        assert_eq!(said("raft/99/1"), "a world has 3 to 9 members, not 99");
        assert!(
            said("etcd/3/1")
                .starts_with("no world is called etcd: there are raft, server, members, ")
        );
        assert!(said("seventeen").starts_with("seventeen is no recipe"));
        assert!(said("/3/1").starts_with("/3/1 is no recipe"));
        assert_eq!(
            said("99999999999999999999"),
            "a seed is a number from 0 to 18446744073709551615, not 99999999999999999999"
        );
        assert_eq!(said("1 loss=2000000"), "loss is a number from 0 to 1000000, not 2000000");
        assert!(said("1 luck=2").starts_with("a recipe has no word luck"));
        assert!(said("1 keep=9999").contains("there is no number 9999"));
        assert!(said("1 sabotage=x").contains("release-early"));
    }
}
