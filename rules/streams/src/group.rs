//! Consumer groups: several consumers share the events of a selection, and each event is delivered until it is acknowledged.
//!
//! A group has a cursor, and lists of the events below the cursor that are not acknowledged: pending ones and parked ones. The checkpoint is
//! not stored. It is the position before the first event of these lists, so no operation can move it over a gap.
//!
//! A consumer is a lease. It has a key that is attached to that lease, so the key disappears when the lease ends. A pending event is free
//! if its consumer has no key, has released the event, or has let the deadline pass.

use crate::error::at_most;
use crate::read::PAGE_BYTES;
use crate::{Error, Log, MAX_EVENTS, Read, Record, Selection, check_name, keys};
use bytes::Bytes;
use prost::Message;
use quorate_base::mutant;
use quorate_store::{Draft, EngineRead, KeyRange};
use std::collections::{BTreeMap, BTreeSet};

/// A group takes no new events while it has this many pending events, and fails while it has this many parked events.
pub const MAX_OPEN: usize = 1_000;
/// Most groups of one page of [`list`].
const MAX_LISTED: usize = 100;
/// By how much the clock of the member that has set a deadline may have been ahead.
const CLOCKS_DIFFER_MS: u64 = 5_000;

/// The settings of a group.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Settings {
    /// The events of the group.
    #[prost(message, required, tag = "1")]
    pub selection: Selection,
    /// The group begins after this position.
    #[prost(uint64, tag = "2")]
    pub after: u64,
    /// An event is parked after this many deliveries.
    #[prost(uint32, tag = "3")]
    pub max_attempts: u32,
    /// How long a consumer keeps an event for itself.
    #[prost(uint64, tag = "4")]
    pub ack_timeout_ms: u64,
    /// Skip removed events instead of failing with [`Error::Removed`].
    #[prost(bool, tag = "5")]
    pub skip_removed: bool,
}

/// An event that waits for its acknowledgement. The default has no consumer.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
struct Pending {
    #[prost(int64, tag = "1")]
    lease: i64,
    #[prost(uint32, tag = "2")]
    attempts: u32,
    #[prost(uint64, tag = "3")]
    deadline_ms: u64,
}

/// The record of a group.
#[derive(Clone, PartialEq, Eq, Message)]
struct State {
    #[prost(message, required, tag = "1")]
    settings: Settings,
    #[prost(uint64, tag = "2")]
    cursor: u64,
    #[prost(btree_map = "uint64, message", tag = "3")]
    pending: BTreeMap<u64, Pending>,
}

/// The record of the parked events. It has a key of its own, because it is large and changes rarely.
#[derive(Clone, PartialEq, Eq, Message)]
struct Parked {
    #[prost(btree_map = "uint64, string", tag = "1")]
    reasons: BTreeMap<u64, String>,
}

/// A request of a consumer for events.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Receive {
    /// The lease of the consumer.
    pub lease: i64,
    /// Most events.
    pub limit: usize,
    /// The time, in milliseconds since 1970.
    pub now_ms: u64,
}

/// The answer to a [`Receive`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Received {
    /// The events by ascending position, each with the number of its deliveries.
    pub deliveries: Vec<(Record, u32)>,
    /// The group has more work at once: another request may find events.
    pub more: bool,
}

/// What happens to events of a group. Positions in another state than the field requires are ignored.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Settle {
    /// The lease of the consumer.
    pub lease: i64,
    /// Pending or parked events that need no further delivery.
    pub acknowledge: Vec<u64>,
    /// Events of this consumer that become free.
    pub release: Vec<u64>,
    /// Events of this consumer that are parked.
    pub park: Vec<u64>,
    /// Why the events are parked.
    pub reason: String,
    /// Parked events that become free.
    pub replay: Vec<u64>,
}

/// A consumer group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Group {
    name: String,
    state: State,
    parked: Parked,
}

/// Refuses an invalid name of a group. A slash would make the permissions of two groups overlap.
pub fn check_group_name(name: &str) -> Result<(), Error> {
    check_name("group name", name)?;
    match name.contains('/') {
        true => Err(Error::Invalid(format!("the group name {name:?} has a slash"))),
        false => Ok(()),
    }
}

/// One page of the names of the groups that sort after `after`, and whether more follow.
pub fn list<V: EngineRead>(log: &Log<'_, V>, after: &str) -> Result<(Vec<String>, bool), Error> {
    let page = log.page(&keys::names(keys::GROUP, "", Some(after)), MAX_LISTED)?;
    let names = page.kvs.iter().map(|pair| keys::name_of(keys::GROUP, &pair.key));
    Ok((names.collect::<Result<_, _>>()?, page.more))
}

