//! Known bugs of the coordinator, which tests switch on: see [`quorate_base::mutant`](mod@quorate_base::mutant). The store has those of the shards.

quorate_base::mutants! {
    SHARD_960_DECIDES_BEFORE_ALL_PREPARED = 960, "shards", "money-is-conserved, applied-once",
        "A coordinator commits although the vote of a shard is missing.";
    SHARD_963_ANSWERS_BEFORE_THE_DECISION = 963, "shards", "strictly-serializable, applied-once",
        "A coordinator tells its client of a commit that the home shard has not confirmed.";
    SHARD_967_READ_NOT_VALIDATED = 967, "shards", "strictly-serializable",
        "A read of several shards does not check that its keys are unchanged.";
    SHARD_968_DECISION_FORGOTTEN_EARLY = 968, "shards", "applied-once, money-is-conserved",
        "The home shard forgets a commit that another shard has not finished.";
    SHARD_970_NOBODY_SWEEPS = 970, "shards", "locks-end",
        "The locks of a dead coordinator stay until another transaction meets them.";
    SHARD_975_FORGOTTEN_MEANS_ABORTED = 975, "shards", "strictly-serializable, applied-once",
        "A coordinator repeats a transaction whose commit the home shard has forgotten.";
    SHARD_976_WATCH_PASSES_BARRIER = 976, "shards", "watch-without-gap",
        "A watch follows a move before it has all earlier changes of the other shards.";
    SHARD_980_RETIRES_WITH_DECISIONS = 980, "shards", "deleted-shards-are-empty",
        "An empty shard is deleted while it has a decision that another shard needs.";
    SHARD_981_OWN_WRITE_LOOKS_LIKE_A_CONFLICT = 981, "shards", "strictly-serializable, applied-once",
        "A repeated transaction fails because of the version that its first attempt has made.";
    SHARD_982_RANGE_ASKS_OLD_OWNERS = 982, "shards", "strictly-serializable",
        "A coordinator with an old map misses the keys of a range that have moved to another shard of the same transaction.";
}
