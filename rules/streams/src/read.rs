//! Reads pages of events. A subscription is a sequence of such reads, each after the position where the last one ended.

use crate::index::{Found, Search, between};
use crate::{Error, Log, MAX_EVENTS, QueryItem, Record, Selection, keys};
use prost::Message;
use quorate_base::mutant;
use quorate_store::EngineRead;

/// A page ends when it has this many bytes.
pub(crate) const PAGE_BYTES: usize = 1 << 20;

/// Which events to read. All bounds are exclusive, and 0 is no bound.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Read {
    /// The events.
    pub selection: Selection,
    /// Only positions above this one.
    pub after: u64,
    /// Only positions below this one.
    pub before: u64,
    /// Only versions above this one. The selection must name one stream.
    pub after_version: u64,
    /// Only versions below this one. The selection must name one stream.
    pub before_version: u64,
    /// The newest event comes first.
    pub backwards: bool,
    /// Most events; 0 means [`MAX_EVENTS`].
    pub limit: usize,
    /// Skip removed events instead of failing with [`Error::Removed`].
    pub skip_removed: bool,
}

/// The result of a read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Page {
    /// The events.
    pub records: Vec<Record>,
    /// Another page follows.
    pub more: bool,
    /// The `after` of the next page, or its `before` when reading backwards.
    pub next: u64,
}

impl<V: EngineRead> Log<'_, V> {
    /// Reads one page. The work and the size of a page are bounded.
    ///
    /// # Errors
    /// [`Error::Removed`] if the reader would miss events. A reader that names streams gets it for the events of these streams. Other
    /// readers get it for the retention of the whole log only. A backward reader gets it when it reaches the removed events.
    pub fn read(&self, read: &Read) -> Result<Page, Error> {
        read.selection.check()?;
        let (after, until) = self.bounds(read)?;
        let removed = if read.skip_removed { 0 } else { self.removed(&read.selection, after)? };
        let misses = after < removed.min(until) && !mutant!(STREAMS_868_REMOVAL_IS_SILENT);
        if misses && (!read.backwards || until <= removed) {
            return Err(Error::Removed { position: removed });
        }
        let floor = after.max(removed);
        let mut search = Search::new(self, &read.selection, (floor, until), read.backwards);
        let limit = if read.limit == 0 { MAX_EVENTS } else { read.limit.min(MAX_EVENTS) };
        let (mut records, mut bytes) = (Vec::new(), 0);
        loop {
            let passed = search.passed();
            match search.next()? {
                Found::Position(position) if records.len() >= limit || bytes >= PAGE_BYTES => {
                    let next = if mutant!(STREAMS_869_PAGE_SKIPS_ONE) { position } else { passed };
                    return Ok(Page { records, more: true, next });
                }
                Found::Position(position) => {
                    let record = self.record(position)?;
                    if record.is_none() && !read.skip_removed && self.is_lost(read, position) {
                        return match records.is_empty() {
                            true => Err(Error::Removed { position }),
                            false => Ok(Page { records, more: true, next: passed }),
                        };
                    }
                    bytes += record.as_ref().map_or(0, Message::encoded_len);
                    records.extend(record);
                }
                Found::OutOfSteps => {
                    return Ok(Page { records, more: true, next: search.passed() });
                }
                Found::End if read.backwards => {
                    return Ok(Page { records, more: misses, next: floor.saturating_add(1) });
                }
                // A member that lags behind the reader must not move the reader back.
                Found::End if mutant!(STREAMS_870_STALE_MEMBER_REWINDS) => {
                    return Ok(Page { records, more: false, next: until });
                }
                Found::End => return Ok(Page { records, more: false, next: until.max(after) }),
            }
        }
    }

    /// True if no retention can have removed the event that a search has found. Retention removes an event together with its index.
    fn is_lost(&self, Read { selection, .. }: &Read, position: u64) -> bool {
        let has_names = |item: &QueryItem| !item.kinds.is_empty() || !item.tags.is_empty();
        let is_queried = !selection.query.is_empty() && selection.query.iter().all(has_names);
        is_queried || !selection.streams.is_empty() || position > self.head.highest_removed
    }

    /// The highest position up to which a reader of this selection is told about removed events.
    fn removed(&self, selection: &Selection, after: u64) -> Result<u64, Error> {
        if selection.streams.is_empty() {
            return Ok(self.head.removed);
        }
        // Any stream may have had lost events. A reader from the beginning must still be able to read a new stream.
        let lost = self.head.lost;
        selection.streams.iter().try_fold(0, |most, name| {
            let stream = self.stream(name)?;
            let misses_lost = after > 0 || (1..=lost).contains(&stream.position);
            Ok(stream.removed_position.max(most).max(if misses_lost { lost } else { 0 }))
        })
    }

    /// The bounds of a read as positions: the lower one exclusive, the upper one inclusive.
    fn bounds(&self, read: &Read) -> Result<(u64, u64), Error> {
        let until = read.before.checked_sub(1).unwrap_or(u64::MAX).min(self.head());
        if read.after_version == 0 && read.before_version == 0 {
            return Ok((read.after, until));
        }
        let [stream] = &read.selection.streams[..] else {
            let count = read.selection.streams.len();
            let why = format!("a bound on versions needs exactly one stream, not {count}");
            return Err(Error::Invalid(why));
        };
        let last_version = read.before_version.checked_sub(1).unwrap_or(u64::MAX);
        if last_version <= read.after_version {
            return Ok((read.after.max(until), until));
        }
        let removed = self.stream(stream)?.removed_version;
        // Removed versions have no known positions. These bounds include the last removed event, so that the reader is told.
        let after = match read.after_version < removed {
            true => 0,
            false => self.position_at(stream, read.after_version)?,
        };
        Ok((read.after.max(after), until.min(self.position_at(stream, last_version)?)))
    }

    /// The position of a version, by binary search in the index. Versions outside of the kept ones have the position of the last removed
    /// event, or of the last event.
    fn position_at(&self, stream: &str, version: u64) -> Result<u64, Error> {
        let state = self.stream(stream)?;
        if version >= state.version {
            return Ok(state.position);
        } else if version <= state.removed_version {
            return Ok(state.removed_position);
        }
        let (mut low, mut high) = (state.removed_position + 1, state.position);
        while low <= high {
            let middle = low.midpoint(high);
            let page = self.page(&between(keys::BY_STREAM, stream, middle, high), 1)?;
            let entry = |pair| Ok::<_, Error>((keys::decode::<u64>(pair)?, &pair.key));
            match page.kvs.first().map(entry).transpose()? {
                Some((found, key)) if found == version => {
                    return Ok(keys::position_of(key)?.min(high));
                }
                Some((found, _)) if found < version => low = middle + 1,
                Some(_) | None => high = middle - 1,
            }
        }
        Err(keys::damaged(&keys::named(keys::STREAM, stream)))
    }
}
