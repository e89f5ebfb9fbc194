//! A ledger on all members, of which as many lie as it tolerates. Clients append, read and follow, and an operator
//! rotates keys. The liars also change the record of the ledger in the catalogue, so the clients name it by its origin.
//!
//! | judge | question |
//! |---|---|
//! | kept | is each acknowledged append in the ledger once, at its index, and no refused one? |
//! | one-history | does the last checkpoint contain every one that a client has verified? Was each honest member believed? |
//! | fresh | does a checkpoint of an honest member have all appends that were acknowledged before? |
//! | followed | has the follower received exactly the ledger? |

use crate::actor::{Actor, Failed};
use crate::client::{OPEN_LIMIT, PATIENCE, PAUSE, connect, retry};
use crate::journal::text;
use crate::verdict::Judged;
use crate::{Test, probe};
use quorate_base::Dice;
use quorate_check::history::Value;
use quorate_client::ledger::{Error, Ledger, Signed};
use quorate_client::native::{
    KeyspaceCreateRequest, KeyspaceKind, KeyspaceSettings, LedgerInstruction,
};
use quorate_client::{Client, Outcome};
use quorate_ledger::{Instruction, Note, Roster};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const NAME: &str = "audit";

/// The names of the members that lie in a ledger of this many members, for the flag `--chaos-liars`.
pub fn liars(members: usize, seed: u64) -> Vec<String> {
    let name = |liar| format!("n{}", 1 + (seed as usize).wrapping_add(liar) % members);
    (0..members.saturating_sub(1) / 3).map(name).collect()
}

/// What the clients have observed.
#[derive(Default)]
struct Observed {
    /// The index of each acknowledged entry, and `None` for a refused one.
    appended: BTreeMap<Vec<u8>, Option<u64>>,
    /// The least size that has all acknowledged entries.
    size: u64,
    /// The newest checkpoint of each client.
    verified: BTreeMap<u16, Arc<Signed>>,
    followed: Vec<Vec<u8>>,
    disbelieved: Vec<String>,
    stale: Vec<String>,
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    let (mut honest, count) = (test.members.clone(), test.members.len());
    honest.retain(|member| !test.liars.contains(&member.name));
    let client =
        connect(&Vec::from_iter(honest.iter().map(|it| it.client_url.clone())), OPEN_LIMIT)?;
    let origin = create(&client, count).await?;
    let (ledger, journal, seen) =
        (open(&client, &origin), test.journal(0)?, RefCell::<Observed>::default());
    let members = test.each_member(&origin)?.into_iter().zip(&test.members);
    let members = Vec::from_iter(
        members.map(|(client, it)| honest.contains(it).then(|| open(&client, &origin))),
    );
    let probe = probe(members.clone(), async |ledger: Option<Ledger>| match ledger {
        Some(ledger) => ledger.checkpoint().await.map(drop),
        None => Ok(()),
    });
    let (follower, liars) = (open(&test.client(&origin)?, &origin), test.liars.clone());
    let operator = rotate_keys(test.cluster, &client, &ledger, &members, test.dice.fork(7));
    let work = async {
        let step = async |actor: &mut Actor<()>| step(actor, &origin, &liars, &seen).await;
        let injected = test.act((&origin, &journal, probe), step, operator).await?;
        let last =
            retry("the ledger has no checkpoint", async || ledger.checkpoint().await).await?;
        let (mut log, size) = (Vec::new(), last.checkpoint.size);
        while (log.len() as u64) < size {
            let read =
                async || ledger.read(log.len() as u64, (size - log.len() as u64) as u32).await;
            log.extend(
                retry("the ledger cannot be read", read)
                    .await?
                    .entries
                    .iter()
                    .map(|it| it.to_vec()),
            );
        }
        let mut all = Vec::from_iter(seen.borrow().verified.values().cloned());
        for member in members.iter().flatten() {
            all.push(
                retry("a member has no checkpoint", async || member.checkpoint().await).await?,
            );
        }
        let (last, mut forks) = (
            retry("the ledger has no checkpoint", async || ledger.checkpoint().await).await?,
            Vec::new(),
        );
        for signed in all {
            forks.extend(
                ledger.prove(&signed.note, &last).await.err().map(|error| error.to_string()),
            );
        }
        let caught_up = async {
            while seen.borrow().followed.len() < log.len() {
                sleep(5 * PAUSE).await;
            }
        };
        // The judge says what is missing.
        let _ = timeout(OPEN_LIMIT, caught_up).await;
        let epochs = ledger.trusted().map_or(0, |it| it.policy.epochs().len());
        Ok([injected.judged, judge(&log, &seen.borrow(), forks, epochs)].concat())
    };
    tokio::select! {
        biased;
        judged = work => judged,
        never = follow(&follower, &seen) => never,
    }
}

