//! A strong keyspace through etcd's API: clients that read and write, watchers, and in the default keyspace a serializable reader at each member.

mod judge;
pub mod watcher;
mod worker;

use crate::client::{PATIENCE, connect_to, retry};
use crate::journal::{Journal, Log};
use crate::verdict::Judged;
use crate::{Member, Test};
use quorate_client::etcd::etcdserverpb::RangeRequest;
use quorate_client::{Client, FROM_KEY};
use quorate_env::spawn_in;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::task::JoinSet;
use watcher::{Told, changed_record};
use worker::{Worker, revision};

/// The watchers, and where they began.
struct Watchers {
    prefix: String,
    begin: i64,
    tasks: JoinSet<Result<(), String>>,
    told: Arc<Told>,
    /// The revision up to which they must receive everything.
    target: watch::Sender<Option<i64>>,
}

pub async fn run(
    test: &mut Test<'_>,
    keyspace: &str,
    operator: impl Future<Output = ()>,
) -> Result<Vec<Judged>, String> {
    let (urls, pace) = (test.urls(), test.pace());
    let first: Vec<Member> = test.members.iter().filter(|it| !it.is_spare).cloned().collect();
    let prefix = format!("chaos/{}/", quorate_env::time_of_day().as_millis());
    let begin = last_revision(&client_of(&first, keyspace)?).await?;
    let (journal, mut workers, mut readers) =
        (test.journal(begin)?, JoinSet::new(), JoinSet::new());
    for id in 0..usize::from(test.clients) {
        let own = std::slice::from_ref(&first[id / 2 % first.len()].client_url);
        let client = connect_to(keyspace, if id % 2 == 0 { own } else { &urls }, PATIENCE)?;
        let worker = Worker::new(id, client, journal.clone(), test.dice.fork(id as u64), &prefix);
        spawn_in(&mut workers, worker.work(pace));
    }
    // A member without a replica passes its reads to changing members.
    for (member, url) in urls.iter().enumerate().filter(|_| keyspace == "default") {
        let (journal, lives) = (journal.clone(), test.lives.clone());
        spawn_in(&mut readers, watcher::read_alone(member, url.clone(), journal, lives, pace));
    }
    let (told, target) = (Arc::<Told>::default(), watch::Sender::new(None));
    let mut tasks = JoinSet::new();
    for id in 0..4 {
        let (client, told) = (test.client(keyspace)?, told.clone());
        spawn_in(
            &mut tasks,
            watcher::follow(id, client, prefix.clone(), begin + 1, told, target.subscribe()),
        );
    }
    let injected =
        test.inject(&journal, test.reads(keyspace)?, workers.join_all(), operator).await?;
    let (mut judged, reads) = (injected.judged, readers.join_all().await);
    if !reads.is_empty() {
        let fine = format!("{} serializable reads", reads.iter().flatten().sum::<u64>());
        judged.push(Judged::of(
            "monotonic",
            reads.into_iter().filter_map(Result::err).collect(),
            fine,
        ));
    }
    let watchers = Watchers { prefix, begin, tasks, told, target };
    judged.extend(judge(test, keyspace, &injected.present, &journal, watchers).await?);
    Ok(judged)
}

fn client_of(members: &[Member], keyspace: &str) -> Result<Client, String> {
    let urls: Vec<String> = members.iter().map(|member| member.client_url.clone()).collect();
    connect_to(keyspace, &urls, PATIENCE)
}

/// Reads the final state of the cluster and runs the judges.
async fn judge(
    test: &Test<'_>,
    keyspace: &str,
    present: &[Member],
    journal: &Journal,
    Watchers { prefix, begin, tasks, told, target }: Watchers,
) -> Result<Vec<Judged>, String> {
    let client = client_of(present, keyspace)?;
    let last = match last_revision(&client).await {
        Ok(last) => last,
        Err(why) => {
            return Ok(vec![Judged::unknown("agreed", format!("nobody serves any more: {why}"))]);
        }
    };
    target.send_replace(Some(last));
    let lost: Vec<String> = tasks.join_all().await.into_iter().filter_map(Result::err).collect();
    // A watch of all keys leaves out the records of services, so their revisions would seem lost.
    if let Some(key) = changed_record(&client, begin + 1).await? {
        return Ok(vec![written_by_others(&key)]);
    }
    let (log, agreed) = judge::logs(keyspace, present, begin, last).await;
    let Some(log) = log else { return Ok(vec![agreed]) };
    journal.resolve(&log);
    let history = journal.history()?;
    if let Some(key) = foreign(&log, &prefix) {
        return Ok(vec![agreed, written_by_others(&key)]);
    }
    let (kept, linearizable) =
        (judge::kept(&history, &log, begin, last), test.check("linearizable", "etcd", &history));
    drop(history);
    let told = told.history(&log);
    test.save("watches", &told)?;
    let watches = match lost.is_empty() {
        true => test.check("watches", "watch", &told),
        false => Judged::of("watches", lost, String::new()),
    };
    Ok(vec![agreed, kept, linearizable, watches])
}

/// The newest revision, by a linearizable read.
async fn last_revision(client: &Client) -> Result<i64, String> {
    let read = async || match client
        .range(RangeRequest { key: FROM_KEY, ..RangeRequest::default() })
        .await
    {
        Err(error) if error.is("etcdserver: user name is empty") => Ok(None),
        answer => answer.map(|answer| Some(revision(&answer.header))),
    };
    retry("the newest revision cannot be read", read).await?.ok_or_else(|| {
        "access control is on in this cluster, and the clients of chaos do not log in: use another one, or \
         turn it off meanwhile (quorate auth disable)"
            .to_owned()
    })
}

fn written_by_others(key: &str) -> Judged {
    let why = format!(
        "somebody else wrote {key:?} meanwhile, so revisions tell nothing: use a cluster that nobody else uses, without --consul"
    );
    Judged::unknown("linearizable", why)
}

/// A key in the log that this test did not write.
fn foreign(log: &Log, prefix: &str) -> Option<String> {
    let keys = log.values().flatten().map(|(key, _)| key);
    keys.into_iter().find(|key| !key.starts_with(prefix)).cloned()
}
