//! Known bugs of gateways, to test that the laws in `tests/` find them. The last word of each entry is its law.

quorate_base::mutants! {
    ROUTES_1200_BROKEN_IS_UNSENT = 1200, "a retry after a reset", "once",
        "A request whose connection has broken counts as not sent.";
    ROUTES_1201_UNSENT_SPENDS_BUDGET = 1201, "a budget that refuses harmless retries", "served",
        "A refused connection spends the retry budget, so requests fail when an instance dies under load.";
    ROUTES_1202_CANCELLED_KEEPS_ITS_PLACE = 1202, "a leaking bulkhead", "idle",
        "A request whose client has gone keeps its place in the bulkhead.";
    ROUTES_1203_ZONE_BEFORE_HEALTH = 1203, "locality without fail-over", "zones",
        "Ejected instances of the own zone are preferred to healthy ones elsewhere.";
    ROUTES_1204_TREND_IGNORED = 1204, "ejection only after timeouts", "trend",
        "An instance whose latency rises gets requests until they time out.";
    ROUTES_1205_NO_SLOW_START = 1205, "a cold instance under full load", "slow-start",
        "A new instance gets its whole share at once.";
    ROUTES_1206_VARY_IGNORED = 1206, "Kong/kong#12796", "cache",
        "A stored answer goes to requests whose fields differ from those that it varies by.";
    ROUTES_1207_LOAD_FILLS_AFTER_WRITE = 1207, "a load that races a write", "cache",
        "An answer that was asked for before a write is stored after it.";
}
