//! `snapshot`: saves all keyspaces or some of them to a file, and creates a new cluster from the file.
//!
//! `save` reads from a running member. `status` and `restore` only need the file; etcd has moved them to a separate
//! tool, etcdutl, while Quorate keeps the three commands together.

mod gaps;
mod ledger;
mod partial;
pub mod progress;
mod restore;
mod save;
mod status;
mod stopped;

use clap::Subcommand;

use super::failure::Failure;
use super::global::Global;

/// The commands below `snapshot`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Saves a backup of the cluster's keyspaces to a file
    Save(save::Arguments),
    /// Checks a backup file and tells what is in it
    Status(status::Arguments),
    /// Makes the data directory of a new member out of a backup file
    Restore(Box<restore::Arguments>),
}

pub async fn run(command: Command, global: &Global) -> Result<(), Failure> {
    match command {
        Command::Save(arguments) => save::run(arguments, global).await,
        Command::Status(arguments) => status::run(&arguments, global),
        Command::Restore(arguments) => restore::run(*arguments, global).await,
    }
}
