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

/// The arguments of `quorate` for member `node` of a cluster with these ports for peers.
pub fn member_flags(node: usize, port: u16, peers: &[u16], data: &Path) -> Vec<String> {
    let url = |port: u16| format!("http://127.0.0.1:{port}");
    let all = peers.iter().enumerate().map(|(node, port)| format!("n{node}={}", url(*port)));
    vec![
        "serve".to_owned(),
        format!("--name=n{node}"),
        format!("--data-dir={}", data.display()),
        format!("--listen-client-urls={}", url(port)),
        format!("--advertise-client-urls={}", url(port)),
        format!("--listen-peer-urls={}", url(peers[node])),
        format!("--initial-advertise-peer-urls={}", url(peers[node])),
        format!("--initial-cluster={}", Vec::from_iter(all).join(",")),
    ]
}
