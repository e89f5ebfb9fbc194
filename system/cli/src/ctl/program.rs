//! A program that a command runs and passes its signals to.
//!
//! Without a terminal, the program gets a process group of its own, so that its end also ends the processes that it has
//! started. With a terminal as the standard input it stays in the terminal's group, because it could not read
//! otherwise.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use quorate_local::signals::ignored;
use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process_group};
use rustix::process::{WaitOptions, waitpgid};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::failure::Failure;
use super::lock::{end_with_this_process, not_started};

/// The signals that ask the program to end. After one of them, no change restarts the program.
const ENDING: [Signal; 3] = [Signal::TERM, Signal::INT, Signal::QUIT];

/// The other signals that the program gets.
const PASSED: [Signal; 3] = [Signal::HUP, Signal::USR1, Signal::USR2];

/// The variables with the caller's password or token, which the program gets only with `--pass-login`.
const LOGIN: [&str; 3] = ["ETCDCTL_USER", "ETCDCTL_PASSWORD", "ETCDCTL_AUTH_JWT_TOKEN"];

/// Whether a signal asks the program to end. The program inherits which signals are ignored, and is expected to outlive
/// those.
pub fn is_end(signal: Signal) -> bool {
    ENDING.contains(&signal) && !ignored().contains(&signal)
}

pub fn receive_signals() -> io::Result<mpsc::Receiver<Signal>> {
    let (sender, receiver) = mpsc::channel(ENDING.len() + PASSED.len());
    for number in ENDING.into_iter().chain(PASSED) {
        let (mut stream, sender) = (signal(SignalKind::from_raw(number.as_raw()))?, sender.clone());
        tokio::spawn(async move {
            while stream.recv().await.is_some() && sender.send(number).await.is_ok() {}
        });
    }
    Ok(receiver)
}

/// Makes this process the parent of the program's orphans. Otherwise they stay in the program's group as zombies until
/// process 1 reaps them, which in a container may never happen.
#[cfg(target_os = "linux")]
fn adopt_orphans(is_on: bool) {
    let _ = rustix::process::set_child_subreaper(is_on.then(rustix::process::getpid));
}

#[cfg(not(target_os = "linux"))]
fn adopt_orphans(_is_on: bool) {}

/// The running program.
pub struct Program {
    pub child: Child,
    pub signaller: Signaller,
}

/// Sends signals to a program. That fails only if it has just ended, which its supervisor then sees.
#[derive(Clone, Copy)]
pub struct Signaller {
    id: Pid,
    has_own_group: bool,
}

impl Program {
    /// The command for a program with its arguments.
    pub fn command(words: &[OsString], passes_login: bool) -> Command {
        let mut command = Command::new(&words[0]);
        for name in LOGIN.iter().filter(|_| !passes_login) {
            command.env_remove(name);
        }
        command.args(&words[1..]);
        command
    }

    /// Starts a program. With `leaves_terminal` it neither reads a terminal nor gets its signals.
    pub fn start(mut command: Command, leaves_terminal: bool) -> Result<Program, Failure> {
        let has_terminal = io::stdin().is_terminal();
        if has_terminal && leaves_terminal {
            command.stdin(Stdio::null());
        }
        let has_own_group = !has_terminal || leaves_terminal;
        if has_own_group {
            command.process_group(0);
        }
        end_with_this_process(&mut command);
        let name = command.as_std().get_program().to_owned();
        let child = command.spawn().map_err(|error| not_started(&name, &error))?;
        let id = child.id().and_then(|id| Pid::from_raw(id as i32));
        let id = id.expect("a child has an id until it is reaped");
        Ok(Program { child, signaller: Signaller { id, has_own_group } })
    }

    /// Ends the program with SIGTERM, or with SIGKILL after `grace`.
    pub async fn stop(&mut self, grace: Duration) -> io::Result<ExitStatus> {
        let signaller = self.signaller;
        // The id of a program that has been reaped may belong to another one, unless its group still has members.
        if !signaller.has_own_group && self.child.id().is_none() {
            return self.child.wait().await;
        }
        adopt_orphans(true);
        signaller.signal_all(Signal::TERM);
        let ended = async {
            let _ = self.child.wait().await;
            // A shell ends at once, while a server that it has started may still hold its port.
            while signaller.has_own_group && test_kill_process_group(signaller.id).is_ok() {
                tokio::time::sleep(Duration::from_millis(10)).await;
                while let Ok(Some(_)) = waitpgid(signaller.id, WaitOptions::NOHANG) {}
            }
        };
        let has_ended = tokio::time::timeout(grace, ended).await.is_ok();
        adopt_orphans(false);
        if !has_ended {
            signaller.signal_all(Signal::KILL);
        }
        self.child.wait().await
    }
}

impl Signaller {
    /// Signals the program and, if it has a group, the processes that it has started.
    fn signal_all(&self, signal: Signal) {
        let kill = if self.has_own_group { kill_process_group } else { kill_process };
        let _ = kill(self.id, signal);
    }

    pub fn pass_on(&self, signal: Signal) {
        // A terminal sends Ctrl-C and Ctrl-\ to its whole foreground group, so the program has them already.
        let foreground = rustix::termios::tcgetpgrp(io::stdin());
        let has_keyboard = foreground == Ok(rustix::process::getpgrp());
        match signal {
            Signal::INT | Signal::QUIT if has_keyboard => {}
            _ if ENDING.contains(&signal) => self.signal_all(signal),
            _ => drop(kill_process(self.id, signal)),
        }
    }
}
