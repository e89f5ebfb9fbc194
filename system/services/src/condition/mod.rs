//! The condition of this member: whether it is ready, healthy, in agreement with the others and has free disk space, and
//! what it does about it.

pub mod corruption;
pub mod downgrade;
pub mod gossip;
pub mod health;
pub mod leadership;
pub mod learner;
