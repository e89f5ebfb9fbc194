//! A test of causal keyspaces: sessions hop between the members during the faults, and use two causal keyspaces and a
//! strong one. Each answer must keep the level that it claims. Afterwards the replicas must agree on contents that have
//! every acknowledged write.

mod worker;

use std::time::Duration;

use quorate_client::native::{Keys, KeyspaceKind, KeyspaceSettings};
use tokio::task::JoinSet;

use crate::Test;
use crate::client::{OPEN_LIMIT, connect, create_keyspace, data_at};
use crate::eventual::judge::{Contents, Writes};
use crate::eventual::{Space, agreed, change_weights};
use crate::redis_client::Reply;
use crate::verdict::{Finding, Judged};
use worker::Worker;

/// The causal keyspaces. The first has a replica on each member, and the second has three replicas.
const CAUSAL: [&str; 2] = ["feed", "likes"];
/// The strong keyspace.
const STRONG: &str = "orders";
/// The time limit for one call. A session tries another member afterwards.
const PATIENCE: Duration = Duration::from_secs(1);

/// The time after the faults in which a leaving replica must have handed its writes over.
const HAND_OVER: Duration = Duration::from_secs(10);

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    let members = &test.members.clone();
    let mut spaces = Vec::new();
    for (name, kind, replicas) in [
        (CAUSAL[0], KeyspaceKind::Causal, members.len().min(7) as u32),
        (CAUSAL[1], KeyspaceKind::Causal, 0),
        (STRONG, KeyspaceKind::Strong, 0),
    ] {
        let settings = KeyspaceSettings { replicas, ..KeyspaceSettings::default() };
        create_keyspace(members, name, kind, settings).await?;
        spaces.push(Space { name, replicas: members.to_vec() });
    }
    let (journal, pace) = (test.journal(0)?, test.pace());
    let mut workers = JoinSet::new();
    for id in 0..test.clients {
        let client = |url: &String| connect(std::slice::from_ref(url), PATIENCE);
        let clients = members.iter().map(|it| Ok((it.name.clone(), client(&it.client_url)?)));
        let clients = clients.collect::<Result<_, String>>()?;
        let (journal, dice) = (journal.clone(), test.dice.fork(id.into()));
        quorate_env::spawn_in(&mut workers, Worker::new(id, clients, journal, dice).work(pace));
    }
    let weights = change_weights(members.to_vec(), test.dice.fork(u64::MAX));
    let injected =
        test.inject(&journal, test.reads(CAUSAL[1])?, workers.join_all(), weights).await?;
    test.cluster.say("the replicas exchange what they missed");
    let history = journal.history()?;
    let writes = Writes::of(&history, &CAUSAL, injected.clock_error)?;
    // A replica that leaves answers no reads while it hands its writes over. So the others may agree without those.
    let begun = quorate_env::Instant::now();
    let (agreed, kept) = loop {
        let (found, agreed) = agreed(&spaces, async |space| contents(space, &writes).await).await;
        let kept = writes.kept(&found);
        if !matches!(kept.finding, Finding::Broken(_)) || begun.elapsed() > HAND_OVER {
            break (agreed, kept);
        }
        tokio::time::sleep(HAND_OVER / 20).await;
    };
    let claimed = test.check("claimed", quorate_check::claimed::NAME, &history);
    Ok([injected.judged, vec![agreed, kept, claimed]].concat())
}

/// What each member has of a keyspace.
async fn contents(space: &Space, writes: &Writes) -> Result<Vec<Contents>, String> {
    let mut all = Vec::new();
    for member in &space.replicas {
        let data = data_at(member, space.name, OPEN_LIMIT)?.local(None);
        let items = data.scan(Keys::default()).rest().await;
        let items = items.map_err(|error| format!("{}: {error}", member.name))?;
        let absent = writes.keys(space).map(|(key, _)| (key.to_owned(), Reply::Text(None)));
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let present = items.iter().map(|item| {
            (format!("{}/{}", space.name, text(&item.key)), Reply::Text(Some(text(&item.value))))
        });
        all.push(absent.chain(present).collect());
    }
    Ok(all)
}
