# A follower's clock expires a lease, or the revoke does not have the term of the leader that decided it.
(cluster nodes=3)
(campaign 1)
(stabilize)
(grant 2 5 3)
(propose 2 a lease=5)
(stabilize)
(run 2900ms)
expect 1 wanted="" leases=5 keys=a
---
as expected

# After three seconds of the leader's clock the lease is revoked, and its key deleted.
(run 400ms)
expect 1 wanted="revoke 5 @1" leases="" keys=""
expect 2 wanted="" leases="" keys=""
expect 3 wanted="" leases="" keys=""
---
as expected
as expected
as expected
