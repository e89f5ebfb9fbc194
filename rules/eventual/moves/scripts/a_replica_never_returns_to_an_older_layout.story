# Node 3 writes under the first layout, but its messages are late. The keys begin to move, and node 3 does not hear of it.
nodes 4 owners=123
put 3 k a
shelve late from=3 to=1
copying 1 123 4 epoch=1
drop
---
n3 writes #1 b"\x01\x01k\x15\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01a"
n3 → n1 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
1 letters wait in late
n1 writes #1 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x04\0\0\0\0"
n1 → n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 → n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 → n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 → n2 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0 (dropped)
n1 → n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1 (dropped)
n1 → n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1 (dropped)
n1 → n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1 (dropped)

# Node 1 restarts with a catalogue that is behind. Node 4 may have copied its keys already, so node 1 must not take the late write.
crash 1
restart 1
expect 1 epoch=1
unshelve late
deliver from=3
expect 1 k=none
---
n1 crashed
n1 restarted
as expected
n1 ← n3 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 writes #1 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x04\0\0\0\0"
n1 → n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 → n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 → n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 → n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
as expected

# Node 1 sends its layout instead. Node 3 repeats the write, and this time it needs node 4, too.
stabilize
expect 4 k=a
---
n2 ← n1 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n2 writes #1 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x04\0\0\0\0"
n2 → n1 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n2 → n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n2 → n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 ← n1 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 writes #2 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x04\0\0\0\0"
n3 → n1 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 → n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 → n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 → n1 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @1
n3 → n2 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @1
n3 → n4 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @1
n4 ← n1 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n4 writes #1 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x03\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x04\0\0\0\0"
n4 → n1 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n4 → n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n4 → n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 ← n1 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 ← n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 ← n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n4 ← n2 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 ← n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n2 ← n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n4 ← n3 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n1 ← n3 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @1
n1 writes #2 b"\x01\x01k\x15\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01a"
n1 → n3 Plain(Stored { token: #2, stamp: 7200s+1@n9bc288cf797189eb }) @1
n2 ← n3 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @1
n2 writes #2 b"\x01\x01k\x15\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01a"
n2 → n3 Plain(Stored { token: #2, stamp: 7200s+1@n9bc288cf797189eb }) @1
n4 ← n3 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@n9bc288cf797189eb, voucher: None }) @1
n4 writes #2 b"\x01\x01k\x15\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01a"
n4 → n3 Plain(Stored { token: #2, stamp: 7200s+1@n9bc288cf797189eb }) @1
n1 ← n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n2 ← n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 ← n4 Layout(Layout { epoch: 1, current: 3 of [n1 n2 n3], phase: Copying { next: 1 of [n4], lost: [] } }) @1
n3 ← n1 Plain(Stored { token: #2, stamp: 7200s+1@n9bc288cf797189eb }) @1
n3 ← n2 Plain(Stored { token: #2, stamp: 7200s+1@n9bc288cf797189eb }) @1
n3 ← n4 Plain(Stored { token: #2, stamp: 7200s+1@n9bc288cf797189eb }) @1
n3 Told { id: 1, told: Answer(Done(true)) }
as expected
