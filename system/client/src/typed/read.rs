//! A value together with the level at which it was read.

use std::fmt;
use std::marker::PhantomData;

use super::{Implies, Level, Linearizable};

/// A value that was read at the level `L`, or computed from such values.
///
/// Only a linearizable value can be [taken out](Read::into_value). A weaker value can be printed, inspected, transformed, and written to a keyspace whose level
/// it implies. To use it anywhere else, [endorse](Read::endorse) it.
///
/// ```
/// use quorate_client::typed::{Bounded, Eventual, Linearizable, Read};
///
/// let stock: Read<Linearizable, u32> = Read::constant(7);
/// let recent: Read<Bounded<100>, u32> = stock.weaken();
/// let older: Read<Bounded<1000>, u32> = recent.weaken();
/// let price: Read<Eventual, u32> = Read::constant(3);
/// // A result has the level that all its inputs share.
/// let worth = price.zip(older).map(|(price, stock)| price * stock);
/// assert_eq!(worth.to_string(), "21");
/// assert_eq!(worth.endorse().into_value(), 21);
/// ```
///
/// A stale value cannot be written to a strong keyspace,
///
/// ```compile_fail,E0277
/// # use quorate_client::typed::*;
/// async fn add_one(stock: Replicated<u32>) {
///     let stale = stock.get_at::<Eventual>().await.unwrap();
///     stock.set_from(stale.map(|count| count.unwrap_or(0) + 1)).await.unwrap();
/// }
/// ```
///
/// or be taken out for a plain write.
///
/// ```compile_fail,E0599
/// # use quorate_client::typed::*;
/// fn take(stale: Read<Sequential, u32>) -> u32 {
///     stale.into_value()
/// }
/// ```
///
/// A bound on the age says nothing about the session's own writes,
///
/// ```compile_fail,E0277
/// # use quorate_client::typed::*;
/// fn weaken(recent: Read<Bounded<100>, u32>) -> Read<Causal, u32> {
///     recent.weaken()
/// }
/// ```
///
/// and it cannot shrink. `cargo build` reports this error, and `cargo check` does not.
///
/// ```compile_fail,E0080
/// # use quorate_client::typed::*;
/// let older: Read<Bounded<1000>, u32> = Read::constant(7);
/// let recent: Read<Bounded<100>, u32> = older.weaken();
/// ```
#[must_use]
pub struct Read<L, T> {
    pub(super) value: T,
    level: PhantomData<L>,
}

impl<L: Level, T> Read<L, T> {
    /// A value that depends on no read, so it has every level.
    pub fn constant(value: T) -> Self {
        Self { value, level: PhantomData }
    }

    /// The same value at a level that `L` implies.
    pub fn weaken<Weaker: Level>(self) -> Read<Weaker, T>
    where
        L: Implies<Weaker>,
    {
        let () = <L as Implies<Weaker>>::CHECK;
        Read::constant(self.value)
    }

    /// Declares that the program is correct even if this value is out of date. The call asks no member and checks nothing: it marks the place for reviewers.
    pub fn endorse(self) -> Read<Linearizable, T> {
        Read::constant(self.value)
    }

    /// Computes a value of the same level.
    pub fn map<U>(self, compute: impl FnOnce(T) -> U) -> Read<L, U> {
        Read::constant(compute(self.value))
    }

    /// Joins this value with one of the same or a stronger level.
    pub fn zip<Other: Implies<L>, U>(self, other: Read<Other, U>) -> Read<L, (T, U)> {
        Read::constant((self.value, other.weaken::<L>().value))
    }

    /// Passes the value to code that only shows it, for instance on a page.
    pub fn inspect(&self, show: impl FnOnce(&T)) {
        show(&self.value);
    }
}

impl<T> Read<Linearizable, T> {
    /// The value.
    pub fn into_value(self) -> T {
        self.value
    }
}

impl<L: Level, T: Clone> Clone for Read<L, T> {
    fn clone(&self) -> Self {
        Self::constant(self.value.clone())
    }
}

impl<L: Level, T: fmt::Debug> fmt::Debug for Read<L, T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple(L::NAME).field(&self.value).finish()
    }
}

impl<L: Level, T: fmt::Display> fmt::Display for Read<L, T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(formatter)
    }
}
