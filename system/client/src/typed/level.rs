//! Consistency levels and kinds of keyspaces, as types.

use quorate_wire::native::v1 as pb;

mod sealed {
    pub trait Sealed {}
}

/// Which writes a read shows.
pub trait Level: sealed::Sealed + Send + Sync + 'static {
    /// The name in messages.
    const NAME: &'static str;
    /// The level of requests in a strong keyspace.
    #[doc(hidden)]
    const REQUEST: pb::Level;
    /// The greatest age of the state, in milliseconds.
    #[doc(hidden)]
    const MAX_STALENESS_MS: Option<u64> = None;

    /// Whether an answer that was served like this has the level.
    fn is_met_by(served: &pb::Served) -> bool;
}

/// The read shows every write that was acknowledged before it.
#[derive(Debug, Clone, Copy)]
pub enum Linearizable {}

/// The read shows a point in the one order of all writes, and that point is not before any that the session has seen.
#[derive(Debug, Clone, Copy)]
pub enum Sequential {}

/// The read shows all that the session has seen, and with each write the writes before it. Also the [`Kind`] of causal keyspaces.
#[derive(Debug, Clone, Copy)]
pub enum Causal {}

/// The read shows every write that was acknowledged `MS` milliseconds before it. It may miss newer writes of its own session.
#[derive(Debug, Clone, Copy)]
pub enum Bounded<const MS: u64> {}

/// The read shows any writes. Also the [`Kind`] of the plain keys of eventual keyspaces.
#[derive(Debug, Clone, Copy)]
pub enum Eventual {}

/// The [`Kind`] of strong keyspaces, which offer every level.
#[derive(Debug, Clone, Copy)]
pub enum Strong {}

/// The [`Kind`] of the serial keys of eventual keyspaces, which are linearizable.
#[derive(Debug, Clone, Copy)]
pub enum Serial {}

impl sealed::Sealed for Linearizable {}
impl sealed::Sealed for Sequential {}
impl sealed::Sealed for Causal {}
impl<const MS: u64> sealed::Sealed for Bounded<MS> {}
impl sealed::Sealed for Eventual {}
impl sealed::Sealed for Strong {}
impl sealed::Sealed for Serial {}

impl Level for Linearizable {
    const NAME: &'static str = "linearizable";
    const REQUEST: pb::Level = pb::Level::Linearizable;

    fn is_met_by(served: &pb::Served) -> bool {
        served.level() == pb::Level::Linearizable
    }
}

impl Level for Sequential {
    const NAME: &'static str = "sequential";
    const REQUEST: pb::Level = pb::Level::Sequential;

    fn is_met_by(served: &pb::Served) -> bool {
        served.level() == pb::Level::Sequential || Linearizable::is_met_by(served)
    }
}

impl Level for Causal {
    const NAME: &'static str = "causal";
    const REQUEST: pb::Level = pb::Level::Causal;

    fn is_met_by(served: &pb::Served) -> bool {
        served.level() == pb::Level::Causal || Sequential::is_met_by(served)
    }
}

impl<const MS: u64> Level for Bounded<MS> {
    const NAME: &'static str = "bounded";
    const REQUEST: pb::Level = pb::Level::Local;
    const MAX_STALENESS_MS: Option<u64> = Some(MS);

    fn is_met_by(served: &pb::Served) -> bool {
        served.staleness_ms.is_some_and(|age| age <= MS) || Linearizable::is_met_by(served)
    }
}

impl Level for Eventual {
    const NAME: &'static str = "eventual";
    const REQUEST: pb::Level = pb::Level::Local;

    fn is_met_by(_served: &pb::Served) -> bool {
        true
    }
}

/// Every read of this level also has the level `L`.
///
/// ```text
///               ┌─▶ Sequential ─▶ Causal ─────────────┐
/// Linearizable ─┤                                     ├─▶ Eventual
///               └─▶ Bounded<100> ─▶ Bounded<1000> ────┘
/// ```
///
/// Neither branch implies the other. A sequential read can be hours old, and a bounded read can miss the session's own last write.
#[diagnostic::on_unimplemented(
    message = "a value that was read at the level `{Self}` may be too old for the level `{L}`",
    note = "read it at the level `{L}`, use `update`, or accept the risk with `endorse()`"
)]
pub trait Implies<L: Level>: Level {
    /// Its evaluation fails the build if a bound would become smaller.
    #[doc(hidden)]
    const CHECK: () = ();
}

impl<L: Level> Implies<L> for Linearizable {}
impl Implies<Sequential> for Sequential {}
impl Implies<Causal> for Sequential {}
impl Implies<Eventual> for Sequential {}
impl Implies<Causal> for Causal {}
impl Implies<Eventual> for Causal {}
impl<const MS: u64> Implies<Eventual> for Bounded<MS> {}
impl Implies<Eventual> for Eventual {}

impl<const MS: u64, const WIDER: u64> Implies<Bounded<WIDER>> for Bounded<MS> {
    const CHECK: () = assert!(MS <= WIDER, "a bound on staleness can only grow");
}

/// The kind of a keyspace: [`Strong`], [`Causal`], [`Eventual`] or [`Serial`].
pub trait Kind: sealed::Sealed + Send + Sync + 'static {
    /// The level of its writes, and the best level of its reads.
    type Level: Level + Implies<Self::Level>;
    /// The number in `quorate.v1.KeyspaceKind`.
    #[doc(hidden)]
    const NUMBER: i32;
    /// The level of its writes in requests.
    #[doc(hidden)]
    const REQUEST: pb::Level;
}

impl Kind for Strong {
    type Level = Linearizable;
    const NUMBER: i32 = pb::KeyspaceKind::Strong as i32;
    const REQUEST: pb::Level = pb::Level::Linearizable;
}

impl Kind for Serial {
    type Level = Linearizable;
    const NUMBER: i32 = pb::KeyspaceKind::Eventual as i32;
    const REQUEST: pb::Level = pb::Level::Linearizable;
}

impl Kind for Causal {
    type Level = Causal;
    const NUMBER: i32 = pb::KeyspaceKind::Causal as i32;
    const REQUEST: pb::Level = pb::Level::Unspecified;
}

impl Kind for Eventual {
    type Level = Eventual;
    const NUMBER: i32 = pb::KeyspaceKind::Eventual as i32;
    const REQUEST: pb::Level = pb::Level::Unspecified;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_has_the_levels_that_its_own_level_implies() {
        for (level, staleness_ms, expected) in [
            (pb::Level::Linearizable, None, [true, true, true, true]),
            (pb::Level::Sequential, None, [false, true, true, false]),
            (pb::Level::Causal, None, [false, false, true, false]),
            (pb::Level::Local, Some(100), [false, false, false, true]),
            (pb::Level::Local, Some(101), [false; 4]),
            (pb::Level::Quorum, None, [false; 4]),
        ] {
            let served = pb::Served { level: level.into(), staleness_ms, ..Default::default() };
            let checks = [
                Linearizable::is_met_by,
                Sequential::is_met_by,
                Causal::is_met_by,
                Bounded::<100>::is_met_by,
            ];
            assert_eq!(checks.map(|is_met_by| is_met_by(&served)), expected, "{served:?}");
        }
    }
}
