//! The configuration of one application. Each version sets two keys to one new value.
//!
//! The configuration must be a linearizable register, a version must have one content, and a watcher must get growing versions up to the last one.

use crate::actor::{Actor, Failed};
use crate::client::{OPEN_LIMIT, create_keyspace, retry};
use crate::journal::text;
use crate::verdict::Judged;
use crate::{Test, probe};
use quorate_check::history::Value;
use quorate_client::native::{
    ConfigChangeOptions, ConfigEntry, ConfigGetRequest, ConfigGetResponse, ConfigSetRequest,
    ConfigWatchRequest, KeyspaceKind, KeyspaceSettings,
};
use quorate_client::{Client, Error, WriteError};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const KEYSPACE: &str = "settings";
const APP: &str = "shop";

/// What the clients have seen.
#[derive(Default)]
struct Versions {
    values: RefCell<BTreeMap<u64, String>>,
    /// The version that the watcher has.
    watched: Cell<u64>,
    complaints: RefCell<Vec<String>>,
}

impl Versions {
    fn note(&self, version: u64, value: &str) -> Value {
        if let Some(other) =
            self.values.borrow_mut().insert(version, value.to_owned()).filter(|it| it != value)
        {
            self.complaints.borrow_mut().push(format!("version {version} has {other} and {value}"));
        }
        text(value)
    }

    fn see(&self, answer: &ConfigGetResponse) -> Value {
        if answer.entries.len() != 2 {
            self.complaints.borrow_mut().push(format!("a version is torn: {answer:?}"));
        }
        answer.entries.iter().fold(Value::Nil, |_, entry| self.note(answer.version, &entry.value))
    }

    async fn watch(&self, client: &Client) {
        loop {
            let mut watcher =
                client.config_watch(ConfigWatchRequest { app: APP.into(), ..Default::default() });
            let mut last = 0;
            while let Ok(answer) = watcher.next().await {
                self.see(&answer);
                if std::mem::replace(&mut last, answer.version) > answer.version {
                    self.complaints
                        .borrow_mut()
                        .push(format!("a watcher went back to version {}", answer.version));
                }
                self.watched.set(last);
            }
            sleep(Duration::from_millis(100)).await;
        }
    }

    async fn step(&self, actor: &mut Actor<()>) {
        let (client, new, mut seen) = (actor.client.clone(), actor.unique(), 0);
        let read = async {
            Ok(self.see(&get(&client).await.inspect(|it| seen = it.version).map_err(Failed::read)?))
        };
        if let Ok(old) = actor.record(("read", APP, Value::Nil), read).await
            && actor.dice.below(2) == 0
        {
            let swap = async { Ok(self.note(set(&client, &new, Some(seen)).await?, &new)) };
            drop(actor.record(("cas", APP, Value::List(vec![old, text(&*new)])), swap).await);
        }
    }
}

async fn get(client: &Client) -> Result<ConfigGetResponse, Error> {
    client.config_get(ConfigGetRequest { app: APP.into(), ..Default::default() }).await
}

async fn set(client: &Client, value: &str, if_version: Option<u64>) -> Result<u64, WriteError> {
    let entries = ["a", "b"]
        .map(|key| ConfigEntry { key: key.into(), value: value.into(), secret: false })
        .into();
    let options = Some(ConfigChangeOptions { if_version, ..Default::default() });
    Ok(client
        .config_set(ConfigSetRequest { app: APP.into(), entries, options, ..Default::default() })
        .await?
        .version)
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    create_keyspace(&test.members, KEYSPACE, KeyspaceKind::Strong, KeyspaceSettings::default())
        .await?;
    let (client, journal, versions) =
        (test.client(KEYSPACE)?, test.journal(0)?, Versions::default());
    let begun = journal.invoke(journal.process(), "write", text(APP), text("first"));
    retry("the first version", async || set(&client, "first", None).await).await?;
    journal.answered(begun, Value::Nil);
    let probe = probe(test.each_member(KEYSPACE)?, async |client: Client| get(&client).await);
    let work = async {
        let injected = test
            .act((KEYSPACE, &journal, probe), async |actor| versions.step(actor).await, async {})
            .await?;
        let last = retry("the last version", async || get(&client).await).await?;
        let begun = journal.invoke(journal.process(), "read", text(APP), Value::Nil);
        journal.answered(begun, versions.see(&last));
        let caught_up = async {
            while versions.watched.get() < last.version {
                sleep(Duration::from_millis(100)).await;
            }
        };
        if timeout(OPEN_LIMIT, caught_up).await.is_err() {
            let why =
                format!("the watcher has version {} of {}", versions.watched.get(), last.version);
            versions.complaints.borrow_mut().push(why);
        }
        Ok::<_, String>(injected.judged)
    };
    let mut judged = tokio::select! {
        biased;
        judged = work => judged?,
        () = versions.watch(&client) => unreachable!("it never ends"),
    };
    judged.push(Judged::of(
        "versions",
        versions.complaints.take(),
        format!("{} versions", versions.values.borrow().len()),
    ));
    judged.push(test.check("linearizable", "register", &journal.history()?));
    Ok(judged)
}
