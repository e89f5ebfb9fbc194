# Node 1 owns all keys, and node 2 shall take them. Node 2 learns the new layout from node 1.
nodes 2 owners=1
put 1 k a
copying 1 1 2 epoch=1
stabilize
expect 2 epoch=1 finished=no
---

# Node 2 copies the key. Node 1 will delete its own copy, so node 2 is not finished before its disk has everything.
advance 1ms
stabilize
expect 2 k=a
put 1 l b
journal 2 hold
stabilize
run 10ms
expect 2 finished=no
journal 2 release
stabilize
expect 2 finished=1
---

# In the next phase node 1 deletes its keys. It passes reads on to the new owner.
cleaning 1 2 epoch=2
run 10ms
expect 1 k=none finished=2
read 1 k
stabilize
---
