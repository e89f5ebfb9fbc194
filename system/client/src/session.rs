//! A lease that is renewed until its owner drops it.

use std::time::Duration;

use quorate_wire::etcd::etcdserverpb::{LeaseGrantRequest, LeaseRevokeRequest};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::{Client, Error};

/// A lease that a background task renews. After a drop it expires by itself; [`Session::close`] ends it at once.
#[derive(Debug)]
pub struct Session {
    client: Client,
    lease: i64,
    ended: watch::Receiver<bool>,
    renewing: JoinHandle<()>,
}

impl Client {
    /// Grants a lease of `ttl` and keeps it alive.
    ///
    /// # Errors
    /// Any [`Error`] of the grant.
    pub async fn session(&self, ttl: Duration) -> Result<Session, Error> {
        let ttl = i64::try_from(ttl.as_secs()).unwrap_or(i64::MAX);
        let asked = Instant::now();
        let granted = self.lease_grant(LeaseGrantRequest { ttl, id: 0 }).await?;
        let (lease, (end, ended)) = (granted.id, watch::channel(false));
        let mut renewals = self.keep_alive(lease);
        renewals.renewed(asked, granted.ttl);
        let renewing = quorate_env::spawn(async move {
            while let Ok(Some(_)) = renewals.next().await {}
            end.send_replace(true);
        });
        Ok(Session { client: self.clone(), lease, ended, renewing })
    }
}

impl Session {
    /// The ID of the lease.
    #[must_use]
    pub fn lease(&self) -> i64 {
        self.lease
    }

    /// Resolves when the lease has certainly ended.
    pub async fn ended(&self) {
        let mut ended = self.ended.clone();
        // If the sender is gone, the renewing task has ended, too.
        let _ = ended.wait_for(|ended| *ended).await;
    }

    /// Revokes the lease now, which deletes its keys.
    ///
    /// # Errors
    /// Any [`Error`]; the lease then expires by itself.
    pub async fn close(self) -> Result<(), Error> {
        self.renewing.abort();
        let request = LeaseRevokeRequest { id: self.lease };
        self.client.lease_revoke(request).await.map(drop)
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.renewing.abort();
    }
}
