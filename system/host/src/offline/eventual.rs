//! Restores the replica of an eventual keyspace: a state with all entries of the backup, and an empty journal.

use super::{create_engine, say};
use crate::backup::{BackupFile, Progress};
use bytes::Bytes;
use quorate_storage::{DataDir, Record};
use quorate_store::{Engine, EngineError};

/// The restored state counts as this write of the journal.
const RESTORED: u64 = 1;

/// The engine gets the entries in batches of about this many bytes, which bounds the memory.
const BATCH_BYTES: usize = 1 << 20;

/// Writes and syncs the state of a group. Returns the number of entries.
pub fn fill(
    directory: &DataDir,
    group: u64,
    file: &mut BackupFile,
    progress: Progress,
) -> Result<u64, String> {
    let mut engine = create_engine(&directory.create_group(group).map_err(say)?)?;
    let mut bytes = 0;
    let import = |entry: &Bytes| {
        let imported = quorate_eventual::import(&mut engine, entry);
        imported.map_err(|error| EngineError(format!("a key of an eventual keyspace: {error}")))?;
        bytes += entry.len();
        if bytes >= BATCH_BYTES {
            bytes = 0;
            engine.publish(0)?;
        }
        Ok(())
    };
    let count = file.entries(progress, import).map_err(say)?;
    engine.publish(RESTORED).map_err(say)?;
    engine.sync().map_err(say)?;
    assert!(engine.is_settled(), "a synced state is on disk");
    Ok(count)
}

/// The record that begins the journal of a group. A starting member removes the state of a group that its log does not have.
pub fn journal(group: u64) -> Record {
    Record::Snapshot { group, index: RESTORED, term: 0, config: Bytes::new() }
}
