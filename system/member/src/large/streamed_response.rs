//! Streams a large range response: reads it from the store while its client takes it.
//!
//! A range response is one message, and gRPC needs its length before the first byte. The state keeps sums of the
//! encoded sizes, so the length is known without a read for the newest revision
//! ([`View::measure`](quorate_store::View::measure)). For an older revision, or for keys alone, a [`Survey`] first
//! reads the whole range and keeps its pairs only if they are few. After that the range is read one
//! [page](quorate_store::Page) at a time, whenever the client has taken the previous page. All reads are at the same
//! revision, so they give the same bytes.
//!
//! # Memory
//!
//! While it is read, a response takes a page: [`PAGE`] bytes, or one value if that is larger. It reserves
//! [`RESERVED_BYTES`] in the [budget](crate::budget) for that. If the client takes nothing for
//! [`IDLE_TIMEOUT`], page, reservation and [view](crate::large::pinned) are released. Only two chunks
//! of 64 KiB remain, one here and one in HTTP/2.
//!
//! When the client continues, the response is read on from its last position. That can fail, and the message then ends in
//! the middle: there may be no free memory in time, the revision may be compacted, or the caller may have lost its right to
//! read.
//!
//! A response in another order than that of its keys is in memory before it is sent ([`of_pairs`]). Its pairs are
//! released as they are sent, and all of them when the client takes nothing for [`UNREAD_TIMEOUT`].

use crate::access::standing::StreamAuthorization;
use crate::budget::{Permit, SMALL_ANSWER, UNREAD_TIMEOUT};
use crate::errors;
use crate::errors::unreadable;
use crate::known::Known;
use crate::large::pinned::{IDLE_TIMEOUT, Pinned};
use crate::large::response_chunks::{ResponseChunks, encoded_len};
use crate::service::Service;
use bytes::Bytes;
use prost::Message;
use quorate_host::View;
use quorate_store::{KeyRange, KeyValue, Range, RangeAnswer, RangeSize, ReadError, Sum};
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::flow::Flow;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// Bytes of keys and values in a full page.
const PAGE: usize = SMALL_ANSWER as usize;

/// Up to this size in bytes, a survey keeps the pairs, so that they are not read twice.
pub const MAX_KEPT_BYTES: u64 = 2 << 20;

/// The memory that a streamed response reserves: for the pairs that a survey keeps, or for a page and its chunks.
pub const RESERVED_BYTES: u64 = 4 << 20;

/// The channel that takes the chunks.
type ChunkSender = mpsc::Sender<Result<Bytes, Status>>;

/// The length of a response, and its fields besides the pairs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ResponseLength {
    pairs: u64,
    bytes: u64,
    more: bool,
    count: i64,
}

impl From<RangeSize> for ResponseLength {
    fn from(RangeSize { pairs, count }: RangeSize) -> ResponseLength {
        let Sum { keys, bytes } = pairs;
        ResponseLength { pairs: keys, bytes, more: count > keys, count: count as i64 }
    }
}

/// The result of a survey.
pub enum Surveyed {
    /// The range is small enough to be kept: this is the response.
    Kept(RangeAnswer),
    /// The range is too large to be kept; this is its length.
    Measured(ResponseLength),
}

/// The smallest key after this one.
pub fn after(key: &[u8]) -> Bytes {
    [key, &[0]].concat().into()
}

/// Reads the pairs of a range page by page, from any view that has its revision.
struct Walk {
    /// The range that is left to read: its first key moves with every page.
    ask: Range,
    /// The number of pairs that are still wanted.
    wanted: u64,
}

impl Walk {
    fn new(ask: Range) -> Walk {
        let wanted = u64::try_from(ask.limit).ok().filter(|limit| *limit > 0);
        Walk { ask, wanted: wanted.unwrap_or(u64::MAX) }
    }

    /// Reads the next pairs, with the fields that the response has, and whether there are more in the range.
    fn page(&mut self, view: &View) -> Result<(Vec<KeyValue>, bool), ReadError> {
        let Range { range, revision, .. } = &self.ask;
        let limit = usize::try_from(self.wanted).unwrap_or(usize::MAX);
        let mut page = view.page(range, *revision, limit, PAGE)?;
        self.wanted -= page.kvs.len() as u64;
        if let Some(last) = page.kvs.last() {
            self.ask.range.key = after(&last.key);
        }
        self.ask.leave_out(&mut page.kvs);
        Ok((page.kvs, page.more))
    }

    fn is_over(&self, more: bool) -> bool {
        !more || self.wanted == 0
    }
}

