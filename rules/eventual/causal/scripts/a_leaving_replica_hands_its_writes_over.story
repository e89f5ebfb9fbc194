# Node 1 takes a write that node 2 misses. Then node 1 must leave. The move cannot end while node 2 lacks the write.
nodes 2 owners=12
run 1ms
cut 1 2
put 1 k a
copying 2 12 2 epoch=1
run 150ms
expect 2 k=none finished=no
---
n1 writes #1 b"\n\0\0\0\0\0\0\0\0\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0"
n1 writes #2 b"\x0b\x01\x0c\x01\x03\x01\x01\0"
n1 → n2 Causal(AskKeys from b"") @0
n1 → n2 Causal(Frontier []) @0
n2 writes #1 b"\n\0\0\0\0\0\0\0\0\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0"
n2 writes #2 b"\x0b\x01\x0c\x01\x03\x02\x01\0"
n2 → n1 Causal(AskKeys from b"") @0
n2 → n1 Causal(Frontier []) @0
n2 ← n1 Causal(AskKeys from b"") @0
n2 → n1 Causal(Keys are the same) @0
n2 ← n1 Causal(Frontier []) @0
n2 → n1 Causal(Frontier []) @0
n1 ← n2 Causal(AskKeys from b"") @0
n1 → n2 Causal(Keys are the same) @0
n1 ← n2 Causal(Frontier []) @0
n1 → n2 Causal(Frontier []) @0
n1 ← n2 Causal(Keys are the same) @0
n1 ← n2 Causal(Frontier []) @0
n2 ← n1 Causal(Keys are the same) @0
n2 ← n1 Causal(Frontier []) @0
n1 writes #3 b"\x0b\x02\x01k\x01\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaGa\x11\t\0\0\0\x04yN\x04,\0\0\0\0\0\0\0\x01\x01#\x01k\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaG\0\x12\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaGa\0\x01\n\x01\x16\x01\xac\x88\xb8\xcaG\x01\x01B\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaG"
n1 → n2 Causal(Updates n4794e042c.1 after []) @0 (lost)
n1 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n4794e042c.1]}), lost: [] } }
n2 writes #3 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n2 → n1 Causal(Frontier []) @1
n1 ← n2 Causal(Frontier []) @1
n1 → n2 Layout(Layout { epoch: 0, current: 2 of [n1 n2], phase: Settled }) @0 (lost)
n1 → n2 Causal(Frontier [n4794e042c.1]) @0 (lost)
n2 → n1 Causal(Frontier []) @1
n1 ← n2 Causal(Frontier []) @1
n1 → n2 Layout(Layout { epoch: 0, current: 2 of [n1 n2], phase: Settled }) @0 (lost)
as expected

# Node 1 is sealed, and node 2 fetches the write. Node 1 answers nobody in the next epoch.
heal
run 350ms
expect 2 k=a finished=1
cleaning 1 2 epoch=2
stabilize
expect 1 serves=false
---
n1 → n2 Causal(Frontier [n4794e042c.1]) @0
n2 ← n1 Causal(Frontier [n4794e042c.1]) @0
n2 → n1 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n1 ← n2 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n1 writes #4 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n1 → n2 Causal(Frontier [n4794e042c.1]) @1
n2 ← n1 Causal(Frontier [n4794e042c.1]) @1
n2 → n1 Causal(Frontier []) @1
n1 ← n2 Causal(Frontier []) @1
n1 writes #5 b"\x0b\x01\x0c\x01\x04\x01\x01\x01\x01"
n2 → n1 Causal(Frontier []) @1
n1 ← n2 Causal(Frontier []) @1
n1 → n2 Causal(Frontier [n4794e042c.1] sealed) @1
n2 ← n1 Causal(Frontier [n4794e042c.1] sealed) @1
n1 → n2 Causal(Frontier [n4794e042c.1] sealed) @1
n2 ← n1 Causal(Frontier [n4794e042c.1] sealed) @1
n2 → n1 Causal(Frontier []) @1
n1 ← n2 Causal(Frontier []) @1
n2 → n1 Causal(Frontier []) @1
n2 → n1 Causal(Fetch after []) @1
n1 ← n2 Causal(Frontier []) @1
n1 → n2 Causal(Frontier [n4794e042c.1] sealed) @1
n1 ← n2 Causal(Fetch after []) @1
n1 → n2 Causal(Updates n4794e042c.1 after []) @1
n2 ← n1 Causal(Frontier [n4794e042c.1] sealed) @1
n2 ← n1 Causal(Updates n4794e042c.1 after []) @1
n2 writes #4 b"\x0b\x02\x01k\x01\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaGa\x11\t\0\0\0\x04yN\x04,\0\0\0\0\0\0\0\x01\x01#\x01k\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaG\0\x12\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaGa\0\x01\n\x01\x16\x01\xac\x88\xb8\xcaG\x01\x01B\xc0\x84\x82\x8c\xc6\xd1\x01\0\xac\x88\xb8\xcaG"
n2 → n1 Causal(Frontier [n4794e042c.1]) @1
n2 Replicated { writes: 1, lag: 300ms }
n1 ← n2 Causal(Frontier [n4794e042c.1]) @1
n1 writes #6 b"\x0b\x11\t\0\0\0\x04yN\x04,\0\0\0\0\0\0\0\x01\0\x01\x0b\x01\x08\x01\xac\x88\xb8\xcaG\x01\0"
n1 → n2 Causal(Frontier [n4794e042c.1] sealed) @1
n2 ← n1 Causal(Frontier [n4794e042c.1] sealed) @1
n2 → n1 Causal(Frontier [n4794e042c.1]) @1
n1 ← n2 Causal(Frontier [n4794e042c.1]) @1
n2 → n1 Causal(Frontier [n4794e042c.1]) @1
n1 ← n2 Causal(Frontier [n4794e042c.1]) @1
n1 → n2 Causal(Frontier [n4794e042c.1] sealed) @1
n2 ← n1 Causal(Frontier [n4794e042c.1] sealed) @1
n1 → n2 Causal(Frontier [n4794e042c.1] sealed) @1
n2 ← n1 Causal(Frontier [n4794e042c.1] sealed) @1
n2 → n1 Causal(Frontier [n4794e042c.1]) @1
n1 ← n2 Causal(Frontier [n4794e042c.1]) @1
n2 writes #5 b"\x0b\x11\t\0\0\0\x04yN\x04,\0\0\0\0\0\0\0\x01\0\x01\x0b\x01\x08\x01\xac\x88\xb8\xcaG\x01\0"
n2 → n1 Causal(Frontier [n4794e042c.1]) @1
n1 ← n2 Causal(Frontier [n4794e042c.1]) @1
n1 → n2 Causal(Frontier [n4794e042c.1] sealed) @1
n2 ← n1 Causal(Frontier [n4794e042c.1] sealed) @1
as expected
n1 writes #7 b"\n\0\0\0\0\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\x02"
as expected
