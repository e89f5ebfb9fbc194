//! Configuration files.
//!
//! A file whose name ends in `.toml` holds TOML, any other YAML, which includes JSON. The keys are the names of flags,
//! and those in etcd's two TLS sections. As in etcd, an unknown key causes a warning and is ignored.

use std::collections::{BTreeMap, BTreeSet};

use saphyr_parser::{Event, Parser, ScalarStyle, Span, StrInput};

use crate::FlagError;
use crate::arguments;
use crate::table::{self, Flag, Kind};

/// The deepest nesting of YAML, also through aliases.
const MAX_DEPTH: usize = 16;

/// The most bytes that the anchors and aliases of a file may copy. A value counts 64 bytes and its text.
const MAX_COPIED_BYTES: usize = 16 << 20;

/// etcd's sections, with the prefix of the flags that each sets.
const SECTIONS: [(&str, &str); 2] =
    [("client-transport-security", "client-"), ("peer-transport-security", "peer-")];

/// A setting in a configuration file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The flag that it sets.
    pub flag: &'static Flag,
    /// The value, in the notation of the flag.
    pub value: String,
}

/// A value in a file, in either notation.
#[derive(Clone)]
enum Node {
    /// `null` or empty: the key keeps its default.
    Null,
    Text(String),
    List(Vec<Node>),
    Map(Vec<Pair>),
}

impl Node {
    /// The bytes of a copy, and the levels below this value.
    fn measure(&self) -> (usize, usize) {
        let add = |(bytes, depth): (usize, usize), (key, node): (&str, &Node)| {
            let (more, below) = node.measure();
            (bytes + key.len() + more, depth.max(below + 1))
        };
        match self {
            Node::Null => (64, 0),
            Node::Text(text) => (64 + text.len(), 0),
            Node::List(items) => items.iter().map(|item| ("", item)).fold((64, 0), add),
            Node::Map(pairs) => pairs.iter().map(|it| (&*it.key, &it.value)).fold((64, 0), add),
        }
    }
}

#[derive(Clone)]
struct Pair {
    key: String,
    /// The line of the key; unknown in TOML, whose parser does not report it.
    line: Option<usize>,
    value: Node,
}

impl Pair {
    /// Adds the line of this key to an error or a warning.
    fn about(&self, text: &str) -> String {
        self.line.map_or(text.to_owned(), |line| format!("line {line}: {text}"))
    }
}

/// Reads a configuration file.
pub fn read(path: &str, warnings: &mut Vec<String>) -> Result<Vec<Entry>, FlagError> {
    let fail = |text: String| FlagError(format!("--config-file {path}: {text}"));
    let bytes = std::fs::read(path).map_err(|error| fail(error.to_string()))?;
    let text = decode(bytes).ok_or_else(|| fail("this is not a text in UTF-8".to_owned()))?;
    parse(path, &text, warnings)
}

/// A name in a file, with its keys and their values. A key with a list stands once for each item.
pub type Section = (String, Vec<(String, String)>);

/// Reads a file of named sections, such as the routes of a gateway. Below a key that ends with `header`, a pair
/// `Name: value` is one text.
///
/// # Errors
/// What is invalid, with its place.
pub fn read_sections(path: &str) -> Result<Vec<Section>, FlagError> {
    let fail = |text: String| FlagError(format!("{path}: {text}"));
    let bytes = std::fs::read(path).map_err(|error| fail(error.to_string()))?;
    let text = decode(bytes).ok_or_else(|| fail("this is not a text in UTF-8".to_owned()))?;
    let section = |section: Pair| {
        let Node::Map(pairs) = &section.value else {
            return Err(section.about(&format!("{:?} needs lines `key: value`", section.key)));
        };
        let mut values = Vec::new();
        for pair in pairs {
            let items = match &pair.value {
                Node::List(items) => &items[..],
                single => std::slice::from_ref(single),
            };
            let key = spelled_as_flag(&pair.key);
            let text = |node| {
                plain(node).map_err(|why| {
                    pair.about(&format!("{key:?} {why}; a text with {{ or : needs quotes"))
                })
            };
            for item in items {
                match item {
                    Node::Map(inner) if key.ends_with("header") => {
                        for Pair { key: name, value, .. } in inner {
                            values.push((
                                key.clone(),
                                format!("{name}: {}", text(value)?.unwrap_or_default()),
                            ));
                        }
                    }
                    item => values.extend(text(item)?.map(|value| (key.clone(), value))),
                }
            }
        }
        Ok((section.key, values))
    };
    pairs(path, &text).and_then(|all| all.into_iter().map(section).collect()).map_err(fail)
}

