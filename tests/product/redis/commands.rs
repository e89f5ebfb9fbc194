//! What commands answer, good ones and bad ones.

use super::client::{LISTEN, Redis, request};
use crate::support::cluster::Cluster;

/// Sends each line and compares the reply.
#[track_caller]
pub fn answers(redis: &mut Redis, lines: &[(&str, &str)]) {
    for (line, expected) in lines {
        assert_eq!(redis.ask(line), *expected, "{line}");
    }
}

#[tokio::test]
async fn keys_have_texts_numbers_sets_and_hashes() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    answers(
        &mut redis,
        &[
            ("SET a 5", "OK"),
            ("INCRBY a 3", "8"),
            ("GETRANGE a 0 -1", "8"),
            ("SET b x XX", "null"),
            ("APPEND b xy", "2"),
            ("MGET a b c", "[8 xy null]"),
            ("EXPIRE a 100", "1"),
            ("TTL a", "100"),
            ("PERSIST a", "1"),
            ("SADD s 1 2 3", "3"),
            ("SADD t 2 3 4", "3"),
            ("SINTER s t", "[2 3]"),
            ("SUNIONSTORE u s t", "4"),
            ("SMOVE s t 1", "1"),
            ("SCARD t", "4"),
            ("HSET h f 1 g 2", "2"),
            ("HINCRBY h f 2", "3"),
            ("HGETALL h", "[f 3 g 2]"),
            ("TYPE h", "hash"),
            ("GET h", "-WRONGTYPE Operation against a key holding the wrong kind of value"),
            ("EXPIRE h 50", "1"),
            ("RENAME h i", "OK"),
            ("HGET i f", "3"),
            ("TTL i", "50"),
            ("EXISTS h", "0"),
            ("COPY a b", "0"),
            ("COPY a b REPLACE", "1"),
            ("GET b", "8"),
            ("RENAME h i", "-ERR no such key"),
            ("OBJECT ENCODING a", "int"),
            ("DBSIZE", "6"),
            ("DEL a b c", "2"),
            ("WAIT 0 0", "0"),
            ("FLUSHALL", "OK"),
            ("KEYS *", "[]"),
            ("RANDOMKEY", "null"),
        ],
    );
}

#[tokio::test]
async fn every_command_of_the_table_has_an_answer() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    let names = redis.ask("COMMAND LIST");
    let names: Vec<_> = names.trim_matches(['[', ']']).split(' ').collect();
    assert!(names.len() > 100, "{names:?}");
    for name in names {
        let mut words: Vec<_> = name.split('|').collect();
        let reply = loop {
            // Each request has a connection of its own, because some commands change or end it.
            let mut redis = Redis::connect(&cluster, 0);
            redis.send(&request(&words));
            let reply = redis.reply();
            if words.len() > 6 || !reply.starts_with("-ERR wrong number") {
                break reply;
            }
            words.push("1");
        };
        let is_missing = reply.contains("cannot carry out") || reply.contains("wrong number");
        assert!(!is_missing, "{name}: {reply}");
    }
}

#[tokio::test]
async fn keys_are_scanned_and_deleted_in_steps() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    let keys: Vec<_> = (0..3_000).map(|i| format!("key-{i}")).collect();
    // All in one pipeline.
    let requests = keys.iter().flat_map(|key| request(&["SET", key, "v"]));
    redis.send(&requests.collect::<Vec<_>>());
    keys.iter().for_each(|_| assert_eq!(redis.reply(), "OK"));
    let (mut cursor, mut found) = ("0".to_owned(), Vec::new());
    loop {
        let reply = redis.ask(&format!("SCAN {cursor} COUNT 100 MATCH key-*"));
        let (next, keys) = reply.trim_matches(['[', ']']).split_once(" [").expect("two parts");
        found.extend(keys.split(' ').filter(|key| !key.is_empty()).map(str::to_owned));
        next.clone_into(&mut cursor);
        if cursor == "0" {
            break;
        }
    }
    found.sort();
    found.dedup();
    assert_eq!(found.len(), keys.len());
    answers(&mut redis, &[("DBSIZE", "3000"), ("FLUSHDB", "OK"), ("DBSIZE", "0")]);
}

