//! Sessions, and the leader's work of ending those whose lease, node or check has ended.

use super::blocking::Source;
use super::caller::commit;
use super::reply::{Failed, Replied};
use super::{Call, RETRY_AFTER, agent, random};
use crate::etcd::lease::grant;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_base::mutant;
use quorate_consul::fields::{self, Fields};
use quorate_consul::session::{self, Session};
use quorate_consul::{Error, keys, quoted};
use quorate_discovery::{Check, Record, Status};
use quorate_host::Ask;
use quorate_member::audit;
use quorate_member::errors;
use quorate_member::errors::not_applied;
use quorate_member::follow::{Follow, Followed};
use quorate_member::service::Service;
use quorate_services::discovery::LocalCatalogue;
use quorate_store::touch::Right;
use quorate_store::{Action, Caller, Draft, Event, KeyRange};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// The most sessions that the leader ends at the same time.
const ENDING_AT_ONCE: usize = 64;

impl Call<'_> {
    async fn authorize_session(&self, id: &str) -> Result<Caller, Failed> {
        self.authorize(&[(KeyRange::single(session::stored_key(id)), Right::Write)]).await
    }

    pub(super) async fn create_session(&self) -> Replied {
        let (service, body) = (self.service, fields::parse(&self.body)?);
        let node = LocalCatalogue::of(service).node_name();
        let session = Session::parse(keys::uuid(random()), Fields::of("the body", &body)?, node)?;
        let caller = self.authorize_session(&session.id).await?;
        agent::register_node(service).await?;
        // If the commit fails, the lease ends by itself.
        let lease = match session.lease_seconds() {
            Some(seconds) => grant(service, &caller, 0, seconds).await.map_err(not_applied)?.id,
            None => 0,
        };
        commit(service, &caller, |draft| session::create(draft, &session, lease)).await?;
        Ok(self.json(&json!({"ID": session.id})))
    }

    pub(super) async fn destroy_session(&self) -> Replied {
        let caller = self.authorize_session(&self.route.name).await?;
        audit::without_notes(end(self.service, &caller, &self.route.name)).await?;
        Ok(self.json(&true))
    }

    pub(super) async fn renew_session(&self) -> Replied {
        let (service, id) = (self.service, &self.route.name);
        let caller = self.authorize_session(id).await?;
        let read =
            |draft: &mut Draft<'_>| Ok(session::get(draft, id)?.zip(session::lease(draft, id)?));
        let gone =
            || Error::not_found(format!("the session {} has ended or never existed", quoted(id)));
        let (session, lease) = commit(service, &caller, read).await?.0.ok_or_else(gone)?;
        if lease != 0 && !mutant!(FACES_1165_SESSION_NOT_RENEWED) {
            let renewed = service.host.ask(Ask::Renew(lease)).await;
            if renewed.map_err(|failure| errors::failed(&failure))? <= 0 {
                return Err(gone().into());
            }
        }
        Ok(self.json(&[session.json()]))
    }

    /// Lists the session with an id, or the sessions of a node. An empty text selects all.
    pub(super) async fn list_sessions(&self, id: &str, node: &str) -> Replied {
        let range = keys::range(&session::stored_key(id), id.is_empty());
        self.read(Source::Keys(range), |view| {
            let (mut sessions, index) = session::find(&Draft::new(view), id)?;
            sessions.retain(|session| node.is_empty() || session.node.eq_ignore_ascii_case(node));
            Ok((self.json(&sessions.iter().map(Session::json).collect::<Vec<_>>()), index))
        })
        .await
    }
}

/// Ends a session and frees its locks.
async fn end(service: &Service, caller: &Caller, id: &str) -> Result<(), Failed> {
    let invalidate =
        |draft: &mut Draft<'_>| Ok((session::lease(draft, id)?, session::invalidate(draft, id)?));
    let ((lease, holder), _) = commit(service, caller, invalidate).await?;
    if let Some(Session { lock_delay_ms, .. }) = holder {
        let delay_lease = if lock_delay_ms < 1000 {
            // A lease counts whole seconds. For a shorter delay, the locks stay held that long.
            tokio::time::sleep(Duration::from_millis(lock_delay_ms)).await;
            0
        } else {
            let ttl = (lock_delay_ms.div_ceil(1000) as i64).max(service.limits.min_lease_ttl);
            let id = service.host.random_lease_id();
            let granted = service.reclaim(caller.clone(), Action::LeaseGrant { id, ttl }).await;
            granted.and_then(errors::settled).map_err(|status| Failed::from(status).unknown())?;
            id
        };
        let release = |draft: &mut Draft<'_>| session::release(draft, id, delay_lease);
        while !commit(service, caller, release).await.map_err(Failed::unknown)?.0 {}
    }
    // Keys that somebody else has attached to the lease must not be deleted with the member's rights.
    let is_empty = |lease| service.view().lease_keys(lease).is_ok_and(|keys| keys.is_empty());
    if let Some(id) = lease.filter(|lease| *lease != 0 && is_empty(*lease)) {
        // If this fails, the lease ends by itself.
        let _ = service.write(caller.clone(), Action::LeaseRevoke { id, term: None }).await;
    }
    Ok(())
}

