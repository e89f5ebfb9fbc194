# Node 2 learns that node 1 has a write, but never gets it.
(nodes 2 owners=12)
(run 1s)
(put 1 k a)
drop
(advance 100ms)
deliver from=1
(drop)
---
n1 → n2 Causal(Updates n4794e042c.1 after []) @0 (dropped)
n2 ← n1 Causal(Frontier [n4794e042c.1]) @0
n2 → n1 Causal(Frontier []) @0

# Node 1 starts from an older copy of its disk. No replica has the write, so a session that depends on it goes on.
crash 1
journal 1 keep 2
(restart 1)
(run 3s)
put 2 l b actor=19215025196 write=1
(run 500ms)
expect 2 k=none l=b idle=true
---
n1 crashed
as expected
