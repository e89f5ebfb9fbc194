//! `del`: deletes keys.

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use quorate_client::etcd::etcdserverpb::DeleteRangeRequest;

use super::answers;
use super::eventual::{self, Terms, unless_eventual};
use super::failure::Failure;
use super::get::interval;
use super::global::Global;

/// The time for cancelling the deletion of a range that is given by its two ends.
const TIME_TO_CANCEL: Duration = Duration::from_secs(2);

/// Removes the specified key or range of keys [key, range_end)
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  quorate del foo                 prints the number of keys deleted
  quorate del --prefix config/    every key under config/
  quorate del a m --range         the keys from a up to, not including, m
  quorate del foo --prev-kv       prints what was deleted too
  quorate del foo --if-version 7  exit code 7 if somebody has changed the key since")]
pub struct Arguments {
    /// The key, and optionally the end of a range (not included)
    #[arg(value_name = "KEY")]
    keys: Vec<OsString>,
    /// Every key that starts with KEY
    #[arg(long)]
    prefix: bool,
    /// Every key from KEY on, in byte order
    #[arg(long)]
    from_key: bool,
    /// Print the pairs as they were
    #[arg(long)]
    prev_kv: bool,
    /// Delete a range given by its two ends at once, without a warning
    #[arg(long)]
    range: bool,
    /// Delete only if the key has this version, as `history` and the dashboard show it. This is etcd's mod_revision
    #[arg(long, value_name = "VERSION", value_parser = NonEmptyStringValueParser::new(), conflicts_with_all = ["prefix", "from_key", "prev_kv", "range", "write", "read", "serial", "context"])]
    if_version: Option<String>,
    #[command(flatten)]
    terms: Terms,
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let ends = match arguments.keys.as_slice() {
        [key, end] if !arguments.range => Some((key.clone(), end.clone())),
        _ => None,
    };
    let (terms, version) = (arguments.terms.clone(), arguments.if_version.clone());
    let request = arguments.request()?;
    let mut output = global.output()?;
    if let Some((key, end)) = ends {
        eprintln!(
            "Warning: Keys between {key:?} and {end:?} will be deleted. Please interrupt the command within next 2 \
             seconds to cancel. You can provide `--range` flag to avoid the delay."
        );
        tokio::time::sleep(TIME_TO_CANCEL).await;
    }
    let client = global.client()?;
    let answer = match terms.are_chosen() || version.is_some() {
        true => None,
        false => unless_eventual(client.delete_range(request.clone()).await)?,
    };
    match answer {
        Some(answer) => answers::delete(&mut output, &answer)?,
        None => eventual::delete(&mut output, &client, request, terms, version).await?,
    }
    output.flush()
}

impl Arguments {
    /// The request that the arguments describe.
    ///
    /// # Errors
    /// Missing, superfluous or contradictory arguments.
    pub fn request(self) -> Result<DeleteRangeRequest, Failure> {
        if self.keys.is_empty() || self.keys.len() > 2 {
            let message =
                "del command needs one argument as key and an optional argument as range_end";
            return Err(Failure::arguments(message));
        }
        if self.keys.len() == 2 && self.if_version.is_some() {
            return Err(Failure::arguments("--if-version is for one key, and not for a range"));
        }
        let (key, range_end) = interval(self.keys, self.prefix, self.from_key)?;
        Ok(DeleteRangeRequest { key, range_end, prev_kv: self.prev_kv })
    }
}
