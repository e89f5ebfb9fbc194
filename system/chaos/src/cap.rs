//! The CAP theorem as an experiment: cuts one of three members off, and measures what each kind of keyspace answers on both
//! sides.
//!
//! Each row of the result has a key of its own, which holds "before" at every member. After the cut, the majority side
//! writes "majority" and reads the key. Then the minority side reads the key and writes "minority". After the cut is healed,
//! both sides read the key until they agree.

use std::time::{Duration, Instant};

use quorate_client::data::Session;
use quorate_client::native::{KeyspaceKind, KeyspaceSettings, KeyspaceSyncRequest, Level};
use quorate_client::{Data, WriteError};
use quorate_local::control::{self, Action, EVERYBODY, Request};
use quorate_workloads::Member;
use tokio::task::JoinSet;

use crate::client::{connect, create_keyspace, data_at, level_name, retry};
use crate::{News, Subject};

/// How long a client waits for an answer on the minority side.
pub const MINORITY_LIMIT: Duration = Duration::from_secs(2);
/// The time limit for all other calls.
const LIMIT: Duration = Duration::from_secs(20);
/// The staleness that the bounded read allows.
const BOUND: Duration = Duration::from_millis(500);
/// How long a member waits for a write that a session depends on.
const WAIT: Duration = Duration::from_millis(500);
/// The values that are written before the cut, and on each side of it.
const BEFORE: &str = "before";
const MAJORITY: &str = "majority";
const MINORITY: &str = "minority";

const KINDS: [(&str, KeyspaceKind); 3] = [
    ("strong", KeyspaceKind::Strong),
    ("eventual", KeyspaceKind::Eventual),
    ("causal", KeyspaceKind::Causal),
];

/// One way to use a keyspace.
#[derive(Clone, Copy)]
struct Usage {
    /// The kind of the keyspace, which is also its name.
    kind: &'static str,
    /// The name of the row, which is also its key.
    level: &'static str,
    configure: fn(Data) -> Data,
    /// Whether the minority side continues the session of the majority side.
    crosses: bool,
}

const fn usage(kind: &'static str, level: &'static str, configure: fn(Data) -> Data) -> Usage {
    Usage { kind, level, configure, crosses: false }
}

const fn crossing(usage: Usage) -> Usage {
    Usage { crosses: true, ..usage }
}

const USAGES: [Usage; 10] = [
    usage("strong", "linearizable", |data| data),
    usage("strong", "sequential, stays", |data| data.level(Level::Sequential)),
    crossing(usage("strong", "sequential, crosses", |data| data.level(Level::Sequential))),
    usage("strong", "bounded, 500 ms", |data| data.local(Some(BOUND))),
    usage("strong", "local", |data| data.local(None)),
    usage("eventual", "serial key", Data::serial),
    usage("eventual", "quorum", |data| data.quorums(2, 2)),
    usage("eventual", "one replica", |data| data.quorums(1, 1)),
    usage("causal", "session stays", |data| data),
    crossing(usage("causal", "session crosses", |data| data)),
];

/// How a call ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// A write was acknowledged, or a read returned the newest acknowledged value.
    Answered,
    /// A read returned a value that an acknowledged write had replaced.
    OldValue,
    /// A read failed.
    Refused,
    /// A write failed and had no effect.
    NotApplied,
    /// A write failed and may still take effect.
    Unknown,
}

impl Ending {
    /// The words for the table and for JSON.
    pub fn name(self) -> &'static str {
        match self {
            Ending::Answered => "answered",
            Ending::OldValue => "old value",
            Ending::Refused => "refused",
            Ending::NotApplied => "not applied",
            Ending::Unknown => "unknown",
        }
    }
}

/// One measured call.
#[derive(Clone, Debug)]
pub struct Call {
    /// How the call ended.
    pub ending: Ending,
    /// How long the call took.
    pub took: Duration,
    /// The value that a read returned, and the level that its answer claimed.
    pub read: Option<(String, String)>,
    /// Why the call failed.
    pub error: Option<String>,
}

/// What one side of the cut did with the key of a row.
#[derive(Clone, Debug)]
pub struct Side {
    /// The write during the cut.
    pub write: Call,
    /// The read during the cut.
    pub read: Call,
    /// The value after healing; `None` if the key could not be read.
    pub healed: Option<String>,
}

/// The measurements for one kind and level.
#[derive(Clone, Debug)]
pub struct Row {
    /// The kind of the keyspace.
    pub kind: &'static str,
    /// How the keyspace was used.
    pub level: &'static str,
    /// The side with two members.
    pub majority: Side,
    /// The side with one member.
    pub minority: Side,
}

impl Row {
    /// Whether both sides have the same value after healing.
    pub fn agrees(&self) -> bool {
        self.majority.healed.is_some() && self.majority.healed == self.minority.healed
    }
}

