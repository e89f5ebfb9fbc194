//! Runs the golden stories of every protocol, from the `scripts` directory beside its code.
//!
//! `UPDATE_GOLDENFILES=1 cargo test -p quorate-script` rewrites their expected output. Commit a difference only when
//! you understand its cause.

use goldenscript::Runner;
use quorate_node::Node;
use quorate_script::{StoreStory, Story};
use std::path::PathBuf;

fn stories(protocol: &str) -> Vec<PathBuf> {
    quorate_cluster::stories_of(protocol).expect("the stories can be read")
}

/// Runs all stories of a protocol and fails with all those whose output differs.
fn tell<R: Runner>(protocol: &str, runner: impl Fn() -> R + std::panic::RefUnwindSafe) {
    let mut failures = Vec::new();
    for path in stories(protocol) {
        let told = std::panic::catch_unwind(|| goldenscript::run(&mut runner(), &path));
        let name = path.file_name().expect("a file").to_string_lossy().to_string();
        match told {
            Ok(Ok(())) => {}
            Ok(Err(error)) => failures.push(format!("{name}: {error}")),
            Err(_) => failures.push(format!("{name}: see the panic above")),
        }
    }
    assert!(failures.is_empty(), "{} stories fail:\n{}", failures.len(), failures.join("\n"));
}

#[test]
fn every_story_of_raft_ends_as_it_is_told() {
    tell("raft", Story::default);
}

#[test]
fn every_story_of_the_node_ends_as_it_is_told() {
    tell("node", Story::<Node>::of);
}

#[test]
fn every_story_of_the_store_ends_as_it_is_told() {
    tell("store", StoreStory::default);
}

/// A story without an expectation checks only its own output.
#[test]
fn every_story_says_what_must_not_happen_and_ends_in_an_expectation() {
    for (protocol, least) in [("raft", 40), ("node", 15), ("store", 8)] {
        let paths = stories(protocol);
        assert!(paths.len() >= least, "only {} stories of {protocol}", paths.len());
        for path in paths {
            let text = std::fs::read_to_string(&path).expect("readable");
            let name = path.display();
            assert!(text.starts_with('#'), "{name} does not begin with what must not happen");
            let end = text.rfind("\n---").unwrap_or_else(|| panic!("{name} has no output"));
            let last = text[..end].lines().last().unwrap_or("");
            assert!(last.starts_with("expect "), "{name} ends in `{last}`, not in an expectation");
        }
    }
}
