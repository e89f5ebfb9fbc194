//! Answers ranges and compares from an engine: from a published view, or from the writer's own
//! state within a transaction, which must see its own earlier writes (contract item 28).

use crate::count::CountIndex;
use crate::engine::{EngineError, EngineRead};
use crate::history::{self, AsOf, Version};
use crate::layout::{self, Change, Kind, LOG, Stamp};
use crate::shard::Found;
use crate::weight::Sum;
use crate::{
    Compare, CompareResult, CompareTarget, KeyRange, KeyValue, Range, RangeAnswer, SortOrder,
    SortTarget, StoreError,
};
use bytes::Bytes;
use std::cmp::Ordering;
use std::fmt;

/// Why a read failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReadError {
    /// The request cannot be answered; the state is intact.
    Store(StoreError),
    /// The engine failed; the member cannot continue.
    Engine(EngineError),
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReadError::Store(error) => write!(f, "{error}"),
            ReadError::Engine(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for ReadError {}

impl From<StoreError> for ReadError {
    fn from(error: StoreError) -> ReadError {
        ReadError::Store(error)
    }
}

impl From<EngineError> for ReadError {
    fn from(error: EngineError) -> ReadError {
        ReadError::Engine(error)
    }
}

/// An engine with the metadata that reads need.
pub(crate) struct Reader<'a, R: EngineRead> {
    pub engine: &'a R,
    pub counts: &'a CountIndex,
    /// The newest revision that is visible in the engine.
    pub revision: i64,
    pub compacted: i64,
    /// Reads of several keys leave out the records of services.
    pub hides_records: bool,
}

/// The first user key of a range, and its exclusive end if there is one.
pub(crate) fn bounds(range: &KeyRange) -> (&[u8], Option<&[u8]>) {
    (&range.key, if range.is_unbounded() { None } else { Some(&range.end) })
}

/// The result of reading a range with a size limit.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UpTo {
    /// The range is within the limit: this is the answer.
    Whole(RangeAnswer),
    /// The range exceeds the limit. Only its first pairs were read.
    More {
        /// The number of pairs that were read.
        pairs: u64,
        /// The bytes of their keys and values.
        bytes: u64,
    },
}

/// The size of the answer to a range.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RangeSize {
    /// The number and encoded size of the pairs in the answer.
    pub pairs: Sum,
    /// The number of keys in the range, without regard to the limit.
    pub count: u64,
}

/// A range with a size limit gives up after reading this many times the limit, even if filters left
/// out most of what it read.
const READ_FACTOR: u64 = 4;

/// The approximate cost of reading one entry of the log of changes, in bytes of pairs.
const CHANGE_BYTES: u64 = 64;

impl Range {
    /// Removes the values if `keys_only` is set.
    pub fn leave_out(&self, kvs: &mut [KeyValue]) {
        if !self.keys_only {
            return;
        }
        for kv in kvs {
            kv.value = Bytes::new();
            // For these requests etcd 3.7 answers from its index, which has no leases, unless it
            // needs the values for sorting (contract item 7).
            if self.target != SortTarget::Value {
                kv.lease = 0;
            }
        }
    }

    /// True when the answer is the first pairs of the range in the order of keys, without filters,
    /// so that [pages](crate::View::page) can give it. False for a single key or a bare count.
    pub fn is_plain(&self) -> bool {
        let upwards = match self.order {
            SortOrder::None | SortOrder::Ascend => self.target == SortTarget::Key,
            SortOrder::Descend => false,
        };
        upwards && !self.count_only && !self.range.is_single() && !is_filtered(self)
    }
}

impl<'a, R: EngineRead> Reader<'a, R> {
    /// Refuses revisions in the future and revisions below the compacted one, which is itself
    /// readable (contract item 9).
    pub fn check_revision(&self, asked: i64) -> Result<(), StoreError> {
        if asked > self.revision {
            return Err(StoreError::FutureRevision { asked, current: self.revision });
        }
        if asked > 0 && asked < self.compacted {
            return Err(StoreError::Compacted { asked, compacted: self.compacted });
        }
        Ok(())
    }

    pub fn is_old(&self, revision: i64) -> bool {
        revision > 0 && revision < self.revision
    }

    pub fn one(&self, key: &[u8], revision: i64) -> Result<Option<Version>, EngineError> {
        if self.is_old(revision) {
            history::one_as_of(self.engine, key, revision)
        } else {
            history::one_newest(self.engine, key)
        }
    }

