//! Event streams: clients append with and without an expected version, a subscriber follows the log, and a group of consumers shares it.
//!
//! | judge | question |
//! |---|---|
//! | kept | is each acknowledged event in the log once, at its position and its expected version, and no refused one? |
//! | subscribed | has the subscriber received exactly the log? |
//! | consumed | has the group received every event, and none again after its acknowledgement? |

use crate::actor::{Actor, Failed};
use crate::client::{OPEN_LIMIT, connect_to, create_keyspace, retry};
use crate::journal::text;
use crate::verdict::Judged;
use crate::{Test, probe};
use quorate_check::history::Value;
use quorate_client::native::stream_expectation::State;
use quorate_client::native::{
    KeyspaceKind, KeyspaceSettings, StreamAppendRequest, StreamCreateGroupRequest, StreamEvent,
    StreamExpectation, StreamGroupSettings, StreamReadRequest, StreamRecord,
    StreamSubscribeRequest,
};
use quorate_client::streams::{StreamError, Streams};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::{sleep, timeout};

const KEYSPACE: &str = "events";
const GROUP: &str = "workers";
const PAUSE: Duration = Duration::from_millis(100);

/// What the clients have observed.
#[derive(Default)]
struct Observed {
    /// The position and the version of each acknowledged event, and `None` for a refused one.
    appended: BTreeMap<String, Option<(u64, u64)>>,
    /// The newest known version of each stream.
    versions: BTreeMap<String, u64>,
    subscribed: Vec<StreamRecord>,
    delivered: BTreeSet<u64>,
    acknowledged: BTreeSet<u64>,
    /// Events that were delivered after their acknowledgement.
    repeated: Vec<String>,
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    create_keyspace(&test.members, KEYSPACE, KeyspaceKind::Strong, KeyspaceSettings::default())
        .await?;
    let (streams, journal, seen) =
        (test.client(KEYSPACE)?.streams(), test.journal(0)?, RefCell::<Observed>::default());
    let settings = Some(StreamGroupSettings {
        max_attempts: 1_000,
        ack_timeout_ms: 2_000,
        ..Default::default()
    });
    let patient = connect_to(KEYSPACE, &test.urls(), OPEN_LIMIT)?.streams();
    let group =
        patient.create_group(StreamCreateGroupRequest { group: GROUP.into(), settings }).await;
    group.map_err(|error| format!("the group cannot be created: {error}"))?;
    let [subscriber, first, second] =
        [test.client(KEYSPACE)?, test.client(KEYSPACE)?, test.client(KEYSPACE)?]
            .map(|it| it.streams());
    let probe = probe(test.each_member(KEYSPACE)?, async |client: quorate_client::Client| {
        client
            .streams()
            .read(StreamReadRequest { backwards: true, limit: 1, ..Default::default() })
            .await
    });
    let work = async {
        let injected = test
            .act((KEYSPACE, &journal, probe), async |actor| append(actor, &seen).await, async {})
            .await?;
        let log = retry("the log cannot be read", async || {
            let mut log = Vec::new();
            let read = streams.read_all(StreamReadRequest::default(), |record| {
                log.push(record);
                Ok(())
            });
            read.await.map(|_| log)
        })
        .await?;
        let caught_up = async {
            while seen.borrow().subscribed.len().min(seen.borrow().delivered.len()) < log.len() {
                sleep(PAUSE).await;
            }
        };
        // The judges say what is missing.
        let _ = timeout(OPEN_LIMIT, caught_up).await;
        Ok([injected.judged, judge(&log, &seen.borrow())].concat())
    };
    let readers = async {
        tokio::join!(subscribe(&subscriber, &seen), consume(&first, &seen), consume(&second, &seen))
    };
    tokio::select! {
        biased;
        judged = work => judged,
        _ = readers => unreachable!("they never end"),
    }
}

