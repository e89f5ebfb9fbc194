//! `semaphore`.

use super::failure::Failure;
use super::global::Global;

/// Lets a limited number of holders work at the same time
#[derive(Debug, clap::Args)]
pub struct Arguments {}

pub async fn run(_arguments: Arguments, _global: &Global) -> Result<(), Failure> {
    Ok(())
}
