//! The files of the repository, as the checks see them.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::Path;
use std::process::Command;

/// The endings of files whose text is read. Of all others only the path counts.
const READ: [&str; 7] = [".rs", ".md", ".toml", ".txt", ".proto", ".ts", ".tsx"];

/// The files that Git knows or would add, by their paths, with the text of those that are checked.
pub struct Tree {
    files: BTreeMap<String, String>,
    directories: BTreeSet<String>,
}

impl Tree {
    /// Reads the repository at `root`.
    pub fn read(root: &Path) -> Result<Tree, Box<dyn Error>> {
        let mut files = Vec::new();
        for path in git(root, &["ls-files", "-z", "--cached", "--others", "--exclude-standard"])? {
            let file = root.join(&path);
            if !file.is_file() {
                continue;
            }
            let is_read = READ.iter().any(|ending| path.ends_with(ending));
            let text = if is_read { std::fs::read(&file)? } else { Vec::new() };
            files.push((path, String::from_utf8_lossy(&text).into_owned()));
        }
        Ok(Tree::of(files))
    }

    /// A tree of these paths and texts.
    pub fn of(files: impl IntoIterator<Item = (String, String)>) -> Tree {
        let files: BTreeMap<String, String> = files.into_iter().collect();
        let mut directories = BTreeSet::new();
        for path in files.keys() {
            let ends = path.match_indices('/').map(|(end, _)| path[..end].to_owned());
            directories.extend(ends);
        }
        Tree { files, directories }
    }

    /// The files with one of these endings, and their texts.
    pub fn files(&self, ending: &str) -> impl Iterator<Item = (&str, &str)> {
        let files = self.files.iter().filter(move |(path, _)| path.ends_with(ending));
        files.map(|(path, text)| (path.as_str(), text.as_str()))
    }

    /// The Rust files that people write.
    pub fn sources(&self) -> impl Iterator<Item = (&str, &str)> {
        self.files(".rs").filter(|(path, _)| !path.contains("/gen/"))
    }

    /// The text of a file.
    pub fn text(&self, path: &str) -> Option<&str> {
        self.files.get(path).map(String::as_str)
    }

    /// Whether there is a file or directory with exactly this path.
    pub fn has(&self, path: &str) -> bool {
        path.is_empty() || self.files.contains_key(path) || self.directories.contains(path)
    }

    /// Whether the path begins with a directory at the root.
    pub fn is_rooted(&self, path: &str) -> bool {
        path.split_once('/').is_some_and(|(first, _)| self.directories.contains(first))
    }

    /// Whether a path ends like this. The path may leave out `src`: `host/lib.rs` stands for `system/host/src/lib.rs`.
    /// A `*` stands for any characters of a name, `{a,b}` for either, and a name in capitals for any name.
    pub fn has_ending(&self, path: &str) -> bool {
        if let Some((before, choices, after)) = choices(path) {
            let each = choices.split(',').map(|choice| format!("{before}{choice}{after}"));
            return each.into_iter().all(|path| self.has_ending(&path));
        }
        let wanted: Vec<&str> = path.trim_end_matches('/').split('/').collect();
        let ends_so = |path: &String| {
            let matches = |names: &mut dyn Iterator<Item = &str>| {
                wanted
                    .iter()
                    .rev()
                    .all(|wanted| names.next().is_some_and(|name| is_like(name, wanted)))
            };
            matches(&mut path.rsplit('/'))
                || matches(&mut path.rsplit('/').filter(|name| *name != "src"))
        };
        self.files.keys().chain(&self.directories).any(ends_so)
    }
}

/// The paths that a command of Git prints with `-z`.
pub fn git(root: &Path, words: &[&str]) -> Result<Vec<String>, Box<dyn Error>> {
    let listed = Command::new("git").current_dir(root).args(words).output()?;
    if !listed.status.success() {
        return Err(String::from_utf8_lossy(&listed.stderr).into_owned().into());
    }
    Ok(String::from_utf8(listed.stdout)?.split_terminator('\0').map(str::to_owned).collect())
}

/// Splits `a{b,c}d` into `a`, `b,c` and `d`.
fn choices(path: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = path.split_once('{')?;
    let (choices, after) = rest.split_once('}')?;
    Some((before, choices, after))
}

/// Whether a name is the wanted one, which may have a `*` or stand for any name.
fn is_like(name: &str, wanted: &str) -> bool {
    let stands_for_any =
        |word: &str| word.len() > 1 && word.bytes().all(|b| b.is_ascii_uppercase());
    match wanted.split_once('*') {
        Some((begin, end)) => {
            name.len() >= begin.len() + end.len() && name.starts_with(begin) && name.ends_with(end)
        }
        None => name == wanted || stands_for_any(wanted),
    }
}

/// The lines of a text with their numbers.
pub fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines())
}

/// Whether a text has this word, and not just as a part of another.
pub fn has_word(text: &str, word: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(word).any(|(at, _)| {
        !text[..at].ends_with(is_word) && !text[at + word.len()..].starts_with(is_word)
    })
}

/// Splits a line of Rust into its code and its comment.
pub fn split_comment(line: &str) -> (&str, &str) {
    let is_comment = |at: &usize| {
        let before = &line[..*at];
        !before.ends_with(':') && before.matches('"').count().is_multiple_of(2)
    };
    match line.match_indices("//").map(|(at, _)| at).find(is_comment) {
        Some(at) => line.split_at(at),
        None => (line, ""),
    }
}

/// The lines of a Markdown document outside of code blocks.
pub fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut is_code = false;
    lines(text).filter(move |(_, line)| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}