/// Determines the length of the response to a range for which [`Range::is_plain`] holds.
pub struct Survey {
    ask: Range,
    walk: Walk,
    /// All pairs so far, unless they are too many to be kept.
    kept: Option<Vec<KeyValue>>,
    length: ResponseLength,
}

impl Survey {
    /// Starts a survey.
    pub fn new(ask: &Range) -> Survey {
        let length = ResponseLength { pairs: 0, bytes: 0, more: false, count: 0 };
        let walk = Walk::new(ask.clone());
        Survey { ask: ask.clone(), walk, kept: Some(Vec::new()), length }
    }

    /// Whether the range is too large to be kept.
    pub fn is_large(&self) -> bool {
        self.kept.is_none()
    }

    /// Reads a page. Returns true if it was the last.
    ///
    /// # Errors
    /// As [`View::range`].
    pub fn step(&mut self, view: &View) -> Result<bool, ReadError> {
        let (pairs, more) = self.walk.page(view)?;
        self.length.pairs += pairs.len() as u64;
        self.length.bytes += encoded_len(&pairs);
        if self.length.bytes > MAX_KEPT_BYTES {
            self.kept = None;
        } else if let Some(kept) = &mut self.kept {
            kept.extend(pairs);
        }
        self.length.more = more;
        Ok(self.walk.is_over(more))
    }

    /// Reads all remaining pages. Returns `None` when `asker` has been dropped, because the client has gone away.
    ///
    /// # Errors
    /// As [`View::range`].
    pub fn finish(mut self, view: &View, asker: &Weak<()>) -> Result<Option<Surveyed>, ReadError> {
        while asker.strong_count() > 0 {
            if self.step(view)? {
                return self.result(view).map(Some);
            }
        }
        Ok(None)
    }

    /// The result, after the last page.
    ///
    /// # Errors
    /// As [`View::range`].
    pub fn result(self, view: &View) -> Result<Surveyed, ReadError> {
        let mut length = self.length;
        length.count = if length.more {
            view.range(&Range { count_only: true, ..self.ask })?.count
        } else {
            length.pairs as i64
        };
        Ok(match self.kept {
            Some(kvs) => {
                Surveyed::Kept(RangeAnswer { kvs, more: length.more, count: length.count })
            }
            None => Surveyed::Measured(length),
        })
    }
}

/// Streams a response whose pairs are in memory. Each pair is released when it is encoded. `permit` is the memory
/// reserved for all of them.
///
/// # Errors
/// When the response is too long for a message.
pub fn of_pairs(
    header: Option<pb::ResponseHeader>,
    answer: RangeAnswer,
    permit: Option<Permit>,
) -> Result<Flow, Status> {
    let RangeAnswer { kvs, more, count } = answer;
    let head = pb::RangeResponse { header, kvs: Vec::new(), more, count };
    let (chunk_sender, receiver) = mpsc::channel(1);
    let chunks = Box::pin(ReceiverStream::new(receiver));
    let flow = Flow::new(&head.encode_to_vec(), encoded_len(&kvs), chunks)?;
    quorate_env::spawn(send_pairs(ResponseChunks::new(kvs), permit, chunk_sender, UNREAD_TIMEOUT));
    Ok(flow)
}

/// Sends the chunks as the client takes them. Pairs in another order than that of their keys cannot be read again from a
/// position, so the response ends with an error when the client takes nothing for `unread_timeout`.
async fn send_pairs(
    mut chunks: ResponseChunks,
    permit: Option<Permit>,
    chunk_sender: ChunkSender,
    unread_timeout: Duration,
) {
    loop {
        let Ok(slot) = tokio::time::timeout(unread_timeout, chunk_sender.reserve()).await else {
            drop((chunks, permit));
            // The client gets the error when it continues.
            return drop(chunk_sender.send(Err(errors::not_taken())).await);
        };
        match (slot, chunks.next_chunk()) {
            (Ok(slot), Some(chunk)) => slot.send(Ok(chunk)),
            (Err(_), _) | (Ok(_), None) => return,
        }
    }
}

