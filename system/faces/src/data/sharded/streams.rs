//! `Data/Scan` and `Data/Watch` over all shards of a keyspace.

use super::served;
use crate::data::Answers;
use crate::data::convert::{item, key_range};
use crate::data::served::check_level;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use bytes::Bytes;
use quorate_env::Instant;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::convert::key_value;
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_member::outcome;
use quorate_services::shards::{Whole, failed};
use quorate_shard::{Call, Cluster, Error, Lost, Position, Watch};
use quorate_store::shard::{Codec, Query, Reply};
use quorate_store::{Event, KeyRange, StoreError};
use quorate_wire::native::v1 as pb;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status};

/// The first number of a continuation. It differs from the numbers that other kinds of keyspaces use.
const FORMAT: u64 = 3;
/// The most keys of one response to a scan.
const PAGE_KEYS: u64 = 1_000;
/// A watch ends when a shard has not answered for this time.
const SHARD_PATIENCE: Duration = Duration::from_secs(5);

/// The keys of a stream, and its caller.
struct Stream {
    whole: Whole,
    range: KeyRange,
    authorization: StreamAuthorization,
}

impl Stream {
    fn open<T>(
        whole: &Whole,
        request: &Request<T>,
        keys: Option<pb::Keys>,
    ) -> Result<Stream, Status> {
        let users = whole.service.users(&whole.service.view());
        let authorization = StreamAuthorization::of(Known::of(request), &users);
        let mut stream = Stream { whole: whole.clone(), range: key_range(keys)?, authorization };
        stream.check()?;
        Ok(stream)
    }

    /// Checks that the caller may still read the keys.
    fn check(&mut self) -> Result<(), Status> {
        let Whole { service, id } = &self.whole;
        self.authorization.may_read_in(service, *id, (&self.range).into())
    }

    /// The text of a position. It names the keyspace, so that no other keyspace accepts it.
    fn text(&self, position: &Position) -> String {
        BASE64_URL_SAFE_NO_PAD.encode((self.whole.id, position.clone()).encode())
    }
}

/// Runs the sender of a stream until it ends, or until the client has gone.
fn spawn<T: Send + 'static, F: Future<Output = Result<(), Status>> + Send + 'static>(
    send: impl FnOnce(mpsc::Sender<Result<T, Status>>) -> F,
) -> Answers<T> {
    let (sender, receiver) = mpsc::channel(1);
    let work = send(sender.clone());
    quorate_env::spawn(async move {
        let ended = tokio::select! {
            biased;
            ended = work => ended,
            () = sender.closed() => return,
        };
        if let Err(status) = ended {
            // The client may have gone meanwhile.
            let _ = sender.send(Err(outcome::of_read(&status))).await;
        }
    });
    Box::pin(ReceiverStream::new(receiver))
}

/// Opens the stream of a scan. Its position is taken before the scan, so a watch from there misses no change.
pub async fn scan(
    whole: &Whole,
    request: Request<pb::DataScanRequest>,
) -> Result<Answers<pb::DataScanResponse>, Status> {
    let mut stream = Stream::open(whole, &request, request.get_ref().keys.clone())?;
    let pb::DataScanRequest { limit, continuation, keys_only, level, .. } = request.into_inner();
    check_level(level)?;
    let (mut rest, mut served) = (stream.range.clone(), served());
    if continuation.is_empty() {
        served.position = stream.text(&Position::now(&whole.reach()).await.map_err(failed)?);
    } else {
        let fits =
            |(head, key): &((u64, u64), Bytes)| *head == (FORMAT, whole.id) && rest.contains(key);
        rest.key =
            Codec::decode(continuation).filter(fits).ok_or_else(errors::wrong_continuation)?.1;
    }
    let mut wanted = if limit == 0 { u64::MAX } else { limit };
    Ok(spawn(move |sender| async move {
        loop {
            let reach = stream.whole.reach();
            let page = quorate_shard::page(&reach, &rest, wanted.min(PAGE_KEYS), keys_only).await;
            let (pairs, next) = page.map_err(failed)?;
            stream.check()?;
            wanted -= pairs.len() as u64;
            let next = next.filter(|next| rest.contains(next));
            let continuation = next.clone().map(|key| ((FORMAT, stream.whole.id), key).encode());
            let response = pb::DataScanResponse {
                served: Some(served.clone()),
                items: pairs.into_iter().map(key_value).map(item).collect(),
                continuation: continuation.unwrap_or_default().into(),
                session: String::new(),
            };
            let is_sent = sender.send(Ok(response)).await.is_ok();
            match next.filter(|_| is_sent && wanted > 0) {
                Some(next) => rest.key = next,
                None => return Ok(()),
            }
        }
    }))
}

