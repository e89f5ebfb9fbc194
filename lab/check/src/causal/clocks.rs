//! Vector clocks over transactions: computes the causal past of each transaction.
//!
//! The causal order is the smallest transitive order that contains the reads-from relation and the session order, or
//! the part of the session order that a single session guarantee requires (Brzezinski, Sobaniec and Wawrzyniak 2004:
//! the four guarantees together are causal consistency). A *chain* is a set of nodes that this order puts in sequence.
//! The past of a node contains a prefix of each chain, so one number per chain describes it. Nodes of a chain share a
//! row of numbers until one of them depends on another chain, which keeps the number of rows small.

use std::collections::HashSet;

use crate::access::{FastHasher, NONE};
use crate::graph::{Edge, Graph};
use crate::limits::Meter;
use crate::registers::{INITIAL, Registers};
use crate::verdict::Reason;

/// The most clock entries that are written between two checks of the limits: four megabytes.
const NUMBERS_PER_CHECK: usize = 1 << 20;

/// The pairs of operations of a session whose order must be kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// All pairs: causal consistency.
    Causal,
    /// Pairs of reads: monotonic reads.
    Reads,
    /// Pairs of reads, and pairs of writes: monotonic writes, as seen by readers with monotonic reads.
    ReadsAndWrites,
    /// All pairs except a read followed by a write (pipelined RAM).
    Pipelined,
    /// Pairs of reads, and reads followed by writes: writes follow reads, as seen by readers with monotonic reads.
    ReadsBeforeWrites,
}

/// The nodes (transactions that took part), arranged in chains.
#[derive(Debug)]
pub(crate) struct Layout {
    /// For each node its chain, or [`NONE`].
    pub chain: Vec<u32>,
    /// For each node its index in the chain.
    pub index: Vec<u32>,
    /// For each node a node of another chain of the same session that comes before it, or [`NONE`].
    pub across: Vec<u32>,
    /// The nodes of each chain.
    pub chains: Vec<Vec<u32>>,
}

impl Layout {
    /// Builds the chains. With [`Order::Causal`] a node is a whole transaction. The other orders distinguish reads from
    /// writes and need [flattened](crate::access::Txns::flattened) transactions.
    pub(crate) fn new(registers: &Registers, order: Order) -> Layout {
        let txns = registers.txns;
        let count = txns.len();
        let mut layout = Layout {
            chain: vec![NONE; count],
            index: vec![0; count],
            across: vec![NONE; count],
            chains: Vec::new(),
        };
        let mut sessions: std::collections::HashMap<i64, Session> =
            std::collections::HashMap::new();
        for node in 0..count as u32 {
            if !registers.present[node as usize] {
                continue;
            }
            let session = sessions.entry(registers.session_of(node)).or_default();
            let writes = order != Order::Causal && !registers.writes_of(node).is_empty();
            layout.place(node, session, writes, order);
        }
        layout
    }

    fn place(&mut self, node: u32, session: &mut Session, writes: bool, order: Order) {
        let in_chain = !writes || matches!(order, Order::ReadsAndWrites | Order::Pipelined);
        let (own, other) = if writes {
            (&mut session.writes, session.reads)
        } else {
            (&mut session.reads, session.writes)
        };
        let needs_other = match order {
            Order::Causal | Order::Reads | Order::ReadsAndWrites => false,
            Order::Pipelined => !writes,
            Order::ReadsBeforeWrites => writes,
        };
        if let Some(chain) = other.filter(|_| needs_other) {
            self.across[node as usize] = *self.chains[chain].last().expect("chains have nodes");
        }
        if in_chain {
            let chain = *own.get_or_insert_with(|| {
                self.chains.push(Vec::new());
                self.chains.len() - 1
            });
            self.chain[node as usize] = chain as u32;
            self.index[node as usize] = self.chains[chain].len() as u32;
            self.chains[chain].push(node);
        }
    }