/// Streams the response to `ask` from the store. `length` is its length as measured in `view`, and `permit` is its
/// [`RESERVED_BYTES`].
///
/// # Errors
/// When the response is too long for a message.
pub fn of_view(
    service: &Arc<Service>,
    known: Known,
    view: Arc<View>,
    ask: Range,
    length: ResponseLength,
    permit: Option<Permit>,
) -> Result<Flow, Status> {
    let ResponseLength { bytes, more, count, .. } = length;
    let header = service.header(view.revision());
    let head = pb::RangeResponse { header, kvs: Vec::new(), more, count };
    let revision = if ask.revision > 0 { ask.revision } else { view.revision() };
    let reader = ResponseReader {
        service: service.clone(),
        standing: StreamAuthorization::of(known, &service.users(&view)),
        asked: ask.range.clone(),
        state: Pinned::new(view, revision),
        walk: Walk::new(Range { revision, ..ask }),
        chunks: ResponseChunks::default(),
        taken: 0,
        more: true,
        permit,
    };
    let (chunks, receiver) = mpsc::channel(1);
    let flow = Flow::new(&head.encode_to_vec(), bytes, Box::pin(ReceiverStream::new(receiver)))?;
    quorate_env::spawn(reader.run(chunks));
    Ok(flow)
}

/// A response that is being streamed.
struct ResponseReader {
    service: Arc<Service>,
    standing: StreamAuthorization,
    /// The requested range, which the caller must have the right to read.
    asked: KeyRange,
    state: Pinned,
    walk: Walk,
    /// The chunks of the current page.
    chunks: ResponseChunks,
    /// Bytes of the next page's first pair that were sent before the page was released.
    taken: usize,
    /// Whether there are further pages.
    more: bool,
    permit: Option<Permit>,
}

impl ResponseReader {
    /// Sends chunks as the client takes them, until the end or until the client has gone away.
    async fn run(mut self, chunk_sender: ChunkSender) {
        loop {
            let slot = match tokio::time::timeout(IDLE_TIMEOUT, chunk_sender.reserve()).await {
                Ok(slot) => slot,
                Err(_) => {
                    self.release();
                    chunk_sender.reserve().await
                }
            };
            // The client has gone away.
            let Ok(slot) = slot else { return };
            match self.next_chunk().await {
                Ok(Some(chunk)) => slot.send(Ok(chunk)),
                Ok(None) => return,
                Err(status) => return slot.send(Err(status)),
            }
        }
    }

    async fn next_chunk(&mut self) -> Result<Option<Bytes>, Status> {
        if let Some(chunk) = self.chunks.next_chunk() {
            return Ok(Some(chunk));
        }
        if !self.more {
            self.release();
            return Ok(None);
        }
        if self.permit.is_none() {
            self.permit = self.service.budget.reserve(RESERVED_BYTES).await?;
        }
        let now = self.service.view();
        if self.standing.is_outdated(&*self.service.confirmed_users(&now)?) {
            self.standing.may_read(&self.service, &now, (&self.asked).into())?;
        }
        let view = self.state.view(&self.service);
        let (pairs, more) = self.walk.page(&view).map_err(unreadable)?;
        self.more = !self.walk.is_over(more);
        self.chunks = ResponseChunks::after(pairs, std::mem::take(&mut self.taken));
        Ok(self.chunks.next_chunk())
    }

    /// Releases everything but the position.
    fn release(&mut self) {
        if let Some((key, taken)) = self.chunks.position() {
            self.walk.ask.range.key = key.clone();
            self.walk.wanted = self.walk.wanted.saturating_add(self.chunks.pairs() as u64);
            (self.taken, self.more) = (taken, true);
        }
        self.chunks = ResponseChunks::default();
        self.state.release();
        self.permit = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Budget;

    #[tokio::test]
    async fn a_response_in_memory_that_is_not_read_releases_its_memory() {
        let budget = Budget::new(8 << 20, Duration::ZERO);
        let permit = budget.reserve(1 << 20).await.expect("room");
        let value = vec![0; 1 << 20];
        let pairs = vec![KeyValue { key: "k".into(), value: value.into(), ..KeyValue::default() }];
        let (chunk_sender, mut taken) = mpsc::channel(1);
        let short = Duration::from_millis(20);
        let task =
            tokio::spawn(send_pairs(ResponseChunks::new(pairs), permit, chunk_sender, short));
        assert!(budget.held() > 0);
        let first = taken.recv().await.expect("a piece").expect("no error");
        assert!(!first.is_empty());
        while budget.held() > 0 {
            tokio::time::sleep(short).await;
        }
        // One more chunk was waiting in the channel. The error follows it.
        taken.recv().await.expect("a piece").expect("no error");
        let status = taken.recv().await.expect("an end").expect_err("an error");
        assert_eq!(status.code(), tonic::Code::DeadlineExceeded);
        task.await.expect("it ends");
    }
}