/// The keys of a file with their values.
fn pairs(path: &str, text: &str) -> Result<Vec<Pair>, String> {
    // Removes a byte order mark, and converts the line ends of Windows and old Macs.
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
    let is_toml = path.to_ascii_lowercase().ends_with(".toml");
    match if is_toml { toml(&text) } else { yaml(&text) }? {
        Node::Null => Ok(Vec::new()),
        Node::Map(pairs) => Ok(pairs),
        Node::Text(_) | Node::List(_) => Err("expected lines of the form `key: value`".to_owned()),
    }
}

/// Decodes a file in UTF-8, or in UTF-16 as some Windows programs save it.
fn decode(bytes: Vec<u8>) -> Option<String> {
    let unit: fn([u8; 2]) -> u16 = match bytes.get(..2) {
        Some([0xff, 0xfe]) => u16::from_le_bytes,
        Some([0xfe, 0xff]) => u16::from_be_bytes,
        _ => return String::from_utf8(bytes).ok(),
    };
    let units: Vec<u16> = bytes.chunks_exact(2).map(|pair| unit([pair[0], pair[1]])).collect();
    String::from_utf16(&units).ok()
}

/// Parses the text of a configuration file. `path` selects TOML or YAML and appears in errors.
///
/// # Errors
/// What is invalid, with its place.
pub fn parse(path: &str, text: &str, warnings: &mut Vec<String>) -> Result<Vec<Entry>, FlagError> {
    let fail = |text: String| FlagError(format!("{path}: {text}"));
    let mut entries = Vec::new();
    for pair in pairs(path, text).map_err(fail)? {
        let key = spelled_as_flag(&pair.key);
        match (SECTIONS.iter().find(|(name, _)| *name == key), &pair.value) {
            (Some(_), Node::Null) => {}
            (Some((_, prefix)), Node::Map(inner)) => {
                for pair in inner {
                    let name = in_section(prefix, &spelled_as_flag(&pair.key));
                    entries.extend(entry(&name, pair, path, warnings).map_err(fail)?);
                }
            }
            _ => entries.extend(entry(&key, &pair, path, warnings).map_err(fail)?),
        }
    }
    Ok(entries)
}

/// Converts a key and its value to a setting. `name` is the name of the flag: the key, with the prefix of its section.
fn entry(
    name: &str,
    pair: &Pair,
    path: &str,
    warnings: &mut Vec<String>,
) -> Result<Option<Entry>, String> {
    if table::find(name).or_else(|| table::find_experimental(name)).is_none() {
        warnings.push(format!(
            "{path}: {}",
            pair.about(&unknown(name, pair).map_err(|it| pair.about(&it))?)
        ));
        return Ok(None);
    }
    let flag = arguments::lookup(name, warnings).map_err(|FlagError(text)| pair.about(&text))?;
    let value = plain(&pair.value).map_err(|text| pair.about(&format!("{:?} {text}", pair.key)))?;
    Ok(value.map(|value| Entry { flag, value: as_written(flag.kind, value) }))
}

/// Converts a value to text, with commas between the items of a list. `None` sets nothing.
fn plain(value: &Node) -> Result<Option<String>, &'static str> {
    match value {
        Node::Null => Ok(None),
        Node::Text(text) => Ok(Some(text.trim_end_matches('\n').to_owned())),
        Node::List(items) => {
            let items: Vec<Option<String>> = items.iter().map(plain).collect::<Result<_, _>>()?;
            Ok(Some(items.into_iter().flatten().collect::<Vec<_>>().join(",")))
        }
        Node::Map(_) => Err("holds a map; expected a value or a list"),
    }
}