    /// Answers a range (contract items 1 to 11).
    pub fn range(&self, ask: &Range) -> Result<RangeAnswer, ReadError> {
        match self.range_up_to(ask, u64::MAX)? {
            UpTo::Whole(answer) => Ok(answer),
            UpTo::More { .. } => unreachable!("nothing is larger than memory"),
        }
    }

    /// As [`Reader::range`], but gives up when the pairs exceed `max_bytes`, or when finding them
    /// takes reading several times as much.
    pub fn range_up_to(&self, ask: &Range, max_bytes: u64) -> Result<UpTo, ReadError> {
        self.check_revision(ask.revision)?;
        if ask.count_only {
            let count = self.count(&ask.range, ask.revision)?;
            return Ok(UpTo::Whole(RangeAnswer { count, ..RangeAnswer::default() }));
        }
        let mut answer = if ask.range.is_single() {
            let found = self.one(&ask.range.key, ask.revision)?;
            let count = i64::from(found.is_some());
            let kvs =
                Vec::from_iter(found.map(Version::into_key_value).filter(|kv| passes(ask, kv)));
            RangeAnswer { kvs, more: false, count }
        } else {
            match self.collect(ask, max_bytes)? {
                UpTo::Whole(answer) => answer,
                more @ UpTo::More { .. } => return Ok(more),
            }
        };
        ask.arrange(&mut answer);
        Ok(UpTo::Whole(answer))
    }

    /// Reads the pairs of a range before sorting and truncating: one more than the limit if the
    /// first pairs in key order are the answer, else all. Gives up beyond `max_bytes`.
    fn collect(&self, ask: &Range, max_bytes: u64) -> Result<UpTo, ReadError> {
        if ask.range.is_empty() {
            return Ok(UpTo::Whole(RangeAnswer::default()));
        }
        let by_key = ask.target == SortTarget::Key;
        // With the order NONE the limit applies before the sort, whatever the target, but not if a
        // filter is set (etcd looks at the order first: contract item 4).
        let enough = match ask.order {
            SortOrder::None if by_key || !is_filtered(ask) => ask.limit,
            SortOrder::Ascend | SortOrder::Descend if by_key => ask.limit,
            SortOrder::None | SortOrder::Ascend | SortOrder::Descend => 0,
        };
        let enough = if enough > 0 { (enough as usize).saturating_add(1) } else { usize::MAX };
        let backwards = by_key && ask.order == SortOrder::Descend;
        let mut versions = self.versions(&ask.range, ask.revision, backwards);
        // The keys of the first bucket are counted on the way, so that the count need not read them again.
        let (from, to) = bounds(&ask.range);
        let is_direct = !backwards && !self.hides_records && !self.is_old(ask.revision);
        let border = self.counts.border(from, to).filter(|_| is_direct);
        let is_before = |version: &Version| border.is_some_and(|border| version.key < *border);
        // Values are only kept when they are returned or sorted by.
        let without_values = ask.keys_only && ask.target != SortTarget::Value;
        let (mut kvs, mut seen, mut bytes, mut read) = (Vec::new(), 0, 0, 0u64);
        let (mut all_seen, mut before) = (true, 0);
        for version in versions.by_ref() {
            let version = version?;
            (seen, before) = (seen + 1, before + i64::from(is_before(&version)));
            read += version.record.len() as u64;
            if read / READ_FACTOR > max_bytes {
                return Ok(UpTo::More { pairs: kvs.len() as u64, bytes });
            }
            let mut kv = version.into_key_value();
            if passes(ask, &kv) {
                if without_values {
                    kv.value = Bytes::new();
                }
                bytes += (kv.key.len() + kv.value.len()) as u64;
                kvs.push(kv);
                if bytes > max_bytes {
                    return Ok(UpTo::More { pairs: kvs.len() as u64, bytes });
                }
                if kvs.len() >= enough {
                    all_seen = false;
                    break;
                }
            }
        }
        let count = match border {
            _ if all_seen => seen,
            None => self.count(&ask.range, ask.revision)?,
            Some(border) => {
                while before == seen
                    && versions.next().transpose()?.is_some_and(|it| is_before(&it))
                {
                    (seen, before) = (seen + 1, before + 1);
                }
                before + self.counts.measure(self.engine, border, to)?.keys as i64
            }
        };
        Ok(UpTo::Whole(RangeAnswer { kvs, more: false, count }))
    }

