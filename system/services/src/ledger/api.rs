//! The calls of `quorate.v1.Ledger` at a member that has a replica.

use super::{describe, lies, perform, random, refused};
use bytes::Bytes;
use quorate_host::ledger::{Ledger, State};
use quorate_ledger::tiles::Tile;
use quorate_ledger::tree::Hash;
use quorate_ledger::{Operation, Proof, Reader};
use quorate_member::budget::{Permit, until_sent};
use quorate_member::errors::{no_space, not_applied};
use quorate_member::known::Known;
use quorate_member::outcome;
use quorate_member::quota::usage::{CountedWatcher, Limit, Usage};
use quorate_member::service::Service;
use quorate_store::touch::{Right, Span};
use quorate_store::{EngineRead, KeyspaceSettings};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::ledger_server::Ledger as Rpcs;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Request, Response, Status};

/// A response ends after this many entries, or bytes.
const PAGE: (u64, usize) = (4_096, 1 << 20);
/// Reads of more entries than this run in the background.
const FEW: u64 = 16;
const MAX_WAIT_MS: u32 = 60_000;
/// How long a replica that lacks an entry waits for it before it asks the others.
const LAG: Duration = Duration::from_millis(50);

/// One call.
#[derive(Clone)]
pub struct LedgerService {
    pub service: Arc<Service>,
    pub ledger: Ledger,
    pub known: Known,
    /// The id and the settings in the catalogue, if that has the ledger.
    pub record: Option<((u64, KeyspaceSettings), Arc<Usage>)>,
}

impl LedgerService {
    /// Checks a right, and that the caller means this ledger.
    fn admit(&self, right: Option<Right>, seen: &pb::LedgerSeen) -> Result<Arc<State>, Status> {
        let (service, state) = (&self.service, self.ledger.state());
        match self.record.as_ref().zip(right) {
            Some((((id, _), _), right)) => {
                service.may_touch_in(&self.known, *id, Span { key: &[0], end: &[0] }, right)?
            }
            None if self.record.is_none() => service.may_manage(&self.known, &service.view())?,
            None => {}
        }
        let (origin, trusted) = (state.policy.origin(), &seen.origin);
        if !trusted.is_empty() && trusted != origin {
            return Err(Status::failed_precondition(format!(
                "quorate: this is the ledger {origin}, and the caller trusts {trusted:.200}: if it was restored or created again, \
                 check its keys and accept it (quorate ledger trust)"
            )));
        }
        match &state.problem {
            Some(why) => Err(not_applied(Status::unavailable(format!("quorate: {why}")))),
            None => Ok(state),
        }
    }

    /// A state with a checkpoint of this size, if any replica has acknowledged so many entries.
    async fn at_least(&self, size: u64) -> Result<Arc<State>, Status> {
        if tokio::time::timeout(LAG, self.ledger.reach(size)).await.is_err() {
            perform(&self.ledger, Operation::Barrier { nonce: random() }).await?;
        }
        Ok(self.ledger.state())
    }

    /// Refuses an append for which there is no room. One that the ledger has already needs none.
    fn check_room(&self, state: &State, append: &Operation) -> Result<(), Status> {
        let (reader, roster) = (state.reader(), &state.policy.epoch().roster);
        let has_it = || reader.has(append).map_err(refused);
        // Replicas that lie can report full disks, so more of them must report one than may lie.
        let full = roster.keys().keys().filter(|id| self.service.host.has_full_disk(**id));
        if full.count() > roster.faults() && !has_it()? {
            return Err(no_space());
        } else if self
            .service
            .host
            .has_full_disk(quorate_base::NodeId(self.service.host.member_id()))
        {
            return Err(not_applied(Status::unavailable(
                "quorate: the disk of this member is nearly full",
            )));
        }
        let Some(((_, settings), usage)) = &self.record else { return Ok(()) };
        if settings.max_keys == 0 && settings.max_bytes == 0 {
            return Ok(());
        }
        let ((count, bytes), new) = (reader.usage().map_err(refused)?, append.entries());
        let bytes = bytes + new.iter().map(|it| it.len() as u64).sum::<u64>();
        for (limit, what, wanted, most) in [
            (Limit::Keys, "entries", count + new.len() as u64, settings.max_keys),
            (Limit::Bytes, "bytes", bytes, settings.max_bytes),
        ] {
            if most > 0 && wanted > most && !has_it()? {
                usage.refused(limit).count();
                return Err(Status::resource_exhausted(format!(
                    "quorate: the ledger would have {wanted} {what}, its limit is {most}: raise max_{}",
                    limit.name()
                )));
            }
        }
        Ok(())
    }

