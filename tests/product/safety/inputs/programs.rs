//! What a command passes on to the programs that it starts, and to a terminal.

use std::fs::File;
use std::io::Read as _;
use std::os::fd::FromRawFd as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::ptr::{null, null_mut};

use rustix::process::Signal;

use crate::commands::common::base_port;
use crate::services::shell::{Background, Shell};
use crate::support::*;

/// Starts a command as `nohup COMMAND &` does in a script.
fn start_ignoring(shell: &Shell, log: &str, line: &str) -> Background {
    let ignore = || {
        for signal in [libc::SIGHUP, libc::SIGINT, libc::SIGQUIT] {
            // SAFETY: an ignored signal runs no code.
            unsafe { libc::signal(signal, libc::SIG_IGN) };
        }
        Ok(())
    };
    let (mut command, log) = (shell.command(line), File::create(shell.path(log)).unwrap());
    // SAFETY: the closure makes system calls only.
    unsafe { command.pre_exec(ignore) };
    Background(command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap())
}

/// Which of SIGHUP, SIGINT and SIGQUIT the status of a process shows as ignored, as the bits 1, 2 and 4.
fn ignored(status: &str) -> u64 {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).expect(status);
    u64::from_str_radix(mask.trim(), 16).unwrap() & 7
}

#[tokio::test]
async fn ignored_signals_stay_ignored() {
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    shell.run("config set A=1").ok();
    shell.run("put a 1").ok();
    for (line, expected) in [
        ("config run", 7),
        ("config run --dir files --signal HUP", 6),
        ("lock l", 7),
        ("semaphore s --limit 1", 7),
        ("watch a --rev 1", 7),
    ] {
        let _running =
            start_ignoring(&shell, "status", &format!("{line} -- cat /proc/self/status"));
        assert_eq!(ignored(&shell.until_has("status", "SigCgt")), expected, "{line}");
    }

    shell.write("server", "echo start $A; exec sleep 120");
    let mut runner = start_ignoring(&shell, "log", "config run -- sh server");
    shell.until_has("log", "start 1");
    [Signal::HUP, Signal::INT].into_iter().for_each(|signal| runner.signal(signal));
    shell.run("config set A=2").ok();
    shell.until_has("log", "start 2");
    runner.signal(Signal::TERM);
    assert_eq!(runner.code(), Some(143));

    // These hold something until they are told to stop, and scripts tell them with SIGINT too.
    let up = format!("up --nodes 1 --base-port {}", base_port());
    for (line, ready) in [("elect e me", "me"), (up.as_str(), "Ctrl-C")] {
        let mut running = start_ignoring(&shell, "held", line);
        shell.until_has("held", ready);
        let read = |id: &str, file: &str| {
            std::fs::read_to_string(format!("/proc/{id}/task/{id}/{file}")).unwrap()
        };
        let own = running.0.id().to_string();
        for id in read(&own, "children").split_whitespace().chain([own.as_str()]) {
            assert_eq!(ignored(&read(id, "status")) & 1, 1, "{line}");
        }
        running.signal(Signal::INT);
        assert_eq!(running.code(), Some(0), "{line}");
    }
}

#[tokio::test]
async fn a_configured_program_gets_the_login_only_on_request() {
    let cluster = Cluster::single(&["--bcrypt-cost=4"]).await;
    let shell = Shell::of(&cluster);
    let setup = [
        "config set A=1",
        "user add root:hunter2",
        "role add root",
        "user grant-role root root",
        "auth enable",
    ];
    setup.iter().for_each(|line| drop(shell.run(line).ok()));
    for login in [
        &[("ETCDCTL_USER", "root:hunter2")][..],
        &[("ETCDCTL_USER", "root"), ("ETCDCTL_PASSWORD", "hunter2")],
    ] {
        // The program of a lock needs the login for the writes that the lock guards.
        for (line, has_login) in
            [("config run", false), ("config run --pass-login", true), ("lock l", true)]
        {
            let done = shell
                .command(&format!("{line} -- env"))
                .envs(login.iter().copied())
                .output()
                .unwrap();
            let variables = text(&done.stdout);
            assert!(variables.contains("ETCDCTL_ENDPOINTS="), "{}", text(&done.stderr));
            assert_eq!(variables.contains("hunter2"), has_login, "{line}");
        }
    }
}

/// What a command writes to a terminal.
fn on_terminal(mut command: Command) -> String {
    let (mut outer, mut inner) = (0, 0);
    // SAFETY: the call fills in two new descriptors, which the files then own.
    let (mut outer, inner) = unsafe {
        assert_eq!(libc::openpty(&raw mut outer, &raw mut inner, null_mut(), null(), null()), 0);
        (File::from_raw_fd(outer), File::from_raw_fd(inner))
    };
    let status =
        command.stdout(inner.try_clone().unwrap()).stderr(inner.try_clone().unwrap()).status();
    // Processes of other tests may have inherited the terminal, so a mark ends the output.
    std::io::Write::write_all(&mut &inner, format!("{}\0", status.unwrap()).as_bytes()).unwrap();
    let mut bytes = Vec::new();
    while bytes.last() != Some(&0) {
        let mut piece = [0; 4096];
        let count = outer.read(&mut piece).unwrap();
        bytes.extend(&piece[..count]);
    }
    text(&bytes)
}

#[tokio::test]
async fn a_terminal_gets_no_control_characters_of_names_and_values() {
    const NAME: &str = "a\x1b]0;b\x07\u{9b}";
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    for line in ["put k NAME", "config set A=NAME", "role add NAME", "lock guard NAME --by l"] {
        shell.run(&line.replace("NAME", NAME)).ok();
    }
    assert_eq!(shell.run("get k").ok(), format!("k\n{NAME}\n"));
    assert!(shell.run("lock guards -w table").ok().contains(NAME));
    let lines = [
        "get k",
        "history k",
        "history k -w table",
        "config get A",
        "role list",
        "lock guards -w table",
        "config import NAME",
    ];
    for line in lines {
        let shown = on_terminal(shell.command(&line.replace("NAME", NAME)));
        assert!(
            shown.contains("]0;b") && !shown.contains(['\x1b', '\x07', '\u{9b}']),
            "{line}: {shown:?}"
        );
    }
    assert!(
        shell.command("lock guard --by l").arg("two\nlines").output().unwrap().status.success()
    );
    let table = on_terminal(shell.command("lock guards -w table"));
    let widths = Vec::from_iter(table.lines().take(6).map(|line| line.chars().count()));
    assert_eq!(widths, [widths[0]; 6], "{table}");
    let screen = on_terminal(shell.command("top --count 1"));
    assert!(screen.starts_with("\x1b[H\x1b[J") && screen.contains("leader"), "{screen:?}");
}
