//! The work that a serving member does in the background.

use crate::config::Config;
use crate::extensions::Extensions;
use quorate_base::{Instant, NodeId};
use quorate_host::Host;
use quorate_member::placement;
use quorate_member::service::Service;
use quorate_services::ledger;
use quorate_store::{Action, AutoCompactor, MemberPlaceChange, Retention};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tonic_health::server::HealthReporter;

/// How often this member checks that its published name and client URLs are right.
const PUBLISH_EVERY: Duration = Duration::from_millis(250);

/// How often the free disk space is checked.
const SPACE_EVERY: Duration = Duration::from_secs(2);

/// How often requests that have waited too long are failed.
pub const EXPIRE_EVERY: Duration = Duration::from_millis(200);

/// The periodic work of a serving member; never returns. All parts run concurrently: raising an alarm may wait for a
/// quorum, and `expire` ends such a wait.
pub async fn run(
    service: &Arc<Service>,
    config: &Config,
    extensions: &Extensions,
    health: &HealthReporter,
) {
    let place = &extensions.place;
    let announce = crate::ready::announce(service, config, health);
    let expire = async {
        let mut ticks = tokio::time::interval(EXPIRE_EVERY);
        loop {
            ticks.tick().await;
            service.host.expire();
            if let Some(file) = &config.chaos_disk {
                quorate_env::inject(&quorate_env::fs::read_to_string(file).unwrap_or_default());
            }
            service.host.tokens().purge(service.tokens.ttl);
        }
    };
    let space = async {
        let mut ticks = tokio::time::interval(SPACE_EVERY);
        loop {
            ticks.tick().await;
            service.space.watch().await;
        }
    };
    let publish = async {
        let mut ticks = tokio::time::interval(PUBLISH_EVERY);
        // The place is published once, because an operator may change it later.
        let mut has_place = *place == MemberPlaceChange::default();
        loop {
            ticks.tick().await;
            // After a failure, the next round proposes again.
            let _ = service.host.choose_history_id().await;
            service.host.publish_itself().await;
            has_place = has_place || placement::publish(service, place).await;
        }
    };
    let audit = async {
        if let Some(audit) = &service.audit {
            audit.keep(&service.host, service.limits.max_request_bytes).await;
        }
    };
    let compact = compact(service, config.auto_compaction);
    let redis = async {
        if !extensions.listen_redis_urls.is_empty() && extensions.redis_databases.is_empty() {
            quorate_faces::redis::create_default(service).await;
        }
    };
    let election = config.election_timeout;
    let compare =
        quorate_services::condition::corruption::watch_over(service, config.corruption, election);
    let downgrade =
        quorate_services::condition::downgrade::watch_over(service, config.downgrade_check);
    let rebalance = quorate_services::admin::rebalance::watch_over(service);
    let users = quorate_member::access::users::keep_confirmed(service);
    let discovery = quorate_services::discovery::run(service);
    let retention = quorate_services::streams::apply_retention(service);
    let full_disk = quorate_member::space::report_full_disk(&service.host);
    let state = async { tokio::join!(space, full_disk, compact, compare, downgrade, retention) };
    let consul = quorate_faces::consul::run(service, &extensions.consul);
    let shards = quorate_services::shards::upkeep::run(service);
    let anchors = ledger::upkeep::anchor_audit_log(service, &extensions.audit_ledger);
    let ledgers = ledger::upkeep::run(service);
    let services = async { tokio::join!(redis, discovery, consul, shards, ledgers, anchors) };
    quorate_env::spawn(answer_members(service.clone()));
    tokio::join!(announce, expire, publish, audit, state, rebalance, users, services);
}

/// Compacts all keyspaces automatically. Only the leader of a keyspace does this, and the compaction goes through its
/// log.
async fn compact(service: &Service, retention: Option<Retention>) {
    let Some(retention) = retention else { return };
    let mut retainers = BTreeMap::new();
    let mut ticks = tokio::time::interval(AutoCompactor::new(retention).pace());
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let origin = quorate_env::Instant::now();
    loop {
        ticks.tick().await;
        let now = Instant(origin.elapsed().as_nanos() as u64);
        let open = service.host.all_keyspaces();
        retainers.retain(|group, _| open.iter().any(|keyspace| keyspace.group() == *group));
        for keyspace in open {
            let retainer = retainers.entry(keyspace.group());
            let retainer = retainer.or_insert_with(|| AutoCompactor::new(retention));
            let (revision, compacted) = {
                let view = keyspace.view();
                (view.revision(), view.compacted())
            };
            let due = retainer.observe(now, revision, compacted);
            let me = Some(NodeId(service.host.member_id()));
            if let Some(revision) = due.filter(|_| keyspace.status().leader == me) {
                compact_up_to(service, &keyspace, revision).await;
            }
        }
    }
}

async fn compact_up_to(service: &Service, keyspace: &Host, revision: i64) {
    let (caller, limit) = (service.host.myself(), service.limits.max_request_bytes);
    match keyspace.propose(caller, Action::Compact { revision }, limit).await {
        Ok(outcome) if outcome.result.is_ok() => {
            tracing::info!(
                revision,
                keyspace = keyspace.keyspace_name(),
                "compacted automatically"
            );
        }
        // Another compaction was faster, or there is no quorum: the next interval tries again.
        Ok(_) | Err(_) => {}
    }
}

/// Passes each request of another member to the module that knows it.
async fn answer_members(service: Arc<Service>) {
    let Some(mut incoming) = service.host.incoming_calls() else { return };
    while let Some(call) = incoming.recv().await {
        let service = service.clone();
        quorate_env::spawn(async move {
            if let Some(response) =
                quorate_services::monitor::peers::respond(&service, &call.request).await
            {
                call.respond(response);
            } else if let Some(response) = ledger::peers::respond(&service, &call.request).await {
                call.respond(response);
            } else if quorate_member::space::take_report(&service.host, &call.request) {
                call.respond(Default::default());
            } else {
                quorate_services::shards::answer(service, call).await;
            }
        });
    }
}
