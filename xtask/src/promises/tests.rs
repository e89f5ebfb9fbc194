//! Each kind of break is found, and each compatible change passes.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;

use super::crates::Crates;
use super::listing::Listing;
use super::{commands, findings, member, proto, rust};

/// What `later` breaks of a listing that was written to its file and read again.
fn broken(release: &Listing, later: &Listing) -> Vec<String> {
    Listing::parse(&release.to_string()).broken_by(later)
}

/// The name of a module, its text in the release and afterwards, and what is reported.
#[rustfmt::skip]
const RUST: &[(&str, &str, &str, &[&str])] = &[
    ("function", "pub fn f() {}", "fn f() {}", &["f is gone"]),
    ("parameter", "pub fn f(_: u8) {}", "pub fn f(_: u16) {}", &["f lost fn(u8)"]),
    ("bound", "pub fn f<T>(_: T) {}", "pub fn f<T: Send>(_: T) {}", &["f requires T: Send"]),
    ("constness", "pub const fn f() {}", "pub fn f() {}", &["f lost const"]),
    ("length", "pub const C: [u8; 1] = [0];", "pub const C: [u8; 2] = [0; 2];", &["C lost const [u8; 1]"]),
    ("method", "pub struct S; impl S { pub fn m(&self) {} }", "pub struct S;", &["S::m is gone"]),
    ("receiver", "pub struct S; impl S { pub fn m(&self) {} }", "pub struct S; impl S { pub fn m(self) {} }", &["S::m lost fn(&self)"]),
    ("variant", "pub enum E { A }", "pub enum E { A, B(u8) }", &["E grew by B"]),
    ("hidden", "pub enum E { A }", "pub enum E { A, #[doc(hidden)] B }", &["E grew by B"]),
    ("opened", "pub enum E { A }", "#[non_exhaustive] pub enum E { A }", &["E lost closed"]),
    ("inside", "#[non_exhaustive] pub enum E { A { a: u8 } }", "#[non_exhaustive] pub enum E { A { a: u8, b: u8 } }", &["E lost .A {a: u8}"]),
    ("field", "pub struct S { pub a: u8 }", "pub struct S { pub a: u8, pub b: u8 }", &["S grew by b"]),
    ("private", "pub struct S { pub a: u8 }", "pub struct S { pub a: u8, b: u8 }", &["S lost closed"]),
    ("derive", "#[derive(Clone)] pub struct S;", "pub struct S;", &["S lost Clone"]),
    ("thread", "pub struct S(u8);", "pub struct S(std::cell::Cell<u8>);", &["S lost Sync"]),
    ("foreign", "pub trait T {} impl T for u8 {}", "pub trait T {}", &["T for u8 is gone"]),
    ("required", "pub trait T {}", "pub trait T { fn m(&self); }", &["T requires m"]),
    ("body", "pub trait T { fn m(&self) {} }", "pub trait T { fn m(&self); }", &["T requires m"]),
    ("supertrait", "pub trait T {}", "pub trait T: Send {}", &["T lost extends ()"]),
    ("export", "pub struct S; pub use S as Other;", "pub struct S;", &["Other is gone"]),
    ("split", "pub struct S; pub use S as Other;", "pub struct S; pub struct Other;", &["Other lost = one::split::S"]),
    ("open_enum", "#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }", &[]),
    ("open_struct", "pub struct S { pub a: u8, b: u8 }", "pub struct S { pub a: u8, pub c: u8, d: u8 }", &[]),
    ("provided", "pub trait T { fn m(&self); }", "pub trait T { fn m(&self) {} fn n(&self) {} }", &[]),
    ("relaxed", "pub fn f<T: Send + Clone>(_a: T) {}", "pub fn f<T>(_b: T) where T: Clone {}", &[]),
    ("alias", "pub fn f(_: u64) -> Option<u8> { None }", "pub type Id = u64; pub type Maybe<T> = Option<T>; pub fn f(_: Id) -> Maybe<u8> { None }", &[]),
    ("behind", "type Id = u8; pub type Ids = Vec<Id>; pub fn f(_: Ids) {}", "pub type Ids = Vec<u16>; pub fn f(_: Ids) {}", &["Ids lost type Vec<u8>", "f lost fn(Vec<u8>)"]),
    ("unpromised", "#[doc(hidden)] pub fn f() {}", "", &[]),
    (
        "renamed",
        "pub struct Old<T>(T); impl<T> Old<T> { pub fn m(self) -> Old<T> { self } } pub fn f(_: Old<u8>) {}",
        "pub struct New<T>(T); impl<T> New<T> { pub fn m(self) -> Self { self } } pub fn f(_: New<u8>) {} #[deprecated] pub type Old<T> = New<T>;",
        &[],
    ),
    ("moved", MOVED, "#[doc(hidden)] pub use two::kept::*;", &[]),
    ("grown", "pub enum Grown { A }", "pub use two::Grown;", &["Grown grew by B"]),
];

