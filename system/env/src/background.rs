//! Runs long reads in the background, on threads of low priority.
//!
//! Reading a range of a gigabyte takes a second of a processor. Such reads queue here, in the order of their
//! requests, for a quarter of the processors, and at least one. On Linux these threads have a low priority: next
//! to a busy thread they get a tenth of a processor. The lowest priority would leave them a seventieth, and a
//! large response would never be finished on a machine that is busy with something else. Short reads do not
//! run here.
//!
//! A thread of low priority may hold a lock that others need, above all that of a memtable, while it reads a
//! leaf. With the load of docs/reference/benchmarks.md the slowest puts were no slower for that, even at the lowest
//! priority.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::oneshot;

/// The nice value that these threads add: a scheduler weight of 110 instead of 1,024.
#[cfg(target_os = "linux")]
const NICE: i32 = 10;

type Job = Box<dyn FnOnce() + Send>;

/// The background threads. They end when this is dropped and their work is done.
#[derive(Debug)]
pub struct Background {
    /// `None` on a simulated machine.
    jobs: Option<Sender<Job>>,
}

impl Background {
    /// Starts the threads.
    ///
    /// # Errors
    /// When the operating system cannot start a thread.
    pub fn start() -> std::io::Result<Background> {
        if crate::is_simulated() {
            return Ok(Background { jobs: None });
        }
        let (jobs, queue) = channel();
        let queue = Arc::new(Mutex::new(queue));
        for number in 0..(crate::processors() / 4).max(1) {
            let queue = queue.clone();
            let work = move || work(&queue);
            std::thread::Builder::new().name(format!("background-{number}")).spawn(work)?;
        }
        Ok(Background { jobs: Some(jobs) })
    }

    /// Runs `work` on a background thread, unless the caller has gone away before its turn.
    pub async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let (sender, done) = oneshot::channel();
        let job = move || {
            if !sender.is_closed() {
                // The caller may have gone away during the work.
                drop(sender.send(work()));
            }
        };
        match &self.jobs {
            Some(jobs) => jobs.send(Box::new(job)).expect("the threads outlive their queue"),
            None => drop(crate::blocking(job)),
        }
        done.await.expect("a thread that panics ends the process")
    }
}

fn work(queue: &Mutex<Receiver<Job>>) {
    // On Linux `nice` applies to a thread. If it fails, the reads have the usual priority.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(NICE);
    loop {
        // One thread holds the lock while it waits for a job. The others wait for the lock.
        let job = queue.lock().unwrap_or_else(PoisonError::into_inner).recv();
        match job {
            Ok(job) => job(),
            Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[tokio::test]
    async fn jobs_run_in_order_unless_they_are_abandoned() {
        let background = Background::start().expect("a thread");
        let (sender, seen) = channel();
        let note = |what: &'static str| {
            let sender = sender.clone();
            move || sender.send(what).expect("somebody looks")
        };
        let (hold, held) = channel::<()>();
        let slow = background.run(move || held.recv().is_err());
        let abandoned = background.run(note("abandoned"));
        tokio::pin!(slow);
        // The first job is running. The second is abandoned while it waits.
        let short = Duration::from_millis(10);
        assert!(tokio::time::timeout(short, &mut slow).await.is_err());
        assert!(tokio::time::timeout(short, abandoned).await.is_err());
        drop(hold);
        assert!(slow.await);
        background.run(note("done")).await;
        assert_eq!(seen.try_iter().collect::<Vec<_>>(), ["done"]);
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn only_background_threads_have_a_lower_priority() {
        let priority = || rustix::process::getpriority_process(None).expect("its own");
        let background = Background::start().expect("a thread");
        let here = priority();
        assert_eq!(background.run(priority).await, (here + NICE).min(19));
        assert_eq!(priority(), here);
    }
}
