//! `quorate.v1.Ledger`, and the records of ledgers in the catalogue.
//!
//! A call names a ledger by its name or by its origin. The origin also reaches a replica whose ledger the catalogue
//! does not have any more, for users with the role root.

pub mod admin;
mod api;
mod describe;
mod lies;
mod operator;
pub mod peers;
pub mod upkeep;

pub use describe::write_metrics;
pub use operator::OperatorService;

use api::LedgerService;
use quorate_base::NodeId;
use quorate_host::GroupId;
use quorate_host::ledger::{Ledger, State};
use quorate_ledger::Error;
use quorate_member::errors::not_applied;
use quorate_member::keyspace::{Destination, Keyspaces, unseen, visible, visible_ledger};
use quorate_member::route::forward::Keeper;
use quorate_member::service::Service;
use quorate_store::LedgerRecord;
use quorate_wire::native::v1::ledger_server::LedgerServer;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tower::Service as _;

/// The beginning of the paths of the service.
pub const PATH: &str = "/quorate.v1.Ledger/";

/// Responds to a call, or passes it to a member in the roster.
pub async fn serve(keyspaces: &Keyspaces, request: Request<Body>) -> Response<Body> {
    let limit = keyspaces.default.limits.max_message_bytes();
    let Ok(response) = match find(keyspaces, Destination::of(&request)).await {
        Ok(Ok(here)) => {
            LedgerServer::new(here).max_decoding_message_size(limit).call(request).await
        }
        Ok(Err(mut keeper)) => keeper.call(request).await,
        Err(refusal) => return not_applied(refusal).into_http(),
    };
    response
}

/// This member's replica for a call, or else another member.
async fn find(
    keyspaces: &Keyspaces,
    destination: Option<Destination>,
) -> Result<Result<LedgerService, Keeper>, Status> {
    let (service, host) = (&keyspaces.default, &keyspaces.default.host);
    let unnamed = "quorate: the default keyspace is no ledger: name one (--keyspace, or the metadata quorate-keyspace)";
    let Destination { name, known, is_forwarded, .. } =
        destination.ok_or_else(|| Status::failed_precondition(unnamed))?;
    let name = String::from_utf8_lossy(name.as_bytes());
    let mut catalogue = service.view();
    let (record, here) = if let Some((short, _)) = name.split_once('/') {
        let here = with_origin(service, &name);
        let is_its =
            |it: &&LedgerRecord| here.as_ref().is_none_or(|here| here.group().0 == it.group);
        let record = visible_ledger(service, &known, &catalogue, short)?.filter(is_its);
        record.map_or_else(|| service.may_manage(&known, &catalogue), |_| Ok(()))?;
        (record, here)
    } else {
        if visible_ledger(service, &known, &catalogue, &name)?.is_none() {
            // This member may not have applied the creation or the permission yet.
            catalogue = service.linearizable().await?;
        }
        if let Some(other) = visible(service, &known, &catalogue, &name)? {
            let kind = other.kind.name();
            return Err(Status::failed_precondition(format!(
                "quorate: keyspace {name:?} is {kind}, and no ledger"
            )));
        }
        let record = visible_ledger(service, &known, &catalogue, &name)?;
        let record = record.ok_or_else(|| unseen(&catalogue, &name))?;
        (Some(record), host.ledger(GroupId(record.group)))
    };
    let state = here.as_ref().map(Ledger::state);
    let is_in_roster = state.as_ref().is_some_and(|state| is_in_roster(service, state));
    if !is_in_roster
        && !is_forwarded
        && let Some(record) = record.filter(|it| upkeep::is_founded(it))
    {
        return service.route.one_of(host, &name, &record.members, &known).map(Err);
    }
    let Some(ledger) = here else {
        return Err(Status::unavailable(match record.filter(|it| !upkeep::is_founded(it)) {
            Some(record) => format!("quorate: ledger {name:?} {}", upkeep::waits(service, record)),
            None => format!(
                "quorate: this member has no replica of ledger {name:?}: name one that has in --endpoints"
            ),
        }));
    };
    let usage = record.map(|it| keyspaces.eventual_usage(catalogue.keyspaces(), it.id));
    record
        .zip(usage.as_ref())
        .map_or(Ok(()), |(it, usage)| usage.admit_to(&it.name, it.settings.max_requests))?;
    let record = record.map(|it| (it.id, it.settings.clone())).zip(usage);
    Ok(Ok(LedgerService { service: service.clone(), ledger, known, record }))
}

fn with_origin(service: &Service, origin: &str) -> Option<Ledger> {
    service.host.ledgers().into_iter().find(|it| it.state().policy.origin() == origin)
}

fn is_in_roster(service: &Service, state: &State) -> bool {
    state.policy.epoch().roster.keys().contains_key(&NodeId(service.host.member_id()))
}

/// The status for a refusal of a replica.
fn refused(error: Error) -> Status {
    let text = format!("quorate: {error}");
    not_applied(match error {
        Error::Invalid(_) => Status::invalid_argument(text),
        // The client then tries another replica.
        _ => Status::unavailable(text),
    })
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    quorate_env::fill_random(&mut bytes);
    bytes
}

/// How long an operation waits for a quorum of the replicas.
const PATIENCE: std::time::Duration = std::time::Duration::from_secs(7);

/// Carries out an operation at this member's replica, and returns its index.
async fn perform(ledger: &Ledger, operation: quorate_ledger::Operation) -> Result<u64, Status> {
    match tokio::time::timeout(PATIENCE, ledger.perform(operation)).await {
        Ok(Ok(result)) => result.map_err(refused),
        Ok(Err(_)) => Err(Status::unavailable(
            "quorate: this replica has left the ledger: ask another member",
        )),
        Err(_) => Err(Status::unavailable(format!(
            "quorate: no quorum of the replicas has answered within {PATIENCE:?}: see quorate ledger status"
        ))),
    }
}
