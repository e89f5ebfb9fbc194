//! Explains violations of causal consistency in text.

use crate::access::NONE;
use crate::causal::patterns::Conflict;
use crate::causal::search::{Case, Link, Pattern};
use crate::history::History;
use crate::registers::{INITIAL, ReadError, Registers, WrongRead};
use crate::verdict::Refusal;

/// Explains a read that no order allows.
pub(crate) fn wrong_read(
    promise: &str,
    history: &History,
    registers: &Registers,
    wrong: &WrongRead,
) -> Refusal {
    let pattern = match wrong.error {
        ReadError::Phantom | ReadError::Aborted(_) => "ThinAirRead",
        ReadError::Replaced(_) => "intermediate read",
        ReadError::Future => "future read",
        ReadError::Internal => "internal",
    };
    let mut explanation = Explanation::new(history, registers);
    if let ReadError::Aborted(writer) | ReadError::Replaced(writer) = wrong.error {
        explanation.mention(writer);
    }
    explanation.mention(wrong.txn);
    explanation.refusal(promise, pattern, registers.describe(wrong))
}

/// Explains a bad pattern.
pub(crate) fn pattern(
    promise: &str,
    history: &History,
    registers: &Registers,
    case: Option<&Case>,
    pattern: &Pattern,
) -> Refusal {
    let mut explanation = Explanation::new(history, registers);
    match pattern {
        Pattern::CyclicCo(steps) => {
            explanation.steps(steps);
            explanation.refusal(promise, "CyclicCO", "operations precede each other in a circle")
        }
        Pattern::CyclicCf(steps) => {
            explanation.steps_of(case, steps);
            explanation.refusal(promise, "CyclicCF", "readers disagree on the order of writes")
        }
        Pattern::CyclicHb(process, steps) => {
            explanation.steps(steps);
            let summary = format!("process {process} cannot put what it saw into one order");
            explanation.refusal(promise, "CyclicHB", summary)
        }
        Pattern::WriteCoInitRead(conflict) | Pattern::WriteCoRead(conflict) => {
            let summary = explanation.conflict(conflict);
            if let Some(case) = case {
                let write = |write: u32| registers.writes[write as usize].txn;
                if conflict.read != INITIAL {
                    explanation.steps(&case.path(write(conflict.read), write(conflict.other)));
                }
                explanation.steps(&case.path(write(conflict.other), conflict.reader));
            }
            let name = if conflict.read == INITIAL { "WriteCOInitRead" } else { "WriteCORead" };
            explanation.refusal(promise, name, summary)
        }
        Pattern::WriteHbInitRead(process, conflict) => {
            let sentence = explanation.conflict(conflict);
            let summary = format!("in the order of process {process}, {sentence}");
            explanation.refusal(promise, "WriteHBInitRead", summary)
        }
    }
}

/// Collects the text lines and the operations that they mention.
pub(crate) struct Explanation<'a> {
    history: &'a History,
    registers: &'a Registers<'a>,
    lines: Vec<String>,
    mentioned: Vec<u32>,
}

