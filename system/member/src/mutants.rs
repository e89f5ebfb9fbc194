//! Known bugs of this layer, which tests switch on. A row has the world of `lab/members` in which to search, and the
//! properties that the bug breaks.

quorate_base::mutants! {
    MEMBER_1120_ROUTE_LEARNS_NOTHING = 1120, "whole-strong", "available",
        "The route takes the first replica, although gossip and cancelled calls say that it is silent.";
    MEMBER_1121_SENT_CALL_IS_NOT_APPLIED = 1121, "whole-moves", "linearizable, kept",
        "A forwarded write whose connection breaks is reported as not applied.";
    MEMBER_1122_NO_READ_INDEX = 1122, "whole-strong", "linearizable",
        "A linearizable read uses the state of its member at once.";
    MEMBER_1123_CONFLICT_IS_SUCCESS = 1123, "whole-configuration", "linearizable, versions",
        "An optimistic transaction whose comparison has failed counts as committed.";
    MEMBER_1124_READS_NOT_COMPARED = 1124, "whole-consul", "exclusive",
        "An optimistic transaction commits without comparing what it has read.";
    MEMBER_1125_OLD_USERS_COUNT = 1125, "whole-rights", "refused",
        "A member that is cut off judges other keyspaces by its old users for ever.";
    MEMBER_1126_LOG_JUDGES_ALL_WRITES = 1126, "whole-rights", "refused",
        "The rights for a write are left to the log, also in keyspaces whose log knows no users.";
    MEMBER_1127_SESSION_TOKEN_IGNORED = 1127, "whole-causal", "claimed",
        "A member ignores the session token of a call.";
    MEMBER_1128_UNKNOWN_IS_NOT_APPLIED = 1128, "whole-streams", "kept, consumed",
        "A write that has timed out is reported as not applied.";
    MEMBER_1129_TOKEN_WITHOUT_CUT = 1129, "whole-backups", "restored",
        "A member does not learn the cut that a session token carries.";
    MEMBER_1130_CALLS_SHARE_A_WINDOW = 1130, "whole-strong", "available, liveness",
        "Forwarded calls share a small window, so watchers that stop reading block the others.";
}
