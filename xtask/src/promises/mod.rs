//! Compares what the releases offered with what this build offers.
//!
//! Each release has a folder in `tests/promises` with a [`listing`] for each area: [`rust`] for the crates, [`proto`]
//! for the gRPC API, [`commands`] for the command line, and [`member`] for routes, metrics and Redis commands. The same
//! code lists this build. It asks rustdoc and the running program, and reads no sources, so code can move freely.
//!
//! Two releases can contradict each other. `tests/promises/exceptions.txt` has the promises that are broken for this
//! reason. Each must be in the changelog, and must still be broken.

pub mod commands;
mod crates;
pub mod listing;
pub mod member;
mod proto;
mod rust;
mod signature;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use prost::Message as _;

use crates::Crates;
use listing::Listing;
use member::Member;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const RELEASES: &str = "tests/promises";
const EXCEPTIONS: &str = "tests/promises/exceptions.txt";

/// The options of `xtask promises`.
#[derive(clap::Args)]
pub struct Arguments {
    /// The `quorate` to ask. Without it, the program is built.
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Write the listings of a new release with this name, instead of comparing.
    #[arg(long, value_name = "NAME")]
    record: Option<String>,
    /// Take the sources from another directory, such as a checkout of a release.
    #[arg(long, value_name = "DIRECTORY", requires = "program")]
    sources: Option<PathBuf>,
}

/// What is known of a build.
struct Build {
    sources: PathBuf,
    crates: Crates,
    proto: Listing,
    commands: Listing,
    metrics: Listing,
    member: Member,
}

/// Prints a line for each broken promise, or records a release. An error says how many are broken.
pub fn run(arguments: &Arguments) -> Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let sources = arguments.sources.as_ref().unwrap_or(&root);
    let program = program(&root, arguments.program.as_deref())?;
    if let Some(name) = &arguments.record {
        let folder = root.join(RELEASES).join(name);
        if folder.exists() {
            return Err(format!("{RELEASES}/{name} exists, and a release does not change").into());
        }
        let listings = Build::examine(sources, &program)?.listings(None)?;
        fs::create_dir_all(&folder)?;
        for (area, listing) in listings {
            println!("{area}: {} items", listing.names().count());
            fs::write(folder.join(format!("{area}.txt")), listing.to_string())?;
        }
        return Ok(());
    }
    let build = Build::examine(sources, &program)?;
    let mut broken = BTreeSet::new();
    for entry in fs::read_dir(root.join(RELEASES))? {
        let (folder, release) = entry.map(|entry| (entry.path(), entry.file_name()))?;
        if folder.is_dir() {
            for (area, today) in build.listings(Some(&folder))? {
                let lines = read(&folder, area)?.broken_by(&today).into_iter();
                broken.extend(lines.map(|line| format!("{} {area}: {line}", release.display())));
            }
        }
    }
    let text = |path: &str| fs::read_to_string(root.join(path));
    let findings = findings(&broken, &text(EXCEPTIONS)?, &text("CHANGELOG.md")?);
    findings.iter().for_each(|finding| println!("{finding}"));
    match findings.len() {
        0 => Ok(()),
        count => Err(format!(
            "broken promises: {count}; docs/internals/decisions/0009-promises.md says what to do"
        )
        .into()),
    }
}

/// The broken promises that are no exceptions, and the exceptions that are wrong.
fn findings(broken: &BTreeSet<String>, exceptions: &str, changelog: &str) -> Vec<String> {
    let exceptions: BTreeSet<&str> =
        exceptions.lines().filter(|line| !line.starts_with('#')).collect();
    let mut findings: Vec<String> =
        broken.iter().filter(|it| !exceptions.contains(it.as_str())).cloned().collect();
    // A type stands for its members too.
    let is_named = |item: &str| {
        let owner = item
            .rsplit_once("::")
            .map(|(owner, _)| owner)
            .filter(|it| it.contains(char::is_uppercase));
        owner.into_iter().chain([item]).any(|name| changelog.contains(&format!("{name}`")))
    };
    for exception in exceptions {
        let item = exception.split(' ').nth(2).unwrap_or(exception);
        if !broken.contains(exception) {
            findings.push(format!("{EXCEPTIONS}: this line is not true: {exception}"));
        } else if !is_named(item) {
            findings.push(format!("CHANGELOG.md does not name the exception `{item}`"));
        }
    }
    findings
}

