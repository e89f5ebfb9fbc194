//! Records the operations of the clients in real-time order: as a history for the judges, as lines on disk, and as
//! samples for the chart.
//!
//! One lock orders all events, so their order agrees with real time, as linearizability checks require. A write without
//! an answer stays open, and its client continues under a new process number. At the end, the log of changes shows
//! which open writes took effect and at which revision ([`Journal::resolve`]). Their completions go to the very end of
//! the history: this claims nothing about when they happened, and leaves the judge nothing to guess.

use quorate_env::Instant;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard};

use quorate_check::history::{Event, History, Kind, NEMESIS, Value};
use serde_json::json;
use tokio::sync::watch;

/// The outcome of an operation, for the chart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// The operation was answered.
    Answered,
    /// The operation was refused and certainly had no effect.
    Refused,
    /// It is unknown whether the operation took effect.
    Unknown,
}

/// One operation in the chart.
#[derive(Clone, Copy, Debug)]
pub struct Sample {
    /// The time of its end, in milliseconds since the beginning.
    pub at: u32,
    /// Its latency in microseconds.
    pub took: u32,
    /// Its outcome.
    pub ending: Ending,
}

/// The changes of one revision: keys with their new values, or `None` for a deletion.
pub(crate) type Changes = Vec<(String, Option<String>)>;
/// All changes by revision.
pub(crate) type Log = BTreeMap<i64, Changes>;

/// An operation in progress.
#[derive(Debug)]
pub(crate) struct Begun {
    process: i64,
    f: &'static str,
    key: Value,
    since: Instant,
}

#[derive(Default)]
struct Inner {
    events: Vec<Event>,
    samples: Vec<Sample>,
    lines: Option<BufWriter<File>>,
    trouble: Option<io::Error>,
}

/// See the module's description.
pub struct Journal {
    begun: Instant,
    inner: Mutex<Inner>,
    processes: AtomicI64,
    acknowledged: AtomicU64,
    stop: watch::Sender<bool>,
}

impl Journal {
    /// An empty journal that also writes to a file, if there is one. `revision` is the current one of the store.
    pub fn new(path: Option<&Path>, revision: i64) -> io::Result<Journal> {
        let lines = path.map(File::create).transpose()?.map(BufWriter::new);
        let journal = Journal {
            begun: Instant::now(),
            inner: Mutex::new(Inner { lines, ..Inner::default() }),
            processes: AtomicI64::new(0),
            acknowledged: AtomicU64::new(0),
            stop: watch::Sender::new(false),
        };
        journal.note("start", map([("revision", Value::Int(revision))]));
        Ok(journal)
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no holder of this lock panics")
    }

    /// When the journal was created.
    pub fn begun(&self) -> Instant {
        self.begun
    }

    /// Asks all tasks to end.
    pub fn stop(&self) {
        self.stop.send_replace(true);
    }

    /// Whether the tasks are asked to end.
    pub fn stopped(&self) -> bool {
        *self.stop.borrow()
    }

    /// Resolves when all tasks are asked to end.
    pub async fn until_stopped(&self) {
        // The sender lives as long as `self`.
        let _ = self.stop.subscribe().wait_for(|stopped| *stopped).await;
    }

    /// A new process number for a client.
    pub(crate) fn process(&self) -> i64 {
        self.processes.fetch_add(1, Ordering::Relaxed)
    }

