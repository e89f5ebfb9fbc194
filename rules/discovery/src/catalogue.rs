//! The changes of the catalogue, as functions over a draft. A change that leaves a record as it is writes nothing.
//!
//! After an error, the draft may hold a part of the change and must not be committed.

use crate::error::{Error, require};
use crate::keys;
use crate::monitor::Report;
use crate::record::*;
use bytes::Bytes;
use quorate_base::mutant;
use quorate_store::{Draft, KeyRange};

fn read<T: Record>(draft: &mut Draft<'_>, key: Bytes) -> Result<Option<Stored<T>>, Error> {
    Ok(draft.get(key)?.and_then(|pair| T::decode(&pair)))
}

fn write<T: Record>(draft: &mut Draft<'_>, record: &T, lease: i64) -> Result<(), Error> {
    record.validate()?;
    let old = read::<T>(draft, record.key())?;
    if !old.is_some_and(|old| old.record == *record && old.lease == lease) {
        draft.put(record.key(), record.encode(), lease);
    }
    Ok(())
}

/// Reads a node.
pub fn node(draft: &mut Draft<'_>, name: &str) -> Result<Option<Stored<Node>>, Error> {
    read(draft, keys::node(name))
}

/// Reads an instance.
pub fn instance(
    draft: &mut Draft<'_>,
    node: &str,
    id: &str,
) -> Result<Option<Stored<Instance>>, Error> {
    read(draft, keys::instance(node, id))
}

/// Reads a check.
pub fn check(draft: &mut Draft<'_>, node: &str, id: &str) -> Result<Option<Stored<Check>>, Error> {
    read(draft, keys::check(node, id))
}

fn require_node(draft: &mut Draft<'_>, name: &str) -> Result<(), Error> {
    node(draft, name)?.map(drop).ok_or_else(|| Error::NoNode(name.into()))
}

/// Creates or replaces a node. A member stays a member.
pub fn put_node(draft: &mut Draft<'_>, new: &Node) -> Result<(), Error> {
    let member = node(draft, &new.name)?.map_or(0, |old| old.member);
    write(draft, &Node { member, ..new.clone() }, 0)
}

/// Creates or replaces an instance on a node that exists. The instance keeps its checks. The end of `lease` deletes both.
pub fn put_instance(draft: &mut Draft<'_>, new: &Instance, lease: i64) -> Result<(), Error> {
    require_node(draft, &new.node)?;
    let old = instance(draft, &new.node, &new.id)?;
    let checks = old.map(|old| old.record.checks).unwrap_or_default();
    for id in &checks {
        if let Some(check) = check(draft, &new.node, id)? {
            write(draft, &check.record, lease)?;
        }
    }
    write(draft, &Instance { checks, ..new.clone() }, lease)
}

/// Creates or replaces a check of a node or an instance that exists. A monitored check whose definition stays the same keeps its
/// status and output.
pub fn put_check(draft: &mut Draft<'_>, new: &Check) -> Result<(), Error> {
    require_node(draft, &new.node)?;
    let is_reserved = new.id == MEMBER_CHECK && (new.monitored || !new.instance.is_empty());
    require(!is_reserved, || format!("the check id {MEMBER_CHECK:?} is reserved for members"))?;
    let mut new = Check { output: cut(&new.output), ..new.clone() };
    if let Some(Stored { record: old, .. }) = check(draft, &new.node, &new.id)? {
        require(!old.monitored || new.monitored, || {
            format!("a member runs the check {:?}: change or deregister it at that member", new.id)
        })?;
        if old.instance != new.instance {
            delete_check(draft, &old.node, &old.id)?;
        } else if old.monitored && new.monitored && old.probes_like(&new) {
            (new.status, new.detected, new.output) = (old.status, old.detected, old.output);
        }
    }
    if new.instance.is_empty() {
        return write(draft, &new, 0);
    }
    let owner = instance(draft, &new.node, &new.instance)?;
    let mut owner = owner.ok_or_else(|| Error::NoInstance(new.instance.clone()))?;
    owner.record.checks.insert(new.id.clone());
    write(draft, &owner.record, owner.lease)?;
    write(draft, &new, if mutant!(DISCOVERY_800_CHECK_OUTLIVES_LEASE) { 0 } else { owner.lease })
}

