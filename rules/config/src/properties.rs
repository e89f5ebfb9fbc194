//! Reads a `.properties` file as `java.util.Properties` does.

use crate::import::insert;
use crate::{Values, check_key};

const SPACES: [char; 3] = [' ', '\t', '\u{c}'];

/// Parses text whose line ends are `\n`.
pub(crate) fn parse(text: &str) -> Result<Values, String> {
    let (mut values, mut entry, mut first) = (Values::new(), String::new(), 0);
    // The empty line ends an entry whose last line asks for another one.
    for (line, number) in text.split('\n').chain([""]).zip(1..) {
        let line = line.trim_start_matches(SPACES);
        if entry.is_empty() {
            if line.is_empty() || line.starts_with(['#', '!']) {
                continue;
            }
            first = number;
        }
        entry += line;
        if (line.len() - line.trim_end_matches('\\').len()) % 2 == 1 {
            entry.pop();
        } else {
            add(&mut values, &std::mem::take(&mut entry))
                .map_err(|why| format!("line {first}: {why}"))?;
        }
    }
    Ok(values)
}

fn add(values: &mut Values, entry: &str) -> Result<(), String> {
    // No valid key has a separator, so an escaped one needs no handling.
    let end = entry.find(|it| SPACES.contains(&it) || it == '=' || it == ':');
    let (key, rest) = entry.split_at(end.unwrap_or(entry.len()));
    // The line may be a part of a secret, so the message does not quote it.
    let key = unescape(key).filter(|key| check_key(key).is_ok()).ok_or(
        "the key is not valid: use letters, digits and characters of \"_-./\", and begin with a letter",
    )?;
    let rest = rest.trim_start_matches(SPACES);
    let value = unescape(rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(SPACES));
    let broken =
        || format!(r"the value of {key} has an invalid \u escape: write \\ for a backslash");
    insert(values, &key, value.ok_or_else(broken)?)
}

fn unescape(text: &str) -> Option<String> {
    let (mut units, mut rest) = (Vec::new(), text.encode_utf16());
    while let Some(unit) = rest.next() {
        if unit != u16::from(b'\\') {
            units.push(unit);
            continue;
        }
        let escaped = rest.next()?;
        units.push(match u8::try_from(escaped) {
            Ok(b't') => 9,
            Ok(b'n') => 10,
            Ok(b'f') => 12,
            Ok(b'r') => 13,
            Ok(b'u') => (0..4).try_fold(0, |code, _| {
                Some(code * 16 + char::from_u32(rest.next()?.into())?.to_digit(16)? as u16)
            })?,
            _ => escaped,
        });
    }
    String::from_utf16(&units).ok()
}
