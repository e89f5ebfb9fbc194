//! The table that leases worker numbers to processes.

use crate::{IdError, Layout, Mark};
use quorate_base::mutant;
use std::collections::BTreeMap;
use std::time::Duration;

/// The right to use a worker number, until somebody else gets it.
///
/// ```
/// use quorate_ids::{Layout, Mark, Workers};
/// use std::time::Duration;
///
/// let mut workers = Workers::new(Layout::TWITTER, Duration::from_secs(3));
/// let lease = workers.lease(Duration::from_secs(1_800_000_000))?;
/// assert_eq!((lease.worker, lease.begin), (0, Mark(0)));
/// # Ok::<(), quorate_ids::IdError>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Lease {
    /// The worker number.
    pub worker: u64,
    /// The mark for the new [`Generator`](crate::Generator): the ids of all earlier owners are below it.
    pub begin: Mark,
    /// The number of this lease, which no other lease has.
    pub number: u64,
}

/// A change of [`Workers`], as an entry of a replicated log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Change {
    /// Asks for a free worker number.
    Lease {
        /// The clock of the process that asks.
        now: Duration,
    },
    /// Reserves more time for a worker.
    Reserve {
        /// The lease of the worker.
        lease: Lease,
        /// The new end of the reserved window.
        mark: Mark,
    },
}

/// The answer to a [`Change`]: the holder of the lease may make ids below the mark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Grant {
    /// The layout of the ids.
    pub layout: Layout,
    /// The lease.
    pub lease: Lease,
    /// The end of the reserved window.
    pub mark: Mark,
}

/// The worker numbers of a cluster. Keep this table in a replicated log, so that there is only one.
///
/// The reserved window of a worker is its lease: it stores its marks here instead of on its own disk. A
/// number is free when its window has passed, so a dead worker needs no clean-up. Nobody has to trust a
/// clock for that: a new owner begins above the last mark, and the old one cannot store further marks.
///
/// ```
/// use quorate_ids::{Generator, IdError, Layout, Policy, Workers};
/// use std::time::Duration;
///
/// let (now, window) = (Duration::from_secs(1_800_000_000), Duration::from_secs(3));
/// let one_worker = Layout::new(Duration::from_millis(1), Duration::ZERO, 0, 12)?;
/// let mut workers = Workers::new(one_worker, window);
///
/// let lease = workers.lease(now)?;
/// let mut ids = Generator::new(one_worker, lease.worker, Policy::Wait, window, lease.begin)?;
/// let mark = ids.next_mark(now)?.expect("nothing is reserved");
/// workers.store(&lease, mark)?;
/// ids.reserved(mark);
/// ids.take(now, 1)?;
///
/// assert!(matches!(workers.lease(now), Err(IdError::NoWorkerFree { .. })));
/// let later = now + 2 * window; // the worker is silent
/// assert!(workers.lease(later)?.begin >= mark);
/// assert_eq!(workers.store(&lease, mark), Err(IdError::LeaseLost { worker: 0 }));
/// # Ok::<(), IdError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Workers {
    pub(crate) layout: Layout,
    pub(crate) window: u64,
    /// The lease and the mark of each number that was ever used: the lowest ones.
    pub(crate) used: BTreeMap<u64, (u64, Mark)>,
    pub(crate) leases: u64,
}

impl Workers {
    /// A table in which all numbers are free. `window` is that of the generators.
    pub fn new(layout: Layout, window: Duration) -> Workers {
        Workers { layout, window: layout.ticks(window) + 1, used: BTreeMap::new(), leases: 0 }
    }

    /// The layout of the ids.
    pub fn layout(&self) -> Layout {
        self.layout
    }

    /// True once a worker number was leased.
    pub fn is_used(&self) -> bool {
        self.leases > 0
    }

    /// Applies a change.
    ///
    /// # Errors
    /// Those of [`Workers::lease`] and [`Workers::store`].
    pub fn apply(&mut self, change: &Change) -> Result<Grant, IdError> {
        let lease = match *change {
            Change::Lease { now } => self.lease(now)?,
            Change::Reserve { lease, mark } => self.store(&lease, mark).map(|()| lease)?,
        };
        Ok(Grant { layout: self.layout, lease, mark: self.used[&lease.worker].1 })
    }

    /// Gives out a free worker number.
    ///
    /// # Errors
    /// [`IdError::NoWorkerFree`], [`IdError::BeforeEpoch`] and [`IdError::TimeUsedUp`].
    pub fn lease(&mut self, now: Duration) -> Result<Lease, IdError> {
        let tick = self.layout.tick(now)?;
        let oldest = self.used.iter().map(|(worker, (_, mark))| (*mark, *worker)).min();
        let unused = self.used.len() as u64;
        let (begin, worker) = match oldest {
            Some(free) if free.0.0 <= tick || mutant!(IDS_654_TAKES_NUMBERS_IN_USE) => free,
            Some((mark, _)) if unused > self.layout.last_worker() => {
                return Err(IdError::NoWorkerFree { time: self.layout.duration(mark.0 - tick) });
            }
            Some(_) | None => (Mark(0), unused),
        };
        self.leases += 1;
        // The number is in use from now on, also before its first id.
        let mark = Mark(begin.0.max(tick.saturating_add(self.window)));
        self.used.insert(worker, (self.leases, mark));
        let begin = if mutant!(IDS_653_NEW_OWNER_TRUSTS_CLOCK) { Mark(0) } else { begin };
        Ok(Lease { worker, begin, number: self.leases })
    }

    /// Stores a mark of a generator. Only then may it be told that the mark is
    /// [`reserved`](crate::Generator::reserved).
    ///
    /// # Errors
    /// [`IdError::LeaseLost`].
    pub fn store(&mut self, lease: &Lease, mark: Mark) -> Result<(), IdError> {
        match self.used.get_mut(&lease.worker) {
            Some((number, stored))
                if *number == lease.number || mutant!(IDS_656_OLD_OWNER_STORES_MARKS) =>
            {
                *stored = mark.max(*stored);
                Ok(())
            }
            _ => Err(IdError::LeaseLost { worker: lease.worker }),
        }
    }
}
