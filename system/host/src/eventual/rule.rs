//! Translates the catalogue's setting for conflicts into the rule that values follow.

pub use quorate_eventual::{Context, MAX_SIBLINGS, OperationId, Rule};
use quorate_store::{Conflicts, Keyspace};

/// The rule for concurrent puts in a keyspace; `None` if the last writer wins.
pub fn rule_of(keyspace: &Keyspace) -> Option<Rule> {
    match keyspace.settings.conflicts {
        Conflicts::LastWriter => None,
        Conflicts::Siblings => Some(Rule::Siblings),
        Conflicts::Max => Some(Rule::Max),
        Conflicts::Min => Some(Rule::Min),
        Conflicts::Sum => Some(Rule::Sum),
        Conflicts::Union => Some(Rule::Union),
    }
}
