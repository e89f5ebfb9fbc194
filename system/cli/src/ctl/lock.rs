//! `lock`: holds a named lock while a command runs or until a signal; it also manages the guards of key prefixes.
//!
//! The command finds the lock's key and revision in `ETCD_LOCK_KEY` and `ETCD_LOCK_REV`, as with etcdctl, and the
//! fencing token in `QUORATE_FENCE` and the keyspace in `QUORATE_KEYSPACE`. `quorate` commands that it starts send this
//! token with every write. Once another client has the lock, the command can therefore no longer write under a guarded
//! prefix.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::time::Duration;

use clap::Args;
use quorate_client::etcd::etcdserverpb::RangeRequest;
use quorate_client::{Client, Fence, Place, Session};
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::Command;
use tokio::signal::unix::{SignalKind, signal};

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::output::Format;
use super::{answers, guard};

/// The lifetime of etcd's sessions in seconds, used if `--ttl` is not positive.
const SESSION_TTL: i64 = 60;

/// Acquires a named lock
#[derive(Debug, Args)]
#[command(
    after_help = "Without a command it prints the key and its value and holds the lock until it is interrupted.

A lock can guard keys: then the cluster refuses every write under the prefix, whoever sends it, that does not carry
the token of the lock's holder. (To hold a lock called guard, unguard or guards: quorate lock -- guard)

Examples:
  quorate lock orders-lock
  quorate lock orders-lock quorate put orders/1 paid
  quorate lock orders-lock --ttl 30 -- sh -c 'echo $ETCD_LOCK_KEY; sleep 20'
  quorate lock guard orders/ --by orders-lock
  quorate lock guards
  quorate lock unguard orders/"
)]
pub struct Arguments {
    /// Name of the lock, and a command to run while it is held
    #[arg(value_name = "LOCK [COMMAND...]")]
    words: Vec<OsString>,
    /// What follows `--`, taken as it is
    #[arg(last = true, value_name = "COMMAND")]
    rest: Vec<OsString>,
    /// The seconds for which the lock outlives a holder that has died
    #[arg(long, default_value_t = 10)]
    ttl: i64,
    /// The lock that guards the prefix, with `lock guard`
    #[arg(long)]
    by: Option<OsString>,
}

impl Arguments {
    /// The first word, if it names a command for guards.
    fn guard_command(&self, is_etcdctl: bool) -> Option<&'static str> {
        let first = self.words.first().filter(|_| !is_etcdctl)?;
        ["guard", "unguard", "guards"].into_iter().find(|name| first == name)
    }

    /// The output formats that the command does not have; `None` if only the program that it runs prints.
    pub fn missing_formats(&self, is_etcdctl: bool) -> Option<&'static [Format]> {
        match self.guard_command(is_etcdctl) {
            Some("guards") => Some(&[]),
            None if self.words.len() + self.rest.len() > 1 => None,
            Some(_) | None => Some(&[Format::Table]),
        }
    }
}

pub async fn run(arguments: Arguments, global: &Global, is_etcdctl: bool) -> Result<(), Failure> {
    let guard_command = arguments.guard_command(is_etcdctl);
    let Arguments { words, rest, ttl, by } = arguments;
    if let Some(name) = guard_command {
        let words = words.into_iter().skip(1).chain(rest).collect();
        return guard::run(name, words, by, global).await;
    }
    if by.is_some() {
        return Err(Failure::arguments("--by belongs to `quorate lock guard PREFIX --by LOCK`"));
    }
    let mut words = words.into_iter().chain(rest);
    let Some(name) = words.next() else {
        let usage = "lock takes a lock name argument and an optional command to execute";
        return Err(Failure::arguments(usage));
    };
    let client = super::shards::client_for_name(global, name.as_bytes()).await?;
    let ttl = if ttl > 0 { ttl } else { SESSION_TTL };
    let session = client.session(Duration::from_secs(ttl.unsigned_abs())).await?;
    let place = stand(&client, name.as_bytes(), &session, "").await?;
    let command: Vec<OsString> = words.collect();
    let held = if command.is_empty() {
        hold(&client, &place, &session, "session expired", global).await
    } else {
        let fence = Fence { lock: name.as_bytes().to_vec().into(), token: place.token() };
        let variables = [
            ("ETCD_LOCK_KEY", OsString::from_vec(place.key().to_vec())),
            ("ETCD_LOCK_REV", place.revision().to_string().into()),
        ];
        run_command(&command, &fence, &variables, ("lock", session.ended()), false, global).await
    };
    // Closing the session deletes the lock's key, so that the next client in the wait queue gets the lock at once.
    let closed = session.close().await;
    held?;
    Ok(closed?)
}

/// Joins the wait queue of a lock or an election, and waits for the first position. A signal ends the wait and leaves
/// the queue.
pub async fn stand(
    client: &Client,
    name: &[u8],
    session: &Session,
    value: impl Into<bytes::Bytes>,
) -> Result<Place, Failure> {
    let mut place = client.stand_in_line(name, session.lease(), value).await?;
    let waited = tokio::select! {
        waited = place.wait() => waited.map_err(Failure::from),
        () = interrupted() => Err(Failure::new(ERROR, "context canceled")),
    };
    match waited {
        Ok(()) => Ok(place),
        Err(failure) => {
            let _ = place.leave().await;
            Err(failure)
        }
    }
}

