//! Exact decimal numbers, so that sums of money have no rounding errors.

use std::fmt;

/// The most digits after the decimal point.
const PLACES: usize = 9;
const ONE: i128 = 10_i128.pow(PLACES as u32);

/// What a number may look like, for error messages.
pub const FORM: &str =
    "a decimal number such as -12.50, with at most 29 digits before the point and 9 after it";

/// A number, in billionths.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Number(i128);

impl Number {
    /// Reads a number of the form [`FORM`].
    pub fn parse(text: &[u8]) -> Option<Number> {
        let text = str::from_utf8(text).ok()?;
        let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, "0"));
        let has_digits = |part: &str, most| {
            (1..=most).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit())
        };
        if !has_digits(whole, 29) || !has_digits(fraction, PLACES) {
            return None;
        }
        Some(Number(sign * format!("{whole}{fraction:0<PLACES$}").parse::<i128>().ok()?))
    }

    pub fn of_count(count: u64) -> Number {
        Number(i128::from(count) * ONE)
    }

    /// The sum, or the difference if `subtracts`; `None` if it is too large.
    pub fn plus(self, other: Number, subtracts: bool) -> Option<Number> {
        if subtracts { self.0.checked_sub(other.0) } else { self.0.checked_add(other.0) }
            .map(Number)
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, fraction) = ((self.0 / ONE).abs(), (self.0 % ONE).abs());
        let text = format!("{}{whole}.{fraction:0PLACES$}", if self.0 < 0 { "-" } else { "" });
        f.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}
