//! The language of invariants.
//!
//! ```text
//! invariant = side ("==" | "!=" | "<=" | ">=" | "<" | ">") side
//! side      = ["-"] operand {("+" | "-") operand}
//! operand   = number | ("sum" | "count" | "min" | "max") "(" key ["*"] ["in" keyspace] ")"
//! ```

use std::cmp::Ordering::{self, Equal, Greater, Less};

use super::number::{FORM, Number};
use crate::ctl::quote::{closing_quote, quote, unquote};

/// What a term computes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Function {
    Sum,
    Count,
    Min,
    Max,
}

const FUNCTIONS: [(&str, Function); 4] = [
    ("sum", Function::Sum),
    ("count", Function::Count),
    ("min", Function::Min),
    ("max", Function::Max),
];

/// The comparisons, each with the orders of its sides for which it holds.
const COMPARISONS: [(&str, &[Ordering]); 6] = [
    ("==", &[Equal]),
    ("!=", &[Less, Greater]),
    ("<=", &[Less, Equal]),
    (">=", &[Greater, Equal]),
    ("<", &[Less]),
    (">", &[Greater]),
];

/// One key, or all keys with a prefix, in a keyspace.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Selection {
    pub keyspace: String,
    pub key: Vec<u8>,
    pub is_prefix: bool,
}

/// A function of some keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Term {
    /// The term as the user wrote it.
    pub text: String,
    pub function: Function,
    pub keys: Selection,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Operand {
    Number(Number),
    Term(Term),
}

/// The operands of one side, each with `true` if it is subtracted.
pub type Side = Vec<(bool, Operand)>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Invariant {
    /// The invariant as the user wrote it.
    pub text: String,
    pub sides: [Side; 2],
    /// The sign of the comparison, and the orders for which it holds.
    pub comparison: (&'static str, &'static [Ordering]),
}

impl Invariant {
    /// Reads an invariant. Terms without a keyspace get `keyspace`.
    ///
    /// # Errors
    /// A sentence that names the place, and what is expected there.
    pub fn parse(text: &str, keyspace: &str) -> Result<Invariant, String> {
        let mut parser = Parser { rest: text, keyspace };
        let parsed = parser.invariant(text.trim());
        parsed.map_err(|expected| {
            let place = match parser.rest.trim() {
                "" => "its end".to_owned(),
                rest => quote(rest.as_bytes()),
            };
            format!(
                "cannot read the invariant {} at {place}: expected {expected}",
                quote(text.as_bytes())
            )
        })
    }

    pub fn terms(&self) -> impl Iterator<Item = &Term> {
        self.sides.iter().flatten().filter_map(|(_, operand)| match operand {
            Operand::Term(term) => Some(term),
            Operand::Number(_) => None,
        })
    }
}

struct Parser<'a> {
    rest: &'a str,
    keyspace: &'a str,
}

/// An error says what is expected at the rest of the text.
type Parsed<T> = Result<T, &'static str>;

impl<'a> Parser<'a> {
    fn eat(&mut self, token: &str) -> bool {
        let rest = self.rest.trim_start().strip_prefix(token);
        rest.inspect(|rest| self.rest = rest).is_some()
    }

    /// The next word, and the text after it.
    fn word(&self, ends: impl Fn(char) -> bool) -> (&'a str, &'a str) {
        let rest = self.rest.trim_start();
        rest.split_at(rest.find(|it: char| it.is_whitespace() || ends(it)).unwrap_or(rest.len()))
    }

    fn invariant(&mut self, text: &str) -> Parsed<Invariant> {
        let left = self.side()?;
        let comparison = COMPARISONS.into_iter().find(|(sign, _)| self.eat(sign));
        let comparison = comparison.ok_or("+, -, or one of == != <= >= < >")?;
        let sides = [left, self.side()?];
        if !self.rest.trim().is_empty() {
            return Err("+, - or the end; give several invariants as several arguments");
        }
        Ok(Invariant { text: text.to_owned(), sides, comparison })
    }

    fn side(&mut self) -> Parsed<Side> {
        let mut side = vec![(self.eat("-"), self.operand()?)];
        while let Some(sign) = ["+", "-"].into_iter().find(|sign| self.eat(sign)) {
            side.push((sign == "-", self.operand()?));
        }
        Ok(side)
    }

