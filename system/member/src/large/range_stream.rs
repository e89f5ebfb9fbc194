//! `KV/RangeStream`: sends a range of any size as a stream of messages (contract item 12).
//!
//! All messages are of one revision: the requested one, or the newest when the stream began. Only the last message has
//! the header, `more` and `count`. The first message has ten pairs. The number then doubles or halves until a message
//! is about as large as a request may be. A message always ends at that size, so that the memory of a stream is bounded
//! even if large values follow small ones.
//!
//! A sort target without an order sorts the whole response, as for `Range` (`send_sorted`). etcd sorts each message by
//! itself, and then continues from a wrong key.
//!
//! # Slow clients
//!
//! At most one message waits for the client, and after [`IDLE_TIMEOUT`] only a position is kept. A client that
//! continues later is served from the newest view at the stream's revision. If that was compacted meanwhile, the stream
//! ends with `compacted`, as in etcd: see [`crate::large::pinned`].

use crate::access::standing::StreamAuthorization;
use crate::budget::UNREAD_TIMEOUT;
use crate::known::Known;
use crate::large::Found;
use crate::large::pinned::{IDLE_TIMEOUT, Pinned};
use crate::large::streamed_response::after;
use crate::service::Service;
use crate::{convert, errors, large};
use quorate_host::View;
use quorate_store::{KeyRange, Page, Range, RangeAnswer, SortOrder, SortTarget};
use quorate_wire::etcd::etcdserverpb as pb;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

type Message = Result<pb::RangeStreamResponse, Status>;

/// Pairs in the first message.
const FIRST_MESSAGE: usize = 10;

/// Approximate size of a pair besides its key and value.
const PAIR_BYTES: usize = 48;

/// Refuses ranges that cannot be streamed. Clients then use `Range`.
pub fn check(range: &Range) -> Result<(), Status> {
    let by_key = range.target == SortTarget::Key && range.order == SortOrder::Ascend;
    if range.order != SortOrder::None && !by_key {
        return Err(errors::stream_of_custom_order());
    }
    let Range { min_mod_revision, max_mod_revision, .. } = range;
    let Range { min_create_revision, max_create_revision, .. } = range;
    let bounds = [min_mod_revision, max_mod_revision, min_create_revision, max_create_revision];
    if bounds.into_iter().any(|bound| *bound != 0) {
        return Err(errors::stream_of_filters());
    }
    Ok(())
}

/// Which pairs the last message counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Counts {
    /// All pairs of the range, also those above the limit, which may have to be read.
    All,
    /// Those that were sent.
    Sent,
}

/// Starts a stream over `view`. The caller must have been checked.
pub fn open(
    service: Arc<Service>,
    known: Known,
    range: Range,
    view: Arc<View>,
    counts: Counts,
) -> ReceiverStream<Message> {
    let (messages, receiver) = mpsc::channel(1);
    quorate_env::spawn(async move {
        let sent = if range.target == SortTarget::Key || range.count_only {
            RangeReader::new(service, known, range, view, counts).run(&messages).await
        } else {
            send_sorted(&service, &view, &range, &messages).await
        };
        if let Err(error) = sent {
            // The client may have gone away.
            let _ = messages.send(Err(error)).await;
        }
    });
    ReceiverStream::new(receiver)
}

/// Sends a range with a sort target in the order of `Range`. All pairs are in memory before the first message is sent.
async fn send_sorted(
    service: &Service,
    view: &Arc<View>,
    range: &Range,
    messages: &mpsc::Sender<Message>,
) -> Result<(), Status> {
    let (answer, _permit) = match large::range(service, view, range, true).await? {
        Found::Small(answer) => (answer, None),
        Found::Large(answer, permit) => (answer, permit),
        Found::Streamed(..) => unreachable!("it was to be whole"),
    };
    let RangeAnswer { kvs, more, count } = answer;
    let mut kvs = kvs.into_iter().peekable();
    loop {
        let Ok(slot) = tokio::time::timeout(UNREAD_TIMEOUT, messages.reserve()).await else {
            return Err(errors::not_taken());
        };
        // The client has gone away.
        let Ok(slot) = slot else { return Ok(()) };
        let (mut message, mut bytes) = (pb::RangeResponse::default(), 0);
        while let Some(pair) = kvs.next_if(|_| bytes < service.limits.max_request_bytes) {
            bytes += pair.key.len() + pair.value.len() + PAIR_BYTES;
            message.kvs.push(convert::key_value(pair));
        }
        let is_last = kvs.peek().is_none();
        if is_last {
            let header = service.header(view.revision());
            (message.header, message.more, message.count) = (header, more, count);
        }
        slot.send(Ok(pb::RangeStreamResponse { range_response: Some(message) }));
        if is_last {
            return Ok(());
        }
    }
}

/// A stream of a range.
struct RangeReader {
    service: Arc<Service>,
    /// The range that is left to read, with the revision of the stream.
    rest: Range,
    state: Pinned,
    /// The newest revision when the stream began, for the header.
    header: i64,
    counts: Counts,
    /// The number of requested pairs; `None` for all.
    wanted: Option<usize>,
    sent: usize,
    standing: StreamAuthorization,
    /// The requested range, which the caller must have the right to read.
    asked: KeyRange,
}

