//! `barrier`.

use super::failure::Failure;
use super::global::Global;

/// Waits until a number of parties have arrived
#[derive(Debug, clap::Args)]
pub struct Arguments {}

pub async fn run(_arguments: Arguments, _global: &Global) -> Result<(), Failure> {
    Ok(())
}
