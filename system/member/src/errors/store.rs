//! The status for each refusal of the store.

use super::*;
use quorate_store::Fenced;
use quorate_store::shard::ShardError;
use quorate_wire::fence;

/// The status for an error of the state machine.
pub fn refused(error: &StoreError) -> Status {
    match error {
        StoreError::KeyNotFound => key_not_found(),
        StoreError::LeaseNotFound => lease_not_found(),
        StoreError::LeaseExists => lease_exists(),
        StoreError::Compacted { .. } => compacted(),
        StoreError::FutureRevision { .. } => future_revision(),
        StoreError::NoSpace => no_space(),
        StoreError::Corrupt => corrupt(),
        StoreError::Auth(error) => unauthorized(*error),
        StoreError::MemberExists { .. } => member_exists(),
        StoreError::MemberNotFound { .. } => member_not_found(),
        StoreError::PeerUrlExists => peer_url_exists(),
        StoreError::NotALearner { .. } => not_a_learner(),
        StoreError::TooManyLearners { .. } => too_many_learners(),
        StoreError::LastMember { .. } => not_enough_started(),
        StoreError::Fenced(refusal) => fenced(refusal),
        StoreError::GuardExists(guard) => guard_exists(&guard.prefix, &guard.lock),
        StoreError::GuardNotFound { prefix } => guard_not_found(prefix),
        StoreError::KeyspaceNotFound { .. } => Status::not_found(format!("quorate: {error}")),
        StoreError::KeyspaceExists { .. } => Status::already_exists(format!("quorate: {error}")),
        StoreError::KeyspaceName { .. }
        | StoreError::NoReplicas
        | StoreError::Eventual(
            EventualError::SettingOfOtherKind { .. }
            | EventualError::QuorumTooLarge { .. }
            | EventualError::NoConflicts
            | EventualError::NoReadReplicas,
        )
        | StoreError::OperationReused
        | StoreError::Zone { .. }
        | StoreError::Weight { .. } => Status::invalid_argument(format!("quorate: {error}")),
        StoreError::TooManyKeyspaces { .. } => {
            Status::resource_exhausted(format!("quorate: {error}: delete one first"))
        }
        StoreError::StillRemoves { .. } => Status::unavailable(format!("quorate: {error}")),
        StoreError::OperationForgotten => Status::unknown(format!("quorate: {error}")),
        StoreError::Ids(error) => no_ids(error),
        StoreError::Shard(error) => of_shard(error),
        StoreError::KeyspacesUsed
        | StoreError::IdsIssued
        | StoreError::IdsUsed
        | StoreError::ReadReplicasUsed { .. }
        | StoreError::KeyspaceRightsUsed
        | StoreError::Eventual(EventualError::Used { .. })
        | StoreError::KeyspacesMoved
        | StoreError::PlacesUsed { .. } => Status::failed_precondition(format!("quorate: {error}")),
        StoreError::DowngradeInProcess => downgrade_in_process(),
        StoreError::NoDowngrade => no_inflight_downgrade(),
        StoreError::TooManyGuards { limit } => Status::resource_exhausted(format!(
            "quorate: {limit} prefixes are guarded, the limit: guard a shorter prefix instead"
        )),
    }
}

fn no_ids(error: &quorate_ids::IdError) -> Status {
    use quorate_ids::IdError;
    let code = match error {
        IdError::Wait { .. } | IdError::NoWorkerFree { .. } => Code::ResourceExhausted,
        IdError::TooMany { .. } | IdError::LayoutTooWide { .. } => Code::InvalidArgument,
        // The other errors concern the clock of this member, so another member may have ids.
        _clock => Code::Unavailable,
    };
    Status::new(code, format!("quorate: {error}"))
}

/// The status for a failed read of a view.
pub fn unreadable(error: ReadError) -> Status {
    match error {
        ReadError::Store(error) => refused(&error),
        ReadError::Engine(error) => Status::internal(error.to_string()),
    }
}

/// The answer to a command and the revision for the header, or the status for its error.
pub fn settled(outcome: Outcome) -> Result<(Answer, i64), Status> {
    let Outcome { revision, result } = outcome;
    result.map(|answer| (answer, revision)).map_err(|error| refused(&error))
}

