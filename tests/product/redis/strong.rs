//! Databases on strong keyspaces, and what etcd clients see of them.

use std::time::{Duration, Instant};

use quorate_client::etcd::authpb::permission::Type;
use quorate_client::native::guard_client::GuardClient;
use quorate_client::native::redis_client::RedisClient;
use quorate_client::native::{GuardSetRequest, KeyspaceKind, RedisCommand, RedisExecuteRequest};
use tonic::Status;

use super::client::{LISTEN, Redis};
use super::commands::answers;
use super::databases::create;
use crate::contract::auth::{self, FLAGS, add_role, add_user, grant_role, with_root};
use crate::support::api::PutRequest;
use crate::support::*;

/// The flags for a database on the default keyspace.
pub const DEFAULT: [&str; 2] = [LISTEN, "--redis-db=0=default"];

pub const LIMIT: Duration = Duration::from_secs(30);

/// Sends a command as another member would, and returns the reply.
pub async fn execute(client: &Client, line: &'static str) -> Result<String, Status> {
    let arguments = line.split_whitespace().map(Into::into).collect();
    let request =
        RedisExecuteRequest { commands: vec![RedisCommand { arguments }], ..Default::default() };
    let response = RedisClient::new(client.channel()).execute(request).await?;
    Ok(text(&response.into_inner().replies.concat()))
}

#[tokio::test]
async fn strings_are_the_keys_of_etcd_clients() {
    let cluster = Cluster::single(&DEFAULT).await;
    let (etcd, mut redis) = (cluster.client().await, Redis::ready(&cluster, 0));
    let lease = etcd.grant(1_000).await;
    etcd.put(PutRequest { lease, ..put("n", "41") }).await.expect("written");
    answers(&mut redis, &[("INCR n", "42"), ("MSETNX a 1 b 2", "1"), ("MSETNX b 3 c 4", "0")]);
    let found = etcd.range(range("a", "z")).await.expect("read").kvs;
    assert_eq!(pairs(&found), ["a=1", "b=2", "n=42"]);
    assert_eq!((found[0].mod_revision, found[2].lease), (found[1].mod_revision, lease));
    assert!((900..=1_000).contains(&redis.ask("TTL n").parse::<i64>().expect("a number")));
    answers(&mut redis, &[("PERSIST n", "1"), ("SADD s x", "1")]);
    etcd.revoke(lease).await.expect("the lease of an etcd client is left alone");

    // A string with the bytes of a set stays a string.
    let set = etcd.read("s").await.expect("a value").value;
    let head = format!("*3\r\n$3\r\nSET\r\n$1\r\nt\r\n${}\r\n", set.len());
    redis.send(&[head.as_bytes(), &set, b"\r\n"].concat());
    assert_eq!(redis.reply(), "OK");
    answers(&mut redis, &[("TYPE t", "string"), ("STRLEN t", &set.len().to_string())]);

    let first = redis.ask("SCAN 0 COUNT 3");
    let cursor = first[1..].strip_suffix(" [a b n]]").expect(&first);
    answers(&mut redis, &[("DEL a n", "2"), (&format!("SCAN {cursor}"), "[0 [s t]]")]);
    assert!(redis.ask("INFO keyspace").contains("db0:keys=3,"));
}

#[tokio::test]
async fn a_lock_expires_and_leaves_no_lease() {
    let mut cluster = Cluster::single(&DEFAULT).await;
    let (mut redis, begun) = (Redis::ready(&cluster, 0), Instant::now());
    assert_eq!(redis.ask("SET lock one NX PX 300"), "OK");
    eventually("the lock is free", LIMIT, async || redis.ask("SET lock two NX EX 900") == "OK")
        .await;
    assert!(begun.elapsed() >= Duration::from_millis(299));
    answers(&mut redis, &[("PEXPIREAT lock 4000000000123", "1"), ("SET unread 1 PX 1500", "OK")]);
    let etcd = cluster.client().await;
    eventually("one lease is left", LIMIT, async || etcd.leases().await.unwrap().len() == 1).await;
    assert_eq!(etcd.read("unread").await, None);

    cluster.kill(0);
    cluster.restart(0).await;
    let (etcd, mut redis) = (cluster.client().await, Redis::ready(&cluster, 0));
    answers(&mut redis, &[("PEXPIRETIME lock", "4000000000123"), ("FLUSHALL", "OK")]);
    eventually("no lease is left", LIMIT, async || etcd.leases().await.unwrap().is_empty()).await;
}