    /// The number of acknowledged operations so far, without those of [`Journal::answered_alone`].
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Ordering::SeqCst)
    }

    /// Records an event that is no client operation.
    pub fn note(&self, f: &str, value: Value) {
        let mut inner = self.lock();
        let event = self.stamped(Event::new(NEMESIS, Kind::Info, f, value));
        inner.add(event);
    }

    fn stamped(&self, mut event: Event) -> Event {
        event.time = Some(u64::try_from(self.begun.elapsed().as_nanos()).unwrap_or(u64::MAX));
        event
    }

    /// Records the start of an operation.
    pub(crate) fn invoke(&self, process: i64, f: &'static str, key: Value, value: Value) -> Begun {
        let mut inner = self.lock();
        let event = Event { key: key.clone(), ..Event::new(process, Kind::Invoke, f, value) };
        inner.add(self.stamped(event));
        Begun { process, f, key, since: Instant::now() }
    }

    /// Records an answer that a member gave without the others. It does not show that the cluster goes on.
    pub(crate) fn answered_alone(&self, begun: &Begun, value: Value) {
        self.finish(begun, Ending::Answered, Some((Kind::Ok, value)));
    }

    /// Records an answer.
    pub(crate) fn answered(&self, begun: Begun, value: Value) {
        self.answered_alone(&begun, value);
        self.acknowledged.fetch_add(1, Ordering::SeqCst);
    }

    /// Records that an operation certainly had no effect.
    pub(crate) fn refused(&self, begun: Begun, why: &str) {
        self.finish(&begun, Ending::Refused, Some((Kind::Fail, Value::Str(why.into()))));
    }

    /// Records that the effect of an operation is unknown, and leaves the operation open.
    pub(crate) fn unknown(&self, begun: Begun) {
        self.finish(&begun, Ending::Unknown, None);
    }

    fn finish(&self, begun: &Begun, ending: Ending, completion: Option<(Kind, Value)>) {
        let took = u32::try_from(begun.since.elapsed().as_micros()).unwrap_or(u32::MAX);
        let mut inner = self.lock();
        let at = u32::try_from(self.begun.elapsed().as_millis()).unwrap_or(u32::MAX);
        inner.samples.push(Sample { at, took, ending });
        if let Some((kind, value)) = completion {
            let key = begun.key.clone();
            let event = Event { key, ..Event::new(begun.process, kind, begun.f, value) };
            inner.add(self.stamped(event));
        }
    }

    /// Completes the open operations according to the log of changes. Call it after all clients have ended.
    pub(crate) fn resolve(&self, log: &Log) {
        let mut inner = self.lock();
        for event in resolved(&inner.events, log) {
            inner.add(self.stamped(event));
        }
    }

    /// Flushes the file and takes the history.
    ///
    /// # Errors
    /// The first failed write to the file.
    pub(crate) fn history(&self) -> Result<History, String> {
        let mut inner = self.lock();
        if let Some(trouble) = inner.trouble.take() {
            return Err(trouble.to_string());
        }
        if let Some(mut lines) = inner.lines.take() {
            lines.flush().map_err(|error| error.to_string())?;
        }
        let events = std::mem::take(&mut inner.events);
        Ok(History::new(events))
    }

    /// The end, latency and outcome of each operation so far.
    pub fn samples(&self) -> Vec<Sample> {
        self.lock().samples.clone()
    }

    /// The numbers of answered, refused and unknown operations so far.
    pub fn counts(&self) -> [u64; 3] {
        let inner = self.lock();
        let mut counts = [0; 3];
        for sample in &inner.samples {
            counts[sample.ending as usize] += 1;
        }
        counts
    }
}

impl Inner {
    fn add(&mut self, event: Event) {
        tracing::info!(
            "client {} {:?} {} {} {}",
            event.process,
            event.kind,
            event.f,
            plain(&event.key),
            plain(&event.value)
        );
        if let Some(lines) = &mut self.lines
            && let Err(error) = write_event(lines, &event)
        {
            self.trouble.get_or_insert(error);
        }
        self.events.push(event);
    }
}

/// The change that a write makes: the key, and the value unless it is a deletion.
fn effect(event: &Event) -> Option<(String, Option<String>)> {
    let text = |value: &Value| value.as_name().map(str::to_owned);
    match &*event.f {
        "put" => Some((text(&event.key)?, Some(text(&event.value)?))),
        "delete" => Some((text(&event.key)?, None)),
        "txn" => match event.value.get("then")?.as_list()?.first()?.as_list()? {
            [_, key, value] => Some((text(key)?, Some(text(value)?))),
            _ => None,
        },
        _ => None,
    }
}

/// The completions of all open operations. A revision that belongs to an answered write cannot belong to an open one.
fn resolved(events: &[Event], log: &Log) -> Vec<Event> {
    let mut open: BTreeMap<i64, &Event> = BTreeMap::new();
    let mut claimed = BTreeSet::new();
    for event in events.iter().filter(|event| event.process != NEMESIS) {
        match event.kind {
            Kind::Invoke => drop(open.insert(event.process, event)),
            Kind::Ok | Kind::Fail | Kind::Info => {
                let invoke = open.remove(&event.process);
                if event.kind == Kind::Ok && invoke.is_some_and(|invoke| wrote(invoke, event)) {
                    claimed.extend(event.value.get("revision").and_then(Value::as_int));
                }
            }
        }
    }
    let mut free: BTreeMap<(String, Option<String>), VecDeque<i64>> = BTreeMap::new();
    for (revision, changes) in log.iter().filter(|(revision, _)| !claimed.contains(*revision)) {
        for change in changes {
            free.entry(change.clone()).or_default().push_back(*revision);
        }
    }
    // Identical open operations (deletions of one key) get their revisions in the order of their start; any order would
    // do.
    let mut open: Vec<(i64, &Event)> = open.into_iter().collect();
    open.sort_by_key(|(_, invoke)| invoke.time);
    let complete = |(process, invoke): (i64, &Event)| {
        let change = effect(invoke);
        let at = change.and_then(|change| free.get_mut(&change)?.pop_front());
        let (kind, value) = match (at, &*invoke.f) {
            (None, _) => (Kind::Fail, Value::Str("it never happened".into())),
            (Some(at), "delete") => {
                (Kind::Ok, map([("revision", Value::Int(at)), ("deleted", Value::Int(1))]))
            }
            (Some(at), "txn") => {
                (Kind::Ok, map([("revision", Value::Int(at)), ("succeeded", Value::Bool(true))]))
            }
            (Some(at), _) => (Kind::Ok, map([("revision", Value::Int(at))])),
        };
        Event { key: invoke.key.clone(), ..Event::new(process, kind, &invoke.f, value) }
    };
    open.into_iter().map(complete).collect()
}

