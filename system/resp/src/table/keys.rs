//! Keys of every type.

use super::{Spec, all, help, one, rows};
use crate::table::arguments::{Arguments, Parsed, syntax};
use crate::table::command::Command as C;
use crate::{CommandError, Deadline, ExpiryCondition, ObjectCommand, ScanOptions};

pub(super) const COMMANDS: &[Spec] = rows! { "generic"
    "del" -2 "write" "keyspace write slow" "request_policy:multi_shard response_policy:agg_sum" [all(1, "RM delete")] "1.0.0"
        "Removes keys."
        => |a| Ok(C::Del(a.from(1)));
    "unlink" -2 "write fast" "keyspace write fast" "request_policy:multi_shard response_policy:agg_sum" [all(1, "RM delete")] "4.0.0"
        "Removes keys, and frees their memory later."
        => |a| Ok(C::Unlink(a.from(1)));
    "exists" -2 "readonly fast" "keyspace read fast" "request_policy:multi_shard response_policy:agg_sum" [all(1, "RO")] "1.0.0"
        "Counts how many of the keys exist."
        => |a| Ok(C::Exists(a.from(1)));
    "type" 2 "readonly fast" "keyspace read fast" "" [one(1, "RO")] "1.0.0"
        "Returns the type of a value."
        => |a| Ok(C::Type(a.at(1)));
    "touch" -2 "readonly fast" "keyspace read fast" "request_policy:multi_shard response_policy:agg_sum" [all(1, "RO")] "3.2.1"
        "Marks keys as used."
        => |a| Ok(C::Touch(a.from(1)));
    "expire" -3 "write fast" "keyspace write fast" "" [one(1, "RW update")] "1.0.0"
        "Lets a key expire after a number of seconds."
        => |a| expire(a, 1000, false);
    "pexpire" -3 "write fast" "keyspace write fast" "" [one(1, "RW update")] "2.6.0"
        "Lets a key expire after a number of milliseconds."
        => |a| expire(a, 1, false);
    "expireat" -3 "write fast" "keyspace write fast" "" [one(1, "RW update")] "1.2.0"
        "Lets a key expire at a time in seconds."
        => |a| expire(a, 1000, true);
    "pexpireat" -3 "write fast" "keyspace write fast" "" [one(1, "RW update")] "2.6.0"
        "Lets a key expire at a time in milliseconds."
        => |a| expire(a, 1, true);
    "ttl" 2 "readonly fast" "keyspace read fast" "nondeterministic_output" [one(1, "RO access")] "1.0.0"
        "Returns the seconds that a key has left."
        => |a| Ok(C::Ttl { key: a.at(1), absolute: false, milliseconds: false });
    "pttl" 2 "readonly fast" "keyspace read fast" "nondeterministic_output" [one(1, "RO access")] "2.6.0"
        "Returns the milliseconds that a key has left."
        => |a| Ok(C::Ttl { key: a.at(1), absolute: false, milliseconds: true });
    "expiretime" 2 "readonly fast" "keyspace read fast" "" [one(1, "RO access")] "7.0.0"
        "Returns when a key expires, in seconds."
        => |a| Ok(C::Ttl { key: a.at(1), absolute: true, milliseconds: false });
    "pexpiretime" 2 "readonly fast" "keyspace read fast" "" [one(1, "RO access")] "7.0.0"
        "Returns when a key expires, in milliseconds."
        => |a| Ok(C::Ttl { key: a.at(1), absolute: true, milliseconds: true });
    "persist" 2 "write fast" "keyspace write fast" "" [one(1, "RW update")] "2.2.0"
        "Lets a key live for ever."
        => |a| Ok(C::Persist(a.at(1)));
    "scan" -2 "readonly" "keyspace read slow" "nondeterministic_output request_policy:special" [] "2.8.0"
        "Returns the keys step by step."
        => |a| Ok(C::Scan(scan_options(a, 1)?));
    "keys" 2 "readonly" "keyspace read slow dangerous" "request_policy:all_shards nondeterministic_output_order" [] "1.0.0"
        "Returns all keys that match a pattern."
        => |a| Ok(C::Keys(a.at(1)));
    "randomkey" 1 "readonly" "keyspace read slow" "request_policy:all_shards nondeterministic_output" [] "1.0.0"
        "Returns a random key."
        => |_| Ok(C::RandomKey);
    "rename" 3 "write" "keyspace write slow" "" [one(1, "RW access delete"), one(2, "OW update")] "1.0.0"
        "Renames a key, and replaces the one with the new name."
        => |a| rename(a, false);
    "renamenx" 3 "write fast" "keyspace write fast" "" [one(1, "RW access delete"), one(2, "OW insert")] "1.0.0"
        "Renames a key if the new name is free."
        => |a| rename(a, true);
    "copy" -3 "write denyoom" "keyspace write slow" "" [one(1, "RO access"), one(2, "OW update")] "6.2.0"
        "Copies a value to another key."
        => copy;
    "object" -2 "" "slow" "" [] "2.2.3"
        "Tells how a value is kept."
        => help, OBJECT;
};

