# The same with a proof. While node 3 is down it cannot say that it has nothing older, so the tombstone stays. When it is back, it replaces the old version by
# the tombstone, and only then do all of them forget it.
nodes 4 timeout=1s
put 1 k old id=1 w=3
stabilize
crash 3
delete 1 k id=2
stabilize
collect 1 k id=3
stabilize
(run 2s)
expect 1 k=deleted
expect 2 k=deleted
---
n1 writes #1 State(b"k", old of 0ns+1@n7773)
n1 → n2 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None }
n1 → n3 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None }
n2 ← n1 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None }
n2 writes #1 State(b"k", old of 0ns+1@n7773)
n2 → n1 Stored { token: #1, stamp: 0ns+1@n7773 }
n3 ← n1 Store { token: #1, key: b"k", state: old of 0ns+1@n7773, voucher: None }
n3 writes #1 State(b"k", old of 0ns+1@n7773)
n3 → n1 Stored { token: #1, stamp: 0ns+1@n7773 }
n1 ← n2 Stored { token: #1, stamp: 0ns+1@n7773 }
n1 ← n3 Stored { token: #1, stamp: 0ns+1@n7773 }
n1 Finished { id: 1, outcome: Applied(0ns+1@n7773) }
n3 crashed
n1 writes #2 State(b"k", deleted at 0ns+2@n7773)
n1 → n2 Store { token: #2, key: b"k", state: deleted at 0ns+2@n7773, voucher: None }
n1 → n3 Store { token: #2, key: b"k", state: deleted at 0ns+2@n7773, voucher: None }
n2 ← n1 Store { token: #2, key: b"k", state: deleted at 0ns+2@n7773, voucher: None }
n2 writes #2 State(b"k", deleted at 0ns+2@n7773)
n2 → n1 Stored { token: #2, stamp: 0ns+2@n7773 }
n3 ← n1 Store { token: #2, key: b"k", state: deleted at 0ns+2@n7773, voucher: None } (lost)
n1 ← n2 Stored { token: #2, stamp: 0ns+2@n7773 }
n1 Finished { id: 2, outcome: Applied(0ns+2@n7773) }
n1 writes #3 Floor(0ns+2@n7773)
n1 → n2 Bury { token: #3, key: b"k", stamp: 0ns+2@n7773, replica: true }
n1 → n3 Bury { token: #3, key: b"k", stamp: 0ns+2@n7773, replica: true }
n1 → n4 Bury { token: #3, key: b"k", stamp: 0ns+2@n7773, replica: false }
n2 ← n1 Bury { token: #3, key: b"k", stamp: 0ns+2@n7773, replica: true }
n2 writes #3 Floor(0ns+2@n7773)
n2 → n1 Buried { token: #3 }
n3 ← n1 Bury { token: #3, key: b"k", stamp: 0ns+2@n7773, replica: true } (lost)
n4 ← n1 Bury { token: #3, key: b"k", stamp: 0ns+2@n7773, replica: false }
n4 writes #1 Floor(0ns+2@n7773)
n4 → n1 Buried { token: #3 }
n1 ← n2 Buried { token: #3 }
n1 ← n4 Buried { token: #3 }
as expected
as expected

restart 3
expect 3 k=old
collect 1 k id=4
stabilize
expect 1 k=none
expect 2 k=none
expect 3 k=none
---
n3 restarted
as expected
n1 → n2 Bury { token: #4, key: b"k", stamp: 0ns+2@n7773, replica: true }
n1 → n3 Bury { token: #4, key: b"k", stamp: 0ns+2@n7773, replica: true }
n1 → n4 Bury { token: #4, key: b"k", stamp: 0ns+2@n7773, replica: false }
n2 ← n1 Bury { token: #4, key: b"k", stamp: 0ns+2@n7773, replica: true }
n2 → n1 Buried { token: #4 }
n3 ← n1 Bury { token: #4, key: b"k", stamp: 0ns+2@n7773, replica: true }
n3 writes #1 State(b"k", deleted at 0ns+2@n7773)
n3 writes #2 Floor(0ns+2@n7773)
n3 → n1 Buried { token: #4 }
n4 ← n1 Bury { token: #4, key: b"k", stamp: 0ns+2@n7773, replica: false }
n4 → n1 Buried { token: #4 }
n1 ← n2 Buried { token: #4 }
n1 ← n3 Buried { token: #4 }
n1 ← n4 Buried { token: #4 }
n1 → n2 Bury { token: #5, key: b"k", stamp: 0ns+2@n7773, replica: true }
n1 → n3 Bury { token: #5, key: b"k", stamp: 0ns+2@n7773, replica: true }
n1 → n4 Bury { token: #5, key: b"k", stamp: 0ns+2@n7773, replica: false }
n2 ← n1 Bury { token: #5, key: b"k", stamp: 0ns+2@n7773, replica: true }
n2 → n1 Buried { token: #5 }
n3 ← n1 Bury { token: #5, key: b"k", stamp: 0ns+2@n7773, replica: true }
n3 → n1 Buried { token: #5 }
n4 ← n1 Bury { token: #5, key: b"k", stamp: 0ns+2@n7773, replica: false }
n4 → n1 Buried { token: #5 }
n1 ← n2 Buried { token: #5 }
n1 ← n3 Buried { token: #5 }
n1 ← n4 Buried { token: #5 }
n1 writes #4 Collected(b"k")
n1 → n2 Forget { key: b"k", stamp: 0ns+2@n7773 }
n1 → n3 Forget { key: b"k", stamp: 0ns+2@n7773 }
n1 Finished { id: 4, outcome: Collected }
n2 ← n1 Forget { key: b"k", stamp: 0ns+2@n7773 }
n2 writes #4 Collected(b"k")
n3 ← n1 Forget { key: b"k", stamp: 0ns+2@n7773 }
n3 writes #3 Collected(b"k")
as expected
as expected
as expected

compare 1 3
compare 2 3
(run 100ms)
read 1 k r=3 id=5
stabilize
expect 1 k=none
---
n1 → n3 Compare { token: #7, range: KeyRange { start: b"", end: None }, hash: 0 }
n2 → n3 Compare { token: #2, range: KeyRange { start: b"", end: None }, hash: 0 }
n1 → n2 Fetch { token: #9, key: b"k" }
n1 → n3 Fetch { token: #9, key: b"k" }
n2 ← n1 Fetch { token: #9, key: b"k" }
n2 → n1 Fetched { token: #9, state: None }
n3 ← n1 Fetch { token: #9, key: b"k" }
n3 → n1 Fetched { token: #9, state: None }
n1 ← n2 Fetched { token: #9, state: None }
n1 ← n3 Fetched { token: #9, state: None }
n1 Finished { id: 5, outcome: Found { state: None, settled: true } }
as expected
