//! Known bugs of this layer, which tests switch on. A row has the world of `lab/members` in which to search, and the
//! properties that the bug breaks.

quorate_base::mutants! {
    FACES_1160_RANGE_IS_SERIALIZABLE = 1160, "whole-strong", "linearizable",
        "Every range of etcd is served as a serializable one.";
    FACES_1161_WATCH_STARTS_LATE = 1161, "whole-strong", "watches, kept",
        "A watch begins after its start revision.";
    FACES_1162_OPERATION_ID_DROPPED = 1162, "whole-strong", "linearizable",
        "A write loses its operation id, so its repeat is applied again.";
    FACES_1163_REDIS_READS_NOT_COMPARED = 1163, "whole-redis", "counter, bank",
        "A command of Redis commits without comparing the keys that it has read.";
    FACES_1164_REDIS_WITHOUT_READ_INDEX = 1164, "whole-redis", "counter, bank",
        "A command of Redis reads the state of its member at once.";
    FACES_1165_SESSION_NOT_RENEWED = 1165, "whole-consul", "exclusive, expired",
        "The renewal of a session of Consul does not reach its lease.";
}
