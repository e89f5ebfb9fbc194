//! The threads that work for all engines of a process, one turn after the other.
//!
//! Some threads flush memtables, others merge tables: each kind is a [`Workers`]. An engine that has work joins their
//! queue and gets a *turn*: one memtable is flushed, or one merge is done. If it has more work after that, it joins the end
//! of the queue. So an engine with much work never has more than one thread of a kind, and the others wait for single
//! turns. An engine without work is in no queue, and no thread wakes up for it.

use super::worker::{Background, lock};
use quorate_engine::EngineError;
use std::collections::VecDeque;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Instant;

/// Does a part of an engine's work. Returns when the engine needs its next turn, or `None` if nothing is left.
pub(super) type Turn = fn(&Arc<Background>) -> Option<Instant>;

/// An engine in the queue.
struct Waiting {
    engine: Arc<Background>,
    /// The earliest start of its next turn.
    at: Instant,
}

/// An engine that has its turn.
struct Running {
    engine: Arc<Background>,
    /// Another turn was asked for meanwhile.
    again: bool,
}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<Waiting>,
    running: Vec<Running>,
    /// The number of turns that ended.
    ended: u64,
    stop: bool,
}

impl Queue {
    fn waiting(&self, engine: &Background) -> Option<usize> {
        self.waiting.iter().position(|job| std::ptr::eq(&*job.engine, engine))
    }

    fn running(&self, engine: &Background) -> Option<usize> {
        self.running.iter().position(|job| std::ptr::eq(&*job.engine, engine))
    }
}

/// Threads of one kind, and the queue of the engines that have work for them.
#[derive(Default)]
pub(super) struct Workers {
    queue: Mutex<Queue>,
    changed: Condvar,
}

impl Workers {
    /// Asks for a turn of an engine as soon as possible.
    pub fn ask(&self, engine: &Arc<Background>) {
        let mut queue = lock(&self.queue);
        if let Some(running) = queue.running(engine) {
            queue.running[running].again = true;
            return;
        }
        let at = Instant::now();
        match queue.waiting(engine) {
            Some(waiting) => queue.waiting[waiting].at = at,
            None => queue.waiting.push_back(Waiting { engine: engine.clone(), at }),
        }
        self.changed.notify_all();
    }

    /// Returns true if the engine has no work here. A turn that waits for a later time begins at once.
    pub fn is_done(&self, engine: &Background) -> bool {
        let mut queue = lock(&self.queue);
        if let Some(waiting) = queue.waiting(engine) {
            queue.waiting[waiting].at = Instant::now();
            self.changed.notify_all();
            return false;
        }
        queue.running(engine).is_none()
    }

    /// The number of turns of all engines that ended, or `None` while this engine has its own turn.
    pub fn ended_turns(&self, engine: &Background) -> Option<u64> {
        let queue = lock(&self.queue);
        queue.running(engine).is_none().then_some(queue.ended)
    }

    /// Removes an engine that is stopped. Waits for the end of its turn, and then holds no reference to it.
    pub fn leave(&self, engine: &Background) {
        let mut queue = lock(&self.queue);
        while queue.running(engine).is_some() {
            queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
        queue.waiting.retain(|job| !std::ptr::eq(&*job.engine, engine));
    }

    /// Ends the threads after their turns.
    pub fn stop(&self) {
        lock(&self.queue).stop = true;
        self.changed.notify_all();
    }

    /// The main function of a thread.
    pub fn work(&self, turn: Turn) {
        let mut queue = lock(&self.queue);
        while !queue.stop {
            let now = Instant::now();
            let Some(due) = queue.waiting.iter().position(|job| job.at <= now) else {
                queue = match queue.waiting.iter().map(|job| job.at).min() {
                    None => self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner),
                    Some(at) => {
                        let waited = self.changed.wait_timeout(queue, at - now);
                        waited.unwrap_or_else(PoisonError::into_inner).0
                    }
                };
                continue;
            };
            let engine = queue.waiting.remove(due).expect("it was just found").engine;
            queue.running.push(Running { engine: engine.clone(), again: false });
            drop(queue);
            let next = take(turn, &engine);
            queue = lock(&self.queue);
            queue.ended += 1;
            let running = queue.running(&engine).expect("only this thread removes it");
            let again = queue.running.swap_remove(running).again;
            if let Some(at) = if again { Some(Instant::now()) } else { next } {
                queue.waiting.push_back(Waiting { engine, at });
            }
            self.changed.notify_all();
        }
    }
}

fn take(turn: Turn, engine: &Arc<Background>) -> Option<Instant> {
    if engine.stopped() {
        return None;
    }
    let outcome = std::panic::catch_unwind(AssertUnwindSafe(|| turn(engine)));
    outcome.unwrap_or_else(|_| {
        let path = engine.dir.display();
        engine.fail(EngineError(format!("a background thread panicked in {path}")));
        None
    })
}
