//! Requests that concern a whole leaderless keyspace: backups, sizes and synchronization.

use super::{Eventual, Operation, Usage, Value, unreadable};
use crate::Failure;
use bytes::{Buf, BufMut, Bytes};
use futures_util::future::join_all;
use quorate_base::NodeId;
use quorate_base::mutant;
use quorate_eventual::{Ask, Page, Status, Told, entry_value, export};
use quorate_ring::{Layout, Owners, Phase, partition};
use quorate_store::PARTITION_LEVEL;
use std::collections::BTreeSet;
use std::iter::successors;
use std::time::Duration;

/// The pause between two questions about the progress of a synchronization.
const POLL: Duration = Duration::from_millis(20);

/// An export returns when it has so many bytes.
const BATCH_BYTES: usize = 256 << 10;
/// The most ranges of keys that an export reads at the same time.
const MOST_RANGES: usize = 32;

/// What a backup may lack.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Gaps {
    /// The members that did not answer for some of their keys.
    pub silent: BTreeSet<NodeId>,
    /// The silent members may have the only copies of writes that went to as many replicas as the keyspace's settings
    /// ask for.
    pub exceeds_quorum: bool,
}

/// How far a backup has come.
#[derive(Default)]
struct Cursor {
    /// The plain keys are done.
    is_serial: bool,
    /// Members that did not answer. They are asked again only if the others are too few.
    silent: Vec<NodeId>,
    /// The next hashed key.
    start: Bytes,
}

impl Cursor {
    fn encode(&self) -> Bytes {
        let mut bytes = vec![u8::from(self.is_serial)];
        bytes.put_u32(self.silent.len() as u32);
        self.silent.iter().for_each(|member| bytes.put_u64(member.0));
        [&bytes[..], &self.start].concat().into()
    }

    fn decode(mut bytes: Bytes) -> Option<Cursor> {
        let (is_serial, count) = (bytes.try_get_u8().ok()? == 1, bytes.try_get_u32().ok()?);
        let silent =
            (0..count).map(|_| bytes.try_get_u64().ok().map(NodeId)).collect::<Option<_>>()?;
        Some(Cursor { is_serial, silent, start: bytes })
    }
}

/// The first hashed key after `start` that has other owners.
fn end_of_range(layout: &Layout, start: &Bytes) -> Option<Bytes> {
    let owners = layout.owners_of(start);
    let end = (partition(start)..=u8::MAX).find(|at| layout.owners(*at) != owners);
    end.map(|at| Bytes::from(vec![at]))
}

impl Eventual {
    /// The same keyspace, whose exports show the states that the replicas had at a cut. This member must know the cut.
    #[must_use]
    pub fn at_cut(self, cut: u64) -> Eventual {
        Eventual { cut, ..self }
    }

    /// Like [`Eventual::export`], but returns the keys with their values at a time of day.
    ///
    /// # Errors
    /// As [`Eventual::export`].
    pub async fn export_values(
        &self,
        cursor: Bytes,
        now: Duration,
    ) -> Result<(Vec<(Bytes, Value)>, Option<Bytes>), Failure> {
        let ((entries, next), mut values) = (self.export(cursor).await?, Vec::new());
        for entry in entries {
            let (key, value) = entry_value(&entry, now).map_err(unreadable)?;
            values.extend(value.map(|value| (key.slice(4..), value)));
        }
        Ok((values, next))
    }

    /// The next entries of a backup, and the cursor of the rest. The first cursor is empty. Each entry is merged from
    /// all replicas that answer.
    ///
    /// # Errors
    /// [`Failure::Timeout`] if the replicas that answer may lack an acknowledged write. [`Failure::CutLost`] if another
    /// cut may succeed.
    pub async fn export(&self, cursor: Bytes) -> Result<(Vec<Bytes>, Option<Bytes>), Failure> {
        self.export_available(cursor, None).await
    }

