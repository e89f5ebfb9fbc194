//! The course of a test of eventual keyspaces: clients count, add to sets and write strings through the Redis ports of all
//! replicas during the faults. Afterwards the replicas must agree on contents that have every acknowledged write.
//!
//! There are two keyspaces. The first has a replica on each member, and one is enough for a write or a read. The second has
//! three replicas and needs majorities, so a read finds every acknowledged write.

pub mod judge;
mod worker;

use quorate_env::Instant;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::Member;
use quorate_base::Dice;
use quorate_client::native::{
    KeyspaceKind, KeyspaceSettings, PlacementListRequest, PlacementSetRequest,
};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::Test;
use crate::client::{connect, create_keyspace, retry};
use crate::journal::Journal;
use crate::redis_client::Redis;
use crate::verdict::Judged;
use judge::{Contents, Writes};
use worker::Worker;

/// The keyspace in which one replica is enough.
const LONE: &str = "one";
/// The keyspaces by the numbers of their databases, with the replicas that a write or a read needs; 0 for a majority.
const SPACES: [(&str, u32); 2] = [(LONE, 1), ("majority", 0)];
/// The pause between two changes of a weight.
const RESHAPE: Duration = Duration::from_secs(3);
/// The time limit for the replicas to agree after the faults. They compare all keys once a minute.
const AGREE_LIMIT: Duration = Duration::from_secs(90);
/// The pause between two checks.
const POLL: Duration = Duration::from_millis(100);

/// A keyspace of the test.
#[derive(Clone, Debug)]
pub struct Space {
    /// The name, with which its keys begin.
    pub name: &'static str,
    /// The members that keep it.
    pub replicas: Vec<Member>,
}

impl Space {
    async fn create(members: &[Member], database: usize) -> Result<Space, String> {
        let (name, quorum) = SPACES[database];
        let settings = KeyspaceSettings {
            // A member that is cut off takes writes only to the keys that it owns.
            replicas: if quorum == 1 { members.len().min(7) as u32 } else { 0 },
            write: quorum,
            read: quorum,
            ..KeyspaceSettings::default()
        };
        create_keyspace(members, name, KeyspaceKind::Eventual, settings).await?;
        for member in members {
            retry(&member.name, async || Redis::connect(url(member), database).await).await?;
        }
        Ok(Space { name, replicas: members.to_vec() })
    }

    /// The number of the Redis database of an eventual keyspace.
    fn database(&self) -> usize {
        SPACES.iter().position(|(name, _)| *name == self.name).expect("an eventual keyspace")
    }

    /// The contents of all replicas.
    async fn read(&self, writes: &Writes) -> Result<Vec<Contents>, String> {
        let mut all = Vec::new();
        for replica in &self.replicas {
            let mut redis = Redis::connect(url(replica), self.database()).await?;
            let mut contents = Contents::new();
            for (key, read) in writes.keys(self) {
                let reply = redis.call(&[read, key]).await;
                let reply = reply.map_err(|error| format!("{}: {error}", replica.name))?;
                contents.insert(key.to_owned(), reply);
            }
            all.push(contents);
        }
        Ok(all)
    }
}

fn url(member: &Member) -> &str {
    member.redis.as_deref().expect("the members serve Redis clients")
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    let members = test.members.clone();
    let mut spaces = Vec::new();
    for database in 0..SPACES.len() {
        spaces.push(Space::create(&members, database).await?);
    }
    // Each replica has a client, so operations go on whichever member is broken.
    test.clients = test.clients.max(spaces.iter().map(|space| space.replicas.len() as u16).sum());
    let journal = test.journal(0)?;
    let workers = start(test, &spaces, &journal);
    let weights = change_weights(members.clone(), test.dice.fork(u64::MAX));
    let injected =
        test.inject(&journal, test.reads(spaces[1].name)?, workers.join_all(), weights).await?;
    test.cluster.say("the replicas exchange what they missed");
    let history = journal.history()?;
    let writes = Writes::of(&history, &[LONE], injected.clock_error)?;
    let (found, agreed) = agreed(&spaces, async |space| space.read(&writes).await).await;
    let mut judged = injected.judged;
    judged.extend([agreed, writes.kept(&found)]);
    // A replica that has forgotten a write may be one of a read's majority.
    judged.extend((!injected.has_forgotten).then(|| judge::fresh(history, &spaces[1])));
    judged.extend(writes.minority(&injected.isolations, &spaces[0]));
    Ok(judged)
}

