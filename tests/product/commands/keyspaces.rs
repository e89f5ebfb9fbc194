//! The commands for keyspaces, and those for permissions in them.

use super::ctl::Member;

#[test]
fn permissions_in_a_keyspace_are_granted_and_shown() {
    let member = Member::start();
    for (line, expected) in [
        ("keyspace create orders", "keyspace orders created\n"),
        ("role add app", "Role app created\n"),
        ("role grant-permission app read a", "Role app updated\n"),
        ("role grant-permission app readwrite /x --prefix --keyspace orders", "Role app updated\n"),
        (
            "role get app",
            "Role app\nKV Read:\n\ta\nKV Write:\n\
             Role app in keyspace orders\nKV Read:\n\t[/x, /y) (prefix /x)\nKV Write:\n\t[/x, /y) (prefix /x)\n",
        ),
        (
            "role get app --keyspace orders",
            "Role app\nKV Read:\n\t[/x, /y) (prefix /x)\nKV Write:\n\t[/x, /y) (prefix /x)\n",
        ),
        ("role get app --keyspace default", "Role app\nKV Read:\n\ta\nKV Write:\n"),
    ] {
        assert_eq!(member.prints(line, ""), expected, "{line}");
    }
    let json = member.prints("role get app -w json", "");
    let json: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(json["perm"][0]["key"], "YQ==");
    let elsewhere = &json["keyspaces"][0];
    assert_eq!(
        (&elsewhere["keyspace"], &elsewhere["perm"][0]["key"]),
        (&"orders".into(), &"L3g=".into())
    );
    let fields = member.prints("role get app -w fields", "");
    let elsewhere = "\"Keyspace\" : \"orders\"\n\"PermType\" :  READWRITE\n\"Key\" : \"/x\"\n";
    assert!(fields.contains(elsewhere), "{fields}");
    let described = member.prints("keyspace describe orders", "");
    assert!(described.ends_with("role      app: READWRITE [/x, /y) (prefix /x)\n"), "{described}");
    let fields = member.prints("keyspace describe orders -w fields", "");
    for field in [
        "\"Name\" : \"orders\"\n\"ID\" : 1\n\"Kind\" : \"strong\"\n\"Moves\" : false\n\"Keys\" : 0\n",
        "\"MaxKeys\" : 0\n",
        "\"MemberName\" : \"n1\"\n\"Leads\" : true\n",
        "\"Role\" : \"app\"\n\"PermType\" : READWRITE\n\"Key\" : \"/x\"\n\"RangeEnd\" : \"/y\"\n",
    ] {
        assert!(fields.contains(field), "{field:?} is missing:\n{fields}");
    }
    let listed = member.prints("keyspace list -w fields", "");
    assert!(
        listed.contains("\"Name\" : \"default\"\n\"ID\" : 0\n")
            && listed.contains("\"Name\" : \"orders\"")
    );
    let line = "role revoke-permission app /x --prefix --keyspace order";
    let (code, _, error) = member.run(&line.split(' ').collect::<Vec<_>>(), "");
    assert!(code != 0 && error.contains("there is no keyspace \"order\""), "{error}");
}

#[test]
fn an_eventual_keyspace_is_created_shown_and_changed() {
    let member = Member::start();
    member.prints("keyspace create carts --kind eventual --write 1", "");
    let described = member.prints("keyspace describe carts", "");
    let expected = "name      carts
kind      eventual
keys      0 (no limit)
bytes     0 (no limit)
write     on 1 of 1 replicas before it is acknowledged
read      compares 1 of 1 replicas
conflicts last-writer
requests  no limit
kept by   n1
          n1: 256 of 256 partitions
";
    assert_eq!(described, expected);
    let listed = member.prints("keyspace list", "");
    assert!(listed.contains("eventual") && listed.contains("strong"), "{listed}");
    member.prints("keyspace alter carts --write 0 --read 1", "");
    let fields = member.prints("keyspace describe carts -w fields", "");
    assert!(fields.contains("\"Kind\" : \"eventual\"\n"), "{fields}");
    assert!(fields.contains("\"Write\" : 0\n\"Read\" : 1\n"), "{fields}");
    let json = member.prints("keyspace describe carts -w json", "");
    let json: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(json["kind"], "eventual");
    assert_eq!((&json["settings"]["write"], &json["settings"]["read"]), (&0.into(), &1.into()));

    for (line, reason) in [
        ("keyspace create b --write 1", "write is 1, and must be 0 for a strong keyspace"),
        ("keyspace create b --kind eventual --max-leases 2", "max_leases is 2, and must be 0"),
        (
            "keyspace create b --kind eventual --write 2",
            "write is 2, above the number of replicas, 1",
        ),
        ("keyspace alter carts --read 3", "read is 3, above the number of replicas, 1"),
        ("keyspace alter carts --replicas 3", "3 replicas need as many members"),
        ("keyspace alter carts --replicas 8", "at most 7 replicas, not 8"),
        (
            "lease grant 60 --keyspace carts",
            "keyspace \"carts\" is eventual: quorate.v1.Data and the Redis API reach it",
        ),
        ("keyspace delete carts", "may have keys: delete it with force"),
    ] {
        let (code, _, error) = member.run(&line.split(' ').collect::<Vec<_>>(), "");
        assert!(code != 0 && error.contains(reason), "{line}: {error}");
    }
    member.prints("keyspace delete carts --force", "");
    assert!(!member.prints("keyspace list", "").contains("carts"));
}

