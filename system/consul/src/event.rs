//! User events. The newest [`KEPT`] events are stored, each under its number.
//!
//! Consul's clients compute the index of the list from the id of its last event, as the exclusive or of the id's halves. An
//! id is chosen so that this gives the number of the event. So the index only rises.

use crate::error::{Error, Result};
use crate::filter::pattern;
use crate::keys::{self, EVENT, FORMAT, Found};
use crate::query::Query;
use base64::prelude::{BASE64_STANDARD, Engine};
use quorate_store::{Draft, KeyRange};
use serde::{Deserialize, Serialize};

/// How many events are stored, as in Consul.
pub const KEPT: i64 = 256;

/// The most bytes of an event's name, payload and filters together.
const MAX_BYTES: usize = 4096;

/// The key whose version counts the events.
const COUNTER: &str = "/quorate/consul/events";

/// An event, as it is stored and as clients see it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Event {
    #[serde(rename = "ID")]
    id: String,
    name: String,
    payload: Option<String>,
    node_filter: String,
    service_filter: String,
    tag_filter: String,
    version: u8,
    #[serde(rename = "LTime")]
    number: i64,
}

impl Event {
    /// Whether the event is for a node that has these services with their tags.
    pub fn concerns(&self, node: &str, services: &[(&str, &[String])]) -> bool {
        let [is_node, is_service, is_tag] =
            [&self.node_filter, &self.service_filter, &self.tag_filter].map(|filter| {
                let compiled = (!filter.is_empty()).then(|| pattern(filter));
                move |text: &str| {
                    compiled.iter().all(|it| it.as_ref().is_ok_and(|it| it.is_match(text)))
                }
            });
        let has_service = |(service, tags): &(&str, &[String])| {
            is_service(service)
                && (self.tag_filter.is_empty() || tags.iter().any(|tag| is_tag(tag)))
        };
        is_node(node) && (self.service_filter.is_empty() || services.iter().any(has_service))
    }
}

fn key(number: i64) -> String {
    format!("{EVENT}{number:016x}")
}

/// Stores an event, and deletes the oldest one if the list is full. `random` is one half of the id.
pub fn fire(
    draft: &mut Draft<'_>,
    name: &str,
    query: &Query,
    payload: &[u8],
    random: u64,
) -> Result<Event> {
    let filters = ["node", "service", "tag"].map(|name| query.text(name).to_owned());
    let bytes = name.len() + payload.len() + filters.iter().map(String::len).sum::<usize>();
    if bytes > MAX_BYTES {
        return Err(Error::too_large("the event, in bytes,", bytes, MAX_BYTES));
    }
    filters.iter().try_for_each(|filter| pattern(filter).map(drop))?;
    let [node_filter, service_filter, tag_filter] = filters;
    if name.is_empty() {
        return Err(Error::invalid("the name of the event is missing"));
    }
    if service_filter.is_empty() && !tag_filter.is_empty() {
        return Err(Error::invalid("the parameter tag needs the parameter service"));
    }
    // The empty list has the index 1, so the first event has the number 2.
    let number = draft.get(COUNTER)?.map_or(0, |counter| counter.version) + 2;
    let event = Event {
        id: keys::uuid(u128::from(random) << 64 | u128::from(random ^ number as u64)),
        name: name.to_owned(),
        payload: (!payload.is_empty()).then(|| BASE64_STANDARD.encode(payload)),
        node_filter,
        service_filter,
        tag_filter,
        version: 1,
        number,
    };
    draft.put(COUNTER, vec![FORMAT], 0);
    draft.put(key(number), keys::encode(&event), 0);
    if number > KEPT {
        draft.delete(key(number - KEPT));
    }
    Ok(event)
}

/// The wanted events, oldest first. An empty `name` selects all names.
pub fn list(
    draft: &Draft<'_>,
    name: &str,
    is_wanted: impl Fn(&Event) -> bool,
) -> Result<Found<Vec<Event>>> {
    let pairs = draft.peek(&KeyRange::prefix(EVENT))?;
    let mut value: Vec<Event> = pairs.iter().filter_map(|pair| keys::decode(&pair.value)).collect();
    let last_deleted = value.first().map_or(1, |oldest| oldest.number.saturating_sub(1).max(1));
    value.retain(|event| (name.is_empty() || event.name == name) && is_wanted(event));
    let index = value.last().map_or(last_deleted, |event| event.number);
    Ok((value, index))
}
