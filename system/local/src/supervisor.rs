//! The supervisor of a local cluster: it starts and stops the members, carries out the requests of `quorate node`, and
//! reports members that end by themselves.

use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::control::{Action, Answer, EVERYBODY, Request};
use crate::directory::{CONTROL, ClusterFile, Directory, MemberEntry};
use crate::process::{Ended, Process, State, last_lines};
use crate::ready::{self, Level};
use crate::relay::Relays;

/// The time limit for a restarted member to answer.
const RESTART_LIMIT: Duration = Duration::from_secs(30);

/// A running local cluster.
pub struct Supervisor {
    directory: Directory,
    cluster: ClusterFile,
    processes: Vec<Process>,
    relays: Relays,
    flags: Vec<String>,
}

impl Supervisor {
    /// Prepares the members and the relays between them, without starting a member.
    pub async fn new(
        directory: Directory,
        mut cluster: ClusterFile,
        program: PathBuf,
        flags: &[String],
    ) -> std::io::Result<(Supervisor, mpsc::UnboundedReceiver<Ended>)> {
        let base = cluster.base_port;
        let peers = (0..cluster.members.len()).map(|i| peer_address(base, i)).collect::<Vec<_>>();
        let relays = Relays::start(&peers).await?;
        let (sender, ends) = mpsc::unbounded_channel();
        let mut processes = Vec::new();
        for (i, member) in cluster.members.iter().enumerate() {
            std::fs::create_dir_all(member.data_dir.parent().expect("a member has a directory"))?;
            let arguments = arguments(&cluster.members, i, &relays, None, flags);
            let log_file = member.log_file.clone();
            let process = Process::new(i, program.clone(), arguments, log_file, sender.clone());
            let told = disk_file(member);
            set_disk(&told, WELL)?;
            // Not flags, because an older program that runs a member would reject unknown flags.
            let process = process.with_variable("QUORATE_CHAOS_DISK", told);
            let process = process.with_variable("QUORATE_LOCAL_CLUSTER", directory.path.clone());
            let own_pid = std::process::id().to_string();
            processes.push(process.with_variable("QUORATE_PARENT_PID", own_pid));
        }
        cluster.supervisor_pid = Some(std::process::id());
        let flags = flags.to_vec();
        let supervisor = Supervisor { directory, cluster, processes, relays, flags };
        supervisor.describe()?;
        Ok((supervisor, ends))
    }

    pub fn cluster(&self) -> &ClusterFile {
        &self.cluster
    }

    /// Starts all members except the spare ones.
    pub fn start(&mut self) -> std::io::Result<()> {
        let all = self.processes.iter_mut().zip(&self.cluster.members);
        let mut first = all.filter(|(_, member)| !member.spare);
        first.try_for_each(|(process, _)| process.start())?;
        self.note_pids()
    }

    /// Waits until every member is ready or has ended, and returns how many have ended. The error says why there is no
    /// quorum.
    pub async fn until_ready(&mut self, limit: Duration) -> Result<usize, String> {
        let mut looks = JoinSet::new();
        let all = self.processes.iter().zip(self.cluster.members.clone());
        for (process, member) in all.filter(|(_, member)| !member.spare) {
            let ended = process.ended();
            looks.spawn(async move {
                tokio::select! {
                    ready = ready::until(&member.client_url, Level::Ready, limit) => ready.map_err(|reason| {
                        let text = format!("{} is not ready after {} s: {reason}", member.name, limit.as_secs());
                        NotReady::Slow(with_log(&text, &member))
                    }),
                    () = ended => Err(NotReady::Ended(format!(
                        "{} ended while it was starting: {}",
                        member.name,
                        last_line(&member)
                    ))),
                }
            });
        }
        let total = self.cluster.members.iter().filter(|member| !member.spare).count();
        let mut missing = 0;
        while let Some(look) = looks.join_next().await {
            match look.map_err(|error| error.to_string())? {
                Ok(()) => {}
                Err(NotReady::Slow(text)) => return Err(text),
                Err(NotReady::Ended(text)) => {
                    missing += 1;
                    if missing > (total - 1) / 2 {
                        return Err(text);
                    }
                }
            }
        }
        let mut directories = self.cluster.members.iter().map(|member| &member.data_dir);
        let id = directories.find_map(|directory| quorate_host::offline::cluster_of(directory));
        self.cluster.cluster_id = id.map(|id| format!("{id:x}"));
        self.note_pids().map_err(|error| error.to_string())?;
        Ok(missing)
    }

