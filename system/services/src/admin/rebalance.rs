//! Moves keyspaces to the members where they belong, as the leader of group 0.

use quorate_base::NodeId;
use quorate_member::placement;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_store::Action;
use std::time::Duration;

/// How often the leader compares the keyspaces with their places.
const INTERVAL: Duration = Duration::from_secs(1);

/// The same while keyspaces are being copied, because small ones move fast.
const SHORT_INTERVAL: Duration = Duration::from_millis(100);

/// Watches over the catalogue; never returns.
pub async fn watch_over(service: &Service) {
    let mut known = Placement::default();
    loop {
        let is_busy = round(service, &mut known).await;
        tokio::time::sleep(if is_busy { SHORT_INTERVAL } else { INTERVAL }).await;
    }
}

/// Begins the next moves. Returns whether there are any.
async fn round(service: &Service, known: &mut Placement) -> bool {
    let leads = service.host.status().leader == Some(NodeId(service.host.member_id()));
    if !leads || service.view().keyspaces().all().next().is_none() {
        return false;
    }
    // A new leader may not have applied the last moves of the old one yet.
    let Ok(view) = service.linearizable().await else { return false };
    *known = placement::current(service, std::mem::take(known));
    let (catalogue, up) = (view.keyspaces(), placement::connected(service));
    let mut is_busy = known.copying(catalogue, &up) > 0;
    for (id, change) in known.moves(catalogue, &up, service.host.level()) {
        let keyspace = catalogue.get(id).filter(|it| placement::has_space(service, it, &change));
        let Some(keyspace) = keyspace else { continue };
        tracing::info!(
            keyspace = keyspace.name,
            from = ?keyspace.members,
            ?change,
            "a keyspace moves"
        );
        let change = Action::Keyspace(change);
        let (caller, limit) = (service.host.myself(), service.limits.max_request_bytes);
        // After a failure the next round tries again.
        let moved = service.host.propose(caller, change, limit).await;
        is_busy |= moved.is_ok_and(|outcome| outcome.result.is_ok());
    }
    is_busy
}
