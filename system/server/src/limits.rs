//! How the limits of a member depend on each other, over the crates that have them.
//!
//! Each limit is a constant where it is used. A change of one may break another part without any error there: a write that the
//! API accepts, for example, must also fit into a log entry and into a frame between members. This test fails then.

use crate::front::accept::{CONNECTION_WINDOW, DRAIN, STREAM_WINDOW};
use crate::periodic::EXPIRE_EVERY;
use crate::run::{ANSWER_PATIENCE, patience};
use quorate_faces::transport::body::MOST_DISCARDED;
use quorate_host::{APPEND_BYTES, MAX_PENDING};
use quorate_member::access::caller::TOKEN_PATIENCE;
use quorate_member::budget::{SMALL_ANSWER, UNREAD_TIMEOUT};
use quorate_member::errors;
use quorate_member::large::pinned::IDLE_TIMEOUT;
use quorate_member::large::response_chunks::CHUNK;
use quorate_member::large::streamed_response::{MAX_KEPT_BYTES, RESERVED_BYTES};
use quorate_member::service::MAX_APPLY_LAG;
use quorate_member::space::{FOR_MERGES, LARGE_DELETE, SCARCE, SPACE_RESERVE};
use quorate_services::condition::leadership::LONGEST;
use quorate_storage::log::MAX_PAYLOAD_BYTES;
use quorate_wire::etcd::{DEFAULT_MAX_REQUEST_BYTES, GRPC_OVERHEAD_BYTES};
use quorate_wire::peer::MAX_FRAME;
use std::fmt::Debug;
use std::time::Duration;

/// Checks that no limit is above the next one.
fn in_order<T: PartialOrd + Debug>(limits: &[(&str, T)]) {
    for pair in limits.windows(2) {
        let [(small, less), (large, more)] = pair else { unreachable!("windows of two") };
        assert!(less <= more, "{small} ({less:?}) must not exceed {large} ({more:?})");
    }
}

#[test]
fn every_limit_fits_into_those_that_depend_on_it() {
    in_order(&[
        ("the largest request by default", DEFAULT_MAX_REQUEST_BYTES),
        ("the payload of a log entry", MAX_PAYLOAD_BYTES),
        // An append has a single entry, or several of this size together. A mebibyte is left for what surrounds them.
        ("an append to a follower", APPEND_BYTES.max(MAX_PAYLOAD_BYTES) + (1 << 20)),
        ("a frame between members", MAX_FRAME),
    ]);
    in_order(&[
        // JSON has the bytes of a message in base64.
        ("the largest request as JSON", (MAX_PAYLOAD_BYTES + GRPC_OVERHEAD_BYTES) / 3 * 4),
        ("what is read of a refused request", MOST_DISCARDED),
    ]);
    in_order(&[
        ("a chunk of a response", CHUNK as u64),
        ("a response that reserves no memory", SMALL_ANSWER),
        ("the pairs that a survey keeps", MAX_KEPT_BYTES),
        ("the memory of a streamed response", RESERVED_BYTES),
    ]);
    in_order(&[
        ("a delete that may use the reserve", 2 * LARGE_DELETE + FOR_MERGES),
        ("the reserve of disk space", SPACE_RESERVE),
        ("the space below which the log is trimmed", SCARCE),
    ]);
    in_order(&[
        // The HTTP/2 library counts up to 256 bytes for each small message, here of 15 bytes.
        ("small messages of one call", STREAM_WINDOW / 15 * 256),
        ("what the library allows on a connection", CONNECTION_WINDOW / 2),
    ]);
    in_order(&[
        ("the writes that clients of a member wait for", MAX_PENDING as u64),
        ("the entries that may wait to be applied", MAX_APPLY_LAG),
    ]);
    for election in [Duration::from_millis(50), Duration::from_secs(1), Duration::from_secs(50)] {
        in_order(&[
            ("the time between looks for overdue requests", EXPIRE_EVERY),
            ("the wait for a token", TOKEN_PATIENCE),
            ("the wait for memory", ANSWER_PATIENCE),
            ("the wait for a response", patience(election)),
        ]);
        // The members notice a lost leader after one to two timeouts.
        in_order(&[("an election", 2 * election), ("the wait for a response", patience(election))]);
    }
    in_order(&[
        ("the time until an unread response leaves its view", IDLE_TIMEOUT),
        ("the time until an unread response is dropped", UNREAD_TIMEOUT),
    ]);
    let seconds = format!("{} seconds", UNREAD_TIMEOUT.as_secs());
    assert!(errors::not_taken().message().contains(&seconds), "the error names another time");
    in_order(&[
        ("an orderly stop", LONGEST + DRAIN + quorate_member::trace::AT_THE_END),
        ("the time after which container engines kill a process", Duration::from_secs(10)),
    ]);
}
