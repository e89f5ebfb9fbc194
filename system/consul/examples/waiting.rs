//! Measures what clients in blocking queries cost a member while another service changes. Linux only.
//!
//! ```text
//! ulimit -n 20000
//! cargo run --release -p quorate-consul --example waiting -- target/release/quorate [CLIENTS] [CHANGES]
//! ```
//!
//! The program starts one member. In each round it changes one service, first without waiting clients and then with clients
//! that wait for 100 other services. It prints the member's processor time for both. At the end of a round it changes the
//! other services, and checks that every client gets its answer only then.

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const QUIET_SERVICES: usize = 100;
const ROUNDS: usize = 3;
const IDLE: Duration = Duration::from_secs(3);

/// A member, which ends with this value.
struct Member {
    child: Child,
    directory: std::path::PathBuf,
    consul: u16,
    client: u16,
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = (self.child.kill(), self.child.wait(), std::fs::remove_dir_all(&self.directory));
    }
}

fn send(stream: &mut TcpStream, method: &str, path: &str, body: &str) {
    let head =
        format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}", body.len());
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).expect("the member reads");
}

/// Reads a successful response. Returns its index and its body.
fn receive(stream: &TcpStream) -> (u64, String) {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().map(|line| line.expect("a response"));
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let number =
        |name| head.iter().find_map(|line| line.strip_prefix(name)?.parse().ok()).unwrap_or(0);
    let mut body = String::new();
    reader.take(number("content-length: ")).read_to_string(&mut body).expect("a body");
    assert!(head[0].contains("200"), "{head:?}: {body}");
    (number("x-consul-index: "), body)
}

fn connect(port: u16) -> TcpStream {
    TcpStream::connect(("127.0.0.1", port)).expect("a connection: is `ulimit -n` high enough?")
}

fn until(what: &str, holds: impl Fn() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < Duration::from_secs(120), "waited in vain until {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

impl Member {
    fn start(program: &str) -> Member {
        let sockets = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").expect("a free port"));
        let [consul, client, peer] = sockets.map(|it| it.local_addr().expect("an address").port());
        let directory =
            std::env::temp_dir().join(format!("quorate-waiting-{}", std::process::id()));
        let mut command = Command::new(program);
        command.args(["serve", "--name=n1", "--log-level=error", "--data-dir"]).arg(&directory);
        for (flag, port) in [
            ("listen-consul-urls=", consul),
            ("listen-client-urls=", client),
            ("advertise-client-urls=", client),
            ("listen-peer-urls=", peer),
            ("initial-advertise-peer-urls=", peer),
            ("initial-cluster=n1=", peer),
        ] {
            command.arg(format!("--{flag}http://127.0.0.1:{port}"));
        }
        let child = command.stdout(Stdio::null()).spawn().expect("the member starts");
        let member = Member { child, directory, consul, client };
        until("the member serves", || {
            let Ok(mut stream) = TcpStream::connect(("127.0.0.1", consul)) else { return false };
            send(&mut stream, "GET", "/v1/catalog/nodes", "");
            BufReader::new(stream)
                .lines()
                .next()
                .is_some_and(|it| it.is_ok_and(|it| it.contains("200")))
        });
        member
    }

    /// The processor time in milliseconds. Linux counts it in steps of 10.
    fn time(&self) -> f64 {
        let stat =
            std::fs::read_to_string(format!("/proc/{}/stat", self.child.id())).expect("Linux");
        let (_, fields) = stat.rsplit_once(") ").expect("the name of the program");
        let user_and_system = fields.split(' ').skip(11).take(2);
        user_and_system.map(|ticks| 10.0 * ticks.parse::<f64>().expect("a number")).sum()
    }

    fn metric(&self, name: &str) -> usize {
        let mut stream = connect(self.client);
        send(&mut stream, "GET", "/metrics", "");
        let (_, page) = receive(&stream);
        page.lines()
            .find_map(|line| line.strip_prefix(name)?.trim().parse().ok())
            .expect("the metric")
    }

    /// Registers each service with a port. Returns the member's processor time for that.
    fn register(&self, services: impl Iterator<Item = (String, usize)>) -> f64 {
        let (mut stream, before) = (connect(self.consul), self.time());
        for (name, port) in services {
            let body = format!(r#"{{"Name": "{name}", "Port": {}}}"#, port % 65536);
            send(&mut stream, "PUT", "/v1/agent/service/register", &body);
            receive(&stream);
        }
        self.time() - before
    }

    /// The processor time for one change in microseconds, and for an idle second in milliseconds.
    fn measure(&self, changes: usize) -> (f64, f64) {
        let busy = self.register((0..changes).map(|port| ("busy".to_owned(), port)));
        let before = self.time();
        std::thread::sleep(IDLE);
        (1000.0 * busy / changes as f64, (self.time() - before) / IDLE.as_secs_f64())
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number =
        |i: usize, default| arguments.get(i).map_or(default, |it| it.parse().expect("a number"));
    let (clients, changes) = (number(1, 10_000), number(2, 5_000));
    let member =
        Member::start(arguments.first().expect("usage: waiting QUORATE [CLIENTS] [CHANGES]"));
    let quiet = |port| (0..QUIET_SERVICES).map(move |i| (format!("quiet-{i}"), port));
    member.register(quiet(0));
    println!(
        "clients  µs per change  idle ms per second  clients woken  ms until all have an answer"
    );
    for round in 1..=ROUNDS {
        let (change, idle) = member.measure(changes);
        println!("{:7}  {change:13.0}  {idle:18.0}", 0);
        let waits = member.metric("quorate_consul_waits_total");
        let open = |i: usize| {
            let (mut stream, name) = (connect(member.consul), i % QUIET_SERVICES);
            let path = format!("/v1/health/service/quiet-{name}?passing&wait=10m");
            send(&mut stream, "GET", &path, "");
            let (index, _) = receive(&stream);
            send(&mut stream, "GET", &format!("{path}&index={index}"), "");
            stream
        };
        let streams: Vec<TcpStream> = (0..clients).map(open).collect();
        until("all clients wait", || {
            member.metric("quorate_consul_waits_total") >= waits + clients
        });
        let wakes = member.metric("quorate_consul_wakes_total");
        let (change, idle) = member.measure(changes);
        let woken = member.metric("quorate_consul_wakes_total") - wakes;
        for stream in &streams {
            stream.set_nonblocking(true).expect("a socket");
            let peeked = stream.peek(&mut [0]).map_err(|error| error.kind());
            assert_eq!(
                peeked,
                Err(ErrorKind::WouldBlock),
                "a client got an answer without a change"
            );
            stream.set_nonblocking(false).expect("a socket");
        }
        let begun = Instant::now();
        member.register(quiet(round));
        streams
            .iter()
            .for_each(|it| assert!(receive(it).1.contains(&format!("\"Port\":{round},"))));
        let answered = begun.elapsed().as_millis();
        println!("{clients:7}  {change:13.0}  {idle:18.0}  {woken:13}  {answered:27}");
    }
}
