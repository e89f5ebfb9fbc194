//! The stored records of an app, and their keys.

use crate::error::Error;
use quorate_base::{Dice, mutant};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The prefix of all apps.
pub(crate) const ROOT: &str = "/quorate/config/";

/// The version of the format of the records.
const FORMAT: u32 = 1;

/// The values of an app by their keys.
pub type Values = BTreeMap<String, String>;

/// The prefix of all records of an app.
pub fn prefix(app: &str) -> String {
    format!("{ROOT}{app}/")
}

/// The key that every change of an app writes.
pub fn head_key(app: &str) -> String {
    format!("{ROOT}{app}/head")
}

pub(crate) fn version_key(app: &str, number: u64) -> String {
    format!("{ROOT}{app}/versions/{number:010}")
}

/// The range of versions of an app. After the app was deleted, `oldest` is above `newest`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Head {
    pub oldest: u64,
    pub newest: u64,
    /// The secret keys, each with the last version that has it. A key is forgotten when no stored version has it.
    pub secrets: BTreeMap<String, u64>,
}

impl Head {
    /// The head of an app without versions, whose next version follows `newest`.
    pub fn empty(newest: u64) -> Head {
        Head { oldest: newest + 1, newest, secrets: BTreeMap::new() }
    }

    /// The newest version; 0 if the app does not exist.
    pub fn current(&self) -> u64 {
        if self.oldest <= self.newest { self.newest } else { 0 }
    }

    pub fn decode(key: &str, bytes: &[u8]) -> Result<Head, Error> {
        let head: Head = decode(key, bytes)?;
        let is_sound = head.newest < u64::MAX / 2
            && head.oldest > 0
            && (head.newest + 1).checked_sub(head.oldest).is_some_and(|n| n <= crate::MAX_VERSIONS);
        if is_sound { Ok(head) } else { Err(Error::Damaged(key.to_owned())) }
    }
}

/// What created a version.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// Keys or the schema changed for all instances.
    #[default]
    Set,
    /// The values of an earlier version returned.
    Rollback,
    /// A staged release began.
    Stage,
    /// The audience of the release grew.
    Widen,
    /// All instances got the staged values.
    Promote,
    /// The staged values were dropped.
    Abort,
}

/// The whole state of an app after one change, with the author of the change.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Version {
    /// What created the version.
    pub kind: Kind,
    /// Who created the version.
    pub author: String,
    /// When, in milliseconds since 1970.
    pub time_ms: u64,
    /// The author's reason.
    pub comment: String,
    /// The values for all instances outside of a staged release.
    pub values: Values,
    /// The JSON Schema; empty if there is none.
    pub schema: String,
    /// The staged release.
    pub release: Option<Release>,
}

/// Changes that only some instances get.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Release {
    /// The staged values; `None` removes the key.
    pub changes: BTreeMap<String, Option<String>>,
    /// The instances that get the changes.
    pub audience: Audience,
}

/// The instances that get a staged release.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Audience {
    /// Instances by name.
    pub instances: BTreeSet<String>,
    /// A percentage of all named instances.
    pub percent: u32,
}

impl Audience {
    /// Whether an instance of an app is in the audience. A hash of both names gives each instance a fixed number below 100,
    /// so a larger percentage only adds instances. The hash is a part of the format: all members must agree on it.
    pub fn includes(&self, app: &str, instance: &str) -> bool {
        let bytes = app.bytes().chain([b'/']).chain(instance.bytes());
        let fnv = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        let mut hash = bytes.fold(0xcbf2_9ce4_8422_2325, fnv);
        if mutant!(CONFIG_857_WIDENING_RESHUFFLES) {
            hash ^= u64::from(self.percent);
        }
        let is_drawn = Dice::new(hash).next_u64() % 100 < u64::from(self.percent);
        !instance.is_empty() && (is_drawn || self.instances.contains(instance))
    }
}

impl Version {
    /// The values for the audience of the release; without a release, those for all instances.
    pub fn staged_values(&self) -> Values {
        let changes = self.release.iter().flat_map(|release| &release.changes);
        overlay(self.values.clone(), changes)
    }
}

/// Sets and removes keys.
pub(crate) fn overlay<'a>(
    mut values: Values,
    changes: impl IntoIterator<Item = (&'a String, &'a Option<String>)>,
) -> Values {
    for (key, value) in changes {
        match value {
            Some(value) => values.insert(key.clone(), value.clone()),
            None => values.remove(key),
        };
    }
    values
}

#[derive(Serialize, Deserialize)]
struct Stored<T> {
    format: u32,
    #[serde(flatten)]
    record: T,
}

pub(crate) fn encode(record: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(&Stored { format: FORMAT, record }).expect("the keys of all maps are text")
}

pub(crate) fn decode<T: DeserializeOwned>(key: &str, bytes: &[u8]) -> Result<T, Error> {
    match serde_json::from_slice(bytes) {
        Ok(Stored { format: FORMAT, record }) => Ok(record),
        // The parser's message is dropped, because it may quote a secret.
        Ok(_) | Err(_) => Err(Error::Damaged(key.to_owned())),
    }
}
