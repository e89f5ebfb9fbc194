//! Known bugs of ledgers, to test that the laws in `tests/` find them. The last word of each entry is its law.

quorate_base::mutants! {
    LEDGER_1300_OLD_ROOT_NOT_COMPARED = 1300, "a proof of consistency that binds one tree", "trees",
        "A proof of consistency is checked against the new root alone.";
    LEDGER_1301_ONE_KEY_COUNTS_TWICE = 1301, "a quorum of equal signatures", "policies",
        "Each signature counts towards the quorum, also a repeated one.";
    LEDGER_1302_NEW_KEYS_SIGN_THEIR_HANDOVER = 1302, "a roster that appoints itself", "policies",
        "A handover is checked with the keys that it introduces.";
    LEDGER_1303_OLD_KEYS_SIGN_ON = 1303, "retired keys", "policies",
        "The keys of a past epoch can sign entries after its end.";
    LEDGER_1304_APPENDED_TWICE = 1304, "sigstore/sigstore-js#1709", "liars",
        "An append that two replicas have taken is in the ledger twice.";
    LEDGER_1305_BLOCK_NOT_CHECKED = 1305, "a forged block", "liars",
        "A fetched block is not compared with its hash.";
    LEDGER_1306_SIGNATURE_NOT_CHECKED = 1306, "a forged signature", "liars",
        "A replica collects signatures without checking them.";
    LEDGER_1307_ONE_APPROVAL_IS_ENOUGH = 1307, "a replica that takes the ledger over", "liars",
        "The approval of one replica changes the roster.";
    LEDGER_1308_EPOCH_GOES_ON = 1308, "blocks after the handover", "liars",
        "An epoch takes blocks after a quorum has approved the next one.";
    LEDGER_1309_BLOCK_NOT_WRITTEN = 1309, "a checkpoint without its blocks", "liars",
        "An executed block is not written to the journal.";
    LEDGER_1310_SIGNATURE_SENT_ONCE = 1310, "a quiet ledger without a proof", "lost-signatures",
        "A signature that was lost is not sent again.";
    LEDGER_1311_NEWEST_HEAD_REPORTED = 1311, "a state that depends on restarts", "liars",
        "After a restart, a replica reports its newest block as the state of an earlier batch.";
    LEDGER_1312_VOTES_NAME_NO_LEDGER = 1312, "a vote of another ledger", "other-ledger",
        "The signed bytes of PBFT name neither the ledger nor the epoch.";
    LEDGER_1313_BARRIER_NOT_ORDERED = 1313, "a replica that is behind and does not know it", "liars",
        "A replica answers a barrier from its own state.";
}
