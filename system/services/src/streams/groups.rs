//! The calls of consumer groups.

use super::access::Access;
use super::convert::{self, refused};
use super::now_ms;
use crate::streams::OpenStreams;
use quorate_env::Instant;
use quorate_env::RandomHasher;
use quorate_host::View;
use quorate_member::errors;
use quorate_member::follow::Follow;
use quorate_store::touch::Right;
use quorate_store::{Draft, KeyRange};
use quorate_streams::group::{self, Group, Receive, Received, Settings, Settle};
use quorate_streams::{Log, check_name, keys};
use quorate_wire::native::v1 as pb;
use std::hash::BuildHasher as _;
use std::time::Duration;
use tokio::sync::Mutex;
use tonic::Status;

const DEFAULT_ATTEMPTS: u32 = 10;
const DEFAULT_ACK_TIMEOUT_MS: u64 = 30_000;
const MAX_WAIT_MS: u32 = 60_000;
/// How often a waiting consumer looks for events whose deadline has passed.
const DEADLINE_CHECK: Duration = Duration::from_millis(500);

/// Lets the calls of a group take turns at this member, so that their transactions do not conflict. Some groups share a lock.
#[derive(Default)]
pub struct Locks {
    hasher: RandomHasher,
    locks: [Mutex<()>; 32],
}

