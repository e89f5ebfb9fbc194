//! `config run`: runs a program with the keys of an app, and restarts or signals it when they change.
//!
//! Without a terminal, the program gets a process group of its own, so that a restart also ends the processes that it has
//! started. With a terminal as the standard input it stays in the terminal's group, because it could not read otherwise.

use std::io::{self, IsTerminal as _};
use std::process::ExitStatus;
use std::time::Duration;

use quorate_client::Client;
use quorate_client::config::ConfigWatcher;
use quorate_client::native::{ConfigGetRequest, ConfigGetResponse, ConfigWatchRequest};
use quorate_config::variable_name;
use quorate_local::signals::{ignored, keep_ignored};
use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process_group};
use rustix::process::{WaitOptions, waitpgid};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, watch};

use super::arguments::{Reload, RunFlags};
use super::files::Files;
use crate::ctl::failure::{Failure, IO};
use crate::ctl::lock::{end_with_this_process, failed, not_started};

/// The signals that ask the program to end. After one of them, no change restarts the program.
const ENDING: [Signal; 3] = [Signal::TERM, Signal::INT, Signal::QUIT];

/// The other signals that the program gets.
const PASSED: [Signal; 3] = [Signal::HUP, Signal::USR1, Signal::USR2];

/// The variables with the caller's password or token, which the program gets only with `--pass-login`.
const LOGIN: [&str; 3] = ["ETCDCTL_USER", "ETCDCTL_PASSWORD", "ETCDCTL_AUTH_JWT_TOKEN"];

/// The pause before a failed watch or a failed update of the files is tried again.
const RETRY: Duration = Duration::from_secs(1);

pub async fn run(client: &Client, app: String, flags: RunFlags) -> Result<(), Failure> {
    let instance = flags.instance.clone().unwrap_or_else(super::host_name);
    let watch = ConfigWatchRequest { app: app.clone(), instance: instance.clone(), reveal: true };
    let get = ConfigGetRequest { app, instance, reveal: true, ..Default::default() };
    let config = client.config_get(get).await?;
    let mut signals = receive_signals()?;
    let open = |directory| {
        let mut files = Files::open(directory)?;
        files.update(&config.entries).map(|()| files)
    };
    let files = flags.dir.as_deref().map(|directory| {
        open(directory)
            .map_err(|error| Failure::new(IO, format!("{}: {error}", directory.display())))
    });
    let mut supervisor =
        Supervisor { files: files.transpose()?, flags, config, last_warning: None };
    let (sender, mut updates) = watch::channel(supervisor.config.clone());
    tokio::spawn(follow(client.config_watch(watch), sender));
    match supervisor.supervise(&mut updates, &mut signals).await? {
        status if status.success() => Ok(()),
        status => Err(Failure::silent(failed(status).code)),
    }
}

/// Waits for the next values through any failure, and reports each new kind of failure once.
pub async fn next_despite_failures(watcher: &mut ConfigWatcher) -> ConfigGetResponse {
    let mut reported = None;
    loop {
        match watcher.next().await {
            Ok(config) => return config,
            Err(error) if reported.replace(error.code()) != Some(error.code()) => {
                warn(&format!("changes cannot be followed for now: {error}"));
            }
            Err(_) => {}
        }
        tokio::time::sleep(RETRY).await;
    }
}

fn warn(message: &str) {
    eprintln!("quorate config: {message}");
}

async fn follow(mut watcher: ConfigWatcher, updates: watch::Sender<ConfigGetResponse>) {
    loop {
        match next_despite_failures(&mut watcher).await {
            ConfigGetResponse { version: 0, .. } => {
                warn("the app was deleted, and the program keeps its values");
            }
            config => drop(updates.send_replace(config)),
        }
    }
}

/// Whether a signal asks the program to end. The program inherits which signals are ignored, and is expected to outlive those.
fn is_end(signal: Signal) -> bool {
    ENDING.contains(&signal) && !ignored().contains(&signal)
}

fn signal_of(reload: Reload) -> Option<Signal> {
    match reload {
        Reload::Hup => Some(Signal::HUP),
        Reload::Usr1 => Some(Signal::USR1),
        Reload::Usr2 => Some(Signal::USR2),
        Reload::None => None,
    }
}

fn receive_signals() -> io::Result<mpsc::Receiver<Signal>> {
    let (sender, receiver) = mpsc::channel(ENDING.len() + PASSED.len());
    for number in ENDING.into_iter().chain(PASSED) {
        let (mut stream, sender) = (signal(SignalKind::from_raw(number.as_raw()))?, sender.clone());
        tokio::spawn(async move {
            while stream.recv().await.is_some() && sender.send(number).await.is_ok() {}
        });
    }
    Ok(receiver)
}

struct Supervisor {
    flags: RunFlags,
    files: Option<Files>,
    /// The values that the program has.
    config: ConfigGetResponse,
    /// Why the newest values could not be applied.
    last_warning: Option<String>,
}

