//! Backups during faults, and a restore of the last one.
//!
//! Each client writes growing numbers in one session: to a strong keyspace, to a causal one, to an eventual one, and to
//! two keys of a sharded one in one transaction. The restored cluster must have what was acknowledged before the backup
//! began, both keys of a transaction or neither, and no number without the earlier writes of its session.

use crate::actor::{Actor, Failed};
use crate::client::{OPEN_LIMIT, PATIENCE, connect, connect_to, create_keyspace, retry};
use crate::verdict::Judged;
use crate::{Backup, Test};
use quorate_check::history::Value;
use quorate_client::data::Session;
use quorate_client::native::{BackupSaveRequest, CutBeginRequest, KeyspaceKind, KeyspaceSettings};
use quorate_client::{Client, Data, WriteError};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The keyspaces in the order of the writes, with their kinds and shards.
const KEYSPACES: [(&str, KeyspaceKind, u32); 4] = [
    ("strong", KeyspaceKind::Strong, 0),
    ("causal", KeyspaceKind::Causal, 0),
    ("eventual", KeyspaceKind::Eventual, 0),
    ("sharded", KeyspaceKind::Strong, 2),
];

/// The last acknowledged number of each client in each keyspace.
type Numbers = BTreeMap<(u16, usize), u64>;

/// The key of a number. Each is written once, because a write with an unknown outcome may arrive late.
fn key(client: u16, number: u64) -> String {
    format!("{client}/{number}")
}

/// Saves all keyspaces at one cut.
async fn save(client: &Client) -> Result<Backup, Box<dyn Error>> {
    let mut held = client.cut_begin(CutBeginRequest {}).await?;
    let (cut, mut backup) = (held.message().await?.ok_or("no cut")?, Backup::new());
    for info in cut.keyspaces {
        let (request, mut bytes) =
            (BackupSaveRequest { keyspace: info.id, cut: cut.cut }, Vec::new());
        let mut parts = client.backup_save(request).await?;
        while let Some(part) = parts.message().await? {
            bytes.extend_from_slice(&part.blob);
        }
        backup.push((info, bytes));
    }
    Ok(backup)
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    for (name, kind, shards) in KEYSPACES {
        create_keyspace(
            &test.members,
            name,
            kind,
            KeyspaceSettings { shards, ..Default::default() },
        )
        .await?;
    }
    let (journal, written, saved) =
        (test.journal(0)?, RefCell::new(Numbers::new()), RefCell::new(None));
    let (urls, mut dice) = (test.urls(), test.dice.fork(u64::MAX));
    let mut attempt = async || {
        let (before, member) = (written.borrow().clone(), dice.below(urls.len() as u64) as usize);
        let backup = timeout(OPEN_LIMIT, save(&connect(&urls[member..=member], PATIENCE)?)).await;
        saved.replace(Some((
            backup.map_err(|_| "no end")?.map_err(|error| error.to_string())?,
            before,
        )));
        Ok::<_, String>(())
    };
    let operator = async {
        loop {
            sleep(Duration::from_secs(2)).await;
            // A fault may prevent the backup.
            let _ = attempt().await;
        }
    };
    let (probe, members) = (test.reads(KEYSPACES[0].0)?, test.each_member("default")?);
    let mut judged = test
        .act(
            ("default", &journal, probe),
            async |actor| step(actor, &members, &written).await,
            operator,
        )
        .await?
        .judged;
    if saved.borrow().is_none() {
        retry("no backup succeeds", &mut attempt).await?;
    }
    let (backup, before) = saved.take().expect("one has succeeded");
    let urls: Vec<String> =
        test.cluster.restore(backup).await?.into_iter().map(|it| it.client_url).collect();
    let mut found = Vec::new();
    for (name, ..) in KEYSPACES {
        let data = connect_to(name, &urls, PATIENCE)?.data();
        let items =
            retry("the restored cluster", async || data.scan(Default::default()).rest().await)
                .await?;
        found.push(
            items
                .iter()
                .map(|item| String::from_utf8_lossy(&item.key).into_owned())
                .collect::<Vec<_>>(),
        );
    }
    judged.push(Judged::of(
        "restored",
        judge(&found, &before),
        format!("{} keys", found.iter().map(Vec::len).sum::<usize>()),
    ));
    Ok(judged)
}

/// `found` has the keys of each restored keyspace.
fn judge(found: &[Vec<String>], before: &Numbers) -> Vec<String> {
    let mut complaints = Vec::new();
    let mut expect = |at: usize, key: &str, why: &str| {
        complaints.extend(
            (!found[at].iter().any(|it| it == key))
                .then(|| format!("{} lacks {key}, {why}", KEYSPACES[at].0)),
        );
    };
    for (&(client, at), &number) in before {
        expect(at, &key(client, number), "which was acknowledged before the backup");
    }
    for (at, keys) in found.iter().enumerate().skip(1) {
        for key in keys.iter().filter(|key| !key.starts_with("twin/")) {
            expect(at - 1, key, "which its session wrote before the next keyspace");
        }
    }
    for key in &found[3] {
        let twin = key.strip_prefix("twin/").map_or_else(|| format!("twin/{key}"), str::to_owned);
        expect(3, &twin, "a half of a transaction");
    }
    complaints
}

/// The state of a client is its session and its last number. It gives a number up when a write fails.
async fn step(
    actor: &mut Actor<(Option<Session>, u64)>,
    members: &[Client],
    written: &RefCell<Numbers>,
) {
    actor.state.1 += 1;
    let (session, number) = (actor.state.0.get_or_insert_with(Session::new).clone(), actor.state.1);
    let key = key(actor.id, number);
    for (at, (name, ..)) in KEYSPACES.into_iter().enumerate() {
        // Only the session token tells the next member of a cut.
        let member = &members[actor.dice.below(members.len() as u64) as usize];
        let data = member.keyspace(name).expect("the name is valid").data().in_session(&session);
        if actor
            .record(("write", name, Value::Int(number as i64)), write(&data, &key, at == 3))
            .await
            .is_err()
        {
            return;
        }
        written.borrow_mut().insert((actor.id, at), number);
    }
}

async fn write(data: &Data, key: &str, has_twin: bool) -> Result<Value, Failed> {
    if !has_twin {
        return Ok(data.put(key, "x").await.map(|_| Value::Nil)?);
    }
    let both = data.transaction(async |tx| {
        tx.put(key, "x");
        tx.put(format!("twin/{key}"), "x");
        Ok::<_, WriteError>(Value::Nil)
    });
    Ok(both.await?)
}
