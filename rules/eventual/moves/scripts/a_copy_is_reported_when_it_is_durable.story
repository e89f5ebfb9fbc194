# Node 1 owns all keys, and node 2 shall take them. Node 2 learns the new layout from node 1.
nodes 2 owners=1
put 1 k a
copying 1 1 2 epoch=1
stabilize
expect 2 epoch=1 finished=no
---
n1 writes #1 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
n1 Told { id: 1, told: Answer(Done(true)) }
n1 writes #2 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x01\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n1 → n2 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n2 ← n1 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n2 writes #1 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x01\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n2 → n1 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n1 ← n2 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
as expected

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
n2 → n1 Ask(Question { id: 11589790572636505729, key: b"", ask: Page { end: None, is_serial: false, unless: Some(6603144262649002859) } }) @1
n1 ← n2 Ask(Question { id: 11589790572636505729, key: b"", ask: Page { end: None, is_serial: false, unless: Some(6603144262649002859) } }) @1
n1 → n2 Told { id: 11589790572636505729, told: Page([b"k"]) } @1
n2 ← n1 Told { id: 11589790572636505729, told: Page([b"k"]) } @1
n2 writes #2 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
as expected
n1 → n2 Plain(Fetch { token: #2, key: b"l" }) @1
n2 ← n1 Plain(Fetch { token: #2, key: b"l" }) @1
n2 → n1 Plain(Fetched { token: #2, state: None }) @1
n1 ← n2 Plain(Fetched { token: #2, state: None }) @1
n1 writes #3 b"\x01\x01l\x14\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0bb"
n1 → n2 Plain(Store { token: #3, key: b"l", state: b"b" of 7200.001s@nb980d1f79b41320, voucher: None }) @1
n2 ← n1 Plain(Store { token: #3, key: b"l", state: b"b" of 7200.001s@nb980d1f79b41320, voucher: None }) @1
n2 writes #3 b"\x01\x01l\x14\x01\x01\xc0\x84\x82\x8c\xc6\xd1\x01\0\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0bb"
n2 → n1 Ask(Question { id: 11589790572636505730, key: b"", ask: Page { end: None, is_serial: true, unless: Some(6603144262649002859) } }) @1
n1 ← n2 Ask(Question { id: 11589790572636505730, key: b"", ask: Page { end: None, is_serial: true, unless: Some(6603144262649002859) } }) @1
n1 → n2 Told { id: 11589790572636505730, told: Page([]) } @1
n2 ← n1 Told { id: 11589790572636505730, told: Page([]) } @1
as expected
n2 → n1 Plain(Stored { token: #3, stamp: 7200.001s@nb980d1f79b41320 }) @1
n1 ← n2 Plain(Stored { token: #3, stamp: 7200.001s@nb980d1f79b41320 }) @1
n1 Told { id: 1, told: Answer(Done(true)) }
as expected

# In the next phase node 1 deletes its keys. It passes reads on to the new owner.
cleaning 1 2 epoch=2
run 10ms
expect 1 k=none finished=2
read 1 k
stabilize
---
n1 writes #4 b"\n\0\0\0\0\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\x02"
n1 → n2 Layout(Layout { epoch: 2, current: 1 of [n2], phase: Cleaning }) @2
n2 ← n1 Layout(Layout { epoch: 2, current: 1 of [n2], phase: Cleaning }) @2
n2 writes #4 b"\n\0\0\0\0\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\x02"
n1 writes #5 b"\x05\x01k"
n1 writes #6 b"\x05\x01l"
as expected
n1 → n2 Ask(Question { id: 2151814349362974318, key: b"k", ask: Read { answers: 4294967295 } }) @2
n2 ← n1 Ask(Question { id: 2151814349362974318, key: b"k", ask: Read { answers: 4294967295 } }) @2
n2 → n1 Told { id: 2151814349362974318, told: State(Some(b"a" of 7200s+1@nb980d1f79b41320)) } @2
n1 ← n2 Told { id: 2151814349362974318, told: State(Some(b"a" of 7200s+1@nb980d1f79b41320)) } @2
n1 Told { id: 1, told: State(Some(b"a" of 7200s+1@nb980d1f79b41320)) }
