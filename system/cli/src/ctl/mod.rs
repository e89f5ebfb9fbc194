//! The client commands, with etcdctl's names, flags, output and exit codes.
//!
//! Each command has a file with its arguments, its requests and its output. The commands share the global flags
//! ([`global`]), the five output formats ([`output`], [`json`], [`quote`], [`units`]) and the error handling
//! ([`failure`]). Standard output is meant to equal etcdctl's byte for byte. Standard error is written for people and
//! says what to do next.
//!
//! Intended differences from etcdctl 3.7: a flag wins over its environment variable (etcdctl refuses both at once);
//! short commands respect `--command-timeout` even where etcdctl waits forever; transaction conditions that make
//! etcdctl panic are errors; and without `--endpoints`, the commands use the cluster described in `quorate-data`.

mod accept;
mod access;
mod alarm;
mod answers;
mod auth;
mod barrier;
mod check;
mod compaction;
mod compare;
mod config;
mod cut;
mod defrag;
mod del;
mod downgrade;
mod elect;
mod endpoint;
mod endpoint_print;
mod eventual;
mod failure;
mod formats;
mod gateway;
mod get;
mod global;
mod guard;
mod history;
mod id;
mod info;
mod invariant;
mod json;
mod keeper;
mod keyspace;
mod keyspace_print;
mod keyspace_settings;
mod latch;
mod lease;
mod ledger;
mod level;
mod lock;
mod login;
mod make_mirror;
mod member;
mod move_leader;
mod output;
mod password;
mod program;
mod put;
mod quote;
mod ring;
mod role;
mod semaphore;
mod service;
mod session;
mod shards;
mod snapshot;
mod stream;
pub mod suspicion;
mod top;
mod txn;
mod units;
mod user;
mod values;
mod waiting;
mod watch;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::error::ErrorKind;
use clap::{ArgAction, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use failure::{ERROR, Failure};
use global::Global;
pub use ledger::files::read_export;
pub use login::Login;

#[derive(Debug, Parser)]
#[command(name = "quorate", disable_version_flag = true, infer_subcommands = true)]
struct Arguments {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    // The aliases keep the abbreviations that later commands have made ambiguous.
    #[command(alias = "g")]
    Get(Box<get::Arguments>),
    Put(put::Arguments),
    Del(del::Arguments),
    History(history::Arguments),
    /// Adds to counters of eventual and causal keyspaces, and reads them
    #[command(subcommand)]
    Counter(values::Counter),
    /// Adds, removes and reads sets in eventual and causal keyspaces
    #[command(subcommand)]
    Set(values::Set),
    /// Writes, removes and reads hashes in eventual and causal keyspaces
    #[command(subcommand)]
    Hash(values::Hash),
    /// Enables, disables and reads flags in eventual and causal keyspaces
    #[command(subcommand)]
    Flag(values::Flag),
    Txn(txn::Arguments),
    Watch(Box<watch::Arguments>),
    /// Grants, revokes, lists and renews leases
    #[command(subcommand, alias = "le")]
    Lease(lease::Command),
    Ledger(Box<ledger::Arguments>),
    Compaction(compaction::Arguments),
    /// Appends events, reads them and subscribes to them
    #[command(subcommand)]
    Stream(Box<stream::Command>),
    /// Lists, adds, drains, removes and replaces members
    #[command(subcommand)]
    Member(member::Command),
    /// Creates, lists, changes and deletes keyspaces
    #[command(subcommand)]
    Keyspace(keyspace::Command),
    /// Shows which members have a key, and where keyspaces would be if members joined or left
    #[command(subcommand)]
    Ring(ring::Command),
    MoveLeader(move_leader::Arguments),
    Top(top::Arguments),
    /// Health, status and hash of each member
    Endpoint(endpoint::Arguments),
    /// Saves, checks and restores backups
    #[command(subcommand)]
    Snapshot(snapshot::Command),
    /// Checks sums and other invariants in one consistent state of the cluster
    #[command(subcommand)]
    Invariant(invariant::Command),
    /// Lists and disarms alarms
    #[command(subcommand)]
    Alarm(alarm::Command),
    Defrag(defrag::Arguments),
    /// Validates, begins or cancels going back to an older version
    #[command(subcommand)]
    Downgrade(downgrade::Command),
    Lock(lock::Arguments),
    Elect(elect::Arguments),
    Id(id::Arguments),
    Latch(Box<latch::Arguments>),
    Barrier(Box<barrier::Arguments>),
    Semaphore(Box<semaphore::Arguments>),
    Config(Box<config::Arguments>),
    Service(Box<service::Arguments>),
    Route(Box<gateway::route::Arguments>),
    Gateway(Box<gateway::serve::Arguments>),
    Sidecar(Box<gateway::sidecar::Arguments>),
    /// Enable or disable authentication
    #[command(subcommand)]
    Auth(auth::Command),
    /// Adds, lists and changes users
    #[command(subcommand)]
    User(user::Command),
    /// Adds, lists and changes roles
    #[command(subcommand, alias = "ro")]
    Role(role::Command),
    /// Measures what a cluster bears: perf, datascale
    #[command(subcommand)]
    Check(check::Command),
    MakeMirror(Box<make_mirror::Arguments>),
    /// Shows the flags that every command takes
    Options,
    Completion(info::Completion),
    /// Prints the version
    Version,
}

pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let is_etcdctl = crate::is_etcdctl(&arguments);
    let command = command_line(is_etcdctl);
    let arguments = without_values_of_switches(command.clone(), arguments);
    let matches = command.clone().try_get_matches_from(&arguments);
    let parsed = matches.and_then(|it| Ok((Arguments::from_arg_matches(&it)?, only_reads(&it))));
    match parsed {
        Ok((arguments, only_reads)) => run(arguments, is_etcdctl, only_reads),
        // A command that only groups subcommands prints its help.
        Err(error) if error.kind() == ErrorKind::MissingSubcommand => {
            print!("{}", help_of(command, &arguments));
            ExitCode::SUCCESS
        }
        // For an invariant, the exit code 1 means that it does not hold.
        Err(error) if arguments.windows(2).any(|words| words == ["invariant", "check"]) => {
            report_usage(&error, failure::BAD_ARGUMENTS)
        }
        Err(error) => report_usage(&error, ERROR),
    }
}