/// Keeps changing the weights of members. With more members than replicas, keys then move during the faults.
pub async fn change_weights(members: Vec<Member>, mut dice: Dice) {
    let urls: Vec<_> = members.into_iter().map(|member| member.client_url).collect();
    let Ok(client) = connect(&urls, RESHAPE) else { return };
    loop {
        sleep(RESHAPE).await;
        let Ok(places) = client.placement_list(PlacementListRequest::default()).await else {
            continue;
        };
        let member = places.members[dice.below(places.members.len() as u64) as usize].member;
        let weight = Some(dice.between(1, 4) as u32);
        // A fault may prevent the change.
        let _ = client
            .placement_set(PlacementSetRequest { member, weight, ..Default::default() })
            .await;
    }
}

/// Starts the clients: each uses one replica of one keyspace.
fn start(test: &mut Test<'_>, spaces: &[Space], journal: &Arc<Journal>) -> JoinSet<()> {
    let of = |space: &Space| {
        let space = space.clone();
        space.replicas.clone().into_iter().map(move |member| (space.clone(), member))
    };
    let replicas = spaces.iter().flat_map(of).collect::<Vec<_>>();
    let (clients, pace) = (usize::from(test.clients), test.pace());
    let mut workers = JoinSet::new();
    for (id, (space, member)) in (0..clients).zip(replicas.into_iter().cycle()) {
        let dice = test.dice.fork(id as u64);
        quorate_env::spawn_in(
            &mut workers,
            Worker { id, space, member, journal: journal.clone(), dice }.work(pace),
        );
    }
    workers
}

/// Reads all replicas until they agree or the time limit is over. Also returns what each has, by name.
pub async fn agreed(
    spaces: &[Space],
    read: impl AsyncFn(&Space) -> Result<Vec<Contents>, String>,
) -> (Vec<(String, Contents)>, Judged) {
    let name = "agreed";
    let (begun, mut found) = (Instant::now(), BTreeMap::<String, Contents>::new());
    for space in spaces {
        loop {
            let contents = read(space).await;
            let is_late = begun.elapsed() > AGREE_LIMIT;
            let difference = match &contents {
                Ok(contents) => difference(space, contents),
                Err(why) => Some(why.clone()),
            };
            if difference.is_some() && !is_late {
                sleep(POLL).await;
                continue;
            }
            let contents = contents.unwrap_or_default();
            for (replica, contents) in space.replicas.iter().zip(contents) {
                found.entry(replica.name.clone()).or_default().extend(contents);
            }
            if let Some(difference) = difference {
                let why = format!("after {} s, {difference}", AGREE_LIMIT.as_secs());
                return (found.into_iter().collect(), Judged::of(name, vec![why], String::new()));
            }
            break;
        }
    }
    let fine =
        format!("the replicas have the same contents {:.1?} after the faults", begun.elapsed());
    (found.into_iter().collect(), Judged::of(name, vec![], fine))
}

/// The first key in which two replicas differ.
fn difference(space: &Space, contents: &[Contents]) -> Option<String> {
    let (first, others) = contents.split_first()?;
    others.iter().zip(&space.replicas[1..]).find_map(|(other, replica)| {
        let (key, reply) = first.iter().find(|(key, reply)| other.get(*key) != Some(reply))?;
        let (name, there) = (&space.replicas[0].name, other.get(key));
        Some(format!("{key} is {reply:?} at {name} and {there:?} at {}", replica.name))
    })
}
