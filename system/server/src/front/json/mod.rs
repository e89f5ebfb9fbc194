//! The JSON API: every call of etcd's API as a POST under `/v3/`, and every call of both APIs as a POST to the path of
//! the gRPC call, for instance `/quorate.v1.Data/Get`.
//!
//! One handler serves all calls. It knows the messages by their descriptors and converts between JSON and protobuf by
//! proto3's rules: bytes in base64, 64-bit integers as strings, fields under their original or camel-case name,
//! defaults left out. It then makes the call through the router that gRPC clients use, so that every service makes the
//! same checks for both.
//!
//! The caller's token is in `Authorization`. Headers and parameters become [`metadata`]. The client's certificate names
//! no user here.

mod error;
mod input;
mod metadata;
mod output;
mod paths;
pub mod transcode;

use crate::front::call_bodies::ResponseBody;
use bytes::Bytes;
pub use error::http_status;
use error::refusal;
use http::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use http::{Method, Request, Response, Version};
use http_body_util::{BodyExt, Full, Limited};
use input::Documents;
use prost_reflect::{MessageDescriptor, MethodDescriptor};
use quorate_faces::transport::body::RequestBody;
use quorate_member::errors::not_applied;
use quorate_member::large::NeedsWhole;
use quorate_member::service::Service;
use quorate_wire::etcd::calls::Rpc;
use std::collections::HashMap;
use tonic::Status;
use transcode::{calls, framed};

/// The body of a call that the JSON API makes.
pub type CallBody = http_body_util::combinators::UnsyncBoxBody<Bytes, Status>;

/// The JSON API of a member.
pub struct JsonApi {
    methods: HashMap<&'static str, MethodDescriptor>,
    /// Most bytes of a message, as protobuf.
    max_message_bytes: usize,
}

impl JsonApi {
    /// Offers all calls of the API.
    pub fn new(max_message_bytes: usize) -> JsonApi {
        let mut methods = calls();
        for method in Vec::from_iter(methods.values().cloned()) {
            let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
            methods.extend(Rpc::of_path(&path).map(|rpc| (&rpc.path()[1..], method)));
        }
        JsonApi { methods, max_message_bytes }
    }

    /// Most bytes of a message as JSON: base64 turns three bytes into four.
    fn max_json_bytes(&self) -> usize {
        self.max_message_bytes / 3 * 4 + (64 << 10)
    }

    /// Responds to a request. `path` is the part after `/v3/` or, for Quorate's own calls, after the first slash, and
    /// `call` makes the call. The conversion of a large response reserves memory in `service` and runs in the
    /// background.
    pub async fn answer<F>(
        &self,
        service: &Service,
        path: &str,
        request: Request<RequestBody>,
        call: impl FnOnce(Request<CallBody>) -> F,
    ) -> Response<ResponseBody>
    where
        F: Future<Output = Response<ResponseBody>>,
    {
        let Some(method) = self.methods.get(path) else {
            return refusal(&Status::not_found("Not Found"));
        };
        if request.method() != Method::POST {
            return refusal(&Status::unimplemented("Method Not Allowed"));
        }
        let (head, body) = request.into_parts();
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        let metadata = match metadata::of_request(&path, &head) {
            Ok(metadata) => metadata,
            Err(status) => return refusal(&not_applied(status)),
        };
        let input = method.input();
        let body = if method.is_client_streaming() {
            let documents =
                Documents::new(body, self.max_json_bytes(), move |json| framed(&input, json));
            CallBody::new(documents)
        } else {
            match self.whole(&input, body).await {
                Ok(message) => Full::new(message).map_err(|never| match never {}).boxed_unsync(),
                Err(status) => return refusal(&status),
            }
        };
        let answer = call(made(&path, metadata, body)).await;
        let metadata = metadata::of_response(answer.headers());
        let mut response = if method.is_server_streaming() {
            let accepted = head.headers.get(http::header::ACCEPT);
            let as_events = accepted.is_some_and(|kind| kind == output::EVENT_STREAM);
            output::stream(method.output(), answer, as_events).await
        } else {
            output::one(service, method.output(), answer).await
        };
        response.headers_mut().extend(metadata);
        response
    }

    /// Reads the only message of a request. An empty body is an empty message. Anything after the first object is
    /// ignored.
    async fn whole(&self, input: &MessageDescriptor, body: RequestBody) -> Result<Bytes, Status> {
        let limit = self.max_json_bytes();
        let collected = Limited::new(body, limit).collect().await.map_err(|error| {
            if error.is::<http_body_util::LengthLimitError>() {
                let most = self.max_message_bytes;
                Status::resource_exhausted(format!("grpc: received message larger than max {most}"))
            } else {
                Status::cancelled("the request ended before its end")
            }
        })?;
        framed(input, &collected.to_bytes())
    }
}

/// Builds the gRPC request for the router.
fn made(path: &str, metadata: HeaderMap, body: CallBody) -> Request<CallBody> {
    let mut request = Request::new(body);
    *request.method_mut() = Method::POST;
    *request.version_mut() = Version::HTTP_2;
    *request.headers_mut() = metadata;
    *request.uri_mut() = path.parse().expect("names of services and methods are plain");
    request.extensions_mut().insert(NeedsWhole);
    let headers = request.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    headers.insert("te", HeaderValue::from_static("trailers"));
    request
}

#[cfg(test)]
mod tests;