    /// Like [`Eventual::export`]. With `gaps`, one replica of each key is enough, and the others are added to them.
    ///
    /// # Errors
    /// As [`Eventual::export`].
    pub async fn export_available(
        &self,
        cursor: Bytes,
        mut gaps: Option<&mut Gaps>,
    ) -> Result<(Vec<Bytes>, Option<Bytes>), Failure> {
        let (mut is_first, mut cursor) =
            (cursor.is_empty(), Cursor::decode(cursor).unwrap_or_default());
        let (mut all, mut bytes, mut width) = (Vec::new(), 0, 1);
        loop {
            // Each range of keys has other owners. While the ranges are small, more and more of them are read at the
            // same time.
            let (layout, silent) = (self.layout(), cursor.silent.clone());
            let starts = successors(Some(cursor.start.clone()), |at| end_of_range(&layout, at));
            let read = starts.take(width).map(|start| {
                let mut at = Cursor { start, silent: silent.clone(), ..cursor };
                let mut lacks = gaps.is_some().then(Gaps::default);
                async move { (self.pages(&mut at, lacks.as_mut()).await, at, lacks) }
            });
            for (pages, mut at, lacks) in join_all(read.collect::<Vec<_>>()).await {
                // The layout may have changed meanwhile.
                if (at.is_serial, &at.start) != (cursor.is_serial, &cursor.start) {
                    break;
                }
                let (pages, end) = pages?;
                // The states of causal replicas are causally closed, and so is their union. That fails if some keys are
                // merged from other replicas than the rest.
                let has_other_sources = !std::mem::take(&mut is_first) && at.silent != silent;
                if self.cut > 0 && self.session.is_some() && has_other_sources {
                    return Err(Failure::CutLost);
                }
                if let Some((gaps, lacks)) = gaps.as_deref_mut().zip(lacks) {
                    gaps.silent.extend(lacks.silent);
                    gaps.exceeds_quorum |= lacks.exceeds_quorum;
                }
                cursor.silent.retain(|it| !silent.contains(it) && !at.silent.contains(it));
                cursor.silent.append(&mut at.silent);
                let (entries, rest) = export(&pages, at.is_serial).map_err(unreadable)?;
                bytes += entries.values().map(Bytes::len).sum::<usize>();
                all.extend(entries.into_values());
                let is_enough = rest.is_some() || bytes >= BATCH_BYTES;
                match rest.or(end) {
                    Some(start) => cursor.start = start,
                    None if cursor.is_serial => return Ok((all, None)),
                    None => (cursor.is_serial, cursor.start) = (true, Bytes::new()),
                }
                if is_enough {
                    return Ok((all, Some(cursor.encode())));
                }
            }
            width = MOST_RANGES.min(2 * width);
        }
    }

    /// Deletes every key of which a write was acknowledged, some at a time. A scan would miss the keys that its replica
    /// lacks.
    ///
    /// # Errors
    /// Too few replicas answer. Some keys may be left.
    pub async fn clear(&self) -> Result<(), Failure> {
        let mut cursor = Cursor { is_serial: self.is_serial, ..Cursor::default() };
        loop {
            let (pages, end) = self.pages(&mut cursor, None).await?;
            let (entries, rest) = export(&pages, self.is_serial).map_err(unreadable)?;
            let delete =
                |key: &Bytes| self.begin_update(&key[4..], Operation::Delete, (None, None));
            for waiting in entries.keys().map(delete).collect::<Result<Vec<_>, _>>()? {
                match waiting.answer().await {
                    // An emptied or expired key may have been written as the other sort since.
                    Ok(_) | Err(Failure::OtherSort { .. }) => {}
                    Err(failure) => return Err(failure),
                }
            }
            let Some(start) = rest.or(end) else { return Ok(()) };
            cursor.start = start;
        }
    }

