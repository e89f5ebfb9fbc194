//! Service discovery on real processes. Every check reaches a mock that the test has started on a loopback address.

use super::dns::{addresses, with_dns};
use super::mock::{Mock, grpc_health};
use crate::contract::auth::{self, FLAGS};
use crate::support::*;
use quorate_client::etcd::authpb::permission;
use quorate_client::etcd::calls::Rpc;
use quorate_client::native::discovery_client::DiscoveryClient;
use quorate_client::native::{
    DiscoveryDeregisterRequest, DiscoveryListRequest, DiscoveryRegisterRequest,
    DiscoveryResolveRequest, DiscoveryResolveResponse, DiscoveryUpdateCheckRequest,
    DiscoveryWatchRequest, HealthCheckDefinition, HealthStatus,
};
use std::time::Duration;
use tokio::time::timeout;

pub const LIMIT: Duration = Duration::from_secs(60);

/// Makes one call of the service, for the table of rights.
pub async fn call(client: &Client, rpc: Rpc) -> Result<(), tonic::Status> {
    let mut api = DiscoveryClient::new(client.channel());
    let (service, id) = ("web".to_owned(), "web".to_owned());
    let query = DiscoveryResolveRequest { service: service.clone(), ..Default::default() };
    match rpc {
        Rpc::DiscoveryRegister => {
            api.register(DiscoveryRegisterRequest { service, ..Default::default() }).await.map(drop)
        }
        Rpc::DiscoveryDeregister => {
            api.deregister(DiscoveryDeregisterRequest { id, ..Default::default() }).await.map(drop)
        }
        Rpc::DiscoveryUpdateCheck => {
            let request = DiscoveryUpdateCheckRequest { id, ..Default::default() };
            api.update_check(request).await.map(drop)
        }
        Rpc::DiscoveryList => api.list(DiscoveryListRequest::default()).await.map(drop),
        Rpc::DiscoveryResolve => api.resolve(query).await.map(drop),
        _ => api.watch(DiscoveryWatchRequest { query: Some(query) }).await.map(drop),
    }
}

pub fn api(cluster: &Cluster, member: usize) -> quorate_client::Client {
    let endpoints = vec![cluster.endpoint(member).to_owned()];
    let options =
        quorate_client::Options { endpoints, request_timeout: Some(LIMIT), ..Default::default() };
    quorate_client::Client::new(options).unwrap()
}

/// A check that a busy machine does not fail.
fn probe(target: &str) -> HealthCheckDefinition {
    let (target, interval_ms, timeout_ms) = (target.to_owned(), 100, 30_000);
    HealthCheckDefinition { target, interval_ms, timeout_ms, ..Default::default() }
}

fn ttl(ttl_ms: u64) -> HealthCheckDefinition {
    HealthCheckDefinition { ttl_ms, ..Default::default() }
}

pub fn instance(service: &str, address: &str) -> DiscoveryRegisterRequest {
    let (service, address) = (service.to_owned(), address.to_owned());
    DiscoveryRegisterRequest { service, address, port: 80, ..Default::default() }
}

fn checked(service: &str, address: &str, check: HealthCheckDefinition) -> DiscoveryRegisterRequest {
    DiscoveryRegisterRequest { checks: vec![check], ..instance(service, address) }
}

fn query(service: &str, all: bool) -> DiscoveryResolveRequest {
    DiscoveryResolveRequest { service: service.into(), all, ..Default::default() }
}

async fn resolve(api: &quorate_client::Client, service: &str) -> DiscoveryResolveResponse {
    api.service_resolve(query(service, false)).await.unwrap()
}

/// Waits until the check of the only instance of a service has this status, and this text in its output. Returns the output.
async fn until(
    api: &quorate_client::Client,
    service: &str,
    status: HealthStatus,
    text: &str,
) -> String {
    let (mut watch, mut last) = (api.service_watch(query(service, true)), None);
    loop {
        let result = timeout(LIMIT, watch.next()).await;
        let result = result
            .unwrap_or_else(|_| panic!("{service} is not {status:?} with {text:?}: {last:?}"));
        last = result.unwrap().instances[0].checks.pop();
        if let Some(check) =
            last.as_ref().filter(|it| it.status() == status && it.output.contains(text))
        {
            return check.output.clone();
        }
    }
}

async fn metric(cluster: &Cluster, name: &str) -> u64 {
    let page = http::look(cluster.endpoint(0), "/metrics").await.body;
    let line =
        page.lines().find_map(|line| line.strip_prefix(&format!("quorate_discovery_{name} ")));
    line.expect("the metric exists").parse().unwrap()
}

