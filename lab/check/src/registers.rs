//! Finds for each read the write that it saw, for registers whose written values are unique.
//!
//! When no value is written to a key twice, each read identifies its write (*reads-from*). Checking then needs only
//! orders instead of a search (Gibbons and Korach 1997; Bouajjani and others, POPL 2017, call such histories
//! differentiated). This module also finds reads that are wrong under every consistency model: values that nobody
//! wrote, values of aborted or unfinished transactions, and transactions that contradict themselves.

use std::collections::HashMap;

use crate::access::{FastHasher, MicroKind, NONE, Txns};
use crate::graph::{Graph, Step};
use crate::history::Outcome;
use crate::limits::Meter;
use crate::verdict::Reason;

/// Stands for the writer of the initial value.
pub(crate) const INITIAL: u32 = u32::MAX;

/// A read of a value that another transaction wrote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Read {
    pub txn: u32,
    pub key: u32,
    /// An index in [`Registers::writes`], or [`INITIAL`].
    pub write: u32,
}

/// The last value that a transaction wrote to a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Write {
    pub txn: u32,
    pub key: u32,
    pub value: u32,
}

/// Why a read is wrong under every consistency model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadError {
    /// Nobody wrote the value.
    Phantom,
    /// The transaction that wrote it aborted.
    Aborted(u32),
    /// The transaction that wrote it wrote another value before it committed.
    Replaced(u32),
    /// The transaction itself writes the value, but only later.
    Future,
    /// The transaction itself had written or read another value before.
    Internal,
}

/// A read that is wrong under every consistency model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WrongRead {
    pub txn: u32,
    pub key: u32,
    pub value: u32,
    pub error: ReadError,
}

/// The reads and writes of each transaction, with the write of each read.
#[derive(Debug)]
pub(crate) struct Registers<'a> {
    pub txns: &'a Txns,
    /// Reads of other transactions' writes, sorted by transaction.
    pub reads: Vec<Read>,
    /// The last write of each transaction to each key, sorted by transaction. Includes aborted transactions.
    pub writes: Vec<Write>,
    pub wrong_reads: Vec<WrongRead>,
    /// The transactions that took part: those that committed, and those of unknown outcome that a committed one read
    /// from.
    pub present: Vec<bool>,
    /// The session of each transaction; empty if each process is a session.
    pub sessions: Vec<i64>,
    /// Further order: edges from later to earlier transactions, with a [`Link`](crate::causal::search::Link) as label. The
    /// earlier ones must be present. A graph without nodes if there is no such order.
    pub earlier: Graph,
    read_starts: Vec<u32>,
    write_starts: Vec<u32>,
}

/// The origin of a value.
#[derive(Clone, Copy)]
struct Origin {
    txn: u32,
    /// The index of the write; [`NONE`] if the transaction replaced the value itself.
    write: u32,
}

