//! Cuts over all keyspaces, at one member. [`quorate_snapshot::cut`] has the rules.

use crate::clock::Clock;
use crate::{Failure, Host, View};
use quorate_snapshot::cut::{Holds, KnownCut, Pins};
use quorate_store::proposal::Effect;
use quorate_store::{Action, CUT_LEVEL, Caller, CutReader, KeyspaceChange};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// How long a request waits until this member has confirmed the cut that the request names.
const CONFIRMATION: Duration = Duration::from_secs(2);

/// What a member knows of cuts.
pub struct Cuts {
    newest: AtomicU64,
    holds: Mutex<Holds>,
    clock: Clock,
}

impl Default for Cuts {
    fn default() -> Cuts {
        Cuts { newest: 0.into(), holds: Mutex::default(), clock: Clock::start() }
    }
}

impl Cuts {
    /// The newest cut that the member has heard of.
    pub fn known(&self) -> KnownCut {
        KnownCut(self.newest.load(Ordering::Acquire))
    }

    /// Takes the number in a message of another member.
    pub fn learn(&self, cut: u64) {
        if cut > self.known().0 {
            self.note(cut, None);
        }
    }

    /// Takes a cut from the log or the state of a group. Call it before a view with that cut is published.
    pub fn note(&self, cut: u64, reader: Option<CutReader>) {
        let (mut holds, now) = (self.holds(), self.clock.now());
        match reader {
            None => holds.hear(cut, now),
            Some(CutReader::Holds(reader)) => holds.hold(cut, reader, now),
            Some(CutReader::Releases(reader)) => holds.release(cut, reader),
        }
        self.newest.fetch_max(cut, Ordering::AcqRel);
    }

    /// The cuts whose pins must stay.
    pub fn held(&self) -> BTreeSet<u64> {
        self.holds().held(self.clock.now())
    }

    fn holds(&self) -> MutexGuard<'_, Holds> {
        self.holds.lock().expect("no holder of this lock panics")
    }
}

/// The views of a Raft group at cuts.
pub struct PinnedViews {
    /// A copy of [`Pins::recorded`], which every write reads.
    recorded: AtomicU64,
    pins: Mutex<Pins<Arc<View>>>,
}

impl PinnedViews {
    /// No pins, for a state that has recorded this cut.
    pub fn new(recorded: u64) -> PinnedViews {
        PinnedViews { recorded: recorded.into(), pins: Mutex::new(Pins::new(recorded)) }
    }

    /// The newest cut that this member's state of the group has recorded.
    pub fn recorded(&self) -> u64 {
        self.recorded.load(Ordering::Acquire)
    }

    /// Reads or changes the pins.
    pub fn with<T>(&self, work: impl FnOnce(&mut Pins<Arc<View>>) -> T) -> T {
        let mut pins = self.pins.lock().expect("no holder of this lock panics");
        let result = work(&mut pins);
        self.recorded.store(pins.recorded(), Ordering::Release);
        result
    }
}

/// A cut that this member holds for a reader. The hold ends by itself unless it is renewed.
pub struct HeldCut {
    /// The number of the cut.
    pub number: u64,
    host: Host,
    reader: u64,
}

impl HeldCut {
    /// How often [`HeldCut::renew`] should be called. A few calls in a row may fail.
    pub const RENEWAL: Duration = Duration::from_secs(Holds::LEASE.as_secs() / 6);

    /// Lets all members keep their pins for some more time.
    ///
    /// # Errors
    /// Group 0 has no quorum.
    pub async fn renew(&self) -> Result<(), Failure> {
        self.host.record_cut(self.number, Some(CutReader::Holds(self.reader))).await
    }

    /// Lets all members drop their pins. After a failure they do so when the hold ends.
    pub async fn release(self) {
        let _ = self.host.record_cut(self.number, Some(CutReader::Releases(self.reader))).await;
    }
}

impl Host {
    /// The newest cut that this member has heard of. Every request and every answer to another member must carry it;
    /// [`Host::call`] sees to that.
    pub fn cut(&self) -> u64 {
        self.member.services.cuts.known().for_message()
    }

    /// Takes the number that another member has sent. Call it before the message is handled.
    pub fn learn_cut(&self, cut: u64) {
        self.member.services.cuts.learn(cut);
    }

    /// Takes a number that a client has sent. The client could have made it up, so the member asks group 0 instead of
    /// believing it.
    ///
    /// # Errors
    /// [`Failure::UnknownCut`] if group 0 does not answer in time.
    pub async fn confirm_cut(&self, cut: u64) -> Result<(), Failure> {
        if cut <= self.cut() {
            return Ok(());
        }
        let catalogue = self.default_keyspace();
        let asked = Box::pin(tokio::time::timeout(CONFIRMATION, catalogue.read_index())).await;
        if asked == Ok(Ok(())) || cut <= self.cut() { Ok(()) } else { Err(Failure::UnknownCut) }
    }

    /// Begins a cut that has every write which was acknowledged before this call.
    ///
    /// # Errors
    /// Group 0 has no quorum, or the cluster's level is too low.
    pub async fn begin_cut(&self) -> Result<HeldCut, Failure> {
        let host = self.default_keyspace();
        host.read_index().await?;
        let (number, reader) = (host.group.pins.recorded() + 1, self.random_member_id());
        let cut = HeldCut { number, host, reader };
        cut.renew().await?;
        Ok(cut)
    }

    /// The state of this keyspace at a cut. A group that nobody has written to since the cut began records the cut now.
    ///
    /// # Errors
    /// [`Failure::CutLost`] if this member does not have that state, or the group has no quorum.
    pub async fn view_at(&self, cut: u64) -> Result<Arc<View>, Failure> {
        if (self.group.pins.recorded() + 1..=self.cut()).contains(&cut) {
            self.record_cut(cut, None).await?;
        }
        self.group.pins.with(|pins| pins.at(cut).cloned()).ok_or(Failure::CutLost)
    }

    /// The cut that the group must record before the next command. A cluster that was downgraded records no cuts.
    pub(crate) fn unrecorded_cut(&self) -> Option<u64> {
        let cut = self.member.services.cuts.known().to_record(self.group.pins.recorded());
        cut.filter(|_| self.level() >= CUT_LEVEL)
    }

    pub(crate) async fn record_cut(
        &self,
        number: u64,
        reader: Option<CutReader>,
    ) -> Result<(), Failure> {
        let action = Action::Keyspace(KeyspaceChange::Cut { number, reader });
        let outcome = self.replicate(Caller::member(), Effect::Action(action), usize::MAX).await?;
        outcome.result.map(drop).map_err(|error| Failure::State(error.to_string()))
    }
}
