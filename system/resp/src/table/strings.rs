//! Strings.

use super::{Spec, all, one, pairs, rows};
use crate::errors::INFINITE;
use crate::table::arguments::{Arguments, Parsed, syntax};
use crate::table::command::Command as C;
use crate::{CommandError, Deadline, Expiry, SetCondition};

pub(super) const COMMANDS: &[Spec] = rows! { "string"
    "get" 2 "readonly fast" "read string fast" "" [one(1, "RO access")] "1.0.0"
        "Returns a string."
        => |a| Ok(C::Get(a.at(1)));
    "set" -3 "write denyoom" "write string slow" "" [one(1, "RW access update variable_flags")] "1.0.0"
        "Sets a key to a string, with an expiry time and conditions."
        => set;
    "setnx" 3 "write denyoom fast" "write string fast" "" [one(1, "OW insert")] "1.0.0"
        "Sets a key that does not exist."
        => |a| Ok(C::SetNx(a.at(1), a.at(2)));
    "setex" 4 "write denyoom" "write string slow" "" [one(1, "OW update")] "2.0.0"
        "Sets a key for a number of seconds."
        => |a| set_with_expiry(a, &SECONDS);
    "psetex" 4 "write denyoom" "write string slow" "" [one(1, "OW update")] "2.6.0"
        "Sets a key for a number of milliseconds."
        => |a| set_with_expiry(a, &MILLISECONDS);
    "getset" 3 "write denyoom fast" "write string fast" "" [one(1, "RW access update")] "1.0.0"
        "Sets a key and returns its old value."
        => getset;
    "getdel" 2 "write fast" "write string fast" "" [one(1, "RW access delete")] "6.2.0"
        "Returns a string and removes its key."
        => |a| Ok(C::GetDel(a.at(1)));
    "getex" -2 "write fast" "write string fast" "" [one(1, "RW access update")] "6.2.0"
        "Returns a string and changes its expiry time."
        => getex;
    "mget" -2 "readonly fast" "read string fast" "request_policy:multi_shard" [all(1, "RO access")] "1.0.0"
        "Returns several strings."
        => |a| Ok(C::MGet(a.from(1)));
    "mset" -3 "write denyoom" "write string slow" "request_policy:multi_shard response_policy:all_succeeded" [pairs(1, "OW update")] "1.0.1"
        "Sets several keys."
        => |a| Ok(C::MSet(a.pairs(1)?));
    "msetnx" -3 "write denyoom" "write string slow" "request_policy:multi_shard response_policy:agg_min" [pairs(1, "OW insert")] "1.0.1"
        "Sets several keys if none of them exists."
        => |a| Ok(C::MSetNx(a.pairs(1)?));
    "append" 3 "write denyoom fast" "write string fast" "" [one(1, "RW insert")] "2.0.0"
        "Adds to the end of a string."
        => |a| Ok(C::Append(a.at(1), a.at(2)));
    "strlen" 2 "readonly fast" "read string fast" "" [one(1, "RO")] "2.2.0"
        "Returns the length of a string."
        => |a| Ok(C::StrLen(a.at(1)));
    "getrange" 4 "readonly" "read string slow" "" [one(1, "RO access")] "2.4.0"
        "Returns a part of a string."
        => getrange;
    "substr" 4 "readonly" "read string slow" "" [one(1, "RO access")] "1.0.0"
        "Returns a part of a string; the old name of GETRANGE."
        => getrange;
    "setrange" 4 "write denyoom" "write string slow" "" [one(1, "RW update")] "2.2.0"
        "Overwrites a part of a string."
        => setrange;
    "incr" 2 "write denyoom fast" "write string fast" "" [one(1, "RW access update")] "1.0.0"
        "Adds 1 to an integer."
        => |a| Ok(C::IncrBy(a.at(1), 1));
    "decr" 2 "write denyoom fast" "write string fast" "" [one(1, "RW access update")] "1.0.0"
        "Subtracts 1 from an integer."
        => |a| Ok(C::IncrBy(a.at(1), -1));
    "incrby" 3 "write denyoom fast" "write string fast" "" [one(1, "RW access update")] "1.0.0"
        "Adds to an integer."
        => |a| Ok(C::IncrBy(a.at(1), a.integer(2)?));
    "decrby" 3 "write denyoom fast" "write string fast" "" [one(1, "RW access update")] "1.0.0"
        "Subtracts from an integer."
        => decrby;
    "incrbyfloat" 3 "write denyoom fast" "write string fast" "" [one(1, "RW access update")] "2.6.0"
        "Adds to a decimal number."
        => |a| Ok(C::IncrByFloat(a.at(1), a.float(2, INFINITE)?));
};

