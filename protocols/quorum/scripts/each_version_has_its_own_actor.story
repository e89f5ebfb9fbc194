# A counter keeps one sum for each actor. Two additions of a replica to one version have the same actor, so there is one word.
nodes 3
add 1 k ACTOR id=1
stabilize
add 1 k ACTOR id=2
stabilize
expect 1 k=n3477c2b9042c19eb
---
n1 → n2 Fetch { token: #1, key: b"k" }
n1 → n3 Fetch { token: #1, key: b"k" }
n2 ← n1 Fetch { token: #1, key: b"k" }
n2 → n1 Fetched { token: #1, state: None }
n3 ← n1 Fetch { token: #1, key: b"k" }
n3 → n1 Fetched { token: #1, state: None }
n1 ← n2 Fetched { token: #1, state: None }
n1 writes #1 State(b"k", +n3477c2b9042c19eb of 0ns+1@n7773)
n1 → n2 Store { token: #2, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n1 → n3 Store { token: #2, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n1 ← n3 Fetched { token: #1, state: None }
n2 ← n1 Store { token: #2, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n2 writes #1 State(b"k", +n3477c2b9042c19eb of 0ns+1@n7773)
n2 → n1 Stored { token: #2, stamp: 0ns+1@n7773 }
n3 ← n1 Store { token: #2, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n3 writes #1 State(b"k", +n3477c2b9042c19eb of 0ns+1@n7773)
n3 → n1 Stored { token: #2, stamp: 0ns+1@n7773 }
n1 ← n2 Stored { token: #2, stamp: 0ns+1@n7773 }
n1 Finished { id: 1, outcome: Updated { answer: , stamp: 0ns+1@n7773 } }
n1 ← n3 Stored { token: #2, stamp: 0ns+1@n7773 }
n1 → n2 Fetch { token: #3, key: b"k" }
n1 → n3 Fetch { token: #3, key: b"k" }
n2 ← n1 Fetch { token: #3, key: b"k" }
n2 → n1 Fetched { token: #3, state: Some(+n3477c2b9042c19eb of 0ns+1@n7773) }
n3 ← n1 Fetch { token: #3, key: b"k" }
n3 → n1 Fetched { token: #3, state: Some(+n3477c2b9042c19eb of 0ns+1@n7773) }
n1 ← n2 Fetched { token: #3, state: Some(+n3477c2b9042c19eb of 0ns+1@n7773) }
n1 → n2 Store { token: #4, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n1 → n3 Store { token: #4, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n1 ← n3 Fetched { token: #3, state: Some(+n3477c2b9042c19eb of 0ns+1@n7773) }
n2 ← n1 Store { token: #4, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n2 → n1 Stored { token: #4, stamp: 0ns+1@n7773 }
n3 ← n1 Store { token: #4, key: b"k", state: +n3477c2b9042c19eb of 0ns+1@n7773, voucher: None }
n3 → n1 Stored { token: #4, stamp: 0ns+1@n7773 }
n1 ← n2 Stored { token: #4, stamp: 0ns+1@n7773 }
n1 Finished { id: 2, outcome: Updated { answer: n3477c2b9042c19eb, stamp: 0ns+1@n7773 } }
n1 ← n3 Stored { token: #4, stamp: 0ns+1@n7773 }
as expected

# The key is deleted and created again. With the old actor, the new sum would merge with the old one wherever the deletion is late.
delete 1 k id=3
stabilize
add 1 k ACTOR id=4
stabilize
expect 1 k=ne832625f1b409253
---
n1 writes #2 State(b"k", deleted at 0ns+3@n7773)
n1 → n2 Store { token: #5, key: b"k", state: deleted at 0ns+3@n7773, voucher: None }
n1 → n3 Store { token: #5, key: b"k", state: deleted at 0ns+3@n7773, voucher: None }
n2 ← n1 Store { token: #5, key: b"k", state: deleted at 0ns+3@n7773, voucher: None }
n2 writes #2 State(b"k", deleted at 0ns+3@n7773)
n2 → n1 Stored { token: #5, stamp: 0ns+3@n7773 }
n3 ← n1 Store { token: #5, key: b"k", state: deleted at 0ns+3@n7773, voucher: None }
n3 writes #2 State(b"k", deleted at 0ns+3@n7773)
n3 → n1 Stored { token: #5, stamp: 0ns+3@n7773 }
n1 ← n2 Stored { token: #5, stamp: 0ns+3@n7773 }
n1 Finished { id: 3, outcome: Applied(0ns+3@n7773) }
n1 ← n3 Stored { token: #5, stamp: 0ns+3@n7773 }
n1 → n2 Fetch { token: #6, key: b"k" }
n1 → n3 Fetch { token: #6, key: b"k" }
n2 ← n1 Fetch { token: #6, key: b"k" }
n2 → n1 Fetched { token: #6, state: Some(deleted at 0ns+3@n7773) }
n3 ← n1 Fetch { token: #6, key: b"k" }
n3 → n1 Fetched { token: #6, state: Some(deleted at 0ns+3@n7773) }
n1 ← n2 Fetched { token: #6, state: Some(deleted at 0ns+3@n7773) }
n1 writes #3 State(b"k", deleted at 0ns+3@n7773 +ne832625f1b409253 of 0ns+4@n7773)
n1 → n2 Store { token: #7, key: b"k", state: +ne832625f1b409253 of 0ns+4@n7773, voucher: None }
n1 → n3 Store { token: #7, key: b"k", state: +ne832625f1b409253 of 0ns+4@n7773, voucher: None }
n1 ← n3 Fetched { token: #6, state: Some(deleted at 0ns+3@n7773) }
n2 ← n1 Store { token: #7, key: b"k", state: +ne832625f1b409253 of 0ns+4@n7773, voucher: None }
n2 writes #3 State(b"k", deleted at 0ns+3@n7773 +ne832625f1b409253 of 0ns+4@n7773)
n2 → n1 Stored { token: #7, stamp: 0ns+4@n7773 }
n3 ← n1 Store { token: #7, key: b"k", state: +ne832625f1b409253 of 0ns+4@n7773, voucher: None }
n3 writes #3 State(b"k", deleted at 0ns+3@n7773 +ne832625f1b409253 of 0ns+4@n7773)
n3 → n1 Stored { token: #7, stamp: 0ns+4@n7773 }
n1 ← n2 Stored { token: #7, stamp: 0ns+4@n7773 }
n1 Finished { id: 4, outcome: Updated { answer: , stamp: 0ns+4@n7773 } }
n1 ← n3 Stored { token: #7, stamp: 0ns+4@n7773 }
as expected
