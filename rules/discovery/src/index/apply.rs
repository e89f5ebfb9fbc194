//! Applies the events of keys to the index, and finds the topics whose results they change.

use super::{Index, NodeRecords, lower};
use crate::keys::{self, Kind};
use crate::protection::{InstanceKey, Protection};
use crate::query::{Entry, Select, Topic};
use crate::record::{Check, Instance, Node, Record, Status, Stored};
use quorate_base::{Instant, mutant};
use quorate_store::{Event, KeyValue};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The fewest topics whose revisions are remembered before those of deleted services and nodes are dropped.
const REMEMBERED_TOPICS: usize = 16_384;

/// What one revision does.
#[derive(Default)]
struct Step {
    now: Instant,
    /// The revision has written [`keys::MARKER`].
    is_deliberate: bool,
    topics: BTreeSet<Topic>,
    /// For each node, the instances whose entries may have changed, each with its service before the revision.
    stale: BTreeMap<String, BTreeMap<String, Option<String>>>,
    /// The services whose protection must be decided again, with the instances that were held before the revision.
    held: BTreeMap<String, BTreeMap<InstanceKey, Entry>>,
    /// Whether each name and tag that the revision touches was in the list of services before.
    labels: BTreeMap<(String, Option<String>), bool>,
}

impl Step {
    /// Marks an instance as stale. The empty id marks all instances of the node.
    fn mark(&mut self, node: &str, records: &NodeRecords, id: &str) {
        let stale = self.stale.entry(node.into()).or_default();
        let mut mark = |id: &str| {
            let service = records.instances.get(id).map(|it| it.service.to_ascii_lowercase());
            stale.entry(id.into()).or_insert(service);
        };
        if id.is_empty() { records.instances.keys().for_each(|id| mark(id)) } else { mark(id) }
    }

    /// Records a change of the results that contain this entry.
    fn touch(&mut self, entry: &Entry, selects: &[Select]) {
        let tags = entry.instance.tags.iter().map(String::as_str).chain([""]);
        for tag in tags {
            let selects = selects.iter().filter(|select| select.includes(entry.status));
            let topic = |select: &Select| Topic::service(&entry.instance.service, tag, *select);
            self.topics.extend(selects.map(topic));
        }
    }
}

/// Sets or removes a value of a map, and returns the old one.
fn replace<T>(map: &mut BTreeMap<String, T>, id: &str, new: Option<T>) -> Option<T> {
    match new {
        Some(new) => map.insert(id.into(), new),
        None => map.remove(id),
    }
}

impl Index {
    /// Builds the index from all pairs of the catalogue at a revision.
    pub fn load(pairs: &[KeyValue], revision: i64, protection: Protection) -> Index {
        let mut index = Index { protection, ..Index::default() };
        let mut step = Step::default();
        pairs.iter().for_each(|pair| index.set(pair, &mut step));
        index.finish(step);
        // The revisions of deletions are unknown, so only this revision is surely not too low.
        index.floor = match mutant!(DISCOVERY_805_LOAD_FORGETS_DELETES) {
            true => pairs.iter().map(|pair| pair.mod_revision).max().unwrap_or(0),
            false => revision,
        };
        index.revision = revision;
        index
    }

