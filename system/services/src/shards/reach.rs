//! Passes the calls of a coordinator to members that keep the shards, and answers the calls of other members.

use super::{Whole, locked, serve};
use crate::shards::ShardState;
use bytes::Bytes;
use futures_util::future::join_all;
use quorate_env::Instant;
use quorate_host::{CallError, GroupId, Host, IncomingCall, MAX_CALL_BYTES};
use quorate_member::route::Route;
use quorate_member::service::Service;
use quorate_shard::{Call, Chore, Cluster, Lost, Memory};
use quorate_store::codec;
use quorate_store::shard::{Codec, Query, Reply};
use std::sync::Arc;
use std::time::Duration;

/// The pause before a coordinator tries again.
const PAUSE: Duration = Duration::from_millis(20);

/// A request begins no further attempt after this time, so it ends with the first call that times out. Clients wait for
/// 5 s unless they choose otherwise, and should learn the outcome before.
const REQUEST_TIME: Duration = serve::CALL_TIME;

/// The answer to a call of another member.
struct Response {
    /// The leader of the group; 0 if none is known.
    leader: u64,
    reply: Option<Reply>,
    lost: Option<Lost>,
}

codec!(struct Response { leader, reply, lost });

/// The shards of a keyspace, for one request.
pub struct Reach {
    whole: Whole,
    begun: Instant,
}

impl Reach {
    pub(super) fn new(whole: Whole) -> Reach {
        Reach { whole, begun: Instant::now() }
    }

    /// Makes one call: at this member if it keeps the shard, else at the member that is known to lead it.
    pub async fn call_one(&self, group: u64, call: Call) -> Result<Reply, Lost> {
        let service = &self.whole.service;
        if let Some(host) = kept(service, group) {
            return serve::call(service, &host, call).await;
        }
        let (catalogue, me) = (service.host.catalogue(), service.host.member_id());
        let Some(shard) = catalogue.keyspaces().get(group) else {
            return Err(absent(service, group));
        };
        let known = locked(&ShardState::of(service).leaders).get(&group).copied();
        let mut others: Vec<u64> = shard.members.iter().copied().filter(|id| *id != me).collect();
        others.sort_by_key(|id| Some(*id) != known);
        service.route.sort(&service.host, &mut others);
        let member = *others.first().ok_or_else(|| absent(service, group))?;
        let attempt = service.route.attempt(member);
        let (leader, result) = call_member(service, member, group, call).await;
        if result.is_ok() {
            attempt.answered();
        }
        if leader != 0 && known != Some(leader) {
            locked(&ShardState::of(service).leaders).insert(group, leader);
        }
        result
    }
}

impl Cluster for Reach {
    fn groups(&self) -> Vec<u64> {
        ShardState::of(&self.whole.service).groups(&self.whole.service.host, self.whole.id)
    }

    fn memory<T>(&self, work: impl FnOnce(&mut Memory) -> T) -> T {
        let Whole { service, id } = &self.whole;
        let new = || Memory::new(service.host.random_member_id());
        work(locked(&ShardState::of(service).memories).entry(*id).or_insert_with(new))
    }

    async fn call(&self, calls: Vec<(u64, Call)>) -> Vec<Result<Reply, Lost>> {
        join_all(calls.into_iter().map(|(group, call)| self.call_one(group, call))).await
    }

    fn ask_own_replica(&self, group: u64, query: &Query) -> Option<Reply> {
        kept(&self.whole.service, group)?.view().query(query).ok()
    }

    fn later(&self, chore: Chore) {
        let reach = self.whole.reach();
        quorate_env::spawn(async move { chore.run(&reach).await });
    }

    async fn pause(&self) {
        tokio::time::sleep(PAUSE).await;
    }

    fn is_overdue(&self) -> bool {
        self.begun.elapsed() > REQUEST_TIME
    }
}

/// The shard with this group, if this member has its data and takes part in it.
fn kept(service: &Service, group: u64) -> Option<Host> {
    service.host.keyspace(GroupId(group)).filter(|host| group != 0 && host.can_serve())
}

fn absent(service: &Service, group: u64) -> Lost {
    match service.host.catalogue().keyspaces().is_deleted(group) {
        true => Lost::Deleted,
        false => Lost::NotSent("a shard is being opened".to_owned()),
    }
}

/// Makes a call at one member. Also returns the leader that this member knows, or 0.
pub(super) async fn call_member(
    service: &Arc<Service>,
    member: u64,
    group: u64,
    call: Call,
) -> (u64, Result<Reply, Lost>) {
    if member == service.host.member_id() {
        let Response { leader, reply, lost } = respond(service, group, call).await;
        return (leader, reply.ok_or(lost.unwrap_or(Lost::Deleted)));
    }
    let limit = serve::longest(&call) + Duration::from_millis(500);
    let sent = Route::call(&service.host, member, (group, call).encode().into(), limit);
    let lost =
        |why: &str| format!("member {member:x}, which keeps a shard, does not answer: {why}");
    let response = match sent.await {
        Ok(response) => Response::decode(response),
        Err(CallError { was_sent: false, why }) => return (0, Err(Lost::NotSent(lost(&why)))),
        Err(CallError { why, .. }) => return (0, Err(Lost::Unknown(lost(&why)))),
    };
    match response {
        Some(Response { leader, reply: Some(reply), .. }) => (leader, Ok(reply)),
        Some(Response { lost: Some(lost), .. }) => (0, Err(lost)),
        _ => (0, Err(Lost::Unknown(lost("its response is too large, or cannot be read")))),
    }
}

async fn respond(service: &Arc<Service>, group: u64, call: Call) -> Response {
    let Some(host) = kept(service, group) else {
        return Response { leader: 0, reply: None, lost: Some(absent(service, group)) };
    };
    let result = serve::call(service, &host, call).await;
    let leader = host.leader().borrow().map_or(0, |leader| leader.0);
    Response { leader, lost: result.as_ref().err().cloned(), reply: result.ok() }
}

/// Answers a call of another member.
pub async fn answer(service: Arc<Service>, incoming: IncomingCall) {
    let mut response = Vec::new();
    if let Some((group, call)) = Codec::decode(incoming.request.clone()) {
        response = respond(&service, group, call).await.encode();
    }
    incoming.respond(if response.len() > MAX_CALL_BYTES { Bytes::new() } else { response.into() });
}
