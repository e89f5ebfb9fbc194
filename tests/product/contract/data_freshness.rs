//! `quorate.v1.Data`: what an answer claims about its freshness, held against what a member cannot know; and the same API as JSON.

use std::time::{Duration, Instant};

use quorate_client::Client as RustClient;
use quorate_client::native::data_client::DataClient;
use quorate_client::native::{DataGetRequest, DataGetResponse, DataPutRequest, Level, Outcome};
use quorate_wire::failure;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tonic::Status;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;

use crate::support::http::{Answer, begin, post, send};
use crate::support::ports::free_ports;
use crate::support::{Client, Cluster, Code, eventually, shared, shared_endpoint};

/// How long a test waits for members that lost each other, or found each other again.
const PATIENCE: Duration = Duration::from_secs(30);

/// A cluster of three whose members dial each other through relays, and the member that is cut off from the others.
pub async fn with_relays() -> (Cluster, watch::Sender<Option<usize>>) {
    let ports = free_ports(6);
    let (cut, is_cut) = watch::channel(None);
    let mut routes = vec![Vec::new(); 3];
    for (from, routes) in routes.iter_mut().enumerate() {
        for to in (0..3).filter(|to| *to != from) {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            routes.push(format!("--peer-route=n{}={address}", to + 1));
            tokio::spawn(relay(listener, ports[3 + to], is_cut.clone(), [from, to]));
        }
    }
    let mut cluster = Cluster::spawn(&ports, &mut |i| routes[i].clone());
    cluster.until_ready().await.expect("the members start");
    (cluster, cut)
}

/// Passes connections on while neither end is cut off.
async fn relay(
    listener: TcpListener,
    port: u16,
    is_cut: watch::Receiver<Option<usize>>,
    ends: [usize; 2],
) {
    let concerns = move |cut: &Option<usize>| cut.is_some_and(|cut| ends.contains(&cut));
    while let Ok((mut from, _)) = listener.accept().await {
        let mut is_cut = is_cut.clone();
        tokio::spawn(async move {
            let passed = async {
                let mut to = TcpStream::connect(("127.0.0.1", port)).await?;
                tokio::io::copy_bidirectional(&mut from, &mut to).await
            };
            tokio::select! {
                biased;
                _ = is_cut.wait_for(concerns) => {}
                _ = passed => {}
            }
        });
    }
}

