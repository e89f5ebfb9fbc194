//! Appends, reads, retention and snapshots agree with a list of events that is searched from its beginning.

use crate::store::{Store, pick, same, some};
use quorate_base::Dice;
use quorate_store::{MemView, View};
use quorate_streams::{
    Append, Appended, Batch, Condition, Error, Event, Expected, Log, QueryItem, Read, Record,
    Retention, Selection, Snapshot, Tracking,
};
use std::collections::{BTreeMap, BTreeSet};

/// Some names are prefixes of others, so that keys of different names are neighbours.
const STREAMS: [&str; 3] = ["a", "a/0", "ab"];
const KINDS: [&str; 3] = ["K", "K0", "L"];
const TAGS: [&str; 3] = ["x", "xy", "z"];

#[derive(Clone, Default)]
struct Model {
    /// Every event that was ever appended.
    records: Vec<Record>,
    removed: BTreeSet<u64>,
    /// The last position that the retention of the whole log has removed.
    floor: u64,
    retentions: BTreeMap<String, Retention>,
    tracked: u64,
    snapshots: BTreeMap<String, u64>,
}

fn selects(selection: &Selection, event: &Event) -> bool {
    let fits = |item: &QueryItem| {
        (item.kinds.is_empty() || item.kinds.contains(&event.kind))
            && item.tags.iter().all(|tag| event.tags.contains(tag))
    };
    (selection.streams.is_empty() || selection.streams.contains(&event.stream))
        && (selection.query.is_empty() || selection.query.iter().any(fits))
}

impl Model {
    fn version(&self, stream: &str) -> u64 {
        self.records.iter().filter(|it| stream.is_empty() || it.event.stream == stream).count()
            as u64
    }

    fn kept(&self) -> impl Iterator<Item = &Record> {
        self.records.iter().filter(|record| !self.removed.contains(&record.position))
    }

    fn append(&mut self, append: &Append, time_ms: u64) -> Result<Appended, Error> {
        let mut known = Vec::new();
        for event in append.events.iter().filter(|event| !event.id.is_empty()) {
            known.extend(self.records.iter().find(|record| record.event.id == event.id));
            if known.last().is_some_and(|it| it.event.id == event.id && it.event != *event) {
                return Err(Error::IdReused { id: event.id.clone() });
            }
        }
        if let Some(first) = known.first() {
            let (positions, versions) = known.iter().map(|it| (it.position, it.version)).unzip();
            return match known.len() == append.events.len() {
                true => Ok(Appended { positions, versions, duplicate: true }),
                false => Err(Error::PartlyKnown { id: first.event.id.clone() }),
            };
        }
        for (stream, expected) in &append.expected {
            let version = self.version(stream);
            if *expected != Expected::Version(version)
                && (*expected != Expected::Exists || version == 0)
            {
                return Err(Error::WrongVersion { stream: stream.clone(), version });
            }
        }
        if let Some(Condition { selection, after }) = &append.condition {
            if let Some(position) = self.removed.last().filter(|last| *after > 0 && after < last) {
                return Err(Error::Removed { position: *position });
            }
            let conflict =
                self.kept().find(|it| it.position > *after && selects(selection, &it.event));
            if let Some(Record { position, .. }) = conflict {
                return Err(Error::ConditionFailed { position: *position });
            }
        }
        if let Some(Tracking { source, position }) = append.tracking.clone() {
            if position <= self.tracked {
                return Err(Error::AlreadyTracked { source, position: self.tracked });
            }
            self.tracked = position;
        }
        let mut appended = Appended::default();
        for event in append.events.clone() {
            let version = if event.stream.is_empty() { 0 } else { self.version(&event.stream) + 1 };
            let position = self.version("") + 1;
            self.records.push(Record { position, version, time_ms, event });
            appended.positions.push(position);
            appended.versions.push(version);
        }
        Ok(appended)
    }

    fn remove(&mut self, stream: &str, now_ms: u64) {
        let Retention { max_count, max_age_ms, truncate } = self.retentions[stream];
        let last = self.version(stream);
        for record in
            self.records.iter().filter(|it| stream.is_empty() || it.event.stream == stream)
        {
            let number = if stream.is_empty() { record.position } else { record.version };
            let is_due = number <= truncate
                || max_count > 0 && number + max_count <= last
                || max_age_ms > 0 && record.time_ms + max_age_ms < now_ms;
            if is_due && self.removed.insert(record.position) && stream.is_empty() {
                self.floor = record.position;
            }
        }
    }

