//! Runs `quorate` commands against a test cluster, in a directory of their own, in the foreground or the background.

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command};

use rustix::process::{Pid, Signal};
use tempfile::TempDir;

use crate::commands::common::{Done, command, until};
use crate::support::Cluster;

pub struct Shell {
    pub endpoints: Vec<String>,
    directory: TempDir,
}

impl Shell {
    pub fn of(cluster: &Cluster) -> Shell {
        let endpoints = (0..cluster.size()).map(|i| cluster.endpoint(i).to_owned()).collect();
        Shell { endpoints, directory: tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap() }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub fn write(&self, name: &str, content: &str) {
        std::fs::write(self.path(name), content).unwrap();
    }

    /// The content of a file; empty if it does not exist.
    pub fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Waits until a file contains a text, and returns the content.
    #[track_caller]
    pub fn until_has(&self, name: &str, text: &str) -> String {
        until(&format!("{name} has {text:?}"), || {
            Some(self.read(name)).filter(|it| it.contains(text))
        })
    }

    /// A command whose scripts find the program in `$Q`.
    pub fn command(&self, line: &str) -> Command {
        let mut command = command(self.directory.path(), line);
        command.env("ETCDCTL_ENDPOINTS", self.endpoints.join(",")).env("USER", "ada");
        command.env("ETCDCTL_COMMAND_TIMEOUT", "30s").env("Q", env!("CARGO_BIN_EXE_quorate"));
        command
    }

    pub fn run(&self, line: &str) -> Done {
        let output = self.command(line).output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Done { code: output.status.code(), out: text(&output.stdout), err: text(&output.stderr) }
    }

    /// Starts a command whose output and errors go to the file `log`.
    pub fn start(&self, log: &str, line: &str) -> Background {
        let log = File::options().create(true).append(true).open(self.path(log)).unwrap();
        Background(self.command(line).stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap())
    }
}

/// A command in the background, which is killed on drop.
pub struct Background(pub Child);

impl Background {
    pub fn signal(&self, signal: Signal) {
        rustix::process::kill_process(Pid::from_child(&self.0), signal).unwrap();
    }

    pub fn is_running(&mut self) -> bool {
        self.0.try_wait().unwrap().is_none()
    }

    /// Waits for the end of the command.
    #[track_caller]
    pub fn code(&mut self) -> Option<i32> {
        until("the command has ended", || self.0.try_wait().unwrap()).code()
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