/// Opens the stream of a watch.
pub async fn watch(
    whole: &Whole,
    request: Request<pb::DataWatchRequest>,
) -> Result<Answers<pb::DataWatchResponse>, Status> {
    let mut stream = Stream::open(whole, &request, request.get_ref().keys.clone())?;
    let pb::DataWatchRequest { after, level, .. } = request.into_inner();
    check_level(level)?;
    let counted = whole.service.count_watcher()?;
    let position = match after.is_empty() {
        true => Some(Position::now(&whole.reach()).await.map_err(failed)?),
        false => {
            let bytes = BASE64_URL_SAFE_NO_PAD.decode(&after).unwrap_or_default();
            let named = <(u64, Position)>::decode(bytes.into());
            named.filter(|(id, _)| *id == whole.id).map(|(_, position)| position)
        }
    };
    let begun = position.and_then(|position| Watch::new(stream.range.clone(), position));
    let (mut watch, mut queries) =
        begun.ok_or_else(|| errors::unknown_revision("position", &after))?;
    Ok(spawn(move |sender| async move {
        let (mut polls, _counted) = (JoinSet::new(), counted);
        let (mut events, mut sent) = (Vec::new(), None::<Instant>);
        loop {
            stream.check()?;
            if !events.is_empty()
                || sent
                    .is_none_or(|at| at.elapsed() > stream.whole.service.limits.progress_interval)
            {
                let level = if sent.is_none() { pb::Level::Linearizable } else { pb::Level::Local };
                let position = stream.text(watch.position());
                let served =
                    Some(pb::Served { level: level.into(), position, ..pb::Served::default() });
                let change = |Event { delete, kv, .. }| pb::Change {
                    item: Some(item(key_value(kv))),
                    deleted: delete,
                };
                let changes = events.into_iter().map(change).collect();
                // If the client has gone, this task ends.
                let _ = sender.send(Ok(pb::DataWatchResponse { served, changes })).await;
                sent = Some(Instant::now());
            }
            for (shard, query) in queries {
                quorate_env::spawn_in(&mut polls, poll(stream.whole.clone(), shard, query));
            }
            let Some(Ok(polled)) = polls.join_next().await else { return Err(errors::stopped()) };
            let (shard, changes) = polled?;
            (events, queries) = watch.receive(shard, changes);
        }
    }))
}

/// Waits for the next changes of a shard.
async fn poll(
    whole: Whole,
    shard: usize,
    query: Query,
) -> Result<(usize, quorate_store::shard::Changes), Status> {
    let (reach, begun) = (whole.reach(), Instant::now());
    let expired = || {
        Status::out_of_range(
            "quorate: the changes after this position were compacted, or their shard was deleted: scan the keys again, and watch from the position of the scan",
        )
    };
    loop {
        let result = match reach.groups().get(shard) {
            Some(group) => reach.call_one(*group, Call::Poll(query.clone())).await,
            // This member may not know a new shard yet.
            None if whole.service.linearizable().await.is_ok() && shard >= reach.groups().len() => {
                Err(Lost::Deleted)
            }
            None => Err(Lost::NotSent("a shard is being created".to_owned())),
        };
        match result {
            Ok(Reply::Changes(changes)) => return Ok((shard, changes)),
            Ok(Reply::Refused(StoreError::Compacted { .. })) | Err(Lost::Deleted) => {
                return Err(expired());
            }
            Ok(other) => return Err(errors::mismatch(&other)),
            Err(lost) if begun.elapsed() > SHARD_PATIENCE => {
                return Err(failed(Error::Unavailable(lost.to_string())));
            }
            Err(_) => reach.pause().await,
        }
    }
}
