//! Rules for conflicts and flags, on real processes.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use serde_json::{Value, json};

use super::common::{base_port, quorate, until};
use super::ctl::Member;
use super::up::Up;

fn parse(printed: &str) -> Value {
    serde_json::from_str(printed).unwrap()
}

fn context(printed: &str) -> String {
    parse(printed)["context"].as_str().expect("a context").to_owned()
}

#[test]
fn puts_on_both_sides_of_a_cut_follow_the_rule() {
    let temporary = tempfile::tempdir().unwrap();
    let up = Up::start(temporary.path(), "--nodes 3");
    let (run, file) = (|line: &str| quorate(temporary.path(), line), up.file());
    let at = |member: usize, keyspace: &str, line: &str| {
        let url = file["members"][member - 1]["client_url"].as_str().unwrap();
        run(&format!("{line} --keyspace {keyspace} --endpoints {url}"))
    };
    let rules = [
        ("last-writer", "9"),
        ("siblings", "10\n9"),
        ("max", "10"),
        ("min", "9"),
        ("sum", "19"),
        ("union", "10,9"),
    ];
    for (rule, _) in rules {
        run(&format!("keyspace create {rule} --kind eventual --conflicts {rule}")).ok();
        assert!(
            run(&format!("keyspace describe {rule}")).ok().contains(&format!("conflicts {rule}\n"))
        );
        until("all members have it", || {
            at(1, rule, "put k 100 --write 3").code.filter(|code| *code == 0)
        });
    }
    let kept = |member, line: &str| at(member, "siblings", line).ok();
    kept(1, "flag enable sale --write 3");
    kept(1, "put deleted old --write 3");

    run("node cut n3").ok();
    for (rule, _) in rules {
        at(2, rule, "put k 50").ok();
        at(1, rule, "put k 10").ok();
        at(3, rule, "put k 9 --write 1").ok();
    }
    kept(3, "flag enable sale --write 1 --read 1");
    kept(1, "flag disable sale");
    kept(3, "put deleted new --write 1");
    kept(1, "del deleted");
    // The context replaces a value that the cut replica has never seen.
    kept(1, "put unseen old");
    kept(
        3,
        &format!("put unseen new --write 1 --context {}", context(&kept(1, "get unseen -w json"))),
    );

    run("node heal").ok();
    for (rule, expected) in rules {
        until("the replicas agree", || {
            run(&format!("keyspace sync {rule}")).code.filter(|code| *code == 0)
        });
        for member in 1..=3 {
            assert_eq!(at(member, rule, "get k --read 1").ok(), format!("k\n{expected}\n"));
        }
    }
    assert_eq!(kept(1, "flag get sale"), "true\n");
    assert_eq!(kept(1, "get deleted"), "deleted\nnew\n");
    assert_eq!(kept(1, "get unseen"), "unseen\nnew\n");
    let read = kept(2, "get k -w json");
    assert_eq!(parse(&read)["items"][0]["siblings"], json!(["MTA=", "OQ=="]));
    kept(3, &format!("put k both --context {}", context(&read)));
    kept(2, &format!("del k --context {}", context(&read)));
    assert_eq!(kept(1, "get k"), "k\nboth\n");
}

#[test]
fn redis_follows_the_rule() {
    let temporary = tempfile::tempdir().unwrap();
    let flags = format!("--nodes 1 --redis --base-port {} -- --redis-db 0=carts", base_port());
    let up = Up::again(temporary.path(), &flags);
    let run = |line: &str| quorate(temporary.path(), line).ok();
    run("keyspace create carts --kind eventual --conflicts siblings");
    let address = up.file()["members"][0]["redis"].as_str().unwrap().to_owned();
    let redis = |line: &str| {
        let mut stream = TcpStream::connect(address.strip_prefix("redis://").unwrap()).unwrap();
        write!(stream, "{line}\r\n").unwrap();
        let mut lines = BufReader::new(stream).lines().map(Result::unwrap);
        lines.find(|line| !line.starts_with('$') || line == "$-1").unwrap()
    };
    let absent = context(&run("get k -w json --keyspace carts"));
    assert_eq!(redis("SET k 1"), "+OK");
    run(&format!("put k 2 --context {absent} --keyspace carts"));
    run("flag enable sale --keyspace carts");
    for (line, reply) in [
        ("GET k", "-CONFLICT"),
        ("APPEND k 0", "-CONFLICT"),
        ("SET k 3 EX 100", "+OK"),
        ("APPEND k 0", ":2"),
        ("GET k", "30"),
        ("PERSIST k", ":1"),
        ("INCR k", "-WRONGTYPE"),
        ("DEL k", ":1"),
        ("EXISTS k", ":0"),
        ("INCR k", ":1"),
        ("GET sale", "1"),
    ] {
        assert_eq!(redis(line).split(' ').next(), Some(reply), "{line}");
    }
}

#[test]
fn values_and_contexts_that_do_not_fit_are_refused() {
    let member = Member::start();
    for rule in ["last-writer", "max", "union"] {
        member.prints(&format!("keyspace create {rule} --kind eventual --conflicts {rule}"), "");
    }
    member.prints("put a 1 --keyspace max", "");
    let seen = context(&member.prints("get a -w json --keyspace max", ""));
    for (line, reason) in [
        ("keyspace create orders --conflicts sum", "has no conflicts"),
        ("put a 1.5 --keyspace max", "must be an integer"),
        ("put a [1,2] --keyspace union", "like a,b,c"),
        ("put a 1,,2 --keyspace union", "like a,b,c"),
        ("flag enable a --keyspace max", "another type"),
        ("flag get a --keyspace max", "does not have a flag"),
        ("put a 2 --context garbage --keyspace max", "is not from a read"),
        (&format!("del b --context {seen} --keyspace max"), "is not from a read"),
        (&format!("put a 2 --context {seen} --keyspace union"), "is not from a read"),
        (&format!("put a 2 --context {seen} --keyspace last-writer"), "has no contexts"),
        (&format!("del a --context {seen}"), "this keyspace is strong"),
    ] {
        let (code, _, error) = member.run(&line.split(' ').collect::<Vec<_>>(), "");
        assert!(code == 1 && error.contains(reason), "{line}: {code}: {error}");
    }
}

#[test]
fn a_conditional_put_prints_json_and_a_lost_race_has_its_own_exit_code() {
    let member = Member::start();
    member.prints("keyspace create carts --kind eventual --conflicts max", "");
    for keyspace in ["default", "carts"] {
        for put in ["put a me --if-absent", "put a you --if-value me"] {
            let line = format!("{put} -w json --keyspace {keyspace}");
            assert_eq!(parse(&member.prints(&line, ""))["served"]["level"], "LEVEL_LINEARIZABLE");
            assert_eq!(member.run(&line.split(' ').collect::<Vec<_>>(), "").0, 7, "{line}");
        }
    }
}
