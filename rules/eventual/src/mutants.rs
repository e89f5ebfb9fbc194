//! Known bugs of values, to test that the laws in `tests/` find them. The last word of each entry is the law that it breaks.

quorate_base::mutants! {
    EVENTUAL_620_EACH_REPLICA_KEEPS_ITS_TYPE = 620, "types that conflict", "lattice",
        "When two replicas have created a key with different types, each keeps its own.";
    EVENTUAL_621_ADDITION_REVIVES_EXPIRED_VALUE = 621, "lazy expiry", "expiry",
        "An addition to an expired value continues it.";
    EVENTUAL_622_UNKNOWN_KEY_IS_NOT_DELETED = 622, "scylladb/scylladb#3560", "removals",
        "A deletion on a replica that has not heard of the key yet is forgotten, and the key appears later.";
    EVENTUAL_623_EMPTIED_KEY_KEEPS_EXPIRY = 623, "empty sets are absent", "expiry",
        "A set that was emptied and filled again expires at the time of the old one.";
    EVENTUAL_624_NEW_TEXT_KEEPS_EXPIRY = 624, "SET without KEEPTTL", "expiry",
        "A new text expires at the time of the old one.";
    EVENTUAL_625_ADDITION_REPLACES = 625, "Snapchat/KeyDB#111", "counts",
        "A counter is read, increased and written, so concurrent additions are lost.";
    EVENTUAL_626_KNOWN_MEMBER_IS_NOT_ADDED = 626, "add-wins sets", "removals",
        "An addition of a known member writes nothing, and a concurrent removal wins.";
    EVENTUAL_627_NEW_FIELD_KEEPS_ADDITIONS = 627, "HSET after HINCRBY", "counts",
        "A field that is written keeps the additions to the old one.";
    EVENTUAL_628_ADDS_SUMS_OF_OTHERS = 628, "one sum for each actor", "counts",
        "An addition to a field takes over the sums of the other actors, which then count twice.";
    EVENTUAL_629_WRITE_BELOW_KNOWN_EPOCH = 629, "clocks that differ", "later-writes-win",
        "The new text of a field has the stamp of a slow clock, and the old text stays.";
    EVENTUAL_780_CONTEXT_IS_IGNORED = 780, "lost updates", "siblings",
        "A put replaces what its replica knows, instead of what its client has read.";
    EVENTUAL_781_EVERY_PUT_IS_A_SIBLING = 781, "basho/riak_kv#746", "siblings",
        "Puts without a context pile up as siblings, although none of them is concurrent.";
    EVENTUAL_782_DELETION_TAKES_UNSEEN_PUTS = 782, "tombstones beside siblings", "siblings",
        "A deletion leaves a tombstone, which also deletes concurrent puts.";
    EVENTUAL_783_EQUAL_NUMBERS_COUNT_ONCE = 783, "siblings as a set", "siblings",
        "The sum of two concurrent puts of the same number counts one of them.";
    EVENTUAL_784_EXPIRY_REVIVES_REPLACED_PUT = 784, "lazy expiry", "expired-siblings",
        "When a value expires, the value that it replaced comes back.";
    EVENTUAL_785_ENABLED_FLAG_IS_NOT_ENABLED = 785, "enable-wins flags", "flags",
        "Enabling an enabled flag writes nothing, and a concurrent disabling wins.";
}

pub use serial::EVENTUAL_710_NEXT_PROPOSER_GETS_NEW_ID;

/// Bugs of serial keys, which their simulation finds.
pub mod serial {
    quorate_base::mutants! {
        EVENTUAL_710_NEXT_PROPOSER_GETS_NEW_ID = 710, "atlasdb#2988", "applied-once",
            "An operation on a serial key gets a new id when its proposer is silent, and is applied by both proposers.";
    }
}

pub use moves::*;

/// Bugs of routing and of moves, which the simulation of whole keyspaces finds.
pub mod moves {
    quorate_base::mutants! {
        EVENTUAL_723_FORWARDED_UPDATE_IS_REPEATED = 723, "doubled increments", "counters-are-exact",
            "An update of a plain key goes to a second replica when the first one is silent.";
        EVENTUAL_724_OTHER_EPOCHS_ARE_SERVED = 724, "outdated coordinators", "majorities-have-acknowledged-writes",
            "A replica acknowledges a write of an earlier layout after the next owners have copied its keys.";
        EVENTUAL_725_RESTART_FORGETS_LAYOUT = 725, "outdated catalogues", "epochs-never-go-back",
            "A replica that restarts returns to the older layout of its catalogue.";
        EVENTUAL_726_COPY_ENDS_BEFORE_DISK = 726, "10", "acknowledged-writes-survive",
            "A next owner reports its copy before the last page is on its disk.";
        EVENTUAL_727_FORMER_OWNER_KEEPS_KEYS = 727, "moves without cleanup", "only-owners-have-keys",
            "A former owner keeps its keys, and brings deleted ones back when it owns them again.";
        EVENTUAL_728_COPY_FROM_ONE_OWNER = 728, "streaming from one replica", "majorities-have-acknowledged-writes",
            "A next owner copies from one current owner, which may have missed writes.";
        EVENTUAL_729_REGISTERS_ARE_NOT_COPIED = 729, "scylladb/scylladb#5251", "majorities-have-acknowledged-writes",
            "A move copies the plain keys, but not the registers of serial keys.";
        EVENTUAL_730_TOMBSTONES_ARE_NOT_COPIED = 730, "resurrected keys", "deleted-keys-stay-deleted",
            "A next owner takes an old version from one current owner, and ignores the tombstone of another.";
        EVENTUAL_731_COLLECTION_DURING_MOVE = 731, "resurrected keys", "deleted-keys-stay-deleted",
            "A tombstone is collected while a page with the old version is on its way.";
        EVENTUAL_732_ANY_OWNER_UPDATES = 732, "two winners", "one-order",
            "Each owner performs the increments of its own clients, so two clients get the same number.";
    }
}