    /// The pages at a cursor, from so many replicas that each write quorum has one of them, or with `gaps` from all
    /// that answer. Also returns the first key that has other owners.
    async fn pages(
        &self,
        cursor: &mut Cursor,
        gaps: Option<&mut Gaps>,
    ) -> Result<(Vec<Page>, Option<Bytes>), Failure> {
        loop {
            let (layout, is_serial) = (self.layout(), cursor.is_serial);
            let owners = layout.owners_of(&cursor.start);
            let end = end_of_range(&layout, &cursor.start);
            let asks_all = cursor.silent.is_empty();
            let asked: Vec<_> = owners.serving().filter(|it| !cursor.silent.contains(it)).collect();
            let ask = match self.cut {
                0 => Ask::Page { end: end.clone(), is_serial, unless: None },
                cut => Ask::PageAtCut { cut, end: end.clone(), is_serial },
            };
            let (mut pages, mut lacks_pin) = (Vec::new(), false);
            for (member, told) in self.ask_each(asked, &cursor.start, &ask).await? {
                lacks_pin |= self.cut > 0 && matches!(told, Told::Refused(_));
                match told {
                    Told::Page(page) => pages.push(page),
                    _ => cursor.silent.push(member),
                }
            }
            pages.truncate(if mutant!(HOST_1105_BACKUP_OF_ONE_REPLICA) { 1 } else { usize::MAX });
            let copies = layout.current.copies();
            let is_majority = is_serial || self.quorums.1 == Owners::MAJORITY;
            let written = if is_majority { copies / 2 + 1 } else { self.quorums.1.min(copies) };
            let is_enough = pages.len() >= (copies + 1 - written).min(owners.serving().count())
                || mutant!(HOST_1105_BACKUP_OF_ONE_REPLICA);
            // Another cut is better than a gap, if a replica has only lost its state at this one.
            let is_accepted = gaps.is_some() && !pages.is_empty() && !lacks_pin;
            match self.layout().epoch == layout.epoch {
                true if is_enough || is_accepted => {
                    if let Some(gaps) = gaps {
                        gaps.silent
                            .extend(owners.serving().filter(|it| cursor.silent.contains(it)));
                        gaps.exceeds_quorum |= !is_enough;
                    }
                    return Ok((pages, end));
                }
                true if asks_all && lacks_pin => return Err(Failure::CutLost),
                true if asks_all => return Err(Failure::Timeout),
                _ => cursor.silent.clear(),
            }
        }
    }

    /// Lets each replica compare its keys with all its peers. Returns when all have done so, or with a member that does
    /// not answer.
    ///
    /// # Errors
    /// This member stops, or some member runs an older build.
    pub async fn sync(&self) -> Result<Result<(), NodeId>, Failure> {
        let mut begins_sync = true;
        loop {
            let (layout, ask) = (self.layout(), Ask::Status { begins_sync });
            let answers = self.ask_each(layout.nodes(), &Bytes::new(), &ask).await?;
            // A new layout begins the comparisons again by itself.
            let is_current = self.layout().epoch == layout.epoch;
            let mut is_done = is_current && layout.phase == Phase::Settled;
            for (member, told) in answers.into_iter().filter(|_| is_current) {
                match told {
                    Told::Status(Status { unreachable: Some(peer), .. }) => return Ok(Err(peer)),
                    Told::Status(status) => is_done &= status.is_synced,
                    _ => return Ok(Err(member)),
                }
            }
            if is_done {
                return Ok(Ok(()));
            }
            begins_sync = false;
            tokio::time::sleep(POLL).await;
        }
    }

    /// The size of the keyspace: the sum of all replicas, divided by the number of copies. `None` during a move, or if
    /// a member does not answer.
    pub async fn usage(&self) -> Option<Usage> {
        let layout = Some(self.layout()).filter(|layout| layout.phase == Phase::Settled)?;
        let (ask, mut sum) = (Ask::Status { begins_sync: false }, Usage::default());
        for (_, told) in self.ask_each(layout.nodes(), &Bytes::new(), &ask).await.ok()? {
            let Told::Status(status) = told else { return None };
            sum = sum.plus(status.usage);
        }
        let copies = layout.current.copies() as u64;
        Some(Usage { keys: sum.keys.div_ceil(copies), bytes: sum.bytes.div_ceil(copies) })
    }

    pub(super) fn layout(&self) -> Layout {
        self.group.published.load().layout.clone()
    }

    /// Asks several members at the same time.
    async fn ask_each(
        &self,
        members: impl IntoIterator<Item = NodeId>,
        key: &Bytes,
        ask: &Ask,
    ) -> Result<Vec<(NodeId, Told)>, Failure> {
        if self.level < PARTITION_LEVEL {
            return Err(Failure::NotCapable { needed: PARTITION_LEVEL, level: self.level });
        }
        let begin = |member| Ok((member, self.begin(Some(member), key.clone(), ask.clone())?));
        let begun = members.into_iter().map(begin).collect::<Result<Vec<_>, Failure>>()?;
        let mut answers = Vec::new();
        for (member, waiting) in begun {
            answers.push((member, waiting.told().await?));
        }
        Ok(answers)
    }
}
