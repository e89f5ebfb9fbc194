//! `--level` and `--max-staleness`: reads through `quorate.v1.Data` that say how old their answers can be.

use std::time::Duration;

use clap::{Args, ValueEnum};
use quorate_client::etcd::etcdserverpb::RangeRequest;
use quorate_client::native::{self, DataScanRequest, Keys, Served};
use quorate_client::{Client, Error, FROM_KEY};

use super::eventual;
use super::failure::{ERROR, Failure};
use super::output::{Format, Output};
use super::units::parse_duration;

/// Which writes an answer shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Level {
    /// All writes that were acknowledged before the read
    Linearizable,
    /// The writes up to some point, which is not before any that the session has seen
    Sequential,
    /// The writes that the asked member has
    Local,
}

/// The flags that choose how new an answer must be.
#[derive(Debug, Clone, Copy, Default, Args)]
pub struct Freshness {
    /// Which writes the answer must show [default: local with --max-staleness, else linearizable]
    #[arg(long, value_enum)]
    level: Option<Level>,
    /// The greatest age of the answer (200ms, 5s): a member whose state can be older asks the leader, or refuses
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    max_staleness: Option<Duration>,
}

impl Freshness {
    /// True if the command has one of the flags.
    pub fn is_chosen(&self) -> bool {
        self.level.is_some() || self.max_staleness.is_some()
    }

    /// The field `level` of a request.
    pub fn level(&self) -> i32 {
        let level = match self.level.or(self.max_staleness.map(|_| Level::Local)) {
            None => native::Level::Unspecified,
            Some(Level::Linearizable) => native::Level::Linearizable,
            Some(Level::Sequential) => native::Level::Sequential,
            Some(Level::Local) => native::Level::Local,
        };
        level.into()
    }

    /// The field `max_staleness_ms` of a request.
    pub fn max_staleness_ms(&self) -> Option<u64> {
        self.max_staleness.map(|age| u64::try_from(age.as_millis()).unwrap_or(u64::MAX))
    }
}

/// Reads and prints the keys of a request.
///
/// # Errors
/// A failed call, or a flag that only etcd's API has.
pub async fn get(
    output: &mut Output,
    client: &Client,
    request: RangeRequest,
    freshness: Freshness,
) -> Result<(), Failure> {
    let RangeRequest { key, range_end, limit, keys_only, .. } = request.clone();
    let keys = match &range_end {
        end if end.is_empty() => Keys::one(&key),
        end if *end == FROM_KEY => Keys { start: key.clone(), ..Keys::default() },
        end => Keys { start: key.clone(), end: end.clone(), ..Keys::default() },
    };
    if key.is_empty() {
        // A scan without any condition would read all keys.
        return Err(Failure::arguments("the key is empty: use --prefix '' for all keys"));
    }
    if request != (RangeRequest { key, range_end, limit, keys_only, ..Default::default() }) {
        return Err(Failure::arguments(
            "with --level and --max-staleness, only the flags --prefix, --from-key, --limit, --keys-only and --print-value-only work",
        ));
    }
    let mut scan = super::session::data(client).scan_request(DataScanRequest {
        keys: Some(keys),
        limit: u64::try_from(limit).unwrap_or_default(),
        keys_only,
        level: freshness.level(),
        max_staleness_ms: freshness.max_staleness_ms(),
        ..Default::default()
    });
    let mut found = scan.rest().await.map_err(|error| match (&error, freshness.max_staleness) {
        // The client asks one member after the other until its time is up.
        (Error::Timeout { after }, Some(most)) => Failure::new(ERROR, format!(
            "within {after:?}, no member gave an answer that is at most {most:?} old: name more members in --endpoints, or raise --max-staleness"
        )),
        _ => error.into(),
    })?;
    // Only strong keyspaces send their keys in order.
    found.sort_by(|one, other| one.key.cmp(&other.key));
    let served = scan.served().cloned().unwrap_or_default();
    eventual::items(output, &served, &found, "")?;
    tell_age(output, &served);
    Ok(())
}

/// Tells a person how old an answer can be. The formats for programs contain that.
pub fn tell_age(output: &Output, served: &Served) {
    if !matches!(output.format, Format::Simple | Format::Table) {
        return;
    }
    let level = served.level().as_str_name().trim_start_matches("LEVEL_").to_lowercase();
    let age = match served.staleness_ms {
        Some(0) => "up to date".to_owned(),
        Some(age) => format!("at most {age} ms old"),
        None => "of unknown age".to_owned(),
    };
    eprintln!("The answer is {level} and {age}.");
}
