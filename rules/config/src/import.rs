//! Reads keys and values from the bytes of a `.env` file, a `.properties` file or a JSON object. Errors name a line or a key, and never quote a value.
//!
//! ```
//! let values = quorate_config::import::parse(b"export PORT=8080 # public\r\nNAME='a b'\r\n")?;
//! assert_eq!((values["PORT"].as_str(), values["NAME"].as_str()), ("8080", "a b"));
//! # Ok::<(), String>(())
//! ```

use crate::{Values, check_key, properties};
use quorate_base::mutant;
use serde::de::{DeserializeOwned, IgnoredAny};

/// The format of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Format {
    /// Lines of the form `KEY=VALUE`.
    Env,
    /// One JSON object.
    Json,
    /// What `java.util.Properties` reads.
    Properties,
}

/// The endings of the names of files that look like `.env` in part, and have other rules.
const OTHER_FORMATS: [&str; 9] =
    ["yaml", "yml", "toml", "ini", "xml", "hcl", "tfvars", "csv", "plist"];

impl Format {
    /// The format of a file, by its name and its content. An ending such as `.bak` or `.txt` is passed over.
    ///
    /// # Errors
    /// The file has another format, or may have two.
    pub fn of(name: &str, bytes: &[u8]) -> Result<Format, String> {
        let name = name.to_ascii_lowercase();
        let is_known =
            |it: &&str| ["env", "properties", "json"].contains(it) || OTHER_FORMATS.contains(it);
        let ending = name.split('.').skip(1).filter(is_known).last();
        if ending == Some("properties") {
            return Ok(Format::Properties);
        }
        let text = decode(bytes)?;
        let start = text.trim_start();
        match ending {
            _ if start.starts_with('{') => Ok(Format::Json),
            Some(other) if OTHER_FORMATS.contains(&other) => Err(format!(
                "a .{other} file cannot be imported: convert it to JSON, or name its format with --format"
            )),
            _ if start.starts_with('[') => Err(
                "the file has sections or is an array: use an object of JSON, or KEY=VALUE lines without sections".to_owned(),
            ),
            Some(_) => Ok(Format::Env),
            None => match java_escape(&text) {
                Some(line) => Err(format!(
                    "line {line} has a backslash that .env keeps and .properties does not: choose with --format env or --format properties"
                )),
                None => Ok(Format::Env),
            },
        }
    }

    /// Parses a file of this format.
    ///
    /// # Errors
    /// The file is malformed or ambiguous.
    pub fn parse(self, bytes: &[u8]) -> Result<Values, String> {
        match self {
            Format::Env => dotenv(&decode(bytes)?),
            Format::Json => json(&decode(bytes)?),
            Format::Properties => {
                properties::parse(&decode(bytes).or_else(|why| latin1(bytes).ok_or(why))?)
            }
        }
    }
}

/// The number of the first line with an unquoted value that has an escape of Java, or continues on an indented line.
fn java_escape(text: &str) -> Option<usize> {
    let is_escape = |after: &str| {
        let code = after.strip_prefix('u').and_then(|it| it.get(..4));
        after.starts_with([':', '=']) || code.is_some_and(|it| u16::from_str_radix(it, 16).is_ok())
    };
    let has_escape = |(line, next): (&str, &str)| {
        let value = line.split_once('=').map_or("", |(_, value)| value.trim_start());
        let is_continued = value.ends_with('\\') && next.starts_with([' ', '\t']);
        let is_plain = !line.trim_start().starts_with('#') && !value.starts_with(['"', '\'', '`']);
        is_plain && (is_continued || value.split('\\').skip(1).any(is_escape))
    };
    text.lines().zip(text.lines().skip(1).chain([""])).position(has_escape).map(|index| index + 1)
}

/// Decodes ISO 8859-1, the encoding of Java's older files. Its control characters show that a file has another encoding.
fn latin1(bytes: &[u8]) -> Option<String> {
    let text: String = bytes.iter().map(|byte| char::from(*byte)).collect();
    let is_other =
        text.contains(|it| matches!(it, '\u{80}'..='\u{9f}')) || bytes.starts_with(b"\xef\xbb\xbf");
    decode(text.as_bytes()).ok().filter(|_| !is_other)
}

/// Parses a file: as JSON if it begins with `{` or `[`, and as `.env` otherwise.
///
/// # Errors
/// The file is malformed or ambiguous.
pub fn parse(bytes: &[u8]) -> Result<Values, String> {
    let text = decode(bytes)?;
    if text.trim_start().starts_with(['{', '[']) { json(&text) } else { dotenv(&text) }
}

/// Decodes UTF-8, or UTF-16 with a byte order mark. Removes the mark, and turns all line ends into `\n`.
///
/// # Errors
/// The bytes have another encoding.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.chunks_exact(2).map(|it| unit([it[0], it[1]])).collect();
        String::from_utf16(&units).ok().filter(|_| bytes.len().is_multiple_of(2))
    };
    let text = match bytes {
        [0xff, 0xfe, ..] => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] => utf16(u16::from_be_bytes),
        _ => String::from_utf8(bytes.to_vec()).ok(),
    };
    let text = text.filter(|text| !text.contains('\0'));
    let text = text.ok_or("the file is not UTF-8 text: save it as UTF-8")?;
    let text = text.trim_start_matches('\u{feff}');
    if mutant!(CONFIG_863_IMPORT_KEEPS_CARRIAGE_RETURNS) {
        return Ok(text.to_owned());
    }
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

