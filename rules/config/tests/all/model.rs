//! Random changes of an app, compared with a model that keeps a list of whole states.

use crate::store::{APP, Store, pick, same};
use quorate_base::Dice;
use quorate_config::{Action, Audience, Edit, Error, Request, Values, change, delete};
use quorate_store::Draft;
use std::collections::BTreeSet;

const KEYS: [&str; 3] = ["A", "B", "TOKEN"];
/// Only the key TOKEN gets values with this word, and every change that sets it first marks it as a secret.
const SECRET: &str = "hunter";
const SCHEMA: &str =
    r#"{"properties": {"A": {"type": "integer", "maximum": 2}, "TOKEN": {"pattern": "[012]$"}}}"#;

#[derive(Clone, Default, PartialEq, Debug)]
struct State {
    values: Values,
    /// The audience, and all values that it sees.
    canary: Option<(BTreeSet<String>, Values)>,
    has_schema: bool,
}

#[derive(Default)]
struct Model {
    /// The number of versions of deleted apps.
    deleted: u64,
    versions: Vec<(String, State)>,
}

fn edited(mut values: Values, edit: &Edit) -> Values {
    values.retain(|key, _| !edit.replace && !edit.values.contains_key(key));
    values
        .extend(edit.values.iter().filter_map(|(key, value)| Some((key.clone(), value.clone()?))));
    values
}

/// `into` with the given keys as they are in `from`.
fn copied(mut into: Values, from: &Values, keys: &[&str]) -> Values {
    into.retain(|key, _| !keys.contains(&key.as_str()));
    into.extend(from.clone().into_iter().filter(|(key, _)| keys.contains(&key.as_str())));
    into
}

fn differing(one: &Values, other: &Values) -> Vec<&'static str> {
    KEYS.into_iter().filter(|key| one.get(*key) != other.get(*key)).collect()
}

impl Model {
    fn newest(&self) -> u64 {
        if self.versions.is_empty() { 0 } else { self.deleted + self.versions.len() as u64 }
    }

    fn state(&self) -> State {
        self.versions.last().map(|(_, state)| state.clone()).unwrap_or_default()
    }

    /// The state after an action; `None` if the action must be refused.
    fn next(&self, action: &Action) -> Option<State> {
        let mut state = self.state();
        match action {
            Action::Set(edit @ Edit { stage: Some(audience), .. }) => {
                let staged = edited(state.values.clone(), edit);
                let canary = (staged != state.values).then(|| (audience.instances.clone(), staged));
                (state.canary.is_none() || state.canary == canary).then_some(())?;
                state.canary = canary;
            }
            Action::Set(edit) => {
                let values = edited(state.values.clone(), edit);
                let changed = differing(&state.values, &values);
                if let Some((_, staged)) = &mut state.canary {
                    let reserved = differing(&state.values, staged);
                    let is_named = |key: &&str| edit.replace || edit.values.contains_key(*key);
                    (!reserved.iter().any(is_named)).then_some(())?;
                    *staged = copied(staged.clone(), &values, &changed);
                }
                state.values = values;
                state.has_schema =
                    edit.schema.as_ref().map_or(state.has_schema, |it| !it.is_empty());
            }
            Action::Rollback { to, keys } => {
                state.canary.is_none().then_some(())?;
                let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
                let keys = if keys.is_empty() { &KEYS[..] } else { &keys };
                let restore =
                    |(_, old): &(_, State)| copied(state.values.clone(), &old.values, keys);
                let mut restored = self.versions.iter().map(restore);
                state.values = match to {
                    0 => restored.rfind(|values| *values != state.values)?,
                    _ => restored.nth(to.checked_sub(self.deleted + 1)? as usize)?,
                };
            }
            Action::Widen(wider) => state.canary.as_mut()?.0.extend(wider.instances.clone()),
            Action::Promote => state.values = state.canary.take()?.1,
            Action::Abort => drop(state.canary.take()?),
        }
        let is_bad = |values: &Values| {
            ["A", "TOKEN"].iter().any(|key| values.get(*key).is_some_and(|it| it.ends_with('3')))
        };
        let has_bad = is_bad(&state.values) || state.canary.iter().any(|(_, it)| is_bad(it));
        (!(state.has_schema && has_bad)).then_some(state)
    }

    fn has_had_token(&self) -> bool {
        self.versions.iter().any(|(_, state)| state.values.contains_key("TOKEN"))
    }
}

