//! Runs the steps on a PostgreSQL server that the test starts. The server listens only on a Unix socket, and each transaction is a `psql`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use rustix::process::{Pid, Signal};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;

use super::{ABORTED, Case, Database, OK, Step, found};
use crate::support::eventually;
use crate::support::process::Process;

/// Debian has a directory for each version here.
const VERSIONS: &str = "/usr/lib/postgresql";
const LIMIT: Duration = Duration::from_secs(60);
/// PostgreSQL refuses to run as root. The test then runs it as the user `nobody`.
const NOBODY: u32 = 65_534;

pub struct Postgres {
    programs: PathBuf,
    /// The connection outside of the transactions.
    control: Psql,
    transactions: BTreeMap<&'static str, Psql>,
    server: Process,
    directory: TempDir,
}

impl Postgres {
    pub async fn start() -> Postgres {
        let versions = std::fs::read_dir(VERSIONS).expect("PostgreSQL is installed").flatten();
        let programs =
            versions.map(|it| it.path().join("bin")).find(|it| it.join("initdb").exists());
        let programs = programs.expect("the server of PostgreSQL is installed");
        let directory = tempfile::tempdir().expect("a directory");
        let (root, mut user) = (directory.path(), Vec::new());
        if rustix::process::geteuid().is_root() {
            std::os::unix::fs::chown(root, Some(NOBODY), Some(NOBODY)).expect("a new owner");
            user = vec![
                format!("--reuid={NOBODY}"),
                format!("--regid={NOBODY}"),
                "--clear-groups".into(),
            ];
        }
        let start = |program: &str, flags: &[&str]| {
            let (program, data) = (programs.join(program), root.join("data"));
            let first = [program.display().to_string(), format!("-D{}", data.display())];
            let flags = flags.iter().map(|flag| (*flag).to_owned());
            let words: Vec<_> = user.iter().cloned().chain(first).chain(flags).collect();
            Process::spawn(Path::new("setpriv"), &words, &root.join("log"), root)
        };
        let log = || std::fs::read_to_string(root.join("log")).unwrap_or_default();
        let mut initdb = start("initdb", &["--no-sync", "--no-locale", "--auth=trust", "-Utest"]);
        eventually("initdb ends", LIMIT, async || initdb.has_exited()).await;
        assert!(initdb.ended().is_some_and(|status| status.success()), "{}", log());
        drop(initdb);
        let server = start("postgres", &["-F", "-h", "", &format!("-k{}", root.display())]);
        eventually("PostgreSQL listens", LIMIT, async || log().contains("ready to accept")).await;
        let control = Psql::connect(&programs, root, "control");
        Postgres { programs, control, transactions: BTreeMap::new(), server, directory }
    }
}

impl Drop for Postgres {
    /// Stops the server in order. After SIGKILL, its shared memory would stay.
    fn drop(&mut self) {
        if let Some(id) = Pid::from_raw(self.server.id() as i32) {
            let _ = rustix::process::kill_process(id, Signal::QUIT);
        }
        let begun = std::time::Instant::now();
        while !self.server.has_exited() && begun.elapsed() < LIMIT {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

impl Database for Postgres {
    const COLUMN: usize = 2;

    async fn prepare(&mut self, _: &Case) {
        self.transactions.clear();
        let create = "DROP TABLE IF EXISTS pairs; CREATE TABLE pairs (key text PRIMARY KEY, value int); \
                      INSERT INTO pairs VALUES ('a', 10), ('b', 20)";
        self.control.query(create).await;
    }

    async fn run(&mut self, transaction: &'static str, step: &Step) -> String {
        if !self.transactions.contains_key(transaction) {
            let mut psql = Psql::connect(&self.programs, self.directory.path(), transaction);
            psql.query("BEGIN ISOLATION LEVEL REPEATABLE READ").await;
            self.transactions.insert(transaction, psql);
        }
        let psql = self.transactions.get_mut(transaction).expect("it was added above");
        psql.send(&sql(step)).await;
        let is_blocked = format!(
            "SELECT pid FROM pg_stat_activity WHERE application_name = '{transaction}' AND pg_blocking_pids(pid) <> '{{}}'"
        );
        for _ in 0..LIMIT.as_millis() / 20 {
            match timeout(Duration::from_millis(20), psql.receive()).await {
                Ok(None) => return ABORTED.to_owned(),
                Ok(Some(rows)) if matches!(step, Step::Get(_) | Step::Find(_)) => {
                    return found(rows.into_iter());
                }
                Ok(Some(_)) => return OK.to_owned(),
                Err(_) if !self.control.query(&is_blocked).await.is_empty() => {
                    return "waits".into();
                }
                Err(_) => {}
            }
        }
        panic!("{transaction} gets no answer to {step:?}");
    }
}

fn sql(step: &Step) -> String {
    match step {
        Step::Get(keys) => {
            format!("SELECT value FROM pairs WHERE key IN ('{}') ORDER BY key", keys.join("', '"))
        }
        Step::Find(least) => {
            format!("SELECT key || '=' || value FROM pairs WHERE value >= {least} ORDER BY key")
        }
        Step::Put(key, value) => format!(
            "INSERT INTO pairs VALUES ('{key}', {value}) ON CONFLICT (key) DO UPDATE SET value = {value}"
        ),
        Step::Commit => "COMMIT".to_owned(),
        Step::Rollback => "ROLLBACK".to_owned(),
    }
}

/// One connection.
struct Psql {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
    /// The number of statements that have not ended.
    pending: usize,
    rows: Vec<String>,
}

impl Psql {
    fn connect(programs: &Path, sockets: &Path, name: &str) -> Psql {
        let mut command = Command::new(programs.join("psql"));
        // No variable of the environment may name another server.
        command.env_clear().env("PGAPPNAME", name).arg("-h").arg(sockets);
        command.args(["-XAqt", "-Utest", "postgres"]).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = command.spawn().expect("psql starts");
        let output = BufReader::new(process.stdout.take().expect("a pipe")).lines();
        Psql { process, output, pending: 0, rows: Vec::new() }
    }

    async fn send(&mut self, statement: &str) {
        let text = format!("{statement};\n\\echo end :SQLSTATE\n");
        let input = self.process.stdin.as_mut().expect("a pipe");
        input.write_all(text.as_bytes()).await.expect("psql reads");
        self.pending += 1;
    }

    /// The rows of all pending statements; `None` after a serialization failure. The future may be dropped.
    async fn receive(&mut self) -> Option<Vec<String>> {
        while self.pending > 0 {
            let line = self.output.next_line().await.expect("text").expect("psql runs");
            match line.strip_prefix("end ") {
                None => self.rows.push(line),
                Some("00000") => self.pending -= 1,
                Some("40001") => return None,
                Some(code) => panic!("PostgreSQL answers with the error {code}"),
            }
        }
        Some(std::mem::take(&mut self.rows))
    }

    async fn query(&mut self, statement: &str) -> Vec<String> {
        self.send(statement).await;
        timeout(LIMIT, self.receive()).await.expect(statement).expect(statement)
    }
}
