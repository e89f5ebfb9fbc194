//! The interface that a simulator implements.

use crate::fs::Files;
use crate::net::{Connecting, Port};
use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// A task for a simulator.
pub type Job = Pin<Box<dyn Future<Output = ()>>>;

/// A simulated machine, as one of its threads sees it. The simulator runs inside a tokio runtime whose clock is paused.
pub trait Machine: Send + Sync {
    /// The time since 1970 by this machine's clock.
    fn time_of_day(&self) -> Duration;

    /// A random number.
    fn random(&self) -> u64;

    /// The file system.
    fn files(&self) -> Arc<dyn Files>;

    /// Listens at `host:port`.
    fn listen(&self, address: &str) -> io::Result<Arc<dyn Port>>;

    /// Connects to `host:port`.
    fn connect(&self, address: &str) -> Connecting;

    /// Runs a task on this thread.
    fn spawn(&self, task: Job);

    /// Starts another thread. Its tasks end when `main` does.
    fn start_thread(&self, main: Job);

    /// Distinguishes this thread from the others.
    fn thread_id(&self) -> u64;

    /// How long the next piece of blocking work takes.
    fn work_time(&self) -> Duration;
}

thread_local! {
    static CURRENT: RefCell<Option<Arc<dyn Machine>>> = const { RefCell::new(None) };
}

/// Runs a function on a simulated machine.
pub fn enter<T>(machine: Arc<dyn Machine>, run: impl FnOnce() -> T) -> T {
    /// Restores the machine of the caller, also after a panic.
    struct Leave(Option<Arc<dyn Machine>>);

    impl Drop for Leave {
        fn drop(&mut self) {
            CURRENT.set(self.0.take());
        }
    }

    let _leave = Leave(CURRENT.replace(Some(machine)));
    run()
}

/// True on a simulated machine.
pub fn is_simulated() -> bool {
    current().is_some()
}

pub(crate) fn current() -> Option<Arc<dyn Machine>> {
    CURRENT.try_with(|current| current.borrow().clone()).ok().flatten()
}
