//! `quorate config run` with shell scripts as programs.

use std::os::unix::fs::PermissionsExt as _;

use rustix::process::Signal;

use crate::commands::common::until;
use crate::services::shell::Shell;
use crate::support::Cluster;

/// Reports its start and its signals. It ends by itself after two minutes, in case the test is killed.
const SERVER: &str = r#"
trap 'echo "hup $(cat "$QUORATE_CONFIG_DIR/db/host")"' HUP
trap 'echo usr1' USR1
trap 'echo "term $DB_HOST"; exit 42' TERM
echo "start $DB_HOST $QUORATE_CONFIG_VERSION"
for i in $(seq 1200); do sleep 0.1 & wait $!; done
"#;

/// The lines that the program has printed.
fn events(log: &str) -> Vec<&str> {
    let is_event =
        |line: &&str| ["start", "term", "hup", "usr1"].iter().any(|it| line.starts_with(it));
    log.lines().filter(is_event).collect()
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_program_is_restarted_by_its_changes_and_outlives_the_cluster() {
    let mut cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    shell.write("server", SERVER);
    shell.write("exit", "exit 3");
    assert!(shell.run("config run -- sh server").failed(1).contains("there is no app"));
    shell.run("config set db.host=one").ok();
    assert_eq!(shell.run("config run -- sh exit").code, Some(3));
    assert!(shell.run("config run -- ./missing").failed(1).contains("not found"));

    let mut runner =
        shell.start("log", "config run --instance a --command-timeout 5s -- sh server");
    shell.until_has("log", "start one 1");
    // Neither a release to another instance nor its end is a change for this instance.
    shell.run("config set db.host=canary --instances b").ok();
    shell.run("config abort").ok();
    shell.run("config set db.host=two").ok();
    shell.until_has("log", "start two 4");

    cluster.kill(0);
    shell.until_has("log", "changes cannot be followed");
    runner.signal(Signal::USR1);
    shell.until_has("log", "usr1");
    cluster.start_again(0);
    cluster.until_ready().await.unwrap();
    shell.run("config set db.host=three").ok();
    shell.until_has("log", "start three 5");
    shell.run("config delete --all").ok();
    shell.until_has("log", "the app was deleted");

    runner.signal(Signal::TERM);
    assert_eq!(runner.code(), Some(42));
    let expected = [
        "start one 1",
        "term one",
        "start two 4",
        "usr1",
        "term two",
        "start three 5",
        "term three",
    ];
    assert_eq!(events(&shell.read("log")), expected);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn files_are_private_replaced_and_removed() {
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    shell.write("server", SERVER);
    shell.run("config set db/host=one OLD=x").ok();
    let line = "config run --dir files --signal HUP -- sh server";
    let mut runner = shell.start("log", line);
    shell.until_has("log", "start one");
    let mode = |name| std::fs::metadata(shell.path(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!(["files", "files/db", "files/db/host"].map(mode), [0o700, 0o700, 0o600]);
    assert!(shell.run(line).failed(6).contains("uses the directory"));

    // A file of somebody else is never replaced. The change is applied when that file has gone.
    shell.write("files/MINE", "mine");
    shell.run("config set db/host=two MINE=theirs --unset OLD").ok();
    shell.until_has("log", "version 2 is not applied yet");
    assert_eq!([shell.read("files/MINE"), shell.read("files/db/host")], ["mine", "one"]);
    std::fs::remove_file(shell.path("files/MINE")).unwrap();
    shell.until_has("log", "hup two");
    assert!(shell.path("files/OLD").symlink_metadata().is_err());

    // The record is written past the service, which would refuse the key.
    let client = cluster.client().await;
    let key = "/quorate/config/default/versions/000000000";
    let record = crate::support::text(&client.read(&format!("{key}2")).await.unwrap().value);
    client.write(&format!("{key}3"), &record.replace("MINE", "../../../outside")).await;
    let head = r#"{"format":1,"oldest":1,"newest":3,"secrets":{}}"#;
    client.write("/quorate/config/default/head", head).await;
    shell.until_has("log", "version 3 is not applied yet");
    assert!(!shell.path("outside").exists());

    runner.signal(Signal::TERM);
    assert_eq!(runner.code(), Some(42));
    assert_eq!(events(&shell.read("log")), ["start one 1", "hup two", "term one"]);
    assert_eq!(std::fs::read_dir(shell.path("files")).unwrap().count(), 0);

    // A program that ignores SIGTERM is killed after the grace period, with the process that it has started.
    let stubborn =
        "trap '' TERM; [ $N = 2 ] || { sleep 120 & echo $! > child; }; echo start $N; wait";
    shell.write("stubborn", stubborn);
    shell.run("config set --app stubborn N=1").ok();
    let mut runner =
        shell.start("stubborn.log", "config run --app stubborn --grace 100ms -- sh stubborn");
    shell.until_has("stubborn.log", "start 1");
    shell.run("config set --app stubborn N=2").ok();
    assert_eq!(runner.code(), Some(0));
    assert_eq!(events(&shell.read("stubborn.log")), ["start 1", "start 2"]);
    let arguments = format!("/proc/{}/cmdline", shell.read("child").trim());
    until("the child has ended", || shell.read(&arguments).is_empty().then_some(()));
}
