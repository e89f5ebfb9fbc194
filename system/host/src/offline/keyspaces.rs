//! Decides which keyspaces of a backup a new cluster gets, and which members keep them.
//!
//! Each member of the new cluster is restored by itself, so the decision depends only on the file, the options and the
//! list of members. The keyspaces keep their ids. The new catalogue has no founders: a member that lacks the data of a
//! keyspace gets it from the others, and never begins an empty group.

use super::Source;
use crate::backup::{BackupFile, ClusterFile, SavedKeyspace, described, whole_name};
use crate::options::MemberInfo;
use quorate_node::placement::Placement;
use quorate_store::{
    DEFAULT_KEYSPACE, Keyspace, KeyspaceSettings, LedgerRecord, MemberPlace, checksum,
};
use quorate_wire::native::v1::KeyspaceInfo;
use std::path::Path;

/// The keyspaces of a backup that the new cluster gets.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Selection {
    /// All of them.
    #[default]
    All,
    /// Those with these names.
    Named(Vec<String>),
    /// Only the one with this name, as the default keyspace of the new cluster.
    AsDefault(String),
}

/// The decision.
#[derive(Default)]
pub(super) struct Plan {
    /// The content of the default keyspace; `None` for an empty one.
    pub default: Option<Source>,
    /// The other keyspaces with their content.
    pub others: Vec<(Keyspace, BackupFile)>,
    /// The ledgers with their content. Their records lack the group and the policy.
    pub ledgers: Vec<(LedgerRecord, BackupFile)>,
    /// A sentence for each setting that the new cluster is too small for.
    pub lowered: Vec<String>,
}

impl Plan {
    /// Chooses the keyspaces of the file at `path`.
    ///
    /// # Errors
    /// One sentence for the operator: the file lacks a selected keyspace, or has one that this build does not know.
    pub fn new(
        path: &Path,
        source: Source,
        selection: &Selection,
        members: &[MemberInfo],
    ) -> Result<Plan, String> {
        let file = match source {
            Source::Cluster(file) => file,
            source => {
                let is_default = match selection {
                    Selection::All => true,
                    Selection::Named(names) => names.iter().all(|name| name == DEFAULT_KEYSPACE),
                    Selection::AsDefault(_) => false,
                };
                if !is_default {
                    return Err(format!(
                        "{} has the content of one keyspace, without its name: restore it without --keyspace, and the \
                         default keyspace of the new cluster gets the content",
                        path.display()
                    ));
                }
                return Ok(Plan { default: Some(source), ..Plan::default() });
            }
        };
        Plan::of_cluster(path, file, selection, members)
    }

    fn of_cluster(
        path: &Path,
        mut file: ClusterFile,
        selection: &Selection,
        members: &[MemberInfo],
    ) -> Result<Plan, String> {
        let say = |error: crate::backup::BackupError| error.to_string();
        let saved = file.keyspaces().map_err(say)?;
        let mut names: Vec<&str> = saved.iter().map(|saved| whole_name(&saved.info)).collect();
        names.dedup();
        let wanted = match selection {
            Selection::All => &[][..],
            Selection::Named(wanted) => wanted,
            Selection::AsDefault(wanted) => std::slice::from_ref(wanted),
        };
        if let Some(unknown) = wanted.iter().find(|name| !names.contains(&name.as_str())) {
            return Err(format!(
                "{} has no keyspace {unknown:?}: it has {}",
                path.display(),
                names.join(", ")
            ));
        }
        let is_wanted = |saved: &&SavedKeyspace| {
            *selection == Selection::All
                || wanted.iter().any(|name| name == whole_name(&saved.info))
        };
        let mut plan = Plan::default();
        for saved in saved.iter().filter(is_wanted) {
            let backup = file.backup(saved).map_err(say)?;
            if saved.info.is_ledger() {
                let (name, mut record) = (&saved.info.name, LedgerRecord::default());
                if matches!(selection, Selection::AsDefault(_)) {
                    return Err(format!(
                        "keyspace {name:?} is a ledger: restore it without --as-default"
                    ));
                }
                record.settings = saved.info.settings.unwrap_or_default().into();
                record.members = owners(name, &record.settings, members);
                (record.id, record.name) = (saved.info.id, name.clone());
                plan.ledgers.push((record, backup));
            } else if saved.info.id == 0 || matches!(selection, Selection::AsDefault(_)) {
                let keyspace = described(&saved.info)?;
                if keyspace.kind.is_leaderless() || keyspace.is_sharded() {
                    return Err(format!(
                        "keyspace {:?} is {}, and the default keyspace is strong and has no shards: restore it without --as-default",
                        saved.info.name,
                        if keyspace.is_sharded() { "sharded" } else { keyspace.kind.name() }
                    ));
                }
                plan.default = Some(Source::Backup(backup));
            } else {
                let mut keyspace = placed(&saved.info, members)?;
                plan.lower_quorums(&mut keyspace);
                plan.others.push((keyspace, backup));
            }
        }
        Ok(plan)
    }

    /// Lowers the quorums of an eventual keyspace to the number of its members. No request could reach a larger quorum.
    fn lower_quorums(&mut self, keyspace: &mut Keyspace) {
        let Keyspace { name, members, settings, .. } = keyspace;
        let most = members.len() as u32;
        for (setting, quorum) in [("write", &mut settings.write), ("read", &mut settings.read)] {
            if *quorum > most {
                self.lowered.push(format!(
                    "Keyspace {name}: {setting} is lowered from {quorum} to {most}, the number of its members"
                ));
                *quorum = most;
            }
        }
    }

    /// A number that differs for other content. `fingerprint` is that of the new cluster's default keyspace, with the
    /// catalogue.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn fingerprint(&mut self, fingerprint: u64) -> Result<u64, String> {
        if self.others.is_empty() {
            return Ok(fingerprint);
        }
        let mut all = fingerprint.to_be_bytes().to_vec();
        for (_, backup) in &mut self.others {
            all.extend(backup.recorded_sum().map_err(|error| error.to_string())?);
        }
        Ok(checksum(&all))
    }
}

/// The keyspace in the catalogue of the new cluster.
fn placed(info: &KeyspaceInfo, members: &[MemberInfo]) -> Result<Keyspace, String> {
    let keyspace = described(info)?;
    Ok(Keyspace { members: owners(&keyspace.name, &keyspace.settings, members), ..keyspace })
}

fn owners(name: &str, settings: &KeyspaceSettings, members: &[MemberInfo]) -> Vec<u64> {
    let places = members.iter().map(|member| (member.id.0, MemberPlace::default()));
    let mut owners =
        Placement::new(places.collect()).owners(name, (settings.replicas as usize).max(1));
    owners.sort_unstable();
    owners
}
