//! The errors of `quorate.v1.Data` that depend on the kind of the keyspace.

use quorate_host::eventual::{MAX_SIBLINGS, Refusal, SerialOperation};
use quorate_member::errors::short;
use quorate_wire::failure::REFUSED_BY_KEY;
use tonic::Status;

/// What a strong keyspace does not offer, and what to use instead.
pub fn only_in_eventual(what: &str, instead: &str) -> Status {
    Status::failed_precondition(format!(
        "quorate: this keyspace is strong, and only keyspaces without a leader have {what}: {instead}"
    ))
}

/// A request for more replicas than there are.
pub fn too_many(keyspace: &str, asked: u32, all: u32) -> Status {
    Status::invalid_argument(format!(
        "quorate: the request asks for {asked} replicas, and keyspace {keyspace:?} has {all}"
    ))
}

/// Fewer replicas than needed answered in time.
pub fn too_few(keyspace: &str, needed: u32, all: u32) -> Status {
    let fewer = if needed > 1 { "ask for fewer, or " } else { "" };
    Status::unavailable(format!(
        "quorate: fewer than {needed} of the {all} replicas of keyspace {keyspace:?} answered in time: {fewer}wait until more of them \
         are back; a write may still spread"
    ))
}

/// A context that no read of this key has returned.
pub fn foreign_context(context: &str, key: &[u8]) -> Status {
    Status::invalid_argument(format!(
        "quorate: context {} is not from a read of key {} in this keyspace: get the key, and pass its context on unchanged",
        short(context.as_bytes()),
        short(key)
    ))
}

/// A repeat whose first answer is no longer known.
pub fn forgotten() -> Status {
    Status::unknown(format!(
        "quorate: the operation id is older than {:?}, or its client has written the key again: this attempt changed nothing, and the outcome of earlier \
         attempts is unknown; read the key",
        SerialOperation::REPEATABLE
    ))
}

/// An update without a change.
pub fn empty_change() -> Status {
    Status::invalid_argument(
        "quorate: the update changes nothing: set one of add, add_members, remove_members, put_fields, remove_fields, add_to_field, set_flag and \
         expire_after_ms",
    )
}

/// An operation that does not fit the value of its key. The key is unchanged.
pub fn refused(key: &[u8], refusal: Refusal) -> Status {
    let why = match refusal {
        Refusal::WrongType => "has a value of another type: delete it first, or use another key",
        Refusal::NotAnInteger => "has a value that is no integer of 64 bits",
        Refusal::FieldNotAnInteger => "has no integer of 64 bits in this field",
        Refusal::Overflow => "has a number that the addition would raise above 64 bits",
        Refusal::TooLong => "would have more than 8 MiB: use several keys",
        Refusal::TooLarge => {
            "has no room for that: a set or hash may take 2 MiB, with 64 bytes for each entry"
        }
        Refusal::HasSiblings => "has several values: get them, and put one with their context",
        Refusal::TooManySiblings => &format!(
            "has no room for another sibling: it takes {MAX_SIBLINGS} concurrent values, of 2 MiB together; get the key, and put one value with the new context"
        ),
        Refusal::RuleNeedsInteger => {
            "is in a keyspace that merges numbers: the value must be an integer of 64 bits, such as 42 or -7"
        }
        Refusal::RuleNeedsList => {
            "is in a keyspace that merges lists: the value must be a text like a,b,c, without empty elements, and no JSON"
        }
        Refusal::NotADecimal
        | Refusal::FieldNotADecimal
        | Refusal::Infinite
        | Refusal::InfiniteNumber => "has a value that is no decimal number",
    };
    Status::failed_precondition(format!("{REFUSED_BY_KEY}{} {why}", short(key)))
}
