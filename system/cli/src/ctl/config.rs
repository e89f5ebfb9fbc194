//! `config`.

use super::failure::Failure;
use super::global::Global;

/// Changes, compares, releases and rolls back configuration; runs programs with it
#[derive(Debug, clap::Args)]
pub struct Arguments {}

pub async fn run(_arguments: Arguments, _global: &Global) -> Result<(), Failure> {
    Ok(())
}