    /// Describes the unexpected end of a member; `None` if its end was requested.
    pub fn report(&mut self, ended: &Ended) -> Option<String> {
        // A failed write, on a full disk for example, must not stop the cluster: the file only describes it.
        let _ = self.note_pids();
        if ended.was_asked {
            return None;
        }
        let member = &self.cluster.members[ended.index];
        let text = match (ended.status.code(), ended.status.signal()) {
            (Some(code), _) => {
                format!("{} ended by itself (exit code {code}): {}", member.name, last_line(member))
            }
            (None, Some(signal)) => {
                format!(
                    "{} was ended by signal {signal}, which did not come from here",
                    member.name
                )
            }
            (None, None) => format!("{} ended", member.name),
        };
        Some(format!(
            "{text}\n  its log: {}\n  start it again: {} node restart {}{}",
            member.log_file.display(),
            crate::hints::invocation(),
            member.name,
            crate::hints::data_dir_flag(&self.directory.path),
        ))
    }

    pub async fn execute(&mut self, request: &Request) -> Answer {
        match self.carry_out(request).await {
            Ok(text) => Answer { ok: true, text },
            Err(text) => Answer { ok: false, text },
        }
    }

    async fn carry_out(&mut self, request: &Request) -> Result<String, String> {
        if request.action == Action::Heal && request.node == EVERYBODY {
            let pairs = self.relays.cuts();
            return Ok(self.set_cut(&pairs, false));
        }
        let index = self.index_of(&request.node)?;
        let name = request.node.clone();
        match request.action {
            Action::Cut | Action::Heal => return self.cut_or_heal(index, request),
            Action::Disk => return self.break_disk(index, request),
            Action::Join => {
                let cluster = request.cluster.as_deref();
                return self.join(index, cluster.ok_or("join whom? it needs the members")?);
            }
            Action::Leave => {
                self.processes[index].expect_end();
                return Ok(format!("{name} is about to leave"));
            }
            Action::Ended if self.processes[index].state() == State::Down => {
                return Ok(format!("{name} has ended"));
            }
            Action::Ended => return Err(format!("{name} still runs")),
            Action::Stop | Action::Kill | Action::Restart | Action::Pause | Action::Resume => {}
        }
        if request.to.is_some() || request.from.is_some() {
            return Err("only cut and heal have a direction".to_owned());
        }
        let state = self.processes[index].state();
        let done = match (request.action, state) {
            (Action::Cut | Action::Heal | Action::Disk, _)
            | (Action::Join | Action::Leave | Action::Ended, _) => unreachable!("handled above"),
            (Action::Restart, _) => return self.restart(index).await,
            (_, State::Down) => {
                let restart = format!("{} node restart {name}", crate::hints::invocation());
                return Err(format!("{name} does not run: start it with `{restart}`"));
            }
            (Action::Stop, State::Running | State::Paused) => {
                match self.processes[index].stop().await {
                    Ok(true) => Ok(format!("{name} stopped")),
                    Ok(false) => Ok(format!("{name} did not drain in time and was killed")),
                    Err(error) => Err(error),
                }
            }
            (Action::Kill, State::Running | State::Paused) => {
                self.processes[index].kill().await.map(|()| format!("{name} killed"))
            }
            (Action::Pause, State::Paused) => return Err(format!("{name} is paused already")),
            (Action::Resume, State::Running) => return Err(format!("{name} is not paused")),
            (Action::Pause, State::Running) => {
                self.processes[index].set_paused(true).map(|()| format!("{name} paused"))
            }
            (Action::Resume, State::Paused) => {
                self.processes[index].set_paused(false).map(|()| format!("{name} resumed"))
            }
        };
        done.and_then(|text| self.note_pids().map(|()| text))
            .map_err(|error| format!("{name}: {error}"))
    }