pub(crate) fn insert(values: &mut Values, key: &str, value: String) -> Result<(), String> {
    match values.insert(key.to_owned(), value) {
        Some(earlier) if earlier != values[key] => {
            Err(format!("{key} has two different values: remove one"))
        }
        Some(_) | None => Ok(()),
    }
}

fn dotenv(text: &str) -> Result<Values, String> {
    let mut values = Values::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let at_line = |why| {
            format!("line {}: {why}", text[..text.len() - rest.len()].matches('\n').count() + 1)
        };
        rest = match rest.starts_with('#') {
            true => split_line(rest).1,
            false => assignment(rest, &mut values).map_err(at_line)?,
        };
        rest = rest.trim_start();
    }
    Ok(values)
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

/// Reads one `KEY=VALUE` at the beginning of `text`, and returns the text after it.
fn assignment<'a>(text: &'a str, values: &mut Values) -> Result<&'a str, String> {
    let (line, next_lines) = split_line(text);
    let expected = "expected KEY=VALUE, or a JSON object with nothing before its {";
    let (name, unquoted) = line.split_once('=').ok_or(expected)?;
    let exported = name.trim().strip_prefix("export").filter(|it| it.starts_with([' ', '\t']));
    let key = exported.unwrap_or(name).trim();
    // The line may be a part of a secret, so the message does not quote it.
    check_key(key).map_err(|_| "the text before \"=\" is not a valid key")?;
    let (value, rest) = match unquoted.trim_start().chars().next() {
        Some(quote @ ('"' | '\'' | '`')) => {
            let inside = &text[name.len() + 1..].trim_start()[1..];
            let (value, rest) = quoted(inside, quote)
                .ok_or_else(|| format!("the value of {key} has no closing {quote}"))?;
            let (tail, rest) = split_line(rest);
            if !tail.trim().is_empty() && !tail.trim().starts_with('#') {
                return Err(format!("the value of {key} continues after its closing {quote}"));
            }
            (value, rest)
        }
        Some('\u{201c}' | '\u{2018}') => {
            return Err(format!("the value of {key} has typographic quotes: use \" or '"));
        }
        _ => {
            let mut hashes = unquoted.match_indices('#').map(|(at, _)| at);
            let comment = hashes.find(|at| {
                unquoted[..*at].ends_with(char::is_whitespace)
                    || mutant!(CONFIG_864_HASH_CUTS_VALUES)
            });
            (unquoted[..comment.unwrap_or(unquoted.len())].trim().to_owned(), next_lines)
        }
    };
    insert(values, key, value).map(|()| rest)
}

/// Reads up to the closing quote, and returns the value and the text after the quote. Only `"` has escapes.
fn quoted(text: &str, quote: char) -> Option<(String, &str)> {
    let (mut value, mut characters) = (String::new(), text.chars());
    loop {
        match characters.next()? {
            character if character == quote => return Some((value, characters.as_str())),
            '\\' if quote == '"' => match characters.next()? {
                'n' => value.push('\n'),
                'r' => value.push('\r'),
                't' => value.push('\t'),
                escaped @ ('"' | '\\' | '$') => value.push(escaped),
                other => value.extend(['\\', other]),
            },
            character => value.push(character),
        }
    }
}

/// Reads the fields one at a time. A parsed map would hide repeated keys and respell numbers such as `1.10`.
fn json(text: &str) -> Result<Values, String> {
    serde_json::from_str::<IgnoredAny>(text).map_err(|error| format!("invalid JSON: {error}"))?;
    let fields = text.trim().strip_prefix('{').ok_or("the JSON is no object: use an object")?;
    let (mut values, mut rest) = (Values::new(), fields.trim_start());
    while rest.starts_with('"') {
        let (key, _) = take::<String>(&mut rest)?;
        check_key(&key).map_err(|error| error.to_string())?;
        let value = match take::<IgnoredAny>(&mut rest)?.1 {
            "null" => return Err(format!("{key} is null: write \"\", or leave the key out")),
            mut source if source.starts_with('"') => take::<String>(&mut source)?.0,
            source => source.to_owned(),
        };
        insert(&mut values, &key, value)?;
    }
    Ok(values)
}

/// Removes one JSON value and the separator after it from `rest`. Returns the value and its source text.
fn take<'a, T: DeserializeOwned>(rest: &mut &'a str) -> Result<(T, &'a str), String> {
    let mut stream = serde_json::Deserializer::from_str(rest).into_iter::<T>();
    let value =
        stream.next().and_then(Result::ok).ok_or("invalid JSON: a string is not Unicode")?;
    let (source, after) = rest.split_at(stream.byte_offset());
    *rest = after.trim_start().trim_start_matches([':', ',']).trim_start();
    Ok((value, source))
}
