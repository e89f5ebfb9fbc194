# A read is lost together with its leader, or is answered without a quorum.
(cluster nodes=3)
(campaign 1)
(stabilize)
partition 1
read 2 7
(run 4s)
expect 2 read.7=2 term=2
---
n2 → n1 ReadIndex term=1 token=4413020019815910594 (lost)
as expected

# Member 2 is isolated: its read fails after seven seconds, not earlier, and gets no answer.
(partition 2)
read 2 8
(run 6s)
expect 2 read.8=pending
(run 2s)
expect 2 read.8=dropped
---
n2 → n3 ReadIndex term=2 token=4413020019815910599 (lost)
as expected
as expected
