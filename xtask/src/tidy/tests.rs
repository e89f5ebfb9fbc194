//! Small repositories with one mistake of each kind.

use super::tree::Tree;
use super::{Finding, check};

const ROOT: &str =
    "[workspace]\nmembers = [\"system/a\"]\n\n[workspace.dependencies]\nbytes = \"1\"\n";
const MEMBER: &str = "[package]\nname = \"quorate-a\"\n\n[dependencies]\nbytes.workspace = true\n";
const SOURCE: &str =
    "//! Has data, see `a/lib.rs`.\n\nuse bytes::Bytes;\n\npub struct Data(pub Bytes);\n";

/// The findings in a tidy repository with these files added or replaced.
fn findings(files: &[(&str, &str)]) -> Vec<String> {
    let tidy = [
        ("Cargo.toml", ROOT),
        ("system/a/Cargo.toml", MEMBER),
        ("system/a/src/lib.rs", SOURCE),
        ("system/cli/src/ctl/help.txt", "Commands\n  get         Gets a key\n"),
    ];
    let files = tidy.iter().chain(files);
    let tree = Tree::of(files.map(|(path, text)| ((*path).to_owned(), (*text).to_owned())));
    let findings =
        check(&tree, &["tidy".to_owned()]).expect("manifests and exceptions are readable");
    findings.iter().map(Finding::to_string).collect()
}

/// Checks that there is one finding, at this place and with these words.
fn finds(files: &[(&str, &str)], place: &str, words: &str) {
    let found = findings(files);
    let [finding] = &found[..] else { panic!("one finding was expected: {found:#?}") };
    assert!(finding.starts_with(place) && finding.contains(words), "{finding}");
}

fn finds_in_document(line: &str, words: &str) {
    finds(&[("docs/a.md", &format!("# A\n{line}\n"))], "docs/a.md:2: ", words);
}

#[test]
fn a_tidy_repository_has_no_findings() {
    let document = "# The first part\n\
        `system/a/src/lib.rs:3`, `a/lib.rs`, `system/{a,cli}/src`, system/*/src/*.rs and `system/NAME/src/lib.rs`.\n\
        [there](#the-first-part), [here](../system/a), [outside](https://example.org/x#y)\n\
        `quorate get k`, `quorate --help`, `cargo xtask tidy`, `cargo test -p quorate-a`, `quorate_a::Data`, `Data`\n\
        `other/place/file.txt`, `a/b`, and/or, `raft.go`\n\
        ```\n[no link](nowhere.md)\n```\n";
    assert_eq!(findings(&[("docs/a.md", document)]), [""; 0]);
}

#[test]
fn dead_paths_are_found_in_documents_and_comments() {
    finds_in_document("See `system/a/src/gone.rs`.", "system/a/src/gone.rs does not exist");
    finds_in_document("See system/b, too.", "system/b does not exist");
    finds_in_document("See `a/gone.rs`.", "there is no a/gone.rs");
    finds(&[("ARCHITECTURE.md", "`src/` and `gone/`")], "ARCHITECTURE.md:1: ", "there is no gone/");
    let source = format!("{SOURCE}\nconst A: &str = \"system/text\"; // See system/gone.\n");
    finds(&[("system/a/src/lib.rs", &source)], "system/a/src/lib.rs:7: ", "system/gone");
}

#[test]
fn dead_names_and_commands_are_found() {
    finds_in_document("`quorate-gone` does it", "quorate-gone is no package and in no code");
    finds_in_document("`quorate_a::gone::Data` does it", "system/a has no gone");
    finds_in_document("`quorate gone --all` does it", "gone is no command");
    finds_in_document("`cargo xtask gone` does it", "gone is no task");
    finds_in_document("`cargo test -p quorate-gone` does it", "quorate-gone is no package: see");
    let source = format!("{SOURCE}\n// `crate::Data` and `crate::gone::Data` have it.\n");
    finds(&[("system/a/src/lib.rs", &source)], "system/a/src/lib.rs:7: ", "system/a has no gone");
}

#[test]
fn dead_links_are_found() {
    finds_in_document("[it](gone.md)", "docs/gone.md, which does not exist");
    finds_in_document("[it](#gone)", "docs/a.md has no heading #gone");
    finds_in_document("[it](../docs/a.md#gone)", "docs/a.md has no heading #gone");
}

