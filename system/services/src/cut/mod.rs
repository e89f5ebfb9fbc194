//! `quorate.v1.Cut`: begins cuts, and finds the state of a keyspace at a cut. `scan.rs` reads keys from it, `shard.rs`
//! adds the unfinished transactions of shards, and `pace.rs` slows long reads down.

pub mod pace;
mod scan;
mod shard;

use quorate_env::Instant;
use quorate_host::backup::describe;
use quorate_host::eventual::Eventual;
use quorate_host::{Failure, GroupId, HeldCut, View};
use quorate_member::known::FORWARDED;
use quorate_member::known::Known;
use quorate_member::route::forward::Keeper;
use quorate_member::service::Service;
use quorate_member::{audit, errors};
use quorate_store::{CUT_LEVEL, DEFAULT_KEYSPACE, Keyspace};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::cut_client::CutClient;
use quorate_wire::native::v1::cut_server::Cut;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Request, Response, Status};

/// The most cuts that one member holds for the role root, and the most that it holds for all other users. Pins keep
/// memory and files in use.
const MAX_CUTS: usize = 8;

/// How long a user without the role root may hold a cut.
const MAX_HOLD: Duration = Duration::from_secs(600);

/// The responses of a streaming call.
pub type Responses<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// Reads keyspaces at cuts.
#[derive(Clone)]
pub struct Reader {
    /// The services of the default keyspace.
    pub service: Arc<Service>,
}

/// Where the state of a keyspace at a cut is.
pub enum Source {
    /// This member has the state, in this view.
    Here(Arc<View>),
    /// The replicas of a leaderless keyspace have the state.
    Replicas(Box<Eventual>),
    /// This member lacks the state. Another member may have it.
    Elsewhere,
}

impl Reader {
    /// The keyspace with this id, from a catalogue that has all cuts so far.
    pub async fn keyspace(&self, id: u64) -> Result<Keyspace, Status> {
        let catalogue = self.service.linearizable().await?;
        if catalogue.keyspaces().ledgers().any(|ledger| ledger.id == id) {
            let why = "quorate: this keyspace is a ledger, which has no keys: use quorate ledger, or a program that knows ledgers";
            return Err(Status::failed_precondition(why));
        }
        let found = catalogue.keyspaces().get(id).cloned();
        let keyspace = found.or((id == 0).then(|| self.default_keyspace())).ok_or_else(|| {
            Status::not_found(format!(
                "quorate: no keyspace has the id {id}: `quorate keyspace list` shows those that exist"
            ))
        })?;
        audit::note_keyspace(&keyspace.name);
        Ok(keyspace)
    }

    /// The id to which the permissions for a keyspace or a shard belong.
    fn owner_of_rights(&self, id: u64) -> u64 {
        self.service.view().keyspaces().whole(id).map_or(id, |whole| whole.id)
    }

    fn default_keyspace(&self) -> Keyspace {
        let members = self.service.host.members().iter().map(|member| member.id.0).collect();
        Keyspace { name: DEFAULT_KEYSPACE.to_owned(), members, ..Keyspace::default() }
    }

    /// Finds the state of a keyspace at a cut.
    pub async fn source(&self, keyspace: &Keyspace, cut: u64) -> Result<Source, Status> {
        let (host, group) = (&self.service.host, GroupId(keyspace.id));
        if !(1..=host.cut()).contains(&cut) {
            let why = format!(
                "quorate: there is no consistent cut {cut}: quorate.v1.Cut/Begin begins one"
            );
            return Err(Status::invalid_argument(why));
        }
        if let Some(replicas) = host.eventual(group) {
            return Ok(Source::Replicas(Box::new(replicas.at_cut(cut))));
        }
        let host = host.keyspace(group).filter(quorate_host::Host::can_serve);
        let Some(host) = host else { return Ok(Source::Elsewhere) };
        match host.view_at(cut).await {
            Ok(view) => Ok(Source::Here(view)),
            Err(Failure::CutLost) => Ok(Source::Elsewhere),
            Err(failure) => Err(errors::failed(&failure)),
        }
    }

    /// Makes a call at the other members that keep a keyspace, until one of them has the state at the cut.
    pub async fn forward<T: Clone, R, F: Future<Output = Result<Response<R>, Status>>>(
        &self,
        keyspace: &Keyspace,
        request: &Request<T>,
        call: impl Fn(Keeper, Request<T>) -> F,
    ) -> Result<R, Status> {
        let (host, known) = (&self.service.host, Known::of(request));
        let mut others = keyspace.members.clone();
        others.retain(|id| *id != host.member_id() && !request.metadata().contains_key(FORWARDED));
        self.service.route.sort(host, &mut others);
        let lost = errors::failed(&Failure::CutLost);
        // Another cut may succeed if any replica answers.
        let (mut is_lost, mut last) = (keyspace.members.contains(&host.member_id()), None);
        for id in others {
            let mut passed = Request::new(request.get_ref().clone());
            *passed.metadata_mut() = request.metadata().clone();
            let answer = match self.service.route.one_of(host, &keyspace.name, &[id], &known) {
                Ok(keeper) => call(keeper, passed).await,
                Err(refusal) => Err(refusal),
            };
            match answer {
                Ok(response) => return Ok(response.into_inner()),
                Err(status) if status.code() == Code::Aborted => is_lost = true,
                Err(status) => last = Some(status),
            }
        }
        Err(last.filter(|_| !is_lost).unwrap_or(lost))
    }
}

