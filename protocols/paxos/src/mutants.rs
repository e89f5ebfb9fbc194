//! Known bugs of Paxos implementations, which tests switch on: see [`quorate_base::mutant`](mod@quorate_base::mutant).

quorate_base::mutants! {
    PAXOS_450_HALF_IS_A_QUORUM = 450, "quorum", "one-value",
        "In a cluster of even size, half of the nodes are a quorum.";
    PAXOS_451_PROMISE_BROKEN = 451, "Lamport 2001, 2.2", "one-value",
        "An acceptor accepts a ballot below the one that it has promised.";
    PAXOS_452_ACCEPT_PROMISES_NOTHING = 452, "Lamport 2001, 2.2", "one-value",
        "An acceptor that missed a prepare message accepts an older ballot after a newer one.";
    PAXOS_453_LATE_PROMISE_COUNTS = 453, "late messages", "one-value",
        "A proposer counts the promises of an earlier attempt.";
    PAXOS_454_FIRST_VALUE_FOUND = 454, "Lamport 2001, 2.2", "one-value",
        "A proposer takes the first accepted value that it is told, not the newest.";
    PAXOS_455_MESSAGES_COUNTED = 455, "repeated messages", "one-value",
        "A message that comes twice is counted as the votes of two nodes.";
    PAXOS_456_PROMISE_NOT_DURABLE = 456, "2", "one-value",
        "An acceptor answers before its promise is on disk.";
    PAXOS_457_FOUND_VALUE_IGNORED = 457, "Lamport 2001, 2.2", "one-value",
        "A proposer proposes its own value, though an older one may be chosen.";
    PAXOS_458_PROMISE_FORGOTTEN = 458, "scylladb#5251", "one-value",
        "An acceptor forgets its promises at a restart.";
    PAXOS_459_BALLOT_NOT_DURABLE = 459, "Chandra 2007", "one-value",
        "A proposer uses a ballot before it is on disk, and uses it again after a crash.";
    PAXOS_465_READ_WITHOUT_ACCEPT = 465, "scylladb#6299, CASSANDRA-12126", "linearizability",
        "A read, or a refused compare-and-set, is answered after the first phase.";
    PAXOS_466_REPEAT_APPLIED_TWICE = 466, "atlasdb#2988", "linearizability",
        "An operation that is repeated is applied again.";
    PAXOS_467_ERASED_PROMISE_FORGOTTEN = 467, "caspaxos#4", "linearizability",
        "An acceptor forgets its promises together with an erased register.";
    PAXOS_468_ERASED_AFTER_A_QUORUM = 468, "scylladb#6149, caspaxos#4", "linearizability",
        "A register is erased while an acceptor still has an older value.";
    PAXOS_469_OPERATION_OUTLIVES_ERASURE = 469, "caspaxos#4", "linearizability",
        "A proposer repeats an operation from before the deletion after the register was erased.";
    PAXOS_470_BALLOT_WRITES_TWICE = 470, "Rystsov 2018, 2.2.1", "linearizability",
        "A proposer that keeps its promises writes the next value under the same ballot.";
    PAXOS_475_GAP_NOT_FILLED = 475, "Lamport 2001, 3", "everything-is-delivered",
        "A new leader leaves an instance open in which it finds nothing.";
    PAXOS_476_FOUND_INSTANCES_IGNORED = 476, "Lamport 2001, 3", "one-log",
        "A new leader proposes new values in instances that are decided already.";
    PAXOS_477_OLD_VALUE_DELIVERED = 477, "log of an earlier leader", "one-log",
        "A learner delivers what it accepted from an earlier leader, though it was replaced.";
    PAXOS_722_NO_MAJORITY_OF_NEXT_ACCEPTORS = 722, "scylladb/scylladb#5251", "majorities-have-acknowledged-writes",
        "During a move the current acceptors alone choose a state, after the next ones have copied the register.";
}
