//! Decimal numbers as Redis adds them: floating-point numbers with 64 significant bits (x87), of which 17 decimals are written.
//!
//! Rust has no type for them. With the 53 bits of `f64`, the sum of 0.1 and 0.2 would be written as 0.30000000000000004.

use crate::Refusal;

/// `mantissa * 2^exponent`. The highest bit of the mantissa is set, unless the number is zero.
#[derive(Clone, Copy)]
struct Extended {
    is_negative: bool,
    mantissa: u64,
    exponent: i32,
}

const ZERO: Extended = Extended { is_negative: false, mantissa: 0, exponent: 0 };
/// The decimals that are written.
const DECIMALS: u32 = 17;
/// The digits that are read. Ten to this power has 127 bits, which leaves one for the division.
const DIGITS: u32 = 38;

/// The sum of two numbers as a text. `invalid` says that the first text is no number.
pub(crate) fn add(number: &[u8], other: &[u8], invalid: Refusal) -> Result<String, Refusal> {
    let (number, other) = (read(number, invalid)?, read(other, Refusal::NotADecimal)?);
    number.zip(other).and_then(|(one, two)| write(sum(one, two))).ok_or(Refusal::Infinite)
}

/// The number that is nearest to a text, such as `-1.5e3`. None if it is infinite or too great.
fn read(text: &[u8], invalid: Refusal) -> Result<Option<Extended>, Refusal> {
    let text = std::str::from_utf8(text).map_err(|_| invalid)?;
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    if ["inf", "infinity"].iter().any(|name| unsigned.eq_ignore_ascii_case(name)) {
        return Ok(None);
    }
    let (number, power) = match unsigned.split_once(['e', 'E']) {
        Some((number, power)) => (number, power.parse().map_err(|_| invalid)?),
        None => (unsigned, 0i32),
    };
    let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
    let mut all = whole.bytes().chain(decimals.bytes());
    if whole.len() + decimals.len() == 0 || !all.all(|byte| byte.is_ascii_digit()) {
        return Err(invalid);
    }
    // The number is `digits * 10^power`.
    let mut power = i64::from(power) - decimals.len() as i64;
    let mut digits = 0u128;
    for byte in whole.bytes().chain(decimals.bytes()) {
        if digits < 10u128.pow(DIGITS - 1) {
            digits = digits * 10 + u128::from(byte - b'0');
        } else {
            power += 1;
        }
    }
    // The numbers of Redis have powers of ten in these limits.
    if let Some(places) = digits.checked_ilog10()
        && !(-4951..=4932).contains(&(power + i64::from(places)))
    {
        return Err(invalid);
    }
    while digits > 0 && (digits.is_multiple_of(10) || power < -i64::from(DIGITS)) {
        (digits, power) = (digits / 10, power + 1);
    }
    if digits == 0 {
        return Ok(Some(ZERO));
    }
    let is_negative = text.starts_with('-');
    let Some(places) = u32::try_from(-power).ok().filter(|places| *places > 0) else {
        let factor = u32::try_from(power).ok().and_then(|power| 10u128.checked_pow(power));
        let number = factor.and_then(|factor| digits.checked_mul(factor));
        return Ok(number.map(|number| round(is_negative, number, 0, false)));
    };
    let divisor = 10u128.pow(places);
    let (mut quotient, mut rest, mut exponent) = (digits / divisor, digits % divisor, 0);
    // Two bits more than the result has tell on which side of the middle the number is.
    while quotient >> 66 == 0 && rest > 0 {
        rest *= 2;
        quotient = quotient * 2 + u128::from(rest >= divisor);
        rest %= divisor;
        exponent -= 1;
    }
    Ok(Some(round(is_negative, quotient, exponent, rest > 0)))
}

fn sum(one: Extended, other: Extended) -> Extended {
    let is_greater = (one.exponent, one.mantissa) >= (other.exponent, other.mantissa);
    let (great, small) = match (one.mantissa, other.mantissa) {
        (_, 0) => return one,
        (0, _) => return other,
        _ if is_greater => (one, other),
        _ => (other, one),
    };
    /// The bits below the greater mantissa, which leave one above it for the sum.
    const ROOM: u32 = 62;
    let shift = great.exponent.abs_diff(small.exponent);
    let (wide, aligned) = (u128::from(great.mantissa) << ROOM, u128::from(small.mantissa) << ROOM);
    let part = aligned.checked_shr(shift).unwrap_or(0);
    let is_cut = part.checked_shl(shift).unwrap_or(0) != aligned;
    let sum = if great.is_negative == small.is_negative {
        wide + part
    } else {
        wide - part - u128::from(is_cut)
    };
    round(great.is_negative, sum, great.exponent - ROOM as i32, is_cut)
}

/// The nearest number with 64 bits to `value * 2^exponent`, or to slightly more if `has_rest`.
fn round(is_negative: bool, value: u128, exponent: i32, has_rest: bool) -> Extended {
    if value == 0 {
        return ZERO;
    }
    let shift = (u128::BITS - value.leading_zeros()).saturating_sub(u64::BITS);
    let rounded = shift_right(value, shift, has_rest);
    // Rounding up may have made a bit more, which leaves zeros behind it.
    let (rounded, shift) =
        if rounded >> u64::BITS == 0 { (rounded, shift) } else { (rounded >> 1, shift + 1) };
    let left = (rounded as u64).leading_zeros();
    let exponent = exponent + shift as i32 - left as i32;
    Extended { is_negative, mantissa: (rounded as u64) << left, exponent }
}

/// Removes the lowest bits, and rounds to the nearest number; from the middle, to the even one.
fn shift_right(value: u128, shift: u32, has_rest: bool) -> u128 {
    let Some(kept) = value.checked_shr(shift).filter(|_| shift > 0) else {
        return if shift == 0 { value } else { 0 };
    };
    let (removed, middle) = (value - (kept << shift), 1 << (shift - 1));
    let is_odd = kept % 2 == 1;
    kept + u128::from(removed > middle || removed == middle && (has_rest || is_odd))
}

/// The number with its decimals, but without zeros at the end. None if it is too great.
fn write(number: Extended) -> Option<String> {
    let unit = 10u128.pow(DECIMALS);
    let (whole, decimals) = match u32::try_from(number.exponent) {
        Ok(shift) if shift < u64::BITS => (u128::from(number.mantissa) << shift, 0),
        Ok(_) => return None,
        Err(_) => {
            let shift = number.exponent.unsigned_abs();
            let units = shift_right(u128::from(number.mantissa) * unit, shift, false);
            (units / unit, units % unit)
        }
    };
    let sign = if number.is_negative && whole + decimals > 0 { "-" } else { "" };
    let text = format!("{sign}{whole}.{decimals:017}");
    Some(text.trim_end_matches('0').trim_end_matches('.').to_owned())
}
