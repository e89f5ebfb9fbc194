//! Serves HTTP/2 clients whose `:authority` is no host with a port.
//!
//! gRPC derives the authority from the target of a channel. For a list of addresses it sends `a:1,b:2`, and for a unix
//! socket `run%2Fquorate.sock`. The HTTP/2 library resets such streams and has no option against that. So the bytes of
//! a connection pass this filter first.
//!
//! The filter ends at the first request if its authority is well-formed, so other clients pay for it only once.
//! Otherwise it encodes the headers of every request again, with [`REPLACEMENT`] as the authority. It must take all
//! of them, because compressed headers refer to earlier ones (RFC 7541, section 2.3.2).

use bytes::{Buf, BufMut, BytesMut};
use loona_hpack::Decoder;
use loona_hpack::encoder::encode_integer;
use std::io;

/// Bytes of the head of a frame: length, type, flags and stream (RFC 9113, section 4.1).
pub const FRAME_HEAD: usize = 9;
/// The most bytes of a frame's payload, and of the table of headers. The member does not raise these defaults.
const MAX_FRAME: usize = 16 << 10;
const MAX_TABLE: usize = 4096;
/// The most frames and bytes of one request's headers. The member answers far smaller ones with status 431.
const MAX_FRAMES: usize = 16;
const MAX_HEADERS: usize = 256 << 10;

const HEADERS: u8 = 1;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 0x01;
const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

/// A name that no machine has (RFC 6761, section 6.4), and that is therefore in no `--host-whitelist`.
const REPLACEMENT: &[u8] = b"invalid";

/// The filter of one connection.
pub struct AuthorityFilter {
    /// The bytes that were read and not passed on. They begin with a frame.
    pub input: BytesMut,
    decoder: Decoder<'static>,
    /// True when the first request had a malformed authority.
    rewrites: bool,
}

/// The frames at the start of the input cannot be read.
struct Malformed;

impl AuthorityFilter {
    /// A filter for the bytes that follow the preface.
    pub fn new(input: BytesMut) -> AuthorityFilter {
        let mut decoder = Decoder::new();
        decoder.set_max_allowed_table_size(MAX_TABLE);
        AuthorityFilter { input, decoder, rewrites: false }
    }

    /// Moves all complete frames from the input to the output. Returns false when the connection needs no filter.
    ///
    /// # Errors
    /// The client has broken the protocol after the filter had rewritten headers.
    pub fn pass(&mut self, output: &mut BytesMut) -> io::Result<bool> {
        match self.pass_frames(output) {
            Ok(true) => Ok(true),
            Err(Malformed) if self.rewrites => Err(io::ErrorKind::InvalidData.into()),
            // The library tells a client what is wrong with malformed frames.
            Ok(false) | Err(Malformed) => {
                output.extend_from_slice(&self.input.split());
                Ok(false)
            }
        }
    }

    fn pass_frames(&mut self, output: &mut BytesMut) -> Result<bool, Malformed> {
        while let Some(first) = frame(&self.input)? {
            let (length, kind, flags) = (first.len(), first[3], first[4]);
            if kind != HEADERS {
                output.extend_from_slice(&self.input.split_to(length));
                continue;
            }
            let Some((length, block)) = header_block(&self.input)? else { break };
            let block = self.encode_again(&block)?;
            if !self.rewrites {
                return Ok(false);
            }
            put_headers(&block, flags & END_STREAM, &self.input[5..FRAME_HEAD], output);
            self.input.advance(length);
        }
        Ok(true)
    }

    /// The same headers as literals that refer to no table, with a well-formed authority.
    fn encode_again(&mut self, block: &[u8]) -> Result<Vec<u8>, Malformed> {
        let mut encoded = Vec::new();
        let decoded = self.decoder.decode_with_cb(block, |name, value| {
            let is_malformed =
                *name == *b":authority" && http::uri::Authority::try_from(&*value).is_err();
            self.rewrites |= is_malformed;
            if encoded.len() <= MAX_HEADERS {
                encoded.push(0);
                for text in [&*name, if is_malformed { REPLACEMENT } else { &*value }] {
                    encoded.extend(encode_integer(text.len(), 7));
                    encoded.extend(text);
                }
            }
        });
        if decoded.is_ok() && encoded.len() <= MAX_HEADERS { Ok(encoded) } else { Err(Malformed) }
    }
}

/// The first frame, if it is complete.
fn frame(bytes: &[u8]) -> Result<Option<&[u8]>, Malformed> {
    let Some(&[high, middle, low]) = bytes.first_chunk() else { return Ok(None) };
    let length = u32::from_be_bytes([0, high, middle, low]) as usize;
    if length > MAX_FRAME { Err(Malformed) } else { Ok(bytes.get(..FRAME_HEAD + length)) }
}

