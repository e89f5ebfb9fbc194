# Node 3 is cut off with a write of its own. The others write more than their logs hold.
(nodes 3)
(run 1ms)
partition 3
(put 3 own a)
(put 1 k 1)
(put 1 k 2)
(put 1 k 3)
(put 1 k 4)
(put 1 k 5)
(put 1 k 6)
(put 1 k 7)
(put 1 k 8)
(put 1 k 9)
(put 1 k 10)
(run 1s)
expect 1 k=10 copies=0
expect 3 k=none own=a
---
as expected
as expected

# No log has the first writes any more. Node 3 merges a copy, and keeps its own write.
heal
(run 2s)
expect 3 k=10 own=a copies=1 unconfirmed=0
expect 1 k=10 own=a copies=0 unconfirmed=0
---
as expected
as expected
