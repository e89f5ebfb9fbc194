//! Known bugs of id generators, to test that the laws in `tests/` find them. The last word of each entry is the law that it breaks.

quorate_base::mutants! {
    IDS_650_CLOCK_RESETS_SEQUENCE = 650, "twitter-archive/snowflake#6", "unique",
        "The sequence begins again with every change of the clock, also when the clock went back.";
    IDS_651_RESTART_TRUSTS_CLOCK = 651, "hazelcast/hazelcast#17975", "unique",
        "A restarted worker begins at its clock, which went back while it was down.";
    IDS_652_IDS_BEFORE_THE_MARK_IS_STORED = 652, "lost marks", "unique",
        "A worker makes ids beyond the mark that it has stored.";
    IDS_653_NEW_OWNER_TRUSTS_CLOCK = 653, "reused worker numbers", "unique",
        "The new owner of a worker number begins at its clock, within the window of the last owner.";
    IDS_654_TAKES_NUMBERS_IN_USE = 654, "dotnetcore/CAP#1322", "lease",
        "A worker number is given out again before its reserved window has passed.";
    IDS_655_SEQUENCE_SPILLS_OVER = 655, "sequence overflow", "unique",
        "The last id of a time has the worker number of the next worker.";
    IDS_656_OLD_OWNER_STORES_MARKS = 656, "paused owners", "unique",
        "An owner that was silent for too long goes on beside the new owner of its number.";
    IDS_657_LATE_GRANT_RESTARTS_A_LEASE = 657, "late answers", "issued_once",
        "A late answer makes a process begin again with a lease that it had given up.";
}
