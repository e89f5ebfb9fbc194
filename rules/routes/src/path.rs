//! Compares paths by their decoded segments, without changing their bytes.

use percent_encoding::percent_decode_str;
use std::borrow::Cow;

/// A segment without its parameters, which some servers ignore, and with its escapes decoded.
fn decoded(segment: &str) -> Cow<'_, [u8]> {
    percent_decode_str(segment.split(';').next().unwrap_or_default()).into()
}

/// The decoded segments of a path. Empty ones and `.` name nothing.
pub fn segments(path: &str) -> Vec<Vec<u8>> {
    let all = path.split('/').map(|segment| decoded(segment).into_owned());
    all.filter(|segment| !matches!(&segment[..], b"" | b".")).collect()
}

/// What follows the first segments of a path, if they are `prefix`.
pub fn after<'a>(prefix: &[Vec<u8>], mut path: &'a str) -> Option<&'a str> {
    let mut wanted = prefix.iter().peekable();
    while wanted.peek().is_some() {
        let rest = path.strip_prefix('/')?;
        let (segment, rest) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        match &*decoded(segment) {
            b"" | b"." => {}
            segment => drop(wanted.next_if(|it| *it == segment)?),
        }
        path = rest;
    }
    Some(path)
}

/// Whether a server could take a part of the path for `..`, and so serve a path of another route.
pub fn is_ambiguous(path: &str) -> bool {
    let path: Cow<'_, [u8]> = percent_decode_str(path).into();
    let mut segments = path.split(|byte| matches!(byte, b'/' | b'\\'));
    segments.any(|segment| segment == b".." || segment.starts_with(b"..;"))
}
