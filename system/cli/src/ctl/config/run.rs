//! `config run`: runs a program with the keys of an app, and restarts or signals it when they change.

use std::process::ExitStatus;
use std::time::Duration;

use quorate_client::Client;
use quorate_client::config::ConfigWatcher;
use quorate_client::native::{ConfigGetRequest, ConfigGetResponse, ConfigWatchRequest};
use quorate_config::variable_name;
use quorate_local::signals::keep_ignored;
use rustix::process::Signal;
use tokio::sync::{mpsc, watch};

use super::arguments::{Reload, RunFlags};
use super::files::Files;
use crate::ctl::failure::{Failure, IO};
use crate::ctl::lock::failed;
use crate::ctl::program::{Program, is_end, receive_signals};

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

fn signal_of(reload: Reload) -> Option<Signal> {
    match reload {
        Reload::Hup => Some(Signal::HUP),
        Reload::Usr1 => Some(Signal::USR1),
        Reload::Usr2 => Some(Signal::USR2),
        Reload::None => None,
    }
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
                    program.signaller.pass_on(signal);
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
                signal_of(reload).into_iter().for_each(|signal| program.signaller.pass_on(signal));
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
        let mut command = Program::command(&self.flags.command, self.flags.pass_login);
        keep_ignored(&mut command, self.flags.signal.and_then(signal_of));
        command
            .envs(self.config.entries.iter().map(|entry| (variable_name(&entry.key), &entry.value)))
            .env("QUORATE_CONFIG_VERSION", self.config.version.to_string())
            .envs(self.files.iter().map(|files| ("QUORATE_CONFIG_DIR", files.directory())));
        Program::start(command, false)
    }
}
