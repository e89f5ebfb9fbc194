//! Sends encoded requests and returns encoded responses.

use bytes::{Buf, BufMut, Bytes};
use quorate_wire::codec::{CALL_BUFFER, YIELD_THRESHOLD};
use quorate_wire::etcd::calls::Rpc;
use tonic::client::Grpc;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::{Request, Response, Status};

use crate::channel::Channel;
use crate::options::Options;

/// Sends one request and waits for its response.
pub(crate) async fn unary(
    channel: Channel,
    options: &Options,
    rpc: Rpc,
    request: Request<Bytes>,
) -> Result<Response<Bytes>, Status> {
    let mut grpc = Grpc::new(channel).max_decoding_message_size(options.max_answer_bytes);
    grpc.ready().await.map_err(Status::from_error)?;
    grpc.unary(request, http::uri::PathAndQuery::from_static(rpc.path()), Encoded).await
}

/// A codec that passes encoded messages through unchanged.
#[derive(Clone, Copy)]
struct Encoded;

impl Codec for Encoded {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        *self
    }

    fn decoder(&mut self) -> Self {
        *self
    }
}

impl Encoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.reserve(message.len());
        buffer.put(message);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(CALL_BUFFER, YIELD_THRESHOLD)
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(CALL_BUFFER, YIELD_THRESHOLD)
    }
}
