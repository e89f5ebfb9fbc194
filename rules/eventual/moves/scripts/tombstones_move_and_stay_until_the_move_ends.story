# Node 1 misses a deletion, and node 2 a write. Then all keys move to node 3, while the nodes 1 and 2 cannot repair each other.
nodes 3 owners=12
put 1 k a
stabilize
cut 1 2
cut 2 1
delete 2 k w=1
put 1 l b w=1
copying 3 12 3 epoch=1
stabilize
---
n1 writes #1 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
n1 → n2 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@nb980d1f79b41320, voucher: None }) @0
n2 ← n1 Plain(Store { token: #1, key: b"k", state: b"a" of 7200s+1@nb980d1f79b41320, voucher: None }) @0
n2 writes #1 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
n2 → n1 Plain(Stored { token: #1, stamp: 7200s+1@nb980d1f79b41320 }) @0
n1 ← n2 Plain(Stored { token: #1, stamp: 7200s+1@nb980d1f79b41320 }) @0
n1 Told { id: 1, told: Answer(Done(true)) }
n2 writes #2 b"\x01\x01k\x14\x01\0\x80\x80\xc5\x8b\xc6\xd1\x01\x02\x81\xb4\xb8\xe5\xb5\x8f\xb5\xae\x83\x01"
n2 → n1 Plain(Store { token: #1, key: b"k", state: deleted at 7200s+2@n835cd47b5cae1a01, voucher: None }) @0 (lost)
n2 Told { id: 1, told: Answer(Done(true)) }
n1 writes #2 b"\x01\x01l\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x02\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0bb"
n1 → n2 Plain(Store { token: #2, key: b"l", state: b"b" of 7200s+2@nb980d1f79b41320, voucher: None }) @0 (lost)
n1 Told { id: 1, told: Answer(Done(true)) }
n3 writes #1 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x03\0\0\0\0"
n3 → n1 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1
n3 → n2 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1
n1 ← n3 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1
n1 writes #3 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x03\0\0\0\0"
n1 → n2 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1 (lost)
n1 → n3 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1
n2 ← n3 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1
n2 writes #3 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x03\0\0\0\0"
n2 → n1 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1 (lost)
n2 → n3 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1
n3 ← n1 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1
n3 ← n2 Layout(Layout { epoch: 1, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @1

# Node 3 gets the tombstone of node 2 and the old value of node 1. The tombstone wins. Node 3 also gets the write that only node 1 has.
run 50ms
expect 3 k=deleted l=b finished=1
---
n1 → n2 Plain(Compare { token: #3, range: KeyRange { start: b"", end: None }, hash: 9961006002043974171 }) @1 (lost)
n2 → n1 Plain(Compare { token: #2, range: KeyRange { start: b"", end: None }, hash: 0 }) @1 (lost)
n3 → n1 Ask(Question { id: 12029292948364223099, key: b"", ask: Page { end: None, is_serial: false, unless: Some(6603144262649002859) } }) @1
n1 ← n3 Ask(Question { id: 12029292948364223099, key: b"", ask: Page { end: None, is_serial: false, unless: Some(6603144262649002859) } }) @1
n1 → n3 Told { id: 12029292948364223099, told: Page([b"k", b"l"]) } @1
n3 ← n1 Told { id: 12029292948364223099, told: Page([b"k", b"l"]) } @1
n3 writes #2 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
n3 writes #3 b"\x01\x01l\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x02\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0bb"
n3 → n1 Ask(Question { id: 12029292948364223100, key: b"", ask: Page { end: None, is_serial: true, unless: Some(6603144262649002859) } }) @1
n1 ← n3 Ask(Question { id: 12029292948364223100, key: b"", ask: Page { end: None, is_serial: true, unless: Some(6603144262649002859) } }) @1
n1 → n3 Told { id: 12029292948364223100, told: Page([]) } @1
n3 ← n1 Told { id: 12029292948364223100, told: Page([]) } @1
n3 → n2 Ask(Question { id: 12029292948364223101, key: b"", ask: Page { end: None, is_serial: false, unless: Some(1786950549648125080) } }) @1
n2 ← n3 Ask(Question { id: 12029292948364223101, key: b"", ask: Page { end: None, is_serial: false, unless: Some(1786950549648125080) } }) @1
n2 → n3 Told { id: 12029292948364223101, told: Page([b"k"]) } @1
n3 ← n2 Told { id: 12029292948364223101, told: Page([b"k"]) } @1
n3 writes #4 b"\x01\x01k\x14\x01\0\x80\x80\xc5\x8b\xc6\xd1\x01\x02\x81\xb4\xb8\xe5\xb5\x8f\xb5\xae\x83\x01"
n3 → n2 Ask(Question { id: 12029292948364223102, key: b"", ask: Page { end: None, is_serial: true, unless: Some(6603144262649002859) } }) @1
n2 ← n3 Ask(Question { id: 12029292948364223102, key: b"", ask: Page { end: None, is_serial: true, unless: Some(6603144262649002859) } }) @1
n2 → n3 Told { id: 12029292948364223102, told: Page([]) } @1
n3 ← n2 Told { id: 12029292948364223102, told: Page([]) } @1
as expected

# A page with the old value could still be on its way, so no tombstone is collected during the move.
heal
run 700ms
expect 3 k=deleted
---
as expected

settled 3 3 epoch=3
run 400ms
expect 3 k=none
---
n3 writes #5 b"\n\0\0\0\0\0\0\0\x03\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x03\0"
n1 → n2 Plain(Compare { token: #4, range: KeyRange { start: b"", end: None }, hash: 9961006002043974171 }) @1
n2 → n1 Plain(Compare { token: #3, range: KeyRange { start: b"", end: None }, hash: 0 }) @1
n2 ← n1 Plain(Compare { token: #4, range: KeyRange { start: b"", end: None }, hash: 9961006002043974171 }) @1
n2 → n1 Plain(Compared { token: #4, difference: States([(b"k", deleted at 7200s+2@n835cd47b5cae1a01)]), voucher: #0 }) @1
n1 ← n2 Plain(Compare { token: #3, range: KeyRange { start: b"", end: None }, hash: 0 }) @1
n1 → n2 Plain(Compared { token: #3, difference: States([(b"k", b"a" of 7200s+1@nb980d1f79b41320), (b"l", b"b" of 7200s+2@nb980d1f79b41320)]), voucher: #0 }) @1
n1 ← n2 Plain(Compared { token: #4, difference: States([(b"k", deleted at 7200s+2@n835cd47b5cae1a01)]), voucher: #0 }) @1
n1 writes #4 b"\x01\x01k\x14\x01\0\x80\x80\xc5\x8b\xc6\xd1\x01\x02\x81\xb4\xb8\xe5\xb5\x8f\xb5\xae\x83\x01"
n1 → n2 Plain(Store { token: #5, key: b"l", state: b"b" of 7200s+2@nb980d1f79b41320, voucher: Some(#0) }) @1
n2 ← n1 Plain(Compared { token: #3, difference: States([(b"k", b"a" of 7200s+1@nb980d1f79b41320), (b"l", b"b" of 7200s+2@nb980d1f79b41320)]), voucher: #0 }) @1
n2 writes #4 b"\x01\x01l\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x02\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0bb"
n2 → n1 Plain(Store { token: #4, key: b"k", state: deleted at 7200s+2@n835cd47b5cae1a01, voucher: Some(#0) }) @1
n2 ← n1 Plain(Store { token: #5, key: b"l", state: b"b" of 7200s+2@nb980d1f79b41320, voucher: Some(#0) }) @1
n2 → n1 Plain(Stored { token: #5, stamp: 7200s+2@nb980d1f79b41320 }) @1
n1 ← n2 Plain(Store { token: #4, key: b"k", state: deleted at 7200s+2@n835cd47b5cae1a01, voucher: Some(#0) }) @1
n1 → n2 Plain(Stored { token: #4, stamp: 7200s+2@n835cd47b5cae1a01 }) @1
n1 ← n2 Plain(Stored { token: #5, stamp: 7200s+2@nb980d1f79b41320 }) @1
n2 ← n1 Plain(Stored { token: #4, stamp: 7200s+2@n835cd47b5cae1a01 }) @1
n3 writes #6 b"\x04\x80\x80\xc5\x8b\xc6\xd1\x01\x02\x81\xb4\xb8\xe5\xb5\x8f\xb5\xae\x83\x01"
n3 writes #7 b"\x05\x01k"
as expected
