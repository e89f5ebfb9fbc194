//! Sends seeded random commands to a member and to Debian's redis-server, and compares the bytes of the replies.
//!
//! Replies whose order Redis does not define are sorted first. Commands whose replies depend on chance or on the clock are left out.
//! `QUORATE_REDIS_SEEDS=100` runs more seeds.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Command;

use quorate_base::Dice;
use quorate_client::native::KeyspaceKind;

use super::client::{LISTEN, Redis, address, request};
use super::databases::create;
use super::strong::LIMIT;
use crate::support::process::Process;
use crate::support::*;

/// The commands of one seed.
const STEPS: usize = 500;

/// Commands for all databases. [`word`] replaces the lower-case words.
const COMMON: &str = "GET key,SET key text,SET key text option,SET key text option option,SET key text EXAT seconds option,\
    SET key text PXAT millis,GETSET key text,GETDEL key,GETEX key,GETEX key PERSIST,GETEX key PXAT millis,MGET key key key,\
    MSET key text key text,APPEND key text,STRLEN key,GETRANGE key small small,SETRANGE key small text,INCR key,DECR key,\
    INCRBY key number,DECRBY key number,INCRBYFLOAT f decimal,DEL key key,UNLINK key,EXISTS key key,TOUCH key,TYPE key,\
    EXPIREAT key seconds,PEXPIREAT key millis condition,EXPIRE key -1,EXPIRETIME key,PEXPIRETIME key,PERSIST key,RENAME key key,\
    RENAMENX key key,COPY key key,COPY key key REPLACE,SADD key name,SADD key name name name,SREM key name name,SCARD key,\
    SISMEMBER key name,SMISMEMBER key name name,SMOVE key key name,SINTERSTORE key key key,SUNIONSTORE key key key,\
    SDIFFSTORE key key key,SINTERCARD 2 key key LIMIT small,SPOP key 0,SRANDMEMBER key 0,HSET key name text name text,\
    HMSET key name text,HSETNX key name text,HGET key name,HMGET key name name,HDEL key name name,HEXISTS key name,HLEN key,\
    HSTRLEN key name,HINCRBY key name number,HINCRBYFLOAT key f decimal,PING,ECHO text,GET,NONSENSE text";

/// Commands whose replies are sorted, or which no transaction takes. They are sent outside of transactions.
const UNORDERED: &str = "SMEMBERS key,SINTER key key,SUNION key key,SDIFF key key,SPOP key 99,SRANDMEMBER key 99,HGETALL key,\
    HKEYS key,HVALS key,HRANDFIELD key 99,KEYS *,KEYS [ab],DBSIZE";

const SERIAL: &str =
    "SETNX key text,SET key text NX,SET key text NX GET,SET key text NX PXAT millis";

const STRONG: &str = "MSETNX key text key text,WATCH key,WATCH key,WATCH key key,UNWATCH,MULTI,MULTI,MULTI,MULTI,EXEC,DISCARD";

fn choose<'a>(dice: &mut Dice, list: &'a str) -> &'a str {
    let all: Vec<_> = list.split(',').collect();
    all[dice.below(all.len() as u64) as usize]
}

fn word<'a>(dice: &mut Dice, word: &'a str) -> &'a str {
    let choices = match word {
        "key" => "a,b,c,d,e",
        "name" => "x,y,1,2,",
        "text" => ",0,7,-3,07,abc,é\r\n\0,9223372036854775807",
        "small" => "0,1,2,5,-1,-2,-9",
        "number" => "0,1,-5,1000,9223372036854775807,-9223372036854775808,x",
        // Binary fractions have the same sums in the decimal numbers of Quorate and the long doubles of Redis.
        "decimal" => "0.5,-1.25,3,1e2",
        "seconds" => "1,4000000000,4000000001",
        "millis" => "1,4000000000000,4000000000499,4000000000500",
        "option" => "XX,GET,KEEPTTL",
        "condition" => "NX,XX,GT,LT",
        literal => literal,
    };
    choose(dice, choices)
}

/// Reads the bytes of a reply. With `sorted`, groups of so many elements are sorted.
fn reply(input: &mut impl BufRead, sorted: Option<usize>) -> Vec<u8> {
    let mut bytes = Vec::new();
    input.read_until(b'\n', &mut bytes).expect("a reply in time");
    match (bytes[0], text(&bytes[1..]).trim_end().parse::<u64>()) {
        (b'$' | b'=', Ok(length)) => {
            input.take(length + 2).read_to_end(&mut bytes).expect("a text in time");
        }
        (mark @ (b'*' | b'~' | b'%'), Ok(length)) => {
            let length = if mark == b'%' { 2 * length } else { length };
            let parts: Vec<_> = (0..length).map(|_| reply(input, None)).collect();
            let mut groups: Vec<_> = parts.chunks(sorted.unwrap_or(1)).map(<[_]>::concat).collect();
            if sorted.is_some() {
                groups.sort();
            }
            bytes.extend(groups.concat());
        }
        _ => {}
    }
    bytes
}

