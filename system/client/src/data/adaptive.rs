//! Adaptive reads over the endpoints of a client. `quorate_balance::adaptive` chooses, and this module sends and measures.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use quorate_balance::adaptive::{Answer, Chooser, Consistency, Preferences, Route};
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1 as pb;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::Code;

use super::repeat::Keyspace;
use super::{Data, decode, session};
use crate::call::wants_new_token;
use crate::{Error, encoded};

/// A probe without an answer fails after this time.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// The answer to an adaptive read.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Adaptive<T> {
    /// The value.
    pub value: T,
    /// The index of the best preference that the answer meets.
    pub met: usize,
    /// The endpoint that has answered.
    pub endpoint: String,
    /// The time of the whole read.
    pub latency: Duration,
    /// How the member has served the answer.
    pub served: pb::Served,
}

/// The measurements of a client, for each keyspace.
#[derive(Debug)]
pub(crate) struct Choosers {
    origin: Instant,
    by_keyspace: Mutex<BTreeMap<Keyspace, Chooser>>,
}

impl Default for Choosers {
    fn default() -> Self {
        Self { origin: Instant::now(), by_keyspace: Mutex::default() }
    }
}

type Asked = Result<pb::DataGetResponse, Error>;

impl Data {
    /// Reads a key from the endpoint, and at the level, that promise the greatest utility. The answer says which preference it meets.
    ///
    /// The client learns from every answer, and probes the other choices in the background with reads of the same key. A [session](Data::in_session) keeps its
    /// guarantees under every preference. Without a session, `sequential` promises no more than `any`.
    ///
    /// ```no_run
    /// # async fn read(data: quorate_client::Data) -> Result<(), Box<dyn std::error::Error>> {
    /// let preferences = "linearizable<20ms,1s-old<5ms,any".parse()?;
    /// let read = data.get_adaptive("price/7", &preferences).await?;
    /// println!("{} met {}", read.endpoint, preferences.entries()[read.met]);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// [`Error::Timeout`] if no answer comes within the greatest latency of the preferences. The last error if every endpoint has failed at every level.
    pub async fn get_adaptive(
        &self,
        key: impl AsRef<[u8]>,
        preferences: &Preferences,
    ) -> Result<Adaptive<Option<pb::Item>>, Error> {
        let (key, begun) = (Bytes::copy_from_slice(key.as_ref()), Instant::now());
        let limit = self.timeout_or_default();
        let after = preferences.deadline().map_or(limit, |deadline| deadline.min(limit));
        let (sender, mut answers) = tokio::sync::mpsc::unbounded_channel();
        let (mut tried, mut ended) = (Vec::new(), 0);
        let message = format!("no endpoint has an answer that meets {preferences}");
        let mut last_error = Error::Server { code: Code::Unavailable, message };
        loop {
            let waited = begun.elapsed();
            let plan = self.with_chooser(|it, now| it.choose(now, preferences, waited, &tried));
            if let Some(route) = plan.as_ref().map(|plan| plan.route) {
                let (data, key, sender) = (self.clone(), key.clone(), sender.clone());
                // The task records a late answer too, after the read has ended.
                quorate_env::spawn(async move {
                    drop(sender.send((route, data.ask_and_record(route, key, limit).await)));
                });
                tried.push(route);
            } else if ended == tried.len() {
                return Err(last_error);
            }
            for &route in plan.iter().flat_map(|plan| &plan.probes) {
                let (data, key) = (self.for_probe(), key.clone());
                quorate_env::spawn(async move {
                    drop(data.ask_and_record(route, key, PROBE_TIMEOUT).await)
                });
            }
            let until =
                plan.as_ref().map_or(after, |plan| waited.saturating_add(plan.patience).min(after));
            let Ok(Some((route, asked))) = timeout_at(begun + until, answers.recv()).await else {
                if let Some(plan) = plan {
                    self.with_chooser(|it, _| it.record(plan.route, None));
                }
                if until == after {
                    return Err(Error::Timeout { after });
                }
                continue;
            };
            ended += 1;
            match asked {
                Ok(response) => {
                    let latency = begun.elapsed();
                    if let Some(met) = preferences.met(&answer(&response, latency)) {
                        let endpoint = self.client.shared.picker.slot(route.replica).name.clone();
                        let (value, served) = (response.item, response.served.unwrap_or_default());
                        return Ok(Adaptive { value, met, endpoint, latency, served });
                    }
                }
                Err(error) if is_fault_of_route(&error) => last_error = error,
                Err(error) => return Err(error),
            }
        }
    }

