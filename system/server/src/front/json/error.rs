//! Errors of the JSON API, as JSON and as HTTP status.

use crate::front::call_bodies::ResponseBody;
use http::{HeaderValue, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use quorate_wire::failure::{STREAM_REFUSAL_URL, TYPE_URL};
use quorate_wire::native::v1::Failure;
use tonic::{Code, Status};

/// The HTTP status that grpc-gateway uses for a gRPC code.
pub fn http_status(code: Code) -> StatusCode {
    let number = match code {
        Code::Ok => 200,
        Code::Cancelled => 499,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => 400,
        Code::DeadlineExceeded => 504,
        Code::NotFound => 404,
        Code::AlreadyExists | Code::Aborted => 409,
        Code::PermissionDenied => 403,
        Code::Unauthenticated => 401,
        Code::ResourceExhausted => 429,
        Code::Unimplemented => 501,
        Code::Unavailable => 503,
        Code::Unknown | Code::Internal | Code::DataLoss => 500,
    };
    StatusCode::from_u16(number).expect("these are numbers of three digits")
}

/// The JSON of an error. etcd 3.7 leaves out `error`, but earlier releases have it and their clients read it. It has
/// the same text as `message`. Calls of `quorate.v1.Data` add their [`Failure`] in `details`, as grpc-gateway writes
/// it.
pub fn said(status: &Status) -> serde_json::Value {
    let (message, code) = (status.message(), status.code() as i32);
    let mut said = serde_json::json!({ "error": message, "code": code, "message": message });
    if let Some(failure) = quorate_wire::failure::of_status(status) {
        let Failure { retry, .. } = failure;
        let outcome = failure.outcome().as_str_name();
        let detail = serde_json::json!({ "@type": TYPE_URL, "outcome": outcome, "retry": retry });
        let refusal = quorate_wire::failure::stream_refusal(status).map(|refusal| {
            let (reason, number) = (refusal.reason().as_str_name(), refusal.number.to_string());
            serde_json::json!({
                "@type": STREAM_REFUSAL_URL, "reason": reason, "name": refusal.name, "number": number
            })
        });
        said["details"] = [detail].into_iter().chain(refusal).collect();
    }
    said
}

/// The response to a call that failed before its first message.
pub fn refusal(status: &Status) -> Response<ResponseBody> {
    let body = Full::new(said(status).to_string().into()).map_err(|never| match never {});
    let mut response =
        Response::new(ResponseBody::plain(tonic::body::Body::new(body.boxed_unsync())));
    *response.status_mut() = http_status(status.code());
    let json = HeaderValue::from_static("application/json");
    response.headers_mut().insert(http::header::CONTENT_TYPE, json);
    response
}

/// The outcome of a call, if these headers or trailers have it.
pub fn ending(headers: &http::HeaderMap) -> Option<Result<(), Status>> {
    let status = Status::from_header_map(headers)?;
    Some(if status.code() == Code::Ok { Ok(()) } else { Err(status) })
}