impl<'a> Registers<'a> {
    /// Finds the write of each read.
    ///
    /// # Errors
    ///
    /// Two transactions that did not abort write the same value to a key, or one writes the initial value. Also an
    /// exceeded limit.
    pub(crate) fn resolve(txns: &'a Txns, meter: &Meter) -> Result<Registers<'a>, Reason> {
        let count = txns.len();
        let present: Vec<bool> = txns.txns.iter().map(|txn| txn.outcome == Outcome::Ok).collect();
        let mut registers = Registers {
            txns,
            reads: Vec::with_capacity(txns.micro_count() / 2),
            writes: Vec::with_capacity(txns.micro_count() / 2),
            wrong_reads: Vec::new(),
            present,
            sessions: Vec::new(),
            earlier: Graph::default(),
            read_starts: Vec::with_capacity(count + 1),
            write_starts: Vec::with_capacity(count + 1),
        };
        let origins = registers.collect_writes(meter)?;
        let mut steps = 0;
        registers.find_present(&origins);
        for txn in 0..count as u32 {
            registers.read_starts.push(registers.reads.len() as u32);
            if registers.present[txn as usize] {
                registers.collect_reads(txn, &origins, (meter, &mut steps))?;
            }
        }
        registers.read_starts.push(registers.reads.len() as u32);
        Ok(registers)
    }

    fn collect_writes(
        &mut self,
        meter: &Meter,
    ) -> Result<HashMap<(u32, u32), Origin, FastHasher>, Reason> {
        let (txns, mut steps) = (self.txns, 0);
        let mut origins: HashMap<(u32, u32), Origin, FastHasher> =
            HashMap::with_capacity_and_hasher(txns.micro_count() / 2, FastHasher::default());
        for txn in 0..txns.len() as u32 {
            self.write_starts.push(self.writes.len() as u32);
            let micros = txns.micros(txn);
            for (place, micro) in micros.iter().enumerate() {
                let MicroKind::Write(value) = micro.kind else { continue };
                // This scans the whole transaction for each access, which is fast because most transactions have few.
                meter.step(&mut steps, micros.len())?;
                let replaced = micros[place + 1..].iter().any(|later| {
                    later.key == micro.key && matches!(later.kind, MicroKind::Write(_))
                });
                let write = if replaced { NONE } else { self.writes.len() as u32 };
                if !replaced {
                    self.writes.push(Write { txn, key: micro.key, value });
                }
                let origin = Origin { txn, write };
                if value == NONE {
                    return Err(Reason::Undecidable(format!(
                        "{} is written to {}, which held it at first, and its readers cannot be told apart",
                        txns.values.show(value),
                        txns.keys.name(micro.key)
                    )));
                }
                let aborted = |txn: u32| txns.txns[txn as usize].outcome == Outcome::Fail;
                match origins.get(&(micro.key, value)) {
                    Some(_) if aborted(txn) => {}
                    Some(other) if !aborted(other.txn) => {
                        return Err(Reason::Undecidable(format!(
                            "{} is written to {} twice, and its readers cannot be told apart",
                            txns.values.show(value),
                            txns.keys.name(micro.key)
                        )));
                    }
                    Some(_) | None => drop(origins.insert((micro.key, value), origin)),
                }
            }
        }
        self.write_starts.push(self.writes.len() as u32);
        Ok(origins)
    }

    /// Marks transactions of unknown outcome as present if a present one read from them. (The reads of such a
    /// transaction are known if they are the condition of a compare-and-set.)
    fn find_present(&mut self, origins: &HashMap<(u32, u32), Origin, FastHasher>) {
        let count = self.txns.len() as u32;
        let mut open: Vec<u32> = (0..count).filter(|txn| self.txns.is_ok(*txn)).collect();
        while let Some(txn) = open.pop() {
            for micro in self.txns.micros(txn) {
                let MicroKind::Value(value) = micro.kind else { continue };
                let Some(origin) = origins.get(&(micro.key, value)) else { continue };
                let is_unknown = self.txns.txns[origin.txn as usize].outcome == Outcome::Unknown;
                if is_unknown && !self.present[origin.txn as usize] {
                    self.present[origin.txn as usize] = true;
                    open.push(origin.txn);
                }
            }
        }
    }

    fn collect_reads(
        &mut self,
        txn: u32,
        origins: &HashMap<(u32, u32), Origin, FastHasher>,
        (meter, steps): (&Meter, &mut u64),
    ) -> Result<(), Reason> {
        let micros = self.txns.micros(txn);
        for (place, micro) in micros.iter().enumerate() {
            let (key, MicroKind::Value(value)) = (micro.key, micro.kind) else { continue };
            meter.step(steps, place)?;
            let mut report = |error| self.wrong_reads.push(WrongRead { txn, key, value, error });
            let earlier = micros[..place].iter().rev().filter(|earlier| earlier.key == key);
            let known = earlier.clone().find_map(|earlier| match earlier.kind {
                MicroKind::Write(value) | MicroKind::Value(value) => Some(value),
                MicroKind::Append(_)
                | MicroKind::List(_, _)
                | MicroKind::Not(_)
                | MicroKind::Unknown => None,
            });
            let origin = origins.get(&(key, value)).copied();
            let is_written = earlier.clone().any(|earlier| earlier.kind == MicroKind::Write(value));
            if origin.is_some_and(|origin| origin.txn == txn) && !is_written {
                report(ReadError::Future);
                continue;
            }
            if known.is_some_and(|known| known != value) {
                report(ReadError::Internal);
            }
            if earlier.clone().any(|earlier| matches!(earlier.kind, MicroKind::Write(_))) {
                continue;
            }
            if value == NONE {
                self.reads.push(Read { txn, key, write: INITIAL });
                continue;
            }
            match origin {
                None => report(ReadError::Phantom),
                Some(origin) => match self.txns.txns[origin.txn as usize].outcome {
                    Outcome::Fail => report(ReadError::Aborted(origin.txn)),
                    Outcome::Ok | Outcome::Unknown if origin.write == NONE => {
                        report(ReadError::Replaced(origin.txn));
                    }
                    Outcome::Ok | Outcome::Unknown => {
                        self.reads.push(Read { txn, key, write: origin.write });
                    }
                },
            }
        }
        Ok(())
    }

    /// The session of a transaction.
    pub(crate) fn session_of(&self, txn: u32) -> i64 {
        let txn = txn as usize;
        self.sessions.get(txn).copied().unwrap_or(self.txns.txns[txn].process)
    }

    /// The edges of [`Registers::earlier`] that begin at a transaction.
    pub(crate) fn earlier_than(&self, txn: u32) -> &[Step] {
        if self.earlier.nodes() == 0 { &[] } else { self.earlier.from(txn) }
    }

    /// The reads of a transaction from others.
    pub(crate) fn reads_of(&self, txn: u32) -> &[Read] {
        let txn = txn as usize;
        &self.reads[self.read_starts[txn] as usize..self.read_starts[txn + 1] as usize]
    }

    /// The indexes of the writes of a transaction.
    pub(crate) fn writes_of(&self, txn: u32) -> std::ops::Range<u32> {
        let txn = txn as usize;
        self.write_starts[txn]..self.write_starts[txn + 1]
    }

    /// A key with its value, such as `x = 3`.
    pub(crate) fn show(&self, key: u32, value: u32) -> String {
        let value = self.txns.values.show(value);
        if self.txns.keys.name(key).is_nil() {
            return value;
        }
        format!("{} = {value}", self.txns.keys.name(key))
    }

    /// Describes a wrong read in one sentence.
    pub(crate) fn describe(&self, wrong: &WrongRead) -> String {
        let what = self.show(wrong.key, wrong.value);
        let reader = wrong.txn;
        match wrong.error {
            ReadError::Phantom => format!("T{reader} read {what}, which nobody wrote"),
            ReadError::Aborted(writer) => {
                format!("T{reader} read {what}, which T{writer} wrote, and aborted")
            }
            ReadError::Replaced(writer) => {
                format!("T{reader} read {what}, which T{writer} wrote, then wrote another value")
            }
            ReadError::Future => format!("T{reader} read {what} before it wrote that"),
            ReadError::Internal => {
                format!("T{reader} read {what}, against its own writes and reads")
            }
        }
    }
}
