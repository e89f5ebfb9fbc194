# The keys move from node 1 to node 2, which does not answer. Node 1 alone acknowledges no write, because node 2 may have copied the key already.
nodes 3 owners=1
count 1 s
copying 1 1 2 epoch=1
stabilize
put 1 k a
expect 1 idle=false
stabilize
expect 1 idle=true
---
n1 writes #1 b"\x06\x01s\x01\x01\0\0\0\0\0\0\0\0"
n1 writes #2 b"\x07\x01s\x01\x01\0\0\0\0\0\0\0\0\x0b\x01\x02\0\0\0\0\x01\0\x01\00\0\x01\xca\x12\xc9t\x9c\x87E`\x80\x90\x9d\xe9\x1a\x01\x03\x01\x02\x02"
n1 Told { id: 1, told: Serial(Answer(Number(1))) }
n1 writes #3 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x01\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n1 → n2 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n2 ← n1 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n2 writes #1 b"\n\0\0\0\0\0\0\0\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x01\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0"
n2 → n1 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n1 ← n2 Layout(Layout { epoch: 1, current: 1 of [n1], phase: Copying { next: 1 of [n2], lost: [] } }) @1
n1 → n2 Plain(Fetch { token: #1, key: b"k" }) @1
as expected
n2 ← n1 Plain(Fetch { token: #1, key: b"k" }) @1
n2 → n1 Plain(Fetched { token: #1, state: None }) @1
n1 ← n2 Plain(Fetched { token: #1, state: None }) @1
n1 writes #4 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
n1 → n2 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@nb980d1f79b41320, voucher: None }) @1
n2 ← n1 Plain(Store { token: #2, key: b"k", state: b"a" of 7200s+1@nb980d1f79b41320, voucher: None }) @1
n2 writes #2 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
n2 → n1 Plain(Stored { token: #2, stamp: 7200s+1@nb980d1f79b41320 }) @1
n1 ← n2 Plain(Stored { token: #2, stamp: 7200s+1@nb980d1f79b41320 }) @1
n1 Told { id: 1, told: Answer(Done(true)) }
as expected

# The same holds for a serial key.
count 1 t
expect 1 idle=false
stabilize
expect 1 idle=true
---
n1 writes #5 b"\x06\x01t\x81\x80\x80\x80\x80\x80\x01\x01\0\0\0\0\0\0\0\0"
n1 → n2 Serial(Register(Prepare { key: b"t", ballot: 4398046511105.n1 })) @1
as expected
n2 ← n1 Serial(Register(Prepare { key: b"t", ballot: 4398046511105.n1 })) @1
n2 writes #3 b"\x06\x01t\x81\x80\x80\x80\x80\x80\x01\x01\0\0\0\0\0\0\0\0"
n2 → n1 Serial(Register(Promise { key: b"t", ballot: 4398046511105.n1, accepted: None })) @1
n1 ← n2 Serial(Register(Promise { key: b"t", ballot: 4398046511105.n1, accepted: None })) @1
n1 writes #6 b"\x07\x01t\x81\x80\x80\x80\x80\x80\x01\x01\0\0\0\0\0\0\0\0\x0b\x01\x02\0\0\0\0\x01\0\x01\00\0\x01(\x9c\xc0F\xf7Y\x05<\x80\x90\x9d\xe9\x1a\x01\x03\x01\x02\x02"
n1 → n2 Serial(Register(Accept { key: b"t", ballot: 4398046511105.n1, register: Register { value: Some(b"1"), applied: {4324961935738051624: (7200000000, Answer(Number(1)))} }, erases: false })) @1
n2 ← n1 Serial(Register(Accept { key: b"t", ballot: 4398046511105.n1, register: Register { value: Some(b"1"), applied: {4324961935738051624: (7200000000, Answer(Number(1)))} }, erases: false })) @1
n2 writes #4 b"\x07\x01t\x81\x80\x80\x80\x80\x80\x01\x01\0\0\0\0\0\0\0\0\x0b\x01\x02\0\0\0\0\x01\0\x01\00\0\x01(\x9c\xc0F\xf7Y\x05<\x80\x90\x9d\xe9\x1a\x01\x03\x01\x02\x02"
n2 → n1 Serial(Register(Accepted { key: b"t", ballot: 4398046511105.n1 })) @1
n1 ← n2 Serial(Register(Accepted { key: b"t", ballot: 4398046511105.n1 })) @1
n1 Told { id: 1, told: Serial(Answer(Number(1))) }
as expected

# Node 2 also gets the serial key from before the move.
run 10ms
expect 2 serial=2 finished=1
---
n2 → n1 Ask(Question { id: 11589790572636505729, key: b"", ask: Page { end: None, is_serial: false, unless: Some(9739905466494201560) } }) @1
n1 ← n2 Ask(Question { id: 11589790572636505729, key: b"", ask: Page { end: None, is_serial: false, unless: Some(9739905466494201560) } }) @1
n1 → n2 Told { id: 11589790572636505729, told: Page([]) } @1
n2 ← n1 Told { id: 11589790572636505729, told: Page([]) } @1
n2 → n1 Ask(Question { id: 11589790572636505730, key: b"", ask: Page { end: None, is_serial: true, unless: Some(10983755746668546674) } }) @1
n1 ← n2 Ask(Question { id: 11589790572636505730, key: b"", ask: Page { end: None, is_serial: true, unless: Some(10983755746668546674) } }) @1
n1 → n2 Told { id: 11589790572636505730, told: Page([b"s", b"t"]) } @1
n2 ← n1 Told { id: 11589790572636505730, told: Page([b"s", b"t"]) } @1
n2 writes #5 b"\x07\x01s\x01\x01\0\0\0\0\0\0\0\0\x0b\x01\x02\0\0\0\0\x01\0\x01\00\0\x01\xca\x12\xc9t\x9c\x87E`\x80\x90\x9d\xe9\x1a\x01\x03\x01\x02\x02"
as expected

# Later the keys move from the nodes 1 and 2 to node 3, which has nothing yet. A read needs both current owners besides node 3.
copying 1 12 3 epoch=5
stabilize
read 1 k
shelve slow to=2
stabilize
expect 1 idle=false
unshelve slow
stabilize
expect 1 idle=true
---
n1 writes #7 b"\n\0\0\0\0\0\0\0\x05\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x03\0\0\0\0"
n1 → n2 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n1 → n3 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n2 ← n1 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n2 writes #6 b"\n\0\0\0\0\0\0\0\x05\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x03\0\0\0\0"
n2 → n1 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n2 → n3 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n3 ← n1 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n3 writes #1 b"\n\0\0\0\0\0\0\0\x05\0\0\0\x02\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\x01\0\0\0\x01\0\0\0\x01\0\0\0\0\0\0\0\x03\0\0\0\0"
n3 → n1 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n3 → n2 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n1 ← n2 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n3 ← n2 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n1 ← n3 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n2 ← n3 Layout(Layout { epoch: 5, current: 2 of [n1 n2], phase: Copying { next: 1 of [n3], lost: [] } }) @5
n1 → n2 Plain(Fetch { token: #3, key: b"k" }) @5
n1 → n3 Plain(Fetch { token: #3, key: b"k" }) @5
1 letters wait in slow
n3 ← n1 Plain(Fetch { token: #3, key: b"k" }) @5
n3 → n1 Plain(Fetched { token: #3, state: None }) @5
n1 ← n3 Plain(Fetched { token: #3, state: None }) @5
as expected
n2 ← n1 Plain(Fetch { token: #3, key: b"k" }) @5
n2 → n1 Plain(Fetched { token: #3, state: Some(b"a" of 7200s+1@nb980d1f79b41320) }) @5
n1 ← n2 Plain(Fetched { token: #3, state: Some(b"a" of 7200s+1@nb980d1f79b41320) }) @5
n1 → n3 Plain(Store { token: #4, key: b"k", state: b"a" of 7200s+1@nb980d1f79b41320, voucher: None }) @5
n1 Told { id: 1, told: State(Some(b"a" of 7200s+1@nb980d1f79b41320)) }
n3 ← n1 Plain(Store { token: #4, key: b"k", state: b"a" of 7200s+1@nb980d1f79b41320, voucher: None }) @5
n3 writes #2 b"\x01\x01k\x14\x01\x01\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xa0\xa6\xd0\xcd\xf7\xa3\x83\xcc\x0ba"
n3 → n1 Plain(Stored { token: #4, stamp: 7200s+1@nb980d1f79b41320 }) @5
n1 ← n3 Plain(Stored { token: #4, stamp: 7200s+1@nb980d1f79b41320 }) @5
as expected
