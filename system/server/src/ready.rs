//! Says that this member is ready to serve clients, once that is true.
//!
//! As in etcd, a member is ready when it takes part in its cluster: a linearizable read through it succeeds, and it
//! votes unless it was added as a learner. It answers before that, because a member without a quorum still has a status
//! and its own state to show. The log, the service manager and gRPC's health service hear of it here; `/readyz` asks
//! the same questions anew for each probe.

use crate::config::Config;
use quorate_member::service::Service;
use quorate_services::condition::health::Check;
use std::time::Duration;
use tokio::time::Instant;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

/// The name under which gRPC's health service speaks for the whole member.
const WHOLE_MEMBER: &str = "";

/// The pause between two looks.
const POLL: Duration = Duration::from_millis(20);

/// A member that is not ready says why after this time, and again and again. It does not use the words of the line that
/// others look for in its log.
const TELL_EVERY: Duration = Duration::from_secs(15);

/// The health service of a member that is not ready yet.
pub async fn not_yet(health: &HealthReporter) {
    health.set_service_status(WHOLE_MEMBER, ServingStatus::NotServing).await;
}

/// Waits until this member is ready, and says so.
pub async fn announce(service: &Service, config: &Config, health: &HealthReporter) {
    let mut tell_at = Instant::now() + TELL_EVERY;
    while let Err(why) = takes_part(service).await {
        if Instant::now() >= tell_at {
            tell_at = Instant::now() + TELL_EVERY;
            tracing::warn!(
                "not ready yet: {why}. It takes a majority of the members, and this one must \
                 have caught up with them. One that has started from an older copy of its directory needs \
                 `member replace`"
            );
        }
        tokio::time::sleep(POLL).await;
    }
    tracing::info!(
        name = %config.name,
        client_urls = %config.advertise_client_urls.join(","),
        "ready to serve client requests"
    );
    crate::notify::ready();
    health.set_service_status(WHOLE_MEMBER, ServingStatus::Serving).await;
}

/// Whether this member does its part in the cluster, and why not.
async fn takes_part(service: &Service) -> Result<(), String> {
    let members = service.view().members().clone();
    let was_added_as_learner =
        members.get(service.host.member_id()).is_some_and(|member| member.learner);
    if !was_added_as_learner {
        Check::NonLearner.run(service).await?;
    }
    Check::LinearizableRead.run(service).await
}
