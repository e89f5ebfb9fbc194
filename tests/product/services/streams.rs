//! Event streams on one member: the API through the Rust client and as JSON, rights, guards, quotas, and the commands.

use std::time::Duration;

use quorate_client::etcd::authpb::permission::Type;
use quorate_client::etcd::calls::Rpc;
use quorate_client::native::streams_client::StreamsClient;
use quorate_client::native::{self as pb, StreamEvent, StreamReason, StreamSelection};
use quorate_client::streams::{Aggregate, ApplicationError, StreamError, Streams};
use quorate_client::{Credentials, Fence, Options, Outcome};
use tonic::Status;

use super::shell::Shell;
use crate::commands::ctl::Member;
use crate::contract::auth::{FLAGS, add_role, add_user, allow, grant_role, with_root};
use crate::support::client::CALL_LIMIT;
use crate::support::{Client, Cluster, Code, api, eventually, http};

/// Makes a valid call of the service, for the table of rights.
pub async fn call(client: &Client, rpc: Rpc) -> Result<(), Status> {
    let (mut streams, name) = (StreamsClient::new(client.channel()), || "t".to_owned());
    macro_rules! send {
        ($method:ident, $request:ident { $($field:ident: $value:expr),* }) => {{
            #[allow(clippy::needless_update)]
            streams.$method(pb::$request { $($field: $value,)* ..Default::default() }).await.map(drop)
        }};
    }
    match rpc {
        Rpc::StreamsAppend => send!(append, StreamAppendRequest { events: vec![event("")] }),
        Rpc::StreamsRead => send!(read, StreamReadRequest {}),
        Rpc::StreamsSubscribe => send!(subscribe, StreamSubscribeRequest {}),
        Rpc::StreamsList => send!(list, StreamListRequest {}),
        Rpc::StreamsRetain => send!(retain, StreamRetainRequest {}),
        Rpc::StreamsSaveSnapshot => {
            send!(save_snapshot, StreamSaveSnapshotRequest { stream: name() })
        }
        Rpc::StreamsGetSnapshot => send!(get_snapshot, StreamGetSnapshotRequest { stream: name() }),
        Rpc::StreamsGetTracking => send!(get_tracking, StreamGetTrackingRequest { source: name() }),
        Rpc::StreamsCreateGroup => send!(create_group, StreamCreateGroupRequest { group: name() }),
        Rpc::StreamsDeleteGroup => send!(delete_group, StreamDeleteGroupRequest { group: name() }),
        Rpc::StreamsListGroups => send!(list_groups, StreamListGroupsRequest {}),
        Rpc::StreamsReceive => send!(receive, StreamReceiveRequest { group: name() }),
        Rpc::StreamsSettle => send!(settle, StreamSettleRequest { group: name() }),
        other => unreachable!("{other:?} is no call of streams"),
    }
}

pub fn options(endpoints: &[&str]) -> Options {
    let endpoints = endpoints.iter().map(|endpoint| (*endpoint).to_owned()).collect();
    Options { endpoints, request_timeout: Some(CALL_LIMIT), ..Options::default() }
}

fn connect(cluster: &Cluster) -> quorate_client::Client {
    quorate_client::Client::new(options(&[cluster.endpoint(0)])).unwrap()
}

pub fn event(data: impl ToString) -> StreamEvent {
    StreamEvent::new("Added", data.to_string())
}

pub fn subscription(selection: StreamSelection) -> pb::StreamSubscribeRequest {
    pb::StreamSubscribeRequest { selection: Some(selection), after: Some(0), ..Default::default() }
}

pub async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(4 * CALL_LIMIT, future).await.expect("in time")
}

fn reason<T: std::fmt::Debug>(result: Result<T, StreamError>) -> StreamReason {
    let error = result.expect_err("refused");
    assert_eq!(error.outcome(), Outcome::NotApplied);
    error.reason().unwrap_or_else(|| panic!("no refusal: {error}"))
}

fn code<T: std::fmt::Debug>(result: Result<T, StreamError>) -> Option<Code> {
    match result.expect_err("refused") {
        StreamError::Call(error) => error.code(),
        other => panic!("{other}"),
    }
}

async fn create_group(streams: &Streams, group: &str, selection: StreamSelection) {
    let settings = pb::StreamGroupSettings {
        selection: Some(selection),
        ack_timeout_ms: 3_600_000,
        ..Default::default()
    };
    let request =
        pb::StreamCreateGroupRequest { group: group.to_owned(), settings: Some(settings) };
    streams.create_group(request).await.unwrap();
}

