//! Known bugs of this layer, which tests switch on. A row has the world of `lab/members` in which to search, and the properties that the bug breaks.

quorate_base::mutants! {
    SERVICES_1140_STALE_CATALOGUE = 1140, "whole-discovery", "linearizable",
        "A query of the service catalogue does not wait until the index has the newest changes.";
    SERVICES_1141_STALE_CONFIGURATION = 1141, "whole-configuration", "linearizable",
        "Configuration is read without a read index.";
    SERVICES_1142_WATCH_MISSES_A_CHANGE = 1142, "whole-configuration", "versions",
        "A watch of configuration waits for changes after the revision that follows its read.";
    SERVICES_1143_STALE_SHARD = 1143, "whole-shards", "bank, list-append, rw-register",
        "A shard answers a query without a read index.";
    SERVICES_1144_SUBSCRIPTION_RESUMES_AT_THE_END = 1144, "whole-streams", "subscribed",
        "A subscription that continues at another member begins at the end of the log.";
    SERVICES_1145_APPEND_AFTER_LOST_RACE = 1145, "whole-streams", "kept",
        "The sequencer acknowledges a batch although another one has taken its positions.";
}