/// True for a command whose last word says that it changes nothing.
fn only_reads(matches: &clap::ArgMatches) -> bool {
    const READS: [&str; 16] = [
        "explain",
        "get",
        "history",
        "list",
        "describe",
        "status",
        "save",
        "show",
        "read",
        "resolve",
        "follow",
        "prove",
        "checkpoint",
        "export",
        "policy",
        "trust",
    ];
    matches.subcommand().is_some_and(|(word, below)| match below.subcommand() {
        Some(_) => only_reads(below),
        None => READS.contains(&word),
    })
}

fn run(arguments: Arguments, is_etcdctl: bool, only_reads: bool) -> ExitCode {
    use Command::{Counter, Del, Flag, Get, Hash, History, Put, Set};
    let Arguments { command, global, .. } = arguments;
    if let Err(failure) = formats::check(&command, &global, is_etcdctl) {
        return failure.report();
    }
    let is_on_keys = matches!(
        command,
        Get(_) | Put(_) | Del(_) | Counter(_) | Set(_) | Hash(_) | History(_) | Flag(_)
    );
    let running = global.session.around(is_on_keys, dispatch(command, &global, is_etcdctl));
    block_on(async { running.await.map_err(|it| if only_reads { it.of_read() } else { it }) })
}

/// Runs a command to its end, and reports its failure.
fn block_on(command: impl Future<Output = Result<(), Failure>>) -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(error) => return Failure::new(ERROR, format!("cannot start: {error}")).report(),
    };
    let result = runtime.block_on(command);
    // A thread that still reads standard input must not keep the process alive.
    runtime.shutdown_background();
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.report(),
    }
}

