//! The steps that every gRPC call passes before and after its service: who calls, the table of rights, the end of the
//! caller's login, and the audit record.

use crate::access::leader_watch::Ending;
use crate::audit;
use crate::audit::NamedCall;
use crate::errors;
use crate::errors::not_applied;
use crate::keyspace;
use crate::keyspace::Destination;
use crate::known::Known;
use crate::login;
use crate::login::Login;
use crate::rights::{Needs, is_long, needs};
use crate::service::Service;
use bytes::Bytes;
use http::{HeaderMap, Request, Response};
use http_body::{Body as _, Frame};
use http_body_util::BodyExt as _;
use quorate_host::{Host, View};
use quorate_wire::KEYSPACE_METADATA;
use quorate_wire::etcd::calls::Rpc;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tonic::Status;
use tonic::body::Body;
use tonic::transport::server::TcpConnectInfo;

/// Identifies the caller of a request, checks its rights, and passes the request to its service with `next`. Records
/// the call in the audit log.
pub async fn authorize<N: Future<Output = Response<Body>>>(
    service: &Arc<Service>,
    mut request: Request<Body>,
    next: impl FnOnce(Request<Body>) -> N,
) -> Response<Body> {
    let Some(rpc) = Rpc::of_path(request.uri().path()) else { return next(request).await };
    let admitted = identify(service, rpc, &mut request).await;
    match (&service.audit, admitted) {
        (None, Ok(())) => while_logged_in(service, rpc, request, next).await,
        (None, Err(refusal)) => refusal.into_http(),
        // Each box on the way of a call keeps the future of the usual call small.
        (Some(audit), admitted) => {
            Box::pin(audited(service, audit, (rpc, admitted), request, next)).await
        }
    }
}

/// Serves or refuses a call, and records it in the audit log.
async fn audited<N: Future<Output = Response<Body>>>(
    service: &Arc<Service>,
    audit: &Arc<audit::Audit>,
    (rpc, admitted): (Rpc, Result<(), Status>),
    request: Request<Body>,
    next: impl FnOnce(Request<Body>) -> N,
) -> Response<Body> {
    let peer = request.extensions().get::<TcpConnectInfo>().and_then(|info| info.remote_addr);
    let known = request.extensions().get::<Known>();
    let user = known.and_then(Known::user).cloned();
    // A certificate may name a user that does not exist. etcd's words for that are those of a misspelt name in a
    // request.
    let is_unknown = user.is_some() && known.and_then(Known::login).is_none();
    let named = request.headers().get(KEYSPACE_METADATA);
    let named = named.filter(|_| keyspace::is_read_by(rpc.path()));
    let keyspace = named.map(|name| String::from_utf8_lossy(name.as_bytes()).into_owned());
    let call = NamedCall::of(rpc, user.clone(), peer);
    let admitted = match admitted {
        Ok(()) if needs(rpc).is_admin() => {
            audit.record_named_intent(&call).await.map_err(|why| errors::not_audited(&why))
        }
        other => other,
    };
    let work = async {
        keyspace.iter().for_each(|name| audit::note_keyspace(name));
        match admitted {
            Ok(()) => while_logged_in(service, rpc, request, next).await,
            Err(refusal) => refusal.into_http(),
        }
    };
    let outcome = |response: &Response<Body>| match Status::from_header_map(response.headers()) {
        None => (0, true),
        Some(status) => {
            let is_nobody = is_unknown && status.message() == errors::user_not_found().message();
            (status.code().into(), !is_nobody && !audit::is_refusal(&status))
        }
    };
    let response = audit.record_named(&service.host, call, work, outcome).await;
    if !is_long(rpc) {
        return response;
    }
    let (audit, host, call) = (audit.clone(), service.host.clone(), NamedCall::of(rpc, user, peer));
    let record_refusal = move |frame: Frame<Bytes>| {
        let status = frame.trailers_ref().and_then(Status::from_header_map);
        if let Some(status) = status.filter(audit::is_refusal) {
            audit.record_refused_stream(&host, &call, keyspace.as_deref(), status.code());
        }
        frame
    };
    response.map(|body| match body.is_end_stream() {
        true => body,
        false => Body::new(body.map_frame(record_refusal)),
    })
}