impl Group {
    /// Creates a group, or returns the group if it exists with these settings.
    pub fn create<V: EngineRead>(
        draft: &mut Draft<'_>,
        log: &Log<'_, V>,
        name: &str,
        settings: &Settings,
    ) -> Result<Group, Error> {
        settings.selection.check()?;
        log.check_position(settings.after)?;
        match Group::load(draft, name) {
            Ok(group) if group.state.settings == *settings => Ok(group),
            Ok(_) => Err(Error::GroupExists { group: name.to_owned() }),
            Err(Error::NoGroup { .. }) => {
                if !mutant!(STREAMS_887_GROUP_BEGINS_AT_REMOVED_EVENTS) {
                    // A group whose first read fails could never deliver an event.
                    let Settings { selection, after, skip_removed, .. } = settings.clone();
                    log.read(&Read {
                        selection,
                        after,
                        limit: 1,
                        skip_removed,
                        ..Read::default()
                    })?;
                }
                let (settings, cursor) = (settings.clone(), settings.after);
                let state = State { settings, cursor, pending: BTreeMap::new() };
                let group = Group { name: name.to_owned(), state, parked: Parked::default() };
                group.store_state(draft);
                Ok(group)
            }
            Err(error) => Err(error),
        }
    }

    /// Reads a group. The commit of the draft depends on it.
    pub fn load(draft: &mut Draft<'_>, name: &str) -> Result<Group, Error> {
        check_group_name(name)?;
        let state = draft.get(keys::named(keys::GROUP, name))?;
        let state = keys::decode(&state.ok_or_else(|| Error::NoGroup { group: name.to_owned() })?)?;
        let parked = draft.get(keys::named(keys::PARKED, name))?;
        let parked = parked.as_ref().map(keys::decode).transpose()?.unwrap_or_default();
        Ok(Group { name: name.to_owned(), state, parked })
    }

    /// Deletes a group, even one with a damaged record. The keys of its consumers end with their leases.
    pub fn delete(draft: &mut Draft<'_>, name: &str) -> Result<(), Error> {
        check_group_name(name)?;
        let key = keys::named(keys::GROUP, name);
        draft.get(key.clone())?.ok_or_else(|| Error::NoGroup { group: name.to_owned() })?;
        for key in [key, keys::named(keys::PARKED, name), keys::group_access(name).key] {
            draft.delete(key);
        }
        Ok(())
    }

    /// The name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The settings.
    pub fn settings(&self) -> &Settings {
        &self.state.settings
    }

    /// The group has looked for events up to this position.
    pub fn cursor(&self) -> u64 {
        self.state.cursor
    }

    /// The number of events that wait for an acknowledgement and are not parked.
    pub fn pending(&self) -> usize {
        self.state.pending.len()
    }

    /// The positions of the parked events, with the reasons.
    pub fn parked(&self) -> &BTreeMap<u64, String> {
        &self.parked.reasons
    }

    /// The highest position up to which all events of the group are acknowledged.
    pub fn checkpoint(&self) -> u64 {
        let pending = match mutant!(STREAMS_880_CHECKPOINT_OVER_GAP) {
            true => self.state.pending.keys().next_back(),
            false => self.state.pending.keys().next(),
        };
        let parked = self.parked().keys().next().filter(|_| !mutant!(STREAMS_881_PARKING_ADVANCES));
        let first = pending.into_iter().chain(parked).min();
        first.map_or(self.state.cursor, |first| first.saturating_sub(1))
    }

    /// Keys of which at least one changes when an event becomes available, unless a deadline passes.
    pub fn watched_keys(&self) -> Vec<KeyRange> {
        let own = [KeyRange::single(keys::named(keys::GROUP, &self.name)), self.consumers()];
        [self.settings().selection.watched_keys(), own.into()].concat()
    }

    /// Gives events to a consumer: first its own unsettled events and the free ones, then new ones. Including the consumer's own events
    /// makes a lost answer harmless.
    pub fn receive<V: EngineRead>(
        &mut self,
        draft: &mut Draft<'_>,
        log: &Log<'_, V>,
        request: Receive,
    ) -> Result<Received, Error> {
        at_most("events", request.limit, MAX_EVENTS)?;
        if self.parked().len() >= MAX_OPEN {
            return Err(Error::TooManyParked { group: self.name.clone(), limit: MAX_OPEN });
        }
        let before = self.clone();
        let (mut records, bytes) = self.take_free(draft, log, request)?;
        let mut more = self.parked != before.parked;
        let room = (request.limit - records.len()).min(MAX_OPEN.saturating_sub(self.pending()));
        if room > 0 && bytes < PAGE_BYTES {
            let Settings { selection, skip_removed, .. } = self.settings().clone();
            let after = self.state.cursor;
            match log.read(&Read { selection, after, limit: room, skip_removed, ..Read::default() })
            {
                Ok(page) => {
                    (self.state.cursor, more) = (page.next, more || page.more);
                    records.extend(page.records);
                }
                // The pending events can still be handled.
                Err(Error::Removed { .. }) if more || !records.is_empty() => {}
                Err(error) => return Err(error),
            }
        }
        let deadline_ms = request.now_ms.saturating_add(self.settings().ack_timeout_ms);
        let deliver = |record: Record| {
            let pending = self.state.pending.entry(record.position).or_default();
            let attempts = pending.attempts.saturating_add(1);
            *pending = Pending { lease: request.lease, attempts, deadline_ms };
            (record, attempts)
        };
        let deliveries: Vec<_> = records.into_iter().map(deliver).collect();
        if !deliveries.is_empty() {
            // The store refuses this put if the lease has ended.
            draft.put(self.consumer(request.lease), Bytes::new(), request.lease);
        }
        self.store_changes(draft, &before);
        Ok(Received { deliveries, more })
    }

