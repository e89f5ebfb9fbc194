//! The audit record of every call of every face. A new gRPC call or Consul endpoint does not compile without a row, and
//! each Redis command is sent as the table of commands describes it.

use std::path::PathBuf;

use bytes::Bytes;
use quorate_client::etcd::authpb::permission::Type;
use quorate_client::etcd::calls::Rpc;
use quorate_client::native::{KeyspaceKind, KeyspaceSettings};
use quorate_consul::route::{self, Endpoint};
use quorate_resp::table;
use serde_json::json;

use super::*;
use crate::contract::auth::{FLAGS, add_role, add_user, allow, as_user, grant_role, with_root};
use crate::contract::auth_table::{call, prepare, refusal, takes};
use crate::redis::client::{LISTEN, Redis, request};
use crate::redis::databases::{create, create_with};

/// A member with an audit log.
struct Audited {
    cluster: Cluster,
    path: PathBuf,
    /// The number of lines that were taken.
    taken: usize,
    _directory: tempfile::TempDir,
}

impl Audited {
    async fn start(databases: &str) -> Audited {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("audit.log");
        let flags = [format!("--audit-log={}", path.display()), format!("--redis-db={databases}")];
        let cluster = Cluster::single(&[FLAGS[0], LISTEN, CONSUL, &flags[0], &flags[1]]).await;
        Audited { cluster, path, taken: 0, _directory: directory }
    }

    /// The records of the calls that have ended since the last time.
    async fn take(&mut self) -> Vec<Value> {
        let mark = format!("mark-{}", self.taken);
        self.cluster.client().await.with_keyspace(&mark).range(get("k")).await.unwrap_err();
        let read = || std::fs::read_to_string(&self.path).unwrap();
        eventually("the mark is recorded", LIMIT, async || read().contains(&mark)).await;
        let text = read();
        let lines = text.lines().skip(self.taken).take_while(|line| !line.contains(&mark));
        let lines: Vec<&str> = lines.collect();
        self.taken += lines.len() + 1;
        assert!(lines.iter().all(|line| line.len() <= 16 << 10), "a record has at most 16 KiB");
        let records = lines.iter().map(|line| serde_json::from_str::<Value>(line).unwrap());
        records.filter(|it| it["call"].is_string() && it["intent"].is_null()).collect()
    }
}

/// What a record says that its call was about: the keyspace, the subject, and the first key.
fn about(record: &Value) -> String {
    let touch = &record["touches"][0];
    let parts = [&record["keyspace"], &record["subject"], &touch[0], &touch[1]];
    parts.iter().filter_map(|part| part.as_str()).collect::<Vec<_>>().join(" ")
}

/// A row that ends with `*` stands for all texts that begin like it, and `?` stands for `r` or `w`.
fn fits(row: &str, about: &str) -> bool {
    if let Some(key) = row.strip_prefix('?') {
        return about.get(1..) == Some(key);
    }
    row.strip_suffix('*').map_or(row == about, |start| about.starts_with(start))
}

