//! `quorate service` and DNS, as `dig` sees it.

use super::discovery::{LIMIT, api, instance};
use super::mock::Mock;
use crate::support::ports::{free_ports, were_taken};
use crate::support::*;
use quorate_client::native::DiscoveryRegisterRequest;
use tokio::process::Command;

/// A cluster, and the DNS port of each member.
pub async fn with_dns(size: usize, flags: &[&str]) -> (Cluster, Vec<u16>) {
    for _ in 0..5 {
        let ports = free_ports(3 * size);
        let (dns, others) = ports.split_at(size);
        let mut cluster = Cluster::spawn(others, &mut |member| {
            let listen = format!("--listen-dns=127.0.0.1:{}", dns[member]);
            flags.iter().map(|flag| flag.to_string()).chain([listen]).collect()
        });
        match cluster.until_ready().await {
            Ok(()) => return (cluster, dns.to_vec()),
            Err(log) => assert!(were_taken(&log), "{log}"),
        }
    }
    panic!("no free ports");
}

/// What `dig` prints, with single spaces between words.
async fn dig(port: u16, question: &str) -> String {
    let mut dig = Command::new("dig");
    dig.args(["-r", "@127.0.0.1", "+timeout=10", "-p", &port.to_string()])
        .args(question.split(' '));
    let output = dig.output().await.expect("dig is installed: Debian has it in bind9-dnsutils");
    text(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The sorted addresses of a name, or the code of an error other than NXDOMAIN.
pub async fn addresses(port: u16, name: &str) -> Vec<String> {
    let printed = dig(port, name).await;
    let status = printed.split("status: ").nth(1).and_then(|rest| rest.split(',').next());
    if !matches!(status, Some("NOERROR" | "NXDOMAIN")) {
        return vec![status.unwrap_or(&printed).to_owned()];
    }
    let records = printed.split(" 0 IN A ").skip(1);
    let mut found: Vec<String> =
        records.flat_map(|it| it.split(' ').next()).map(Into::into).collect();
    found.sort();
    found
}

/// Runs `quorate service`. Returns its standard output, or its standard error if it fails.
async fn service(cluster: &Cluster, words: &str) -> Result<String, String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    command.args(["--endpoints", cluster.endpoint(0), "--command-timeout=60s", "service"]);
    let output = command.args(words.split(' ')).output().await.unwrap();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

#[track_caller]
fn has(printed: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| printed.contains(part)), "{parts:?} are not all in: {printed}");
}

#[tokio::test]
#[ignore = "needs dig"]
async fn a_service_is_registered_found_by_dig_and_killed() {
    let (cluster, dns) = with_dns(1, &[]).await;
    let (web, port) = (Mock::start("127.0.0.1").await, dns[0]);
    let register =
        format!("register web --port 8080 --tag v1 --timeout 30s --check {}", web.url("200"));
    let registered = service(&cluster, &register).await.unwrap();
    assert_eq!(registered, "registered web-8080 at 127.0.0.1:8080 on node n1\n");
    let served = async || addresses(port, "web.service.consul").await;
    eventually("web is in DNS", LIMIT, async || served().await == ["127.0.0.1"]).await;
    let (location, glue) =
        ("0 IN SRV 1 1 8080 n1.node.dc1.consul.", "n1.node.dc1.consul. 0 IN A 127.0.0.1");
    has(
        &dig(port, "V1.wEb.service.consul SRV").await,
        &["V1.wEb.service.consul. 0", location, glue],
    );
    has(&dig(port, "_web._tcp.service.consul SRV +tcp").await, &[location, glue, "(TCP)"]);
    has(&dig(port, "web.service.consul AAAA").await, &["NOERROR", "ANSWER: 0", "IN SOA"]);
    has(&dig(port, "-x 127.0.0.1").await, &["IN PTR n1.node.dc1.consul."]);
    has(&dig(port, "consul +edns=1 +noednsnegotiation").await, &["BADVERS"]);
    has(
        &service(&cluster, "resolve web").await.unwrap(),
        &["127.0.0.1:8080  web-8080  n1    passing  v1"],
    );
    has(&service(&cluster, "list -w json").await.unwrap(), &[r#""name":"web""#, r#""passing":1"#]);

    web.stop().await;
    eventually("web is out of DNS", LIMIT, async || served().await.is_empty()).await;
    assert_eq!(service(&cluster, "resolve web").await.unwrap(), "");
    has(&service(&cluster, "resolve web --all").await.unwrap(), &["critical"]);
    service(&cluster, "register web --port 8081").await.unwrap();
    let refusals = [
        ("deregister web", "matches 2 instances, such as web-8080 on n1, web-8081 on n1"),
        ("deregister db", r#"there is no service instance "db""#),
        ("heartbeat web-8080", "has no such TTL check"),
        ("register a.b", "must have 1 to 63 letters"),
        ("register a --address a/b", "is not an IP address or a host name"),
        ("register a --check ftp://x", "must begin with http://"),
        ("register a --check tcp://x", "is not HOST:PORT"),
        ("register a --ttl 5ms", "the minimum is 100 ms"),
        ("register a --ttl 0s", "the minimum is 100 ms"),
        ("register a --deregister-after 1m", "--check"),
        ("list --keyspace other", "leave out --keyspace"),
        ("register a --lease 5", "lease not found"),
        ("register a -- true", "--enable-command-checks"),
    ];
    for (words, why) in refusals {
        has(&service(&cluster, words).await.unwrap_err(), &[why]);
    }
    has(&service(&cluster, "deregister web-8081").await.unwrap(), &["deregistered web-8081"]);
    has(&dig(port, "web.service.consul").await, &["NXDOMAIN"]);

    let client = cluster.client().await;
    client.write("/quorate/services/n1/instances/web-8080", "damaged").await;
    service(&cluster, "deregister web-8080").await.unwrap();
    let left = client.range(prefix("/quorate/services/n1/")).await.unwrap().kvs;
    assert!(keys(&left).iter().all(|key| !key.contains("web")), "{left:?}");
}

#[tokio::test]
#[ignore = "needs dig"]
async fn large_answers_are_cut_and_protected_answers_say_so() {
    let (cluster, dns) = with_dns(1, &["--service-protection=10m"]).await;
    let (api, client, port) = (api(&cluster, 0), cluster.client().await, dns[0]);
    for number in 0..40 {
        api.service_register(instance("big", &format!("10.0.0.{number}"))).await.unwrap();
    }
    has(&dig(port, "big.service.consul +noedns +ignore").await, &[" tc ", "ANSWER: 29,"]);
    has(&dig(port, "big.service.consul +ignore").await, &["qr aa rd;", "ANSWER: 40,"]);
    has(&dig(port, "big.service.consul SRV").await, &["ANSWER: 40,", "ADDITIONAL: 41", "(TCP)"]);

    // One transaction deletes the keys as the ends of three leases would, so that a slow machine does not spread them over time.
    for number in 1..=3 {
        let lease = client.grant(600).await;
        let web =
            DiscoveryRegisterRequest { lease, ..instance("web", &format!("10.0.1.{number}")) };
        api.service_register(web).await.unwrap();
    }
    client.delete(delete_prefix("/quorate/services/n1/instances/web")).await.unwrap();
    has(
        &service(&cluster, "resolve web").await.unwrap(),
        &["protected", "10.0.1.3:80", "vanished"],
    );
    has(&service(&cluster, "list").await.unwrap(), &["web (protected)"]);
    has(&dig(port, "web.service.consul").await, &["ANSWER: 3,", "EDE: 3 (Stale Answer)"]);
}
