# A session has written at node 1, whose random actor id is 19215025196 and which is cut off. Its next write at node 2 waits for a second, and is not applied.
(nodes 2 owners=12)
(run 1ms)
partition 1
put 1 k a
put 2 l b actor=19215025196 write=1
expect 2 l=none idle=false
(run 1100ms)
expect 2 l=none idle=true
---
n1 writes #3 b"\x0b\x02\x01k\x01\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaGa\x11\t\0\0\0\x04yN\x04,\0\0\0\0\0\0\0\x01\x01#\x01k\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaG\0\x12\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaGa\0\x01\n\x01\x16\x01\xac\x88\xb8\xcaG\x01\x01B\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaG"
n1 → n2 Causal(Updates n4794e042c.1 after []) @0 (lost)
n1 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n4794e042c.1]}), lost: [] } }
as expected
as expected

# Node 1 is removed with its disk. No replica has the write, so the session goes on without it.
settled 2 2 epoch=3
put 2 l b actor=19215025196 write=1
expect 2 k=none l=b
---
n2 writes #3 b"\n\0\0\0\0\0\0\0\x03\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\0"
n2 writes #4 b"\x0b\x02\x01l\x01\x10\x01\x01\xc0\xda\xc4\x98\xca\xd1\x01\0\x9e\xc1\xa1\xe2bb\x11\t\0\0\0\x06,H`\x9e\0\0\0\0\0\0\0\x01\x01#\x01l\xc0\xda\xc4\x98\xca\xd1\x01\0\x9e\xc1\xa1\xe2b\0\x12\x10\x01\x01\xc0\xda\xc4\x98\xca\xd1\x01\0\x9e\xc1\xa1\xe2bb\0\x01\n\x01\x16\x01\x9e\xc1\xa1\xe2b\x01\x01B\xc0\xda\xc4\x98\xca\xd1\x01\0\x9e\xc1\xa1\xe2b"
n2 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n0.3 n62c48609e.1]}), lost: [n4794e042c.1] } }
as expected
