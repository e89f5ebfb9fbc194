//! Limits the memory that large responses take.
//!
//! A range response may be as large as the whole keyspace, and stays in memory from the read until the client has taken
//! the last byte. The limits on requests and connections bound the memory of small responses. A large one must reserve
//! memory here before it is read, and holds it until it is sent. A request that gets no memory in time is refused with
//! etcd's "too many requests".

use crate::errors;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::{Response, Status};

/// Responses up to this size in bytes reserve no memory.
pub const SMALL_ANSWER: u64 = 256 << 10;

/// How long a response in memory is kept for a client that takes nothing.
pub const UNREAD_TIMEOUT: Duration = Duration::from_secs(60);

/// The unit in which memory is counted, in bytes.
const UNIT: u64 = 4 << 10;

/// The memory for large responses.
#[derive(Debug)]
pub struct Budget {
    memory: Arc<Semaphore>,
    units: u32,
    patience: Duration,
}

/// Memory reserved for a response, until the last clone of this is dropped. It travels in the extensions of the response
/// to where the body is sent.
#[derive(Clone, Debug)]
pub struct Permit {
    held: Vec<Arc<OwnedSemaphorePermit>>,
}

impl Budget {
    /// Allows `bytes` in all. A request waits for its share for at most `patience`.
    pub fn new(bytes: u64, patience: Duration) -> Budget {
        let units = u32::try_from(bytes / UNIT).unwrap_or(u32::MAX).max(1);
        let units = units.min(u32::try_from(Semaphore::MAX_PERMITS).unwrap_or(u32::MAX));
        Budget { memory: Arc::new(Semaphore::new(units as usize)), units, patience }
    }

    /// Reserves memory for a response of about this size. A response that is larger than the limit reserves all of it,
    /// and is then sent alone.
    ///
    /// # Errors
    /// "too many requests" when there was not enough memory in time.
    pub async fn reserve(&self, bytes: u64) -> Result<Option<Permit>, Status> {
        if bytes <= SMALL_ANSWER {
            return Ok(None);
        }
        let units = u32::try_from(bytes.div_ceil(UNIT)).unwrap_or(u32::MAX).min(self.units);
        let memory = self.memory.clone().acquire_many_owned(units);
        match tokio::time::timeout(self.patience, memory).await {
            Ok(Ok(held)) => Ok(Some(Permit { held: vec![Arc::new(held)] })),
            Ok(Err(_)) | Err(_) => Err(errors::too_many_requests()),
        }
    }

    /// Corrects a reservation of `guessed` bytes for a response that has `actual` bytes. If the response is larger, it also
    /// takes as much of the difference as is free. It cannot be made smaller any more, but later responses then wait.
    pub fn correct(&self, permit: Option<Permit>, guessed: u64, actual: u64) -> Option<Permit> {
        let missing = actual.saturating_sub(guessed);
        if actual <= SMALL_ANSWER || missing == 0 {
            return permit;
        }
        let units = u32::try_from(missing.div_ceil(UNIT)).unwrap_or(u32::MAX);
        let left = u32::try_from(self.memory.available_permits()).unwrap_or(u32::MAX);
        let late = self.memory.clone().try_acquire_many_owned(units.min(left)).ok();
        let mut held = permit.map_or_else(Vec::new, |permit| permit.held);
        held.extend(late.map(Arc::new));
        Some(Permit { held })
    }

    /// Bytes that are reserved at present.
    pub fn held(&self) -> u64 {
        (u64::from(self.units) - self.memory.available_permits() as u64) * UNIT
    }
}

/// Attaches the reservation to the response, so that it is held until the body is sent.
pub fn until_sent<T>(mut answer: Response<T>, permit: Option<Permit>) -> Response<T> {
    if let Some(permit) = permit {
        answer.extensions_mut().insert(permit);
    }
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn large_responses_wait_for_memory_and_small_ones_do_not() {
        let budget = Budget::new(1 << 20, Duration::from_millis(30));
        let first = budget.reserve(700 << 10).await.expect("room").expect("a permit");
        assert!(budget.reserve(SMALL_ANSWER).await.expect("small").is_none());
        let refused = budget.reserve(700 << 10).await.expect_err("no room");
        assert_eq!(refused.code(), tonic::Code::ResourceExhausted);
        assert_eq!(budget.held(), 700 << 10);
        drop(first);
        let grown = budget.reserve(300 << 10).await.expect("room");
        let grown = budget.correct(grown, 300 << 10, 500 << 10);
        assert_eq!(budget.held(), 500 << 10, "what was guessed too small is put right");
        drop(grown);
        let all = budget.reserve(u64::MAX).await.expect("all of it, alone");
        assert_eq!(budget.held(), 1 << 20);
        drop(all);
        assert_eq!(budget.held(), 0);
    }
}