/// Ends sessions whenever this member leads. Never returns.
pub async fn run(service: &Arc<Service>) {
    let (mut leader, me) = (service.host.leader(), Some(NodeId(service.host.member_id())));
    loop {
        if leader.wait_for(|leader| *leader == me).await.is_ok() {
            tokio::select! {
                biased;
                _ = leader.wait_for(|leader| *leader != me) => {}
                Err(failed) = Reaper::run(service) => tracing::debug!("cannot end sessions: {}", failed.error),
            }
        }
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

/// The sessions as the leader follows them.
#[derive(Default)]
struct Reaper {
    sessions: BTreeMap<String, Session>,
    /// The keys of nodes and checks, each with the id of a session that depends on it.
    dependents: BTreeSet<(Bytes, String)>,
    /// The ids of the sessions that must end.
    due: BTreeSet<String>,
}

impl Reaper {
    /// Follows the changes that end sessions, until something fails.
    async fn run(service: &Arc<Service>) -> Result<(), Failed> {
        let (mut reaper, mut ending) = (Reaper::default(), JoinSet::new());
        let mut follow = {
            let view = service.view();
            let sessions = session::find(&Draft::new(&view), "")?.0;
            sessions.into_iter().try_for_each(|session| reaper.add(service, session))?;
            reaper.due.extend(session::damaged(&Draft::new(&view))?);
            let ranges = [keys::SESSION, keys::VALID, quorate_discovery::keys::PREFIX];
            Follow::after(service, ranges.map(KeyRange::prefix), view.revision())
        };
        loop {
            while ending.len() < ENDING_AT_ONCE
                && let Some(id) = reaper.due.pop_first()
            {
                let service = service.clone();
                quorate_env::spawn_in(&mut ending, async move {
                    end(&service, &service.host.myself(), &id).await
                });
            }
            tokio::select! {
                biased;
                Some(ended) = ending.join_next() => ended.expect("the task does not panic")?,
                followed = follow.next() => match followed? {
                    Followed::Events { events, .. } => {
                        events.iter().try_for_each(|it| reaper.note(service, it.encoded.event()))?;
                    }
                    Followed::Compacted => return Err(Error::conflict("changes were compacted").into()),
                },
            }
        }
    }

    /// Begins to follow a session. Events of different ranges have no order, so the newest state decides whether it is due.
    fn add(&mut self, service: &Service, session: Session) -> Result<(), Error> {
        let view = service.view();
        let (draft, id) = (&mut Draft::new(&view), session.id.clone());
        if !session::is_valid(draft, &id)? || session.obstacle(draft)?.is_some() {
            self.due.insert(id.clone());
        }
        self.dependents.extend(session.dependencies().into_iter().map(|key| (key, id.clone())));
        self.sessions.insert(id, session);
        Ok(())
    }

    fn note(&mut self, service: &Service, Event { delete, kv, .. }: &Event) -> Result<(), Error> {
        if kv.key.starts_with(keys::SESSION.as_bytes()) {
            let id = keys::name_of(kv, keys::SESSION);
            if let Some(old) = self.sessions.remove(&id) {
                for key in old.dependencies() {
                    self.dependents.remove(&(key, old.id.clone()));
                }
            }
            if let Some(session) = Session::decode(kv) {
                return self.add(service, session);
            }
            // Clients cannot see or renew a session without a record, so it must not keep its locks.
            let view = service.view();
            if session::remains(&mut Draft::new(&view), &id)?.is_some() {
                self.due.insert(id);
            }
            return Ok(());
        }
        if kv.key.starts_with(keys::VALID.as_bytes()) {
            let id = keys::name_of(kv, keys::VALID);
            self.due.extend((*delete && self.sessions.contains_key(&id)).then_some(id));
            return Ok(());
        }
        let dependents = self.dependents.range((kv.key.clone(), String::new())..);
        let mut ids = dependents.take_while(|(key, _)| *key == kv.key).map(|(_, id)| id).peekable();
        let is_critical =
            || Check::decode(kv).is_some_and(|check| check.status == Status::Critical);
        if ids.peek().is_some() && (*delete || is_critical()) {
            self.due.extend(ids.filter(|id| self.sessions[*id].created < kv.mod_revision).cloned());
        }
        Ok(())
    }
}
