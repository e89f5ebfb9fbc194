//! The results of checkers: yes, no with an explanation, or unknown with a reason; and errors of unusable histories.
//!
//! A refusal must convince a reader who did not run the checker. It names the violated property and shows the smallest
//! evidence that the checker found, as operations of the history.

use std::time::Duration;

use thiserror::Error;

use crate::history::{Event, Position};

/// The decision of a checker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The history has the property.
    Yes,
    /// The history violates the property.
    No(Refusal),
    /// The limits or the history did not suffice for a decision.
    Unknown(Reason),
}

impl Verdict {
    /// Turns a yes into "unknown" if the history has no answer that could have contradicted the property.
    #[must_use]
    pub fn if_checked(self, has_answers: bool) -> Verdict {
        match self {
            Verdict::Yes if !has_answers => Verdict::Unknown(Reason::Undecidable(
                "nothing was judged: no answer in this history could break the promise".to_owned(),
            )),
            verdict => verdict,
        }
    }
}

/// The explanation of a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The violated property by its usual name: `linearizability`, `G1c`, `read your writes`, …
    pub property: String,
    /// One sentence with the values.
    pub summary: String,
    /// The evidence in a few lines, each an operation or a step of the argument.
    pub evidence: Vec<String>,
    /// The indexes in `History::events` of the invocations or events in the evidence, in order.
    pub events: Vec<usize>,
}

/// A violation of one of several rules: the property, a sentence with the values, and the indexes of the events.
pub(crate) type Violation = (&'static str, String, Vec<usize>);

/// The number of violations that are shown in full; the others are counted.
const SHOWN: usize = 16;

impl Refusal {
    /// The refusal for these violations, if there are any. The first one names the property.
    pub(crate) fn of(breaches: Vec<Violation>) -> Option<Refusal> {
        let (property, summary, events) = breaches.first()?.clone();
        let told = breaches.iter().take(SHOWN);
        let mut evidence: Vec<String> =
            told.map(|(name, sentence, _)| format!("{name}: {sentence}")).collect();
        evidence.push(format!("{} breaches in all", breaches.len()));
        Some(Refusal { property: property.to_owned(), summary, evidence, events })
    }
}

/// Why a checker could not decide.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Reason {
    /// The search took longer than allowed.
    #[error("not decided within the time limit of {limit:?}")]
    Time {
        /// The time limit.
        limit: Duration,
    },
    /// The search would have needed more memory than allowed.
    #[error("not decided within the memory limit of {limit} bytes")]
    Memory {
        /// The memory limit in bytes.
        limit: usize,
    },
    /// The history lacks what is needed for a decision, for example unique values.
    #[error("{0}")]
    Undecidable(String),
}

/// The result of a checker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The decision.
    pub verdict: Verdict,
    /// What was examined, as labels and numbers (`operations`, `partitions`, `states visited`, …), for people and for
    /// JSON.
    pub figures: Vec<(&'static str, u64)>,
    /// An HTML page without external references, if requested and supported by the checker.
    pub page: Option<String>,
}

impl Report {
    /// A report without figures and page.
    pub fn new(verdict: Verdict) -> Report {
        Report { verdict, figures: Vec::new(), page: None }
    }

    /// The JSON that the page draws, for programs that draw their own picture. Its form may change between releases.
    pub fn picture(&self) -> Option<&str> {
        let (_, rest) =
            self.page.as_ref()?.split_once(r#"<script type="application/json" id="picture">"#)?;
        Some(rest.split_once("</script>")?.0)
    }
}

/// A history that cannot be parsed, or that a checker cannot use.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{position}: {message}")]
pub struct HistoryError {
    /// The position in the file.
    pub position: Position,
    /// What is wrong, with the values.
    pub message: String,
}

impl HistoryError {
    /// An error about an event.
    pub fn at(event: &Event, message: impl Into<String>) -> HistoryError {
        HistoryError { position: event.position, message: message.into() }
    }
}