    /// The events that a reader must get, and whether it must then be told about removed events.
    fn read(&self, read: &Read) -> (Vec<Record>, bool) {
        let is_within = |number, after, before| number > after && (before == 0 || number < before);
        let is_asked = |it: &Record| {
            is_within(it.position, read.after, read.before)
                && (read.after_version + read.before_version == 0
                    || is_within(it.version, read.after_version, read.before_version))
        };
        let is_reported = |it: &&Record| match read.selection.streams.is_empty() {
            true => it.position <= self.floor,
            false => {
                self.removed.contains(&it.position)
                    && read.selection.streams.contains(&it.event.stream)
            }
        };
        let misses = !read.skip_removed && self.records.iter().filter(is_reported).any(is_asked);
        let records = self.kept().filter(|it| is_asked(it) && selects(&read.selection, &it.event));
        let mut records: Vec<_> = records.cloned().collect();
        if read.backwards {
            records.reverse();
        }
        (records, misses)
    }
}

struct World {
    dice: Dice,
    store: Store,
    model: Model,
    now_ms: u64,
    appends: Vec<Append>,
    /// A view that is older than the store, as a follower has one.
    stale: View<MemView>,
    /// A subscriber of all events: its position, and the positions that it has received.
    subscriber: (u64, Vec<u64>),
}

pub fn law(seed: u64) -> Result<(), String> {
    let (dice, store) = (Dice::new(seed), Store::new());
    let (stale, (model, appends, subscriber)) = (store.view.clone(), Default::default());
    let mut world = World { dice, store, model, now_ms: 0, appends, stale, subscriber };
    for _ in 0..150 {
        world.now_ms += world.dice.below(20);
        match world.dice.below(20) {
            0..8 => world.batch()?,
            8..14 => world.read()?,
            14 if !seed.is_multiple_of(3) => world.retain()?,
            15 => world.sweep()?,
            16 => world.snapshot()?,
            17 => world.stale = world.store.view.clone(),
            _ => world.poll()?,
        }
    }
    Ok(())
}

impl World {
    fn selection(&mut self) -> Selection {
        let dice = &mut self.dice;
        let (streams, items) = (some(dice, &STREAMS, 4), dice.below(3));
        let item = |_| QueryItem { kinds: some(dice, &KINDS, 3), tags: some(dice, &TAGS, 2) };
        Selection { streams, query: (0..items).map(item).collect() }
    }

    fn event(&mut self) -> Event {
        let dice = &mut self.dice;
        Event {
            id: if dice.below(8) == 0 { String::new() } else { format!("{:x}", dice.next_u64()) },
            stream: some(dice, &STREAMS, 2).pop().unwrap_or_default(),
            kind: pick(dice, &KINDS).to_owned(),
            tags: some(dice, &TAGS, 2),
            data: dice.below(100).to_string().into(),
            ..Event::default()
        }
    }

    /// A new append, or an earlier one: unchanged, with a further event, or with other data.
    fn append(&mut self) -> Append {
        if !self.appends.is_empty() && self.dice.below(4) == 0 {
            let mut append = pick(&mut self.dice, &self.appends);
            match self.dice.below(6) {
                0 => append.events.push(self.event()),
                1 => append.events[0].data = "other".into(),
                _ => {}
            }
            return append;
        }
        let events = (0..=self.dice.below(3)).map(|_| self.event()).collect();
        let mut expected = Vec::new();
        for stream in some(&mut self.dice, &STREAMS, 6) {
            let version = Expected::Version(self.model.version(&stream));
            let modes = [version, version, Expected::Version(0), Expected::Exists];
            expected.push((stream, pick(&mut self.dice, &modes)));
        }
        let head = self.model.version("");
        let afters = [head, head, head.saturating_sub(2), self.dice.below(head + 1)];
        let (selection, after) = (self.selection(), pick(&mut self.dice, &afters));
        let condition = (self.dice.below(2) == 0).then_some(Condition { selection, after });
        let position = self.model.tracked + self.dice.below(3);
        let tracking =
            (self.dice.below(8) == 0).then(|| Tracking { source: "up".into(), position });
        self.appends.push(Append { events, expected, condition, tracking });
        self.appends[self.appends.len() - 1].clone()
    }

    /// If the transaction of a batch succeeds, all its results are those of the model, whichever view it was decided on.
    fn batch(&mut self) -> Result<(), String> {
        let appends: Vec<_> = (0..=self.dice.below(4)).map(|_| self.append()).collect();
        let is_stale = self.dice.below(6) == 0;
        let view = if is_stale { self.stale.clone() } else { self.store.view.clone() };
        let mut batch = Batch::new(Log::open(&view).unwrap(), self.now_ms);
        let results: Vec<_> =
            appends.iter().map(|it| it.check().and_then(|()| batch.append(it))).collect();
        let txn = batch.into_txn();
        if !self.store.commit(txn) {
            return same("only a stale batch fails", is_stale, true);
        }
        for (append, result) in appends.iter().zip(results) {
            same(append, result, self.model.append(append, self.now_ms))?;
        }
        same("tracked", self.store.log().tracked("up"), Ok(self.model.tracked))
    }