/// What the record of root's call is about.
fn row_of_rpc(rpc: Rpc) -> &'static str {
    use Rpc::*;
    match rpc {
        KvRange | KvRangeStream | WatchWatch | RedisExecute => "r t/k",
        DataGet | DataScan | DataTransact | DataWatch | DataHistory => "r t/k",
        KvPut | KvTxn | DataPut | DataDelete | DataBatch => "w t/k",
        KvDeleteRange => "w t/gone",
        LeaseLeaseRevoke => "w keys of lease 7e58",
        LeaseLeaseTimeToLive | LeaseLeaseLeases => "r keys of lease *",
        LockLock => "r t/l/7e57",
        LockUnlock => "w t/l/0",
        ElectionCampaign => "r t/e/7e57",
        ElectionProclaim | ElectionResign => "r t/e/1",
        ElectionLeader => "r t/e/",
        ElectionObserve => "r t/observed/",
        GuardSet | GuardRemove => "guard guarded/",
        AuthAuthEnable | AuthAuthDisable => "authentication",
        AuthAuthenticate | AuthUserGet => "user root",
        AuthUserAdd => "user new",
        AuthUserDelete | AuthUserChangePassword => "user ghost",
        AuthUserGrantRole | AuthUserRevokeRole => "user ghost, role ghost",
        AuthRoleAdd | AuthRoleGet | AuthRoleDelete => "role ghost",
        AuthRoleGrantPermission => "role ghost, Read on a to b",
        AuthRoleRevokePermission => "role ghost, a to b",
        KeyspaceCreate | KeyspaceAlter | KeyspaceSync | KeyspaceDelete => "t",
        ClusterMemberAdd => "member *",
        ClusterMemberRemove | ClusterMemberUpdate | ClusterMemberPromote => "member 3039",
        PlacementSet | MaintenanceMoveLeader => "member 3039",
        ConfigSet | ConfigGet | ConfigHistory | ConfigDiff => "r /quorate/config/*",
        ConfigRollback | ConfigRelease | ConfigDelete | ConfigWatch => "r /quorate/config/*",
        DiscoveryRegister | DiscoveryDeregister | DiscoveryUpdateCheck => "r /quorate/*",
        DiscoveryList | DiscoveryResolve | DiscoveryWatch => "r /quorate/*",
        StreamsRead | StreamsSubscribe | StreamsList | StreamsListGroups => "r /quorate/*",
        StreamsGetSnapshot | StreamsGetTracking => "r /quorate/*",
        StreamsAppend | StreamsRetain | StreamsSaveSnapshot => "w /quorate/*",
        StreamsCreateGroup | StreamsDeleteGroup | StreamsReceive | StreamsSettle => "w /quorate/*",
        CutScan => "r \\x00",
        // The requests of these calls name the default keyspace, or none that exists, or cannot be served in the
        // default one.
        KeyspaceDescribe | MonitorHeatMap | BackupSave | CutDecisions | DataUpdate => "",
        KvCompact | LeaseLeaseGrant | LeaseLeaseKeepAlive | DataNewOperationId => "",
        AuthAuthStatus | AuthUserList | AuthRoleList | GuardList | ConfigList => "",
        ClusterMemberList | PlacementList | KeyspaceList | GossipSuspicion | GossipAvoid => "",
        MaintenanceAlarm | MaintenanceStatus | MaintenanceDefragment | MaintenanceHash => "",
        MaintenanceHashKV | MaintenanceSnapshot | MaintenanceDowngrade | CutBegin => "",
        IdsNext | IdsGetLayout | IdsSetLayout | MonitorWatch | FaultsApply => "",
        LaboratoryList | LaboratoryPlay | LaboratoryCheck | LedgerOperatorInstruct => "",
        LedgerAppend | LedgerGet | LedgerFollow | LedgerFile | LedgerProve | LedgerDescribe => "",
        _ => panic!("{rpc:?} has no row"),
    }
}

