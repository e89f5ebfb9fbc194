//! Draws a recording as an HTML page: one file with its style, script and events, which loads nothing from the network.
//!
//! Each node has a horizontal line, and time runs to the right. The page has the vector clock of every shown event over
//! the whole recording. So the past and the future that it marks for an event are correct, although a part of them may
//! be outside the shown window.
//!
//! The script and the style are built from `dashboard/src/lab`, by `npm run build` in `dashboard`.

mod data;

use crate::film::Film;
use crate::story;
use serde_json::Value;
use std::time::Duration;

/// The default number of events on a page. A browser draws this many without delay.
pub const MOST: usize = 20_000;

/// The part of a recording that a page shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Window {
    /// The start; `None` for the beginning.
    pub from: Option<Duration>,
    /// The end; `None` for the end.
    pub to: Option<Duration>,
    /// The most events.
    pub most: usize,
    /// The initial view of the page; `None` for the violation, or for everything.
    pub focus: Option<(Duration, Duration)>,
}

impl Default for Window {
    fn default() -> Window {
        Window { from: None, to: None, most: MOST, focus: None }
    }
}

/// A page, and how much of the recording it contains.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Page {
    /// The content of the file.
    pub html: String,
    /// The number of events on the page.
    pub shown: usize,
    /// The number of events in the recording.
    pub total: usize,
    /// A note for the reader if events were left out.
    pub note: Option<String>,
}

/// Draws a recording. `title` is the heading of the page and says how to reproduce the run.
pub fn page(film: &Film, title: &str, window: &Window) -> Page {
    let data = content(film, title, window);
    let shown = data["events"].as_array().map_or(0, Vec::len);
    let note = data["note"].as_str().map(str::to_owned);
    Page { html: html(&data), shown, total: film.events.len(), note }
}

/// The data of a page about a recording, as a JSON object.
pub fn content(film: &Film, title: &str, window: &Window) -> Value {
    let (first, last) = range(film, window);
    let (shown, total) = (last - first, film.events.len());
    let time = |at: usize| story::seconds(Duration::from_nanos(film.events[at].at.0));
    let note = (shown < total && shown > 0).then(|| {
        let (from, to) = (time(first), time(last - 1));
        format!(
            "{shown} of {total} events are shown, from {from} s to {to} s; on the command line, --from, --to and --most choose others"
        )
    });
    data::data(film, title, first..last, window.focus, note.as_deref())
}

/// The file that shows this data. `dashboard/src/lab/result.ts` describes what the data may contain besides its `title`.
pub fn html(data: &Value) -> String {
    format!(
        r#"<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="content-security-policy" content="default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'">
<title>{title}</title>
<style>{style}</style>
</head>
<body>
<p id="unshown">If this text stays, this file is damaged, or the browser does not run its script.</p>
<script type="application/json" id="film">{data}</script>
<script>{script}</script>
</body>
</html>
"#,
        title = escape(data["title"].as_str().unwrap_or_default()),
        style = include_str!("viewer.css"),
        // Only `<` could end the script element early.
        data = data.to_string().replace('<', "\\u003c"),
        script = include_str!("viewer.js"),
    )
}

/// The range of events in a window. If there are too many, the ones before the violation are kept; without a violation,
/// the first ones.
fn range(film: &Film, window: &Window) -> (usize, usize) {
    let at = |index: usize| Duration::from_nanos(film.events[index].at.0);
    let all = 0..film.events.len();
    let first = all.clone().find(|i| window.from.is_none_or(|from| at(*i) >= from));
    let first = first.unwrap_or(film.events.len());
    let last = all.rev().find(|i| window.to.is_none_or(|to| at(*i) <= to));
    let last = last.map_or(0, |last| last + 1).max(first);
    let most = window.most.max(1);
    if last - first <= most {
        return (first, last);
    }
    match film.violation().filter(|broken| (first..last).contains(broken)) {
        Some(broken) => {
            let last = (broken + 1 + most / 10).min(last);
            (last.saturating_sub(most).max(first), last)
        }
        None => (first, first + most),
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
