//! Reads the JSON body of a request. As in Consul, the name of a field matches in any case and with underscores, and `null`
//! means that the field is absent.

use crate::error::{Error, Result, quoted};
use crate::shapes::Shape;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::time::Duration;

/// Parses a body. An empty body is an empty object.
pub fn parse(body: &[u8]) -> Result<Value> {
    if body.trim_ascii().is_empty() {
        return Ok(Value::Object(Map::new()));
    }
    serde_json::from_slice(body)
        .map_err(|error| Error::invalid(format!("the body is not valid JSON: {error}")))
}

/// Parses a duration in Go's notation. `name` names it in the error.
pub fn duration(name: &str, text: &str) -> Result<Duration> {
    quorate_flags::value::duration(text).ok_or_else(|| {
        let text = quoted(text);
        Error::invalid(format!(
            "{name} has the invalid duration {text}: expected 10s, 1m30s or alike"
        ))
    })
}

/// A JSON object of a request.
#[derive(Clone, Copy, Debug)]
pub struct Fields<'a>(&'a Map<String, Value>);

impl<'a> Fields<'a> {
    /// Checks that a value is an object. `name` names it in the error.
    pub fn of(name: &str, value: &'a Value) -> Result<Fields<'a>> {
        value.as_object().map(Fields).ok_or_else(|| wrong(name, value, "an object"))
    }

    /// True if every field is `null` or empty text.
    pub fn is_empty(self) -> bool {
        self.0.values().all(|value| value.is_null() || value == "")
    }

    /// A field of any type.
    pub fn get(self, name: &str) -> Option<&'a Value> {
        let is_given = |(key, value): &(&String, &Value)| is_named(key, name) && !value.is_null();
        self.0.iter().find(is_given).map(|(_, value)| value)
    }

    /// Refuses a field that no version of Consul has at this place, here or in the objects inside.
    pub(crate) fn check(self, shape: &Shape) -> Result<()> {
        for (key, value) in self.0.iter().filter(|(_, value)| !value.is_null()) {
            let Some((name, inner)) = shape.inner.iter().find(|(name, _)| is_named(key, name))
            else {
                if shape.names.split_whitespace().any(|name| is_named(key, name)) {
                    continue;
                }
                let (key, what) = (quoted(key), shape.what);
                let all =
                    shape.inner.iter().map(|(name, _)| *name).chain(shape.names.split_whitespace());
                let all = all.collect::<Vec<_>>().join(", ");
                return Err(Error::invalid(format!(
                    "{what} has the unknown field {key}: expected one of {all}"
                )));
            };
            let objects = match value {
                Value::Array(list) => list.iter().collect(),
                Value::Object(by_purpose) if *name == "TaggedAddresses" => {
                    by_purpose.values().collect()
                }
                one => vec![one],
            };
            objects
                .into_iter()
                .filter_map(Value::as_object)
                .try_for_each(|it| Fields(it).check(inner))?;
        }
        Ok(())
    }

    /// A field of a known type, or the default value of the type.
    pub fn read<T: DeserializeOwned + Default>(self, name: &str) -> Result<T> {
        let Some(value) = self.get(name) else { return Ok(T::default()) };
        T::deserialize(value).map_err(|error| {
            let error = error.to_string();
            let expected = error.rsplit_once("expected ").map_or(&*error, |(_, what)| what);
            wrong(name, value, in_json_terms(expected))
        })
    }

    /// A text field; empty if it is absent.
    pub fn text(self, name: &str) -> Result<String> {
        self.read(name)
    }

    /// A text field that must not be empty.
    pub fn required(self, name: &str) -> Result<String> {
        let text = Some(self.text(name)?).filter(|text| !text.is_empty());
        text.ok_or_else(|| Error::invalid(format!("the field {name} is missing")))
    }

    /// A duration, as text or in nanoseconds.
    pub fn duration(self, name: &str) -> Result<Option<Duration>> {
        match self.get(name) {
            None => Ok(None),
            Some(Value::String(text)) if text.is_empty() => Ok(None),
            Some(Value::String(text)) => duration(name, text).map(Some),
            Some(_) => self.read(name).map(|nanos| Some(Duration::from_nanos(nanos))),
        }
    }

    /// A field that is an object.
    pub fn object(self, name: &str) -> Result<Option<Fields<'a>>> {
        self.get(name).map(|value| Fields::of(name, value)).transpose()
    }

    /// A field that is a list of objects.
    pub fn objects(self, name: &str) -> Result<Vec<Fields<'a>>> {
        let Some(value) = self.get(name) else { return Ok(Vec::new()) };
        let list = value.as_array().ok_or_else(|| wrong(name, value, "a list"))?;
        list.iter().map(|value| Fields::of(name, value)).collect()
    }
}

fn is_named(key: &str, name: &str) -> bool {
    let lower = |byte: u8| byte.to_ascii_lowercase();
    key.bytes().filter(|byte| *byte != b'_').map(lower).eq(name.bytes().map(lower))
}

fn wrong(name: &str, value: &Value, expected: &str) -> Error {
    let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    Error::invalid(format!("{name} is {}: expected {expected}", quoted(&value)))
}

/// Replaces the parser's name of a type by what a client must send.
fn in_json_terms(expected: &str) -> &str {
    match expected {
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" => "a whole number from 0 to 18446744073709551615",
        "a sequence" => "a list",
        "a map" => "an object",
        other => other,
    }
}
