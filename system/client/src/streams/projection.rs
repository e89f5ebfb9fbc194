//! Projections: keys that are computed from events, and stored in one transaction with the position of the last event.

use std::collections::BTreeMap;

use bytes::Bytes;
use quorate_wire::etcd::etcdserverpb::TxnRequest;
use quorate_wire::native::v1 as pb;

use super::{ApplicationError, PAUSE, StreamError, Streams, Subscription};
use crate::compare::{self, Equal};
use crate::{Client, Error, Outcome, op};

/// A transaction takes no further event when it has this many rows or bytes. A member allows 128 operations by default.
const MAX_ROWS: usize = 64;
const MAX_BYTES: usize = 512 << 10;

/// Computes rows from events. Each event changes the rows exactly once, even if several processes run the projection.
///
/// The position is in the key `PREFIXposition`, and the rows are under `PREFIXrows/`. Delete the prefix to compute the rows again. The
/// handler may see an event several times, so it must change nothing but the rows.
#[derive(Debug)]
pub struct Projection {
    streams: Streams,
    prefix: String,
    selection: pb::StreamSelection,
    /// `None` at the start and after a failure: the position must be read.
    running: Option<Running>,
}

#[derive(Debug)]
struct Running {
    subscription: Subscription,
    /// The stored position, and the revision that wrote it.
    position: u64,
    revision: i64,
}

/// The rows of a projection, with the changes that are not committed yet.
#[derive(Debug)]
pub struct Rows {
    client: Client,
    prefix: String,
    /// `None` deletes the row.
    changes: BTreeMap<String, Option<Bytes>>,
}

impl Rows {
    /// Reads a row.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn get(&self, row: &str) -> Result<Option<Bytes>, Error> {
        match self.changes.get(row) {
            Some(changed) => Ok(changed.clone()),
            None => self.client.kv().get(self.key(row)).await,
        }
    }

    /// Writes a row.
    pub fn put(&mut self, row: &str, value: impl Into<Bytes>) {
        self.changes.insert(row.to_owned(), Some(value.into()));
    }

    /// Deletes a row.
    pub fn delete(&mut self, row: &str) {
        self.changes.insert(row.to_owned(), None);
    }

    fn key(&self, row: &str) -> String {
        format!("{}rows/{row}", self.prefix)
    }

    fn is_full(&self) -> bool {
        let bytes: usize = self.changes.values().flatten().map(Bytes::len).sum();
        self.changes.len() >= MAX_ROWS || bytes >= MAX_BYTES
    }
}

impl Streams {
    /// A projection of the selected events into the keys under `prefix`, in the same keyspace.
    #[must_use]
    pub fn projection(&self, prefix: &str, selection: pb::StreamSelection) -> Projection {
        Projection { streams: self.clone(), prefix: prefix.to_owned(), selection, running: None }
    }
}

impl Projection {
    /// The rows, for reading. Changes that are made through this value are never stored.
    #[must_use]
    pub fn rows(&self) -> Rows {
        let (client, prefix) = (self.streams.client.clone(), self.prefix.clone());
        Rows { client, prefix, changes: BTreeMap::new() }
    }

    /// Handles all events that were appended before the call.
    ///
    /// # Errors
    /// As [`Projection::step`].
    pub async fn catch_up(
        &mut self,
        mut handle: impl AsyncFnMut(&mut Rows, &pb::StreamRecord) -> Result<(), ApplicationError>,
    ) -> Result<(), StreamError> {
        // A new subscription begins with a linearizable read.
        self.running = None;
        while !self.step(&mut handle).await? {}
        Ok(())
    }

    /// Waits for the next events, handles them, and commits the rows with the position. Returns whether the projection has caught up.
    ///
    /// # Errors
    /// A call or `handle` has failed. The next step continues at the stored position, as it does after the future was dropped.
    pub async fn step(
        &mut self,
        mut handle: impl AsyncFnMut(&mut Rows, &pb::StreamRecord) -> Result<(), ApplicationError>,
    ) -> Result<bool, StreamError> {
        let mut running = match self.running.take() {
            Some(running) => running,
            None => self.start().await?,
        };
        let (batch, mut rows) = (running.subscription.next_batch().await?, self.rows());
        for record in &batch.records {
            handle(&mut rows, record).await.map_err(StreamError::Application)?;
            if rows.is_full() && !self.commit(&mut running, &mut rows, record.position).await? {
                return Ok(false);
            }
        }
        let has_moved = running.position < batch.position;
        if has_moved && !self.commit(&mut running, &mut rows, batch.position).await? {
            return Ok(false);
        }
        self.running = Some(running);
        Ok(batch.caught_up)
    }

    fn position_key(&self) -> String {
        format!("{}position", self.prefix)
    }

    async fn start(&self) -> Result<Running, StreamError> {
        let key = self.position_key();
        let stored = self.streams.client.range(op::get_request(key.as_bytes())).await?.kvs.pop();
        let (position, revision) = match stored {
            None => (0, 0),
            Some(pair) => {
                let position = str::from_utf8(&pair.value).ok().and_then(|text| text.parse().ok());
                let damaged = || Error::Settings(format!("key {key:?} holds no position"));
                (position.ok_or_else(damaged)?, pair.mod_revision)
            }
        };
        let (selection, after) = (Some(self.selection.clone()), Some(position));
        let request = pb::StreamSubscribeRequest { selection, after, ..Default::default() };
        Ok(Running { subscription: self.streams.subscribe(request).await?, position, revision })
    }

    /// Commits the rows and the position. Returns false if another process has moved the position, or if the outcome is unknown.
    async fn commit(
        &self,
        running: &mut Running,
        rows: &mut Rows,
        position: u64,
    ) -> Result<bool, Error> {
        let change = |(row, value): (String, Option<Bytes>)| match value {
            Some(value) => op::put(rows.key(&row), value),
            None => op::delete(rows.key(&row)),
        };
        let mut success: Vec<_> = rows.changes.clone().into_iter().map(change).collect();
        rows.changes.clear();
        success.push(op::put(self.position_key(), position.to_string()));
        let compare = vec![compare::mod_revision(self.position_key(), Equal, running.revision)];
        match self.streams.client.txn(TxnRequest { compare, success, failure: Vec::new() }).await {
            Ok(response) => {
                running.position = position;
                running.revision = response.header.map_or(0, |header| header.revision);
                Ok(response.succeeded)
            }
            Err(error) if error.outcome() == Outcome::Unknown => {
                tokio::time::sleep(PAUSE).await;
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}