fn random_action(dice: &mut Dice, model: &Model) -> Action {
    let audience = Audience { instances: [pick(dice, &["i", "j"]).to_owned()].into(), percent: 0 };
    let mut edit = Edit { replace: dice.below(8) == 0, ..Edit::default() };
    for _ in 0..dice.between(1, 2) {
        let key = pick(dice, &KEYS);
        let value = format!("{}{}", if key == "TOKEN" { SECRET } else { "" }, dice.below(4));
        edit.values.insert(key.to_owned(), Some(value).filter(|_| dice.below(5) > 0));
    }
    if !model.has_had_token() {
        edit.secrets.insert("TOKEN".to_owned());
    }
    let keys = pick(dice, &[vec![], vec![], vec!["A".to_owned()]]);
    match dice.below(14) {
        0 | 1 => Action::Set(Edit { stage: Some(audience), ..edit }),
        2 | 3 => {
            let schema = Some(pick(dice, &[SCHEMA, ""]).to_owned());
            Action::Set(Edit { schema, ..Edit::default() })
        }
        4 => Action::Rollback { to: 0, keys },
        5 | 6 => Action::Rollback { to: dice.below(model.newest() + 2), keys },
        7 => Action::Widen(audience),
        8 => Action::Promote,
        9 => Action::Abort,
        _ => Action::Set(edit),
    }
}

fn has_no_secret(what: &impl std::fmt::Debug) -> Result<(), String> {
    let text = format!("{what:?}");
    if text.contains(SECRET) { Err(format!("a secret is visible: {text}")) } else { Ok(()) }
}

/// Compares one version, and its difference from the newest one, with the model.
fn compare_reads(store: &mut Store, model: &Model, dice: &mut Dice) -> Result<(), String> {
    same("the newest version", store.read(|app| Ok(app.newest())), Ok(model.newest()))?;
    let count = model.versions.len() as u64;
    let Some(last) = count.checked_sub(1) else { return Ok(()) };
    for index in [last, dice.below(count)] {
        let (number, state) = (model.deleted + index + 1, &model.versions[index as usize].1);
        for instance in ["i", "j", ""] {
            let seen = store.read(|app| app.get(number, instance, true)).unwrap().entries;
            let seen: Values = seen.into_iter().map(|entry| (entry.key, entry.value)).collect();
            let canary = state.canary.as_ref().filter(|(names, _)| names.contains(instance));
            same("the values", &seen, canary.map_or(&state.values, |(_, staged)| staged))?;
        }
        has_no_secret(&store.read(|app| app.get(number, "i", false)))?;
        let diff = store.read(|app| app.diff(Some(number), 0, &[])).unwrap();
        has_no_secret(&diff)?;
        let keys = diff.changes.iter().filter(|it| !it.staged).map(|it| it.key.as_str());
        same("the diff", keys.collect(), differing(&state.values, &model.state().values))?;
    }
    Ok(())
}

fn compare_history(store: &mut Store, model: &Model) -> Result<(), String> {
    let (history, _) = store.read(|app| app.history(0, &[])).unwrap_or_default();
    has_no_secret(&history)?;
    let authors: Vec<&String> = history.iter().rev().map(|version| &version.author).collect();
    same("the authors", authors, model.versions.iter().map(|(author, _)| author).collect())
}

pub fn model(seed: u64) -> Result<(), String> {
    let (mut dice, mut store, mut model) = (Dice::new(seed), Store::new(), Model::default());
    for step in 0..90 {
        let (action, rival) = (random_action(&mut dice, &model), random_action(&mut dice, &model));
        let if_version = pick(&mut dice, &[0, model.newest(), model.newest() + 1]);
        let if_version = Some(if_version).filter(|_| dice.below(5) == 0);
        let request = Request { if_version, author: format!("user {step}"), ..Request::default() };
        // A second client prepares a change on the same state, and tries to commit after the first one.
        let view = store.view();
        let mut draft = Draft::new(&view);
        let rival = change(&mut draft, APP, &Request::default(), &rival).ok();
        let rival = rival.and_then(|_| draft.into_txn());

        let result = store.transact(|draft| change(draft, APP, &request, &action));
        has_no_secret(&result)?;
        let is_stale = if_version.is_some_and(|version| version != model.newest());
        same("a conflict", matches!(result, Err(Error::Conflict { .. })), is_stale)?;
        let next = model.next(&action).filter(|_| !is_stale);
        same(&format!("{action:?} gave {result:?}"), result.is_ok(), next.is_some())?;
        if let Some(next) = next.filter(|next| *next != model.state()) {
            model.versions.push((request.author, next));
            same("the rival committed", rival.is_some_and(|txn| store.commit(txn)), false)?;
        }
        if dice.below(10) == 0 {
            store.compact();
            compare_history(&mut store, &model)?;
        }
        if dice.below(50) == 0 {
            let existed = store.transact(|draft| delete(draft, APP, None));
            same("the app existed", existed, Ok(model.newest() > 0))?;
            has_no_secret(&store.pairs())?;
            model.deleted += model.versions.drain(..).count() as u64;
        }
        compare_reads(&mut store, &model, &mut dice)?;
    }
    compare_history(&mut store, &model)
}