async fn dispatch(command: Command, global: &Global, is_etcdctl: bool) -> Result<(), Failure> {
    match command {
        Command::Get(arguments) => get::run(*arguments, global).await,
        Command::Put(arguments) => put::run(arguments, global).await,
        Command::Del(arguments) => del::run(arguments, global).await,
        Command::History(arguments) => history::run(arguments, global).await,
        Command::Counter(command) => values::counter(command, global).await,
        Command::Set(command) => values::set(command, global).await,
        Command::Hash(command) => values::hash(command, global).await,
        Command::Flag(command) => values::flag(command, global).await,
        Command::Txn(arguments) => txn::run(arguments, global).await,
        Command::Watch(arguments) => watch::run(*arguments, global).await,
        Command::Lease(command) => lease::run(command, global).await,
        Command::Ledger(arguments) => ledger::run(*arguments, global).await,
        Command::Compaction(arguments) => compaction::run(arguments, global).await,
        Command::Stream(command) => stream::run(*command, global).await,
        Command::Member(command) => member::run(command, global).await,
        Command::Keyspace(command) => keyspace::run(command, global).await,
        Command::Ring(command) => ring::run(command, global).await,
        Command::MoveLeader(arguments) => move_leader::run(arguments, global).await,
        Command::Top(arguments) => top::run(arguments, global).await,
        Command::Endpoint(arguments) => endpoint::run(arguments, global).await,
        Command::Snapshot(command) => snapshot::run(command, global).await,
        Command::Invariant(command) => invariant::run(command, global).await,
        Command::Alarm(command) => alarm::run(command, global).await,
        Command::Defrag(arguments) => defrag::run(arguments, global).await,
        Command::Downgrade(command) => downgrade::run(command, global).await,
        Command::Lock(arguments) => lock::run(arguments, global, is_etcdctl).await,
        Command::Elect(arguments) => elect::run(arguments, global).await,
        Command::Id(arguments) => id::run(arguments, global).await,
        Command::Latch(arguments) => latch::run(*arguments, global).await,
        Command::Barrier(arguments) => barrier::run(*arguments, global).await,
        Command::Semaphore(arguments) => semaphore::run(*arguments, global).await,
        Command::Config(arguments) => config::run(*arguments, global).await,
        Command::Service(arguments) => service::run(*arguments, global).await,
        Command::Route(arguments) => gateway::route::run(*arguments, global).await,
        Command::Gateway(arguments) => gateway::serve::run(*arguments, global).await,
        Command::Sidecar(arguments) => gateway::sidecar::run(*arguments, global).await,
        Command::Auth(command) => auth::run(command, global).await,
        Command::User(command) => user::run(command, global).await,
        Command::Role(command) => role::run(command, global).await,
        Command::Check(command) => check::run(command, global).await,
        Command::MakeMirror(arguments) => make_mirror::run(*arguments, global).await,
        Command::Options => info::options(command_line(is_etcdctl)),
        Command::Completion(arguments) => info::completion(&arguments, command_line(is_etcdctl)),
        Command::Version => info::version(is_etcdctl),
    }
}

/// The clap command line. As with pflag, an option takes the next word even if it starts with a hyphen (`--rev -1`).
/// The help of each command hides the global flags, which the command `options` lists.
fn command_line(is_etcdctl: bool) -> clap::Command {
    let hide_shared = |argument: clap::Arg| {
        let is_shared = argument.is_global_set();
        argument.hide(is_shared)
    };
    // If a flag is given twice, the last value counts, as in etcdctl.
    let command = take_any_value(Arguments::command()).mut_args(hide_shared);
    let command = command.args_override_self(true);
    let name = if is_etcdctl { "etcdctl" } else { "quorate" };
    let command = command.after_help(format!(
        "Use \"{name} options\" for a list of the options of all commands, such as --endpoints and --write-out."
    ));
    if is_etcdctl {
        command.name("etcdctl").about("A simple command line client for etcd3, by Quorate.")
    } else {
        command.override_help(include_str!("help.txt"))
    }
}

fn take_any_value(command: clap::Command) -> clap::Command {
    let command = command.mut_args(|argument| {
        let takes_a_word = !argument.is_positional() && takes_next_word(&argument);
        if takes_a_word { argument.allow_hyphen_values(true) } else { argument }
    });
    let names: Vec<String> =
        command.get_subcommands().map(|command| command.get_name().to_owned()).collect();
    names.into_iter().fold(command, |command, name| command.mut_subcommand(name, take_any_value))
}

