//! Threads that run tasks and serve sockets.

use crate::machine;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use tokio::sync::oneshot;

/// How long a thread that ends waits for its blocking work.
const LAST_WORK: Duration = Duration::from_millis(100);

/// A thread that was started. It runs on when this is dropped.
#[derive(Debug)]
pub struct Thread<T = ()>(oneshot::Receiver<T>);

impl<T: Send + 'static> Thread<T> {
    /// Waits until the thread has ended and dropped all that it owned. Returns `None` if it has panicked.
    pub async fn join(self) -> Option<T> {
        self.0.await.ok()
    }

    pub(crate) fn real(name: &str, main: impl FnOnce() -> T + Send + 'static) -> io::Result<Self> {
        let (sender, result) = oneshot::channel();
        let run = move || drop(sender.send(main()));
        let failed = |error| io::Error::other(format!("cannot start the {name} thread: {error}"));
        std::thread::Builder::new().name(name.to_owned()).spawn(run).map_err(failed)?;
        Ok(Thread(result))
    }
}

/// Starts a thread with a runtime of its own. Its tasks end when the future of `main` does.
///
/// # Errors
/// When the operating system has no threads or descriptors left.
pub fn thread<T: Send + 'static, F: Future<Output = T> + 'static>(
    name: &str,
    main: impl FnOnce() -> F + Send + 'static,
) -> io::Result<Thread<T>> {
    if let Some(machine) = machine::current() {
        let (sender, result) = oneshot::channel();
        machine.start_thread(Box::pin(async move { drop(sender.send(main().await)) }));
        return Ok(Thread(result));
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    Thread::real(name, move || {
        let result = tokio::task::LocalSet::new().block_on(&runtime, async { main().await });
        runtime.shutdown_timeout(LAST_WORK);
        result
    })
}

/// Distinguishes this thread from the others.
pub fn thread_id() -> u64 {
    static THREADS: AtomicU64 = AtomicU64::new(0);
    thread_local!(static ID: u64 = THREADS.fetch_add(1, Ordering::Relaxed));
    machine::current().map_or_else(|| ID.with(|id| *id), |machine| machine.thread_id())
}

/// The number of processors. A simulated machine has two.
pub fn processors() -> usize {
    match machine::is_simulated() {
        true => 2,
        false => std::thread::available_parallelism().map_or(1, usize::from),
    }
}

/// Blocks this thread until a future is ready that needs neither timers nor sockets.
///
/// # Panics
/// On a simulated machine, where nothing may block.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    assert!(!machine::is_simulated(), "a simulated thread cannot block");
    let (mut future, waker) = (pin!(tokio::task::unconstrained(future)), unparker());
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(result) => return result,
            Poll::Pending => std::thread::park(),
        }
    }
}

/// A waker that unparks this thread.
pub(crate) fn unparker() -> Waker {
    struct Unpark(std::thread::Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }

        fn wake_by_ref(self: &Arc<Self>) {
            self.0.unpark();
        }
    }

    Arc::new(Unpark(std::thread::current())).into()
}
