//! Causal keyspaces on real processes: a session hops between members and clients while the network is cut, and a lost
//! replica is rebuilt.

use std::path::Path;
use std::time::Duration;

use quorate_client::Client;
use quorate_client::data::{Session, SessionToken};
use quorate_client::native::{Keys, Level};
use quorate_client::typed::Causal;
use serde_json::Value;

use super::backup::{Cluster, places, restore};
use super::common::{Done, base_port, quorate, until};
use super::up::Up;
use crate::redis::client::Redis;
use crate::support::http::{self, Answer};

/// A local cluster with the causal keyspaces `feed` and `likes`, which are the Redis databases 0 and 1. The members n4
/// and n5 have no replicas.
struct Feed<'a> {
    directory: &'a Path,
    file: Value,
    _up: Up,
}

impl<'a> Feed<'a> {
    fn start(directory: &'a Path) -> Feed<'a> {
        let flags = format!(
            "--nodes 5 --redis --base-port {} -- --redis-db 0=feed --redis-db 1=likes",
            base_port()
        );
        let up = Up::again(directory, &flags);
        let feed = Feed { directory, file: up.file(), _up: up };
        for spare in ["n4", "n5"] {
            feed.run(&format!("member place {} --weight 0", feed.id(spare))).ok();
        }
        for name in ["feed", "likes"] {
            feed.run(&format!("keyspace create {name} --kind causal")).ok();
            for member in 1..=3 {
                let put = format!("put ready 1 --write 3 --keyspace {name}");
                until("each member takes writes", || {
                    feed.at(member, &put).code.filter(|code| *code == 0)
                });
            }
        }
        feed
    }

    fn run(&self, line: &str) -> Done {
        quorate(self.directory, line)
    }

    fn id(&self, name: &str) -> String {
        let list: Value =
            serde_json::from_str(&self.at(1, "member list -w json --keyspace default").ok())
                .unwrap();
        let member =
            list["members"].as_array().unwrap().iter().find(|member| member["name"] == name);
        format!("{:x}", member.unwrap()["ID"].as_u64().unwrap())
    }

    fn url(&self, member: usize) -> &str {
        self.file["members"][member - 1]["client_url"].as_str().unwrap()
    }

    fn at(&self, member: usize, line: &str) -> Done {
        let keyspace = if line.contains("--keyspace") { "" } else { " --keyspace feed" };
        self.run(&format!("{line}{keyspace} --endpoints {}", self.url(member)))
    }

    fn redis(&self, member: usize) -> Redis {
        let address = self.file["members"][member - 1]["redis"].as_str().unwrap();
        Redis::at(address.trim_start_matches("redis://"))
    }

    /// A call of the JSON API, as curl makes it.
    async fn post(&self, member: usize, call: &str, token: &str, body: &str) -> Answer {
        let headers = [
            ("quorate-keyspace", "feed"),
            ("quorate-session", token),
            ("quorate-session-wait-ms", "100"),
        ];
        http::send(self.url(member), "POST", &format!("/quorate.v1.Data/{call}"), &headers, body)
            .await
    }
}

/// The key `q` in base64.
const QUESTION: &str = r#"{"key": "cQ=="}"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_session_hops_between_members_and_clients_during_a_partition() {
    let temporary = tempfile::tempdir().unwrap();
    let feed = Feed::start(temporary.path());
    feed.run("node cut n3").ok();

