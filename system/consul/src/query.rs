//! The parameters in the URL of a request.

use crate::error::{Error, Result, quoted};
use crate::fields::duration;
use std::time::Duration;

/// How long a blocking query waits if it has no parameter `wait`.
const DEFAULT_WAIT: Duration = Duration::from_secs(300);

/// The longest wait of a blocking query. A longer `wait` is shortened.
const MAX_WAIT: Duration = Duration::from_secs(600);

/// The decoded parameters, in their order.
#[derive(Clone, Default, Debug)]
pub struct Query(Vec<(String, String)>);

impl Query {
    /// Decodes the part of a URL after `?`.
    pub fn parse(text: &str) -> Query {
        Query(url::form_urlencoded::parse(text.as_bytes()).into_owned().collect())
    }

    /// All values of a parameter.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The first value of a parameter.
    pub fn get<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.all(name).next()
    }

    /// The first value of a parameter; empty if the parameter is absent.
    pub fn text<'a>(&'a self, name: &'a str) -> &'a str {
        self.get(name).unwrap_or_default()
    }

    /// Whether a parameter is present, with any value.
    pub fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// A boolean parameter. Without a value it is true.
    pub fn flag(&self, name: &str) -> Result<bool> {
        match self.get(name).map(str::to_ascii_lowercase).as_deref() {
            None | Some("0" | "f" | "false") => Ok(false),
            Some("" | "1" | "t" | "true") => Ok(true),
            Some(other) => Err(wrong(name, other, "true or false")),
        }
    }

    /// A parameter that is a whole number.
    pub fn number(&self, name: &str) -> Result<Option<u64>> {
        let parse = |text: &str| text.parse().map_err(|_| wrong(name, text, "a whole number"));
        self.get(name).map(parse).transpose()
    }

    /// The index after which a blocking query wants a change; 0 if the request does not block.
    pub fn index(&self) -> Result<i64> {
        let index = if self.text("index").is_empty() { None } else { self.number("index")? };
        Ok(i64::try_from(index.unwrap_or(0)).unwrap_or(i64::MAX))
    }

    /// How long a blocking query waits.
    pub fn wait(&self) -> Result<Duration> {
        let wait = match self.text("wait") {
            "" => Duration::ZERO,
            text => duration("wait", text)?,
        };
        Ok(if wait.is_zero() { DEFAULT_WAIT } else { wait.min(MAX_WAIT) })
    }

    /// Whether the member may answer from its own state without asking the leader.
    pub fn is_stale(&self) -> Result<bool> {
        let is_stale = self.has("stale") || self.has("cached");
        if is_stale && self.has("consistent") {
            return Err(Error::invalid("?consistent cannot be combined with ?stale or ?cached"));
        }
        Ok(is_stale)
    }

    /// The parameters that determine the result of a read.
    pub fn selection(&self) -> Vec<&(String, String)> {
        let others = ["index", "wait", "hash", "token", "stale", "consistent", "cached"];
        self.0.iter().filter(|(name, _)| !others.contains(&name.as_str())).collect()
    }
}

fn wrong(name: &str, value: &str, expected: &str) -> Error {
    Error::invalid(format!("the parameter {name} is {}: expected {expected}", quoted(value)))
}
