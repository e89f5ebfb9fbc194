//! The table of mutants that this crate had in the first release, for programs that use it. Add none: each crate has its own table.

#![deprecated = "each crate has its module `mutants`, and `quorate_protocols::mutants::all` lists all"]
#![allow(deprecated)]

crate::mutants! {
    RAFT_01_TWO_WRITES = 1, "1", "one-vote-per-term, election-safety",
        "Term and vote are two writes, and the answer waits for the first of them.";
    RAFT_02_ANSWER_BEFORE_DISK = 2, "2", "committed-on-quorum, one-vote-per-term",
        "Votes and acknowledgements leave before the writes that they promise are durable.";
    RAFT_03_VOTE_ERASED = 3, "3", "one-vote-per-term, election-safety",
        "Becoming a follower erases the vote though the term stays the same.";
    RAFT_04_OWN_VOTE_NOT_WRITTEN = 4, "4", "one-vote-per-term, election-safety",
        "A candidate writes the new term without its own vote.";
    RAFT_05_REPEATED_VOTE_REFUSED = 5, "5", "a lost vote can be asked for again",
        "A candidate that asks again after a lost answer is refused the vote that it has.";
    RAFT_06_HIGHER_TERM_GRANTS = 6, "6", "leader-completeness, committed-immutable, state-machine-safety",
        "A vote of a higher term is granted without a look at the candidate's log.";
    RAFT_07_SINGLE_VOTER_CLIMBS = 7, "7", "a term is left only when its vote was counted",
        "A member campaigns again while its own vote is still on its way to the disk.";
    RAFT_08_SKIPPED_COMPLETION = 8, "8", "liveness",
        "A completion counts only for the write of exactly its ticket, so one that covers several is lost.";
    RAFT_09_APPEND_ABA = 9, "9", "committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable",
        "The completed write of a replaced entry counts for the entry that took its place.";
    RAFT_10_EMPTY_APPEND_NOT_GATED = 10, "10", "an acknowledgement is as durable as its term",
        "An acknowledgement waits for its entries only, not for the write of its term.";
    RAFT_11_LOWER_TERM_IGNORED = 11, "11", "whoever was left behind learns the term",
        "A pre-vote of a lower term is ignored instead of being refused with the newer term.";
    RAFT_12_OLD_PRE_VOTES = 12, "12", "a question is decided by its own answers",
        "A pre-candidate that asks again counts the answers to its previous question.";
    RAFT_13_OWN_LEADER_REFUSED = 13, "13", "a leader that asks is believed",
        "A follower refuses the pre-vote of the very leader that it follows.";
    RAFT_14_PRE_VOTE_RESETS_TIMER = 14, "14", "a pre-vote changes nothing",
        "Granting a pre-vote draws a new wait for a leader.";
    RAFT_15_LEADER_CAMPAIGNS = 15, "15", "a leader does not campaign against itself",
        "A leader that is asked to campaign steps down and asks for votes.";
    RAFT_16_NO_CHECK_QUORUM = 16, "16", "a leader hears a quorum or resigns",
        "A leader without contact to a quorum never steps down.";
    RAFT_17_LEARNER_REFUSES_TO_VOTE = 17, "17", "whoever is asked votes",
        "A member that believes itself a learner refuses a vote that the quorum needs.";
    RAFT_18_OUTSIDER_CAMPAIGNS = 18, "18", "only voters campaign",
        "A member without a vote campaigns.";
    RAFT_19_SYNCHRONISED_TIMERS = 19, "19", "liveness",
        "All waits for a leader have the same length.";
    RAFT_20_CANDIDATE_REFUSES_SNAPSHOT = 20, "20", "a candidate follows the leader of its term",
        "A candidate ignores the snapshot chunks of its term's leader.";
    RAFT_21_COMMIT_BY_COUNTING = 21, "21", "committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable",
        "An entry of an older term is committed by counting its copies.";
    RAFT_22_LATE_APPEND_TRUNCATES = 22, "22", "leader-completeness, committed-on-quorum",
        "A late append removes the acknowledged entries after its own.";
    RAFT_23_MATCHED_GOES_BACK = 23, "23", "matched never goes back",
        "An old acknowledgement lowers the index up to which a follower is known to match.";
    RAFT_24_COMMIT_GOES_BACK = 24, "24", "monotone",
        "The commit index follows whatever the leader says, also backwards.";
    RAFT_25_STALE_ACK = 25, "25", "committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable",
        "An acknowledgement of an older term counts for the current one.";
    RAFT_26_UNSORTED_QUORUM = 26, "26", "committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable",
        "The quorum's index is taken from the middle of a list that nobody sorted.";
    RAFT_27_LATE_REFUSAL_REWINDS = 27, "27", "a late refusal moves nothing",
        "A late refusal counts, although later entries were acknowledged since.";
    RAFT_28_TERM_ZERO_PROBE = 28, "28", "liveness",
        "A probe at a compacted index is sent with term 0 instead of a snapshot.";
    RAFT_30_REFUSAL_ACKNOWLEDGES = 30, "30", "committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable",
        "A refusal counts as an acknowledgement up to the index that it names.";
    RAFT_31_PAGE_SKIPS = 31, "31", "every committed entry is given out",
        "What does not fit the first page of committed entries is never given out.";
    RAFT_32_COUNTER_LEAKS = 32, "32", "liveness",
        "Entries that are truncated stay counted as memory in use.";
    RAFT_33_ROLLED_BACK_AT_RESTART = 33, "33", "leader-completeness, committed-on-quorum, state-machine-safety",
        "A restart drops the entries beyond the commit index that the disk remembers.";
    RAFT_34_OWN_COPY_NOT_DURABLE = 34, "34", "committed-on-quorum",
        "A leader counts its own copy before its own disk has it.";
    RAFT_35_FORGED_SELF = 35, "35", "a forged message moves nothing",
        "A message that claims to come from the member itself is obeyed.";
    RAFT_36_READ_BEFORE_FIRST_COMMIT = 36, "36", "linearizable-reads",
        "A new leader answers reads before it has committed an entry of its own term.";
    RAFT_37_ROUND_REUSED = 37, "37", "linearizable-reads",
        "Every round of heartbeats has the number of the first, so old answers confirm new reads.";
    RAFT_38_READ_OUTLIVES_LEADER = 38, "38", "a read ends with its leader",
        "A forwarded read is kept when the leader changes, and nobody will answer it.";
    RAFT_43_CHANGE_BEFORE_FIRST_COMMIT = 43, "43", "a change needs a commit of the term",
        "A new leader changes the configuration before it has committed an entry of its own term.";
    RAFT_44_CONFIG_SURVIVES_TRUNCATION = 44, "44", "the configuration follows the log",
        "A configuration stays in force though its entry was truncated.";
    RAFT_45_REMOVED_LEADER_COUNTS_ITSELF = 45, "45", "committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable",
        "A leader that removes itself goes on counting its own copy.";
    RAFT_46_DEMOTED_CANNOT_VOTE = 46, "46", "liveness",
        "A voter that is being removed believes that it has no vote, though the old configuration needs it.";
    RAFT_47_LEAVES_AGAIN = 47, "47", "a joint configuration is left once",
        "The entry that leaves a joint configuration is appended again in each turn until it is committed.";
    RAFT_48_STRANGER_VOTES = 48, "48", "voters-hold-the-log, liveness",
        "A member becomes a voter though it does not hold the log yet.";
    RAFT_52_EMPTY_FOLLOWER_FORGOTTEN = 52, "52", "liveness",
        "A follower whose next entry is compacted is sent neither entries nor a snapshot.";
    RAFT_112_STALE_LEADER_IGNORED = 112, "12", "a deposed leader learns the term",
        "An append or a heartbeat of an older term is ignored without an answer.";
    RAFT_116_NO_STICKINESS = 116, "16", "a working leader is not disturbed",
        "A member votes for a candidate while it has contact to the leader.";
    RAFT_118_LEARNER_COUNTS = 118, "18", "committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable, election-safety",
        "The votes and copies of learners are counted.";
    RAFT_121_HUNG_LEADER_STAYS = 121, "B21", "a leader with a hung disk leaves",
        "A leader whose own sync never ends goes on leading.";
    RAFT_144_SNAPSHOT_KEEPS_CONFIG = 144, "44", "the configuration follows the log",
        "An installed snapshot leaves the configuration as it was.";
    RAFT_149_OLD_HALF_IGNORED = 149, "B26", "configuration-safety, committed-on-quorum, leader-completeness, state-machine-safety, committed-immutable, election-safety",
        "While a change is under way, a majority of the new voters alone decides.";
    DISK_201_SMALL_SYNC_SKIPPED = 201, "10, B16", "synced-writes-survive, committed-on-quorum, one-vote-per-term",
        "A sync is skipped when only one small batch waits for it, such as that of a vote.";
    DISK_202_FAILED_SYNC_PASSES = 202, "B15", "synced-writes-survive, committed-on-quorum",
        "A failed sync is taken for a success.";
    DISK_203_ROLL_WITHOUT_SYNC = 203, "B16", "recovery-after-any-crash, committed-on-quorum",
        "The next segment begins before the one before it is synced to its end.";
    DISK_204_NAME_NOT_DURABLE = 204, "B17", "recovery-after-any-crash, synced-writes-survive, committed-on-quorum",
        "The directory is not synced after a segment got its name.";
    DISK_205_TORN_BATCH_ACCEPTED = 205, "B17", "recovery-after-any-crash, state-machine-safety",
        "Recovery believes a batch's header and does not check its records.";
    DISK_206_ASIDE_NOT_SYNCED = 206, "newcomers", "recovery-after-any-crash",
        "The new version of a file is renamed over the old one before it is synced.";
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
    GUARD_330_NOT_AT_APPLY = 330, "fencing", "a guarded key has one writer",
        "Guards are kept, listed and replicated, but apply does not look at them.";
    GUARD_331_SKIPS_NESTED = 331, "CVE-2026-33343", "a guarded key has one writer",
        "A write inside a nested transaction is not checked against the guards.";
    NODE_340_REMOVED_IS_HEARD = 340, "49", "liveness",
        "The connection of a removed member is accepted, so the member never learns of its removal.";
    NODE_341_REMOVED_COMES_UP = 341, "49, etcd#20967", "removed-stay-out",
        "A member whose own state says that it was removed starts nevertheless.";
    NODE_342_TAUGHT_BY_ONE_BEHIND = 342, "newcomers", "an-id-is-lived-once",
        "A joining member learns its id from a member that is behind, and takes the id of the dead member at its address.";
    NODE_343_ASKS_AS_NOBODY = 343, "newcomers", "liveness",
        "A member that is not in its own state yet asks for its id as if it had none, and waits for a leader that needs its vote.";
    NODE_344_KEEPS_NO_LIST = 344, "newcomers", "liveness",
        "A member that is not in its own state yet asks the others, who may all have to ask too.";
    NODE_345_NOBODY_VOTES = 345, "newcomers", "liveness",
        "A joining member without a configuration ignores initial members that the table has removed but that still vote.";
}
