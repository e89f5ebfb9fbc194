//! Consul's clients against Consul's API: the Go client's own tests (the lists in consul/), the npm package `consul`
//! (node/consul.mjs), py-consul (consul/client.py), and Prometheus and HAProxy as consumers of the catalogue.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::harness::ports::free_ports;
use crate::harness::{Cluster, quorate};
use crate::redis::{names, run};
use crate::tools::{Following, finish_within, texts};

/// How long a build, a download or the Go tests may take.
const LONG: Duration = Duration::from_secs(600);

/// How long a consumer may take to follow a change.
const LIMIT: Duration = Duration::from_secs(90);

fn cluster() -> &'static Cluster {
    static SHARED: OnceLock<Cluster> = OnceLock::new();
    SHARED.get_or_init(Cluster::with_consul)
}

fn addresses() -> Vec<String> {
    cluster().chosen_for("--listen-consul-urls")
}

fn sources() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("consul")
}

fn place(name: &str) -> PathBuf {
    let place = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::create_dir_all(&place).expect("a directory");
    place
}

/// Runs a long command that must succeed. Returns its standard output.
fn succeed(mut command: Command) -> String {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish_within(LONG, command, "").expect("the program ends in time");
    let (stdout, stderr) = texts(&output);
    assert!(output.status.success(), "{stdout}{stderr}");
    stdout
}

/// Sends a request such as `GET /`. Returns the body of a successful response.
fn request(address: &str, line: &str, body: &str) -> Option<String> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(LIMIT)).ok()?;
    write!(stream, "{line} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len()).ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    let (head, body) = response.split_once("\r\n\r\n")?;
    (head.split(' ').nth(1) == Some("200")).then(|| body.to_owned())
}

fn get(address: &str, path: &str) -> Value {
    let body = request(address, &format!("GET {path}"), "");
    body.and_then(|body| serde_json::from_str(&body).ok()).unwrap_or_default()
}

fn put(path: &str, body: &Value) {
    request(&addresses()[0], &format!("PUT {path}"), &body.to_string()).expect(path);
}

/// Registers a healthy instance whose address is one of the cluster's own.
fn register(service: &str, id: &str, address: &str) {
    let port: u16 = address.rsplit(':').next().and_then(|port| port.parse().ok()).expect("a port");
    let check = json!({"TTL": "1h", "Status": "passing"});
    let body = json!({"Name": service, "ID": id, "Port": port, "Tags": ["v1"], "Check": check});
    put("/v1/agent/service/register", &body);
}

