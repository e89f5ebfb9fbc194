//! `quorate.v1.LedgerOperator`: the instructions of an operator to the replica of its own member.

use super::{is_in_roster, peers, perform, refused, with_origin};
use quorate_host::ledger::{Ledger, keys};
use quorate_ledger::{Instruction, Note, Operation};
use quorate_member::audit;
use quorate_member::known::{FORWARDED, Known};
use quorate_member::service::Service;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::ledger_operator_client::LedgerOperatorClient;
use quorate_wire::native::v1::ledger_operator_server::LedgerOperator;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service.
pub struct OperatorService(pub Arc<Service>);

/// The replica of this member. It gets a few seconds to reach an epoch that the operator has seen at another one.
async fn in_epoch(service: &Service, origin: &str, epoch: u64) -> Option<Ledger> {
    let is_ready = |ledger: &Ledger| {
        let state = ledger.state();
        state.policy.epoch().number >= epoch || !is_in_roster(service, &state)
    };
    for _ in 0..100 {
        if with_origin(service, origin).as_ref().is_some_and(is_ready) {
            break;
        }
        tokio::time::sleep(std::time::Duration::from_millis(25)).await;
    }
    with_origin(service, origin)
}

#[tonic::async_trait]
impl LedgerOperator for OperatorService {
    async fn instruct(
        &self,
        request: Request<pb::LedgerInstruction>,
    ) -> Result<Response<pb::LedgerInstructed>, Status> {
        let (service, member) = (&self.0, request.get_ref().member);
        let cannot = |why: String| Status::failed_precondition(format!("quorate: {why}"));
        let note: Note = request.get_ref().note.parse().map_err(refused)?;
        let Instruction { origin, epoch, nonce, roster, .. } =
            note.text().parse().map_err(refused)?;
        audit::note_keyspace(&origin);
        audit::note_member(member);
        if member != service.host.member_id() {
            let keeper = service.route.member(&service.host, member, &Known::of(&request));
            let keeper = keeper.filter(|_| !request.metadata().contains_key(FORWARDED));
            let keeper = keeper.ok_or_else(|| {
                cannot(format!(
                    "member {member:x} cannot be reached from here: name it in --endpoints"
                ))
            })?;
            return LedgerOperatorClient::new(keeper).instruct(request).await;
        }
        let data_dir = service.host.data_dir().to_owned();
        let keys = quorate_env::blocking(move || keys::load(&data_dir)).await;
        let keys =
            keys.map_err(|error| Status::internal(error.to_string()))?.map_err(Status::internal)?;
        if !keys.last().is_some_and(|key| note.is_signed_by(key.public())) {
            return Err(Status::permission_denied(format!(
                "quorate: the newest key in the data directory of member {member:x} has not signed the instruction"
            )));
        }
        let ledger = in_epoch(service, &origin, epoch)
            .await
            .ok_or_else(|| cannot(format!("member {member:x} has no replica of {origin}")))?;
        let state = ledger.state();
        let (present, takes_part) = (state.policy.epoch().number, is_in_roster(service, &state));
        let is_listed = service.view().keyspaces().ledgers().any(|it| it.group == ledger.group().0);
        match roster {
            // A replica that has left the roster does not hear of all later epochs.
            _ if epoch != present && (takes_part || epoch < present) => {
                return Err(cannot(format!(
                    "the instruction is for epoch {epoch}, and member {member:x} is in epoch {present}: see quorate ledger status"
                )));
            }
            Some(_) if !takes_part => {
                return Err(cannot(format!(
                    "member {member:x} is not in the roster, so it has no vote"
                )));
            }
            Some(roster) => {
                let known = state.policy.epoch().roster.keys();
                for (id, key) in roster.keys().iter().filter(|(id, key)| known.get(id) != Some(key))
                {
                    peers::check_key(service, id.0, key).await.map_err(cannot)?;
                }
                let nonce = *nonce.first_chunk().expect("it is longer");
                perform(&ledger, Operation::Approve { nonce, roster }).await?;
            }
            None if takes_part && is_listed && state.problem.is_none() => {
                return Err(cannot(format!(
                    "member {member:x} is in the roster of {origin}: replace it first (quorate ledger approve), or delete the keyspace"
                )));
            }
            None => {
                drop(state);
                ledger.erase().await.map_err(Status::internal)?;
            }
        }
        Ok(Response::new(pb::LedgerInstructed {}))
    }
}
