//! Finds the bad pattern of a history, if there is one, from the vector clocks.

use crate::causal::clocks::{Clocks, Extra, Layout, Order, sources};
use crate::causal::patterns::{Conflict, Index};
use crate::graph::{Edge, Graph, Scratch, Step};
use crate::limits::Meter;
use crate::registers::{INITIAL, Registers};
use crate::verdict::Reason;

/// A bad pattern, with what is needed to explain it.
#[derive(Clone, Debug)]
pub(crate) enum Pattern {
    /// An operation is in its own causal past.
    CyclicCo(Vec<(u32, Link, u32)>),
    /// The initial value was read although a write to the key is in the past.
    WriteCoInitRead(Conflict),
    /// A value was read although a later one is in the past.
    WriteCoRead(Conflict),
    /// The readers disagree on the order of concurrent writes.
    CyclicCf(Vec<(u32, Link, u32)>),
    /// A session cannot arrange what it saw in one order.
    CyclicHb(i64, Vec<(u32, Link, u32)>),
    /// A session read the initial value although, in its own order, a write came before.
    WriteHbInitRead(i64, Conflict),
}

/// The reason why one node comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Link {
    /// They are in the same session, in this order.
    Session,
    /// The second node read a write of the first.
    ReadFrom,
    /// A reader had the first node in its past and read the second node's write.
    Conflict,
    /// Both are linearizable, and the first completed before the second was invoked.
    RealTime,
}

impl Link {
    const ALL: [Link; 4] = [Link::Session, Link::ReadFrom, Link::Conflict, Link::RealTime];

    fn of(label: u32) -> Link {
        Link::ALL[label as usize]
    }
}

/// A history with its indexes and clocks.
pub(crate) struct Case<'a> {
    pub registers: &'a Registers<'a>,
    pub layout: Layout,
    pub index: Index,
    pub clocks: Clocks,
}

impl<'a> Case<'a> {
    /// Computes the causal order. Returns the cycle as the inner `Err` if there is one.
    pub(crate) fn new(
        registers: &'a Registers<'a>,
        order: Order,
        meter: &Meter,
    ) -> Result<Result<Case<'a>, Pattern>, Reason> {
        let layout = Layout::new(registers, order);
        let Some(clocks) = Clocks::compute(registers, &layout, &Extra::default(), meter)? else {
            let steps =
                cycle(registers.txns.len(), &order_edges(registers, &layout, &Extra::default()));
            return Ok(Err(Pattern::CyclicCo(steps.expect("there is one"))));
        };
        let index = Index::new(registers, &layout);
        Ok(Ok(Case { registers, layout, index, clocks }))
    }

    /// Checks weak causal consistency (CC): WriteCOInitRead and WriteCORead. Collects the conflict edges in `conflicts`
    /// if given, for causal convergence.
    pub(crate) fn weak(
        &self,
        mut conflicts: Option<&mut Vec<Edge>>,
        meter: &Meter,
    ) -> Result<Option<Pattern>, Reason> {
        if let Some(pattern) = self.initial_reads() {
            return Ok(Some(pattern));
        }
        let (registers, layout, clocks) = (self.registers, &self.layout, &self.clocks);
        let mut maxima = vec![0; layout.chains.len()];
        for (at, &read) in self.index.by_key.iter().enumerate() {
            let write = registers.writes[read as usize];
            if at % 4096 == 0 {
                meter.check(conflicts.as_ref().map_or(0, |edges| edges.capacity() * 32))?;
            }
            let readers = self.index.readers(registers, read, write.key);
            if readers.is_empty() {
                continue;
            }
            let mut bad = None;
            self.index.conflicts(
                registers,
                layout,
                clocks,
                (read, write.key),
                readers,
                &mut maxima,
                |other| {
                    let node = registers.writes[other as usize].txn;
                    if clocks.precedes(layout, write.txn, node) {
                        bad = Some(other);
                        return false;
                    }
                    if let Some(edges) = conflicts.as_deref_mut()
                        && !clocks.precedes(layout, node, write.txn)
                    {
                        edges.push((node, write.txn, Link::Conflict as u32));
                    }
                    true
                },
            );
            if let Some(other) = bad {
                return Ok(Some(Pattern::WriteCoRead(self.conflict(read, write.key, other))));
            }
        }
        Ok(None)
    }

    /// Checks causal convergence (CCv): CC and CyclicCF.
    pub(crate) fn convergent(&self, meter: &Meter) -> Result<Option<Pattern>, Reason> {
        let mut edges = Vec::new();
        if let Some(pattern) = self.weak(Some(&mut edges), meter)? {
            return Ok(Some(pattern));
        }
        if edges.is_empty() {
            return Ok(None);
        }
        edges.extend(order_edges(self.registers, &self.layout, &Extra::default()));
        meter.check(edges.len() * 20)?;
        Ok(cycle(self.registers.txns.len(), &edges).map(Pattern::CyclicCf))
    }

    fn initial_reads(&self) -> Option<Pattern> {
        let mut maxima = vec![0; self.layout.chains.len()];
        for key in 0..self.registers.txns.keys.len() as u32 {
            let readers = self.index.readers(self.registers, INITIAL, key);
            if readers.is_empty() {
                continue;
            }
            let mut bad = None;
            let (registers, layout, clocks) = (self.registers, &self.layout, &self.clocks);
            let value = (INITIAL, key);
            self.index.conflicts(registers, layout, clocks, value, readers, &mut maxima, |other| {
                bad = Some(other);
                false
            });
            if let Some(other) = bad {
                return Some(Pattern::WriteCoInitRead(self.conflict(INITIAL, key, other)));
            }
        }
        None
    }

    fn conflict(&self, read: u32, key: u32, other: u32) -> Conflict {
        let readers = self.index.readers(self.registers, read, key);
        let reader = self.index.witness(&self.layout, &self.clocks, key, other, readers);
        Conflict { other, read, reader: reader.expect("one of them has it") }
    }

    /// A shortest path in the causal order.
    pub(crate) fn path(&self, from: u32, to: u32) -> Vec<(u32, Link, u32)> {
        let edges = order_edges(self.registers, &self.layout, &Extra::default());
        let graph = Graph::new(self.registers.txns.len(), &edges);
        let mut budget = u64::MAX;
        let steps = graph.walk(
            (from, 0),
            to,
            1,
            |_, _| Some(0),
            |_| true,
            &mut Scratch::default(),
            &mut budget,
        );
        steps.map_or_else(Vec::new, |steps| links(from, &steps))
    }
}

