//! Generates pages of `docs/reference` from what the program prints and from the `.proto` files.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};

use prost_types::FileDescriptorSet;

use crate::promises::member::{Member, metrics};
use crate::promises::{commands, program};

const NOTE: &str = "`cargo xtask reference` generates this page.";

/// The options of `xtask reference`.
#[derive(clap::Args)]
pub struct Arguments {
    /// The `quorate` to ask. Without it, the program is built.
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Fail if a page is not current, instead of writing it.
    #[arg(long)]
    check: bool,
}

/// Writes or checks the pages.
pub fn run(arguments: &Arguments) -> Result<(), Box<dyn Error>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let program = program(&root, arguments.program.as_deref())?;
    let (mut helps, listing) = (commands::helps(&program, "--help")?, commands::listing(&program)?);
    let flags = helps.remove("quorate serve").ok_or("`quorate serve` is gone")?;
    let served = Member::start(&program, &listing)?.metrics_page(&listing)?;
    let pages = [
        ("commands", commands_page(&helps)),
        ("flags", format!("# Flags of a member\n\n{NOTE}\n\n```text\n{flags}```\n")),
        ("calls", calls_page(&crate::codegen::descriptors()?)),
        ("metrics", metrics_page(&served)),
    ];
    for (name, page) in pages {
        let path = format!("docs/reference/{name}.md");
        if !arguments.check {
            std::fs::write(root.join(path), page)?;
        } else if std::fs::read_to_string(root.join(&path))? != page {
            return Err(format!("{path} is not current: run `cargo xtask reference`").into());
        }
    }
    Ok(())
}

fn commands_page(helps: &BTreeMap<String, String>) -> String {
    let mut page = format!(
        "# Commands\n\n{NOTE} It has the `--help` of each command.\n\
         All commands for a cluster take the flags of [`quorate options`](#quorate-options).\n\
         `quorate serve` has [its own page](flags.md).\n"
    );
    for (name, help) in helps {
        let depth = "#".repeat(name.split(' ').count().max(2));
        let lines: String = help.lines().map(|line| format!("{}\n", line.trim_end())).collect();
        page += &format!("\n{depth} {name}\n\n```text\n{lines}```\n");
    }
    page
}

/// Text for a cell of a table.
fn cell(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|")
}

fn calls_page(descriptors: &FileDescriptorSet) -> String {
    let mut page = format!(
        "# Calls\n\n{NOTE} Each service links to the file that describes its messages.\n\
         [Connect](../build/connect.md#the-json-api) shows how to make a call with JSON.\n"
    );
    for file in &descriptors.file {
        let places = file.source_code_info.iter().flat_map(|info| &info.location);
        let comments: BTreeMap<_, _> = places.map(|it| (&it.path, it.leading_comments())).collect();
        for (service, number) in file.service.iter().zip(0..) {
            let (package, name, path) = (file.package(), service.name(), file.name());
            page +=
                &format!("\n## {package}.{name}\n\n[{path}](../../system/wire/proto/{path})\n\n");
            page += "| call | request | response | purpose |\n|---|---|---|---|\n";
            for (call, index) in service.method.iter().zip(0..) {
                let side = |is_stream: bool, name: &str| {
                    let name = name.rsplit('.').next().unwrap_or_default();
                    format!("{}`{name}`", if is_stream { "stream of " } else { "" })
                };
                let request = side(call.client_streaming(), call.input_type());
                let response = side(call.server_streaming(), call.output_type());
                // The numbers of the fields `service` and `method` in descriptor.proto.
                let comment = comments.get(&vec![6, number, 2, index]).copied().unwrap_or_default();
                let purpose = cell(comment.split("\n\n").next().unwrap_or_default());
                page += &format!("| `{}` | {request} | {response} | {purpose} |\n", call.name());
            }
        }
    }
    page
}

fn metrics_page(served: &str) -> String {
    let mut page = format!(
        "# Metrics\n\n{NOTE} It lists what a new member serves at `/metrics`.\n\
         [Monitor](../operate/monitor.md#metrics) has the metrics and labels that appear later, and the alerts.\n\n\
         | metric | type | labels | meaning |\n|---|---|---|---|\n"
    );
    let listing = metrics(served);
    let after = |mark| served.lines().filter_map(move |it| it.strip_prefix(mark)?.split_once(' '));
    let kinds: BTreeMap<_, _> = after("# TYPE ").collect();
    for (name, help) in after("# HELP ").collect::<BTreeMap<_, _>>() {
        let facts = listing.facts(name).into_iter().flatten();
        let labels = facts.filter_map(|it| it.strip_prefix('.')).filter(|it| *it != "le");
        let labels = labels.map(|it| format!("`{it}`")).collect::<Vec<_>>().join(", ");
        page += &format!("| `{name}` | {} | {labels} | {} |\n", kinds[name], cell(help));
    }
    page
}
