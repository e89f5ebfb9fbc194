//! Keeps a lease alive.

use std::time::Duration;

use quorate_wire::etcd::etcdserverpb::LeaseKeepAliveResponse;
use tokio::time::Instant;

use crate::{Client, Error};

/// Renews a lease three times per lifetime, through any member that can be reached. See [`Client::keep_alive`].
#[derive(Debug)]
pub struct KeepAlive {
    client: Client,
    id: i64,
    /// Time of the next renewal.
    due: Instant,
    /// Time at which the lease has certainly ended unless it is renewed; unknown before the first renewal.
    expires: Option<Instant>,
}

impl Client {
    /// Keeps a lease alive for as long as [`KeepAlive::next`] is called.
    #[must_use]
    pub fn keep_alive(&self, id: i64) -> KeepAlive {
        KeepAlive { client: self.clone(), id, due: Instant::now(), expires: None }
    }
}

impl KeepAlive {
    /// Records that a grant or a renewal, sent at `asked`, has given the lease `ttl` seconds.
    pub(crate) fn renewed(&mut self, asked: Instant, ttl: i64) {
        let lifetime = Duration::from_secs(ttl.unsigned_abs());
        (self.due, self.expires) = (asked + lifetime / 3, Some(asked + lifetime));
    }

    /// Renews the lease when the next renewal is due. `Ok(None)` means that the lease has ended.
    ///
    /// # Errors
    /// Any [`Error`] of the first renewal; later ones only once the lease has certainly ended.
    pub async fn next(&mut self) -> Result<Option<LeaseKeepAliveResponse>, Error> {
        tokio::time::sleep_until(self.due).await;
        loop {
            let asked = Instant::now();
            match self.client.keep_alive_once(self.id).await {
                Ok(None) => return Ok(None),
                Ok(Some(answer)) => {
                    self.renewed(asked, answer.ttl);
                    return Ok(Some(answer));
                }
                Err(error) => {
                    if self.expires.is_none_or(|expires| Instant::now() >= expires) {
                        return Err(error);
                    }
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    }
}