impl Build {
    fn examine(sources: &Path, program: &Path) -> Result<Build> {
        let crates = Crates::document(sources, None)?;
        let descriptors = fs::read(sources.join("system/wire/src/gen/descriptor.bin"))?;
        let proto = proto::listing(&prost_types::FileDescriptorSet::decode(&descriptors[..])?);
        let commands = commands::listing(program)?;
        let member = Member::start(program, &commands)?;
        let metrics = member::metrics(&member.metrics_page(&commands)?);
        Ok(Build { sources: sources.to_owned(), crates, proto, commands, metrics, member })
    }

    /// The listing of each area: for the comparison with the release in a folder, or for a new release.
    fn listings(&self, release: Option<&Path>) -> Result<[(&'static str, Listing); 6]> {
        let of_release = |area| release.map(|folder| read(folder, area)).transpose();
        let paths = of_release("routes")?.map_or_else(|| self.possible_routes(), Ok)?;
        Ok([
            ("rust", rust::listing(&self.crates, of_release("rust")?.as_ref())),
            ("proto", self.proto.clone()),
            ("commands", self.commands.clone()),
            ("routes", self.member.routes(paths.names())?),
            ("metrics", self.metrics.clone()),
            ("redis", self.member.redis()?),
        ])
    }

    /// A member cannot list its routes. So a new release is asked for the path of each call, and for each text in its
    /// sources that could be a path or the end of one.
    fn possible_routes(&self) -> Result<Listing> {
        let mut paths = Listing::default();
        self.proto
            .names()
            .filter(|name| name.starts_with('/'))
            .for_each(|path| paths.add(path, [""; 0]));
        let mut waiting = vec![self.sources.join("system")];
        while let Some(path) = waiting.pop() {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if path.is_dir() && name != "tests" && name != "gen" {
                waiting.extend(fs::read_dir(&path)?.flatten().map(|entry| entry.path()));
            } else if name.ends_with(".rs") && name != "tests.rs" {
                let text = fs::read_to_string(&path)?;
                let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
                let is_path =
                    |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "/-_".contains(c);
                for word in
                    code.split('"').filter(|word| word.len() > 1 && word.chars().all(is_path))
                {
                    let roots: &[&str] = match word.starts_with('/') {
                        true => &[""],
                        false => &["/v3/", "/v3beta/", "/livez/", "/readyz/"],
                    };
                    roots.iter().for_each(|root| paths.add(&format!("{root}{word}"), [""; 0]));
                }
            }
        }
        Ok(paths)
    }
}

fn read(release: &Path, area: &str) -> Result<Listing> {
    let file = release.join(format!("{area}.txt"));
    let text = fs::read_to_string(&file).map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(Listing::parse(&text))
}

/// The path of the program, which is built unless it is given.
pub fn program(root: &Path, given: Option<&Path>) -> Result<PathBuf> {
    if let Some(given) = given {
        return Ok(given.canonicalize()?);
    }
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()));
    cargo.current_dir(root).args(["build", "--message-format", "json-render-diagnostics"]);
    let messages = output(cargo.stderr(Stdio::inherit()))?;
    let messages = messages.lines().filter_map(|line| serde_json::from_str(line).ok());
    let mut programs =
        messages.filter_map(|it: serde_json::Value| it["executable"].as_str().map(PathBuf::from));
    Ok(programs.next_back().ok_or("cargo built no program")?)
}

/// Runs a command, which must succeed, and returns what it prints.
pub fn output(command: &mut Command) -> Result<String> {
    let output =
        command.stdin(Stdio::null()).output().map_err(|error| format!("{command:?}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(String::from_utf8(output.stdout)?)
}
