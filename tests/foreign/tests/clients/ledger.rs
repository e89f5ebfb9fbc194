//! Other people's verifiers read what a ledger writes: Tessera's `fsck`, Go's `note` and `tlog`, and `litewitness`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::harness::ports::free_ports;
use crate::harness::{Cluster, quorate};
use crate::tools::{Following, go_program, run, succeed};

/// A cluster with the ledger `audit`, and a directory with its policy.
struct Ledger {
    cluster: Cluster,
    directory: tempfile::TempDir,
}

impl Ledger {
    fn start() -> Ledger {
        let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
        let ledger = Ledger { cluster: Cluster::of_four(), directory };
        ledger.script("q keyspace create audit --kind ledger; l policy > policy");
        ledger
    }

    /// A script in which `q` is `quorate`, and `l` is `quorate ledger` for this ledger.
    fn shell(&self, script: &str) -> Command {
        let mut shell = Command::new("sh");
        let functions = r#"q() { "$0" "$@"; }; l() { q ledger "$@" --keyspace audit; }"#;
        shell.args(["-ec", &format!("{functions}; {script}")]).arg(quorate());
        shell.env("ETCDCTL_ENDPOINTS", self.cluster.endpoints().join(","));
        shell.env("ETCDCTL_COMMAND_TIMEOUT", "30s").env("XDG_STATE_HOME", self.directory.path());
        shell.current_dir(self.directory.path());
        shell
    }

    fn script(&self, script: &str) -> String {
        succeed(self.shell(script))
    }
}

fn tool(name: &str, package: &str) -> String {
    go_program("ledger", name, package).display().to_string()
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = directory.read_dir().expect("a directory").map(|it| it.expect("a file").path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
#[ignore = "needs Go"]
fn fsck_accepts_the_tiles_of_an_export_and_of_a_member() {
    let fsck = tool("fsck", "github.com/transparency-dev/tessera/cmd/fsck");
    let ledger = Ledger::start();
    let tiles = ledger.directory.path().join("tiles");
    let check = |url: &str| {
        // It takes one key: that of the first signature.
        let key = "grep -o \"$(awk 'NR == 5 { print $2 }' tiles/checkpoint)+.*\" policy > key";
        // Its exit code is 0 after a failure too.
        let verdict = "> log 2>&1; cat log; grep -q Successfully log && ! grep 'fsck failed' log";
        let origin = "--origin $(head -1 tiles/checkpoint)";
        ledger.shell(&format!(
            "{key}; {fsck} --ui=false --public_key key {origin} --storage_url {url} {verdict}"
        ))
    };
    // The sizes 255, 256, 257 and 600, in one export that is renewed.
    let export = format!("file://{}/", tiles.display());
    for lines in [255, 1, 1, 343] {
        ledger.script(&format!("seq {lines} | l append --lines; l export tiles"));
        succeed(check(&export));
    }
    succeed(check(&format!("http://{}/ledger/audit/", ledger.cluster.endpoints()[0])));
    // A flipped bit is refused in each file that this size needs.
    let needed = ["/000", "/001", "002.p/88", "1/000.p/2"];
    let mut all = files(&tiles);
    all.retain(|path| needed.iter().any(|end| path.to_string_lossy().ends_with(end)));
    assert_eq!(all.len(), 7, "{all:?}");
    for path in all {
        let whole = std::fs::read(&path).expect("a tile");
        let flipped = [&whole[..whole.len() - 1], &[whole[whole.len() - 1] ^ 1]].concat();
        std::fs::write(&path, flipped).expect("a tile");
        assert!(run(ledger.shell("l verify tiles --policy policy")).1.is_err(), "{path:?}");
        // With some other damaged files, fsck does not end.
        if path.ends_with("entries/002.p/88") {
            assert!(run(check(&export)).0.contains("fsck failed"));
        }
        std::fs::write(&path, whole).expect("a tile");
    }
}

#[test]
#[ignore = "needs Go"]
fn go_accepts_the_proofs_and_no_other_claim_with_a_flipped_bit() {
    let (judge, ledger) = (tool("judge", "."), Ledger::start());
    ledger.script("seq 5 | l append --lines; l checkpoint > older; seq 300 | l append --lines");
    ledger
        .script("l get 2 --proof first; l append paid --proof last; l prove older --proof growth");
    let said = ledger.script(&format!("{judge} policy older first last growth"));
    assert_eq!(said, "2 of 305 is 3\n305 of 306 is paid\n306 begin with 5\n");
}

#[test]
#[ignore = "needs Go and OpenSSH"]
fn litewitness_cosigns_each_checkpoint() {
    let witness = tool("litewitness", "filippo.io/torchwood/cmd/litewitness");
    let control = tool("witnessctl", "filippo.io/torchwood/cmd/witnessctl");
    let (ledger, port) = (Ledger::start(), free_ports(1)[0]);
    let agent = Following::spawn(ledger.shell("exec stdbuf -oL ssh-agent -D -a agent"));
    agent.lines(1);
    ledger.script("ssh-keygen -q -t ed25519 -N '' -f key; SSH_AUTH_SOCK=agent ssh-add key");
    let flags = format!("-name witness -db db -ssh-agent agent -listen 127.0.0.1:{port}");
    let key = "-key $(ssh-keygen -l -f key | cut -d ' ' -f 2)";
    let witness = Following::spawn(ledger.shell(&format!("exec {witness} {flags} {key} 2>&1")));
    let key = std::iter::repeat_with(|| witness.lines(1).remove(0))
        .find_map(|line| Some(line.split_once("vkey=")?.1.to_owned()))
        .expect("it prints its key");
    let cosign = format!("l export tiles --witness http://127.0.0.1:{port}");
    let refusal = run(ledger.shell(&cosign)).1.expect_err("it does not know the ledger");
    assert!(refusal.contains("tell it the origin and the keys"), "{refusal}");
    ledger.script(&format!(
        "origin=$(l checkpoint | sed -n 1p); {control} add-log -db db -origin $origin
        for key in $(awk '$1 == \"replica\" {{ print $3 }}' policy); do
            {control} add-key -db db -origin $origin -key $key
        done"
    ));
    let verify = format!("l verify tiles --policy policy --witness-key {key}");
    for lines in [1, 300, 7] {
        ledger.script(&format!("seq {lines} | l append --lines; {cosign}; {verify}"));
    }
    assert!(run(ledger.shell(&format!("l append more; l export tiles; {verify}"))).1.is_err());
}