/// Converts a file's notation to that of the flag: a plain number for a duration counts nanoseconds, and YAML has more
/// words for a boolean.
fn as_written(kind: Kind, text: String) -> String {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    match (kind, text.to_ascii_lowercase().as_str()) {
        (Kind::Duration, _) if is_number => format!("{text}ns"),
        (Kind::Bool, "true" | "yes" | "on" | "y") => "true".to_owned(),
        (Kind::Bool, "false" | "no" | "off" | "n") => "false".to_owned(),
        _ => text,
    }
}

fn spelled_as_flag(key: &str) -> String {
    key.replace('_', "-").to_ascii_lowercase()
}

/// The warning for a key without a flag. A misspelt key is an error: if `client-cert-auht` were ignored, the member
/// would let everybody in.
fn unknown(name: &str, pair: &Pair) -> Result<String, String> {
    let (written, key) = (&pair.key, spelled_as_flag(&pair.key));
    if ["ca-file", "peer-ca-file"].contains(&key.as_str()) {
        return Ok(format!(
            "the retired key {written:?} has no effect: use \"trusted-ca-file\" and \"client-cert-auth\""
        ));
    }
    let near = match pair.value {
        _ if table::is_retired(name) || table::is_retired(&key) => None,
        // No flag takes a map. Other maps often only hold anchors.
        Node::Map(_) => {
            SECTIONS.map(|it| it.0).into_iter().find(|it| arguments::distance(&key, it) <= 2)
        }
        Node::Null | Node::Text(_) | Node::List(_) => {
            arguments::nearest(&key).or_else(|| arguments::nearest(name))
        }
    };
    match near {
        Some(near) if near == key => {
            Err(format!("the key {written:?} does not belong in a section: move it out"))
        }
        Some(near) => Err(format!("unknown key {written:?}: did you mean {near:?}?")),
        None => Ok(format!("the unknown key {written:?} has no effect")),
    }
}

/// The name of the flag for a key inside a section.
fn in_section(prefix: &str, key: &str) -> String {
    match (key, prefix) {
        ("cert-file" | "key-file" | "trusted-ca-file" | "auto-tls", "client-") => key.to_owned(),
        ("client-cert-auth" | "client-cert-file" | "client-key-file", "client-") => key.to_owned(),
        ("allowed-cn", _) => format!("{prefix}cert-allowed-cn"),
        ("allowed-hostname", _) => format!("{prefix}cert-allowed-hostname"),
        _ => format!("{prefix}{key}"),
    }
}

fn toml(text: &str) -> Result<Node, String> {
    fn node(value: toml::Value) -> Node {
        match value {
            toml::Value::String(text) => Node::Text(text),
            toml::Value::Array(items) => Node::List(items.into_iter().map(node).collect()),
            toml::Value::Table(table) => {
                let pair = |(key, value)| Pair { key, line: None, value: node(value) };
                Node::Map(table.into_iter().map(pair).collect())
            }
            other => Node::Text(other.to_string()),
        }
    }
    let table = text.parse::<toml::Table>();
    table.map(|table| node(table.into())).map_err(|error| error.to_string().replace('\n', " "))
}

fn yaml(text: &str) -> Result<Node, String> {
    let mut reader =
        Yaml { events: Parser::new_from_str(text), anchors: BTreeMap::new(), copied: 0 };
    loop {
        match reader.next()? {
            (Event::StreamStart | Event::DocumentStart(_), _) => {}
            (Event::StreamEnd, _) => return Ok(Node::Null),
            (event, span) => {
                let tree = reader.node(event, span, 0)?;
                // Only the first document has settings, as in etcd. The others are read to find syntax errors.
                while !matches!(reader.next()?, (Event::StreamEnd, _)) {}
                return Ok(tree);
            }
        }
    }
}

struct Yaml<'a> {
    events: Parser<'a, StrInput<'a>>,
    /// The complete values that have an anchor, by the parser's numbers.
    anchors: BTreeMap<usize, Node>,
    copied: usize,
}