impl Supervisor {
    /// Returns when the program has ended for another reason than a restart.
    async fn supervise(
        &mut self,
        updates: &mut watch::Receiver<ConfigGetResponse>,
        signals: &mut mpsc::Receiver<Signal>,
    ) -> Result<ExitStatus, Failure> {
        let (mut program, mut is_ending) = (self.start()?, false);
        loop {
            let must_retry = self.last_warning.is_some() && !is_ending;
            tokio::select! {
                biased;
                status = program.child.wait() => return Ok(status?),
                Some(signal) = signals.recv() => {
                    is_ending |= is_end(signal);
                    program.pass_on(signal);
                    continue;
                }
                Ok(()) = updates.changed(), if !is_ending => {}
                () = tokio::time::sleep(RETRY), if must_retry => {}
            }
            if !self.adopt(updates.borrow_and_update().clone()) {
                continue;
            }
            let version = self.config.version;
            if let Some(reload) = self.flags.signal {
                warn(&format!("version {version}: the files are replaced"));
                signal_of(reload).into_iter().for_each(|signal| program.pass_on(signal));
                continue;
            }
            warn(&format!("version {version}: restarting the program"));
            let status = program.stop(self.flags.grace).await?;
            // A signal that arrived during the stop was meant for the old process.
            if std::iter::from_fn(|| signals.try_recv().ok()).any(is_end) {
                return Ok(status);
            }
            self.adopt(updates.borrow_and_update().clone());
            program = self.start()?;
        }
    }

    /// Writes the files of new values. Returns false if no value has changed, or if the files cannot be written.
    fn adopt(&mut self, config: ConfigGetResponse) -> bool {
        let pairs = |config: &ConfigGetResponse| -> Vec<(String, String)> {
            config.entries.iter().map(|entry| (entry.key.clone(), entry.value.clone())).collect()
        };
        let last_warning = self.last_warning.take();
        if pairs(&config) == pairs(&self.config) {
            return false;
        }
        if let Some(Err(error)) = self.files.as_mut().map(|files| files.update(&config.entries)) {
            let warning = format!("version {} is not applied yet: {error}", config.version);
            if last_warning.as_ref() != Some(&warning) {
                warn(&warning);
            }
            self.last_warning = Some(warning);
            return false;
        }
        self.config = config;
        true
    }

    fn start(&self) -> Result<Program, Failure> {
        let words = &self.flags.command;
        let mut command = Command::new(&words[0]);
        for name in LOGIN.iter().filter(|_| !self.flags.pass_login) {
            command.env_remove(name);
        }
        keep_ignored(&mut command, self.flags.signal.and_then(signal_of));
        command
            .args(&words[1..])
            .envs(self.config.entries.iter().map(|entry| (variable_name(&entry.key), &entry.value)))
            .env("QUORATE_CONFIG_VERSION", self.config.version.to_string())
            .envs(self.files.iter().map(|files| ("QUORATE_CONFIG_DIR", files.directory())));
        let has_own_group = !io::stdin().is_terminal();
        if has_own_group {
            command.process_group(0);
        }
        end_with_this_process(&mut command);
        let child = command.spawn().map_err(|error| not_started(&words[0], &error))?;
        let id = child.id().and_then(|id| Pid::from_raw(id as i32));
        Ok(Program { child, id: id.expect("a child has an id until it is reaped"), has_own_group })
    }
}

/// Makes this process the parent of the program's orphans. Otherwise they stay in the program's group as zombies until
/// process 1 reaps them, which in a container may never happen.
#[cfg(target_os = "linux")]
fn adopt_orphans(is_on: bool) {
    let _ = rustix::process::set_child_subreaper(is_on.then(rustix::process::getpid));
}

#[cfg(not(target_os = "linux"))]
fn adopt_orphans(_is_on: bool) {}

/// The running program. Sending it a signal fails only if it has just ended, which the supervisor then sees.
struct Program {
    child: Child,
    id: Pid,
    has_own_group: bool,
}

impl Program {
    /// Signals the program and, if it has a group, the processes that it has started.
    fn signal_all(&self, signal: Signal) {
        let kill = if self.has_own_group { kill_process_group } else { kill_process };
        let _ = kill(self.id, signal);
    }

    fn pass_on(&self, signal: Signal) {
        // A terminal sends Ctrl-C and Ctrl-\ to its whole foreground group, so the program has them already.
        let foreground = rustix::termios::tcgetpgrp(io::stdin());
        let has_keyboard = foreground == Ok(rustix::process::getpgrp());
        match signal {
            Signal::INT | Signal::QUIT if has_keyboard => {}
            _ if ENDING.contains(&signal) => self.signal_all(signal),
            _ => drop(kill_process(self.id, signal)),
        }
    }

    /// Ends the program with SIGTERM, or with SIGKILL after `grace`.
    async fn stop(&mut self, grace: Duration) -> io::Result<ExitStatus> {
        adopt_orphans(true);
        self.signal_all(Signal::TERM);
        let ended = async {
            let _ = self.child.wait().await;
            // A shell ends at once, while a server that it has started may still hold its port.
            while self.has_own_group && test_kill_process_group(self.id).is_ok() {
                tokio::time::sleep(Duration::from_millis(10)).await;
                while let Ok(Some(_)) = waitpgid(self.id, WaitOptions::NOHANG) {}
            }
        };
        let has_ended = tokio::time::timeout(grace, ended).await.is_ok();
        adopt_orphans(false);
        if !has_ended {
            self.signal_all(Signal::KILL);
        }
        self.child.wait().await
    }
}
