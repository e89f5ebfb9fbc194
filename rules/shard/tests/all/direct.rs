//! A cluster of shards in memory, without a network and without faults.

use quorate_shard::{Call, Chore, Cluster, Lost, Memory};
use quorate_store::shard::{Codec, Reply};
use quorate_store::{Action, Answer, Applier, Command, MemEngine, OpId, Options, StoreError};
use std::cell::RefCell;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

pub const GROUPS: u64 = 8;

pub fn fresh() -> Applier<MemEngine> {
    Applier::open(MemEngine::new(), Options::default()).unwrap()
}

pub fn apply(store: &mut Applier<MemEngine>, action: Action) -> Result<Answer, StoreError> {
    let command = Command::new(OpId::default(), action);
    store.apply(store.applied().0 + 1, 1, Some(&command)).unwrap().unwrap().result
}

pub fn finish<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("no call of this cluster waits"),
    }
}

/// Shards that answer at once. Every call and every reply goes through its bytes.
pub struct Direct {
    stores: RefCell<Vec<Applier<MemEngine>>>,
    pub memory: RefCell<Memory>,
}

impl Direct {
    pub fn new() -> Direct {
        let stores = RefCell::new((0..GROUPS).map(|_| fresh()).collect());
        Direct { stores, memory: RefCell::new(Memory::new(1)) }
    }

    pub fn answer(&self, (group, call): (u64, Call)) -> Result<Reply, Lost> {
        let store = &mut self.stores.borrow_mut()[group as usize];
        let reply = match Call::decode(call.encode().into()).unwrap() {
            Call::Step(step) => match apply(store, Action::Shard(vec![step])) {
                Ok(Answer::Shard(mut replies)) => replies.remove(0),
                other => panic!("a step was answered with {other:?}"),
            },
            Call::Query(query) => store.publish().unwrap().view.query(&query).unwrap(),
            other => panic!("a single client needs no {other:?}"),
        };
        Ok(Reply::decode(reply.encode().into()).unwrap())
    }
}

impl Cluster for Direct {
    fn groups(&self) -> Vec<u64> {
        (0..GROUPS).collect()
    }

    fn memory<T>(&self, work: impl FnOnce(&mut Memory) -> T) -> T {
        work(&mut self.memory.borrow_mut())
    }

    async fn call(&self, calls: Vec<(u64, Call)>) -> Vec<Result<Reply, Lost>> {
        calls.into_iter().map(|call| self.answer(call)).collect()
    }

    fn later(&self, chore: Chore) {
        finish(chore.run(self));
    }

    async fn pause(&self) {
        panic!("a single client has nothing to wait for");
    }

    fn is_overdue(&self) -> bool {
        false
    }
}
