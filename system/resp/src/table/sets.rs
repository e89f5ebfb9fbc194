//! Sets.

use super::keys::scan_options;
use super::{Spec, all, counted, one, rows};
use crate::table::arguments::{Arguments, Parsed, syntax};
use crate::table::command::Command as C;
use crate::{CommandError, SetOperation};

pub(super) const COMMANDS: &[Spec] = rows! { "set"
    "sadd" -3 "write denyoom fast" "write set fast" "" [one(1, "RW insert")] "1.0.0"
        "Adds members to a set."
        => |a| Ok(C::SAdd(a.at(1), a.from(2)));
    "srem" -3 "write fast" "write set fast" "" [one(1, "RW delete")] "1.0.0"
        "Removes members from a set."
        => |a| Ok(C::SRem(a.at(1), a.from(2)));
    "smembers" 2 "readonly" "read set slow" "nondeterministic_output_order" [one(1, "RO access")] "1.0.0"
        "Returns all members of a set."
        => |a| Ok(C::SMembers(a.at(1)));
    "sismember" 3 "readonly fast" "read set fast" "" [one(1, "RO")] "1.0.0"
        "Says whether a set has a member."
        => |a| Ok(C::SIsMember(a.at(1), a.at(2)));
    "smismember" -3 "readonly fast" "read set fast" "" [one(1, "RO access")] "6.2.0"
        "Says for several members whether a set has them."
        => |a| Ok(C::SMIsMember(a.at(1), a.from(2)));
    "scard" 2 "readonly fast" "read set fast" "" [one(1, "RO")] "1.0.0"
        "Returns the number of members."
        => |a| Ok(C::SCard(a.at(1)));
    "spop" -2 "write fast" "write set fast" "nondeterministic_output" [one(1, "RW access delete")] "1.0.0"
        "Removes random members and returns them."
        => spop;
    "srandmember" -2 "readonly" "read set slow" "nondeterministic_output" [one(1, "RO access")] "1.0.0"
        "Returns random members."
        => srandmember;
    "smove" 4 "write fast" "write set fast" "" [one(1, "RW access delete"), one(2, "RW insert")] "1.0.0"
        "Moves a member to another set."
        => smove;
    "sinter" -2 "readonly" "read set slow" "nondeterministic_output_order" [all(1, "RO access")] "1.0.0"
        "Returns the members that all sets have."
        => |a| Ok(C::SCombine(SetOperation::Intersection, a.from(1)));
    "sunion" -2 "readonly" "read set slow" "nondeterministic_output_order" [all(1, "RO access")] "1.0.0"
        "Returns the members of all sets together."
        => |a| Ok(C::SCombine(SetOperation::Union, a.from(1)));
    "sdiff" -2 "readonly" "read set slow" "nondeterministic_output_order" [all(1, "RO access")] "1.0.0"
        "Returns the members that only the first set has."
        => |a| Ok(C::SCombine(SetOperation::Difference, a.from(1)));
    "sinterstore" -3 "write denyoom" "write set slow" "" [one(1, "RW update"), all(2, "RO access")] "1.0.0"
        "Stores the members that all sets have."
        => |a| store(a, SetOperation::Intersection);
    "sunionstore" -3 "write denyoom" "write set slow" "" [one(1, "OW update"), all(2, "RO access")] "1.0.0"
        "Stores the members of all sets together."
        => |a| store(a, SetOperation::Union);
    "sdiffstore" -3 "write denyoom" "write set slow" "" [one(1, "OW update"), all(2, "RO access")] "1.0.0"
        "Stores the members that only the first set has."
        => |a| store(a, SetOperation::Difference);
    "sintercard" -3 "readonly movablekeys" "read set slow" "" [counted(1, "RO access")] "7.0.0"
        "Counts the members that all sets have."
        => sintercard;
    "sscan" -3 "readonly" "read set slow" "nondeterministic_output" [one(1, "RO access")] "2.8.0"
        "Returns the members of a set step by step."
        => |a| Ok(C::SScan(a.at(1), scan_options(a, 2)?));
};

fn spop(a: Arguments) -> Parsed {
    let count = match a.count() {
        2 => None,
        3 => Some(a.unsigned(2, "ERR value is out of range, must be positive")?),
        _ => return Err(syntax()),
    };
    Ok(C::SPop(a.at(1), count))
}

fn srandmember(a: Arguments) -> Parsed {
    let count = match a.count() {
        2 => None,
        3 => Some(a.within(2, -i64::MAX, i64::MAX)?),
        _ => return Err(syntax()),
    };
    Ok(C::SRandMember(a.at(1), count))
}

fn smove(a: Arguments) -> Parsed {
    Ok(C::SMove { from: a.at(1), to: a.at(2), member: a.at(3) })
}

fn store(a: Arguments, operation: SetOperation) -> Parsed {
    Ok(C::SCombineStore { operation, to: a.at(1), keys: a.from(2) })
}

fn sintercard(a: Arguments) -> Parsed {
    let keys = a.at_least(1, 1, "ERR numkeys should be greater than 0")?;
    let end = usize::try_from(keys).unwrap_or(usize::MAX).saturating_add(2);
    if end > a.count() {
        let text = "ERR Number of keys can't be greater than number of args";
        return Err(CommandError::new(text));
    }
    let (mut limit, mut index) = (0, end);
    while index < a.count() {
        if !a.is(index, "limit") || index + 1 == a.count() {
            return Err(syntax());
        }
        limit = a.unsigned(index + 1, "ERR LIMIT can't be negative")?;
        index += 2;
    }
    Ok(C::SInterCard { keys: a.all[2..end].to_vec(), limit })
}
