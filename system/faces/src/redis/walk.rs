//! Commands about all keys. They visit the keys in steps, so that other clients are served in between.

use super::plan::Plan;
use super::{reads, told};
use bytes::Bytes;
use quorate_host::Failure;
use quorate_host::eventual::{Eventual, time_of_day};
use quorate_resp::{ClusterCommand, Command, Reply, ScanOptions, glob, slot};
use std::ops::ControlFlow::{self, Break, Continue};

/// The most keys that one step visits.
const STEP: usize = 1_000;

/// The number of keys that one step of `RANDOMKEY` visits.
const SAMPLED: usize = 256;

/// A command about all keys.
pub enum Walk {
    /// Some keys from a cursor on, and the next cursor.
    Scan(ScanOptions),
    /// All keys that match a pattern.
    Keys(Bytes),
    /// The number of keys.
    Count,
    /// A random key.
    Random,
    /// The number of keys in a slot.
    CountSlot(u16),
    /// At most so many keys of a slot.
    KeysInSlot(u16, u64),
    /// Deletes all keys of one database, or of all.
    Flush { all: bool },
}

/// The plan for a command. Continues with the command if it is another one.
pub fn plan(command: Command) -> ControlFlow<Plan, Command> {
    Break(Plan::Walk(match command {
        Command::Scan(options) => Walk::Scan(options),
        Command::Keys(pattern) => Walk::Keys(pattern),
        Command::DbSize => Walk::Count,
        Command::RandomKey => Walk::Random,
        Command::Cluster(ClusterCommand::CountKeysInSlot(slot)) => Walk::CountSlot(slot),
        Command::Cluster(ClusterCommand::GetKeysInSlot(slot, most)) => Walk::KeysInSlot(slot, most),
        Command::FlushDb => Walk::Flush { all: false },
        Command::FlushAll => Walk::Flush { all: true },
        other => return Continue(other),
    }))
}

/// Says which keys the client may know.
pub type Sees<'a> = &'a (dyn Fn(&Bytes) -> bool + Sync);

/// Visits all keys until `visit` returns false.
///
/// # Errors
/// The state cannot be read.
async fn visit_all(
    replica: &Eventual,
    sees: Sees<'_>,
    mut visit: impl FnMut(Bytes) -> bool + Send,
) -> Result<(), Failure> {
    let (mut cursor, mut goes_on) = (0, true);
    while goes_on {
        let now = time_of_day();
        cursor = replica
            .scan(cursor, STEP, now, |key, value| {
                if goes_on && value.kind(now).is_some() && sees(&key) {
                    goes_on = visit(key);
                }
            })
            .await?;
        goes_on &= cursor != 0;
        tokio::task::yield_now().await;
    }
    Ok(())
}

/// The number of keys.
///
/// # Errors
/// The state cannot be read.
pub async fn count(replica: &Eventual, sees: Sees<'_>) -> Result<i64, Failure> {
    let mut count = 0;
    visit_all(replica, sees, |_| {
        count += 1;
        true
    })
    .await?;
    Ok(count)
}

impl Walk {
    /// Carries out the command in one keyspace.
    pub async fn run(self, replica: &Eventual, sees: Sees<'_>, reply: &mut Reply<'_>) {
        if let Err(failure) = self.answer(replica, sees, reply).await {
            reply.error(told(&failure));
        }
    }

    async fn answer(
        self,
        replica: &Eventual,
        sees: Sees<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), Failure> {
        let mut found = Vec::new();
        match self {
            Walk::Scan(options) => {
                let cursor = scan(replica, &options, sees, &mut found).await?;
                reply.array(2);
                reply.bulk(cursor.to_string());
            }
            Walk::Keys(pattern) => {
                visit_all(replica, sees, |key| {
                    found.extend(glob::matches(&pattern, &key, false).then_some(key));
                    true
                })
                .await?;
            }
            Walk::Count => {
                reply.integer(count(replica, sees).await?);
                return Ok(());
            }
            Walk::Random => {
                reply.optional(random(replica, sees).await?);
                return Ok(());
            }
            Walk::CountSlot(wanted) => {
                let count = count(replica, &|key| slot::slot(key) == wanted && sees(key)).await?;
                reply.integer(count);
                return Ok(());
            }
            Walk::KeysInSlot(wanted, most) => {
                visit_all(replica, &|key| slot::slot(key) == wanted && sees(key), |key| {
                    if (found.len() as u64) < most {
                        found.push(key);
                    }
                    (found.len() as u64) < most
                })
                .await?;
            }
            Walk::Flush { .. } => {
                replica.clear().await?;
                reply.ok();
                return Ok(());
            }
        }
        reply.array(found.len());
        found.iter().for_each(|key| reply.bulk(key));
        Ok(())
    }
}

/// Collects what is asked of at least as many keys as `COUNT` says, and returns the next cursor. Deleted keys that still have a tombstone do not
/// count, unless there are very many.
async fn scan(
    replica: &Eventual,
    options: &ScanOptions,
    sees: Sees<'_>,
    found: &mut Vec<Bytes>,
) -> Result<u64, Failure> {
    let (now, count) = (time_of_day(), usize::try_from(options.count).unwrap_or(STEP).min(STEP));
    let (kinds, patterns) = (options.kind.as_ref(), options.pattern.as_ref());
    let (mut cursor, mut seen) = (options.cursor, 0);
    for _ in 0..=STEP / count {
        cursor = replica
            .scan(cursor, count, now, |key, value| {
                let Some(kind) = value.kind(now).map(reads::name) else { return };
                seen += 1;
                let is_wanted = kinds
                    .is_none_or(|wanted| wanted.eq_ignore_ascii_case(kind.as_bytes()))
                    && patterns.is_none_or(|pattern| glob::matches(pattern, &key, false))
                    && sees(&key);
                found.extend(is_wanted.then_some(key));
            })
            .await?;
        if cursor == 0 || seen >= count {
            break;
        }
    }
    Ok(cursor)
}

/// The first key from a random place on.
async fn random(replica: &Eventual, sees: Sees<'_>) -> Result<Option<Bytes>, Failure> {
    let mut cursor = super::collections::dice().below(1 << 32);
    // The second round begins with the first key of all, and passes the random place.
    for _ in 0..2 {
        loop {
            let (now, mut found) = (time_of_day(), None);
            cursor = replica
                .scan(cursor, SAMPLED, now, |key, value| {
                    if found.is_none() && value.kind(now).is_some() && sees(&key) {
                        found = Some(key);
                    }
                })
                .await?;
            if found.is_some() {
                return Ok(found);
            }
            if cursor == 0 {
                break;
            }
            tokio::task::yield_now().await;
        }
    }
    Ok(None)
}
