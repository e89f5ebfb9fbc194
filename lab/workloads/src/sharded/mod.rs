//! A test of a sharded keyspace: clients run transactions over several shards, while faults strike and the number of shards changes. The three
//! [workloads](worker) have a history each, and a checker of `quorate check` judges each history.

mod worker;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use quorate_base::Dice;
use quorate_check::history::Value;
use quorate_client::native::{
    KeyspaceAlterRequest, KeyspaceDescribeRequest, KeyspaceKind, KeyspaceSettings, Sharding,
};
use quorate_client::{Client, Error};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::Test;
use crate::client::{PATIENCE, connect, create_keyspace, retry};
use crate::eventual::change_weights;
use crate::journal::{Journal, map, part_of};
use crate::verdict::Judged;
use worker::{Worker, Workload};

const KEYSPACE: &str = "orders";
/// The most shards of a keyspace.
const MAX_SHARDS: u64 = 64;
/// The longest pause between two changes of the number of shards, in milliseconds. Some changes begin before the last one has ended.
const RESHARD_MS: u64 = 5_000;

pub async fn run(test: &mut Test<'_>, shards: u32) -> Result<Vec<Judged>, String> {
    let members = &test.members.clone();
    let settings = KeyspaceSettings { shards, ..KeyspaceSettings::default() };
    create_keyspace(members, KEYSPACE, KeyspaceKind::Strong, settings).await?;
    let urls: Vec<_> = members.iter().map(|member| member.client_url.clone()).collect();
    let client_of = |urls: &[String]| {
        connect(urls, PATIENCE)?.keyspace(KEYSPACE).map_err(|error| error.to_string())
    };
    let (journal, client) = (test.journal(0)?, client_of(&urls)?);
    let numbers = Arc::new(AtomicU64::new(0));
    let worker = |client, dice| Worker::new(client, journal.clone(), numbers.clone(), dice);
    let mut auditor = worker(client.clone(), test.dice.fork(u64::MAX - 1));
    auditor.open_accounts().await?;
    let pace = test.pace();
    let mut workers = JoinSet::new();
    for id in 0..usize::from(test.clients) {
        // A client of a single member notices stale answers when that member is cut off.
        let asked =
            if id % 2 == 0 { std::slice::from_ref(&urls[id / 2 % urls.len()]) } else { &urls };
        quorate_env::spawn_in(
            &mut workers,
            worker(client_of(asked)?, test.dice.fork(id as u64)).work(pace),
        );
    }
    // The first change begins before the faults, so that even a short test has one.
    let most = counts_around(shards).1;
    retry("the shards cannot be changed", async || reshard(&client, &journal, most).await).await?;
    let weights = change_weights(members.to_vec(), test.dice.fork(u64::MAX));
    let counts =
        keep_resharding(client.clone(), shards, journal.clone(), test.dice.fork(u64::MAX - 2));
    let operator = async {
        tokio::join!(weights, counts);
    };
    let injected =
        test.inject(&journal, test.reads(KEYSPACE)?, workers.join_all(), operator).await?;
    test.cluster.say("the last keys move, and all keys are read");
    let moved = moved(&client).await;
    let read = auditor.read_everything().await;
    let read =
        Judged::of("readable", Vec::from_iter(read.err()), "all keys after the faults".to_owned());
    let (history, mut judged) = (journal.history()?, [injected.judged, vec![moved, read]].concat());
    for model in Workload::ALL.map(Workload::model) {
        let part = part_of(&history, model);
        test.save(model, &part)?;
        judged.push(test.check(model, model, &part));
    }
    Ok(judged)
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