/// Runs a transaction on a group in its turn.
async fn change<T>(
    access: &Access<'_>,
    name: &str,
    change: impl FnMut(&View, &mut Draft<'_>) -> Result<T, Status>,
) -> Result<T, Status> {
    let Locks { hasher, locks } = &OpenStreams::of(access.service).group_locks;
    let hash = hasher.hash_one((access.service.host.group().0, name));
    let _turn = locks[hash as usize % locks.len()].lock().await;
    access.transact(change).await
}

/// The keys that stand for a group in permissions.
fn rights(name: &str) -> Result<KeyRange, Status> {
    group::check_group_name(name).map_err(refused)?;
    Ok(keys::group_access(name))
}

fn describe(group: &Group) -> pb::StreamGroup {
    let Settings { selection, after, max_attempts, ack_timeout_ms, skip_removed } =
        group.settings().clone();
    let selection = Some(convert::selection_message(selection));
    let settings =
        pb::StreamGroupSettings { selection, after, max_attempts, ack_timeout_ms, skip_removed };
    pb::StreamGroup {
        group: group.name().to_owned(),
        settings: Some(settings),
        checkpoint: group.checkpoint(),
        cursor: group.cursor(),
        pending: group.pending() as u64,
        parked: group.parked().len() as u64,
    }
}

pub async fn create(
    access: &Access<'_>,
    request: pb::StreamCreateGroupRequest,
) -> Result<pb::StreamGroup, Status> {
    let (name, given) = (&request.group, request.settings.unwrap_or_default());
    let settings = Settings {
        selection: convert::selection(given.selection),
        after: given.after,
        max_attempts: if given.max_attempts == 0 { DEFAULT_ATTEMPTS } else { given.max_attempts },
        ack_timeout_ms: match given.ack_timeout_ms {
            0 => DEFAULT_ACK_TIMEOUT_MS,
            given => given,
        },
        skip_removed: given.skip_removed,
    };
    let created = access.transact(|view, draft| {
        access.may_write(view, &rights(name)?)?;
        access.may_select(view, &settings.selection)?;
        Log::recover(view)
            .and_then(|log| Group::create(draft, &log, name, &settings))
            .map_err(refused)
    });
    Ok(describe(&created.await?))
}

pub async fn delete(access: &Access<'_>, name: &str) -> Result<(), Status> {
    let deleted = change(access, name, |view, draft| {
        access.may_write(view, &rights(name)?)?;
        Group::delete(draft, name).map_err(refused)
    });
    deleted.await
}

pub async fn list(
    access: &Access<'_>,
    request: pb::StreamListGroupsRequest,
) -> Result<pb::StreamListGroupsResponse, Status> {
    let view = access.service.linearizable().await?;
    let load = |name: &str| Group::load(&mut Draft::new(&view), name).map_err(refused);
    if request.group.is_empty() {
        access.may_read(&view, &keys::group_access(""))?;
        if !request.after.is_empty() {
            check_name("group name", &request.after).map_err(refused)?;
        }
        let listed = Log::recover(&view).and_then(|log| group::list(&log, &request.after));
        let (names, more) = listed.map_err(refused)?;
        let groups = names.iter().map(|name| Ok(describe(&load(name)?)));
        let groups = groups.collect::<Result<_, Status>>()?;
        return Ok(pb::StreamListGroupsResponse { groups, more, parked: Vec::new() });
    }
    access.may_read(&view, &rights(&request.group)?)?;
    let group = load(&request.group)?;
    let parked = group.parked().clone().into_iter();
    let parked = parked.map(|(position, reason)| pb::StreamParked { position, reason }).collect();
    Ok(pb::StreamListGroupsResponse { groups: vec![describe(&group)], more: false, parked })
}

pub async fn settle(
    access: &Access<'_>,
    request: pb::StreamSettleRequest,
) -> Result<pb::StreamGroup, Status> {
    let pb::StreamSettleRequest { group: name, lease, acknowledge, release, park, reason, replay } =
        request;
    let settle = Settle { lease, acknowledge, release, park, reason, replay };
    let settled = change(access, &name, |view, draft| {
        access.may_write(view, &rights(&name)?)?;
        let mut group = Group::load(draft, &name).map_err(refused)?;
        group.settle(draft, &settle).map_err(refused)?;
        Ok(describe(&group))
    });
    settled.await
}

/// Gives events to a consumer. While it waits, it tries each change on the member's view, and commits only when there is something to do.
pub async fn receive(
    access: &Access<'_>,
    request: pb::StreamReceiveRequest,
) -> Result<pb::StreamReceiveResponse, Status> {
    if request.wait_ms > MAX_WAIT_MS {
        let why = format!("quorate: wait_ms is {}, the limit is {MAX_WAIT_MS}", request.wait_ms);
        return Err(Status::invalid_argument(why));
    }
    let (began, wait) = (Instant::now(), Duration::from_millis(request.wait_ms.into()));
    loop {
        let left = wait.saturating_sub(began.elapsed());
        if let Some(mut changes) = (!left.is_zero()).then(|| idle(access, &request)).flatten() {
            if let Ok(Err(status)) =
                tokio::time::timeout(left.min(DEADLINE_CHECK), changes.next()).await
            {
                return Err(status);
            }
            continue;
        }
        let received =
            change(access, &request.group, |view, draft| take(access, &request, view, draft));
        let (_, Received { deliveries, more }) = received.await?;
        let goes_on = !left.is_zero() || more && began.elapsed() < wait + DEADLINE_CHECK;
        if !deliveries.is_empty() || !goes_on {
            let delivery = |(record, attempt)| pb::StreamDelivery {
                record: Some(convert::record(record)),
                attempt,
            };
            let deliveries = deliveries.into_iter().map(delivery).collect();
            return Ok(pb::StreamReceiveResponse { deliveries });
        }
    }
}

/// The changes to wait for, if the member's view has neither events nor an error for the consumer.
fn idle(access: &Access<'_>, request: &pb::StreamReceiveRequest) -> Option<Follow> {
    let view = access.service.view();
    let (group, received) = take(access, request, &view, &mut Draft::new(&view)).ok()?;
    let follow = || Follow::after(access.service, group.watched_keys(), view.revision());
    (received == Received::default()).then(follow)
}

fn take(
    access: &Access<'_>,
    request: &pb::StreamReceiveRequest,
    view: &View,
    draft: &mut Draft<'_>,
) -> Result<(Group, Received), Status> {
    let pb::StreamReceiveRequest { group: name, lease, limit, .. } = request;
    access.may_write(view, &rights(name)?)?;
    let mut group = Group::load(draft, name).map_err(refused)?;
    access.may_select(view, &group.settings().selection)?;
    let granted = view.lease(*lease).map_err(|error| errors::unreadable(error.into()))?;
    granted.ok_or_else(errors::lease_not_found)?;
    access.service.may_lease(&access.known, view, *lease, Right::Write)?;
    let receive = Receive { lease: *lease, limit: (*limit).max(1) as usize, now_ms: now_ms() };
    let received = Log::recover(view).and_then(|log| group.receive(draft, &log, receive));
    Ok((group, received.map_err(refused)?))
}
