//! The expressions of the parameter `filter`, which select entries of a JSON result.
//!
//! ```text
//! expression = conjunction { "or" conjunction }
//! conjunction = factor { "and" factor }
//! factor = "not" factor | "(" expression ")" | value ["not"] "in" selector
//!        | selector ("==" | "!=" | ["not"] "contains" | ["not"] "matches") value | selector "is" ["not"] "empty"
//! selector = name { "." name | "[" text "]" }
//! ```
//!
//! A selector that passes through a list, such as `Checks.Status`, matches if any element does. That holds for `!=` and the other
//! negated operators too, so `A != b` and `not A == b` differ there.

use crate::error::{Error, Result, quoted};
use regex::{Regex, RegexBuilder};
use serde_json::Value;

/// The most bytes of an expression.
const MAX_BYTES: usize = 4096;

/// The deepest nesting of parentheses and `not`.
const MAX_DEPTH: usize = 32;

/// The most regular expressions in one expression.
const MAX_PATTERNS: usize = 8;

/// The most bytes of a compiled regular expression, and of its cache.
const MAX_PATTERN_BYTES: usize = 256 << 10;

/// A parsed expression.
///
/// ```
/// let filter = quorate_consul::Filter::parse("v2 in Tags and Meta.env != test")?;
/// assert!(filter.matches(&serde_json::json!({"Tags": ["v2"], "Meta": {}}))?);
/// # Ok::<(), quorate_consul::Error>(())
/// ```
#[derive(Debug)]
pub struct Filter(Expression);

#[derive(Debug)]
enum Expression {
    Any(Vec<Expression>),
    All(Vec<Expression>),
    Not(Box<Expression>),
    /// A selector, a test, and whether the operator is the negated one.
    Match(Vec<String>, Test, bool),
}

#[derive(Debug)]
enum Test {
    Equals(String),
    Contains(String),
    Matches(Regex),
    HasContent,
}

impl Filter {
    /// Parses an expression. An empty expression matches everything.
    pub fn parse(text: &str) -> Result<Filter> {
        if text.len() > MAX_BYTES {
            return Err(Error::too_large("the filter, in bytes,", text.len(), MAX_BYTES));
        }
        if text.trim().is_empty() {
            return Ok(Filter(Expression::All(Vec::new())));
        }
        let mut parser = Parser { rest: text, patterns: 0 };
        let expression = parser.expression(0)?;
        match parser.rest.trim() {
            "" => Ok(Filter(expression)),
            _ => Err(parser.expected("\"and\", \"or\" or the end")),
        }
    }

    /// Whether an entry matches. Fails if a selector begins with a field that the entry does not have.
    pub fn matches(&self, entry: &Value) -> Result<bool> {
        self.0.holds(entry)
    }

    /// The entries that match.
    pub fn select(&self, entries: impl IntoIterator<Item = Value>) -> Result<Vec<Value>> {
        let keep = |entry| self.matches(&entry).map(|keeps| keeps.then_some(entry)).transpose();
        entries.into_iter().filter_map(keep).collect()
    }
}

/// Compiles a client's regular expression within the limit of memory.
pub fn pattern(text: &str) -> Result<Regex> {
    // These classes are ASCII in Consul. As classes of Unicode, a few of them would exceed the limit.
    let classes =
        [(r"\w", "[[:word:]]"), (r"\W", "[[:^word:]]"), (r"\d", "[0-9]"), (r"\D", "[^0-9]")];
    let ascii =
        |part: &str| classes.iter().fold(part.to_owned(), |it, (from, to)| it.replace(from, to));
    let mut builder =
        RegexBuilder::new(&text.split(r"\\").map(ascii).collect::<Vec<_>>().join(r"\\"));
    builder.size_limit(MAX_PATTERN_BYTES).dfa_size_limit(MAX_PATTERN_BYTES);
    builder.build().map_err(|error| {
        let error = error.to_string();
        let why = error.lines().last().unwrap_or_default();
        Error::invalid(format!("{} is not a usable regular expression: {why}", quoted(text)))
    })
}

impl Expression {
    fn holds(&self, entry: &Value) -> Result<bool> {
        // All parts are evaluated, so that a mistyped selector is reported wherever it stands.
        let count = |parts: &[Expression]| -> Result<usize> {
            parts.iter().map(|part| part.holds(entry).map(usize::from)).sum()
        };
        match self {
            Expression::Any(parts) => Ok(count(parts)? > 0),
            Expression::All(parts) => Ok(count(parts)? == parts.len()),
            Expression::Not(inner) => Ok(!inner.holds(entry)?),
            Expression::Match(path, test, is_negated) if entry.get(&path[0]).is_some() => {
                Ok(test.holds_at(entry, path, *is_negated))
            }
            Expression::Match(path, ..) => {
                let fields = entry.as_object().into_iter().flat_map(|fields| fields.keys());
                let fields = fields.map(String::as_str).collect::<Vec<_>>().join(", ");
                let name = quoted(&path[0]);
                Err(Error::invalid(format!("the filter selects {name}: expected one of {fields}")))
            }
        }
    }
}

impl Test {
    fn holds_at(&self, value: &Value, path: &[String], is_negated: bool) -> bool {
        let Some((name, rest)) = path.split_first() else { return self.holds(value) != is_negated };
        let next = match (value, name.parse::<usize>()) {
            (Value::Array(list), Ok(i)) => list.get(i),
            (Value::Array(list), Err(_)) => {
                return list.iter().any(|one| self.holds_at(one, path, is_negated));
            }
            _ => value.get(name),
        };
        next.map_or(is_negated, |next| self.holds_at(next, rest, is_negated))
    }

