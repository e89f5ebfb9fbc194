//! Commands of clients at several members that read and write one key, and transactions that are refused.

use crate::commands::common::{base_port, quorate, until};
use crate::commands::up::Up;
use crate::redis::client::{LISTEN, Redis, request};
use crate::support::cluster::Cluster;

/// How often each race is run. Each round has keys with other owners.
const ROUNDS: usize = 6;

/// A command before the race, the command of all five clients, their sorted replies, and a read afterwards with its reply. `K` stands for the key.
const RACES: [(&str, &str, &str, &str, &str); 16] = [
    ("SET K v", "GETDEL K", "null null null null v", "EXISTS K", "0"),
    ("SET K v", "DEL K", "0 0 0 0 1", "EXISTS K", "0"),
    ("SET K a", "GETSET K b", "a b b b b", "GET K", "b"),
    ("DEL K", "INCR K", "1 2 3 4 5", "GET K", "5"),
    ("DEL K", "INCRBYFLOAT K 0.5", "0.5 1 1.5 2 2.5", "GET K", "2.5"),
    ("DEL K", "APPEND K x", "1 2 3 4 5", "GET K", "xxxxx"),
    ("SET K v", "EXPIRE K 600 NX", "0 0 0 0 1", "GET K", "v"),
    ("DEL K", "SADD K m", "0 0 0 0 1", "SCARD K", "1"),
    ("SADD K m", "SREM K m", "0 0 0 0 1", "SCARD K", "0"),
    ("SADD K a b c", "SPOP K", "a b c null null", "SCARD K", "0"),
    ("SADD K m", "SMOVE K K2 m", "0 0 0 0 1", "SMEMBERS K2", "[m]"),
    ("SET K v", "COPY K K2", "0 0 0 0 1", "GET K2", "v"),
    ("DEL K", "HSETNX K f v", "0 0 0 0 1", "HGET K f", "v"),
    ("HSET K f v", "HDEL K f", "0 0 0 0 1", "HLEN K", "0"),
    ("DEL K", "HINCRBY K f 1", "1 2 3 4 5", "HGET K f", "5"),
    ("DEL K", "HINCRBYFLOAT K f 0.5", "0.5 1 1.5 2 2.5", "HGET K f", "2.5"),
];

/// Sends a command through all connections before it reads a reply. Returns the sorted replies.
fn race(clients: &mut [Redis], line: &str) -> String {
    let bytes = request(&line.split(' ').collect::<Vec<_>>());
    clients.iter_mut().for_each(|client| client.send(&bytes));
    let mut replies: Vec<String> = clients.iter_mut().map(Redis::reply).collect();
    replies.sort();
    replies.join(" ")
}

/// A connection to each member, once all of them serve database 0.
fn connect(up: &Up) -> Vec<Redis> {
    let file = up.file();
    let connect = |member: &serde_json::Value| {
        let mut redis = Redis::at(member["redis"].as_str().unwrap().trim_start_matches("redis://"));
        for key in 0..20 {
            let deletes = || (redis.ask(&format!("DEL ready{key}")) == "0").then_some(());
            until("the member serves the database", deletes);
        }
        redis
    };
    file["members"].as_array().unwrap().iter().map(connect).collect()
}

#[test]
fn commands_at_five_members_have_one_order() {
    let temporary = tempfile::tempdir().unwrap();
    let flags = format!("--nodes 5 --redis --base-port {} -- --redis-db 0=carts", base_port());
    let up = Up::again(temporary.path(), &flags);
    quorate(temporary.path(), "keyspace create carts --kind eventual --replicas 2").ok();
    let mut clients = connect(&up);
    for round in 0..ROUNDS {
        for (row, (before, command, replies, read, left)) in RACES.into_iter().enumerate() {
            let with_key = |line: &str| line.replace(" K", &format!(" {round}/{row}/"));
            assert!(!clients[round % 5].ask(&with_key(before)).starts_with('-'), "{before}");
            assert_eq!(race(&mut clients, &with_key(command)), replies, "{command}");
            assert_eq!(clients[row % 5].ask(&with_key(read)), left, "after {command}");
        }
    }

    // The API for keys takes part in the same order.
    let (file, directory) = (up.file(), temporary.path());
    let mut numbers: Vec<u64> = std::thread::scope(|scope| {
        let add = |member: usize| {
            let url = file["members"][member]["client_url"].as_str().unwrap();
            let line = format!("counter add both --keyspace carts --endpoints {url}");
            scope.spawn(move || quorate(directory, &line).ok())
        };
        let threads: Vec<_> = (0..5).map(add).collect();
        let mut replies = String::new();
        while !threads.iter().all(|thread| thread.is_finished()) {
            replies += &format!("{} ", race(&mut clients, "INCR both"));
        }
        replies.extend(threads.into_iter().map(|thread| thread.join().unwrap()));
        replies.split_whitespace().map(|number| number.parse().unwrap()).collect()
    });
    numbers.sort_unstable();
    assert_eq!(numbers, (1..=numbers.len() as u64).collect::<Vec<_>>());
}

#[test]
fn both_sides_of_a_partition_take_every_command_at_once() {
    let temporary = tempfile::tempdir().unwrap();
    let flags = format!("--nodes 3 --redis --base-port {} -- --redis-db 0=carts", base_port());
    let up = Up::again(temporary.path(), &flags);
    let run = |line: &str| quorate(temporary.path(), line).ok();
    run("keyspace create carts --kind eventual --write 1 --read 1");
    let mut clients = connect(&up);
    run("keyspace sync carts");
    let keys = || (0..12).map(|key| format!("n{key}"));
    for key in keys() {
        assert_eq!(race(&mut clients, &format!("INCR {key}")), "1 2 3");
        // If another member has performed an update, its reply waits for the client's own replica, for a second at most.
        // So only the client of the first owner can miss its write: there, the acknowledgement of any replica counts.
        let mut missed = 0;
        for (client, sum) in clients.iter_mut().zip(["4", "5", "6"]) {
            let begun = std::time::Instant::now();
            assert_eq!(client.ask(&format!("INCR {key}")), sum);
            let is_quick = begun.elapsed().as_secs() < 1;
            missed += usize::from(client.ask(&format!("GET {key}")) != sum && is_quick);
        }
        assert!(missed <= 1, "{missed} clients miss their writes to {key}");
    }
    run("keyspace sync carts");

    run("node cut n3");
    for key in keys() {
        assert_eq!(race(&mut clients, &format!("INCR {key}")), "7 7 8");
        assert_eq!(race(&mut clients, &format!("SADD set-{key} m")), "0 1 1");
    }
    run("node heal");
    for key in keys() {
        until("all additions count", || {
            (race(&mut clients, &format!("GET {key}")) == "9 9 9").then_some(())
        });
    }
}

#[tokio::test]
async fn a_refused_transaction_is_not_applied_when_each_command_arrives_alone() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let mut redis = Redis::ready(&cluster, 0);
    for (end, reply) in [("EXEC", "-EXECABORT"), ("DISCARD", "OK"), ("RESET", "RESET")] {
        let queued = ["MULTI", "SET a 1", "INCR b"].map(|line| redis.ask(line));
        assert_eq!(queued, ["OK", "QUEUED", "QUEUED"]);
        assert!(redis.ask(end).starts_with(reply), "{end}");
        assert_eq!(redis.ask("EXISTS a b"), "0", "after {end}");
    }
}