    fn read(&mut self) -> Result<(), String> {
        let (selection, head, dice) = (self.selection(), self.model.version(""), &mut self.dice);
        let mut bound = |most: u64| if dice.below(2) == 0 { 0 } else { dice.below(most + 2) };
        let mut read =
            Read { after: bound(head), before: bound(head), selection, ..Read::default() };
        if let [stream] = &read.selection.streams[..] {
            let last = self.model.version(stream);
            (read.after_version, read.before_version) = (bound(last), bound(last));
        }
        (read.limit, read.backwards, read.skip_removed) =
            (bound(9) as usize, bound(9) > 0, bound(9) > 0);
        let ((expected, misses), asked) = (self.model.read(&read), read.clone());
        let mut records = Vec::new();
        for _ in 0..head + 2 {
            let page = match self.store.log().read(&read) {
                Ok(page) => page,
                // The log does not know which of the removed events were within the bounds, so it may report too much.
                Err(Error::Removed { position }) if self.model.removed.contains(&position) => {
                    let is_right = !read.skip_removed && read.after < position;
                    return same(asked, is_right && expected.starts_with(&records), true);
                }
                Err(error) => return Err(format!("{read:?}: {error}")),
            };
            same(
                "a page keeps its limit",
                read.limit == 0 || page.records.len() <= read.limit,
                true,
            )?;
            records.extend(page.records);
            if !page.more {
                return same(asked, (records, false), (expected, misses));
            }
            *(if read.backwards { &mut read.before } else { &mut read.after }) = page.next;
        }
        Err(format!("{asked:?} does not end"))
    }

    /// The subscriber reads from the store or from the stale view. It gets ascending positions, and misses no kept event.
    fn poll(&mut self) -> Result<(), String> {
        let view = if self.dice.below(2) == 0 { &self.stale } else { &self.store.view };
        let (after, received) = &mut self.subscriber;
        let read = Read { after: *after, limit: 50, skip_removed: true, ..Read::default() };
        let page = Log::open(view).unwrap().read(&read).map_err(|error| error.to_string())?;
        received.extend(page.records.iter().map(|record| record.position));
        *after = page.next;
        let is_missed = |it: &&Record| it.position <= *after && !received.contains(&it.position);
        same("missed", self.model.kept().find(is_missed), None)?;
        same(&received, received.is_sorted_by(|a, b| a < b), true)
    }

    fn retain(&mut self) -> Result<(), String> {
        let stream = some(&mut self.dice, &STREAMS, 3).pop().unwrap_or_default();
        let (last, dice) = (self.model.version(&stream), &mut self.dice);
        let mut limit = |most: u64| if dice.below(2) == 0 { 0 } else { dice.below(most + 1) };
        let retention =
            Retention { max_count: limit(30), max_age_ms: limit(900), truncate: limit(last) };
        let txn = self.store.log().retain(&stream, retention, self.now_ms).unwrap();
        same("retention commits", self.store.commit(txn), true)?;
        self.model.retentions.insert(stream.clone(), retention);
        self.model.remove(&stream, self.now_ms);
        self.sweep()
    }

    fn sweep(&mut self) -> Result<(), String> {
        let mut from = Some(String::new());
        while let Some(stream) = from {
            let step = self.store.log().sweep(&stream, self.now_ms).unwrap();
            same("a sweep commits", self.store.commit(step.txn), true)?;
            from = step.next;
        }
        for stream in self.model.retentions.clone().keys() {
            self.model.remove(stream, self.now_ms);
        }
        let all = self.store.log().read(&Read { skip_removed: true, ..Read::default() }).unwrap();
        let kept = self.model.kept().map(|record| record.position).collect::<Vec<_>>();
        same("kept", all.records.iter().map(|record| record.position).collect(), kept)
    }

    fn snapshot(&mut self) -> Result<(), String> {
        let stream = pick(&mut self.dice, &STREAMS);
        let (last, stored) =
            (self.model.version(stream), self.model.snapshots.entry(stream.into()).or_default());
        let version = self.dice.below(last + 2);
        let snapshot = Snapshot { version, data: "state".into() };
        let saved = self.store.transact(|draft, log| log.save_snapshot(draft, stream, &snapshot));
        same("saved", saved.ok(), (1..=last).contains(&version).then_some(version >= *stored))?;
        *stored = if version <= last { version.max(*stored) } else { *stored };
        let found = self.store.log().snapshot(stream).unwrap();
        same("snapshot", found.map_or(0, |snapshot| snapshot.version), *stored)
    }
}
