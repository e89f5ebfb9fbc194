//! The findings of the judges.

use quorate_check::history::History;
use quorate_check::limits::Options;
use quorate_check::model::find;
use quorate_check::verdict::Verdict;
use std::time::Duration;

/// The limits of time and memory for one judge.
const JUDGE_TIME: Duration = Duration::from_secs(600);
const JUDGE_BYTES: usize = 4 << 30;
/// The maximum number of complaints that a judge reports.
pub(crate) const MOST_SAID: usize = 10;

/// The result of one judge.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Finding {
    /// No complaint; the text says what was checked.
    Fine(String),
    /// A promise is broken; the lines are the evidence.
    Broken(Vec<String>),
    /// The check could not be completed.
    Unknown(String),
}

/// A judge's name and result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Judged {
    /// The name of the judge.
    pub name: &'static str,
    /// What it has found.
    pub finding: Finding,
}

impl Judged {
    /// The result is [`Finding::Broken`] if there is a complaint.
    pub fn of(name: &'static str, mut complaints: Vec<String>, fine: String) -> Judged {
        let more = complaints.len().saturating_sub(MOST_SAID);
        complaints.truncate(MOST_SAID);
        if more > 0 {
            complaints.push(format!("and {more} more"));
        }
        let finding = match complaints.is_empty() {
            true => Finding::Fine(fine),
            false => Finding::Broken(complaints),
        };
        Judged { name, finding }
    }

    /// A check that could not be completed.
    pub fn unknown(name: &'static str, why: impl Into<String>) -> Judged {
        Judged { name, finding: Finding::Unknown(why.into()) }
    }
}

/// The exit code for all judges: 1 if a promise is broken, else 2 if a check could not be completed, else 0.
pub fn code(judged: &[Judged]) -> u8 {
    let is = |wanted: fn(&Finding) -> bool| judged.iter().any(|judged| wanted(&judged.finding));
    match () {
        () if is(|finding| matches!(finding, Finding::Broken(_))) => 1,
        () if is(|finding| matches!(finding, Finding::Unknown(_))) => 2,
        () => 0,
    }
}

/// Runs one of the models of `quorate check`.
pub fn judge(name: &'static str, model: &str, history: &History) -> Judged {
    let options =
        Options { time: Some(JUDGE_TIME), memory: Some(JUDGE_BYTES), ..Options::default() };
    let model = find(model).expect("a model of the registry");
    let report = match (model.check)(history, &options) {
        Ok(report) => report,
        Err(error) => return Judged::unknown(name, format!("no history to judge: {error}")),
    };
    match report.verdict {
        Verdict::Yes => {
            let figures = report.figures.iter().map(|(what, count)| format!("{count} {what}"));
            Judged::of(name, vec![], figures.collect::<Vec<_>>().join(", "))
        }
        Verdict::Unknown(reason) => Judged::unknown(name, reason.to_string()),
        Verdict::No(refusal) => {
            let mut said = vec![format!("{}: {}", refusal.property, refusal.summary)];
            said.extend(refusal.evidence);
            Judged::of(name, said, String::new())
        }
    }
}
