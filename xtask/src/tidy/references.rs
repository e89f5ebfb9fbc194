//! Finds paths, crates, items and commands in documents and comments that do not exist.
//!
//! A word is checked only if it clearly means something of this repository: a path that begins with one of its directories, a
//! Rust file in backquotes, a name that begins with `quorate`, or a command of `quorate` or `cargo xtask`.

use super::Finding;
use super::tree::{Tree, has_word, lines, split_comment};

/// Where each command of `quorate` has its line.
const HELP: &str = "system/cli/src/ctl/help.txt";

/// The document in which a name with a slash at its end is a directory.
const MAP: &str = "ARCHITECTURE.md";

/// What a reference may name.
struct Known<'a> {
    tree: &'a Tree,
    /// The names of all packages, and their directories.
    packages: Vec<(&'a str, &'a str)>,
    /// The tasks of `cargo xtask`.
    tasks: Vec<&'a str>,
    /// The commands of `quorate`.
    commands: Vec<&'a str>,
}

/// Checks the documents and all comments. An error means that the commands of `quorate` are unknown.
pub fn check<'a>(
    tree: &'a Tree,
    packages: Vec<(&'a str, &'a str)>,
    tasks: &'a [String],
) -> Result<Vec<Finding>, String> {
    let help = tree.text(HELP).unwrap_or_default();
    let commands = help.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let commands: Vec<&str> = commands.collect();
    if commands.is_empty() {
        return Err(format!("{HELP} does not list the commands of quorate"));
    }
    let tasks = tasks.iter().map(String::as_str).collect();
    let known = Known { tree, packages, tasks, commands };
    let mut findings = Vec::new();
    let mut look = |path: &str, number: usize, text: &str| {
        let wrong = known.dead_references(path, text);
        findings.extend(wrong.into_iter().map(|text| Finding::new(path, number, text)));
    };
    for (path, text) in tree.files(".md").filter(|(path, _)| is_document(path)) {
        lines(text).for_each(|(number, line)| look(path, number, line));
    }
    for (path, text) in tree.sources() {
        for (number, line) in lines(text).filter(|(_, line)| line.contains("//")) {
            look(path, number, split_comment(line).1.trim_start_matches(['/', '!']));
        }
    }
    Ok(findings)
}

/// The changelog names what existed in its time, and notes beside fixtures name files of others.
fn is_document(path: &str) -> bool {
    path.starts_with("docs/") || !path.contains('/') && path != "CHANGELOG.md"
}

impl Known<'_> {
    fn dead_references(&self, path: &str, text: &str) -> Vec<String> {
        let mut wrong = Vec::new();
        if !text.contains(['/', '`']) {
            return wrong;
        }
        let is_between = |c: char| c.is_whitespace() || "`()[]<>\"'|=;,".contains(c);
        // Lists in braces have commas of their own.
        let words = text.split(|c: char| is_between(c) && !(c == ',' && text.contains('{')));
        for word in words.map(without_position) {
            if self.tree.is_rooted(word) && !self.tree.has_ending(word) {
                wrong.push(format!("{word} does not exist: name the file that has this now"));
            }
        }
        // A line with an odd number of backquotes has a fence, or the part of a longer piece of code.
        if text.matches('`').count().is_multiple_of(2) {
            let quoted = text.split('`').skip(1).step_by(2);
            wrong.extend(quoted.filter_map(|code| self.dead_code(path, code)));
        }
        wrong
    }

    /// Checks what stands in backquotes.
    fn dead_code(&self, path: &str, code: &str) -> Option<String> {
        let words: Vec<&str> = code.split(' ').collect();
        let (name, is_known, what) = match words[..] {
            [word] => return self.dead_name(path, word),
            ["quorate", name, ..] => {
                (name, self.commands.contains(&name), "command: see `quorate --help`")
            }
            ["cargo", "xtask", name, ..] => {
                (name, self.tasks.contains(&name), "task: see `cargo xtask --help`")
            }
            ["cargo", ..] => {
                let name = words.iter().skip_while(|word| **word != "-p").nth(1)?;
                let is_known = self.packages.iter().any(|(known, _)| known == name);
                (*name, is_known, "package: see Cargo.toml")
            }
            _ => return None,
        };
        (is_name(name) && !is_known).then(|| format!("{name} is no {what}"))
    }

    /// Checks a single word in backquotes: a Rust file, a directory on the map, a crate or one of its items.
    fn dead_name(&self, path: &str, word: &str) -> Option<String> {
        let word = without_position(word);
        let is_file = word.ends_with(".rs") && !word.starts_with(['.', '_', '*']);
        let is_directory = path == MAP && word.ends_with('/') && !word.starts_with(['/', '.']);
        if (is_file || is_directory) && !self.tree.is_rooted(word) && !self.tree.has_ending(word) {
            return Some(format!("there is no {word}: name the file that has this now"));
        }
        let mut names = word.split("::");
        let package = names.next()?.replace('_', "-");
        let directory = if package == "crate" {
            path.split_once("/src/")?.0
        } else if package.starts_with("quorate-") && is_name(&package) {
            match self.packages.iter().find(|(known, _)| *known == package) {
                Some((_, directory)) => directory,
                None if self.is_in_code("", word) => return None,
                None => {
                    return Some(format!("{word} is no package and in no code: see Cargo.toml"));
                }
            }
        } else {
            return None;
        };
        let missing =
            names.find(|name| is_identifier(name) && !self.is_in_code(directory, name))?;
        Some(format!("{directory} has no {missing}: name what replaced it"))
    }

    /// Whether a directory has this word in its code, or a Rust file with this name.
    fn is_in_code(&self, directory: &str, word: &str) -> bool {
        let mut texts = self.tree.files(".rs").filter(|(path, _)| path.starts_with(directory));
        texts.any(|(path, text)| {
            path.ends_with(&format!("/{word}.rs"))
                || text.contains(word)
                    && text.lines().any(|line| has_word(split_comment(line).0, word))
        })
    }
}

/// A path without a line number, and without what a sentence puts behind it.
fn without_position(word: &str) -> &str {
    let word = word.trim_end_matches(['.', ':', '!', '?', '…', '*']);
    // `links.rs` checks anchors.
    let word = word.split_once(".md#").map_or(word, |(page, _)| &word[..page.len() + ".md".len()]);
    match word.rsplit_once(':') {
        Some((path, line)) if line.bytes().all(|byte| byte.is_ascii_digit()) => path,
        Some(_) | None => word,
    }
}

/// Whether a word can be the name of a command or package, and not a flag or a placeholder.
fn is_name(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_lowercase())
        && word
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
}

fn is_identifier(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}
