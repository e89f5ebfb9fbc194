//! Unique ids.

/// The generator of this member.
#[derive(Default)]
pub struct Shared {}
