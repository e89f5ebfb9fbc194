//! Restores a ledger: a state with all entries of the backup, and a record that waits for new founders.
//!
//! The backup has no keys, and a ledger must never sign two histories under one origin. So the running members found
//! the ledger again. Every member imports the entries, because the record needs the hash of their last block.

use super::{create_engine, eventual, say};
use crate::backup::{BackupFile, Progress};
use crate::ledger::group_of;
use quorate_env::fs;
use quorate_ledger::backup::Importer;
use quorate_storage::{DataDir, Record, files};
use quorate_store::{EngineError, LedgerRecord};

/// Completes the record. If it names this member, returns the number of entries and the beginning of the journal.
pub fn fill(
    directory: &DataDir,
    (record, file): &mut (LedgerRecord, BackupFile),
    member: u64,
    progress: Progress,
) -> Result<Option<(u64, Record)>, String> {
    let name = |error| EngineError(format!("ledger {}: {error}", record.name));
    // The group is known after the last record.
    let draft = directory.create_group(record.id).map_err(say)?;
    let mut importer = Importer::new(create_engine(&draft)?).map_err(name).map_err(say)?;
    file.entries(progress, |entry| importer.push(entry).map_err(name)).map_err(say)?;
    let (mut engine, entries, founding) = importer.finish().map_err(name).map_err(say)?;
    engine.sync().map_err(say)?;
    drop(engine);
    (record.group, record.policy) = (group_of(&founding).0, founding.to_string());
    let is_kept = record.members.contains(&member);
    if is_kept {
        let state = directory.create_group(record.group).map_err(say)?;
        fs::remove_directory(&state).and_then(|()| files::rename(&draft, &state)).map_err(say)?;
    }
    directory.remove_group(record.id).map_err(say)?;
    Ok(is_kept.then(|| (entries, eventual::journal(record.group))))
}