/// Identifies the caller, stores it in the request, and checks the table of rights.
async fn identify(service: &Service, rpc: Rpc, request: &mut Request<Body>) -> Result<(), Status> {
    if Destination::of(request).is_some() {
        service.confirm_users().await?;
    }
    let is_enabled = service.view().auth().enabled();
    // A stream may still be open when authentication is turned on.
    if !is_enabled && !is_long(rpc) {
        return Ok(());
    }
    let (mut known, mut admitted) = (Known::unchecked(request), Ok(()));
    if is_enabled {
        known = Box::pin(service.identify_first(known)).await;
        admitted = admit(needs(rpc), &known, &service.view());
    }
    request.extensions_mut().insert(known);
    admitted
}

/// Checks only the table of rights. Rights on keys are checked later.
fn admit(needs: Needs, known: &Known, view: &View) -> Result<(), Status> {
    let auth = view.auth();
    match needs {
        Needs::Nothing | Needs::KeysInStream => Ok(()),
        Needs::Anybody | Needs::RootInLog => known.caller().map(drop),
        Needs::User | Needs::Keys => {
            auth.check_named(known.caller()?).map_err(errors::unauthorized)
        }
        Needs::Root => auth.check_root(known.caller()?).map_err(errors::unauthorized),
    }
}

/// Serves a call for as long as its caller's login lasts.
///
/// No call takes a message after that. A long call is also ended, as if its client had gone away. Any other call runs
/// to its end, so that its outcome is known: it may be the very call that changes the password.
async fn while_logged_in<N: Future<Output = Response<Body>>>(
    service: &Arc<Service>,
    rpc: Rpc,
    mut request: Request<Body>,
    next: impl FnOnce(Request<Body>) -> N,
) -> Response<Body> {
    let known = request.extensions().get::<Known>().filter(|_| needs(rpc) != Needs::Nothing);
    let long = known.filter(|known| is_long(rpc) && known.has_credentials());
    let ending = long.map(|known| end_of_login(service.clone(), known.clone()));
    if let Some(login) = known.and_then(Known::login).cloned() {
        let host = service.host.clone();
        request = request.map(|body| Body::new(Requests { body, host, login }));
    }
    let answer = pin!(next(request));
    let Some(mut ending) = ending else { return answer.await };
    let response = tokio::select! {
        biased;
        response = answer => response,
        refusal = &mut ending => return refusal.into_http(),
    };
    // A caller that has got a lock must learn it.
    if matches!(rpc, Rpc::LockLock | Rpc::ElectionCampaign) || response.body().is_end_stream() {
        return response;
    }
    let state = State::Open(ending);
    response.map(|body| Body::new(Responses { body, state, has_watchers: rpc == Rpc::WatchWatch }))
}

/// Resolves when the caller's login has ended. A caller from before authentication was turned on gets its login then.
fn end_of_login(service: Arc<Service>, mut known: Known) -> Ending {
    Box::pin(async move {
        let refusal = login::wait_for(&service.host, |users| {
            if known.login().is_none() {
                known = service.identify_again(&known, users);
            }
            known.login()?.check(users).err()
        });
        not_applied(refusal.await)
    })
}

/// The messages of a client, until its login ends. A client may send them long after its token.
struct Requests {
    body: Body,
    host: Host,
    login: Login,
}

impl http_body::Body for Requests {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        let check = |frame| self.login.check(self.host.catalogue().auth()).map(|()| frame);
        Poll::Ready(frame.map(|frame| frame.and_then(check)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

/// The responses of a stream, until its caller's login ends.
struct Responses {
    body: Body,
    state: State,
    /// The stream is one of etcd's watchers. Each of them is told its end before the stream ends.
    has_watchers: bool,
}

enum State {
    Open(Ending),
    Refused(Status),
    Closed,
}

impl http_body::Body for Responses {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let Responses { body, state, has_watchers } = &mut *self;
        if let State::Open(ending) = state
            && let Poll::Ready(refusal) = ending.as_mut().poll(context)
        {
            *state = State::Refused(refusal);
        }
        let polled = match state {
            State::Closed => return Poll::Ready(None),
            State::Refused(_) if !*has_watchers => Poll::Pending,
            State::Open(_) | State::Refused(_) => Pin::new(&mut *body).poll_frame(context),
        };
        let frame = match (polled, &*state) {
            (Poll::Ready(frame), _) => frame,
            (Poll::Pending, State::Refused(refusal)) => {
                let mut trailers = HeaderMap::new();
                Some(refusal.add_header(&mut trailers).map(|()| Frame::trailers(trailers)))
            }
            (Poll::Pending, State::Open(_) | State::Closed) => return Poll::Pending,
        };
        if !matches!(&frame, Some(Ok(frame)) if frame.is_data()) {
            (*state, *body) = (State::Closed, Body::empty());
        }
        Poll::Ready(frame)
    }
}
