//! Key-value entries, transactions and events.

use super::blocking::{Source, size_of};
use super::reply::{Failed, Replied, Reply};
use super::{Call, caller, random};
use crate::consul::ConsulState;
use quorate_base::NodeId;
use quorate_consul::kv::{self, Entry, Mode};
use quorate_consul::{Error, event, fields, keys, txn};
use quorate_env::RandomHasher;
use quorate_member::audit;
use quorate_member::errors::settled;
use quorate_member::service::Service;
use quorate_services::discovery::LocalCatalogue;
use quorate_store::touch::Right;
use quorate_store::{Action, Caller, Draft, KeyRange};
use std::hash::BuildHasher;
use std::time::Duration;
use tokio::sync::Mutex;

/// A tree with more entries or bytes than this is deleted as one range, without tombstones.
const LARGE_TREE: (usize, usize) = (2_000, 256 << 10);

/// The leader forgets the tombstones when there are more than this.
const MAX_TOMBSTONES: u64 = 10_000;

/// How often the leader counts the tombstones.
const COUNT_EVERY: Duration = Duration::from_secs(5);

/// Makes the writers of one key at this member take turns. Otherwise all but one of their transactions would conflict
/// and repeat.
pub struct Writers {
    hasher: RandomHasher,
    locks: Vec<Mutex<()>>,
}

impl Default for Writers {
    fn default() -> Writers {
        Writers {
            hasher: RandomHasher::default(),
            locks: (0..1024).map(|_| Mutex::new(())).collect(),
        }
    }
}

impl Writers {
    /// Waits for the turn. Behind writers that wait for a quorum, it gives up and returns no guard.
    async fn turn(&self, key: &str) -> Option<tokio::sync::MutexGuard<'_, ()>> {
        let lock = &self.locks[self.hasher.hash_one(key) as usize % self.locks.len()];
        tokio::time::timeout(Duration::from_secs(5), lock.lock()).await.ok()
    }
}