/// Creates the ledger, and returns its origin.
async fn create(client: &Client, count: usize) -> Result<String, String> {
    let settings = Some(KeyspaceSettings { replicas: count as u32, ..Default::default() });
    let request = KeyspaceCreateRequest { name: NAME.into(), kind: KeyspaceKind::LEDGER, settings };
    // A reset connection may lose the question for a key. Then nothing was created, and a user tries again.
    let attempt = async || match client.keyspace_create(request.clone()).await {
        Err(error) if error.to_string().contains("needs the keys") => Err(error),
        Err(error) if error.to_string().contains("the ledger is created") => Ok(Ok(())),
        other => Ok(other.map(drop)),
    };
    let failure = "the ledger cannot be created";
    retry(failure, attempt).await?.map_err(|error| format!("{failure}: {error}"))?;
    let first = open(client, NAME);
    let first = retry("the ledger does not begin", async || first.checkpoint().await).await?;
    Ok(first.checkpoint.origin.clone())
}

fn open(client: &Client, name: &str) -> Ledger {
    client.ledger(name).expect("the name is plain")
}

async fn step(actor: &mut Actor<()>, origin: &str, liars: &[String], seen: &RefCell<Observed>) {
    let (ledger, id, least) = (open(&actor.client, origin), actor.unique(), seen.borrow().size);
    let is_honest =
        actor.client.options().endpoints.len() == 1 && !liars.contains(&actor.member.name);
    let failed = |error: Error| {
        let disbelieved = is_honest && matches!(error, Error::Unproven(_));
        seen.borrow_mut().disbelieved.extend(disbelieved.then(|| error.to_string()));
        if error.outcome() == Outcome::Unknown { Failed::Unknown } else { Failed::read(error) }
    };
    let (kind, index) = (actor.dice.below(32), actor.dice.below(least.max(1)));
    let read = async {
        let size = if kind < 3 {
            ledger.checkpoint().await
        } else {
            ledger.read(index, 3).await.map(|it| it.signed)
        };
        let size = size.map_err(failed)?.checkpoint.size;
        let is_stale = is_honest && kind < 3 && size < least;
        seen.borrow_mut()
            .stale
            .extend(is_stale.then(|| format!("a checkpoint has {size} of {least} entries")));
        Ok(Value::Int(size as i64))
    };
    // Large entries fill the journal, so that summaries replace it.
    let padding = if kind == 6 { " ".repeat(60_000) } else { String::new() };
    let entries = Vec::from_iter(
        (0..=kind % 3 + u64::from(kind == 6) * 3)
            .map(|at| format!("{id}/{at}{padding}").into_bytes()),
    );
    let append = async {
        let once = async || {
            ledger
                .append_once(&id, entries.iter().cloned().map(Into::into).collect())
                .await
                .map_err(failed)
        };
        let answer = match once().await {
            Err(Failed::Unknown) => once().await.map_err(|_| Failed::Unknown),
            answer => answer,
        };
        let (mut seen, index) = (seen.borrow_mut(), answer.as_ref().ok().map(|it| it.index));
        if !matches!(answer, Err(Failed::Unknown)) {
            seen.appended.extend(
                (0..).zip(&entries).map(|(at, entry)| (entry.clone(), index.map(|it| it + at))),
            );
        }
        seen.size = seen.size.max(index.map_or(0, |index| index + entries.len() as u64));
        answer.map(|it| Value::Int(it.index as i64))
    };
    let _ = match kind {
        0..6 if least > 0 => actor.record(("read", NAME, Value::Int(index as i64)), read).await,
        _ => actor.record(("append", NAME, text(&*id)), append).await,
    };
    seen.borrow_mut()
        .verified
        .extend(ledger.trusted().and_then(|it| it.newest).map(|it| (actor.id, it)));
}

