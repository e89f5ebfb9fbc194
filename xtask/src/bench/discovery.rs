//! `xtask bench discovery`: DNS answers per second and core, the time until a killed service is out of DNS, and what
//! 10,000 waiting clients cost while other services change.
//!
//! It needs `dnsperf`. The one member has one thread for DNS. "Per core" divides by the processor time of the whole
//! member.

use super::cluster::free_ports;
use super::members::{Effort, Members};
use quorate_client::Client;
use quorate_client::native::{
    DiscoveryRegisterRequest, DiscoveryResolveRequest, HealthCheckDefinition,
};
use std::error::Error;
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use tokio::net::UdpSocket;
use tokio::time::{sleep, timeout};

type Fallible<T> = Result<T, Box<dyn Error>>;

const SERVICES: usize = 100;
const INSTANCES: usize = 3;
const KILLS: u64 = 20;
const WAITERS: usize = 10_000;
const CHANGES: u32 = 2_000;

fn instance(service: &str, address: String) -> DiscoveryRegisterRequest {
    DiscoveryRegisterRequest { service: service.into(), address, port: 80, ..Default::default() }
}

/// Runs the benchmark, and prints its results.
pub async fn run(effort: &Effort) -> Fallible<()> {
    let dns = free_ports(1)?[0];
    let flags = ["--client-threads=1".to_owned(), format!("--listen-dns=127.0.0.1:{dns}")];
    let member = Members::start(&effort.quorate_bin, 1, &flags, None)?;
    let client = member.client([0])?;
    for number in 0..SERVICES * INSTANCES {
        let (service, copy) = (number / INSTANCES, number % INSTANCES);
        client
            .service_register(instance(&format!("s{service}"), format!("10.0.{service}.{copy}")))
            .await?;
    }
    for kind in ["A", "SRV"] {
        dnsperf(&member, dns, kind, effort.seconds * u64::from(effort.rounds))?;
    }
    kills(dns, &client).await?;
    waiters(&member, &client).await
}

fn dnsperf(member: &Members, dns: u16, kind: &str, seconds: u64) -> Fallible<()> {
    let file = member.directory().join("questions");
    let questions = (0..SERVICES).map(|service| format!("s{service}.service.consul {kind}\n"));
    std::fs::write(&file, questions.collect::<String>())?;
    let before = member.processor_time()?.as_secs_f64();
    let mut command = Command::new("dnsperf");
    command.args(["-s", "127.0.0.1", "-p", &dns.to_string(), "-l", &seconds.to_string(), "-d"]);
    let output = command.arg(file).stderr(Stdio::inherit()).output();
    let report =
        String::from_utf8(output.map_err(|error| format!("cannot run dnsperf: {error}"))?.stdout)?;
    let used = member.processor_time()?.as_secs_f64() - before;
    let number = |label: &str| -> Fallible<f64> {
        let value = report.split(label).nth(1).and_then(|rest| rest.split_whitespace().next());
        Ok(value.ok_or_else(|| format!("dnsperf printed no {label:?}: {report}"))?.parse()?)
    };
    let (rate, good, lost) =
        (number("Queries per second:")?, number("NOERROR")?, number("Queries lost:")?);
    println!("DNS {kind}: {rate:.0} answers/s, {:.0} per core, {lost} lost", good / used);
    Ok(())
}

/// Asks for `web` until it has an address, or until it has none.
async fn until_served(socket: &UdpSocket, wanted: bool) -> Fallible<()> {
    let mut response = [0; 512];
    for _ in 0..5_000 {
        socket
            .send(b"\0\0\0\0\0\x01\0\0\0\0\0\0\x03web\x07service\x06consul\0\0\x01\0\x01")
            .await?;
        timeout(Duration::from_secs(10), socket.recv(&mut response)).await??;
        if (response[7] > 0) == wanted {
            return Ok(());
        }
        sleep(Duration::from_millis(2)).await;
    }
    Err("DNS did not change".into())
}

/// Closes the port of a service with a default check, at different moments between two probes.
async fn kills(dns: u16, client: &Client) -> Fallible<()> {
    let socket = UdpSocket::bind("127.0.0.1:0").await?;
    socket.connect(("127.0.0.1", dns)).await?;
    let mut times = Vec::new();
    for kill in 0..KILLS {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let target = format!("tcp://{}", listener.local_addr()?);
        let checks = vec![HealthCheckDefinition { target, ..Default::default() }];
        client
            .service_register(DiscoveryRegisterRequest { checks, ..instance("web", String::new()) })
            .await?;
        until_served(&socket, true).await?;
        sleep(Duration::from_millis(kill * 500 / KILLS)).await;
        drop(listener);
        let killed = Instant::now();
        until_served(&socket, false).await?;
        times.push(killed.elapsed());
    }
    times.sort();
    println!(
        "a killed service is out of DNS: median {:.0?}, longest {:.0?}",
        times[times.len() / 2],
        times[times.len() - 1]
    );
    Ok(())
}

async fn waiters(member: &Members, client: &Client) -> Fallible<()> {
    let mut watches = Vec::new();
    for count in [0, WAITERS] {
        let mut connection = client.clone();
        for number in 0..count {
            if number % 100 == 0 {
                connection = client.only(&member.endpoint(0))?;
            }
            let service = format!("s{}", number % SERVICES);
            let mut watch =
                connection.service_watch(DiscoveryResolveRequest { service, ..Default::default() });
            watch.next().await?;
            watches.push(watch);
        }
        let before = member.processor_time()?.as_secs_f64();
        for weight in 1..=CHANGES {
            client
                .service_register(DiscoveryRegisterRequest {
                    weight,
                    ..instance("other", String::new())
                })
                .await?;
        }
        let each = (member.processor_time()?.as_secs_f64() - before) * 1e6 / f64::from(CHANGES);
        println!(
            "a change of another service with {count} waiting clients: {each:.0} µs of processor time"
        );
    }
    Ok(())
}
