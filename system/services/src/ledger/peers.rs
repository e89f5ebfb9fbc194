//! What members ask each other about ledgers, over the peer port: a public key, or an operation.

use super::{PATIENCE, perform, random};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_host::GroupId;
use quorate_host::ledger::keys;
use quorate_ledger::{Operation, PublicKey, Roster};
use quorate_member::placement;
use quorate_member::route::Route;
use quorate_member::service::Service;
use quorate_store::{LedgerRecord, MAX_LEDGERS};

/// The first bytes of a request about ledgers. One of the questions below follows, or a group and an entry to append.
const MARK: &[u8] = b"\0ledger";
/// Asks for the newest key of a member, which refuses if it has no room for another ledger.
const FOUNDER: &[u8] = b"f";
/// Asks for the newest key of a member.
const KEY: &[u8] = b"k";
/// Asks for the origin of any ledger that a member keeps.
const KEPT: &[u8] = b"o";
/// The first byte of a response without an error.
const FINE: &str = "+";

/// The response to a request of another member, if the request is about ledgers.
pub async fn respond(service: &Service, request: &Bytes) -> Option<Bytes> {
    let response = reply(service, request.slice_ref(request.strip_prefix(MARK)?)).await;
    Some(response.map_or_else(|why| format!("-{why}"), |text| format!("{FINE}{text}")).into())
}

async fn reply(service: &Service, question: Bytes) -> Result<String, String> {
    let Some((group, entry)) = question.split_first_chunk() else {
        let ledgers = service.host.ledgers();
        if question == KEPT {
            return Ok(ledgers
                .first()
                .map(|it| it.state().policy.origin().to_owned())
                .unwrap_or_default());
        } else if question == FOUNDER && ledgers.len() >= MAX_LEDGERS {
            return Err(format!("it keeps {MAX_LEDGERS} ledgers, which is the limit: erase one"));
        }
        let data_dir = service.host.data_dir().to_owned();
        let key = quorate_env::blocking(move || keys::newest(&data_dir, false)).await;
        return Ok(key.map_err(|error| error.to_string())??.public().to_string());
    };
    let ledger =
        service.host.ledger(GroupId(u64::from_be_bytes(*group))).ok_or("it has no replica yet")?;
    let operation = match entry {
        [] => Operation::Barrier { nonce: random() },
        // An entry that is sent again is appended once.
        _ => Operation::Append { nonce: [0; 16], entries: vec![question.slice_ref(entry)] },
    };
    perform(&ledger, operation)
        .await
        .map(|_| String::new())
        .map_err(|status| status.message().to_owned())
}

async fn ask(service: &Service, member: u64, question: Vec<u8>) -> Result<String, String> {
    let reply = if member == service.host.member_id() {
        reply(service, question.into()).await
    } else {
        let response =
            Route::call(&service.host, member, [MARK, &question].concat().into(), PATIENCE).await;
        response.map_err(|error| error.why).and_then(|response| {
            let text = String::from_utf8_lossy(&response);
            text.strip_prefix(FINE)
                .map(str::to_owned)
                .ok_or_else(|| text.chars().skip(1).take(300).collect())
        })
    };
    reply.map_err(|why| format!("member {}: {why}", name_of(service, member)))
}

fn name_of(service: &Service, member: u64) -> String {
    let named = service.host.members().into_iter().find(|it| it.id.0 == member);
    named.map_or_else(|| format!("{member:x}"), |it| it.name)
}

/// Refuses a new key that no running member has as its newest one: its replica would count as failed from the start.
pub(super) async fn check_key(
    service: &Service,
    member: u64,
    key: &PublicKey,
) -> Result<(), String> {
    let name = key.name();
    if !placement::connected(service).contains(&member) {
        return Err(format!(
            "{name} is no running member of this cluster: see quorate member list"
        ));
    }
    match ask(service, member, KEY.into()).await? == key.to_string() {
        true => Ok(()),
        false => Err(format!(
            "{key} is not the newest key of its member: quorate ledger key prints that one"
        )),
    }
}

/// Refuses a downgrade while a running member keeps a ledger, which an older build would discard.
pub async fn check_erased(service: &Service) -> Result<(), tonic::Status> {
    for member in placement::connected(service) {
        if let Some(origin) =
            ask(service, member, KEPT.into()).await.ok().filter(|it| !it.is_empty())
        {
            return Err(tonic::Status::failed_precondition(format!(
                "quorate: member {} keeps the ledger {origin:.200}: erase it first (quorate ledger erase)",
                name_of(service, member)
            )));
        }
    }
    Ok(())
}

/// The roster with the newest keys of these members.
pub(super) async fn roster_of(service: &Service, members: &[u64]) -> Result<Roster, String> {
    let key = async |member: u64| {
        let key = ask(service, member, FOUNDER.into()).await?.parse::<PublicKey>();
        Ok::<_, String>((NodeId(member), key.map_err(|error| error.to_string())?))
    };
    let keys = futures_util::future::try_join_all(members.iter().copied().map(key)).await?;
    Roster::new(keys).map_err(|error| error.to_string())
}

/// Appends an entry through any replica. Without an entry, it only waits until a quorum of the replicas answers.
pub(super) async fn append(
    service: &Service,
    record: &LedgerRecord,
    entry: &[u8],
) -> Result<(), String> {
    let (mut members, mut result) = (record.members.clone(), Err("it has no replicas".to_owned()));
    service.route.sort(&service.host, &mut members);
    members.sort_by_key(|member| *member != service.host.member_id());
    for member in members {
        if result.is_err() {
            result = ask(service, member, [&record.group.to_be_bytes(), entry].concat()).await;
        }
    }
    result.map(drop)
}
