//! A test of causal keyspaces: sessions hop between the members during the faults, and use two causal keyspaces and a strong
//! one. Each answer must keep the level that it claims. Afterwards the replicas must agree on contents that have every
//! acknowledged write.

mod worker;

use std::time::Duration;

use quorate_client::native::{Keys, KeyspaceKind, KeyspaceSettings};
use tokio::task::JoinSet;

use crate::client::{OPEN_LIMIT, connect, create_keyspace, data_at};
use crate::course::Course;
use crate::eventual::judge::{Contents, Writes};
use crate::eventual::redis::Reply;
use crate::eventual::{Space, agreed, change_weights};
use crate::{News, Options, Report, Subject, verdict};
use worker::Worker;

/// The causal keyspaces. The first has a replica on each member, and the second has three replicas.
const CAUSAL: [&str; 2] = ["feed", "likes"];
/// The strong keyspace.
const STRONG: &str = "orders";
/// The time limit for one call. A session tries another member afterwards.
const PATIENCE: Duration = Duration::from_secs(1);

/// Injects faults for the given time, then lets the judges check the results.
pub async fn storm(
    options: &Options,
    subject: &Subject,
    tell: &dyn Fn(News),
) -> Result<Report, String> {
    let members = subject.members();
    let mut spaces = Vec::new();
    for (name, kind, replicas) in [
        (CAUSAL[0], KeyspaceKind::Causal, members.len() as u32),
        (CAUSAL[1], KeyspaceKind::Causal, 0),
        (STRONG, KeyspaceKind::Strong, 0),
    ] {
        let settings = KeyspaceSettings { replicas, ..KeyspaceSettings::default() };
        create_keyspace(members, name, kind, settings).await?;
        spaces.push(Space { name, replicas: members.to_vec() });
    }
    let mut course = Course::new(options, 0)?;
    let pace = Duration::from_secs_f64(f64::from(options.clients) / f64::from(options.rate));
    let mut workers = JoinSet::new();
    for id in 0..options.clients {
        let client = |url: &String| connect(std::slice::from_ref(url), PATIENCE);
        let clients = members.iter().map(|it| Ok((it.name.clone(), client(&it.client_url)?)));
        let clients = clients.collect::<Result<_, String>>()?;
        let (journal, dice) = (course.journal.clone(), course.dice.fork(id.into()));
        workers.spawn(Worker::new(id, clients, journal, dice).work(pace));
    }
    let weights = change_weights(members.to_vec(), course.dice.fork(u64::MAX));
    let (served, history, samples) =
        course.rage_at_replicas(options, subject, workers, weights, tell).await?;
    let writes = Writes::of(&history, &CAUSAL)?;
    let (found, agreed) = agreed(&spaces, async |space| contents(space, &writes).await).await;
    tell(News::Progress("the checkers work".to_owned()));
    let claimed = verdict::judge("claimed", quorate_check::claimed::NAME, &history);
    course.report(options, subject, samples, vec![served, agreed, writes.kept(&found), claimed])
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
