//! Sessions of `quorate.v1.Data`: reads the token from the metadata of a call, and puts the new token into the metadata
//! of the response.

use crate::errors;
use crate::errors::short;
use crate::service::Service;
use http::{HeaderMap, HeaderValue, Response};
use quorate_base::mutant;
use quorate_causal::{Guarantees, SessionError, SessionToken};
use quorate_host::SharedSession;
use quorate_wire::{GUARANTEES_METADATA, SESSION_METADATA, SESSION_WAIT_METADATA};
use std::time::Duration;
use tonic::Status;

/// The session of a call to a keyspace.
///
/// # Errors
/// The metadata is invalid, or the name of the keyspace may stand for another keyspace than in the earlier calls of the
/// session.
pub async fn of_call(
    service: &Service,
    keyspace: u64,
    headers: &HeaderMap,
) -> Result<SharedSession, Status> {
    let session = described(service, headers).await?;
    // The default keyspace is never deleted.
    if keyspace != 0 {
        learn_keyspaces(service, &session)
            .await
            .map_err(|why| Status::unavailable(format!("quorate: {why}")))?;
        if service.view().keyspaces().is_deleted(keyspace) {
            return Err(Status::unavailable(
                "quorate: the keyspace has just been deleted: try again",
            ));
        }
        let entered = service.host.enter(&session, keyspace);
        entered.map_err(|why| Status::failed_precondition(format!("quorate: {why}")))?;
    }
    Ok(session)
}

/// Waits until this member knows every keyspace that a session has used.
///
/// # Errors
/// A sentence for the client.
pub async fn learn_keyspaces(
    service: &Service,
    session: &SharedSession,
) -> Result<(), &'static str> {
    if service.host.knows_keyspaces_of(session) {
        return Ok(());
    }
    match tokio::time::timeout(session.wait, service.linearizable()).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(
            "the session has used a keyspace of which this member has not heard yet: nothing was applied; ask another member, or try again later",
        ),
    }
}

/// The session that the metadata of a call describes. Without a token the session is new.
async fn described(service: &Service, headers: &HeaderMap) -> Result<SharedSession, Status> {
    let text = |name| headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
    let mut token = SessionToken::default();
    // A client that continues several sessions sends all their tokens.
    for value in headers
        .get_all(SESSION_METADATA)
        .iter()
        .filter(|_| !mutant!(MEMBER_1127_SESSION_TOKEN_IGNORED))
    {
        for part in String::from_utf8_lossy(value.as_bytes()).split(',') {
            part.trim().parse().and_then(|other| token.merge(&other)).map_err(refused)?;
        }
    }
    let lists = headers.get_all(GUARANTEES_METADATA).iter();
    let lists = lists.map(|names| String::from_utf8_lossy(names.as_bytes()).parse::<Guarantees>());
    let guarantees = lists.reduce(|all, more| Ok(all? | more?)).transpose();
    let guarantees = guarantees.map_err(refused)?.unwrap_or_default();
    let history = service.host.agreed_history_id().await;
    let history = history.map_err(|failure| errors::failed(&failure))?;
    let mut session = SharedSession::resume(history, &token, guarantees).map_err(refused)?;
    let cut = if mutant!(MEMBER_1129_TOKEN_WITHOUT_CUT) { 0 } else { token.cut() };
    service.host.confirm_cut(cut).await.map_err(|failure| errors::failed(&failure))?;
    if let Some(wait) = text(SESSION_WAIT_METADATA) {
        let wait = checked_wait(SESSION_WAIT_METADATA, &wait);
        session.wait = wait.map_err(|why| Status::invalid_argument(format!("quorate: {why}")))?;
    }
    Ok(session)
}

/// Reads the milliseconds that the option `name` gives a request to wait.
///
/// # Errors
/// A sentence that names the value and the limit.
pub fn checked_wait(name: &str, milliseconds: &str) -> Result<Duration, String> {
    let wait = milliseconds.parse().ok().map(Duration::from_millis);
    wait.filter(|wait| *wait <= SharedSession::MAX_WAIT).ok_or_else(|| {
        format!(
            "{name} is {}, and must be a number from 0 to {}",
            short(milliseconds.as_bytes()),
            SharedSession::MAX_WAIT.as_millis()
        )
    })
}

/// The refusal of a token in a call of etcd's API for keys, which would ignore it.
pub fn not_for_etcd() -> Status {
    Status::invalid_argument(format!(
        "quorate: etcd's API keeps no sessions: leave {SESSION_METADATA} out, or use quorate.v1.Data"
    ))
}

fn refused(error: SessionError) -> Status {
    let message = format!("quorate: {error}");
    match error {
        SessionError::Foreign => Status::failed_precondition(message),
        _ => Status::invalid_argument(message),
    }
}

/// The token of a session for its client.
pub fn token(service: &Service, session: &SharedSession) -> String {
    service.host.session_token(session).to_string()
}

/// Puts the token of a session into the metadata of a response.
pub fn attach<B>(service: &Service, session: &SharedSession, response: &mut Response<B>) {
    let token = token(service, session);
    let token = HeaderValue::try_from(token).expect("a session token is base64");
    response.headers_mut().insert(SESSION_METADATA, token);
}
