# A client repeats a write with its operation id, also after a restart. The write is applied once.
put a 1 client=7 seq=100
put a 2
sync
crash
put a 1 client=7 seq=100 now=110
expect answer="revision 2" value.a=2 rev=3
---
revision 2
revision 3
synced up to entry 2
open at entry 2 of 2
revision 2
as expected

# The id names one request. After the client's next write, a late attempt changes nothing.
put a 9 client=7 seq=100
expect answer="refused at revision 3: OperationReused"
put b 1 client=7 seq=101
put a 1 client=7 seq=100
expect answer="refused at revision 4: OperationForgotten" value.a=2
---
refused at revision 3: OperationReused
as expected
revision 4
refused at revision 4: OperationForgotten
as expected

# A condition that did not hold stays refused, and a repeat shows the keys as the first attempt saw them.
txn "value a = 3" then "put c 1" else "get a" client=8 seq=102
put a 3
txn "value a = 3" then "put c 1" else "get a" client=8 seq=102
expect answer="revision 4, else [[a=2 (mod 3, create 2, version 2)] count 1]" value.c=none
---
revision 4, else [[a=2 (mod 3, create 2, version 2)] count 1]
revision 5
revision 4, else [[a=2 (mod 3, create 2, version 2)] count 1]
as expected

# The records expire. A member whose clock is behind must not apply the write again.
put d 1 client=9 seq=200
put b 1 client=7 seq=101 now=105
expect answer="refused at revision 6: OperationForgotten" version.b=1
---
revision 6
refused at revision 6: OperationForgotten
as expected

# Users do not share ids, and a repeat needs the rights of the write.
auth user root
auth grant root root
auth user u
auth role r
auth grant u r
auth allow r readwrite e
auth on
put e 1 client=5 seq=201 as=root
put e 1 client=5 seq=201 as=u
expect version.e=2
auth disallow r e as=root
put e 1 client=5 seq=201 as=u
expect answer="refused at revision 8: Auth(PermissionDenied)"
---
revision 6
revision 6
revision 6
revision 6
revision 6
revision 6
revision 6
revision 7
revision 8
as expected
revision 8
refused at revision 8: Auth(PermissionDenied)
as expected
