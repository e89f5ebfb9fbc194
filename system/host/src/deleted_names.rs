//! Remembers the names of deleted keyspaces, because session tokens have only their ids.

use quorate_storage::files;
use quorate_store::Keyspaces;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

/// The most names that a member remembers. Those of the oldest keyspaces go first.
const MOST: usize = 1_024;

/// The names of the keyspaces whose deletion this member has seen, on disk and in memory.
pub struct DeletedNames {
    path: PathBuf,
    /// The catalogue that was seen last, and the names that have left it, by id.
    known: Mutex<(Arc<Keyspaces>, BTreeMap<u64, String>)>,
}

impl DeletedNames {
    /// Reads the names in a data directory. Unreadable lines count as unknown names.
    pub fn open(directory: &Path) -> DeletedNames {
        let path = directory.join("deleted-keyspaces");
        let text = quorate_env::fs::read_to_string(&path).unwrap_or_default();
        let line = |line: &str| {
            let (id, name) = line.split_once(' ')?;
            Some((id.parse().ok()?, name.to_owned()))
        };
        let names = text.lines().filter_map(line).collect();
        DeletedNames { path, known: Mutex::new((Arc::default(), names)) }
    }

    fn lock(&self) -> MutexGuard<'_, (Arc<Keyspaces>, BTreeMap<u64, String>)> {
        self.known.lock().expect("no holder of this lock panics")
    }

    /// Records the keyspaces that a new catalogue lacks. A failed write is only logged.
    pub fn follow(&self, catalogue: &Arc<Keyspaces>) {
        let mut known = self.lock();
        let before = std::mem::replace(&mut known.0, catalogue.clone());
        if Arc::ptr_eq(&before, catalogue) {
            return;
        }
        let names = &mut known.1;
        let count = names.len();
        let deleted = before.all().filter(|it| catalogue.is_deleted(it.id));
        names.extend(deleted.map(|it| (it.id, it.name.clone())));
        if names.len() == count {
            return;
        }
        while names.len() > MOST {
            names.pop_first();
        }
        let text: String = names.iter().map(|(id, name)| format!("{id} {name}\n")).collect();
        drop(known);
        if let Err(error) = files::replace(&self.path, text.as_bytes()) {
            tracing::warn!("cannot remember the names of deleted keyspaces: {error}");
        }
    }

    /// Whether a deleted keyspace had this name; `None` if this member does not know.
    pub fn was_named(&self, id: u64, name: &str) -> Option<bool> {
        let (catalogue, names) = &*self.lock();
        let known = names.get(&id).or(catalogue.get(id).map(|keyspace| &keyspace.name));
        known.map(|known| known == name)
    }
}
