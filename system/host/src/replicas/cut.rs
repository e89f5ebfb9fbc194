//! The cut of a member's leaderless replicas: on disk, and in the frames between members.
//!
//! A frame has the id of its group, the sender's cut if the id has the bit [`HAS_CUT`], and the message.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use quorate_node::GroupId;
use quorate_snapshot::cut::KnownCut;
use quorate_storage::files;
use std::path::{Path, PathBuf};

const HAS_CUT: u64 = 1 << 63;

/// Writes the beginning of a frame. With the cut 0, builds without cuts can read it.
pub fn put_head(frame: &mut BytesMut, group: GroupId, cut: u64) {
    frame.put_u64(if cut == 0 { group.0 } else { group.0 | HAS_CUT });
    if cut > 0 {
        frame.put_u64(cut);
    }
}

/// Takes the group and the cut from the beginning of a frame.
pub fn get_head(frame: &mut Bytes) -> Option<(GroupId, u64)> {
    let id = frame.try_get_u64().ok()?;
    let cut = if id & HAS_CUT == 0 { 0 } else { frame.try_get_u64().ok()? };
    Some((GroupId(id & !HAS_CUT), cut))
}

/// The newest cut that the replicas have recorded. It is on disk, so that a restarted member does not take later writes
/// for earlier ones.
pub struct RecordedCut {
    pub known: KnownCut,
    path: PathBuf,
}

impl RecordedCut {
    /// Reads the number in a data directory.
    pub fn open(directory: &Path) -> RecordedCut {
        let path = directory.join("cut");
        let stored = quorate_env::fs::read_to_string(&path).ok().and_then(|text| text.parse().ok());
        let known = KnownCut::after_restart(stored.unwrap_or(0));
        RecordedCut { known, path }
    }

    /// Writes a number if it is newer. A failure is only logged, because a backup must not stop a member whose disk is
    /// full.
    pub fn store(&mut self, cut: KnownCut) {
        if cut.0 <= self.known.0 {
            return;
        }
        self.known = cut;
        if let Err(error) = files::replace(&self.path, cut.0.to_string().as_bytes()) {
            tracing::warn!(
                "cannot store the cut: repeat a running backup if this member restarts: {error}"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_and_restarts_keep_the_cut() {
        for (cut, length) in [(0, 8), (300, 16)] {
            let mut frame = BytesMut::new();
            put_head(&mut frame, GroupId(7), cut);
            let frame = frame.freeze();
            assert_eq!(
                (frame.len(), get_head(&mut frame.clone())),
                (length, Some((GroupId(7), cut)))
            );
            assert!((0..length).all(|end| get_head(&mut frame.slice(..end)).is_none()));
        }
        let directory = tempfile::tempdir().unwrap();
        let mut recorded = RecordedCut::open(directory.path());
        recorded.store(KnownCut(300));
        recorded.store(KnownCut(299));
        assert_eq!(RecordedCut::open(directory.path()).known, KnownCut(300));
    }
}
