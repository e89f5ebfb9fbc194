//! Scans and watches: streams that continue behind the last answer when a connection breaks.

use std::collections::VecDeque;
use std::time::Duration;

use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::data_client::DataClient;
use tonic::{Request, Response, Status, Streaming};

use super::{Data, Session, SessionToken, session};
use crate::channel::Channel;
use crate::opener::{Opener, Opens, is_final};
use crate::picker::Slot;
use crate::{Client, Error};

/// A request that can be sent again for what follows an answer.
trait Resumes: Clone + Send + Sync + 'static {
    type Answer: Send + 'static;

    /// The session token in an answer.
    fn token(_answer: &Self::Answer) -> Option<SessionToken> {
        None
    }

    /// Sends the request.
    fn send(
        service: DataClient<Channel>,
        request: Request<Self>,
    ) -> impl Future<Output = Result<Response<Streaming<Self::Answer>>, Status>> + Send;

    /// Moves the request behind an answer. Returns whether more can follow.
    fn pass(&mut self, answer: &Self::Answer) -> bool;
}

/// Such a request, and the session whose token goes with it.
#[derive(Debug, Clone)]
struct Call<R> {
    request: R,
    session: Option<Session>,
}

impl<R: Resumes> Opens for Call<R> {
    type Stream = Streaming<R::Answer>;

    async fn open_at(&self, client: &Client, slot: &Slot) -> Result<Self::Stream, Error> {
        let request = client.request(slot, self.request.clone()).await?;
        let limit = client.options().max_answer_bytes;
        let service = DataClient::new(slot.channel.clone()).max_decoding_message_size(limit);
        let send = |request| R::send(service, request);
        let answers = session::carry(self.session.as_ref(), request, send).await;
        Ok(answers.map_err(|status| Error::of(&status, &slot.name))?.into_inner())
    }
}

/// The answers to such a request.
#[derive(Debug)]
struct Answers<R: Resumes> {
    call: Call<R>,
    stream: Option<Streaming<R::Answer>>,
    opener: Opener<Call<R>>,
    /// An answer has come.
    has_begun: bool,
    /// The next answer is the first of its stream.
    is_new: bool,
    has_ended: bool,
}

impl<R: Resumes> Answers<R> {
    fn new(data: &Data, request: R) -> Self {
        let call = Call { request, session: data.session_for_call() };
        let (stream, opener) = (None, Opener::new(&data.client));
        Self { call, stream, opener, has_begun: false, is_new: false, has_ended: false }
    }

    /// The next answer, and whether it is the first one after a connection broke. `None` at the end of the stream. Dropping the future is
    /// safe.
    async fn next(&mut self) -> Result<Option<(R::Answer, bool)>, Error> {
        while !self.has_ended {
            let Some(stream) = &mut self.stream else {
                self.stream = Some(self.opener.open(&self.call, self.has_begun).await?);
                self.is_new = true;
                continue;
            };
            match stream.message().await {
                Ok(Some(answer)) => {
                    self.opener.has_answered();
                    self.has_ended = !self.call.request.pass(&answer);
                    if let Some((session, token)) =
                        self.call.session.as_ref().zip(R::token(&answer))
                    {
                        // The member has accepted the session's token, so both belong to one cluster.
                        let _ = session.merge(&token);
                    }
                    self.has_begun = true;
                    return Ok(Some((answer, std::mem::take(&mut self.is_new))));
                }
                Ok(None) => self.stream = None,
                Err(status) => {
                    self.stream = None;
                    let error = Error::of(&status, "a member");
                    if is_final(&error) {
                        self.has_ended = true;
                        return Err(error);
                    }
                }
            }
        }
        Ok(None)
    }
}

impl Resumes for pb::DataScanRequest {
    type Answer = pb::DataScanResponse;

    fn token(answer: &Self::Answer) -> Option<SessionToken> {
        answer.session.parse().ok().filter(|_| !answer.session.is_empty())
    }

    async fn send(
        mut service: DataClient<Channel>,
        request: Request<Self>,
    ) -> Result<Response<Streaming<Self::Answer>>, Status> {
        service.scan(request).await
    }

    fn pass(&mut self, answer: &pb::DataScanResponse) -> bool {
        self.continuation = answer.continuation.clone();
        let is_full = self.limit > 0 && self.limit <= answer.items.len() as u64;
        self.limit = self.limit.saturating_sub(answer.items.len() as u64);
        !is_full && !self.continuation.is_empty()
    }
}

impl Resumes for pb::DataWatchRequest {
    type Answer = pb::DataWatchResponse;

    async fn send(
        mut service: DataClient<Channel>,
        request: Request<Self>,
    ) -> Result<Response<Streaming<Self::Answer>>, Status> {
        service.watch(request).await
    }

