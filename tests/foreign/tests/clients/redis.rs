//! Redis clients against the Redis port: redis-py's own tests (the lists in redis/), `redis-cli`, `redis-benchmark`, the npm packages `ioredis`
//! and `redis` (node/redis.mjs), and Jedis (java/JedisCheck.java).

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::harness::Cluster;
use crate::tools::{finish, finish_within, texts};

/// How long pip or Maven may take for the packages.
const FETCH_LIMIT: Duration = Duration::from_secs(300);

/// The tests of redis-py choose some databases by their numbers.
const DATABASES: [(u32, &str); 5] = [(0, "zero"), (1, "one"), (2, "two"), (5, "five"), (9, "nine")];

/// An eventual database and a strong one.
const BOTH: [(u32, &str); 2] = [(0, "zero"), (1, "default")];

/// The tests of claimed.txt that exceed the limits of a strong database: a copy to another database, expiry after the year 2248, and a value
/// above `--max-request-bytes`.
const NOT_STRONG: [&str; 4] = [
    "test_copy_to_another_database",
    "test_expiretime",
    "test_pexpiretime",
    "test_large_responses",
];

/// Runs a program to its end. Returns whether it succeeded, and its outputs.
pub fn run(mut command: Command) -> (bool, String, String) {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish(command, "");
    let (stdout, stderr) = texts(&output);
    (output.status.success(), stdout, stderr)
}

/// Fetches the source archive of redis-py and what runs its tests, in the versions of the two lists.
fn redis_py() -> Result<PathBuf, String> {
    let lists = Path::new(env!("CARGO_MANIFEST_DIR")).join("redis");
    let place = Path::new(env!("CARGO_TARGET_TMPDIR")).join("redis-py");
    std::fs::create_dir_all(&place).expect("a directory for the packages");
    let pip = |arguments: &[&str], list: &str| {
        let mut pip = Command::new("python3");
        pip.args(["-m", "pip", "-q", "--disable-pip-version-check"]).args(arguments);
        pip.args(["--no-deps", "--require-hashes", "-r"]).arg(lists.join(list)).current_dir(&place);
        pip.stdout(Stdio::piped()).stderr(Stdio::piped());
        match finish_within(FETCH_LIMIT, pip, "") {
            Some(output) if output.status.success() => Ok(()),
            Some(output) => Err(format!("pip cannot get {list}: {}", texts(&output).1)),
            None => Err(format!("pip has not got {list} after {FETCH_LIMIT:?}")),
        }
    };
    pip(&["install", "--upgrade", "--target", "tools"], "requirements.txt")?;
    pip(&["download", "--no-binary=:all:", "-d", "."], "source.txt")?;
    let archives = std::fs::read_dir(&place).expect("the directory is there");
    let archives = archives.map(|entry| entry.expect("it can be read").path());
    let archive = archives.filter(|path| path.extension().is_some_and(|end| end == "gz")).max();
    let mut tar = Command::new("tar");
    tar.args(["--extract", "--gzip", "--strip-components=1", "--one-top-level=source", "--file"]);
    tar.arg(archive.expect("pip has fetched it")).current_dir(&place);
    let (is_unpacked, _, stderr) = run(tar);
    assert!(is_unpacked, "{stderr}");
    Ok(place)
}

#[test]
#[ignore = "needs Python"]
fn redis_py_passes_its_own_tests() {
    let place = redis_py().expect("pip gets the packages");
    let common = names(include_str!("../../redis/claimed.txt"), "tests/test_commands.py::");
    let mut strong = names(include_str!("../../redis/claimed-strong.txt"), "tests/");
    let is_claimed = |name: &&String| !NOT_STRONG.iter().any(|end| name.ends_with(end));
    strong.extend(common.iter().filter(is_claimed).cloned());
    let mut databases = DATABASES;
    databases[0].1 = "default";
    std::thread::scope(|scope| {
        scope.spawn(|| pytest(&place, &DATABASES, &common));
        pytest(&place, &databases, &strong);
    });
}

/// The names in a list of tests, each after a prefix.
pub fn names(list: &str, prefix: &str) -> Vec<String> {
    let lines = list.lines().map(|line| line.split('#').next().unwrap_or_default());
    lines.flat_map(str::split_whitespace).map(|name| format!("{prefix}{name}")).collect()
}

