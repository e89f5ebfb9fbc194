//! Keeps the order of the layers: between crates, and between the modules of a crate in `system/`.

use super::Finding;
use super::tree::{Tree, lines, split_comment};
use std::collections::{BTreeMap, BTreeSet};

/// The layers, from the bottom. A crate may depend on its own layer and on those below. Directories that are not here
/// may depend on all.
const LAYERS: [&[&str]; 11] = [
    &["protocols/"],
    &["rules/"],
    &["system/env", "system/flags", "system/tls", "system/resp", "system/dns", "system/consul"],
    &["system/wire", "system/storage", "system/trace"],
    &["system/host"],
    &["system/member"],
    &["system/services"],
    &["system/faces"],
    &["system/server"],
    &["system/client"],
    &["system/gateway"],
];

/// The layers of a member. Client and gateway stand above them because no member uses them, and know none of them.
const OF_A_MEMBER: std::ops::Range<usize> = 4..9;

/// Whether the crate in one directory may depend on the crate in another.
pub fn may_use(user: &str, used: &str) -> bool {
    let is_in = |directory: &str, part: &str| match part.ends_with('/') {
        true => directory.starts_with(part),
        false => directory == part,
    };
    let layer =
        |directory| LAYERS.iter().position(|it| it.iter().any(|part| is_in(directory, part)));
    match (layer(user), layer(used)) {
        (None, _) => true,
        (Some(_), None) => false,
        (Some(user), Some(used)) if user >= OF_A_MEMBER.end && OF_A_MEMBER.contains(&used) => false,
        (Some(user), Some(used)) => used <= user,
    }
}

/// For each top-level module, the modules that it uses, with the place of a use.
type Uses<'a> = BTreeMap<&'a str, BTreeMap<&'a str, (&'a str, usize)>>;

/// Finds cycles between the top-level modules of a crate, and choices that a seed cannot repeat.
pub fn check(tree: &Tree, directory: &str) -> Vec<Finding> {
    let place = format!("{directory}/src/");
    let sources =
        || tree.sources().filter_map(|(path, text)| Some((path, path.strip_prefix(&place)?, text)));
    let module = |path: &'_ str| path.split(['/', '.']).next().map_or(0, str::len);
    let modules: BTreeSet<&str> = sources().map(|(_, path, _)| &path[..module(path)]).collect();
    let root = tree.text(&format!("{place}lib.rs")).or(tree.text(&format!("{place}main.rs")));
    let (mut uses, mut findings) = (Uses::new(), Vec::new());
    for (path, within, text) in sources() {
        let (user, mut is_import) = (&within[..module(within)], false);
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for (number, line) in lines(code).map(|(number, line)| (number, split_comment(line).0)) {
            is_import |= line.contains("use crate::{");
            let names: Vec<&str> = match is_import {
                true => line.split(['{', ',']).map(first_word).collect(),
                false => line.split("crate::").skip(1).map(first_word).collect(),
            };
            is_import &= !line.contains(';');
            let used = names
                .into_iter()
                .filter_map(|name| modules.get(name).copied().or_else(|| exporter(root?, name)));
            for used in used.filter(|used| *used != user && modules.contains(used)) {
                uses.entry(user).or_default().entry(used).or_insert((path, number));
            }
            let next = line.contains("select! {").then(|| code.lines().nth(number)).flatten();
            if next.is_some_and(|next| !next.contains("biased;")) && !may_use(directory, "lab/") {
                let text =
                    "this select chooses at random, which no seed repeats: begin it with `biased;`";
                findings.push(Finding::new(path, number, text.to_owned()));
            }
        }
    }
    for (user, used) in &uses {
        for (used, (path, line)) in used.iter().filter(|(used, _)| reaches(&uses, used, user)) {
            let text =
                format!("the modules {user} and {used} need each other: move what they share");
            findings.push(Finding::new(path, *line, text));
        }
    }
    findings
}

fn first_word(text: &str) -> &str {
    text.trim().split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

/// The module from which the root of a crate exports a name.
fn exporter<'a>(root: &'a str, name: &str) -> Option<&'a str> {
    let exports = root.split("pub use ").skip(1).filter_map(|it| it.split(';').next());
    let mut exports = exports.filter(|_| !name.is_empty());
    exports.find(|it| super::tree::has_word(it, name)).map(first_word)
}

fn reaches(uses: &Uses<'_>, from: &str, goal: &str) -> bool {
    let (mut seen, mut waiting) = (BTreeSet::new(), vec![from]);
    while let Some(module) = waiting.pop() {
        let next = uses.get(module).into_iter().flat_map(BTreeMap::keys).copied();
        waiting.extend(next.filter(|next| seen.insert(*next)));
    }
    seen.contains(goal)
}