fn until(expected: &Value, observe: impl Fn() -> Value) {
    let begun = Instant::now();
    loop {
        let observed = observe();
        if observed == *expected {
            return;
        }
        assert!(begun.elapsed() < LIMIT, "expected {expected}, and still observe {observed}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

#[test]
#[ignore = "needs Go"]
fn the_go_client_passes_its_own_tests() {
    let place = place("consul-go");
    let go = |words: &str, output: &str, package: &str| {
        let mut go = Command::new("go");
        go.args(words.split(' ')).arg(place.join(output)).arg(package).current_dir(sources());
        succeed(go)
    };
    let mut vet = Command::new("go");
    vet.args(["vet", "./launcher"]).current_dir(sources());
    succeed(vet);
    go("build -o", "consul", "./launcher");
    go("test -c -vet=off -o", "api.test", "github.com/hashicorp/consul/api");
    let claimed = names(include_str!("../../consul/claimed.txt"), "");
    let mut tests = Command::new(place.join("api.test"));
    tests.args(["-test.v", "-test.parallel=4", &format!("-test.run=^({})$", claimed.join("|"))]);
    // The environment must not name another server, token or proxy.
    tests.env_clear().env("PATH", format!("{}:/usr/bin:/bin", place.display()));
    tests.env("QUORATE_BIN", std::path::absolute(quorate()).expect("a path")).current_dir(&place);
    let report = succeed(tests);
    // A skipped or renamed test proves nothing.
    let has_passed = |name: &&String| report.contains(&format!("--- PASS: {name} ("));
    let missing: Vec<_> = claimed.iter().filter(|name| !has_passed(name)).collect();
    assert!(missing.is_empty(), "{missing:?} have not run");
}

#[test]
#[ignore = "needs Node"]
fn the_npm_client_works() {
    let etcd3 = crate::node_etcd3::program();
    let types = "--noEmit --strict --allowJs --checkJs --skipLibCheck --module nodenext --target es2023 --types node";
    for (tool, options) in [("tsc", types), ("oxlint", "-D correctness -D suspicious")] {
        let mut check = Command::new(etcd3.with_file_name("node_modules/.bin").join(tool));
        check.args(options.split(' ')).args(["client.mjs", "consul.mjs", "redis.mjs"]);
        check.current_dir(etcd3.parent().expect("a folder"));
        succeed(check);
    }
    let mut node = Command::new("node");
    node.arg(etcd3.with_file_name("consul.mjs")).arg(&addresses()[1]);
    let (passes, stdout, stderr) = run(node);
    assert!(passes && stdout == "ok consul\n", "{stdout}{stderr}");
}

#[test]
#[ignore = "needs Python"]
fn the_python_client_works() {
    let (place, mut pip) = (place("py-consul"), Command::new("python3"));
    pip.args("-m pip install -q --upgrade --no-deps --require-hashes --platform any -r".split(' '));
    pip.arg(sources().join("requirements.txt")).arg("--target").arg(&place);
    succeed(pip);
    crate::python::check_sources("consul", &place.to_string_lossy());
    let mut python = Command::new("python3");
    python.arg(sources().join("client.py")).arg(&addresses()[2]).env("PYTHONPATH", &place);
    python.env_remove("CONSUL_HTTP_ADDR").env("NO_PROXY", "127.0.0.1");
    assert_eq!(succeed(python), "ok py-consul\n");
}

#[test]
#[ignore = "needs QUORATE_PROMETHEUS"]
fn prometheus_scrapes_the_registered_instances() {
    let program = std::env::var_os("QUORATE_PROMETHEUS").expect("QUORATE_PROMETHEUS is set");
    let (directory, members) = (tempfile::tempdir().expect("a directory"), cluster().endpoints());
    let discovery =
        json!({"server": addresses()[1], "services": ["metrics"], "refresh_interval": "200ms"});
    let job =
        json!({"job_name": "members", "scrape_interval": "1s", "consul_sd_configs": [discovery]});
    let config = json!({"scrape_configs": [job]}).to_string();
    std::fs::write(directory.path().join("prometheus.yml"), config).expect("a file");
    register("metrics", "metrics-1", &members[0]);
    let (own, mut prometheus) = (format!("127.0.0.1:{}", free_ports(1)[0]), Command::new(program));
    prometheus.args([
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=data",
        "--log.level=warn",
    ]);
    prometheus.arg(format!("--web.listen-address={own}")).current_dir(directory.path());
    let _running = Following::spawn(prometheus);
    let targets = || {
        let page = get(&own, "/api/v1/targets");
        let targets = page["data"]["activeTargets"].as_array().into_iter().flatten();
        let tags = |target: &Value| target["discoveredLabels"]["__meta_consul_tags"].clone();
        targets.map(|it| json!([it["labels"]["instance"], tags(it), it["health"]])).collect()
    };
    until(&json!([[members[0], ",v1,", "up"]]), targets);
    register("metrics", "metrics-2", &members[1]);
    put("/v1/agent/service/deregister/metrics-1", &json!({}));
    until(&json!([[members[1], ",v1,", "up"]]), targets);
}

#[test]
#[ignore = "needs HAProxy"]
fn haproxy_follows_the_srv_records() {
    let (directory, members) = (tempfile::tempdir().expect("a directory"), addresses());
    let (own, dns) = (format!("127.0.0.1:{}", free_ports(1)[0]), cluster().dns(2));
    let config = format!(
        "global\n maxconn 50\n\
         defaults\n mode http\n timeout connect 10s\n timeout client 10s\n timeout server 10s\n\
         resolvers quorate\n nameserver member {dns}\n accepted_payload_size 8192\n timeout resolve 200ms\n hold valid 200ms\n hold obsolete 200ms\n\
         listen web\n bind {own}\n balance roundrobin\n server-template web 4 _web._tcp.service.consul resolvers quorate init-addr none\n"
    );
    std::fs::write(directory.path().join("haproxy.cfg"), config).expect("a file");
    // The instances are two members, which tell their names.
    register("web", "web-1", &members[0]);
    register("web", "web-2", &members[1]);
    let mut haproxy = Command::new("haproxy");
    haproxy.args(["-db", "-f", "haproxy.cfg"]).current_dir(directory.path());
    let _running = Following::spawn(haproxy);
    let reached = || {
        let mut names = [(); 2].map(|()| get(&own, "/v1/agent/self")["Config"]["NodeName"].clone());
        names.sort_by_key(Value::to_string);
        json!(names)
    };
    until(&json!(["n1", "n2"]), reached);
    put("/v1/agent/check/fail/service:web-1", &json!({}));
    until(&json!(["n2", "n2"]), reached);
}