    /// The previous node in the chain.
    pub(crate) fn before(&self, node: u32) -> Option<u32> {
        let chain = self.chain[node as usize];
        let index = self.index[node as usize];
        (chain != NONE && index > 0).then(|| self.chains[chain as usize][index as usize - 1])
    }
}

/// The chains of a session.
#[derive(Default)]
struct Session {
    reads: Option<usize>,
    writes: Option<usize>,
}

/// The causal past of every node.
#[derive(Debug)]
pub(crate) struct Clocks {
    /// The length of a row: one number per chain.
    width: usize,
    rows: Vec<u32>,
    /// For each node the index of its row.
    row: Vec<u32>,
    /// All nodes in topological order.
    pub order: Vec<u32>,
}

impl Clocks {
    /// Computes the past of every node. `extra` holds edges besides session order and reads-from. Returns `Ok(None)` if
    /// the order has a cycle.
    ///
    /// # Errors
    ///
    /// An exceeded limit.
    pub(crate) fn compute(
        registers: &Registers,
        layout: &Layout,
        extra: &Extra,
        meter: &Meter,
    ) -> Result<Option<Clocks>, Reason> {
        let Some(order) = topological(registers, layout, extra) else { return Ok(None) };
        let width = layout.chains.len();
        let mut clocks =
            Clocks { width, rows: vec![0; width], row: vec![0; registers.txns.len()], order };
        // A row can be as long as the number of nodes, so the written numbers are counted and not the rows.
        let mut looked = 0;
        for at in 0..clocks.order.len() {
            if at % 4096 == 0 || clocks.rows.len() - looked > NUMBERS_PER_CHECK {
                looked = clocks.rows.len();
                meter.check((looked + clocks.row.len() * 4) * 4)?;
            }
            let node = clocks.order[at];
            clocks.row[node as usize] = layout.before(node).map_or(0, |b| clocks.row[b as usize]);
            let mut own = false;
            for past in sources(registers, layout, extra, node) {
                clocks.join(layout, node, past, &mut own);
            }
        }
        Ok(Some(clocks))
    }

    /// Adds a node and its past to the past of another node.
    fn join(&mut self, layout: &Layout, node: u32, past: u32, own: &mut bool) {
        let (into, from) = (self.row[node as usize] as usize, self.row[past as usize] as usize);
        let width = self.width;
        let chain = layout.chain[past as usize];
        let seen = |row: &[u32]| chain == NONE || row[chain as usize] > layout.index[past as usize];
        let (a, b) = (into * width, from * width);
        let is_new = !seen(&self.rows[a..a + width])
            || (from != into && (0..width).any(|at| self.rows[b + at] > self.rows[a + at]));
        if !is_new {
            return;
        }
        // The node shares the row of its chain until it needs its own.
        let mut into = into;
        if !*own {
            self.rows.extend_from_within(a..a + width);
            into = self.rows.len() / width - 1;
            self.row[node as usize] = into as u32;
            *own = true;
        }
        let (low, high) = self.rows.split_at_mut(into * width);
        let row = &mut high[..width];
        for (mine, theirs) in row.iter_mut().zip(&low[b..b + width]) {
            *mine = (*mine).max(*theirs);
        }
        if chain != NONE {
            let mine = &mut row[chain as usize];
            *mine = (*mine).max(layout.index[past as usize] + 1);
        }
    }

    /// The number of nodes of a chain that are in the past of a node.
    pub(crate) fn past(&self, layout: &Layout, node: u32, chain: u32) -> u32 {
        if layout.chain[node as usize] == chain {
            return layout.index[node as usize];
        }
        self.rows[self.row[node as usize] as usize * self.width + chain as usize]
    }

    /// Merges the past of a node into a row of maxima.
    pub(crate) fn raise(&self, layout: &Layout, node: u32, maxima: &mut [u32]) {
        let start = self.row[node as usize] as usize * self.width;
        for (most, count) in maxima.iter_mut().zip(&self.rows[start..start + self.width]) {
            *most = (*most).max(*count);
        }
        let chain = layout.chain[node as usize];
        if chain != NONE {
            let most = &mut maxima[chain as usize];
            *most = (*most).max(layout.index[node as usize]);
        }
    }