/// Runs the experiment in a new cluster of three members.
pub(crate) async fn measure(subject: &Subject, tell: &dyn Fn(News)) -> Result<Vec<Row>, String> {
    let begun = Instant::now();
    let say = |words: &str| {
        tell(News::Event(&format!("{:5.1} s  {words}", begun.elapsed().as_secs_f64())))
    };
    // The places after the first three are spare ones without a member.
    let all = subject.addresses();
    let Some(members @ [first, second, last]) = all.get(..3) else {
        return Err("the experiment needs three members".to_owned());
    };
    say(&format!(
        "creating a keyspace of each kind, and writing {BEFORE:?} to one key for each row"
    ));
    for (name, kind) in KINDS {
        create_keyspace(members, name, kind, KeyspaceSettings::default()).await?;
    }
    for usage in USAGES {
        usage.prepare(members).await?;
    }
    say(&format!(
        "cutting {} (the minority) off from {} and {}",
        last.name, first.name, second.name
    ));
    control::request(subject.directory(), Request::of(Action::Cut, &last.name)).await?;
    // The member that was cut off may have been the leader.
    let strong = data_at(first, "strong", MINORITY_LIMIT)?;
    retry("the majority has no leader", async || strong.put("leader", "").await).await?;
    say(&format!(
        "{} writes {MAJORITY:?} and reads; then {} reads and writes {MINORITY:?}",
        first.name, last.name
    ));
    let mut tasks = JoinSet::new();
    for (place, usage) in USAGES.into_iter().enumerate() {
        let sides = (usage.data(first, LIMIT)?, usage.data(last, MINORITY_LIMIT)?);
        tasks.spawn(async move { (place, usage.during_cut(sides).await) });
    }
    let mut rows = tasks.join_all().await;
    rows.sort_by_key(|(place, _)| *place);
    say("healing the cut, and waiting until both sides agree");
    control::request(subject.directory(), Request::of(Action::Heal, EVERYBODY)).await?;
    let client = connect(std::slice::from_ref(&first.client_url), LIMIT)?;
    for (name, _) in KINDS.into_iter().filter(|(_, kind)| *kind != KeyspaceKind::Strong) {
        let sync =
            async || client.keyspace_sync(KeyspaceSyncRequest { name: name.to_owned() }).await;
        retry("the replicas do not compare their keys", sync).await?;
    }
    for (usage, (_, row)) in USAGES.into_iter().zip(&mut rows) {
        let sides = (usage.data(first, LIMIT)?, usage.data(last, LIMIT)?);
        let agree = async || {
            row.majority.healed = usage.value(&sides.0).await;
            row.minority.healed = usage.value(&sides.1).await;
            if row.agrees() { Ok(()) } else { Err("the values differ") }
        };
        // The row shows a difference that remains.
        let _ = retry(usage.level, agree).await;
    }
    say("done");
    Ok(rows.into_iter().map(|(_, row)| row).collect())
}

impl Usage {
    fn data(self, member: &Member, limit: Duration) -> Result<Data, String> {
        Ok((self.configure)(data_at(member, self.kind, limit)?))
    }

    /// Writes the first value, and waits until every member returns it.
    async fn prepare(self, members: &[Member]) -> Result<(), String> {
        let data = self.data(&members[0], LIMIT)?;
        retry(self.level, async || data.put(self.level, BEFORE).await).await?;
        for member in members {
            let data = self.data(member, LIMIT)?;
            let has =
                async || self.value(&data).await.filter(|it| it == BEFORE).ok_or("no first value");
            retry(&member.name, has).await?;
        }
        Ok(())
    }

    async fn during_cut(self, (majority, minority): (Data, Data)) -> Row {
        let session = Session::new().wait(WAIT);
        let data = majority.in_session(&session);
        let write = self.write(&data, MAJORITY).await;
        let replaced = (write.ending == Ending::Answered).then_some(BEFORE);
        let majority = Side { write, read: self.read(&data, replaced).await, healed: None };
        // Until this time has passed, the old value is within the bound of staleness.
        tokio::time::sleep(BOUND).await;
        let session = if self.crosses { session } else { Session::new().wait(WAIT) };
        let data = minority.in_session(&session);
        let read = self.read(&data, replaced).await;
        let minority = Side { read, write: self.write(&data, MINORITY).await, healed: None };
        Row { kind: self.kind, level: self.level, majority, minority }
    }

    async fn write(self, data: &Data, value: &str) -> Call {
        let begun = Instant::now();
        let (ending, error) = match data.put(self.level, value).await {
            Ok(_) => (Ending::Answered, None),
            Err(WriteError::NotApplied(error)) => (Ending::NotApplied, Some(error.to_string())),
            Err(WriteError::Unknown(error)) => (Ending::Unknown, Some(error.to_string())),
        };
        Call { ending, took: begun.elapsed(), read: None, error }
    }

    /// Reads the key. `replaced` is the value that an acknowledged write has replaced.
    async fn read(self, data: &Data, replaced: Option<&str>) -> Call {
        let begun = Instant::now();
        let answer = data.get(self.level).await;
        let took = begun.elapsed();
        match answer {
            Ok(read) => {
                let value =
                    String::from_utf8_lossy(&read.value.unwrap_or_default().value).into_owned();
                let is_old = value.is_empty() || Some(&*value) == replaced;
                let ending = if is_old { Ending::OldValue } else { Ending::Answered };
                Call { ending, took, read: Some((value, level_name(&read.served))), error: None }
            }
            Err(error) => {
                Call { ending: Ending::Refused, took, read: None, error: Some(error.to_string()) }
            }
        }
    }

    async fn value(self, data: &Data) -> Option<String> {
        self.read(data, None).await.read.map(|(value, _)| value)
    }
}
