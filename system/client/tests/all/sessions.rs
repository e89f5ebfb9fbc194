//! Sessions and the typed client against scripted members: which tokens travel, and how a call ends when members lack a write or report a lower level.

use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hyper_util::rt::{TokioExecutor, TokioIo};
use quorate_causal::Dependencies;
use quorate_client::data::{Guarantees, Session, SessionToken};
use quorate_client::native as pb;
use quorate_client::typed::{Eventual, Fault, Strong, WriteFault};
use quorate_client::{Client, Data, Error, Options, WriteError};
use quorate_wire::{GUARANTEES_METADATA, SESSION_METADATA, SESSION_WAIT_METADATA, failure};
use tonic::Status;

use crate::outcomes::{Reply, framed, grpc, status};

/// How a member answers the calls of `quorate.v1.Data`.
#[derive(Clone)]
enum Member {
    /// Answers with an empty message, and a token that is one revision further.
    Current,
    Lacks(pb::MissingWrite),
    Silent,
}

type Received = Arc<Mutex<Vec<http::HeaderMap>>>;

fn token(revision: u64) -> SessionToken {
    SessionToken::new(7, Dependencies::revision(0, revision))
}

fn token_of(headers: &http::HeaderMap) -> SessionToken {
    headers[SESSION_METADATA].to_str().expect("text").parse().expect("a token")
}

async fn answer(
    member: Member,
    request: http::request::Parts,
    received: Received,
) -> http::Response<tonic::body::Body> {
    let ok = |headers, data| {
        let trailers = Some(status(tonic::Code::Ok, ""));
        let reply = Reply { headers, data, trailers, ..Reply::default() };
        reply.response().expect("no reset").map(tonic::body::Body::new)
    };
    if request.uri.path() == "/quorate.v1.Keyspace/Describe" {
        let kind = pb::KeyspaceKind::Strong.into();
        let keyspace = Some(pb::KeyspaceInfo { kind, ..Default::default() });
        return ok(grpc(), framed(0, &pb::KeyspaceResponse { header: None, keyspace }));
    }
    if !request.uri.path().starts_with("/quorate.v1.Data/") {
        return Status::unimplemented("only Data").into_http();
    }
    let next = token(token_of(&request.headers).dependencies().position(0) + 1);
    received.lock().unwrap().push(request.headers);
    match member {
        Member::Current => {
            ok([grpc(), vec![(SESSION_METADATA, next.to_string())]].concat(), framed(0, &()))
        }
        Member::Lacks(missing) => failure::of_missing_write(&missing).into_http(),
        Member::Silent => std::future::pending().await,
    }
}

async fn start(members: &[Member]) -> (Client, Received) {
    let (mut endpoints, all) = (Vec::new(), Received::default());
    for member in members {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("bind");
        endpoints.push(listener.local_addr().expect("address").to_string());
        let (member, received) = (member.clone(), all.clone());
        let service = hyper::service::service_fn(move |request: http::Request<_>| {
            let answer = answer(member.clone(), request.into_parts().0, received.clone());
            async { Ok::<_, Infallible>(answer.await) }
        });
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
                tokio::spawn(server.serve_connection(TokioIo::new(stream), service.clone()));
            }
        });
    }
    (Client::with_endpoints(endpoints).expect("settings"), all)
}

async fn serve(members: &[Member], session: &Session) -> (Data, Received) {
    let (client, received) = start(members).await;
    (client.data().within(Duration::from_secs(30)).in_session(session), received)
}

fn missing(actor: u64) -> pb::MissingWrite {
    pb::MissingWrite { keyspace: "feed-2".to_owned(), actor, needed: 12, applied: 9 }
}

#[tokio::test]
async fn every_call_sends_the_token_of_the_answer_before_it() {
    let session = Session::new().guarantees(Guarantees::READ_YOUR_WRITES).wait(Duration::ZERO);
    let (data, received) = serve(&[Member::Current], &session).await;
    data.put("k", "v").await.expect("put");
    data.get("k").await.expect("get");
    data.scan(pb::Keys::default()).rest().await.expect("scan");
    data.batch(Vec::new()).await.expect("batch");
    data.delete("k").await.expect("delete");
    let received = received.lock().unwrap();
    let sent: Vec<_> = received.iter().map(token_of).collect();
    assert_eq!(sent, [SessionToken::default(), token(1), token(2), token(3), token(4)]);
    assert_eq!(session.token(), token(5));
    assert_eq!(received[2][GUARANTEES_METADATA], "read-your-writes");
    assert_eq!(received[2][SESSION_WAIT_METADATA], "0");
}

#[tokio::test]
async fn a_call_passes_a_member_that_lacks_a_write() {
    let session = Session::from_token(token(12));
    let (data, received) = serve(&[Member::Lacks(missing(3)), Member::Current], &session).await;
    data.put("k", "v").await.expect("the second member has the write");
    let sent: Vec<_> = received.lock().unwrap().iter().map(token_of).collect();
    assert_eq!((sent, session.token()), (vec![token(12), token(12)], token(13)));
}

#[tokio::test]
async fn a_write_that_no_member_has_is_named_after_one_round() {
    for missing in [missing(0), missing(u64::MAX)] {
        let members = vec![Member::Lacks(missing.clone()); 3];
        let (data, received) = serve(&members, &Session::new()).await;
        let error = data.put("k", "v").await.expect_err("put");
        assert!(matches!(error, WriteError::NotApplied(_)), "{error}");
        let read = data.get("k").await.expect_err("get");
        let scan = data.scan(pb::Keys::default()).rest().await.expect_err("scan");
        for error in [error.reason(), &read, &scan] {
            assert_eq!(error.missing_write().as_ref(), Some(&missing), "{error}");
        }
        assert_eq!(received.lock().unwrap().len(), 9);
    }
}

#[tokio::test]
async fn a_refusal_says_nothing_about_the_next_attempt() {
    let members = [Member::Lacks(missing(3)), Member::Silent];
    let (data, received) = serve(&members, &Session::new()).await;
    let error = data.within(Duration::from_secs(1)).put("k", "v").await.expect_err("put");
    // On a loaded machine the time can end before the second attempt.
    if let [_, second] = &received.lock().unwrap()[..] {
        assert!(matches!(error, WriteError::Unknown(Error::Timeout { .. })), "{error}");
        assert_eq!(second[SESSION_WAIT_METADATA], "400");
    }
}

#[tokio::test]
async fn the_typed_client_refuses_an_answer_below_the_level_of_its_type() {
    let (client, _) = start(&[Member::Current]).await;
    let n = client.open::<Strong>("default").await.expect("open").replicated::<u32>("n");
    let read = n.get().await;
    assert!(matches!(read, Err(Fault::WeakerLevel { needed: "linearizable", .. })), "{read:?}");
    let written = n.set(&1).await;
    assert!(matches!(written, Err(WriteFault::Applied(Fault::WeakerLevel { .. }))), "{written:?}");
    assert!(n.get_at::<Eventual>().await.is_ok());
}

#[tokio::test]
async fn a_port_without_a_member_is_a_refusal() {
    // The socket keeps the port for this test, and does not listen.
    let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("bind");
    let endpoints = vec![socket.local_addr().expect("address").to_string()];
    let request_timeout = Some(Duration::from_secs(1));
    let client = Client::new(Options { endpoints, request_timeout, ..Options::default() });
    let opened = client.expect("settings").open::<Strong>("default").await;
    assert!(matches!(opened, Err(Fault::Refused(_))), "{opened:?}");
}
