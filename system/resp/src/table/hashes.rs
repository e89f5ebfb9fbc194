//! Hashes.

use super::keys::scan_options;
use super::{Spec, one, rows};
use crate::CommandError;
use crate::table::arguments::{Arguments, Parsed, syntax};
use crate::table::command::Command as C;

pub(super) const COMMANDS: &[Spec] = rows! { "hash"
    "hset" -4 "write denyoom fast" "write hash fast" "" [one(1, "RW update")] "2.0.0"
        "Sets fields of a hash."
        => |a| Ok(C::HSet(a.at(1), a.pairs(2)?));
    "hmset" -4 "write denyoom fast" "write hash fast" "" [one(1, "RW update")] "2.0.0"
        "Sets fields of a hash; the old name of HSET."
        => |a| Ok(C::HMSet(a.at(1), a.pairs(2)?));
    "hsetnx" 4 "write denyoom fast" "write hash fast" "" [one(1, "RW insert")] "2.0.0"
        "Sets a field that does not exist."
        => hsetnx;
    "hget" 3 "readonly fast" "read hash fast" "" [one(1, "RO access")] "2.0.0"
        "Returns the value of a field."
        => |a| Ok(C::HGet(a.at(1), a.at(2)));
    "hmget" -3 "readonly fast" "read hash fast" "" [one(1, "RO access")] "2.0.0"
        "Returns the values of several fields."
        => |a| Ok(C::HMGet(a.at(1), a.from(2)));
    "hgetall" 2 "readonly" "read hash slow" "nondeterministic_output_order" [one(1, "RO access")] "2.0.0"
        "Returns all fields with their values."
        => |a| Ok(C::HGetAll(a.at(1)));
    "hdel" -3 "write fast" "write hash fast" "" [one(1, "RW delete")] "2.0.0"
        "Removes fields."
        => |a| Ok(C::HDel(a.at(1), a.from(2)));
    "hexists" 3 "readonly fast" "read hash fast" "" [one(1, "RO")] "2.0.0"
        "Says whether a field exists."
        => |a| Ok(C::HExists(a.at(1), a.at(2)));
    "hkeys" 2 "readonly" "read hash slow" "nondeterministic_output_order" [one(1, "RO access")] "2.0.0"
        "Returns all fields."
        => |a| Ok(C::HKeys(a.at(1)));
    "hvals" 2 "readonly" "read hash slow" "nondeterministic_output_order" [one(1, "RO access")] "2.0.0"
        "Returns all values."
        => |a| Ok(C::HVals(a.at(1)));
    "hlen" 2 "readonly fast" "read hash fast" "" [one(1, "RO")] "2.0.0"
        "Returns the number of fields."
        => |a| Ok(C::HLen(a.at(1)));
    "hstrlen" 3 "readonly fast" "read hash fast" "" [one(1, "RO")] "3.2.0"
        "Returns the length of the value of a field."
        => |a| Ok(C::HStrLen(a.at(1), a.at(2)));
    "hincrby" 4 "write denyoom fast" "write hash fast" "" [one(1, "RW access update")] "2.0.0"
        "Adds to the integer in a field."
        => |a| Ok(C::HIncrBy(a.at(1), a.at(2), a.integer(3)?));
    "hincrbyfloat" 4 "write denyoom fast" "write hash fast" "" [one(1, "RW access update")] "2.6.0"
        "Adds to the decimal number in a field."
        => hincrbyfloat;
    "hrandfield" -2 "readonly" "read hash slow" "nondeterministic_output" [one(1, "RO access")] "6.2.0"
        "Returns random fields."
        => hrandfield;
    "hscan" -3 "readonly" "read hash slow" "nondeterministic_output" [one(1, "RO access")] "2.8.0"
        "Returns the fields of a hash step by step."
        => |a| Ok(C::HScan(a.at(1), scan_options(a, 2)?));
};

fn hsetnx(a: Arguments) -> Parsed {
    Ok(C::HSetNx { key: a.at(1), field: a.at(2), value: a.at(3) })
}

fn hincrbyfloat(a: Arguments) -> Parsed {
    let by = a.float(3, "ERR value is NaN or Infinity")?;
    Ok(C::HIncrByFloat(a.at(1), a.at(2), by))
}

fn hrandfield(a: Arguments) -> Parsed {
    let count = if a.count() > 2 { Some(a.within(2, -i64::MAX, i64::MAX)?) } else { None };
    let with_values = a.count() == 4 && a.is(3, "withvalues");
    if a.count() > 3 && !with_values {
        return Err(syntax());
    }
    if with_values && count.is_some_and(|count| count.unsigned_abs() > i64::MAX as u64 / 2) {
        return Err(CommandError::new("ERR value is out of range"));
    }
    Ok(C::HRandField { key: a.at(1), count, with_values })
}
