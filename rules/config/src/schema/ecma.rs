//! Translates a regular expression of ECMA-262 into the syntax of the crate `regex`, which has no look-around and no
//! back-references. Each of those becomes an empty group with a name, which [`pattern`](super::pattern) interprets.
//!
//! Characters are code points, as with the flag `u`. The forms of Annex B, such as `\-` and a lone `]`, are taken too.

use std::collections::BTreeMap;

/// A class without characters.
const NOTHING: &str = "[a&&b]";
/// The classes that are the same inside and outside of brackets.
const CLASSES: [(char, &str); 3] = [
    ('d', "0-9"),
    ('w', "0-9A-Z_a-z"),
    ('s', r"\t-\r\x20\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff"),
];
/// The deepest nesting of look-arounds.
const MAX_NESTING: usize = 8;

/// What a named group of the translation stands for.
#[derive(Clone, Debug)]
pub enum Mark {
    /// A group that captures, with its number.
    Group(usize),
    /// A back-reference, with the number or the name of its group.
    Reference(String),
    /// A look-around, with the index of its part.
    Around { part: usize, is_behind: bool, is_negated: bool },
}

#[derive(Default)]
pub struct Translation {
    /// The expression, and then the body of each look-around.
    pub parts: Vec<String>,
    /// The group `m0` stands for the first mark, and so on.
    pub marks: Vec<Mark>,
    /// The numbers of the groups outside of look-arounds, by their numbers and names.
    pub groups: BTreeMap<String, usize>,
    /// The expression has a form that the flag `u` forbids, and that may mean something else to the crate `regex`.
    pub is_loose: bool,
}

/// One character or a class of characters.
enum Atom {
    Code(u32),
    Class(String),
}

impl Atom {
    fn written(self) -> String {
        match self {
            Atom::Code(code) => range(code, code),
            Atom::Class(class) => class,
        }
    }
}

/// A class with a range of code points. No text has a surrogate, so those are left out.
fn range(low: u32, high: u32) -> String {
    let is_surrogate = |code| (0xd800..0xe000).contains(&code);
    match (is_surrogate(low), is_surrogate(high)) {
        (true, true) => NOTHING.to_owned(),
        (true, false) => range(0xe000, high),
        (false, true) => range(low, 0xd7ff),
        (false, false) => format!(r"[\x{{{low:x}}}-\x{{{high:x}}}]"),
    }
}

/// A pattern in the syntax of the crate `regex`, with the classes `\d`, `\w` and `\s` of ECMA-262.
pub fn with_classes(pattern: &str) -> String {
    let replace = |part: &str| {
        CLASSES.iter().fold(part.to_owned(), |part, (letter, class)| {
            let negated = format!(r"\{}", letter.to_ascii_uppercase());
            let part = part.replace(&negated, &format!("[^{class}]"));
            part.replace(&format!(r"\{letter}"), &format!("[{class}]"))
        })
    };
    pattern.split(r"\\").map(replace).collect::<Vec<_>>().join(r"\\")
}

pub fn translate(pattern: &str) -> Result<Translation, String> {
    let done = Translation { parts: vec![String::new()], ..Translation::default() };
    let mut reader = Reader { rest: pattern, done, open: Vec::new(), group_count: 0 };
    while let Some(character) = reader.next() {
        let text = reader.term(character)?;
        let part = reader.part();
        reader.done.parts[part] += &text;
    }
    if reader.open.is_empty() { Ok(reader.done) } else { Err("a ( is not closed".to_owned()) }
}

struct Reader<'a> {
    rest: &'a str,
    done: Translation,
    /// For each open parenthesis, the part that its content goes to, and the text that closes it.
    open: Vec<(usize, String)>,
    group_count: usize,
}

impl<'a> Reader<'a> {
    fn part(&self) -> usize {
        self.open.last().map_or(0, |(part, _)| *part)
    }

    fn next(&mut self) -> Option<char> {
        self.rest.chars().next().inspect(|first| self.rest = &self.rest[first.len_utf8()..])
    }