#[tokio::test]
async fn every_kind_of_check_finds_its_status_and_reaches_only_what_is_allowed() {
    use HealthStatus::{Critical, Passing, Warning};
    let cluster = Cluster::single(&["--check-targets=127.0.0.1", "--enable-command-checks"]).await;
    let (api, web, secure) =
        (api(&cluster, 0), Mock::start("127.0.0.1").await, Mock::with_tls().await);
    let (excluded, grpc) = (Mock::start("127.0.0.2").await, grpc_health().await);
    let shell = |script: &str| {
        let command = ["sh", "-c", script].map(str::to_owned).into();
        HealthCheckDefinition { command, ..probe("") }
    };
    let hurried = |check| HealthCheckDefinition { timeout_ms: 50, ..check };
    let https = probe(&format!("https://{}/200", secure.address));
    let cases = [
        (probe(&web.url("200")), Passing, "HTTP 200 OK: answer "),
        (probe(&web.url("429")), Warning, "429"),
        (probe(&web.url("500")), Critical, "500"),
        (hurried(probe(&web.url("hang"))), Critical, "no answer within 50ms"),
        (
            HealthCheckDefinition { interval_ms: 60_000, ..probe(&web.url("endless")) },
            Passing,
            "xxx",
        ),
        (probe(&web.url("to//200")), Passing, "200"),
        (probe(&web.url("loop")), Critical, "more than 5 redirects"),
        (
            probe(&web.url(&format!("to/{}", excluded.url("200")))),
            Critical,
            "may not reach 127.0.0.2",
        ),
        (HealthCheckDefinition { tls_skip_verify: true, ..https.clone() }, Passing, "200"),
        (https, Critical, "certificate"),
        (probe(&format!("tcp://{}", web.address)), Passing, "Success"),
        (probe(&format!("grpc://{grpc}")), Passing, "SERVING"),
        (probe(&format!("grpc://{grpc}/stopped")), Critical, "NOT_SERVING"),
        (shell("echo fine"), Passing, "fine"),
        (shell("echo slow >&2; exit 1"), Warning, "slow"),
        (hurried(shell("sleep 60")), Critical, "no answer"),
        (
            HealthCheckDefinition { initial_status: Passing.into(), ..ttl(100) },
            Critical,
            "TTL expired",
        ),
    ];
    for (number, (check, status, text)) in cases.into_iter().enumerate() {
        let service = format!("s{number}");
        api.service_register(checked(&service, "", check)).await.unwrap();
        assert!(until(&api, &service, status, text).await.len() <= 4096);
        let request = DiscoveryDeregisterRequest { id: service, ..Default::default() };
        api.service_deregister(request).await.unwrap();
    }
    let refusal =
        api.service_register(checked("s", "", probe(&excluded.url("200")))).await.unwrap_err();
    assert!(refusal.to_string().contains("--check-targets"), "{refusal}");

    // A record that is written as a key has not passed the registration.
    api.service_register(checked("raw", "", probe(&web.url("200")))).await.unwrap();
    let (client, key) = (cluster.client().await, "/quorate/services/n1/checks/service:raw-80");
    let record = text(&client.read(key).await.unwrap().value);
    client.write(key, &record.replace(&web.url("200"), &excluded.url("200"))).await;
    until(&api, "raw", Critical, "may not reach 127.0.0.2").await;
    assert_eq!(excluded.connections(), 0);
}

