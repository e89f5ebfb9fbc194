//! `Data/Scan`: a range in several responses, which can be continued in another call.
//!
//! [`range_stream`] reads and sends the range, and bounds the memory for slow clients. A continuation names the revision that the scan
//! shows and the last key that was sent, so any member can continue it.

use super::Answers;
use super::convert::{item, key_range};
use super::served::{CallSession, Shown};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use quorate_causal::Access;
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_member::large::range_stream;
use quorate_member::large::range_stream::Counts;
use quorate_member::large::streamed_response::after;
use quorate_member::service::Service;
use quorate_member::write::records::user_view;
use quorate_store::{KeyRange, Range};
use quorate_wire::native::v1::{DataScanRequest, DataScanResponse};
use std::sync::Arc;
use tokio_stream::StreamExt;
use tonic::Status;

/// The format of the continuations that this build writes.
const FORMAT: u8 = 1;

/// The place in a scan behind a key.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Continuation {
    /// The id of the keyspace.
    keyspace: u64,
    /// The revision that the scan shows.
    revision: i64,
    /// The last key that was sent.
    last: Bytes,
}

impl Continuation {
    fn write(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(17 + self.last.len());
        out.put_u8(FORMAT);
        out.put_u64(self.keyspace);
        out.put_i64(self.revision);
        out.put_slice(&self.last);
        out.freeze()
    }

    fn read(mut bytes: Bytes) -> Option<Continuation> {
        if bytes.len() <= 17 || bytes.get_u8() != FORMAT {
            return None;
        }
        let keyspace = bytes.get_u64();
        let revision = bytes.get_i64();
        (revision > 0).then_some(Continuation { keyspace, revision, last: bytes })
    }
}

/// Opens the stream of a scan.
pub async fn open(
    service: &Arc<Service>,
    known: Known,
    session: &CallSession,
    request: DataScanRequest,
) -> Result<Answers<DataScanResponse>, Status> {
    let mut range = key_range(request.keys)?;
    let (keyspace, asked) = (service.host.group().0, range.clone());
    let (shown, revision) = if request.continuation.is_empty() {
        let shown = Shown::new(service, session, request.level, request.max_staleness_ms).await?;
        let revision = shown.view.revision();
        (shown, revision)
    } else {
        let place = Continuation::read(request.continuation);
        let fits = |place: &Continuation| {
            place.keyspace == keyspace && !range.is_single() && range.contains(&place.last)
        };
        let place = place.filter(fits);
        let place = place.ok_or_else(errors::wrong_continuation)?;
        range = KeyRange { key: after(&place.last), end: range.end };
        let shown = state_at(service, place.revision).await?;
        session.observe(service, Access::Read, place.revision);
        (shown, place.revision)
    };
    service.may_read(&known, &shown.view, (&range).into())?;
    service.host.stats().ranges.count();
    let limit = i64::try_from(request.limit).unwrap_or(i64::MAX);
    let range = Range { range, limit, revision, keys_only: request.keys_only, ..Range::default() };
    let served = shown.served_at(revision);
    let view = user_view(shown.view, &asked);
    let messages = range_stream::open(service.clone(), known, range, view, Counts::Sent);
    Ok(Box::pin(messages.map(move |message| {
        let message = message.map_err(|status| quorate_member::outcome::of_read(&status))?;
        let part = message.range_response.unwrap_or_default();
        // Only the last message has a header.
        let continues = part.header.is_none() || part.more;
        let last = part.kvs.last().filter(|_| continues).map(|pair| pair.key.clone());
        let items = part.kvs.into_iter().map(item).collect();
        let continuation =
            last.map_or_else(Bytes::new, |last| Continuation { keyspace, revision, last }.write());
        Ok(DataScanResponse {
            session: String::new(),
            served: Some(served.clone()),
            items,
            continuation,
        })
    })))
}

/// A state that has a revision which an earlier response showed.
async fn state_at(service: &Service, revision: i64) -> Result<Shown, Status> {
    let mut view = service.view();
    if view.revision() < revision {
        // Another member answered earlier.
        view = service.linearizable().await?;
    }
    if view.revision() < revision {
        return Err(errors::wrong_continuation());
    }
    view.check_revision(revision).map_err(|_| errors::continuation_expired())?;
    Ok(Shown::earlier(view))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_continuation_is_read_as_it_was_written() {
        let place = Continuation { keyspace: 3, revision: 7, last: "key".into() };
        assert_eq!(Continuation::read(place.write()), Some(place.clone()));
        let mut other_format = place.write().to_vec();
        other_format[0] = 2;
        let beginning = Continuation { revision: 0, ..place.clone() }.write();
        for wrong in [other_format.into(), place.write().slice(..17), "x".into(), beginning] {
            assert_eq!(Continuation::read(wrong), None);
        }
    }
}