impl Call<'_> {
    /// The key in the path, with its range in the store.
    fn key(&self, is_prefix: bool) -> Result<(&str, KeyRange), Error> {
        let key = &self.route.name;
        kv::check_key(key, is_prefix)?;
        Ok((key, keys::range(&kv::stored_key(key), is_prefix)))
    }

    pub(super) async fn get_entries(&self) -> Replied {
        let query = &self.query;
        let is_prefix = query.has("recurse") || query.has("keys");
        let (key, range) = self.key(is_prefix)?;
        self.read(Source::Keys(range), |view| {
            let (entries, index) = kv::find(&Draft::new(view), key, is_prefix)?;
            let reply = match entries.first() {
                None if !(query.has("keys") && key.is_empty()) => Reply::empty().with_status(404),
                _ if query.has("keys") => {
                    self.json(&kv::list_keys(&entries, key, query.text("separator")))
                }
                Some(entry) if query.has("raw") && !is_prefix => Reply::text(entry.value.clone()),
                _ => self.json(&entries.iter().map(Entry::json).collect::<Vec<_>>()),
            };
            Ok((reply, index))
        })
        .await
    }

    pub(super) async fn put_entry(&self) -> Replied {
        let ((key, range), query) = (self.key(false)?, &self.query);
        let mode = match (query.number("cas")?, query.get("acquire"), query.get("release")) {
            (None, None, None) => Mode::Always,
            (Some(index), None, None) => Mode::IfIndex(index),
            (None, Some(session), None) => Mode::Acquire(session.to_owned()),
            (None, None, Some(session)) => Mode::Release(session.to_owned()),
            _ => {
                return Err(Error::invalid(
                    "use only one of the parameters cas, acquire and release",
                )
                .into());
            }
        };
        let flags = query.number("flags")?.unwrap_or(0);
        let _turn = ConsulState::of(self.service).writers.turn(key).await;
        let put = |draft: &mut Draft<'_>| kv::put(draft, key, self.body.clone(), flags, &mode);
        Ok(self.json(&self.write(range, put).await?))
    }

    pub(super) async fn delete_entries(&self) -> Replied {
        let (is_prefix, index) = (self.query.has("recurse"), self.query.number("cas")?);
        let (key, range) = self.key(is_prefix)?;
        if !is_prefix {
            return Ok(self.json(&self.write(range, |draft| kv::delete(draft, key, index)).await?));
        }
        if index.is_some() {
            return Err(Error::invalid("use only one of the parameters cas and recurse").into());
        }
        let caller = self.authorize(&[(range.clone(), Right::Write)]).await?;
        let first_page = self.service.view().page(&range, 0, LARGE_TREE.0, LARGE_TREE.1);
        if first_page.map_err(Error::from)?.more {
            forget_tombstones(self.service, caller, Some(range)).await?;
        } else {
            caller::commit(self.service, &caller, |draft| kv::delete_tree(draft, key)).await?;
        }
        Ok(self.json(&true))
    }

    pub(super) async fn transact(&self) -> Replied {
        let body = fields::parse(&self.body)?;
        let operations = txn::parse(&body)?;
        let needs: Vec<_> = operations.iter().map(|it| (it.range.clone(), it.right)).collect();
        let caller = self.authorize(&needs).await?;
        let guess = 2 * size_of(&self.service.view(), needs.iter().map(|(range, _)| range))?;
        let permit = self.service.budget.reserve(guess).await?;
        let datacenter = LocalCatalogue::of(self.service).datacenter();
        let run = |draft: &mut Draft<'_>| txn::run(draft, &operations, datacenter);
        let (results, revision) = caller::commit(self.service, &caller, run).await?;
        let catalogue = quorate_discovery::keys::all();
        if needs.iter().any(|(range, right)| *right == Right::Write && range.overlaps(&catalogue)) {
            LocalCatalogue::of(self.service).reach(revision).await?;
        }
        let mut reply = self.json(&txn::response(results, revision));
        reply.permit = self.service.budget.correct(permit, guess, reply.body.len() as u64);
        reply.set("x-consul-knownleader", true);
        reply.set("x-consul-lastcontact", 0);
        Ok(reply)
    }

    pub(super) async fn fire_event(&self) -> Replied {
        let (name, random) = (&self.route.name, random() as u64);
        let _turn = ConsulState::of(self.service).writers.turn(keys::EVENT).await;
        let fire =
            |draft: &mut Draft<'_>| event::fire(draft, name, &self.query, &self.body, random);
        Ok(self.json(&self.write(KeyRange::prefix(keys::EVENT), fire).await?))
    }

    /// Lists the events whose filters match this member's node.
    pub(super) async fn list_events(&self) -> Replied {
        let discovery = LocalCatalogue::of(self.service);
        let node = discovery.node_name();
        discovery.loaded().await.map_err(quorate_member::errors::not_applied)?;
        self.read(Source::Keys(KeyRange::prefix(keys::EVENT)), |view| {
            let instances: Vec<_> =
                discovery.read(|index| index.instances_on(node).cloned().collect());
            let services: Vec<_> = instances.iter().map(|it| (&*it.service, &*it.tags)).collect();
            let is_wanted = |event: &event::Event| event.concerns(node, &services);
            let (events, index) =
                event::list(&Draft::new(view), self.query.text("name"), is_wanted)?;
            Ok((self.json(&events), index))
        })
        .await
    }
}

async fn forget_tombstones(
    service: &Service,
    caller: Caller,
    range: Option<KeyRange>,
) -> Result<(), Failed> {
    let action = Action::Txn(keys::forget_tombstones(range));
    settled(audit::without_notes(service.reclaim(caller, action)).await?)?;
    Ok(())
}

/// Bounds the number of tombstones while this member leads. Never returns.
pub async fn limit_tombstones(service: &Service) {
    loop {
        tokio::time::sleep(COUNT_EVERY).await;
        let leads = *service.host.leader().borrow() == Some(NodeId(service.host.member_id()));
        if leads && service.view().at_least(&KeyRange::prefix(keys::DELETED)).keys > MAX_TOMBSTONES
        {
            // After a failure the next round tries again.
            let _ = forget_tombstones(service, service.host.myself(), None).await;
        }
    }
}
