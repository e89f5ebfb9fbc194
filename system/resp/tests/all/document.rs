//! Keeps the list of commands in the documentation equal to the table.

use std::fmt::Write;

use quorate_resp::{Absent, table};

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/redis-commands.md");

const START: &str = "# Redis commands

Quorate understands these commands of Redis 7. `cargo test -p quorate-resp` compares this page with the table in
`system/resp/src/table`; `UPDATE_GOLDENFILES=1` rewrites it.

Transactions and `MSETNX` need a [strong database](../coming-from/redis.md#strong-databases). `SETNX` and `SET` with
`NX` need one too, or [serial keys](../coming-from/redis.md#serial-keys).
";

const GROUPS: [(&str, &str); 8] = [
    ("string", "Strings"),
    ("set", "Sets"),
    ("hash", "Hashes"),
    ("generic", "Keys"),
    ("transactions", "Transactions"),
    ("connection", "Connections"),
    ("server", "Server"),
    ("cluster", "Cluster"),
];

fn shown(name: &str) -> String {
    format!("`{}`", name.to_ascii_uppercase().replace('|', " "))
}

fn document() -> String {
    let mut text = START.to_owned();
    for (group, title) in GROUPS {
        write!(text, "\n## {title}\n\n| command | |\n|---|---|\n").expect("a string");
        for command in table::commands().filter(|spec| spec.group() == group) {
            for spec in std::iter::once(command).chain(command.subcommands()) {
                writeln!(text, "| {} | {} |", shown(spec.name()), spec.summary())
                    .expect("a string");
            }
        }
    }
    text += "\n## What is missing\n\nThese commands are refused with an error that names the reason.\n\n";
    text += "| Quorate … | so it refuses |\n|---|---|\n";
    let absent: Vec<Absent> = Absent::all().collect();
    for same in absent.chunk_by(|one, two| one.reason() == two.reason()) {
        let names: Vec<String> = same.iter().map(|absent| shown(absent.name())).collect();
        writeln!(text, "| {} | {} |", same[0].reason(), names.join(", ")).expect("a string");
    }
    text
}

#[test]
fn the_documentation_lists_the_commands_of_the_table() {
    let expected = document();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(PATH, &expected).expect("a writable file");
    }
    let found = std::fs::read_to_string(PATH).expect("the page exists");
    assert!(
        found == expected,
        "docs/reference/redis-commands.md is old: run with UPDATE_GOLDENFILES=1"
    );
    assert!(table::commands().all(|spec| GROUPS.iter().any(|(group, _)| *group == spec.group())));
}
