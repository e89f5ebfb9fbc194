//! The commands as people meet them: what each prints, how it ends, and what it says to bad input.

mod backup;
mod backup_eventual;
mod backup_keyspaces;
mod causal;
mod check;
pub mod common;
mod conflicts;
pub mod ctl;
mod cuts;
mod eventual;
mod keyspaces;
mod manual;
mod no_mutants;
mod serve;
mod sim;
mod suspicion;
mod top;
pub mod up;