    /// Runs a read of about this many entries, with memory for its response.
    async fn read<T: prost::Message + 'static>(
        &self,
        state: Arc<State>,
        (count, most_bytes): (u64, u64),
        read: impl FnOnce(&State) -> Result<T, Status> + Send + 'static,
    ) -> Result<(T, Option<Permit>), Status> {
        let (entries, bytes) = state.reader().usage().map_err(refused)?;
        let (budget, guess) =
            (&self.service.budget, (bytes / entries.max(1) * count).min(most_bytes));
        let permit = budget.reserve(guess).await?;
        let answer = match count {
            ..=FEW => read(&state)?,
            _ => self.service.background.run(move || read(&state)).await?,
        };
        let permit = budget.correct(permit, guess, answer.encoded_len() as u64);
        Ok((answer, permit))
    }

    async fn page(
        &self,
        ask: &pb::LedgerGetRequest,
    ) -> Result<(pb::LedgerEntries, Option<Permit>), Status> {
        let (index, seen) = (ask.index, ask.seen.clone().unwrap_or_default());
        self.admit(Some(Right::Read), &seen)?;
        let needed = index.saturating_add(1);
        if ask.wait_ms > MAX_WAIT_MS {
            let why =
                format!("quorate: wait_ms is {}, and the limit is {MAX_WAIT_MS}", ask.wait_ms);
            return Err(Status::invalid_argument(why));
        } else if ask.wait_ms > 0 {
            drop(
                tokio::time::timeout(
                    Duration::from_millis(ask.wait_ms.into()),
                    self.ledger.reach(needed),
                )
                .await,
            );
        }
        let state =
            self.at_least(if ask.wait_ms > 0 { seen.size } else { seen.size.max(needed) }).await?;
        let size = state.reader().checkpoint().map_err(refused)?.1.size;
        // A caller that has seen more entries gets the checkpoint, as evidence.
        if index >= size && ask.wait_ms == 0 && seen.size <= size {
            return Err(Status::out_of_range(format!(
                "quorate: there is no entry {index} among {size} entries; the first is 0"
            )));
        }
        let count = u64::from(ask.count).clamp(1, PAGE.0).min(size.saturating_sub(index));
        let lies = self.service.host.lies();
        let read = move |state: &State| {
            let entries = match count {
                0 => Vec::new(),
                _ => state.reader().entries(index..index + count, PAGE.1).map_err(refused)?,
            };
            let proven = prove_entries(state, &seen, index, &entries)?;
            Ok(lies::to_client(lies, pb::LedgerEntries { entries, ..proven }))
        };
        self.read(state, (count, PAGE.1 as u64), read).await
    }
}

fn as_bytes(hashes: &[Hash]) -> Vec<Bytes> {
    let all = Bytes::from_iter(hashes.iter().flat_map(|hash| hash.0));
    all.chunks(32).map(|hash| all.slice_ref(hash)).collect()
}

/// The newest checkpoint, with the proof that the ledger of `size` entries contains what the caller has seen.
fn prove_growth(
    state: &State,
    reader: &mut Reader<'_, impl EngineRead>,
    seen: &pb::LedgerSeen,
    size: Option<u64>,
) -> Result<pb::LedgerState, Status> {
    let (note, newest) =
        reader.checkpoint().map(|it| (it.0.to_string(), it.1.size)).map_err(refused)?;
    let consistency = match size.unwrap_or(newest) {
        size if size < seen.size || size > newest => Vec::new(),
        size => as_bytes(&reader.consistency(seen.size, size).map_err(refused)?),
    };
    let is_news = state.policy.epochs().len() as u64 > seen.epochs;
    let policy = if is_news { state.policy.to_string() } else { String::new() };
    Ok(pb::LedgerState { checkpoint: note, consistency, policy })
}

fn prove_entries(
    state: &State,
    seen: &pb::LedgerSeen,
    index: u64,
    entries: &[Bytes],
) -> Result<pb::LedgerEntries, Status> {
    let mut reader = state.reader();
    let hashes = match entries.len() as u64 {
        0 => Vec::new(),
        count => reader.inclusion(index..index + count).map_err(refused)?,
    };
    let (state, bytes) = (Some(prove_growth(state, &mut reader, seen, None)?), as_bytes(&hashes));
    let proof = match entries {
        [entry] if seen.epochs == 0 => {
            let checkpoint = reader.checkpoint().map_err(refused)?.0.clone();
            Proof { entry: entry.clone(), index, hashes, checkpoint }.to_string()
        }
        _ => String::new(),
    };
    Ok(pb::LedgerEntries { index, entries: Vec::new(), hashes: bytes, state, proof })
}

/// Changes what a follower asks for, now that it has got these entries.
fn advance(ask: &mut pb::LedgerGetRequest, page: &pb::LedgerEntries, epochs: usize) {
    let size = page.state.as_ref().and_then(|it| it.checkpoint.lines().nth(1)?.parse().ok());
    let seen = ask.seen.get_or_insert_default();
    (seen.size, seen.epochs) = (size.unwrap_or(seen.size), epochs as u64);
    ask.index += page.entries.len() as u64;
}

#[tonic::async_trait]
impl Rpcs for LedgerService {
    type FollowStream =
        Pin<Box<dyn tokio_stream::Stream<Item = Result<pb::LedgerEntries, Status>> + Send>>;