/// The service.
pub struct CutService {
    reader: Reader,
    /// How many more cuts may begin: for users without the role root, and for users with it.
    free: [Arc<Semaphore>; 2],
}

impl CutService {
    /// Creates the service, which holds no cut yet.
    pub fn new(reader: Reader) -> CutService {
        CutService { reader, free: [(); 2].map(|()| Arc::new(Semaphore::new(MAX_CUTS))) }
    }

    /// The response that describes a cut to a caller.
    async fn describe(&self, cut: u64, known: &Known) -> Result<pb::CutBeginResponse, Status> {
        let service = &self.reader.service;
        let view = service.host.view_at(cut).await.map_err(|failure| errors::failed(&failure))?;
        let mut all: Vec<&Keyspace> = view.keyspaces().all().collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        let (default, mut keyspaces) = (self.reader.default_keyspace(), Vec::new());
        for keyspace in std::iter::once(&default).chain(all) {
            if service.may_enter(
                known,
                &service.view(),
                self.reader.owner_of_rights(keyspace.id),
            )? {
                let replica = |id: &u64| pb::KeyspaceReplica { member: *id, ..Default::default() };
                let replicas = keyspace.members.iter().map(replica).collect();
                keyspaces.push(pb::KeyspaceInfo { replicas, ..describe(keyspace) });
            }
        }
        // A ledger is in no cut, but a backup must know of it.
        for record in view.keyspaces().ledgers() {
            if service.may_enter(known, &service.view(), record.id)? {
                keyspaces.push(crate::ledger::admin::info(service, record));
            }
        }
        Ok(pb::CutBeginResponse { header: service.header(view.revision()), cut, keyspaces })
    }
}

#[tonic::async_trait]
impl Cut for CutService {
    type BeginStream = Responses<pb::CutBeginResponse>;
    type ScanStream = Responses<pb::CutScanResponse>;

    async fn begin(
        &self,
        request: Request<pb::CutBeginRequest>,
    ) -> Result<Response<Self::BeginStream>, Status> {
        let (service, known) = (&self.reader.service, Known::of(&request));
        let level = service.host.level();
        if level < CUT_LEVEL {
            return Err(Status::unimplemented(format!(
                "quorate: consistent cuts need feature level {CUT_LEVEL}, and the cluster has feature level {level}: upgrade all members"
            )));
        }
        let is_root = service.may_manage(&known, &service.view()).is_ok();
        let Ok(permit) = self.free[usize::from(is_root)].clone().try_acquire_owned() else {
            return Err(Status::resource_exhausted(format!(
                "quorate: this member holds {MAX_CUTS} consistent cuts, which is the limit: wait until a backup or a check has ended"
            )));
        };
        let cut = service.host.begin_cut().await.map_err(|failure| errors::failed(&failure))?;
        let (number, begun, (sender, receiver)) = (cut.number, Instant::now(), mpsc::channel(1));
        let open = sender.clone();
        quorate_env::spawn(async move {
            while tokio::time::timeout(HeldCut::RENEWAL, open.closed()).await.is_err()
                && (is_root || begun.elapsed() < MAX_HOLD)
            {
                // The hold survives a few failed renewals. If it expires, reads at the cut fail.
                let _ = cut.renew().await;
            }
            drop(permit);
            cut.release().await;
        });
        // The send cannot fail, because this function still owns the receiver.
        let _ = sender.send(Ok(self.describe(number, &known).await?)).await;
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver))))
    }

    async fn scan(
        &self,
        request: Request<pb::CutScanRequest>,
    ) -> Result<Response<Self::ScanStream>, Status> {
        scan::open(&self.reader, request).await.map(Response::new)
    }

    async fn decisions(
        &self,
        request: Request<pb::CutDecisionsRequest>,
    ) -> Result<Response<pb::CutDecisionsResponse>, Status> {
        shard::decisions(&self.reader, request).await.map(Response::new)
    }
}

/// A client of this service at another member.
fn client(keeper: Keeper) -> CutClient<Keeper> {
    CutClient::new(keeper).max_decoding_message_size(usize::MAX)
}

/// The error that ends the work for a client that has gone away.
pub fn closed() -> Status {
    Status::cancelled("the client closed the stream")
}

/// The error for a failed export of a leaderless keyspace.
pub fn failed(failure: Failure) -> Status {
    if matches!(failure, Failure::Timeout) {
        return Status::unavailable(
            "quorate: too few replicas answer to find every acknowledged write: start the members that `quorate node suspicion` names",
        );
    }
    errors::failed(&failure)
}
