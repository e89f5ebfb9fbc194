//! A backup of several keyspaces: one file that holds a backup of each of them.
//!
//! ```text
//! "quorate-backup 2\n"            17 bytes
//! backups of the keyspaces, one after the other, each a whole file of version 1 (strong) or 3 (eventual, causal, ledger)
//! contents: the number of keyspaces u32, then for each of them
//!         the bytes of its backup u64, the bytes of its description u32, and the description,
//!         which is a message quorate.v1.KeyspaceInfo
//!         after the keyspaces, the origin (`chain.rs`)
//! zeros, then the position of the contents u64, up to a multiple of 512
//! SHA-256 of everything before    32 bytes
//! ```
//!
//! Numbers are little-endian. The contents come last, because the size of a backup is known when it ends. So a backup
//! of any size is written in one pass.
//!
//! An incremental backup begins with "quorate-backup 4", and has an increment (`increment.rs`) for each keyspace.

use super::chain::Origin;
use super::increment::{Format, Layer};
use super::read::{BackupError, BackupFile, Progress};
use super::{BLOCK, CHECKSUM, CLUSTER_MAGIC, INCREMENT_MAGIC};
use bytes::{Buf, BufMut, Bytes};
use prost::Message as _;
use quorate_store::{Keyspace, KeyspaceKind, split_shard_name};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::KeyspaceInfo;
use sha2::{Digest, Sha256};
use std::io::{self, Write};
use std::path::Path;

/// Bytes of the position of the contents.
const POSITION: usize = 8;

/// Most bytes of the contents: 10,000 keyspaces need a hundredth of it.
const MAX_CONTENTS: u64 = 256 << 20;

/// Writes a backup of several keyspaces.
#[derive(Debug)]
pub struct ClusterWriter<W> {
    out: W,
    sum: Sha256,
    written: u64,
    /// Where the backup of the current keyspace began.
    began: u64,
    count: u32,
    contents: Vec<u8>,
    origin: Origin,
}

impl<W: Write> ClusterWriter<W> {
    /// Begins a file.
    ///
    /// # Errors
    /// When `out` fails, as in the other methods.
    pub fn new(out: W) -> io::Result<ClusterWriter<W>> {
        ClusterWriter::with_origin(out, Origin::default())
    }

    /// Begins a file that names its cluster. If the origin has a base, the caller writes increments.
    ///
    /// # Errors
    /// See [`ClusterWriter::new`].
    pub fn with_origin(out: W, origin: Origin) -> io::Result<ClusterWriter<W>> {
        let magic = if origin.base.is_some() { INCREMENT_MAGIC } else { CLUSTER_MAGIC };
        let (sum, contents) = (Sha256::new(), Vec::new());
        let mut writer =
            ClusterWriter { out, sum, written: 0, began: 0, count: 0, contents, origin };
        writer.write(magic)?;
        writer.began = writer.written;
        Ok(writer)
    }

    /// Writes the next bytes of the backup of a keyspace.
    ///
    /// # Errors
    /// See [`ClusterWriter::new`].
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.out.write_all(bytes)?;
        self.sum.update(bytes);
        self.written += bytes.len() as u64;
        Ok(())
    }

    /// Ends the backup of a keyspace. The file keeps the name, id, kind, settings and sharding in `info`.
    pub fn end_keyspace(&mut self, info: &KeyspaceInfo) {
        self.end_keyspace_without(info, Vec::new());
    }

    /// Like [`ClusterWriter::end_keyspace`], for a backup that may lack writes of these replicas. The file keeps them
    /// as the `replicas` of the keyspace.
    pub fn end_keyspace_without(
        &mut self,
        info: &KeyspaceInfo,
        replicas: Vec<pb::KeyspaceReplica>,
    ) {
        let KeyspaceInfo { name, id, kind, settings, sharding, .. } = info.clone();
        let kept = KeyspaceInfo {
            name,
            id,
            kind,
            settings,
            sharding,
            replicas,
            ..KeyspaceInfo::default()
        };
        let kept = kept.encode_to_vec();
        self.contents.put_u64_le(self.written - self.began);
        self.contents.put_u32_le(kept.len() as u32);
        self.contents.extend_from_slice(&kept);
        self.began = self.written;
        self.count += 1;
    }

    /// Ends the file and returns what it was written to.
    ///
    /// # Errors
    /// See [`ClusterWriter::new`].
    pub fn finish(mut self) -> io::Result<W> {
        let position = self.written;
        self.write(&self.count.to_le_bytes())?;
        let contents = std::mem::take(&mut self.contents);
        self.write(&contents)?;
        self.write(&self.origin.encode())?;
        let end = self.written as usize + POSITION;
        self.write(&vec![0; end.next_multiple_of(BLOCK) - end])?;
        self.write(&position.to_le_bytes())?;
        self.out.write_all(&self.sum.finalize())?;
        self.out.flush()?;
        Ok(self.out)
    }
}

