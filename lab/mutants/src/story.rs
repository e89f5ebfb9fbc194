//! Finds mutants with golden stories: an expectation fails, or the oracle of the story's cluster finds a violation.

use crate::protocol;
use quorate_base::mutant::{self, Mutant};
use quorate_node::Node;
use quorate_protocols::registry;
use quorate_script::{StoreStory, Story};
use std::collections::BTreeMap;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

/// Runs a story with a mutant. Returns its first failure, or `None`. A panic does not count, since it names no
/// property.
///
/// # Errors
/// When the file cannot be read.
pub fn run_story(path: &Path, mutant: u32) -> io::Result<Option<String>> {
    let text = std::fs::read_to_string(path)?;
    if let Some(entry) = registry::of_story(path) {
        let run = || mutant::with(mutant, || protocol::run_story(entry, &text));
        return Ok(catch_unwind(AssertUnwindSafe(run)).ok().flatten());
    }
    let protocol = path.ancestors().nth(2).and_then(Path::file_name);
    let protocol = protocol.and_then(|name| name.to_str());
    let run = || match protocol {
        Some("store") => goldenscript::generate(&mut StoreStory::default(), &text),
        Some("node") => goldenscript::generate(&mut Story::<Node>::of(), &text),
        Some(_) | None => goldenscript::generate(&mut Story::default(), &text),
    };
    let result = catch_unwind(AssertUnwindSafe(|| mutant::with(mutant, run)));
    Ok(result.ok().and_then(Result::err).map(|error| error.to_string()))
}

pub use quorate_cluster::stories_of;

/// The prefix of the names of a Raft mutant's stories: `t21` for trap 21 of Raft, `b21` for bug class B21.
pub fn trap(mutant: &Mutant) -> String {
    match mutant.trap.starts_with('B') {
        true => mutant.trap.to_lowercase(),
        false => format!("t{:02}", mutant.id % 100),
    }
}

/// The stories of Raft that concern a known bug, by the prefix of their names.
///
/// # Errors
/// When the directory cannot be read.
pub fn stories() -> io::Result<BTreeMap<String, Vec<PathBuf>>> {
    let mut stories: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    for path in stories_of("raft")? {
        let name = name(&path);
        let (trap, _) = name.split_once('_').unwrap_or_default();
        let number = trap.strip_prefix(['t', 'b']).is_some_and(|rest| rest.parse::<u32>().is_ok());
        if number {
            stories.entry(trap.to_owned()).or_default().push(path);
        }
    }
    Ok(stories)
}

/// The first story that fails with a mutant, and its failure. For Raft only the stories about the mutant's bug are run,
/// for the other protocols all stories of the store and the node.
///
/// # Errors
/// When a file cannot be read.
pub fn failing_story(mutant: &Mutant) -> io::Result<Option<(String, String)>> {
    let paths = match mutant.id {
        0..200 => stories()?.remove(&trap(mutant)).unwrap_or_default(),
        200..300 => Vec::new(),
        id => match registry::of_mutant(id) {
            Some(entry) => entry.stories()?,
            None => [stories_of("store")?, stories_of("node")?].concat(),
        },
    };
    for path in paths {
        if let Some(why) = run_story(&path, mutant.id)? {
            return Ok(Some((name(&path), why)));
        }
    }
    Ok(None)
}

/// The name of a story.
pub fn name(path: &Path) -> String {
    path.file_stem().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default()
}
