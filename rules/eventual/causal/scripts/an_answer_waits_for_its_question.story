# Node 3 misses the question of node 1. Node 2 reads it and writes the answer, which node 3 holds back.
nodes 3
run 1ms
cut 1 3
put 1 question why
stabilize
put 2 answer because
stabilize
expect 3 question=none answer=none
---
n1 writes #1 b"\n\0\0\0\0\0\0\0\0\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0"
n1 writes #2 b"\x0b\x01\x0c\x01\x03\x01\x01\0"
n1 → n2 Causal(AskKeys from b"") @0
n1 → n3 Causal(AskKeys from b"") @0
n1 → n2 Causal(Frontier []) @0
n1 → n3 Causal(Frontier []) @0
n2 writes #1 b"\n\0\0\0\0\0\0\0\0\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0"
n2 writes #2 b"\x0b\x01\x0c\x01\x03\x02\x01\0"
n2 → n1 Causal(AskKeys from b"") @0
n2 → n3 Causal(AskKeys from b"") @0
n2 → n1 Causal(Frontier []) @0
n2 → n3 Causal(Frontier []) @0
n3 writes #1 b"\n\0\0\0\0\0\0\0\0\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0"
n3 writes #2 b"\x0b\x01\x0c\x01\x03\x03\x01\0"
n3 → n1 Causal(AskKeys from b"") @0
n3 → n2 Causal(AskKeys from b"") @0
n3 → n1 Causal(Frontier []) @0
n3 → n2 Causal(Frontier []) @0
n2 ← n1 Causal(AskKeys from b"") @0
n2 → n1 Causal(Keys are the same) @0
n3 ← n1 Causal(AskKeys from b"") @0
n3 → n1 Causal(Keys are the same) @0
n2 ← n1 Causal(Frontier []) @0
n2 → n1 Causal(Frontier []) @0
n3 ← n1 Causal(Frontier []) @0
n3 → n1 Causal(Frontier []) @0
n1 ← n2 Causal(AskKeys from b"") @0
n1 → n2 Causal(Keys are the same) @0
n3 ← n2 Causal(AskKeys from b"") @0
n3 → n2 Causal(Keys are the same) @0
n1 ← n2 Causal(Frontier []) @0
n1 → n2 Causal(Frontier []) @0
n3 ← n2 Causal(Frontier []) @0
n3 → n2 Causal(Frontier []) @0
n1 ← n3 Causal(AskKeys from b"") @0
n1 → n3 Causal(Keys are the same) @0
n2 ← n3 Causal(AskKeys from b"") @0
n2 → n3 Causal(Keys are the same) @0
n1 ← n3 Causal(Frontier []) @0
n1 → n3 Causal(Frontier []) @0
n2 ← n3 Causal(Frontier []) @0
n2 → n3 Causal(Frontier []) @0
n1 ← n2 Causal(Keys are the same) @0
n1 ← n3 Causal(Keys are the same) @0
n1 ← n2 Causal(Frontier []) @0
n1 ← n3 Causal(Frontier []) @0
n2 ← n1 Causal(Keys are the same) @0
n2 ← n3 Causal(Keys are the same) @0
n2 ← n1 Causal(Frontier []) @0
n2 ← n3 Causal(Frontier []) @0
n3 ← n1 Causal(Keys are the same) @0
n3 ← n2 Causal(Keys are the same) @0
n3 ← n1 Causal(Frontier []) @0
n3 ← n2 Causal(Frontier []) @0
n1 writes #3 b"\x0b\t\x01question\x01\x12\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%why\x11\t\0\0\0\x02[\xd1\x03_\0\0\0\0\0\0\0\x01\x01,\x08question\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%\0\x14\x12\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%why\0\x01\n\x01\x16\x01\xdf\x86\xc4\xde%\x01\x01K\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%"
n1 → n2 Causal(Updates n25bd1035f.1 after []) @0
n1 → n3 Causal(Updates n25bd1035f.1 after []) @0 (lost)
n1 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n25bd1035f.1]}), lost: [] } }
n2 ← n1 Causal(Updates n25bd1035f.1 after []) @0
n2 writes #3 b"\x0b\t\x01question\x01\x12\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%why\x11\t\0\0\0\x02[\xd1\x03_\0\0\0\0\0\0\0\x01\x01,\x08question\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%\0\x14\x12\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%why\0\x01\n\x01\x16\x01\xdf\x86\xc4\xde%\x01\x01K\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%"
n2 Replicated { writes: 1, lag: 0ns }
n2 writes #4 b"\x0b\x07\x01answer\x01\x16\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97Ebecause\x11\t\0\0\0\x04R\xeeVl\0\0\0\0\0\0\0\x01\x014\x06answer\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97E\x01\xdf\x86\xc4\xde%\x01\x18\x16\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97Ebecause\0\x01\r\x01\n\x01\xdf\x86\xc4\xde%\x01\0\0\0\x01\n\x01\x1d\x02\xdf\x86\xc4\xde%\x01\xec\xac\xb9\x97E\x01\x02\x98\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97E"
n2 → n1 Causal(Updates n452ee566c.1 after [n25bd1035f.1]) @0
n2 → n3 Causal(Updates n452ee566c.1 after [n25bd1035f.1]) @0
n2 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n452ee566c.1]}), lost: [] } }
n1 ← n2 Causal(Updates n452ee566c.1 after [n25bd1035f.1]) @0
n1 writes #4 b"\x0b\x07\x01answer\x01\x16\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97Ebecause\x11\t\0\0\0\x04R\xeeVl\0\0\0\0\0\0\0\x01\x014\x06answer\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97E\x01\xdf\x86\xc4\xde%\x01\x18\x16\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97Ebecause\0\x01\r\x01\n\x01\xdf\x86\xc4\xde%\x01\0\0\0\x01\n\x01\x1d\x02\xdf\x86\xc4\xde%\x01\xec\xac\xb9\x97E\x01\x02\x98\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97E"
n1 Replicated { writes: 1, lag: 0ns }
n3 ← n2 Causal(Updates n452ee566c.1 after [n25bd1035f.1]) @0
as expected

