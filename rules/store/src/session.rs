//! Remembers which operations were applied, so that a retried operation is applied once.
//!
//! A session belongs to one origin: one run of a process that numbers its operations. It holds the
//! applied operations above the origin's floor, as intervals. Sessions are stored in the same
//! engine batch as the effects of operations, so they survive restarts and are part of snapshots.
//!
//! Two limits bound the memory. Their rules depend on the log alone, so all members agree:
//! - At most [`ORIGINS`] sessions: a new session evicts the least recently used one, in log order.
//!   An operation that is retried after [`ORIGINS`] other origins were active may be applied again.
//! - At most [`INTERVALS`] intervals per session: beyond that the lowest gap is closed, and the
//!   operations in the gap are refused. This takes an origin with that many missing operations.

use crate::layout::{Malformed, read_u64};
use crate::{EngineError, EngineRead, OpId, layout};
use bytes::BufMut;
use quorate_base::mutant;
use std::collections::{BTreeMap, BTreeSet};

/// The maximal number of sessions.
pub const ORIGINS: usize = 16_384;
/// The maximal number of intervals in a session.
pub const INTERVALS: usize = 1_024;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Session {
    /// Operations below this number are refused.
    floor: u64,
    /// The log index of the session's newest operation.
    used: u64,
    /// Applied operations at or above the floor: the first and last number of each interval,
    /// ascending, with a gap between any two intervals.
    applied: Vec<(u64, u64)>,
}

impl Session {
    fn contains(&self, seq: u64) -> bool {
        let after = self.applied.partition_point(|(first, _)| *first <= seq);
        after > 0 && self.applied[after - 1].1 >= seq
    }

    fn insert(&mut self, seq: u64) {
        let after = self.applied.partition_point(|(first, _)| *first <= seq);
        let joins_left = after > 0 && self.applied[after - 1].1 + 1 == seq;
        let joins_right = self.applied.get(after).is_some_and(|(first, _)| seq + 1 == *first);
        match (joins_left, joins_right) {
            (true, true) => {
                self.applied[after - 1].1 = self.applied[after].1;
                self.applied.remove(after);
            }
            (true, false) => self.applied[after - 1].1 = seq,
            (false, true) => self.applied[after].0 = seq,
            (false, false) => self.applied.insert(after, (seq, seq)),
        }
        if self.applied.len() > INTERVALS {
            self.applied[0].1 = self.applied[1].1;
            self.applied.remove(1);
        }
    }

    fn raise(&mut self, floor: u64) {
        if floor > self.floor {
            self.floor = floor;
            let forgotten = self.applied.partition_point(|(_, last)| *last < floor);
            self.applied.drain(..forgotten);
            if let Some((first, _)) = self.applied.first_mut() {
                *first = floor.max(*first);
            }
        }
    }

    fn write(&self, out: &mut Vec<u8>) {
        out.put_u64(self.floor);
        out.put_u64(self.used);
        for (first, last) in &self.applied {
            out.put_u64(*first);
            out.put_u64(*last);
        }
    }

    fn read(bytes: &[u8]) -> Result<Session, Malformed> {
        if bytes.len() < 16 || !bytes.len().is_multiple_of(16) {
            return Err(Malformed("a session has the wrong length"));
        }
        let applied =
            bytes[16..].chunks_exact(16).map(|pair| (read_u64(pair, 0), read_u64(pair, 8)));
        let (floor, used) = (read_u64(bytes, 0), read_u64(bytes, 8));
        Ok(Session { floor, used, applied: applied.collect() })
    }
}

/// All sessions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Sessions {
    sessions: BTreeMap<u64, Session>,
    /// The index of the last use, and the origin: the first entry is evicted next.
    by_use: BTreeSet<(u64, u64)>,
    /// Origins whose sessions must be written, or deleted if they were evicted.
    dirty: BTreeSet<u64>,
}

impl Sessions {
    pub fn open<R: EngineRead>(engine: &R) -> Result<Sessions, EngineError> {
        let mut all = Sessions::default();
        if mutant!(STORE_302_SESSIONS_FORGOTTEN) {
            return Ok(all);
        }
        for pair in engine.range(&[layout::SESSION], Some(&[layout::SESSION + 1])) {
            let (key, value) = pair?;
            if key.len() != 9 {
                return Err(EngineError("a session key has the wrong length".into()));
            }
            let (origin, session) = (read_u64(&key, 1), Session::read(&value)?);
            all.by_use.insert((session.used, origin));
            all.sessions.insert(origin, session);
        }
        Ok(all)
    }

    /// True if this operation was applied. Operations below the floor of their origin count as applied.
    pub fn has(&self, origin: u64, seq: u64) -> bool {
        let session = self.sessions.get(&origin);
        session.is_some_and(|session| seq < session.floor || session.contains(seq))
    }

    /// Records an operation at a log index. Returns false when the operation must not be applied:
    /// it was applied before, or is below the floor of its origin.
    pub fn admit(&mut self, id: OpId, index: u64) -> bool {
        if id.seq == 0 {
            return true;
        }
        if !self.sessions.contains_key(&id.origin) {
            if self.sessions.len() >= ORIGINS {
                let (_, oldest) = self.by_use.pop_first().expect("as many as sessions");
                self.sessions.remove(&oldest);
                self.dirty.insert(oldest);
            }
            self.by_use.insert((0, id.origin));
        }
        let session = self.sessions.entry(id.origin).or_default();
        self.by_use.remove(&(session.used, id.origin));
        self.by_use.insert((index, id.origin));
        session.used = index;
        self.dirty.insert(id.origin);
        let fresh = id.seq >= session.floor && !session.contains(id.seq);
        session.raise(id.floor);
        // An operation may raise the floor above its own number. It is applied once, and its copies
        // are refused because of the floor.
        if fresh && id.seq >= session.floor {
            session.insert(id.seq);
        }
        fresh
    }

    /// Writes the changed sessions to the engine.
    pub fn store<E: crate::Engine>(&mut self, engine: &mut E) {
        let mut value = Vec::new();
        for origin in std::mem::take(&mut self.dirty) {
            let key = layout::plain(layout::SESSION, &origin.to_be_bytes());
            match self.sessions.get(&origin) {
                None => engine.delete(&key),
                Some(session) => {
                    value.clear();
                    session.write(&mut value);
                    engine.put(&key, &value);
                }
            }
        }
    }
}
