//! State that belongs to one thread, and that other threads may borrow while the owner does not use it.

use crate::machine;
use std::sync::{Mutex, MutexGuard};

/// The state of a thread. Another thread that has a little work for it may do that work itself, which costs less than
/// waking the owner.
#[derive(Default, Debug)]
pub struct Lent<T>(Mutex<T>);

impl<T> Lent<T> {
    /// Wraps the state.
    pub fn new(state: T) -> Lent<T> {
        Lent(Mutex::new(state))
    }

    /// The state, for its owner. Waits for a thread that has borrowed it.
    ///
    /// # Panics
    /// If a thread has panicked while it had the state.
    pub fn own(&self) -> MutexGuard<'_, T> {
        self.0.lock().expect("a thread has panicked in the middle of its work")
    }

    /// The state, for another thread; `None` if it is in use. The caller must then leave its work to the owner.
    ///
    /// Simulated threads never overlap. So a simulation refuses whenever the work would take time.
    pub fn borrow(&self) -> Option<MutexGuard<'_, T>> {
        let is_slow = machine::current().is_some_and(|machine| !machine.work_time().is_zero());
        if is_slow { None } else { self.0.try_lock().ok() }
    }
}
