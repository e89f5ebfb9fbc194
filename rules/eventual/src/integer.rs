//! Integers as Redis writes them.

/// The integer of a text that has no other form of it: no plus sign, no leading zeros, no spaces.
pub(crate) fn parse(text: &[u8]) -> Option<i64> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    let is_canonical = match digits {
        [b'0'] => digits.len() == text.len(),
        [first, ..] => (b'1'..=b'9').contains(first),
        [] => false,
    };
    std::str::from_utf8(text).ok().filter(|_| is_canonical)?.parse().ok()
}