/// All edges: the session order of the layout, reads-from, and the extra edges as conflicts.
pub(crate) fn order_edges(registers: &Registers, layout: &Layout, extra: &Extra) -> Vec<Edge> {
    let none = Extra::default();
    let mut edges = Vec::new();
    for node in 0..registers.txns.len() as u32 {
        if !registers.present[node as usize] {
            continue;
        }
        if let Some(before) = layout.before(node) {
            edges.push((before, node, Link::Session as u32));
        }
        for source in sources(registers, layout, &none, node) {
            let across = layout.across[node as usize] == source;
            let link = if across { Link::Session } else { Link::ReadFrom };
            let given = registers.earlier_than(node).iter().find(|(_, earlier)| *earlier == source);
            edges.push((source, node, given.map_or(link as u32, |(label, _)| *label)));
        }
    }
    edges.extend(extra.edges().map(|(from, to)| (from, to, Link::Conflict as u32)));
    edges
}

/// A short cycle of a graph, if there is one: the shortest through one of the first 200 nodes of the smallest cyclic
/// component.
pub(crate) fn cycle(nodes: usize, edges: &[Edge]) -> Option<Vec<(u32, Link, u32)>> {
    let graph = Graph::new(nodes, edges);
    let component = graph.cycles(|_| true).into_iter().min_by_key(Vec::len)?;
    let mut scratch = Scratch::default();
    let mut budget = 20_000_000;
    let mut best: Option<(u32, Vec<Step>)> = None;
    for node in component.iter().take(200) {
        let found =
            graph.walk((*node, 0), *node, 1, |_, _| Some(0), |_| true, &mut scratch, &mut budget);
        let Some(steps) = found else { continue };
        if best.as_ref().is_none_or(|(_, least)| steps.len() < least.len()) {
            best = Some((*node, steps));
        }
    }
    let (start, steps) = best?;
    Some(links(start, &steps))
}

fn links(start: u32, steps: &[Step]) -> Vec<(u32, Link, u32)> {
    let mut from = start;
    let mut links = Vec::with_capacity(steps.len());
    for (label, to) in steps {
        links.push((from, Link::of(*label), *to));
        from = *to;
    }
    links
}