#[derive(Default)]
struct Sum {
    total: u64,
    /// The events that this value has applied itself.
    applied: u64,
}

impl Aggregate for Sum {
    const SNAPSHOT_EVERY: u64 = 10;

    fn apply(&mut self, event: &StreamEvent) -> Result<(), ApplicationError> {
        self.total += str::from_utf8(&event.data)?.parse::<u64>()?;
        self.applied += 1;
        Ok(())
    }

    fn snapshot(&self) -> Option<Vec<u8>> {
        Some(self.total.to_be_bytes().into())
    }

    fn restore(snapshot: &[u8]) -> Option<Sum> {
        Some(Sum { total: u64::from_be_bytes(snapshot.try_into().ok()?), applied: 0 })
    }
}

#[tokio::test]
async fn streams_keep_their_rules_for_the_rust_client() {
    let cluster = Cluster::single(&["--max-watchers=2"]).await;
    let client = connect(&cluster);
    one_of_many_writers_wins(&client.streams()).await;
    aggregates_survive_races_and_truncation(&client.streams()).await;
    a_group_keeps_its_checkpoint_below_every_gap(&client.streams()).await;
    retention_goes_on_in_the_background(&client.streams()).await;
    json_has_typed_refusals(cluster.endpoint(0)).await;
    a_guard_fails_only_the_appends_to_its_stream(&cluster).await;
    a_full_keyspace_refuses_appends_and_takes_a_retention(&client).await;
    a_keyspace_that_is_created_again_has_another_history(&cluster).await;
    subscriptions_and_config_watches_count_as_watchers(&cluster).await;
}

async fn one_of_many_writers_wins(streams: &Streams) {
    let mut writers = tokio::task::JoinSet::new();
    for number in 0..20 {
        let fail_if_match = Some(StreamSelection::all().matching(&[], &["name:ada"]));
        let request = pb::StreamAppendRequest {
            events: vec![event(number).with_tag("name:ada").with_id(format!("user-{number}"))],
            condition: Some(pb::StreamCondition { fail_if_match, after: 0 }),
            ..Default::default()
        };
        let streams = streams.clone();
        writers.spawn(async move { (streams.append(request.clone()).await, request) });
    }
    let (mut won, lost): (Vec<_>, Vec<_>) =
        writers.join_all().await.into_iter().partition(|it| it.0.is_ok());
    assert_eq!(won.len(), 1);
    assert!(lost.into_iter().all(|(result, _)| reason(result) == StreamReason::ConditionFailed));
    let mut request = won.remove(0).1;
    let repeated = streams.append(request.clone()).await.unwrap();
    assert_eq!((repeated.positions, repeated.duplicate), (vec![1], true));
    request.events.push(event("new"));
    assert_eq!(reason(streams.append(request).await), StreamReason::PartlyKnown);
    let huge = streams.append_to("big", None, [event("x".repeat(1_600_000))]).await;
    assert!(huge.unwrap_err().to_string().contains("--max-request-bytes"));
}

async fn aggregates_survive_races_and_truncation(streams: &Streams) {
    let add_up_to_25 = async || {
        let mut sum = streams.load::<Sum>("sum").await.unwrap();
        let decide =
            |sum: &Sum| if sum.total < 25 { Ok(vec![event(1)]) } else { Err("full".into()) };
        while sum.execute(decide).await.is_ok() {}
    };
    tokio::join!(add_up_to_25(), add_up_to_25(), add_up_to_25());
    let retention = Some(pb::StreamRetention { truncate: 20, ..Default::default() });
    streams.retain(pb::StreamRetainRequest { stream: "sum".into(), retention }).await.unwrap();
    let sum = streams.load::<Sum>("sum").await.unwrap();
    assert_eq!((sum.version(), sum.state().total, sum.state().applied), (25, 25, 5));
    let behind = streams.subscribe(subscription(StreamSelection::of(["sum"]))).await;
    assert_eq!(reason(behind), StreamReason::Removed);
    assert_eq!(
        reason(streams.append_to("sum", Some(0), [event(1)]).await),
        StreamReason::WrongVersion
    );
}

