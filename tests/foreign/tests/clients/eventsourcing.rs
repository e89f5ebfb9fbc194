//! The reusable test cases of the Python package `eventsourcing`, over the recorders in eventsourcing/recorders.py.

use crate::harness::Cluster;
use crate::python;

const FOLDER: &str = "eventsourcing";

#[test]
#[ignore = "needs Python"]
fn eventsourcing_passes_its_recorder_cases() {
    let packages = concat!(env!("CARGO_TARGET_TMPDIR"), "/eventsourcing");
    python::install(FOLDER, packages, "requirements.txt").expect("pip gets the packages");
    python::check_sources(FOLDER, packages);
    let cluster = Cluster::start();
    let report = python::run(FOLDER, packages, &["cases.py", &cluster.endpoints()[0]]);
    let report = report.unwrap_or_else(|why| panic!("{why}"));
    assert!(report.contains("Ran 16 tests") && report.ends_with("OK\n"), "{report}");
}