    fn operand(&mut self) -> Parsed<Operand> {
        let begin = self.rest.trim_start();
        if begin.starts_with(|first: char| first.is_ascii_digit()) {
            let (word, rest) = self.word(|it| "+-=!<>".contains(it));
            let number = Number::parse(word.as_bytes()).ok_or(FORM)?;
            self.rest = rest;
            return Ok(Operand::Number(number));
        }
        let function = FUNCTIONS.into_iter().find(|(name, _)| self.eat(&format!("{name}(")));
        let (_, function) =
            function.ok_or("a number, sum(KEYS), count(KEYS), min(KEYS) or max(KEYS)")?;
        let keys = self.selection()?;
        if !self.eat(")") {
            return Err("`)` or `in KEYSPACE`; a * stands only at the end of a key");
        }
        let text = begin[..begin.len() - self.rest.len()].to_owned();
        Ok(Operand::Term(Term { text, function, keys }))
    }

    fn selection(&mut self) -> Parsed<Selection> {
        let begin = self.rest.trim_start();
        let key;
        (key, self.rest) = if begin.starts_with('"') {
            let (quoted, rest) = begin.split_at(closing_quote(begin).ok_or("a closing quote")?);
            (unquote(quoted).map_err(|_| "known escapes in the quoted key")?, rest)
        } else {
            let (word, rest) = self.word(|it| "*)".contains(it));
            (word.into(), rest)
        };
        let is_prefix = self.eat("*");
        if key.is_empty() && !is_prefix {
            return Err("a key, or a prefix and *");
        }
        let mut keyspace = self.keyspace;
        if self.eat("in ") {
            (keyspace, self.rest) = self.word(|it| it == ')');
        }
        Ok(Selection { keyspace: keyspace.to_owned(), key, is_prefix })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_base::Dice;

    #[test]
    fn terms_name_keys_and_keyspaces() {
        let text = r#"sum(a/*)-1.5 + min("b )"* in other) >= -count(user:1 in x-1)"#;
        let invariant = Invariant::parse(text, "own").unwrap();
        let terms = invariant.terms().map(|term| {
            (&term.keys.keyspace[..], str::from_utf8(&term.keys.key).unwrap(), term.keys.is_prefix)
        });
        let expected = [("own", "a/", true), ("other", "b )", true), ("x-1", "user:1", false)];
        assert_eq!(terms.collect::<Vec<_>>(), expected);
        let signs: Vec<bool> = invariant.sides.iter().flatten().map(|(sign, _)| *sign).collect();
        assert_eq!((signs, invariant.comparison.0), (vec![false, true, false, true], ">="));
    }

    #[test]
    fn errors_name_the_place() {
        for (text, part) in [
            ("sum(a/*) = 1", r#"at "= 1": expected +, -, or one of =="#),
            ("sum(a/*)", "at its end"),
            ("avg(a) == 1", "expected a number, sum("),
            ("sum(a*b) == 1", "only at the end"),
            ("sum() == 1", "expected a key"),
            ("sum(a) == 1e3", r#"at "1e3": expected a decimal"#),
            ("1 < 2 < 3", "several arguments"),
        ] {
            let error = Invariant::parse(text, "own").unwrap_err();
            assert!(error.contains(part), "{error}");
        }
    }

    #[test]
    fn numbers_are_exact() {
        let number = |text: &str| Number::parse(text.as_bytes());
        let sum = number("0.1").unwrap().plus(number("-0.30").unwrap(), false).unwrap();
        assert_eq!(
            (sum.to_string(), number("100").unwrap().to_string()),
            ("-0.2".into(), "100".into())
        );
        let largest = number(&"9".repeat(29)).unwrap();
        assert_eq!(largest.plus(largest, false), None);
        for wrong in ["", "-", "1.", ".5", "+1", " 1", "0.0000000001", &"9".repeat(30)] {
            assert_eq!(number(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn random_text_is_read_or_refused() {
        let parts =
            ["sum(", "a", "*", ")", " in ", "\"", "\\", "é", "==", "-", "1", ".", " ", "sum(a)"];
        let dice = &mut Dice::new(1);
        let mut text =
            || (0..dice.below(7)).map(|_| parts[dice.below(14) as usize]).collect::<String>();
        assert!((0..20_000).filter(|_| Invariant::parse(&text(), "own").is_ok()).count() > 0);
    }
}
