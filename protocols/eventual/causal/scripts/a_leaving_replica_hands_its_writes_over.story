# The keyspace moves from node 1 to node 2, which copies the state and answers nobody yet.
nodes 2 owners=1
put 1 k a
copying 2 1 2 epoch=1
run 90ms
expect 2 k=a serves=false finished=no
---

# Node 1 takes one more write, which node 2 misses. The move ends only when node 1 is sealed and node 2 has fetched that write.
put 1 k b
drop
run 450ms
expect 2 k=b finished=1
cleaning 2 2 epoch=2
stabilize
expect 1 serves=false
expect 2 serves=true
---
