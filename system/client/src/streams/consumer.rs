//! A member of a consumer group.

use std::time::Duration;

use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1 as pb;

use super::{StreamError, Streams};
use crate::{Error, Session};

/// A consumer of a group. It gets each event at least once, so handling an event twice must do no harm.
#[derive(Debug)]
pub struct Consumer {
    streams: Streams,
    group: String,
    session: Session,
}

impl Streams {
    /// Joins a consumer group. If this process dies, other consumers get its events after `ttl`.
    ///
    /// # Errors
    /// No lease was granted.
    pub async fn consumer(&self, group: &str, ttl: Duration) -> Result<Consumer, Error> {
        let session = self.client.session(ttl).await?;
        Ok(Consumer { streams: self.clone(), group: group.to_owned(), session })
    }
}

impl Consumer {
    /// Waits up to `wait`, at most a minute, for at most `limit` events. Settle them before the next call, or they come again.
    ///
    /// # Errors
    /// Any [`StreamError`] of a call. After "requested lease not found" the session has ended: join the group again.
    pub async fn receive(
        &self,
        limit: u32,
        wait: Duration,
    ) -> Result<Vec<pb::StreamDelivery>, StreamError> {
        let (group, lease) = (self.group.clone(), self.session.lease());
        let wait = wait.min(Duration::from_secs(60));
        let request =
            pb::StreamReceiveRequest { group, lease, limit, wait_ms: wait.as_millis() as u32 };
        let response: pb::StreamReceiveResponse =
            self.streams.repeat(Rpc::StreamsReceive, &request, wait, |_| true).await?;
        Ok(response.deliveries)
    }

    /// Says that the events at these positions are handled.
    ///
    /// # Errors
    /// Any [`StreamError`] of a call.
    pub async fn acknowledge(&self, positions: &[u64]) -> Result<pb::StreamGroup, StreamError> {
        let acknowledge = positions.to_vec();
        self.streams.settle(pb::StreamSettleRequest { acknowledge, ..self.request() }).await
    }

    /// Gives events back, so that any consumer can try them again.
    ///
    /// # Errors
    /// Any [`StreamError`] of a call.
    pub async fn release(&self, positions: &[u64]) -> Result<pb::StreamGroup, StreamError> {
        let release = positions.to_vec();
        self.streams.settle(pb::StreamSettleRequest { release, ..self.request() }).await
    }

    /// Stops the delivery of events until somebody replays them.
    ///
    /// # Errors
    /// Any [`StreamError`] of a call.
    pub async fn park(
        &self,
        positions: &[u64],
        reason: &str,
    ) -> Result<pb::StreamGroup, StreamError> {
        let (park, reason) = (positions.to_vec(), reason.to_owned());
        self.streams.settle(pb::StreamSettleRequest { park, reason, ..self.request() }).await
    }

    /// Leaves the group. Other consumers get the unsettled events at once.
    ///
    /// # Errors
    /// Any [`Error`]; the session then expires by itself.
    pub async fn close(self) -> Result<(), Error> {
        self.session.close().await
    }

    fn request(&self) -> pb::StreamSettleRequest {
        let (group, lease) = (self.group.clone(), self.session.lease());
        pb::StreamSettleRequest { group, lease, ..Default::default() }
    }
}
