# Node 2 checks the instances a and b once a minute.
nodes 3
(run 1s)
register 2 a interval=60s
(run 2s)
register 2 b interval=60s
(run 2s)
expect 3 served="a,b"
---
n2 → n1 Propose((118729216780230656, Txn { compares: [Compare { range: KeyRange { key: b"/quorate/services/n2/checks/a", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/instances/a", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/node", end: b"" }, result: Equal, target: Mod(3) }], success: [Put(Put { key: b"/quorate/services/n2/checks/a", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"a\",\"name\":\"\",\"instance\":\"a\",\"status\":\"critical\",\"detected\":false,\"output\":\"\",\"notes\":\"\",\"monitored\":true,\"definition\":{\"probe\":{\"tcp\":{\"address\":\"process:1\",\"tls\":null}},\"interval_ms\":60000,\"timeout_ms\":0,\"successes_before_passing\":0,\"failures_before_warning\":0,\"failures_before_critical\":0,\"deregister_after_ms\":0},\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false }), Put(Put { key: b"/quorate/services/n2/instances/a", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"a\",\"service\":\"web\",\"tags\":[],\"address\":\"\",\"port\":0,\"meta\":{},\"weights\":{\"passing\":1,\"warning\":1},\"tagged_addresses\":{},\"checks\":[\"a\"],\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false })], failure: [] }))
n2 → n1 Propose((16625826998309469650, Txn { compares: [Compare { range: KeyRange { key: b"/quorate/services/n2/checks/b", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/instances/b", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/node", end: b"" }, result: Equal, target: Mod(3) }], success: [Put(Put { key: b"/quorate/services/n2/checks/b", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"b\",\"name\":\"\",\"instance\":\"b\",\"status\":\"critical\",\"detected\":false,\"output\":\"\",\"notes\":\"\",\"monitored\":true,\"definition\":{\"probe\":{\"tcp\":{\"address\":\"process:1\",\"tls\":null}},\"interval_ms\":60000,\"timeout_ms\":0,\"successes_before_passing\":0,\"failures_before_warning\":0,\"failures_before_critical\":0,\"deregister_after_ms\":0},\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false }), Put(Put { key: b"/quorate/services/n2/instances/b", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"b\",\"service\":\"web\",\"tags\":[],\"address\":\"\",\"port\":0,\"meta\":{},\"weights\":{\"passing\":1,\"warning\":1},\"tagged_addresses\":{},\"checks\":[\"b\"],\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false })], failure: [] }))
as expected

# Node 2 is cut off, and the leader marks it as down. Meanwhile b is killed.
partition 2
(run 2s)
kill 2 b
expect 3 served=none
---
n2 Killed("b")
as expected

# The last results of node 2 say that both are healthy. It probes again before it marks itself as up.
heal
(run 3s)
expect 3 served=a
---
as expected