    /// Starts a member that was added to the running cluster, after deleting all data at its place.
    fn join(&mut self, index: usize, cluster: &str) -> Result<String, String> {
        let member = self.cluster.members[index].clone();
        let fail = |error: std::io::Error| format!("{}: {error}", member.name);
        if self.processes[index].state() != State::Down {
            return Err(format!("{} runs: only one that does not can join", member.name));
        }
        match std::fs::remove_dir_all(&member.data_dir) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(fail(error)),
            Ok(()) | Err(_) => {}
        }
        let members = &self.cluster.members;
        let arguments = arguments(members, index, &self.relays, Some(cluster), &self.flags);
        self.processes[index].set_arguments(arguments);
        self.processes[index].start().map_err(fail)?;
        self.note_pids().map_err(fail)?;
        Ok(format!("{} joins", member.name))
    }

    async fn restart(&mut self, index: usize) -> Result<String, String> {
        let member = self.cluster.members[index].clone();
        let fail = |error: std::io::Error| format!("{}: {error}", member.name);
        if self.processes[index].state() != State::Down {
            self.processes[index].stop().await.map_err(fail)?;
        }
        self.processes[index].start().map_err(fail)?;
        self.note_pids().map_err(fail)?;
        let answering = tokio::select! {
            answering = ready::until(&member.client_url, Level::Alive, RESTART_LIMIT) => answering,
            () = self.processes[index].ended() => Err("it ended".to_owned()),
        };
        match answering {
            Ok(()) => Ok(format!("{} runs again", member.name)),
            Err(reason) => Err(format!(
                "{} was started but {reason}; the end of {}: {}",
                member.name,
                member.log_file.display(),
                last_line(&member)
            )),
        }
    }

    /// Slows down, hangs or repairs the disk of a member. The member reads the state from a file before every sync.
    fn break_disk(&self, index: usize, request: &Request) -> Result<String, String> {
        let (name, told) = (&request.node, request.disk.as_deref().unwrap_or(WELL));
        let shown = match (told, told.parse::<u64>()) {
            (_, Ok(delay)) => format!("every sync of {name} takes {delay} ms longer"),
            ("hang", Err(_)) => format!("the disk of {name} hangs"),
            ("full", Err(_)) => format!("the disk of {name} is full"),
            (_, Err(_)) if told.starts_with("clock ") => format!("the clock of {name} is wrong"),
            (WELL, Err(_)) => format!("the disk of {name} is well"),
            (other, Err(_)) => return Err(format!("{other:?} is no state of a disk")),
        };
        let path = disk_file(&self.cluster.members[index]);
        set_disk(&path, told).map_err(|error| format!("{}: {error}", path.display()))?;
        Ok(shown)
    }

    fn cut_or_heal(&mut self, index: usize, request: &Request) -> Result<String, String> {
        let cut = request.action == Action::Cut;
        let everybody = || (0..self.processes.len()).filter(|other| *other != index);
        let mut pairs = Vec::new();
        for (other, outgoing) in [(&request.to, true), (&request.from, false)] {
            let others = match other {
                Some(name) => vec![self.index_of(name)?],
                None if request.to.is_none() && request.from.is_none() => everybody().collect(),
                None => vec![],
            };
            if others.contains(&index) {
                return Err(format!("{} has no link to itself", request.node));
            }
            pairs
                .extend(others.into_iter().map(|o| if outgoing { (index, o) } else { (o, index) }));
        }
        if pairs.is_empty() {
            return Err(format!("{} is alone: there is no link to cut", request.node));
        }
        Ok(self.set_cut(&pairs, cut))
    }

    /// Cuts or heals links, given as (from, to), and returns a text that lists all cut links.
    fn set_cut(&mut self, pairs: &[(usize, usize)], cut: bool) -> String {
        for (from, to) in pairs {
            self.relays.set_cut(*from, *to, cut);
        }
        let name = |i: usize| self.cluster.members[i].name.as_str();
        let cuts = self.relays.cuts();
        let cuts = cuts.iter().map(|(from, to)| format!("{}->{}", name(*from), name(*to)));
        self.cluster.cuts = cuts.collect();
        // The links have changed even if the description cannot be written.
        let _ = self.describe();
        match self.cluster.cuts.join(" ") {
            cuts if cuts.is_empty() => "all links are whole".to_owned(),
            cuts => format!("cut: {cuts}"),
        }
    }

    fn index_of(&self, name: &str) -> Result<usize, String> {
        let members = &self.cluster.members;
        members.iter().position(|member| member.name == name).ok_or_else(|| {
            let known = members.iter().map(|member| member.name.as_str()).collect::<Vec<_>>();
            format!("there is no member {name:?}; this cluster has {}", known.join(", "))
        })
    }

    /// Stops all members and removes the signs of a running cluster from the directory.
    pub async fn stop(mut self) -> Result<(), String> {
        let mut failures = Vec::new();
        // A member whose disk hangs cannot drain, so its disk is repaired first. If that fails, the member is killed.
        for member in &self.cluster.members {
            let _ = set_disk(&disk_file(member), WELL);
        }
        let stops = self
            .processes
            .drain(..)
            .map(|mut process| tokio::spawn(async move { process.stop().await }));
        for (stop, member) in stops.collect::<Vec<_>>().into_iter().zip(&self.cluster.members) {
            match stop.await {
                Ok(Ok(true)) => {}
                Ok(Ok(false)) => {
                    failures.push(format!("{} did not drain in time and was killed", member.name))
                }
                Ok(Err(error)) => failures.push(format!("{}: {error}", member.name)),
                Err(error) => failures.push(format!("{}: {error}", member.name)),
            }
        }
        self.cluster.supervisor_pid = None;
        self.cluster.cuts.clear();
        self.cluster.members.iter_mut().for_each(|member| member.pid = None);
        let removed = std::fs::remove_file(self.directory.path.join(CONTROL));
        if let Err(error) = self.describe().and(removed) {
            failures.push(format!("{}: {error}", self.directory.path.display()));
        }
        if failures.is_empty() { Ok(()) } else { Err(failures.join("; ")) }
    }

    fn note_pids(&mut self) -> std::io::Result<()> {
        for (member, process) in self.cluster.members.iter_mut().zip(&self.processes) {
            member.pid = process.pid();
            member.note_paused(process.state() == State::Paused)?;
        }
        self.describe()
    }

    fn describe(&self) -> std::io::Result<()> {
        self.cluster.write(&self.directory.path)
    }
}

