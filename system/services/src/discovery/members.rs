//! The members as nodes of the catalogue. Each member adds its own node. The leader marks the nodes of dead members as down, and
//! deletes those of removed members.

use crate::discovery::LocalCatalogue;
use quorate_base::NodeId;
use quorate_discovery::{self as discovery, Index, MEMBER_CHECK, Node, catalogue};
use quorate_host::{Health, MemberInfo};
use quorate_member::service::Service;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tonic::Status;

/// How often the nodes are compared with the members.
const EVERY: Duration = Duration::from_millis(250);

/// The name of the node of a member.
pub fn node_name(member: &str) -> String {
    member.replace(|letter: char| letter == '/' || letter.is_control(), "-")
}

/// True if the node is this member, or the member will take it over, as after a restore.
fn belongs_to(node: &Node, member: &MemberInfo) -> bool {
    node.member == member.id.0 || node_name(&member.name).eq_ignore_ascii_case(&node.name)
}

/// Makes this member a node of the catalogue, and keeps it one while the process runs.
pub async fn join_catalogue(service: &Service) -> Result<(), Status> {
    let shared = LocalCatalogue::of(service);
    shared.is_joining.store(true, Ordering::Relaxed);
    shared.loaded().await?;
    let (name, address, me) = (shared.node_name(), shared.node_address(), service.host.member_id());
    let (node, has_check) =
        shared.read(|index| (index.node(name).cloned(), index.check(name, MEMBER_CHECK).is_some()));
    if let Some(node) = node {
        if node.member == me && node.address == address && has_check {
            return Ok(());
        }
        if node.member != me && service.host.members().iter().any(|it| it.id.0 == node.member) {
            return Err(Status::failed_precondition(format!(
                "quorate: another member is the node {name:?}: give this member a --name of its own"
            )));
        }
    }
    let myself = service.host.myself();
    crate::discovery::change_catalogue(service, &myself, |draft| {
        catalogue::join(draft, name, address, me)
    })
    .await?;
    Ok(())
}

/// Keeps the nodes of the members up to date; never returns.
pub async fn run(service: &Service) {
    loop {
        if let Err(status) = update(service).await {
            tracing::debug!("cannot update the nodes of the members: {}", status.message());
        }
        tokio::time::sleep(EVERY).await;
    }
}

async fn update(service: &Service) -> Result<(), Status> {
    let (shared, host) = (LocalCatalogue::of(service), &service.host);
    if shared.read(Index::needs_revision) {
        let touch = |draft: &mut quorate_store::Draft<'_>| {
            catalogue::touch(draft);
            Ok(())
        };
        crate::discovery::change_catalogue(service, &host.myself(), touch).await?;
    }
    let nodes: Vec<_> =
        shared.read(|index| index.nodes().filter(|node| node.member != 0).cloned().collect());
    if host.status().leader == Some(NodeId(host.member_id())) {
        for node in &nodes {
            supervise(service, node).await?;
        }
    }
    if shared.is_joining.load(Ordering::Relaxed) || !nodes.is_empty() {
        crate::discovery::join_catalogue(service).await?;
    }
    Ok(())
}

/// The leader's work for the node of one member.
async fn supervise(service: &Service, node: &Node) -> Result<(), Status> {
    let (host, name) = (&service.host, &node.name);
    if !host.members().iter().any(|member| belongs_to(node, member)) {
        tracing::info!(node = name, "deregistering the services of a removed member");
        let delete = |draft: &mut quorate_store::Draft<'_>| {
            let is_same = catalogue::node(draft, name)?.is_some_and(|it| it.member == node.member);
            Ok(is_same && catalogue::delete_node(draft, name)?)
        };
        return crate::discovery::change_catalogue(service, &host.myself(), delete).await.map(drop);
    }
    let is_dead = host.suspicions().iter().any(|(member, suspicion)| {
        belongs_to(node, member) && suspicion.is_some_and(|it| it.health == Health::Dead)
    });
    let status =
        LocalCatalogue::of(service).read(|index| Some(index.check(name, MEMBER_CHECK)?.status));
    if is_dead && status != Some(discovery::Status::Critical) {
        tracing::warn!(node = name, "a member is down: its services are critical");
        crate::discovery::change_catalogue(service, &host.myself(), |draft| {
            catalogue::mark_down(draft, name)
        })
        .await?;
    }
    Ok(())
}
