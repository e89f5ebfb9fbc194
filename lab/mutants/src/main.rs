//! `quorate-mutants`: searches for every mutant and prints a table of the results.

#[cfg(not(quorate_mutants))]
fn main() -> std::process::ExitCode {
    eprintln!("this build carries no mutants: see `cargo xtask mutants`");
    std::process::ExitCode::FAILURE
}

#[cfg(quorate_mutants)]
fn main() -> std::process::ExitCode {
    hunt::main()
}

#[cfg(quorate_mutants)]
mod hunt {
    use clap::Parser;
    use quorate_base::mutant::Mutant;
    use quorate_mutants::hunt::{Budget, hunt};
    use quorate_mutants::table::table;
    use quorate_protocols::{mutants, registry};
    use std::process::ExitCode;

    /// Searches for every mutant and prints a table of the results.
    #[derive(Parser)]
    struct Arguments {
        /// Numbers of the mutants; all if none is given.
        ids: Vec<u32>,
        /// Seeds of random schedules for each mutant.
        #[arg(long, default_value_t = 2_000)]
        schedules: u64,
        /// Seeds of simulations for each mutant.
        #[arg(long, default_value_t = 2_000)]
        worlds: u64,
        /// Search in this world of whole members, instead of the one that the mutant names.
        #[arg(long)]
        world: Option<String>,
    }

    pub(super) fn main() -> ExitCode {
        let Arguments { ids, schedules, worlds, world } = Arguments::parse();
        let world = world.map(|name| &*name.leak());
        // Mutants make the product panic in many runs; those messages are not needed.
        std::panic::set_hook(Box::new(|_| {}));
        let budget = Budget { schedules, worlds };
        let mut found = Vec::new();
        let all: Vec<_> = mutants::all().into_iter().chain(quorate_members::mutants()).collect();
        if let Some(id) = ids.iter().find(|id| all.iter().all(|mutant| mutant.id != **id)) {
            eprintln!(
                "no mutant has number {id}: docs/internals/mutants.md says how they are numbered"
            );
            return ExitCode::FAILURE;
        }
        // Any other mutant has no stories and simulations. It breaks a law, which the tests of its crate check.
        let has_runs =
            |id| matches!(id, ..400 | 900..920 | 1100..1200) || registry::of_mutant(id).is_some();
        let all = all.into_iter().filter(|mutant| has_runs(mutant.id));
        let wanted = all.filter(|mutant| ids.is_empty() || ids.contains(&mutant.id));
        for mutant in wanted {
            match hunt(&Mutant { trap: world.unwrap_or(mutant.trap), ..*mutant }, budget) {
                Ok(finding) => {
                    eprintln!("{:3} {}: {finding:?}", mutant.id, mutant.name);
                    found.push((mutant, finding));
                }
                Err(error) => {
                    eprintln!("the stories cannot be read: {error}");
                    return ExitCode::FAILURE;
                }
            }
        }
        println!("{}", table(&found, budget));
        let missed = found.iter().any(|(_, finding)| finding.is_none());
        if missed { ExitCode::FAILURE } else { ExitCode::SUCCESS }
    }
}
