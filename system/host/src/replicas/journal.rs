//! The journals of leaderless keyspaces in the log of a member.

use crate::log_disk::Log;
use bytes::Bytes;
use quorate_node::GroupId;
use quorate_storage::{Recovered, RecoveredGroup};
use std::collections::BTreeMap;

/// The journals by group: the number of the first write, and all writes.
pub type Journals = BTreeMap<GroupId, (u64, Vec<Bytes>)>;

/// True for the group of a leaderless keyspace, whose entries have the term 0.
pub fn is_journal(id: u64, group: &RecoveredGroup) -> bool {
    id != 0 && group.term == 0 && group.last.term == 0
}

/// Reads all journals.
///
/// # Errors
/// A sentence for the operator.
pub fn read_journals(log: &Log, recovered: &Recovered) -> Result<Journals, String> {
    let groups = recovered.groups.iter().filter(|(id, group)| is_journal(**id, group));
    let mut entries: BTreeMap<u64, BTreeMap<u64, Bytes>> =
        groups.clone().map(|(id, _)| (*id, BTreeMap::new())).collect();
    let ids: Vec<u64> = entries.keys().copied().collect();
    let visit = |group, index, _, payload: &[u8]| {
        entries.entry(group).or_default().insert(index, Bytes::copy_from_slice(payload));
    };
    log.reader().scan(ids, visit).map_err(|error| error.to_string())?;
    let journal = |(id, group): (&u64, &RecoveredGroup)| {
        let writes = entries.remove(id).unwrap_or_default();
        (GroupId(*id), (group.first_index(), writes.into_values().collect()))
    };
    Ok(groups.map(journal).collect())
}
