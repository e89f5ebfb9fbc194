//! The laws of shards without faults. The world `shards` in `lab/protocols` has the faults.

mod balance;
mod direct;
mod formats;
mod map;
mod transactions;
mod watch;