    /// Applies all events of one revision. Returns the topics that have changed.
    pub fn apply<'a>(
        &mut self,
        now: Instant,
        events: impl IntoIterator<Item = &'a Event>,
    ) -> BTreeSet<Topic> {
        let mut step = Step { now, ..Step::default() };
        for event in events {
            self.revision = event.kv.mod_revision;
            step.is_deliberate |= event.kv.key == keys::MARKER;
            // The pair of a deletion has no value, and so decodes to no record.
            self.set(&event.kv, &mut step);
        }
        let mut topics = self.finish(step);
        topics.append(&mut self.unnumbered);
        self.changed.extend(topics.iter().map(|topic| (topic.clone(), self.revision)));
        self.forget_deleted_topics();
        topics
    }

    /// The next time at which [`Index::expire`] has work.
    pub fn deadline(&self) -> Option<Instant> {
        self.vanished.values().filter_map(|vanished| vanished.deadline(self.protection)).min()
    }

    /// Ends the protections whose time is over. Returns the topics that have changed. They get their new revision from the next
    /// [`Index::apply`]: see [`Index::needs_revision`].
    pub fn expire(&mut self, now: Instant) -> BTreeSet<Topic> {
        let mut step = Step { now, ..Step::default() };
        self.vanished.keys().for_each(|service| self.note_held(service, &mut step));
        let topics = self.finish(step);
        if !mutant!(DISCOVERY_806_END_OF_PROTECTION_IS_SILENT) {
            self.unnumbered.extend(topics.iter().cloned());
        }
        topics
    }

    /// True if a result has changed without a revision. The member should then commit [`touch`](crate::catalogue::touch).
    pub fn needs_revision(&self) -> bool {
        !self.unnumbered.is_empty()
    }

    fn set(&mut self, pair: &KeyValue, step: &mut Step) {
        let Some((name, kind)) = keys::parse(&pair.key) else { return };
        let mut records = self.nodes.remove(name).unwrap_or_default();
        match kind {
            Kind::Node => self.set_node(name, &mut records, Node::decode(pair), step),
            Kind::Instance(id) => {
                let new = Instance::decode(pair).map(Arc::new);
                if new.is_some() || records.instances.contains_key(id) {
                    step.mark(name, &records, id);
                    step.topics.extend([Topic::Everything, Topic::Node(name.into())]);
                    replace(&mut records.instances, id, new);
                }
            }
            Kind::Check(id) => {
                let new = Check::decode(pair).map(Arc::new);
                let old = replace(&mut records.checks, id, new.clone());
                for check in old.iter().chain(&new) {
                    step.mark(name, &records, &check.instance);
                    step.topics.extend([Topic::Everything, Topic::NodeChecks(name.into())]);
                    step.topics.extend([None, Some(check.status)].map(Topic::Checks));
                }
            }
        }
        if records.node.is_some() || !records.instances.is_empty() || !records.checks.is_empty() {
            self.nodes.insert(name.into(), records);
        }
    }

    fn set_node(
        &mut self,
        name: &str,
        records: &mut NodeRecords,
        new: Option<Stored<Node>>,
        step: &mut Step,
    ) {
        let old = std::mem::replace(&mut records.node, new.map(Arc::new));
        if old.is_none() && records.node.is_none() {
            return;
        }
        let address = |node: &Arc<Stored<Node>>| {
            Some((node.address.parse().ok()?, (name.to_owned(), String::new())))
        };
        if let Some(old) = old.as_ref().and_then(address) {
            self.addresses.remove(&old);
        }
        self.addresses.extend(records.node.as_ref().and_then(address));
        step.mark(name, records, "");
        step.topics.extend([Topic::Everything, Topic::Nodes, Topic::Node(name.into())]);
        if records.node.is_none() {
            self.vanished.keys().for_each(|service| self.note_held(service, step));
            self.vanished.values_mut().for_each(|vanished| vanished.forget_node(name));
        }
    }

    /// Rebuilds the stale entries and decides about protection. Returns the topics that have changed.
    fn finish(&mut self, mut step: Step) -> BTreeSet<Topic> {
        for (node, stale) in std::mem::take(&mut step.stale) {
            let of_node = self.checks_on(&node).filter(|check| check.instance.is_empty());
            let node_checks: Vec<_> = of_node.cloned().collect();
            for (id, service) in stale {
                let key = (node.clone(), id);
                let new = self.build(&key, &node_checks);
                let old = service.and_then(|name| self.services.get(&name)?.entries.get(&key));
                if old != new.as_ref() {
                    self.replace_entry(key, old.cloned(), new, &mut step);
                }
            }
        }
        for (label, was_listed) in std::mem::take(&mut step.labels) {
            let service = self.services.get(&*lower(&label.0));
            if was_listed != service.is_some_and(|service| service.labels.contains_key(&label)) {
                step.topics.insert(Topic::Services);
            }
        }
        for (service, before) in std::mem::take(&mut step.held) {
            self.protect(&service, before, &mut step);
        }
        step.topics
    }

    fn build(&self, (node, id): &InstanceKey, node_checks: &[Arc<Stored<Check>>]) -> Option<Entry> {
        let records = self.nodes.get(node)?;
        let (node, instance) = (records.node.clone()?, records.instances.get(id)?.clone());
        let own = instance.checks.iter().filter_map(|id| records.checks.get(id));
        let own = own.filter(|check| check.instance == *id);
        let checks: Vec<_> = node_checks.iter().chain(own).cloned().collect();
        let status = checks.iter().map(|check| check.status).max().unwrap_or(Status::Passing);
        let entry = Entry { node, instance, checks, status, ip: None };
        Some(Entry { ip: entry.address().parse().ok(), ..entry })
    }

    fn replace_entry(
        &mut self,
        key: InstanceKey,
        old: Option<Entry>,
        new: Option<Entry>,
        step: &mut Step,
    ) {
        let differs = |same: fn(&Entry, &Entry) -> bool| {
            !old.as_ref().zip(new.as_ref()).is_some_and(|(old, new)| same(old, new))
        };
        let registration = differs(|old, new| old.instance == new.instance && old.node == new.node);
        let labels = differs(|Entry { instance: old, .. }, Entry { instance: new, .. }| {
            old.service == new.service && old.tags == new.tags
        });
        let checks = labels || differs(|old, new| own(old).eq(own(new)));
        for entry in old.iter().chain(&new) {
            let service = entry.instance.service.to_ascii_lowercase();
            self.note_held(&service, step);
            step.touch(entry, &[Select::All, Select::Available, Select::Passing]);
            if registration || mutant!(DISCOVERY_807_CHECKS_MOVE_EVERY_INDEX) {
                step.touch(entry, &[Select::Registered]);
                step.topics.insert(Topic::Instances);
            }
            if checks && own(entry).next().is_some() {
                step.topics.insert(Topic::ServiceChecks(service));
            }
            // Consul's clients get the name and the tags of the service with each check.
            for check in own(entry).filter(|_| labels) {
                step.topics.extend([None, Some(check.status)].map(Topic::Checks));
                step.topics.insert(Topic::NodeChecks(key.0.clone()));
            }
        }
        if let Some(old) = &old {
            self.list(&key, old, false, step);
        }
        if let Some(new) = &new {
            self.list(&key, new, true, step);
        }
        self.note_loss(key, old, new, step);
    }

    /// Adds an entry to its service, or removes it.
    fn list(&mut self, key: &InstanceKey, entry: &Entry, add: bool, step: &mut Step) {
        let name = entry.instance.service.to_ascii_lowercase();
        let service = self.services.entry(name.clone()).or_default();
        for tag in entry.instance.tags.iter().cloned().map(Some).chain([None]) {
            let label = (entry.instance.service.clone(), tag);
            let count = service.labels.remove(&label).unwrap_or(0);
            step.labels.entry(label.clone()).or_insert(count > 0);
            let count = if add { count + 1 } else { count - 1 };
            service.labels.extend((count > 0).then_some((label, count)));
        }
        let ip = entry.ip.filter(|_| !entry.instance.address.is_empty());
        if add {
            service.entries.insert(key.clone(), entry.clone());
            self.addresses.extend(ip.map(|ip| (ip, key.clone())));
            return;
        }
        service.entries.remove(key);
        if service.entries.is_empty() {
            self.services.remove(&name);
        }
        if let Some(ip) = ip {
            self.addresses.remove(&(ip, key.clone()));
        }
    }

    /// Remembers an instance that has vanished. Forgets one that is back, or was taken out deliberately.
    fn note_loss(&mut self, key: InstanceKey, old: Option<Entry>, new: Option<Entry>, step: &Step) {
        let has_vanished = match (&old, &new) {
            (Some(old), None) => old.instance.lease != 0 && !step.is_deliberate,
            (Some(old), Some(new)) => {
                let mut critical = new.checks.iter().filter(|it| it.status == Status::Critical);
                let is_detected = new.status == Status::Critical && critical.all(|it| it.detected);
                is_detected && old.instance == new.instance
            }
            (None, _) => false,
        };
        if !has_vanished {
            for entry in old.iter().chain(&new) {
                if let Some(vanished) = self.vanished.get_mut(&*lower(&entry.instance.service)) {
                    vanished.forget(&key);
                }
            }
        } else if let Some(old) = old.filter(|old| old.status != Status::Critical) {
            let service = old.instance.service.to_ascii_lowercase();
            self.vanished.entry(service).or_default().add(key, old, step.now);
        }
    }

    fn held(&self, service: &str) -> BTreeMap<InstanceKey, Entry> {
        let held = self.vanished.get(service).into_iter().flat_map(|vanished| vanished.held());
        held.map(|(key, entry)| (key.clone(), entry.clone())).collect()
    }

    fn note_held(&self, service: &str, step: &mut Step) {
        if !step.held.contains_key(service) {
            step.held.insert(service.into(), self.held(service));
        }
    }

    fn protect(&mut self, service: &str, before: BTreeMap<InstanceKey, Entry>, step: &mut Step) {
        let Some(mut vanished) = self.vanished.remove(service) else { return };
        let available = self.resolve(service, "", Select::Available).entries.len();
        vanished.update(step.now, available, self.protection);
        if !vanished.is_empty() {
            self.vanished.insert(service.into(), vanished);
        }
        let after = self.held(service);
        for (one, other) in [(&before, &after), (&after, &before)] {
            for (_, entry) in one.iter().filter(|(key, _)| !other.contains_key(*key)) {
                step.touch(entry, &[Select::Available, Select::Passing]);
            }
        }
    }

    /// Bounds the memory for topics of services, tags and nodes that no longer exist. Their revisions rise to a common floor.
    fn forget_deleted_topics(&mut self) {
        if self.changed.len() < self.clean_at.max(REMEMBERED_TOPICS) {
            return;
        }
        let mut kept = BTreeMap::new();
        for entry in self.entries() {
            let mut step = Step::default();
            let entry = Entry { status: Status::Passing, ..entry.clone() };
            step.touch(
                &entry,
                &[Select::Registered, Select::All, Select::Available, Select::Passing],
            );
            step.topics.insert(Topic::ServiceChecks(entry.instance.service.to_ascii_lowercase()));
            kept.extend(step.topics.into_iter().map(|topic| (topic, 0)));
        }
        let of_nodes = self.nodes.keys().cloned();
        let of_nodes =
            of_nodes.flat_map(|name| [Topic::Node(name.clone()), Topic::NodeChecks(name)]);
        let statuses = [None, Some(Status::Passing), Some(Status::Warning), Some(Status::Critical)];
        let fixed = [Topic::Everything, Topic::Nodes, Topic::Services, Topic::Instances];
        kept.extend(of_nodes.chain(statuses.map(Topic::Checks)).chain(fixed).map(|it| (it, 0)));
        kept.iter_mut().for_each(|(topic, revision)| *revision = self.changed_at(topic));
        (self.clean_at, self.changed, self.floor) = (2 * kept.len(), kept, self.revision);
    }
}

/// The checks of an instance, without those of its node.
fn own(entry: &Entry) -> impl Iterator<Item = &Arc<Stored<Check>>> {
    entry.checks.iter().filter(|check| !check.instance.is_empty())
}