    /// The versions of a range that is neither a single key nor empty, in the order of the keys or backwards.
    pub fn versions(
        &self,
        range: &KeyRange,
        revision: i64,
        backwards: bool,
    ) -> Box<dyn Iterator<Item = Result<Version, EngineError>> + 'a> {
        if self.hides_records {
            let (all, mut parts) = (self.with_records(), self.parts(range).into_owned());
            if backwards {
                parts.reverse();
            }
            let of_part = move |part: KeyRange| all.versions(&part, revision, backwards);
            return Box::new(parts.into_iter().flat_map(of_part));
        }
        let (from, to) = bounds(range);
        let as_of = || AsOf::new(self.engine, from, to, revision);
        let newest = || history::newest(self.engine, from, to);
        match (self.is_old(revision), backwards) {
            // `AsOf` only runs forwards: collect the versions to reverse them.
            (true, true) => Box::new(as_of().collect::<Vec<_>>().into_iter().rev()),
            (true, false) => Box::new(as_of()),
            (false, true) => Box::new(newest().rev()),
            (false, false) => newest(),
        }
    }

    /// The number of keys in a range at a revision.
    pub fn count(&self, range: &KeyRange, revision: i64) -> Result<i64, EngineError> {
        if range.is_single() {
            return Ok(i64::from(self.one(&range.key, revision)?.is_some()));
        }
        if range.is_empty() {
            return Ok(0);
        }
        if self.hides_records {
            let all = self.with_records();
            return self.parts(range).iter().map(|part| all.count(part, revision)).sum();
        }
        let (from, to) = bounds(range);
        if !self.is_old(revision) {
            return Ok(self.counts.measure(self.engine, from, to)?.keys as i64);
        }
        // Walk the keys at that revision, or undo later changes: whichever reads less.
        if self.changes_since(revision) > self.counts.at_most(from, to).bytes {
            let mut count = 0;
            for version in AsOf::new(self.engine, from, to, revision) {
                version?;
                count += 1;
            }
            return Ok(count);
        }
        let mut count = self.counts.measure(self.engine, from, to)?.keys as i64;
        for change in self.changes(revision + 1, self.revision) {
            let change = change?;
            if range.contains(&change.key) {
                match change.kind {
                    Kind::Create => count -= 1,
                    Kind::Update => {}
                    Kind::Delete => count += 1,
                }
            }
        }
        Ok(count)
    }

    /// The approximate size of the log of changes since a revision, in bytes.
    fn changes_since(&self, revision: i64) -> u64 {
        ((self.revision - revision) as u64).saturating_mul(CHANGE_BYTES)
    }

    /// The approximate number of bytes that a count reads; 0 if the range does not matter.
    pub fn cost_of_count(&self, range: &KeyRange, revision: i64) -> u64 {
        if range.is_single() || !self.is_old(revision) {
            return 0;
        }
        let (from, to) = bounds(range);
        self.changes_since(revision).min(self.counts.at_most(from, to).bytes)
    }

    /// The size of the answer to a range; `None` when it cannot be told without reading the range.
    pub fn measure(&self, ask: &Range) -> Result<Option<RangeSize>, ReadError> {
        self.check_revision(ask.revision)?;
        if !ask.is_plain() || ask.keys_only || self.is_old(ask.revision) {
            return Ok(None);
        }
        let limit = u64::try_from(ask.limit).ok().filter(|limit| *limit > 0);
        Ok(Some(self.measure_parts(&ask.range, limit.unwrap_or(u64::MAX))?))
    }

    /// Every change of the revisions `first..=last`, in order.
    pub fn changes(
        &self,
        first: i64,
        last: i64,
    ) -> impl Iterator<Item = Result<Change, EngineError>> + use<'a, R> {
        self.changes_from(Stamp { revision: first, sub: 0 }, last)
    }

    /// Every change from `first` on, up to the end of the revision `last`, in order.
    pub fn changes_from(
        &self,
        first: Stamp,
        last: i64,
    ) -> impl Iterator<Item = Result<Change, EngineError>> + use<'a, R> {
        let mut low = vec![LOG];
        first.write(&mut low);
        let high = layout::plain(LOG, &last.saturating_add(1).to_be_bytes());
        self.engine.range(&low, Some(&high)).map(|pair| {
            let (key, value) = pair?;
            Ok(Change::read(&key, &value)?)
        })
    }

    /// Whether a compare holds (contract item 25).
    pub fn holds(&self, compare: &Compare) -> Result<bool, EngineError> {
        Ok(compare.holds(self.find(compare)?))
    }

    /// Evaluates a compare on the keys that exist.
    pub fn find(&self, compare: &Compare) -> Result<Found, EngineError> {
        let of = |version: &Version| match matches(compare, version) {
            true => Found::Holds,
            false => Found::Fails,
        };
        if compare.range.is_single() {
            return Ok(self.one(&compare.range.key, 0)?.as_ref().map_or(Found::Nothing, of));
        }
        let ((from, to), mut found) = (bounds(&compare.range), Found::Nothing);
        if !compare.range.is_empty() {
            for version in history::newest(self.engine, from, to) {
                found = of(&version?);
                if found == Found::Fails {
                    break;
                }
            }
        }
        Ok(found)
    }
}