pub use causal::*;

/// Bugs of causal keyspaces, which their simulation finds.
pub mod causal {
    quorate_base::mutants! {
        CAUSAL_940_PAST_OF_ONE_ACTOR = 940, "missing dependencies", "causal-order",
            "A write names only the earlier writes of its own replica as its past.";
        CAUSAL_941_ANSWERED_BEFORE_DISK = 941, "write order", "acknowledged-writes-survive",
            "A write is acknowledged before it is on the local disk.";
        CAUSAL_942_SENT_BEFORE_DISK = 942, "write order", "replicas-converge",
            "A write is sent before it is on the disk, and another one gets its number after a crash.";
        CAUSAL_943_OWN_CLOCK_ONLY = 943, "yugabyte/yugabyte-db#975", "causal-order",
            "A replica with a slow clock stamps a write with an earlier time than the write that it replaces.";
        CAUSAL_944_DEPENDENCIES_STAY_BEHIND = 944, "one token for each keyspace", "causal-order",
            "A write does not keep what its session had seen in other keyspaces.";
        CAUSAL_945_CONFIRMED_BEFORE_DISK = 945, "write order", "replicas-converge",
            "A replica confirms writes that a crash can take back, and its peers remove them from their logs.";
        CAUSAL_946_STABLE_AT_ONE_PEER = 946, "token compression", "causal-order",
            "A write leaves tokens and logs as soon as one peer has it.";
        CAUSAL_947_FORMER_REPLICA_ANSWERS = 947, "stale replicas after a move", "causal-order",
            "A former replica that missed its removal answers a token which leaves out the writes of the new replicas.";
        CAUSAL_948_OLD_VALUE_AT_DEADLINE = 948, "silent time-outs", "causal-order",
            "A read that waited in vain returns an old value instead of an error.";
        CAUSAL_949_LOST_WITHOUT_ASKING = 949, "outdated frontiers", "causal-order",
            "A demanded write counts as lost because no peer has mentioned it yet.";
        CAUSAL_950_JOINING_REPLICA_ANSWERS = 950, "reads during a rebuild", "causal-order",
            "A joining replica answers before it has copied the state.";
        CAUSAL_951_NO_HAND_OVER = 951, "drained members", "acknowledged-writes-survive",
            "A move ends before the next owners have the last writes of a leaving replica.";
        CAUSAL_952_RETURNS_WITH_OLD_STATE = 952, "resurrected keys", "replicas-converge",
            "A former replica that joins again keeps its old state, although the logs have moved on.";
        CAUSAL_953_TOMBSTONE_GOES_EARLY = 953, "resurrected keys", "replicas-converge",
            "A tombstone is collected while a concurrent write is on its way.";
        CAUSAL_954_PAGES_OF_TWO_VIEWS = 954, "fuzzy snapshots", "replicas-converge",
            "A joining replica goes on with its copy after the owner has restarted, and gets a newer frontier than its keys.";
        CAUSAL_955_ACTOR_OF_ALL_RUNS = 955, "restored disk images", "replicas-converge",
            "A replica that starts from an older copy of its disk gives new writes the numbers of forgotten ones.";
        CAUSAL_956_COPY_REPLACES_OWN_WRITES = 956, "full resynchronization", "replicas-converge",
            "A replica that catches up by a copy loses the writes that it has not sent yet.";
        CAUSAL_957_COPY_REVIVES_DELETED_KEYS = 957, "resurrected keys", "deleted-keys-stay-deleted",
            "A replica that has forgotten a deletion keeps the value, because its peers have collected the tombstone.";
        CAUSAL_958_ANSWERS_DURING_A_MERGE = 958, "reads during a rebuild", "causal-order",
            "A replica answers while it merges a copy, and its tokens lack the writes that it shows.";
        CAUSAL_959_FRONTIER_OF_A_PEER_NEVER_FALLS = 959, "restored disk images", "liveness",
            "A replica waits for ever for writes that a peer has named and then forgotten.";
    }
}
