//! Workers: threads that block in steps, and wait for a mailbox between them.

use crate::thread::unparker;
use crate::{Instant, Thread, machine};
use std::future::poll_fn;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::task::{Poll, Waker};

/// Work that may use the disk or compute for long.
pub trait Worker: Send + 'static {
    /// Does what is due, which may be nothing. A step never waits for another thread of the member.
    fn step(&mut self) -> Next;
}

/// When a worker wants its next step. A change of its mailbox always brings the next step at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Next {
    /// After a change of the mailbox.
    Wait,
    /// At this time.
    At(Instant),
    /// Never: the worker is dropped.
    End,
}

/// What other threads leave for one worker.
#[derive(Default, Debug)]
pub struct Mailbox<T> {
    content: Mutex<T>,
    has_changed: AtomicBool,
    worker: OnceLock<Waker>,
}

impl<T> Mailbox<T> {
    /// Changes the content, and wakes the worker.
    pub fn post<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        let result = change(&mut self.lock());
        if !self.has_changed.swap(true, Ordering::AcqRel)
            && let Some(worker) = self.worker.get()
        {
            worker.wake_by_ref();
        }
        result
    }

    /// The content. A change through the guard wakes nobody.
    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.content.lock().expect("no holder of this lock panics")
    }

    fn step(&self, worker: &mut impl Worker) -> Next {
        self.has_changed.swap(false, Ordering::AcqRel);
        worker.step()
    }

    fn has_changed(&self) -> bool {
        self.has_changed.load(Ordering::Acquire)
    }
}

/// Starts a thread that runs the steps of a worker.
///
/// # Errors
/// When the operating system has no threads left.
pub fn worker<T: Send + 'static>(
    name: &str,
    mailbox: Arc<Mailbox<T>>,
    mut worker: impl Worker,
) -> io::Result<Thread> {
    if machine::is_simulated() {
        return crate::thread(name, move || simulate(mailbox, worker));
    }
    Thread::real(name, move || {
        mailbox.worker.set(unparker()).expect("a mailbox has one worker");
        loop {
            let next = mailbox.step(&mut worker);
            if next == Next::End {
                return;
            }
            while !mailbox.has_changed() {
                match next {
                    Next::At(at) => match at.checked_duration_since(Instant::now()) {
                        Some(left) => std::thread::park_timeout(left),
                        None => break,
                    },
                    Next::Wait | Next::End => std::thread::park(),
                }
            }
        }
    })
}

/// The time that a step would take passes before it, because a simulated step takes none.
async fn simulate<T>(mailbox: Arc<Mailbox<T>>, mut worker: impl Worker) {
    let machine = machine::current().expect("the worker is simulated");
    let changed = || {
        poll_fn(|context| {
            mailbox.worker.get_or_init(|| context.waker().clone());
            if mailbox.has_changed() { Poll::Ready(()) } else { Poll::Pending }
        })
    };
    loop {
        match mailbox.step(&mut worker) {
            Next::End => return,
            Next::Wait => changed().await,
            Next::At(at) => drop(tokio::time::timeout_at(at, changed()).await),
        }
        match machine.work_time() {
            time if time.is_zero() => tokio::task::yield_now().await,
            time => tokio::time::sleep(time).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Sender, channel};
    use std::time::Duration;

    /// Reports each number in its mailbox, and ends 10 ms after a zero.
    struct Echo(Arc<Mailbox<Vec<u32>>>, Sender<u32>, Option<Instant>);

    impl Worker for Echo {
        fn step(&mut self) -> Next {
            for number in std::mem::take(&mut *self.0.lock()) {
                self.1.send(number).unwrap();
                self.2 = (number == 0).then(|| Instant::now() + Duration::from_millis(10));
            }
            match self.2 {
                Some(at) if at <= Instant::now() => Next::End,
                end => end.map_or(Next::Wait, Next::At),
            }
        }
    }

    #[test]
    fn a_worker_misses_neither_a_change_nor_its_deadline() {
        let (mailbox, (sender, echoes)) = (Arc::<Mailbox<Vec<u32>>>::default(), channel());
        let thread = worker("echo", mailbox.clone(), Echo(mailbox.clone(), sender, None)).unwrap();
        for number in (0..2_000).rev() {
            mailbox.post(|numbers| numbers.push(number));
            assert_eq!(echoes.recv_timeout(Duration::from_secs(60)), Ok(number));
        }
        assert_eq!(crate::block_on(thread.join()), Some(()));
        assert_eq!(Arc::strong_count(&mailbox), 1);
    }
}
