//! Known bugs of event stores, to test that the laws in `tests/` find them. The last word of each entry is the law that it breaks.

quorate_base::mutants! {
    STREAMS_865_ONE_TAG_IS_ENOUGH = 865, "tags as alternatives", "log",
        "An event matches a query item if it has one of its tags instead of all.";
    STREAMS_866_HEAD_NOT_COMPARED = 866, "two sequencers", "log",
        "A batch that was decided on a stale view commits.";
    STREAMS_867_BACKWARDS_SKIPS = 867, "reverse scans", "log",
        "A backward read takes the oldest keys of a full window, and skips the newest.";
    STREAMS_868_REMOVAL_IS_SILENT = 868, "readers behind retention", "log",
        "A reader skips removed events without an error.";
    STREAMS_869_PAGE_SKIPS_ONE = 869, "paging", "log",
        "The next page begins after the first event that did not fit.";
    STREAMS_870_STALE_MEMBER_REWINDS = 870, "resuming at a follower", "log",
        "A member that lags moves a subscriber back, which then gets events twice.";
    STREAMS_871_VERSION_BEFORE_ID = 871, "KurrentDB#1970", "log",
        "A repeated append fails its expected version instead of returning the original positions.";
    STREAMS_872_ANY_VERSION_REPEATS = 872, "KurrentDB#1949", "log",
        "An append without an expected version writes known ids again.";
    STREAMS_873_PART_COUNTS_AS_WHOLE = 873, "KurrentDB#2520", "log",
        "An append with known and new events succeeds, and the new events are lost.";
    STREAMS_874_VERSION_IS_POSITION = 874, "nats-server#7361", "log",
        "The expected version of a stream is compared with a position of the whole log.";
    STREAMS_875_CONDITION_MISSES_REMOVED = 875, "conditions and retention", "log",
        "A condition holds because retention has removed the event that matched it.";
    STREAMS_876_BATCH_NOT_CHECKED = 876, "group commit", "log",
        "A condition does not see the earlier appends of its own batch.";
    STREAMS_877_REMOVES_ONE_MORE = 877, "off by one", "log",
        "Retention by count removes an event that it must keep.";
    STREAMS_878_ID_REMOVED_WITH_EVENT = 878, "deduplication and retention", "log",
        "A repeated append writes an event again that retention has just removed.";
    STREAMS_879_OLD_SNAPSHOT_WINS = 879, "late snapshots", "log",
        "A slow writer replaces a snapshot with an older one.";
    STREAMS_880_CHECKPOINT_OVER_GAP = 880, "acknowledgements out of order", "groups",
        "The checkpoint passes an event that is not acknowledged.";
    STREAMS_881_PARKING_ADVANCES = 881, "KurrentDB#1890", "groups",
        "Parking an event moves the checkpoint over it.";
    STREAMS_882_DEAD_CONSUMER_KEEPS_EVENTS = 882, "nats-server#4627", "groups",
        "The events of a lost session wait for their deadline.";
    STREAMS_883_HELD_EVENT_DELIVERED = 883, "competing consumers", "groups",
        "A consumer gets an event that another living consumer holds.";
    STREAMS_884_FORMER_HOLDER_PARKS = 884, "late consumers", "groups",
        "A consumer parks or releases an event that it has lost to another consumer.";
    STREAMS_887_GROUP_BEGINS_AT_REMOVED_EVENTS = 887, "groups and retention", "new groups",
        "A group is created behind the retention, and fails at its first delivery.";
}
