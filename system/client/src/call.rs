//! One call: which endpoints it asks, in which order, and when it is retried.

use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use quorate_resilience::Backoff;
use tokio::time::Instant;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::{Code, Request, Response, Status};

use quorate_wire::etcd::calls::Rpc;
use quorate_wire::etcd::etcdserverpb::{AuthenticateRequest, AuthenticateResponse};
use quorate_wire::native::v1::GossipAvoidResponse;

use crate::channel::Channel;
use crate::encoded;
use crate::error::Error;
use crate::options::Credentials;
use crate::picker::Slot;
use crate::{Client, MAX_ATTEMPTS};

/// The random pauses after every endpoint was tried once, so that clients that have failed together do not return
/// together.
const BACKOFF: Backoff = Backoff {
    attempts: MAX_ATTEMPTS as u32,
    first_pause: Duration::from_millis(50),
    longest_pause: Duration::from_millis(800),
};

/// Whether a call may change data, which decides when it may be retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Changes nothing: retried when a member is unavailable or the connection breaks.
    Read,
    /// May change data: retried only when the request was never sent.
    Write,
}

/// A call that returns the response still encoded.
type Exchange<'a> = Pin<Box<dyn Future<Output = Result<Bytes, Error>> + Send + 'a>>;

/// The attempts of one call, in rounds over all endpoints.
#[derive(Debug)]
pub(crate) struct Attempts {
    tried: Vec<usize>,
    pub(crate) made: usize,
    rounds: usize,
    /// The endpoint that is being asked.
    asking: Option<Asking>,
    /// Why endpoints of this round could not be reached.
    reasons: Vec<String>,
    /// The reasons of the previous round, if none of its endpoints could be reached.
    earlier_reasons: Vec<String>,
    /// Number of endpoints of this round that cannot be reached because the client's settings are wrong.
    mistaken: usize,
    /// The last error after a request was sent. Only reads are retried after such an error.
    last_error: Option<Error>,
    /// The refusal of a member that lacks a write of the session.
    missing: Option<Error>,
}

/// An attempt that has not ended.
#[derive(Debug, Clone, Copy)]
struct Asking {
    index: usize,
    /// If no connection was open when the attempt began: how many had ever been opened to the endpoint.
    closed_at: Option<u64>,
}

impl Client {
    /// Makes a call with one request and one response.
    pub(crate) async fn exchange<Q, R>(&self, kind: Kind, rpc: Rpc, request: &Q) -> Result<R, Error>
    where
        Q: Message,
        R: Message + Default,
    {
        let answer = self.exchange_encoded(kind, rpc, request.encode_to_vec().into()).await?;
        R::decode(answer).map_err(|error| Error::unreadable("a member", &error.to_string()))
    }

