//! The reusable test cases of the Python package `eventsourcing`, over the recorders in eventsourcing/recorders.py.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::harness::Cluster;
use crate::tools::{finish_within, skip, texts};

/// How long pip, a checker or the cases may take.
const LIMIT: Duration = Duration::from_secs(300);

/// Runs Python beside the recorders, with the packages in `packages`. Returns both outputs, as an error if Python fails.
fn python(packages: &str, arguments: &[&str]) -> Result<String, String> {
    let mut command = Command::new("python3");
    command.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("eventsourcing"));
    command.env("PYTHONPATH", packages).env("PYTHONDONTWRITEBYTECODE", "1").args(arguments);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish_within(LIMIT, command, "").ok_or(format!("{arguments:?} does not end"))?;
    let (stdout, stderr) = texts(&output);
    if output.status.success() { Ok(stdout + &stderr) } else { Err(stdout + &stderr) }
}

#[test]
fn eventsourcing_passes_its_recorder_cases() {
    if Command::new("python3").arg("--version").output().is_err() {
        return skip("python3", "no python3 on the PATH");
    }
    let packages = concat!(env!("CARGO_TARGET_TMPDIR"), "/eventsourcing");
    for list in ["requirements.txt", "checkers.txt"] {
        let pip = ["-m", "pip", "install", "-q", "--upgrade", "--target", packages, "-r", list];
        if let Err(why) = python(packages, &pip) {
            return skip("python3", &why);
        }
    }
    let cache = format!("--cache-dir={packages}/cache");
    for check in [&["ruff", "check"][..], &["ruff", "format", "--check"], &["mypy", "--strict"]] {
        let checked = python(packages, &[&["-m"], check, &[&cache, "."]].concat());
        checked.unwrap_or_else(|why| panic!("{check:?}: {why}"));
    }
    let cluster = Cluster::start();
    let report = python(packages, &["cases.py", &cluster.endpoints()[0]]);
    let report = report.unwrap_or_else(|why| panic!("{why}"));
    assert!(report.contains("Ran 16 tests") && report.ends_with("OK\n"), "{report}");
}
