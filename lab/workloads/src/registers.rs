//! Registers of Quorate's own API, which must be linearizable while they move: serial keys of an eventual keyspace, or
//! keys of a strong one.
//!
//! In a strong keyspace the client repeats writes under their operation ids.

use crate::actor::{Actor, Failed, lossy};
use crate::client::create_keyspace;
use crate::eventual::change_weights;
use crate::journal::text;
use crate::verdict::Judged;
use crate::{Test, probe};
use quorate_check::history::Value;
use quorate_client::native::{KeyspaceKind, KeyspaceSettings};
use quorate_client::{Client, Data};

const KEYSPACE: &str = "registers";
/// The number of answered operations after which the clients use new keys. Short histories are quick to check.
const ROUND: u64 = 100;

pub async fn run(test: &mut Test<'_>, kind: KeyspaceKind) -> Result<Vec<Judged>, String> {
    create_keyspace(&test.members, KEYSPACE, kind, KeyspaceSettings::default()).await?;
    let (journal, weights) =
        (test.journal(0)?, change_weights(test.members.clone(), test.dice.fork(u64::MAX)));
    let keys = move |client: &Client| match kind {
        KeyspaceKind::Eventual => client.data().serial(),
        _ => client.data(),
    };
    let all = test.each_member(KEYSPACE)?.iter().map(keys).collect();
    let probe = probe(all, async |data: Data| data.get("ready").await);
    let step = async |actor: &mut Actor<()>| step(keys(&actor.client), actor).await;
    let mut judged = test.act((KEYSPACE, &journal, probe), step, weights).await?.judged;
    judged.push(test.check("linearizable", "register", &journal.history()?));
    Ok(judged)
}

async fn step(data: Data, actor: &mut Actor<()>) {
    let key = format!("{}.{}", actor.journal.acknowledged() / ROUND, actor.dice.below(3));
    let new = actor.unique();
    if actor.dice.below(4) == 0 {
        let write = async { Ok(data.put(&key, &new).await.map(|_| Value::Nil)?) };
        return drop(actor.record(("write", &key, text(&*new)), write).await);
    }
    let read = async {
        Ok(data
            .get(&key)
            .await
            .map_err(Failed::read)?
            .value
            .map_or(Value::Nil, |item| lossy(&item.value)))
    };
    if let Ok(seen) = actor.record(("read", &key, Value::Nil), read).await
        && actor.dice.below(2) == 0
    {
        let expected = seen.as_name().map(str::as_bytes);
        let swap =
            async { Ok(data.compare_and_set(&key, expected, &new).await.map(|()| Value::Nil)?) };
        drop(actor.record(("cas", &key, Value::List(vec![seen.clone(), text(&*new)])), swap).await);
    }
}
