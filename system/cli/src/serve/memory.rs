//! Gives freed memory back to the system.
//!
//! After a large load, an allocator that keeps freed memory would leave a member with several times the memory that it
//! uses. But a busy member needs most freed pages again at once, and to return them first costs a tenth of its time.

use libmimalloc_sys::{mi_collect, mi_option_set, mi_option_t};
use std::time::Duration;

/// `mi_option_purge_delay` in mimalloc.h: milliseconds until freed pages are returned.
const PURGE_DELAY: mi_option_t = 15;

/// Makes the allocator return free pages within a second, also while nothing is allocated.
pub fn return_soon() -> std::io::Result<()> {
    // SAFETY: the call stores one number in the allocator's table of options, with an atomic write.
    unsafe { mi_option_set(PURGE_DELAY, 500) };
    let collect = || {
        loop {
            std::thread::sleep(Duration::from_millis(500));
            // SAFETY: any thread may call this at any time. It touches only memory that is free.
            unsafe { mi_collect(false) };
        }
    };
    std::thread::Builder::new().name("memory".into()).spawn(collect).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_options_number_is_that_of_the_delay() {
        // SAFETY: both calls access one number in the allocator's table of options.
        let default = unsafe { libmimalloc_sys::mi_option_get(PURGE_DELAY) };
        assert_eq!(default, 1000, "mimalloc's documented default, in milliseconds");
    }
}
