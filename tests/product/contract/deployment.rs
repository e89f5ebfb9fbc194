//! What `deploy/` says of a member, held against members: ports, probes, selectors, and the hook before a stop.
//!
//! `commands/serve.rs` tests that Quorate knows each flag, and that each flag has an effect.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;

use crate::support::http::look;
use crate::support::*;

fn manifest() -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/kubernetes/quorate.yaml");
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// What follows `before` on each line that has it, up to the next comma, brace or bracket.
fn after<'a>(text: &'a str, before: &str) -> Vec<&'a str> {
    let lines = text.lines().filter_map(|line| line.split_once(before));
    lines.map(|(_, rest)| rest.split([',', '}', ']']).next().unwrap_or_default().trim()).collect()
}

#[test]
fn the_parts_of_the_manifest_find_each_other() {
    let manifest = manifest();
    let selectors = [after(&manifest, "selector: {"), after(&manifest, "matchLabels: {")].concat();
    assert_eq!(selectors.len(), 5, "{selectors:?}");
    let labels = after(&manifest, "      labels: {");
    assert!(selectors.iter().all(|selector| labels.contains(selector)), "{selectors:?} {labels:?}");
    // Ports: what a service leads to, what a probe asks and what is announced is where a member listens.
    let listened =
        |flag: &str| after(&manifest, flag)[0].rsplit_once(':').expect("a port").1.to_owned();
    let ports = [
        ("client", listened("- --listen-client-urls=")),
        ("peer", listened("- --listen-peer-urls=")),
    ];
    let metrics = ("metrics", listened("- --listen-metrics-urls="));
    for (name, port) in ports.iter().chain([&metrics]) {
        let container = format!("{{name: {name}, containerPort: {port}}}");
        assert!(manifest.contains(&container), "no {container}");
    }
    for (name, port) in &ports {
        let service = format!("{{name: {name}, port: {port}, targetPort: {name}}}");
        assert!(manifest.contains(&service), "no {service}");
    }
    let probes: Vec<&str> = manifest.lines().filter(|line| line.contains("httpGet: ")).collect();
    let probed = after(&probes.join("\n"), "port: ").len();
    assert_eq!(probed, 2, "{probes:?}");
    for probe in probes {
        assert_eq!(after(probe, "port: "), [metrics.0], "only this port answers from the start on");
    }
    assert!(manifest.contains("enableServiceLinks: false"), "QUORATE_PORT is no setting");
    let advertised = after(&manifest, "- --advertise-client-urls=")[0];
    assert!(advertised.ends_with(&format!(":{}", ports[0].1)), "{advertised}");
    // The headless service is the one that gives the names which members advertise.
    let service = after(&manifest, "serviceName: ")[0];
    assert!(manifest.contains(&format!("name: {service}\n")), "no service {service}");
    assert!(manifest.contains(&format!("$(POD_NAME).{service}:{}", ports[1].1)));
    let replicas: usize = after(&manifest, "replicas: ")[0].parse().expect("a number");
    let cluster = manifest.lines().find(|line| line.contains("--initial-cluster=")).expect("it");
    for member in 0..replicas {
        let url = format!("quorate-{member}=http://quorate-{member}.{service}:{}", ports[1].1);
        assert!(cluster.contains(&url), "{url} in {cluster}");
    }
}

