//! `quorate serve`: runs one member, with the flags of etcd.
//!
//! `quorate-flags` lists all flags and merges the command line, the environment and a configuration file. [`flags`]
//! checks the settings and builds the configuration, [`logging`] and [`process`] prepare the process, and then the
//! server takes over.

mod local;
mod logging;
mod memory;
mod print;
mod process;

use std::io::Write;
use std::process::ExitCode;

pub use process::raise_open_files;
pub use quorate_flags::FlagError;
use quorate_flags::{arguments, settings, table, value};
use quorate_server::flags;
use rustix::process::Pid;
use tracing::{error, warn};

use settings::{Settings, unrecognized};

/// The exit code of an error in the flags.
const BAD_FLAGS: u8 = 2;

/// Runs a member. The arguments are those after `serve`.
pub fn main(arguments: &[String]) -> ExitCode {
    match prepare(arguments) {
        Ok(Prepared::Print(text)) => {
            // The reader may close the pipe early (`| head`).
            let _ = std::io::stdout().write_all(text.as_bytes());
            ExitCode::SUCCESS
        }
        Ok(Prepared::Run(told)) => {
            let (settings, config, warnings) = *told;
            run(&settings, config, &warnings)
        }
        Err(FlagError(text)) => {
            eprintln!("quorate serve: {text}");
            ExitCode::from(BAD_FLAGS)
        }
    }
}

/// What the flags ask for: a text to print, or a member to run.
enum Prepared {
    Print(String),
    Run(Box<(Settings, quorate_server::Config, Vec<String>)>),
}

fn prepare(arguments: &[String]) -> Result<Prepared, FlagError> {
    let line = arguments::parse(arguments)?;
    if line.help {
        return Ok(Prepared::Print(print::help()));
    }
    if line.version {
        return Ok(Prepared::Print(format!("quorate {}\n", env!("CARGO_PKG_VERSION"))));
    }
    let environment = |name: &str| std::env::var(name).ok();
    let (settings, mut warnings) = Settings::gather(line, &environment)?;
    if settings.is("print-config") {
        return Ok(Prepared::Print(print::config(&settings)));
    }
    let config = flags::config(&settings)?;
    flags::extensions(&settings)?;
    warnings.extend(flags::warnings(&settings));
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let unknown = unrecognized(names).into_iter();
    warnings.extend(unknown.map(|name| format!("unrecognized environment variable {name}")));
    Ok(Prepared::Run(Box::new((settings, config, warnings))))
}

fn run(settings: &Settings, mut config: quorate_server::Config, warnings: &[String]) -> ExitCode {
    if let Err(FlagError(text)) = logging::start(settings) {
        eprintln!("quorate serve: {text}");
        return ExitCode::from(BAD_FLAGS);
    }
    if let Err(error) = memory::return_soon() {
        warn!("an idle member may keep memory that it has freed: {error}");
    }
    let failed = |text: &str| failed(text, settings);
    for text in warnings {
        warn!("{text}");
    }
    if let Err(error) = process::raise_open_files() {
        warn!("the limit of open files stays as it is: {error}");
    }
    let room = quorate_host::Descriptors::of_process().clients;
    if config.edge.max_connections > room {
        if settings.is_given("max-connections") {
            warn!(
                "at most {room} connections, not {}: more would leave no open files for tables (see ulimit -n)",
                config.edge.max_connections
            );
        }
        config.edge.max_connections = room;
    }
    if settings.is("exit-with-parent") {
        let told = i32::try_from(settings.count("parent-pid")).ok().and_then(Pid::from_raw);
        match process::exit_with_parent(told) {
            Ok(true) => {}
            Ok(false) => return failed("the process that started this one is gone"),
            Err(error) => return failed(&format!("--exit-with-parent: {error}")),
        }
    }
    let mut signals = match process::Signals::listen() {
        Ok(signals) => signals,
        Err(error) => return failed(&format!("cannot listen for signals: {error}")),
    };
    let mut extensions = flags::extensions(settings).expect("checked with the other settings");
    // This path names the running binary even after an upgrade has replaced its file.
    extensions.laboratory = extensions.dashboard.then(|| "/proc/self/exe".into());
    extensions.local_cluster = local::of(settings);
    match quorate_server::run_with(config, &extensions, signals.first()) {
        Ok(()) => signals.number().map_or(ExitCode::SUCCESS, process::end_by_signal),
        Err(error) => failed(&error.to_string()),
    }
}

/// Prints the error in one line on stderr, and logs it if the log goes elsewhere.
fn failed(text: &str, settings: &Settings) -> ExitCode {
    let text = text.replace('\n', " ");
    if !logging::reaches_stderr(settings) {
        error!("{text}");
    }
    eprintln!("quorate serve: {text}");
    ExitCode::FAILURE
}