/// The body of a request, what the record of root's request is about, and whether a user without rights may send it.
fn row_of_endpoint(endpoint: Endpoint) -> (&'static str, &'static str, bool) {
    use Endpoint::*;
    match endpoint {
        KvGet => ("", "r /quorate/consul/kv/x", false),
        KvPut | KvDelete => ("", "w /quorate/consul/kv/x", false),
        Txn => (r#"[{"KV": {"Verb": "get", "Key": "x"}}]"#, "r /quorate/consul/kv/x", false),
        SessionCreate | SessionDestroy | SessionRenew => ("", "w /quorate/consul/session*", false),
        SessionInfo | SessionsOfNode | Sessions => ("", "r /quorate/consul/session*", false),
        EventFire => ("", "w /quorate/consul/event*", false),
        Events => ("", "r /quorate/consul/event*", false),
        Leader | Peers | Datacenters | AgentSelf | Members => ("", "", true),
        Read(_) => ("", "r /quorate/*", false),
        Register | Deregister => {
            (r#"{"Node": "x", "Address": "127.0.0.1"}"#, "w /quorate/*", false)
        }
        Agent(_) => (r#"{"Name": "x"}"#, "w /quorate/*", false),
    }
}

/// One call: its name, its user, whether it is allowed, and what its record is about.
type Row = (String, Option<&'static str>, bool, &'static str);

fn compare(rows: &[Row], records: &[Value]) {
    let mut wrong = Vec::new();
    for (call, user, is_allowed, row) in rows {
        let is_own = |record: &&Value| record["call"] == **call && record["user"].as_str() == *user;
        let own: Vec<&Value> = records.iter().filter(is_own).collect();
        let is_refused = own.iter().any(|record| record["allowed"] == false);
        if is_refused == *is_allowed || !own.iter().any(|record| fits(row, &about(record))) {
            wrong.push(format!("{call} by {user:?}: {is_allowed} {row:?}, found {}", json!(own)));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Sends every Redis command, with `1` for each argument.
fn send_redis_commands(cluster: &Cluster, user: Option<&'static str>, rows: &mut Vec<Row>) {
    let all = table::commands().flat_map(|spec| match spec.subcommands() {
        [] => std::slice::from_ref(spec),
        subcommands => subcommands,
    });
    for spec in all {
        let mut redis = Redis::connect(cluster, 0);
        if let Some(user) = user {
            let password = if user == "root" { "rootpw" } else { "pw" };
            assert_eq!(redis.ask(&format!("AUTH {user} {password}")), "OK");
        }
        let mut words: Vec<&str> = spec.name().split('|').collect();
        words.resize(words.len().max(spec.arity().unsigned_abs() as usize), "1");
        let arguments: Vec<Bytes> = words.iter().map(|word| Bytes::from(*word)).collect();
        redis.send(&request(&words));
        let is_about_keys = quorate_resp::Command::parse(&arguments)
            .is_ok_and(|command| !matches!(command, quorate_resp::Command::Absent(_)))
            && spec.keys(&arguments).next().is_some();
        // These commands come from a browser, and get no reply.
        let reply =
            if ["post", "host:"].contains(&words[0]) { String::new() } else { redis.reply() };
        let is_refused =
            ["-NOPERM", "-NOAUTH", "-WRONGPASS"].iter().any(|it| reply.starts_with(it));
        assert!(!is_about_keys || is_refused == (user != Some("root")), "{words:?}: {reply}");
        let row = if is_about_keys { "? 1" } else { "*" };
        rows.push((format!("redis/{}", spec.name()), user, !is_refused, row));
    }
}

#[tokio::test]
async fn every_call_has_its_record() {
    let mut log = Audited::start("0=default").await;
    let nobody = log.cluster.client().await;
    let root = with_root(&nobody).await;
    add_user(&root, "user", "pw").await;
    let user = as_user(&nobody, "user", "pw").await;
    let callers = [(None, &nobody), (Some("user"), &user), (Some("root"), &root)];
    let tokens = [String::new(), "user:pw".into(), nobody.login("root", "rootpw").await.unwrap()];
    log.take().await;

    let mut rows: Vec<Row> = Vec::new();
    let url = consul_url(&log.cluster, 0);
    for (method, path) in route::all() {
        let name = if path.ends_with("/state/") { "any" } else { "x" };
        let whole = format!("{path}{}", if path.ends_with('/') { name } else { "" });
        let endpoint = route::find(method, &whole).unwrap().endpoint;
        let (body, row, is_open) = row_of_endpoint(endpoint);
        for ((user, _), token) in callers.iter().zip(&tokens).skip(1) {
            consul(&url, token, method, &format!("{whole}?enable=false"), body).await;
            let is_root = *user == Some("root");
            let row = if is_root { row } else { "user user*" };
            rows.push((format!("consul/{method} {path}"), *user, is_root || is_open, row));
        }
    }
    for (user, _) in callers {
        send_redis_commands(&log.cluster, user, &mut rows);
    }
    prepare(&root).await;
    compare(&std::mem::take(&mut rows), &log.take().await);
    // What turns authentication off comes last.
    let mut all = Rpc::ALL.to_vec();
    all.sort_by_key(|rpc| *rpc == Rpc::AuthAuthDisable);
    for rpc in all {
        for (user, client) in callers {
            let _ = call(client, rpc).await;
            let is_allowed = refusal(takes(rpc), user.unwrap_or("nobody")).is_none();
            let row = if user == Some("root") { row_of_rpc(rpc) } else { "*" };
            rows.push((rpc.path().to_owned(), user, is_allowed, row));
        }
    }
    compare(&rows, &log.take().await);
}

/// The records of one call, each with these of its fields.
fn fields(records: &[Value], call: &str, names: &[&str]) -> Value {
    let own = records.iter().filter(|record| record["call"].as_str().unwrap().ends_with(call));
    own.map(|record| names.iter().map(|name| record[*name].clone()).collect::<Value>()).collect()
}

#[tokio::test]
async fn refusals_are_recorded_as_such_whatever_the_answer_says() {
    let mut log = Audited::start("0=default").await;
    let kinds = [KeyspaceKind::Strong, KeyspaceKind::Eventual, KeyspaceKind::Causal];
    for (name, kind) in ["strong", "eventual", "causal"].into_iter().zip(kinds) {
        create(&log.cluster, name, kind, 1).await;
    }
    let settings = KeyspaceSettings { shards: 2, ..Default::default() };
    create_with(&log.cluster, "shards", KeyspaceKind::Strong, settings).await;
    create(&log.cluster, "hidden", KeyspaceKind::Strong, 1).await;
    let root = with_root(&log.cluster.client().await).await;
    add_user(&root, "alice", "pw").await;
    add_role(&root, "alice").await;
    grant_role(&root, "alice", "alice").await;
    let keyspaces = ["default", "strong", "eventual", "causal", "shards"];
    for keyspace in keyspaces {
        allow(&root.with_keyspace(keyspace), "alice", Type::Read, b"a", b"").await.unwrap();
    }
    let alice = Json::log_in(&log.cluster, 0, "alice", "pw").await;
    log.take().await;

    let own = json!({"get": {"key": "YQ=="}});
    for keyspace in keyspaces {
        for second in [own.clone(), json!({"get": {"key": KEY}}), json!({"put": {"key": KEY}})] {
            let path = format!("/quorate.v1.Data/Batch?keyspace={keyspace}");
            alice.ok(&path, json!({"operations": [own, second]})).await;
        }
        let found = fields(&log.take().await, "Data/Batch", &["allowed"]);
        assert_eq!(found, json!([[true], [false], [false]]), "{keyspace}");
    }
    for name in ["hidden", "absent"] {
        alice.post(&format!("/v3/kv/range?keyspace={name}"), json!({"key": KEY})).await;
        alice.post("/quorate.v1.Keyspace/Describe", json!({"name": name})).await;
    }
    for name in ["alice", "unknown"] {
        log.cluster.client().await.login(name, "wrong").await.unwrap_err();
        Redis::connect(&log.cluster, 0).ask(&format!("AUTH {name} wrong"));
        consul(&consul_url(&log.cluster, 0), &format!("{name}:wrong"), "GET", "/v1/kv/k", "").await;
    }
    let records = log.take().await;
    for call in ["KV/Range", "Keyspace/Describe"] {
        let found = fields(&records, call, &["keyspace", "allowed"]);
        assert_eq!(found, json!([["hidden", false], ["absent", true]]), "{call}");
    }
    for call in ["Auth/Authenticate", "redis/auth", "consul/GET /v1/kv/"] {
        let found = fields(&records, call, &["subject", "allowed"]);
        assert_eq!(found, json!([["user alice", false], ["user unknown", false]]), "{call}");
    }
}

#[tokio::test]
async fn records_name_every_keyspace_and_stay_small() {
    let mut log = Audited::start("0=first,1=second").await;
    for name in ["first", "second"] {
        create(&log.cluster, name, KeyspaceKind::Eventual, 1).await;
    }
    let mut redis = Redis::ready(&log.cluster, 0);
    for line in ["COPY a b DB 1", "FLUSHDB", "FLUSHALL"] {
        assert!(!redis.ask(line).starts_with('-'), "{line}");
    }
    let records = log.take().await;
    let both = json!(["first", "second"]);
    for (call, all) in [("copy", &both), ("flushall", &both), ("flushdb", &Value::Null)] {
        assert_eq!(fields(&records, call, &["keyspace", "keyspaces"]), json!([["first", all]]));
    }

    let root = with_root(&log.cluster.client().await).await;
    let long = |number: usize| format!("{}{number}", "\u{1}".repeat(15_000));
    let line = (0..9).map(long).fold("MGET".to_owned(), |line, key| line + " " + &key);
    assert!(redis.ask(&line).starts_with("-NOAUTH"));
    assert_eq!(redis.ask("AUTH root rootpw"), "OK");
    redis.ask(&line);
    let nobody = log.cluster.client().await;
    nobody.login(&long(0), "pw").await.unwrap_err();
    nobody.with_keyspace(&"k".repeat(8_000)).range(get("k")).await.unwrap_err();
    let add = api::AuthUserGrantRoleRequest { user: long(0), role: long(1) };
    root.auth().user_grant_role(add).await.unwrap_err();
    root.txn(always(Vec::from_iter((0..40).map(|number| put(long(number), "v").op()))))
        .await
        .unwrap();
    let records = log.take().await;
    let counted = |call| {
        let own = records.iter().filter(move |record| record["call"] == call);
        let count = |it: &Value| it["touches"].as_array().unwrap().len() as u64;
        own.map(|it| (count(it), it["more"].as_u64().unwrap())).collect::<Vec<_>>()
    };
    assert_eq!(counted("redis/mget"), [(1, 8), (6, 3)]);
    assert_eq!(counted("/etcdserverpb.KV/Txn"), [(6, 34)]);
}