async fn a_group_keeps_its_checkpoint_below_every_gap(streams: &Streams) {
    create_group(streams, "mail", StreamSelection::of(["jobs"])).await;
    let hour = Duration::from_secs(3_600);
    let (one, two) = (
        streams.consumer("mail", hour).await.unwrap(),
        streams.consumer("mail", hour).await.unwrap(),
    );
    let seen = |deliveries: Result<Vec<pb::StreamDelivery>, StreamError>| -> Vec<(u64, u32)> {
        deliveries
            .unwrap()
            .into_iter()
            .map(|it| (it.record.unwrap().position, it.attempt))
            .collect()
    };
    let (first, appended) =
        tokio::join!(one.receive(2, hour), streams.append_to("jobs", None, (0..3).map(event)));
    let [a, b, c] = appended.unwrap().positions[..] else { panic!("three positions") };
    assert_eq!(seen(first), [(a, 1), (b, 1)]);
    assert_eq!(seen(two.receive(9, hour).await), [(c, 1)]);
    assert_eq!(two.acknowledge(&[c]).await.unwrap().checkpoint, a - 1);
    assert_eq!(one.park(&[a], "no address").await.unwrap().checkpoint, a - 1);
    // The deadline is an hour away, so only the end of the session can free the event.
    let (freed, closed) = tokio::join!(two.receive(9, hour), one.close());
    assert_eq!((seen(freed), closed.is_ok()), (vec![(b, 2)], true));
    assert_eq!(two.acknowledge(&[b]).await.unwrap().checkpoint, a - 1);
    let replay =
        pb::StreamSettleRequest { group: "mail".into(), replay: vec![a], ..Default::default() };
    assert_eq!(streams.settle(replay).await.unwrap().checkpoint, a - 1);
    assert_eq!(seen(two.receive(9, hour).await), [(a, 1)]);
    assert_eq!(two.acknowledge(&[a]).await.unwrap().checkpoint, c);
    assert_eq!(seen(two.receive(9, Duration::from_millis(50)).await), []);
}

async fn retention_goes_on_in_the_background(streams: &Streams) {
    let retention = Some(pb::StreamRetention { max_count: 3, ..Default::default() });
    streams.retain(pb::StreamRetainRequest { stream: "sensor".into(), retention }).await.unwrap();
    streams.append_to("sensor", None, (0..600).map(event)).await.unwrap();
    let list = pb::StreamListRequest { prefix: "sensor".into(), ..Default::default() };
    let is_trimmed = async || streams.list(list.clone()).await.unwrap().streams[0].removed == 597;
    eventually("all but three events are removed", CALL_LIMIT, is_trimmed).await;
}

async fn json_has_typed_refusals(endpoint: &str) {
    let body = r#"{"events": [{"stream": "sum", "type": "T"}], "expected": [{"stream": "sum", "version": 3}]}"#;
    let details = &http::post(endpoint, "/quorate.v1.Streams/Append", body).await.json()["details"];
    assert_eq!(details[0]["outcome"], "OUTCOME_NOT_APPLIED");
    assert_eq!(
        (&details[1]["reason"], &details[1]["number"]),
        (&"STREAM_REASON_WRONG_VERSION".into(), &"25".into())
    );
}

async fn a_guard_fails_only_the_appends_to_its_stream(cluster: &Cluster) {
    let (client, prefix) = (connect(cluster), "/quorate/streams/stream/guarded".into());
    client.guard_set(pb::GuardSetRequest { prefix, lock: "lock".into() }).await.unwrap();
    let token = cluster.client().await.write("lock/holder", "").await;
    let fences = vec![Fence { lock: "lock".into(), token }];
    let holder =
        quorate_client::Client::new(Options { fences, ..client.options().clone() }).unwrap();
    let mut writers = tokio::task::JoinSet::new();
    let cases = [(&client, "free", true), (&client, "guarded", false), (&holder, "guarded", true)];
    for (client, stream, is_allowed) in cases.into_iter().cycle().take(30) {
        let streams = client.streams();
        writers
            .spawn(async move { (streams.append_to(stream, None, [event(1)]).await, is_allowed) });
    }
    for (result, is_allowed) in writers.join_all().await {
        assert_eq!(result.is_ok(), is_allowed, "{result:?}");
    }
    // The retention of the whole log can remove the events of the guarded stream.
    let retention = Some(pb::StreamRetention { max_count: 1_000_000, ..Default::default() });
    let retain_all = pb::StreamRetainRequest { stream: String::new(), retention };
    let refusal = client.streams().retain(retain_all.clone()).await.unwrap_err();
    assert!(refusal.to_string().contains("fenced"), "{refusal}");
    holder.streams().retain(retain_all).await.unwrap();
}