/// Prints the key and its value, and holds the lock or leadership until a signal.
pub async fn hold(
    client: &Client,
    place: &Place,
    session: &Session,
    lost: &str,
    global: &Global,
) -> Result<(), Failure> {
    let request = RangeRequest { key: place.key().clone(), ..RangeRequest::default() };
    let answer = client.range(request).await?;
    if answer.kvs.is_empty() {
        return Err(Failure::new(ERROR, "lock lost on init"));
    }
    let interrupted = interrupted();
    let mut output = global.output()?;
    answers::range(&mut output, &answer)?;
    output.flush()?;
    tokio::select! {
        () = interrupted => Ok(()),
        () = session.ended() => Err(Failure::new(ERROR, lost)),
    }
}

/// Resolves at the first SIGINT or SIGTERM after this call, even if it arrives before the future is polled: a signal
/// may follow the output that reports the lock before the wait begins.
pub fn interrupted() -> impl Future<Output = ()> {
    let signals = (signal(SignalKind::interrupt()), signal(SignalKind::terminate()));
    async {
        let (Ok(mut interrupt), Ok(mut terminate)) = signals else {
            return std::future::pending().await;
        };
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    }
}

/// Runs a command with a fencing token in its environment. `held` names what the token stands for, and `lost` resolves
/// when that is lost. With `is_tied`, the command gets SIGTERM when this process gets it or is killed.
pub async fn run_command(
    command: &[OsString],
    fence: &Fence,
    variables: &[(&str, OsString)],
    (held, lost): (&str, impl Future<Output = ()>),
    is_tied: bool,
    global: &Global,
) -> Result<(), Failure> {
    // The command keeps the tokens of outer locks.
    let fences = match std::env::var("QUORATE_FENCE") {
        Ok(outer) if !outer.is_empty() => format!("{outer},{fence}"),
        Ok(_) | Err(_) => fence.to_string(),
    };
    let mut program = Command::new(&command[0]);
    quorate_local::signals::keep_ignored(&mut program, None);
    if is_tied {
        end_with_this_process(&mut program);
    }
    let child = program
        .args(&command[1..])
        .stdin(std::process::Stdio::null())
        .envs(variables.iter().cloned())
        .env("QUORATE_FENCE", fences)
        .envs(global.keyspace()?.map(|keyspace| ("QUORATE_KEYSPACE", keyspace)))
        .spawn();
    let mut child = child.map_err(|error| not_started(&command[0], &error))?;
    // A signal to the process group, such as Ctrl-C, reaches the command too. The lock is held until the command has
    // ended.
    let _signals = tokio::spawn(interrupted());
    let tied = child.id().filter(|_| is_tied).and_then(|id| Pid::from_raw(id.try_into().ok()?));
    let warn = async {
        lost.await;
        eprintln!("Warning: the {held} was lost: its lease ended while the command runs.");
    };
    let ended = tokio::select! {
        ended = child.wait() => ended,
        _ = async { tokio::join!(warn, pass_on_termination(tied)) } => unreachable!("it never returns"),
    };
    let status = ended.map_err(|error| Failure::new(ERROR, error))?;
    if status.success() { Ok(()) } else { Err(failed(status)) }
}

/// Makes the kernel send SIGTERM to the program if this process is killed.
#[cfg(target_os = "linux")]
pub fn end_with_this_process(command: &mut Command) {
    let request = || Ok(rustix::process::set_parent_process_death_signal(Some(Signal::TERM))?);
    // SAFETY: the closure makes one system call, and neither allocates nor locks.
    unsafe { command.pre_exec(request) };
}

#[cfg(not(target_os = "linux"))]
pub fn end_with_this_process(_command: &mut Command) {}

/// Sends each SIGTERM of this process to a child. Never returns.
async fn pass_on_termination(child: Option<Pid>) {
    if let (Some(child), Ok(mut signals)) = (child, signal(SignalKind::terminate())) {
        while signals.recv().await.is_some() {
            // The child may have just ended.
            let _ = kill_process(child, Signal::TERM);
        }
    }
    std::future::pending().await
}

/// The failure of a program that cannot be started.
pub fn not_started(program: &OsStr, error: &std::io::Error) -> Failure {
    let reason = match error.kind() {
        std::io::ErrorKind::NotFound => "executable file not found in $PATH".to_owned(),
        _ => error.to_string(),
    };
    Failure::new(ERROR, format!("exec: {:?}: {reason}", program.to_string_lossy()))
}

/// The exit code of the command, which etcdctl also returns.
pub fn failed(status: ExitStatus) -> Failure {
    match status.code() {
        Some(code) => {
            let low = u8::try_from(code).unwrap_or(ERROR);
            Failure::new(low, format!("exit status {code}"))
        }
        None => {
            let number = status.signal().unwrap_or_default();
            // Shells report a signal in the same way.
            Failure::new(u8::try_from(128 + number).unwrap_or(ERROR), format!("signal: {number}"))
        }
    }
}
