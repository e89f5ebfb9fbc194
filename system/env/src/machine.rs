//! The interface that a simulator implements.

use crate::file_system::Files;
use std::cell::RefCell;
use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};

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

/// One end of a simulated connection.
pub trait Connection: AsyncRead + AsyncWrite + Send + Sync + Unpin {
    /// The addresses of this end and of the other one.
    fn addresses(&self) -> (SocketAddr, SocketAddr);

    /// See [`Stream::give_up_after`](crate::net::Stream::give_up_after).
    fn give_up_after(&self, silence: Duration);
}

/// A simulated connection that is not open yet.
pub type Connecting = Pin<Box<dyn Future<Output = io::Result<Box<dyn Connection>>> + Send>>;

/// A simulated socket that listens until it is dropped.
pub trait Port: Debug + Send + Sync {
    /// The next connection.
    fn accept(&self) -> Connecting;
}
