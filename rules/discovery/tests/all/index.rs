//! The index against a naive model, which computes every result from all keys.

use crate::world::*;
use quorate_base::Dice;
use quorate_discovery::*;
use quorate_store::{Action, KeyValue, Put};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const NODES: [&str; 2] = ["n1", "db"];
const SERVICES: [&str; 3] = ["web", "WEB", "api"];
const TAGS: [&str; 3] = ["", "v1", "v2"];
const STATUSES: [Status; 3] = [Status::Passing, Status::Warning, Status::Critical];
const SELECTS: [Select; 4] = [Select::Registered, Select::All, Select::Available, Select::Passing];

struct Model {
    nodes: Vec<Stored<Node>>,
    instances: Vec<Stored<Instance>>,
    checks: Vec<Stored<Check>>,
}

impl Model {
    fn new(pairs: &[KeyValue]) -> Model {
        Model {
            nodes: pairs.iter().filter_map(Node::decode).collect(),
            instances: pairs.iter().filter_map(Instance::decode).collect(),
            checks: pairs.iter().filter_map(Check::decode).collect(),
        }
    }

    fn checks_of(&self, instance: &Instance) -> impl Iterator<Item = &Stored<Check>> {
        let applies = |it: &&Stored<Check>| it.instance.is_empty() || it.instance == instance.id;
        self.checks.iter().filter(|check| check.node == instance.node).filter(applies)
    }

    fn resolve(&self, service: &str, tag: &str, select: Select) -> Vec<&Stored<Instance>> {
        let worst = match select {
            Select::Registered | Select::All => Status::Critical,
            Select::Available => Status::Warning,
            Select::Passing => Status::Passing,
        };
        let all = self.instances.iter().filter(|it| it.service.to_lowercase() == service);
        let tagged = all.filter(|it| tag.is_empty() || it.tags.iter().any(|own| own == tag));
        tagged.filter(|it| self.checks_of(it).all(|check| check.status <= worst)).collect()
    }

    /// The result of a topic. A record is shown by its key and revision.
    fn result(&self, topic: &Topic) -> BTreeSet<String> {
        fn show<T: Record>(it: &Stored<T>) -> String {
            format!("{:?}@{}", it.key(), it.modified)
        }
        let node = |name: &str| self.nodes.iter().find(|node| node.name == name).map(show);
        let placed = |it: &Stored<Instance>| format!("{} {:?}", show(it), node(&it.node));
        let checks = |wanted: &dyn Fn(&Check, Option<&Instance>) -> bool| {
            let shown = self.checks.iter().filter_map(|check| {
                let owner = self
                    .instances
                    .iter()
                    .find(|it| it.node == check.node && it.id == check.instance);
                let labels = owner.map(|owner| (&owner.service, &owner.tags));
                wanted(check, owner.map(|it| &it.record))
                    .then(|| format!("{} {labels:?}", show(check)))
            });
            shown.collect()
        };
        let (nodes, instances) = (self.nodes.iter().map(show), self.instances.iter());
        match topic {
            Topic::Everything => {
                nodes.chain(instances.map(show)).chain(self.checks.iter().map(show)).collect()
            }
            Topic::Nodes => nodes.collect(),
            Topic::Instances => instances.map(placed).collect(),
            Topic::Services => {
                let tags = |it: &Instance| it.tags.clone().into_iter().chain([String::new()]);
                instances
                    .flat_map(|it| tags(it).map(|tag| format!("{} {tag}", it.service)))
                    .collect()
            }
            Topic::Node(name) => {
                instances.filter(|it| it.node == *name).map(show).chain(node(name)).collect()
            }
            Topic::NodeChecks(name) => checks(&|check, _| check.node == *name),
            Topic::Checks(status) => checks(&|check, _| status.is_none_or(|it| it == check.status)),
            Topic::ServiceChecks(name) => {
                checks(&|_, owner| owner.is_some_and(|it| it.service.to_lowercase() == *name))
            }
            Topic::Service(name, tag, select) => {
                let entry = |it: &Stored<Instance>| {
                    let checks = self.checks_of(it).filter(|_| *select != Select::Registered);
                    format!("{} {:?}", placed(it), checks.map(show).collect::<Vec<_>>())
                };
                self.resolve(name, tag, *select).into_iter().map(entry).collect()
            }
        }
    }
}

fn topics() -> Vec<Topic> {
    let mut topics = vec![Topic::Everything, Topic::Nodes, Topic::Services, Topic::Instances];
    topics.extend(STATUSES.map(Some).into_iter().chain([None]).map(Topic::Checks));
    for node in NODES {
        topics.extend([Topic::Node(node.into()), Topic::NodeChecks(node.into())]);
    }
    for service in ["web", "api"] {
        topics.push(Topic::ServiceChecks(service.into()));
        topics
            .extend(TAGS.iter().flat_map(|tag| SELECTS.map(|it| Topic::service(service, tag, it))));
    }
    topics
}

