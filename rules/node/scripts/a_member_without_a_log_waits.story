# A member has an empty log, as one that opens a keyspace late. It forwards an operation before it has the leader's
# state. The state then has the effects of the operation and no response, so its caller never learns the outcome.
(cluster nodes=3)
(partition 3)
(campaign 1)
(stabilize)
(propose 1 a)
(stabilize)
(compact 1 2)
(heal)
(advance 100ms)
(deliver to=3)
(shelve reply from=3)
propose 3 b
(deliver kind=Forward)
(stabilize)
(compact 1)
(unshelve reply)
(run 1s)
expect 3 answer.1="revision 3" open=0 keys="a b" copies=""
---
as expected
