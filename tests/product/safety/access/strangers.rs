//! A user without a permission in a keyspace uses up none of its limits, and does not learn its name.

use quorate_client::etcd::authpb::permission::Type;
use quorate_client::native::{KeyspaceKind, KeyspaceSettings};
use serde_json::json;

use super::*;
use crate::contract::auth::{FLAGS, add_role, add_user, allow, as_user, grant_role, with_root};
use crate::redis::client::{LISTEN, Redis};
use crate::redis::databases::{create, create_with};
use crate::support::api::alarm_request::AlarmAction;
use crate::support::api::*;

/// Turns authentication on, with the users `stranger` and `owner`. The owner may use the key `k` in these keyspaces.
async fn with_users(cluster: &Cluster, keyspaces: &[&str]) -> Client {
    let root = with_root(&cluster.client().await).await;
    add_user(&root, "stranger", "pw").await;
    add_user(&root, "owner", "pw").await;
    add_role(&root, "owner").await;
    grant_role(&root, "owner", "owner").await;
    for keyspace in keyspaces {
        allow(&root.with_keyspace(keyspace), "owner", Type::Readwrite, b"k", b"").await.unwrap();
    }
    root
}

#[tokio::test]
async fn a_stranger_uses_up_no_requests_and_learns_no_names() {
    let databases = "--redis-db=0=team-e,1=team-c,2=team-s,3=team-e:serial,4=team-x,5=team-none";
    let cluster = Cluster::single(&[FLAGS[0], LISTEN, databases]).await;
    let names = ["team-e", "team-c", "team-s", "team-x"];
    let kinds =
        [KeyspaceKind::Eventual, KeyspaceKind::Causal, KeyspaceKind::Strong, KeyspaceKind::Strong];
    for (name, kind) in names.into_iter().zip(kinds) {
        let shards = if name == "team-x" { 2 } else { 0 };
        let settings = KeyspaceSettings { max_requests: 1, shards, ..Default::default() };
        create_with(&cluster, name, kind, settings).await;
    }
    let root = with_users(&cluster, &names).await;
    let [mut stranger, mut owner] = ["stranger", "owner"].map(|name| {
        let mut redis = Redis::connect(&cluster, 0);
        assert_eq!(redis.ask(&format!("AUTH {name} pw")), "OK");
        redis
    });
    let lines = ["DBSIZE", "KEYS *", "SCAN 0", "RANDOMKEY", "GET k", "WAIT 0 0", "FLUSHALL"];
    for database in 0..6 {
        assert_eq!(stranger.ask(&format!("SELECT {database}")), "OK");
        for line in lines.repeat(4) {
            let reply = stranger.ask(line);
            assert!(reply.starts_with("-NOPERM") && !reply.contains("team"), "{line}: {reply}");
            assert_eq!(stranger.ask("INFO keyspace").trim(), "# Keyspace");
        }
        if database < 4 {
            assert_eq!(owner.ask(&format!("SELECT {database}")), "OK");
            assert_eq!(owner.ask("GET k"), "null", "database {database}");
        }
    }
    let stranger_over_json = Json::log_in(&cluster, 0, "stranger", "pw").await;
    let owner_over_json = Json::log_in(&cluster, 0, "owner", "pw").await;
    for name in names {
        let path = format!("/quorate.v1.Data/Get?keyspace={name}");
        for _ in 0..15 {
            assert_eq!(stranger_over_json.post(&path, json!({"key": KEY})).await.status, 404);
        }
        owner_over_json.ok(&path, json!({"key": KEY})).await;
    }
    // A user who loses its last permission is a stranger too, on a connection that has used the database.
    let revoke = AuthUserRevokeRoleRequest { name: "owner".to_owned(), role: "owner".to_owned() };
    root.auth().user_revoke_role(revoke).await.unwrap();
    assert!(owner.ask("DBSIZE").starts_with("-NOPERM"));
}

#[tokio::test]
async fn a_stranger_raises_no_alarm_and_sees_none_of_other_keyspaces() {
    let cluster = Cluster::single(&[FLAGS[0], "--quota-backend-bytes=500000"]).await;
    create(&cluster, "payroll", KeyspaceKind::Strong, 1).await;
    let root = with_users(&cluster, &["payroll"]).await;
    let stranger = as_user(&cluster.client().await, "stranger", "pw").await;
    let too_large = stranger.put(put("k", "v".repeat(600_000))).await;
    refused(too_large, Code::PermissionDenied, "etcdserver: permission denied");
    assert_eq!(root.alarm(AlarmAction::Get, 0, AlarmType::None).await.unwrap(), []);

    let payroll = root.with_keyspace("payroll");
    payroll.alarm(AlarmAction::Activate, 7, AlarmType::Nospace).await.unwrap();
    for (name, password, sees) in
        [("root", "rootpw", true), ("owner", "pw", true), ("stranger", "pw", false)]
    {
        let json = Json::log_in(&cluster, 0, name, password).await;
        let status = json.ok("/v3/maintenance/status", json!({})).await;
        let (_, report) = json.open("/quorate.v1.Monitor/Watch", json!({})).await;
        for told in [&status, &report["alarms"], &report["members"]] {
            assert_eq!(told.to_string().contains("payroll"), sees, "{name}: {told}");
        }
    }
}
