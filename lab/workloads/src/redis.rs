//! Redis in a strong keyspace: a linearizable counter, transfers in transactions, and a lock that expires.

use crate::actor::{Actor, Failed};
use crate::client::{create_keyspace, retry};
use crate::journal::{part_of, text};
use crate::redis_client::{Redis, Reply};
use crate::verdict::Judged;
use crate::{Member, Test, probe};
use quorate_check::history::Value;
use quorate_client::native::{KeyspaceKind, KeyspaceSettings};
use quorate_env::Instant;
use std::cell::RefCell;
use std::ops::Range;
use std::time::Duration;

/// The keyspace and its number in [`crate::REDIS_DATABASES`].
const DATABASE: (&str, usize) = ("strong", 2);
const ACCOUNTS: [&str; 3] = ["a", "b", "c"];
/// How long the lock lasts.
const TTL: Duration = Duration::from_secs(2);

async fn connect(member: &Member) -> Result<Redis, String> {
    Redis::connect(member.redis.as_deref().ok_or("a member serves no Redis clients")?, DATABASE.1)
        .await
}

/// Sends commands one after the other, and returns the last reply. A failure ends the connection.
async fn call(
    connection: &mut Option<Redis>,
    member: &Member,
    commands: &[&[&str]],
) -> Result<Reply, Failed> {
    let mut redis = match connection.take() {
        Some(redis) => redis,
        None => connect(member).await.map_err(Failed::Refused)?,
    };
    let mut reply = Reply::Text(None);
    for command in commands {
        reply = redis
            .call(command)
            .await
            .ok()
            .filter(|it| !matches!(it, Reply::Error(_)))
            .ok_or(Failed::Unknown)?;
    }
    *connection = Some(redis);
    Ok(reply)
}

fn number(text: &str) -> Value {
    text.parse().map_or_else(|_| Value::Str(text.into()), Value::Int)
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    create_keyspace(&test.members, DATABASE.0, KeyspaceKind::Strong, KeyspaceSettings::default())
        .await?;
    let data = test.client(DATABASE.0)?.data();
    for account in ACCOUNTS {
        retry("an account cannot be created", async || data.put(account, "1000000").await).await?;
    }
    let (journal, locks) = (test.journal(0)?, RefCell::new(Vec::new()));
    let probe = probe(test.members.clone(), async |member: Member| {
        match connect(&member).await?.call(&["GET", "ready"]).await {
            Ok(Reply::Text(_)) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    let injected = test
        .act((DATABASE.0, &journal, probe), async |actor| step(actor, &locks).await, async {})
        .await?;
    let (history, mut locks) = (journal.history()?, locks.take());
    locks.sort_by_key(|lock: &Range<Instant>| lock.end);
    // The lock ends at a time of day, so a wrong clock shortens it.
    let least = TTL.saturating_sub(2 * injected.clock_error + Duration::from_millis(2));
    let apart = locks.windows(2).map(|pair| pair[1].end - pair[0].start.min(pair[1].start));
    let early = apart
        .filter(|it| *it < least)
        .map(|it| format!("a lock of {TTL:?} was given twice within {it:?}"));
    let exclusive = Judged::of("exclusive", early.collect(), format!("{} locks", locks.len()));
    let [counter, bank] =
        ["counter", "bank"].map(|model| test.check(model, model, &part_of(&history, model)));
    Ok([injected.judged, vec![counter, bank, exclusive]].concat())
}

async fn step(actor: &mut Actor<Option<Redis>>, locks: &RefCell<Vec<Range<Instant>>>) {
    let (mut connection, member, unique) =
        (actor.state.take(), actor.member.clone(), actor.unique());
    let (choice, from, begun) = (actor.dice.below(5), actor.dice.below(3) as usize, Instant::now());
    let (to, ttl) = ((from + 1) % ACCOUNTS.len(), TTL.as_millis().to_string());
    let transfer = Value::List([from as i64, to as i64, 7].map(Value::Int).to_vec());
    let (asked, commands): (_, &[&[&str]]) = match choice {
        0 => (("add-and-get", "counter", Value::Int(1)), &[&["INCR", "counter"]]),
        1 => (("read", "counter", Value::Nil), &[&["GET", "counter"]]),
        2 => (("read", "bank", Value::Nil), &[&["MGET", "a", "b", "c"]]),
        3 => (
            ("transfer", "bank", transfer.clone()),
            &[
                &["MULTI"],
                &["DECRBY", ACCOUNTS[from], "7"],
                &["INCRBY", ACCOUNTS[to], "7"],
                &["EXEC"],
            ],
        ),
        _ => (("acquire", "lock", Value::Nil), &[&["SET", "lock", &unique, "NX", "PX", &ttl]]),
    };
    let operation = async {
        Ok(match (choice, call(&mut connection, &member, commands).await?) {
            (0 | 1, Reply::Text(found)) => number(found.as_deref().unwrap_or("0")),
            (2, Reply::List(found)) => Value::Map(
                ACCOUNTS
                    .into_iter()
                    .zip(found)
                    .map(|(it, found)| (text(it), number(&found)))
                    .collect(),
            ),
            (3, Reply::List(_)) => transfer,
            (4, Reply::Text(answer)) => {
                locks.borrow_mut().extend(answer.as_ref().map(|_| begun..Instant::now()));
                Value::Bool(answer.is_some())
            }
            (_, other) => text(format!("{other:?}")),
        })
    };
    drop(actor.record(asked, operation).await);
    actor.state = connection;
}