/// The status for an error about users, roles or permissions.
pub fn unauthorized(error: AuthError) -> Status {
    match error {
        AuthError::RootUserNotExist => root_user_not_exist(),
        AuthError::RootRoleNotExist => root_role_not_exist(),
        AuthError::UserExists => user_exists(),
        AuthError::UserEmpty => user_empty(),
        AuthError::UserNotFound => user_not_found(),
        AuthError::RoleExists => role_exists(),
        AuthError::RoleNotFound => role_not_found(),
        AuthError::RoleEmpty => role_empty(),
        AuthError::Failed => authentication_failed(),
        AuthError::NoPasswordUser => no_password_user(),
        AuthError::PermissionDenied => permission_denied(),
        AuthError::RoleNotGranted => role_not_granted(),
        AuthError::PermissionNotGranted => permission_not_granted(),
        AuthError::NotEnabled => auth_not_enabled(),
        AuthError::OldRevision => auth_old_revision(),
        AuthError::InvalidManagement => invalid_auth_management(),
    }
}

/// The status for an invalid request.
pub fn invalid(error: &ValidationError) -> Status {
    match error {
        ValidationError::EmptyKey => empty_key(),
        ValidationError::TooManyOps { .. } => too_many_ops(),
        ValidationError::DuplicateKey { .. } => duplicate_key(),
        ValidationError::ValueProvided => value_provided(),
        ValidationError::LeaseProvided => lease_provided(),
        ValidationError::InvalidSortOption => invalid_sort_option(),
        ValidationError::EmptyOp => key_not_found(),
        ValidationError::LeaseTtlTooLarge { .. } => lease_ttl_too_large(),
        ValidationError::EmptyLock => empty_lock(),
    }
}

/// The refusal of a write without the current fencing token. Its metadata has the same facts for programs:
/// `quorate-fence-current` is the lock with its current token (0 when nobody holds the lock), and
/// `quorate-fence-prefix` the guarded prefix.
fn fenced(refusal: &Fenced) -> Status {
    let Fenced { guard, current, given } = refusal;
    let name = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (prefix, lock) = (name(&guard.prefix), name(&guard.lock));
    let carries = match given {
        Some(token) => format!("the request carries the fencing token {token}"),
        None => "the request carries no fencing token of it".to_owned(),
    };
    let (holds, way_out) = match (current, given) {
        (None, _) => ("nobody holds it".to_owned(), "take the lock first"),
        (Some(token), Some(old)) if old < token => (
            format!("the current one is {token}"),
            "the lock was lost: stop, and take it again before writing",
        ),
        (Some(token), _) => (
            format!("the current one is {token}"),
            "only the holder may write, with the metadata quorate-fence: LOCK:TOKEN",
        ),
    };
    let text = format!(
        "quorate: fenced: keys under \"{prefix}\" are guarded by lock \"{lock}\": {carries}, {holds}; \
         {way_out}"
    );
    let mut status = Status::failed_precondition(text);
    let current = fence::write(&guard.lock, current.unwrap_or(0));
    let metadata = status.metadata_mut();
    metadata.insert("quorate-fence-current", current.parse().expect("written in ASCII"));
    let prefix = fence::escape(&guard.prefix).parse().expect("written in ASCII");
    metadata.insert("quorate-fence-prefix", prefix);
    status
}

/// The status for a refusal of a shard.
pub fn of_shard(error: &ShardError) -> Status {
    let code = match error {
        ShardError::Locked(_) | ShardError::TooLate(_) => {
            return not_applied(Status::unavailable(format!("quorate: {error}")));
        }
        ShardError::Outdated(_) => Code::Aborted,
        ShardError::Limit(text) => return Status::resource_exhausted(text),
        ShardError::WrongShard(_) | ShardError::Used(_) | ShardError::TooLarge(_) => {
            Code::FailedPrecondition
        }
        ShardError::NeedsTag | ShardError::Count(_) | ShardError::NotShardable => {
            Code::InvalidArgument
        }
    };
    Status::new(code, format!("quorate: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_store::Guard;

    #[test]
    fn a_refusal_names_prefix_lock_and_tokens() {
        let guard = Guard { prefix: "orders/".into(), lock: "orders-lock".into() };
        let text = |current, given| {
            fenced(&Fenced { guard: guard.clone(), current, given }).message().to_owned()
        };
        let late = text(Some(15), Some(12));
        for word in ["orders/", "orders-lock", "fencing token 12", "current one is 15", "lost"] {
            assert!(late.contains(word), "{late}");
        }
        assert!(text(None, None).contains("nobody holds it; take the lock first"));
        assert!(text(Some(15), None).contains("no fencing token of it"));
    }
}
