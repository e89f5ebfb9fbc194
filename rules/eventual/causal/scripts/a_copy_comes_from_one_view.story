# Node 2 joins, and gets the first of several pages.
(nodes 2 owners=1)
(put 1 a old)
(put 1 b old)
(put 1 c old)
(put 1 d old)
(put 1 e old)
(copying 2 1 12 epoch=1)
(run 20ms)
advance 5ms
deliver from=2
deliver from=1
drop
expect 2 a=old e=none
---
n2 → n1 Causal(AskPage from b"") @1
n1 ← n2 Causal(AskPage from b"") @1
n1 → n2 Causal(Page of 4 records) @1
n2 ← n1 Causal(Page of 4 records) @1
n2 writes #4 b"\x0b\x02\x01a\x01\x12\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\0\x8b\x9b\xab\xc1Qold\x02\x01b\x01\x12\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\x8b\x9b\xab\xc1Qold\x02\x01c\x01\x12\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x02\x8b\x9b\xab\xc1Qold\x02\x01d\x01\x12\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x03\x8b\x9b\xab\xc1Qold"
n2 → n1 Causal(AskPage from b"\x01e") @1
n2 → n1 Causal(AskPage from b"\x01e") @1 (dropped)
as expected

# Node 1 restarts and changes a key of the first page. Its next pages have a frontier with that write, so node 2 must begin again.
crash 1
(restart 1)
(put 1 a new)
(run 4s)
expect 2 a=new e=old finished=1
---
n1 crashed
as expected
