//! What a read accepts, and its text.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use quorate_base::mutant;

/// Which writes an answer must show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Consistency {
    /// All writes that were acknowledged before the read. As text: `linearizable`.
    Linearizable,
    /// All writes that the session has seen. As text: `sequential`.
    Sequential,
    /// All writes that were acknowledged this long before the read. As text: `1s-old`.
    Bounded(Duration),
    /// Whatever the replica has. As text: `any`.
    Any,
}

/// How a replica has answered a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The time until the answer came.
    pub latency: Duration,
    /// The consistency that the replica reported.
    pub consistency: Consistency,
    /// The replica's upper bound for the age of its state, if it has one.
    pub staleness: Option<Duration>,
}

/// One kind of answer that a read accepts.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Preference {
    /// The least consistency.
    pub consistency: Consistency,
    /// The greatest latency; `None` for any.
    pub latency: Option<Duration>,
    /// What such an answer is worth, compared with the other preferences of the list.
    pub utility: f64,
}

impl Preference {
    fn is_met_by(&self, answer: &Answer) -> bool {
        let is_consistent = match self.consistency {
            Consistency::Linearizable | Consistency::Sequential => {
                answer.consistency == self.consistency
            }
            Consistency::Bounded(most) => match answer.staleness {
                Some(staleness) => staleness <= most,
                None => mutant!(ADAPTIVE_920_UNKNOWN_AGE_IS_FRESH),
            },
            Consistency::Any => true,
        };
        (is_consistent || answer.consistency == Consistency::Linearizable)
            && self.latency.is_none_or(|most| answer.latency <= most)
    }
}

/// What a read accepts, best first. Pileus calls this a consistency-based SLA.
///
/// The text has entries `CONSISTENCY[<LATENCY][=UTILITY]`, separated by commas. An entry without a utility is worth half of the entry before it, and the
/// first one is worth 1.
///
/// ```
/// use quorate_balance::adaptive::{Answer, Consistency, Preferences};
/// use std::time::Duration;
///
/// let preferences: Preferences = "linearizable<20ms,1s-old<5ms,any=0.1".parse()?;
/// let (latency, staleness) = (Duration::from_millis(2), Some(Duration::from_millis(300)));
/// assert_eq!(preferences.met(&Answer { latency, consistency: Consistency::Any, staleness }), Some(1));
/// assert_eq!(preferences.entries()[1].utility, 0.5);
/// # Ok::<(), quorate_balance::adaptive::PreferenceError>(())
/// ```
#[derive(Clone, PartialEq, Debug)]
pub struct Preferences(Vec<Preference>);

/// Why a list of preferences is refused.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PreferenceError(String);

impl fmt::Display for PreferenceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for PreferenceError {}

impl Preferences {
    /// The most entries of a list.
    pub const MAX: usize = 8;

    /// Checks a list.
    ///
    /// # Errors
    /// The list is empty or too long, or a utility is not positive or greater than the one before it.
    pub fn new(entries: Vec<Preference>) -> Result<Preferences, PreferenceError> {
        if !(1..=Preferences::MAX).contains(&entries.len()) {
            let (count, most) = (entries.len(), Preferences::MAX);
            return Err(PreferenceError(format!("{count} preferences: give 1 to {most}")));
        }
        let mut most = f64::from(f32::MAX);
        for Preference { consistency, utility, .. } in &entries {
            if !(*utility > 0.0 && *utility <= most) {
                return Err(PreferenceError(format!(
                    "{consistency} has the utility {utility:?}: a utility is a finite number above 0, and the best preference comes first"
                )));
            }
            most = *utility;
        }
        Ok(Preferences(entries))
    }

    /// The entries, best first.
    pub fn entries(&self) -> &[Preference] {
        &self.0
    }

    /// The index of the best entry that an answer meets.
    pub fn met(&self, answer: &Answer) -> Option<usize> {
        self.0.iter().position(|entry| entry.is_met_by(answer))
    }

