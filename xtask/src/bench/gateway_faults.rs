//! The lines of `xtask bench gateway` with instances that are slow or are killed.

use super::cluster::free_ports;
use super::failure::{Result, io_failure};
use std::collections::BTreeSet;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

const CLIENTS: usize = 16;

/// Reads a message. Returns its first line, which is empty at the end of the connection.
fn read(from: &mut BufReader<TcpStream>) -> io::Result<String> {
    let (mut first, mut line, mut length) = (String::new(), String::new(), 0);
    from.read_line(&mut first)?;
    while from.read_line(&mut line)? > 2 {
        let value = line.strip_prefix("content-length: ");
        length = value.and_then(|it| it.trim().parse().ok()).unwrap_or(length);
        line.clear();
    }
    io::copy(&mut from.take(length), &mut io::sink()).map(|_| first)
}

/// Serves until it is killed. It prints the first line of each POST before it answers.
pub fn instance(port: u16, millis: u64) -> io::Result<()> {
    for stream in TcpListener::bind(("127.0.0.1", port))?.incoming() {
        let mut stream = BufReader::new(stream?);
        thread::spawn(move || {
            while let Some(line) = read(&mut stream).ok().filter(|line| line.ends_with('\n')) {
                if line.starts_with("POST") {
                    io::stdout().write_all(line.as_bytes())?;
                }
                thread::sleep(Duration::from_millis(millis));
                stream.get_mut().write_all(b"HTTP/1.1 204 No Content\r\n\r\n")?;
            }
            io::Result::Ok(())
        });
    }
    Ok(())
}

struct Instance(Child);

impl Instance {
    fn start(port: u16, millis: u64, log: &Path) -> io::Result<Instance> {
        let log = std::fs::File::options().create(true).append(true).open(log)?;
        let words = ["bench".into(), "instance".into(), port.to_string(), millis.to_string()];
        Command::new(std::env::current_exe()?).args(words).stdout(log).spawn().map(Instance)
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Sends requests, of which every second one is a POST. Returns for each its number, its success and its latency.
fn load(
    port: u16,
    route: &str,
    (sent, count): (&AtomicU64, u64),
) -> io::Result<Vec<(u64, bool, Duration)>> {
    let client = || {
        let (mut stream, mut results) =
            (BufReader::new(TcpStream::connect(("127.0.0.1", port))?), Vec::new());
        for number in
            std::iter::repeat_with(|| sent.fetch_add(1, Relaxed)).take_while(|it| *it < count)
        {
            let (method, begun) = (["GET", "POST"][number as usize % 2], Instant::now());
            let request = format!("{method} /{route}/{number} HTTP/1.1\r\nHost: shop\r\n\r\n");
            stream.get_mut().write_all(request.as_bytes())?;
            results.push((number, read(&mut stream)?.contains(" 204 "), begun.elapsed()));
        }
        Ok(results)
    };
    thread::scope(|scope| {
        let clients = [(); CLIENTS].map(|()| scope.spawn(client));
        let results = clients.into_iter().map(|it| it.join().expect("no client panics"));
        results.collect::<io::Result<Vec<_>>>().map(|all| all.concat())
    })
}

/// Measures the gateway at a port. `add` adds a route, and returns when it is in use.
pub fn run(
    port: u16,
    requests: u64,
    directory: &Path,
    add: &dyn Fn(&str, String) -> Result<()>,
) -> Result<()> {
    let (ports, log) = (free_ports(5)?, directory.join("posts"));
    let to = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect::<Vec<_>>().join(",");
    let start = |at: usize, millis| {
        Instance::start(ports[at], millis, &log).map_err(io_failure("start an instance"))
    };
    let instances =
        (0..5).map(|at| start(at, if at == 0 { 50 } else { 5 })).collect::<Result<Vec<_>>>()?;
    for policy in ["round-robin", "latency"] {
        add(policy, format!("--to {to} --balance {policy}"))?;
        let results = load(port, policy, (&AtomicU64::new(0), 10_000))
            .map_err(io_failure("send requests"))?;
        let mut times: Vec<_> = results.into_iter().map(|(_, _, time)| time).collect();
        times.sort();
        println!(
            "instances of 5, 5, 5, 5 and 50 ms; p99 of {policy}: {:.1?}",
            times[times.len() * 99 / 100]
        );
    }
    drop(instances);
    let mut instances = (0..5).map(|at| start(at, 0).map(Some)).collect::<Result<Vec<_>>>()?;
    add("killed", format!("--to {to}"))?;
    let (sent, mut kills) = (AtomicU64::new(0), 0);
    let results = thread::scope(|scope| {
        let clients = scope.spawn(|| load(port, "killed", (&sent, requests)));
        while !clients.is_finished() {
            instances[kills % 5] = None;
            thread::sleep(Duration::from_millis(250));
            instances[kills % 5] = Some(start(kills % 5, 0)?);
            kills += 1;
        }
        clients.join().expect("no client panics").map_err(io_failure("send requests"))
    })?;
    let posts =
        std::fs::read_to_string(&log).map_err(io_failure("read the requests of the instances"))?;
    let twice = posts.lines().count() - BTreeSet::from_iter(posts.lines()).len();
    let failed = [0, 1].map(|kind| results.iter().filter(|it| it.0 % 2 == kind && !it.1).count());
    println!(
        "{requests} requests and {kills} kills: {} GET and {} POST failed, {twice} POST ran twice",
        failed[0], failed[1]
    );
    Ok(())
}