# A session that has seen the answer waits at node 3, until node 3 has fetched the question from node 2. Node 2 has the random actor id 18571220588.
read 3 question actor=18571220588 write=1
expect 3 idle=false
run 250ms
expect 3 question=why answer=because idle=true
---
as expected
n1 → n2 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n1 → n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0 (lost)
n2 → n1 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n2 → n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n3 → n1 Causal(Frontier []) @0
n3 → n2 Causal(Frontier []) @0
n2 ← n1 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n2 → n1 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n1 ← n2 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n1 → n2 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n3 ← n2 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n3 → n2 Causal(Fetch after []) @0
n3 → n2 Causal(Frontier []) @0
n1 ← n3 Causal(Frontier []) @0
n1 → n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0 (lost)
n2 ← n3 Causal(Frontier []) @0
n2 → n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n1 ← n2 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n2 ← n1 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n2 ← n3 Causal(Fetch after []) @0
n2 → n3 Causal(Updates n25bd1035f.1 after [] n452ee566c.1 after [n25bd1035f.1]) @0
n2 ← n3 Causal(Frontier []) @0
n3 ← n2 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n3 ← n2 Causal(Updates n25bd1035f.1 after [] n452ee566c.1 after [n25bd1035f.1]) @0
n3 writes #3 b"\x0b\t\x01question\x01\x12\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%why\x11\t\0\0\0\x02[\xd1\x03_\0\0\0\0\0\0\0\x01\x01,\x08question\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%\0\x14\x12\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%why\0\x01\n\x01\x16\x01\xdf\x86\xc4\xde%\x01\x01K\xc0\x84\x82\x8c\xc6\xd1\x01\0\xdf\x86\xc4\xde%"
n3 writes #4 b"\x0b\x07\x01answer\x01\x16\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97Ebecause\x11\t\0\0\0\x04R\xeeVl\0\0\0\0\0\0\0\x01\x014\x06answer\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97E\x01\xdf\x86\xc4\xde%\x01\x18\x16\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97Ebecause\0\x01\r\x01\n\x01\xdf\x86\xc4\xde%\x01\0\0\0\x01\n\x01\x1d\x02\xdf\x86\xc4\xde%\x01\xec\xac\xb9\x97E\x01\x02\x98\x01\xc0\x84\x82\x8c\xc6\xd1\x01\x01\xec\xac\xb9\x97E"
n3 → n2 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n3 Replicated { writes: 2, lag: 99ms }
n3 Told { id: 1, told: InSession { told: State(Some(b"why" of 7200.001s@n25bd1035f)), seen: Dependencies({1: [n452ee566c.1]}), lost: [] } }
n2 ← n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n1 → n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0 (lost)
n2 writes #5 b"\x0b\x11\t\0\0\0\x02[\xd1\x03_\0\0\0\0\0\0\0\x01\0\x11\t\0\0\0\x04R\xeeVl\0\0\0\0\0\0\0\x01\0\x01\x0b\x01\x0e\x02\xdf\x86\xc4\xde%\x01\xec\xac\xb9\x97E\x01\0"
n3 → n1 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n1 ← n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0
n1 → n3 Causal(Frontier [n25bd1035f.1 n452ee566c.1]) @0 (lost)
as expected
