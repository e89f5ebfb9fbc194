//! Checks the flags of `quorate serve`, and turns them into the options of a member.

mod build;
mod discovery;
mod edge;
mod extensions;
mod gates;
mod place;
mod tokens;

pub use build::config;
pub use extensions::of as extensions;
pub use gates::warnings;

use crate::{Config, Extensions};
use quorate_flags::settings::Settings;
use quorate_flags::{FlagError, arguments, settings, table, value};

/// The options of a member with these flags, whatever the environment says.
///
/// # Errors
/// The errors of `quorate serve`.
pub fn parse(flags: &[String]) -> Result<(Config, Extensions), FlagError> {
    let (settings, _) = Settings::gather(arguments::parse(flags)?, &|_| None)?;
    Ok((config(&settings)?, extensions(&settings)?))
}
