//! Finds dependencies that nobody uses, and unit tests that a manifest turns off.

use super::Finding;
use super::tree::{Tree, lines, split_comment};
use std::error::Error;
use toml::{Table, Value};

/// The manifest of the workspace.
const ROOT: &str = "Cargo.toml";

/// Packages whose crate has another name.
const RENAMED: [(&str, &str); 1] = [("rustls-webpki", "webpki")];

/// The manifests of the workspace.
pub struct Manifests {
    root: Table,
    /// The directory and manifest of each member.
    members: Vec<(String, Table)>,
}

impl Manifests {
    /// Reads them. An error names the file.
    pub fn read(tree: &Tree) -> Result<Manifests, Box<dyn Error>> {
        let manifest = |path: &str| -> Result<Table, Box<dyn Error>> {
            let text = tree.text(path).ok_or_else(|| format!("{path} is missing"))?;
            text.parse().map_err(|error| format!("{path}: {error}").into())
        };
        let root = manifest(ROOT)?;
        let members =
            table(&root, &["workspace"]).and_then(|table| table.get("members")?.as_array());
        let members = members.into_iter().flatten().filter_map(Value::as_str);
        let members =
            members.map(|path| Ok((path.to_owned(), manifest(&format!("{path}/{ROOT}"))?)));
        let members = members.collect::<Result<_, Box<dyn Error>>>()?;
        Ok(Manifests { root, members })
    }

    /// The names of all packages, and their directories.
    pub fn packages(&self) -> Vec<(&str, &str)> {
        let name = |manifest| table(manifest, &["package"])?.get("name")?.as_str();
        self.members
            .iter()
            .filter_map(|(path, manifest)| Some((name(manifest)?, path.as_str())))
            .collect()
    }

    /// Compares them with the sources.
    pub fn check(&self, tree: &Tree) -> Vec<Finding> {
        let mut findings = Vec::new();
        let shared =
            table(&self.root, &["workspace", "dependencies"]).into_iter().flat_map(Table::keys);
        for name in shared {
            let has_it = |(_, section): (Kind, &Table)| section.contains_key(name);
            if !self.members.iter().any(|(_, manifest)| sections(manifest).any(has_it)) {
                let text = format!("no crate depends on {name}: remove it");
                findings.push(Finding::new(ROOT, line_of(tree, ROOT, name), text));
            }
        }
        for (directory, manifest) in &self.members {
            findings.extend(skipped_tests(tree, directory, manifest));
            findings.extend(self.against_the_layers(tree, directory, manifest));
            for (kind, section) in sections(manifest) {
                let places = places(directory, manifest, kind);
                let unused = section.keys().filter(|name| !is_used(tree, &places, kind, name));
                for name in unused {
                    let path = format!("{directory}/{ROOT}");
                    let text = match kind {
                        Kind::Normal => {
                            format!(
                                "nothing in src uses {name}: remove it, or list it for tests only"
                            )
                        }
                        Kind::Dev => {
                            format!("no test, example or benchmark uses {name}: remove it")
                        }
                        Kind::Build => format!("build.rs does not use {name}: remove it"),
                    };
                    findings.push(Finding::new(&path, line_of(tree, &path, name), text));
                }
            }
        }
        findings
    }

    /// The dependencies of a package on a layer that it must not know.
    fn against_the_layers(&self, tree: &Tree, directory: &str, manifest: &Table) -> Vec<Finding> {
        let (path, shipped) = (format!("{directory}/{ROOT}"), table(manifest, &["dependencies"]));
        let mut used = self.packages();
        used.retain(|(name, _)| shipped.is_some_and(|shipped| shipped.contains_key(*name)));
        used.retain(|(_, used)| !super::layers::may_use(directory, used));
        let finding = |(name, used)| {
            let text =
                format!("{directory} must not know {used}: see the layers in ARCHITECTURE.md");
            Finding::new(&path, line_of(tree, &path, name), text)
        };
        used.into_iter().map(finding).collect()
    }
}

