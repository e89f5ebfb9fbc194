//! States whose updates have names, so that a merge can tell what is new from what was removed.

use crate::{CausalContext, Crdt};
use quorate_base::{NodeId, mutant};
use quorate_clock::{ClockError, Dot};
use std::ops::Deref;

/// The contents of a [`Causal`] state: values, each with the dot of the update that wrote it.
///
/// [`MvRegister`](crate::MvRegister), [`Flag`](crate::Flag), [`AwSet`](crate::AwSet),
/// [`RwSet`](crate::RwSet), [`CausalCounter`](crate::CausalCounter) and [`OrMap`](crate::OrMap) are
/// such contents.
///
/// A pair of contents is one too. So a record, or each value of a map, can have parts of several types:
///
/// ```
/// use quorate_crdt::{AwSet, Causal, CausalCounter, NodeId};
///
/// let me = NodeId(1);
/// let mut post = Causal::<(AwSet<&str>, CausalCounter)>::default();
/// post.update(me, |(tags, _), dot| tags.add("news", dot).map(|tags| (tags, Default::default())))?;
/// post.update(me, |(_, likes), dot| likes.add(1, dot).map(|likes| (Default::default(), likes)))?;
/// assert!(post.0.contains(&"news") && post.1.value() == 1);
/// # Ok::<(), quorate_crdt::ClockError>(())
/// ```
pub trait DotStore: Clone + PartialEq + Default {
    /// Adds the contents of another state, and removes what that state has seen and no longer has.
    /// `here` and `there` are the contexts of the two states.
    fn join(&mut self, here: &CausalContext, other: &Self, there: &CausalContext);

    /// Calls `visit` with each dot of these contents.
    fn dots(&self, visit: &mut dyn FnMut(Dot));

    /// True when nothing is written, or all of it was removed.
    fn is_empty(&self) -> bool;
}

impl<A: DotStore, B: DotStore> DotStore for (A, B) {
    fn join(&mut self, here: &CausalContext, other: &Self, there: &CausalContext) {
        self.0.join(here, &other.0, there);
        self.1.join(here, &other.1, there);
    }

    fn dots(&self, visit: &mut dyn FnMut(Dot)) {
        self.0.dots(visit);
        self.1.dots(visit);
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty() && self.1.is_empty()
    }
}

/// The name of the update that is being made. A mutator consumes it, so that no two values get the
/// same name: a merge would take one for the other.
///
/// ```compile_fail
/// use quorate_crdt::{AwSet, NewDot};
///
/// fn twice(set: &AwSet<u64>, dot: NewDot) {
///     set.add(1, dot);
///     set.add(2, dot); // does not compile: the dot is used already
/// }
/// ```
#[derive(Debug)]
pub struct NewDot(pub(crate) Dot);

/// A replicated state: its contents, and the context of all updates that it has seen.
///
/// The contents are read as if there were no context. They change through [`update`](Causal::update)
/// alone, which returns the delta for the other replicas. A delta is a state like any other.
///
/// ```
/// use quorate_crdt::{AwSet, Causal, Crdt, NodeId};
///
/// let (alice, bob) = (NodeId(1), NodeId(2));
/// let mut at_alice = Causal::<AwSet<&str>>::default();
/// let mut at_bob = at_alice.clone();
/// let delta = at_alice.update(alice, |list, dot| list.add("milk", dot))?;
/// at_bob.merge(&delta);
/// assert!(at_bob.contains(&"milk"));
///
/// // Bob removes the milk, while Alice adds it again.
/// let removed = at_bob.update(bob, |list, _| list.remove(&"milk"))?;
/// at_alice.update(alice, |list, dot| list.add("milk", dot))?;
/// at_alice.merge(&removed);
/// assert!(at_alice.contains(&"milk"));
/// # Ok::<(), quorate_crdt::ClockError>(())
/// ```
///
/// A mutator replaces what the contents *that it is called on* have. So a client that read a while
/// ago replaces only what it has read:
///
/// ```
/// # use quorate_crdt::{Causal, MvRegister, NodeId};
/// let mut register = Causal::<MvRegister<&str>>::default();
/// let read = register.clone(); // what the client has
/// register.update(NodeId(1), |value, dot| value.write("new", dot))?;
/// register.update(NodeId(1), |_, dot| read.write("from the client", dot))?;
/// assert_eq!(register.values().collect::<Vec<_>>(), [&"new", &"from the client"]);
/// # Ok::<(), quorate_crdt::ClockError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Causal<S> {
    pub(crate) store: S,
    pub(crate) context: CausalContext,
}

impl<S: DotStore> Causal<S> {
    /// The updates that this state has seen.
    pub fn context(&self) -> &CausalContext {
        &self.context
    }

