//! Holds each answer to the consistency level that the answer itself claims.
//!
//! The history has reads and writes of registers in several keyspaces. No value is written to a key twice.
//!
//! | event | `key` | `value` |
//! |---|---|---|
//! | `invoke` of `write` | `[keyspace key]` | `{value session}` |
//! | `invoke` of `read` | `[keyspace key]` | `{session}` or nil |
//! | `ok` of `write` | the same, or nil | `{level replicas all_replicas}` |
//! | `ok` of `read` | the same, or nil | `{value level staleness_ms replicas all_replicas}` |
//!
//! Every read must return nil or a value that was written. [`Level`] says what each level adds. Without a `session`, the
//! process is the session. A session may continue in another process after an operation of unknown outcome.
//!
//! A write of unknown outcome has no claim. It is held to the weakest level of the acknowledged writes of its keyspace. It
//! follows the earlier operations of its session, and the later ones need not see it.
//!
//! ```
//! use quorate_check::{claimed, limits::Options, read::read, verdict::Verdict};
//!
//! let history = r#"
//!     {"process": 0, "type": "invoke", "f": "write", "key": ["feed", "q"], "value": {"value": "why"}}
//!     {"process": 0, "type": "ok", "f": "write", "value": {"level": "causal"}}
//!     {"process": 0, "type": "invoke", "f": "read", "key": ["feed", "q"]}
//!     {"process": 0, "type": "ok", "f": "read", "value": {"value": null, "level": "causal"}}"#;
//! let rows = claimed::rows(&read(history, None)?, &Options::default())?;
//! assert!(matches!(rows[0].verdict, Verdict::No(_)), "the session misses its own write");
//! # Ok::<(), quorate_check::verdict::HistoryError>(())
//! ```

mod format;
mod freshness;
mod orders;

use std::collections::BTreeMap;

use crate::history::{History, Outcome};
use crate::limits::{Meter, Options};
use crate::verdict::{HistoryError, Reason, Report, Verdict};
use format::Access;
use orders::Orders;

/// The name of this model in the [registry](crate::model::MODELS).
pub const NAME: &str = "claimed";

/// What an answer claims, the strongest level first.
///
/// A read *misses* a write if it returns nil, or a value that was acknowledged before that write was invoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// The linearizable operations on a key have one order that agrees with real time.
    Linearizable,
    /// The sequential and the linearizable operations of a keyspace have one order. It agrees with each session, and with
    /// the real-time order of the linearizable operations.
    Sequential,
    /// The causal operations of all keyspaces together are causally consistent, and those of each keyspace converge.
    Causal,
    /// The read misses no acknowledged write whose replicas must overlap its own: R + W > N.
    Quorum,
    /// A local read with `staleness_ms`: it misses no write that was acknowledged this long before its invocation. Reads
    /// of the other levels are also held to their `staleness_ms`.
    Bounded,
    /// The read may return any value that was written.
    Local,
}

impl Level {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Level::Linearizable => "linearizable",
            Level::Sequential => "sequential",
            Level::Causal => "causal",
            Level::Quorum => "quorum",
            Level::Bounded => "bounded",
            Level::Local => "local",
        }
    }
}

/// The answers of one keyspace that claim one level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The name of the keyspace.
    pub keyspace: String,
    /// The claimed level.
    pub level: Level,
    /// The number of answered reads.
    pub reads: u64,
    /// The number of acknowledged writes.
    pub writes: u64,
    /// Whether the claim holds.
    pub verdict: Verdict,
}

impl Row {
    /// Whether the row has no read that could have contradicted its claim.
    pub fn is_unchecked(&self) -> bool {
        self.verdict == Verdict::Yes.if_checked(false)
    }
}

/// Checks all claims, and returns one verdict.
///
/// # Errors
///
/// As [`rows`].
pub fn claimed(history: &History, options: &Options) -> Result<Report, HistoryError> {
    Ok(report(&rows(history, options)?))
}

