//! `cargo xtask soak`: runs everything that takes too long for every change.
//!
//! `.ci/run` contains what every change must pass. Run this before a larger piece of work is finished: long fault tests
//! with real processes, thousands of simulated runs, mutants, random requests compared with a real etcd, and fuzzing.
//! If a step fails, the others still run.

use std::error::Error;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use clap::Args;

/// The options of `cargo xtask soak`.
#[derive(Args)]
pub struct Arguments {
    /// Run only these steps, separated by commas; `--list` names them.
    #[arg(value_delimiter = ',')]
    steps: Vec<String>,
    /// List the steps with their commands, and run nothing.
    #[arg(long)]
    list: bool,
}

/// A command with its environment variables.
struct Step {
    name: &'static str,
    what: &'static str,
    environment: &'static [(&'static str, &'static str)],
    command: &'static str,
}

/// All steps. They take several hours on two cores.
const STEPS: [Step; 17] = [
    Step {
        name: "schedules",
        what: "5,000 adversarial schedules of Raft",
        environment: &[("RAFT_SEEDS", "5000")],
        command: "cargo test --release -p quorate-cluster",
    },
    Step {
        name: "worlds",
        what: "2,000 simulated worlds of each kind",
        environment: &[("QUORATE_SIM_SEED", "0..2000"), ("MEMBER_SEEDS", "2000")],
        command: "cargo test --release -p quorate-sim --test all",
    },
    Step {
        name: "eventual",
        what: "2,000 simulated eventual keyspaces that move under all faults",
        environment: &[],
        command: "cargo run --release -- sim hunt --world eventual --seeds 0..2000",
    },
    Step {
        name: "causal",
        what: "more than ten million operations of sessions in simulated causal keyspaces",
        environment: &[("QUORATE_SIM_SEED", "0..4000")],
        command: "cargo test --release -p quorate-protocols --test all causal_keyspaces",
    },
    Step {
        name: "shards",
        what: "more than ten million transactions in simulated sharded keyspaces",
        environment: &[("QUORATE_SIM_SEED", "0..45000")],
        command: "cargo test --release -p quorate-protocols --test all shards -- --nocapture",
    },
    Step {
        name: "members",
        what: "300 seeds of each world of whole members",
        environment: &[],
        command: ".ci/whole-members 0..300",
    },
    Step {
        name: "values",
        what: "a million merges of CRDTs, and a billion unique ids",
        environment: &[],
        command: "cargo test --release -p quorate-crdt -p quorate-ids --test all -- --ignored",
    },
    Step {
        name: "ledger",
        what: "200 seeds of a ledger with replicas that lie",
        environment: &[],
        command: "cargo test -p quorate-ledger --test all soak_liars -- --ignored",
    },
    Step {
        name: "rights",
        what: "a million requests against a naive table of rights",
        environment: &[("QUORATE_RBAC_REQUESTS", "1000000")],
        command: "cargo test --release -p quorate-store --test all auth",
    },
    Step {
        name: "storm",
        what: "ten minutes of faults on real processes for strong, sharded, eventual and causal keyspaces, judged",
        environment: &[("QUORATE_FAULTS_SECONDS", "600")],
        command: "cargo test -p quorate --test all storm",
    },
    Step {
        name: "formats",
        what: "every kind of data, written by this build and read back from its directory and its backups",
        environment: &[],
        command: "cargo test -p quorate --test all soak_every_kind -- --ignored",
    },
    Step {
        name: "upgrade",
        what: "a rolling upgrade from the first release",
        environment: &[],
        command: ".ci/upgrade-from ff8fe1f",
    },
    Step {
        name: "mutants",
        what: "bugs that are put back, found by stories, the model checker and seeds",
        environment: &[],
        command: "cargo run --release -p xtask -- mutants",
    },
    Step {
        name: "redis",
        what: "300,000 random commands to a real Redis and to Quorate (needs redis-server 7.0)",
        environment: &[("QUORATE_REDIS_SEEDS", "200")],
        command: "cargo test -p quorate --test all redis::differ -- --ignored",
    },
    Step {
        name: "differ",
        what: "30,000 random requests to a real etcd and to Quorate (needs an etcd)",
        environment: &[],
        command: "cargo run --release -p xtask -- differ --seed 1,2,3",
    },
    Step {
        name: "kubernetes",
        what: "the API server of Kubernetes on three members (needs Go)",
        environment: &[],
        command: "tests/foreign/kubernetes/run.sh",
    },
    Step {
        name: "fuzz",
        what: "a minute for each fuzz target",
        environment: &[],
        command: "cargo run --release -p xtask -- fuzz all --for 60s",
    },
];

/// Runs the steps one after the other. Fails when one of them failed.
pub fn run(arguments: &Arguments) -> Result<(), Box<dyn Error>> {
    let is_known = |name: &&String| !STEPS.iter().any(|step| step.name == **name);
    if let Some(unknown) = arguments.steps.iter().find(is_known) {
        let names = STEPS.map(|step| step.name).join(", ");
        return Err(format!("soak has no step {unknown:?}; its steps are {names}").into());
    }
    let chosen = |step: &&Step| {
        arguments.steps.is_empty() || arguments.steps.iter().any(|name| name == step.name)
    };
    let mut results = Vec::new();
    for step in STEPS.iter().filter(chosen) {
        if arguments.list {
            println!("{:10} {}\n           {}", step.name, step.what, step.command);
            continue;
        }
        println!("\n== {}: {} ==", step.name, step.what);
        let begun = Instant::now();
        let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut words = step.command.split(' ');
        let program = match words.next() {
            Some("cargo") => env!("CARGO").into(),
            program => repository.join(program.unwrap_or_default()),
        };
        let status = Command::new(program)
            .args(words)
            .envs(step.environment.iter().copied())
            .current_dir(&repository)
            .status()?;
        results.push((step.name, status.success(), begun.elapsed()));
    }
    for (name, passed, time) in &results {
        let verdict = if *passed { "passed" } else { "FAILED" };
        println!("{name:10} {verdict} after {:?}", Duration::from_secs(time.as_secs()));
    }
    let failed = results.iter().filter(|(_, passed, _)| !passed).count();
    if failed == 0 {
        Ok(())
    } else {
        Err(format!("{failed} of {} steps failed", results.len()).into())
    }
}
