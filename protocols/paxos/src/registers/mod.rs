//! Registers that any node can change, without a log and without a leader: CASPaxos.
//!
//! References are to Rystsov, "CASPaxos: Replicated State Machines without logs" (2018).
//!
//! # The promise
//!
//! Every register is linearizable: each operation takes effect at one moment between its request and its answer. This holds for
//! reads and for refused compare-and-sets too. An operation that is repeated under its id, at any node, takes effect once, and gets
//! its first answer again. A register needs no other one, so a slow register delays nothing else.
//!
//! # The rules
//!
//! 1. *A change is a function* ([`Change`]). A proposer collects promises, takes the newest accepted state of the register, applies
//!    the function, and gets the result accepted (section 2.2). So Paxos chooses a chain of states instead of one value.
//! 2. *Every operation completes both phases*, also one that changes nothing. Otherwise a read could return a state that a minority
//!    has accepted, and the next read an older one.
//! 3. *A proposer keeps its promises* (the one-round-trip optimization, section 2.2.1). No other node has a ballot between `3.n1+4` and
//!    `3.n1+5`. So an acceptor that accepts the first has promised the second at the same time, and the proposer goes on with
//!    phase 2. When another proposer has come in between, its ballot is refused, and it starts with phase 1.
//! 4. *The state contains the ids of the operations* that produced it, the newest of each client with its answer.
//! 5. *A register is erased in three steps* (section 3.1). The client deletes the value, which an ordinary quorum accepts. Then *all*
//!    acceptors accept this last state: so none has an older one that could come back. With it, each node ends its own operations on the
//!    register. Only then do the acceptors forget the register.
//! 6. *An acceptor never forgets a promise.* Before it forgets a register, it raises its floor: the ballot that it has promised for all
//!    registers that it does not know. So a late message of an old proposer is refused. The paper numbers the proposers' ages for this
//!    purpose; one floor per acceptor does the same with less state.
//! 7. *A register moves to other acceptors through joint quorums* ([`Registers::adopt`]). During a move, each phase needs a majority of the current
//!    acceptors and a majority of the next ones. The move ends when each next acceptor has copied the newest state of the current ones.
//!
//! # Left out, and what that costs
//!
//! - **Cheap reads**: a read writes to the disks of a majority, like any operation (rule 2).
//! - **Batches over registers**: every register has messages and writes of its own.
//! - **Forwarding to one proposer**: a host that sends all operations on a register to the same node gets the one-round path and no
//!   competition. With several proposers, all of them make progress, but slowly.
//! - **Certain erasure**: an acceptor that misses the last message of an erasure keeps the empty state. That is harmless, and the next
//!   erasure of the register frees it.
//! - **Forgetting clients**: each client that ever changed a register costs an id and an answer in its state, until it is erased.
//! - **Giving up**: an operation goes on until it succeeds. The host decides how long a client waits, and may repeat the operation at
//!   another node.

mod acceptors;
mod change;
mod message;
mod moves;
mod node;
mod storage;

pub use change::{Change, Edit, OperationId, Outcome, Register};
pub use message::{Event, Message, NotErased, Request, Write};
pub use node::Registers;
pub use storage::{Memory, Storage};