    /// The part of a call that does not depend on the message types. It is boxed and has no type parameters, so that it
    /// is compiled once and not for every call in every program, which took half of the compile time of `quorate`.
    fn exchange_encoded(&self, kind: Kind, rpc: Rpc, request: Bytes) -> Exchange<'_> {
        let options = &self.shared.options;
        Box::pin(self.call(kind, request, move |channel, request| {
            encoded::unary(channel, options, rpc, request)
        }))
    }

    /// Asks one endpoint after the other until there is a response, a final error, or a timeout.
    pub(crate) async fn call<Q, R, F, A>(&self, kind: Kind, request: Q, send: F) -> Result<R, Error>
    where
        Q: Clone,
        F: Fn(Channel, Request<Q>) -> A,
        A: Future<Output = Result<Response<R>, Status>>,
    {
        self.call_within(self.shared.options.request_timeout, kind, request, send).await
    }

    /// The same with another timeout than that of the client.
    pub(crate) async fn call_within<Q, R, F, A>(
        &self,
        timeout: Option<Duration>,
        kind: Kind,
        request: Q,
        send: F,
    ) -> Result<R, Error>
    where
        Q: Clone,
        F: Fn(Channel, Request<Q>) -> A,
        A: Future<Output = Result<Response<R>, Status>>,
    {
        let deadline = timeout.map(|timeout| (Instant::now() + timeout, timeout));
        let mut attempts = Attempts::new();
        let work = self.attempt_until_final(kind, &request, &send, &mut attempts);
        let Some((deadline, after)) = deadline else {
            return work.await;
        };
        match tokio::time::timeout_at(deadline, work).await {
            Ok(result) => result,
            Err(_) => Err(self.out_of_time(kind, attempts, after)),
        }
    }

    /// The error of a call that timed out: the most specific reason that is known.
    fn out_of_time(&self, kind: Kind, attempts: Attempts, after: Duration) -> Error {
        let asked = attempts.asking.map(|asking| (asking, self.shared.picker.slot(asking.index)));
        if let Some((_, slot)) = asked {
            slot.doubt();
        }
        if let Some(error) = attempts.last_error {
            return error;
        }
        let was_never_sent = asked.is_none_or(|(asking, slot)| {
            asking.closed_at.is_some() && slot.reach.count_if_closed() == asking.closed_at
        });
        // An earlier refusal says nothing about a write that is under way at another member.
        if let Some(missing) = attempts.missing.filter(|_| was_never_sent || kind == Kind::Read) {
            return missing;
        }
        if !was_never_sent {
            return Error::Timeout { after };
        }
        let mut reasons = attempts.reasons;
        if reasons.len() < self.shared.picker.count() && !attempts.earlier_reasons.is_empty() {
            reasons = attempts.earlier_reasons;
        } else if let Some((_, slot)) = asked {
            reasons.push(format!("{} (no connection within {after:?})", slot.name));
        }
        Error::NotConnected { reasons: reasons.join(", ") }
    }

    async fn attempt_until_final<Q, R, F, A>(
        &self,
        kind: Kind,
        request: &Q,
        send: &F,
        attempts: &mut Attempts,
    ) -> Result<R, Error>
    where
        Q: Clone,
        F: Fn(Channel, Request<Q>) -> A,
        A: Future<Output = Result<Response<R>, Status>>,
    {
        let mut refreshed = false;
        loop {
            if let Some(missing) = attempts.missing_everywhere(self) {
                return Err(missing);
            }
            let (index, slot) = attempts.next(self).await;
            if !self.check_endpoint(index, attempts).await {
                continue;
            }
            let answer = match self.request(slot, request.clone()).await {
                Ok(request) => {
                    let answer = send(slot.channel.clone(), request).await;
                    answer.map_err(|status| match kind {
                        Kind::Read => Error::of(&status, &slot.name),
                        Kind::Write => Error::of_write(&status, &slot.name),
                    })
                }
                Err(error) => Err(error),
            };
            let error = match answer {
                Ok(response) => {
                    slot.mark(true);
                    return Ok(response.into_inner());
                }
                Err(error) => slot.explain(error),
            };
            if wants_new_token(&error) && !refreshed && self.forget_token() {
                refreshed = true;
                continue;
            }
            attempts.note(index, slot, &error);
            if !error.may_repeat(kind == Kind::Read) {
                return Err(error);
            }
            if attempts.made >= MAX_ATTEMPTS || attempts.is_hopeless(self) {
                return Err(if attempts.reasons.is_empty() {
                    error
                } else {
                    attempts.not_connected()
                });
            }
        }
    }

    /// Checks that a member answers at an endpoint, if the client has other endpoints. The kernel of a suspended member
    /// still accepts connections. A write sent there gets no response, and must not be sent elsewhere because it may
    /// still be applied. So this check comes before the write.
    ///
    /// The check asks whom to avoid, because a member that is cut off leaves a write unanswered too. Returns false if
    /// the call must go on with the next endpoint.
    pub(crate) async fn check_endpoint(&self, index: usize, attempts: &mut Attempts) -> bool {
        let (picker, options) = (&self.shared.picker, &self.shared.options);
        let (count, slot) = (picker.count(), picker.slot(index));
        if count == 1 || slot.is_checked() {
            return true;
        }
        // The first round waits less at each endpoint, because another endpoint may answer.
        let patience = options.dial_timeout / if attempts.made <= count { 4 } else { 1 };
        let request = Request::new(Bytes::new());
        let answer = encoded::unary(slot.channel.clone(), options, Rpc::GossipAvoid, request);
        match tokio::time::timeout(patience, answer).await {
            Ok(Ok(answer)) => match GossipAvoidResponse::decode(answer.into_inner()) {
                Ok(answer) => picker.advise(slot, &answer),
                Err(_) => slot.gave_no_advice(false),
            },
            // Any response proves that the member answers. The request itself reports a failed connection.
            Ok(Err(status)) => slot.gave_no_advice(status.code() != Code::Unimplemented),
            Err(_) => {
                let reasons = format!("{} (no answer within {patience:?})", slot.name);
                attempts.note(index, slot, &Error::NotConnected { reasons });
                slot.suspect();
                return false;
            }
        }
        !picker.has_better(slot, &attempts.tried)
    }

    /// Builds a request for this endpoint, with the token if the client uses one. Fetches a missing token first.
    ///
    /// # Errors
    /// The errors of fetching the token. The request itself was not sent.
    pub(crate) async fn request<Q>(&self, slot: &Slot, message: Q) -> Result<Request<Q>, Error> {
        let mut request = Request::new(message);
        if let Some(token) = self.token(slot).await? {
            request.metadata_mut().insert("token", token);
        }
        if let Some(keyspace) = &self.keyspace {
            request.metadata_mut().insert(quorate_wire::KEYSPACE_METADATA, keyspace.clone());
        }
        for fence in &self.shared.options.fences {
            let value = ascii(&fence.to_string())?;
            request.metadata_mut().append(quorate_wire::fence::METADATA, value);
        }
        Ok(request)
    }

    async fn token(&self, slot: &Slot) -> Result<Option<MetadataValue<Ascii>>, Error> {
        let (name, password) = match &self.shared.options.credentials {
            None => return Ok(None),
            Some(Credentials::Token(token)) => return ascii(token).map(Some),
            Some(Credentials::Password { name, password }) => (name.clone(), password.clone()),
        };
        let known = self.shared.token.lock().expect("nothing panics with the lock held").clone();
        if known.is_some() {
            return Ok(known);
        }
        let request = AuthenticateRequest { name, password }.encode_to_vec();
        let (channel, options) = (slot.channel.clone(), &self.shared.options);
        let request = Request::new(request.into());
        let answer = encoded::unary(channel, options, Rpc::AuthAuthenticate, request).await;
        match answer.map_err(|status| Error::of(&status, &slot.name)) {
            Ok(answer) => {
                let answer = AuthenticateResponse::decode(answer.into_inner())
                    .map_err(|error| Error::unreadable(&slot.name, &error.to_string()))?;
                let token = ascii(&answer.token)?;
                *self.shared.token.lock().expect("nothing panics with the lock held") =
                    Some(token.clone());
                Ok(Some(token))
            }
            Err(error) if error.is("etcdserver: authentication is not enabled") => Ok(None),
            // Only the login was sent, and a login may be sent again elsewhere.
            Err(Error::ConnectionLost { endpoint, reason }) => {
                Err(Error::NotConnected { reasons: format!("{endpoint} ({reason})") })
            }
            Err(error) => Err(error),
        }
    }

    /// Drops the cached token, and returns whether there was one.
    pub(crate) fn forget_token(&self) -> bool {
        self.shared.token.lock().expect("nothing panics with the lock held").take().is_some()
    }
}

