//! Converts JSON to protobuf and back by proto3's rules.
//!
//! This part of the JSON API parses input from clients. It has no sockets and no calls, so that tests and fuzzing can
//! use it alone.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor, SerializeOptions};
use quorate_wire::etcd::calls::Rpc;
use std::collections::HashMap;
use tonic::{Code, Status};

use super::paths::PATHS;

/// The package of Quorate's own services.
pub const OWN: &str = "quorate.v1.";

/// The calls of the API: those of etcd by the path below `/v3/`, and those of Quorate by the path of the gRPC call,
/// without the first slash.
pub fn calls() -> HashMap<&'static str, MethodDescriptor> {
    let pool = &*crate::descriptors::POOL;
    let call = |(path, service, method): &(&'static str, &str, &str)| {
        let service = pool.get_service_by_name(service).expect("the table names real services");
        let method = service.methods().find(|known| known.name() == *method);
        (*path, method.expect("the table names real methods"))
    };
    let own = Rpc::ALL.iter().copied().filter_map(|rpc| {
        let path = rpc.path().strip_prefix('/').filter(|path| path.starts_with(OWN))?;
        let (service, method) = path.split_once('/')?;
        Some(call(&(path, service, method)))
    });
    PATHS.iter().map(call).chain(own).collect()
}

/// Converts a JSON object to a message of a gRPC body: a prefix of five bytes, then protobuf.
///
/// # Errors
/// As [`parse`].
pub fn framed(input: &MessageDescriptor, json: &[u8]) -> Result<Bytes, Status> {
    let message = parse(input, json)?;
    let length = message.encoded_len();
    let mut frame = BytesMut::with_capacity(5 + length);
    frame.put_u8(0);
    frame.put_u32(u32::try_from(length).map_err(|_| Status::resource_exhausted("too large"))?);
    message.encode_raw(&mut frame);
    Ok(frame.freeze())
}

/// Parses a JSON object. Unknown fields and names of values are ignored in etcd's API, as in etcd. In Quorate's own API
/// they are refused, because a misspelt condition would make a write unconditional.
///
/// # Errors
/// `InvalidArgument`, with the position and reason.
pub fn parse(input: &MessageDescriptor, json: &[u8]) -> Result<DynamicMessage, Status> {
    if json.iter().all(u8::is_ascii_whitespace) {
        return Ok(DynamicMessage::new(input.clone()));
    }
    let is_ours = input.full_name().starts_with("quorate.");
    let options = prost_reflect::DeserializeOptions::new().deny_unknown_fields(is_ours);
    let mut reader = serde_json::Deserializer::from_slice(json);
    DynamicMessage::deserialize_with_options(input.clone(), &mut reader, &options).map_err(
        |error| match error.classify() {
            serde_json::error::Category::Eof => Status::invalid_argument("unexpected EOF"),
            serde_json::error::Category::Io
            | serde_json::error::Category::Syntax
            | serde_json::error::Category::Data => {
                Status::new(Code::InvalidArgument, format!("proto: {error}"))
            }
        },
    )
}

/// Converts a message to JSON, with the field names of its definition.
///
/// # Errors
/// `Internal`, when the bytes are not such a message.
pub fn json(output: &MessageDescriptor, message: Bytes) -> Result<Vec<u8>, Status> {
    let message = DynamicMessage::decode(output.clone(), message).map_err(|e| lost(&e))?;
    let options = SerializeOptions::new()
        .stringify_64_bit_integers(true)
        .use_proto_field_name(true)
        .skip_default_fields(true);
    let mut out = Vec::new();
    let mut writer = serde_json::Serializer::new(&mut out);
    message.serialize_with_options(&mut writer, &options).map_err(|e| lost(&e))?;
    Ok(out)
}

fn lost(error: &dyn std::fmt::Display) -> Status {
    Status::internal(format!("the answer cannot be read: {error}"))
}

/// Finds the ends of the objects in a stream of JSON that arrives in arbitrary parts.
#[derive(Default, Debug)]
pub struct Splitter {
    /// Bytes of the buffer that were examined.
    seen: usize,
    depth: usize,
    in_text: bool,
    after_backslash: bool,
}

impl Splitter {
    /// Takes the next complete object from the front of `buffer`; `None` if there is none yet.
    ///
    /// # Errors
    /// `InvalidArgument`, when the next value is not an object.
    pub fn next(&mut self, buffer: &mut BytesMut) -> Result<Option<Bytes>, Status> {
        if self.depth == 0 {
            let blank = buffer.iter().take_while(|byte| byte.is_ascii_whitespace()).count();
            buffer.advance(blank);
            self.seen = 0;
            match buffer.first() {
                None => return Ok(None),
                Some(b'{') => {}
                Some(other) => {
                    let other = char::from(*other);
                    let why = format!("proto: syntax error: unexpected token {other:?}");
                    return Err(Status::invalid_argument(why));
                }
            }
        }
        while let Some(byte) = buffer.get(self.seen) {
            self.seen += 1;
            match byte {
                _ if self.after_backslash => self.after_backslash = false,
                b'\\' if self.in_text => self.after_backslash = true,
                b'"' => self.in_text = !self.in_text,
                _ if self.in_text => {}
                b'{' | b'[' => self.depth += 1,
                b'}' | b']' => self.depth -= 1,
                _ => {}
            }
            if self.depth == 0 {
                return Ok(Some(buffer.split_to(std::mem::take(&mut self.seen)).freeze()));
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_are_found_however_they_are_cut() {
        let text = br#" {"a":"}\"{"}{"b":[{}, {"c":1}]}
            {}"#;
        for size in 1..text.len() {
            let (mut splitter, mut buffer, mut found) =
                (Splitter::default(), BytesMut::new(), Vec::new());
            for piece in text.chunks(size) {
                buffer.extend_from_slice(piece);
                while let Some(object) = splitter.next(&mut buffer).expect("well-formed") {
                    found.push(object);
                }
            }
            assert_eq!(found, [&br#"{"a":"}\"{"}"#[..], br#"{"b":[{}, {"c":1}]}"#, b"{}"]);
            assert!(buffer.is_empty());
        }
    }

    #[test]
    fn anything_but_an_object_is_refused_at_once() {
        for text in ["x", "[]", "1", "{} x"] {
            let (mut splitter, mut buffer) = (Splitter::default(), BytesMut::from(text));
            let mut outcome = splitter.next(&mut buffer);
            if text.starts_with('{') {
                outcome = splitter.next(&mut buffer);
            }
            assert!(outcome.is_err(), "{text}");
        }
    }
}
