//! The commands for eventual keyspaces: `counter`, `set`, `hash`, and `get`, `put` and `del`.

use super::common::{base_port, quorate, until};
use super::ctl::Member;
use super::up::Up;
use crate::redis::client::Redis;

#[test]
fn values_are_written_and_printed_in_the_usual_formats() {
    let member = Member::start();
    member.prints("keyspace create carts --kind eventual", "");
    let served = r#"{"served":{"level":"LEVEL_QUORUM","replicas":1,"all_replicas":1}"#;
    let local = served.replace("QUORUM", "LOCAL");
    for (line, expected) in [
        ("put a 1", "OK\n"),
        ("get a", "a\n1\n"),
        ("put a 2 --write 1 -w json", &format!("{served}}}\n")),
        (
            "get a --read 1 -w json",
            &format!("{served},\"items\":[{{\"key\":\"YQ==\",\"value\":\"Mg==\"}}]}}\n"),
        ),
        (
            "get a --consistency s -w json --keys-only",
            &format!("{local},\"items\":[{{\"key\":\"YQ==\"}}]}}\n"),
        ),
        ("get none", ""),
        ("counter add visits", "1\n"),
        ("counter add visits -3", "-2\n"),
        ("counter get visits -w json", &format!("{served},\"number\":-2}}\n")),
        ("counter get none", "0\n"),
        ("set add cart milk bread milk", "2\n"),
        ("set members cart", "bread\nmilk\n"),
        ("get cart", "cart\nbread\nmilk\n"),
        ("set remove cart milk tea", "1\n"),
        (
            "set members cart -w json",
            &format!(
                "{served},\"items\":[{{\"key\":\"Y2FydA==\",\"members\":[\"YnJlYWQ=\"]}}]}}\n"
            ),
        ),
        ("hash put user name Ada city London", "2\n"),
        ("hash add user visits 4", "4\n"),
        ("hash remove user city", "1\n"),
        ("hash fields user", "name\nAda\nvisits\n4\n"),
        ("get --prefix c", "cart\nbread\n"),
        ("get a d", "a\n2\ncart\nbread\n"),
        ("del a", "1\n"),
        ("del a --read 1 --write 1", "0\n"),
        ("put state new --serial", "OK\n"),
        ("put state done --if-value new", "OK\n"),
        ("get state --serial", "state\ndone\n"),
        ("counter add tickets --serial", "1\n"),
        ("put free me --if-absent", "OK\n"),
        ("del free --serial", "1\n"),
        (
            "get user -w fields",
            "\"Level\" : LEVEL_QUORUM\n\"Replicas\" : 1\n\"AllReplicas\" : 1\n\"Key\" : \"user\"\n\
             \"FieldName\" : \"name\"\n\"FieldValue\" : \"Ada\"\n\
             \"FieldName\" : \"visits\"\n\"FieldValue\" : \"4\"\n\"ExpiresAfterMs\" : 0\n",
        ),
    ] {
        assert_eq!(member.prints(&format!("{line} --keyspace carts"), ""), expected, "{line}");
    }
    assert_eq!(member.run(&["endpoint", "health", "--keyspace", "carts"], "").0, 0);
}

#[test]
fn what_does_not_fit_is_refused_with_a_reason() {
    let member = Member::start();
    member.prints("keyspace create carts --kind eventual", "");
    member.prints("set add cart milk --keyspace carts", "");
    member.prints("hash put user name Ada --keyspace carts", "");
    member.prints("put state done --serial --keyspace carts", "");
    for (line, code, reason) in [
        ("counter get cart --keyspace carts", 1, "key \"cart\" does not have a counter"),
        ("counter add cart --keyspace carts", 1, "has a value of another type"),
        ("set members user --keyspace carts", 1, "key \"user\" does not have a set"),
        (
            "put a 1 --write 2 --keyspace carts",
            1,
            "asks for 2 replicas, and keyspace \"carts\" has 1",
        ),
        ("put a 1 --prev-kv --keyspace carts", 128, "--prev-kv"),
        ("get a --rev 3 --keyspace carts", 128, "no revisions"),
        ("get a --prefix --read 1 --keyspace carts", 128, "--read is for single keys"),
        ("del a --prefix --keyspace carts", 128, "one key after the other"),
        ("del a --if-version 2", 7, "key \"a\" does not exist: read it again"),
        ("del a --if-version 2 --keyspace carts", 1, "version"),
        ("del a --if-version 2 -w table", 4, "table not supported"),
        ("del a b --if-version 2", 128, "--if-version is for one key"),
        ("hash put user name --keyspace carts", 128, "the last name has no value"),
        ("put state old --if-value new --keyspace carts", 7, "does not have the expected value"),
        ("put state old --keyspace carts", 1, "the key is serial"),
        ("get --prefix s --serial --keyspace carts", 128, "--serial is for single keys"),
        ("put a 1 --write 1", 1, "this keyspace is strong"),
        ("counter add a", 1, "this keyspace is strong"),
    ] {
        let (found, _, error) = member.run(&line.split(' ').collect::<Vec<_>>(), "");
        assert!(found == code && error.contains(reason), "{line}: {found}: {error}");
    }
}