/// A keyspace in a backup.
#[derive(Clone, PartialEq, Debug)]
pub struct SavedKeyspace {
    /// Its name, id, kind and settings. The default keyspace has the id 0. Its `replicas` are those that did not answer
    /// for the backup.
    pub info: KeyspaceInfo,
    /// Its part of this file, and for an increment then its parts of the earlier files.
    pub(super) layers: Vec<Layer>,
}

/// An open backup of several keyspaces.
#[derive(Debug)]
pub struct ClusterFile(pub(super) BackupFile);

impl ClusterFile {
    /// Opens a file and checks that it begins like a backup of several keyspaces.
    ///
    /// # Errors
    /// When the file cannot be read or is something else.
    pub fn open(path: &Path) -> Result<ClusterFile, BackupError> {
        BackupFile::open_as(path, &[CLUSTER_MAGIC, INCREMENT_MAGIC]).map(ClusterFile)
    }

    /// The size of the whole file in bytes.
    pub fn size(&self) -> u64 {
        self.0.size()
    }

    /// Verifies the checksum at the end of the file and returns it. For an increment, the earlier files are verified
    /// too.
    ///
    /// # Errors
    /// When the file was cut short or changed.
    pub fn verify(&mut self, progress: Progress) -> Result<[u8; CHECKSUM], BackupError> {
        let sum = self.0.verify(progress)?;
        for mut base in self.bases()? {
            base.0.verify(progress)?;
        }
        Ok(sum)
    }

    /// The keyspaces in the file.
    ///
    /// # Errors
    /// When their list is malformed, or an increment lacks an earlier file.
    pub fn keyspaces(&mut self) -> Result<Vec<SavedKeyspace>, BackupError> {
        let (mut keyspaces, _) = self.contents()?;
        for (depth, mut base) in self.bases()?.into_iter().enumerate() {
            let (older, _) = base.contents()?;
            // A keyspace that a file lacks begins empty in the next increment.
            for saved in keyspaces.iter_mut().filter(|saved| saved.layers.len() == depth + 1) {
                saved.layers.extend_from_slice(layers_of(&older, &saved.info));
            }
        }
        Ok(keyspaces)
    }

    /// The keyspaces with their parts of this file, and the origin of the file.
    pub(super) fn contents(&mut self) -> Result<(Vec<SavedKeyspace>, Origin), BackupError> {
        let is_increment = self.0.read_at(0, INCREMENT_MAGIC.len())? == INCREMENT_MAGIC;
        let end = self.0.content_bytes().saturating_sub(POSITION as u64);
        let position = Bytes::from(self.0.read_at(end, POSITION)?).get_u64_le();
        let malformed = |file: &BackupFile| file.malformed("its list of keyspaces cannot be read");
        let length = end.checked_sub(position).filter(|length| *length <= MAX_CONTENTS);
        let Some(length) = length else { return Err(malformed(&self.0)) };
        let contents = self.0.read_at(position, length as usize)?;
        read_contents(contents.into(), position, &self.0.path, is_increment)
            .ok_or_else(|| malformed(&self.0))
    }

    /// The backup of one of the keyspaces.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn backup(&self, keyspace: &SavedKeyspace) -> Result<BackupFile, BackupError> {
        let mut backup = keyspace.layers[0].open()?;
        if keyspace.layers[0].format == Format::Increment {
            backup.layers.clone_from(&keyspace.layers);
        }
        Ok(backup)
    }
}

/// The layers of a keyspace among those of a file; none if the file lacks the keyspace.
pub(super) fn layers_of<'a>(all: &'a [SavedKeyspace], info: &KeyspaceInfo) -> &'a [Layer] {
    let found = all.iter().find(|saved| (saved.info.id, saved.info.kind) == (info.id, info.kind));
    found.map_or(&[], |saved| &saved.layers)
}

/// The format of a keyspace's whole backup.
pub(super) fn format_of(info: &KeyspaceInfo) -> Format {
    if info.is_ledger() {
        Format::Ledger
    } else if KeyspaceKind::from(info.kind()).is_leaderless() {
        Format::Leaderless
    } else {
        Format::Strong
    }
}

