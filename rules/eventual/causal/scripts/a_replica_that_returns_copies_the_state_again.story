# Node 2 has a key, and leaves. Node 1 deletes the key and collects the tombstone.
nodes 2 owners=12
put 1 k a
run 1ms
partition 2
settled 1 1 epoch=3
delete 1 k
run 350ms
expect 1 k=none unconfirmed=0
---
n1 writes #1 b"\n\0\0\0\0\0\0\0\0\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0"
n1 writes #2 b"\x0b\x01\x0c\x01\x03\x01\x01\0"
n1 writes #3 b"\x0b\x02\x01k\x01\x10\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2ka\x11\t\0\0\0\x06\xbcE\xf7\xae\0\0\0\0\0\0\0\x01\x01#\x01k\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2k\0\x12\x10\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2ka\0\x01\n\x01\x16\x01\xae\xef\x97\xe2k\x01\x01B\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2k"
n1 → n2 Causal(Updates n6bc45f7ae.1 after []) @0
n1 → n2 Causal(AskKeys from b"") @0
n1 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n6bc45f7ae.1]}), lost: [] } }
n2 ← n1 Causal(Updates n6bc45f7ae.1 after []) @0
n2 writes #1 b"\n\0\0\0\0\0\0\0\0\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0"
n2 writes #2 b"\x0b\x01\x0c\x01\x03\x02\x01\0"
n2 writes #3 b"\x0b\x02\x01k\x01\x10\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2ka\x11\t\0\0\0\x06\xbcE\xf7\xae\0\0\0\0\0\0\0\x01\x01#\x01k\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2k\0\x12\x10\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2ka\0\x01\n\x01\x16\x01\xae\xef\x97\xe2k\x01\x01B\x80\x80\xc5\x8b\xc6\xd1\x01\0\xae\xef\x97\xe2k"
n2 → n1 Causal(AskKeys from b"") @0
n2 Replicated { writes: 1, lag: 0ns }
n2 ← n1 Causal(AskKeys from b"") @0
n2 → n1 Causal(Keys are the same) @0
n1 ← n2 Causal(AskKeys from b"") @0
n1 → n2 Causal(Keys are the same) @0
n1 ← n2 Causal(Keys are the same) @0
n2 ← n1 Causal(Keys are the same) @0
n1 → n2 Causal(Frontier [n6bc45f7ae.1]) @0
n2 → n1 Causal(Frontier [n6bc45f7ae.1]) @0
n2 ← n1 Causal(Frontier [n6bc45f7ae.1]) @0
n2 → n1 Causal(Frontier [n6bc45f7ae.1]) @0
n1 ← n2 Causal(Frontier [n6bc45f7ae.1]) @0
n1 → n2 Causal(Frontier [n6bc45f7ae.1]) @0
n1 ← n2 Causal(Frontier [n6bc45f7ae.1]) @0
n2 ← n1 Causal(Frontier [n6bc45f7ae.1]) @0
n1 writes #4 b"\n\0\0\0\0\0\0\0\x03\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x01\0"
n1 writes #5 b"\x0b\x02\x01k\x01\x0f\x01\0\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k\x11\t\0\0\0\x06\xbcE\xf7\xae\0\0\0\0\0\0\0\x02\x01(\x01k\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k\x01\xae\xef\x97\xe2k\x01\x11\x0f\x01\0\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k\0\x01\n\x01\x16\x01\xae\xef\x97\xe2k\x02\0\0\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k"
n1 writes #6 b"\x0b\x11\t\0\0\0\x06\xbcE\xf7\xae\0\0\0\0\0\0\0\x01\0\x01\x0b\x01\x08\x01\xae\xef\x97\xe2k\x01\0"
n1 Told { id: 1, told: InSession { told: Answer(Done(true)), seen: Dependencies({1: [n0.3 n6bc45f7ae.2]}), lost: [] } }
n2 writes #4 b"\x0b\x11\t\0\0\0\x06\xbcE\xf7\xae\0\0\0\0\0\0\0\x01\0\x01\x0b\x01\x08\x01\xae\xef\x97\xe2k\x01\0"
n1 writes #7 b"\x0b\x11\t\0\0\0\x06\xbcE\xf7\xae\0\0\0\0\0\0\0\x02\0\x01\x0b\x01\x08\x01\xae\xef\x97\xe2k\x02\0"
n1 writes #8 b"\x0b\x02\x01k\0\x01\x0b\x01\x08\x01\xae\xef\x97\xe2k\x02\0\x01\r\x01\x0e\0\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k\x01\n\x01\x16\x01\xae\xef\x97\xe2k\x02\0\0\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k"
as expected

# Node 2 joins again before it has removed its replica. It deletes its old key, and answers nobody until the move has ended.
heal
copying 1 1 12 epoch=4
run 50ms
expect 2 k=none finished=4 serves=false
---
n1 writes #9 b"\n\0\0\0\0\0\0\0\x04\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x01\x01\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n1 → n2 Causal(Frontier [n6bc45f7ae.2]) @4
n2 ← n1 Causal(Frontier [n6bc45f7ae.2]) @4
n2 → n1 Layout(Layout { epoch: 0, current: 2 of [n1 n2], phase: Settled }) @0
n1 ← n2 Layout(Layout { epoch: 0, current: 2 of [n1 n2], phase: Settled }) @0
n1 → n2 Layout(Layout { epoch: 4, current: 1 of [n1], phase: Copying { next: 2 of [n1 n2], lost: [] } }) @4
n2 ← n1 Layout(Layout { epoch: 4, current: 1 of [n1], phase: Copying { next: 2 of [n1 n2], lost: [] } }) @4
n2 writes #5 b"\n\0\0\0\0\0\0\0\x04\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x01\x01\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n2 writes #6 b"\x0b\x01\x0c\x01\x03B\0\0"
n2 writes #7 b"\x0b\x02\x01k\0\x01\n\0\x01\x0b\0"
n2 → n1 Causal(Frontier incomplete) @4
n1 ← n2 Causal(Frontier incomplete) @4
n1 → n2 Causal(Frontier [n6bc45f7ae.2]) @4
n2 ← n1 Causal(Frontier [n6bc45f7ae.2]) @4
n2 → n1 Causal(AskPage from b"") @4
n1 ← n2 Causal(AskPage from b"") @4
n1 → n2 Causal(Page of 3 records) @4
n2 ← n1 Causal(Page of 3 records) @4
n2 writes #8 b"\x0b\x01\n\x01\x16\x01\xae\xef\x97\xe2k\x02\0\0\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k\x01\x0b\x01\x08\x01\xae\xef\x97\xe2k\x02\0\x01\r\x01\x0e\0\xc0\x84\x82\x8c\xc6\xd1\x01\0\xae\xef\x97\xe2k"
n2 writes #9 b"\x0b\x01\x0c\x01\x03B\x01\0"
n2 → n1 Causal(Frontier [n6bc45f7ae.2]) @4
n1 ← n2 Causal(Frontier [n6bc45f7ae.2]) @4
n1 → n2 Causal(Frontier [n6bc45f7ae.2]) @4
n2 ← n1 Causal(Frontier [n6bc45f7ae.2]) @4
as expected