/// Appends an event. After an unknown outcome it sends the event once more, which must not append it twice.
async fn append(actor: &mut Actor<()>, seen: &RefCell<Observed>) {
    let (streams, id, stream) =
        (actor.client.streams(), actor.unique(), format!("s{}", actor.dice.below(3)));
    let version = (actor.dice.below(2) == 0)
        .then(|| seen.borrow().versions.get(&stream).copied().unwrap_or(0));
    let expected = version
        .map(|it| StreamExpectation { stream: stream.clone(), state: Some(State::Version(it)) });
    let event = StreamEvent {
        id: id.clone(),
        stream: stream.clone(),
        r#type: "test".into(),
        ..Default::default()
    };
    let request = StreamAppendRequest {
        events: vec![event],
        expected: Vec::from_iter(expected),
        ..Default::default()
    };
    let append = async {
        let answer = match streams.append(request.clone()).await.map_err(Failed::from) {
            Err(Failed::Unknown) => streams.append(request).await.map_err(|_| Failed::Unknown),
            answer => answer,
        };
        let mut seen = seen.borrow_mut();
        let answer = answer.inspect_err(|failed| {
            seen.appended.extend(matches!(failed, Failed::Refused(_)).then(|| (id.clone(), None)));
        })?;
        let (position, now) = (answer.positions[0], answer.versions[0]);
        seen.appended.insert(id.clone(), Some((position, version.map_or(now, |it| it + 1))));
        seen.versions
            .entry(stream.clone())
            .and_modify(|known| *known = now.max(*known))
            .or_insert(now);
        Ok(Value::Int(position as i64))
    };
    drop(actor.record(("append", &stream, text(&*id)), append).await);
}

async fn subscribe(streams: &Streams, seen: &RefCell<Observed>) {
    loop {
        let after = Some(seen.borrow().subscribed.last().map_or(0, |record| record.position));
        if let Ok(mut events) =
            streams.subscribe(StreamSubscribeRequest { after, ..Default::default() }).await
        {
            while let Ok(record) = events.next().await {
                seen.borrow_mut().subscribed.push(record);
            }
        }
        sleep(PAUSE).await;
    }
}

async fn consume(streams: &Streams, seen: &RefCell<Observed>) {
    loop {
        if let Ok(consumer) = streams.consumer(GROUP, Duration::from_secs(3)).await {
            let round = async || {
                let settled = seen.borrow().acknowledged.clone();
                let deliveries = consumer.receive(8, Duration::from_secs(1)).await?;
                let positions: Vec<u64> =
                    deliveries.iter().filter_map(|it| Some(it.record.as_ref()?.position)).collect();
                let again = positions.iter().filter(|it| settled.contains(it));
                seen.borrow_mut().repeated.extend(
                    again.map(|it| format!("event {it} came again after its acknowledgement")),
                );
                seen.borrow_mut().delivered.extend(&positions);
                if !positions.is_empty() {
                    // The acknowledgement of a consumer that has lost an event meanwhile may not count. The checkpoint does.
                    let checkpoint = consumer.acknowledge(&positions).await?.checkpoint;
                    seen.borrow_mut()
                        .acknowledged
                        .extend(positions.iter().filter(|it| **it <= checkpoint));
                }
                sleep(PAUSE).await;
                Ok::<_, StreamError>(())
            };
            while round().await.is_ok() {}
        }
        sleep(PAUSE).await;
    }
}

fn judge(log: &[StreamRecord], seen: &Observed) -> Vec<Judged> {
    let (mut kept, mut found, mut versions) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
    for StreamRecord { position, version, event, .. } in log {
        let StreamEvent { id, stream, .. } = event.clone().unwrap_or_default();
        let before = versions.insert(stream, *version).unwrap_or(0);
        kept.extend(
            (*version != before + 1)
                .then(|| format!("event {id} has version {version} after {before}")),
        );
        kept.extend(
            found
                .insert(id.clone(), (*position, *version))
                .map(|_| format!("event {id} is in the log twice")),
        );
    }
    for (id, told) in seen.appended.iter().filter(|(id, told)| found.get(*id) != told.as_ref()) {
        kept.push(format!(
            "the position and version of {id} are {:?}, and its client expects {told:?}",
            found.get(id)
        ));
    }
    let other = (0..log.len()).find(|at| seen.subscribed.get(*at) != log.get(*at));
    let other = other.map(|at| {
        format!("the subscriber has {:?} in place of {:?}", seen.subscribed.get(at), log[at])
    });
    let missing = log.iter().filter(|record| !seen.delivered.contains(&record.position));
    let consumed = missing
        .map(|record| format!("event {} was never delivered", record.position))
        .chain(seen.repeated.clone());
    let fine = format!("{} events", log.len());
    vec![
        Judged::of("kept", kept, fine.clone()),
        Judged::of("subscribed", Vec::from_iter(other), fine.clone()),
        Judged::of("consumed", consumed.collect(), fine),
    ]
}