    async fn append(
        &self,
        request: Request<pb::LedgerAppendRequest>,
    ) -> Result<Response<pb::LedgerEntries>, Status> {
        let pb::LedgerAppendRequest { entries, id, seen } = request.into_inner();
        let (seen, Hash(of_id)) = (seen.unwrap_or_default(), Hash::of(&[id.as_bytes()]));
        let nonce = of_id.first_chunk().copied().filter(|_| !id.is_empty()).unwrap_or_else(random);
        let append = Operation::Append { nonce, entries: entries.clone() };
        let state = self.admit(Some(Right::Write), &seen)?;
        append.check().map_err(refused)?;
        self.check_room(&state, &append)?;
        drop(state);
        let index = perform(&self.ledger, append).await?;
        let proven =
            async { prove_entries(&*self.at_least(seen.size).await?, &seen, index, &entries) };
        // The append is applied, whatever has failed since.
        let proven = proven.await.map_err(|status| Status::unavailable(status.message()))?;
        Ok(Response::new(lies::to_client(self.service.host.lies(), proven)))
    }

    async fn get(
        &self,
        request: Request<pb::LedgerGetRequest>,
    ) -> Result<Response<pb::LedgerEntries>, Status> {
        let (page, permit) = self.page(request.get_ref()).await?;
        Ok(until_sent(Response::new(page), permit))
    }

    async fn follow(
        &self,
        request: Request<pb::LedgerGetRequest>,
    ) -> Result<Response<Self::FollowStream>, Status> {
        let mut ask = pb::LedgerGetRequest { wait_ms: 1_000, ..request.into_inner() };
        ask.count = if ask.count == 0 { u32::MAX } else { ask.count };
        self.admit(Some(Right::Read), ask.seen.get_or_insert_default())?;
        // The memory of a page stays reserved until the client asks for the next one.
        type Following = (LedgerService, pb::LedgerGetRequest, CountedWatcher, Option<Permit>);
        let next = async |(call, mut ask, counted, _): Following| loop {
            call.service.check_confirmed()?;
            let state = call.ledger.state();
            if !super::is_in_roster(&call.service, &state)
                || call.service.host.ledger(call.ledger.group()).is_none()
            {
                return Err(Status::unavailable(
                    "quorate: this replica has left the ledger: ask another member",
                ));
            }
            let epochs = state.policy.epochs().len();
            drop(state);
            let (page, permit) = call.page(&ask).await?;
            if !page.entries.is_empty() {
                advance(&mut ask, &page, epochs);
                return Ok(Some((page, (call, ask, counted, permit))));
            }
        };
        let first = (self.clone(), ask, self.service.count_watcher()?, None);
        let pages = futures_util::stream::try_unfold(first, next);
        Ok(Response::new(Box::pin(futures_util::TryStreamExt::map_err(pages, |it: Status| {
            outcome::of_read(&it)
        }))))
    }

    async fn prove(
        &self,
        request: Request<pb::LedgerProveRequest>,
    ) -> Result<Response<pb::LedgerState>, Status> {
        let pb::LedgerProveRequest { seen, size, latest } = request.into_inner();
        let seen = seen.unwrap_or_default();
        self.admit(None, &seen)?;
        if latest {
            perform(&self.ledger, Operation::Barrier { nonce: random() }).await?;
        }
        let state = self.at_least(seen.size.max(size)).await?;
        prove_growth(&state, &mut state.reader(), &seen, Some(size).filter(|it| *it > 0))
            .map(Response::new)
    }

    async fn file(
        &self,
        request: Request<pb::LedgerFileRequest>,
    ) -> Result<Response<pb::LedgerFile>, Status> {
        let path = request.into_inner().path;
        let is_tile = !["checkpoint", "policy"].contains(&path.as_str());
        let state = self.admit(is_tile.then_some(Right::Read), &pb::LedgerSeen::default())?;
        let missing = |error: quorate_ledger::Error| Status::not_found(format!("quorate: {error}"));
        let tile = is_tile.then(|| path.parse::<Tile>()).transpose().map_err(missing)?;
        // The checkpoint that names the tile may be that of another replica.
        if let Some(tile) = tile {
            drop(tokio::time::timeout(LAG, self.ledger.reach(tile.size())).await);
        }
        let state = if is_tile { self.ledger.state() } else { state };
        let read = move |state: &State| {
            let content = match tile {
                Some(tile) => tile.read(&mut state.reader()).map_err(missing)?,
                None if path == "policy" => state.policy.to_string().into_bytes(),
                None => state.reader().checkpoint().map_err(refused)?.0.to_string().into_bytes(),
            };
            Ok(pb::LedgerFile { content: content.into() })
        };
        let (file, permit) =
            self.read(state, (tile.map_or(0, Tile::entries), u64::MAX), read).await?;
        Ok(until_sent(Response::new(file), permit))
    }

    async fn describe(
        &self,
        _: Request<pb::LedgerDescribeRequest>,
    ) -> Result<Response<pb::LedgerDescription>, Status> {
        describe::describe(&self.service, &self.ledger.state()).map(Response::new).map_err(refused)
    }
}
