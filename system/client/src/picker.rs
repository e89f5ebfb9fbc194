//! Chooses the next endpoint to ask.
//!
//! The endpoints take turns. Each has a circuit breaker, which opens when the endpoint could not be reached. So one
//! dead member of three does not cost every third call a refused connection. If no other endpoint is left, it is tried
//! all the same. (tonic's own balanced channel keeps calling a dead endpoint, so it is not used.)
//!
//! Members of Quorate also say whom they suspect, and whether they are cut off themselves. Such endpoints are asked
//! last.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use quorate_base::Dice;
use quorate_resilience::{Breaker, BreakerSettings, BreakerState, Health};
use quorate_tls::{CipherSuites, ClientFiles, ClientTls, Versions};
use quorate_wire::native::v1::GossipAvoidResponse;
use tokio::time::Instant;
use tonic::transport::Endpoint;

use crate::channel::{Carrier, Channel};
use crate::connect::{Connector, Place, Reach};
use crate::error::Error;
use crate::options::{Options, Tls};
use crate::transport::{InProcess, Transport};

/// Opens at the first failed connection. After each pause, one call tries the endpoint again.
fn closed_breaker() -> Breaker {
    let pause = Duration::from_millis(500);
    let settings = BreakerSettings { window: 1, least_calls: 1, pause, ..Default::default() };
    Breaker::new(settings).expect("the settings are in range")
}

/// How often an endpoint in use is asked whom to avoid.
const ASK_EVERY: Duration = Duration::from_secs(1);

/// How long an endpoint is avoided. The other members repeat their advice before this time ends.
const AVOID: Duration = Duration::from_secs(3);

/// The order in which endpoints are asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Trusted,
    /// The member answers clients, but it does not reach a majority.
    CutOff,
    /// The member may not answer at all.
    Suspected,
}

/// What gossip says about an endpoint.
#[derive(Debug, Default)]
struct Advice {
    /// The id of the member, once it has given advice.
    member: Option<u64>,
    /// When the endpoint was last asked for advice; `None` if it has no gossip.
    asked: Option<Instant>,
    /// Why and since when the endpoint is avoided.
    avoided: Option<(Rank, Instant)>,
}

/// One endpoint and its channel. The channel connects at its first use, and again after the connection breaks.
#[derive(Debug)]
pub(crate) struct Slot {
    /// The endpoint as the caller wrote it.
    pub(crate) name: String,
    pub(crate) channel: Channel,
    /// The state of its connections.
    pub(crate) reach: Arc<Reach>,
    /// The endpoint has answered, and no call has timed out or failed to connect since.
    has_answered: AtomicBool,
    breaker: Mutex<Breaker>,
    /// The breaker counts its time from here.
    created: Instant,
    advice: Mutex<Advice>,
}

impl Slot {
    /// Records whether the endpoint could be reached.
    pub(crate) fn mark(&self, reached: bool) {
        self.has_answered.store(reached, Ordering::Relaxed);
        let (mut breaker, now) = self.breaker(Instant::now());
        // With no other endpoint left, a call ignores an open breaker. Its result replaces the breaker's state.
        if breaker.state() != BreakerState::Closed {
            *breaker = closed_breaker();
        }
        if !reached && let Ok(permit) = breaker.admit(now) {
            breaker.record(now, permit, Health::Failed);
        }
    }

    /// The breaker, and `now` on its clock.
    fn breaker(&self, now: Instant) -> (MutexGuard<'_, Breaker>, quorate_base::Instant) {
        let now = quorate_base::Instant(0) + now.saturating_duration_since(self.created);
        (self.breaker.lock().expect("nothing panics with the lock held"), now)
    }

    /// Whether gossip trusts the endpoint, and its breaker admits one more call.
    fn admits(&self, now: Instant) -> bool {
        self.advised_rank(now) == Rank::Trusted && {
            let (mut breaker, now) = self.breaker(now);
            breaker.admit(now).is_ok()
        }
    }