/// The beginnings of the paths of the sources that may use a kind of dependency. A test may lie outside of its package.
fn places(directory: &str, manifest: &Table, kind: Kind) -> Vec<String> {
    let tests = manifest.get("test").and_then(Value::as_array).into_iter().flatten();
    let outside = tests.filter_map(|test| {
        test.get("path")?.as_str()?.strip_prefix("../../")?.strip_suffix("main.rs")
    });
    match kind {
        Kind::Normal => vec![format!("{directory}/src/")],
        Kind::Dev => outside.map(str::to_owned).chain([format!("{directory}/")]).collect(),
        Kind::Build => vec![format!("{directory}/build.rs")],
    }
}

/// The unit tests of a library with `test = false`, which never run.
fn skipped_tests(tree: &Tree, directory: &str, manifest: &Table) -> Vec<Finding> {
    if table(manifest, &["lib"]).and_then(|lib| lib.get("test")?.as_bool()) != Some(false) {
        return Vec::new();
    }
    let (place, mut findings) = (format!("{directory}/src/"), Vec::new());
    for (path, text) in tree.files(".rs").filter(|(path, _)| path.starts_with(&place)) {
        let is_test = |line: &str| {
            ["#[test]", "#[tokio::test", "#[cfg(test)]"]
                .iter()
                .any(|it| line.trim().starts_with(it))
        };
        if let Some(index) = text.lines().position(is_test) {
            let text =
                format!("this test never runs: remove `test = false` from {directory}/{ROOT}");
            findings.push(Finding::new(path, index + 1, text));
        }
    }
    findings
}

/// What a dependency is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Normal,
    Dev,
    Build,
}

fn table<'a>(table: &'a Table, names: &[&str]) -> Option<&'a Table> {
    names.iter().try_fold(table, |table, name| table.get(*name)?.as_table())
}

/// The dependencies of a package, those for some platforms included.
fn sections(manifest: &Table) -> impl Iterator<Item = (Kind, &Table)> {
    let platforms = table(manifest, &["target"]).into_iter().flat_map(Table::values);
    let tables = std::iter::once(manifest).chain(platforms.filter_map(Value::as_table));
    let kinds = [
        (Kind::Normal, "dependencies"),
        (Kind::Dev, "dev-dependencies"),
        (Kind::Build, "build-dependencies"),
    ];
    tables.flat_map(move |of| {
        kinds.into_iter().filter_map(move |(kind, name)| Some((kind, table(of, &[name])?)))
    })
}

/// Whether the sources of a package use a dependency. Examples in comments are tests.
fn is_used(tree: &Tree, places: &[String], kind: Kind, name: &str) -> bool {
    let renamed = RENAMED.iter().find(|(package, _)| *package == name);
    let name = renamed.map_or_else(|| name.replace('-', "_"), |(_, name)| (*name).to_owned());
    let mut texts =
        tree.files(".rs").filter(|(path, _)| places.iter().any(|it| path.starts_with(it)));
    texts.any(|(_, text)| {
        let code = |line| if kind == Kind::Dev { line } else { split_comment(line).0 };
        text.contains(&name) && text.lines().any(|line| names_crate(code(line), &name))
    })
}

/// Whether a line of code names a crate: as the beginning of a path, or in `use name;`.
fn names_crate(line: &str, name: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(name).any(|(at, _)| {
        let (before, after) = (&line[..at], &line[at + name.len()..]);
        let begins = match before.strip_suffix("::") {
            Some(before) => !before.ends_with(|c| is_word(c) || c == '>'),
            None => !before.ends_with(is_word),
        };
        let is_whole = before.ends_with("use ") || before.ends_with("extern crate ");
        begins && (after.starts_with("::") || is_whole && !after.starts_with(is_word))
    })
}

/// The line of a manifest on which a dependency is.
fn line_of(tree: &Tree, path: &str, name: &str) -> usize {
    let is_it =
        |line: &str| line.strip_prefix(name).is_some_and(|rest| rest.starts_with([' ', '=', '.']));
    let mut lines = lines(tree.text(path).unwrap_or_default());
    lines.find(|(_, line)| is_it(line)).map_or(1, |(number, _)| number)
}