const MOVED: &str = "mod inner { #[derive(Clone)] pub struct S; impl S { pub fn m(&self) {} } } pub use inner::S; pub fn f(_: S) {}";

/// Documents a workspace with the crate `one`, which uses the crate `two`.
fn workspace(root: &Path, one: &str, two: &str) -> Crates {
    let manifest =
        |name| format!("[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n");
    let files = [
        ("Cargo.toml", manifest("one") + "[workspace]\n[dependencies]\ntwo.path = \"two\""),
        ("src/lib.rs", format!("#![allow(warnings)]\n{one}")),
        ("two/Cargo.toml", manifest("two")),
        ("two/src/lib.rs", two.to_owned()),
    ];
    for (path, text) in files {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    }
    Crates::document(root, Some(&root.join("target"))).unwrap()
}

#[test]
fn breaks_of_rust_items_are_found_and_moves_are_none() {
    let directory = tempfile::tempdir().unwrap();
    let (mut before, mut after) = (String::new(), String::new());
    for (name, old, new, _) in RUST {
        before += &format!("pub mod {name} {{ {old} }}\n");
        after += &format!("pub mod {name} {{ {new} }}\n");
    }
    let two = format!("pub mod kept {{ {MOVED} }} pub enum Grown {{ A, B }}");
    let release = rust::listing(&workspace(&directory.path().join("a"), &before, ""), None);
    let later = workspace(&directory.path().join("b"), &after, &two);
    let found = broken(&release, &rust::listing(&later, Some(&release)));
    for (name, _, _, expected) in RUST {
        let prefix = format!("one::{name}::");
        let own =
            found.iter().filter_map(|line| line.trim_start_matches("impl ").strip_prefix(&prefix));
        assert_eq!(own.collect::<Vec<_>>(), *expected, "{name}");
    }
}

/// Checks what is reported when a piece of the text is replaced. A row has the piece, its replacement, and the report.
fn check_changes(text: &str, list: impl Fn(&str) -> Listing, rows: &[(&str, &str, &str)]) {
    for (old, new, expected) in rows {
        assert!(text.contains(old), "{old}");
        let found = broken(&list(text), &list(&text.replace(old, new)));
        assert_eq!(found.join("; "), *expected, "{old} became {new}");
    }
}

#[test]
fn breaks_of_messages_and_calls_are_found() {
    let text = "syntax = 'proto3'; package p; message M { bytes key = 1; enum E { A = 0; B = 1; } } service S { rpc Get(M) returns (M); }";
    let list = |text: &str| {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("p.proto"), text).unwrap();
        proto::listing(&protox::compile(["p.proto"], [directory.path()]).unwrap())
    };
    let lost = "p.M lost bytes key = 1";
    let rows = [
        ("bytes key = 1;", "", lost),
        ("key = 1", "key = 2", lost),
        ("key", "name", lost),
        ("bytes", "string", lost),
        ("bytes", "repeated bytes", lost),
        ("B = 1", "B = 2", "p.M.E lost B = 1"),
        ("Get", "Read", "/p.S/Get is gone"),
        ("returns (M)", "returns (stream M)", "/p.S/Get lost p.M -> p.M"),
        ("key = 1;", "key = 1; bool more = 2;", ""),
    ];
    check_changes(text, list, &rows);
}

