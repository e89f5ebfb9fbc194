//! Configuration on real processes: the command line, the JSON form, rights, and concurrent changes while a member dies.

mod run;

use std::time::Duration;

use quorate_client::etcd::authpb::permission::Type;
use quorate_client::etcd::calls::Rpc;
use quorate_client::native::config_client::ConfigClient;
use quorate_client::native::*;
use quorate_client::{Options, WriteError};
use serde_json::{Value, json};
use tokio::time::timeout;
use tonic::Status;

use super::shell::Shell;
use crate::contract::auth::{add_role, add_user, allow, as_user, grant_role, with_root};
use crate::support::client::CALL_LIMIT;
use crate::support::http::post;
use crate::support::{Client, Cluster, Code};

const SCHEMA: &str = r#"{"required": ["PORT"], "properties": {"PORT": {"type": "integer", "minimum": 1024}, "TOKEN": {"pattern": "[0-9]$"}}}"#;

/// Makes a call of the service, for the table of rights.
pub async fn call(client: &Client, rpc: Rpc) -> Result<(), Status> {
    let mut config = ConfigClient::new(client.channel());
    macro_rules! send {
        ($method:ident, $request:ident) => {
            config.$method($request { app: "t".to_owned(), ..Default::default() }).await.map(drop)
        };
    }
    match rpc {
        Rpc::ConfigSet => send!(set, ConfigSetRequest),
        Rpc::ConfigGet => send!(get, ConfigGetRequest),
        Rpc::ConfigHistory => send!(history, ConfigHistoryRequest),
        Rpc::ConfigDiff => send!(diff, ConfigDiffRequest),
        Rpc::ConfigRollback => send!(rollback, ConfigRollbackRequest),
        Rpc::ConfigRelease => send!(release, ConfigReleaseRequest),
        Rpc::ConfigDelete => send!(delete, ConfigDeleteRequest),
        Rpc::ConfigWatch => send!(watch, ConfigWatchRequest),
        Rpc::ConfigList => config.list(ConfigListRequest::default()).await.map(drop),
        other => unreachable!("{other:?} belongs to another service"),
    }
}