async fn a_keyspace_that_is_created_again_has_another_history(cluster: &Cluster) {
    let (shell, all) = (Shell::of(cluster), subscription(StreamSelection::all()));
    let streams = connect(cluster).keyspace("again").unwrap().streams();
    shell.run("keyspace create again").ok();
    let history = streams.subscribe(all.clone()).await.unwrap().history();
    let resumed = pb::StreamSubscribeRequest { history, ..all };
    streams.subscribe(resumed.clone()).await.unwrap();
    shell.run("keyspace delete again").ok();
    shell.run("keyspace create again").ok();
    assert_eq!(reason(streams.subscribe(resumed).await), StreamReason::OtherHistory);
}

async fn subscriptions_and_config_watches_count_as_watchers(cluster: &Cluster) {
    let (client, app) = (connect(cluster), "web".to_owned());
    let subscribe =
        async || client.streams().subscribe(subscription(StreamSelection::of(["free"]))).await;
    let request = pb::ConfigWatchRequest { app, ..Default::default() };
    let watch = async || {
        let mut watcher = client.config_watch(request.clone());
        watcher.next().await.map(|_| watcher)
    };
    let (first, second) = (subscribe().await.unwrap(), watch().await.unwrap());
    assert_eq!(code(subscribe().await), Some(Code::ResourceExhausted));
    assert_eq!(watch().await.unwrap_err().code(), Some(Code::ResourceExhausted));
    drop((first, second));
    let has_room = async || matches!(tokio::join!(subscribe(), watch()), (Ok(_), Ok(_)));
    eventually("both watchers are gone", CALL_LIMIT, has_room).await;
}

async fn a_full_keyspace_refuses_appends_and_takes_a_retention(client: &quorate_client::Client) {
    let settings = Some(pb::KeyspaceSettings { max_bytes: 20_000, ..Default::default() });
    let create = pb::KeyspaceCreateRequest { name: "small".into(), settings, ..Default::default() };
    client.keyspace_create(create).await.unwrap();
    let streams = client.keyspace("small").unwrap().streams();
    let append = async || streams.append_to("s", None, [event("x".repeat(12_000))]).await;
    assert_eq!(append().await.unwrap().positions, [1], "each keyspace has its own order");
    assert_eq!(code(append().await), Some(Code::ResourceExhausted));
    let retention = Some(pb::StreamRetention { truncate: 1, ..Default::default() });
    streams.retain(pb::StreamRetainRequest { stream: "s".into(), retention }).await.unwrap();
}

#[tokio::test]
async fn rights_go_by_stream_and_end_open_subscriptions() {
    let cluster = Cluster::single(FLAGS).await;
    let root = with_root(&cluster.client().await).await;
    add_user(&root, "ada", "pw").await;
    add_role(&root, "orders").await;
    grant_role(&root, "ada", "orders").await;
    for prefix in ["/quorate/streams/stream/order-", "/quorate/streams/group/mail/"] {
        let end = quorate_client::prefix_end(prefix.as_bytes());
        allow(&root, "orders", Type::Readwrite, prefix.as_bytes(), &end).await.unwrap();
    }
    let credentials = Some(Credentials::Password { name: "ada".into(), password: "pw".into() });
    let client =
        quorate_client::Client::new(Options { credentials, ..options(&[cluster.endpoint(0)]) })
            .unwrap();
    let (ada, denied) = (client.streams(), Some(Code::PermissionDenied));
    ada.append_to("order-1", Some(0), [event(1)]).await.unwrap();
    assert_eq!(code(ada.append_to("salary", None, [event(1)]).await), denied);
    let own = pb::StreamAppendRequest {
        events: vec![event(1).in_stream("order-1")],
        ..Default::default()
    };
    let expected = vec![pb::StreamExpectation::version("salary", 7)];
    assert_eq!(code(ada.append(pb::StreamAppendRequest { expected, ..own.clone() }).await), denied);
    let condition = Some(pb::StreamCondition::default());
    assert_eq!(code(ada.append(pb::StreamAppendRequest { condition, ..own }).await), denied);
    assert_eq!(code(ada.read(pb::StreamReadRequest::default()).await), denied);
    assert_eq!(client.kv().put("/quorate/streams/db/head", "x").await.unwrap_err().code(), denied);

    create_group(&ada, "mail", StreamSelection::of(["order-1"])).await;
    let consumer = ada.consumer("mail", CALL_LIMIT).await.unwrap();
    assert_eq!(consumer.receive(1, CALL_LIMIT).await.unwrap().len(), 1);
    consumer.close().await.expect("the consumer's key is within its rights");

    let mut events = ada.subscribe(subscription(StreamSelection::of(["order-1"]))).await.unwrap();
    assert_eq!(events.next().await.unwrap().position, 1);
    let revoke = api::AuthUserRevokeRoleRequest { name: "ada".into(), role: "orders".into() };
    root.auth().user_revoke_role(revoke).await.unwrap();
    let secret = pb::StreamAppendRequest {
        events: vec![event(2).in_stream("order-1")],
        ..Default::default()
    };
    StreamsClient::new(root.channel()).append(secret).await.unwrap();
    assert_eq!(code(soon(events.next()).await), denied);
}

