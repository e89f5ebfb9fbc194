# Contract item 59: nobody could renew leases during the election, and the new leader expires one early.
(cluster nodes=3)
(campaign 1)
(stabilize)
(grant 2 5 10)
(stabilize)
(run 9s)
(ask 2 1 remaining 5)
(stabilize)
expect 2 told.1=1
---
as expected

# The lease gets its full time, from the start of the new leader's clock.
(crash 1)
(run 2500ms)
(ask 2 2 remaining 5)
(stabilize)
expect 2 told.2=10 leases=5
---
as expected

(run 9s)
expect 2 leases=5
(run 4s)
expect 2 leases=""
---
as expected
as expected
