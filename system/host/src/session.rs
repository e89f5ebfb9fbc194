//! The session of a call or a connection, which its concurrent requests share.

use quorate_causal::{Access, Dependencies, Guarantees, Session, SessionError, SessionToken};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// A client's session while this member serves it. Clones share the session.
#[derive(Clone, Debug)]
pub struct SharedSession {
    session: Arc<Mutex<Session>>,
    /// How long a request waits for the writes that the session depends on.
    pub wait: Duration,
}

impl crate::Host {
    /// Removes from a session what no replica can lack any more: stable writes of causal keyspaces, and deleted keyspaces.
    pub fn shorten(&self, session: &SharedSession) {
        let (catalogue, mut session) = (self.catalogue(), session.lock());
        let dependencies = session.dependencies_mut();
        let is_deleted = |id: &u64| catalogue.keyspaces().is_deleted(*id);
        for deleted in dependencies.keyspaces().filter(is_deleted).collect::<Vec<_>>() {
            dependencies.replace(deleted, Default::default());
        }
        self.member.services.replicas.shorten(dependencies);
    }

    /// The token of a session for its client, with the newest cut of this member.
    pub fn session_token(&self, session: &SharedSession) -> SessionToken {
        self.shorten(session);
        let token = session.lock().token().clone();
        token.with_cut(self.member.services.cuts.known().for_token())
    }
}

impl SharedSession {
    /// How long a request waits unless its client chooses.
    pub const DEFAULT_WAIT: Duration = Duration::from_secs(2);
    /// The longest wait that a client may choose.
    pub const MAX_WAIT: Duration = Duration::from_secs(60);

    /// A session that has seen nothing, with all guarantees.
    pub fn new(history: u64) -> SharedSession {
        let session = SharedSession::resume(history, &SessionToken::default(), Guarantees::ALL);
        session.expect("a new token belongs to no other cluster")
    }

    /// Continues the session of a token in the cluster with this [history id](crate::Host::history_id). The caller [confirms](crate::Host::confirm_cut) the token's cut.
    ///
    /// # Errors
    /// The token comes from another cluster, or from before a restore.
    pub fn resume(
        history: u64,
        token: &SessionToken,
        guarantees: Guarantees,
    ) -> Result<SharedSession, SessionError> {
        // Causal keyspaces store the dependencies of a session with its writes, and the cut is no dependency.
        let token = token.clone().with_cut(0);
        let session = Arc::new(Mutex::new(Session::resume(history, &token, guarantees)?));
        Ok(SharedSession { session, wait: SharedSession::DEFAULT_WAIT })
    }

    /// The session.
    pub fn lock(&self) -> MutexGuard<'_, Session> {
        self.session.lock().expect("no holder of this lock panics")
    }

    /// The revision that a read of a strong keyspace must show at least.
    pub fn least_revision(&self, keyspace: u64) -> u64 {
        self.lock().demands(Access::Read).map_or(0, |demanded| demanded.position(keyspace))
    }

    /// Records that a request has read or written a strong keyspace at a revision.
    pub fn observe_revision(&self, access: Access, keyspace: u64, revision: i64) {
        let revision = u64::try_from(revision).unwrap_or(0);
        self.lock().observe(access, &Dependencies::revision(keyspace, revision));
    }
}