/// Checks all claims, and returns a verdict for each keyspace and level.
///
/// # Errors
///
/// An event that does not have the format of this module, a value that is written to a key twice, or a session with two
/// operations at a time.
pub fn rows(history: &History, options: &Options) -> Result<Vec<Row>, HistoryError> {
    let meter = Meter::start(options);
    let accesses = format::read(history)?;
    let mut rows: BTreeMap<(&str, Level), Row> = BTreeMap::new();
    for access in accesses.iter().filter(|access| access.is_answered()) {
        let (keyspace, level) = (access.keyspace, access.claim.level);
        let row = rows.entry((keyspace, level)).or_insert_with(|| Row {
            keyspace: keyspace.to_owned(),
            level,
            reads: 0,
            writes: 0,
            verdict: Verdict::Yes,
        });
        *(if access.is_write { &mut row.writes } else { &mut row.reads }) += 1;
    }
    let mut keyspaces: BTreeMap<&str, Vec<&Access>> = BTreeMap::new();
    let writes = freshness::Writes::new(history, &accesses);
    for access in accesses.iter().filter(|access| access.operation.outcome != Outcome::Fail) {
        let refusal = if access.is_write { None } else { writes.check(access) };
        // A wrong read takes no part in the orders, so that other levels are not blamed for it.
        match (refusal, rows.get_mut(&(access.keyspace, access.claim.level))) {
            (Some(refusal), Some(row)) => worsen(&mut row.verdict, Verdict::No(refusal)),
            (_, _) => keyspaces.entry(access.keyspace).or_default().push(access),
        }
    }
    let orders = Orders { history, options, meter };
    let causal = rows.keys().filter(|(_, level)| *level == Level::Causal);
    let causal: Vec<&[&Access]> =
        causal.filter_map(|(name, _)| keyspaces.get(name).map(Vec::as_slice)).collect();
    let together = orders.causal_together(&causal)?;
    let mut not_linearizable = None;
    for (&(name, level), row) in &mut rows {
        let own = keyspaces.get(name).map_or(&[][..], Vec::as_slice);
        let verdict = match level {
            Level::Linearizable => {
                let verdict = orders.linearizable(own)?;
                not_linearizable = matches!(verdict, Verdict::No(_)).then_some(name);
                verdict
            }
            Level::Sequential if not_linearizable == Some(name) => {
                undecided("the linearizable operations of this keyspace have no order")
            }
            Level::Sequential => orders.sequential(own)?,
            Level::Causal => {
                worsen(&mut row.verdict, share(&together, own));
                orders.convergent(own)?
            }
            Level::Quorum | Level::Bounded | Level::Local => Verdict::Yes,
        };
        worsen(&mut row.verdict, verdict.if_checked(row.reads > 0));
    }
    Ok(rows.into_values().collect())
}

fn undecided(why: &str) -> Verdict {
    Verdict::Unknown(Reason::Undecidable(why.to_owned()))
}

/// What the verdict on all causal keyspaces means for the keyspace with these operations.
fn share(together: &Verdict, own: &[&Access]) -> Verdict {
    match together {
        Verdict::No(refusal)
            if !own.iter().any(|it| refusal.events.contains(&it.operation.start)) =>
        {
            undecided("causal consistency is broken in another keyspace")
        }
        Verdict::Yes | Verdict::No(_) | Verdict::Unknown(_) => together.clone(),
    }
}

/// Replaces a verdict with a worse one. No is worse than unknown, and unknown is worse than yes.
fn worsen(verdict: &mut Verdict, other: Verdict) {
    let rank = |verdict: &Verdict| match verdict {
        Verdict::Yes => 0,
        Verdict::Unknown(_) => 1,
        Verdict::No(_) => 2,
    };
    if rank(&other) > rank(verdict) {
        *verdict = other;
    }
}

/// The worst verdict of the rows. The evidence of a refusal continues with the refusals of the other rows.
pub fn report(rows: &[Row]) -> Report {
    let mut verdict = Verdict::Yes;
    let mut shown = Vec::new();
    for row in rows.iter().filter(|row| !row.is_unchecked()) {
        if let Verdict::No(refusal) = &row.verdict
            && !shown.contains(&refusal)
        {
            shown.push(refusal);
            if let Verdict::No(first) = &mut verdict {
                first
                    .evidence
                    .push(format!("{} is also broken: {}", refusal.property, refusal.summary));
                first.evidence.extend(refusal.evidence.iter().cloned());
            }
        }
        worsen(&mut verdict, row.verdict.clone());
    }
    let reads = rows.iter().map(|row| row.reads).sum();
    let mut report = Report::new(verdict.if_checked(reads > 0));
    report.figures = vec![("reads", reads), ("writes", rows.iter().map(|row| row.writes).sum())];
    report
}