    fn take(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).inspect(|rest| self.rest = rest).is_some()
    }

    /// Takes `open`, allowed characters and `close` if they come next, and returns the characters.
    fn between(
        &mut self,
        open: &str,
        is_allowed: fn(char) -> bool,
        close: &str,
    ) -> Option<&'a str> {
        let text = self.rest.strip_prefix(open)?;
        let (inside, after) = text.split_at(text.find(|it| !is_allowed(it)).unwrap_or(text.len()));
        self.rest = after.strip_prefix(close).filter(|_| !inside.is_empty())?;
        Some(inside)
    }

    fn name(&mut self, open: &str) -> Option<&'a str> {
        self.between(open, |it| it.is_alphanumeric() || "_$".contains(it), ">")
    }

    fn mark(&mut self, mark: Mark) -> String {
        self.done.marks.push(mark);
        format!("(?P<m{}>", self.done.marks.len() - 1)
    }

    fn term(&mut self, character: char) -> Result<String, String> {
        Ok(match character {
            '^' | '$' | '|' | '*' | '+' | '?' => character.to_string(),
            '.' => r"[^\n\r\u2028\u2029]".to_owned(),
            '(' => self.group()?,
            ')' => self.open.pop().ok_or("a ) has no (")?.1,
            '[' => self.class()?,
            '\\' if self.take("b") => r"(?-u:\b)".to_owned(),
            '\\' if self.take("B") => r"(?-u:\B)".to_owned(),
            '\\' => match self.reference() {
                // The second branch never matches. It keeps the compiler from dropping repetitions of an empty group.
                Some(group) => format!("(?:{})|{NOTHING})", self.mark(Mark::Reference(group))),
                None => self.escape()?.written(),
            },
            _ => {
                let is_count =
                    character == '{' && self.rest.starts_with(|it: char| it.is_ascii_digit());
                if is_count
                    && let Some(count) =
                        self.between("", |it| it.is_ascii_digit() || it == ',', "}")
                {
                    return Ok(format!("{{{count}}}"));
                }
                self.done.is_loose |= "]{}".contains(character);
                Atom::Code(character.into()).written()
            }
        })
    }

    fn reference(&mut self) -> Option<String> {
        if self.rest.starts_with('0') {
            return None;
        }
        self.between("", |it| it.is_ascii_digit(), "")
            .or_else(|| self.name("k<"))
            .map(str::to_owned)
    }

    fn group(&mut self) -> Result<String, String> {
        if let Some(sign) = ["?=", "?!", "?<=", "?<!"].into_iter().find(|sign| self.take(sign)) {
            let mut parts: Vec<usize> = self.open.iter().map(|(part, _)| *part).collect();
            parts.dedup();
            if parts.len() >= MAX_NESTING {
                return Err(format!("look-arounds may have {MAX_NESTING} levels"));
            }
            let (part, is_behind, is_negated) =
                (self.done.parts.len(), sign.contains('<'), sign.contains('!'));
            let mark = self.mark(Mark::Around { part, is_behind, is_negated });
            self.done.parts.push(String::new());
            self.open.push((part, format!("{mark})")));
            return Ok(String::new());
        }
        self.open.push((self.part(), ")".to_owned()));
        if self.take("?:") {
            return Ok("(?:".to_owned());
        }
        let name = self.name("?<").map(str::to_owned);
        if name.is_none() && self.rest.starts_with('?') {
            return Err("(? must continue with :, =, !, <=, <! or <name>".to_owned());
        }
        self.group_count += 1;
        let number = self.group_count;
        if self.part() == 0 {
            self.done
                .groups
                .extend(name.into_iter().chain([number.to_string()]).map(|it| (it, number)));
        }
        Ok(self.mark(Mark::Group(number)))
    }

    fn class(&mut self) -> Result<String, String> {
        let mut class = format!("[{}{NOTHING}", if self.take("^") { "^" } else { "" });
        while !self.take("]") {
            let low = self.class_atom()?;
            if self.rest.starts_with("-]") || !self.take("-") {
                class += &low.written();
                continue;
            }
            class += &match (low, self.class_atom()?) {
                (Atom::Code(low), Atom::Code(high)) if low <= high => range(low, high),
                (Atom::Code(_), Atom::Code(_)) => return Err("a range is reversed".to_owned()),
                (low, high) => format!(r"{}\-{}", low.written(), high.written()),
            };
        }
        Ok(class + "]")
    }

    fn class_atom(&mut self) -> Result<Atom, String> {
        match self.next().ok_or("a [ is not closed")? {
            '\\' if self.take("b") => Ok(Atom::Code(8)),
            '\\' => self.escape(),
            other => Ok(Atom::Code(other.into())),
        }
    }

    /// Takes a prefix and this many hexadecimal digits, if they come next and their value is wanted.
    fn hex(&mut self, prefix: &str, count: usize, is_wanted: fn(&u32) -> bool) -> Option<u32> {
        let (digits, rest) = self.rest.strip_prefix(prefix)?.split_at_checked(count)?;
        let code = u32::from_str_radix(digits, 16).ok().filter(|_| !digits.starts_with('+'));
        code.filter(is_wanted).inspect(|_| self.rest = rest)
    }

    /// Reads what follows a backslash.
    fn escape(&mut self) -> Result<Atom, String> {
        let letter = self.next().ok_or("it ends with a backslash")?;
        if let Some((_, class)) = CLASSES.iter().find(|it| it.0 == letter.to_ascii_lowercase()) {
            let negation = if letter.is_ascii_uppercase() { "^" } else { "" };
            return Ok(Atom::Class(format!("[{negation}{class}]")));
        }
        let is_in_name = |it: char| it.is_ascii_alphanumeric() || "_=".contains(it);
        let code = match letter {
            'p' | 'P' => match self.between("{", is_in_name, "}") {
                Some(property) => return Ok(Atom::Class(format!(r"\{letter}{{{property}}}"))),
                None => None,
            },
            't' | 'n' | 'v' | 'f' | 'r' => "tnvfr".find(letter).map(|at| 9 + at as u32),
            '0' if !self.rest.starts_with(|it: char| it.is_ascii_digit()) => Some(0),
            '0'..='9' => return Err(r"an octal escape is ambiguous: write \xHH".to_owned()),
            'c' if self.rest.starts_with(|it: char| it.is_ascii_alphabetic()) => {
                self.next().map(|it| u32::from(it) % 32)
            }
            'x' => self.hex("", 2, |_| true),
            'u' => match self.hex("", 4, |_| true) {
                Some(high @ 0xd800..0xdc00) => {
                    let low = self.hex(r"\u", 4, |low| (0xdc00..0xe000).contains(low));
                    Some(low.map_or(high, |low| 0x10000 + ((high - 0xd800) << 10) + low - 0xdc00))
                }
                Some(code) => Some(code),
                None => {
                    let digits = self.between("{", |it| it.is_ascii_hexdigit(), "}");
                    digits.and_then(|digits| u32::from_str_radix(digits, 16).ok())
                }
            },
            _ if letter.is_ascii_alphabetic() => None,
            other => Some(other.into()),
        };
        // Annex B reads such an escape as its letter, which is never what the author of `\Z` or `\h` means.
        code.map(Atom::Code)
            .ok_or_else(|| format!(r"the escape \{letter} is unknown or incomplete"))
    }
}
