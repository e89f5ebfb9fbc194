//! `Cut/Scan`: the keys of a range as they were at a cut.

use super::shard::Unfinished;
use super::{Reader, Responses, Source, client};
use bytes::Bytes;
use prost::Message as _;
use quorate_host::View;
use quorate_host::eventual::{Eventual, time_of_day};
use quorate_member::errors;
use quorate_member::items::{key_range, leaderless_item};
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_member::write::records::user_view;
use quorate_store::touch::Right;
use quorate_store::{KeyRange, KeyValue};
use quorate_wire::native::v1 as pb;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status};

/// A response ends with the key that exceeds this many bytes.
const RESPONSE_BYTES: usize = 256 << 10;

/// The most keys that are read at once.
const PAGE_KEYS: usize = 1_000;

/// A scan under way.
struct Scan {
    service: Arc<Service>,
    known: Known,
    /// The keyspace whose permissions count.
    keyspace: u64,
    range: KeyRange,
    sender: mpsc::Sender<Result<pb::CutScanResponse, Status>>,
}

/// Opens the stream of a scan.
pub async fn open(
    reader: &Reader,
    request: Request<pb::CutScanRequest>,
) -> Result<Responses<pb::CutScanResponse>, Status> {
    let pb::CutScanRequest { cut, keyspace: id, keys } = request.get_ref().clone();
    let (service, known, range) = (reader.service.clone(), Known::of(&request), key_range(keys)?);
    let (keyspace, (sender, receiver)) = (reader.keyspace(id).await, mpsc::channel(1));
    let mut scan = Scan { service, known, keyspace: reader.owner_of_rights(id), range, sender };
    // A caller without the right does not learn whether the keyspace exists.
    scan.check_right()?;
    scan.known = scan.known.unpinned();
    let keyspace = keyspace?;
    match reader.source(&keyspace, cut).await? {
        Source::Here(view) => {
            let unfinished = Unfinished::of(reader, &view, &request).await?;
            quorate_env::spawn(async move { scan.end(scan.strong(view, unfinished).await).await })
        }
        Source::Replicas(replicas) => {
            quorate_env::spawn(async move { scan.end(scan.leaderless(&replicas).await).await })
        }
        Source::Elsewhere => {
            let call = |keeper, request| async move { client(keeper).scan(request).await };
            return Ok(Box::pin(reader.forward(&keyspace, &request, call).await?));
        }
    };
    Ok(Box::pin(ReceiverStream::new(receiver)))
}

fn item(pair: KeyValue) -> pb::Item {
    let KeyValue { key, value, mod_revision, lease, .. } = pair;
    pb::Item { key, value, version: mod_revision.to_string(), lease, ..pb::Item::default() }
}

impl Scan {
    /// Checks the right by the present users and roles, not by those of the cut.
    fn check_right(&self) -> Result<(), Status> {
        self.service.may_touch_in(&self.known, self.keyspace, (&self.range).into(), Right::Read)
    }

    async fn strong(&self, view: Arc<View>, unfinished: Unfinished) -> Result<(), Status> {
        let (view, mut rest) = (user_view(view, &self.range), Some(self.range.clone()));
        while let Some(range) = rest {
            let (view, end) = (view.clone(), range.end.clone());
            let read = move || view.page(&range, 0, PAGE_KEYS, RESPONSE_BYTES);
            let page = self.service.background.run(read).await.map_err(errors::unreadable)?;
            let last = page.kvs.last().filter(|_| page.more);
            rest = last.map(|last| KeyRange { key: [&last.key[..], &[0]].concat().into(), end });
            let stored = page.kvs.into_iter().filter(|pair| !unfinished.hides(&pair.key));
            self.send(stored.map(item).collect()).await?;
        }
        let puts = unfinished.puts.into_values().filter(|item| self.range.contains(&item.key));
        self.send(puts.collect()).await
    }

    /// The keys are in the order of their hashes, so the scan reads all of them.
    async fn leaderless(&self, replicas: &Eventual) -> Result<(), Status> {
        let (now, mut next) = (time_of_day(), Some(Bytes::new()));
        while let Some(cursor) = next {
            let mut values;
            (values, next) = replicas.export_values(cursor, now).await.map_err(super::failed)?;
            values.retain(|(key, _)| self.range.contains(key));
            let items = values.into_iter().filter_map(|(key, it)| leaderless_item(key, &it, now));
            self.send(items.collect()).await?;
        }
        Ok(())
    }

    async fn send(&self, items: Vec<pb::Item>) -> Result<(), Status> {
        let mut items = items.into_iter().peekable();
        while items.peek().is_some() && !self.sender.is_closed() {
            let (mut response, mut bytes) = (pb::CutScanResponse::default(), 0);
            while let Some(item) = items.next_if(|_| bytes < RESPONSE_BYTES) {
                bytes += item.encoded_len();
                response.items.push(item);
            }
            self.check_right()?;
            let _ = self.sender.send(Ok(response)).await;
        }
        if self.sender.is_closed() { Err(super::closed()) } else { Ok(()) }
    }

    async fn end(&self, result: Result<(), Status>) {
        if let Err(status) = result {
            // The client may have gone away.
            let _ = self.sender.send(Err(status)).await;
        }
    }
}
