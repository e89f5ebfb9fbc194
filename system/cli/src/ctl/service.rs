//! `service`.

use super::failure::Failure;
use super::global::Global;

/// Registers, lists, resolves and watches services
#[derive(Debug, clap::Args)]
pub struct Arguments {}

pub async fn run(_arguments: Arguments, _global: &Global) -> Result<(), Failure> {
    Ok(())
}
