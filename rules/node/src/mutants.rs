//! Known bugs of members that join and leave, which tests switch on: see [`quorate_base::mutant`](mod@quorate_base::mutant).

quorate_base::mutants! {
    NODE_340_REMOVED_IS_HEARD = 340, "49", "liveness",
        "The connection of a removed member is accepted, so the member never learns of its removal.";
    NODE_341_REMOVED_COMES_UP = 341, "49, etcd#20967", "removed-stay-out",
        "A member whose own state says that it was removed starts nevertheless.";
    NODE_342_TAUGHT_BY_ONE_BEHIND = 342, "newcomers", "an-id-is-lived-once",
        "A joining member learns its id from a member that is behind, and takes the id of the dead member at its address.";
    NODE_343_ASKS_AS_NOBODY = 343, "newcomers", "liveness",
        "A member that is not in its own state yet asks for its id as if it had none, and waits for a leader that needs its vote.";
    NODE_344_KEEPS_NO_LIST = 344, "newcomers", "liveness",
        "A member that is not in its own state yet asks the others, who may all have to ask too.";
    NODE_345_NOBODY_VOTES = 345, "newcomers", "liveness",
        "A joining member without a configuration ignores initial members that the table has removed but that still vote.";
    NODE_350_SETTLES_TOO_EARLY = 350, "keyspaces", "settled-keyspaces-stay, liveness",
        "A leader reports the members of its keyspace as reached while a change of them is under way.";
    NODE_351_ACTS_TOO_EARLY = 351, "keyspaces", "one-vote-per-term, election-safety, log-matching, voters-hold-the-log",
        "A member opens and removes keyspaces before the catalogue that says so is durable. After a restart it founds one again, or removes one that it keeps.";
    NODE_352_FORGETS_ITS_VOTES = 352, "keyspaces", "one-vote-per-term, election-safety",
        "A member that keeps a keyspace again votes in a term in which its former copy voted.";
    NODE_353_LEAVES_SILENTLY = 353, "keyspaces", "liveness, one-vote-per-term, election-safety",
        "A member removes its copy of a keyspace before the catalogue knows in which terms it voted.";
    NODE_354_OBEYS_OLD_CHOICES = 354, "keyspaces", "settled-keyspaces-stay, liveness, election-safety, voters-hold-the-log",
        "A leader with an outdated catalogue moves a keyspace back to members that have left it.";
    NODE_355_ASKS_ALL_THE_TIME = 355, "keyspaces", "liveness",
        "A member repeats its requests for elections and changes faster than a slow network can answer them.";
    NODE_356_COUNTS_READS_FROM_ONE = 356, "keyspaces", "acknowledged-writes-are-seen",
        "After a restart a member takes the answer to a read of its former process for that to a new one.";
    NODE_357_HEARS_FORMER_COPIES = 357, "keyspaces", "voters-hold-the-log, committed-on-quorum, liveness",
        "A leader takes late acknowledgements of a copy that was removed for those of the new copy on the same member.";
    NODE_358_FOUNDS_IN_NO_TERM = 358, "keyspaces", "recovery-after-any-crash",
        "A founder writes the first entry without its term, and cannot start again if it crashes before its first vote.";
    NODE_359_VOTES_WITHOUT_A_LOG = 359, "keyspaces", "voters-hold-the-log, leader-completeness, committed-immutable, log-matching",
        "A member that keeps a keyspace again votes in later terms before it has the entries that its former copy acknowledged.";
    NODE_360_NEVER_GONE = 360, "keyspaces", "liveness",
        "A member that is chosen again while it removes its former copy waits for ever until the catalogue calls the copy gone.";
    FRESH_900_COUNTS_BEFORE_APPLY = 900, "read replicas", "staleness-is-bounded",
        "A member calls its state fresh when it gets a read index, before it has applied that index.";
    FRESH_901_ANY_BATCH_CONFIRMS = 901, "read replicas", "staleness-is-bounded",
        "A member that catches up calls its state fresh after the first batch of entries.";
    NODE_902_READ_REPLICAS_VOTE = 902, "read replicas", "liveness, settled-keyspaces-stay",
        "A leader promotes the read replicas of its keyspace like members that join it.";
}