#[test]
fn a_keyspace_shows_its_own_quota_and_a_row_of_the_table() {
    let member = Member::start();
    member.prints("keyspace create small --max-bytes 5M", "");
    member.prints("keyspace create large", "");
    for (name, quota) in [("small", "5242880"), ("large", "-1")] {
        let line = format!("endpoint status --keyspace {name} -w fields");
        let status = member.prints(&line, "");
        assert!(status.contains(&format!("\"DBSizeQuota\" : {quota}\n")), "{name}: {status}");
    }
    let table = member.prints("keyspace describe small -w table", "");
    assert!(table.contains("KEPT BY") && table.contains("│ small │ strong │"), "{table}");
}

#[test]
fn a_snapshot_leaves_out_what_it_is_told_to() {
    let member = Member::start();
    member.prints("keyspace create orders", "");
    member.prints("keyspace create stock", "");
    let directory = tempfile::TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let file = directory.path().join("some.db").display().to_string();
    let save = |words: &[&str]| member.run(&[&["snapshot", "save", &file], words].concat(), "");
    let (code, output, _) = save(&["--without", "stock"]);
    let last = output.lines().last();
    assert_eq!((code, last), (0, Some("Not in the backup, because of --without: stock")));
    let (_, status, _) = member.run(&["snapshot", "status", &file], "");
    assert!(status.contains("orders") && !status.contains("stock"), "{status}");
    for (words, reason) in [
        (&["--without", "stocks"][..], "there is no keyspace \"stocks\""),
        (&["--without", "default,orders,stock"], "--without leaves nothing to save"),
        (&["--without", "stock", "--keyspace", "orders"], "use one of them"),
    ] {
        let (code, _, error) = save(words);
        assert!(code != 0 && error.contains(reason), "{words:?}: {error}");
    }
}

#[test]
fn the_history_of_a_key_and_the_age_of_an_answer_are_shown() {
    let member = Member::start();
    let run = |line: &str| member.run(&line.split(' ').collect::<Vec<_>>(), "");
    let json = |line| serde_json::from_str::<serde_json::Value>(&member.prints(line, "")).unwrap();
    for line in ["put a 1", "put ab x", "put a 2", "del a", "put a \u{1b}"] {
        member.prints(line, "");
    }
    let all = "VERSION  CHANGE  VALUE\n6        put     \"\\x1b\"\n5        delete\n4        put     \"2\"\n2        put     \"1\"\n";
    assert_eq!(member.prints("history a", ""), all);
    assert!(run("history a --limit 2").2.contains("continue with --before 5"));
    assert_eq!(json("history a --before 5 --limit 1 -w json")["changes"][0]["value"], "Mg==");
    member.prints("compaction 4", "");
    let (_, kept, note) = run("history a");
    assert!(all.starts_with(&kept) && kept.lines().count() == 4, "{kept}");
    assert_eq!(note, "Older versions were removed by the compaction at revision 4.");
    assert_eq!(json("history a -w json")["cut"], true);

    let (_, found, note) = run("get ab --max-staleness 1m");
    assert!(found == "ab\nx\n" && note.starts_with("The answer is local and at most "), "{note}");
    assert_eq!(
        run("get absent --level linearizable"),
        (0, String::new(), "The answer is linearizable and up to date.".to_owned())
    );
    let read = json("get a --prefix --level sequential -w json");
    assert_eq!(
        (&read["served"]["level"], &read["items"][1]["version"]),
        (&"LEVEL_SEQUENTIAL".into(), &"3".into())
    );
    assert!(read["served"]["staleness_ms"].is_u64(), "{read}");

    member.prints("keyspace create carts --kind eventual", "");
    for (line, words) in [
        ("history a --keyspace carts", "has no earlier versions"),
        ("history a --before soon", "is no version"),
        ("get a --level local --rev 4", "only the flags"),
        ("keyspace alter carts --read-replicas 1", "only a strong keyspace"),
    ] {
        let (code, _, error) = run(line);
        assert!(code != 0 && error.contains(words), "{line}: {error}");
    }
}
