# Node 1 is cut off and misses its removal. A session of epoch 2 names no write that all new replicas have, so node 1 must not answer it.
nodes 2 owners=12
run 1ms
partition 1
cleaning 2 2 epoch=2
put 2 k a
read 1 k actor=0 write=2
expect 1 idle=false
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
n2 writes #3 b"\n\0\0\0\0\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\x02"
n2 writes #4 b"\x0b\x02\x01k\x01\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\x9e\xc1\xa1\xe2ba\x11\t\0\0\0\x06,H`\x9e\0\0\0\0\0\0\0\x01\x01#\x01k\xc0\x84\x82\x8c\xc6\xd1\x01\0\x9e\xc1\xa1\xe2b\0\x12\x10\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\x9e\xc1\xa1\xe2ba\0\x01\n\x01\x16\x01\x9e\xc1\xa1\xe2b\x01\x01B\xc0\x84\x82\x8c\xc6\xd1\x01\0\x9e\xc1\xa1\xe2b"
n2 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n0.2 n62c48609e.1]}), lost: [] } }
as expected
