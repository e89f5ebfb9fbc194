//! Compares the checkers with naive definitions. One program, so that it is linked once.

use quorate_check::verdict::Verdict;

mod causal;
mod checked;
mod claimed;
mod counter;
mod known;
mod linear;
mod readers;
mod sequential;
mod txn;
mod watch;

/// The naive definitions accept a history without answers, for which the checkers answer "unknown".
fn or_unchecked(verdict: Verdict) -> Verdict {
    if verdict == Verdict::Yes.if_checked(false) { Verdict::Yes } else { verdict }
}
