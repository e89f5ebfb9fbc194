# Node 3 is the first owner of the key. The messages with its first result are late, so the other replicas answer them with the stamp of the second one.
nodes 3 owners=123
append 3 k a w=1
shelve late from=3
append 3 k b w=1
stabilize
---
n3 writes #1 b"\x01\x01k\x15\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01a"
n3 → n1 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 Told { id: 1, told: Answer(Number(1)) }
2 letters wait in late
n3 writes #2 b"\x01\x01k\x16\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x02\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01ab"
n3 → n1 Plain(Store { token: #2, key: b"k", state: b"ab" of 7200s+2@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #2, key: b"k", state: b"ab" of 7200s+2@n9bc288cf797189eb, voucher: None }) @0
n3 Told { id: 1, told: Answer(Number(2)) }
n1 ← n3 Plain(Store { token: #2, key: b"k", state: b"ab" of 7200s+2@n9bc288cf797189eb, voucher: None }) @0
n1 writes #1 b"\x01\x01k\x16\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x02\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01ab"
n1 → n3 Plain(Stored { token: #2, stamp: 7200s+2@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #2, key: b"k", state: b"ab" of 7200s+2@n9bc288cf797189eb, voucher: None }) @0
n2 writes #1 b"\x01\x01k\x16\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x02\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01ab"
n2 → n3 Plain(Stored { token: #2, stamp: 7200s+2@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #2, stamp: 7200s+2@n9bc288cf797189eb }) @0
n3 ← n2 Plain(Stored { token: #2, stamp: 7200s+2@n9bc288cf797189eb }) @0

# The same with a quorum of two, for which the first operation has to wait.
append 3 k c
deliver from=3
deliver to=3
shelve later from=3
append 3 k d
stabilize
---
n3 → n1 Plain(Fetch { token: #3, key: b"k" }) @0
n3 → n2 Plain(Fetch { token: #3, key: b"k" }) @0
n1 ← n3 Plain(Fetch { token: #3, key: b"k" }) @0
n1 → n3 Plain(Fetched { token: #3, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
n2 ← n3 Plain(Fetch { token: #3, key: b"k" }) @0
n2 → n3 Plain(Fetched { token: #3, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
n3 ← n1 Plain(Fetched { token: #3, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
n3 writes #3 b"\x01\x01k\x17\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x03\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01abc"
n3 → n1 Plain(Store { token: #4, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #4, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n3 ← n2 Plain(Fetched { token: #3, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
2 letters wait in later
n3 → n1 Plain(Fetch { token: #5, key: b"k" }) @0
n3 → n2 Plain(Fetch { token: #5, key: b"k" }) @0
n1 ← n3 Plain(Fetch { token: #5, key: b"k" }) @0
n1 → n3 Plain(Fetched { token: #5, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
n2 ← n3 Plain(Fetch { token: #5, key: b"k" }) @0
n2 → n3 Plain(Fetched { token: #5, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
n3 ← n1 Plain(Fetched { token: #5, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
n3 writes #4 b"\x01\x01k\x18\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x04\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01abcd"
n3 → n1 Plain(Store { token: #6, key: b"k", state: b"abcd" of 7200s+4@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #6, key: b"k", state: b"abcd" of 7200s+4@n9bc288cf797189eb, voucher: None }) @0
n3 ← n2 Plain(Fetched { token: #5, state: Some(b"ab" of 7200s+2@n9bc288cf797189eb) }) @0
n3 → n1 Plain(Store { token: #7, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #8, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n1 ← n3 Plain(Store { token: #6, key: b"k", state: b"abcd" of 7200s+4@n9bc288cf797189eb, voucher: None }) @0
n1 writes #2 b"\x01\x01k\x18\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x04\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01abcd"
n1 → n3 Plain(Stored { token: #6, stamp: 7200s+4@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #6, key: b"k", state: b"abcd" of 7200s+4@n9bc288cf797189eb, voucher: None }) @0
n2 writes #2 b"\x01\x01k\x18\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x04\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01abcd"
n2 → n3 Plain(Stored { token: #6, stamp: 7200s+4@n9bc288cf797189eb }) @0
n1 ← n3 Plain(Store { token: #7, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n1 → n3 Plain(Stored { token: #7, stamp: 7200s+4@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #8, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n2 → n3 Plain(Stored { token: #8, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #6, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 Told { id: 1, told: Answer(Number(4)) }
n3 ← n2 Plain(Stored { token: #6, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #7, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 ← n2 Plain(Stored { token: #8, stamp: 7200s+4@n9bc288cf797189eb }) @0

# Node 3 acknowledges the third operation, and does not write its result again.
unshelve late
unshelve later
stabilize
expect 3 k=abcd
expect 1 k=abcd
---
n1 ← n3 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 → n3 Plain(Stored { token: #1, stamp: 7200s+4@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 → n3 Plain(Stored { token: #1, stamp: 7200s+4@n9bc288cf797189eb }) @0
n1 ← n3 Plain(Store { token: #4, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n1 → n3 Plain(Stored { token: #4, stamp: 7200s+4@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #4, key: b"k", state: b"abc" of 7200s+3@n9bc288cf797189eb, voucher: None }) @0
n2 → n3 Plain(Stored { token: #4, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #1, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 ← n2 Plain(Stored { token: #1, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #4, stamp: 7200s+4@n9bc288cf797189eb }) @0
n3 Told { id: 1, told: Answer(Number(3)) }
n3 ← n2 Plain(Stored { token: #4, stamp: 7200s+4@n9bc288cf797189eb }) @0
as expected
as expected
