# Node 2 checks the instances a and b once a minute.
nodes 3
(run 1s)
register 2 a interval=60s
(run 2s)
register 2 b interval=60s
(run 2s)
expect 3 served="a,b"
---
n2 → n1 Propose(put n2/checks/a, put n2/instances/a)
n2 → n1 Propose(put n2/checks/b, put n2/instances/b)
as expected

# Node 2 is cut off, and the leader marks it as down. Meanwhile b is killed.
partition 2
(run 2s)
kill 2 b
expect 3 served=none
---
n2 Killed("b")
as expected

# The last results of node 2 say that both are healthy. It probes again before it marks itself as up.
heal
(run 3s)
expect 3 served=a
---
as expected
