//! Runs the `console` blocks of the README, the tour and the pages of Build, in that order on one new cluster.
//!
//! Each page has a shell of its own. A command must print what the page shows below it. There, `...` stands for any
//! text within a line, or by itself for any lines. A command may fail only if the page shows `Error`, or under
//! `timeout`.

use std::path::Path;
use std::process::{Command, Stdio};

use super::common::base_port;
use super::up::Up;
use crate::support::SMALL_SEGMENTS;

/// The shell prints this and the exit code after each command.
const END: &str = "<end of the command>";

/// The pages that need five members.
const LEDGERS: [&str; 2] = ["docs/build/ledgers.md", "docs/operate/ledgers.md"];

/// The commands of a page, each with the lines that it prints.
fn commands(page: &str) -> Vec<(String, Vec<&str>)> {
    let mut commands: Vec<(String, Vec<&str>)> = Vec::new();
    for block in page.split("```console\n").skip(1) {
        for line in block.lines().take_while(|line| *line != "```") {
            match (commands.last_mut(), line.strip_prefix("$ ")) {
                (Some((command, _)), _) if command.ends_with('\\') => {
                    *command += &format!("\n{line}")
                }
                (_, Some(command)) => commands.push((command.to_owned(), Vec::new())),
                (last, None) => last.expect("a block begins with a command").1.push(line),
            }
        }
    }
    commands
}

fn is_line(shown: &str, printed: &str) -> bool {
    let Some((begin, rest)) = shown.split_once("...") else { return shown == printed };
    let Some(printed) = printed.strip_prefix(begin) else { return false };
    (0..=printed.len()).filter_map(|at| printed.get(at..)).any(|printed| is_line(rest, printed))
}

fn is_output(shown: &[&str], printed: &[&str]) -> bool {
    match (shown, printed) {
        (["...", rest @ ..], _) => (0..=printed.len()).any(|at| is_output(rest, &printed[at..])),
        ([line, shown @ ..], [first, printed @ ..]) => {
            is_line(line, first) && is_output(shown, printed)
        }
        _ => shown.is_empty() && printed.is_empty(),
    }
}

/// Runs a page against the cluster in a directory, and returns its commands that print something else.
fn run(page: &str, directory: &Path, base: u16) -> Vec<String> {
    let mut page = page.to_owned();
    for (offset, place) in (0..30).flat_map(|it| [(it, "127.0.0.1:"), (it, "-p ")]) {
        page = page
            .replace(&format!("{place}{}", 2379 + offset), &format!("{place}{}", base + offset));
    }
    // The gateway and the services of the shop.
    for (port, offset) in ["8000", "8101", "8102", "8103"].into_iter().zip(50..) {
        for place in [" ", "127.0.0.1:"] {
            page = page.replace(&format!("{place}{port}"), &format!("{place}{}", base + offset));
        }
    }
    let commands = commands(&page);
    let script = commands.iter().map(|(command, _)| format!("{command}\necho \"{END}$?\"\n"));
    let program = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().unwrap();
    let mut shell = Command::new("timeout");
    shell.args(["300", "bash", "-c", &format!("exec 2>&1\n{}", script.collect::<String>())]);
    shell.current_dir(directory).stdin(Stdio::null()).env_clear().envs([SMALL_SEGMENTS]);
    shell.env("XDG_STATE_HOME", directory);
    shell.env("PATH", format!("{}:{}", program.display(), std::env::var("PATH").unwrap()));
    let output = String::from_utf8(shell.output().unwrap().stdout).unwrap();
    let (mut rest, mut wrong) = (output.as_str(), Vec::new());
    for (command, shown) in &commands {
        let (printed, after) = rest.split_once(END).unwrap_or_else(|| panic!("{command}: {rest}"));
        let code;
        (code, rest) = after.split_once('\n').unwrap();
        let may_fail =
            command.starts_with("timeout ") || shown.iter().any(|line| line.starts_with("Error"));
        if !is_output(shown, &printed.lines().collect::<Vec<_>>()) || code != "0" && !may_fail {
            wrong
                .push(format!("$ {command}\n{printed}exit code {code}; the page shows {shown:#?}"));
        }
    }
    wrong
}

#[test]
#[ignore = "needs curl, dig, etcdctl, jq, python3 and redis-cli"]
fn the_commands_of_the_manual_print_what_it_shows() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let read = |path: &str| std::fs::read_to_string(root.join(path)).unwrap();
    let index = read("docs/README.md");
    let links = index.split("](").filter_map(|rest| Some(rest.split_once(')')?.0));
    let mut pages = vec!["README.md".to_owned(), "docs/start/tour.md".to_owned()];
    pages.extend(links.filter(|link| link.starts_with("build/")).map(|it| format!("docs/{it}")));
    assert_eq!(pages.len() - 2, std::fs::read_dir(root.join("docs/build")).unwrap().count());
    pages.retain(|page| page != LEDGERS[0]);
    let (directory, base) = (tempfile::tempdir().unwrap(), base_port());
    let _up = Up::again(directory.path(), &format!("--redis --consul --base-port {base}"));
    std::os::unix::fs::symlink(root.join("examples"), directory.path().join("examples")).unwrap();
    let mut wrong = Vec::new();
    for page in pages {
        let differences = run(&read(&page), directory.path(), base);
        wrong.extend(differences.into_iter().map(|it| format!("{page}: {it}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
#[ignore = "needs curl and jq"]
fn the_commands_for_ledgers_print_what_the_manual_shows() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let pages = LEDGERS.map(|page| std::fs::read_to_string(root.join(page)).unwrap()).concat();
    let (directory, base) = (tempfile::tempdir().unwrap(), base_port());
    let _up = Up::again(directory.path(), &format!("--nodes 5 --base-port {base}"));
    let wrong = run(&pages, directory.path(), base);
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn other_output_and_a_failed_command_are_noticed() {
    let page =
        "```console\n$ printf 'a b\\nc\\nd\\n'\na...\n...\n$ echo x\ny\n$ echo x\n$ false\n```\n";
    let wrong = run(page, &std::env::temp_dir(), 10_000);
    let commands: Vec<_> = wrong.iter().filter_map(|it| it.lines().next()).collect();
    assert_eq!(commands, ["$ echo x", "$ echo x", "$ false"]);
}
