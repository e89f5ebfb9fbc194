//! Known bugs of service catalogues. Each names the law in `tests/all` that finds it.

quorate_base::mutants! {
    DISCOVERY_800_CHECK_OUTLIVES_LEASE = 800, "B", "index", "A check has no lease, and stays when the lease of its instance ends.";
    DISCOVERY_801_DEREGISTRATION_IS_VANISHING = 801, "B", "protection", "The deregistration of an instance with a lease looks like the end of the lease.";
    DISCOVERY_802_LATE_RESULT_COUNTS = 802, "B", "killed", "A report is stored although the check has changed since the member read it.";
    DISCOVERY_803_PROTECTION_NEVER_ENDS = 803, "B", "protection", "Vanished instances are served without a limit in time.";
    DISCOVERY_804_ONLY_INSTANCE_IS_PROTECTED = 804, "B", "protection", "The only instance of a service counts as most of its instances.";
    DISCOVERY_805_LOAD_FORGETS_DELETES = 805, "B", "index", "After a restart, the revision of a query is that of the newest remaining record.";
    DISCOVERY_806_END_OF_PROTECTION_IS_SILENT = 806, "B", "protection", "The end of a protection changes a result but not its revision.";
    DISCOVERY_807_CHECKS_MOVE_EVERY_INDEX = 807, "B", "index", "A change of a check moves the revision of queries that do not show checks.";
    DISCOVERY_808_OUTPUT_IS_LOGGED = 808, "B", "quiet", "A result with the same status and another output is written to the log.";
    DISCOVERY_809_OLD_RESULTS_REVIVE = 809, "B", "killed", "A member that was down trusts the results from before.";
    DISCOVERY_810_OLD_PROBE_COUNTS = 810, "B", "killed", "The result of a probe counts although a newer probe has started.";
    DISCOVERY_811_UP_BEFORE_CHECKS = 811, "B", "killed", "A member marks itself as up before it has run its checks again.";
    DISCOVERY_812_MAPPED_ADDRESS_PASSES = 812, "B", "policy", "An IPv4 address in the form of an IPv6 address is not judged as IPv4.";
    DISCOVERY_885_DAMAGED_RECORD_STAYS = 885, "B", "damaged", "An instance whose record is damaged cannot be deregistered.";
}
