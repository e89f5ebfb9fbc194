//! The report at the end: text for people, JSON for scripts, and the HTML page.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::json;

use crate::fault::Fault;
use crate::journal::{Ending, Sample};
use crate::nemesis::Struck;
use crate::page::{self, Story, quantile};
use crate::verdict::{self, Finding, Judged};

/// The results of a test.
#[derive(Debug)]
pub struct Report {
    /// The seed of the random numbers.
    pub(crate) seed: u64,
    /// The number of members at the start.
    pub(crate) members: usize,
    /// The number of places for members.
    pub(crate) places: usize,
    pub(crate) clients: u16,
    /// The duration of the test.
    pub(crate) lasted: Duration,
    pub(crate) struck: Vec<Struck>,
    pub(crate) samples: Vec<Sample>,
    pub(crate) judged: Vec<Judged>,
    /// The directory of the written files.
    pub(crate) out: PathBuf,
    /// The files of the histories that `quorate check` reads.
    pub(crate) histories: Vec<String>,
    /// Whether `watches.jsonl` was written too.
    pub(crate) has_watches: bool,
}

impl Report {
    /// The exit code: 0 when every promise was kept, 1 when one was broken, 2 when that could not be decided.
    pub fn code(&self) -> u8 {
        verdict::code(&self.judged)
    }

    fn headline(&self) -> &'static str {
        match self.code() {
            0 => "every promise was kept",
            1 => "a promise is broken",
            _ => "not decided",
        }
    }

    /// The median and the 99th percentile of the latency, in milliseconds.
    fn latencies(&self) -> [f64; 2] {
        let answered = self.samples.iter().filter(|sample| sample.ending == Ending::Answered);
        let mut took: Vec<u32> = answered.map(|sample| sample.took).collect();
        took.sort_unstable();
        [500, 990].map(|part| f64::from(quantile(&took, part)) / 1_000.0)
    }

    fn faults(&self) -> impl Iterator<Item = (&'static str, usize)> {
        crate::nemesis::counts(&self.struck).map(|(struck, count)| (struck.name, count))
    }

    /// The verdict for people.
    pub fn text(&self) -> String {
        let samples = &self.samples;
        let seconds = self.lasted.as_secs_f64();
        let faults = self.faults().map(|(fault, count)| format!("{count} {fault}"));
        let [half, most] = self.latencies();
        let mut text = format!(
            "\n{} operations in {seconds:.1} s ({:.0}/s): {} answered, {} refused, {} unknown; half within {half:.1} ms, \
             99 of 100 within {most:.1} ms\n{} faults: {}\n\n",
            samples.len(),
            samples.len() as f64 / seconds,
            count(samples, Ending::Answered),
            count(samples, Ending::Refused),
            count(samples, Ending::Unknown),
            self.struck.len(),
            faults.collect::<Vec<_>>().join(", "),
        );
        for Judged { name, finding } in &self.judged {
            let _ = match finding {
                Finding::Fine(what) => writeln!(text, "  {name:<13} kept         {what}"),
                Finding::Unknown(why) => writeln!(text, "  {name:<13} not decided  {why}"),
                Finding::Broken(said) => {
                    writeln!(text, "  {name:<13} BROKEN       {}", said.join("\n    "))
                }
            };
        }
        let out = self.out.display();
        let _ = write!(text, "\n{}: {out}/chaos.html", self.headline());
        text.extend(self.histories.iter().map(|file| format!(", {out}/{file}")));
        text +=
            &if self.has_watches { format!(", {out}/watches.jsonl\n") } else { "\n".to_owned() };
        text
    }

    /// The verdict as JSON.
    pub fn json(&self) -> String {
        let finding = |judged: &Judged| match &judged.finding {
            Finding::Fine(what) => json!({"judge": judged.name, "verdict": "yes", "about": what}),
            Finding::Unknown(why) => {
                json!({"judge": judged.name, "verdict": "unknown", "about": why})
            }
            Finding::Broken(said) => {
                json!({"judge": judged.name, "verdict": "no", "evidence": said})
            }
        };
        let faults =
            self.faults().map(|(fault, count)| (fault.to_owned(), serde_json::Value::from(count)));
        let [half, most] = self.latencies();
        json!({
            "verdict": self.headline(),
            "code": self.code(),
            "seed": self.seed,
            "members": self.members,
            "clients": self.clients,
            "seconds": self.lasted.as_secs_f64(),
            "answered": count(&self.samples, Ending::Answered),
            "refused": count(&self.samples, Ending::Refused),
            "unknown": count(&self.samples, Ending::Unknown),
            "median_ms": half,
            "p99_ms": most,
            "faults": faults.collect::<serde_json::Map<_, _>>(),
            "judges": self.judged.iter().map(finding).collect::<Vec<_>>(),
            "page": self.out.join("chaos.html"),
            "history": self.out.join("history.jsonl"),
            "histories": self.histories.iter().map(|file| self.out.join(file)).collect::<Vec<_>>(),
            "watches": self.has_watches.then(|| self.out.join("watches.jsonl")),
        })
        .to_string()
    }

    /// The HTML page.
    pub(crate) fn page(&self) -> String {
        let subtitle = format!(
            "{} members, {} clients, seed {}: {} operations and {} faults in {:.0} s",
            self.members,
            self.clients,
            self.seed,
            self.samples.len(),
            self.struck.len(),
            self.lasted.as_secs_f64()
        );
        page::draw(&Story {
            subtitle,
            headline: self.headline(),
            members: self.places,
            lasted: self.lasted,
            struck: &self.struck,
            samples: &self.samples,
            judged: &self.judged,
        })
    }
}

/// The number of operations that ended in this way.
fn count(samples: &[Sample], ending: Ending) -> usize {
    samples.iter().filter(|sample| sample.ending == ending).count()
}

/// The number of times that a fault was injected.
pub fn strikes(struck: &[Struck], fault: Fault) -> usize {
    struck.iter().filter(|struck| struck.fault == fault).count()
}