    /// Connects to all endpoints and measures each of them at each level, so that the first adaptive read chooses well. Takes 2 s at most.
    pub async fn measure(&self, key: impl AsRef<[u8]>, preferences: &Preferences) {
        let mut probes = JoinSet::new();
        for route in self.with_chooser(|it, _| it.routes(preferences)) {
            let (data, key) = (self.for_probe(), Bytes::copy_from_slice(key.as_ref()));
            quorate_env::spawn_in(&mut probes, async move {
                // The first request opens the connection, so its time says little.
                match timeout(PROBE_TIMEOUT, data.ask(route, key.clone())).await {
                    Ok(_) => drop(data.ask_and_record(route, key, PROBE_TIMEOUT).await),
                    Err(_) => data.with_chooser(|it, _| it.record(route, None)),
                }
            });
        }
        probes.join_all().await;
    }

    /// A probe waits for the session's writes like a read. The caller does not see its answer, so the session must not depend on that answer.
    fn for_probe(&self) -> Self {
        Self { session: self.session.as_ref().map(super::Session::detached), ..self.clone() }
    }

    fn with_chooser<R>(&self, act: impl FnOnce(&mut Chooser, quorate_balance::Instant) -> R) -> R {
        let (shared, keyspace) = (&self.client.shared, self.client.keyspace.clone());
        let mut all =
            shared.choosers.by_keyspace.lock().expect("nothing panics with the lock held");
        let chooser = all.entry(keyspace).or_insert_with(|| Chooser::new(shared.picker.count()));
        act(chooser, quorate_balance::Instant(0) + shared.choosers.origin.elapsed())
    }

    async fn ask_and_record(&self, route: Route, key: Bytes, after: Duration) -> Asked {
        let begun = Instant::now();
        let asked = timeout(after, self.ask(route, key)).await;
        let asked = asked.unwrap_or(Err(Error::Timeout { after }));
        if asked.as_ref().err().is_none_or(is_fault_of_route) {
            let answer = asked.as_ref().ok().map(|response| answer(response, begun.elapsed()));
            self.with_chooser(|it, _| it.record(route, answer));
        }
        asked
    }

    async fn ask(&self, route: Route, key: Bytes) -> Asked {
        match self.ask_once(route, key.clone()).await {
            Err(error) if wants_new_token(&error) => {
                self.client.forget_token();
                self.ask_once(route, key).await
            }
            asked => asked,
        }
    }

    async fn ask_once(&self, route: Route, key: Bytes) -> Asked {
        let (level, max_staleness_ms) = match route.consistency {
            Consistency::Linearizable => (pb::Level::Linearizable, None),
            Consistency::Sequential => (pb::Level::Sequential, None),
            Consistency::Bounded(age) => (pb::Level::Local, age.as_millis().try_into().ok()),
            Consistency::Any => (pb::Level::Local, None),
        };
        let get =
            pb::DataGetRequest { key, level: level.into(), max_staleness_ms, read_replicas: 0 };
        let (slot, options) =
            (self.client.shared.picker.slot(route.replica), self.client.options());
        let request = self.client.request(slot, Bytes::from(get.encode_to_vec())).await?;
        let send = |request| encoded::unary(slot.channel.clone(), options, Rpc::DataGet, request);
        let response = session::carry(self.session_for_call().as_ref(), request, send).await;
        decode(
            response.map_err(|status| slot.explain(Error::of(&status, &slot.name)))?.into_inner(),
        )
    }
}

/// Whether another route may succeed. Other errors, such as a missing permission, are the same everywhere.
fn is_fault_of_route(error: &Error) -> bool {
    let is_overloaded =
        matches!(error.code(), Some(Code::ResourceExhausted | Code::DeadlineExceeded));
    error.may_repeat(true) || is_overloaded || matches!(error, Error::Timeout { .. })
}

fn answer(response: &pb::DataGetResponse, latency: Duration) -> Answer {
    let served = response.served.as_ref();
    let consistency = match served.map(pb::Served::level).unwrap_or_default() {
        pb::Level::Linearizable => Consistency::Linearizable,
        pb::Level::Sequential => Consistency::Sequential,
        pb::Level::Unspecified | pb::Level::Local | pb::Level::Quorum | pb::Level::Causal => {
            Consistency::Any
        }
    };
    let staleness = served.and_then(|served| served.staleness_ms).map(Duration::from_millis);
    Answer { latency, consistency, staleness }
}
