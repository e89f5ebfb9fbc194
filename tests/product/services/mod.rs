//! Discovery, Consul's API, DNS, configuration, ids, event streams, ledgers, semaphores, barriers and latches, on
//! real processes.

pub mod config;
pub mod consul;
pub mod discovery;
pub mod dns;
pub mod gateway;
pub mod ids;
pub mod ledger;
pub mod mock;
mod restore;
pub mod shell;
pub mod streams;
pub mod streams_faults;
pub mod sync;
