//! Known bugs of load balancers, to test that the laws in `tests/` find them. The last word of each entry is the law that it breaks.

quorate_base::mutants! {
    BALANCE_680_ALL_START_WITH_THE_SAME = 680, "alibaba/tengine#500", "first-picks",
        "All clients send their first request to the same backend.";
    BALANCE_681_RETRY_AT_THE_SAME = 681, "traefik/traefik#2723", "retries",
        "A retry goes to the backend that failed.";
    BALANCE_682_TURNS_IN_BLOCKS = 682, "weighted turns", "turns",
        "A backend takes all of its turns in a row, so it is overloaded and idle by turns.";
    BALANCE_683_RETURNS_WITHOUT_ITS_REQUESTS = 683, "kubernetes/ingress-nginx#9025", "running",
        "A backend that leaves and returns counts as idle while its old requests run.";
    BALANCE_684_FAST_ERRORS_ATTRACT = 684, "kubernetes/ingress-nginx#9882", "fast-errors",
        "A backend that fails fast looks fast, and gets most of the requests.";
    BALANCE_685_FLOOD_FOR_NEW_BACKENDS = 685, "kubernetes/ingress-nginx#3709", "new-backend",
        "A new backend without a latency gets all requests until it has answered one.";
    BALANCE_686_SLOW_FOR_EVER = 686, "folbricht/routedns#581", "recovery",
        "A backend that was slow once gets no request that could show that it is fast again.";
    BALANCE_687_NO_PANIC = 687, "istio/api#496", "panic",
        "When most backends are ejected, the few others get all requests.";
    BALANCE_688_LATE_ANSWER_ENDS_EJECTION = 688, "late answers", "ejection",
        "An answer to a request from before the ejection ends it.";
    BALANCE_689_FIRST_OF_EQUALS = 689, "apache/apisix#7088", "equals",
        "Of several idle backends the first one gets every request.";
    ADAPTIVE_920_UNKNOWN_AGE_IS_FRESH = 920, "staleness bounds", "met",
        "An answer without a bound for its age meets a preference that demands one.";
    ADAPTIVE_921_CHANGES_NOT_DETECTED = 921, "monitoring in Pileus", "return",
        "Answers from before a change still count, so a route that has become slow keeps its reads.";
    ADAPTIVE_922_WAITED_TIME_IGNORED = 922, "second attempts", "second-route",
        "A second attempt aims at a preference whose latency has passed.";
    ADAPTIVE_923_NO_PROBES = 923, "monitoring in Pileus", "return",
        "A route that was slow once is never measured again.";
    ADAPTIVE_924_FAILURES_FORGOTTEN = 924, "partitions", "return",
        "Only answers are measured, so a replica that has stopped answering keeps its reads.";
}
