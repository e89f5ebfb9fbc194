//! The configuration of applications: `quorate.v1.Config`.
//!
//! ```no_run
//! # async fn example(client: quorate_client::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use quorate_client::native::{ConfigEntry, ConfigSetRequest, ConfigWatchRequest};
//!
//! let port = ConfigEntry { key: "PORT".into(), value: "8080".into(), secret: false };
//! let entries = vec![port];
//! client.config_set(ConfigSetRequest { app: "web".into(), entries, ..Default::default() }).await?;
//!
//! let request = ConfigWatchRequest { app: "web".into(), instance: "web-1".into(), reveal: true };
//! let mut watcher = client.config_watch(request);
//! loop {
//!     let config = watcher.next().await?;
//!     println!("version {}: {:?}", config.version, config.entries);
//! }
//! # }
//! ```

use std::time::Duration;

use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::config_client::ConfigClient;
use tonic::{Code, Response, Status, Streaming};

use crate::call::Kind;
use crate::native_calls::calls;
use crate::{Client, Error, WriteError};

/// The pause before a watcher replaces a stream that has ended.
const REOPEN_PAUSE: Duration = Duration::from_millis(100);

calls! {
    /// Reads the keys of an app.
    Read ConfigGet as config_get: ConfigGetRequest -> ConfigGetResponse;
    /// Lists a page of the apps that the caller may read.
    Read ConfigList as config_list: ConfigListRequest -> ConfigListResponse;
    /// Lists a page of the versions of an app, newest first.
    Read ConfigHistory as config_history: ConfigHistoryRequest -> ConfigHistoryResponse;
    /// Compares two versions of an app.
    Read ConfigDiff as config_diff: ConfigDiffRequest -> ConfigDiffResponse;
}

macro_rules! changes {
    ($($(#[$doc:meta])* $rpc:ident as $name:ident: $ask:ident -> $answer:ident;)*) => {
        impl Client {
            $(
                $(#[$doc])*
                ///
                /// # Errors
                /// Whether the change was applied. [`WriteError::is_conflict`] says that the expected version is not the newest.
                pub async fn $name(&self, request: pb::$ask) -> Result<pb::$answer, WriteError> {
                    self.exchange(Kind::Write, Rpc::$rpc, &request).await.map_err(write_error)
                }
            )*
        }
    };
}

changes! {
    /// Sets and removes keys, and replaces the schema, in one version. Repeating the call creates no second version.
    ConfigSet as config_set: ConfigSetRequest -> ConfigChangeResponse;
    /// Creates a version with the values of an earlier one.
    ConfigRollback as config_rollback: ConfigRollbackRequest -> ConfigChangeResponse;
    /// Widens, promotes or aborts the staged release.
    ConfigRelease as config_release: ConfigReleaseRequest -> ConfigChangeResponse;
    /// Deletes an app with its history.
    ConfigDelete as config_delete: ConfigDeleteRequest -> ConfigDeleteResponse;
}

/// In this service, unlike etcd's, the code Aborted is a refusal.
fn write_error(error: Error) -> WriteError {
    match error.outcome() {
        crate::Outcome::Unknown if error.code() != Some(Code::Aborted) => {
            WriteError::Unknown(error)
        }
        crate::Outcome::Unknown | crate::Outcome::NotApplied => WriteError::NotApplied(error),
    }
}

/// Follows the values of an app through any member. See [`Client::config_watch`].
#[derive(Debug)]
pub struct ConfigWatcher {
    client: Client,
    request: pb::ConfigWatchRequest,
    stream: Option<Streaming<pb::ConfigGetResponse>>,
    last: Option<pb::ConfigGetResponse>,
}

impl Client {
    /// Follows the values of an app for one instance. The first call of [`ConfigWatcher::next`] connects.
    #[must_use]
    pub fn config_watch(&self, request: pb::ConfigWatchRequest) -> ConfigWatcher {
        ConfigWatcher { client: self.clone(), request, stream: None, last: None }
    }
}

impl ConfigWatcher {
    /// Returns the present values at the first call, and afterwards waits until they change. The version is 0 while the app
    /// does not exist. A broken stream is replaced, and no change is missed. Dropping the future is safe.
    ///
    /// # Errors
    /// No member accepted a new stream within the client's request timeout. The next call tries again.
    pub async fn next(&mut self) -> Result<pb::ConfigGetResponse, Error> {
        loop {
            let response = match &mut self.stream {
                Some(stream) => match stream.message().await {
                    Ok(Some(response)) => response,
                    // If the cause lasts, opening the next stream reports it.
                    Ok(None) | Err(_) => {
                        self.stream = None;
                        tokio::time::sleep(REOPEN_PAUSE).await;
                        continue;
                    }
                },
                None => {
                    let (first, stream) = open(&self.client, self.request.clone()).await?;
                    self.stream = Some(stream);
                    if self.last.as_ref().is_some_and(|last| is_repeated(last, &first)) {
                        continue;
                    }
                    first
                }
            };
            return Ok(self.last.insert(response).clone());
        }
    }
}

/// Whether the first response of a new stream has nothing new. A masked secret may have changed with the version, or with a restore.
fn is_repeated(last: &pb::ConfigGetResponse, first: &pb::ConfigGetResponse) -> bool {
    let is_masked = |entry: &pb::ConfigEntry| entry.secret && entry.value.is_empty();
    let is_other_version = (last.history, last.version) != (first.history, first.version);
    let may_hide_a_change = is_other_version && first.entries.iter().any(is_masked);
    last.entries == first.entries
        && (last.version == 0) == (first.version == 0)
        && !may_hide_a_change
}

/// Opens a stream, and reads its first response.
async fn open(
    client: &Client,
    request: pb::ConfigWatchRequest,
) -> Result<(pb::ConfigGetResponse, Streaming<pb::ConfigGetResponse>), Error> {
    let send = |channel, request| async move {
        let mut stream = ConfigClient::new(channel).watch(request).await?.into_inner();
        let first = stream.message().await?;
        let first = first.ok_or_else(|| Status::unavailable("the stream ended without values"))?;
        Ok(Response::new((first, stream)))
    };
    client.call(Kind::Read, request, send).await
}
