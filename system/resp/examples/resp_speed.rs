//! Prints how long it takes to read pipelined requests, beside copying their bytes.
//!
//! `cargo run --profile dist -p quorate-resp --example resp_speed`

use std::hint::black_box;
use std::time::Instant;

use bytes::BytesMut;
use quorate_resp::{Command, Parser, Protocol, ProtocolError, Reply};

/// A server reads this many bytes at once.
const BUFFER: usize = 64 * 1024;
const ROUNDS: u32 = 2000;

fn main() -> Result<(), ProtocolError> {
    let requests = [
        "PING",
        "GET user:1000",
        "SET user:1000 0123456789abcdef",
        "SET user:1000 0123456789abcdef EX 60 NX",
        "INCR counter",
        "DEL user:1000",
        "MGET a b c d e f g h",
    ];
    println!("{:>10} {:>10} {:>10}  request", "copy", "parse", "answer");
    for request in requests {
        let stream = stream_of(request);
        let copy = measure(&stream, |input| {
            black_box(input);
            Ok(())
        })?;
        let parse = measure(&stream, |input| read_all(input, |_| ()))?;
        let mut output = BytesMut::with_capacity(2 * BUFFER);
        let answer = measure(&stream, |input| {
            output.clear();
            read_all(input, |command| answer(&command, &mut output))
        })?;
        println!("{copy:>7.1} ns {parse:>7.1} ns {answer:>7.1} ns  {request}");
    }
    Ok(())
}

/// A full buffer of one request, and how often it has it.
fn stream_of(request: &str) -> (BytesMut, u32) {
    let words: Vec<&str> = request.split(' ').collect();
    let (mut stream, mut count) = (BytesMut::new(), 0);
    while stream.len() < BUFFER {
        let mut reply = Reply::new(&mut stream, Protocol::Resp2);
        reply.array(words.len());
        words.iter().for_each(|word| reply.bulk(word));
        count += 1;
    }
    (stream, count)
}

/// The nanoseconds for each request, with those for copying the bytes from a socket's buffer.
fn measure(
    (stream, count): &(BytesMut, u32),
    mut work: impl FnMut(BytesMut) -> Result<(), ProtocolError>,
) -> Result<f64, ProtocolError> {
    let start = Instant::now();
    for _ in 0..ROUNDS {
        work(BytesMut::from(&stream[..]))?;
    }
    Ok(start.elapsed().as_secs_f64() * 1e9 / f64::from(ROUNDS) / f64::from(*count))
}

fn read_all(mut input: BytesMut, mut run: impl FnMut(Command)) -> Result<(), ProtocolError> {
    let (mut parser, mut arguments) = (Parser::new(), Vec::new());
    while parser.read(&mut input, &mut arguments)? {
        run(black_box(Command::parse(&arguments)).expect("a valid request"));
    }
    Ok(())
}

fn answer(command: &Command, output: &mut BytesMut) {
    let mut reply = Reply::new(output, Protocol::Resp2);
    match command {
        Command::Get(key) => reply.bulk(key),
        Command::IncrBy(_, by) => reply.integer(*by),
        _ => reply.ok(),
    }
}