/// The liveness probe of the manifest restarts whoever does not answer it, and a restart does not help a member that waits.
#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_member_that_waits_for_the_others_is_alive_and_not_ready() {
    let directory = tempfile::tempdir().expect("a directory");
    let url = ports::free_ports(5).into_iter().map(|port| format!("http://127.0.0.1:{port}"));
    let [client, metrics, peer, second, third] = url.collect::<Vec<_>>().try_into().expect("five");
    let data = directory.path().join("data");
    let mut member = Command::new(Kind::Quorate.program())
        .args(["serve", "--name=a", "--data-dir", data.to_str().expect("UTF-8")])
        .args(["--listen-client-urls", &client, "--advertise-client-urls", &client])
        .args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer])
        .args(["--listen-metrics-urls", &metrics])
        .args(["--initial-cluster", &format!("a={peer},b={second},c={third}")])
        .stderr(std::process::Stdio::null())
        .spawn()
        .expect("it starts");
    let listens = async || {
        let address = metrics.trim_start_matches("http://");
        tokio::net::TcpStream::connect(address).await.is_ok()
    };
    eventually("it listens", Duration::from_secs(20), listens).await;
    let alive = look(&metrics, "/livez").await;
    let ready = look(&metrics, "/readyz").await;
    member.kill().expect("it runs");
    member.wait().expect("it has ended");
    assert_eq!((alive.status, alive.body.as_str()), (200, "ok\n"));
    assert_eq!(ready.status, 503);
    assert!(ready.body.contains("waits for the others"), "{}", ready.body);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn the_probes_are_answered_and_the_hook_before_a_stop_moves_the_leader() {
    let manifest = manifest();
    let mut cluster = Cluster::three(&[]).await;
    let leader = cluster.leader().await;
    let probes = after(&manifest, "httpGet: {path: ");
    assert_eq!(probes, ["/livez", "/readyz"]);
    for path in probes {
        assert_eq!(look(cluster.endpoint(leader), path).await.status, 200, "{path}");
    }
    let hook = manifest.lines().find_map(|line| line.trim().strip_prefix("command: ["));
    let hook = hook.expect("a preStop hook").trim_end_matches(']');
    let words: Vec<String> = hook
        .split(", ")
        .map(|word| word.replace("http://127.0.0.1:2379", cluster.endpoint(leader)))
        .collect();
    assert_eq!(words[0], "quorate", "the image has one binary");
    let client = cluster.client_of(leader).await;
    client.write("before", "1").await;
    let hook = Command::new(Kind::Quorate.program()).args(&words[1..]).output().expect("it runs");
    assert!(hook.status.success(), "{}", String::from_utf8_lossy(&hook.stderr));
    // It has moved before the hook returned: whoever is stopped now leads nobody.
    let told = client.status().await.expect("the member still serves");
    assert_ne!(told.leader, told.header.expect("a header").member_id, "it still leads");
    assert_ne!(told.leader, 0, "nobody leads");
    client.write("between", "1").await;
    cluster.signal(leader, Signal::TERM);
    let other = cluster.client_of((leader + 1) % 3).await;
    other.write("after", "1").await;
    for _ in 0..400 {
        if cluster.ended(leader).is_some() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    panic!("it did not end within the time that the manifest gives: {}", cluster.log(leader));
}

/// docs/operate/deploy.md, "Scaling up": all pods get the new list, and the old ones are restarted for it.
#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_stateful_set_of_three_becomes_one_of_four() {
    // Etcd refuses every change until all members have known each other for five seconds.
    let mut cluster = Cluster::three(&[]).await;
    let client = cluster.client().await;
    client.write("k", "kept").await;
    let ports = ports::free_ports(2);
    let url = format!("http://127.0.0.1:{}", ports[1]);
    let request = api::MemberAddRequest { peer_ur_ls: vec![url.clone()], is_learner: false };
    let mut service = api::cluster_client::ClusterClient::new(client.channel());
    let added = service.member_add(request).await.expect("it is added").into_inner();
    cluster.join(&ports, &added.members, added.member.expect("a member").id);
    let named = added.members.iter().filter(|member| !member.name.is_empty());
    let mut list: Vec<String> =
        named.map(|member| format!("{}={}", member.name, member.peer_ur_ls[0])).collect();
    list.push(format!("n4={url}"));
    for i in 0..3 {
        cluster.set_flag(i, "--initial-cluster", &list.join(","));
        cluster.set_flag(i, "--initial-cluster-state", "existing");
        cluster.kill(i);
        cluster.restart(i).await;
    }
    assert_eq!(cluster.client().await.members(true).await.unwrap().members.len(), 4);
    assert_eq!(cluster.client_of(3).await.read("k").await.unwrap().value.as_ref(), b"kept");
}