/// Registers an instance with its checks, whose fields `node` and `instance` are set here. With `replace_checks`, the other checks
/// of the instance are deleted, except for its maintenance.
pub fn register(
    draft: &mut Draft<'_>,
    new: &Instance,
    checks: &[Check],
    lease: i64,
    replace_checks: bool,
) -> Result<(), Error> {
    for id in checks.iter().map(|check| &check.id).filter(|id| *id != MEMBER_CHECK) {
        let is_free = check(draft, &new.node, id)?.is_none_or(|old| old.instance == new.id);
        require(is_free, || format!("the check id {id:?} is in use: choose another"))?;
    }
    if replace_checks && let Some(old) = instance(draft, &new.node, &new.id)? {
        let stays = |id: &str| {
            id.starts_with(INSTANCE_MAINTENANCE) || checks.iter().any(|check| check.id == id)
        };
        for id in old.checks.iter().filter(|id| !stays(id)) {
            delete_check(draft, &new.node, id)?;
        }
    }
    put_instance(draft, new, lease)?;
    checks.iter().try_for_each(|check| {
        let (node, instance) = (new.node.clone(), new.id.clone());
        put_check(draft, &Check { node, instance, ..check.clone() })
    })
}

/// Deletes a key that holds no valid record. Returns whether it existed.
fn delete_damaged(draft: &mut Draft<'_>, key: Bytes) -> Result<bool, Error> {
    let exists = draft.get(key.clone())?.is_some() && !mutant!(DISCOVERY_885_DAMAGED_RECORD_STAYS);
    if exists {
        draft.delete(key);
    }
    Ok(exists)
}

/// Deletes a check, even a damaged one. Returns whether it existed.
pub fn delete_check(draft: &mut Draft<'_>, node: &str, id: &str) -> Result<bool, Error> {
    let Some(old) = check(draft, node, id)? else {
        return delete_damaged(draft, keys::check(node, id));
    };
    draft.delete(old.key());
    if let Some(mut owner) = instance(draft, node, &old.instance)?
        && owner.record.checks.remove(id)
    {
        draft.put_for_deletion(owner.key(), owner.record.encode(), owner.lease);
    }
    Ok(true)
}

/// Deletes an instance with its checks, even a damaged one. Returns whether it existed.
pub fn delete_instance(draft: &mut Draft<'_>, node: &str, id: &str) -> Result<bool, Error> {
    let Some(old) = instance(draft, node, id)? else {
        if !delete_damaged(draft, keys::instance(node, id))? {
            return Ok(false);
        }
        // The list of the checks is lost, so each check tells its instance.
        let checks = draft.peek(&KeyRange::prefix(keys::check(node, "")))?;
        for check in checks.iter().filter_map(Check::decode).filter(|check| check.instance == id) {
            draft.delete(check.key());
        }
        return Ok(true);
    };
    draft.delete(old.key());
    old.checks.iter().for_each(|id| draft.delete(keys::check(node, id)));
    if old.lease != 0 && !mutant!(DISCOVERY_801_DEREGISTRATION_IS_VANISHING) {
        touch(draft);
    }
    Ok(true)
}

/// Deletes a node with its instances and checks, even a damaged one. Returns whether it existed.
pub fn delete_node(draft: &mut Draft<'_>, name: &str) -> Result<bool, Error> {
    if draft.get(keys::node(name))?.is_none() {
        return Ok(false);
    }
    for pair in draft.range(&keys::of_node(name))? {
        draft.delete(pair.key);
    }
    touch(draft);
    Ok(true)
}

