//! A cluster of Quorate alone, for the benchmarks that need no other system beside it.

use super::binaries::target_directory;
use super::cluster::free_ports;
use super::cpu;
use super::failure::{Failure, Result, file_failure, io_failure, wrong};
use super::server::{Server, member_flags};
use clap::Args;
use quorate_client::{Client, Options};
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// The options that these benchmarks share.
#[derive(Args)]
pub struct Effort {
    /// The quorate to measure.
    #[arg(long, env = "QUORATE_BIN", default_value = "target/dist/quorate")]
    pub quorate_bin: PathBuf,
    /// Rounds per line; the report shows the medians.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=99))]
    pub rounds: u32,
    /// Seconds per round.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=600))]
    pub seconds: u64,
}

/// Running members.
pub struct Members {
    /// Those that the benchmark has started. They end with this value, and their data is deleted.
    pub servers: Vec<Server>,
    /// The addresses for clients.
    pub endpoints: Vec<String>,
    /// The program, and the arguments before those of a member.
    program: Vec<PathBuf>,
    flags: Vec<String>,
    /// The ports for clients, and then those for peers.
    ports: Vec<u16>,
    directory: tempfile::TempDir,
}

impl Members {
    /// The members of a cluster that runs already. Their processor time and their metrics count as 0.
    pub fn at(binary: &Path, endpoints: Vec<String>) -> Result<Members> {
        let program = vec![binary.canonicalize().map_err(file_failure("find", binary))?];
        let (servers, flags, ports) = Default::default();
        Ok(Members { servers, endpoints, program, flags, ports, directory: data_directory()? })
    }

    /// Starts up to four members with further flags, and waits until they serve. `cores` is a list for `taskset`.
    pub fn start(
        binary: &Path,
        count: usize,
        flags: &[String],
        cores: Option<&str>,
    ) -> Result<Members> {
        let ports = free_ports(2 * count)?;
        let endpoints = ports[..count].iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let mut members = Members::at(binary, endpoints)?;
        let pinned = cores.into_iter().flat_map(|cores| ["taskset", "-c", cores]);
        members.program.splice(..0, pinned.map(PathBuf::from));
        (members.ports, members.flags) = (ports, flags.to_vec());
        members.servers = (0..count).map(|node| members.serve(node)).collect::<Result<_>>()?;
        members.servers[0].until("reads", |_| Ok(members.run("keyspace list").is_ok()))?;
        Ok(members)
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.program[0]);
        command.args(&self.program[1..]);
        command
    }

    /// Starts one member.
    pub fn serve(&self, node: usize) -> Result<Server> {
        let (mut command, peers) = (self.command(), &self.ports[self.ports.len() / 2..]);
        command
            .args(member_flags(node, self.ports[node], peers, &self.data(node)))
            .args(&self.flags);
        let name = ["n0", "n1", "n2", "n3"][node];
        let server = Server::start(name, self.ports[node], &mut command, self.directory())?;
        server.until("clients", |_| Ok(true)).map(|()| server)
    }

    /// A directory on the members' disk.
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// The data directory of a member.
    pub fn data(&self, node: usize) -> PathBuf {
        self.directory().join(format!("n{node}"))
    }

    /// The address for clients of a member. The numbers wrap around.
    pub fn endpoint(&self, node: usize) -> String {
        self.endpoints[node % self.endpoints.len()].clone()
    }

    /// Runs a command of `quorate` in [`Members::directory`], and returns its output.
    pub fn run(&self, line: &str) -> Result<Vec<u8>> {
        let mut command = self.command();
        command.args(line.split(' ')).arg(format!("--endpoints={}", self.endpoint(0)));
        match command.current_dir(self.directory()).env("XDG_STATE_HOME", self.directory()).output()
        {
            Ok(output) if output.status.success() => Ok(output.stdout),
            Ok(output) => {
                let why = String::from_utf8_lossy(&output.stderr);
                Err(Failure::Wrong(format!("`{line}` has failed: {}", why.trim())))
            }
            Err(error) => Err(file_failure("run", &self.program[0])(error)),
        }
    }

    /// A client that knows only these members.
    pub fn client(&self, nodes: impl IntoIterator<Item = usize>) -> Result<Client> {
        let endpoints = nodes.into_iter().map(|node| self.endpoint(node)).collect();
        let request_timeout = Some(Duration::from_secs(60));
        Client::new(Options { endpoints, request_timeout, ..Options::default() }).map_err(wrong)
    }

    /// The processor time of all members so far.
    pub fn processor_time(&self) -> Result<Duration> {
        self.servers.iter().map(|server| cpu::time_of(server.child.id())).sum()
    }

    /// The sum of a metric without labels over all members.
    pub fn metric(&self, name: &str) -> Result<f64> {
        let of = |server: &Server| {
            let (mut page, failed) = (String::new(), io_failure("read the metrics"));
            let mut read = |mut stream: std::net::TcpStream| {
                stream.write_all(b"GET /metrics HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")?;
                stream.read_to_string(&mut page)
            };
            server.connect().and_then(&mut read).map_err(failed)?;
            let value =
                page.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<f64>().ok());
            value.ok_or_else(|| wrong(format!("{} has no metric {name}", server.name)))
        };
        self.servers.iter().map(of).sum()
    }
}

/// A temporary directory for the data of servers. It is in the target directory, because `/tmp` may have no disk.
pub fn data_directory() -> Result<tempfile::TempDir> {
    let parent = target_directory();
    std::fs::create_dir_all(&parent).map_err(file_failure("create", &parent))?;
    let directory = tempfile::Builder::new().prefix("bench").tempdir_in(&parent);
    directory.map_err(file_failure("create a directory in", &parent))
}

/// Runs a benchmark on one thread.
pub fn block_on(work: impl Future<Output = Result<()>>) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(io_failure("start a runtime"))?.block_on(work)
}

/// The value below which this share of the values lies. Sorts the values.
pub fn quantile(values: &mut [f64], share: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get((values.len() as f64 * share) as usize).copied().unwrap_or(f64::NAN)
}

/// The median. Sorts the values.
pub fn median(values: &mut [f64]) -> f64 {
    quantile(values, 0.5)
}
