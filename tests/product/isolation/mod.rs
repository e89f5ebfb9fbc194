//! Runs the schedules of `cases.txt` on Quorate and on PostgreSQL. PostgreSQL at repeatable read allows write skew, which shows that the runner can see an anomaly.

mod postgres;
mod quorate;

use std::collections::{BTreeMap, BTreeSet};

use quorate_client::Client;
use quorate_client::native::{KeyspaceCreateRequest, KeyspaceSettings};

use crate::support::Cluster;

const OK: &str = "ok";
const ABORTED: &str = "aborted";

#[derive(Clone, Debug)]
enum Step {
    Get(Vec<&'static str>),
    /// Reads all keys whose values are at least this number.
    Find(i64),
    Put(&'static str, i64),
    Commit,
    Rollback,
}

struct Line {
    text: &'static str,
    transaction: &'static str,
    step: Step,
    /// The answers with the anomaly, of Quorate and of PostgreSQL.
    answers: [&'static str; 3],
}

struct Case {
    name: &'static str,
    lines: Vec<Line>,
}

trait Database {
    /// The index of this database's answers in a line.
    const COLUMN: usize;

    /// Ends all transactions, and creates the keys a = 10 and b = 20 for a case.
    async fn prepare(&mut self, case: &Case);

    /// Runs a step, and returns its answer. The first step of a transaction begins it.
    async fn run(&mut self, transaction: &'static str, step: &Step) -> String;
}

fn parse_line(text: &'static str) -> Line {
    let mut columns = text.split('|').map(str::trim);
    let words: Vec<_> = columns.next().expect("a step").split(' ').collect();
    let number = |word: &str| word.parse().expect(text);
    let step = match words[1..] {
        ["get", ref keys @ ..] => Step::Get(keys.to_vec()),
        ["find", least] => Step::Find(number(least)),
        ["put", key, value] => Step::Put(key, number(value)),
        ["commit"] => Step::Commit,
        ["rollback"] => Step::Rollback,
        _ => panic!("no step: {text}"),
    };
    let answers = match columns.collect::<Vec<_>>()[..] {
        [] => [OK; 3],
        [same] => [same; 3],
        ref each => each.try_into().expect(text),
    };
    Line { text, transaction: words[0], step, answers }
}

fn cases() -> impl Iterator<Item = Case> {
    include_str!("cases.txt").split("\n\n").skip(1).map(|paragraph| {
        let (title, lines) = paragraph.split_once('\n').expect("a title and steps");
        let name = title.split(':').next().expect("a name");
        Case { name, lines: lines.lines().map(parse_line).collect() }
    })
}

/// Runs all cases, checks every answer, and returns the anomalies that the database has shown.
async fn anomalies<D: Database>(database: &mut D) -> Vec<&'static str> {
    let mut shown = BTreeMap::new();
    for case in cases() {
        database.prepare(&case).await;
        let (mut aborted, mut is_shown) = (BTreeSet::<&str>::new(), true);
        for Line { text, transaction, step, answers } in &case.lines {
            let answer = match aborted.contains(transaction) {
                true => ABORTED.to_owned(),
                false => database.run(transaction, step).await,
            };
            aborted.extend((answer == ABORTED).then_some(*transaction));
            assert_eq!(answer, answers[D::COLUMN], "{}: {text}", case.name);
            is_shown &= answer == answers[0];
        }
        shown.insert(case.name, is_shown);
    }
    assert_eq!(shown.len(), 10);
    shown.into_iter().filter_map(|(name, is_shown)| is_shown.then_some(name)).collect()
}

/// The answer to `find`.
fn found(pairs: impl Iterator<Item = String>) -> String {
    pairs.reduce(|all, next| format!("{all} {next}")).unwrap_or("nothing".to_owned())
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn quorate_shows_no_anomaly_with_or_without_shards() {
    let cluster = Cluster::single(&[]).await;
    let client = Client::with_endpoints([cluster.endpoint(0)]).unwrap();
    let settings = Some(KeyspaceSettings { shards: quorate::SHARDS, ..Default::default() });
    let request = KeyspaceCreateRequest { name: "sharded".into(), settings, ..Default::default() };
    client.keyspace_create(request).await.expect("a keyspace");
    for keyspace in ["default", "sharded"] {
        println!("keyspace {keyspace}");
        let mut database = quorate::Quorate::new(client.keyspace(keyspace).unwrap());
        assert_eq!(anomalies(&mut database).await, [""; 0]);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgresql_at_repeatable_read_shows_write_skew() {
    let mut server = postgres::Postgres::start().await;
    assert_eq!(anomalies(&mut server).await, ["G2", "G2-item"]);
}
