//! Routes each request to the gRPC services, or to the pages and the JSON API.

use super::call_bodies::ResponseBody;
use super::connection::{Connection, grpc};
use super::listen::Serves;
use super::{origin, pages};
use http::header::CONTENT_TYPE;
use http::{HeaderMap, Request, Response, Version};
use hyper::body::Incoming;
use quorate_faces::transport::body::RequestBody;
use std::convert::Infallible;
use std::pin::Pin;

/// The future of a response.
type Answering = Pin<Box<dyn Future<Output = Result<Response<ResponseBody>, Infallible>> + Send>>;

impl hyper::service::Service<Request<Incoming>> for Connection {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = Answering;

    fn call(&self, request: Request<Incoming>) -> Answering {
        let mut request = request.map(RequestBody::from);
        if let Some(place) = &self.half_open {
            drop(place.lock().expect("no holder of this lock panics").take());
        }
        let is_grpc = request.version() == Version::HTTP_2 && is_grpc(request.headers());
        let serves_grpc = matches!(self.serves, Serves::Everything | Serves::Grpc);
        if is_grpc && serves_grpc && !origin::is_refused(&self.front, &request) {
            request.extensions_mut().insert(self.addresses.clone());
            if let Some(identity) = &self.identity {
                request.extensions_mut().insert(identity.clone());
            }
            let (router, calls) = (self.router.clone(), self.calls.clone());
            let limit = self.front.options.max_message_bytes;
            return Box::pin(async move { Ok(grpc(router, calls, request, limit).await) });
        }
        let connection = self.clone();
        Box::pin(async move { Ok(pages::answer(&connection, request).await) })
    }
}

fn is_grpc(headers: &HeaderMap) -> bool {
    let content_type = headers.get(CONTENT_TYPE).map(http::HeaderValue::as_bytes);
    content_type.is_some_and(|value| value.starts_with(b"application/grpc"))
}