    /// Whether the endpoint answered the last call, and its advice is recent.
    pub(crate) fn is_checked(&self) -> bool {
        self.has_answered.load(Ordering::Relaxed)
            && self.advice().asked.is_none_or(|asked| asked.elapsed() < ASK_EVERY)
    }

    /// Records that the endpoint answered without advice. It is asked again only if it has gossip.
    pub(crate) fn gave_no_advice(&self, has_gossip: bool) {
        *self.advice() = Advice { asked: has_gossip.then(Instant::now), ..Advice::default() };
    }

    /// Avoids the endpoint for a while.
    pub(crate) fn suspect(&self) {
        self.advice().avoided = Some((Rank::Suspected, Instant::now()));
    }

    fn advice(&self) -> MutexGuard<'_, Advice> {
        self.advice.lock().expect("nothing panics with the lock held")
    }

    fn rank(&self, now: Instant) -> Rank {
        let is_closed = self.breaker(now).0.state() == BreakerState::Closed;
        if is_closed { self.advised_rank(now) } else { Rank::Suspected }
    }

    fn advised_rank(&self, now: Instant) -> Rank {
        let avoided = self.advice().avoided;
        let avoided = avoided.filter(|(_, since)| now.saturating_duration_since(*since) < AVOID);
        avoided.map_or(Rank::Trusted, |(rank, _)| rank)
    }

    /// Records that a call timed out. The next call first checks that the member answers.
    pub(crate) fn doubt(&self) {
        self.has_answered.store(false, Ordering::Relaxed);
    }

    /// Replaces the error of a failed attempt if wrong client settings were the cause.
    pub(crate) fn explain(&self, error: Error) -> Error {
        match (self.reach.mistake(), &error) {
            (Some(mistake), Error::NotConnected { .. } | Error::ConnectionLost { .. }) => {
                Error::NotConnected { reasons: format!("{} ({mistake})", self.name) }
            }
            _ => error,
        }
    }
}

/// All endpoints of a client.
#[derive(Debug)]
pub(crate) struct Picker {
    slots: Vec<Slot>,
    next: AtomicUsize,
    seed: u64,
}

impl Picker {
    /// Prepares a channel per endpoint, without connecting.
    pub(crate) fn new(
        options: &Options,
        transport: Option<&Arc<dyn Transport>>,
    ) -> Result<Self, Error> {
        if options.endpoints.is_empty() {
            return Err(Error::Settings("no endpoints given".to_owned()));
        }
        let mut slots = Vec::with_capacity(options.endpoints.len());
        for name in &options.endpoints {
            let reach = Arc::<Reach>::default();
            let carrier = match transport.cloned() {
                None => Carrier::Sockets(channel(name, options, reach.clone())?),
                Some(transport) => {
                    let (endpoint, reach) = (name.clone(), reach.clone());
                    Carrier::InProcess(InProcess { transport, endpoint, reach })
                }
            };
            let channel = Channel {
                carrier,
                max_request_bytes: options.max_request_bytes,
                slot: slots.len(),
            };
            slots.push(Slot {
                name: name.clone(),
                channel,
                reach,
                has_answered: AtomicBool::new(false),
                breaker: Mutex::new(closed_breaker()),
                created: Instant::now(),
                advice: Mutex::default(),
            });
        }
        // A transport may be a simulation, whose runs must repeat.
        let seed = if transport.is_some() { 0 } else { quorate_env::random() };
        Ok(Self { slots, next: AtomicUsize::new(0), seed })
    }

    /// Random numbers that differ after each pick.
    pub(crate) fn dice(&self) -> Dice {
        Dice::new(self.seed ^ self.next.load(Ordering::Relaxed) as u64)
    }

    /// How many endpoints there are.
    pub(crate) fn count(&self) -> usize {
        self.slots.len()
    }

    /// Whether every endpoint has refused its last connection.
    pub(crate) fn all_refuse(&self) -> bool {
        self.slots.iter().all(|slot| slot.reach.was_refused())
    }

