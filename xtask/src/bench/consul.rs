//! `xtask bench consul`: what clients in blocking queries cost a member while another service changes.
//!
//! Each round changes one service, first without waiting clients and then with clients that wait for 100 other
//! services. At its end it changes the other services, and checks that every client gets its answer only then.

use super::cluster::free_ports;
use super::failure::{Result, io_failure, wrong};
use super::members::{Effort, Members};
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::time::Instant;

const CLIENTS: usize = 10_000;
const CHANGES: usize = 5_000;
const QUIET_SERVICES: usize = 100;

fn send(stream: &mut TcpStream, method: &str, path: &str, body: &str) -> io::Result<()> {
    let head =
        format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}", body.len());
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes())
}

/// Reads a successful response. Returns its index and its body.
fn receive(stream: &TcpStream) -> io::Result<(u64, String)> {
    let mut reader = BufReader::new(stream);
    let lines =
        reader.by_ref().lines().take_while(|line| !line.as_ref().is_ok_and(String::is_empty));
    let head = lines.collect::<io::Result<Vec<_>>>()?;
    let number =
        |name| head.iter().find_map(|line| line.strip_prefix(name)?.parse().ok()).unwrap_or(0);
    let mut body = String::new();
    reader.take(number("content-length: ")).read_to_string(&mut body)?;
    match head.first().is_some_and(|status| status.contains("200")) {
        true => Ok((number("x-consul-index: "), body)),
        false => Err(io::Error::other(format!("{head:?}: {body}"))),
    }
}

/// Registers each service with a port.
fn register(port: u16, services: impl Iterator<Item = (String, usize)>) -> Result<()> {
    let register = || {
        let mut stream = TcpStream::connect(("127.0.0.1", port))?;
        for (name, port) in services {
            let body = format!(r#"{{"Name": "{name}", "Port": {port}}}"#);
            send(&mut stream, "PUT", "/v1/agent/service/register", &body)?;
            receive(&stream)?;
        }
        Ok(())
    };
    register().map_err(io_failure("register a service"))
}

/// Begins a blocking query for a quiet service.
fn begin_query(port: u16, number: usize) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    let path = format!("/v1/health/service/quiet-{}?passing&wait=10m", number % QUIET_SERVICES);
    send(&mut stream, "GET", &path, "")?;
    let (index, _) = receive(&stream)?;
    send(&mut stream, "GET", &format!("{path}&index={index}"), "").map(|()| stream)
}

fn has_answer(stream: &TcpStream) -> bool {
    let peeked = stream.set_nonblocking(true).and_then(|()| stream.peek(&mut [0]));
    stream.set_nonblocking(false).is_err()
        || peeked.map_err(|it| it.kind()) != Err(ErrorKind::WouldBlock)
}

/// Runs the benchmark, and prints a table.
pub fn run(effort: &Effort) -> Result<()> {
    let port = free_ports(1)?[0];
    let flags = [format!("--listen-consul-urls=http://127.0.0.1:{port}")];
    let member = Members::start(&effort.quorate_bin, 1, &flags, None)?;
    let quiet = |port| (0..QUIET_SERVICES).map(move |number| (format!("quiet-{number}"), port));
    let cost_of_a_change = || -> Result<f64> {
        let before = member.processor_time()?;
        register(port, (0..CHANGES).map(|port| ("busy".to_owned(), port)))?;
        Ok((member.processor_time()? - before).as_secs_f64() * 1e6 / CHANGES as f64)
    };
    register(port, quiet(0))?;
    println!("µs for a change  with {CLIENTS} clients  clients woken  ms until all have an answer");
    for round in 1..=effort.rounds as usize {
        let (alone, waits) = (cost_of_a_change()?, member.metric("quorate_consul_waits_total")?);
        let streams =
            (0..CLIENTS).map(|number| begin_query(port, number)).collect::<io::Result<Vec<_>>>();
        let streams =
            streams.map_err(io_failure("open all queries (`ulimit -n 20000` allows them)"))?;
        let all_wait = || {
            member.metric("quorate_consul_waits_total").is_ok_and(|it| it >= waits + CLIENTS as f64)
        };
        member.servers[0].until("all queries", |_| Ok(all_wait()))?;
        let wakes = member.metric("quorate_consul_wakes_total")?;
        let (beside, woken) =
            (cost_of_a_change()?, member.metric("quorate_consul_wakes_total")? - wakes);
        if streams.iter().any(has_answer) {
            return Err(wrong("a client got an answer without a change"));
        }
        let (begun, changed) = (Instant::now(), format!("\"Port\":{round},"));
        register(port, quiet(round))?;
        if !streams.iter().all(|stream| receive(stream).is_ok_and(|it| it.1.contains(&changed))) {
            return Err(wrong("a client did not get the change"));
        }
        let answered = begun.elapsed();
        println!("{alone:15.0}  {beside:18.0}  {woken:13}  {:27}", answered.as_millis());
    }
    Ok(())
}