fn json_of(shell: &Shell, line: &str) -> Value {
    serde_json::from_str(&shell.run(&format!("{line} -w json")).ok()).unwrap()
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn keys_are_changed_validated_staged_and_rolled_back() {
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    let config = |line: &str| shell.run(&format!("config {line}"));
    assert!(config("list").failed(1).contains("there is no app \"default\""));
    let _watch = shell.start("watch", "config watch --instance a -w json");
    shell.until_has("watch", "\"version\":0");

    assert_eq!(config("set PORT 80").ok(), "version 1\n  + PORT: 80\n");
    shell.write(".env", "\u{feff}export PORT=8080\r\nTOKEN='hunter2'\r\nLOG=\"a\x1b[2J\"\r\n");
    let imported = config("import .env --secret=TOKEN -m from-file --if-version 1").ok();
    let changes = "  + LOG: \"a\\x1b[2J\"\n  ~ PORT: 80 -> 8080\n  + TOKEN: ********\n";
    assert_eq!(imported, format!("version 2\n{changes}"));
    assert_eq!(config("import .env").ok(), "no value changed; the version is still 2\n");
    assert!(config("set LOG=x --if-version 1").failed(7).contains("the newest version is 2"));
    let refused = shell.command("config set --secret").arg("PW hunter=2").output().unwrap().stderr;
    let refused = String::from_utf8(refused).unwrap();
    assert!(refused.contains("not a valid key") && !refused.contains("hunter"), "{refused}");
    assert!(config("set ../x=1").failed(1).contains("not a valid key"));

    shell.write("schema.json", SCHEMA);
    config("schema schema.json").ok();
    let refused = config("set LOG=x TOKEN=hunter").failed(1);
    assert!(refused.ends_with("the secret TOKEN breaks the rule \"pattern\"\n"), "{refused}");
    assert!(config("rollback 1").failed(1).contains("PORT breaks the rule \"minimum\""));
    assert!(config("delete PORT").failed(1).contains("missing properties 'PORT'"));

    config("set PORT=9090 --instances a").ok();
    shell.until_has("watch", "9090");
    let ports = || ["a", "b"].map(|name| config(&format!("get PORT --instance {name}")).ok());
    assert_eq!(ports(), ["9090\n", "8080\n"]);
    assert!(config("set PORT=7070").failed(1).contains("while a release is staged"));
    config("widen --percent 100").ok();
    assert_eq!(ports(), ["9090\n", "9090\n"]);
    config("abort").ok();
    assert_eq!(ports(), ["8080\n", "8080\n"]);
    config("set PORT=7070 TOKEN=hunter3 --percent 1").ok();
    config("promote").ok();
    assert_eq!(config("rollback PORT").ok(), "version 9\n  ~ PORT: 7070 -> 8080\n");

    let client = cluster.client().await;
    client.compact(client.revision().await, true).await.unwrap();
    assert_eq!(config("diff 1 2").ok(), format!("version 1 -> 2\n{changes}"));
    assert_eq!(config("get TOKEN --version 2").ok(), "hunter2\n");
    assert_eq!(json_of(&shell, "config list --reveal")["values"]["TOKEN"], "hunter3");
    let second = &json_of(&shell, "config history LOG")["versions"][0];
    assert_eq!((&second["version"], &second["comment"]), (&json!(2), &json!("from-file")));
    assert!(second["author"].as_str().unwrap().starts_with("ada@"), "{second}");
    let masked = ["list", "history", "history -w json", "diff 2"].map(|line| config(line).ok());
    for output in masked.into_iter().chain([shell.until_has("watch", "\"version\":9")]) {
        assert!(output.contains("********") && !output.contains("hunter"), "{output}");
    }

    let body = r#"{"app": "default", "options": {"if_version": "3"}}"#;
    let stale = post(cluster.endpoint(0), "/quorate.v1.Config/Set", body).await.body;
    assert!(stale.contains("NOT_APPLIED"), "{stale}");
    assert_eq!(config("apps").ok(), "default\n");
    let marked = config("set --secret PORT=8080").ok();
    assert_eq!(marked, "marked as secret: PORT; the version is still 9\n");
    config("delete --all").ok();
    assert_eq!(config("apps").ok(), "");
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn rights_hold_in_another_keyspace_and_the_audit_log_has_no_secret() {
    let logs = tempfile::tempdir().unwrap();
    let audit = logs.path().join("audit.log");
    let cluster =
        Cluster::single(&["--bcrypt-cost=4", &format!("--audit-log={}", audit.display())]).await;
    let (shell, client) = (Shell::of(&cluster), cluster.client().await);
    shell.run("keyspace create shop").ok();
    shell.run("config set --keyspace shop --app other K=v").ok();
    let root = with_root(&client).await.with_keyspace("shop");
    for (name, kind) in
        [("owner", Type::Readwrite), ("reader", Type::Read), ("writer", Type::Write)]
    {
        add_user(&root, name, "pw").await;
        add_role(&root, name).await;
        grant_role(&root, name, name).await;
        allow(&root, name, kind, b"/quorate/config/web/", b"/quorate/config/web0").await.unwrap();
    }
    let config = |user: &str, line: &str| {
        shell.run(&format!("config --user {user}:pw --keyspace shop --app web {line}"))
    };
    config("owner", "set --secret TOKEN=hunter2").ok();
    assert!(config("reader", "history").ok().contains("set by owner\n"));
    assert_eq!(config("reader", "apps").ok(), "web\n");
    // A change that changes nothing, and a stale version, would both tell something about the app.
    for (user, line) in [
        ("reader", "set TOKEN=hunter2"),
        ("writer", "set K=v --if-version 7"),
        ("writer", "get TOKEN"),
        ("owner", "list --app other"),
    ] {
        assert_eq!(config(user, line).failed(1), "Error: etcdserver: permission denied\n");
    }

    let reader = as_user(&client, "reader", "pw").await.with_keyspace("shop");
    let watch = ConfigWatchRequest { app: "web".to_owned(), reveal: true, ..Default::default() };
    let mut stream = ConfigClient::new(reader.channel()).watch(watch).await.unwrap().into_inner();
    assert_eq!(stream.message().await.unwrap().unwrap().entries[0].value, "hunter2");
    let revoke = crate::support::api::AuthUserRevokeRoleRequest {
        name: "reader".into(),
        role: "reader".into(),
    };
    root.auth().user_revoke_role(revoke).await.unwrap();
    config("owner", "set TOKEN=hunter3").ok();
    let ended = timeout(CALL_LIMIT, stream.message()).await.unwrap().unwrap_err();
    assert_eq!(ended.code(), Code::PermissionDenied);

    let log = shell.until_has(audit.to_str().unwrap(), "/quorate/config/web/versions/0000000002");
    assert!(log.contains("/quorate.v1.Config/Set") && !log.contains("hunter"), "{log}");
}

/// Raises two keys together until they reach `goal`, and returns the versions that were acknowledged.
async fn count_up(client: quorate_client::Client, goal: u64) -> Vec<u64> {
    let mut acknowledged = Vec::new();
    loop {
        let get = ConfigGetRequest { app: "web".to_owned(), ..Default::default() };
        let Ok(ConfigGetResponse { version, .. }) = client.config_get(get).await else { continue };
        if version >= goal {
            return acknowledged;
        }
        let entry = |key: &str| ConfigEntry {
            key: key.into(),
            value: (version + 1).to_string(),
            secret: false,
        };
        let options = Some(ConfigChangeOptions { if_version: Some(version), ..Default::default() });
        let entries = vec![entry("A"), entry("B")];
        match client
            .config_set(ConfigSetRequest {
                app: "web".into(),
                entries,
                options,
                ..Default::default()
            })
            .await
        {
            Ok(changed) => acknowledged.push(changed.version),
            Err(WriteError::NotApplied(_) | WriteError::Unknown(_)) => {}
        }
    }
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn concurrent_changes_are_atomic_while_the_leader_dies() {
    let mut cluster = Cluster::three(&[]).await;
    let (shell, leader) = (Shell::of(&cluster), cluster.leader().await);
    shell.run("config set --app web A=1 B=1").ok();
    // The watch begins at the member that is killed.
    let mut endpoints = shell.endpoints.clone();
    endpoints.swap(0, leader);
    let client = quorate_client::Client::new(Options { endpoints, ..Options::default() }).unwrap();
    let mut watcher =
        client.config_watch(ConfigWatchRequest { app: "web".into(), ..Default::default() });
    let story = async {
        let mut seen = watcher.next().await.unwrap().version;
        let writers: Vec<_> = (0..3).map(|_| tokio::spawn(count_up(client.clone(), 30))).collect();
        while seen < 30 {
            let Ok(config) = watcher.next().await else { continue };
            let values: Vec<u64> =
                config.entries.iter().map(|it| it.value.parse().unwrap()).collect();
            assert!(config.version > seen && values == [config.version; 2], "{config:?}");
            seen = config.version;
            if seen >= 5 {
                cluster.kill(leader);
            }
        }
        let mut acknowledged = std::collections::BTreeSet::new();
        for writer in writers {
            let is_new =
                writer.await.unwrap().into_iter().all(|version| acknowledged.insert(version));
            assert!(is_new, "two writers were given the same version");
        }
    };
    timeout(Duration::from_secs(120), story).await.expect("the writers and the watcher finish");
    assert_eq!(
        json_of(&shell, "config history --app web")["versions"].as_array().unwrap().len(),
        30
    );
}