    /// The endpoint with this index.
    pub(crate) fn slot(&self, index: usize) -> &Slot {
        &self.slots[index]
    }

    /// Records the advice of an endpoint.
    pub(crate) fn advise(&self, from: &Slot, answer: &GossipAvoidResponse) {
        for slot in &self.slots {
            let member = slot.advice().member;
            if member.is_some_and(|member| answer.avoid.contains(&member)) {
                slot.suspect();
            }
        }
        let now = Instant::now();
        let avoided = answer.avoid.contains(&answer.member).then_some((Rank::CutOff, now));
        *from.advice() = Advice { member: Some(answer.member), asked: Some(now), avoided };
    }

    /// Whether an endpoint that is not in `tried` should be asked before this one, because this one is cut off.
    pub(crate) fn has_better(&self, than: &Slot, tried: &[usize]) -> bool {
        let now = Instant::now();
        let mut left = self.slots.iter().enumerate().filter(|(index, _)| !tried.contains(index));
        than.rank(now) == Rank::CutOff && left.any(|(_, slot)| slot.rank(now) == Rank::Trusted)
    }

    /// Chooses an endpoint that is not in `tried`: the next one in turn among those with the best rank.
    /// `None` when all were tried.
    pub(crate) fn pick(&self, tried: &[usize]) -> Option<(usize, &Slot)> {
        let now = Instant::now();
        let start = self.next.fetch_add(1, Ordering::Relaxed);
        let in_turn = || {
            let indices = (0..self.slots.len()).map(|step| start.wrapping_add(step));
            indices.map(|index| index % self.slots.len()).filter(|index| !tried.contains(index))
        };
        let rank = |index: &usize| self.slots[*index].rank(now);
        let trusted = in_turn().find(|index| self.slots[*index].admits(now));
        let index = trusted.or_else(|| in_turn().min_by_key(rank))?;
        Some((index, &self.slots[index]))
    }
}

/// Prepares the channel to an endpoint, without connecting.
fn channel(
    name: &str,
    options: &Options,
    reach: Arc<Reach>,
) -> Result<tonic::transport::Channel, Error> {
    let bad =
        |error: &dyn std::fmt::Display| Error::Settings(format!("endpoint {name:?}: {error}"));
    let known = ["http", "https", "unix", "unixs"];
    let (scheme, rest) = match name.split_once("://") {
        Some((scheme, rest)) => match known.iter().find(|name| name.eq_ignore_ascii_case(scheme)) {
            Some(scheme) => (*scheme, rest),
            // It could be a typing error of https: sending a password without TLS would be worse than this error.
            None => return Err(bad(&format!("{scheme:?} is none of {}", known.join(", ")))),
        },
        // As in etcd's clients, TLS settings imply TLS.
        None if options.tls.is_some() => ("https", name),
        None => ("http", name),
    };
    let is_secure = matches!(scheme, "https" | "unixs");
    let unix = matches!(scheme, "unix" | "unixs").then(|| Place::Unix(rest.into()));
    let uri = match unix {
        Some(_) => "http://localhost".to_owned(),
        None => format!("{scheme}://{rest}"),
    };
    let endpoint = endpoint(&uri, options).map_err(|error| bad(&error))?;
    let host = endpoint.uri().host().unwrap_or_default();
    let tls = if is_secure {
        let tls = ClientTls::new(files(options)).map_err(|error| bad(&error))?;
        Some((tls, host.to_owned()))
    } else {
        None
    };
    let authority = endpoint.uri().authority().map_or("", |authority| authority.as_str());
    let port = match (endpoint.uri().port_u16(), authority.ends_with(host)) {
        (Some(port), _) => port,
        (None, true) if is_secure => 443,
        (None, true) => 80,
        (None, false) => return Err(bad(&"a port is a number from 1 to 65535")),
    };
    let place = unix.unwrap_or_else(|| Place::Tcp(format!("{host}:{port}")));
    Ok(endpoint.connect_with_connector_lazy(Connector {
        place,
        tls,
        reach,
        patience: options.dial_timeout,
    }))
}