/// Runs tests of redis-py in database 0 of a new cluster.
fn pytest(place: &Path, databases: &[(u32, &str)], names: &[String]) {
    let cluster = Cluster::with_redis(databases);
    let address = &cluster.redis_endpoints()[0];
    for protocol in ["2", "3"] {
        let mut pytest = Command::new("python3");
        pytest.args(["-m", "pytest", "-q", "-p", "no:cacheprovider", "--protocol", protocol]);
        // No test may look for a server at a usual port.
        for (flag, scheme) in
            [("--redis-url", "redis"), ("--redis-mod-url", "redis"), ("--redis-ssl-url", "rediss")]
        {
            pytest.arg(format!("{flag}={scheme}://{address}/0"));
        }
        pytest.args(names);
        pytest.current_dir(place.join("source")).env("PYTHONPATH", place.join("tools"));
        let (passes, stdout, stderr) = run(pytest);
        let last = stdout.lines().last().unwrap_or_default();
        // A skipped test proves nothing.
        let is_whole =
            last.starts_with(&format!("{} passed", names.len())) && !last.contains("skipped");
        assert!(passes && is_whole, "RESP {protocol}:\n{stdout}{stderr}");
    }
}

#[test]
#[ignore = "needs redis-cli and redis-benchmark"]
fn tools_of_redis_work() {
    let cluster = Cluster::with_redis(&BOTH);
    let addresses = cluster.redis_endpoints();
    let port = |member: usize| addresses[member].rsplit(':').next().expect("a port").to_owned();
    for (member, words, expected) in [
        (0, &["set", "city", "Ghent"][..], "OK\n"),
        (1, &["get", "city"], "Ghent\n"),
        (2, &["incr", "hits"], "1\n"),
        (0, &["-3", "hset", "h", "a", "1"], "1\n"),
        (1, &["-3", "hgetall", "h"], "a 1\n"),
        (0, &["--scan", "--pattern", "c*"], "city\n"),
        (1, &["-n", "1", "set", "lock", "me", "nx", "ex", "900"], "OK\n"),
        (2, &["-n", "1", "setnx", "lock", "you"], "0\n"),
    ] {
        let mut cli = Command::new("redis-cli");
        cli.args(["-p", &port(member)]).args(words);
        let (_, stdout, stderr) = run(cli);
        assert_eq!(stdout, expected, "{words:?}: {stderr}");
    }
    for (database, requests) in [("0", "2000"), ("1", "200")] {
        let mut benchmark = Command::new("redis-benchmark");
        benchmark.args(["-p", &port(0), "-t", "set,get,incr", "-n", requests, "-c", "20", "--csv"]);
        benchmark.args(["--dbnum", database]);
        let (ends_well, stdout, stderr) = run(benchmark);
        let measured = |test: &str| stdout.contains(&format!("\"{test}\",\""));
        let is_whole = ["SET", "GET", "INCR"].into_iter().all(measured);
        assert!(ends_well && is_whole, "{stdout}{stderr}");
    }
}

#[test]
#[ignore = "needs a JDK and Maven"]
fn jedis_works() {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("java");
    let jars = Path::new(env!("CARGO_TARGET_TMPDIR")).join("jedis-classpath");
    let mut maven = Command::new("mvn");
    maven.args([
        "-q",
        "-B",
        "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath",
    ]);
    maven.arg(format!("-Dmdep.outputFile={}", jars.display())).current_dir(&sources);
    maven.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish_within(FETCH_LIMIT, maven, "").expect("Maven gets Jedis in time");
    assert!(output.status.success(), "Maven cannot get Jedis: {output:?}");
    let cluster = Cluster::with_redis(&BOTH);
    let mut java = Command::new("java");
    java.arg("-cp").arg(std::fs::read_to_string(jars).expect("Maven has written the class path"));
    java.arg(sources.join("JedisCheck.java")).arg(&cluster.redis_endpoints()[0]);
    let (passes, stdout, stderr) = run(java);
    assert!(passes && stdout == "ok jedis\n", "{stdout}{stderr}");
}

#[test]
#[ignore = "needs Node"]
fn npm_clients_work() {
    let etcd3 = crate::node_etcd3::program();
    let cluster = Cluster::with_redis(&BOTH);
    let mut node = Command::new("node");
    node.arg(etcd3.with_file_name("redis.mjs")).arg(&cluster.redis_endpoints()[0]);
    let (passes, stdout, stderr) = run(node);
    assert!(passes && stdout == "ok ioredis\nok redis\n", "{stdout}{stderr}");
}
