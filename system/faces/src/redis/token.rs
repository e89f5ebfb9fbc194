//! The command `SESSION`, which moves a session token into and out of a connection.

use bytes::Bytes;
use quorate_causal::{Guarantees, SessionError, SessionToken};
use quorate_host::SharedSession;
use quorate_member::errors::short;
use quorate_member::service::Service;
use quorate_member::session::{checked_wait, learn_keyspaces};

const USAGE: &str = "use SESSION [token] [GUARANTEES names] [WAIT milliseconds]";

/// The session with which a connection begins.
pub fn new_session(service: &Service) -> SharedSession {
    SharedSession::new(service.host.history_id())
}

/// Carries out `SESSION [token] [GUARANTEES names] [WAIT milliseconds]`, and returns the new session of the connection.
///
/// # Errors
/// The reply. The session is unchanged then.
pub async fn continued(
    service: &Service,
    session: &SharedSession,
    arguments: &[Bytes],
) -> Result<SharedSession, String> {
    let refused = |error: SessionError| format!("ERR {error}");
    service.host.shorten(session);
    let (own, mut wait) = (session.lock().clone(), session.wait);
    // The connection may have begun before this member knew the history id.
    let history =
        service.host.agreed_history_id().await.map_err(|failure| format!("TRYAGAIN {failure}"))?;
    let (mut token, mut guarantees) =
        (SessionToken::new(history, own.token().dependencies().clone()), own.guarantees);
    let (given, options) = arguments.split_at(arguments.len() % 2);
    if let Some(given) = given.first() {
        if [&b"GUARANTEES"[..], b"WAIT"].iter().any(|option| given.eq_ignore_ascii_case(option)) {
            return Err(format!("ERR an option has no value: {USAGE}"));
        }
        let given: SessionToken = String::from_utf8_lossy(given).parse().map_err(refused)?;
        match given == SessionToken::default() {
            true => token = given,
            false => token.merge(&given).map_err(refused)?,
        }
    }
    for option in options.chunks(2) {
        let value = String::from_utf8_lossy(&option[1]);
        match &option[0].to_ascii_uppercase()[..] {
            b"GUARANTEES" => guarantees = value.parse::<Guarantees>().map_err(refused)?,
            b"WAIT" => wait = checked_wait("WAIT", &value).map_err(|why| format!("ERR {why}"))?,
            _ => {
                return Err(format!("ERR {} is no option: {USAGE}", short(&option[0])));
            }
        }
    }
    let mut session = SharedSession::resume(history, &token, guarantees).map_err(refused)?;
    session.wait = wait;
    service.host.confirm_cut(token.cut()).await.map_err(|failure| format!("TRYAGAIN {failure}"))?;
    learn_keyspaces(service, &session).await.map_err(|why| format!("TRYAGAIN {why}"))?;
    Ok(session)
}