async fn follow<Never>(ledger: &Ledger, seen: &RefCell<Observed>) -> Never {
    loop {
        let next = seen.borrow().followed.len() as u64;
        if let Ok(page) = ledger.follow(next).await {
            seen.borrow_mut().followed.extend(page.entries.iter().map(|it| it.to_vec()));
        }
        sleep(5 * PAUSE).await;
    }
}

/// Gives one honest member after the other a new key. `members` has a handle for each honest one.
async fn rotate_keys(
    cluster: &dyn crate::Cluster,
    client: &Client,
    ledger: &Ledger,
    members: &[Option<Ledger>],
    mut dice: Dice,
) {
    let honest = Vec::from_iter((0..members.len()).filter(|at| members[*at].is_some()));
    let id_of = |key: &quorate_ledger::PublicKey| {
        u64::from_str_radix(key.name().rsplit('@').next()?, 16).ok()
    };
    loop {
        sleep(Duration::from_millis(dice.between(500, 8_000))).await;
        let chosen = honest[dice.below(honest.len() as u64) as usize];
        let (Ok(key), Ok(_)) = (cluster.ledger_key(chosen, true), ledger.local_checkpoint().await)
        else {
            continue;
        };
        let policy = ledger.trusted().expect("it has a checkpoint").policy;
        let mut keys = policy.epoch().roster.keys().clone();
        keys.insert(
            quorate_base::NodeId(id_of(key.public()).expect("a member's key")),
            key.public().clone(),
        );
        let roster = Roster::new(keys).ok();
        let note = Instruction::new(
            policy.origin(),
            policy.epoch().number,
            [dice.next_u64() as u8; 32],
            roster,
        )
        .to_string();
        let approve = async |at: &usize| {
            let key = cluster.ledger_key(*at, false).ok()?;
            let request = LedgerInstruction {
                member: id_of(key.public())?,
                note: Note::signed(note.clone(), [&key]).to_string(),
            };
            timeout(PATIENCE, client.ledger_instruct(request)).await.ok()
        };
        futures_util::future::join_all(honest.iter().map(approve)).await;
    }
}

fn judge(log: &[Vec<u8>], seen: &Observed, forks: Vec<String>, epochs: usize) -> Vec<Judged> {
    let shown = |entry: &[u8]| String::from_utf8_lossy(entry).trim_end().to_owned();
    let (mut kept, mut found) = (Vec::new(), BTreeMap::new());
    for (index, entry) in (0..).zip(log) {
        kept.extend(
            found
                .insert(entry, index)
                .map(|first| format!("{} is at {first} and at {index}", shown(entry))),
        );
    }
    for (entry, told) in
        seen.appended.iter().filter(|(entry, told)| found.get(entry) != told.as_ref())
    {
        kept.push(format!(
            "{} is at {:?}, and its client expects {told:?}",
            shown(entry),
            found.get(entry)
        ));
    }
    let other = (0..log.len()).find(|at| seen.followed.get(*at) != log.get(*at));
    let other = other.map(|at| {
        format!("the follower has {:?} at {at}", seen.followed.get(at).map(|it| shown(it)))
    });
    let fine = format!("{} entries", log.len());
    vec![
        Judged::of("kept", kept, fine.clone()),
        Judged::of(
            "one-history",
            [forks, seen.disbelieved.clone()].concat(),
            format!("{epochs} epochs"),
        ),
        Judged::of("fresh", seen.stale.clone(), fine.clone()),
        Judged::of("followed", Vec::from_iter(other), fine),
    ]
}