fn pick<T: Copy>(dice: &mut Dice, from: &[T]) -> T {
    from[dice.below(from.len() as u64) as usize]
}

/// Makes a random change, which may be refused.
fn change(world: &mut World, dice: &mut Dice) {
    let (node, id) = (pick(dice, &NODES), pick(dice, &["a", "b", "c"]));
    let tags = TAGS[1..].iter().filter(|_| dice.below(2) == 0).map(|tag| tag.to_string()).collect();
    let (service, port) = (pick(dice, &SERVICES).into(), dice.below(2) as u16);
    let new = Instance { node: node.into(), service, tags, port, ..instance(id) };
    let (check_id, status) = (pick(dice, &["x", "y", "z"]).into(), pick(dice, &STATUSES));
    let owner = pick(dice, &[id, id, id, ""]).into();
    let check =
        Check { node: node.into(), id: check_id, instance: owner, status, ..Check::default() };
    let (lease, address) = (dice.below(2) as i64, format!("10.0.0.{}", dice.below(2)));
    world.apply(Action::LeaseGrant { id: 1, ttl: 10 });
    let kind = dice.below(16);
    let _ = world.change(|draft| match kind {
        0 | 1 => {
            catalogue::put_node(draft, &Node { name: node.into(), address, ..Node::default() })
        }
        2..=5 => catalogue::register(draft, &new, std::slice::from_ref(&check), lease, port == 0),
        6 => catalogue::put_instance(draft, &new, lease),
        7..=9 => catalogue::put_check(draft, &check),
        10 => catalogue::delete_check(draft, node, &check.id).map(drop),
        11 => catalogue::delete_instance(draft, node, id).map(drop),
        12 if port == 0 => catalogue::delete_node(draft, node).map(drop),
        13 => {
            catalogue::set_maintenance(draft, node, &check.instance, Some("").filter(|_| port == 0))
        }
        _ => Ok(()),
    });
    match kind {
        14 => world.apply(Action::LeaseRevoke { id: 1, term: None }),
        15 => world.apply(Action::Put(Put { key: keys::check(node, "junk"), ..Put::default() })),
        _ => {}
    }
}

pub fn results_and_revisions_match_a_naive_model(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let mut world = World::new(Protection { hold: Duration::ZERO, ..Protection::default() });
    world.restart();
    let (model, revision) = (Model::new(&world.pairs()), world.view.revision());
    let mut known: BTreeMap<_, _> = topics()
        .into_iter()
        .map(|topic| (topic.clone(), (model.result(&topic), revision)))
        .collect();
    for step in 0..60 {
        world.woken.clear();
        change(&mut world, &mut dice);
        let restarts = dice.below(15) == 0;
        if restarts {
            world.restart();
        }
        let (model, revision) = (Model::new(&world.pairs()), world.view.revision());
        for check in model.checks.iter().filter(|check| !check.instance.is_empty()) {
            ensure!(
                world.index.entry(&check.node, &check.instance).is_some(),
                "{check:?} is left over"
            );
        }
        for (topic, (result, changed_at)) in &mut known {
            let new = model.result(topic);
            let has_changed = std::mem::replace(result, new) != *result;
            ensure!(
                world.woken.contains(topic) == has_changed,
                "step {step}: wrong wake-up of {topic:?}"
            );
            *changed_at = if has_changed || restarts { revision } else { *changed_at };
            let found = world.index.changed_at(topic);
            ensure!(found == *changed_at, "step {step}: {topic:?} has {found}, not {changed_at}");
            if let Topic::Service(name, tag, select) = topic {
                let entries = world.index.resolve(&name.to_uppercase(), tag, *select).entries;
                let found: Vec<_> = entries.iter().map(|entry| &*entry.instance).collect();
                ensure!(
                    found == model.resolve(name, tag, *select),
                    "step {step}: {topic:?} has {found:?}"
                );
            }
        }
    }
    Ok(())
}

#[test]
fn forgetting_deleted_services_moves_no_living_one_and_lowers_nothing() {
    let mut world = World::new(Protection::default());
    world.register("a", probed(), 0);
    let topics = SELECTS.map(|select| Topic::service("web", "", select));
    let revisions = |index: &Index| topics.each_ref().map(|topic| index.changed_at(topic));
    let (before, first) = (revisions(&world.index), Topic::service("job0", "7", Select::All));
    let tags: Vec<String> = (0..MAX_TAGS).map(|tag| tag.to_string()).collect();
    let mut seen = Vec::new();
    for job in 0..20 {
        let new = Instance { service: format!("job{job}"), tags: tags.clone(), ..instance("j") };
        world.change(|draft| catalogue::put_instance(draft, &new, 0)).unwrap();
        seen.push(world.index.changed_at(&first));
    }
    assert!(seen.is_sorted() && seen[19] > seen[1], "nothing was forgotten: {seen:?}");
    assert_eq!(revisions(&world.index), before);
}
