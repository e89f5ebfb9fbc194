# Three instances run on node 2, and one on node 3.
nodes 3
(run 1s)
register 2 a
register 2 b
register 2 c
register 3 d
(run 2s)
expect 1 served="a,b,c,d" protected=0
---
n2 → n1 Propose(put n2/checks/a, put n2/instances/a)
n2 → n1 Propose(put n2/checks/b, put n2/instances/b)
n2 → n1 Propose(put n2/checks/c, put n2/instances/c)
n3 → n1 Propose(put n3/checks/d, put n3/instances/d)
as expected

# Node 2 fails. Nobody knows whether its instances run, so they are still served.
crash 2
(run 2s)
expect 1 served="a,b,c,d" protected=3
---
n2 crashed
as expected

# The protection ends. The last instance is not protected when it is killed.
(run 3s)
expect 1 served=d protected=0
kill 3 d
(run 2s)
expect 1 served=none
---
as expected
n3 Killed("d")
as expected
