//! Everything that a member takes from its machine: the clock, random numbers, the network, files and threads.
//!
//! The functions of this crate use the operating system, unless a simulator has [entered](enter) a [`Machine`] on the
//! calling thread. The code above this crate is therefore the same in production and in a simulation. Clippy keeps that
//! code from using the operating system directly: see `system/host/clippy.toml`.
//!
//! | need | here |
//! |---|---|
//! | durations | [`Instant`] and the timers of tokio, which follow a paused clock |
//! | the time of day | [`time_of_day`] |
//! | chance | [`random`], [`fill_random`] |
//! | connections | [`net`] |
//! | files | [`fs`] |
//! | tasks | [`spawn`], [`spawn_local`], [`spawn_in`] |
//! | work that blocks | [`blocking`], [`Background`] |
//! | threads | [`thread`] for sockets and tasks, [`worker`] for a [`Worker`] with steps |
//!
//! A simulation repeats only if nothing else is left to chance. So `select!` is always `biased`, and nothing depends on
//! the order of a `HashMap`.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod fs;
mod injected;
pub mod net;

mod background;
mod file_system;
mod lent;
mod machine;
mod task;
mod thread;
mod worker;

pub use background::Background;
pub use injected::inject;
pub use lent::Lent;
pub use machine::{Job, Machine, enter, is_simulated};
pub use task::{Executor, Spawner, blocking, spawn, spawn_in, spawn_local};
pub use thread::{Thread, block_on, processors, thread, thread_id};
pub use tokio::time::Instant;
pub use worker::{Mailbox, Next, Worker, worker};

use ring::rand::{SecureRandom, SystemRandom};
use std::hash::{BuildHasher, DefaultHasher, Hasher};
use std::time::{Duration, UNIX_EPOCH};

/// The time since 1970. It may step in both directions, so read it whenever it is needed.
pub fn time_of_day() -> Duration {
    match machine::current() {
        Some(machine) => machine.time_of_day(),
        None => injected::time_of_day(UNIX_EPOCH.elapsed().unwrap_or_default()),
    }
}

/// Fills a buffer with random bytes that are fit for secrets.
///
/// # Panics
/// When the operating system has no random numbers.
pub fn fill_random(bytes: &mut [u8]) {
    match machine::current() {
        Some(machine) => bytes.fill_with(|| machine.random() as u8),
        None => SystemRandom::new().fill(bytes).expect("the system has random numbers"),
    }
}

/// A random number, which costs a system call.
pub fn random() -> u64 {
    let mut bytes = [0; 8];
    fill_random(&mut bytes);
    u64::from_le_bytes(bytes)
}

/// Hashes with a random key, as `RandomState` does, so that clients cannot choose what collides.
#[derive(Clone, Debug)]
pub struct RandomHasher(u64);

impl Default for RandomHasher {
    fn default() -> RandomHasher {
        RandomHasher(random())
    }
}

impl BuildHasher for RandomHasher {
    type Hasher = DefaultHasher;

    fn build_hasher(&self) -> DefaultHasher {
        let mut hasher = DefaultHasher::new();
        hasher.write_u64(self.0);
        hasher
    }
}
