//! Members whose time of day steps. `clock.c` is loaded into each of them.

use std::process::Command;
use std::time::UNIX_EPOCH;

use tempfile::TempDir;

use crate::commands::common::{quorate, until};
use crate::redis::client::{LISTEN, Redis};
use crate::support::cluster::Cluster;

const HOUR: i64 = 3_600;
const DATABASES: &str = "--redis-db=0=plain,1=plain:serial,2=causal,3=default";

/// Three members, each with a clock that the test sets.
struct Members {
    cluster: Cluster,
    files: TempDir,
    /// How often the keys were written.
    rounds: usize,
}

impl Members {
    /// Starts members whose clocks are wrong by these seconds.
    async fn start(offsets: [i64; 3]) -> Members {
        let files = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let (source, library) = (files.path().join("clock.c"), files.path().join("clock.so"));
        std::fs::write(&source, include_str!("clock.c")).unwrap();
        let mut compile = Command::new("cc");
        compile.args(["-shared", "-fPIC", "-o"]).args([&library, &source]);
        assert!(compile.status().expect("cc, which also links Rust programs").success());
        let mut cluster = Cluster::three(&[LISTEN, DATABASES]).await;
        for member in 0..3 {
            let file = format!("CLOCK_FILE={}/{member}", files.path().display());
            let preload = format!("LD_PRELOAD={}", library.display());
            cluster.run_inside(member, &["env".to_owned(), preload, file]);
        }
        let mut members = Members { cluster, files, rounds: 0 };
        members.restart(offsets).await;
        members.run(0, "keyspace create plain --kind eventual");
        members.run(0, "keyspace create causal --kind causal --write 3");
        members.until_served();
        members
    }

    fn set_clocks(&self, offsets: [i64; 3]) {
        let path = |name: &str| self.files.path().join(name);
        for (member, seconds) in offsets.into_iter().enumerate() {
            std::fs::write(path("new"), seconds.to_string()).unwrap();
            std::fs::rename(path("new"), path(&member.to_string())).unwrap();
        }
    }

    async fn restart(&mut self, offsets: [i64; 3]) {
        (0..3).for_each(|member| self.cluster.kill(member));
        self.set_clocks(offsets);
        (0..3).for_each(|member| self.cluster.start_again(member));
        self.cluster.until_ready().await.expect("the members start");
        for (member, seconds) in offsets.into_iter().enumerate() {
            let time = Redis::connect(&self.cluster, member).ask("TIME");
            let shown: i64 = time[1..].split(' ').next().unwrap().parse().unwrap();
            let ahead = shown - UNIX_EPOCH.elapsed().unwrap().as_secs() as i64;
            assert!((ahead - seconds).abs() < 30, "the clock is {ahead} s ahead, not {seconds} s");
        }
    }

    fn until_served(&self) {
        for (member, database) in (0..3).flat_map(|member| (0..4).map(move |it| (member, it))) {
            let mut redis = Redis::connect(&self.cluster, member);
            let lines = [format!("SELECT {database}"), format!("SET ready{database} 1")];
            until("the member serves", || {
                lines.iter().all(|it| redis.ask(it) == "OK").then_some(())
            });
        }
    }

    fn run(&self, member: usize, line: &str) -> String {
        let line = format!("{line} --endpoints {}", self.cluster.endpoint(member));
        quorate(self.files.path(), &line).ok()
    }

    fn connect(&self, database: usize) -> [Redis; 3] {
        [0, 1, 2].map(|member| {
            let mut redis = Redis::connect(&self.cluster, member);
            assert_eq!(redis.ask(&format!("SELECT {database}")), "OK");
            redis
        })
    }

