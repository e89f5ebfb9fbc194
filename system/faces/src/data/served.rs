//! The state that a response shows, and what the response says about it.

use quorate_causal::Access;
use quorate_host::{SharedSession, View};
use quorate_member::errors;
use quorate_member::service::Service;
use quorate_wire::failure::of_missing_write;
use quorate_wire::native::v1::{Level, MissingWrite, Served};
use std::sync::Arc;
use std::time::Duration;
use tonic::{Code, Request, Status};

/// How long a member whose state is too old waits for the leader. Its client then has time for another member.
const LEADER_PATIENCE: Duration = Duration::from_secs(2);

/// A state to answer from.
pub struct Shown {
    /// The state.
    pub view: Arc<View>,
    level: Level,
    staleness_ms: Option<u64>,
}

/// Refuses a level that this member does not know.
pub fn check_level(level: i32) -> Result<Level, Status> {
    Level::try_from(level).map_err(|_| errors::unknown_level(level))
}

/// Staleness in whole milliseconds. It is an upper bound, so it is rounded up, and never 0.
pub fn in_milliseconds(staleness: Duration) -> u64 {
    u64::try_from(staleness.as_millis()).unwrap_or(u64::MAX).saturating_add(1)
}

/// How a write was served whose state has this revision.
pub fn linearizable_at(revision: i64) -> Served {
    let position = revision.to_string();
    let level = Level::Linearizable.into();
    Served { level, staleness_ms: Some(0), position, ..Served::default() }
}

/// True for the levels at which a member answers from its own state, without asking the leader.
pub fn is_local(level: Level) -> bool {
    match level {
        Level::Local | Level::Causal | Level::Sequential => true,
        Level::Unspecified | Level::Linearizable | Level::Quorum => false,
    }
}

/// The session of a call in a strong keyspace. A call without a session demands nothing and records nothing.
#[derive(Clone)]
pub struct CallSession(Option<SharedSession>);

impl CallSession {
    /// The session that the router has found in the metadata of a call.
    pub fn of<T>(request: &Request<T>) -> CallSession {
        CallSession(request.extensions().get().cloned())
    }

    /// Records that the call has read or written at a revision.
    pub fn observe(&self, service: &Service, access: Access, revision: i64) {
        if let Some(session) = &self.0 {
            session.observe_revision(access, service.host.group().0, revision);
        }
    }

    /// Waits until the state of this member has every revision that the session has seen.
    async fn await_writes(&self, service: &Service) -> Result<(), Status> {
        let Some(session) = &self.0 else { return Ok(()) };
        let needed = session.least_revision(service.host.group().0);
        let revision = i64::try_from(needed).unwrap_or(i64::MAX);
        if service.view().revision() >= revision {
            return Ok(());
        }
        let waited = tokio::time::timeout(session.wait, service.host.await_revision(revision));
        waited.await.map_err(|_| {
            let (keyspace, applied) = (service.host.keyspace_name(), service.view().revision());
            of_missing_write(&MissingWrite { keyspace, actor: 0, needed, applied: applied as u64 })
        })
    }
}

impl Shown {
    /// Chooses the state for a request with this level and greatest staleness, and records it in the session.
    ///
    /// # Errors
    /// When the request needs a newer state than this member has, and that state did not arrive in time.
    pub async fn new(
        service: &Service,
        session: &CallSession,
        level: i32,
        max_staleness_ms: Option<u64>,
    ) -> Result<Shown, Status> {
        let level = check_level(level)?;
        let shown = if is_local(level) {
            session.await_writes(service).await?;
            let level = if level == Level::Local { level } else { Level::Sequential };
            Shown::local(service, level, max_staleness_ms).await?
        } else {
            // A linearizable state has every revision that any session can have seen.
            Shown::linearizable(service).await?
        };
        session.observe(service, Access::Read, shown.view.revision());
        Ok(shown)
    }

    /// The state of this member, unless that state can be older than `most_ms`.
    async fn local(service: &Service, level: Level, most_ms: Option<u64>) -> Result<Shown, Status> {
        if let Some(most) = most_ms {
            service.host.keep_fresh(Duration::from_millis(most));
        }
        let (view, staleness) = service.host.local_view();
        let staleness_ms = staleness.map(in_milliseconds);
        let is_exceeded = |most: &u64| staleness_ms.is_none_or(|staleness| staleness > *most);
        let Some(most) = most_ms.filter(is_exceeded) else {
            return Ok(Shown { view, level, staleness_ms });
        };
        match tokio::time::timeout(LEADER_PATIENCE, Shown::linearizable(service)).await {
            Ok(Err(status)) if status.code() != Code::Unavailable => Err(status),
            Ok(Ok(shown)) => Ok(shown),
            Ok(Err(_)) | Err(_) => Err(errors::too_stale(staleness_ms, most)),
        }
    }

    async fn linearizable(service: &Service) -> Result<Shown, Status> {
        let view = service.linearizable().await?;
        Ok(Shown { view, level: Level::Linearizable, staleness_ms: Some(0) })
    }

    /// The state of an earlier response, at this revision.
    pub fn earlier(view: Arc<View>) -> Shown {
        Shown { view, level: Level::Local, staleness_ms: None }
    }

    /// What the response says.
    pub fn served(&self) -> Served {
        self.served_at(self.view.revision())
    }

    /// What a response says that shows this revision of the state.
    pub fn served_at(&self, revision: i64) -> Served {
        let (level, position) = (self.level.into(), revision.to_string());
        Served { level, staleness_ms: self.staleness_ms, position, ..Served::default() }
    }
}
