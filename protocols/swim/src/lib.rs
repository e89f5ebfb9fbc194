//! SWIM: every node knows which members of its cluster are alive, without a leader and without a list of members.
//!
//! The name stands for *Scalable Weakly-consistent Infection-style process group Membership*: Das, Gupta and Motivala, 2002.
//! The sections below are those of the paper.
//!
//! # What is promised
//!
//! - *A failure is found*: some node probes the failed member within two periods on average, and each node does within two
//!   rounds over all members. The member is dead for all a few periods later.
//! - *A failure is rarely imagined*: a member that answers nobody for a while is declared dead although it runs. It then
//!   refutes that, and is alive again for all.
//! - *News reaches everybody* with high probability, in a number of periods that grows like the logarithm of the members.
//! - *The cost is constant*: messages per node and period do not depend on the number of members.
//!
//! Nodes learn of a change at different times, so two nodes may disagree for a moment. What must never disagree, such as who
//! owns a lock, needs a consensus. [`Gossip`] is SWIM among members that a consensus has decided.
//!
//! # The rules
//!
//! 1. In each *period* a node pings one member. Without an answer in time, it asks three others to ping that member too. If
//!    nobody reaches it, the member is suspected. (Section 3.1.)
//! 2. The probes go round all members in random order, and a new member is inserted at a random place. (Section 4.3.)
//! 3. A suspected member that does not refute the suspicion for some periods is dead. (Section 4.2.)
//! 4. An *incarnation* is a number that only the member itself increases: when it starts, and to refute a claim. Of two
//!    [`Claim`]s the one with the higher incarnation is newer; in the same incarnation alive < suspect < dead < left.
//!    A node stores its incarnation before it says it.
//! 5. Updates travel on pings and answers, those first that were told least often. Each node repeats an update in a number
//!    of messages that grows like the logarithm of the members. (Section 4.1.)
//! 6. One in twenty periods, a node exchanges everything that it knows with a seed or any member, even a dead one. That is how a
//!    node joins, and how the two sides of a partition find each other again. Dead members in such a table are only suspected: the
//!    table may be old.
//! 7. A member that is dead or left is forgotten after 1,000 periods. Only the claim that it is alive brings an unknown
//!    member into the list. So those who have not forgotten it yet do not return it to the others.
//!
//! 8. All long times are counted in the node's own periods. A node that was paused learned nothing meanwhile, so it declares nobody
//!    dead when it continues.
//!
//! Two more rules are from Lifeguard (Dadgar, Phillips and Currey, 2017):
//!
//! 9. Every message to a suspected or dead member says so, and the member refutes it at once.
//! 10. A helper that does not reach the target says that too. When no helper says anything, the fault may be on the side of the asking
//!     node. It raises its *local health multiplier*, and with it all its periods and timeouts. It also does when others suspect it.
//!
//! # What differs from the paper
//!
//! There, a dead member never returns, and needs a new identity. Here a new incarnation revives it, because partitions and long
//! pauses end.
//!
//! # What is left out
//!
//! - Members are ids, and the host knows their addresses. An id has room for an IPv4 address and a port.
//! - Nodes are trusted. A wrong one can declare others dead again and again, and use up their incarnations.
//! - A message that is older than the memory of the dead can bring a member back for a moment, until a probe fails. So can a message
//!   that reaches a node which has just started.
//! - A node whose clock goes back only answers the others until the clock has caught up.
//! - The time to refute does not shrink when several nodes suspect the same member, as Lifeguard has it. Real failures are
//!   confirmed later than they could be.
//! - The exchanged tables grow with the members: 17 bytes for each, which is too much for one datagram from some 80 members on.
//!
//! # Example
//!
//! ```
//! use quorate_base::{Dice, Input, Instant, NodeId, Turn};
//! use quorate_swim::{Body, Config, State, Swim};
//! use std::time::Duration;
//!
//! let config = Config {
//!     seeds: vec![NodeId(1)],
//!     period: Duration::from_secs(1),
//!     timeout: Duration::from_millis(200),
//! };
//! let start = |id| Swim::new(NodeId(id), config.clone(), &[], Dice::new(id), Instant(0));
//! let (mut first, mut second) = (Turn::new(start(1)?), Turn::new(start(2)?));
//!
//! // Node 2 stores its incarnation, and then asks the seed for the members.
//! let now = Instant(0) + config.period;
//! let (ticket, _) = second.absorb(now, [Input::Timeout]).writes[0];
//! let batch = second.absorb(now, [Input::Durable(ticket)]);
//! let (to, message) = batch.sends[0].clone();
//! assert_eq!((to, message.body), (NodeId(1), Body::Sync));
//!
//! let batch = first.absorb(now, [Input::Received { from: NodeId(2), message }]);
//! assert_eq!(batch.events[0].member, NodeId(2));
//! assert_eq!(batch.events[0].claim.state, State::Alive);
//! # Ok::<(), quorate_swim::ConfigError>(())
//! ```

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod config;
mod gossip;
mod members;
mod message;
#[doc(hidden)]
pub mod mutants;
mod order;
mod swim;

pub use config::{Config, ConfigError};
pub use gossip::{Gossip, Health, Suspicion};
pub use message::{Body, Claim, Incarnation, Message, Request, State, Update};
pub use quorate_base::NodeId;
pub use swim::Swim;