impl Attempts {
    pub(crate) fn new() -> Self {
        Self {
            tried: Vec::new(),
            made: 0,
            rounds: 0,
            asking: None,
            reasons: Vec::new(),
            earlier_reasons: Vec::new(),
            mistaken: 0,
            last_error: None,
            missing: None,
        }
    }

    /// Returns the next endpoint, after a pause if all were tried.
    pub(crate) async fn next<'a>(&mut self, client: &'a Client) -> (usize, &'a Slot) {
        self.made += 1;
        let picker = &client.shared.picker;
        let (index, slot) = match picker.pick(&self.tried) {
            Some(picked) => picked,
            None => {
                self.asking = None;
                self.rounds += 1;
                tokio::time::sleep(BACKOFF.pause(self.rounds, &mut picker.dice())).await;
                self.tried.clear();
                self.mistaken = 0;
                let reasons = std::mem::take(&mut self.reasons);
                self.earlier_reasons =
                    if reasons.len() == picker.count() { reasons } else { Vec::new() };
                picker.pick(&[]).expect("a client has at least one endpoint")
            }
        };
        self.asking = Some(Asking { index, closed_at: slot.reach.count_if_closed() });
        (index, slot)
    }

    /// Whether wrong client settings make every endpoint unreachable, so that retrying does not help.
    pub(crate) fn is_hopeless(&self, client: &Client) -> bool {
        self.mistaken == client.shared.picker.count()
    }

    /// The final error once all endpoints were tried, if one of them has waited in vain for a write of the session.
    pub(crate) fn missing_everywhere(&self, client: &Client) -> Option<Error> {
        self.missing.clone().filter(|_| self.tried.len() >= client.shared.picker.count())
    }

    /// Records how an attempt failed.
    pub(crate) fn note(&mut self, index: usize, slot: &Slot, error: &Error) {
        self.tried.push(index);
        match error {
            Error::NotConnected { reasons } => {
                slot.mark(false);
                self.mistaken += usize::from(slot.reach.mistake().is_some());
                self.reasons.push(reasons.clone());
            }
            Error::Server { .. } if error.missing_write().is_some() => {
                self.missing = Some(error.clone());
            }
            Error::Server { .. }
            | Error::ConnectionLost { .. }
            | Error::Timeout { .. }
            | Error::Settings(_) => {
                self.reasons.clear();
                self.last_error = Some(error.clone());
            }
        }
    }

    /// Excludes this endpoint from the rest of this round.
    pub(crate) fn pass(&mut self, index: usize) {
        self.tried.push(index);
    }

    /// The error of a call that could not reach any endpoint.
    pub(crate) fn not_connected(&self) -> Error {
        Error::NotConnected { reasons: self.reasons.join(", ") }
    }
}

/// The errors after which etcd's clients fetch a new token and try again.
pub(crate) fn wants_new_token(error: &Error) -> bool {
    error.is("etcdserver: invalid auth token")
        || error.is("etcdserver: revision of auth store is old")
        || error.is("etcdserver: user name is empty")
}

fn ascii(token: &str) -> Result<MetadataValue<Ascii>, Error> {
    let why = "the login token has characters outside ASCII";
    token.parse().map_err(|_| Error::Settings(why.to_owned()))
}
