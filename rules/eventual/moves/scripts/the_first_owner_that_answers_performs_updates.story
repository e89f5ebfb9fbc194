# Node 3 is the first owner of the key. The other nodes probe it and pass their additions on, also node 4, which has no replica of the key.
nodes 4 owners=123
add 1 k
add 2 k
add 4 k
stabilize
expect 1 k=3
---
n1 → n3 Ask(Question { id: 2151814349362974318, key: b"", ask: Status { begins_sync: false } }) @0
n2 → n3 Ask(Question { id: 2206510009907955299, key: b"", ask: Status { begins_sync: false } }) @0
n4 → n3 Ask(Question { id: 1652817856211318173, key: b"", ask: Status { begins_sync: false } }) @0
n3 ← n1 Ask(Question { id: 2151814349362974318, key: b"", ask: Status { begins_sync: false } }) @0
n3 → n1 Told { id: 2151814349362974318, told: Status(Status { usage: Usage { keys: 0, bytes: 0 }, is_synced: false, unreachable: None }) } @0
n3 ← n2 Ask(Question { id: 2206510009907955299, key: b"", ask: Status { begins_sync: false } }) @0
n3 → n2 Told { id: 2206510009907955299, told: Status(Status { usage: Usage { keys: 0, bytes: 0 }, is_synced: false, unreachable: None }) } @0
n3 ← n4 Ask(Question { id: 1652817856211318173, key: b"", ask: Status { begins_sync: false } }) @0
n3 → n4 Told { id: 1652817856211318173, told: Status(Status { usage: Usage { keys: 0, bytes: 0 }, is_synced: false, unreachable: None }) } @0
n1 ← n3 Told { id: 2151814349362974318, told: Status(Status { usage: Usage { keys: 0, bytes: 0 }, is_synced: false, unreachable: None }) } @0
n1 → n3 Ask(Question { id: 2151814349362974317, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n2 ← n3 Told { id: 2206510009907955299, told: Status(Status { usage: Usage { keys: 0, bytes: 0 }, is_synced: false, unreachable: None }) } @0
n2 → n3 Ask(Question { id: 2206510009907955298, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n4 ← n3 Told { id: 1652817856211318173, told: Status(Status { usage: Usage { keys: 0, bytes: 0 }, is_synced: false, unreachable: None }) } @0
n4 → n3 Ask(Question { id: 1652817856211318172, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n3 ← n1 Ask(Question { id: 2151814349362974317, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n3 → n1 Plain(Fetch { token: #1, key: b"k" }) @0
n3 → n2 Plain(Fetch { token: #1, key: b"k" }) @0
n3 ← n2 Ask(Question { id: 2206510009907955298, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n3 → n1 Plain(Fetch { token: #2, key: b"k" }) @0
n3 → n2 Plain(Fetch { token: #2, key: b"k" }) @0
n3 ← n4 Ask(Question { id: 1652817856211318172, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n3 → n1 Plain(Fetch { token: #3, key: b"k" }) @0
n3 → n2 Plain(Fetch { token: #3, key: b"k" }) @0
n1 ← n3 Plain(Fetch { token: #1, key: b"k" }) @0
n1 → n3 Plain(Fetched { token: #1, state: None }) @0
n2 ← n3 Plain(Fetch { token: #1, key: b"k" }) @0
n2 → n3 Plain(Fetched { token: #1, state: None }) @0
n1 ← n3 Plain(Fetch { token: #2, key: b"k" }) @0
n1 → n3 Plain(Fetched { token: #2, state: None }) @0
n2 ← n3 Plain(Fetch { token: #2, key: b"k" }) @0
n2 → n3 Plain(Fetched { token: #2, state: None }) @0
n1 ← n3 Plain(Fetch { token: #3, key: b"k" }) @0
n1 → n3 Plain(Fetched { token: #3, state: None }) @0
n2 ← n3 Plain(Fetch { token: #3, key: b"k" }) @0
n2 → n3 Plain(Fetched { token: #3, state: None }) @0
n3 ← n1 Plain(Fetched { token: #1, state: None }) @0
n3 writes #1 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x01\00"
n3 → n1 Plain(Store { token: #4, key: b"k", state: +b"1" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #4, key: b"k", state: +b"1" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 ← n2 Plain(Fetched { token: #1, state: None }) @0
n3 ← n1 Plain(Fetched { token: #2, state: None }) @0
n3 writes #2 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x02\00"
n3 → n1 Plain(Store { token: #5, key: b"k", state: +b"2" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #5, key: b"k", state: +b"2" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 ← n2 Plain(Fetched { token: #2, state: None }) @0
n3 ← n1 Plain(Fetched { token: #3, state: None }) @0
n3 writes #3 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x03\00"
n3 → n1 Plain(Store { token: #6, key: b"k", state: +b"3" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #6, key: b"k", state: +b"3" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 ← n2 Plain(Fetched { token: #3, state: None }) @0
n1 ← n3 Plain(Store { token: #4, key: b"k", state: +b"1" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 writes #1 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x01\00"
n1 → n3 Plain(Stored { token: #4, stamp: 7200s+1@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #4, key: b"k", state: +b"1" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 writes #1 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x01\00"
n2 → n3 Plain(Stored { token: #4, stamp: 7200s+1@n9bc288cf797189eb }) @0
n1 ← n3 Plain(Store { token: #5, key: b"k", state: +b"2" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 writes #2 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x02\00"
n1 → n3 Plain(Stored { token: #5, stamp: 7200s+1@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #5, key: b"k", state: +b"2" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 writes #2 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x02\00"
n2 → n3 Plain(Stored { token: #5, stamp: 7200s+1@n9bc288cf797189eb }) @0
n1 ← n3 Plain(Store { token: #6, key: b"k", state: +b"3" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 writes #3 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x03\00"
n1 → n3 Plain(Stored { token: #6, stamp: 7200s+1@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #6, key: b"k", state: +b"3" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 writes #3 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x03\00"
n2 → n3 Plain(Stored { token: #6, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #4, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 → n1 Told { id: 2151814349362974317, told: Answer(Number(1)) } @0
n3 ← n2 Plain(Stored { token: #4, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #5, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 → n2 Told { id: 2206510009907955298, told: Answer(Number(2)) } @0
n3 ← n2 Plain(Stored { token: #5, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #6, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 → n4 Told { id: 1652817856211318172, told: Answer(Number(3)) } @0
n3 ← n2 Plain(Stored { token: #6, stamp: 7200s+1@n9bc288cf797189eb }) @0
n1 ← n3 Told { id: 2151814349362974317, told: Answer(Number(1)) } @0
n1 Told { id: 1, told: Answer(Number(1)) }
n2 ← n3 Told { id: 2206510009907955298, told: Answer(Number(2)) } @0
n2 Told { id: 1, told: Answer(Number(2)) }
n4 ← n3 Told { id: 1652817856211318172, told: Answer(Number(3)) } @0
n4 Told { id: 1, told: Answer(Number(3)) }
as expected

# Node 3 is cut off. It still takes a write that needs one replica. After a second without an answer, the others go on with node 1.
partition 3
add 3 k w=1
add 2 k
add 4 k
run 1300ms
expect 2 k=5
expect 3 k=4
---
n3 writes #4 b"\x01\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x04\00"
n3 → n1 Plain(Store { token: #7, key: b"k", state: +b"4" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0 (lost)
n3 → n2 Plain(Store { token: #7, key: b"k", state: +b"4" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0 (lost)
n3 Told { id: 1, told: Answer(Number(4)) }
n2 → n3 Ask(Question { id: 2206510009907955301, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n4 → n3 Ask(Question { id: 1652817856211318175, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n1 → n2 Plain(Compare { token: #1, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0
n1 → n3 Plain(Compare { token: #2, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0 (lost)
n2 → n1 Plain(Compare { token: #1, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0
n2 → n3 Plain(Compare { token: #2, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0 (lost)
n3 → n1 Plain(Compare { token: #8, range: KeyRange { start: b"", end: None }, hash: 11402085119725239847 }) @0 (lost)
n3 → n2 Plain(Compare { token: #9, range: KeyRange { start: b"", end: None }, hash: 11402085119725239847 }) @0 (lost)
n2 ← n1 Plain(Compare { token: #1, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0
n2 → n1 Plain(Compared { token: #1, difference: None, voucher: #0 }) @0
n1 ← n2 Plain(Compare { token: #1, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0
n1 → n2 Plain(Compared { token: #1, difference: None, voucher: #0 }) @0
n1 ← n2 Plain(Compared { token: #1, difference: None, voucher: #0 }) @0
n2 ← n1 Plain(Compared { token: #1, difference: None, voucher: #0 }) @0
n2 → n1 Ask(Question { id: 2206510009907955302, key: b"", ask: Status { begins_sync: false } }) @0
n2 → n3 Ask(Question { id: 2206510009907955303, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n4 → n1 Ask(Question { id: 1652817856211318176, key: b"", ask: Status { begins_sync: false } }) @0
n4 → n3 Ask(Question { id: 1652817856211318177, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n1 ← n2 Ask(Question { id: 2206510009907955302, key: b"", ask: Status { begins_sync: false } }) @0
n1 → n2 Told { id: 2206510009907955302, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n1 ← n4 Ask(Question { id: 1652817856211318176, key: b"", ask: Status { begins_sync: false } }) @0
n1 → n4 Told { id: 1652817856211318176, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n2 ← n1 Told { id: 2206510009907955302, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n4 ← n1 Told { id: 1652817856211318176, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n2 → n3 Ask(Question { id: 2206510009907955304, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n4 → n3 Ask(Question { id: 1652817856211318178, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n2 → n3 Ask(Question { id: 2206510009907955305, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n3 writes #5 b"\x02\x01\0\0\0\0\0\0\0\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x04\00"
n3 writes #6 b"\x02\x02\0\0\0\0\0\0\0\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x04\00"
n4 → n3 Ask(Question { id: 1652817856211318179, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n2 → n3 Ask(Question { id: 2206510009907955306, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n4 → n3 Ask(Question { id: 1652817856211318180, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n1 → n3 Plain(Compare { token: #4, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0 (lost)
n2 → n3 Plain(Compare { token: #4, range: KeyRange { start: b"", end: None }, hash: 5902534093028556004 }) @0 (lost)
n3 → n1 Plain(Compare { token: #10, range: KeyRange { start: b"", end: None }, hash: 11402085119725239847 }) @0 (lost)
n3 → n2 Plain(Compare { token: #11, range: KeyRange { start: b"", end: None }, hash: 11402085119725239847 }) @0 (lost)
n2 → n1 Ask(Question { id: 2206510009907955300, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n2 → n3 Ask(Question { id: 2206510009907955307, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n4 → n1 Ask(Question { id: 1652817856211318174, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n4 → n3 Ask(Question { id: 1652817856211318181, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n1 ← n2 Ask(Question { id: 2206510009907955300, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n1 → n2 Plain(Fetch { token: #5, key: b"k" }) @0
n1 → n3 Plain(Fetch { token: #5, key: b"k" }) @0 (lost)
n1 ← n4 Ask(Question { id: 1652817856211318174, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n1 → n2 Plain(Fetch { token: #6, key: b"k" }) @0
n1 → n3 Plain(Fetch { token: #6, key: b"k" }) @0 (lost)
n2 ← n1 Plain(Fetch { token: #5, key: b"k" }) @0
n2 → n1 Plain(Fetched { token: #5, state: Some(+b"3" of 7200s+1@n9bc288cf797189eb) }) @0
n2 ← n1 Plain(Fetch { token: #6, key: b"k" }) @0
n2 → n1 Plain(Fetched { token: #6, state: Some(+b"3" of 7200s+1@n9bc288cf797189eb) }) @0
n1 ← n2 Plain(Fetched { token: #5, state: Some(+b"3" of 7200s+1@n9bc288cf797189eb) }) @0
n1 writes #4 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x03\00"
n1 → n2 Plain(Store { token: #7, key: b"k", state: +b"1" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 → n3 Plain(Store { token: #7, key: b"k", state: +b"1" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0 (lost)
n1 ← n2 Plain(Fetched { token: #6, state: Some(+b"3" of 7200s+1@n9bc288cf797189eb) }) @0
n1 writes #5 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x03\00"
n1 → n2 Plain(Store { token: #8, key: b"k", state: +b"2" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 → n3 Plain(Store { token: #8, key: b"k", state: +b"2" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0 (lost)
n2 ← n1 Plain(Store { token: #7, key: b"k", state: +b"1" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 writes #4 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x01\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x03\00"
n2 → n1 Plain(Stored { token: #7, stamp: 7200s+1@n9bc288cf797189eb }) @0
n2 ← n1 Plain(Store { token: #8, key: b"k", state: +b"2" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 writes #5 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x03\00"
n2 → n1 Plain(Stored { token: #8, stamp: 7200s+1@n9bc288cf797189eb }) @0
n1 ← n2 Plain(Stored { token: #7, stamp: 7200s+1@n9bc288cf797189eb }) @0
n1 → n2 Told { id: 2206510009907955300, told: Answer(Number(4)) } @0
n1 ← n2 Plain(Stored { token: #8, stamp: 7200s+1@n9bc288cf797189eb }) @0
n1 → n4 Told { id: 1652817856211318174, told: Answer(Number(5)) } @0
n2 ← n1 Told { id: 2206510009907955300, told: Answer(Number(4)) } @0
n2 Told { id: 1, told: Answer(Number(4)) }
n4 ← n1 Told { id: 1652817856211318174, told: Answer(Number(5)) } @0
n4 Told { id: 1, told: Answer(Number(5)) }
n2 → n3 Ask(Question { id: 2206510009907955308, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
n4 → n3 Ask(Question { id: 1652817856211318182, key: b"", ask: Status { begins_sync: false } }) @0 (lost)
as expected
as expected

# The probes notice that node 3 is back, and no addition is lost.
heal
run 300ms
add 2 k
stabilize
expect 3 k=7
---
n2 → n3 Ask(Question { id: 2206510009907955309, key: b"", ask: Status { begins_sync: false } }) @0
n4 → n3 Ask(Question { id: 1652817856211318183, key: b"", ask: Status { begins_sync: false } }) @0
n3 ← n2 Ask(Question { id: 2206510009907955309, key: b"", ask: Status { begins_sync: false } }) @0
n3 → n2 Told { id: 2206510009907955309, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n3 ← n4 Ask(Question { id: 1652817856211318183, key: b"", ask: Status { begins_sync: false } }) @0
n3 → n4 Told { id: 1652817856211318183, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n2 ← n3 Told { id: 2206510009907955309, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n4 ← n3 Told { id: 1652817856211318183, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n1 writes #6 b"\x02\x03\0\0\0\0\0\0\0\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x01\00"
n1 writes #7 b"\x02\x03\0\0\0\0\0\0\0\x01k'\x02\0\x01#\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x01\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\00"
n3 → n1 Plain(Store { token: #12, key: b"k", state: +b"4" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #13, key: b"k", state: +b"4" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 ← n3 Plain(Store { token: #12, key: b"k", state: +b"4" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 writes #8 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x04\00"
n1 → n3 Plain(Stored { token: #12, stamp: 7200s+1@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #13, key: b"k", state: +b"4" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 writes #6 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x04\00"
n2 → n3 Plain(Stored { token: #13, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #12, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 writes #7 b"\x03\x01\0\0\0\0\0\0\0\x01k"
n3 ← n2 Plain(Stored { token: #13, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 writes #8 b"\x03\x02\0\0\0\0\0\0\0\x01k"
n2 → n3 Ask(Question { id: 2206510009907955311, key: b"", ask: Status { begins_sync: false } }) @0
n3 ← n2 Ask(Question { id: 2206510009907955311, key: b"", ask: Status { begins_sync: false } }) @0
n3 → n2 Told { id: 2206510009907955311, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n2 ← n3 Told { id: 2206510009907955311, told: Status(Status { usage: Usage { keys: 1, bytes: 66 }, is_synced: false, unreachable: None }) } @0
n2 → n3 Ask(Question { id: 2206510009907955310, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n3 ← n2 Ask(Question { id: 2206510009907955310, key: b"k", ask: Update { operation: Add(1), answers: 4294967295, acks: 4294967295 } }) @0
n3 → n1 Plain(Fetch { token: #14, key: b"k" }) @0
n3 → n2 Plain(Fetch { token: #14, key: b"k" }) @0
n1 ← n3 Plain(Fetch { token: #14, key: b"k" }) @0
n1 → n3 Plain(Fetched { token: #14, state: Some(+b"6" of 7200s+1@n9bc288cf797189eb) }) @0
n2 ← n3 Plain(Fetch { token: #14, key: b"k" }) @0
n2 → n3 Plain(Fetched { token: #14, state: Some(+b"6" of 7200s+1@n9bc288cf797189eb) }) @0
n3 ← n1 Plain(Fetched { token: #14, state: Some(+b"6" of 7200s+1@n9bc288cf797189eb) }) @0
n3 writes #9 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x04\00"
n3 writes #10 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x05\00"
n3 → n1 Plain(Store { token: #15, key: b"k", state: +b"5" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 → n2 Plain(Store { token: #15, key: b"k", state: +b"5" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n3 ← n2 Plain(Fetched { token: #14, state: Some(+b"6" of 7200s+1@n9bc288cf797189eb) }) @0
n1 ← n3 Plain(Store { token: #15, key: b"k", state: +b"5" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n1 writes #9 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x05\00"
n1 → n3 Plain(Stored { token: #15, stamp: 7200s+1@n9bc288cf797189eb }) @0
n2 ← n3 Plain(Store { token: #15, key: b"k", state: +b"5" of 7200s+1@n9bc288cf797189eb, voucher: None }) @0
n2 writes #7 b"\x01\x01k2\x02\0\x01.\x01\x02\x80\x80\xc5\x8b\xc6\xd1\x01\x01\xeb\x93\xc6\xcb\xf7\x99\xa2\xe1\x9b\x01\0\x02\xe9\xe3\xbf\x94\xd4\xc7\xd1\xaa\x8e\x01\x02\xc6\xd6\xb3\xbc\xdd\xd0\xec\xe5\xa4\x01\x05\00"
n2 → n3 Plain(Stored { token: #15, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 ← n1 Plain(Stored { token: #15, stamp: 7200s+1@n9bc288cf797189eb }) @0
n3 → n2 Told { id: 2206510009907955310, told: Answer(Number(7)) } @0
n3 ← n2 Plain(Stored { token: #15, stamp: 7200s+1@n9bc288cf797189eb }) @0
n2 ← n3 Told { id: 2206510009907955310, told: Answer(Number(7)) } @0
n2 Told { id: 1, told: Answer(Number(7)) }
as expected
