//! Reads a range in pages, in the order of keys.
//!
//! The bytes of a page are limited as well as its pairs, so reading a range of any size takes the
//! memory of one page, however large the values are. A page does not count the keys after it; a
//! caller that needs their number asks for a count.

use crate::engine::EngineRead;
use crate::history::Version;
use crate::reader::{ReadError, Reader};
use crate::view::View;
use crate::{EngineError, KeyRange, KeyValue};

/// Consecutive pairs of a range, ascending.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Page {
    /// The pairs.
    pub kvs: Vec<KeyValue>,
    /// Bytes of their keys and values.
    pub bytes: usize,
    /// True when the range has more pairs.
    pub more: bool,
}

impl<V: EngineRead> View<V> {
    /// The first pairs of a range at a revision (0 or less is the newest): up to `limit` pairs, and
    /// no more after `max_bytes`. If there are pairs and `limit` is not 0, at least one is
    /// returned.
    ///
    /// # Errors
    /// When the revision is compacted or in the future, or the engine fails.
    pub fn page(
        &self,
        range: &KeyRange,
        revision: i64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<Page, ReadError> {
        let reader = self.reader();
        reader.check_revision(revision)?;
        Ok(reader.page(range, revision, limit, max_bytes)?)
    }
}

impl<R: EngineRead> Reader<'_, R> {
    fn page(
        &self,
        range: &KeyRange,
        revision: i64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<Page, EngineError> {
        if range.is_single() {
            let found = self.one(&range.key, revision)?;
            return fill(found.into_iter().map(Ok), limit, max_bytes);
        }
        if range.is_empty() {
            return Ok(Page::default());
        }
        fill(self.versions(range, revision, false), limit, max_bytes)
    }
}

fn fill(
    versions: impl Iterator<Item = Result<Version, EngineError>>,
    limit: usize,
    max_bytes: usize,
) -> Result<Page, EngineError> {
    let mut page = Page::default();
    for version in versions {
        let version = version?;
        let full = !page.kvs.is_empty() && page.bytes >= max_bytes;
        if full || page.kvs.len() >= limit {
            page.more = true;
            break;
        }
        let pair = version.into_key_value();
        page.bytes += pair.key.len() + pair.value.len();
        page.kvs.push(pair);
    }
    Ok(page)
}
