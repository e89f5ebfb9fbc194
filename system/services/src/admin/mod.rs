//! Creates, changes and describes keyspaces, and moves them to where they belong.

pub mod create;
pub mod keyspaces;
pub mod permissions;
pub mod places;
pub mod rebalance;
