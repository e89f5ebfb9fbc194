# A member takes the answer to a read of its former process for the answer to a new read, and misses a write that was
# acknowledged before it.
(cluster nodes=3)
(campaign 1)
(stabilize)
read 2 7
(deliver kind=ReadIndex)
(deliver kind=Heartbeat)
(deliver kind=HeartbeatReply)
shelve late kind=ReadIndexReply
---
n2 → n1 ReadIndex term=1 token=4413020019815910594
1 letters wait in late

(crash 2)
(restart 2)
(propose 1 a)
(stabilize)
(run 200ms)
expect 1 answered=1
expect 2 term=1 leader=1
read 2 8
drop kind=ReadIndex
unshelve late
deliver
expect 2 read.8=pending
---
as expected
as expected
n2 → n1 ReadIndex term=1 token=8394101121667869237
n2 → n1 ReadIndex term=1 token=8394101121667869237 (dropped)
n2 ← n1 ReadIndexReply term=1 token=4413020019815910594 index=1
as expected

# The member asks again, and then sees the write.
(run 2s)
expect 2 read.8=2
---
as expected
