//! Tasks. They have the handles of tokio, also if a simulator runs them.

use crate::machine::{self, Machine};
use std::pin::Pin;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{AbortHandle, JoinHandle, JoinSet};

type Boxed<T> = Pin<Box<dyn Future<Output = T>>>;

/// Runs a task on this thread.
pub fn spawn<T: Send + 'static>(task: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    match machine::current() {
        Some(machine) => simulate(&*machine, Box::pin(task)),
        None => tokio::spawn(task),
    }
}

/// Runs a task that is not `Send`. The thread must have been started by [`thread`](crate::thread).
pub fn spawn_local<T: Send + 'static>(task: impl Future<Output = T> + 'static) -> JoinHandle<T> {
    match machine::current() {
        Some(machine) => simulate(&*machine, Box::pin(task)),
        None => tokio::task::spawn_local(task),
    }
}

/// Runs a task on this thread, as one of a set.
pub fn spawn_in<T: Send + 'static>(
    set: &mut JoinSet<T>,
    task: impl Future<Output = T> + Send + 'static,
) {
    match machine::current() {
        Some(machine) => {
            let (sender, result) = oneshot::channel();
            start(&*machine, Box::pin(task), sender, set.spawn(relay(result)));
        }
        None => drop(set.spawn(task)),
    }
}

/// Runs a function that blocks, on another thread. It must not wait for a task.
pub fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    match machine::current() {
        Some(machine) => {
            let time = machine.work_time();
            let later = async move {
                tokio::time::sleep(time).await;
                work()
            };
            simulate(&*machine, Box::pin(later))
        }
        None => tokio::task::spawn_blocking(work),
    }
}

/// Runs the tasks of hyper and tonic with [`spawn`].
#[derive(Clone, Copy, Debug)]
pub struct Executor;

impl<F: Future<Output: Send> + Send + 'static> hyper::rt::Executor<F> for Executor {
    fn execute(&self, task: F) {
        spawn(task);
    }
}

/// A thread on which other threads can run tasks.
#[derive(Clone)]
pub struct Spawner {
    machine: Option<Arc<dyn Machine>>,
    runtime: Handle,
}

impl Spawner {
    /// This thread; `None` if it runs no tasks.
    pub fn current() -> Option<Spawner> {
        Some(Spawner { machine: machine::current(), runtime: Handle::try_current().ok()? })
    }

    /// Runs a task on the thread.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        match &self.machine {
            Some(machine) => machine.spawn(Box::pin(task)),
            None => drop(self.runtime.spawn(task)),
        }
    }
}

/// The simulator runs the task, and a task of tokio passes its result on.
fn simulate<T: Send + 'static>(machine: &dyn Machine, task: Boxed<T>) -> JoinHandle<T> {
    let (sender, result) = oneshot::channel();
    let handle = tokio::spawn(relay(result));
    start(machine, task, sender, handle.abort_handle());
    handle
}

async fn relay<T>(result: oneshot::Receiver<T>) -> T {
    match result.await {
        Ok(result) => result,
        // The task was dropped, which aborts this one.
        Err(_) => std::future::pending().await,
    }
}

/// Gives a task to the simulator. The task and its relay end together.
fn start<T: 'static>(
    machine: &dyn Machine,
    task: Boxed<T>,
    mut sender: oneshot::Sender<T>,
    relay: AbortHandle,
) {
    struct Abort(Option<AbortHandle>);

    impl Drop for Abort {
        fn drop(&mut self) {
            self.0.iter().for_each(AbortHandle::abort);
        }
    }

    let mut abort = Abort(Some(relay));
    machine.spawn(Box::pin(async move {
        let result = tokio::select! {
            biased;
            () = sender.closed() => return,
            result = task => result,
        };
        let abort = &mut abort;
        abort.0 = None;
        drop(sender.send(result));
    }));
}
