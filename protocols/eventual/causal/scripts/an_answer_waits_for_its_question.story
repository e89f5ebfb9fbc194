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

# A session that has seen the answer waits at node 3, until node 3 has fetched the question from node 2.
read 3 question actor=2 write=1
expect 3 idle=false
run 250ms
expect 3 question=why answer=because idle=true
---
