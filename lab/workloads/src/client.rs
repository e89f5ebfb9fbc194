//! Connects clients, creates keyspaces and repeats calls.

use crate::Member;
use quorate_client::native::{KeyspaceCreateRequest, KeyspaceKind, KeyspaceSettings, Served};
use quorate_client::{Client, Data, Options};
use quorate_env::Instant;
use std::time::Duration;

/// The time limit for an answer.
pub const PATIENCE: Duration = Duration::from_secs(3);
/// The pause after a failed call, because a refused connection fails at once.
pub(crate) const PAUSE: Duration = Duration::from_millis(20);
/// The time limit for the members to open a new keyspace, or to recover from a fault.
pub const OPEN_LIMIT: Duration = Duration::from_secs(30);

/// A client of the members at `endpoints`.
pub fn connect(endpoints: &[String], patience: Duration) -> Result<Client, String> {
    let options = Options {
        endpoints: endpoints.to_vec(),
        dial_timeout: Duration::from_secs(1),
        request_timeout: Some(patience),
        ..Options::default()
    };
    Client::new(options).map_err(|error| error.to_string())
}

/// The same for a keyspace.
pub(crate) fn connect_to(
    keyspace: &str,
    endpoints: &[String],
    patience: Duration,
) -> Result<Client, String> {
    let client = connect(endpoints, patience)?;
    if keyspace == "default" {
        Ok(client)
    } else {
        client.keyspace(keyspace).map_err(|error| error.to_string())
    }
}

/// The keys of a keyspace, through one member.
pub fn data_at(member: &Member, keyspace: &str, patience: Duration) -> Result<Data, String> {
    Ok(connect_to(keyspace, std::slice::from_ref(&member.client_url), patience)?.data())
}

/// Creates a keyspace, and waits until each member answers reads of it.
pub async fn create_keyspace(
    members: &[Member],
    name: &str,
    kind: KeyspaceKind,
    settings: KeyspaceSettings,
) -> Result<(), String> {
    let urls: Vec<_> = members.iter().map(|member| member.client_url.clone()).collect();
    let request = KeyspaceCreateRequest {
        name: name.to_owned(),
        kind: kind.into(),
        settings: Some(settings),
    };
    let created = connect(&urls, OPEN_LIMIT)?.keyspace_create(request).await;
    created.map_err(|error| format!("keyspace {name} cannot be created: {error}"))?;
    for member in members {
        let data = data_at(member, name, PATIENCE)?;
        retry(&member.name, async || data.get("ready").await).await?;
    }
    Ok(())
}

/// Repeats an attempt until it succeeds or [`OPEN_LIMIT`] has passed. The error is `context` with the last failure.
pub async fn retry<T, E: std::fmt::Display>(
    context: &str,
    mut attempt: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, String> {
    let begun = Instant::now();
    loop {
        match attempt().await {
            Ok(answer) => return Ok(answer),
            Err(why) if begun.elapsed() > OPEN_LIMIT => return Err(format!("{context}: {why}")),
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

/// The level that an answer claims, such as `causal`.
pub fn level_name(served: &Served) -> String {
    served.level().as_str_name().trim_start_matches("LEVEL_").to_ascii_lowercase()
}