    fn pass(&mut self, answer: &pb::DataWatchResponse) -> bool {
        let position = answer.served.as_ref().map_or("", |served| &served.position);
        if !position.is_empty() {
            position.clone_into(&mut self.after);
        }
        true
    }
}

/// The keys of a scan with their values. See [`crate::Data::scan`].
#[derive(Debug)]
pub struct Scan {
    answers: Answers<pb::DataScanRequest>,
    items: VecDeque<pb::Item>,
    served: Option<pb::Served>,
    /// The most time for the next part.
    timeout: Option<Duration>,
}

impl Scan {
    pub(super) fn new(data: &Data, request: pb::DataScanRequest) -> Self {
        let (answers, timeout) = (Answers::new(data, request), data.timeout);
        Self { answers, items: VecDeque::new(), served: None, timeout }
    }

    /// The next key: `None` after the last one. Dropping the future is safe.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn next(&mut self) -> Result<Option<pb::Item>, Error> {
        loop {
            if let Some(item) = self.items.pop_front() {
                return Ok(Some(item));
            }
            let next = self.answers.next();
            let next = match self.timeout {
                None => next.await,
                Some(after) => match tokio::time::timeout(after, next).await {
                    Ok(next) => next,
                    Err(_) => Err(Error::Timeout { after }),
                },
            };
            let Some((answer, _)) = next? else { return Ok(None) };
            self.served = self.served.take().or(answer.served);
            self.items = answer.items.into();
        }
    }

    /// All keys that are left.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn rest(&mut self) -> Result<Vec<pb::Item>, Error> {
        let mut items = Vec::new();
        while let Some(item) = self.next().await? {
            items.push(item);
        }
        Ok(items)
    }

    /// How the scan is served, once its first answer has come. A watch after its position gets every later change.
    #[must_use]
    pub fn served(&self) -> Option<&pb::Served> {
        self.served.as_ref()
    }

    /// The place behind the last received answer, for [`pb::DataScanRequest::continuation`]. Empty if no keys follow.
    #[must_use]
    pub fn continuation(&self) -> &[u8] {
        &self.answers.call.request.continuation
    }
}

/// The changes of watched keys. See [`crate::Data::watch`].
#[derive(Debug)]
pub struct Changes {
    answers: Answers<pb::DataWatchRequest>,
    /// The first changes of a position whose last ones are still to come.
    parts: Vec<pb::Change>,
}

impl Changes {
    pub(super) fn new(data: &Data, request: pb::DataWatchRequest) -> Self {
        Self { answers: Answers::new(data, request), parts: Vec::new() }
    }

    /// The next changes with their position, and at first where the watch begins. From time to time there are no changes, but a newer
    /// position. Dropping the future is safe.
    ///
    /// # Errors
    /// An [`Error`] that another member would repeat. The code OutOfRange means that the keyspace has deleted changes which the watch has
    /// not seen yet.
    pub async fn next(&mut self) -> Result<pb::DataWatchResponse, Error> {
        loop {
            let Some((mut answer, is_new)) = self.answers.next().await? else {
                return Err(Error::Settings("this watch has ended with an error".to_owned()));
            };
            if is_new {
                // The member sends them again.
                self.parts.clear();
            }
            self.parts.append(&mut answer.changes);
            if answer.served.as_ref().is_some_and(|served| !served.position.is_empty()) {
                answer.changes = std::mem::take(&mut self.parts);
                return Ok(answer);
            }
        }
    }

    /// The position of the last received changes, for [`crate::Data::watch_after`].
    #[must_use]
    pub fn position(&self) -> &str {
        &self.answers.call.request.after
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scan_ends_with_its_limit_or_with_the_keys() {
        let answer = |items, continuation: &'static str| pb::DataScanResponse {
            items: vec![pb::Item::default(); items],
            continuation: continuation.into(),
            ..Default::default()
        };
        let mut limited = pb::DataScanRequest { limit: 5, ..Default::default() };
        assert!(limited.pass(&answer(3, "a")));
        assert_eq!((limited.limit, &limited.continuation[..]), (2, &b"a"[..]));
        assert!(!limited.pass(&answer(2, "b")), "a limit of 0 would read all keys");
        let mut all = pb::DataScanRequest::default();
        assert!(all.pass(&answer(3, "a")));
        assert!(!all.pass(&answer(1, "")));
    }

    #[test]
    fn a_watch_resumes_after_whole_positions() {
        let answer = |position: &str| {
            let served = pb::Served { position: position.to_owned(), ..Default::default() };
            pb::DataWatchResponse { served: Some(served), ..Default::default() }
        };
        let mut request = pb::DataWatchRequest::default();
        assert!(request.pass(&answer("7")) && request.pass(&answer("")));
        assert_eq!(request.after, "7");
    }
}
