//! The stored records: their bytes, their limits, damage, and the names in them.

use crate::store::{APP, Store, edit, pick, same};
use quorate_base::Dice;
use quorate_config::{Action, Audience, Edit, Error, MAX_VERSIONS, Request};
use quorate_config::{change, check_key, delete, head_key, list};
use std::path::{Component, Path};

fn percent(percent: u32) -> Audience {
    Audience { percent, ..Audience::default() }
}

/// A percentage selects about its share of the instances, and a larger one selects the same instances and more.
pub fn audience(seed: u64) -> Result<(), String> {
    let mut selected = Vec::new();
    for share in [0, 5, 25, 60, 100] {
        let includes = |i: &u32| percent(share).includes(APP, &format!("host-{seed}-{i}"));
        same("every earlier instance stays", selected.iter().all(includes), true)?;
        selected = (0..1_000).filter(includes).collect();
        same("the share is close", selected.len().abs_diff(share as usize * 10) < 70, true)?;
    }
    same("an instance without a name is included", percent(100).includes(APP, ""), false)
}

/// A valid key is a path below its directory.
pub fn paths(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    for _ in 0..300 {
        let parts = ["a", "a", "/", "/", "..", ".", "\\", "\0", "_"];
        let key: String = (0..dice.below(6)).map(|_| pick(&mut dice, &parts)).collect();
        let is_below = Path::new(&key).components().all(|it| matches!(it, Component::Normal(_)));
        if check_key(&key).is_ok() && (!is_below || key.is_empty() || key.contains(['\0', '\\'])) {
            return Err(format!("{key:?} is accepted"));
        }
    }
    Ok(())
}

/// The history keeps its limit, and a secret stays masked as long as a stored version has it.
pub fn history(seed: u64) -> Result<(), String> {
    let mut store = Store::new();
    let secret = Edit { secrets: ["OLD".to_owned()].into(), ..edit(&[("OLD", "hunter2")]) };
    store.change(&Action::Set(secret)).unwrap();
    let newest = MAX_VERSIONS - 2 + seed;
    for number in 2..=newest {
        let edit = Edit { replace: true, ..edit(&[("N", &number.to_string())]) };
        store.change(&Action::Set(edit)).unwrap();
    }
    let (history, next) = store.read(|app| app.history(0, &[])).unwrap();
    let oldest = newest.saturating_sub(MAX_VERSIONS) + 1;
    let numbers: Vec<u64> = history.iter().rev().map(|version| version.version).collect();
    same("the versions", (numbers, next), ((oldest..=newest).collect(), 0))?;
    same("a secret is visible", format!("{history:?}").contains("hunter2"), false)?;
    if oldest > 2 {
        let before = history.last().unwrap().changes[0].before.clone();
        same("the value before the oldest version", before, Some((oldest - 1).to_string()))?;
        let gone = store.change(&Action::Rollback { to: oldest - 1, keys: Vec::new() });
        same("an old version is refused", matches!(gone, Err(Error::NotFound(_))), true)?;
        same("the old secret is stored", format!("{:?}", store.pairs()).contains("OLD"), false)?;
    }
    same("the number of records", store.pairs().len() as u64, newest.min(MAX_VERSIONS + 1) + 1)
}

#[test]
fn the_format_is_pinned() {
    let mut store = Store::new();
    let stage = Some(Audience { instances: ["i".to_owned()].into(), percent: 5 });
    let edit = Edit { stage, secrets: ["K".to_owned()].into(), ..edit(&[("K", "v")]) };
    let request =
        Request { if_version: None, author: "ada".into(), time_ms: 7, comment: "c".into() };
    store.transact(|draft| change(draft, APP, &request, &Action::Set(edit))).unwrap();
    let head = r#"{"format":1,"oldest":1,"newest":1,"secrets":{"K":1}}"#;
    let version = r#"{"format":1,"kind":"stage","author":"ada","time_ms":7,"comment":"c","values":{},"schema":"","release":{"changes":{"K":"v"},"audience":{"instances":["i"],"percent":5}}}"#;
    let expected =
        [("/quorate/config/web/head", head), ("/quorate/config/web/versions/0000000001", version)];
    assert_eq!(store.pairs(), expected.map(|(key, value)| (key.to_owned(), value.to_owned())));
    let first_percent = |name| (0..=100).find(|share| percent(*share).includes(APP, name));
    assert_eq!(["web-1", "web-2", "web-3"].map(first_percent), [Some(37), Some(63), Some(57)]);
}

#[test]
fn damaged_records_are_errors_and_the_app_can_be_deleted() {
    let mut dice = Dice::new(1);
    for _ in 0..300 {
        let mut store = Store::new();
        store.change(&Action::Set(edit(&[("A", "1")]))).unwrap();
        let (key, mut value) = pick(&mut dice, &store.pairs());
        let at = dice.below(value.len() as u64) as usize;
        let damage = pick(&mut dice, &["", "0", "9", "\"", "18446744073709551615", "-1"]);
        value.replace_range(at..=at, damage);
        store.put(key, value);
        let read = store.read(|app| app.history(0, &[])).map(drop);
        let written = store.change(&Action::Set(edit(&[("B", "2")]))).map(drop);
        assert!(![read, written].iter().any(|result| matches!(result, Err(Error::Store(_)))));
        store.transact(|draft| delete(draft, APP, None)).unwrap();
        store.change(&Action::Set(edit(&[("C", "3")]))).unwrap();
    }
    let mut store = Store::new();
    let newer = r#"{"format":2,"oldest":1,"newest":0,"secrets":{}}"#;
    store.put(head_key(APP), newer);
    assert_eq!(store.change(&Action::Promote), Err(Error::Damaged(head_key(APP))));
}

#[test]
fn limits_and_clashing_names_are_refused() {
    let large = "x".repeat(60_000);
    let five = ["A", "B", "C", "D", "E"].map(|key| (key, large.as_str()));
    for (pairs, reason) in [
        (&[("db.host", "1"), ("DB_HOST", "2")][..], "would both be the variable DB_HOST"),
        (&[("a", "1"), ("a/b", "2")], "both a file and the directory"),
        (&[("A", "a\0b")], "NUL"),
        (&[("A", &"x".repeat(65_537))], "is 65537, and the limit is 65536"),
        (&five, "the limit is 262144"),
    ] {
        let error = Store::new().change(&Action::Set(edit(pairs))).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}

#[test]
fn lists_and_histories_come_in_pages() {
    let mut store = Store::new();
    for app in ["a", "a.b", "b", "gone", "hidden"] {
        let action = Action::Set(edit(&[("K", "v")]));
        store.transact(|draft| change(draft, app, &Request::default(), &action)).unwrap();
    }
    store.transact(|draft| delete(draft, "gone", Some(1))).unwrap();
    store.put(b"/quorate/config/\xff", "foreign");
    let mut page = |from| list(&store.view(), from, 2, |app| app != "hidden").unwrap();
    assert_eq!(page(""), (vec!["a.b".to_owned(), "a".to_owned()], Some("b".to_owned())));
    assert_eq!(page("b"), (vec!["b".to_owned()], None));

    for digit in 10..22 {
        store.change(&Action::Set(edit(&[("K", &digit.to_string().repeat(30_000))]))).unwrap();
    }
    let (first, next) = store.read(|app| app.history(0, &[])).unwrap();
    let (second, end) = store.read(|app| app.history(next, &[])).unwrap();
    assert_eq!((first.len(), next, second.len(), end), (9, 3, 3, 0));
}
