//! `latch`.

use super::failure::Failure;
use super::global::Global;

/// Counts down to zero, and waits for that
#[derive(Debug, clap::Args)]
pub struct Arguments {}

pub async fn run(_arguments: Arguments, _global: &Global) -> Result<(), Failure> {
    Ok(())
}
