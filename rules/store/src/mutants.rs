//! Known bugs of the replicated state, which tests switch on: see [`quorate_base::mutant`](mod@quorate_base::mutant).

quorate_base::mutants! {
    STORE_301_APPLIED_INDEX_APART = 301, "etcd#13766", "state-machine-safety, same-answer-everywhere",
        "The applied index is published in another batch than the data that it describes.";
    STORE_302_SESSIONS_FORGOTTEN = 302, "B5", "operation-applied-once, state-machine-safety",
        "The operations that were applied are forgotten at a restart.";
    STORE_303_COMPACTION_TAKES_TOO_MUCH = 303, "etcd#18089", "read-of-a-real-state, state-machine-safety, watch-without-gap",
        "A compaction also removes the versions that its own revision still sees.";
    STORE_304_TOMBSTONE_COMPACTED = 304, "etcd#19179", "watch-without-gap",
        "A compaction removes the change at its own revision, where a watch may still begin.";
    STORE_305_LEASE_KEEPS_KEY = 305, "contract item 59", "same-answer-everywhere, read-of-a-real-state, watch-without-gap",
        "A key that moves to another lease stays attached to the one before.";
    WATCH_306_GAP_BEHIND_RING = 306, "B9", "watch-without-gap",
        "A watcher that fell behind the ring goes on from its oldest revision.";
    WATCH_307_FUTURE_START_LOWERED = 307, "etcd#20221", "watch-without-gap",
        "A watch that resumes on a lagging member begins at that member's revision.";
    WATCH_308_REVISION_SPLIT = 308, "B12", "watch-without-gap",
        "A batch that already has events takes only the first event of the next revision.";
    LEASE_309_DEPOSED_LEADER_REVOKES = 309, "B7", "same-answer-everywhere",
        "An expiry that a deposed leader decided revokes the lease all the same.";
    LEASE_310_SHORT_AFTER_ELECTION = 310, "B8", "lease-lives-its-time",
        "A new leader starts every lease with half of its time.";
    LEASE_311_LATE_RENEWAL = 311, "B7", "lease-lives-its-time",
        "An expired lease that is being revoked is renewed, so its owner believes in it.";
    WATCH_312_PROGRESS_AHEAD = 312, "etcd#15220", "watch-without-gap",
        "A watcher gets a progress notification for the newest revision before earlier events.";
    WATCH_313_GOES_BACK = 313, "etcd#15271", "watch-without-gap",
        "A watcher that reads the engine begins one revision too early.";
    STORE_314_REVISION_FROM_KEYS = 314, "etcd#17780", "same-answer-everywhere, state-machine-safety",
        "A restart takes the greatest revision among the keys that are left for the newest one.";
    STORE_315_RANGES_NOT_CHECKED = 315, "etcd#18667", "same-answer-everywhere, state-machine-safety",
        "A transaction's ranges are not checked before it writes, so one that fails has changed something.";
    STORE_316_EVENT_TWICE = 316, "etcd#17247", "watch-without-gap",
        "The second write of a transaction is delivered to watchers twice.";
    AUTH_320_ENABLED_NOT_RESTORED = 320, "etcd#14571", "state-machine-safety, same-answer-everywhere",
        "A member that opens its state again, or takes it as a snapshot, does not know that authentication is on.";
    AUTH_321_OLD_REVISION_PASSES = 321, "contract item 64", "refused-as-the-log-says",
        "A command passes whose caller was identified before users or roles changed.";
    STORE_322_REMOVED_ID_RETURNS = 322, "49", "same-answer-everywhere, state-machine-safety",
        "A member that was removed may be added again under its old id.";
    STORE_323_RETURNS_TOO_EARLY = 323, "keyspaces", "same-answer-everywhere, election-safety, voters-hold-the-log, removed-stay-out",
        "A member may keep a keyspace again while it still removes its former copy.";
    STORE_324_ANY_CHOICE_IS_REACHED = 324, "keyspaces", "same-answer-everywhere, liveness, election-safety, voters-hold-the-log",
        "A late report that a keyspace has reached its members counts for a newer choice of members.";
    STORE_325_LATE_LEAVE_COUNTS = 325, "keyspaces", "liveness",
        "A late message that a member has removed its copy of a keyspace counts for a newer copy. Chosen again, the member never opens the keyspace.";
    GUARD_330_NOT_AT_APPLY = 330, "fencing", "a guarded key has one writer",
        "Guards are kept, listed and replicated, but apply does not look at them.";
    GUARD_331_SKIPS_NESTED = 331, "CVE-2026-33343", "a guarded key has one writer",
        "A write inside a nested transaction is not checked against the guards.";
    MOVE_903_ROLES_WITHOUT_A_MOVE = 903, "read replicas", "settled-keyspaces-stay, liveness, same-answer-everywhere",
        "A voter and a read replica change their roles in the catalogue, and their group is not told.";
    ONCE_910_LOST_AT_RESTART = 910, "operation ids", "a write with an id is applied once",
        "The operation ids of clients are forgotten at a restart and in a snapshot.";
    ONCE_911_USERS_SHARE_IDS = 911, "operation ids", "a user gets no answer of another user",
        "A write with the operation id of another user gets that user's answer, and is not applied.";
    ONCE_912_LATE_ATTEMPT_APPLIED = 912, "operation ids", "a write with an id is applied once",
        "A late attempt of a write is applied again after its client has written once more.";
    ONCE_913_TRUSTS_CLOCKS = 913, "operation ids", "a write with an id is applied once",
        "A repeat whose record has expired is applied again if it reaches a member whose clock is behind.";
    ONCE_914_REFUSAL_NOT_RECORDED = 914, "operation ids", "a repeat gets the first answer",
        "A write whose condition did not hold is applied when it is repeated after the key has changed.";
    ONCE_915_REPEAT_READS_AGAIN = 915, "operation ids", "a repeat gets the first answer",
        "A repeated transaction answers with the newest values of the keys that it reads.";
    SHARD_961_READ_LOCKS_RELEASED_EARLY = 961, "shards", "locks-hold, strictly-serializable",
        "A shard releases the locks on what a transaction has read as soon as it has voted.";
    SHARD_962_ABORT_AFTER_COMMIT = 962, "shards", "money-is-conserved, applied-once, strictly-serializable",
        "An inquiry aborts a transaction whose commit the client was told.";
    SHARD_964_OUTCOME_FORGOTTEN = 964, "shards", "applied-once",
        "A transaction over several shards leaves no record of its operation id, so its repeat is applied again.";
    SHARD_965_ABORT_NOT_RECORDED = 965, "shards", "applied-once, money-is-conserved",
        "A home shard answers abort for a transaction that it does not know yet, and commits it later.";
    SHARD_966_READ_IGNORES_LOCKS = 966, "shards", "strictly-serializable",
        "A read in one shard misses a committed transaction that the shard has not finished.";
    SHARD_969_INTENTS_LOST_AT_RESTART = 969, "shards", "replicas-agree",
        "A shard that restarts forgets its prepared transactions.";
    SHARD_971_LATE_PREPARE_APPLIED = 971, "shards", "applied-once",
        "A late copy of a prepare applies the writes of a committed transaction again.";
    SHARD_972_OWNER_NOT_CHECKED = 972, "shards", "strictly-serializable, keys-have-one-owner",
        "A shard serves keys that have moved to another one.";
    SHARD_973_OPERATION_IDS_STAY = 973, "shards", "applied-once, strictly-serializable",
        "Keys move without the operation ids of their writes, so a repeat is applied again.";
    SHARD_974_VERSIONS_REPEAT = 974, "shards", "versions-grow",
        "A key that has moved can get a version that it had before.";
    SHARD_977_WRITE_IGNORES_LOCKS = 977, "shards", "strictly-serializable, money-is-conserved",
        "A write in one shard changes a key that a transaction has locked.";
    SHARD_978_STALE_MOVE = 978, "shards", "keys-have-one-owner",
        "A move that was planned with an old map is applied.";
    SHARD_979_EXPIRY_IGNORES_LOCKS = 979, "shards", "locks-hold",
        "The end of a lease deletes a key that a transaction has locked.";
}
