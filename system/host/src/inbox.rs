//! The inbox of the core: all threads put their inputs for the core here.
//!
//! The first input of a batch causes a turn of the core. Where an answer depends on the input, the caller runs that
//! turn itself if the core is free. Otherwise it wakes the core's thread. Commands and reads have queues of their own,
//! from which the core takes them when [the previous ones are answered](crate::batching).

use crate::Failure;
use quorate_base::Input;
use quorate_node::{GroupId, Message, Node, Request, Tagged};
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, OnceLock, Weak};
use tokio::sync::{Notify, oneshot};

/// Resolves when a linearizable read may use the newest view.
pub type ReadWaiter = oneshot::Sender<Result<(), Failure>>;

/// What a member asks its leaders without a log entry.
#[derive(Default)]
pub struct Questions {
    /// Reads by group. Those of one group will share one read index.
    pub reads: BTreeMap<GroupId, Vec<ReadWaiter>>,
    /// Questions about leases.
    pub asks: Vec<Input<Node>>,
}

impl Questions {
    /// True without any question.
    pub fn is_empty(&self) -> bool {
        self.reads.is_empty() && self.asks.is_empty()
    }
}

/// The inputs that the core has not taken yet. Each queue is in the order of arrival.
#[derive(Default)]
pub struct Queues {
    /// Messages, reports of the disk, and requests that are neither commands nor questions.
    inputs: Vec<Input<Node>>,
    /// The commands of this member's clients, and those that followers have forwarded.
    pub commands: Vec<Input<Node>>,
    /// The reads and other questions of this member's clients.
    pub questions: Questions,
    /// A turn for `inputs` was caused.
    is_due: bool,
    /// The core's thread was woken and has not begun its turn.
    pub is_woken: bool,
    /// The member must stop.
    pub stop: bool,
}

impl Queues {
    /// Takes the inputs that never wait.
    pub fn take_inputs(&mut self) -> Vec<Input<Node>> {
        self.is_due = false;
        std::mem::take(&mut self.inputs)
    }

    /// Adds an input. Returns true if it is the first of its batch.
    fn add(&mut self, input: Input<Node>) -> bool {
        match &input {
            // `Forget` must not overtake its command, which would be repeated for ever.
            Input::Request(Tagged {
                body: Request::Propose { .. } | Request::Forget { .. },
                ..
            })
            | Input::Received { message: Tagged { body: Message::Forward(_), .. }, .. } => {
                self.commands.push(input);
                self.commands.len() == 1
            }
            Input::Request(Tagged { body: Request::Ask { .. }, .. }) => {
                let is_first = self.questions.is_empty();
                self.questions.asks.push(input);
                is_first
            }
            Input::Request(_) | Input::Received { .. } | Input::Durable(_) | Input::Timeout => {
                self.inputs.push(input);
                !std::mem::replace(&mut self.is_due, true)
            }
        }
    }
}

/// The core, as its inbox knows it.
pub trait Turns: Send + Sync {
    /// Runs a turn on the caller's thread. Returns false if the core's own thread must run one.
    fn turn_here(&self) -> bool;
}

/// The core's inbox. Its senders bound it: the API limits the requests of clients, Raft limits its messages
/// in flight, and the disk sends one report for each batch.
#[derive(Default)]
pub struct Inbox {
    queues: Mutex<Queues>,
    wake: Notify,
    core: OnceLock<Weak<dyn Turns>>,
}

impl Inbox {
    /// From now on callers may run turns.
    pub fn connect(&self, core: Weak<dyn Turns>) {
        assert!(self.core.set(core).is_ok(), "an inbox has one core");
    }

    /// Adds a request to a group, for the core's thread.
    pub fn request(&self, group: GroupId, body: Request) {
        if self.lock().add(Input::Request(Tagged { group, body })) {
            self.wake();
        }
    }

    /// Adds a request without causing a turn. The core reads it at its next turn: at the latest at its next deadline.
    pub fn request_quietly(&self, group: GroupId, body: Request) {
        self.lock().inputs.push(Input::Request(Tagged { group, body }));
    }

    /// Adds inputs, and may run a turn. The caller must hold no lock.
    pub fn deliver(&self, inputs: impl IntoIterator<Item = Input<Node>>) {
        let mut queues = self.lock();
        let is_first = inputs.into_iter().fold(false, |any, input| queues.add(input) | any);
        self.cause_turn(queues, is_first);
    }

    /// Adds a read, which shares the next read index of its group, and may run a turn. The caller must hold no lock.
    pub fn read(&self, group: GroupId, waiter: ReadWaiter) {
        let mut queues = self.lock();
        let is_first = queues.questions.is_empty();
        queues.questions.reads.entry(group).or_default().push(waiter);
        self.cause_turn(queues, is_first);
    }

    fn cause_turn(&self, queues: MutexGuard<'_, Queues>, is_first: bool) {
        let needs_turn = is_first && !queues.is_woken && !queues.stop;
        drop(queues);
        let turn_here = || self.core.get().and_then(Weak::upgrade).is_some_and(|it| it.turn_here());
        if needs_turn && !turn_here() {
            self.wake();
        }
    }

    /// Asks the core to stop.
    pub fn stop(&self) {
        self.lock().stop = true;
        self.wake();
    }

    /// Makes the core's thread run a turn.
    pub fn wake(&self) {
        if !std::mem::replace(&mut self.lock().is_woken, true) {
            self.wake.notify_one();
        }
    }

    /// The queues.
    pub fn lock(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock().expect("no holder of this lock panics")
    }

    /// Waits until the core's thread is woken. Cancel-safe.
    pub async fn wait(&self) {
        self.wake.notified().await;
    }
}
