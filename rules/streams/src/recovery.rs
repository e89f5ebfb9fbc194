//! Computes the head of a log whose records were damaged or deleted by hand.
//!
//! The recovered head never has a lower position than the log had, so no position names two events. If the events are gone, the head says
//! that they were removed, so readers that have missed them get an error.

use crate::log::{Head, MAX_POSITION, Stream};
use crate::{Error, Log, keys};
use quorate_store::{EngineRead, KeyRange, KeyValue, Range, ReadError, SortOrder, View};

/// Most versions of the head that are tried, and most keys that are read to find one event among foreign keys.
const TRIES: usize = 16;

/// No transaction appends this many events: it would exceed the largest request.
const EVENTS_PER_REVISION: u64 = 1 << 15;

impl<'a, V: EngineRead> Log<'a, V> {
    /// Opens a log as [`Log::open`] does, but also if its head is damaged, deleted or behind the events, or if the events were deleted.
    /// The next transaction of the log stores the recovered head.
    pub fn recover(view: &'a View<V>) -> Result<Log<'a, V>, Error> {
        let mut log = Log { view, head: Head::default(), head_revision: 0, is_recovered: false };
        let Some(pair) = log.pair(keys::head())? else {
            log.head = log.head_of_records(0)?;
            log.is_recovered = log.head != Head::default();
            return Ok(log);
        };
        log.head = match log.newest_valid_head(&pair)? {
            Some(head) => head,
            None if pair.version == 1 => log.head_of_records(0)?,
            None => {
                let above_all =
                    pair.mod_revision.unsigned_abs().saturating_mul(EVENTS_PER_REVISION);
                log.head_of_records(above_all.min(MAX_POSITION))?
            }
        };
        log.is_recovered = Head::read(&pair) != Ok(log.head);
        log.head_revision = pair.mod_revision;
        Ok(log)
    }

    /// The newest version of the head that no event lies beyond. Nothing was appended since, because an append writes a valid head.
    fn newest_valid_head(&self, newest: &KeyValue) -> Result<Option<Head>, Error> {
        let mut pair = newest.clone();
        for _ in 0..TRIES {
            if let Ok(head) = Head::read(&pair) {
                match self.events_from(head.position, 2)?.pop() {
                    None => return self.without_last_event(head).map(Some),
                    Some(last) if last == head.position => return Ok(Some(head)),
                    Some(_) => {}
                }
            }
            let earlier =
                self.view.page(&KeyRange::single(keys::head()), pair.mod_revision - 1, 1, 0);
            pair = match earlier.map(|mut page| page.kvs.pop()) {
                Ok(Some(earlier)) => earlier,
                Ok(None) | Err(ReadError::Store(_)) => break,
                Err(error @ ReadError::Engine(_)) => return Err(error.into()),
            };
        }
        Ok(None)
    }

    /// The head of a log that lacks its last event. If retention does not explain that and no event is left, all events count as lost.
    fn without_last_event(&self, head: Head) -> Result<Head, Error> {
        // The retention of a stream leaves the record of that stream.
        let has_streams = || self.page(&keys::names(keys::STREAM, "", None), 0).map(|it| it.more);
        let is_explained = head.removed == head.position
            || head.highest_removed == head.position && has_streams()?;
        if is_explained || !self.events_from(0, TRIES)?.is_empty() {
            return Ok(head);
        }
        Ok(Head { time_ms: head.time_ms, ..Head::all_lost(head.position) })
    }

    /// The head by the events and the streams. Without any event they may not tell the last position, so it is at least `fallback`.
    fn head_of_records(&self, fallback: u64) -> Result<Head, Error> {
        let (mut position, mut highest_removed) = (0, 0);
        let mut rest = keys::names(keys::STREAM, "", None);
        loop {
            let page = self.page(&rest, usize::MAX)?;
            let streams = page.kvs.iter().filter_map(|pair| keys::decode::<Stream>(pair).ok());
            for stream in streams.filter(|stream| stream.position <= MAX_POSITION) {
                position = stream.position.max(position);
                highest_removed = stream.removed_position.min(stream.position).max(highest_removed);
            }
            let Some(last) = page.kvs.last().filter(|_| page.more) else { break };
            rest.key = [&last.key[..], &[0]].concat().into();
        }
        let (range, order) = (events(0), SortOrder::Descend);
        let newest =
            Range { range, order, limit: TRIES as i64, keys_only: true, ..Range::default() };
        let last = self.view.range(&newest)?.kvs.iter().find_map(position_of);
        let Some(last) = last else { return Ok(Head::all_lost(position.max(fallback))) };
        let removed =
            self.events_from(0, TRIES)?.first().map_or(0, |first| first.saturating_sub(1));
        let (position, highest_removed) = (position.max(last), highest_removed.max(removed));
        Ok(Head { position, removed, highest_removed, ..Head::default() })
    }

    /// The positions of the events among the first keys from a position on.
    fn events_from(&self, position: u64, keys: usize) -> Result<Vec<u64>, Error> {
        let page = self.view.page(&events(position), 0, keys, usize::MAX)?;
        Ok(page.kvs.iter().filter_map(position_of).collect())
    }
}

impl Head {
    fn all_lost(position: u64) -> Head {
        Head { position, time_ms: 0, removed: position, highest_removed: position, lost: position }
    }
}

/// The keys of the events from a position on.
fn events(from: u64) -> KeyRange {
    let key = keys::numbered(keys::EVENT, from);
    KeyRange { key, end: keys::numbered(keys::EVENT, MAX_POSITION + 1) }
}

/// The position of an event; `None` for a foreign key.
fn position_of(pair: &KeyValue) -> Option<u64> {
    let position = keys::position_of(&pair.key).ok()?;
    (pair.key == keys::numbered(keys::EVENT, position)).then_some(position)
}
