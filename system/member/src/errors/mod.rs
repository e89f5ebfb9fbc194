//! The errors of this server, with etcd's texts and codes. Clients look the text up, and a wrong code would change what
//! they retry. Every error text of the server is in this file.

mod store;

pub use store::{invalid, of_shard, refused, settled, unauthorized, unreadable};

use quorate_host::{Failure, Host};
use quorate_store::{
    Answer, AuthError, EventualError, Outcome, ReadError, StoreError, ValidationError,
};
use quorate_wire::EVENTUAL_KEYSPACE;
use quorate_wire::failure;
use tonic::{Code, Status};

macro_rules! errors {
    ($($(#[$doc:meta])* $name:ident = $code:ident, $text:literal;)*) => {
        $($(#[$doc])* pub fn $name() -> Status { Status::new(Code::$code, $text) })*
    };
}

errors! {
    /// A key is empty.
    empty_key = InvalidArgument, "etcdserver: key is not provided";
    /// `ignore_value` or `ignore_lease` on a missing key, or a request op without a request.
    key_not_found = InvalidArgument, "etcdserver: key not found";
    /// `ignore_value` with a value.
    value_provided = InvalidArgument, "etcdserver: value is provided";
    /// `ignore_lease` with a lease.
    lease_provided = InvalidArgument, "etcdserver: lease is provided";
    /// More operations than `--max-txn-ops`.
    too_many_ops = InvalidArgument, "etcdserver: too many operations in txn request";
    /// Two puts of a key, or a put inside a deleted range.
    duplicate_key = InvalidArgument, "etcdserver: duplicate key given in txn request";
    /// An unknown sort order or target.
    invalid_sort_option = InvalidArgument, "etcdserver: invalid sort option";
    /// An unknown relation or target of a compare.
    invalid_compare = InvalidArgument, "etcdserver: invalid compare option";
    /// More bytes than `--max-request-bytes`.
    request_too_large = InvalidArgument, "etcdserver: request is too large";
    /// The revision is gone.
    compacted = OutOfRange, "etcdserver: mvcc: required revision has been compacted";
    /// The revision does not exist yet.
    future_revision = OutOfRange, "etcdserver: mvcc: required revision is a future revision";
    /// A lease of more than 9,000,000,000 seconds.
    lease_ttl_too_large = OutOfRange, "etcdserver: too large lease TTL";
    /// The quota is used up.
    no_space = ResourceExhausted, "etcdserver: mvcc: database space exceeded";
    /// Too much is under way.
    too_many_requests = ResourceExhausted, "etcdserver: too many requests";
    /// No such lease.
    lease_not_found = NotFound, "etcdserver: requested lease not found";
    /// The lease id is taken.
    lease_exists = FailedPrecondition, "etcdserver: lease already exists";
    /// There is no leader.
    no_leader = Unavailable, "etcdserver: no leader";
    /// Only the leader may do this.
    not_leader = FailedPrecondition, "etcdserver: not leader";
    /// The server is stopping.
    stopped = Unavailable, "etcdserver: server stopped";
    /// No response in time.
    timeout = Unavailable, "etcdserver: request timed out";
    /// No response in time, and no leader is known.
    timeout_leader_failed =
        Unavailable, "etcdserver: request timed out, possibly due to previous leader failure";
    /// Authentication cannot be turned on without a user root.
    root_user_not_exist = FailedPrecondition, "etcdserver: root user does not exist";
    /// Authentication cannot be turned on unless the user root has the role root.
    root_role_not_exist = FailedPrecondition, "etcdserver: root user does not have root role";
    /// The user exists already.
    user_exists = FailedPrecondition, "etcdserver: user name already exists";
    /// The request names no user: it has no token, or the name is empty.
    user_empty = InvalidArgument, "etcdserver: user name is empty";
    /// No such user.
    user_not_found = FailedPrecondition, "etcdserver: user name not found";
    /// The role exists already.
    role_exists = FailedPrecondition, "etcdserver: role name already exists";
    /// No such role.
    role_not_found = FailedPrecondition, "etcdserver: role name not found";
    /// A role without a name.
    role_empty = InvalidArgument, "etcdserver: role name is empty";
    /// Wrong name or password.
    authentication_failed =
        InvalidArgument, "etcdserver: authentication failed, invalid user ID or password";
    /// A password for a user without a password. etcd has no code for this.
    no_password_user =
        Unknown, "auth: authentication failed, password was given for no password user";
    /// The caller has no right to do this.
    permission_denied = PermissionDenied, "etcdserver: permission denied";
    /// The role to revoke was never granted.
    role_not_granted = FailedPrecondition, "etcdserver: role is not granted to the user";
    /// The permission to revoke was never granted.
    permission_not_granted =
        FailedPrecondition, "etcdserver: permission is not granted to the role";
    /// A grant without a permission.
    permission_not_given = InvalidArgument, "etcdserver: permission not given";
    /// The call needs authentication, which is off.
    auth_not_enabled = FailedPrecondition, "etcdserver: authentication is not enabled";
    /// The token is unknown, expired, or of another cluster.
    invalid_auth_token = Unauthenticated, "etcdserver: invalid auth token";
    /// The change would lock all users out, or the range of a permission is invalid.
    invalid_auth_management = InvalidArgument, "etcdserver: invalid auth management";
    /// Users or roles changed since the caller was identified.
    auth_old_revision = InvalidArgument, "etcdserver: revision of auth store is old";
    /// The CORRUPT alarm is on.
    corrupt = DataLoss, "etcdserver: corrupt cluster";
    /// A streamed range in an order that needs the whole range first.
    stream_of_custom_order =
        Unimplemented, "RangeStream does not support custom sort orders";
    /// A streamed range with bounds on revisions.
    stream_of_filters = Unimplemented, "RangeStream does not support revision filters";
    /// The build of some member cannot read the command.
    not_capable = FailedPrecondition, "etcdserver: not capable";
    /// The lease ended, and with it the place in a lock's wait queue.
    session_expired = Unknown, "mutex: session is expired";
    /// The election has no leader.
    nobody_elected = Unknown, "election: no leader";
    /// The caller is not the elected leader, or no longer.
    not_elected = Unknown, "election: not leader";
    /// The request lacks the key that proves the election.
    leader_key_missing = Unknown, "\"leader\" field must be provided";
    /// The client went away.
    canceled = Cancelled, "etcdserver: request canceled";
    /// A member with this id exists or was removed.
    member_exists = FailedPrecondition, "etcdserver: member ID already exist";
    /// No such member.
    member_not_found = NotFound, "etcdserver: member not found";
    /// Another member has one of these peer URLs.
    peer_url_exists = FailedPrecondition, "etcdserver: Peer URLs already exists";
    /// Invalid peer URLs.
    bad_member_urls = InvalidArgument, "etcdserver: given member URLs are invalid";
    /// Too few members have started for this change.
    not_enough_started =
        FailedPrecondition, "etcdserver: re-configuration failed due to not enough started members";
    /// Too few members are connected for this change.
    unhealthy = Unavailable, "etcdserver: unhealthy cluster";
    /// The member is a voter already.
    not_a_learner = FailedPrecondition, "etcdserver: can only promote a learner member";
    /// The learner has not caught up.
    learner_not_ready =
        FailedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader";
    /// The cluster has the most learners that it may have.
    too_many_learners = FailedPrecondition, "etcdserver: too many learner members in cluster";
    /// Learners do not serve this call.
    not_for_learners = FailedPrecondition, "etcdserver: rpc not supported for learner";
    /// The client did not take a large response in time. etcd would wait for ever.
    not_taken = DeadlineExceeded,
        "quorate: the client read nothing of the answer for 60 seconds; ask for less at a time (limit), or in the order of the keys";
    /// A guard that names no lock.
    empty_lock = InvalidArgument, "quorate: lock name is not provided";
    /// The text is not a version.
    wrong_downgrade_format = InvalidArgument, "etcdserver: wrong downgrade target version format";
    /// The cluster cannot go back to this build.
    invalid_downgrade_target = InvalidArgument, "etcdserver: invalid downgrade target version";
    /// A downgrade is under way already.
    downgrade_in_process = FailedPrecondition, "etcdserver: cluster has a downgrade job in progress";
    /// No downgrade is under way.
    no_inflight_downgrade = FailedPrecondition, "etcdserver: no inflight downgrade job";
    /// An unknown downgrade action. etcd has no code for this.
    unknown_method = Unknown, "etcdserver: unknown method";
    /// An operation of a batch or a transaction without a kind.
    empty_operation = InvalidArgument,
        "quorate: an operation is empty: set get, put or delete";
    /// A condition that expects nothing.
    empty_condition = InvalidArgument,
        "quorate: a condition is empty: set version, value or exists";
    /// A condition, level or staleness at an operation of a transaction.
    terms_of_operation = InvalidArgument,
        "quorate: an operation of a transaction has a consistency level, a staleness or a condition of its own: set them for the transaction";
    /// Keys of which none can exist.
    no_keys = InvalidArgument,
        "quorate: no key can match: end must be above start and prefix, and key must be within them";
    /// A continuation that belongs to other keys or another keyspace.
    wrong_continuation = InvalidArgument,
        "quorate: the continuation is of another scan: send the same keys to the same keyspace";
    /// Leadership cannot be moved to this member.
    bad_leader_transferee = FailedPrecondition, "etcdserver: bad leader transferee";
}

/// A message above the limit of gRPC, with the text of etcd's gRPC library.
pub fn message_too_large(bytes: usize, limit: usize) -> Status {
    Status::resource_exhausted(format!(
        "grpc: received message larger than max ({bytes} vs. {limit})"
    ))
}

/// A delete that needs more disk space than is free.
pub fn no_room_to_delete(moved: u64, needed: u64, free: u64) -> Status {
    let [moved, needed, free] = [moved, needed, free].map(|bytes| bytes >> 20);
    Status::resource_exhausted(format!(
        "quorate: this delete writes {moved} MiB once more, as old versions, which needs {needed} MiB of free \
         disk, and {free} MiB are free: delete fewer keys at once and compact in between"
    ))
}

/// An administrative call is refused if it cannot be recorded in the audit log.
pub fn not_audited(why: &str) -> Status {
    Status::resource_exhausted(format!(
        "quorate: the audit log cannot be written ({why}): make room for it, or start this member \
         without --audit-log; until then administration is refused here"
    ))
}

/// The key is too long for the state engine. etcd has no such error.
pub fn key_too_long(bytes: usize, limit: usize) -> Status {
    Status::invalid_argument(format!(
        "etcdserver: key is too long: it has {bytes} bytes, the limit is {limit}"
    ))
}

/// The name of a user or role is too long for a key of the state engine.
pub fn name_too_long(bytes: usize, limit: usize) -> Status {
    Status::invalid_argument(format!(
        "quorate: the name of a user or role has {bytes} bytes, the limit is {limit}"
    ))
}

fn guard_exists(prefix: &[u8], lock: &[u8]) -> Status {
    let (prefix, lock) = (String::from_utf8_lossy(prefix), String::from_utf8_lossy(lock));
    Status::failed_precondition(format!(
        "quorate: keys under \"{prefix}\" are guarded by lock \"{lock}\" already: take that guard \
         away first"
    ))
}

fn guard_not_found(prefix: &[u8]) -> Status {
    let prefix = String::from_utf8_lossy(prefix);
    Status::not_found(format!("quorate: \"{prefix}\" is not a guarded prefix"))
}

/// A request with more parts than one transaction may have.
///
/// # Errors
/// When there are too many.
pub fn check_count(what: &str, count: usize, limit: usize) -> Result<(), Status> {
    if count <= limit {
        return Ok(());
    }
    Err(Status::invalid_argument(format!(
        "quorate: {count} {what} in one request, the limit is {limit}: send fewer at once, or raise --max-txn-ops"
    )))
}

/// A key as a part of a message, which has limited space.
pub fn short(key: &[u8]) -> String {
    const MOST: usize = 64;
    let rest = if key.len() > MOST { "…" } else { "" };
    format!("\"{}{rest}\"", key[..key.len().min(MOST)].escape_ascii())
}

/// A condition that does not hold.
pub fn condition_failed(key: &[u8], why: &str) -> Status {
    Status::aborted(format!("quorate: key {} {why}: read it again", short(key)))
}

/// A level of consistency that this build does not know.
pub fn unknown_level(level: i32) -> Status {
    Status::invalid_argument(format!(
        "quorate: level {level} is not known to this member: use LEVEL_LOCAL, LEVEL_SEQUENTIAL, LEVEL_QUORUM or LEVEL_LINEARIZABLE"
    ))
}

/// A version or a position that no keyspace of this kind makes.
pub fn unknown_revision(what: &str, text: &str) -> Status {
    let text = short(text.as_bytes());
    Status::invalid_argument(format!(
        "quorate: {text} is no {what} of this keyspace: use the {what} of an earlier response"
    ))
}

/// A position behind the newest one.
pub fn future_position(position: i64, newest: i64) -> Status {
    Status::invalid_argument(format!(
        "quorate: position \"{position}\" does not exist, the newest one is \"{newest}\": it is of another keyspace, or of a state that was replaced by a backup"
    ))
}

/// A position whose changes are compacted.
pub fn position_expired(compacted: i64) -> Status {
    Status::out_of_range(format!(
        "quorate: changes up to position \"{compacted}\" are compacted: scan the keys, then watch after the position of the scan"
    ))
}

/// A scan cannot be continued, because its state is compacted.
pub fn continuation_expired() -> Status {
    Status::out_of_range(
        "quorate: the state that this scan shows is compacted: begin the scan again",
    )
}

/// The state is older than the request allows.
pub fn too_stale(staleness_ms: Option<u64>, most: u64) -> Status {
    let age = staleness_ms.map_or_else(
        || "of unknown age".to_owned(),
        |staleness| format!("up to {staleness} ms old"),
    );
    Status::unavailable(format!(
        "quorate: the state of this member is {age}, the request allows {most} ms, and the leader does not answer: ask another member, or raise max_staleness_ms"
    ))
}

/// An answer of another kind than the request: an error of this server.
pub fn mismatch(answer: &impl std::fmt::Debug) -> Status {
    Status::internal(format!("the state answered another question: {answer:?}"))
}

/// The error for a name that no keyspace has.
pub fn unknown_keyspace(name: &str) -> Status {
    Status::not_found(format!(
        "quorate: there is no keyspace {name:?}: `quorate keyspace list` shows those that exist"
    ))
}

/// The error for calls whose API does not reach eventual keyspaces.
pub fn eventual_keyspace(name: &str, kind: &str) -> Status {
    Status::failed_precondition(format!(
        "quorate: this call needs a strong keyspace, and keyspace {name:?} is {kind}: {EVENTUAL_KEYSPACE}"
    ))
}

/// The error for a call that takes a ledger for another kind of keyspace.
pub fn is_a_ledger(name: &str) -> Status {
    Status::failed_precondition(format!(
        "quorate: keyspace {name:?} is a ledger, which has entries and no keys: see quorate ledger --help"
    ))
}

/// This member may lack changes of users and roles, and serves no other keyspace than the default one until it has
/// them.
pub fn users_outdated(limit: std::time::Duration) -> Status {
    Status::unavailable(format!(
        "quorate: this member has not reached a majority of the members for {limit:?}, so it may not know the newest users \
         and roles: use another member, or raise --users-max-age"
    ))
}

/// The end of calls and streams when their member does not keep the keyspace any more.
pub fn keyspace_closed(host: &Host) -> Status {
    if host.is_deleted() {
        return Status::not_found("quorate: the keyspace was deleted");
    }
    // A write may have been applied.
    Status::unavailable("quorate: the keyspace has moved away from this member: ask another one")
}

/// The end of a request to an eventual keyspace that this member stopped to keep.
pub fn keyspace_left() -> Status {
    Status::unavailable(
        "quorate: the keyspace was deleted, or this member stops: a write may still spread",
    )
}

/// A call that this release does not implement.
pub fn not_yet(what: &str) -> Status {
    Status::unimplemented(format!("{what} is not part of this release of Quorate yet"))
}

/// The status for an error of the host.
pub fn failed(failure: &Failure) -> Status {
    match failure {
        Failure::TooManyRequests { .. } => too_many_requests(),
        Failure::TooLarge { .. } => request_too_large(),
        Failure::NotCapable { .. } => {
            tracing::warn!("refused a request: {failure}");
            not_capable()
        }
        Failure::Full { .. } => Status::resource_exhausted(format!("quorate: {failure}")),
        Failure::CutLost => Status::aborted(format!("quorate: {failure}")),
        Failure::NotServed | Failure::UnknownCut | Failure::MissingWrite { .. } => {
            let status = Status::unavailable(format!("quorate: {failure}"));
            quorate_wire::failure::attach(&status, &quorate_wire::failure::of_code(&status, true))
        }
        Failure::OtherSort { .. } | Failure::TooFewReplicas { .. } => {
            Status::failed_precondition(format!("quorate: {failure}"))
        }
        Failure::Timeout => timeout(),
        Failure::TimeoutNoLeader => timeout_leader_failed(),
        Failure::Stopped => stopped(),
        Failure::State(why) => Status::internal(why.clone()),
    }
}

/// Marks a failure that happened before anything was proposed.
pub fn not_applied(status: Status) -> Status {
    failure::attach(&status, &failure::of_code(&status, true))
}
