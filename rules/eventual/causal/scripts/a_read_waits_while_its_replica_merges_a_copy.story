# Node 3 is cut off, and the others write more than their logs hold.
(nodes 3)
(run 1ms)
partition 3
(put 1 k 1)
(put 1 k 2)
(put 1 k 3)
(put 1 k 4)
(put 1 k 5)
(put 1 k 6)
(put 1 k 7)
(put 1 k 8)
(put 1 k 9)
(put 1 k 10)
(run 1s)
---
ok

# Node 3 has copied the keys, and its slow disk delays the merge. A part of a state must not be seen, so a read waits.
journal 3 hold
heal
(run 2s)
read 3 k
expect 3 serves=false idle=false
(journal 3 release)
expect 3 k=10 serves=true idle=true
---
n3 → n2 Ask(Question { id: 2932964290969302850, key: b"k", ask: InSession { ask: Read { answers: 4294967295 }, demanded: Dependencies({}), wait: 1s } }) @0
as expected
as expected