/// The disk fault that `quorate node disk` set for a member: `hang`, or a delay of syncs in milliseconds.
pub fn disk_fault(member: &MemberEntry) -> Option<String> {
    let state = std::fs::read_to_string(disk_file(member)).ok()?;
    let state = state.trim();
    (!state.is_empty() && state != WELL).then(|| state.to_owned())
}

/// The state of a disk without a fault.
const WELL: &str = "ok";

/// The file, beside the log file, from which a member reads its disk fault.
fn disk_file(member: &MemberEntry) -> PathBuf {
    member.log_file.with_file_name("disk")
}

/// Replaces the file atomically, because the member may read it at any moment. Nothing is synced: every supervisor
/// writes the file anew before it starts a member.
fn set_disk(path: &Path, state: &str) -> std::io::Result<()> {
    let draft = path.with_extension("new");
    std::fs::write(&draft, state)?;
    std::fs::rename(draft, path)
}

/// The address where a member listens for its peers.
fn peer_address(base_port: u16, index: usize) -> SocketAddr {
    let index = u16::try_from(index).expect("a cluster is small");
    (Ipv4Addr::LOCALHOST, base_port + 10 * index + 1).into()
}

/// The command line of a member. `joins` is the value of `--initial-cluster` for a member that joins a running cluster.
fn arguments(
    members: &[MemberEntry],
    index: usize,
    relays: &Relays,
    joins: Option<&str>,
    flags: &[String],
) -> Vec<String> {
    let own = &members[index];
    let first = members.iter().filter(|member| !member.spare);
    let first = first.map(|member| format!("{}={}", member.name, member.peer_url));
    let cluster = joins.map_or_else(|| first.collect::<Vec<_>>().join(","), str::to_owned);
    let state = if joins.is_some() { "existing" } else { "new" };
    let mut arguments = vec!["serve".to_owned(), "--exit-with-parent".to_owned()];
    let pairs = [
        ("name", own.name.clone()),
        ("data-dir", own.data_dir.display().to_string()),
        ("listen-client-urls", own.client_url.clone()),
        ("advertise-client-urls", own.client_url.clone()),
        ("listen-peer-urls", own.peer_url.clone()),
        ("initial-advertise-peer-urls", own.peer_url.clone()),
        ("initial-cluster", cluster),
        ("initial-cluster-state", state.to_owned()),
        ("log-format", "console".to_owned()),
        ("log-outputs", "stderr".to_owned()),
    ];
    arguments.extend(pairs.map(|(flag, value)| format!("--{flag}={value}")));
    arguments.extend(own.redis.iter().map(|url| format!("--listen-redis-urls={url}")));
    arguments.extend(own.consul.iter().map(|url| format!("--listen-consul-urls={url}")));
    arguments.extend(own.dns.iter().map(|address| format!("--listen-dns={address}")));
    for (other, member) in members.iter().enumerate().filter(|(other, _)| *other != index) {
        arguments.push(format!("--peer-route={}={}", member.name, relays.route(index, other)));
    }
    arguments.extend_from_slice(flags);
    arguments
}

/// Why a member did not become ready.
enum NotReady {
    Slow(String),
    Ended(String),
}

/// The last line of a member's log, which gives the reason if the member ended by itself.
fn last_line(member: &MemberEntry) -> String {
    last_lines(&member.log_file, 1).pop().unwrap_or_default()
}

/// A text followed by the last lines of a member's log.
fn with_log(text: &str, member: &MemberEntry) -> String {
    let lines = last_lines(&member.log_file, 10);
    let lines = lines.iter().map(|line| format!("\n    {line}")).collect::<String>();
    format!("{text}; the end of its log, {}:{lines}", member.log_file.display())
}