/// Whether an answered operation created the revision of its answer.
pub(crate) fn wrote(invoke: &Event, answer: &Event) -> bool {
    match &*invoke.f {
        "put" => true,
        "delete" => answer.value.get("deleted").and_then(Value::as_int) != Some(0),
        "txn" => answer.value.get("succeeded") == Some(&Value::Bool(true)),
        _ => false,
    }
}

/// The revision and the change that an answered write must have left in the log.
pub(crate) fn promised(invoke: &Event, answer: &Event) -> Option<(i64, (String, Option<String>))> {
    let revision = answer.value.get("revision").and_then(Value::as_int)?;
    wrote(invoke, answer).then_some(())?;
    Some((revision, effect(invoke)?))
}

/// The events whose key is the name of a workload, and the faults.
pub(crate) fn part_of(history: &History, workload: &str) -> History {
    let name = text(workload);
    let own = history.events.iter().filter(|event| event.key == name || event.process == NEMESIS);
    History::new(own.map(|event| Event { key: Value::Nil, ..event.clone() }).collect())
}

/// A map for the judges, with sorted keys.
pub fn map<const N: usize>(entries: [(&str, Value); N]) -> Value {
    let entries = entries.into_iter().map(|(name, value)| (Value::Str(name.into()), value));
    let mut map = Value::Map(entries.collect());
    map.put_in_order();
    map
}

/// A text for the judges.
pub fn text(text: impl Into<Box<str>>) -> Value {
    Value::Str(text.into())
}

/// Writes one event as a line that `quorate check` reads.
pub(crate) fn write_event(out: &mut impl Write, event: &Event) -> io::Result<()> {
    let kind = match event.kind {
        Kind::Invoke => "invoke",
        Kind::Ok => "ok",
        Kind::Fail => "fail",
        Kind::Info => "info",
    };
    let process = if event.process == NEMESIS { json!("nemesis") } else { json!(event.process) };
    let mut line = json!({"process": process, "type": kind, "f": &*event.f});
    // Empty fields are left out: a transaction has no key, and few events have a time.
    for (name, value) in [("key", &event.key), ("value", &event.value)] {
        if !value.is_nil() || name == "value" {
            line[name] = plain(value);
        }
    }
    if let Some(time) = event.time {
        line["time"] = json!(time);
    }
    serde_json::to_writer(&mut *out, &line)?;
    out.write_all(b"\n")
}

fn plain(value: &Value) -> serde_json::Value {
    match value {
        Value::Nil => json!(null),
        Value::Bool(value) => json!(value),
        Value::Int(value) => json!(value),
        Value::Number(text) | Value::Str(text) | Value::Keyword(text) => json!(text),
        Value::List(items) => items.iter().map(plain).collect(),
        Value::Map(entries) => {
            let named = |(key, value): &(Value, Value)| {
                (key.as_name().unwrap_or_default().to_owned(), plain(value))
            };
            serde_json::Value::Object(entries.iter().map(named).collect())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn journal(directory: &Path) -> Journal {
        Journal::new(Some(&directory.join("history.jsonl")), 1).unwrap()
    }

    fn log(changes: &[(i64, &str, Option<&str>)]) -> Log {
        let change = |(revision, key, value): &(i64, &str, Option<&str>)| {
            (*revision, vec![((*key).to_owned(), value.map(str::to_owned))])
        };
        changes.iter().map(change).collect()
    }

    #[test]
    fn what_stayed_open_is_completed_as_the_log_tells() {
        let directory = tempfile::tempdir().unwrap();
        let journal = journal(directory.path());
        let lost = journal.invoke(0, "put", text("a"), text("x"));
        journal.unknown(lost);
        let never = journal.invoke(1, "put", text("a"), text("y"));
        journal.unknown(never);
        let deleted = journal.invoke(2, "delete", text("a"), Value::Nil);
        journal.answered(deleted, map([("revision", Value::Int(3)), ("deleted", Value::Int(1))]));
        let gone = journal.invoke(3, "delete", text("a"), Value::Nil);
        journal.unknown(gone);
        // The deletion at revision 3 belongs to the third client.
        journal.resolve(&log(&[(2, "a", Some("x")), (3, "a", None)]));
        let (history, samples) = (journal.history().unwrap(), journal.samples());
        let ends: Vec<_> = history.events.iter().rev().take(3).map(|event| event.kind).collect();
        assert_eq!(ends, [Kind::Fail, Kind::Fail, Kind::Ok]);
        assert_eq!(samples.len(), 4);
        // The file reads back as a history that the judge accepts.
        let bytes = std::fs::read(directory.path().join("history.jsonl")).unwrap();
        let read = quorate_check::read::read_bytes(&bytes, None).unwrap();
        assert_eq!(read.operations().unwrap().len(), 4);
        let model = quorate_check::model::find("etcd").unwrap();
        for history in [&read, &history] {
            let report = (model.check)(history, &quorate_check::limits::Options::default());
            assert_eq!(report.unwrap().verdict, quorate_check::verdict::Verdict::Yes);
        }
    }
}