#[tokio::test]
async fn rights_and_guards_hold_at_members_with_and_without_a_replica() {
    let cluster = Cluster::three(&[FLAGS[0], LISTEN, "--redis-db=0=orders"]).await;
    create(&cluster, "orders", KeyspaceKind::Strong, 1).await;
    let mut members = [0, 1, 2].map(|member| Redis::ready(&cluster, member));
    let root = with_root(&cluster.client().await).await;
    add_user(&root, "ann", "pw").await;
    add_role(&root, "app").await;
    grant_role(&root, "ann", "app").await;
    let inside = root.with_keyspace("orders");
    auth::allow(&inside, "app", Type::Readwrite, b"app/", b"app0").await.expect("granted");
    auth::allow(&inside, "app", Type::Write, b"inbox", b"").await.expect("granted");
    let guard = GuardSetRequest { prefix: "app/guarded".into(), lock: "lock".into() };
    GuardClient::new(inside.channel()).set(guard).await.expect("guarded");
    for redis in &mut members {
        eventually("ann is known", LIMIT, async || redis.ask("AUTH ann pw") == "OK").await;
        for (line, expected) in [
            ("SET app/a 1 EX 100", "OK"),
            ("SET inbox 1", "OK"),
            ("GET inbox", "-NOPERM"),
            ("WATCH inbox", "-NOPERM"),
            ("COPY app/a other", "-NOPERM"),
            ("FLUSHDB", "-NOPERM"),
            ("MSET app/b 1 app/guarded 1", "-ERR fenced"),
            ("MULTI", "OK"),
            ("SET app/c 1", "QUEUED"),
            ("SET other 1", "-NOPERM"),
            ("EXEC", "-EXECABORT"),
            ("KEYS *", "[app/a]"),
            ("AUTH root rootpw", "OK"),
            ("KEYS *", "[app/a inbox]"),
            ("AUTH ann pw", "OK"),
            ("DBSIZE", "1"),
        ] {
            let reply = redis.ask(line);
            assert!(reply.starts_with(expected), "{line}: {reply}");
        }
    }
    let token = cluster.client().await.login("ann", "pw").await.expect("a token");
    for line in ["FLUSHDB", "GET inbox"] {
        let refused = execute(&inside.with_token(&token), line).await.expect_err("no right");
        assert_eq!(refused.code(), Code::PermissionDenied);
    }
    // A new password ends the connections of a user at every member.
    let (name, password) = ("ann".to_owned(), "new".to_owned());
    let change = api::AuthUserChangePasswordRequest { name, password, ..Default::default() };
    root.auth().user_change_password(change).await.expect("changed");
    assert!(members.iter_mut().all(Redis::is_closed));
}

#[tokio::test]
async fn bad_input_gets_an_error() {
    let cluster = Cluster::single(&DEFAULT).await;
    let mut redis = Redis::ready(&cluster, 0);
    let large = format!("SET a {}", "v".repeat(2 << 20));
    for (line, expected) in [
        ("SET  1", "-ERR the key has 0 bytes"),
        (&large, "-ERR request is too large: a transaction writes at most 1572864 bytes"),
        ("SCAN 7", "-ERR invalid cursor"),
        ("COPY a b DB 1", "-ERR COPY cannot enter or leave"),
        ("MULTI", "OK"),
        ("SET b 1", "QUEUED"),
        (&large, "-ERR the transaction would have"),
        ("KEYS *", "-ERR a command about all keys"),
        ("SELECT 0", "-ERR Command not allowed"),
        ("EXEC", "-EXECABORT"),
        ("DBSIZE", "0"),
    ] {
        let reply = redis.ask(line);
        assert!(reply.starts_with(expected), "{expected}: {reply}");
    }
    for line in ["", "PING", "GET"] {
        let refused = execute(&cluster.client().await, line).await.expect_err("no plan");
        assert_eq!(refused.code(), Code::InvalidArgument);
    }
}