fn files(options: &Options) -> ClientFiles {
    let Tls { trusted, identity, skip_verify } = options.tls.clone().unwrap_or_default();
    ClientFiles {
        trusted,
        identity,
        skip_verify,
        versions: Versions::ALL,
        suites: CipherSuites::default(),
        protocols: vec![b"h2".to_vec()],
    }
}

fn endpoint(uri: &str, options: &Options) -> Result<Endpoint, tonic::transport::Error> {
    Ok(Endpoint::from_shared(uri.to_owned())?
        .executor(quorate_env::Executor)
        .tcp_nodelay(true)
        // A server may close a connection that pings more often; etcd's own client never does so.
        .http2_keep_alive_interval(options.keepalive_time.max(Duration::from_secs(10)))
        .keep_alive_timeout(options.keepalive_timeout)
        .initial_stream_window_size(1 << 20)
        // The HTTP/2 library closes a connection when small frames, counted as 256 bytes each, fill half of this
        // window. At this size the window of a call fills up first, even with the responses to a thousand watchers.
        .initial_connection_window_size(64 << 20))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn picker(count: usize) -> Picker {
        let endpoints = (0..count).map(|index| format!("127.0.0.1:{}", index + 1)).collect();
        Picker::new(&Options { endpoints, ..Options::default() }, None).expect("endpoints are fine")
    }

    #[tokio::test]
    async fn endpoints_take_turns() {
        let picker = picker(3);
        let picked: Vec<_> = (0..6).map(|_| picker.pick(&[]).expect("one").0).collect();
        assert_eq!(picked, [0, 1, 2, 0, 1, 2]);
    }

    #[tokio::test]
    async fn an_unreachable_endpoint_is_passed_over_until_it_is_the_last() {
        let picker = picker(2);
        picker.pick(&[1]).expect("the first").1.mark(false);
        for _ in 0..4 {
            assert_eq!(picker.pick(&[]).expect("the other").0, 1);
        }
        assert_eq!(picker.pick(&[1]).expect("nothing else is left").0, 0);
        assert!(picker.pick(&[0, 1]).is_none());
        picker.pick(&[1]).expect("the first").1.mark(true);
        let picked: Vec<_> = (0..2).map(|_| picker.pick(&[]).expect("one").0).collect();
        assert!(picked.contains(&0), "it is back: {picked:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn one_call_tries_an_unreachable_endpoint_after_each_pause() {
        let picker = picker(2);
        picker.slot(0).mark(false);
        for _ in 0..3 {
            tokio::time::advance(Duration::from_millis(500)).await;
            assert_eq!((0..10).filter(|_| picker.pick(&[]).expect("one").0 == 0).count(), 1);
        }
    }

    #[tokio::test]
    async fn endpoints_that_cannot_work_are_refused() {
        let missing = Tls { trusted: Some("/no/such/file".into()), ..Tls::default() };
        let secured = Options { tls: Some(missing), ..Options::default() };
        for (name, options, reason) in [
            ("http://a b", &Options::default(), "invalid"),
            ("htps://h:1", &Options::default(), "none of http"),
            ("http://h:99999", &Options::default(), "a port is"),
            ("h:abc", &Options::default(), "port"),
            ("HTTPS://h:1", &secured, "/no/such/file"),
            ("https://h:1", &secured, "/no/such/file"),
            ("h:1", &secured, "/no/such/file"),
        ] {
            let error = channel(name, options, Arc::default()).expect_err(name);
            assert!(error.to_string().contains(reason), "{error}");
        }
        for name in [
            "h:1",
            "http://h:1",
            "HTTP://h",
            "http://[::1]",
            "http://[::1]:1",
            "unix:///run/q.sock",
        ] {
            channel(name, &Options::default(), Arc::default()).expect(name);
        }
        channel("http://h:1", &secured, Arc::default()).expect("whoever writes http:// means it");
    }
}
