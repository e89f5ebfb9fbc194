//! A data directory and backups with every kind of data, as each release wrote them.
//!
//! `tests/product/fixtures/every-kind/data.sh` writes and reads the data. Each archive beside it has the directory of a killed
//! member, a whole backup, an increment, and in `expected.txt` what the release itself read from that directory.
//! An archive is never written again. CONTRIBUTING.md says how a release adds its own.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::formats::{fixtures, flags, scratch, tar};
use super::rolling::stop_gently;
use crate::commands::common::{command, quorate};
use crate::redis::client::{LISTEN, address};
use crate::support::*;

async fn serve(program: &Path, data: &Path) -> Cluster {
    let mut all = flags(data);
    let databases = "--redis-db=0=orders,1=carts,2=carts:serial,3=feed";
    let consul = "--listen-consul-urls=http://127.0.0.1:0";
    all.extend([LISTEN, databases, consul, "--bcrypt-cost=4"].map(str::to_owned));
    Cluster::start_with(program, 1, &all.iter().map(String::as_str).collect::<Vec<_>>()).await
}

/// Runs one part of the script in a directory, and returns what it printed.
fn run(program: &Path, cluster: &Cluster, directory: &Path, part: &str) -> String {
    let log = cluster.log(0);
    let (_, consul) = log.rsplit_once("(--listen-consul-urls): the system chose ").expect(&log);
    let consul = consul.split(|c: char| !c.is_ascii_digit() && !".:".contains(c)).next();
    let mut script = Command::new("bash");
    script.arg(fixtures().join("every-kind/data.sh")).arg(part).current_dir(directory).env_clear();
    script.env("PATH", std::env::var_os("PATH").unwrap()).env("USER", "ada").env("Q", program);
    script.env("ETCDCTL_ENDPOINTS", cluster.endpoint(0)).env("ETCDCTL_COMMAND_TIMEOUT", "30s");
    script.env("REDIS", address(cluster, 0)).env("CONSUL", consul.unwrap());
    let output = script.output().expect("run bash");
    let printed = text(&output.stdout);
    assert!(output.status.success(), "{printed}\n{}", text(&output.stderr));
    printed
}

/// Lets a program write an archive.
async fn write(program: &Path, archive: &Path) {
    let directory = scratch();
    let (root, data) = (directory.path(), directory.path().join("member"));
    let mut cluster = serve(program, &data).await;
    run(program, &cluster, root, "first");
    stop_gently(&mut cluster, 0).await;
    cluster.restart(0).await;
    run(program, &cluster, root, "second");
    cluster.kill(0);
    // The check also writes, so it gets a copy.
    let (copy, from) = (scratch(), root.display().to_string());
    let status = Command::new("cp").args(["-a", &format!("{from}/.")]).arg(copy.path()).status();
    assert!(status.expect("run cp").success());
    let cluster = serve(program, &copy.path().join("member")).await;
    fs::write(root.join("expected.txt"), run(program, &cluster, copy.path(), "check")).unwrap();
    let owner = ["--owner=0", "--group=0", "--sort=name", "--exclude=lock"];
    let to = archive.display().to_string();
    tar(&[&owner[..], &["-S", "-czf", &to, "-C", &from, "."]].concat());
}

/// This build finds everything in the directory, and in a restore of the backups.
async fn opens_whole(archive: &Path) {
    let (directory, program) = (scratch(), Kind::Quorate.program());
    let root = directory.path();
    tar(&["-xzf", &archive.display().to_string(), "-C", &root.display().to_string()]);
    let expected = fs::read_to_string(root.join("expected.txt")).unwrap();
    let is_expected = |cluster: &Cluster, what: &str| {
        let found = run(&program, cluster, root, "check");
        let difference = found.lines().zip(expected.lines()).find(|(one, other)| one != other);
        assert!(found == expected, "{what}: {difference:?} in:\n{found}");
    };

    let cluster = serve(&program, &root.join("member")).await;
    // A restore keeps neither sessions nor the history of keys.
    let to = format!("--endpoints {} --user root:pw --command-timeout 30s", cluster.endpoint(0));
    let read = |line: &str| quorate(root, &format!("{line} {to}")).ok();
    assert_eq!(read("get post2 --keyspace feed --session session"), "post2\nhello\n");
    assert!(read("history k/dave --keyspace orders").contains("\"dave 1\""));
    is_expected(&cluster, "the data directory");
    drop(cluster);

    let restored = root.join("restored");
    let mut restore = command(root, "snapshot restore increment.db --name n1");
    let output = restore.args(flags(&restored)).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    is_expected(&serve(&program, &restored).await, "the backups");
}

#[tokio::test]
async fn every_kind_of_data_of_level_10_opens_whole() {
    opens_whole(&fixtures().join("every-kind/level-10.tar.gz")).await;
}

/// Leaves the archive of this build, or of `QUORATE_RECORD_BIN`, in the build directory of the tests.
#[tokio::test]
#[ignore = "records a release: `cargo xtask soak` runs it"]
async fn soak_every_kind_of_data_written_today_opens_whole() {
    let program = std::env::var_os("QUORATE_RECORD_BIN").map(PathBuf::from);
    let archive = Path::new(env!("CARGO_TARGET_TMPDIR")).join("every-kind.tar.gz");
    write(&program.unwrap_or_else(|| Kind::Quorate.program()), &archive).await;
    opens_whole(&archive).await;
}
