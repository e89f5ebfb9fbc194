//! A store in memory, and helpers of all tests.

use quorate_base::Dice;
use quorate_store::{
    Action, Answer, Applier, Command, Draft, MemEngine, MemView, OpId, Options, Txn, View, validate,
};
use quorate_streams::{Append, Batch, Error, Event, Log};
use std::fmt::Debug;

pub struct Store {
    applier: Applier<MemEngine>,
    pub view: View<MemView>,
}

impl Store {
    pub fn new() -> Store {
        let mut applier = Applier::open(MemEngine::new(), Options { events: None }).unwrap();
        Store { view: applier.publish().unwrap().view, applier }
    }

    pub fn log(&self) -> Log<'_, MemView> {
        Log::open(&self.view).unwrap()
    }

    pub fn apply(&mut self, action: Action) -> Answer {
        validate::check(&action, usize::MAX).unwrap();
        let (index, command) =
            (self.applier.applied().0 + 1, Command::new(OpId::default(), action));
        let outcome = self.applier.apply(index, 1, Some(&command)).unwrap().unwrap();
        self.view = self.applier.publish().unwrap().view;
        outcome.result.unwrap()
    }

    pub fn commit(&mut self, txn: Txn) -> bool {
        matches!(self.apply(Action::Txn(txn)), Answer::Txn { succeeded: true, .. })
    }

    pub fn append(&mut self, events: Vec<Event>) {
        let append = Append { events, ..Append::default() };
        let mut batch = Batch::new(self.log(), 5);
        batch.append(&append).unwrap();
        let txn = batch.into_txn();
        assert!(self.commit(txn));
    }

    pub fn transact<T>(
        &mut self,
        change: impl FnOnce(&mut Draft<'_>, &Log<'_, MemView>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let view = self.view.clone();
        let mut draft = Draft::new(&view);
        let result = change(&mut draft, &Log::open(&view)?)?;
        assert!(draft.into_txn().is_none_or(|txn| self.commit(txn)));
        Ok(result)
    }
}

pub fn event(stream: &str) -> Event {
    Event { stream: stream.to_owned(), kind: "T".to_owned(), ..Event::default() }
}

pub fn pick<T: Clone>(dice: &mut Dice, items: &[T]) -> T {
    items[dice.below(items.len() as u64) as usize].clone()
}

/// Each name with a chance of one in `odds`.
pub fn some(dice: &mut Dice, names: &[&str], odds: u64) -> Vec<String> {
    names.iter().filter(|_| dice.below(odds) == 0).map(|name| (*name).to_owned()).collect()
}

pub fn same<T: PartialEq + Debug>(what: impl Debug, found: T, expected: T) -> Result<(), String> {
    match found == expected {
        true => Ok(()),
        false => Err(format!("{what:?}: found {found:?}, expected {expected:?}")),
    }
}
