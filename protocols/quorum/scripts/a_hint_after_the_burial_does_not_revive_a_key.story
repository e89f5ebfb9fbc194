# Replica 3 misses a write, and the coordinator still waits for it. The key is deleted, and the collection of its tombstone begins.
nodes 3 timeout=1s retry=5s
put 1 k old id=1 nodes=123
drop to=3
stabilize
advance 500ms
delete 1 k id=2 w=3
stabilize
collect 1 k id=3 nodes=123
deliver kind=Bury
deliver kind=Buried
---
n1 writes #1 State(b"k", old of 0ns+1@n7773)
n1 → n2 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None }
n1 → n3 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None }
n1 → n3 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None } (dropped)
n2 ← n1 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None }
n2 writes #1 State(b"k", old of 0ns+1@n7773)
n2 → n1 Stored { token: #1, stamp: 0ns+1@n7773 }
n1 ← n2 Stored { token: #1, stamp: 0ns+1@n7773 }
n1 Finished { id: 1, outcome: Applied(0ns+1@n7773) }
n1 writes #2 State(b"k", deleted at 500ms@n7773)
n1 → n2 Store { token: #2, key: b"k", state: deleted at 500ms@n7773, voucher: None }
n1 → n3 Store { token: #2, key: b"k", state: deleted at 500ms@n7773, voucher: None }
n2 ← n1 Store { token: #2, key: b"k", state: deleted at 500ms@n7773, voucher: None }
n2 writes #2 State(b"k", deleted at 500ms@n7773)
n2 → n1 Stored { token: #2, stamp: 500ms@n7773 }
n3 ← n1 Store { token: #2, key: b"k", state: deleted at 500ms@n7773, voucher: None }
n3 writes #1 State(b"k", deleted at 500ms@n7773)
n3 → n1 Stored { token: #2, stamp: 500ms@n7773 }
n1 ← n2 Stored { token: #2, stamp: 500ms@n7773 }
n1 ← n3 Stored { token: #2, stamp: 500ms@n7773 }
n1 Finished { id: 2, outcome: Applied(500ms@n7773) }
n1 writes #3 Floor(500ms@n7773)
n1 → n2 Bury { token: #3, key: b"k", stamp: 500ms@n7773, replica: true }
n1 → n3 Bury { token: #3, key: b"k", stamp: 500ms@n7773, replica: true }
n2 ← n1 Bury { token: #3, key: b"k", stamp: 500ms@n7773, replica: true }
n2 writes #3 Floor(500ms@n7773)
n2 → n1 Buried { token: #3 }
n3 ← n1 Bury { token: #3, key: b"k", stamp: 500ms@n7773, replica: true }
n3 writes #2 Floor(500ms@n7773)
n3 → n1 Buried { token: #3 }
n1 ← n2 Buried { token: #3 }
n1 ← n3 Buried { token: #3 }
n1 → n2 Bury { token: #4, key: b"k", stamp: 500ms@n7773, replica: true }
n1 → n3 Bury { token: #4, key: b"k", stamp: 500ms@n7773, replica: true }

# The old write stops waiting. A hint for it would come after the last burial at node 1, so nothing would replace that hint.
advance 500ms
run 6s
expect 3 k=none
---
n1 HintDropped { owner: NodeId(3), key: b"k" }
n2 ← n1 Bury { token: #4, key: b"k", stamp: 500ms@n7773, replica: true }
n2 → n1 Buried { token: #4 }
n3 ← n1 Bury { token: #4, key: b"k", stamp: 500ms@n7773, replica: true }
n3 → n1 Buried { token: #4 }
n1 ← n2 Buried { token: #4 }
n1 ← n3 Buried { token: #4 }
n1 writes #4 Collected(b"k")
n1 → n2 Forget { key: b"k", stamp: 500ms@n7773 }
n1 → n3 Forget { key: b"k", stamp: 500ms@n7773 }
n1 Finished { id: 3, outcome: Collected }
n2 ← n1 Forget { key: b"k", stamp: 500ms@n7773 }
n2 writes #4 Collected(b"k")
n3 ← n1 Forget { key: b"k", stamp: 500ms@n7773 }
n3 writes #3 Collected(b"k")
as expected
