//! Known bugs of this layer, which tests switch on. A row has the world of `lab/members` in which to search, and the
//! properties that the bug breaks.

quorate_base::mutants! {
    HOST_1100_LOG_NOT_SYNCED = 1100, "whole-strong", "linearizable, kept, liveness",
        "The log thread reports entries as durable without a sync.";
    HOST_1101_READ_BEFORE_APPLY = 1101, "whole-strong", "linearizable",
        "A read that has its read index does not wait until that index is applied.";
    HOST_1102_ORIGIN_REUSED = 1102, "whole-strong", "kept, available, liveness",
        "All processes number their commands under one origin, so new commands look like repeats.";
    HOST_1103_WRITE_BEFORE_ITS_CUT = 1103, "whole-backups", "restored",
        "A group takes a write without recording the cut that its sender knew.";
    HOST_1104_SERVES_BEFORE_REPLAY = 1104, "whole-rights", "refused",
        "A member serves from the state on its disk, which may lack the users in its log.";
    HOST_1105_BACKUP_OF_ONE_REPLICA = 1105, "whole-backups", "restored",
        "The backup of a leaderless keyspace takes the keys of one replica.";
    HOST_1106_JOURNAL_NOT_SYNCED = 1106, "whole-serial", "linearizable",
        "The journal of a leaderless replica counts as durable without a sync.";
    HOST_1107_LEDGER_TRIMMED_EARLY = 1107, "whole-ledger", "kept, liveness",
        "The journal of a ledger is trimmed at a summary, although the engine has not synced its blocks.";
    HOST_1108_CATALOGUE_DELETES_LEDGERS = 1108, "whole-ledger", "kept, liveness",
        "A replica erases a ledger that the catalogue does not have any more.";
    HOST_1109_CATALOGUE_CHOOSES_THE_GROUP = 1109, "whole-ledger", "one-history, liveness",
        "A replica begins a ledger again when the catalogue gives it another group.";
}
