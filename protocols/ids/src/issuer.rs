//! Hands out the ids of one process, and says which changes of the shared table it needs for that.

use crate::{Change, Generator, Grant, IdError, Ids, Lease, Policy};
use quorate_base::mutant;
use std::time::Duration;

/// The answer of [`Issuer::take`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// The ids.
    Done(Ids),
    /// Apply this change to the table, pass the result to [`Issuer::answered`], and ask again.
    Propose(Change),
    /// Ask again after this time: the layout has no more ids for the reserved window.
    Wait(Duration),
}

/// The ids of one process. The issuer stores nothing: a process that starts leases a worker number of its own.
///
/// When the clock goes back by more than the window, the issuer leases another number. Its ids then have the time of the clock
/// again, so they are smaller than its earlier ones.
///
/// ```
/// use quorate_ids::{IdError, Issuer, Layout, Step, Workers};
/// use std::time::Duration;
///
/// let (now, window) = (Duration::from_secs(1_800_000_000), Duration::from_secs(3));
/// let mut table = Workers::new(Layout::TWITTER, window); // in a replicated log
/// let mut issuer = Issuer::new(window);
///
/// let Step::Propose(change) = issuer.take(now, 1_000)? else { panic!("it has no number yet") };
/// issuer.answered(table.apply(&change))?;
/// let Step::Done(ids) = issuer.take(now, 1_000)? else { panic!("the window is reserved") };
/// assert_eq!(ids.count(), 1_000);
/// # Ok::<(), IdError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Issuer {
    window: Duration,
    held: Option<(Lease, Generator)>,
    /// The number of the newest lease that this issuer has had.
    newest: u64,
}

impl Issuer {
    /// An issuer without a worker number. `window` is that of the table.
    pub fn new(window: Duration) -> Issuer {
        Issuer { window, held: None, newest: 0 }
    }

    /// Makes `count` ids, or says what must happen first.
    ///
    /// # Errors
    /// [`IdError::TooMany`], [`IdError::BeforeEpoch`] and [`IdError::TimeUsedUp`].
    pub fn take(&mut self, now: Duration, count: u64) -> Result<Step, IdError> {
        if let Some((lease, generator)) = &mut self.held {
            match generator.take(now, count) {
                Ok(ids) => return Ok(Step::Done(ids)),
                Err(IdError::Wait { time }) => return Ok(Step::Wait(time)),
                Err(IdError::Unreserved { mark }) => {
                    return Ok(Step::Propose(Change::Reserve { lease: *lease, mark }));
                }
                Err(IdError::WentBack { .. }) => self.held = None,
                Err(error) => return Err(error),
            }
        }
        Ok(Step::Propose(Change::Lease { now }))
    }

    /// The change that extends the reserved window, once half of it has passed. Propose it in the background, so that callers
    /// do not wait for the table.
    pub fn renewal(&self, now: Duration) -> Option<Change> {
        let (lease, generator) = self.held.as_ref()?;
        Some(Change::Reserve { lease: *lease, mark: generator.next_mark(now).ok()?? })
    }

    /// Takes the table's answer to a change of this issuer. Answers may be lost, late or repeated.
    ///
    /// # Errors
    /// The table's error, unless another lease repairs it.
    pub fn answered(&mut self, answer: Result<Grant, IdError>) -> Result<(), IdError> {
        let Grant { layout, lease, mark } = match answer {
            Ok(grant) => grant,
            Err(IdError::LeaseLost { worker }) => {
                self.held.take_if(|(lease, _)| lease.worker == worker);
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        let resumes = self.held.is_none() && mutant!(IDS_657_LATE_GRANT_RESTARTS_A_LEASE);
        if lease.number > self.newest || resumes {
            let Lease { worker, begin, number } = lease;
            let generator = Generator::new(layout, worker, Policy::Refuse, self.window, begin)?;
            (self.held, self.newest) = (Some((lease, generator)), number);
        }
        if let Some((held, generator)) = &mut self.held
            && *held == lease
        {
            generator.reserved(mark);
        }
        Ok(())
    }
}
