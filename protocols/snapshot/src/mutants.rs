//! Known bugs of snapshots, which tests switch on: see [`quorate_base::mutant`](mod@quorate_base::mutant).

quorate_base::mutants! {
    SNAPSHOT_500_MARKERS_LEAVE_LATE = 500, "Chandy-Lamport", "no-message-crosses-backwards",
        "A node records its state and sends messages before the markers, so they seem to be sent before the cut.";
    SNAPSHOT_501_FIRST_CHANNEL_STAYS_OPEN = 501, "Chandy-Lamport", "liveness",
        "A node does not count the marker that made it record, and waits for another one in that channel.";
    SNAPSHOT_502_CHANNELS_ARE_NOT_RECORDED = 502, "Chandy-Lamport", "no-message-is-missing",
        "A snapshot has the states of the nodes alone, without the messages under way.";
    SNAPSHOT_503_ACKNOWLEDGES_BEFORE_ITS_RECORD = 503, "Chandy-Lamport", "money-is-conserved, liveness",
        "A node acknowledges a message that its next crash takes back, and the sender forgets it.";
    SNAPSHOT_504_GAPS_ARE_ACCEPTED = 504, "Chandy-Lamport", "no-message-is-missing, no-message-crosses-backwards, money-is-conserved",
        "A channel accepts a message that has overtaken others.";
    SNAPSHOT_505_RECORDS_AFTER_THE_MESSAGE = 505, "Lai-Yang", "no-message-crosses-backwards",
        "A node handles the message that tells it of a new cut, and records its state afterwards.";
    SNAPSHOT_506_SENDS_BEFORE_ITS_RECORD = 506, "Lai-Yang", "no-message-crosses-backwards",
        "A message leaves before the record of it is on disk, so a crash makes it a message that nobody has sent.";
    SNAPSHOT_507_COPIES_ARE_HANDLED = 507, "Lai-Yang", "money-is-conserved",
        "A message that the network has copied is handled twice.";
    SNAPSHOT_508_NOBODY_SPREADS_THE_CUT = 508, "Lai-Yang", "liveness",
        "A cut reaches other nodes only with messages of the application, and a silent node never records.";
}

pub use cuts::*;

/// Bugs of cuts over a cluster, which the simulation in this crate's tests finds.
pub mod cuts {
    quorate_base::mutants! {
        CUT_1000_MESSAGE_CROSSES_BACKWARDS = 1000, "Lai-Yang", "cuts-are-consistent",
            "A message between members carries no cut, so its effect is in a cut that lacks its cause.";
        CUT_1001_TOKEN_WITHOUT_THE_NUMBER = 1001, "Lai-Yang", "cuts-are-consistent",
            "A session token carries no cut, so a client that changes members writes before a cut that it has passed.";
        CUT_1002_COMMAND_BEFORE_THE_CUT = 1002, "Lai-Yang", "cuts-are-consistent",
            "A member proposes a command to a group that has not recorded the member's newest cut.";
        CUT_1003_RESTART_FORGETS_THE_CUT = 1003, "Lai-Yang", "cuts-are-consistent",
            "A restarted leaderless replica records a cut again, with the writes that came after it.";
        CUT_1004_REPEATED_ENTRY_PINS_AGAIN = 1004, "repeated commands", "cuts-are-consistent",
            "The second entry for a cut replaces the pin of the first one.";
        CUT_1005_SNAPSHOT_HIDES_THE_CUT = 1005, "snapshots", "cuts-are-consistent",
            "A replica that installed a snapshot from after a cut records that cut at a later entry.";
        CUT_1006_MISSED_CUT_HAS_NO_PIN = 1006, "concurrent cuts", "held-cuts-can-be-read",
            "A replica that hears of a later cut first has no state for the earlier one.";
        CUT_1007_LATER_PIN_SERVES = 1007, "lost pins", "cuts-are-consistent",
            "A replica that has lost a pin answers with the pin of a later cut.";
        CUT_1008_ONE_READER_RELEASES_FOR_ALL = 1008, "concurrent cuts", "held-cuts-can-be-read",
            "A reader releases a cut that another reader still holds.";
        CUT_1009_EARLY_PIN_IS_DROPPED = 1009, "a slow catalogue", "held-cuts-can-be-read",
            "A member drops a pin, because its state of group 0 does not have the beginning of the cut yet.";
    }
}