    /// Returns the pending events that the consumer may get, and their bytes. Parks those that cannot be delivered again.
    fn take_free<V: EngineRead>(
        &mut self,
        draft: &Draft<'_>,
        log: &Log<'_, V>,
        request: Receive,
    ) -> Result<(Vec<Record>, usize), Error> {
        let leases: BTreeSet<i64> = self.state.pending.values().map(|it| it.lease).collect();
        let mut others = BTreeSet::new();
        for lease in leases.into_iter().filter(|lease| ![0, request.lease].contains(lease)) {
            let is_alive = !draft.peek(&KeyRange::single(self.consumer(lease)))?.is_empty();
            if is_alive || mutant!(STREAMS_882_DEAD_CONSUMER_KEEPS_EVENTS) {
                others.insert(lease);
            }
        }
        let (mut records, mut bytes) = (Vec::new(), 0);
        for (position, pending) in self.state.pending.clone() {
            if records.len() >= request.limit || bytes >= PAGE_BYTES {
                break;
            }
            // A deadline that is further away than any new one comes from a clock that was fast.
            let left_ms = pending.deadline_ms.saturating_sub(request.now_ms);
            let most_ms = self.settings().ack_timeout_ms.saturating_add(CLOCKS_DIFFER_MS);
            let is_held = others.contains(&pending.lease) && (1..=most_ms).contains(&left_ms);
            if is_held && !mutant!(STREAMS_883_HELD_EVENT_DELIVERED) {
                continue;
            }
            match log.record(position)? {
                None => self.park(position, "retention has removed the event"),
                Some(_) if pending.attempts >= self.settings().max_attempts => {
                    let why = format!("no acknowledgement after {} deliveries", pending.attempts);
                    self.park(position, &why);
                }
                Some(record) => {
                    bytes += record.encoded_len();
                    records.push(record);
                }
            }
        }
        Ok((records, bytes))
    }

    /// Acknowledges, releases, parks and replays events, in this order.
    pub fn settle(&mut self, draft: &mut Draft<'_>, settle: &Settle) -> Result<(), Error> {
        let Settle { lease, acknowledge, release, park, reason, replay } = settle;
        let positions = acknowledge.len() + release.len() + park.len() + replay.len();
        at_most("positions", positions, 4 * MAX_OPEN)?;
        at_most("bytes of the reason", reason.len(), 255)?;
        let before = self.clone();
        for position in acknowledge {
            self.state.pending.remove(position);
            self.parked.reasons.remove(position);
        }
        // A consumer that has lost an event to another consumer must not take it away from that one.
        let is_own = |group: &Group, position| {
            let pending = group.state.pending.get(position);
            pending.is_some_and(|it| it.lease == *lease || mutant!(STREAMS_884_FORMER_HOLDER_PARKS))
        };
        for position in release {
            if is_own(self, position) {
                self.state.pending.entry(*position).and_modify(|pending| pending.lease = 0);
            }
        }
        for position in park {
            if is_own(self, position) {
                self.park(*position, reason);
            }
        }
        for position in replay {
            if self.parked.reasons.remove(position).is_some() {
                self.state.pending.insert(*position, Pending::default());
            }
        }
        self.store_changes(draft, &before);
        Ok(())
    }

    fn park(&mut self, position: u64, reason: &str) {
        self.state.pending.remove(&position);
        self.parked.reasons.insert(position, reason.to_owned());
    }

    fn consumers(&self) -> KeyRange {
        keys::group_access(&self.name)
    }

    fn consumer(&self, lease: i64) -> Bytes {
        [&self.consumers().key[..], format!("{lease:016x}").as_bytes()].concat().into()
    }

    fn store_changes(&self, draft: &mut Draft<'_>, before: &Group) {
        if self != before {
            self.store_state(draft);
        }
        if self.parked != before.parked {
            draft.put(keys::named(keys::PARKED, &self.name), keys::encode(&self.parked), 0);
        }
    }

    fn store_state(&self, draft: &mut Draft<'_>) {
        draft.put(keys::named(keys::GROUP, &self.name), keys::encode(&self.state), 0);
        // The key does not exist. Deleting it makes the store check the guards of the group.
        draft.delete(self.consumers().key);
    }
}