    /// Whether `one` is in the past of `other`. `one` must be in a chain.
    pub(crate) fn precedes(&self, layout: &Layout, one: u32, other: u32) -> bool {
        let chain = layout.chain[one as usize];
        chain != NONE && self.past(layout, other, chain) > layout.index[one as usize]
    }
}

/// Edges besides session order and reads-from. New edges take effect after [`Extra::seal`].
#[derive(Debug, Default)]
pub(crate) struct Extra {
    known: HashSet<(u32, u32), FastHasher>,
    edges: Vec<Edge>,
    /// The edges from targets to sources.
    sealed: Graph,
}

impl Extra {
    /// Adds an edge. Returns whether it is new.
    pub(crate) fn add(&mut self, from: u32, to: u32) -> bool {
        let is_new = self.known.insert((from, to));
        if is_new {
            self.edges.push((to, from, 0));
        }
        is_new
    }

    /// Makes the new edges take effect.
    pub(crate) fn seal(&mut self, nodes: usize) {
        self.sealed = Graph::new(nodes, &self.edges);
    }

    /// The memory that the edges use.
    pub(crate) fn bytes(&self) -> usize {
        self.edges.len() * 40
    }

    fn into(&self, node: u32) -> impl Iterator<Item = u32> + '_ {
        let steps = if self.sealed.nodes() == 0 { &[] } else { self.sealed.from(node) };
        steps.iter().map(|(_, source)| *source)
    }

    /// All edges as (source, target).
    pub(crate) fn edges(&self) -> impl Iterator<Item = (u32, u32)> + '_ {
        self.edges.iter().map(|(to, from, _)| (*from, *to))
    }
}

/// The direct predecessors of a node, except the previous node in its chain.
pub(crate) fn sources<'a>(
    registers: &'a Registers,
    layout: &'a Layout,
    extra: &'a Extra,
    node: u32,
) -> impl Iterator<Item = u32> + 'a {
    let across = Some(layout.across[node as usize]).filter(|across| *across != NONE);
    let writers = registers
        .reads_of(node)
        .iter()
        .filter(|read| read.write != INITIAL)
        .map(|read| registers.writes[read.write as usize].txn);
    let earlier = registers.earlier_than(node).iter().map(|(_, earlier)| *earlier);
    across.into_iter().chain(writers).chain(earlier).chain(extra.into(node))
}

/// Sorts the nodes topologically; `None` if there is a cycle. Each chain is followed until a node has to wait for a
/// node of another chain.
fn topological(registers: &Registers, layout: &Layout, extra: &Extra) -> Option<Vec<u32>> {
    let count = registers.txns.len();
    let mut done = vec![false; count];
    let mut order = Vec::with_capacity(count);
    // The nodes that wait for a node, as linked lists: the head by node, and the next waiting node.
    let mut waiting = vec![NONE; count];
    let mut next = vec![NONE; count];
    let mut present = 0;
    let mut ready: Vec<u32> = Vec::new();
    for node in (0..count as u32).rev() {
        if registers.present[node as usize] {
            present += 1;
            if layout.before(node).is_none() {
                ready.push(node);
            }
        }
    }
    while let Some(node) = ready.pop() {
        let missing =
            sources(registers, layout, extra, node).find(|source| !done[*source as usize]);
        if let Some(missing) = missing {
            next[node as usize] = waiting[missing as usize];
            waiting[missing as usize] = node;
            continue;
        }
        done[node as usize] = true;
        order.push(node);
        let mut waiter = waiting[node as usize];
        while waiter != NONE {
            ready.push(waiter);
            waiter = next[waiter as usize];
        }
        let chain = layout.chain[node as usize];
        if chain != NONE {
            let place = layout.index[node as usize] as usize + 1;
            ready.extend(layout.chains[chain as usize].get(place));
        }
    }
    (order.len() == present).then_some(order)
}
