//! Converts the responses of a call to JSON.

use super::error::{ending, http_status, refusal, said};
use super::transcode::json;
use crate::front::call_bodies::ResponseBody;
use bytes::{Buf, Bytes, BytesMut};
use http::{HeaderName, HeaderValue, Response};
use http_body::{Body, Frame};
use http_body_util::{BodyExt, Full};
use prost_reflect::MessageDescriptor;
use quorate_member::budget::{Permit, SMALL_ANSWER, UNREAD_TIMEOUT};
use quorate_member::large::buffered_response::BufferedResponse;
use quorate_member::service::Service;
use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tonic::Status;

/// The content type of server-sent events.
pub const EVENT_STREAM: &str = "text/event-stream";

/// A response with the headers of a successful call.
fn answered(body: tonic::body::Body) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::plain(body));
    let headers = response.headers_mut();
    headers.insert(http::header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    let of_the_call = HeaderName::from_static("grpc-metadata-content-type");
    headers.insert(of_the_call, HeaderValue::from_static("application/grpc"));
    response
}

/// Converts the response of a call that has only one.
pub async fn one(
    service: &Service,
    output: MessageDescriptor,
    answer: Response<ResponseBody>,
) -> Response<ResponseBody> {
    match the_one(service, output, answer).await {
        Ok((json, permit)) => {
            let body = Full::new(Bytes::from(json)).map_err(|never| match never {});
            let body = tonic::body::Body::new(body);
            answered(match permit {
                None => body,
                Some(permit) => {
                    let body = BufferedResponse::new(body, permit, false, UNREAD_TIMEOUT);
                    tonic::body::Body::new(body)
                }
            })
        }
        Err(status) => refusal(&status),
    }
}

/// The response as JSON, with its reserved memory if it is large.
async fn the_one(
    service: &Service,
    output: MessageDescriptor,
    answer: Response<ResponseBody>,
) -> Result<(Vec<u8>, Option<Permit>), Status> {
    let (head, mut body) = answer.into_parts();
    if let Some(Err(status)) = ending(&head.headers) {
        return Err(status);
    }
    let permit = body.take_permit();
    let collected = body.collect().await?;
    if let Some(Err(status)) = collected.trailers().and_then(ending) {
        return Err(status);
    }
    let mut buffer = BytesMut::from(collected.to_bytes());
    let Some(message) = take_message(&mut buffer) else {
        return Err(Status::internal("the answer has no message"));
    };
    let bytes = message.len() as u64;
    let json = if bytes <= SMALL_ANSWER {
        json(&output, message)?
    } else {
        service.background.run(move || json(&output, message)).await?
    };
    // The JSON may need more memory than the reserved size of the message.
    let permit = service.budget.correct(permit, bytes, json.len() as u64);
    Ok((json, permit))
}

/// Takes the next complete message from the front of a gRPC body.
fn take_message(buffer: &mut BytesMut) -> Option<Bytes> {
    let length: [u8; 4] = buffer.get(1..5)?.try_into().expect("four bytes");
    let length = u32::from_be_bytes(length) as usize;
    if buffer.len() < 5 + length {
        return None;
    }
    buffer.advance(5);
    Some(buffer.split_to(length).freeze())
}

/// Converts the responses of a streaming call: one line `{"result":{…}}` for each, and a last line if the call ends
/// with an error. An error before the first response is returned like that of a unary call. With `as_events`, each line
/// is the data of a server-sent event.
pub async fn stream(
    output: MessageDescriptor,
    answer: Response<ResponseBody>,
    as_events: bool,
) -> Response<ResponseBody> {
    let (head, body) = answer.into_parts();
    if let Some(Err(status)) = ending(&head.headers) {
        return refusal(&status);
    }
    let mut lines =
        Lines { body, buffer: BytesMut::new(), output, ready: VecDeque::new(), ended: false };
    // The HTTP status depends on the first line.
    let first = std::future::poll_fn(|context| lines.poll_line(context)).await;
    let mut status = http::StatusCode::OK;
    match first {
        Some(Ok(line)) => lines.ready.push_front(line),
        Some(Err(error)) => {
            status = http_status(error.code());
            lines.ready.push_front(last_line(&error));
            lines.ended = true;
        }
        None => lines.ended = true,
    }
    let event = move |frame: Frame<Bytes>| match as_events {
        true => frame.map_data(|line| [&b"data: "[..], &line, b"\n"].concat().into()),
        false => frame,
    };
    let mut response = answered(tonic::body::Body::new(lines.map_frame(event)));
    if as_events {
        let kind = HeaderValue::from_static(EVENT_STREAM);
        response.headers_mut().insert(http::header::CONTENT_TYPE, kind);
    }
    *response.status_mut() = status;
    response
}

fn last_line(status: &Status) -> Bytes {
    format!("{}\n", serde_json::json!({ "error": said(status) })).into()
}

/// The body of a streaming response.
struct Lines {
    body: ResponseBody,
    buffer: BytesMut,
    output: MessageDescriptor,
    ready: VecDeque<Bytes>,
    ended: bool,
}

impl Lines {
    /// The next line, or the end of the call.
    fn poll_line(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Bytes, Status>>> {
        loop {
            if let Some(message) = take_message(&mut self.buffer) {
                let line = json(&self.output, message)
                    .map(|json| [&b"{\"result\":"[..], &json, b"}\n"].concat().into());
                return Poll::Ready(Some(line));
            }
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                None => return Poll::Ready(None),
                Some(Err(status)) => return Poll::Ready(Some(Err(status))),
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.buffer.extend_from_slice(&data),
                    Err(frame) => {
                        if let Some(Err(status)) = frame.trailers_ref().and_then(ending) {
                            return Poll::Ready(Some(Err(status)));
                        }
                    }
                },
            }
        }
    }
}

impl Body for Lines {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = &mut *self;
        if let Some(line) = this.ready.pop_front() {
            return Poll::Ready(Some(Ok(Frame::data(line))));
        }
        if this.ended {
            return Poll::Ready(None);
        }
        Poll::Ready(match ready!(this.poll_line(context)) {
            None => None,
            Some(Ok(line)) => Some(Ok(Frame::data(line))),
            Some(Err(status)) => {
                this.ended = true;
                Some(Ok(Frame::data(last_line(&status))))
            }
        })
    }
}
