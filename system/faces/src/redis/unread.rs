//! The memory of replies that a client has not read. It comes from the budget that the large answers of all faces share.

use quorate_member::budget::{Budget, Permit, SMALL_ANSWER, UNREAD_TIMEOUT};

/// The reservation of one connection.
#[derive(Default)]
pub struct Unread {
    bytes: usize,
    permit: Option<Permit>,
}

impl Unread {
    /// Whether so many unread bytes may stay. Ends the reservation when they need none.
    pub fn covers(&mut self, unread: usize) -> bool {
        let is_small = unread as u64 <= SMALL_ANSWER;
        if is_small && self.permit.is_some() {
            *self = Unread::default();
        }
        is_small || unread <= self.bytes
    }

    /// Reserves memory for more unread bytes. Returns false if the connection must end: there is no memory, or the client
    /// holds it for too long. The caller drops this future whenever the client reads or writes.
    pub async fn grow(&mut self, budget: &Budget, unread: usize) -> bool {
        if unread <= self.bytes {
            tokio::time::sleep(UNREAD_TIMEOUT).await;
            return false;
        }
        *self = Unread::default();
        let Ok(permit) = budget.reserve(unread as u64).await else { return false };
        *self = Unread { bytes: unread, permit };
        true
    }
}