impl<'a> Yaml<'a> {
    fn next(&mut self) -> Result<(Event<'a>, Span), String> {
        match self.events.next_event() {
            Some(Ok(next)) => Ok(next),
            Some(Err(error)) => Err(format!("line {}: {}", error.marker().line(), error.info())),
            None => Err("the text ends too early".to_owned()),
        }
    }

    /// Reads the value that begins with this event, and remembers it if it has an anchor.
    fn node(&mut self, event: Event<'a>, span: Span, depth: usize) -> Result<Node, String> {
        let fail = |text: &str| Err(format!("line {}: {text}", span.start.line()));
        let (anchor, is_alias) = match event {
            Event::Scalar(_, _, anchor, _)
            | Event::SequenceStart(anchor, _)
            | Event::MappingStart(anchor, _) => (anchor, false),
            _ => (0, matches!(event, Event::Alias(_))),
        };
        let node = self.content(event, span, depth)?;
        if anchor != 0 || is_alias {
            let (bytes, below) = node.measure();
            self.copied += bytes;
            if self.copied > MAX_COPIED_BYTES || depth + below > MAX_DEPTH {
                return fail(&format!(
                    "aliases may expand to {MAX_COPIED_BYTES} bytes and {MAX_DEPTH} levels"
                ));
            }
            self.anchors.extend((!is_alias).then(|| (anchor, node.clone())));
        }
        Ok(node)
    }

    fn content(&mut self, event: Event<'a>, span: Span, depth: usize) -> Result<Node, String> {
        let fail = |text: &str| Err(format!("line {}: {text}", span.start.line()));
        if depth > MAX_DEPTH {
            return fail("settings are not nested as deeply as this");
        }
        match event {
            Event::Scalar(text, ScalarStyle::Plain, ..)
                if matches!(text.as_ref(), "" | "~" | "null" | "Null" | "NULL") =>
            {
                Ok(Node::Null)
            }
            Event::Scalar(text, ..) => Ok(Node::Text(text.into_owned())),
            Event::SequenceStart(..) => {
                let mut items = Vec::new();
                loop {
                    match self.next()? {
                        (Event::SequenceEnd, _) => return Ok(Node::List(items)),
                        (event, span) => items.push(self.node(event, span, depth + 1)?),
                    }
                }
            }
            Event::MappingStart(..) => self.map(depth),
            Event::Alias(anchor) => match self.anchors.get(&anchor) {
                Some(node) => Ok(node.clone()),
                None => fail("an alias stands inside of its own anchor"),
            },
            _ => fail("expected a value"),
        }
    }

    fn map(&mut self, depth: usize) -> Result<Node, String> {
        let mut pairs: Vec<Pair> = Vec::new();
        loop {
            let (key, line) = match self.next()? {
                (Event::MappingEnd, _) => return merged(pairs),
                (Event::Scalar(key, ..), span) => (key.into_owned(), span.start.line()),
                (_, span) => return Err(format!("line {}: expected a key", span.start.line())),
            };
            if let Some(first) = pairs.iter().find(|pair| pair.key == key) {
                let first = first.line.unwrap_or_default();
                return Err(format!("line {line}: the key {key:?} is in line {first} already"));
            }
            let (event, span) = self.next()?;
            let value = self.node(event, span, depth + 1)?;
            pairs.push(Pair { key, line: Some(line), value });
        }
    }
}

/// Replaces the key `<<` by the pairs of the maps that it names. A key of the map itself wins, and then the first of
/// the others.
fn merged(mut pairs: Vec<Pair>) -> Result<Node, String> {
    let Some(at) = pairs.iter().position(|pair| pair.key == "<<") else {
        return Ok(Node::Map(pairs));
    };
    let merge = pairs.remove(at);
    let not_a_map = merge.about("\"<<\" needs a map, or a list of maps");
    let mut keys: BTreeSet<String> = pairs.iter().map(|pair| spelled_as_flag(&pair.key)).collect();
    for source in if let Node::List(sources) = merge.value { sources } else { vec![merge.value] } {
        let Node::Map(more) = source else { return Err(not_a_map) };
        pairs.extend(more.into_iter().filter(|pair| keys.insert(spelled_as_flag(&pair.key))));
    }
    Ok(Node::Map(pairs))
}

#[cfg(test)]
mod tests;
