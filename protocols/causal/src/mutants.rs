//! Known bugs of causal stores, which tests switch on: see [`quorate_base::mutant`](mod@quorate_base::mutant).

quorate_base::mutants! {
    CAUSAL_630_HIGHEST_NUMBER = 630, "reddb-io/reddb#827", "read-your-writes, monotonic-reads, causal-order, convergence, liveness",
        "The frontier is the highest number that arrived, though earlier writes of the same replica are missing.";
    CAUSAL_631_WRITE_WITHOUT_TOKEN = 631, "mongodb/specifications#1930", "monotonic-writes, writes-follow-reads, causal-order",
        "Writes ignore the token of their session: only reads wait for it.";
    CAUSAL_632_TOKEN_REPLACED = 632, "parallel requests of a session", "read-your-writes, monotonic-reads, causal-order",
        "A received token replaces the token of the session instead of being merged with it.";
    CAUSAL_633_OLD_VALUE_AT_DEADLINE = 633, "silent time-outs", "read-your-writes, monotonic-reads, causal-order",
        "A read that waited in vain returns an old value instead of an error.";
    CAUSAL_634_PAST_OF_ONE_REPLICA = 634, "missing dependencies", "causal-order",
        "A write names only the earlier writes of its own replica as its past.";
    CAUSAL_635_OWN_CLOCK_ONLY = 635, "yugabyte/yugabyte-db#975", "read-your-writes, monotonic-writes, writes-follow-reads, causal-order",
        "A replica with a slow clock stamps a write with an earlier time than the write that it replaces.";
    CAUSAL_636_SENT_BEFORE_DISK = 636, "write order", "no-refusal, convergence",
        "A write is sent before it is on the disk, and another one gets its number after a crash.";
    CAUSAL_637_VISIBLE_BEFORE_DISK = 637, "write order", "nobody sees a write that a crash can take back",
        "A write is visible and confirmed before it is on the disk, and forgotten in a crash.";
    CAUSAL_638_FOREIGN_TOKEN = 638, "restored backups", "a token of another cluster or epoch is refused",
        "A replica trusts the numbers of a token that another cluster made.";
    CAUSAL_639_STATE_REPLACED = 639, "state transfer", "liveness, convergence",
        "A replica that gets the state of another one forgets its own writes.";
    CAUSAL_640_LAST_ARRIVAL_WINS = 640, "conflicts", "convergence",
        "Of two concurrent writes the one wins that arrives last, which differs from replica to replica.";
    CAUSAL_641_LOG_WITH_HOLES = 641, "garbage collection", "liveness",
        "A replica that lacks writes which have left the log gets the rest of the log instead of the state.";
    CAUSAL_642_DEPENDENCIES_ARE_NOT_CHECKED = 642, "first in, first out", "causal-order",
        "A write is applied after the previous one of its replica, without waiting for the writes of other replicas.";
}