    // The session begins with HTTP at n1, and continues with Redis at n2.
    let asked = feed.post(1, "Put", "new", r#"{"key": "cQ==", "value": "d2h5"}"#).await;
    assert_eq!(asked.json()["served"]["level"], "LEVEL_CAUSAL", "{}", asked.body);
    let mut redis = feed.redis(2);
    redis.ask(&format!("SESSION {}", asked.header("quorate-session").unwrap()));
    assert_eq!(redis.ask("GET q"), "why");
    assert_eq!([redis.ask("SET a because"), redis.ask("INCR visits")], ["OK", "1"]);
    let token = redis.ask("SESSION");
    assert!(token.len() <= 64, "{token}");

    // The member that is cut off serves everybody else, and refuses this session: its reads and its writes.
    assert_eq!(feed.at(3, "counter add visits 10 --session island").ok(), "10\n");
    assert_eq!(feed.at(3, "get q --session island").ok(), "");
    for call in ["Get", "Put"] {
        let refused = feed.post(3, call, &token, QUESTION).await;
        assert!(
            refused.status == 503 && refused.body.contains("the session depends on write"),
            "{}",
            refused.body
        );
    }
    let lists = [
        ("quorate-session-guarantees", "monotonic-writes"),
        ("quorate-session-guarantees", "monotonic-reads"),
    ];
    let headers =
        [&lists[..], &[("quorate-keyspace", "feed"), ("quorate-session", &token)]].concat();
    assert_eq!(
        http::send(feed.url(3), "POST", "/quorate.v1.Data/Get", &headers, QUESTION).await.status,
        503
    );
    let mut far = feed.redis(3);
    far.ask(&format!("SESSION {token} WAIT 0"));
    assert!(far.ask("GET q").starts_with("-TRYAGAIN the session depends on write"));
    assert!(far.ask("KEYS *").starts_with("-TRYAGAIN"));
    far.ask("SESSION GUARANTEES monotonic-writes");
    assert_eq!(far.ask("GET q"), "null");

    continues_in_rust(&feed, &token).await;

    feed.run("node heal").ok();
    feed.run("keyspace sync feed").ok();
    assert_eq!(feed.post(3, "Get", &token, QUESTION).await.json()["item"]["value"], "d2h5");
    assert_eq!(feed.at(1, "counter get visits --session island").ok(), "11\n");
    // A member without a replica passes the session on.
    let mut relay = feed.redis(4);
    relay.ask(&format!("SESSION {token}"));
    assert_eq!(
        [relay.ask("INCR visits"), relay.ask("GET a"), relay.ask("DBSIZE")],
        ["12", "because", "4"]
    );
    let relayed = feed.post(4, "Get", &relay.ask("SESSION"), r#"{"key": "dmlzaXRz"}"#).await;
    assert!(
        relayed.header("quorate-session").is_some() && relayed.body.contains("MTI="),
        "{}",
        relayed.body
    );
    // Writes that all replicas have leave the token.
    until("the token shrinks", || (redis.ask("SESSION").len() <= 16).then_some(()));

    refuses_bad_input(&feed).await;
    rebuilds_a_lost_replica(&feed);
}

async fn continues_in_rust(feed: &Feed<'_>, token: &str) {
    // The Rust client finds a member that has the writes.
    let session = Session::from_token(token.parse().unwrap()).wait(Duration::from_millis(500));
    let data = |members: &[usize], keyspace| {
        let client =
            Client::with_endpoints(members.iter().map(|member| feed.url(*member).to_owned()));
        client.unwrap().keyspace(keyspace).unwrap().data()
    };
    let error = data(&[3], "feed").in_session(&session).get("a").await.unwrap_err();
    assert_eq!(error.missing_write().unwrap().keyspace, "feed", "{error}");
    let answer = data(&[3, 2], "feed").in_session(&session).get("a").await.unwrap();
    assert_eq!(
        (answer.served.level(), &answer.value.unwrap().value[..]),
        (Level::Causal, &b"because"[..])
    );

    let typed = Client::with_endpoints([feed.url(1).to_owned()]).unwrap();
    let typed = typed.open::<Causal>("feed").await.unwrap().in_session(&session);
    assert_eq!(
        typed.replicated::<u32>("visits").get().await.unwrap().endorse().into_value(),
        Some(1)
    );

    // Whoever reads a write in another keyspace takes over what its writer had seen.
    data(&[2], "likes").in_session(&session).put("a", "+1").await.unwrap();
    let reader = Session::new().wait(Duration::ZERO);
    let found = data(&[2], "likes").in_session(&reader).scan(Keys::default()).rest().await.unwrap();
    assert_eq!(found.len(), 2);
    assert!(
        data(&[3], "feed")
            .in_session(&reader)
            .get("q")
            .await
            .unwrap_err()
            .missing_write()
            .is_some()
    );
}

async fn refuses_bad_input(feed: &Feed<'_>) {
    let foreign = SessionToken::new(1, Default::default()).to_string();
    for (token, why) in [(foreign.as_str(), "another cluster"), ("AgcAAAAD", "damaged")] {
        let refused = feed.post(1, "Put", token, QUESTION).await;
        assert!(refused.status == 400 && refused.body.contains(why), "{}", refused.body);
        assert!(feed.redis(1).ask(&format!("SESSION {token}")).contains(why));
    }
    let ignored =
        http::send(feed.url(1), "POST", "/v3/kv/range", &[("quorate-session", "new")], QUESTION)
            .await;
    assert!(ignored.body.contains("keeps no sessions"), "{}", ignored.body);
    assert!(feed.redis(1).ask("SESSION WAIT").contains("has no value"));
    feed.at(1, "put k 1 --keyspace default --session strong").ok();
    assert!(
        feed.at(4, "history k --level sequential --keyspace default --session strong")
            .ok()
            .contains("put")
    );
    std::fs::write(feed.directory.join("notes"), "my notes").unwrap();
    for (line, code, why) in [
        ("get q --session notes", 128, "holds no session token"),
        ("watch q --session fresh", 128, "--session works with"),
        ("get q --serial", 1, "is causal and has no serial keys"),
        ("get q --read 2", 1, "no reads that compare replicas"),
        ("put q 1 --if-absent", 1, "no conditions"),
        ("put q 1 --write 4", 1, "has 3"),
        ("keyspace alter feed --read 2", 1, "must be 0 for a causal keyspace"),
    ] {
        let error = feed.at(1, line).failed(code);
        assert!(error.contains(why), "{line}: {error}");
    }
    assert_eq!(std::fs::read(feed.directory.join("notes")).unwrap(), b"my notes");
}

/// n3 is lost with a write that only it had. n4 takes its place.
fn rebuilds_a_lost_replica(feed: &Feed) {
    feed.run("node cut n3").ok();
    feed.at(3, "put lost 1 --session island").ok();
    feed.run("node kill n3").ok();
    let lost = feed.id("n3");
    assert!(
        feed.at(1, "get lost --session island").failed(1).contains("the session depends on write")
    );
    feed.at(1, &format!("member place {lost} --weight 0")).ok();
    until("the member is removed", || {
        feed.at(1, &format!("member remove {lost}")).code.filter(|code| *code == 0)
    });
    // The session goes on without the write that is lost for good.
    let get = || Some(feed.at(1, "get lost --session island")).filter(|done| done.code == Some(0));
    assert_eq!(until("the session goes on", get).out, "");
    feed.at(1, &format!("member place {} --weight 1", feed.id("n4"))).ok();
    until("the new member has a replica", || {
        feed.at(1, "put ready 2 --write 3").code.filter(|code| *code == 0)
    });
    feed.run("node kill n1").ok();
    feed.run("node kill n2").ok();
    until("n4 serves alone", || (feed.at(4, "get q").out == "q\nwhy\n").then_some(()));
}

#[test]
fn a_restored_keyspace_has_its_keys_and_refuses_old_tokens() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("all.db").display().to_string();
    let old = Cluster::start(directory.path(), places(1), "first");
    let at = |cluster: &Cluster, line: &str| {
        quorate(directory.path(), &format!("{line} --endpoints {}", cluster.places[0].client))
    };
    at(&old, "keyspace create feed --kind causal --conflicts max --max-keys 2").ok();
    for line in ["put best 7", "counter add visits 5", "put best 3"] {
        at(&old, &format!("{line} --keyspace feed --session old")).ok();
    }
    at(&old, &format!("snapshot save {file}")).ok();
    let (data, places) = (directory.path().join("new"), places(1));
    let told = restore(&file, &data, &places[0], &places, "second");
    assert!(told.contains("Keyspace feed: 2 keys, causal"), "{told}");
    let new = Cluster::start(&data, places, "second");
    assert_eq!(at(&new, "counter add visits --keyspace feed --session fresh").ok(), "6\n");
    assert_eq!(at(&new, "get best --keyspace feed --session fresh").ok(), "best\n3\n");
    assert!(at(&new, "put third 1 --keyspace feed").failed(1).contains("limit of 2 keys"));
    let error = at(&new, "get best --keyspace feed --session old").failed(1);
    assert!(error.contains("from before a restore"), "{error}");
}