    /// The utility of the best entry that an answer meets; 0 if it meets none.
    pub fn utility(&self, answer: &Answer) -> f64 {
        self.met(answer).map_or(0.0, |index| self.0[index].utility)
    }

    /// The time after which no answer meets an entry. `None` if an entry accepts any latency.
    pub fn deadline(&self) -> Option<Duration> {
        self.0.iter().try_fold(Duration::ZERO, |most, entry| Some(most.max(entry.latency?)))
    }
}

const UNITS: [(&str, u64); 4] = [("m", 60_000_000), ("s", 1_000_000), ("ms", 1_000), ("us", 1)];

/// At most 40 characters of the user's text, in quotes.
fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(40).collect::<String>())
}

fn parse_duration(text: &str) -> Result<Duration, PreferenceError> {
    let with_unit = |(unit, micros): (&str, u64)| {
        let count: u32 = text.trim().strip_suffix(unit)?.parse().ok()?;
        Some(Duration::from_micros(u64::from(count) * micros))
    };
    UNITS.into_iter().find_map(with_unit).ok_or_else(|| {
        let text = quoted(text);
        PreferenceError(format!("{text} is no duration: write a whole number with us, ms, s or m"))
    })
}

fn duration_text(duration: Duration) -> String {
    let micros = duration.as_micros();
    let is_whole = |(_, size): &(&str, u64)| micros.is_multiple_of(u128::from(*size));
    let (unit, size) = UNITS.into_iter().find(is_whole).expect("the last unit is 1");
    format!("{}{unit}", micros / u128::from(size))
}

fn parse_entry(text: &str, utility: f64) -> Result<Preference, PreferenceError> {
    let (text, utility) = match text.split_once('=') {
        None => (text, utility),
        Some((text, number)) => {
            let wrong = |_| {
                let number = quoted(number);
                PreferenceError(format!("{number} is no utility: write for example any<5ms=0.5"))
            };
            (text, number.trim().parse().map_err(wrong)?)
        }
    };
    let (name, latency) = match text.split_once('<') {
        Some((name, latency)) => (name.trim(), Some(parse_duration(latency)?)),
        None => (text.trim(), None),
    };
    let consistency = match (name, name.strip_suffix("-old")) {
        ("linearizable", _) => Consistency::Linearizable,
        ("sequential", _) => Consistency::Sequential,
        ("any", _) => Consistency::Any,
        (_, Some(age)) => Consistency::Bounded(parse_duration(age)?),
        (_, None) => {
            return Err(PreferenceError(format!(
                "{} is no consistency: write linearizable, sequential, any, or an age such as 1s-old",
                quoted(name)
            )));
        }
    };
    Ok(Preference { consistency, latency, utility })
}

impl FromStr for Preferences {
    type Err = PreferenceError;

    fn from_str(text: &str) -> Result<Preferences, PreferenceError> {
        let mut entries: Vec<Preference> = Vec::new();
        for entry in text.split(',') {
            entries.push(parse_entry(entry, entries.last().map_or(1.0, |it| it.utility / 2.0))?);
        }
        Preferences::new(entries)
    }
}

impl fmt::Display for Consistency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Consistency::Linearizable => f.pad("linearizable"),
            Consistency::Sequential => f.pad("sequential"),
            Consistency::Bounded(age) => f.pad(&format!("{}-old", duration_text(*age))),
            Consistency::Any => f.pad("any"),
        }
    }
}

/// The consistency and the latency, without the utility.
impl fmt::Display for Preference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.consistency)?;
        self.latency.map_or(Ok(()), |latency| write!(f, "<{}", duration_text(latency)))
    }
}

impl fmt::Display for Preferences {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries = self.0.iter().map(|entry| format!("{entry}={}", entry.utility));
        f.write_str(&entries.collect::<Vec<_>>().join(","))
    }
}