impl Compare {
    /// Whether this compare holds, given what it has found.
    pub fn holds(&self, found: Found) -> bool {
        found == Found::Holds || found == Found::Nothing && matches_missing(self)
    }
}

impl Range {
    /// Sorts the pairs, applies the limit, and removes the values that were not asked for.
    pub(crate) fn arrange(&self, answer: &mut RangeAnswer) {
        sort(&mut answer.kvs, self);
        if self.limit > 0 && answer.kvs.len() as i64 > self.limit {
            answer.kvs.truncate(self.limit as usize);
            answer.more = true;
        }
        self.leave_out(&mut answer.kvs);
    }

    /// True if the range filters or sorts its pairs by their revisions.
    pub fn compares_revisions(&self) -> bool {
        is_filtered(self) || matches!(self.target, SortTarget::Create | SortTarget::Mod)
    }
}

fn is_filtered(ask: &Range) -> bool {
    let Range { min_mod_revision, max_mod_revision, .. } = ask;
    let Range { min_create_revision, max_create_revision, .. } = ask;
    [min_mod_revision, max_mod_revision, min_create_revision, max_create_revision]
        .into_iter()
        .any(|bound| *bound != 0)
}

fn passes(ask: &Range, kv: &KeyValue) -> bool {
    let within =
        |value: i64, min: i64, max: i64| (min == 0 || value >= min) && (max == 0 || value <= max);
    within(kv.mod_revision, ask.min_mod_revision, ask.max_mod_revision)
        && within(kv.create_revision, ask.min_create_revision, ask.max_create_revision)
}

/// Sorts stably: equal pairs stay in the order of their keys. The order NONE sorts ascending.
fn sort(kvs: &mut [KeyValue], ask: &Range) {
    let descend = match ask.order {
        SortOrder::None | SortOrder::Ascend => false,
        SortOrder::Descend => true,
    };
    let directed = |order: Ordering| if descend { order.reverse() } else { order };
    match ask.target {
        SortTarget::Key => {} // The pairs were read in this order.
        SortTarget::Version => kvs.sort_by(|a, b| directed(a.version.cmp(&b.version))),
        SortTarget::Create => {
            kvs.sort_by(|a, b| directed(a.create_revision.cmp(&b.create_revision)));
        }
        SortTarget::Mod => kvs.sort_by(|a, b| directed(a.mod_revision.cmp(&b.mod_revision))),
        SortTarget::Value => kvs.sort_by(|a, b| directed(a.value.cmp(&b.value))),
    }
}

fn related(order: Ordering, relation: CompareResult) -> bool {
    match relation {
        CompareResult::Equal => order == Ordering::Equal,
        CompareResult::Greater => order == Ordering::Greater,
        CompareResult::Less => order == Ordering::Less,
        CompareResult::NotEqual => order != Ordering::Equal,
    }
}

fn matches(compare: &Compare, version: &Version) -> bool {
    let header = &version.header;
    let order = match &compare.target {
        CompareTarget::Version(operand) => header.version.cmp(operand),
        CompareTarget::Create(operand) => header.create.cmp(operand),
        CompareTarget::Mod(operand) => header.begun.revision.cmp(operand),
        CompareTarget::Value(operand) => version.record[layout::HEADER..].cmp(operand),
        CompareTarget::Lease(operand) => header.lease.cmp(operand),
    };
    related(order, compare.result)
}

/// A missing key compares as zero, but no comparison with its value holds.
fn matches_missing(compare: &Compare) -> bool {
    match &compare.target {
        CompareTarget::Value(_) => false,
        CompareTarget::Version(operand)
        | CompareTarget::Create(operand)
        | CompareTarget::Mod(operand)
        | CompareTarget::Lease(operand) => related(0.cmp(operand), compare.result),
    }
}
