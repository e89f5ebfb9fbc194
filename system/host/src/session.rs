//! The session of a call or a connection, which its concurrent requests share.

use quorate_causal::{Access, Dependencies, Guarantees, Session, SessionError, SessionToken};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// The most deleted keyspaces that a token goes on naming.
const DELETED_IN_TOKEN: usize = 4;

/// A session has used a deleted keyspace, and asks for one that may have taken its name. Nothing was applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "the session has used a keyspace that was deleted, and this keyspace {} its name: what the session wrote or read there is gone; begin a new session",
    if *.is_certain { "has" } else { "may have" }
)]
pub struct DeletedKeyspace {
    /// False if this member does not know the name of the deleted keyspace.
    is_certain: bool,
}

/// A client's session while this member serves it. Clones share the session.
#[derive(Clone, Debug)]
pub struct SharedSession {
    session: Arc<Mutex<Session>>,
    /// The keyspaces that the token named or that requests have used. A reader of an old key may have taken over dependencies on others.
    used: Arc<Mutex<BTreeSet<u64>>>,
    /// The client has never given or taken a token, as most clients of Redis.
    is_implicit: bool,
    /// How long a request waits for the writes that the session depends on.
    pub wait: Duration,
}

impl crate::Host {
    /// Removes from a session what no replica can lack any more: stable writes of causal keyspaces, and deleted keyspaces. The newest deleted keyspaces
    /// that the session has used stay, for [`Host::enter`](crate::Host::enter).
    pub fn shorten(&self, session: &SharedSession) {
        let (catalogue, used, mut session) = (self.catalogue(), session.used(), session.lock());
        let dependencies = session.dependencies_mut();
        let is_deleted = |id: &u64| catalogue.keyspaces().is_deleted(*id);
        let deleted = dependencies.keyspaces().filter(is_deleted);
        let (mut own, others): (Vec<u64>, Vec<u64>) = deleted.partition(|id| used.contains(id));
        own.truncate(own.len().saturating_sub(DELETED_IN_TOKEN));
        own.into_iter().chain(others).for_each(|id| dependencies.replace(id, Default::default()));
        self.member.services.replicas.shorten(dependencies);
    }

    /// Lets a session use a keyspace. Every face calls this before it serves the session there.
    ///
    /// # Errors
    /// The session has used an earlier keyspace of the same name, so it would miss its writes. A session without tokens is told once, and then goes on.
    pub fn enter(&self, shared: &SharedSession, keyspace: u64) -> Result<(), DeletedKeyspace> {
        let (catalogue, mut used, mut session) = (self.catalogue(), shared.used(), shared.lock());
        let (catalogue, dependencies) = (catalogue.keyspaces(), session.dependencies_mut());
        used.insert(keyspace);
        let Some(name) = catalogue.get(keyspace).map(|it| &it.name) else { return Ok(()) };
        let earlier = used.range(..keyspace).filter(|id| catalogue.is_deleted(**id));
        for id in earlier.copied().filter(|id| dependencies.get(*id).is_some()).collect::<Vec<_>>()
        {
            let is_same = self.member.deleted_names.was_named(id, name);
            // A session that has been served here before has passed this check at another member.
            if is_same.unwrap_or(dependencies.get(keyspace).is_none()) {
                if shared.is_implicit {
                    dependencies.replace(id, Default::default());
                }
                return Err(DeletedKeyspace { is_certain: is_same.is_some() });
            }
        }
        Ok(())
    }

    /// True if the catalogue of this member has, or had, every keyspace of a session. Otherwise a name may stand for another keyspace here than for the session.
    pub fn knows_keyspaces_of(&self, session: &SharedSession) -> bool {
        let catalogue = self.catalogue();
        let catalogue = catalogue.keyspaces();
        session
            .used()
            .iter()
            .all(|id| *id == 0 || catalogue.get(*id).is_some() || catalogue.is_deleted(*id))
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
        let session = session.expect("a new token belongs to no other cluster");
        SharedSession { is_implicit: true, ..session }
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
        let used = Arc::new(Mutex::new(token.dependencies().keyspaces().collect()));
        Ok(SharedSession { session, used, is_implicit: false, wait: SharedSession::DEFAULT_WAIT })
    }

    /// Locked before the session, if both are.
    fn used(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.used.lock().expect("no holder of this lock panics")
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
