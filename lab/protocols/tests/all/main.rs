//! Golden stories and simulations of the protocols, one module per protocol.

mod broadcast;
mod causal;
mod causal_keyspaces;
mod commit;
mod discovery;
mod eventual;
mod paxos;
mod pbft;
mod quorum;
mod replica;
mod shards;
mod snapshot;
mod stories;
mod streams;
mod swim;
