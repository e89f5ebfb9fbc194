//! Fencing tokens in gRPC metadata: reads them from requests, adds them to responses, and explains refused writes.
//!
//! The guard module of `quorate_store` says what the tokens are for; [`quorate_wire::fence`] has their text format.

use quorate_store::Fence;
use quorate_wire::fence;
use tonic::metadata::MetadataMap;
use tonic::{Response, Status};

/// Most tokens in a request.
const MAX_FENCES: usize = 64;

/// The fencing tokens in a request.
///
/// # Errors
/// When a value is not a token, or there are too many. Ignoring it would let a write pass that its client wanted
/// fenced.
pub fn of_request(metadata: &MetadataMap) -> Result<Vec<Fence>, Status> {
    let mut fences = Vec::new();
    for value in metadata.get_all(fence::METADATA) {
        let refuse = |why: String| {
            Status::invalid_argument(format!("quorate: metadata {}: {why}", fence::METADATA))
        };
        let text = value.to_str().map_err(|_| refuse("it is not ASCII".to_owned()))?;
        let read = fence::read(text).map_err(refuse)?;
        fences.extend(read.into_iter().map(|(lock, token)| Fence { lock, token }));
        if fences.len() > MAX_FENCES {
            return Err(refuse(format!("more than {MAX_FENCES} fencing tokens, the limit")));
        }
    }
    Ok(fences)
}

/// The response that gives the caller its fencing token.
pub fn with_token<T>(answer: T, lock: &[u8], token: i64) -> Response<T> {
    let mut response = Response::new(answer);
    let value = fence::write(lock, token).parse().expect("a fencing token is written in ASCII");
    response.metadata_mut().insert(fence::METADATA, value);
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_come_from_all_entries() {
        let mut metadata = MetadataMap::new();
        assert_eq!(of_request(&metadata).expect("none is fine"), []);
        metadata.append("quorate-fence", "a:1".parse().unwrap());
        metadata.append("quorate-fence", "b:2,c:3".parse().unwrap());
        let fences = of_request(&metadata).expect("three");
        assert_eq!(fences.len(), 3);
        assert_eq!(fences[2], Fence { lock: "c".into(), token: 3 });
        metadata.append("quorate-fence", "nonsense".parse().unwrap());
        let error = of_request(&metadata).expect_err("never passed over");
        assert!(error.message().contains("LOCK:TOKEN"), "{error:?}");
    }
}
