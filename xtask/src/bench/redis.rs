//! `xtask bench redis`: compares a single Quorate member with Debian's redis-server, with the load of redis-benchmark.
//!
//! Both sync each write before they answer (`appendfsync always`), have their data on one file system, and are measured
//! alternately. So the ratios compare the systems, and the rates depend on the machine. The last line loads a million
//! keys into each, and compares the memory that this takes.

use super::cluster::free_ports;
use super::cpu;
use super::failure::{Failure, Result, io_failure};
use super::members::{data_directory, median};
use super::server::{Server, member_flags};
use clap::Args;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// Options of `xtask bench redis`.
#[derive(Args)]
pub struct RedisArguments {
    /// The quorate to measure [default: target/release/quorate].
    #[arg(
        long,
        env = "QUORATE_BIN",
        default_value = "target/release/quorate",
        hide_default_value = true
    )]
    quorate_bin: PathBuf,
    /// Rounds per line; the report shows the medians.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// Requests per round; five times as many in pipelines.
    #[arg(long, default_value_t = 50_000)]
    requests: u32,
    /// Keys for the comparison of memory; 0 leaves it out.
    #[arg(long, default_value_t = 1_000_000)]
    keys: u32,
}

impl Server {
    /// This server, once it takes a `SET`.
    fn ready(self) -> Result<Server> {
        self.until("SET", |mut stream| {
            stream.write_all(b"SET ready 1\r\n")?;
            let mut reply = String::new();
            BufReader::new(stream).read_line(&mut reply)?;
            Ok(reply.starts_with("+OK"))
        })?;
        Ok(self)
    }

    /// The requests per second of `SET` and of `GET`.
    fn measure(&self, requests: u32, pipeline: u32) -> Result<[f64; 2]> {
        let arguments = format!(
            "-p {} -t set,get -c 50 -r 100000 -d 64 -n {requests} -P {pipeline} --csv",
            self.port
        );
        let output = Command::new("redis-benchmark").args(arguments.split(' ')).output();
        let output = output.map_err(io_failure("run redis-benchmark, of Debian's redis-tools"))?;
        let text = String::from_utf8_lossy(&output.stdout);
        let rate = |name: &str| {
            let line = text.lines().find(|line| line.contains(name));
            let rate = line.and_then(|line| line.split(',').nth(1)?.trim_matches('"').parse().ok());
            rate.ok_or_else(|| {
                Failure::Wrong(format!("redis-benchmark measured no {name}: {text}"))
            })
        };
        Ok([rate("\"SET\"")?, rate("\"GET\"")?])
    }

    /// Writes keys of 16 and values of 64 bytes. Returns the memory that each of them takes.
    fn load(&self, keys: u32) -> Result<f64> {
        const AT_ONCE: u32 = 1_000;
        let before = cpu::memory_of(self.child.id())?.rss;
        let mut stream = self.connect().map_err(io_failure("connect"))?;
        let mut replies = BufReader::new(stream.try_clone().map_err(io_failure("share a socket"))?);
        let value = "v".repeat(64);
        for first in (0..keys).step_by(AT_ONCE as usize) {
            let some = first..(first + AT_ONCE).min(keys);
            let lines = some.clone().map(|key| format!("SET key:{key:012} {value}\r\n"));
            let lines: String = lines.collect();
            stream.write_all(lines.as_bytes()).map_err(io_failure("write keys"))?;
            for _ in some {
                let mut reply = String::new();
                replies.read_line(&mut reply).map_err(io_failure("read a reply"))?;
                if !reply.starts_with("+OK") {
                    return Err(Failure::Wrong(format!("{}: {reply}", self.name)));
                }
            }
        }
        // Background work ends, and memory is given back.
        std::thread::sleep(Duration::from_secs(5));
        let after = cpu::memory_of(self.child.id())?.rss;
        Ok(after.saturating_sub(before) as f64 / f64::from(keys))
    }
}

fn redis(directory: &Path, port: u16) -> Result<Server> {
    let flags = format!("--port {port} --bind 127.0.0.1 --appendonly yes --appendfsync always");
    let mut command = Command::new("redis-server");
    command.args(flags.split(' ')).args(["--save", "", "--dir"]).arg(directory);
    Server::start("redis", port, &mut command, directory)?.ready()
}

/// The command for a cluster of one member, with its ports for clients and peers.
pub fn lone_member(binary: &Path, directory: &Path, ports: [u16; 2]) -> Command {
    let mut command = Command::new(binary);
    command.args(member_flags(0, ports[0], &ports[1..], &directory.join("quorate")));
    command
}

fn quorate(binary: &Path, directory: &Path, ports: &[u16]) -> Result<Server> {
    let mut command = lone_member(binary, directory, [ports[1], ports[2]]);
    command.arg(format!("--listen-redis-urls=redis://127.0.0.1:{}", ports[0]));
    Server::start("quorate", ports[0], &mut command, directory)?.ready()
}

/// Starts redis and Quorate without data, in a directory that must outlive them.
fn start(arguments: &RedisArguments) -> Result<(tempfile::TempDir, Server, Server)> {
    let directory = data_directory()?;
    let ports = free_ports(4)?;
    let redis = redis(directory.path(), ports[3])?;
    let quorate = quorate(&arguments.quorate_bin, directory.path(), &ports)?;
    Ok((directory, redis, quorate))
}

/// Runs the benchmark, and prints a table.
pub fn run(arguments: &RedisArguments) -> Result<()> {
    let (_directory, redis, quorate) = start(arguments)?;
    println!("{:<28} {:>10} {:>10} {:>6}", "", "redis", "quorate", "ratio");
    for (pipeline, requests) in [(1, arguments.requests), (16, 5 * arguments.requests)] {
        let mut rates = [[Vec::new(), Vec::new()], [Vec::new(), Vec::new()]];
        for _ in 0..arguments.rounds {
            for (server, rates) in [&redis, &quorate].into_iter().zip(&mut rates) {
                let measured = server.measure(requests, pipeline)?;
                rates.iter_mut().zip(measured).for_each(|(rates, rate)| rates.push(rate));
            }
        }
        let [theirs, ours] = &mut rates;
        for (name, (theirs, ours)) in ["SET", "GET"].iter().zip(theirs.iter_mut().zip(ours)) {
            let (theirs, ours) = (median(theirs), median(ours));
            let line = format!("{name}/s, pipelines of {pipeline}");
            println!("{line:<28} {theirs:>10.0} {ours:>10.0} {:>6.2}", ours / theirs);
        }
    }
    if arguments.keys > 0 {
        // New servers, because the caches that the rounds have filled would hide the memory of the keys.
        let (_directory, redis, quorate) = start(arguments)?;
        let (theirs, ours) = (redis.load(arguments.keys)?, quorate.load(arguments.keys)?);
        println!("{:<28} {theirs:>10.0} {ours:>10.0} {:>6.2}", "bytes per key", ours / theirs);
    }
    Ok(())
}
