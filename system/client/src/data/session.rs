//! Sessions: a token that goes with every call, so that no member answers from a state before one that the session has seen.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use quorate_causal::{Guarantees, SessionError, SessionToken};
use quorate_wire::{GUARANTEES_METADATA, SESSION_METADATA, SESSION_WAIT_METADATA};
use tonic::{Request, Response, Status};

/// How long a member waits unless the session chooses, as in `data.proto`.
const DEFAULT_WAIT: Duration = Duration::from_secs(2);

/// What a client has read and written, in all keyspaces of a cluster. Clones share the token. See [`Data::in_session`](crate::Data::in_session).
///
/// ```
/// use quorate_client::data::{Guarantees, Session};
///
/// let session = Session::new().guarantees(Guarantees::READ_YOUR_WRITES);
/// // The token is text, so another process can continue the session.
/// let cookie = session.token().to_string();
/// let continued = Session::from_token(cookie.parse()?);
/// assert_eq!(continued.token(), session.token());
/// # Ok::<(), quorate_client::data::SessionError>(())
/// ```
#[derive(Debug, Clone)]
pub struct Session {
    token: Arc<Mutex<SessionToken>>,
    guarantees: Guarantees,
    wait: Duration,
}

impl Default for Session {
    fn default() -> Self {
        Self::new()
    }
}

impl Session {
    /// A session that has seen nothing, with all guarantees.
    #[must_use]
    pub fn new() -> Self {
        Self::from_token(SessionToken::default())
    }

    /// Continues the session of a token, with all guarantees.
    #[must_use]
    pub fn from_token(token: SessionToken) -> Self {
        Self { token: Arc::new(Mutex::new(token)), guarantees: Guarantees::ALL, wait: DEFAULT_WAIT }
    }

    /// The token, which covers all answers so far.
    #[must_use]
    pub fn token(&self) -> SessionToken {
        self.lock().clone()
    }

    /// The same session with only these guarantees.
    #[must_use]
    pub fn guarantees(self, guarantees: Guarantees) -> Self {
        Self { guarantees, ..self }
    }

    /// The same session, for which each member waits this long for a write that it lacks: 2 s by default, 60 s at most. The client shortens the wait so
    /// that it can ask all endpoints within the timeout of the call.
    #[must_use]
    pub fn wait(self, wait: Duration) -> Self {
        Self { wait, ..self }
    }

    /// Makes this session depend on all that another session has seen.
    ///
    /// # Errors
    /// The token comes from another cluster, or from before a restore.
    pub fn merge(&self, token: &SessionToken) -> Result<(), SessionError> {
        self.lock().merge(token)
    }

    fn lock(&self) -> MutexGuard<'_, SessionToken> {
        self.token.lock().expect("nothing panics with the lock held")
    }

    /// A copy that does not share the token.
    pub(super) fn detached(&self) -> Self {
        Self { token: Arc::new(Mutex::new(self.token())), ..*self }
    }

    /// The session for one call. The waits at all endpoints together take at most four fifths of the timeout.
    pub(super) fn for_call(&self, timeout: Option<Duration>, endpoints: usize) -> Self {
        let share = timeout.map_or(self.wait, |timeout| timeout / 5 * 4 / endpoints as u32);
        self.clone().wait(self.wait.min(share))
    }
}

/// Makes one attempt of a call. With a session, the request carries its token, and the session takes the token of the response.
pub(super) async fn carry<Q, R, A: Future<Output = Result<Response<R>, Status>>>(
    session: Option<&Session>,
    mut request: Request<Q>,
    send: impl FnOnce(Request<Q>) -> A,
) -> Result<Response<R>, Status> {
    let Some(session) = session else { return send(request).await };
    let sent = session.token();
    let mut set = |name: &'static str, text: String| {
        request.metadata_mut().insert(name, text.parse().expect("the text is ASCII"));
    };
    set(SESSION_METADATA, sent.to_string());
    if session.guarantees != Guarantees::ALL {
        set(GUARANTEES_METADATA, session.guarantees.to_string());
    }
    if session.wait != DEFAULT_WAIT {
        set(SESSION_WAIT_METADATA, session.wait.as_millis().to_string());
    }
    let answer = send(request).await;
    // A refusal has a token too: a condition that does not hold has read the key.
    let metadata = answer.as_ref().map_or_else(Status::metadata, Response::metadata);
    if let Some(token) = metadata.get(SESSION_METADATA) {
        let token = String::from_utf8_lossy(token.as_bytes()).parse();
        let taken = token.and_then(|token| session.lock().answered(&sent, token));
        taken.map_err(|error| Status::unknown(error.to_string()))?;
    }
    answer
}
