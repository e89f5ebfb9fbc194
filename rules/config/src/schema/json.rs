//! JSON whose numbers are exact decimals. `serde_json` rounds numbers to floats, and 0.3 is then no multiple of 0.1.

use serde_json::Value;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;

/// Most significant digits of a divisor, so that a remainder fits into 128 bits.
pub const MAX_DIVISOR_DIGITS: usize = 37;

/// The number `0.DIGITS` times ten to the power of `point`. Equal numbers have equal fields.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Decimal {
    is_negative: bool,
    /// Without zeros at either end; empty for zero.
    digits: String,
    point: i64,
}

impl Decimal {
    /// Reads a valid JSON number.
    pub fn parse(text: &str) -> Decimal {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let extreme = if exponent.starts_with('-') { i32::MIN } else { i32::MAX };
        let exponent = i64::from(exponent.parse().unwrap_or(extreme));
        let unsigned = mantissa.trim_start_matches('-');
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let all = [whole, fraction].concat();
        let significant = all.trim_start_matches('0');
        if significant.is_empty() {
            return Decimal::default();
        }
        Decimal {
            is_negative: text.starts_with('-'),
            digits: significant.trim_end_matches('0').to_owned(),
            point: exponent + significant.len() as i64 - fraction.len() as i64,
        }
    }

    pub fn digit_count(&self) -> usize {
        self.digits.len()
    }

    /// The power of ten of the last digit.
    fn scale(&self) -> i64 {
        self.point - self.digits.len() as i64
    }

    pub fn is_integer(&self) -> bool {
        self.scale() >= 0
    }

    /// The divisor has at most [`MAX_DIVISOR_DIGITS`] digits.
    pub fn is_multiple_of(&self, divisor: &Decimal) -> bool {
        let (Ok(modulus), Ok(zeros)) =
            (divisor.digits.parse::<u128>(), usize::try_from(self.scale() - divisor.scale()))
        else {
            return self.digits.is_empty();
        };
        // The modulus has fewer than 128 factors of 2 and of 5, so more zeros change nothing.
        let digits = self.digits.bytes().chain(std::iter::repeat_n(b'0', zeros.min(128)));
        digits.fold(0, |rest, digit| (rest * 10 + u128::from(digit - b'0')) % modulus) == 0
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Decimal) -> Ordering {
        let [own, others] = [self, other].map(|it| (!it.digits.is_empty(), it.point, &it.digits));
        let sizes = if self.is_negative { others.cmp(&own) } else { own.cmp(&others) };
        other.is_negative.cmp(&self.is_negative).then(sizes)
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Decimal) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sign, digits) = (if self.is_negative { "-" } else { "" }, &self.digits);
        let zeros = |count: i64| "0".repeat(count as usize);
        match self.point {
            _ if digits.is_empty() => f.write_str("0"),
            1..=40 if self.is_integer() => write!(f, "{sign}{digits}{}", zeros(self.scale())),
            point @ 1..=40 => {
                let (whole, fraction) = digits.split_at(point as usize);
                write!(f, "{sign}{whole}.{fraction}")
            }
            point @ -20..=0 => write!(f, "{sign}0.{}{digits}", zeros(-point)),
            _ => write!(f, "{sign}{digits}e{}", self.scale()),
        }
    }
}

/// A JSON value. Its equality is that of JSON Schema.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Json {
    Null,
    Boolean(bool),
    Number(Decimal),
    String(String),
    Array(Vec<Json>),
    Object(BTreeMap<String, Json>),
}

impl Json {
    pub fn parse(text: &str) -> serde_json::Result<Json> {
        // This checks the syntax and limits the depth.
        serde_json::from_str::<Value>(text)?;
        Ok(Json::take(&mut &*text).expect("the text is valid JSON"))
    }

    /// Removes the next value from valid JSON. At the end of an array or an object, removes the bracket and returns `None`.
    fn take(rest: &mut &str) -> Option<Json> {
        let text = rest.trim_start_matches([' ', '\t', '\n', '\r', ',', ':']);
        *rest = text.get(1..)?;
        match text.as_bytes()[0] {
            b']' | b'}' => None,
            b'[' => Some(Json::Array(std::iter::from_fn(|| Json::take(rest)).collect())),
            b'{' => {
                let member = || Some((Json::take(rest)?.as_str()?.to_owned(), Json::take(rest)?));
                Some(Json::Object(std::iter::from_fn(member).collect()))
            }
            _ => {
                let mut stream = serde_json::Deserializer::from_str(text).into_iter();
                let value = stream.next()?.ok()?;
                let source;
                (source, *rest) = text.split_at(stream.byte_offset());
                Some(match value {
                    Value::Bool(value) => Json::Boolean(value),
                    Value::String(text) => Json::String(text),
                    Value::Number(_) => Json::Number(Decimal::parse(source)),
                    Value::Null | Value::Array(_) | Value::Object(_) => Json::Null,
                })
            }
        }
    }

    /// The name of the type in JSON Schema.
    pub fn kind(&self) -> &'static str {
        match self {
            Json::Null => "null",
            Json::Boolean(_) => "boolean",
            Json::Number(_) => "number",
            Json::String(_) => "string",
            Json::Array(_) => "array",
            Json::Object(_) => "object",
        }
    }

    /// A measure of the work of comparing the value.
    pub fn size(&self) -> usize {
        let text = self.as_str().map(str::len).or(self.as_number().map(Decimal::digit_count));
        let members = self.members().map(|(name, value)| name.len() / 64 + value.size());
        1 + text.unwrap_or(0) / 64
            + self.items().iter().map(Json::size).chain(members).sum::<usize>()
    }

    pub fn as_str(&self) -> Option<&str> {
        if let Json::String(text) = self { Some(text) } else { None }
    }

    pub fn as_number(&self) -> Option<&Decimal> {
        if let Json::Number(number) = self { Some(number) } else { None }
    }

    /// The items of an array; none for another value.
    pub fn items(&self) -> &[Json] {
        if let Json::Array(items) = self { items } else { &[] }
    }

    /// The items of an array, or any other value by itself.
    pub fn one_or_many(&self) -> &[Json] {
        if let Json::Array(items) = self { items } else { std::slice::from_ref(self) }
    }

    /// The members of an object; none for another value.
    pub fn members(&self) -> impl Iterator<Item = (&str, &Json)> {
        let members = if let Json::Object(members) = self { Some(members) } else { None };
        members.into_iter().flatten().map(|(name, value)| (name.as_str(), value))
    }

    pub fn get(&self, name: &str) -> Option<&Json> {
        if let Json::Object(members) = self { members.get(name) } else { None }
    }

    /// The value at a JSON pointer.
    pub fn pointer(&self, pointer: &str) -> Option<&Json> {
        let mut names = pointer.split('/');
        names.next().filter(|before| before.is_empty())?;
        names.try_fold(self, |json, name| {
            let member = json.get(&name.replace("~1", "/").replace("~0", "~"));
            member.or_else(|| json.items().get(name.parse::<usize>().ok()?))
        })
    }
}

/// For messages: arrays and objects are only named.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Json::Null => f.write_str("null"),
            Json::Boolean(value) => value.fmt(f),
            Json::Number(number) => number.fmt(f),
            Json::String(text) => write!(f, "'{text}'"),
            Json::Array(_) | Json::Object(_) => write!(f, "the given {}", self.kind()),
        }
    }
}
