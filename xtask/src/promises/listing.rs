//! What a build offers, as lines of text, and the rules that compare two builds.
//!
//! A line has the name of an item, a tab, and its facts with ` | ` between them. A later build keeps the promise if it has each
//! item with each fact. Two kinds of facts have rules of their own:
//!
//! - A fact that begins with `.` is a part, such as a field or a variant. An item with the fact `closed` must not gain parts.
//! - A fact that begins with `!` is something that users must supply, such as a required method or flag. It may go, but not come.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The fact of an item that must not gain parts.
pub const CLOSED: &str = "closed";

const BETWEEN: &str = " | ";

/// Items by their names, with their facts.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Listing(BTreeMap<String, BTreeSet<String>>);

impl Listing {
    /// Reads the text that [`fmt::Display`] writes.
    pub fn parse(text: &str) -> Listing {
        let mut listing = Listing::default();
        for line in text.lines() {
            let (name, facts) = line.split_once('\t').unwrap_or((line, ""));
            listing.add(name, facts.split(BETWEEN).filter(|fact| !fact.is_empty()));
        }
        listing
    }

    /// Adds an item, or more facts to an item.
    pub fn add(&mut self, name: &str, facts: impl IntoIterator<Item = impl Into<String>>) {
        self.0.entry(name.to_owned()).or_default().extend(facts.into_iter().map(Into::into));
    }

    /// The names of the items.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The facts of an item.
    pub fn facts(&self, name: &str) -> Option<&BTreeSet<String>> {
        self.0.get(name)
    }

    /// A sentence for each promise of this listing that `later` breaks.
    pub fn broken_by(&self, later: &Listing) -> Vec<String> {
        let mut broken = Vec::new();
        for (name, promised) in &self.0 {
            let Some(facts) = later.0.get(name) else {
                broken.push(format!("{name} is gone"));
                continue;
            };
            let is_demand = |fact: &&String| fact.starts_with('!');
            let lost = promised.difference(facts).filter(|fact| !is_demand(fact));
            let new = || facts.difference(promised);
            let parts = new().filter(|fact| fact.starts_with('.') && promised.contains(CLOSED));
            // A part with another type is reported as lost, and not as new too.
            let parts =
                parts.filter(|part| !promised.iter().any(|it| name_of(it) == name_of(part)));
            let changes = [
                ("lost", lost.map(String::as_str).collect::<Vec<_>>()),
                ("grew by", parts.map(|part| &name_of(part)[1..]).collect()),
                ("requires", new().filter(is_demand).map(|fact| &fact[1..]).collect()),
            ];
            for (change, facts) in changes.iter().filter(|(_, facts)| !facts.is_empty()) {
                broken.push(format!("{name} {change} {}", facts.join(BETWEEN)));
            }
        }
        broken
    }
}

/// The beginning of a fact: for a part, its name without its type.
fn name_of(fact: &str) -> &str {
    fact.split(['(', ' ', ':']).next().unwrap_or(fact)
}

impl fmt::Display for Listing {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, facts) in &self.0 {
            let facts: Vec<&str> = facts.iter().map(String::as_str).collect();
            let gap = if facts.is_empty() { "" } else { "\t" };
            writeln!(formatter, "{name}{gap}{}", facts.join(BETWEEN))?;
        }
        Ok(())
    }
}