#[test]
fn long_files_and_functions_are_found_unless_they_are_exceptions() {
    let path = "system/a/src/long.rs";
    let long = "// A line.\n".repeat(501);
    finds(&[(path, &long)], "system/a/src/long.rs:1: ", "the file has 501 lines, the limit is 500");
    let body = "        work();\n".repeat(69);
    let long = format!(
        "impl A {{\n    pub async fn go(\n        &self);\n\n    fn run() {{\n{body}    }}\n}}\n"
    );
    finds(&[(path, &long)], "system/a/src/long.rs:5: ", "run has 71 lines, the limit is 70");
    let with = |exception: &str| {
        [(path, long.as_str()), ("xtask/src/tidy/exceptions.txt", exception)]
            .map(|(a, b)| (a.to_owned(), b.to_owned()))
    };
    let finds_with = |exception: &str, place, words| {
        let files = with(exception);
        finds(&files.each_ref().map(|(path, text)| (path.as_str(), text.as_str())), place, words);
    };
    finds_with("70 system/a/src/long.rs run", "system/a/src/long.rs:5: ", "run has 71 lines");
    finds_with(
        "72 system/a/src/long.rs run",
        "xtask/src/tidy/exceptions.txt:1: ",
        "write 71 instead of 72",
    );
    let files = with("# A comment.\n71 system/a/src/long.rs run\n");
    let files = files.each_ref().map(|(path, text)| (path.as_str(), text.as_str()));
    assert_eq!(findings(&files), [""; 0]);
    let stale = [("xtask/src/tidy/exceptions.txt", "600 system/a/src/lib.rs")];
    finds(&stale, "xtask/src/tidy/exceptions.txt:1: ", "remove this line");
    let generated = "// A line.\n".repeat(501);
    assert_eq!(findings(&[("system/a/src/gen/long.rs", &generated)]), [""; 0]);
}

#[test]
fn unused_dependencies_are_found() {
    let root = format!("{ROOT}gone = \"1\"\n");
    finds(&[("Cargo.toml", &root)], "Cargo.toml:6: ", "no crate depends on gone");
    let member = |section: &str| format!("{MEMBER}{section}some-time = \"1\"\n");
    let uses = |code: &str| format!("{SOURCE}{code}\n");
    let path = "system/a/Cargo.toml";
    let elsewhere = uses("use tokio::some_time::X; // some_time::X\nfn f(some_time: u8) {}");
    let files = [(path, &*member("")), ("system/a/src/lib.rs", &*elsewhere)];
    finds(&files, "system/a/Cargo.toml:6: ", "nothing in src uses some-time");
    for code in ["use some_time::X;", "use some_time;", "#[derive(::some_time::X)]"] {
        let files = [(path, &*member("")), ("system/a/src/lib.rs", &*uses(code))];
        assert_eq!(findings(&files), [""; 0], "{code}");
    }
    let dev = member("[dev-dependencies]\n");
    finds(
        &[(path, &dev)],
        "system/a/Cargo.toml:7: ",
        "no test, example or benchmark uses some-time",
    );
    assert_eq!(findings(&[(path, &dev), ("system/a/tests/all.rs", "use some_time::X;")]), [""; 0]);
    let build = member("[target.'cfg(unix)'.build-dependencies]\n");
    finds(&[(path, &build)], "system/a/Cargo.toml:7: ", "build.rs does not use some-time");
}

#[test]
fn unit_tests_that_never_run_are_found() {
    let member = format!("{MEMBER}\n[lib]\ntest = false\n");
    let source = format!("{SOURCE}#[test]\nfn f() {{}}\n");
    let files = [("system/a/Cargo.toml", &*member), ("system/a/src/lib.rs", &*source)];
    finds(&files, "system/a/src/lib.rs:6: ", "never runs");
    assert_eq!((findings(&files[..1]), findings(&files[1..])), (vec![], vec![]));
}

#[test]
fn modules_that_need_each_other_are_found() {
    let root = format!("{SOURCE}mod b;\nmod c;\npub use c::Third;\n");
    let files = |c| {
        let b = ("system/a/src/b/mod.rs", "use crate::{\n    Data, Third,\n};\n");
        findings(&[("system/a/src/lib.rs", &root), b, ("system/a/src/c.rs", c)])
    };
    assert_eq!(files("use crate::Data; // not crate::b\n"), [""; 0]);
    let found = files("fn f() {\n    crate::b::g();\n}\n");
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].starts_with("system/a/src/b/mod.rs:2: the modules b and c"), "{found:?}");
}

#[test]
fn a_layer_knows_only_those_below() {
    let root = "[workspace]\nmembers = [\"system/host\", \"system/faces\"]\n";
    let package = |name, used| {
        format!("[package]\nname = \"{name}\"\n\n[dependencies]\n{used}.workspace = true\n")
    };
    let (host, faces) = (package("host", "faces"), package("faces", "host"));
    let mut files = vec![
        ("Cargo.toml", root),
        ("system/host/Cargo.toml", &host),
        ("system/host/src/lib.rs", "use faces::A;\n"),
        ("system/faces/Cargo.toml", &faces),
        ("system/faces/src/lib.rs", "use host::B;\n"),
    ];
    finds(&files, "system/host/Cargo.toml:5: ", "system/host must not know system/faces");
    files.push((
        "system/faces/src/c.rs",
        "fn f() {\n    select! {\n        a = b => a,\n    }\n}\n",
    ));
    assert!(findings(&files)[0].contains("c.rs:2: this select chooses at random"));
    assert!(!super::layers::may_use("system/client", "system/host"));
    assert!(!super::layers::may_use("protocols/raft", "lab/sim"));
}
