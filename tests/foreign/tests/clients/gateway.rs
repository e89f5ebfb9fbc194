//! Other people's test suites through the gateway: h2spec, gRPC's interoperability cases, and the tests of HTTP caches.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::harness::{Cluster, quorate};
use crate::tools::{Following, go_program, run, succeed};

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/gateway");
const PLACE: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/gateway");

fn command(program: impl AsRef<Path>, words: &str) -> Command {
    std::fs::create_dir_all(PLACE).expect("a directory");
    let mut command = Command::new(program.as_ref());
    command.args(words.split_whitespace()).current_dir(PLACE);
    command
}

/// A gateway with one route, and its port.
fn gateway(name: &str, route: &str) -> (Following, String) {
    let endpoints = Cluster::shared().endpoints().join(",");
    let shared = format!("--routes {name} --endpoints {endpoints}");
    succeed(command(
        quorate(),
        &format!("route add {name} {route} {shared} --command-timeout 30s"),
    ));
    let mut shell = command("sh", "-c");
    let flags =
        format!("--listen 127.0.0.1:0 --admin 127.0.0.1:0 --state-file {name}.json {shared}");
    shell.arg(format!("rm -f {name}.json; exec \"$0\" gateway {flags} 2>&1")).arg(quorate());
    let gateway = Following::spawn(shell);
    let port = |words: &str| loop {
        if let Some((_, rest)) = gateway.lines(1)[0].split_once(words) {
            return rest.trim_end_matches("/metrics").to_owned();
        }
    };
    let [admin, port] = ["metrics at http://", "listens at http://127.0.0.1:"].map(port);
    succeed(command("curl", &format!("-f --noproxy * --retry 30 --retry-delay 1 {admin}/ready")));
    (gateway, port)
}

/// The server of the cache tests. It would listen on all addresses, and is held to a free port of loopback.
fn origin() -> (Following, String) {
    static INSTALLED: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    INSTALLED.get_or_init(|| {
        let npm = command("npm", "ci --ignore-scripts --no-audit --no-fund");
        for file in ["package.json", "package-lock.json"] {
            std::fs::copy(format!("{SOURCES}/{file}"), format!("{PLACE}/{file}")).expect("a copy");
        }
        succeed(npm)
    });
    let mut node = node(
        "const {prototype} = (await import('net')).Server, {listen} = prototype;
         prototype.listen = function () { return listen.call(this, 0, '127.0.0.1') };
         await import('./server/server.mjs')",
    );
    node.envs([
        ("npm_config_protocol", "http"),
        ("npm_config_port", "1"),
        ("npm_config_pidfile", "pid"),
    ]);
    let origin = Following::spawn(node);
    let address = origin.lines(1)[0].split('/').nth(2).expect("a URL").to_owned();
    (origin, address)
}

fn node(script: &str) -> Command {
    let mut node = command("node", "--no-warnings --input-type=module -e");
    node.arg(script).current_dir(format!("{PLACE}/node_modules/http-cache-tests"));
    node
}

#[test]
#[ignore = "needs Go, Node and curl"]
fn h2spec_passes_but_for_a_preface_that_could_be_http1() {
    let (_origin, address) = origin();
    let (_gateway, port) = gateway("h2spec", &format!("--to {address}"));
    let h2spec = go_program("gateway", "h2spec", "github.com/summerwind/h2spec/cmd/h2spec");
    let (report, _) = run(command(h2spec, &format!("-h 127.0.0.1 -p {port} -o 10 -P /style.css")));
    let failed = report.lines().filter(|line| line.contains('×'));
    let others: Vec<_> =
        failed.filter(|line| !line.contains("invalid connection preface")).collect();
    assert!(others.is_empty() && report.contains("145 tests, 144 passed"), "{report}");
}

#[test]
#[ignore = "needs Go and curl"]
fn the_interoperability_cases_of_grpc_pass() {
    let server = Following::spawn(command(go_program("gateway", "server", "."), ""));
    let (_gateway, port) = gateway("grpc", &format!("--to {}", server.lines(1)[0]));
    let client = go_program("gateway", "client", "google.golang.org/grpc/interop/client");
    let cases = "empty_unary large_unary client_streaming server_streaming ping_pong empty_stream \
        timeout_on_sleeping_server cancel_after_begin cancel_after_first_response status_code_and_message \
        special_status_message custom_metadata unimplemented_method unimplemented_service";
    for case in cases.split_whitespace() {
        succeed(command(
            &client,
            &format!("-server_host 127.0.0.1 -server_port {port} -test_case {case}"),
        ));
    }
}

/// As in the suite's own tables, a test has passed only if those that it depends on have.
fn has_passed(tests: &[&Value], results: &Value, id: &Value) -> bool {
    let test = tests.iter().find(|test| test["id"] == *id).expect("a known test");
    let mut needed = test["depends_on"].as_array().into_iter().flatten();
    results[id.as_str().expect("an id")] == true && needed.all(|id| has_passed(tests, results, id))
}

#[test]
#[ignore = "needs Node and curl"]
fn the_cache_passes_more_required_tests_than_squid() {
    let (_origin, address) = origin();
    let (_gateway, port) = gateway("cache", &format!("--to {address} --cache 64MiB"));
    let json = |command| succeed(command).parse::<Value>().expect("JSON");
    let mut client = node("await import('./cli.mjs')");
    client
        .env("npm_config_base", format!("http://127.0.0.1:{port}"))
        .env("npm_package_config_id", "");
    let ours = json(client);
    let suites =
        json(node("console.log(JSON.stringify((await import('./tests/index.mjs')).default))"));
    let squid = json(command("cat", "node_modules/http-cache-tests/results/squid.json"));
    let suites = suites.as_array().expect("a list");
    let tests: Vec<_> =
        suites.iter().flat_map(|it| it["tests"].as_array().expect("a list")).collect();
    let is_required = |test: &&&Value| {
        test["browser_only"] != true && (test["kind"].is_null() || test["kind"] == "required")
    };
    let failed = |results: &Value| {
        let ids = tests.iter().filter(is_required).map(|test| &test["id"]);
        let failed = ids.filter(|id| !has_passed(&tests, results, id));
        failed
            .map(|id| format!("{id}: {}", results[id.as_str().expect("an id")]))
            .collect::<Vec<_>>()
    };
    let (required, ours, squid) =
        (tests.iter().filter(is_required).count(), failed(&ours), failed(&squid));
    println!(
        "of {required} required tests, Squid fails {} and the gateway {}: {ours:#?}",
        squid.len(),
        ours.len()
    );
    assert!(ours.len() < squid.len());
}

#[test]
#[ignore = "needs Python"]
fn the_shop_passes_the_linter_and_the_type_checker() {
    crate::python::check_sources("../../examples/shop", PLACE);
}