    /// Writes the same keys as in all rounds before, in each database and at each member. That works whatever the clocks show.
    fn write(&mut self) {
        for database in 0..4 {
            let mut clients = self.connect(database);
            for member in 0..3 {
                let count = (3 * self.rounds + member + 1).to_string();
                for (at, line, reply) in [
                    (member, format!("SET text{database} {count}"), "OK"),
                    (member + 1, format!("GET text{database}"), &count),
                    (member, format!("INCR count{database}"), &count),
                    (member, format!("APPEND log{database} x"), &count),
                    (member, format!("SADD set{database} m"), "1"),
                    (member + 1, format!("DEL set{database}"), "1"),
                    (member + 2, format!("EXISTS set{database}"), "0"),
                ] {
                    assert_eq!(
                        clients[at % 3].ask(&line),
                        reply,
                        "{line} in round {}",
                        self.rounds
                    );
                }
            }
        }
        self.rounds += 1;
    }

    /// Checks all that needs clocks which agree.
    fn check(&mut self) {
        self.write();
        let round = self.rounds;
        for database in 0..4 {
            let mut clients = self.connect(database);
            let hits = format!("hits{database}/{round}");
            for (client, count) in clients.iter_mut().zip(["1", "2", "3"]) {
                assert_eq!(client.ask(&format!("INCR {hits}")), count, "{hits}");
                assert_eq!(client.ask(&format!("EXPIRE {hits} 50")), "1", "{hits}");
            }
            assert_eq!(clients[0].ask(&format!("PEXPIRE {hits} 1")), "1");
            let has_expired = || (clients[1].ask(&format!("EXISTS {hits}")) == "0").then_some(());
            until("the key expires", has_expired);
            assert_eq!(clients[2].ask(&format!("INCR {hits}")), "1", "{hits}");
            if database % 2 == 1 {
                let take = format!("SET lock{database}/{round} me NX PX 50000");
                assert_eq!(clients.map(|mut client| client.ask(&take)), ["OK", "null", "null"]);
            }
        }
        let tickets =
            self.run(round % 3, &format!("counter add t{round} --serial --keyspace plain"));
        assert_eq!(tickets, "1\n");
        self.run(0, "keyspace sync plain");
    }
}

#[tokio::test]
async fn steps_of_running_clocks_are_harmless_once_the_clocks_agree() {
    let mut members = Members::start([60; 3]).await;
    members.write();
    for offsets in [[0; 3], [2 * HOUR; 3], [-HOUR; 3], [0, 5 * HOUR, 0], [0, 0, -HOUR], [3, 0, 0]] {
        members.set_clocks(offsets);
        members.write();
        members.set_clocks([0; 3]);
        members.check();
    }
}

#[tokio::test]
async fn stamps_of_a_fast_clock_are_harmless_after_a_restart() {
    let mut members = Members::start([3 * HOUR, 0, 0]).await;
    members.write();
    for offsets in [[0; 3], [-HOUR; 3]] {
        members.restart(offsets).await;
        members.until_served();
        members.check();
    }
}

#[tokio::test]
async fn a_step_forward_removes_no_event() {
    let mut members = Members::start([0; 3]).await;
    members.run(0, "stream append orders placed {}");
    members.set_clocks([2 * HOUR; 3]);
    // This command applies the retention at once.
    members.run(0, "stream retain orders --max-age 1h");
    members.set_clocks([0; 3]);
    assert!(members.run(0, "stream read orders").contains("placed"));

    // The same holds for members that start with a fast clock, also twice.
    for age in ["61m", "62m"] {
        members.restart([2 * HOUR; 3]).await;
        members.run(0, &format!("stream retain orders --max-age {age}"));
    }
    members.set_clocks([0; 3]);
    assert!(members.run(0, "stream read orders").contains("placed"));
}

#[tokio::test]
async fn a_client_takes_new_operation_ids_after_a_step_back() {
    let members = Members::start([HOUR; 3]).await;
    let client = quorate_client::Client::with_endpoints([members.cluster.endpoint(0)]).unwrap();
    let data = client.data().serial();
    data.put("key", "before").await.unwrap();
    members.set_clocks([0; 3]);
    data.put("key", "after").await.unwrap();
}