/// Rewrites `--hex=true` to `--hex` and drops `--hex=false`, because Go's boolean flags take a value and clap's do not.
/// A boolean flag of one command may take a value in another (`--prefix`), so the command in `words` decides.
fn without_values_of_switches(mut command: clap::Command, words: Vec<OsString>) -> Vec<OsString> {
    command.build();
    let flags = led_to(&command, &words).get_arguments();
    let flags = flags.filter(|argument| matches!(argument.get_action(), ArgAction::SetTrue));
    let switches: Vec<String> =
        flags.filter_map(|argument| argument.get_long().map(str::to_owned)).collect();
    let separator = words.iter().position(|word| word == "--").unwrap_or(words.len());
    let mut words = words;
    let rest = words.split_off(separator);
    let rewrite = |word: OsString| {
        let parts = word.to_str().and_then(|word| word.strip_prefix("--")?.split_once('='));
        match parts {
            Some((name, value)) if switches.iter().any(|switch| switch == name) => match value {
                "true" | "1" | "t" | "T" | "TRUE" | "True" => Some(format!("--{name}").into()),
                "false" | "0" | "f" | "F" | "FALSE" | "False" => None,
                _ => Some(word),
            },
            _ => Some(word),
        }
    };
    words.into_iter().filter_map(rewrite).chain(rest).collect()
}

/// The subcommand that `words` select. Values of flags are not taken for names of commands. `command` must have been
/// built.
fn led_to<'a>(command: &'a clap::Command, words: &[OsString]) -> &'a clap::Command {
    let mut current = command;
    let program = usize::from(!command.is_no_binary_name_set());
    let mut words = words.iter().skip(program).take_while(|word| *word != "--");
    while let Some(word) = words.next() {
        let Some(word) = word.to_str() else { continue };
        if word.starts_with('-') {
            let flag = current.get_arguments().find(|flag| is_flag(flag, word));
            if flag.is_some_and(takes_next_word) {
                words.next();
            }
            continue;
        }
        let below = current.get_subcommands();
        let short: Vec<_> = below.filter(|below| below.get_name().starts_with(word)).collect();
        current = match (current.find_subcommand(word), &short[..]) {
            (Some(exact), _) => exact,
            (None, [only]) => only,
            // This word is the command's first argument.
            (None, _) => break,
        };
    }
    current
}

fn is_flag(flag: &clap::Arg, word: &str) -> bool {
    let long = word.strip_prefix("--").is_some_and(|name| flag.get_long() == Some(name));
    let mut letters = word.chars().skip(1);
    long || flag.get_short().is_some()
        && letters.next() == flag.get_short()
        && letters.next().is_none()
}

fn takes_next_word(flag: &clap::Arg) -> bool {
    matches!(flag.get_action(), ArgAction::Set | ArgAction::Append) && !flag.is_require_equals_set()
}

/// The help of the command that `words` select.
fn help_of(mut command: clap::Command, words: &[OsString]) -> String {
    command.build();
    led_to(&command, words).clone().render_help().to_string()
}

/// Prints help to standard output as a success. Other errors have the given exit code instead of clap's 2.
fn report_usage(error: &clap::Error, code: u8) -> ExitCode {
    match error.kind() {
        ErrorKind::DisplayHelp
        | ErrorKind::DisplayVersion
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            print!("{}", error.render());
            ExitCode::SUCCESS
        }
        _ => {
            let text = error.render().to_string();
            eprint!("Error: {}", text.strip_prefix("error: ").unwrap_or(&text));
            ExitCode::from(code)
        }
    }
}

/// The first line of a clap error, without the usage.
fn first_line(error: &clap::Error) -> String {
    let text = error.render().to_string();
    let line = text.lines().next().unwrap_or_default();
    line.strip_prefix("error: ").unwrap_or(line).to_owned()
}

#[cfg(test)]
mod tests;