    fn holds(&self, value: &Value) -> bool {
        match (self, value) {
            (Test::Equals(text), _) => equals(value, text),
            (Test::Contains(part), Value::String(text)) => text.contains(part),
            (Test::Contains(part), Value::Array(list)) => list.iter().any(|one| equals(one, part)),
            (Test::Contains(key), Value::Object(fields)) => fields.contains_key(key),
            (Test::Matches(pattern), Value::String(text)) => pattern.is_match(text),
            (Test::Contains(_) | Test::Matches(_), _) => false,
            (Test::HasContent, Value::String(text)) => !text.is_empty(),
            (Test::HasContent, Value::Array(list)) => !list.is_empty(),
            (Test::HasContent, Value::Object(fields)) => !fields.is_empty(),
            (Test::HasContent, _) => !value.is_null(),
        }
    }
}

fn equals(value: &Value, text: &str) -> bool {
    match value {
        Value::String(own) => own == text,
        Value::Bool(own) => text.parse() == Ok(*own),
        Value::Number(own) => text.parse().ok() == own.as_f64(),
        Value::Null | Value::Array(_) | Value::Object(_) => false,
    }
}

struct Parser<'a> {
    rest: &'a str,
    patterns: usize,
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || "_-/".contains(c)
}

impl Parser<'_> {
    fn expected(&self, what: &str) -> Error {
        let place = match self.rest.trim() {
            "" => "its end".to_owned(),
            rest => quoted(rest),
        };
        Error::invalid(format!("the filter is invalid at {place}: expected {what}"))
    }

    /// Consumes a keyword or an operator if it comes next.
    fn take(&mut self, token: &str) -> bool {
        let rest = self.rest.trim_start().strip_prefix(token);
        let is_word = token.ends_with(is_in_name);
        let rest =
            rest.filter(|rest| !(is_word && rest.starts_with(|c| is_in_name(c) || c == '.')));
        rest.inspect(|rest| self.rest = rest).is_some()
    }

    fn require(&mut self, token: &str) -> Result<()> {
        if self.take(token) { Ok(()) } else { Err(self.expected(&quoted(token))) }
    }

    fn expression(&mut self, depth: usize) -> Result<Expression> {
        let mut alternatives = Vec::new();
        while alternatives.is_empty() || self.take("or") {
            let mut factors = Vec::new();
            while factors.is_empty() || self.take("and") {
                factors.push(self.factor(depth)?);
            }
            alternatives.push(Expression::All(factors));
        }
        Ok(Expression::Any(alternatives))
    }

    fn factor(&mut self, depth: usize) -> Result<Expression> {
        if depth > MAX_DEPTH {
            return Err(self.expected(&format!("at most {MAX_DEPTH} levels of nesting")));
        }
        if self.take("not") {
            return Ok(Expression::Not(Box::new(self.factor(depth + 1)?)));
        }
        if self.take("(") {
            let inner = self.expression(depth + 1)?;
            return self.require(")").map(|()| inner);
        }
        let start = self.rest;
        let value = self.value()?;
        let is_negated = self.take("not");
        if self.take("in") {
            let selector = self.selector()?;
            return Ok(Expression::Match(selector, Test::Contains(value), is_negated));
        }
        self.rest = start;
        let selector = self.selector()?;
        let (is_negated, test) = self.test()?;
        Ok(Expression::Match(selector, test, is_negated))
    }

    /// The operator after a selector with its value, and whether the operator is negated.
    fn test(&mut self) -> Result<(bool, Test)> {
        for (operator, is_negated) in [("==", false), ("!=", true)] {
            if self.take(operator) {
                return Ok((is_negated, Test::Equals(self.value()?)));
            }
        }
        if self.take("is") {
            let wants_content = self.take("not");
            return self.require("empty").map(|()| (!wants_content, Test::HasContent));
        }
        let is_negated = self.take("not");
        if self.take("contains") {
            return Ok((is_negated, Test::Contains(self.value()?)));
        }
        if !self.take("matches") {
            return Err(self.expected("==, !=, in, contains, matches or is empty"));
        }
        self.patterns += 1;
        if self.patterns > MAX_PATTERNS {
            return Err(self.expected(&format!("at most {MAX_PATTERNS} regular expressions")));
        }
        Ok((is_negated, Test::Matches(pattern(&self.value()?)?)))
    }

    fn selector(&mut self) -> Result<Vec<String>> {
        let mut path = vec![self.word("a selector", is_in_name)?];
        loop {
            if self.take(".") {
                path.push(self.word("the name of a field", is_in_name)?);
            } else if self.take("[") {
                path.push(self.value()?);
                self.require("]")?;
            } else {
                return Ok(path);
            }
        }
    }

    fn word(&mut self, what: &str, is_part: impl Fn(char) -> bool) -> Result<String> {
        let text = self.rest.trim_start();
        let (word, rest) = text.split_at(text.find(|c| !is_part(c)).unwrap_or(text.len()));
        if word.is_empty() {
            return Err(self.expected(what));
        }
        self.rest = rest;
        Ok(word.to_owned())
    }

    /// A word, a number, or a text in double quotes or backticks.
    fn value(&mut self) -> Result<String> {
        let text = self.rest.trim_start();
        let (value, rest) = if let Some(raw) = text.strip_prefix('`') {
            let (value, rest) = raw.split_once('`').ok_or_else(|| self.expected("a closing `"))?;
            (value.to_owned(), rest)
        } else if text.starts_with('"') {
            let mut texts = serde_json::Deserializer::from_str(text).into_iter::<String>();
            let value = texts.next().and_then(|value| value.ok());
            let value = value.ok_or_else(|| self.expected("a closing \" and valid escapes"))?;
            (value, &text[texts.byte_offset()..])
        } else {
            return self.word("a selector or a value", |c| is_in_name(c) || c == '.');
        };
        self.rest = rest;
        Ok(value)
    }
}
