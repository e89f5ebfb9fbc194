//! Finds the positions of selected events in the index, in either direction.
//!
//! Each stream, type and tag of a selection has a sorted list of positions. The search asks every list for its next position, and jumps
//! to the first position that could satisfy the selection (a leapfrog join). So the rarest tag of a query item determines the cost.

use crate::{Error, Event, Log, Selection, keys};
use bytes::Bytes;
use quorate_base::mutant;
use quorate_store::{EngineRead, KeyRange};
use std::collections::VecDeque;

/// Most index keys of one read of the store.
const MAX_CHUNK: usize = 256;

/// The index keys of an event.
pub(crate) fn keys_of(event: &Event, position: u64) -> impl Iterator<Item = Bytes> {
    let stream = (!event.stream.is_empty()).then_some((keys::BY_STREAM, &event.stream));
    let tags = event.tags.iter().map(|tag| (keys::BY_TAG, tag));
    let names = stream.into_iter().chain([(keys::BY_KIND, &event.kind)]).chain(tags);
    names.map(move |(table, name)| keys::indexed(table, name, position))
}

/// The index keys of one name from `low` to `high`, both included.
pub(crate) fn between(table: &str, name: &str, low: u64, high: u64) -> KeyRange {
    KeyRange { key: keys::indexed(table, name, low), end: keys::indexed(table, name, high + 1) }
}

/// The positions that a search has not passed yet.
#[derive(Clone, Copy)]
struct Span {
    low: u64,
    high: u64,
    backwards: bool,
}

impl Span {
    fn first(self) -> u64 {
        if self.backwards { self.high } else { self.low }
    }

    fn earlier(self, a: u64, b: u64) -> u64 {
        if self.backwards { a.max(b) } else { a.min(b) }
    }

    fn later(self, a: u64, b: u64) -> u64 {
        if self.backwards { a.min(b) } else { a.max(b) }
    }
}

/// The positions of one stream, type or tag.
struct List<'a> {
    table: &'static str,
    name: &'a str,
    /// The positions that were read from the store, in the order of the search.
    ahead: VecDeque<u64>,
    /// The store has no further positions.
    is_complete: bool,
    /// The size of the next read. It starts small, because a condition needs one position only.
    chunk: usize,
}

impl<'a> List<'a> {
    fn all(table: &'static str, names: &'a [String]) -> Vec<List<'a>> {
        let list = |name: &'a String| List {
            table,
            name,
            ahead: VecDeque::new(),
            is_complete: false,
            chunk: 2,
        };
        names.iter().map(list).collect()
    }

    /// The first position of the list within the span.
    fn seek<V: EngineRead>(&mut self, log: &Log<'_, V>, span: Span) -> Result<Option<u64>, Error> {
        while self.ahead.front().is_some_and(|next| !(span.low..=span.high).contains(next)) {
            self.ahead.pop_front();
        }
        if self.ahead.is_empty() && !self.is_complete {
            if span.backwards {
                self.fill_backwards(log, span)?;
            } else {
                self.is_complete = !self.fill(log, span.low, span.high)?;
            }
            self.chunk = (self.chunk * 4).min(MAX_CHUNK);
        }
        Ok(self.ahead.front().copied())
    }

    /// Reads the lowest positions from `low` to `high`. Returns whether there are more.
    fn fill<V: EngineRead>(
        &mut self,
        log: &Log<'_, V>,
        low: u64,
        high: u64,
    ) -> Result<bool, Error> {
        let page = log.page(&between(self.table, self.name, low, high), self.chunk)?;
        self.ahead.clear();
        for pair in &page.kvs {
            let position = keys::position_of(&pair.key)?;
            if !(low..=high).contains(&position) {
                return Err(keys::damaged(&pair.key));
            }
            self.ahead.push_back(position);
        }
        Ok(page.more)
    }

    /// Reads the highest positions of the span. The store reads only upwards, so this looks for a window at the end of the span that has
    /// some keys and not too many.
    fn fill_backwards<V: EngineRead>(&mut self, log: &Log<'_, V>, span: Span) -> Result<(), Error> {
        let (mut high, mut width) = (span.high, self.chunk as u64);
        while self.ahead.is_empty() && !self.is_complete {
            let low = high.saturating_sub(width - 1).max(span.low);
            if self.fill(log, low, high)? && !mutant!(STREAMS_867_BACKWARDS_SKIPS) {
                if low == high {
                    return Err(keys::damaged(&keys::indexed(self.table, self.name, low)));
                }
                self.ahead.clear();
                width = (high - low).div_ceil(2);
            } else {
                self.is_complete = low == span.low;
                (high, width) = (low - 1, width.saturating_mul(4));
            }
        }
        self.ahead.make_contiguous().reverse();
        Ok(())
    }
}

