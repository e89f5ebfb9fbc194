//! Lists the commands of the program with their arguments and flags, from what the program itself prints.

use std::collections::BTreeMap;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use super::listing::Listing;
use super::{Result, output};

/// A line for each command, argument and flag.
pub fn listing(program: &Path) -> Result<Listing> {
    let print = |words: &[&str]| output(Command::new(program).env_clear().args(words));
    let mut listing = Listing::default();
    for (name, text) in helps(program, "-h")? {
        match name.as_str() {
            "quorate serve" => {
                settings(
                    &mut listing,
                    &print(&["serve", "--print-config", "--write-out", "json"])?,
                )?;
            }
            _ => drop(help(&mut listing, &name, &text)),
        }
    }
    Ok(listing)
}

/// What each command prints with a flag for help, by its name.
pub fn helps(program: &Path, flag: &str) -> Result<BTreeMap<String, String>> {
    let (mut helps, mut waiting) = (BTreeMap::new(), vec!["quorate".to_owned()]);
    while let Some(name) = waiting.pop() {
        // The flags that all commands share are what `options` prints.
        let words = name.split(' ').skip(1).chain((name != "quorate options").then_some(flag));
        let text = output(Command::new(program).arg0("quorate").env_clear().args(words))?;
        let below = help(&mut Listing::default(), &name, &text);
        waiting.extend(below.iter().map(|below| format!("{name} {below}")));
        if below.iter().any(|below| below == "check perf") {
            waiting.push("quorate check datascale".to_owned());
        }
        helps.insert(name, text);
    }
    Ok(helps)
}

/// Adds the flags of `quorate serve`, which has a parser of its own.
pub fn settings(listing: &mut Listing, json: &str) -> Result<()> {
    let settings: serde_json::Map<String, serde_json::Value> = serde_json::from_str(json)?;
    for (name, setting) in &settings {
        let mut facts = match setting["effect"].as_str() {
            Some("yes") => vec!["accepted".to_owned(), "works".to_owned()],
            Some("none") => vec!["accepted".to_owned()],
            _ => continue,
        };
        if setting["origin"] == "default" {
            facts.push(format!("default {}", setting["value"]));
        }
        listing.add(&format!("quorate serve --{name}"), facts);
    }
    Ok(())
}

/// Adds a command from its short help, and returns the names of the commands below it.
pub fn help(listing: &mut Listing, command: &str, text: &str) -> Vec<String> {
    let (mut below, mut facts, mut position) = (Vec::new(), Vec::new(), 0);
    for (heading, entry) in entries(text) {
        let (head, description) = entry.split_once("  ").unwrap_or((&entry, ""));
        let flag = head.split([' ', '[']).find(|word| word.starts_with("--"));
        if let Some(flag) = flag.filter(|_| head.starts_with('-')) {
            let short = head.split_once(", --").map(|(short, _)| short.to_owned());
            let value = if head.contains("[=") || head.contains("[<") {
                vec!["alone", "with a value"]
            } else if head.contains('<') {
                vec!["with a value"]
            } else {
                vec!["alone"]
            };
            let facts = value.into_iter().map(str::to_owned).chain(short).chain(notes(description));
            if flag != "--help" {
                listing.add(&format!("{command} {}", flag.trim_end_matches('.')), facts);
            }
        } else if heading == "Arguments:" {
            position += 1;
            facts.extend(head.starts_with('<').then(|| format!("!argument {position}")));
            let repeats = head.ends_with("...").then(|| "repeats".to_owned());
            listing.add(
                &format!("{command} #{position}"),
                notes(description).into_iter().chain(repeats),
            );
        } else if heading == "Commands:" || command == "quorate" {
            // In the help of the program itself, a long name has one space after it. Descriptions begin with a capital.
            let words = head.split(' ').take_while(|word| !word.starts_with(char::is_uppercase));
            below.push(words.collect::<Vec<_>>().join(" "));
        }
    }
    let usage = text.lines().find_map(|line| line.strip_prefix("Usage: ")).unwrap_or_default();
    let required = usage.split(' ').filter(|word| word.starts_with("--") && word.len() > 2);
    listing.add(command, facts.into_iter().chain(required.map(|flag| format!("!{flag}"))));
    below.retain(|name| name != "help");
    below
}

/// The indented entries of a help text, each on one line and with the heading above it.
fn entries(text: &str) -> Vec<(&str, String)> {
    let (mut entries, mut heading) = (Vec::<(&str, String)>::new(), "");
    for line in
        text.lines().take_while(|line| *line != "Examples:").filter(|line| !line.trim().is_empty())
    {
        match (line.len() - line.trim_start().len(), entries.last_mut()) {
            (0, _) => heading = line,
            (2 | 6, _) => entries.push((heading, line.trim().to_owned())),
            (8.., Some((_, entry))) => {
                entry.push_str(if entry.contains("  ") { " " } else { "  " });
                entry.push_str(line.trim());
            }
            _ => {}
        }
    }
    entries
}

/// The facts in the brackets of a description. To have no default is a fact too.
fn notes(description: &str) -> Vec<String> {
    let note = |name: &str| {
        let (_, rest) = description.split_once(&format!("[{name}: "))?;
        Some(rest.split_once("] ").map_or(rest.strip_suffix(']').unwrap_or(rest), |(note, _)| note))
    };
    let mut facts =
        vec![note("default").map_or("no default".to_owned(), |it| format!("default {it}"))];
    facts.extend(note("env").map(|name| format!("${}", name.trim_end_matches('='))));
    let values = note("possible values").into_iter().flat_map(|values| values.split(", "));
    facts.extend(values.map(|value| format!("takes {value}")));
    facts
}