pub(super) const OBJECT: &[Spec] = rows! { "generic"
    "object|encoding" 3 "readonly" "keyspace read slow" "nondeterministic_output" [one(2, "RO")] "2.2.3"
        "Returns the form of a value in memory."
        => |a| Ok(C::Object(ObjectCommand::Encoding, a.at(2)));
    "object|refcount" 3 "readonly" "keyspace read slow" "nondeterministic_output" [one(2, "RO")] "2.2.3"
        "Returns how often a value is referenced."
        => |a| Ok(C::Object(ObjectCommand::RefCount, a.at(2)));
    "object|idletime" 3 "readonly" "keyspace read slow" "nondeterministic_output" [one(2, "RO")] "2.2.3"
        "Returns the seconds since a value was used."
        => |a| Ok(C::Object(ObjectCommand::IdleTime, a.at(2)));
    "object|freq" 3 "readonly" "keyspace read slow" "nondeterministic_output" [one(2, "RO")] "4.0.0"
        "Returns how often a value is used."
        => |a| Ok(C::Object(ObjectCommand::Freq, a.at(2)));
    "object|help" 2 "loading stale" "keyspace slow" "" [] "6.2.0"
        "Lists the subcommands."
        => help;
};

/// Reads a time in units of some milliseconds. It may be in the past.
fn expire(a: Arguments, unit: i64, absolute: bool) -> Parsed {
    let condition = expiry_condition(a)?;
    let time = a.integer(2)?.checked_mul(unit);
    let time = time.filter(|time| absolute || *time <= super::LONGEST_TIME);
    let time = time.ok_or_else(|| CommandError::expiry(a.spec.name()))?;
    let deadline = if absolute { Deadline::At(time) } else { Deadline::In(time) };
    Ok(C::Expire { key: a.at(1), deadline, condition })
}

fn expiry_condition(a: Arguments) -> Result<ExpiryCondition, CommandError> {
    let [mut nx, mut xx, mut gt, mut lt] = [false; 4];
    for index in 3..a.count() {
        let options = [("nx", &mut nx), ("xx", &mut xx), ("gt", &mut gt), ("lt", &mut lt)];
        match options.into_iter().find(|(word, _)| a.is(index, word)) {
            Some((_, option)) => *option = true,
            None => {
                let option = crate::error::quoted(&a.all[index], usize::MAX);
                return Err(CommandError::joined(&[b"ERR Unsupported option ", option]));
            }
        }
    }
    match (nx, xx, gt, lt) {
        (true, true, ..) | (true, _, true, _) | (true, _, _, true) => Err(CommandError::new(
            "ERR NX and XX, GT or LT options at the same time are not compatible",
        )),
        (_, _, true, true) => {
            Err(CommandError::new("ERR GT and LT options at the same time are not compatible"))
        }
        (true, ..) => Ok(ExpiryCondition::IfNone),
        (_, _, true, _) => Ok(ExpiryCondition::IfLater),
        (_, true, _, true) => Ok(ExpiryCondition::IfAnyAndEarlier),
        (_, _, _, true) => Ok(ExpiryCondition::IfEarlier),
        (_, true, ..) => Ok(ExpiryCondition::IfAny),
        (false, false, false, false) => Ok(ExpiryCondition::Always),
    }
}

/// Reads `cursor [MATCH pattern] [COUNT count]`, and for `SCAN` also `[TYPE type]`.
pub(super) fn scan_options(a: Arguments, first: usize) -> Result<ScanOptions, CommandError> {
    let cursor = cursor(&a.all[first]).ok_or(CommandError::new("ERR invalid cursor"))?;
    let mut options = ScanOptions { cursor, pattern: None, count: 10, kind: None };
    let mut index = first + 1;
    while index < a.count() {
        if index + 1 == a.count() {
            return Err(syntax());
        }
        if a.is(index, "count") {
            let count = a.integer(index + 1)?;
            options.count = u64::try_from(count).ok().filter(|count| *count > 0).ok_or(syntax())?;
        } else if a.is(index, "match") {
            options.pattern = a.get(index + 1);
        } else if first == 1 && a.is(index, "type") {
            options.kind = a.get(index + 1);
        } else {
            return Err(syntax());
        }
        index += 2;
    }
    Ok(options)
}

/// Reads a cursor. Redis takes leading zeros and a sign.
fn cursor(text: &[u8]) -> Option<u64> {
    let (negative, digits) = match text {
        [b'-', digits @ ..] => (true, digits),
        [b'+', digits @ ..] => (false, digits),
        [] => return Some(0),
        digits => (false, digits),
    };
    if !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let cursor: u64 = str::from_utf8(digits).ok()?.parse().ok()?;
    Some(if negative { cursor.wrapping_neg() } else { cursor })
}

fn rename(a: Arguments, if_absent: bool) -> Parsed {
    Ok(C::Rename { from: a.at(1), to: a.at(2), if_absent })
}

fn copy(a: Arguments) -> Parsed {
    let (mut database, mut replace, mut index) = (None, false, 3);
    while index < a.count() {
        if a.is(index, "replace") {
            replace = true;
        } else if a.is(index, "db") && index + 1 < a.count() {
            database = Some(a.database(index + 1)?);
            index += 1;
        } else {
            return Err(syntax());
        }
        index += 1;
    }
    Ok(C::Copy { from: a.at(1), to: a.at(2), database, replace })
}
