//! A test of a sharded keyspace: clients run transactions over several shards, while faults strike and the number of shards changes. The three
//! [workloads](worker) have a history each, and a checker of `quorate check` judges each history.

mod worker;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use quorate_base::Dice;
use quorate_check::history::{Event, History, NEMESIS, Value};
use quorate_client::native::{
    KeyspaceAlterRequest, KeyspaceDescribeRequest, KeyspaceKind, KeyspaceSettings, Sharding,
};
use quorate_client::{Client, Error};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::client::{PATIENCE, connect, create_keyspace, retry};
use crate::course::Course;
use crate::eventual::change_weights;
use crate::journal::{Journal, map, text, write_event};
use crate::verdict::{self, Judged};
use crate::{News, Options, Report, Subject};
use worker::{Worker, Workload};

const KEYSPACE: &str = "orders";
/// The most shards of a keyspace.
const MAX_SHARDS: u64 = 64;
/// The longest pause between two changes of the number of shards, in milliseconds. Some changes begin before the last one has ended.
const RESHARD_MS: u64 = 5_000;

/// Injects faults for the given time, then lets the judges check the results.
pub async fn storm(
    options: &Options,
    shards: u32,
    subject: &Subject,
    tell: &dyn Fn(News),
) -> Result<Report, String> {
    let members = subject.members();
    let settings = KeyspaceSettings { shards, ..KeyspaceSettings::default() };
    create_keyspace(members, KEYSPACE, KeyspaceKind::Strong, settings).await?;
    let urls: Vec<_> = members.iter().map(|member| member.client_url.clone()).collect();
    let client_of = |urls: &[String]| {
        connect(urls, PATIENCE)?.keyspace(KEYSPACE).map_err(|error| error.to_string())
    };
    let (mut course, client) = (Course::new(options, 0)?, client_of(&urls)?);
    let (journal, numbers) = (course.journal.clone(), Arc::new(AtomicU64::new(0)));
    let worker = |client, dice| Worker::new(client, journal.clone(), numbers.clone(), dice);
    let mut auditor = worker(client.clone(), course.dice.fork(u64::MAX - 1));
    auditor.open_accounts().await?;
    let pace = Duration::from_secs_f64(f64::from(options.clients) / f64::from(options.rate));
    let mut workers = JoinSet::new();
    for id in 0..usize::from(options.clients) {
        // A client of a single member notices stale answers when that member is cut off.
        let asked =
            if id % 2 == 0 { std::slice::from_ref(&urls[id / 2 % urls.len()]) } else { &urls };
        workers.spawn(worker(client_of(asked)?, course.dice.fork(id as u64)).work(pace));
    }
    // The first change begins before the faults, so that even a short test has one.
    let most = counts_around(shards).1;
    retry("the shards cannot be changed", async || reshard(&client, &journal, most).await).await?;
    let weights = change_weights(members.to_vec(), course.dice.fork(u64::MAX));
    let counts =
        keep_resharding(client.clone(), shards, journal.clone(), course.dice.fork(u64::MAX - 2));
    let operator = async {
        tokio::join!(weights, counts);
    };
    let served = course.rage_with(options, subject, workers, operator, tell).await?;
    tell(News::Progress("the last keys move, and all keys are read".to_owned()));
    let moved = moved(&client).await;
    let read = auditor.read_everything().await;
    let read =
        Judged::of("readable", Vec::from_iter(read.err()), "all keys after the faults".to_owned());
    let (history, samples) = journal.finish_all().map_err(|error| error.to_string())?;
    tell(News::Progress("the checkers work".to_owned()));
    let mut judged = vec![served, moved, read];
    for model in Workload::ALL.map(Workload::model) {
        let (part, file) = (part_of(&history, model), options.out.join(format!("{model}.jsonl")));
        save(&part, &file).map_err(|error| format!("{}: {error}", file.display()))?;
        judged.push(verdict::judge(model, model, &part));
    }
    course.report(options, subject, samples, judged)
}

/// The files of the workloads' histories.
pub fn histories() -> Vec<String> {
    Workload::ALL.iter().map(|workload| format!("{}.jsonl", workload.model())).collect()
}

/// The numbers of shards during a test: between half and twice the first number.
fn counts_around(first: u32) -> (u64, u64) {
    (u64::from(first).div_ceil(2), MAX_SHARDS.min(u64::from(first) * 2))
}

/// Begins a change of the number of shards, and records it.
async fn reshard(client: &Client, journal: &Journal, count: u64) -> Result<(), Error> {
    let (name, shards) = (KEYSPACE.to_owned(), Some(count as u32));
    client.keyspace_alter(KeyspaceAlterRequest { name, shards, ..Default::default() }).await?;
    journal.note("shards", map([("count", Value::Int(count as i64))]));
    Ok(())
}

async fn keep_resharding(client: Client, first: u32, journal: Arc<Journal>, mut dice: Dice) {
    let (least, most) = counts_around(first);
    loop {
        sleep(Duration::from_millis(dice.between(RESHARD_MS / 10, RESHARD_MS))).await;
        // A fault may prevent the change.
        let _ = reshard(&client, &journal, dice.between(least, most)).await;
    }
}

/// Checks that the last change of the number of shards ends.
async fn moved(client: &Client) -> Judged {
    let ended = retry("the last change of the number of shards does not end", async || {
        let request = KeyspaceDescribeRequest { name: KEYSPACE.to_owned() };
        let described =
            client.keyspace_describe(request).await.map_err(|error| error.to_string())?;
        let keyspace = described.keyspace.unwrap_or_default();
        let wanted = keyspace.settings.unwrap_or_default().shards as usize;
        let Sharding { shards, generation, moving, waiting_keys, .. } =
            keyspace.sharding.unwrap_or_default();
        if moving || shards.len() != wanted {
            return Err(format!(
                "{waiting_keys} keys wait, and there are {} shards of {wanted}",
                shards.len()
            ));
        }
        Ok(format!("{generation} changes of the number of shards, the last one to {wanted}"))
    });
    match ended.await {
        Ok(fine) => Judged::of("moved", Vec::new(), fine),
        Err(why) => Judged::of("moved", vec![why], String::new()),
    }
}

/// The events of one workload, and the faults. In the journal, the key of an event names its workload.
fn part_of(history: &History, model: &str) -> History {
    let name = text(model);
    let own = history.events.iter().filter(|event| event.key == name || event.process == NEMESIS);
    History::new(own.map(|event| Event { key: Value::Nil, ..event.clone() }).collect())
}

fn save(history: &History, path: &Path) -> io::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    history.events.iter().try_for_each(|event| write_event(&mut file, event))?;
    file.flush()
}