#[test]
fn the_ring_shows_where_keys_are_and_would_be() {
    let member = Member::start();
    member.prints("keyspace create carts --kind eventual", "");
    assert_eq!(member.prints("ring show a b --keyspace carts", ""), "a  n1\nb  n1\n");
    member.prints("keyspace create orders", "");
    let planned = member.prints("ring what-if --add n2 --weight 100", "");
    let rows: Vec<&str> = planned.lines().collect();
    let [heading, carts, orders, total] = rows[..] else { panic!("{planned}") };
    assert!(
        heading.starts_with("NAME") && carts.starts_with("carts") && orders.starts_with("orders")
    );
    assert!(
        carts.contains("n2")
            && carts.ends_with(" %")
            && total.ends_with("of 2 keyspaces would change"),
        "{planned}"
    );
    member.prints("keyspace create feed --kind causal --replicas 1", "");
    let planned = member.prints("ring what-if --add n2,n3,n4", "");
    let feed = planned.lines().find(|row| row.starts_with("feed")).expect("a row");
    assert!(feed.matches(" n").count() <= 2, "one member now, and one then: {feed}");
    let (code, _, error) = member.run(&["ring", "what-if", "--remove", "n9"], "");
    assert!(code == 1 && error.contains("there is no member \"n9\", only n1"), "{error}");
    assert_eq!(member.run(&["ring", "what-if"], "").0, 128);
}

#[test]
fn both_sides_of_a_cut_count() {
    let temporary = tempfile::tempdir().unwrap();
    let flags = format!("--nodes 3 --redis --base-port {} -- --redis-db 0=carts", base_port());
    let up = Up::again(temporary.path(), &flags);
    let run = |line: &str| quorate(temporary.path(), line);
    let file = up.file();
    let at = |member: usize, line: &str| {
        let url = file["members"][member - 1]["client_url"].as_str().unwrap();
        run(&format!("{line} --keyspace carts --endpoints {url}"))
    };
    run("keyspace create carts --kind eventual").ok();
    let all_have_it = || at(1, "put ready 1 --write 3").code.filter(|code| *code == 0);
    until("all members have the keyspace", all_have_it);
    assert_eq!(at(1, "counter add visits 5 --write 3").ok(), "5\n");

    run("node cut n3").ok();
    // The majority goes on as before. The other side needs to say that one replica is enough.
    assert_eq!(at(1, "counter add visits").ok(), "6\n");
    assert_eq!(at(2, "counter add visits").ok(), "7\n");
    at(2, "set add cart milk").ok();
    let error = at(3, "counter get visits --command-timeout 5s").failed(1);
    assert!(error.contains("fewer than 2 of the 3 replicas"), "{error}");
    assert_eq!(at(3, "counter add visits 10 --write 1 --read 1").ok(), "15\n");
    at(3, "set add cart bread --write 1 --read 1").ok();

    run("node heal").ok();
    for member in 1..=3 {
        until("the replicas agree", || {
            let sum = at(member, "counter get visits --read 1").ok();
            let cart = at(member, "set members cart --read 1").ok();
            (sum == "17\n" && cart == "bread\nmilk\n").then_some(())
        });
    }

    // n3 misses a write. Its scans find the key all the same, because they compare as many replicas as reads do.
    run("node cut n1 --to n3").ok();
    until("n1 and n2 take a write", || at(1, "put unseen 1").code.filter(|code| *code == 0));
    let address = file["members"][2]["redis"].as_str().unwrap();
    let mut redis = Redis::at(address.trim_start_matches("redis://"));
    assert_eq!(
        [redis.ask("KEYS un*"), redis.ask("SCAN 0 MATCH un*")],
        ["[unseen]", "[0 [unseen]]"]
    );
}
