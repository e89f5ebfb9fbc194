# Node 3 is cut off with an older write. The deletion is not stable, so its tombstone and the log stay.
(nodes 3)
(run 1ms)
partition 3
put 3 k a
(run 1ms)
delete 1 k
(run 700ms)
expect 1 k=deleted unconfirmed=1
---
n3 writes #3 b"\x0b\x02\x01k\x01\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xd3\xef\x96\xc44a\x11\t\0\0\0\x03H\x85\xb7\xd3\0\0\0\0\0\0\0\x01\x01#\x01k\xc0\x84\x82\x8c\xc6\xd1\x01\0\xd3\xef\x96\xc44\0\x12\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xd3\xef\x96\xc44a\0\x01\n\x01\x16\x01\xd3\xef\x96\xc44\x01\x01B\xc0\x84\x82\x8c\xc6\xd1\x01\0\xd3\xef\x96\xc44"
n3 → n1 Causal(Updates n34885b7d3.1 after []) @0 (lost)
n3 → n2 Causal(Updates n34885b7d3.1 after []) @0 (lost)
n3 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n34885b7d3.1]}), lost: [] } }
n1 writes #3 b"\x0b\x02\x01k\x01\x0f\x01\0\x80\x89\xbf\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%\x11\t\0\0\0\x02[\xd1\x03_\0\0\0\0\0\0\0\x01\x01\"\x01k\x80\x89\xbf\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%\0\x11\x0f\x01\0\x80\x89\xbf\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%\0\x01\n\x01\x16\x01\xdf\x86\xc4\xde%\x01\0\0\x80\x89\xbf\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%"
n1 → n2 Causal(Updates n25bd1035f.1 after []) @0
n1 → n3 Causal(Updates n25bd1035f.1 after []) @0 (lost)
n1 Told { id: 1, told: InSession { told: Answer(Done(false)), seen: Dependencies({1: [n25bd1035f.1]}), lost: [] } }
as expected

# The older write loses against the tombstone. Then all replicas free the key.
heal
(run 2s)
expect 1 k=none unconfirmed=0
expect 3 k=none
---
as expected
as expected