#[test]
fn breaks_of_commands_and_flags_are_found() {
    let text = "Usage: quorate x [OPTIONS] <KEY> [END]

Commands:
  list  Lists
  help  Prints this

Arguments:
  <KEY>  The key
  [END]  The end

Options:
  -w, --write-out <FORMAT>  The format, with a description that is longer than its line [default:
                            simple] [possible values: simple, json]
      --prefix
          All keys that begin so [env: PREFIX=]
  -h, --help                Print help
";
    let list = |text: &str| {
        let mut listing = Listing::default();
        for below in commands::help(&mut listing, "x", text) {
            listing.add(&format!("x {below}"), [""; 0]);
        }
        listing
    };
    let rows = [
        ("  list  Lists\n", "", "x list is gone"),
        ("--prefix", "--start", "x --prefix is gone"),
        ("--prefix", "--prefix <TEXT>", "x --prefix lost alone"),
        ("-w, ", "    ", "x --write-out lost -w"),
        ("simple] ", "json] ", "x --write-out lost default simple"),
        (", json]", "]", "x --write-out lost takes json"),
        (" [env: PREFIX=]", "", "x --prefix lost $PREFIX"),
        ("The end", "The end [default: z]", "x #2 lost no default"),
        ("  [END]  The end\n", "", "x #2 is gone"),
        ("[END]", "<END>", "x requires argument 2"),
        ("[OPTIONS]", "[OPTIONS] --prefix", "x requires --prefix"),
        ("<KEY>", "[NAME]", ""),
        (", json]", ", json, table]", ""),
    ];
    check_changes(text, list, &rows);

    let text = r#"{"name": {"value": "one", "origin": "default", "effect": "yes"}}"#;
    let list = |text: &str| {
        let mut listing = Listing::default();
        commands::settings(&mut listing, text).unwrap();
        listing
    };
    let rows = [
        ("one", "two", "quorate serve --name lost default \"one\""),
        ("yes", "none", "quorate serve --name lost works"),
        ("yes", "not supported", "quorate serve --name is gone"),
    ];
    check_changes(text, list, &rows);
}

#[test]
fn breaks_of_metrics_are_found() {
    let text = "# HELP calls Calls.\n# TYPE calls counter\ncalls{method=\"Put\",code=\"OK\"} 1\n";
    let rows = [
        ("calls", "requests", "calls is gone"),
        ("counter", "gauge", "calls lost counter"),
        (",code=\"OK\"", "", "calls lost .code"),
        ("{", "{zone=\"a\",", "calls grew by zone"),
        ("Put", "Range", ""),
    ];
    check_changes(text, member::metrics, &rows);
}

#[test]
fn breaks_of_redis_commands_are_found() {
    let text = "*2 *3 $3 get :2 *0 *3 $6 client :-2 *1 *3 $9 client|id :2 *0 ";
    let list = |text: &str| member::redis(&mut text.replace(' ', "\r\n").as_bytes()).unwrap();
    let rows = [
        ("get", "got", "get is gone"),
        ("|id", "|di", "client|id is gone"),
        ("get :2", "get :3", "get lost 2 words"),
        (":-2", ":2", "client lost more words"),
        ("get :2", "get :-2", ""),
    ];
    check_changes(text, list, &rows);
}

/// The routes of a server whose answers stand in `table`, each as `METHOD PATH STATUS BODY`.
fn routes_of(table: &str) -> Listing {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let (address, table) = (listener.local_addr().unwrap(), table.to_owned());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut input = BufReader::new(&stream);
            let head = input.by_ref().lines().map(Result::unwrap).take_while(|it| !it.is_empty());
            let head: Vec<String> = head.collect();
            let asked = head[0].trim_end_matches("HTTP/1.0");
            input.take(u64::from(!asked.starts_with("GET"))).read_to_end(&mut Vec::new()).unwrap();
            let unknown = format!("404 no {}", asked.split(' ').nth(1).unwrap());
            let answer = table.lines().find_map(|row| row.strip_prefix(asked)).unwrap_or(&unknown);
            write!(stream, "HTTP/1.0 {} -\r\n\r\n{}", &answer[..3], &answer[4..]).unwrap();
        }
    });
    member::routes(["/v1/kv/", "/health", "/never"].into_iter().map(|path| (address, path)))
        .unwrap()
}

#[test]
fn breaks_of_routes_are_found() {
    let text = "GET /health 200 ok\nGET /v1/kv/name 404 no such key\nPUT /v1/kv/name 400 no JSON";
    assert_eq!(routes_of(text).to_string(), "/health\tGET\n/v1/kv/\tGET | PUT\n");
    let rows = [
        ("/health", "/healthy", "/health is gone"),
        ("400", "405", "/v1/kv/ lost PUT"),
        ("GET /v1/kv/", "GET /v1/keys/", "/v1/kv/ lost GET"),
    ];
    check_changes(text, routes_of, &rows);
}

#[test]
fn an_exception_must_be_exact_and_in_the_changelog() {
    let line = "r1 rust: store::Action grew by Ids";
    let (broken, changelog) = (BTreeSet::from([line.to_owned()]), "`quorate_store::Action`");
    assert_eq!(findings(&broken, &format!("# Why.\n{line}\n"), changelog), [""; 0]);
    assert_eq!(findings(&broken, "", changelog), [line]);
    assert!(findings(&broken, line, "")[0].contains("does not name the exception `store::Action`"));
    let more = BTreeSet::from([format!("{line} | Shard")]);
    let found = findings(&more, line, changelog);
    assert!(found[0].ends_with("Shard") && found[1].contains("is not true"), "{found:?}");
}