/// Sends commands as one pipeline, and returns the replies.
fn ask(stream: impl Read + Write, commands: &[Vec<&str>]) -> Vec<String> {
    let mut stream = BufReader::new(stream);
    let bytes: Vec<u8> = commands.iter().flat_map(|words| request(words)).collect();
    stream.get_mut().write_all(&bytes).expect("the server reads");
    let read = |words: &Vec<&str>| {
        let is_unordered = UNORDERED.split([',', ' ']).any(|name| name == words[0]);
        let sorted = is_unordered.then_some(if words[0] == "HGETALL" { 2 } else { 1 });
        reply(&mut stream, sorted).escape_ascii().to_string()
    };
    commands.iter().map(read).collect()
}

/// The commands of a seed. Even seeds use RESP 2, and odd ones RESP 3.
fn script(seed: u64, forms: &str) -> Vec<Vec<&str>> {
    let (mut dice, mut is_queueing, mut watches) = (Dice::new(seed), false, false);
    let mut script = vec![vec!["HELLO", ["2", "3"][seed as usize % 2]], vec!["FLUSHDB"]];
    for _ in 0..STEPS {
        let form = match (dice.below(6), is_queueing) {
            (0, true) => "EXEC",
            (0, false) => choose(&mut dice, UNORDERED),
            _ => choose(&mut dice, forms),
        };
        watches = form.starts_with("WATCH") || watches && !(is_queueing && form == "EXEC");
        is_queueing = form == "MULTI" || is_queueing && !["EXEC", "DISCARD"].contains(&form);
        let words: Vec<_> = form.split(' ').map(|part| word(&mut dice, part)).collect();
        // Redis stores a value that has expired already until a command touches it. The value ends a WATCH of an absent key, and DBSIZE counts it.
        if form == "DBSIZE" {
            script.push(vec!["EXISTS", "a", "b", "c", "d", "e"]);
        }
        if !(watches && words[0] == "SET" && words.contains(&"1")) {
            script.push(words);
        }
    }
    script
}

async fn compare(kind: KeyspaceKind, database: &str, forms: &[&str]) {
    let version = Command::new("redis-server").arg("--version").output();
    let version = text(&version.expect("redis-server is installed").stdout);
    assert!(version.contains("v=7.0."), "the answers are those of Redis 7.0, not of {version}");
    let directory = tempfile::tempdir().expect("a directory");
    let (directory, socket) = (directory.path(), directory.path().join("socket"));
    let (dir, path) = (directory.to_string_lossy(), socket.to_string_lossy());
    let flags =
        ["--port", "0", "--save", "", "--dir", &dir, "--unixsocket", &path].map(String::from);
    let _redis =
        Process::spawn(Path::new("redis-server"), &flags, &directory.join("log"), directory);
    eventually("redis-server listens", LIMIT, async || UnixStream::connect(&socket).is_ok()).await;
    let cluster = Cluster::three(&[LISTEN, &format!("--redis-db=0={database}")]).await;
    // One member has no replica. Six seeds reach each member with each version of the protocol.
    create(&cluster, "app", kind, 2).await;
    let seeds = std::env::var("QUORATE_REDIS_SEEDS").map_or(6, |n| n.parse().expect("a number"));
    let (forms, mut differences) = (forms.join(","), Vec::new());
    for seed in 0..seeds {
        let member = seed as usize % 3;
        Redis::ready(&cluster, member);
        let ours = TcpStream::connect(address(&cluster, member)).expect("connect");
        let theirs = UnixStream::connect(&socket).expect("connect");
        ours.set_read_timeout(Some(4 * LIMIT)).expect("a time limit");
        theirs.set_read_timeout(Some(LIMIT)).expect("a time limit");
        let script = script(seed, &forms);
        let (ours, theirs) = (ask(ours, &script), ask(theirs, &script));
        // The reply to HELLO has the number of the connection.
        if let Some(at) = (1..script.len()).find(|at| ours[*at] != theirs[*at]) {
            let last = script[at.saturating_sub(20)..=at].iter().map(|words| words.join(" "));
            let (last, ours, theirs) = (last.collect::<Vec<_>>(), &ours[at], &theirs[at]);
            differences
                .push(format!("seed {seed}: {last:?}\n  quorate: {ours}\n  redis:   {theirs}"));
        }
    }
    assert!(differences.is_empty(), "{kind:?} {database}:\n{}", differences.join("\n"));
}

#[tokio::test]
#[ignore = "needs redis-server 7.0"]
async fn plain_keys_answer_as_redis_does() {
    compare(KeyspaceKind::Eventual, "app", &[COMMON]).await;
}

#[tokio::test]
#[ignore = "needs redis-server 7.0"]
async fn serial_keys_answer_as_redis_does() {
    compare(KeyspaceKind::Eventual, "app:serial", &[COMMON, SERIAL]).await;
}

#[tokio::test]
#[ignore = "needs redis-server 7.0"]
async fn strong_keys_answer_as_redis_does() {
    compare(KeyspaceKind::Strong, "app", &[COMMON, SERIAL, STRONG]).await;
}
