//! Random operations, on a value and on a real Redis: both give the same answers and have the same contents.
//!
//! The test starts Debian's `redis-server` 7.0 on a socket of its own.

use crate::random;
use crate::replica::{NOW, Replica};
use quorate_base::Dice;
use quorate_eventual::{Answer, Bytes, ExpireIf, Expiry, Kind, OnlyIf, Operation, Refusal, Value};
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, Stdio};
use std::slice;
use std::time::Duration;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Reply {
    Status(String),
    Error(String),
    Number(i64),
    Text(Option<Bytes>),
    List(Vec<Reply>),
}

/// A server that stops when it is dropped.
struct Server {
    process: Child,
    connection: BufReader<UnixStream>,
    /// Has the socket.
    _directory: tempfile::TempDir,
}

impl Server {
    fn start() -> Server {
        let directory = tempfile::tempdir().expect("a directory");
        let socket = directory.path().join("redis");
        let process = Command::new("redis-server")
            .args(["--port", "0", "--save", "", "--appendonly", "no", "--loglevel", "notice"])
            .arg("--unixsocket")
            .arg(&socket)
            .arg("--dir")
            .arg(directory.path())
            .stdout(Stdio::piped())
            .spawn();
        let mut process = process.expect("redis-server is installed");
        let mut lines = BufReader::new(process.stdout.take().expect("a pipe")).lines();
        let is_ready = lines.any(|line| line.expect("a line").contains("ready to accept"));
        assert!(is_ready, "redis-server has ended: {:?}", process.wait());
        let connection = BufReader::new(UnixStream::connect(&socket).expect("a connection"));
        Server { process, connection, _directory: directory }
    }

    fn call(&mut self, command: &[Bytes]) -> Reply {
        let mut bytes = format!("*{}\r\n", command.len()).into_bytes();
        for argument in command {
            write!(bytes, "${}\r\n", argument.len()).expect("memory");
            bytes.extend_from_slice(argument);
            bytes.extend_from_slice(b"\r\n");
        }
        self.connection.get_mut().write_all(&bytes).expect("an open connection");
        self.reply()
    }

