//! Tests of the rules on a store in memory, in one program that is linked once.

mod filter;
mod locks;
mod records;

use quorate_consul::Result;
use quorate_consul::fields::Fields;
use quorate_consul::session::{self, Session};
use quorate_store::{
    Action, Answer, Applier, Command, Draft, MemEngine, MemView, OpId, Options, Txn, View,
};
use serde_json::{Value, json};

/// A store that has the node `n1`.
struct Store(Applier<MemEngine>);

impl Store {
    fn new() -> Store {
        let mut store = Store(Applier::open(MemEngine::new(), Options::default()).unwrap());
        store
            .run(|draft| Ok(quorate_discovery::catalogue::join(draft, "n1", "10.0.0.1", 1)?))
            .unwrap();
        store
    }

    fn view(&mut self) -> View<MemView> {
        self.0.publish().unwrap().view
    }

    fn apply(&mut self, action: Action) -> Answer {
        let (index, command) = (self.0.applied().0 + 1, Command::new(OpId::default(), action));
        self.0.apply(index, 1, Some(&command)).unwrap().unwrap().result.unwrap()
    }

    /// Runs a rule without committing it.
    fn prepare<T>(
        &mut self,
        rule: impl FnOnce(&mut Draft<'_>) -> Result<T>,
    ) -> Result<(T, Option<Txn>)> {
        let view = self.view();
        let mut draft = Draft::new(&view);
        Ok((rule(&mut draft)?, draft.into_txn()))
    }

    /// Returns whether the compares held.
    fn commit(&mut self, txn: Txn) -> bool {
        quorate_store::validate::check_txn(&txn, usize::MAX).unwrap();
        matches!(self.apply(Action::Txn(txn)), Answer::Txn { succeeded: true, .. })
    }

    fn run<T>(&mut self, rule: impl FnOnce(&mut Draft<'_>) -> Result<T>) -> Result<T> {
        let (result, txn) = self.prepare(rule)?;
        assert!(txn.is_none_or(|txn| self.commit(txn)));
        Ok(result)
    }

    fn session(&mut self, number: u64, body: &Value, lease: i64) -> Result<String> {
        let id = quorate_consul::keys::uuid(number.into());
        let session = Session::parse(id.clone(), Fields::of("the body", body)?, "n1")?;
        self.run(|draft| session::create(draft, &session, lease)).map(|()| id)
    }

    fn plain_session(&mut self, number: u64) -> String {
        self.session(number, &json!({}), 0).unwrap()
    }
}
