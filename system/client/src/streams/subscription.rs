//! Subscriptions, which continue after the last received position when a member fails.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::streams_client::StreamsClient;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tonic::Streaming;

use super::{PAUSE, StreamError, Streams};
use crate::call::wants_new_token;
use crate::opener::{Opener, Opens, is_final};
use crate::picker::Slot;
use crate::{Client, Error};

type Batch = pb::StreamSubscribeResponse;

/// The selected events by ascending position, each of them once.
#[derive(Debug)]
pub struct Subscription {
    source: Source,
    /// The events that were received and not yet returned.
    records: VecDeque<pb::StreamRecord>,
    /// The position of the last received batch, and whether that batch had caught up.
    received: (u64, bool),
    history: u64,
    /// [`Subscription::next_batch`] has not returned the first batch yet.
    is_new: bool,
}

#[derive(Debug)]
enum Source {
    One(Box<OneMember>),
    Any(AnyMember),
}

impl Streams {
    /// Subscribes at one member at a time, and returns when that member has answered.
    ///
    /// # Errors
    /// As [`Subscription::next`].
    pub async fn subscribe(
        &self,
        request: pb::StreamSubscribeRequest,
    ) -> Result<Subscription, StreamError> {
        let mut member = OneMember::new(&self.client, request);
        let first = member.next().await?;
        Ok(Subscription::new(Source::One(Box::new(member)), first))
    }

    /// Subscribes at all endpoints at once, and takes each event from the member that sends it first. A slow or frozen member then causes
    /// no delay. Each event crosses the network once for each endpoint.
    ///
    /// # Errors
    /// The subscription has failed at every endpoint.
    pub async fn subscribe_any(
        &self,
        request: pb::StreamSubscribeRequest,
    ) -> Result<Subscription, StreamError> {
        let (after, history) = match request.after {
            Some(after) => (after, request.history),
            // The members would choose different heads.
            None => self.subscribe(request.clone()).await.map(|it| (it.position(), it.history))?,
        };
        let endpoints = &self.client.options().endpoints;
        let (sender, batches) = mpsc::channel(1);
        let progress = Arc::new(Progress { position: after.into(), history: history.into() });
        let mut tasks = JoinSet::new();
        for (index, endpoint) in endpoints.iter().enumerate() {
            let (client, request) = (self.client.only(endpoint)?, request.clone());
            quorate_env::spawn_in(
                &mut tasks,
                follow(client, request, progress.clone(), index, sender.clone()),
            );
        }
        let mut any = AnyMember { tasks, batches, progress, failed: BTreeSet::new() };
        let first = any.next().await?;
        Ok(Subscription::new(Source::Any(any), first))
    }
}

impl Subscription {
    fn new(source: Source, first: Batch) -> Self {
        let (received, history) = ((first.position, first.caught_up), first.history);
        Self { source, records: first.records.into(), received, history, is_new: true }
    }

    /// Waits for the next event. Dropping the future loses no event.
    ///
    /// # Errors
    /// Retention has removed the next event, a right is missing, or no member can be reached. A further call tries again.
    /// After a restore of the cluster, every call fails with [`pb::StreamReason::OtherHistory`].
    pub async fn next(&mut self) -> Result<pb::StreamRecord, StreamError> {
        loop {
            if let Some(record) = self.records.pop_front() {
                return Ok(record);
            }
            self.receive().await?;
        }
    }

    /// Waits for the next events. A batch without events says that the position has moved, or that the subscription has caught up.
    ///
    /// # Errors
    /// As [`Subscription::next`].
    pub async fn next_batch(&mut self) -> Result<Batch, StreamError> {
        if !std::mem::take(&mut self.is_new) && self.records.is_empty() {
            self.receive().await?;
        }
        let ((position, caught_up), history) = (self.received, self.history);
        Ok(Batch {
            records: std::mem::take(&mut self.records).into(),
            position,
            caught_up,
            history,
        })
    }

    /// All selected events up to this position have been returned. A new subscription continues after it.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.records.front().map_or(self.received.0, |next| next.position - 1)
    }

    /// Identifies the log that the positions belong to. Store it with a position, and put both into the request that continues there.
    #[must_use]
    pub fn history(&self) -> u64 {
        self.history
    }

    async fn receive(&mut self) -> Result<(), StreamError> {
        let batch = match &mut self.source {
            Source::One(member) => member.next().await?,
            Source::Any(members) => members.next().await?,
        };
        self.history = batch.history;
        (self.records, self.received) = (batch.records.into(), (batch.position, batch.caught_up));
        Ok(())
    }
}

impl Opens for pb::StreamSubscribeRequest {
    type Stream = Streaming<Batch>;