/// The length of a HEADERS frame with its continuations, and the compressed headers in them, if all are complete.
fn header_block(bytes: &[u8]) -> Result<Option<(usize, Vec<u8>)>, Malformed> {
    let (mut length, mut fragments) = (0, Vec::new());
    while fragments.len() < MAX_FRAMES {
        let Some(frame) = frame(&bytes[length..])? else { return Ok(None) };
        let (kind, flags, mut payload) = (frame[3], frame[4], &frame[FRAME_HEAD..]);
        if length == 0 {
            let is_padded = flags & PADDED != 0;
            let padding = if is_padded { *payload.first().ok_or(Malformed)? } else { 0 };
            let start = usize::from(is_padded) + if flags & PRIORITY != 0 { 5 } else { 0 };
            let end = payload.len().checked_sub(padding.into()).ok_or(Malformed)?;
            payload = payload.get(start..end).ok_or(Malformed)?;
        } else if kind != CONTINUATION || frame[5..FRAME_HEAD] != bytes[5..FRAME_HEAD] {
            return Err(Malformed);
        }
        fragments.push(payload);
        length += frame.len();
        if flags & END_HEADERS != 0 {
            return Ok(Some((length, fragments.concat())));
        }
    }
    Err(Malformed)
}

/// Writes a HEADERS frame, and as many continuations as the block needs.
fn put_headers(mut block: &[u8], mut flags: u8, stream: &[u8], output: &mut BytesMut) {
    let mut kind = HEADERS;
    loop {
        let (payload, rest) = block.split_at(block.len().min(MAX_FRAME));
        output.put_uint(payload.len() as u64, 3);
        output.put_slice(&[kind, if rest.is_empty() { flags | END_HEADERS } else { flags }]);
        output.put_slice(stream);
        output.put_slice(payload);
        if rest.is_empty() {
            return;
        }
        (block, kind, flags) = (rest, CONTINUATION, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use loona_hpack::Encoder;
    use quorate_base::Dice;

    const SETTINGS: &[u8] = &[0, 0, 0, 4, 0, 0, 0, 0, 0];
    const DATA: &[u8] = &[0, 0, 2, 0, 0, 0, 0, 0, 1, 7, 7];

    /// Three requests. The later ones refer to the headers of the first, and the last one takes two frames.
    fn connection(authority: &str) -> BytesMut {
        let (mut encoder, mut bytes) = (Encoder::new(), BytesMut::from(SETTINGS));
        for (stream, size) in [(1, 1), (3, 1), (5, 20_000)] {
            let headers = [(&b":authority"[..], authority.as_bytes()), (b"big", &vec![b'x'; size])];
            put_headers(&encoder.encode(headers), END_STREAM, &[0, 0, 0, stream], &mut bytes);
            bytes.put_slice(DATA);
        }
        bytes
    }

    /// What the library gets if the bytes arrive in pieces of this size.
    fn filtered(bytes: &[u8], piece: usize) -> io::Result<BytesMut> {
        let (mut filter, mut output) = (AuthorityFilter::new(BytesMut::new()), BytesMut::new());
        let mut is_needed = true;
        for piece in bytes.chunks(piece) {
            if is_needed { &mut filter.input } else { &mut output }.put_slice(piece);
            is_needed = is_needed && filter.pass(&mut output)?;
        }
        Ok(output)
    }

    #[test]
    fn a_connection_with_a_well_formed_authority_is_not_changed() {
        let bytes = connection("127.0.0.1:2379");
        for piece in [1, 10, bytes.len()] {
            assert_eq!(filtered(&bytes, piece).unwrap(), bytes);
        }
    }

    #[test]
    fn every_request_of_another_connection_gets_the_replacement() {
        for (authority, piece) in [("a:1,b:2", 1), ("run%2Fq.sock", 10), ("", 100_000)] {
            let output = filtered(&connection(authority), piece).unwrap();
            let mut rest = output.strip_prefix(SETTINGS).unwrap();
            for (stream, size) in [(1, 1), (3, 1), (5, 20_000)] {
                assert_eq!((rest[4] & END_STREAM, rest[8]), (END_STREAM, stream));
                let Ok(Some((length, block))) = header_block(rest) else { panic!("no headers") };
                let headers = Decoder::new().decode(&block).unwrap();
                assert_eq!((&*headers[0].1, headers[1].1.len()), (REPLACEMENT, size));
                rest = rest[length..].strip_prefix(DATA).unwrap();
            }
            assert!(rest.is_empty());
        }
    }

    #[test]
    fn padding_and_priority_are_no_headers() {
        let flags = END_HEADERS | PADDED | PRIORITY;
        let frame = [0, 0, 9, HEADERS, flags, 0, 0, 0, 1, 2, 0, 0, 0, 0, 16, 0x82, 0, 0];
        assert!(matches!(header_block(&frame), Ok(Some((18, block))) if block == [0x82]));
    }

    #[test]
    fn damaged_frames_make_no_panic_and_no_large_output() {
        let (mut dice, original) = (Dice::new(1), connection("a:1,b:2"));
        for _ in 0..2_000 {
            let mut bytes = original[..120].to_vec();
            for _ in 0..3 {
                bytes[dice.next_u64() as usize % 120] = dice.next_u64() as u8;
            }
            assert!(filtered(&bytes, 7).map_or(0, |output| output.len()) < 4_000, "{bytes:?}");
        }
    }
}
