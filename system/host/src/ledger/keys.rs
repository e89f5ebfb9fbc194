//! The keys with which a member signs in ledgers. They are files in its data directory, and in no backup.
//!
//! ```text
//! D/ledgers/1-ID.key     a private key; the one with the greatest number is the newest
//! D/ledgers/erased       the group and the last epoch of each ledger that this member has erased
//! ```
//!
//! A member that has lost its data has lost its keys too. So it cannot contradict what it has signed.

use quorate_base::NodeId;
use quorate_env::fs;
use quorate_ledger::{PrivateKey, PublicKey};
use quorate_node::GroupId;
use quorate_storage::{Meta, RealDisk, files};
use std::io::ErrorKind;
use std::path::Path;

const DIRECTORY: &str = "ledgers";
const ERASED: &str = "erased";

/// The keys in a data directory, the oldest first. Blocks.
///
/// # Errors
/// A sentence for the operator.
pub fn load(data_dir: &Path) -> Result<Vec<PrivateKey>, String> {
    let directory = data_dir.join(DIRECTORY);
    let names = match fs::list(&directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        listed => {
            listed.map_err(|error| format!("cannot list {}: {error}", directory.display()))?
        }
    };
    let numbered = |name: &std::ffi::OsString| {
        let number = name.to_str()?.strip_suffix(".key")?.split_once('-')?.0.parse::<u64>().ok()?;
        Some((number, directory.join(name)))
    };
    let mut paths = Vec::from_iter(names.iter().filter_map(numbered));
    paths.sort();
    let read = |(_, path): &(u64, std::path::PathBuf)| {
        let text = fs::read_to_string(path).map_err(|error| error.to_string());
        let key = text.and_then(|text| text.trim().parse().map_err(|error| format!("{error}")));
        key.map_err(|why| format!("cannot read {}: {why}", path.display()))
    };
    paths.iter().map(read).collect()
}

/// The newest key in a data directory. It is created if there is none, or if a new one is wanted. The member may be
/// running. Blocks.
///
/// # Errors
/// A sentence for the operator.
pub fn newest(data_dir: &Path, wants_new: bool) -> Result<PrivateKey, String> {
    let mut keys = load(data_dir)?;
    if keys.is_empty() || wants_new {
        let label = RealDisk::open(data_dir).ok().and_then(|disk| Meta::load(&disk).ok()?);
        let label = label.ok_or_else(|| {
            format!("{} is not the data directory of a member", data_dir.display())
        })?;
        let is_plain = |it: &char| it.is_ascii_graphic() && !"+@".contains(*it);
        let name = String::from_iter(label.name.chars().filter(is_plain).take(64));
        let mut seed = [0; 32];
        quorate_env::fill_random(&mut seed);
        let key = PrivateKey::new(&format!("{name}@{:x}", label.member_id), &seed)
            .expect("the name is plain");
        // The member and its operator may create a key at the same time.
        let file = format!("{}-{:08x}.key", keys.len() + 1, quorate_env::random() as u32);
        store(data_dir, &file, &format!("{}\n", key.secret()))?;
        keys = load(data_dir)?;
    }
    keys.pop().ok_or_else(|| "the new key has vanished".to_owned())
}

fn store(data_dir: &Path, name: &str, text: &str) -> Result<(), String> {
    let (directory, path) = (data_dir.join(DIRECTORY), data_dir.join(DIRECTORY).join(name));
    let made =
        fs::create_directories(&directory, fs::PRIVATE).and_then(|()| files::sync_name(&directory));
    // The file keeps the permissions of its draft, and only its owner can read a new draft.
    let draft = || fs::File::with(directory.join(format!("{name}.new")), fs::Open::New);
    let made = made.and_then(|()| match draft() {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        Ok(_) | Err(_) => Ok(()),
    });
    made.and_then(|()| files::replace(&path, text.as_bytes()))
        .map_err(|error| format!("cannot write {}: {error}", path.display()))
}

/// The member whose key this is. The name of such a key is `NAME@ID`.
pub fn member_of(key: &PublicKey) -> Option<NodeId> {
    u64::from_str_radix(key.name().rsplit_once('@')?.1, 16).ok().map(NodeId)
}

fn erased(data_dir: &Path) -> Result<String, String> {
    let path = data_dir.join(DIRECTORY).join(ERASED);
    match fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
        read => read.map_err(|error| format!("cannot read {}: {error}", path.display())),
    }
}

/// Whether this member has erased a ledger in this epoch or a later one. It may then have signed something in this
/// epoch.
pub(crate) fn was_erased(data_dir: &Path, group: GroupId, epoch: u64) -> Result<bool, String> {
    let (text, name) = (erased(data_dir)?, format!("{} ", group.0));
    let mut epochs = text.lines().filter_map(|line| line.strip_prefix(&name));
    Ok(epochs.any(|last| last.parse().ok().is_none_or(|last: u64| last >= epoch)))
}

pub(crate) fn note_erased(data_dir: &Path, group: GroupId, epoch: u64) -> Result<(), String> {
    store(data_dir, ERASED, &format!("{}{} {epoch}\n", erased(data_dir)?, group.0))
}
