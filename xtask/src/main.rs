//! Development tasks of the project, as a program instead of shell scripts: `cargo xtask <task>`.
//!
//! Each task is a module with one entry function. The dependencies of the tasks (a parser of `.proto` files, a load
//! generator) belong to this crate alone, so building the product never compiles them.

#[cfg(feature = "bench")]
mod bench;
mod codegen;
#[cfg(feature = "bench")]
mod differ;
mod fuzz;
mod mutants;
mod promises;
mod reference;
mod soak;
mod tidy;

use std::process::ExitCode;

use clap::{CommandFactory as _, Parser, Subcommand};

/// Development tasks of the Quorate repository.
#[derive(Parser)]
#[command(name = "xtask", version)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Generate the Rust code of the etcd API from system/wire/proto into system/wire/src/gen.
    Codegen(codegen::Arguments),
    /// Reintroduce known bugs one at a time, and require that the tests find each.
    Mutants(mutants::Arguments),
    /// Run fuzz tests of the code that parses bytes.
    Fuzz(fuzz::Arguments),
    /// Run everything that takes too long for every change: fault tests, simulations, mutants, differ, fuzz.
    Soak(soak::Arguments),
    /// Find dead references, long files, functions and lines, and unused dependencies.
    Tidy {
        /// Wrap the long lines of Markdown and of comments.
        #[arg(long)]
        wrap: bool,
    },
    /// Generate the manual's pages of commands, flags, calls and metrics.
    Reference(reference::Arguments),
    /// Find what a release offered and this build does not: Rust items, commands, flags, calls, routes and metrics.
    Promises(promises::Arguments),
    /// Measure Quorate against another system.
    #[cfg(feature = "bench")]
    Bench(bench::Arguments),
    /// Send the same random requests to a real etcd and to Quorate, and compare the responses.
    #[cfg(feature = "bench")]
    Differ(differ::Arguments),
}

fn main() -> ExitCode {
    let result = match Arguments::parse().command {
        Command::Codegen(arguments) => codegen::run(&arguments),
        Command::Mutants(arguments) => mutants::run(&arguments),
        Command::Fuzz(arguments) => fuzz::run(&arguments),
        Command::Soak(arguments) => soak::run(&arguments),
        Command::Tidy { wrap } => tidy::run(&names(), wrap),
        Command::Reference(arguments) => reference::run(&arguments),
        Command::Promises(arguments) => promises::run(&arguments),
        #[cfg(feature = "bench")]
        Command::Bench(arguments) => bench::run(&arguments),
        #[cfg(feature = "bench")]
        Command::Differ(arguments) => differ::run(&arguments),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("xtask: {error}");
            ExitCode::FAILURE
        }
    }
}

/// The names of all tasks, also of those that this build leaves out.
fn names() -> Vec<String> {
    let command = Arguments::command();
    let built = command.get_subcommands().map(clap::Command::get_name);
    built.chain(["bench", "differ"]).map(str::to_owned).collect()
}
