//! The options that only Quorate has, from the flags: placement, Redis, Consul and discovery.

use std::time::Duration;

use crate::{ConsulOptions, Extensions, MIN_USERS_MAX_AGE};

use super::FlagError;
use super::settings::Settings;
use super::value;
use quorate_host::HostExtensions;

/// Reads the flags.
///
/// # Errors
/// A flag has a value that it does not take.
pub fn of(settings: &Settings) -> Result<Extensions, FlagError> {
    let mut host = HostExtensions::default();
    host.log_segment_bytes = settings.count("log-segment-bytes");
    host.liars = value::urls(settings.text("chaos-liars")).map(str::to_owned).collect();
    if !host.liars.is_empty() && !settings.is("exit-with-parent") {
        return Err(FlagError(
            "--chaos-liars makes replicas of ledgers lie: it is for members that `quorate up` or `quorate chaos` started; leave it out".into(),
        ));
    }
    let audit_ledger = settings.text("audit-ledger").to_owned();
    if !audit_ledger.is_empty() && settings.text("audit-log").is_empty() {
        return Err(FlagError(format!(
            "--audit-ledger is {audit_ledger:?}, and there is no audit log: set --audit-log"
        )));
    }
    Ok(Extensions {
        audit_ledger,
        place: super::place::of(settings)?,
        client_cert_auth: settings.is("client-cert-auth"),
        users_max_age: users_max_age(settings)?,
        listen_redis_urls: super::edge::redis_urls(settings),
        redis_databases: value::databases(settings.text("redis-db"))
            .expect("checked when it was set"),
        discovery: super::discovery::options(settings)?,
        consul: consul(settings)?,
        dashboard: settings.is("dashboard"),
        host,
        ..Extensions::default()
    })
}

fn users_max_age(settings: &Settings) -> Result<Duration, FlagError> {
    let (age, least) = (settings.time("users-max-age"), MIN_USERS_MAX_AGE);
    if age.is_zero() || age >= least {
        return Ok(age);
    }
    Err(FlagError(format!(
        "--users-max-age is {age:?}: choose at least {least:?}, or 0 for no limit"
    )))
}

fn consul(settings: &Settings) -> Result<ConsulOptions, FlagError> {
    let node_id = settings.text("consul-node-id").to_owned();
    let lengths = node_id.split('-').map(str::len);
    let is_hex = node_id.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
    if !(node_id.is_empty() || is_hex && lengths.eq([8, 4, 4, 4, 12])) {
        return Err(FlagError(format!("--consul-node-id is {node_id:?}: expected a UUID")));
    }
    let pair = |word: &str| match word.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err(FlagError(format!("--consul-node-meta has {word:?}: expected KEY=VALUE"))),
    };
    let pairs = value::urls(settings.text("consul-node-meta")).map(pair);
    let node_meta = pairs.collect::<Result<_, _>>()?;
    Ok(ConsulOptions { listen_urls: settings.urls("listen-consul-urls"), node_id, node_meta })
}

#[cfg(test)]
mod tests {
    use super::super::arguments;
    use super::*;

    fn with(flags: &str) -> Result<Extensions, FlagError> {
        let words: Vec<String> = flags.split_whitespace().map(str::to_owned).collect();
        of(&Settings::gather(arguments::parse(&words)?, &|_| None)?.0)
    }

    #[test]
    fn certificates_name_users_only_with_client_cert_auth() {
        assert!(!with("--trusted-ca-file ca.pem").unwrap().client_cert_auth);
        assert!(with("--trusted-ca-file ca.pem --client-cert-auth").unwrap().client_cert_auth);
    }

    #[test]
    fn the_age_of_users_must_leave_time_for_a_confirmation() {
        assert_eq!(with("").unwrap().users_max_age, Extensions::default().users_max_age);
        assert_eq!(with("").unwrap().host, Extensions::default().host);
        assert!(with("--users-max-age 0").unwrap().users_max_age.is_zero());
        assert!(with("--users-max-age 1s").unwrap_err().0.contains("at least 5s"));
    }
}