/// The name, id, kind and settings of a keyspace, as a backup has them.
pub fn describe(keyspace: &Keyspace) -> KeyspaceInfo {
    KeyspaceInfo {
        name: keyspace.name.clone(),
        id: keyspace.id,
        kind: pb::KeyspaceKind::from(keyspace.kind).into(),
        settings: Some((&keyspace.settings).into()),
        sharding: keyspace
            .is_sharded()
            .then(|| pb::Sharding { generation: keyspace.generation, ..Default::default() }),
        ..KeyspaceInfo::default()
    }
}

/// The name by which people choose a keyspace of a backup. All shards of a keyspace have the same.
pub fn whole_name(info: &KeyspaceInfo) -> &str {
    split_shard_name(&info.name).map_or(&info.name, |(whole, _)| whole)
}

/// The keyspace that a backup describes, for the catalogue of a new cluster. It has no members.
///
/// # Errors
/// One sentence for the operator: this build cannot restore keyspaces of this kind.
pub(crate) fn described(info: &KeyspaceInfo) -> Result<Keyspace, String> {
    let kind = pb::KeyspaceKind::try_from(info.kind).ok().map(KeyspaceKind::from);
    let Some(kind) = kind else {
        return Err(format!(
            "keyspace {:?} is of kind {}, which this build cannot restore: use the build that saved it",
            info.name, info.kind
        ));
    };
    let settings = info.settings.unwrap_or_default().into();
    let generation = info.sharding.as_ref().map_or(0, |sharding| sharding.generation);
    Ok(Keyspace {
        id: info.id,
        name: info.name.clone(),
        kind,
        settings,
        generation,
        ..Keyspace::default()
    })
}

/// Reads the list of keyspaces, whose backups must fill the file up to `end`.
fn read_contents(
    mut contents: Bytes,
    end: u64,
    path: &Path,
    is_increment: bool,
) -> Option<(Vec<SavedKeyspace>, Origin)> {
    let mut start = CLUSTER_MAGIC.len() as u64;
    let mut keyspaces = Vec::new();
    for _ in 0..contents.try_get_u32_le().ok()? {
        let length = contents.try_get_u64_le().ok()?;
        let info = contents.try_get_u32_le().ok()? as usize;
        if info > contents.len() || length < (BLOCK + CHECKSUM) as u64 {
            return None;
        }
        let info = KeyspaceInfo::decode(contents.split_to(info)).ok()?;
        let format = if is_increment { Format::Increment } else { format_of(&info) };
        let layers = vec![Layer { path: path.to_owned(), start, length, format }];
        keyspaces.push(SavedKeyspace { info, layers });
        start = start.checked_add(length)?;
    }
    let origin = Origin::decode(contents, is_increment)?;
    (start == end && !keyspaces.is_empty()).then_some((keyspaces, origin))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info(id: u64, name: &str) -> KeyspaceInfo {
        KeyspaceInfo { id, name: name.to_owned(), keys: Some(7), ..KeyspaceInfo::default() }
    }

    #[test]
    fn the_list_of_keyspaces_is_read_back_and_a_damaged_one_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("backup");
        let mut bytes = Vec::new();
        let mut writer = ClusterWriter::new(&mut bytes).unwrap();
        for (id, name) in [(0, "default"), (3, "orders")] {
            writer.write(&[id as u8; 300]).unwrap();
            writer.write(&[id as u8; 500]).unwrap();
            writer.end_keyspace(&info(id, name));
        }
        writer.finish().unwrap();
        std::fs::write(&path, &bytes).unwrap();
        let mut file = ClusterFile::open(&path).unwrap();
        file.verify(&mut |_, _| true).unwrap();
        let found = file.keyspaces().unwrap();
        let found: Vec<_> = found
            .iter()
            .map(|saved| {
                (saved.info.id, &saved.info.name[..], saved.info.keys, saved.layers[0].length)
            })
            .collect();
        assert_eq!(found, [(0, "default", None, 800), (3, "orders", None, 800)]);

        let contents = CLUSTER_MAGIC.len() + 1_600;
        for at in [contents, contents + 4, contents + 12, bytes.len() - CHECKSUM - POSITION] {
            let mut damaged = bytes.clone();
            damaged[at] ^= 0x41;
            std::fs::write(&path, &damaged).unwrap();
            let mut file = ClusterFile::open(&path).unwrap();
            assert!(matches!(file.verify(&mut |_, _| true), Err(BackupError::WrongSum { .. })));
            assert!(matches!(file.keyspaces(), Err(BackupError::Malformed { .. })), "{at}");
        }
    }
}
