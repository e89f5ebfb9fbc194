//! Removes the versions of a key whose deletion is known, although its tombstone is gone.

use crate::{KeyState, Value};
use quorate_clock::HybridStamp;

/// True if a key has a version with this stamp and a value.
pub(super) fn has_version(state: &Option<KeyState<Value>>, stamp: HybridStamp) -> bool {
    state.iter().flat_map(KeyState::values).any(|(version, _)| version == stamp)
}

/// A state without the values of deleted versions; `None` if nothing is left.
pub(super) fn without_versions(
    state: KeyState<Value>,
    is_deleted: impl Fn(HybridStamp) -> bool,
) -> Option<KeyState<Value>> {
    if !state.values().any(|(version, _)| is_deleted(version)) {
        return Some(state);
    }
    let (written, created) = state.parts();
    let written = written.filter(|it| it.is_tombstone() || !is_deleted(it.stamp));
    let created = created.iter().filter(|(version, _)| !is_deleted(*version));
    KeyState::from_parts(written.cloned(), created.cloned().collect())
}
