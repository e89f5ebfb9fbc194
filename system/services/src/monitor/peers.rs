//! Collects the status, the load and the sampled keys of all members over the peer port.

use super::report;
use bytes::Bytes;
use prost::Message as _;
use quorate_base::NodeId;
use quorate_member::load::heat;
use quorate_member::load::heat::Sample;
use quorate_member::load::now;
use quorate_member::load::seconds::Counts;
use quorate_member::route::Route;
use quorate_member::service::Service;
use quorate_wire::native::v1 as pb;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// The first bytes of a question. No call to a shard begins with them, because no shard is group 0.
const MARK: &[u8] = b"\0monitor";

/// Members answer calls from this level on.
const LEVEL: u32 = 10;

/// How long a member may take for its reply. A heat map waits longer, because its replies are large.
const PATIENCE: [Duration; 2] = [Duration::from_millis(800), Duration::from_secs(3)];

/// Asks for the status and the load, or with `keyspace` for sampled keys. Times are seconds since 1970 by the clock of the asking member.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Question {
    /// The clock of the asking member.
    #[prost(uint64, tag = "1")]
    pub now_ms: u64,
    #[prost(uint32, tag = "2")]
    pub since: u32,
    #[prost(uint64, optional, tag = "3")]
    pub keyspace: Option<u64>,
    #[prost(bytes = "bytes", tag = "4")]
    pub prefix: Bytes,
    /// The seconds of a column of the heat map.
    #[prost(uint32, tag = "5")]
    pub step: u32,
}

/// The reply to a [`Question`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct Reply {
    #[prost(message, optional, tag = "1")]
    pub status: Option<pb::MemberStatus>,
    #[prost(btree_map = "uint32, message", tag = "2")]
    pub seconds: BTreeMap<u32, Counts>,
    #[prost(message, repeated, tag = "3")]
    pub samples: Vec<Sample>,
}

async fn reply(service: Arc<Service>, question: Question) -> Reply {
    let own = now();
    // A difference of less than two seconds may be the delay of the question.
    let ahead = ((own.as_millis() as i64).saturating_sub(question.now_ms as i64) / 1_000) as i32;
    let ahead = if ahead.unsigned_abs() < 2 { 0 } else { ahead };
    let since = question.since.saturating_add_signed(ahead);
    let theirs = move |time: u32| time.saturating_sub_signed(ahead);
    let Some(keyspace) = question.keyspace else {
        let seconds = service.load.seconds(since, own.as_secs() as u32).into_iter();
        let seconds = seconds.map(|(time, counts)| (theirs(time), counts)).collect();
        return Reply { status: Some(report::own_status(&service)), seconds, samples: Vec::new() };
    };
    let load = service.load.clone();
    let samples = service.background.run(move || {
        let mut samples = load.samples(keyspace, &question.prefix, since);
        samples.iter_mut().for_each(|sample| sample.time = theirs(sample.time));
        heat::thin_columns(samples, question.step)
    });
    Reply { samples: samples.await, ..Reply::default() }
}

/// The response to a request of another member, if the request is a [`Question`].
pub async fn respond(service: &Arc<Service>, request: &[u8]) -> Option<Bytes> {
    let question = Question::decode(request.strip_prefix(MARK)?).ok()?;
    Some(reply(service.clone(), question).await.encode_to_vec().into())
}

/// The replies of all members that answer in time, by their ids.
pub async fn ask_all(service: &Arc<Service>, question: Question) -> BTreeMap<u64, Reply> {
    let question = Question { now_ms: now().as_millis() as u64, ..question };
    let request = Bytes::from([MARK, &question.encode_to_vec()].concat());
    let (me, patience) = (service.host.member_id(), PATIENCE[usize::from(question.step > 0)]);
    let mut calls = JoinSet::new();
    for NodeId(id) in service.host.members().into_iter().map(|member| member.id) {
        if id != me && service.host.level_of_member(NodeId(id)) >= LEVEL {
            let (host, request) = (service.host.clone(), request.clone());
            quorate_env::spawn_in(&mut calls, async move {
                let response = Route::call(&host, id, request, patience).await;
                Some((id, Reply::decode(response.ok()?).ok()?))
            });
        }
    }
    let own = reply(service.clone(), question).await;
    calls.join_all().await.into_iter().flatten().chain([(me, own)]).collect()
}