impl<'a> Explanation<'a> {
    pub(crate) fn new(history: &'a History, registers: &'a Registers) -> Explanation<'a> {
        Explanation { history, registers, lines: Vec::new(), mentioned: Vec::new() }
    }

    /// Lists the operation at the end of the evidence.
    pub(crate) fn mention(&mut self, txn: u32) {
        if !self.mentioned.contains(&txn) {
            self.mentioned.push(txn);
        }
    }

    /// Adds a line for each step.
    pub(crate) fn steps(&mut self, steps: &[(u32, Link, u32)]) {
        self.steps_of(None, steps);
    }

    /// Adds a line for each step. With the case, it also names the readers that prove a conflict.
    fn steps_of(&mut self, case: Option<&Case>, steps: &[(u32, Link, u32)]) {
        for &(from, link, to) in steps {
            self.mention(from);
            self.mention(to);
            let witness = case.filter(|_| link == Link::Conflict).and_then(|case| {
                let reader = self.witness(case, from, to)?;
                self.mention(reader);
                Some(reader)
            });
            let line = self.step(from, link, to, witness);
            if !self.lines.contains(&line) {
                self.lines.push(line);
            }
        }
    }

    /// A reader of a write of `read` that had a write of `known` to the same key in its past.
    fn witness(&self, case: &Case, known: u32, read: u32) -> Option<u32> {
        let registers = self.registers;
        registers.writes_of(known).find_map(|one| {
            let key = registers.writes[one as usize].key;
            let mut others = registers.writes_of(read);
            let other = others.find(|other| registers.writes[*other as usize].key == key)?;
            let readers = case.index.readers(registers, other, key);
            case.index.witness(&case.layout, &case.clocks, key, one, readers)
        })
    }

    /// Describes a read before the write that replaced its value.
    fn overwritten(&self, from: u32, to: u32) -> String {
        let registers = self.registers;
        let read = registers.reads_of(from).iter().find(|read| {
            let mut writes = registers.writes_of(to);
            writes.any(|write| registers.writes[write as usize].key == read.key)
        });
        let Some(read) = read else { return format!("T{from} precedes T{to}") };
        let value = registers.writes.get(read.write as usize).map_or(NONE, |write| write.value);
        format!("T{from} read {}, before T{to} replaced it", registers.show(read.key, value))
    }

    fn step(&self, from: u32, link: Link, to: u32, witness: Option<u32>) -> String {
        let registers = self.registers;
        match link {
            Link::Session => {
                let [process, other] =
                    [from, to].map(|txn| registers.txns.txns[txn as usize].process);
                match process == other {
                    true => format!("T{from} came before T{to} in process {process}"),
                    false => format!("T{from} came before T{to} in one session"),
                }
            }
            Link::RealTime => {
                format!("T{from} completed before T{to} was invoked, and both are linearizable")
            }
            Link::ReadFrom => {
                let read = registers.reads_of(to).iter().find(|read| {
                    read.write != INITIAL && registers.writes[read.write as usize].txn == from
                });
                let value = read.map_or_else(String::new, |read| {
                    registers.show(read.key, registers.writes[read.write as usize].value)
                });
                format!("T{to} read {value}, which T{from} wrote")
            }
            Link::Conflict => {
                let pair = registers.writes_of(from).find_map(|one| {
                    let one = registers.writes[one as usize];
                    let others =
                        registers.writes_of(to).map(|other| registers.writes[other as usize]);
                    others.into_iter().find(|other| other.key == one.key).map(|other| (one, other))
                });
                let Some((one, other)) = pair else { return self.overwritten(from, to) };
                let (one, other) =
                    (registers.show(one.key, one.value), registers.show(other.key, other.value));
                let who = match witness {
                    Some(reader) => format!("T{reader}, which knew of T{from}, read {other}"),
                    None => format!("somebody who knew of T{from} read {other}"),
                };
                format!("T{from} wrote {one} before T{to} wrote {other}, since {who}")
            }
        }
    }

    fn conflict(&mut self, conflict: &Conflict) -> String {
        let write = |place: u32| self.registers.writes[place as usize];
        let (other, reader) = (write(conflict.other), conflict.reader);
        let newer = self.registers.show(other.key, other.value);
        let older = match conflict.read {
            INITIAL => "the initial value".to_string(),
            read => self.registers.show(other.key, write(read).value),
        };
        self.mention(other.txn);
        self.mention(reader);
        format!("T{reader} read {older}, although T{} had written {newer} before", other.txn)
    }

    /// Builds the refusal, with the list of all mentioned operations.
    pub(crate) fn refusal(
        mut self,
        promise: &str,
        pattern: &str,
        summary: impl Into<String>,
    ) -> Refusal {
        self.mentioned.sort_unstable();
        let mut events = Vec::new();
        for txn in &self.mentioned {
            let record = &self.registers.txns.txns[*txn as usize];
            let start = record.start as usize;
            let event = match record.end {
                end if (end as usize) < self.history.events.len() => {
                    &self.history.events[end as usize]
                }
                _ => &self.history.events[start],
            };
            let place = if event.position.line == 0 {
                String::new()
            } else {
                format!(", {}", event.position)
            };
            let key = if event.key.is_nil() { String::new() } else { format!(" {}", event.key) };
            let (process, f, value) = (record.process, &event.f, &event.value);
            self.lines.push(format!("T{txn} (process {process}{place}): {f}{key} {value}"));
            events.push(start);
        }
        events.dedup();
        Refusal {
            property: promise.to_string(),
            summary: format!("{pattern}: {}", summary.into()),
            evidence: self.lines,
            events,
        }
    }
}