    fn reply(&mut self) -> Reply {
        let mut line = String::new();
        self.connection.read_line(&mut line).expect("a line");
        let (kind, rest) = line.trim_end().split_at(1);
        let number = || rest.parse::<i64>().expect("a number");
        match kind {
            "+" => Reply::Status(rest.to_owned()),
            "-" => Reply::Error(rest.to_owned()),
            ":" => Reply::Number(number()),
            "$" if number() < 0 => Reply::Text(None),
            "$" => {
                let mut text = vec![0; number() as usize + 2];
                self.connection.read_exact(&mut text).expect("a text");
                text.truncate(text.len() - 2);
                Reply::Text(Some(text.into()))
            }
            "*" => Reply::List((0..number()).map(|_| self.reply()).collect()),
            other => panic!("{other} begins no reply"),
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The test has failed already if this does.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn words(text: &str) -> Vec<Bytes> {
    text.split_whitespace().map(|word| Bytes::copy_from_slice(word.as_bytes())).collect()
}

fn millis(at: Duration) -> String {
    at.as_millis().to_string()
}

/// The command of Redis for an operation. The members to pop are those that were popped here.
fn command(key: &str, operation: &Operation, answer: &Answer) -> Vec<Bytes> {
    let with = |text: String, rest: &[Bytes]| [&words(&text)[..], rest].concat();
    match operation {
        Operation::SetFlag(_) | Operation::Ruled { .. } => {
            unreachable!("Redis has no such command")
        }
        Operation::Put { text, expiry, only_if, returns_old } => {
            let expiry = match expiry {
                Expiry::Never => String::new(),
                Expiry::Keep => "KEEPTTL".into(),
                Expiry::At(at) => format!("PXAT {}", millis(*at)),
            };
            let only_if = match only_if {
                OnlyIf::Always => "",
                OnlyIf::Absent => "NX",
                OnlyIf::Present => "XX",
            };
            let get = if *returns_old { "GET" } else { "" };
            let options = words(&format!("{expiry} {only_if} {get}"));
            [&words(&format!("SET {key}"))[..], slice::from_ref(text), &options].concat()
        }
        Operation::Delete => words(&format!("DEL {key}")),
        Operation::Take => words(&format!("GETDEL {key}")),
        Operation::Append(text) => with(format!("APPEND {key}"), slice::from_ref(text)),
        Operation::PutRange { offset, text } => {
            with(format!("SETRANGE {key} {offset}"), slice::from_ref(text))
        }
        Operation::Add(number) => words(&format!("INCRBY {key} {number}")),
        Operation::AddDecimal(number) => {
            with(format!("INCRBYFLOAT {key}"), slice::from_ref(number))
        }
        Operation::Expire { at, only_if } => {
            let only_if = match only_if {
                ExpireIf::Always => "",
                ExpireIf::Never => "NX",
                ExpireIf::Expires => "XX",
                ExpireIf::Later => "GT",
                ExpireIf::Earlier => "LT",
                ExpireIf::ExpiresLater => "XX LT",
            };
            words(&format!("PEXPIREAT {key} {} {only_if}", millis(*at)))
        }
        Operation::Persist => words(&format!("PERSIST {key}")),
        Operation::GetAndExpire(None) => words(&format!("GETEX {key} PERSIST")),
        Operation::GetAndExpire(Some(at)) => words(&format!("GETEX {key} PXAT {}", millis(*at))),
        Operation::AddMembers(members) => with(format!("SADD {key}"), members),
        Operation::RemoveMembers(members) => with(format!("SREM {key}"), members),
        Operation::PopMembers { .. } => match answer {
            Answer::Members(members) if !members.is_empty() => with(format!("SREM {key}"), members),
            _ => words(&format!("SPOP {key} 0")),
        },
        Operation::PutFields { fields, only_new } => {
            let name = if *only_new { "HSETNX" } else { "HSET" };
            let fields: Vec<Bytes> =
                fields.iter().flat_map(|(name, text)| [name.clone(), text.clone()]).collect();
            with(format!("{name} {key}"), &fields)
        }
        Operation::RemoveFields(names) => with(format!("HDEL {key}"), names),
        Operation::AddToField { field, number } => {
            with(format!("HINCRBY {key}"), &[field.clone(), number.to_string().into()])
        }
        Operation::AddDecimalToField { field, number } => {
            with(format!("HINCRBYFLOAT {key}"), &[field.clone(), number.clone()])
        }
    }
}

/// What Redis should say.
fn expected(operation: &Operation, answer: &Answer) -> Reply {
    match (answer, operation) {
        (Answer::Done(true), Operation::Put { .. }) => Reply::Status("OK".into()),
        (Answer::Done(false), Operation::Put { .. }) => Reply::Text(None),
        (Answer::Done(is_done), _) => Reply::Number(i64::from(*is_done)),
        (Answer::Text(text), _) => Reply::Text(text.clone()),
        (Answer::Number(number), _) => Reply::Number(*number),
        (Answer::Members(members), _) if members.is_empty() => Reply::List(vec![]),
        (Answer::Members(members), _) => Reply::Number(members.len() as i64),
        (Answer::Refused(refusal), _) => Reply::Error(refusal.to_string()),
    }
}

/// The type, the expiry and the sorted contents of a key, as Redis says them.
fn contents(value: Option<&Value>) -> (Reply, Reply, Reply) {
    let present = value.and_then(|value| Some((value, value.kind(NOW)?)));
    let Some((value, kind)) = present else {
        return (Reply::Status("none".into()), Reply::Number(-2), Reply::Text(None));
    };
    let text = |text: &Bytes| Reply::Text(Some(text.clone()));
    let (name, contents) = match kind {
        Kind::Text => ("string", Reply::Text(value.text(NOW).expect("a text"))),
        Kind::Set => ("set", Reply::List(value.members(NOW).expect("a set").map(text).collect())),
        Kind::Hash => {
            let fields = value.fields(NOW).expect("a hash");
            let pairs = fields.map(|(name, value)| Reply::List(vec![text(name), text(&value)]));
            ("hash", Reply::List(pairs.collect()))
        }
    };
    let expiry = value.expiry(NOW).map_or(-1, |at| at.as_millis() as i64);
    (Reply::Status(name.into()), Reply::Number(expiry), contents)
}

fn contents_in_redis(server: &mut Server, key: &str) -> (Reply, Reply, Reply) {
    let kind = server.call(&words(&format!("TYPE {key}")));
    let expiry = server.call(&words(&format!("PEXPIRETIME {key}")));
    let read = match &kind {
        Reply::Status(kind) if kind == "set" => "SMEMBERS",
        Reply::Status(kind) if kind == "hash" => "HGETALL",
        _ => "GET",
    };
    let mut contents = server.call(&words(&format!("{read} {key}")));
    if let Reply::List(list) = &mut contents {
        if read == "HGETALL" {
            *list = list.chunks(2).map(|pair| Reply::List(pair.to_vec())).collect();
        }
        list.sort();
    }
    (kind, expiry, contents)
}

#[test]
#[ignore = "needs redis-server 7.0"]
fn one_node_does_what_redis_does() {
    let mut server = Server::start();
    // Both clocks are between these times.
    let times = [NOW / 2, NOW * 2, NOW * 3];
    let operations = 30_000;
    let mut dice = Dice::new(1);
    let mut keys = ["k0", "k1", "k2"].map(|name| (name, Replica::new(1)));
    for step in 0..operations {
        let (name, replica) = &mut keys[dice.below(3) as usize];
        let operation = random::operation(&mut dice, &times);
        let before = replica.known.clone();
        let (answer, _) = replica.apply(&operation, NOW + Duration::from_nanos(step));
        let context = format!("step {step}, {operation:?} on {before:?}");
        let infinite = [Refusal::Infinite, Refusal::InfiniteNumber].map(Answer::Refused);
        if infinite.contains(&answer) && !context.contains("inf") {
            // Redis has greater numbers: see `Refusal::Infinite`.
            continue;
        }
        let found = server.call(&command(name, &operation, &answer));
        assert_eq!(expected(&operation, &answer), found, "{context}");
        assert_eq!(
            contents(replica.value(NOW).as_deref()),
            contents_in_redis(&mut server, name),
            "{context}"
        );
    }
    println!("{operations} operations had the same answers and contents");
}
