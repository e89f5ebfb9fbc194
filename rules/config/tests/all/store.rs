//! The real store in memory, and helpers for all tests.

use quorate_base::Dice;
use quorate_config::{Action, App, Changed, Edit, Error, Request, change};
use quorate_store::{Answer, Applier, Command, Draft, KeyRange, MemEngine, MemView, OpId};
use quorate_store::{Options, Put, Txn, View};

pub const APP: &str = "web";

pub struct Store(Applier<MemEngine>);

impl Store {
    pub fn new() -> Store {
        Store(Applier::open(MemEngine::new(), Options::default()).unwrap())
    }

    pub fn view(&mut self) -> View<MemView> {
        self.0.publish().unwrap().view
    }

    fn apply(&mut self, action: quorate_store::Action) -> Option<Answer> {
        let command = Command::new(OpId { origin: 1, seq: 0, floor: 0 }, action);
        self.0.apply(self.0.applied().0 + 1, 1, Some(&command)).unwrap()?.result.ok()
    }

    /// Returns whether the compares of the transaction held.
    pub fn commit(&mut self, txn: Txn) -> bool {
        let answer = self.apply(quorate_store::Action::Txn(txn));
        matches!(answer, Some(Answer::Txn { succeeded: true, .. }))
    }

    /// Writes a key past the rules of the crate.
    pub fn put(&mut self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) {
        let (key, value) = (key.as_ref().to_vec().into(), value.as_ref().to_vec().into());
        self.apply(quorate_store::Action::Put(Put { key, value, ..Put::default() })).unwrap();
    }

    pub fn compact(&mut self) {
        self.apply(quorate_store::Action::Compact { revision: self.0.revision() });
    }

    /// Runs a function on a draft, and commits the draft if the function succeeds.
    pub fn transact<T>(
        &mut self,
        run: impl FnOnce(&mut Draft<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let view = self.view();
        let mut draft = Draft::new(&view);
        let result = run(&mut draft)?;
        assert!(draft.into_txn().is_none_or(|txn| self.commit(txn)));
        Ok(result)
    }

    pub fn change(&mut self, action: &Action) -> Result<Changed, Error> {
        self.transact(|draft| change(draft, APP, &Request::default(), action))
    }

    pub fn read<T>(&mut self, read: impl FnOnce(&App) -> Result<T, Error>) -> Result<T, Error> {
        self.transact(|draft| read(&App::open(draft, APP)?))
    }

    /// All keys and values of the store.
    pub fn pairs(&mut self) -> Vec<(String, String)> {
        let pairs = self.view().page(&KeyRange::all(), 0, usize::MAX, usize::MAX).unwrap().kvs;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        pairs.iter().map(|pair| (text(&pair.key), text(&pair.value))).collect()
    }
}

pub fn edit(pairs: &[(&str, &str)]) -> Edit {
    let values = pairs.iter().map(|(key, value)| (key.to_string(), Some(value.to_string())));
    Edit { values: values.collect(), ..Edit::default() }
}

pub fn pick<T: Clone>(dice: &mut Dice, items: &[T]) -> T {
    items[dice.below(items.len() as u64) as usize].clone()
}

pub fn same<T: PartialEq + std::fmt::Debug>(what: &str, real: T, model: T) -> Result<(), String> {
    if real == model { Ok(()) } else { Err(format!("{what}: {real:?}, expected {model:?}")) }
}
