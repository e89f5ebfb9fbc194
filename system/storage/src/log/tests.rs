//! Decodes random bytes: decoding and the rules must refuse them without a panic.
//!
//! Checksums detect accidental damage, so random bytes in a file never reach the decoder. These
//! tests pass them directly, or in batches with valid checksums.

use crate::log::batch::{self, BatchHeader, BatchPlace, HEADER};
use crate::log::record::{Entries, RECORD_PREFIX, RecordRef, SegmentHead};
use crate::log::state::{EntryId, GroupState};
use crate::log::{Log, LogError, LogOptions, Record};
use crate::{Disk, RealDisk};
use bytes::Bytes;
use quorate_base::Dice;

fn every_kind() -> Vec<RecordRef<'static>> {
    static SHARED: [(u64, Bytes); 2] =
        [(3, Bytes::from_static(b"one")), (4, Bytes::from_static(b""))];
    let at = EntryId { index: 7, term: 3 };
    let entries = Entries::Segments(&SHARED);
    let state = GroupState {
        term: 9,
        vote: Some(2),
        commit: 7,
        prefix: at,
        last: EntryId { index: 9, term: 4 },
        config: Bytes::from_static(b"members"),
    };
    let head = SegmentHead { capacity: 4096, previous_epoch: 3, previous_end: 640 };
    vec![
        RecordRef::Vote { group: 1, term: 2, vote: None },
        RecordRef::Vote { group: 1, term: 2, vote: Some(0) },
        RecordRef::Entries { group: 1, first: 8, entries },
        RecordRef::Moved { group: 1, first: 8, entries },
        RecordRef::Commit { group: 1, index: 8 },
        RecordRef::Snapshot { group: 1, at, config: b"members" },
        RecordRef::Compact { group: 1, at, config: None },
        RecordRef::Compact { group: 1, at, config: Some(b"") },
        RecordRef::Segment(head),
        RecordRef::Group { group: 1, state },
        RecordRef::Remove { group: 1 },
    ]
}

fn encoded(record: &RecordRef<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.encode(&mut bytes);
    bytes
}

#[test]
fn every_record_survives_a_round_trip() {
    for record in every_kind() {
        let bytes = encoded(&record);
        assert_eq!(bytes.len(), record.encoded_len());
        let again = RecordRef::decode(&bytes[RECORD_PREFIX..]).expect("what was encoded decodes");
        assert_eq!(encoded(&again), bytes, "{record:?}");
    }
}

#[test]
fn random_bytes_cause_no_panic() {
    let mut dice = Dice::new(1);
    let (mut decoded, mut applied) = (0, 0);
    for _ in 0..200_000 {
        let kinds = every_kind();
        let record = &kinds[dice.below(kinds.len() as u64) as usize];
        let mut bytes = encoded(record)[RECORD_PREFIX..].to_vec();
        for _ in 0..dice.below(4) {
            let at = dice.below(bytes.len() as u64) as usize;
            bytes[at] = dice.next_u64() as u8;
        }
        bytes.truncate(dice.between(bytes.len() as u64 / 2, bytes.len() as u64 + 4) as usize);
        let Some(record) = RecordRef::decode(&bytes) else { continue };
        decoded += 1;
        let last = EntryId { index: dice.below(20), term: dice.below(5) };
        let mut state = GroupState { last, ..GroupState::default() };
        if state.apply(&record).is_ok() {
            applied += 1;
        }
    }
    // Some records were valid enough to reach the rules.
    assert!(decoded > 10_000 && applied > 1_000, "{decoded} decoded, {applied} applied");
}

#[test]
fn a_header_has_its_offset_and_any_flipped_bit_is_detected() {
    let mut buffer = vec![0; HEADER];
    every_kind()[0].encode(&mut buffer);
    let place = BatchPlace { epoch: 2, sequence: 3, offset: 640, synced: 128, identity: 5 };
    batch::seal(&mut buffer, 0, 1, place);
    assert_eq!(buffer.len() % HEADER, 0);
    let header = BatchHeader::decode(&buffer).expect("good");
    assert_eq!((header.epoch, header.sequence, header.offset), (2, 3, 640));
    assert_eq!((header.synced, header.identity, header.count), (128, 5, 1));
    assert_eq!(header.span(), buffer.len() as u64);
    for bit in 0..HEADER * 8 {
        let mut flipped = buffer.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(BatchHeader::decode(&flipped), None, "bit {bit}");
    }
}

#[test]
fn a_record_of_a_later_release_is_refused_and_not_cut() {
    let directory = tempfile::tempdir().expect("a directory");
    let disk = RealDisk::open(directory.path()).expect("opened");
    let open = || Log::open(disk.clone(), LogOptions::with_segments(5, 64 << 10));
    let (mut log, _) = open().expect("a first start");
    log.append(&[Record::Vote { group: 1, term: 1, vote: None }]).expect("written");
    log.sync().expect("synced");
    // A batch of this format with a record of an unknown kind, which was never synced.
    let mut buffer = vec![0; HEADER];
    RecordRef::Remove { group: 1 }.encode(&mut buffer);
    let record = HEADER + RECORD_PREFIX;
    buffer[record] = 10;
    let crc = crc32c::crc32c(&buffer[record..]);
    buffer[record - 4..record].copy_from_slice(&crc.to_le_bytes());
    let (offset, sequence) = (log.active.offset, log.active.sequence);
    let place = BatchPlace { epoch: 1, sequence, offset, synced: offset, identity: 5 };
    batch::seal(&mut buffer, 0, 1, place);
    disk.write_at(&log.active.segment.file, offset, &buffer).expect("written");
    drop(log);
    // The second attempt finds the same, because the first one changed nothing.
    for _ in 0..2 {
        let error = open().err().expect("refused");
        assert!(matches!(error, LogError::Corrupt(_)), "{error}");
        assert!(error.to_string().contains("(kind 10) is of no known form"), "{error}");
    }
}
