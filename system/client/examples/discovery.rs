//! Measures service discovery on one member that this program starts: DNS answers per second and core, the time until a killed
//! service is out of DNS, and what 10,000 waiting clients cost while other services change.
//!
//! ```text
//! cargo run --release -p quorate-client --example discovery -- target/release/quorate [SECONDS]
//! ```
//!
//! It needs Linux and `dnsperf`. The member has one thread for DNS. "Per core" divides by the processor time of the whole member.

use quorate_client::Client;
use quorate_client::native::{
    DiscoveryListRequest, DiscoveryRegisterRequest, DiscoveryResolveRequest, HealthCheckDefinition,
};
use std::error::Error;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tokio::net::UdpSocket;
use tokio::time::{sleep, timeout};

type Fallible<T> = Result<T, Box<dyn Error>>;

const SERVICES: usize = 100;
const INSTANCES: usize = 3;
const KILLS: u64 = 20;
const WAITERS: usize = 10_000;
const CHANGES: u32 = 2_000;

/// The member, which is stopped and deleted when this is dropped.
struct Member {
    process: Child,
    directory: PathBuf,
    endpoint: String,
    dns: u16,
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
        let _ = std::fs::remove_dir_all(&self.directory);
    }
}

impl Member {
    fn start(binary: &Path) -> Fallible<Member> {
        let bind = || TcpListener::bind("127.0.0.1:0");
        let listeners = [bind()?, bind()?, bind()?];
        let [client, peer, dns] = listeners.map(|it| it.local_addr().map_or(0, |it| it.port()));
        let (endpoint, peer) =
            (format!("http://127.0.0.1:{client}"), format!("http://127.0.0.1:{peer}"));
        let directory =
            std::env::temp_dir().join(format!("quorate-discovery-{}", std::process::id()));
        std::fs::create_dir(&directory)?;
        let mut command = Command::new(binary);
        command.args(["serve", "--name=n1", "--client-threads=1", "--log-level=error"]);
        command.args(["--listen-client-urls", &endpoint, "--advertise-client-urls", &endpoint]);
        command.args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer]);
        command.args([
            format!("--initial-cluster=n1={peer}"),
            format!("--listen-dns=127.0.0.1:{dns}"),
        ]);
        let process = command.arg("--data-dir").arg(directory.join("data")).spawn()?;
        Ok(Member { process, directory, endpoint, dns })
    }

    /// The processor time of the member so far, in seconds.
    fn processor_seconds(&self) -> Fallible<f64> {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.process.id()))?;
        let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
        Ok(fields.skip(11).take(2).map(str::parse::<f64>).sum::<Result<f64, _>>()? / 100.0)
    }
}

fn instance(service: &str, address: String) -> DiscoveryRegisterRequest {
    DiscoveryRegisterRequest { service: service.into(), address, port: 80, ..Default::default() }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Fallible<()> {
    let binary = std::env::args().nth(1).ok_or("usage: discovery PATH-OF-QUORATE [SECONDS]")?;
    let seconds = std::env::args().nth(2).map_or(Ok(10), |text| text.parse::<u32>())?;
    let member = Member::start(binary.as_ref())?;
    let client = Client::with_endpoints([&member.endpoint])?;
    let started = async {
        while client.service_list(DiscoveryListRequest::default()).await.is_err() {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(Duration::from_secs(60), started).await?;
    for number in 0..SERVICES * INSTANCES {
        let (service, copy) = (number / INSTANCES, number % INSTANCES);
        client
            .service_register(instance(&format!("s{service}"), format!("10.0.{service}.{copy}")))
            .await?;
    }
    for kind in ["A", "SRV"] {
        dnsperf(&member, kind, seconds)?;
    }
    kills(&member, &client).await?;
    waiters(&member, &client).await
}

fn dnsperf(member: &Member, kind: &str, seconds: u32) -> Fallible<()> {
    let file = member.directory.join("questions");
    let questions = (0..SERVICES).map(|service| format!("s{service}.service.consul {kind}\n"));
    std::fs::write(&file, questions.collect::<String>())?;
    let before = member.processor_seconds()?;
    let mut command = Command::new("dnsperf");
    command.args([
        "-s",
        "127.0.0.1",
        "-p",
        &member.dns.to_string(),
        "-l",
        &seconds.to_string(),
        "-d",
    ]);
    let output = command.arg(file).stderr(Stdio::inherit()).output();
    let report =
        String::from_utf8(output.map_err(|error| format!("cannot run dnsperf: {error}"))?.stdout)?;
    let used = member.processor_seconds()? - before;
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
async fn kills(member: &Member, client: &Client) -> Fallible<()> {
    let socket = UdpSocket::bind("127.0.0.1:0").await?;
    socket.connect(("127.0.0.1", member.dns)).await?;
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

async fn waiters(member: &Member, client: &Client) -> Fallible<()> {
    let mut watches = Vec::new();
    for count in [0, WAITERS] {
        let mut connection = client.clone();
        for number in 0..count {
            if number % 100 == 0 {
                connection = client.only(&member.endpoint)?;
            }
            let service = format!("s{}", number % SERVICES);
            let mut watch =
                connection.service_watch(DiscoveryResolveRequest { service, ..Default::default() });
            watch.next().await?;
            watches.push(watch);
        }
        let before = member.processor_seconds()?;
        for weight in 1..=CHANGES {
            client
                .service_register(DiscoveryRegisterRequest {
                    weight,
                    ..instance("other", String::new())
                })
                .await?;
        }
        let each = (member.processor_seconds()? - before) * 1e6 / f64::from(CHANGES);
        println!(
            "a change of another service with {count} waiting clients: {each:.0} µs of processor time"
        );
    }
    Ok(())
}