impl RangeReader {
    fn new(
        service: Arc<Service>,
        known: Known,
        range: Range,
        view: Arc<View>,
        counts: Counts,
    ) -> RangeReader {
        let standing = StreamAuthorization::of(known, &service.users(&view));
        let asked = range.range.clone();
        let header = view.revision();
        let wanted = usize::try_from(range.limit).ok().filter(|limit| *limit > 0);
        let revision = if range.revision > 0 { range.revision } else { header };
        let rest = Range { revision, limit: 0, ..range };
        let state = Pinned::new(view, revision);
        RangeReader { service, rest, state, header, counts, wanted, sent: 0, standing, asked }
    }

    async fn run(&mut self, messages: &mpsc::Sender<Message>) -> Result<(), Status> {
        let target = self.service.limits.max_request_bytes;
        let mut limit = FIRST_MESSAGE;
        loop {
            let Some(slot) = self.next_slot(messages).await else { return Ok(()) };
            let now = self.service.view();
            if self.standing.is_outdated(&*self.service.confirmed_users(&now)?) {
                self.standing.may_read(&self.service, &now, (&self.asked).into())?;
            }
            let view = self.state.view(&self.service);
            let (message, bytes, done) = if self.rest.count_only {
                (self.last_message(&view, Page::default()).await?, 0, true)
            } else {
                let limit = self.wanted.map_or(limit, |wanted| limit.min(wanted - self.sent));
                let Range { range, revision, .. } = &self.rest;
                let page =
                    view.page(range, *revision, limit, target).map_err(errors::unreadable)?;
                self.message(&view, page).await?
            };
            slot.send(Ok(pb::RangeStreamResponse { range_response: Some(message) }));
            if done {
                return Ok(());
            }
            limit = adapt(limit, bytes, target);
            tokio::task::yield_now().await;
        }
    }

    /// Waits until the channel takes another message; `None` when the client has gone away. Releases the view if that takes
    /// long.
    async fn next_slot<'a>(
        &mut self,
        messages: &'a mpsc::Sender<Message>,
    ) -> Option<mpsc::Permit<'a, Message>> {
        match tokio::time::timeout(IDLE_TIMEOUT, messages.reserve()).await {
            Ok(slot) => slot.ok(),
            Err(_) => {
                self.state.release();
                messages.reserve().await.ok()
            }
        }
    }

    /// Turns a page into a message. Returns its size and whether it is the last.
    async fn message(
        &mut self,
        view: &Arc<View>,
        mut page: Page,
    ) -> Result<(pb::RangeResponse, usize, bool), Status> {
        self.sent += page.kvs.len();
        if let Some(last) = page.kvs.last() {
            self.rest.range.key = after(&last.key);
        }
        let bytes = page.bytes + page.kvs.len() * PAIR_BYTES;
        self.rest.leave_out(&mut page.kvs);
        let full = self.wanted.is_some_and(|wanted| self.sent >= wanted);
        if page.more && !full {
            let kvs = page.kvs.into_iter().map(convert::key_value).collect();
            return Ok((pb::RangeResponse { kvs, ..Default::default() }, bytes, false));
        }
        Ok((self.last_message(view, page).await?, bytes, true))
    }

    /// The last message, with the header and the number of pairs, sent and unsent.
    async fn last_message(
        &self,
        view: &Arc<View>,
        page: Page,
    ) -> Result<pb::RangeResponse, Status> {
        let mut count = self.sent as i64;
        if (page.more && self.counts == Counts::All) || self.rest.count_only {
            count += large::count(&self.service, view, &self.rest).await?;
        }
        let kvs = page.kvs.into_iter().map(convert::key_value).collect();
        let (header, more) = (self.service.header(self.header), page.more);
        Ok(pb::RangeResponse { header, kvs, more, count })
    }
}

/// The number of pairs for the next message, so that its size stays between half and twice the target.
fn adapt(pairs: usize, bytes: usize, target: usize) -> usize {
    let next = if bytes < target / 2 {
        pairs.saturating_mul(2)
    } else if bytes > target.saturating_mul(2) {
        pairs / 2
    } else {
        pairs
    };
    next.max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_grow_and_shrink_towards_the_target() {
        assert_eq!(adapt(10, 100, 1000), 20);
        assert_eq!(adapt(10, 500, 1000), 10);
        assert_eq!(adapt(10, 2000, 1000), 10);
        assert_eq!(adapt(10, 2001, 1000), 5);
        assert_eq!(adapt(1, 9999, 1000), 1, "a piece has at least one pair");
    }

    #[test]
    fn ranges_that_need_a_sort_are_refused() {
        let by = |order, target| Range { order, target, ..Range::default() };
        assert!(check(&by(SortOrder::None, SortTarget::Mod)).is_ok());
        assert!(check(&by(SortOrder::Ascend, SortTarget::Key)).is_ok());
        assert!(check(&by(SortOrder::Descend, SortTarget::Key)).is_err());
        assert!(check(&by(SortOrder::Ascend, SortTarget::Mod)).is_err());
        assert!(check(&Range { max_create_revision: 1, ..Range::default() }).is_err());
    }
}
