//! Cuts over all keyspaces of a cluster: the colouring of Lai and Yang, as members apply it. The host and the simulations share these types.
//!
//! # The rules
//!
//! 1. A cut has a number, and begins with an entry in the log of group 0.
//! 2. A member knows the newest cut that it has heard of ([`KnownCut`]). Its messages and the session tokens of its clients carry that number.
//! 3. A Raft group records a cut with a log entry. A member that knows a newer cut than the group proposes this entry before any other command.
//! 4. A leaderless replica records a cut before it handles anything that its member has received together with the number, or later.
//! 5. A replica that records a cut pins its state ([`Pins`]), and keeps the pin while a reader holds the cut ([`Holds`]).
//!
//! So a write that depends on a write after the cut is after the cut, too. Messages under way need no recording: whatever must not be lost, such as a
//! prepared transaction, is a part of some replica's state.
//!
//! Pins are in memory only. A replica that restarts or installs a snapshot may lack one. The reader then asks another replica, or begins another cut.

use quorate_base::{Instant, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

/// The newest cut that a member has heard of; 0 before the first one.
///
/// ```
/// use quorate_snapshot::cut::KnownCut;
///
/// assert_eq!(KnownCut(5).to_record(3), Some(5));
/// assert_eq!(KnownCut(5).to_record(5), None);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct KnownCut(pub u64);

impl KnownCut {
    /// The cut with which a member starts. `stored` is the last cut that its leaderless replicas have recorded, which it had put on disk before.
    pub fn after_restart(stored: u64) -> KnownCut {
        KnownCut(if mutant!(CUT_1003_RESTART_FORGETS_THE_CUT) { 0 } else { stored })
    }

    /// The number that a message to another member carries.
    pub fn for_message(self) -> u64 {
        if mutant!(CUT_1000_MESSAGE_CROSSES_BACKWARDS) { 0 } else { self.0 }
    }

    /// The number that a session token carries.
    pub fn for_token(self) -> u64 {
        if mutant!(CUT_1001_TOKEN_WITHOUT_THE_NUMBER) { 0 } else { self.0 }
    }

    /// The cut that a group must record before this member proposes a command to it. `recorded` is the last cut in the member's state of the group.
    pub fn to_record(self, recorded: u64) -> Option<u64> {
        (self.0 > recorded && !mutant!(CUT_1002_COMMAND_BEFORE_THE_CUT)).then_some(self.0)
    }
}

/// The states of one replica at cuts.
///
/// ```
/// use quorate_snapshot::cut::Pins;
///
/// let mut pins = Pins::new(2);
/// pins.record(4, || "state");
/// // The replica had not heard of cut 3, so the same state serves for it.
/// assert_eq!([2, 3, 4, 5].map(|cut| pins.at(cut)), [None, Some(&"state"), Some(&"state"), None]);
/// ```
#[derive(Clone, Debug)]
pub struct Pins<S> {
    recorded: u64,
    pins: Vec<(RangeInclusive<u64>, S)>,
}

impl<S> Pins<S> {
    /// No pins, for a replica whose state has recorded this cut.
    pub fn new(recorded: u64) -> Pins<S> {
        Pins { recorded, pins: Vec::new() }
    }

    /// The newest cut that the replica has recorded.
    pub fn recorded(&self) -> u64 {
        self.recorded
    }

    /// Pins the present state for all cuts up to `cut` that the replica has not recorded yet.
    pub fn record(&mut self, cut: u64, state: impl FnOnce() -> S) {
        if cut > self.recorded {
            let first =
                if mutant!(CUT_1006_MISSED_CUT_HAS_NO_PIN) { cut } else { self.recorded + 1 };
            self.pins.push((first..=cut, state()));
            self.recorded = cut;
        } else if mutant!(CUT_1004_REPEATED_ENTRY_PINS_AGAIN) {
            self.pins.insert(0, (cut..=cut, state()));
        }
    }

    /// Notes that the replica has installed a state which has recorded `cut`. That state may have later writes, so it is not pinned.
    pub fn skip_to(&mut self, cut: u64) {
        if !mutant!(CUT_1005_SNAPSHOT_HIDES_THE_CUT) {
            self.recorded = self.recorded.max(cut);
        }
    }

    /// The state at a cut, if the replica has it.
    pub fn at(&self, cut: u64) -> Option<&S> {
        let serves = |cuts: &RangeInclusive<u64>| {
            cuts.contains(&cut) || cut < *cuts.start() && mutant!(CUT_1007_LATER_PIN_SERVES)
        };
        self.pins.iter().find(|(cuts, _)| serves(cuts)).map(|(_, state)| state)
    }

    /// Drops the pins that serve none of these cuts.
    pub fn keep(&mut self, held: &BTreeSet<u64>) {
        self.pins.retain(|(cuts, _)| held.range(cuts.clone()).next().is_some());
    }

    /// True if no state is pinned.
    pub fn is_empty(&self) -> bool {
        self.pins.is_empty()
    }
}

/// The cuts whose pins a member must keep. Readers hold, renew and release cuts through the log of group 0.
///
/// ```
/// use quorate_base::Instant;
/// use quorate_snapshot::cut::Holds;
///
/// let (mut holds, now) = (Holds::default(), Instant(0));
/// holds.hold(4, 77, now);
/// assert!(holds.held(now).contains(&4));
/// assert!(holds.held(now + Holds::LEASE).is_empty());
/// ```
#[derive(Clone, Debug, Default)]
pub struct Holds {
    /// The newest cut whose beginning this member has applied.
    begun: u64,
    /// When each hold ends, by cut and reader. The reader `None` stands for one that the member does not know yet.
    ends: BTreeMap<(u64, Option<u64>), Instant>,
}

impl Holds {
    /// How long a hold lasts unless it is renewed.
    pub const LEASE: Duration = Duration::from_secs(30);

    /// Notes that the member has heard of a cut. If its state of group 0 is behind, it must assume that a reader holds the cut.
    pub fn hear(&mut self, cut: u64, now: Instant) {
        if cut > self.begun && !mutant!(CUT_1009_EARLY_PIN_IS_DROPPED) {
            self.ends.entry((cut, None)).or_insert(now + Holds::LEASE);
        }
    }

    /// Begins or renews the hold of a reader. Readers that begin at the same time may share a cut.
    pub fn hold(&mut self, cut: u64, reader: u64, now: Instant) {
        self.begun = self.begun.max(cut);
        self.ends.remove(&(cut, None));
        self.ends.insert((cut, Some(reader)), now + Holds::LEASE);
    }

    /// Ends the hold of a reader.
    pub fn release(&mut self, cut: u64, reader: u64) {
        let ends_all = mutant!(CUT_1008_ONE_READER_RELEASES_FOR_ALL);
        self.ends.retain(|(held, by), _| *held != cut || *by != Some(reader) && !ends_all);
    }

    /// The cuts that are held.
    pub fn held(&mut self, now: Instant) -> BTreeSet<u64> {
        self.ends.retain(|_, end| *end > now);
        self.ends.keys().map(|(cut, _)| *cut).collect()
    }
}