    async fn open_at(&self, client: &Client, slot: &Slot) -> Result<Self::Stream, Error> {
        let open = || async {
            let request = client.request(slot, self.clone()).await?;
            let limit = client.options().max_answer_bytes;
            let mut service =
                StreamsClient::new(slot.channel.clone()).max_decoding_message_size(limit);
            let opened = service.subscribe(request).await;
            opened.map(tonic::Response::into_inner).map_err(|status| Error::of(&status, &slot.name))
        };
        match open().await {
            // A subscription may outlive the token with which it began.
            Err(error) if wants_new_token(&error) && client.forget_token() => open().await,
            opened => opened,
        }
    }
}

/// A subscription at one member at a time.
#[derive(Debug)]
struct OneMember {
    /// The request for the events that have not been received.
    request: pb::StreamSubscribeRequest,
    opener: Opener<pb::StreamSubscribeRequest>,
    stream: Option<Streaming<Batch>>,
    has_begun: bool,
}

impl OneMember {
    fn new(client: &Client, request: pb::StreamSubscribeRequest) -> Self {
        Self { request, opener: Opener::new(client), stream: None, has_begun: false }
    }

    async fn next(&mut self) -> Result<Batch, StreamError> {
        loop {
            let Some(stream) = &mut self.stream else {
                let opened = self.opener.open(&self.request, self.has_begun).await;
                // The next call gets all its attempts again.
                self.stream = Some(opened.inspect_err(|_| self.opener.has_answered())?);
                continue;
            };
            let status = match stream.message().await {
                Ok(Some(batch)) => {
                    self.opener.has_answered();
                    (self.request.after, self.has_begun) = (Some(batch.position), true);
                    self.request.history = batch.history;
                    return Ok(batch);
                }
                Ok(None) => tonic::Status::unavailable("the member has ended the subscription"),
                Err(status) => status,
            };
            self.stream = None;
            let error = Error::of(&status, "a member");
            if is_final(&error) {
                return Err(StreamError::refusal_in(&status).unwrap_or(error.into()));
            }
        }
    }
}

/// A batch or an error, with the index of its endpoint.
type Report = (usize, Result<Batch, StreamError>);

/// Subscriptions at all endpoints. Each member sends the same events without a gap, so a position suffices to drop repetitions.
#[derive(Debug)]
struct AnyMember {
    /// One task for each endpoint. Dropping the set ends them.
    tasks: JoinSet<()>,
    batches: mpsc::Receiver<Report>,
    progress: Arc<Progress>,
    /// The endpoints whose last report was an error.
    failed: BTreeSet<usize>,
}

/// What the subscriptions at all endpoints have in common.
#[derive(Debug)]
struct Progress {
    /// The highest position that any member has reached.
    position: AtomicU64,
    /// The history of the first response; 0 until then.
    history: AtomicU64,
}

impl Progress {
    /// True if a batch has the same history id as the first batch.
    fn admits(&self, batch: &Batch) -> bool {
        let order = Ordering::Relaxed;
        let first = self.history.compare_exchange(0, batch.history, order, order);
        first.is_ok() || first == Err(batch.history)
    }
}

impl AnyMember {
    async fn next(&mut self) -> Result<Batch, StreamError> {
        loop {
            let stopped =
                || Error::Settings("the runtime of the subscription has stopped".to_owned());
            match self.batches.recv().await.ok_or_else(stopped)? {
                (index, Ok(mut batch)) => {
                    self.failed.remove(&index);
                    let known = self.progress.position.fetch_max(batch.position, Ordering::Relaxed);
                    batch.records.retain(|record| record.position > known);
                    if batch.position >= known {
                        return Ok(batch);
                    }
                }
                (index, Err(error)) => {
                    self.failed.insert(index);
                    // Every member would refuse alike, so a member that is down must not hide a refusal.
                    let is_denied = matches!(&error, StreamError::Call(error) if error.code() == Some(crate::Code::PermissionDenied));
                    if is_denied
                        || error.reason().is_some()
                        || self.failed.len() == self.tasks.len()
                    {
                        return Err(error);
                    }
                }
            }
        }
    }
}

/// Reports what one member sends. After an error it begins again at the position that the fastest member has reached.
async fn follow(
    client: Client,
    mut request: pb::StreamSubscribeRequest,
    progress: Arc<Progress>,
    index: usize,
    reports: mpsc::Sender<Report>,
) {
    loop {
        request.after = Some(progress.position.load(Ordering::Relaxed));
        request.history = progress.history.load(Ordering::Relaxed);
        let (mut member, mut has_failed) = (OneMember::new(&client, request.clone()), false);
        while !has_failed {
            let batch = member.next().await;
            // The request was made before the history was known. The member refuses the next request, which names it.
            if batch.as_ref().is_ok_and(|batch| !progress.admits(batch)) {
                break;
            }
            has_failed = batch.is_err();
            if reports.send((index, batch)).await.is_err() {
                return;
            }
        }
        tokio::time::sleep(10 * PAUSE).await;
    }
}
