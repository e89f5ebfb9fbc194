# Every key has a proposer: node 3 for the key "k". Node 1 passes the addition on to it. Node 3 carries it out, but its answer is lost, and it dies.
nodes 3 patience=150ms
add 1 k 5 id=1
deliver kind=Propose
deliver kind=Register
deliver kind=Register
deliver kind=Register
deliver kind=Register
drop kind=Proposed
crash 3
---
n1 → n3 Propose { key: b"k", id: f6648ff343ae8e0b.1, change: SerialChange { operation: Update(Add(5)), time: 0ns } }
n3 ← n1 Propose { key: b"k", id: f6648ff343ae8e0b.1, change: SerialChange { operation: Update(Add(5)), time: 0ns } }
n3 writes #1 Promised(b"k", 1.n3)
n3 → n1 Register(Prepare { key: b"k", ballot: 1.n3 })
n3 → n2 Register(Prepare { key: b"k", ballot: 1.n3 })
n1 ← n3 Register(Prepare { key: b"k", ballot: 1.n3 })
n1 writes #1 Promised(b"k", 1.n3)
n1 → n3 Register(Promise { key: b"k", ballot: 1.n3, accepted: None })
n2 ← n3 Register(Prepare { key: b"k", ballot: 1.n3 })
n2 writes #1 Promised(b"k", 1.n3)
n2 → n3 Register(Promise { key: b"k", ballot: 1.n3, accepted: None })
n3 ← n1 Register(Promise { key: b"k", ballot: 1.n3, accepted: None })
n3 writes #2 Accepted(b"k", 1.n3, Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} })
n3 → n1 Register(Accept { key: b"k", ballot: 1.n3, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false })
n3 → n2 Register(Accept { key: b"k", ballot: 1.n3, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false })
n3 ← n2 Register(Promise { key: b"k", ballot: 1.n3, accepted: None })
n1 ← n3 Register(Accept { key: b"k", ballot: 1.n3, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false })
n1 writes #2 Accepted(b"k", 1.n3, Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} })
n1 → n3 Register(Accepted { key: b"k", ballot: 1.n3 })
n2 ← n3 Register(Accept { key: b"k", ballot: 1.n3, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false })
n2 writes #2 Accepted(b"k", 1.n3, Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} })
n2 → n3 Register(Accepted { key: b"k", ballot: 1.n3 })
n3 ← n1 Register(Accepted { key: b"k", ballot: 1.n3 })
n3 → n1 Proposed { id: f6648ff343ae8e0b.1, outcome: Done(Answer(Number(5))) }
n3 ← n2 Register(Accepted { key: b"k", ballot: 1.n3 })
n3 → n1 Proposed { id: f6648ff343ae8e0b.1, outcome: Done(Answer(Number(5))) } (dropped)
n3 crashed

# Node 1 waits for 150 ms. Then it gives the operation to the next replica, under the same id. A majority remembers the id, so the answer is 5 again, and not 10.
run 1s
expect 1 k=5
---
n1 writes #3 Promised(b"k", 2.n1)
n1 → n2 Register(Prepare { key: b"k", ballot: 2.n1 })
n1 → n3 Register(Prepare { key: b"k", ballot: 2.n1 })
n2 ← n1 Register(Prepare { key: b"k", ballot: 2.n1 })
n2 writes #3 Promised(b"k", 2.n1)
n2 → n1 Register(Promise { key: b"k", ballot: 2.n1, accepted: Some((1.n3, Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} })) })
n3 ← n1 Register(Prepare { key: b"k", ballot: 2.n1 }) (lost)
n1 ← n2 Register(Promise { key: b"k", ballot: 2.n1, accepted: Some((1.n3, Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} })) })
n1 writes #4 Accepted(b"k", 2.n1, Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} })
n1 → n2 Register(Accept { key: b"k", ballot: 2.n1, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false })
n1 → n3 Register(Accept { key: b"k", ballot: 2.n1, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false })
n2 ← n1 Register(Accept { key: b"k", ballot: 2.n1, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false })
n2 writes #4 Accepted(b"k", 2.n1, Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} })
n2 → n1 Register(Accepted { key: b"k", ballot: 2.n1 })
n3 ← n1 Register(Accept { key: b"k", ballot: 2.n1, register: Register { value: Some(b"5"), applied: {17754473905976675851: (1, Answer(Number(5)))} }, erases: false }) (lost)
n1 ← n2 Register(Accepted { key: b"k", ballot: 2.n1 })
n1 SerialEvent { id: 1, outcome: Done(Answer(Number(5))) }
as expected

# The next operation does not wait for node 3.
add 1 k 1 id=2
run 20ms
expect 1 k=6
---
n1 writes #5 Accepted(b"k", 2.n1+1, Register { value: Some(b"6"), applied: {17754473905976675851: (1000000, Answer(Number(6)))} })
n1 → n2 Register(Accept { key: b"k", ballot: 2.n1+1, register: Register { value: Some(b"6"), applied: {17754473905976675851: (1000000, Answer(Number(6)))} }, erases: false })
n1 → n3 Register(Accept { key: b"k", ballot: 2.n1+1, register: Register { value: Some(b"6"), applied: {17754473905976675851: (1000000, Answer(Number(6)))} }, erases: false })
n2 ← n1 Register(Accept { key: b"k", ballot: 2.n1+1, register: Register { value: Some(b"6"), applied: {17754473905976675851: (1000000, Answer(Number(6)))} }, erases: false })
n2 writes #5 Accepted(b"k", 2.n1+1, Register { value: Some(b"6"), applied: {17754473905976675851: (1000000, Answer(Number(6)))} })
n2 → n1 Register(Accepted { key: b"k", ballot: 2.n1+1 })
n3 ← n1 Register(Accept { key: b"k", ballot: 2.n1+1, register: Register { value: Some(b"6"), applied: {17754473905976675851: (1000000, Answer(Number(6)))} }, erases: false }) (lost)
n1 ← n2 Register(Accepted { key: b"k", ballot: 2.n1+1 })
n1 SerialEvent { id: 2, outcome: Done(Answer(Number(6))) }
as expected