#[tokio::test]
async fn only_changes_are_written_and_only_their_waiters_are_woken() {
    let cluster = Cluster::single(&[]).await;
    let (api, client, web) =
        (api(&cluster, 0), cluster.client().await, Mock::start("127.0.0.1").await);
    assert_eq!((resolve(&api, "web").await.revision, client.revision().await), (1, 1));
    api.service_register(checked("web", "", probe(&web.url("200")))).await.unwrap();
    api.service_register(checked("job", "", ttl(600_000))).await.unwrap();
    let beat = DiscoveryUpdateCheckRequest { id: "job".into(), ..Default::default() };
    api.service_heartbeat(beat.clone()).await.unwrap();
    assert_eq!(resolve(&api, "job").await.instances.len(), 1);
    let mut watches: Vec<_> = (0..50).map(|_| api.service_watch(query("web", false))).collect();
    for watch in &mut watches {
        while watch.next().await.unwrap().instances.is_empty() {}
    }
    let (revision, probes) = (client.revision().await, web.connections());
    eventually("five more probes", LIMIT, async || {
        api.service_heartbeat(beat.clone()).await.unwrap();
        web.connections() > probes + 5
    })
    .await;
    assert_eq!(client.revision().await, revision);

    let (before, wakeups) = (resolve(&api, "web").await, metric(&cluster, "wakeups_total").await);
    let lease = client.grant(600).await;
    api.service_register(DiscoveryRegisterRequest { lease, ..instance("db", "") }).await.unwrap();
    client.revoke(lease).await.unwrap();
    let gone = resolve(&api, "db").await;
    assert_eq!((gone.instances.len(), gone.revision), (0, revision + 2));
    assert_eq!(
        (resolve(&api, "web").await, metric(&cluster, "wakeups_total").await),
        (before, wakeups)
    );
    web.stop().await;
    for watch in &mut watches {
        assert_eq!(timeout(LIMIT, watch.next()).await.unwrap().unwrap().instances, []);
    }
    drop(watches);
    eventually("no waiters", LIMIT, async || metric(&cluster, "waiters").await == 0).await;

    let refused =
        http::post(cluster.endpoint(0), "/quorate.v1.Discovery/Register", r#"{"service":"a b"}"#)
            .await;
    assert!(refused.body.contains("OUTCOME_NOT_APPLIED"), "{}", refused.body);
    let list = http::post(cluster.endpoint(0), "/quorate.v1.Discovery/List", "{}").await.json();
    assert_eq!(list["services"][1]["critical"], 1, "{list}");
}

#[tokio::test]
#[ignore = "needs dig"]
async fn a_killed_service_stays_out_of_dns_while_members_die_return_and_leave() {
    let (mut cluster, dns) = with_dns(3, &[]).await;
    let (first, owner) = (api(&cluster, 0), api(&cluster, 2));
    let (stays, dies) = (Mock::start("127.0.0.1").await, Mock::start("127.0.0.1").await);
    let rarely =
        |mock: &Mock| HealthCheckDefinition { interval_ms: 600_000, ..probe(&mock.url("200")) };
    // The second registration of an instance moves it.
    first.service_register(checked("web", "10.0.0.1", rarely(&stays))).await.unwrap();
    owner.service_register(checked("web", "10.0.0.1", rarely(&stays))).await.unwrap();
    owner.service_register(checked("web", "10.0.0.2", rarely(&dies))).await.unwrap();
    owner.service_register(checked("job", "", ttl(600_000))).await.unwrap();
    first
        .service_heartbeat(DiscoveryUpdateCheckRequest { id: "job".into(), ..Default::default() })
        .await
        .unwrap();
    assert_eq!(resolve(&first, "job").await.instances.len(), 1);
    let serves = async |member: usize, expected: &[&str]| {
        let what = format!("member {member} serves {expected:?}");
        eventually(&what, LIMIT, async || {
            addresses(dns[member], "web.service.consul").await == expected
        })
        .await;
    };
    serves(1, &["10.0.0.1", "10.0.0.2"]).await;
    assert!(resolve(&first, "web").await.instances.iter().all(|it| it.node == "n3"));

    cluster.kill(2);
    dies.stop().await;
    serves(0, &[]).await;
    let (client, down) = (cluster.client().await, resolve(&first, "web").await.revision);
    client.compact(down, true).await.unwrap();
    let (mut history, _) =
        Watching::open(&client, watch_prefix("/quorate/services/n3/checks/", down + 1)).await;
    cluster.restart(2).await;
    serves(2, &["10.0.0.1"]).await;
    // Both dead instances are critical before the member is up.
    let mut critical = 0;
    'history: loop {
        for pair in history.next().await.events.into_iter().filter_map(|event| event.kv) {
            if pair.key.ends_with(b"serfHealth") {
                break 'history;
            }
            critical += usize::from(text(&pair.value).contains(r#""status":"critical""#));
        }
    }
    assert_eq!((critical, resolve(&owner, "job").await.instances.len()), (2, 0));
    assert!(resolve(&api(&cluster, 2), "web").await.revision > down);

    let id = cluster.client_of(2).await.status().await.unwrap().header.unwrap().member_id;
    cluster.kill(2);
    let remove = api::MemberRemoveRequest { id };
    eventually("the services of a removed member are gone", LIMIT, async || {
        let _ = first.member_remove(remove).await;
        first
            .service_list(DiscoveryListRequest::default())
            .await
            .is_ok_and(|it| it.services.is_empty())
    })
    .await;
}

#[tokio::test]
#[ignore = "needs dig"]
async fn dns_and_watches_follow_the_rights_on_the_prefix() {
    let (cluster, dns) = with_dns(1, &[FLAGS[0], "--dns-user=reader"]).await;
    api(&cluster, 0).service_register(instance("web", "10.0.0.1")).await.unwrap();
    let served = async || addresses(dns[0], "web.service.consul").await;
    assert_eq!(served().await, ["10.0.0.1"]);
    let root = auth::with_root(&cluster.client().await).await;
    auth::add_user(&root, "reader", "pw").await;
    assert_eq!(served().await, ["REFUSED"]);
    auth::add_role(&root, "reader").await;
    auth::allow(
        &root,
        "reader",
        permission::Type::Read,
        b"/quorate/services/",
        b"/quorate/services0",
    )
    .await
    .unwrap();
    auth::grant_role(&root, "reader", "reader").await;
    assert_eq!(served().await, ["10.0.0.1"]);

    let reader = auth::as_user(&root, "reader", "pw").await;
    for rpc in [Rpc::DiscoveryRegister, Rpc::DiscoveryDeregister, Rpc::DiscoveryUpdateCheck] {
        assert_eq!(call(&reader, rpc).await.unwrap_err().code(), Code::PermissionDenied);
    }
    let request = DiscoveryWatchRequest { query: Some(query("web", false)) };
    let mut watch =
        DiscoveryClient::new(reader.channel()).watch(request).await.unwrap().into_inner();
    assert!(watch.message().await.unwrap().is_some());
    root.auth().role_delete(api::AuthRoleDeleteRequest { role: "reader".into() }).await.unwrap();
    call(&root, Rpc::DiscoveryDeregister).await.unwrap();
    assert_eq!(watch.message().await.unwrap_err().code(), Code::PermissionDenied);
    assert_eq!(served().await, ["REFUSED"]);
}