/// The first position within the span that one of the lists has. Without lists, every position counts.
fn seek_any<V: EngineRead>(
    lists: &mut [List<'_>],
    log: &Log<'_, V>,
    span: Span,
) -> Result<Option<u64>, Error> {
    let mut first = lists.is_empty().then_some(span.first());
    for list in lists {
        let found = list.seek(log, span)?;
        first = first.into_iter().chain(found).reduce(|a, b| span.earlier(a, b));
    }
    Ok(first)
}

/// The lists of one query item.
struct Item<'a> {
    kinds: Vec<List<'a>>,
    tags: Vec<List<'a>>,
}

impl Item<'_> {
    /// No event before the returned position matches the item.
    fn bound<V: EngineRead>(&mut self, log: &Log<'_, V>, span: Span) -> Result<Option<u64>, Error> {
        let mut bound = span.first();
        for lists in self.tags.chunks_mut(1).chain([&mut self.kinds[..]]) {
            let Some(found) = seek_any(lists, log, span)? else { return Ok(None) };
            bound = span.later(bound, found);
        }
        Ok(Some(bound))
    }
}

/// What a search has found.
pub(crate) enum Found {
    /// The next selected position. If the selection names nothing, retention may have removed its event.
    Position(u64),
    /// No further event is selected.
    End,
    /// The search has used up its steps.
    OutOfSteps,
}

/// A search for the selected positions within bounds.
pub(crate) struct Search<'a, V> {
    log: &'a Log<'a, V>,
    streams: Vec<List<'a>>,
    items: Vec<Item<'a>>,
    span: Span,
    /// The remaining work. A step costs one unit for each list.
    budget: usize,
    lists: usize,
}

impl<'a, V: EngineRead> Search<'a, V> {
    /// The work that one search may do.
    const BUDGET: usize = 100_000;

    /// Searches the positions above `after` and up to `until`.
    pub fn new(
        log: &'a Log<'a, V>,
        selection: &'a Selection,
        (after, until): (u64, u64),
        backwards: bool,
    ) -> Search<'a, V> {
        let item = |item: &'a crate::QueryItem| Item {
            kinds: List::all(keys::BY_KIND, &item.kinds),
            tags: List::all(keys::BY_TAG, &item.tags),
        };
        let mut items: Vec<_> = selection.query.iter().map(item).collect();
        if items.is_empty() {
            items.push(Item { kinds: Vec::new(), tags: Vec::new() });
        }
        let streams = List::all(keys::BY_STREAM, &selection.streams);
        let named: usize = items.iter().map(|item| item.kinds.len() + item.tags.len()).sum();
        let low = after.max(log.head.removed).saturating_add(1);
        let span = Span { low, high: until.min(log.head()), backwards };
        let lists = 1 + named + streams.len();
        Search { log, streams, items, span, budget: Self::BUDGET, lists }
    }

    /// The position that the search has passed last. A new search with this bound continues this one.
    pub fn passed(&self) -> u64 {
        if self.span.backwards { self.span.high + 1 } else { self.span.low - 1 }
    }

    /// Finds the next position and passes it.
    pub fn next(&mut self) -> Result<Found, Error> {
        while self.span.low <= self.span.high {
            let Some(budget) = self.budget.checked_sub(self.lists) else {
                return Ok(Found::OutOfSteps);
            };
            self.budget = budget;
            let Some(bound) = self.bound()? else { break };
            let is_match = bound == self.span.first();
            match self.span.backwards {
                true => self.span.high = bound - u64::from(is_match),
                false => self.span.low = bound + u64::from(is_match),
            }
            if is_match {
                return Ok(Found::Position(bound));
            }
        }
        Ok(Found::End)
    }

    /// No event before the returned position is selected. If it is the first position of the span, its event is selected.
    fn bound(&mut self) -> Result<Option<u64>, Error> {
        let (log, span) = (self.log, self.span);
        let Some(of_streams) = seek_any(&mut self.streams, log, span)? else { return Ok(None) };
        let mut of_items = None;
        for item in &mut self.items {
            let bound = item.bound(log, span)?;
            of_items = of_items.into_iter().chain(bound).reduce(|a, b| span.earlier(a, b));
        }
        Ok(of_items.map(|bound| span.later(bound, of_streams)))
    }
}
