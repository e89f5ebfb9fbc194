//! Event streams on three members that are killed and frozen: no event is lost, doubled or out of order for anybody.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use quorate_client::native::{self as pb, StreamSelection};
use quorate_client::streams::{Streams, Subscription};
use quorate_client::{Client, Options};
use rustix::process::Signal;

use super::streams::{event, options, soon, subscription};
use crate::support::client::CALL_LIMIT;
use crate::support::{Cluster, eventually};

/// The type of the event that is appended last, to the first stream.
const END: &str = "End";

/// The acknowledged ids by their positions.
type Acknowledged = RefCell<BTreeMap<u64, String>>;

/// Appends an event until the outcome is known. Writers with an even number expect versions.
async fn write(streams: &Streams, writer: usize, version: u64, kind: &str, log: &Acknowledged) {
    let (stream, id) = (format!("s{writer}"), format!("{writer}.{version}"));
    let event = pb::StreamEvent { r#type: kind.to_owned(), ..event(1).with_id(&id) };
    let expected = writer.is_multiple_of(2).then_some(version);
    loop {
        match streams.append_to(&stream, expected, [event.clone()]).await {
            Ok(appended) => {
                assert_eq!(appended.versions, [version + 1]);
                return assert_eq!(log.borrow_mut().insert(appended.positions[0], id), None);
            }
            Err(error) => assert_eq!(error.reason(), None, "{error}"),
        }
    }
}

async fn receive_all(mut subscription: Subscription) -> Vec<(u64, String)> {
    let mut received = Vec::new();
    loop {
        let record = subscription.next().await.unwrap();
        let event = record.event.unwrap();
        received.push((record.position, event.id));
        if event.r#type == END {
            return received;
        }
    }
}

/// Counts the events in a row of a projection, until the row of the last event exists.
async fn project(streams: &Streams) {
    let mut projection = streams.projection("count/", StreamSelection::all());
    while !matches!(projection.rows().get(END).await, Ok(Some(_))) {
        let step = projection.step(async |rows, record| {
            let kind = &record.event.as_ref().unwrap().r#type;
            let count = rows
                .get(kind)
                .await?
                .map_or(0, |it| u64::from_be_bytes(it[..].try_into().unwrap()));
            rows.put(kind, (count + 1).to_be_bytes().to_vec());
            Ok(())
        });
        // The other process may commit the last event, and a step may fail with its member.
        let _ = tokio::time::timeout(Duration::from_secs(3), step).await;
    }
}

/// Consumes until the checkpoint has reached the end. Every event up to the checkpoint must have been delivered.
async fn consume(streams: &Streams, seen: &RefCell<BTreeSet<u64>>, end: &Cell<u64>) {
    let consumer = streams.consumer("g", Duration::from_secs(600)).await.unwrap();
    loop {
        let Ok(deliveries) = consumer.receive(50, Duration::from_millis(200)).await else {
            continue;
        };
        let positions: Vec<_> =
            deliveries.into_iter().map(|it| it.record.unwrap().position).collect();
        seen.borrow_mut().extend(&positions);
        let Ok(group) = consumer.acknowledge(&positions).await else { continue };
        assert_eq!(seen.borrow().range(..=group.checkpoint).count() as u64, group.checkpoint);
        if group.checkpoint == end.get() {
            return;
        }
    }
}

/// Kills each member once, the leader first, and then freezes the leader. The writers make progress during each fault.
async fn break_members(cluster: &mut Cluster, log: &Acknowledged) {
    let progress = async || {
        let goal = log.borrow().len() + 40;
        eventually("appends succeed", 2 * CALL_LIMIT, async || log.borrow().len() >= goal).await;
    };
    progress().await;
    let first = cluster.leader().await;
    for member in (first..first + 3).map(|member| member % 3) {
        cluster.kill(member);
        progress().await;
        cluster.restart(member).await;
    }
    let leader = cluster.leader().await;
    cluster.signal(leader, Signal::STOP);
    progress().await;
    cluster.signal(leader, Signal::CONT);
}

#[tokio::test]
async fn no_subscriber_loses_or_repeats_an_event_while_members_die() {
    let mut cluster = Cluster::three(&[]).await;
    let all = options(&[0, 1, 2].map(|member| cluster.endpoint(member)));
    let all = Options { request_timeout: Some(Duration::from_secs(2)), ..all };
    let connect = || Client::new(all.clone()).unwrap().streams();
    let streams = Client::new(Options { request_timeout: Some(CALL_LIMIT), ..all.clone() })
        .unwrap()
        .streams();
    let settings = Some(pb::StreamGroupSettings { max_attempts: u32::MAX, ..Default::default() });
    streams
        .create_group(pb::StreamCreateGroupRequest { group: "g".into(), settings })
        .await
        .unwrap();
    let of_all = streams.subscribe(subscription(StreamSelection::all())).await.unwrap();
    let of_any = streams.subscribe_any(subscription(StreamSelection::all())).await.unwrap();
    let of_two = streams.subscribe(subscription(StreamSelection::of(["s0", "s1"]))).await.unwrap();

    let (log, seen) = (Acknowledged::default(), RefCell::default());
    let (is_over, end) = (Cell::new(false), Cell::new(u64::MAX));
    let writer = async |writer| {
        let (streams, mut version) = (connect(), 0);
        while !is_over.get() {
            write(&streams, writer, version, "Added", &log).await;
            version += 1;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        version
    };
    let writers = async {
        let faults = async {
            break_members(&mut cluster, &log).await;
            is_over.set(true);
        };
        let (version, ..) = tokio::join!(writer(0), writer(1), writer(2), writer(3), faults);
        write(&streams, 0, version, END, &log).await;
        end.set(log.borrow().len() as u64);
    };
    let subscribers =
        async { tokio::join!(receive_all(of_all), receive_all(of_any), receive_all(of_two)) };
    let (one, two) = (connect(), connect());
    let consumers =
        async { tokio::join!(consume(&streams, &seen, &end), consume(&streams, &seen, &end)) };
    let projections = async { tokio::join!(project(&one), project(&two)) };
    let work = Box::pin(async { tokio::join!(subscribers, writers, consumers, projections).0 });
    let (of_all, of_any, of_two) = soon(work).await;

    let mut log: Vec<_> = log.into_inner().into_iter().collect();
    assert!(log.iter().map(|(position, _)| *position).eq(1..=end.get()), "positions have no gaps");
    assert_eq!((&of_all, &of_any), (&log, &log));
    log.retain(|(_, id)| id.starts_with(['0', '1']));
    assert_eq!(of_two, log);
    let count = streams.projection("count/", StreamSelection::all()).rows().get("Added").await;
    assert_eq!(count.unwrap().unwrap()[..], (end.get() - 1).to_be_bytes());
}
