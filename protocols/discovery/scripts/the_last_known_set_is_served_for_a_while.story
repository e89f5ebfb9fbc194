# Three instances run on node 2, and one on node 3.
nodes 3
(run 1s)
register 2 a
register 2 b
register 2 c
register 3 d
(run 2s)
expect 1 served="a,b,c,d" protected=0
---
n2 → n1 Propose((118729216780230656, Txn { compares: [Compare { range: KeyRange { key: b"/quorate/services/n2/checks/a", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/instances/a", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/node", end: b"" }, result: Equal, target: Mod(3) }], success: [Put(Put { key: b"/quorate/services/n2/checks/a", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"a\",\"name\":\"\",\"instance\":\"a\",\"status\":\"critical\",\"detected\":false,\"output\":\"\",\"notes\":\"\",\"monitored\":true,\"definition\":{\"probe\":{\"tcp\":{\"address\":\"process:1\",\"tls\":null}},\"interval_ms\":0,\"timeout_ms\":0,\"successes_before_passing\":0,\"failures_before_warning\":0,\"failures_before_critical\":0,\"deregister_after_ms\":0},\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false }), Put(Put { key: b"/quorate/services/n2/instances/a", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"a\",\"service\":\"web\",\"tags\":[],\"address\":\"\",\"port\":0,\"meta\":{},\"weights\":{\"passing\":1,\"warning\":1},\"tagged_addresses\":{},\"checks\":[\"a\"],\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false })], failure: [] }))
n2 → n1 Propose((14200749544303429946, Txn { compares: [Compare { range: KeyRange { key: b"/quorate/services/n2/checks/b", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/instances/b", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/node", end: b"" }, result: Equal, target: Mod(3) }], success: [Put(Put { key: b"/quorate/services/n2/checks/b", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"b\",\"name\":\"\",\"instance\":\"b\",\"status\":\"critical\",\"detected\":false,\"output\":\"\",\"notes\":\"\",\"monitored\":true,\"definition\":{\"probe\":{\"tcp\":{\"address\":\"process:1\",\"tls\":null}},\"interval_ms\":0,\"timeout_ms\":0,\"successes_before_passing\":0,\"failures_before_warning\":0,\"failures_before_critical\":0,\"deregister_after_ms\":0},\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false }), Put(Put { key: b"/quorate/services/n2/instances/b", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"b\",\"service\":\"web\",\"tags\":[],\"address\":\"\",\"port\":0,\"meta\":{},\"weights\":{\"passing\":1,\"warning\":1},\"tagged_addresses\":{},\"checks\":[\"b\"],\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false })], failure: [] }))
n2 → n1 Propose((5101977361527311075, Txn { compares: [Compare { range: KeyRange { key: b"/quorate/services/n2/checks/c", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/instances/c", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n2/node", end: b"" }, result: Equal, target: Mod(3) }], success: [Put(Put { key: b"/quorate/services/n2/checks/c", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"c\",\"name\":\"\",\"instance\":\"c\",\"status\":\"critical\",\"detected\":false,\"output\":\"\",\"notes\":\"\",\"monitored\":true,\"definition\":{\"probe\":{\"tcp\":{\"address\":\"process:1\",\"tls\":null}},\"interval_ms\":0,\"timeout_ms\":0,\"successes_before_passing\":0,\"failures_before_warning\":0,\"failures_before_critical\":0,\"deregister_after_ms\":0},\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false }), Put(Put { key: b"/quorate/services/n2/instances/c", value: b"{\"format\":1,\"record\":{\"node\":\"n2\",\"id\":\"c\",\"service\":\"web\",\"tags\":[],\"address\":\"\",\"port\":0,\"meta\":{},\"weights\":{\"passing\":1,\"warning\":1},\"tagged_addresses\":{},\"checks\":[\"c\"],\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false })], failure: [] }))
n3 → n1 Propose((4412151817487775528, Txn { compares: [Compare { range: KeyRange { key: b"/quorate/services/n3/checks/d", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n3/instances/d", end: b"" }, result: Equal, target: Mod(0) }, Compare { range: KeyRange { key: b"/quorate/services/n3/node", end: b"" }, result: Equal, target: Mod(4) }], success: [Put(Put { key: b"/quorate/services/n3/checks/d", value: b"{\"format\":1,\"record\":{\"node\":\"n3\",\"id\":\"d\",\"name\":\"\",\"instance\":\"d\",\"status\":\"critical\",\"detected\":false,\"output\":\"\",\"notes\":\"\",\"monitored\":true,\"definition\":{\"probe\":{\"tcp\":{\"address\":\"process:1\",\"tls\":null}},\"interval_ms\":0,\"timeout_ms\":0,\"successes_before_passing\":0,\"failures_before_warning\":0,\"failures_before_critical\":0,\"deregister_after_ms\":0},\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false }), Put(Put { key: b"/quorate/services/n3/instances/d", value: b"{\"format\":1,\"record\":{\"node\":\"n3\",\"id\":\"d\",\"service\":\"web\",\"tags\":[],\"address\":\"\",\"port\":0,\"meta\":{},\"weights\":{\"passing\":1,\"warning\":1},\"tagged_addresses\":{},\"checks\":[\"d\"],\"extra\":{}}}", lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false })], failure: [] }))
as expected

# Node 2 fails. Nobody knows whether its instances run, so they are still served.
crash 2
(run 2s)
expect 1 served="a,b,c,d" protected=3
---
n2 crashed
as expected

# The protection ends. The last instance is not protected when it is killed.
(run 3s)
expect 1 served=d protected=0
kill 3 d
(run 2s)
expect 1 served=none
---
as expected
n3 Killed("d")
as expected
