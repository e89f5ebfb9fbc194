//! A single process that a benchmark measures or needs.

use super::failure::{Failure, Result, file_failure, io_failure};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// A server, which ends with this value.
pub struct Server {
    pub name: &'static str,
    pub port: u16,
    pub child: Child,
}

impl Drop for Server {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Server {
    /// Starts a server whose log goes into a directory.
    pub fn start(
        name: &'static str,
        port: u16,
        command: &mut Command,
        directory: &Path,
    ) -> Result<Server> {
        let log = directory.join(format!("{name}.log"));
        let log = std::fs::File::create(&log).map_err(file_failure("create", &log))?;
        let errors = log.try_clone().map_err(io_failure("share a log"))?;
        let child = command.stdin(Stdio::null()).stdout(log).stderr(errors).spawn();
        Ok(Server { name, port, child: child.map_err(io_failure(format!("start {name}")))? })
    }

    pub fn connect(&self) -> std::io::Result<TcpStream> {
        TcpStream::connect(("127.0.0.1", self.port))
    }

    /// Opens connections until one passes a check.
    pub fn until(
        &self,
        what: &str,
        check: impl Fn(TcpStream) -> std::io::Result<bool>,
    ) -> Result<()> {
        let begun = Instant::now();
        while !self.connect().and_then(&check).unwrap_or(false) {
            if begun.elapsed() > Duration::from_secs(30) {
                return Err(Failure::Wrong(format!("{} does not serve {what}", self.name)));
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }
}
