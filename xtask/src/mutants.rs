//! `cargo xtask mutants`: builds with mutants (deliberate bugs) and tests that each is found.
//!
//! It compiles the crates of this workspace with `--cfg quorate_mutants`, runs the tests that need mutants, and prints
//! how each was found. Cargo gives separate names to crates that are compiled through a wrapper, so they share a target
//! directory with normal builds and are never mixed up with them. `quorate` itself refuses to be compiled with mutants.

use std::error::Error;
use std::process::Command;

/// The options of `xtask mutants`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Run only the tests: stories that must fail, and what the model checker must find. They take some minutes; the
    /// search over seeds takes half an hour.
    #[arg(long)]
    tests_only: bool,
}

/// Runs the tests, then the search.
pub fn run(arguments: &Arguments) -> Result<(), Box<dyn Error>> {
    let crates = [
        "quorate-base",
        "quorate-clock",
        "quorate-config",
        "quorate-crdt",
        "quorate-eventual",
        "quorate-ids",
        "quorate-ledger",
        "quorate-detector",
        "quorate-discovery",
        "quorate-snapshot",
        "quorate-swim",
        "quorate-cache",
        "quorate-streams",
        "quorate-resilience",
        "quorate-ring",
        "quorate-routes",
        "quorate-balance",
        "quorate-model",
        "quorate-mutants",
    ];
    let tests = crates.map(|name| ["-p", name]).concat();
    cargo("test", &tests)?;
    if arguments.tests_only {
        return Ok(());
    }
    cargo("run", &["-p", "quorate-mutants"])
}

fn cargo(verb: &str, arguments: &[&str]) -> Result<(), Box<dyn Error>> {
    let wrapper = concat!(env!("CARGO_MANIFEST_DIR"), "/../lab/mutants/rustc-with-mutants.sh");
    let status = Command::new(env!("CARGO"))
        .arg(verb)
        .args(arguments)
        .env("RUSTC_WORKSPACE_WRAPPER", wrapper)
        .status();
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("cargo {verb} ended with {status}").into()),
        Err(error) => Err(format!("cargo cannot be started: {error}").into()),
    }
}
