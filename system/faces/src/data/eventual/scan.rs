//! `Data/Scan` in an eventual or a causal keyspace: visits the keys of this member's replica in the order of their
//! hashes.
//!
//! Keys never change their places in this order, so any replica can continue a scan.

use super::Open;
use super::convert::item;
use crate::data::Answers;
use crate::data::convert::key_range;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;
use quorate_host::eventual::{Value, time_of_day};
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_member::outcome;
use quorate_ring::Position;
use quorate_store::KeyRange;
use quorate_store::touch::Right;
use quorate_wire::native::v1::{DataScanRequest, DataScanResponse, Item, Level};
use std::borrow::Cow;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// The format of continuations. Strong keyspaces use another one.
const FORMAT: u8 = 2;

/// A response has at most so many bytes of keys and values, and one key more.
const RESPONSE_BYTES: usize = 256 << 10;

/// The number of keys that are visited before other tasks run.
const STEP: usize = 256;

/// A place between two keys: behind all keys with smaller hashes, and behind those with the same hash up to a key.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Place {
    hash: u32,
    last: Bytes,
}

impl Place {
    fn behind(key: Bytes) -> Place {
        Place { hash: Position::of(&key).0, last: key }
    }

    /// Whether a key with this hash or a greater one lies before this place.
    fn is_behind(&self, key: &Bytes) -> bool {
        *key <= self.last && Position::of(key).0 == self.hash
    }

    fn write(&self, keyspace: u64) -> Bytes {
        let mut out = BytesMut::with_capacity(13 + self.last.len());
        out.put_u8(FORMAT);
        out.put_u64(keyspace);
        out.put_u32(self.hash);
        out.put_slice(&self.last);
        out.freeze()
    }

    /// Reads a continuation of this keyspace.
    fn read(mut bytes: Bytes, keyspace: u64) -> Option<Place> {
        let fits = bytes.len() >= 13 && bytes.get_u8() == FORMAT && bytes.get_u64() == keyspace;
        fits.then(|| Place { hash: bytes.get_u32(), last: bytes })
    }
}

/// A scan under way.
struct Scan {
    open: Arc<Open>,
    known: Known,
    range: KeyRange,
    keys_only: bool,
    /// Where the scan goes on.
    place: Place,
    /// How many keys the client still wants.
    wanted: u64,
}

/// Opens the stream of a scan.
pub async fn open(
    open: Arc<Open>,
    known: Known,
    request: DataScanRequest,
) -> Result<Answers<DataScanResponse>, Status> {
    let DataScanRequest { keys, limit, continuation, keys_only, level, max_staleness_ms } = request;
    let range = key_range(keys)?;
    if matches!(open.check_level(level)?, Level::Quorum | Level::Linearizable) {
        let instead = "leave the consistency level out, and read one key from several replicas (Get; --read N) or a serial key (--serial)";
        return Err(open.lacks("scans that compare replicas", instead));
    }
    open.check_staleness(max_staleness_ms)?;
    let place = match continuation.is_empty() {
        // The visit of one key begins with its hash.
        true if range.is_single() => {
            Place { last: Bytes::new(), ..Place::behind(range.key.clone()) }
        }
        true => Place::default(),
        false => Place::read(continuation, open.id).ok_or_else(errors::wrong_continuation)?,
    };
    let wanted = if limit == 0 { u64::MAX } else { limit };
    // The caller's rights come first, so that nobody else makes this member wait.
    open.service.may_touch_in(&known, open.id, (&range).into(), Right::Read)?;
    let replica =
        open.replica.clone().pinned().await.map_err(|failure| open.failed(&failure, 1))?;
    let open = Arc::new(Open { replica, ..Open::clone(&open) });
    let mut scan = Scan { open, known, range, keys_only, place, wanted };
    let mut response = Ok(scan.next().await?);
    scan.known = scan.known.unpinned();
    let (sender, receiver) = mpsc::channel(1);
    quorate_env::spawn(async move {
        loop {
            let goes_on =
                matches!(&response, Ok(part) if !part.continuation.is_empty() && scan.wanted > 0);
            if sender.send(response).await.is_err() || !goes_on {
                return;
            }
            response = scan.next().await.map_err(|status| outcome::of_read(&status));
        }
    });
    Ok(Box::pin(ReceiverStream::new(receiver)))
}

impl Scan {
    /// The next keys. Rights may have changed since the last ones.
    async fn next(&mut self) -> Result<DataScanResponse, Status> {
        let service = &self.open.service;
        service.confirm_users().await?;
        let (keyspace, span) = (self.open.id, (&self.range).into());
        service.may_touch_in(&self.known, keyspace, span, Right::Read)?;
        let (mut items, mut bytes) = (Vec::new(), 0);
        let mut is_end = false;
        while !is_end && bytes < RESPONSE_BYTES && self.wanted > 0 {
            is_end = self.step(&mut items, &mut bytes).await?;
            tokio::task::yield_now().await;
        }
        let continuation = if is_end { Bytes::new() } else { self.place.write(keyspace) };
        let served = Some(self.open.served(Level::Local, 1));
        let token = |session| quorate_member::session::token(&self.open.service, session);
        let session = self.open.replica.session().map(token).unwrap_or_default();
        Ok(DataScanResponse { served, items, continuation, session })
    }

    /// Visits some keys, and returns whether these were the last ones.
    async fn step(&mut self, items: &mut Vec<Item>, bytes: &mut usize) -> Result<bool, Status> {
        let Scan { open, range, keys_only, place, wanted, .. } = self;
        let (now, from, mut is_full) = (time_of_day(), place.clone(), false);
        let visit = |key: Bytes, value: Cow<'_, Value>| {
            if is_full || !range.contains(&key) || from.is_behind(&key) {
                return;
            }
            let Some(mut item) = item(key.clone(), &value, now) else { return };
            if *keys_only {
                item = Item { key: key.clone(), ..Item::default() };
            }
            *bytes += item.encoded_len();
            *wanted -= 1;
            items.push(item);
            is_full = *bytes >= RESPONSE_BYTES || *wanted == 0;
            if is_full {
                *place = Place::behind(key);
            }
        };
        let next = open.replica.scan(from.hash.into(), STEP, now, visit).await;
        let next = next.map_err(|failure| open.failed(&failure, 1))?;
        if !is_full {
            *place = Place { hash: next as u32, last: Bytes::new() };
        }
        Ok(range.is_single() || !is_full && next == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_continuation_is_read_in_its_keyspace_only() {
        let place = Place::behind("key".into());
        let written = place.write(3);
        assert_eq!(Place::read(written.clone(), 3), Some(place.clone()));
        assert!(place.is_behind(&"key".into()) && !place.is_behind(&"other".into()));
        let of_strong_keyspace = [&[1], &written[1..]].concat();
        for (wrong, keyspace) in
            [(written.clone(), 4), (of_strong_keyspace.into(), 3), (written.slice(..12), 3)]
        {
            assert_eq!(Place::read(wrong, keyspace), None);
        }
    }
}