/// Writes [`keys::MARKER`].
pub fn touch(draft: &mut Draft<'_>) {
    draft.put_for_deletion(keys::MARKER, Bytes::new(), 0);
}

/// Begins the maintenance of an instance for a reason, or ends it with `None`. An empty `instance` stands for the whole node.
pub fn set_maintenance(
    draft: &mut Draft<'_>,
    node: &str,
    instance: &str,
    reason: Option<&str>,
) -> Result<(), Error> {
    let (id, name) = match instance {
        "" => (NODE_MAINTENANCE.to_owned(), "Node Maintenance Mode"),
        _ if self::instance(draft, node, instance)?.is_none() => {
            return Err(Error::NoInstance(instance.into()));
        }
        _ => (format!("{INSTANCE_MAINTENANCE}{instance}"), "Service Maintenance Mode"),
    };
    let Some(reason) = reason else { return delete_check(draft, node, &id).map(drop) };
    let (node, instance, name, notes) = (node.into(), instance.into(), name.into(), reason.into());
    put_check(draft, &Check { node, id, name, instance, notes, ..Check::default() })
}

fn member_check(node: &str, up: bool) -> Check {
    let (status, output) = match up {
        true => (Status::Passing, "Agent alive and reachable"),
        false => (Status::Critical, "Agent not live or unreachable"),
    };
    let (node, id, name) = (node.into(), MEMBER_CHECK.into(), "Serf Health Status".into());
    Check { node, id, name, status, detected: !up, output: output.into(), ..Check::default() }
}

/// Makes a member the node of this name, and keeps the other fields of a node that exists. A new node is up. A node that is taken
/// over is down until the member has run its checks.
pub fn join(draft: &mut Draft<'_>, name: &str, address: &str, member: u64) -> Result<(), Error> {
    let old = node(draft, name)?.map(|old| old.record);
    let is_known = old.as_ref().is_some_and(|old| old.member == member);
    if !is_known || check(draft, name, MEMBER_CHECK)?.is_none() {
        write(draft, &member_check(name, old.is_none()), 0)?;
    }
    let (name, address) = (name.into(), address.into());
    write(draft, &Node { name, address, member, ..old.unwrap_or_default() }, 0)
}

/// Marks the node of a member as down.
pub fn mark_down(draft: &mut Draft<'_>, name: &str) -> Result<(), Error> {
    match node(draft, name)? {
        Some(node) if node.member != 0 => write(draft, &member_check(&node.name, false), 0),
        _ => Ok(()),
    }
}

/// Stores what the checks of a member have found. Each part has no effect if its record has changed since the member read it.
pub fn report(draft: &mut Draft<'_>, report: &Report) -> Result<(), Error> {
    let mut unchanged = |id: &str, revision: i64| -> Result<Option<Stored<Check>>, Error> {
        let is_same = |check: &Stored<Check>| {
            check.modified == revision || mutant!(DISCOVERY_802_LATE_RESULT_COUNTS)
        };
        Ok(check(draft, &report.node, id)?.filter(is_same))
    };
    if unchanged(MEMBER_CHECK, report.member_check)?.is_none() {
        return Ok(());
    }
    let (mut changed, mut expired) = (Vec::new(), Vec::new());
    for (id, revision, outcome) in &report.outcomes {
        changed.extend(unchanged(id, *revision)?.map(|check| (check, outcome.clone())));
    }
    for (id, revision) in &report.expired {
        expired.extend(unchanged(id, *revision)?);
    }
    for (old, outcome) in changed {
        let (status, detected, output) = (outcome.status, outcome.detected, outcome.output);
        write(draft, &Check { status, detected, output, ..old.record }, old.lease)?;
    }
    for check in expired {
        delete_instance(draft, &check.node, &check.instance)?;
    }
    if report.up {
        write(draft, &member_check(&report.node, true), 0)?;
    }
    Ok(())
}