fn set(a: Arguments) -> Parsed {
    let mut options = Options::default();
    if a.count() > 3 {
        options.read(a, 3, true)?;
    }
    let (condition, get) = (options.condition.unwrap_or(SetCondition::Always), options.get);
    let expiry = options.expiry(a)?.unwrap_or(Expiry::Remove);
    Ok(C::Set { key: a.at(1), value: a.at(2), expiry, condition, get })
}

fn getex(a: Arguments) -> Parsed {
    let mut options = Options::default();
    options.read(a, 2, false)?;
    Ok(C::GetEx(a.at(1), options.expiry(a)?.unwrap_or(Expiry::Keep)))
}

/// The options of `SET` and `GETEX`.
#[derive(Default)]
struct Options {
    condition: Option<SetCondition>,
    get: bool,
    expiry: Option<Expiry>,
    /// The word that names a time and its unit, and the index of the time.
    time: Option<(&'static Unit, usize)>,
}

/// How an option gives an expiry time.
#[derive(PartialEq, Eq)]
struct Unit {
    word: &'static str,
    milliseconds: i64,
    absolute: bool,
}

const SECONDS: Unit = Unit { word: "ex", milliseconds: 1000, absolute: false };
const MILLISECONDS: Unit = Unit { word: "px", milliseconds: 1, absolute: false };
const UNITS: [Unit; 4] = [
    SECONDS,
    MILLISECONDS,
    Unit { word: "exat", milliseconds: 1000, absolute: true },
    Unit { word: "pxat", milliseconds: 1, absolute: true },
];

impl Options {
    /// Reads all options. An option may be repeated, but not combined with one that contradicts it.
    fn read(&mut self, a: Arguments, first: usize, is_set: bool) -> Result<(), CommandError> {
        let mut index = first;
        while index < a.count() {
            let unit = UNITS.iter().find(|unit| a.is(index, unit.word));
            if let Some(unit) = unit {
                let fits = self.time.is_none_or(|(other, _)| other == unit);
                if !fits || self.expiry.is_some() || index + 1 == a.count() {
                    return Err(syntax());
                }
                self.time = Some((unit, index + 1));
                index += 2;
                continue;
            }
            if is_set && a.is(index, "nx") {
                self.restrict(SetCondition::IfAbsent)?;
            } else if is_set && a.is(index, "xx") {
                self.restrict(SetCondition::IfPresent)?;
            } else if is_set && a.is(index, "get") {
                self.get = true;
            } else if self.time.is_none() && is_set && a.is(index, "keepttl") {
                self.expiry = Some(Expiry::Keep);
            } else if self.time.is_none() && !is_set && a.is(index, "persist") {
                self.expiry = Some(Expiry::Remove);
            } else {
                return Err(syntax());
            }
            index += 1;
        }
        Ok(())
    }

    fn restrict(&mut self, condition: SetCondition) -> Result<(), CommandError> {
        if self.condition.is_some_and(|other| other != condition) {
            return Err(syntax());
        }
        self.condition = Some(condition);
        Ok(())
    }

    /// The expiry time, if the options have one.
    fn expiry(&self, a: Arguments) -> Result<Option<Expiry>, CommandError> {
        let Some((unit, index)) = self.time else { return Ok(self.expiry) };
        let time = positive_time(a, index, unit)?;
        let deadline = if unit.absolute { Deadline::At(time) } else { Deadline::In(time) };
        Ok(Some(Expiry::Set(deadline)))
    }
}

/// A time above zero, in milliseconds.
fn positive_time(a: Arguments, index: usize, unit: &Unit) -> Result<i64, CommandError> {
    let time = a.integer(index)?.checked_mul(unit.milliseconds);
    let time = time.filter(|time| *time > 0 && (unit.absolute || *time <= super::LONGEST_TIME));
    time.ok_or_else(|| CommandError::expiry(a.spec.name()))
}

fn set_with_expiry(a: Arguments, unit: &Unit) -> Parsed {
    let expiry = Expiry::Set(Deadline::In(positive_time(a, 2, unit)?));
    let condition = SetCondition::Always;
    Ok(C::Set { key: a.at(1), value: a.at(3), expiry, condition, get: false })
}

fn getset(a: Arguments) -> Parsed {
    let (expiry, condition) = (Expiry::Remove, SetCondition::Always);
    Ok(C::Set { key: a.at(1), value: a.at(2), expiry, condition, get: true })
}

fn getrange(a: Arguments) -> Parsed {
    Ok(C::GetRange { key: a.at(1), start: a.integer(2)?, end: a.integer(3)? })
}

fn setrange(a: Arguments) -> Parsed {
    let offset = u64::try_from(a.integer(2)?);
    let offset = offset.map_err(|_| CommandError::new("ERR offset is out of range"))?;
    Ok(C::SetRange { key: a.at(1), offset, value: a.at(3) })
}

fn decrby(a: Arguments) -> Parsed {
    let by = a.integer(2)?.checked_neg();
    Ok(C::IncrBy(a.at(1), by.ok_or(CommandError::new("ERR decrement would overflow"))?))
}
