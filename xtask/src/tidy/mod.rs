//! Finds what reviewers should not have to look for: dead references, long files and functions, unused dependencies.
//!
//! Each check is a function from the [`Tree`] of files to its [`Finding`]s. [`references`] and [`links`] read the
//! documents and the comments, [`lengths`] measures the code, [`dependencies`] compares the manifests with the sources,
//! and [`layers`] keeps their order. [`width`] wraps long lines.

mod dependencies;
mod layers;
mod lengths;
mod links;
mod references;
#[cfg(test)]
mod tests;
mod tree;
mod width;

use std::error::Error;
use std::fmt;
use std::path::Path;

use tree::Tree;

/// Something to repair.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Finding {
    /// The path of the file.
    pub file: String,
    /// The number of the line, from 1.
    pub line: usize,
    /// What is wrong, and what to do.
    pub text: String,
}

impl Finding {
    fn new(file: &str, line: usize, text: String) -> Finding {
        Finding { file: file.to_owned(), line, text }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}: {}", self.file, self.line, self.text)
    }
}

/// Checks the repository and prints a line for each finding. An error says how many there are.
pub fn run(commands: &[String], wraps: bool) -> Result<(), Box<dyn Error>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let tree = Tree::read(&root)?;
    let mut findings = check(&tree, commands)?;
    findings.extend(width::check(&root, &tree, wraps)?);
    for finding in &findings {
        println!("{finding}");
    }
    match findings.len() {
        0 => Ok(()),
        count => Err(format!("to repair: {count}").into()),
    }
}

/// All findings, in the order of files and lines. `commands` are the names of the tasks of `cargo xtask`.
fn check(tree: &Tree, commands: &[String]) -> Result<Vec<Finding>, Box<dyn Error>> {
    let manifests = dependencies::Manifests::read(tree)?;
    let mut findings = references::check(tree, manifests.packages(), commands)?;
    findings.extend(links::check(tree));
    findings.extend(lengths::check(tree)?);
    findings.extend(manifests.check(tree));
    for (_, directory) in manifests.packages() {
        if directory.starts_with("system/") {
            findings.extend(layers::check(tree, directory));
        }
    }
    findings.sort();
    findings.dedup();
    Ok(findings)
}
