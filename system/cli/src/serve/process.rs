//! Signals, the limit of open files, and the end of the process.

use std::io;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::thread;

use rustix::process::{Pid, Resource, Rlimit, Signal};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

/// Raises the limit of open files to the hard limit, because every connection needs one.
pub fn raise_open_files() -> io::Result<()> {
    let limit = rustix::process::getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
    Ok(rustix::process::setrlimit(Resource::Nofile, raised)?)
}

/// Asks the kernel to kill this process when its parent ends. `told` is the parent's process ID, if it is known.
/// Returns false if the parent has ended already.
pub fn exit_with_parent(told: Option<Pid>) -> io::Result<bool> {
    let before = rustix::process::getppid();
    rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?;
    Ok(has_parent(told, before, rustix::process::getppid()))
}

/// Whether the process that started this one still is its parent, after the kernel was asked. When a parent ends,
/// another process takes its place. The ID alone does not tell them apart: in a container, process 1 may be either.
fn has_parent(told: Option<Pid>, before: Option<Pid>, now: Option<Pid>) -> bool {
    now.is_some() && now == told.or(before)
}

/// The signals that ask a member to stop.
pub struct Signals {
    first: Option<oneshot::Receiver<()>>,
    number: Arc<AtomicI32>,
}

impl Signals {
    /// Starts to listen. The first SIGINT or SIGTERM asks for a drain; a second one ends the process at once.
    pub fn listen() -> io::Result<Signals> {
        let (sender, receiver) = oneshot::channel();
        let (ready_sender, ready) = std::sync::mpsc::sync_channel(1);
        let number = Arc::new(AtomicI32::new(0));
        let seen = number.clone();
        // A separate thread, because it must respond even while everything else is stuck.
        thread::Builder::new().name("signals".to_owned()).spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build();
            let runtime = match runtime {
                Ok(runtime) => runtime,
                Err(error) => return drop(ready_sender.send(Err(error))),
            };
            runtime.block_on(watch(sender, &ready_sender, &seen));
        })?;
        ready.recv().map_err(io::Error::other)??;
        Ok(Signals { first: Some(receiver), number })
    }

    /// Resolves at the first signal. May be called once.
    pub fn first(&mut self) -> impl Future<Output = ()> + Send + 'static {
        let receiver = self.first.take().expect("taken once");
        async move {
            // The sender is dropped only when the process ends.
            let _ = receiver.await;
        }
    }

    /// The number of the signal that asked the member to stop, if one did.
    pub fn number(&self) -> Option<i32> {
        Some(self.number.load(Ordering::Acquire)).filter(|number| *number != 0)
    }
}

async fn watch(
    sender: oneshot::Sender<()>,
    ready: &std::sync::mpsc::SyncSender<io::Result<()>>,
    seen: &AtomicI32,
) {
    let streams = signal(SignalKind::interrupt())
        .and_then(|interrupt| Ok((interrupt, signal(SignalKind::terminate())?)));
    let (mut interrupt, mut terminate) = match streams {
        Ok(streams) => streams,
        Err(error) => return drop(ready.send(Err(error))),
    };
    let _ = ready.send(Ok(()));
    let mut sender = Some(sender);
    loop {
        let number = tokio::select! {
            _ = interrupt.recv() => libc::SIGINT,
            _ = terminate.recv() => libc::SIGTERM,
        };
        match sender.take() {
            Some(sender) => {
                seen.store(number, Ordering::Release);
                let _ = sender.send(());
            }
            None => std::process::exit(128 + number),
        }
    }
}

/// Ends the process by the signal that asked for it, so that a service manager sees a requested stop and not a failure.
/// Process 1 cannot end by its own signal and exits with code 0.
pub fn end_by_signal(number: i32) -> ExitCode {
    if std::process::id() == 1 {
        return ExitCode::SUCCESS;
    }
    // SAFETY: SIG_DFL is a valid disposition for these signals, and setting it touches no memory of this program.
    unsafe { libc::signal(number, libc::SIG_DFL) };
    if let Some(signal) = Signal::from_named_raw(number) {
        let _ = rustix::process::kill_process(rustix::process::getpid(), signal);
    }
    // Reached only if the signal is blocked.
    ExitCode::from(u8::try_from(128 + number).unwrap_or(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_1_is_a_parent_as_good_as_any_and_an_heir_is_none() {
        let pid = Pid::from_raw;
        assert!(has_parent(pid(1), pid(1), pid(1)), "the supervisor is process 1 of a container");
        assert!(has_parent(pid(7), pid(7), pid(7)));
        assert!(!has_parent(pid(7), pid(1), pid(1)), "it ended before anybody looked");
        assert!(!has_parent(pid(7), pid(7), pid(1)), "it ended meanwhile");
        assert!(!has_parent(pid(7), pid(9), pid(9)), "an heir need not be process 1");
        assert!(has_parent(None, pid(1), pid(1)) && !has_parent(None, pid(7), pid(1)));
    }
}