async fn get(
    client: &Client,
    level: Level,
    max_staleness_ms: Option<u64>,
) -> Result<DataGetResponse, Status> {
    let (key, level) = ("k".into(), level.into());
    let request = DataGetRequest { key, level, max_staleness_ms, ..Default::default() };
    Ok(DataClient::new(client.channel()).get(request).await?.into_inner())
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_follower_that_is_cut_off_knows_how_old_its_state_can_be() {
    let (cluster, cut) = with_relays().await;
    let all = RustClient::with_endpoints((0..3).map(|i| cluster.endpoint(i).to_owned())).unwrap();
    all.data().put("k", "old").await.unwrap();
    let behind = cluster.follower().await;
    let follower = cluster.client_of(behind).await;
    let fresh = get(&follower, Level::Local, Some(0)).await.unwrap();
    let served = fresh.served.unwrap();
    assert_eq!((served.level(), served.staleness_ms), (Level::Linearizable, Some(0)));
    let near = get(&follower, Level::Local, Some(60_000)).await.unwrap();
    let served = near.served.unwrap();
    assert_eq!((near.item.unwrap().value, served.level()), ("old".into(), Level::Local));
    assert!(served.staleness_ms.is_some_and(|age| (1..=60_000).contains(&age)), "{served:?}");

    cut.send_replace(Some(behind));
    let others = (0..3).filter(|i| *i != behind).map(|i| cluster.endpoint(i).to_owned());
    let others = RustClient::with_endpoints(others).unwrap();
    eventually("the others take a write", PATIENCE, async || {
        others.data().put("k", "new").await.is_ok()
    })
    .await;
    let acknowledged = Instant::now();
    let mut claims = 0;
    eventually("the state gets old", PATIENCE, async || {
        let missing_for = acknowledged.elapsed().as_millis() as u64;
        let read = get(&follower, Level::Local, None).await.expect("a local read never waits");
        assert_eq!(read.item.unwrap().value, "old");
        let staleness = read.served.unwrap().staleness_ms.expect("it knew the leader");
        assert!(staleness >= missing_for, "{staleness} ms, but a write misses for {missing_for}");
        claims += 1;
        missing_for > 1_500
    })
    .await;
    assert!(claims > 3, "only {claims} answers");

    let refused = get(&follower, Level::Local, Some(1_000)).await.expect_err("it is older");
    assert_eq!(refused.code(), Code::Unavailable);
    assert!(refused.message().contains("the request allows 1000 ms"), "{refused}");
    let failure = failure::of_status(&refused).expect("each failure says what became of it");
    assert_eq!((failure.outcome(), failure.retry), (Outcome::NotApplied, true));
    // The client finds a member that is fresh enough.
    let local = all.clone().data().local(Some(Duration::from_secs(1))).within(PATIENCE);
    for _ in 0..3 {
        assert_eq!(local.get("k").await.unwrap().value.unwrap().value, "new");
    }
    let lost = DataPutRequest { key: "k".into(), value: "lost?".into(), ..Default::default() };
    let lost = DataClient::new(follower.channel()).put(lost).await.expect_err("no majority");
    let failure = failure::of_status(&lost).expect("each failure says what became of it");
    assert_eq!((failure.outcome(), failure.retry), (Outcome::Unknown, true), "{lost}");

    cut.send_replace(None);
    eventually("the follower has caught up", PATIENCE, async || {
        let read = get(&follower, Level::Local, None).await.unwrap();
        let age = read.served.unwrap().staleness_ms.expect("it knew the leader");
        read.item.unwrap().value != "old" && age < 1_500
    })
    .await;
}

async fn call(method: &str, body: Value) -> Answer {
    let path = format!("/quorate.v1.Data/{method}");
    post(shared_endpoint().await, &path, &body.to_string()).await
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn json_reaches_every_method_that_reflection_names() {
    let mut reflection = ServerReflectionClient::new(shared().await.channel());
    let symbol = MessageRequest::FileContainingSymbol("quorate.v1.Data".to_owned());
    let request = ServerReflectionRequest { host: String::new(), message_request: Some(symbol) };
    let answer = reflection.server_reflection_info(tokio_stream::once(request)).await.unwrap();
    let message = answer.into_inner().message().await.unwrap().unwrap();
    let Some(MessageResponse::FileDescriptorResponse(files)) = message.message_response else {
        panic!("no description of the service: {message:?}");
    };
    let described = files.file_descriptor_proto.concat();
    // "ZDU=" is "d5", and "dg==" is "v".
    let calls = [
        ("Put", json!({"key": "ZDU=", "value": "dg==", "if_version": ""})),
        ("Scan", json!({"keys": {"prefix": "ZDU="}, "limit": 1})),
        // The member knows a bound for the age of its state since the scan.
        ("Get", json!({"key": "ZDU=", "level": "LEVEL_LOCAL"})),
        ("Batch", json!({"operations": [{"get": {"key": "ZDU="}}]})),
        ("Transact", json!({"operations": [{"get": {"key": "ZDU="}}]})),
        ("Delete", json!({"key": "ZDU="})),
    ];
    for (method, body) in &calls {
        let name = method.as_bytes();
        assert!(described.windows(name.len()).any(|part| part == name), "{method} is unknown");
        let answer = call(method, body.clone()).await;
        assert_eq!(answer.status, 200, "{method}: {answer:?}");
        let answer = answer.json();
        let served = match *method {
            "Scan" => &answer["result"]["served"],
            "Batch" => &answer["results"][0]["get"]["served"],
            _ => &answer["served"],
        };
        let level = if *method == "Get" { "LEVEL_LOCAL" } else { "LEVEL_LINEARIZABLE" };
        assert_eq!(served["level"], level, "{method}: {answer}");
        assert!(served["staleness_ms"].is_string() && served["position"].is_string(), "{answer}");
    }
    let stream = TcpStream::connect(&shared_endpoint().await["http://".len()..]).await.unwrap();
    let mut watch = begin(stream, "POST", "/quorate.v1.Data/Watch", &[], "{}").await;
    let line = watch.line().await.expect("where the watch begins");
    assert_eq!(line["result"]["served"]["level"], "LEVEL_LINEARIZABLE", "{line}");

    let refused = call("Delete", json!({"key": "ZDU=", "if_version": "7"})).await;
    assert_eq!(refused.status, 409, "{refused:?}");
    let refused = refused.json();
    assert_eq!(refused["code"], Code::Aborted as i32);
    let detail = &refused["details"][0];
    assert_eq!(detail["@type"], "type.googleapis.com/quorate.v1.Failure");
    assert_eq!(
        (&detail["outcome"], &detail["retry"]),
        (&json!("OUTCOME_NOT_APPLIED"), &json!(false))
    );
    let unknown = call("Get", json!({"key": "ZDU=", "level": 9})).await.json();
    assert!(unknown["message"].as_str().unwrap().contains("level 9"), "{unknown}");
    // The keyspace is chosen as in all other calls, and Quorate's other services have paths of the same form.
    let headers = [("quorate-keyspace", "nowhere")];
    let path = "/quorate.v1.Data/Get";
    let answer = send(shared_endpoint().await, "POST", path, &headers, "{}").await;
    assert_eq!(
        (answer.status, &answer.json()["details"][0]["outcome"]),
        (404, &json!("OUTCOME_NOT_APPLIED"))
    );
    let listed = post(shared_endpoint().await, "/quorate.v1.Keyspace/List", "{}").await;
    assert_eq!(listed.json()["keyspaces"][0]["name"], "default", "{listed:?}");
}
