//! The reusable test cases of the Python package `eventsourcing`, over the recorders in eventsourcing/recorders.py.

use std::process::Command;

use crate::harness::Cluster;
use crate::python;
use crate::tools::skip;

const FOLDER: &str = "eventsourcing";

#[test]
fn eventsourcing_passes_its_recorder_cases() {
    if Command::new("python3").arg("--version").output().is_err() {
        return skip("python3", "no python3 on the PATH");
    }
    let packages = concat!(env!("CARGO_TARGET_TMPDIR"), "/eventsourcing");
    if let Err(why) = python::install(FOLDER, packages, "requirements.txt") {
        return skip("python3", &why);
    }
    python::check_sources(FOLDER, packages);
    let cluster = Cluster::start();
    let report = python::run(FOLDER, packages, &["cases.py", &cluster.endpoints()[0]]);
    let report = report.unwrap_or_else(|why| panic!("{why}"));
    assert!(report.contains("Ran 16 tests") && report.ends_with("OK\n"), "{report}");
}
