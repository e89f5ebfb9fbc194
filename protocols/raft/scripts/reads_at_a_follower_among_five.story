# A follower and its leader are no quorum of five voters. The others may have a newer leader, so the read waits for them.
(cluster nodes=5)
(campaign 1)
(stabilize)
(crash 3)
(crash 4)
(crash 5)
(read 2 7)
(stabilize)
expect 2 read.7=pending
---
as expected