#[test]
fn the_commands_append_read_and_consume() {
    let member = Member::start();
    let (placed, paid) =
        ("1\torder-7\t1\tPlaced\tc:3\t{\"a\":1}\n", "2\torder-7\t2\tPaid\t\t\"\\x1b[2J\\n\"\n");
    for (line, expected) in [
        (
            "append order-7 Placed {\"a\":1} --expect 0 --id p --tag c:3",
            "appended at position 1, version 1\n",
        ),
        (
            "append order-7 Placed {\"a\":1} --expect 0 --id p --tag c:3",
            "already appended at position 1, version 1\n",
        ),
        (
            "append order-7 Paid - --expect exists -w json",
            "{\"position\":2,\"version\":2,\"duplicate\":false}\n",
        ),
        ("read --tag c:3", placed),
        ("read order-7 --backwards --limit 1", paid),
        ("subscribe --any --after 1 --limit 1", paid),
        ("snapshot order-7 1 state", "snapshot saved\n"),
        ("snapshot order-7", "version 1: state\n"),
        (
            "group create mail --type Placed -w json",
            "{\"group\":\"mail\",\"checkpoint\":0,\"cursor\":0,\"pending\":0,\"parked\":0,\"events\":\"types Placed\"}\n",
        ),
        ("group consume mail --limit 1", placed),
        (
            "group replay mail -w json",
            "{\"group\":\"mail\",\"checkpoint\":2,\"cursor\":2,\"pending\":0,\"parked\":0,\"events\":\"types Placed\"}\n",
        ),
        ("retain order-7 --max-count 1", "retention: at most 1 events\n"),
        (
            "list order -w json",
            "{\"stream\":\"order-7\",\"version\":2,\"position\":2,\"removed\":1,\"max_count\":1}\n",
        ),
        ("read order-7 --skip-removed", paid),
    ] {
        let input = if line.contains(" - ") { "\x1b[2J\n" } else { "" };
        assert_eq!(member.prints(&format!("stream {line}"), input), expected, "{line}");
    }
    refusals_have_exit_codes(&member);
}

fn refusals_have_exit_codes(member: &Member) {
    member.prints("stream append y Old", "");
    member.prints("stream retain y --truncate 1", "");
    for (line, exit, text) in [
        ("append order-7 Paid --expect 1", 7, "stream \"order-7\" has version 2"),
        ("append x Paid --fail-if-type Paid", 7, "the event at position 2 matches"),
        ("append order-7 Other --id p", 1, "a different event has the id \"p\""),
        ("read order-7", 1, "retention has removed events up to position 1"),
        ("group create late order-7", 1, "take --after and --skip-removed"),
        ("append x Paid --fail-if-tag t --fail-if-after 1", 7, "retention has removed"),
        ("append x Paid --id=", 1, "try '--help'"),
        ("subscribe --after 9", 1, "position 9 does not exist yet"),
        ("group consume nobody", 1, "there is no consumer group \"nobody\""),
    ] {
        let words: Vec<_> = ["stream"].into_iter().chain(line.split(' ')).collect();
        let (code, _, error) = member.run(&words, "");
        assert!(code == exit && error.contains(text), "{line}: {code} {error}");
    }
}
