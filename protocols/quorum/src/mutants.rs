//! Known bugs of stores with quorums, which tests switch on: see [`quorate_base::mutant`](mod@quorate_base::mutant).

quorate_base::mutants! {
    QUORUM_600_ACK_BEFORE_DISK = 600, "10", "acknowledged-writes-survive",
        "A replica acknowledges a version before it is on its disk.";
    QUORUM_601_OLDER_STAMP_IS_ACKNOWLEDGED = 601, "clocks that differ", "later-writes-win",
        "A replica that has a higher stamp drops a write, and the coordinator counts it as stored.";
    QUORUM_602_OWN_REPLICA_NOT_COMPARED = 602, "leo-project/leofs#589", "reads-see-acknowledged-writes",
        "The coordinator counts its own replica as an answer without reading it.";
    QUORUM_603_REPAIR_FAILS_READ = 603, "scylladb/scylladb#28125", "a read with an answer does not fail",
        "A read fails when its repair does.";
    QUORUM_604_HINTS_OUTLIVE_TOMBSTONES = 604, "scylladb/scylladb#23712", "deleted-keys-stay-deleted",
        "A tombstone is collected although a hint still has an older version.";
    QUORUM_605_MAJORITY_COLLECTS = 605, "scylladb/scylladb#3560", "deleted-keys-stay-deleted",
        "A tombstone is collected when most nodes have answered.";
    QUORUM_606_LATE_MESSAGE_REVIVES = 606, "late messages", "deleted-keys-stay-deleted",
        "A replica stores a version that is older than the tombstones that it has collected.";
    QUORUM_607_ACTOR_USED_AGAIN = 607, "basho/riak_kv#1094", "acknowledged-writes-survive",
        "A node starts again with the actor of its last run, so that two writes have the same stamp.";
    QUORUM_608_REPAIR_TRUSTS_FIRST_ANSWER = 608, "weaviate/weaviate#3762", "repair spreads the newest version",
        "Read repair spreads the version of the first answer, whether or not it is the newest.";
    QUORUM_609_HINT_FORGOTTEN_WHEN_SENT = 609, "lost hints", "a hint stays until its replica has it",
        "A hint is forgotten when it is sent and not when it has arrived.";
    QUORUM_610_HINTS_WITHOUT_BOUND = 610, "unbounded queues", "hints have a limit",
        "Hints for a dead replica fill the memory.";
    QUORUM_611_OLD_VOUCHER_COUNTS = 611, "late messages", "deleted-keys-stay-deleted",
        "A replica accepts an old version that was sent before it collected the tombstone.";
    QUORUM_612_READ_SPANS_COLLECTION = 612, "a seed of the laboratory", "deleted-keys-stay-deleted",
        "A tombstone is collected during a read, which gets an old version from before and no tombstone from after.";
    QUORUM_613_LATE_BURIAL_REVIVES = 613, "a seed of the laboratory", "deleted-keys-stay-deleted",
        "A late message of an older collection brings its tombstone back, and a deleted version that is newer follows.";
    QUORUM_614_NEWEST_CREATION_WINS = 614, "concurrent first increments", "acknowledged-writes-survive",
        "Of two keys that were created by additions at the same time, only the newer one counts.";
    QUORUM_615_ACTOR_OF_ALL_VERSIONS = 615, "a counter that is created again", "a new version does not continue an old one",
        "A replica continues the updates of a deleted version in the next one.";
    QUORUM_616_HINT_COUNTS_AS_REPLICA = 616, "sloppy quorums", "reads-see-acknowledged-writes",
        "A write is acknowledged because hints stand in for the replicas that did not answer.";
    QUORUM_720_NO_QUORUM_OF_NEXT_OWNERS = 720, "writes during a move", "majorities-have-acknowledged-writes",
        "A write during a move is acknowledged by the current replicas alone, after the next ones have copied the key.";
    QUORUM_721_NO_QUORUM_OF_CURRENT_OWNERS = 721, "reads during a move", "majorities-have-acknowledged-writes",
        "A read during a move is answered by the next replicas alone, before they have copied the key.";
}
