//! Reads the arguments of one command.

use bytes::Bytes;

use crate::table::Spec;
use crate::{Command, CommandError, Float, errors, number};

/// What the parser of a command returns.
pub(crate) type Parsed = Result<Command, CommandError>;

/// The arguments of a request whose number is right. The first is the name of the command.
#[derive(Clone, Copy)]
pub(crate) struct Arguments<'a> {
    pub(crate) spec: &'static Spec,
    pub(crate) all: &'a [Bytes],
}

impl Arguments<'_> {
    /// How many there are, with the name of the command.
    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    /// One argument, which has to exist.
    pub(crate) fn at(&self, index: usize) -> Bytes {
        self.all[index].clone()
    }

    /// One argument, if it exists.
    pub(crate) fn get(&self, index: usize) -> Option<Bytes> {
        self.all.get(index).cloned()
    }

    /// All arguments from an index on.
    pub(crate) fn from(&self, index: usize) -> Vec<Bytes> {
        self.all[index..].to_vec()
    }

    /// All arguments from an index on, two by two.
    pub(crate) fn pairs(&self, index: usize) -> Result<Vec<(Bytes, Bytes)>, CommandError> {
        let (pairs, rest) = self.all[index..].as_chunks::<2>();
        if !rest.is_empty() {
            return Err(self.wrong_count());
        }
        Ok(pairs.iter().map(|[one, two]| (one.clone(), two.clone())).collect())
    }

    /// True if the argument exists and is this word, in upper or lower case.
    pub(crate) fn is(&self, index: usize, word: &str) -> bool {
        self.all.get(index).is_some_and(|found| found.eq_ignore_ascii_case(word.as_bytes()))
    }

    /// An argument that is `on` or `off`.
    pub(crate) fn on_or_off(&self, index: usize) -> Result<bool, CommandError> {
        if self.is(index, "on") {
            return Ok(true);
        }
        if self.is(index, "off") { Ok(false) } else { Err(syntax()) }
    }

    /// An integer.
    pub(crate) fn integer(&self, index: usize) -> Result<i64, CommandError> {
        number::parse(&self.all[index]).ok_or(CommandError::new(errors::NOT_AN_INTEGER))
    }

    /// An integer that is not below `least`; otherwise the error has the given text.
    pub(crate) fn at_least(
        &self,
        index: usize,
        least: i64,
        otherwise: &'static str,
    ) -> Result<i64, CommandError> {
        let value = number::parse(&self.all[index]).filter(|value| *value >= least);
        value.ok_or(CommandError::new(otherwise))
    }

    /// A decimal number; for infinity, the error has the given text.
    pub(crate) fn float(
        &self,
        index: usize,
        infinite: &'static str,
    ) -> Result<Float, CommandError> {
        let text = &self.all[index];
        Float::parse(text).ok_or_else(|| {
            let value = str::from_utf8(text).ok().and_then(|text| text.parse::<f64>().ok());
            let is_infinite = value.is_some_and(f64::is_infinite);
            CommandError::new(if is_infinite { infinite } else { errors::NOT_A_FLOAT })
        })
    }

    /// A number that is not negative.
    pub(crate) fn unsigned(
        &self,
        index: usize,
        otherwise: &'static str,
    ) -> Result<u64, CommandError> {
        Ok(self.at_least(index, 0, otherwise)?.unsigned_abs())
    }

    /// An integer with a range that the error names.
    pub(crate) fn within(&self, index: usize, low: i64, high: i64) -> Result<i64, CommandError> {
        let value = self.integer(index)?;
        if (low..=high).contains(&value) {
            return Ok(value);
        }
        let text = format!("ERR value is out of range, value must between {low} and {high}");
        Err(CommandError::joined(&[text.as_bytes()]))
    }

    /// The number of a database.
    pub(crate) fn database(&self, index: usize) -> Result<u32, CommandError> {
        let number = self.within(index, i64::from(i32::MIN), i64::from(i32::MAX))?;
        u32::try_from(number).map_err(|_| CommandError::new(errors::NO_SUCH_DATABASE))
    }

    /// The error for a number of arguments that no command of this kind has.
    pub(crate) fn wrong_count(&self) -> CommandError {
        CommandError::arity(self.spec.name())
    }
}

/// The error for an argument that the command does not know.
pub(crate) fn syntax() -> CommandError {
    CommandError::new(errors::SYNTAX)
}
