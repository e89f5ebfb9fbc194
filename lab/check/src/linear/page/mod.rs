//! Draws an HTML page about a part of a history: a timeline per process, the operations that cause a refusal, and the
//! longest partial linearizations, as Porcupine does. The page is one file without external references, for light and
//! dark mode.
//!
//! This module collects the data as JSON, and `page.js` draws it. The horizontal axis shows the order of events and not
//! time: durations do not matter for linearizability, and one long operation would compress all others.

use std::collections::BTreeMap;
use std::time::Duration;

use super::describe;
use super::search::{Bounds, Outcome, Search};
use super::spec::{Item, Object, Part};
use crate::history::{History, Operation};
use crate::json::{array, object, text};
use crate::limits::{Meter, Options};

/// The most operations on a page, around those that cause the refusal. A browser draws this many easily.
const OPERATIONS_MAX: usize = 2_000;
/// The most partial linearizations on a page.
const SEQUENCES_MAX: usize = 12;
/// The most characters of a state. Values with many appends get long.
const STATE_MAX: usize = 160;
/// The limits on configurations and time for finding partial linearizations.
const STEPS: u64 = 50_000;
const TIME: Duration = Duration::from_secs(3);

/// The content of a page.
pub struct Subject<'a, S: Object> {
    /// The history.
    pub history: &'a History,
    /// Its operations.
    pub operations: &'a [Operation],
    /// The part that is shown.
    pub part: &'a Part<S>,
    /// The indexes of the items that cause a refusal; empty if the part was not refused.
    pub core: &'a [usize],
    /// The verdict in one or two words.
    pub verdict: &'a str,
    /// The verdict in one sentence.
    pub summary: &'a str,
}

/// Draws the page.
pub fn draw<S: Object>(subject: &Subject<S>) -> String {
    let shown = shown(subject);
    let places: BTreeMap<usize, usize> =
        shown.iter().enumerate().map(|(number, place)| (*place, number)).collect();
    let data = object(&[
        ("verdict", text(subject.verdict)),
        ("summary", text(subject.summary)),
        (
            "key",
            if subject.part.key.is_nil() { text("") } else { text(&subject.part.key.to_string()) },
        ),
        ("hidden", (subject.part.items.len() - shown.len()).to_string()),
        ("operations", array(shown.iter().map(|place| operation(subject, *place)))),
        (
            "sequences",
            array(
                sequences(subject)
                    .iter()
                    .map(|sequence| self::sequence(subject, sequence, &places)),
            ),
        ),
    ]);
    let page = include_str!("page.html");
    page.replace("/*STYLE*/", include_str!("page.css"))
        .replace("/*SCRIPT*/", include_str!("page.js"))
        // Inserted last, so that text in the history cannot be taken for one of the placeholders above.
        .replace("/*DATA*/", &data)
}

/// The indexes of the items on the page, in order: all of them, or the last ones before the end of the refusal's cause.
fn shown<S: Object>(subject: &Subject<S>) -> Vec<usize> {
    let count = subject.part.items.len();
    let last =
        subject.core.iter().max().map_or(count, |last| (last + OPERATIONS_MAX / 4).min(count));
    let first = last.saturating_sub(OPERATIONS_MAX);
    let is_shown = |place: &usize| (first..last).contains(place) || subject.core.contains(place);
    (0..count).filter(is_shown).collect()
}

fn operation<S: Object>(subject: &Subject<S>, place: usize) -> String {
    let item = &subject.part.items[place];
    let operation = &subject.operations[item.operation];
    let invoke = &subject.history.events[operation.start];
    let nanoseconds = |place: usize| subject.history.events[place].time;
    let duration = operation.end.and_then(nanoseconds).zip(invoke.time);
    let duration = duration.map(|(end, start)| end.saturating_sub(start));
    object(&[
        ("process", invoke.process.to_string()),
        ("start", item.start.to_string()),
        ("end", if item.is_known() { item.end.to_string() } else { "null".to_owned() }),
        ("label", text(&clip(&describe::operation(subject.history, operation), STATE_MAX))),
        ("line", text(&describe::lines(subject.history, operation))),
        ("took", duration.map_or("null".to_owned(), |nanoseconds| nanoseconds.to_string())),
        ("core", subject.core.contains(&place).to_string()),
    ])
}

/// A complete linearization, or the longest partial ones.
fn sequences<S: Object>(subject: &Subject<S>) -> Vec<Vec<usize>> {
    let Part { spec, items, .. } = subject.part;
    let meter = Meter::start(&Options { time: Some(TIME), ..Options::default() });
    let bounds = Bounds { meter: &meter, share: 1, steps: STEPS, gauge: None };
    let mut search = Search::new(spec, items, bounds).recording();
    if let Outcome::Linearizable(sequence) = search.run() {
        return vec![sequence];
    }
    let mut sequences = search.into_partials().sequences;
    sequences.sort_by_key(|sequence| std::cmp::Reverse(sequence.len()));
    sequences.truncate(SEQUENCES_MAX);
    sequences
}

/// A sequence with the state after each operation. Operations that are not on the page are skipped.
fn sequence<S: Object>(
    subject: &Subject<S>,
    sequence: &[usize],
    places: &BTreeMap<usize, usize>,
) -> String {
    let Part { spec, items, .. } = subject.part;
    let mut state = spec.initial();
    let mut steps = Vec::new();
    for place in sequence {
        let Some(next) = spec.step(&state, &items[*place].op) else { break };
        state = next;
        if let Some(number) = places.get(place) {
            let state = text(&clip(&spec.show(&state), STATE_MAX));
            steps.push(array([number.to_string(), state].into_iter()));
        }
    }
    let is_left = |item: &Item<S::Op>, place: usize| item.is_known() && !sequence.contains(&place);
    let left = places.iter().filter(|(place, _)| is_left(&items[**place], **place)).count();
    object(&[("steps", array(steps.into_iter())), ("left", left.to_string())])
}

fn clip(text: &str, characters: usize) -> String {
    match text.char_indices().nth(characters) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