    /// The delta that removes every update that this state has seen, also at a replica that receives the update later.
    #[must_use]
    pub fn removal(&self) -> Causal<S> {
        Causal { store: S::default(), context: self.context.clone() }
    }

    /// Changes the contents by one mutator, and returns the delta for the other replicas. Store the
    /// new state before the delta leaves.
    ///
    /// # Errors
    /// [`ClockError::Overflow`] when the actor has made `u64::MAX` updates.
    pub fn update(
        &mut self,
        actor: NodeId,
        mutate: impl FnOnce(&S, NewDot) -> Causal<S>,
    ) -> Result<Causal<S>, ClockError> {
        let delta = mutate(&self.store, self.new_dot(actor, 0)?);
        self.merge(&delta);
        Ok(delta)
    }

    /// Adds a change to a delta, and leaves the contents as they are. So a large state that is only borrowed need not be copied.
    ///
    /// Merge the delta into this state before the next delta of the same actor is begun. A mutator does not see the other changes of the delta:
    /// change each element once.
    ///
    /// ```
    /// use quorate_crdt::{AwSet, Causal, Crdt, NodeId};
    ///
    /// let mut set = Causal::<AwSet<&str>>::default();
    /// let mut delta = Causal::default();
    /// for fruit in ["apple", "pear"] {
    ///     set.prepare(&mut delta, NodeId(1), |set, dot| set.add(fruit, dot))?;
    /// }
    /// assert_eq!(set.iter().count(), 0);
    /// set.merge(&delta);
    /// assert_eq!(set.iter().count(), 2);
    /// # Ok::<(), quorate_crdt::ClockError>(())
    /// ```
    ///
    /// # Errors
    /// [`ClockError::Overflow`] when the actor has made `u64::MAX` updates.
    pub fn prepare(
        &self,
        delta: &mut Causal<S>,
        actor: NodeId,
        mutate: impl FnOnce(&S, NewDot) -> Causal<S>,
    ) -> Result<(), ClockError> {
        let dot = self.new_dot(actor, delta.context.newest(actor))?;
        delta.merge(&mutate(&self.store, dot));
        Ok(())
    }

    /// A name for an update after those that this state has seen, and after the number `prepared`.
    fn new_dot(&self, actor: NodeId, prepared: u64) -> Result<NewDot, ClockError> {
        let newest = self.context.newest(actor).max(prepared);
        let mut counter = newest.checked_add(1).ok_or(ClockError::Overflow)?;
        if mutant!(CRDT_563_ONE_DOT_FOR_MANY) {
            counter = newest.max(1);
        }
        Ok(NewDot(Dot { node: actor, counter }))
    }

    /// The delta that puts `new` in the place of `old`: it has seen the dots of both.
    pub(crate) fn replacing(old: &S, new: S) -> Causal<S> {
        let mut context = CausalContext::default();
        new.dots(&mut |dot| context.insert(dot));
        if !mutant!(CRDT_565_DELTA_REPLACES_NOTHING) || new.is_empty() {
            old.dots(&mut |dot| context.insert(dot));
        }
        Causal { store: new, context }
    }
}

impl<S> Causal<S> {
    /// The same updates with other contents: makes the delta of a pair from that of one part.
    pub fn map<T>(self, contents: impl FnOnce(S) -> T) -> Causal<T> {
        Causal { store: contents(self.store), context: self.context }
    }
}

impl<S> Deref for Causal<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.store
    }
}

impl<S: DotStore> Crdt for Causal<S> {
    fn merge(&mut self, other: &Causal<S>) {
        if mutant!(CRDT_561_CONTEXT_MERGED_FIRST) {
            self.context.merge(&other.context);
        }
        self.store.join(&self.context, &other.store, &other.context);
        self.context.merge(&other.context);
    }

    fn remembers(&self, me: NodeId, other: &Causal<S>) -> Result<(), ClockError> {
        crate::compare_own(me, other.context.newest(me), self.context.newest(me))
    }
}

/// Implements [`DotStore`] for a type that only gives other names to the contents in its one field.
macro_rules! dot_store_by_field {
    ($name:ident $(<$value:ident: $bound:ident>)?) => {
        impl $(<$value: $bound + Clone>)? $crate::DotStore for $name $(<$value>)? {
            fn join(&mut self, here: &$crate::CausalContext, other: &Self, there: &$crate::CausalContext) {
                self.0.join(here, &other.0, there);
            }

            fn dots(&self, visit: &mut dyn FnMut($crate::Dot)) {
                self.0.dots(visit);
            }

            fn is_empty(&self) -> bool {
                self.0.is_empty()
            }
        }
    };
}

pub(crate) use dot_store_by_field;