#[tokio::test]
async fn what_needs_agreement_is_refused_as_a_whole() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    for line in ["SET a 1 NX", "SETNX a 1", "MSETNX a 1", "WATCH a"] {
        let reply = redis.ask(line);
        assert!(reply.contains("needs replicas that agree"), "{line}: {reply}");
    }
    let whole = [&["MULTI"][..], &["SET", "a", "1"], &["EXEC"], &["SET", "b", "1"]];
    redis.send(&whole.iter().flat_map(|words| request(words)).collect::<Vec<_>>());
    let replies: Vec<_> = (0..4).map(|_| redis.reply()).collect();
    assert_eq!(replies[..2], ["OK", "QUEUED"]);
    assert!(replies[2].starts_with("-EXECABORT"), "{replies:?}");
    assert!(replies[2].contains("a transaction needs replicas that agree"), "{replies:?}");
    assert_eq!((replies[3].as_str(), redis.ask("MGET a b")), ("OK", "[null 1]".to_owned()));
}

#[tokio::test]
async fn bad_input_gets_an_error() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    let long = "k".repeat(32_001);
    for (line, expected) in [
        ("LPUSH a 1", "-ERR LPUSH: Quorate has no lists; it has strings, sets and hashes"),
        ("NONSENSE", "-ERR unknown command 'NONSENSE', with args beginning with: "),
        ("SELECT 1", "-ERR DB index is out of range"),
        ("EXEC", "-ERR EXEC without MULTI"),
        ("SADD s 1", "1"),
        ("SRANDMEMBER s -9223372036854775807", "-ERR value is"),
        (&format!("SET {long} 1"), "-ERR the key has 32001 bytes: at most 32000 are possible"),
        (
            "CONFIG SET maxmemory 5",
            "-ERR CONFIG SET failed (possibly related to argument 'maxmemory')",
        ),
    ] {
        let reply = redis.ask(line);
        assert!(reply.starts_with(expected.trim_end()), "{reply}");
    }
    for bytes in ["*1\r\n$99999999999\r\n", "*1\r\n$16777217\r\n", "*x\r\n", "*1\r\n:5\r\n"] {
        let mut redis = Redis::connect(&cluster, 0);
        redis.send(bytes.as_bytes());
        let reply = redis.reply();
        assert!(reply.starts_with("-ERR Protocol error"), "{bytes:?}: {reply}");
        assert!(redis.is_closed(), "{bytes:?}");
    }
    assert_eq!(redis.ask("PING"), "PONG");
}

#[tokio::test]
async fn a_value_that_would_be_too_large_is_refused() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    let text = "t".repeat(5 << 20);
    assert_eq!(redis.ask(&format!("SET s {text}")), "OK");
    for line in ["APPEND s", "SETRANGE s 9000000"] {
        let reply = redis.ask(&format!("{line} {text}"));
        assert!(reply.starts_with("-ERR string exceeds maximum allowed size"), "{line}: {reply}");
    }
    let field = &text[..3 << 19];
    assert_eq!(redis.ask(&format!("HSET h a {field}")), "1");
    let reply = redis.ask(&format!("HSET h b {field}"));
    assert!(reply.starts_with("-ERR this set or hash has no room"), "{reply}");
    assert_eq!(redis.ask("HDEL h a"), "1");
    assert_eq!(redis.ask(&format!("HSET h b {field}")), "1");
}

#[tokio::test]
async fn a_client_may_send_much_before_it_reads() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    let text = "t".repeat(1 << 20);
    assert_eq!(redis.ask(&format!("SET large {text}")), "OK");
    // More replies than the buffers of the system hold.
    redis.send(&(0..40).flat_map(|_| request(&["GET", "large"])).collect::<Vec<_>>());
    redis.send(&request(&["ECHO", &text]));
    (0..41).for_each(|_| assert_eq!(redis.reply().len(), text.len()));
}

#[tokio::test]
async fn clients_are_listed_and_closed() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let (mut one, mut other) = (Redis::ready(&cluster, 0), Redis::connect(&cluster, 0));
    assert_eq!(one.ask("CLIENT SETNAME one"), "OK");
    assert_eq!(other.ask("CLIENT SETNAME other"), "OK");
    let list = one.ask("CLIENT LIST");
    assert!(list.contains("name=one") && list.contains("name=other"), "{list}");
    let id = other.ask("CLIENT ID");
    assert_eq!(one.ask(&format!("CLIENT KILL ID {id}")), "1");
    assert!(other.is_closed());
    assert!(!one.ask("CLIENT LIST").contains("name=other"));
    assert_eq!(one.ask("QUIT"), "OK");
    assert!(one.is_closed());
}
